"""Releases of Bitnami's charts, from each tool that installs them."""

import pytest
import yaml

from tests.deployments.changes.regressions.deployments import check_edit
from tests.readers.formats.kubernetes.manifests import manifest
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

URL = "oci://charts.example/bitnamicharts"
VERSIONS = {"kafka": "30.1.8", "rabbitmq": "14.6.6"}
PASSWORD = "Zq7-tulip-81"
VALUES = {
    "kafka": {"sasl": {"client": {"users": ["shop"], "passwords": [PASSWORD]}}},
    "rabbitmq": {"auth": {"username": "shop", "password": PASSWORD}, "persistence": {"enabled": False}},
}
ZOOKEEPER = {"broker": {"replicaCount": 3}, "kraft": {"enabled": False}, "zookeeper": {"enabled": True}}
SETTINGS = {
    "kafka": {
        "KAFKA_BOOTSTRAP_SERVERS": "mq-kafka:9092",
        "KAFKA_SECURITY_PROTOCOL": "SASL_PLAINTEXT",
        "KAFKA_SASL_MECHANISM": "PLAIN",
        "KAFKA_SASL_USERNAME": "shop",
        "KAFKA_SASL_PASSWORD": PASSWORD,
    },
    "rabbitmq": {"AMQP_URL": f"amqp://shop:{PASSWORD}@mq-rabbitmq:5672"},
}


def client(chart):
    variables = [{"name": name, "value": value} for name, value in SETTINGS[chart].items()]
    pod = {"containers": [{"name": "api", "image": "shop/api:1", "env": variables}]}
    return manifest("apps/v1", "Deployment", "api", spec={"template": {"spec": pod}})


def installers(chart, changes=(), version=""):
    """Return the files of the release `mq` for each tool."""
    version, values = version or VERSIONS[chart], VALUES[chart] | dict(changes)
    file = {"mq-values.yaml": yaml.safe_dump(values)}
    template = {"chart": chart, "version": version, "sourceRef": {"kind": "HelmRepository", "name": "public"}}
    source = {"chart": chart, "repoURL": URL, "targetRevision": version, "helm": {"values": yaml.safe_dump(values)}}
    release = f"{{name: mq, namespace: shop, chart: bitnami/{chart}, version: '{version}', values: [mq-values.yaml]}}"
    entry = f"{{name: {chart}, repo: '{URL}', version: '{version}', releaseName: mq, valuesFile: mq-values.yaml}}"
    command = f"helm upgrade --install mq {URL}/{chart} -n shop --version '{version}' -f mq-values.yaml\n"
    flux, sources = "helm.toolkit.fluxcd.io/v2", "source.toolkit.fluxcd.io/v1"
    return {
        "flux": {
            "mq.yaml": manifest(flux, "HelmRelease", "mq", spec={"chart": {"spec": template}, "values": values}),
            "source.yaml": manifest(sources, "HelmRepository", "public", spec={"url": URL}),
        },
        "oci": {
            "mq.yaml": manifest(flux, "HelmRelease", "mq", spec={"chartRef": {"name": chart}, "values": values})
            + manifest(sources, "OCIRepository", chart, spec={"url": f"{URL}/{chart}", "ref": {"tag": version}}),
            "kustomization.yaml": "resources: [mq.yaml, api.yaml]\n",
        },
        "argo": {"mq.yaml": manifest("argoproj.io/v1alpha1", "Application", "mq", spec={"source": source})},
        "helmfile": {"helmfile.yaml": f"releases: [{release}]\n", **file},
        "kustomize": {"kustomization.yaml": f"namespace: shop\nresources: [api.yaml]\nhelmCharts: [{entry}]\n", **file},
        "script": {"up.sh": f"#!/bin/sh\n{command}", **file},
        "make": {"Makefile": f"up:\n\t{command}", **file},
        "dependency": {
            "mq/Chart.yaml": "apiVersion: v2\nname: mq\nversion: 1.0.0\n"
            f"dependencies: [{{name: {chart}, version: '{version}', repository: '{URL}'}}]\n",
            "mq/values.yaml": yaml.safe_dump({chart: values}),
        },
    }


def errors(**options):
    return [finding.code for finding in check(**options).findings if finding.severity == "error"]


def unread_reasons(**options):
    return [entry.reason for entry in check(**options).verdict.census if entry.outcome == "unread"]


@pytest.mark.parametrize("chart", VERSIONS)
@pytest.mark.parametrize("tool", installers("kafka"))
def test_a_client_is_checked_against_a_release(tool, chart):
    write({"api.yaml": client(chart), **installers(chart)[tool]})
    report = check()
    assert [finding.message for finding in report.findings] == []
    assert verdict(report).startswith("Proved")
    assert [entry.outcome for entry in report.verdict.census if entry.name == "api"] == ["checked"]
    write(installers(chart, {"service": {"ports": {"client": 9000, "amqp": 9000}}})[tool])
    assert errors() == ["MOM808"]


@pytest.mark.parametrize("tool", ["flux", "script"])
@pytest.mark.parametrize(
    ("chart", "changes"),
    [
        ("kafka", {"fullnameOverride": "events"}),
        ("kafka", {"listeners": {"client": {"protocol": "PLAINTEXT"}}}),
        ("kafka", {"listeners": {"advertisedListeners": "CLIENT://localhost:9092,INTERNAL://localhost:9094"}}),
        ("kafka", {"sasl": {"client": {"users": ["shop"], "passwords": f"{PASSWORD}-2"}}}),
        ("kafka", {"sasl": {"enabledMechanisms": "SCRAM-SHA-512"}}),
        ("kafka", {"sasl": {}}),
        ("rabbitmq", {"nameOverride": "queue"}),
        ("rabbitmq", {"auth": {"username": "shop", "password": f"{PASSWORD}-2"}}),
        ("rabbitmq", {"auth": {}}),
        ("rabbitmq", {"extraConfiguration": "listeners.tcp.default = 5673"}),
    ],
    ids=str,
)
def test_a_value_that_breaks_a_client_fails_the_run(chart, changes, tool):
    write({"api.yaml": client(chart), **installers(chart, changes)[tool]})
    code, output = run("check", "--engine", "graph", "--no-cache")
    assert code == 1, output
    assert PASSWORD not in output


@pytest.mark.parametrize(
    ("chart", "changes"),
    [
        ("kafka", {"broker": {"replicaCount": 3}, "externalAccess": {"enabled": True}}),
        ("kafka", {"broker": {"replicaCount": 3}, "controller": {"controllerOnly": True}}),
        ("kafka", ZOOKEEPER | {"controller": {"replicaCount": 0}, "provisioning": {"enabled": True}}),
        ("kafka", {"listeners": {"client": {"containerPort": 9000}}}),
        ("kafka", {"sasl": {"client": {"users": ["shop"]}, "existingSecret": "elsewhere"}}),
        (
            "rabbitmq",
            {"auth": {"username": "shop", "tls": {"enabled": True, "autoGenerated": True}}, "replicaCount": 3},
        ),
        ("rabbitmq", {"auth": {}, "ldap": {"enabled": True}}),
    ],
    ids=str,
)
def test_a_harmless_value_gives_no_finding(chart, changes):
    write({"api.yaml": client(chart), **installers(chart, changes)["flux"]})
    report = check()
    assert [finding.message for finding in report.findings] == []
    assert [entry.outcome for entry in report.verdict.census if entry.name == "api"] == ["checked"]


@pytest.mark.parametrize("tool", ["flux", "script", "dependency"])
@pytest.mark.parametrize(
    ("changes", "version", "reason"),
    [
        ({}, "23.0.7", "not in the repository"),
        ({}, ">=30.0.0", "not in the repository"),
        ({"existingConfigmap": "own"}, "30.x.x", "`existingConfigmap`"),
        ({"controller": {"replicaCount": "many"}}, "~30.1", "`controller.replicaCount`"),
    ],
)
def test_other_versions_and_replaced_configurations_stay_unread(tool, changes, version, reason):
    write(installers("kafka", changes, version)[tool])
    (stated,) = unread_reasons()
    assert reason in stated


@pytest.mark.parametrize("tool", ["flux", "helmfile"])
def test_the_definitions_of_an_extra_secret_are_loaded(tool):
    definitions = """{"vhosts": [{"name": "/"}], "queues": [], "bindings": [
        {"vhost": "/", "source": "amq.topic", "destination": "{{ .Release.Name }}", "destination_type": "queue"}]}"""
    changes = {
        "loadDefinition": {"enabled": True, "existingSecret": "boot"},
        "extraSecrets": {"boot": {"load_definition.json": definitions}},
    }
    write(installers("rabbitmq", changes)[tool])
    (message,) = [finding.message for finding in check().findings]
    assert "`mq`" in message


def test_a_template_gets_the_defaults_of_a_missing_dependency():
    require_renderers()
    template = client("rabbitmq").replace("mq-rabbitmq:5672", "{{.Release.Name}}-rabbitmq:PORT")
    write(installers("rabbitmq")["dependency"])
    write({"mq/templates/api.yaml": template.replace("PORT", "{{.Values.rabbitmq.service.ports.amqp}}")})
    assert verdict(check(render=True)).startswith("Proved")
    write({"mq/templates/api.yaml": template.replace("PORT", "5673")})
    assert errors(render=True) == ["MOM808"]


def test_a_host_with_another_release_name_is_no_error():
    require_renderers()
    write(installers("rabbitmq")["dependency"])
    write({"mq/templates/api.yaml": client("rabbitmq").replace("mq-rabbitmq", "live-rabbitmq")})
    assert codes(check(render=True)) == []


def test_a_client_outside_a_chart_may_expect_another_release_name():
    write({"api.yaml": client("kafka").replace("mq-kafka", "live-kafka").replace("namespace: shop", "")})
    write(installers("kafka")["dependency"])
    assert errors() == []


def test_set_options_override_the_values_file_and_stay_secret():
    files = installers("kafka", {"sasl": {}})["script"]
    options = f" --set 'sasl.client.users={{other,shop}},sasl.client.passwords={{x,{PASSWORD}}}'"
    write({**files, "api.yaml": client("kafka"), "up.sh": files["up.sh"].rstrip() + options})
    assert codes(check()) == []
    write({"api.yaml": client("kafka").replace(PASSWORD, "wrong-word")})
    code, output = run("check", "--engine", "graph", "--no-cache")
    assert (code, PASSWORD in output) == (1, False)


def test_a_missing_dependency_does_not_hide_the_rest_of_a_chart():
    require_renderers()
    files = installers("kafka")["dependency"]
    files["mq/Chart.yaml"] = files["mq/Chart.yaml"].replace("[{", f"[{{name: rabbitmq, repository: '{URL}'}}, {{")
    template = (
        client("kafka")
        .replace("9092", "9000")
        .replace("api:1", '{{ include "rabbitmq.fullname" . }}{{ .Values.rabbitmq.image.tag }}')
    )
    write({**files, "mq/templates/api.yaml": template})
    assert [code.split()[0] for code in codes(check(render=True))] == ["MOM808", "MOM816"]
    assert unread_reasons(render=True) == ["its chart is not in the repository"]


@pytest.mark.parametrize(
    ("chart", "changes"),
    [
        ("kafka", ZOOKEEPER),
        ("kafka", {"zookeeper": {"enabled": True}}),
        ("kafka", {"kraft": {"enabled": False}}),
        ("kafka", {"controller": {"replicaCount": 0}, "broker": {"replicaCount": 3}}),
        ("kafka", {"listeners": {"client": {"protocol": "SSL"}}}),
        ("kafka", {"externalAccess": {"enabled": True, "autoDiscovery": {"enabled": True}}}),
        ("rabbitmq", {"auth": {"tls": {"enabled": True}}}),
    ],
    ids=str,
)
def test_values_that_the_chart_refuses_leave_it_unread(chart, changes):
    write(installers(chart, changes)["flux"])
    assert "its chart refuses" in unread_reasons()[0]


@pytest.mark.parametrize(
    ("chart", "tool", "changes", "expected"),
    [
        ("kafka", "flux", {"controller": {"persistence": {"size": "20Gi"}}}, ["MOM842"]),
        ("kafka", "argo", {"controller": {"persistence": {"size": "8192Mi"}}}, []),
        ("kafka", "flux", {"broker": {"persistence": {"size": "20Gi"}}}, []),
        ("rabbitmq", "script", {"persistence": {"storageClass": "fast"}}, ["MOM842"]),
        ("rabbitmq", "dependency", {"podManagementPolicy": "Parallel"}, ["MOM842"]),
    ],
    ids=str,
)
def test_kubernetes_refuses_an_edit_of_the_derived_stateful_set(chart, tool, changes, expected):
    lasting = {"persistence": {}}
    report = check_edit(installers(chart, lasting)[tool], installers(chart, lasting | changes)[tool])
    assert [finding.code for finding in report.findings if finding.severity == "error"] == expected
