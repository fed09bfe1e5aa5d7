"""Values whose effect only a chart's templates show. The expected results follow from ``helm template``."""

import pytest
import yaml

from tests.readers.formats.kubernetes.placement.manifests import nats_values, release, resource, save, workload
from tests.support.repositories import check, codes, run, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

REFUSED, TOO_MANY_COPIES = ["MOM808 error"], ["MOM838 error"]
SINGLE = {"listeners": {"client": {"protocol": "PLAINTEXT"}}, "controller": {"replicaCount": 1}}
GATEWAY_PORT = {"service": {"ports": {"gateway": {"enabled": True}}}}


def findings(chart, version, values, **client):
    save("deploy/bus.yaml", release(chart, version, values, "nats" if chart == "nats" else "bitnami"))
    variables = [{"name": name, "value": value} for name, value in client.items()]
    save("deploy/till.yaml", workload("till", {"app": "till"}, image="example/till:1", env=variables))
    return codes(check())


@pytest.mark.parametrize(
    ("override", "expected"),
    [
        ({"offsets.topic.replication.factor": 1}, []),
        ("offsets.topic.replication.factor: '1'\n", []),
        ("offsets.topic.replication.factor=1\n", TOO_MANY_COPIES),
        ("{{ include 'settings' . }}\n", ["MOM816 note"]),
    ],
)
def test_kafkas_overrides_must_be_yaml(override, expected):
    client = {"KAFKA_BOOTSTRAP_SERVERS": "bus-kafka:9092", "KAFKA_GROUP_ID": "till", "KAFKA_CONSUMER_TOPIC": "fares"}
    assert findings("kafka", "32.4.3", SINGLE | {"overrideConfiguration": override}, **client) == expected


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, []),
        ({"replicationFactor": 3}, TOO_MANY_COPIES),
        ({"topics": [{"name": "fares", "replicationFactor": 3}]}, TOO_MANY_COPIES),
        ({"replicationFactor": 3, "enabled": False}, []),
        ({"replicationFactor": 3, "command": ["true"]}, []),
    ],
)
def test_provisioned_topics_are_checked(options, expected):
    provisioning = {"enabled": True, "topics": [{"name": "fares"}], **options}
    assert findings("kafka", "30.1.8", SINGLE | {"provisioning": provisioning}) == expected


@pytest.mark.parametrize(
    ("version", "policy", "expected"),
    [
        ("12.9.0", {}, REFUSED),
        ("12.8.0", {}, []),
        ("12.x", {}, []),
        ("16.x", {"enabled": False}, []),
        ("16.x", {"extraIngress": [{"ports": [{"port": 1883}]}]}, []),
    ],
)
def test_the_default_policy_closes_an_extra_port(version, policy, expected):
    service = {"extraPorts": [{"name": "mqtt", "port": 1883, "targetPort": 1883}]}
    values = {"extraPlugins": "rabbitmq_mqtt", "service": service, "networkPolicy": policy}
    assert findings("rabbitmq", version, values, MQTT_URL="mqtt://user:${PASSWORD}@bus-rabbitmq:1883") == expected


@pytest.mark.parametrize(
    ("version", "options", "failure", "status"),
    [
        ("32.4.3", {}, "machines", "failed"),
        ("32.4.3", {"podAntiAffinityPreset": "hard"}, "machines", "proved"),
        ("32.4.3", {"podAntiAffinityPreset": "hard", "affinity": {"nodeAffinity": {}}}, "machines", "failed"),
        ("32.2.0", {"podAntiAffinityPreset": "hard", "topologyKey": "topology.kubernetes.io/zone"}, "zones", "proved"),
        ("32.1.0", {"podAntiAffinityPreset": "hard", "topologyKey": "topology.kubernetes.io/zone"}, "zones", "failed"),
        ("29.1.2", {}, "drains", "proved"),
        ("29.1.1", {}, "drains", "failed"),
        ("^29.1.1", {}, "drains", "incomplete"),
        ("28.3.0", {"pdb": {"create": True}}, "drains", "proved"),
        ("32.4.3", {"pdb": {"minAvailable": 1}}, "drains", "failed"),
    ],
)
def test_placement_comes_from_bitnamis_values(version, options, failure, status):
    provisioning = {
        "enabled": True,
        "topics": [{"name": "fares", "replicationFactor": 3, "config": {"min.insync.replicas": 2}}],
    }
    save("deploy/bus.yaml", release("kafka", version, {"controller": options, "provisioning": provisioning}, "bitnami"))
    topics = {"fares": {"publishers": ["bus-kafka-controller"], "subscribers": ["bus-kafka-controller"]}}
    save(
        "topology.yaml",
        {"momlint": 1, "deployment": "deploy", "topics": topics, "failures": {"tolerate": {failure: 1}}},
    )
    assert check().verdict.status == status


@pytest.mark.parametrize(
    ("values", "url", "expected"),
    [
        ({}, "tls://bus-nats:4222", REFUSED),
        ({"config": {"nats": {"tls": {"enabled": True, "secretName": "tls"}}}}, "tls://bus-nats:4222", []),
        ({"container": {"merge": {"args": ["--tls"]}}}, "tls://bus-nats:4222", []),
        ({"service": {"ports": {"nats": {"port": 443}}}}, "nats://bus-nats:443", []),
        ({"service": {"ports": {"nats": {"port": 443}}}}, "nats://bus-nats:4222", REFUSED),
    ],
)
def test_nats_has_the_tls_and_service_ports_of_its_values(values, url, expected):
    assert findings("nats", "1.3.16", values, NATS_URL=url) == expected


def test_the_password_of_nats_routes_is_not_printed():
    cluster = {"enabled": True, "routeURLs": {"user": "route", "password": "Zq7/tulip"}, "merge": {"port": 6223}}
    assert "MOM808 error" in findings("nats", "1.3.16", {"config": {"cluster": cluster}})
    assert "tulip" not in run("check")[1] + run("inspect")[1] + run("check", "--format", "json")[1]


def install_gateways(tool, extra):
    releases = []
    for name, other in (("north", "south"), ("south", "north")):
        values = nats_values(fullnameOverride=name, **extra)
        remote = {"name": other, "urls": [f"nats://{other}.{other}.svc.cluster.local:7222"]}
        values["config"]["gateway"] = {"enabled": True, "merge": {"gateways": [remote]}}
        if tool == "argo":
            source = {"chart": "nats", "targetRevision": "1.2.6", "helm": {"valuesObject": values}}
            spec = {"source": source, "destination": {"namespace": name}}
            save(f"{name}.yaml", resource("argoproj.io/v1alpha1", "Application", name, spec))
            continue
        if tool == "helmfile":
            save(f"{name}.yaml", values)
        layer = f"{name}.yaml" if tool == "helmfile" else values
        releases.append({"name": name, "namespace": name, "chart": "nats/nats", "version": "1.2.6", "values": [layer]})
        save("helmfile.yaml", {"releases": releases})


@pytest.mark.parametrize("tool", ["argo", "helmfile", "inline helmfile"])
def test_the_gateways_of_a_nats_release_need_their_service_port(tool):
    install_gateways(tool, GATEWAY_PORT)
    report = check()
    assert (codes(report), report.verdict.status, report.summary.brokers) == ([], "proved", 6)
    install_gateways(tool, {})
    assert {finding.code for finding in check().findings} == {"MOM808"}


@pytest.mark.parametrize("options", [{"values": ["absent.yaml"]}, {"values": ["bad.yaml"]}, {"secrets": ["keys.yaml"]}])
def test_a_helmfile_release_of_nats_with_unread_values_is_incomplete(options):
    releases = [{"name": "bus", "chart": "nats/nats", "version": "1.2.6", **options}]
    write({"helmfile.yaml": yaml.safe_dump({"releases": releases}), "bad.yaml": "config: [\n"})
    assert check().verdict.status == "incomplete"


@pytest.mark.parametrize("values", [None, "", "replicas: 2\n"])
@pytest.mark.parametrize(("chart", "version", "origin"), [("nats", "1.2.6", "nats"), ("kafka", "30.1.8", "bitnami")])
def test_a_dependency_without_values_is_checked_or_named(chart, version, origin, values):
    dependency = {"name": chart, "version": version, "repository": f"https://charts.example/{origin}"}
    save("bus/Chart.yaml", {"apiVersion": "v2", "name": "bus", "version": "1.0.0", "dependencies": [dependency]})
    if values is not None:
        write({"bus/values.yaml": values})
    assert {entry.outcome for entry in check().verdict.census} == {"unread" if chart == "nats" else "checked"}


def test_only_a_parent_with_templates_may_add_a_policy():
    dependency = {"name": "rabbitmq", "version": "16.0.0", "repository": "https://charts.example/bitnami"}
    service = {"extraPorts": [{"name": "mqtt", "port": 1883, "targetPort": 1883}]}
    save("bus/Chart.yaml", {"apiVersion": "v2", "name": "bus", "version": "1.0.0", "dependencies": [dependency]})
    save("bus/values.yaml", {"rabbitmq": {"extraPlugins": "rabbitmq_mqtt", "service": service}})
    address = {"name": "MQTT_URL", "value": "mqtt://user:${PASSWORD}@bus-rabbitmq:1883"}
    save("till.yaml", workload("till", {"app": "till"}, image="example/till:1", env=[address]))
    write({"up.sh": "helm install bus ./bus --namespace works\n"})
    assert codes(check()) == REFUSED
    write({"bus/templates/more.yaml": "{{ .Values.more }}\n"})
    assert "MOM808 error" not in codes(check())
