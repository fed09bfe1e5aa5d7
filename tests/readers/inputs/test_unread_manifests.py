"""Each broker and client in a manifest, an overlay or a chart is in the census, also if it cannot be read."""

import json
import subprocess
from pathlib import Path

import pytest

from momlint.readers.inputs.reading.brokers import read_projects
from momlint.source.workspace import Workspace
from tests.readers.inputs.attached_clients import BOOTSTRAP, KAFKA, RABBITMQ, attached, located, manifest, workload
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, inspect, run, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

CHART = "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
WRONG_PORT = BOOTSTRAP.replace("9092", "9094")
FLUX = "helm.toolkit.fluxcd.io/v2"
REQUIREMENT = "topics:\n  events-1: {publishers: [bus], subscribers: [{broker: bus, queue: events-1}]}\n"


def pod(name, image, kind="Deployment", **container):
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"image": image, **container}]}}
    return manifest(kind, name, version="apps/v1", spec={"template": template})


def flux(chart, **values):
    source = {"spec": {"chart": chart, "sourceRef": {"kind": "HelmRepository", "name": "bitnami"}}}
    return manifest("HelmRelease", "mq", version=FLUX, spec={"chart": source, "values": values})


def argo(**source):
    return manifest("Application", "mq", version="argoproj.io/v1alpha1", spec={"source": source})


def unread(**options):
    """Return the unread workloads. A broker makes the verdict incomplete, and so do a deployment's only services."""
    report = check(**options)
    verdict, has_no_service = report.verdict, any(finding.reason == "services-not-read" for finding in report.findings)
    entries = sorted((entry.name, entry.product) for entry in verdict.census if entry.outcome == "unread")
    assert (verdict.status == "incomplete") == (has_no_service or any(product for _, product in entries))
    return entries


def releases(chart):
    generated = {"template": {"metadata": {"name": "mq"}, "spec": {"source": {"chart": chart}}}}
    oci = manifest("OCIRepository", "pack", version="source.toolkit.fluxcd.io/v1", spec={"url": f"oci://r/{chart}"})
    return {
        "Chart.yaml": f"{CHART}dependencies: [{{name: {chart}, alias: mq, repository: 'oci://r/bitnamicharts'}}]\n",
        "helmfile.yaml": f"releases:\n  - {{name: mq, chart: bitnami/{chart}}}\n",
        "helmfile.yaml.gotmpl": f"releases:\n  - name: mq\n    chart: bitnami/{chart}\n    version: {{{{ .V }}}}\n",
        "flux.yaml": flux(chart),
        "oci.yaml": oci + manifest("HelmRelease", "mq", version=FLUX, spec={"chartRef": {"name": "pack"}}),
        "argo.yaml": argo(chart=chart, repoURL="https://bitnami.example"),
        "set.yaml": manifest("ApplicationSet", "all", version="argoproj.io/v1alpha1", spec=generated),
        "k3s.yaml": manifest("HelmChart", "mq", version="helm.cattle.io/v1", spec={"chart": chart}),
        "kustomization.yaml": f"helmCharts: [{{name: {chart}, releaseName: mq}}]\n",
    }


@pytest.mark.parametrize("file", releases(""))
@pytest.mark.parametrize(
    ("chart", "product"), [("kafka", "Kafka"), ("rabbitmq", "RabbitMQ"), ("nats", "NATS"), ("kafka-ui", "")]
)
@pytest.mark.sample(12)
def test_a_release_of_a_remote_chart_is_named_if_it_is_a_broker(file, chart, product):
    write({f"mq/{file}": releases(chart)[file], "kafka/kafka.yaml": KAFKA})
    assert unread() == [("mq", product)] * bool(product)
    assert codes(check()) == ["MOM816 note"] * bool(product)


def test_a_release_with_an_address_is_an_unread_client():
    write({"ui.yaml": flux("kafka-ui", kafka={"bootstrapServers": BOOTSTRAP}), "kafka.yaml": KAFKA})
    assert unread() == [("mq", "")]


def test_an_operator_without_a_reader_is_named():
    write({"log.yaml": manifest("Redpanda", "log", version="cluster.redpanda.com/v1alpha2", spec={})})
    assert unread() == [("log", "Redpanda")]


@pytest.mark.parametrize("is_enabled", [True, False])
def test_a_dependency_counts_if_a_release_enables_it(is_enabled):
    dependency = "dependencies: [{name: kafka, repository: 'oci://r/charts', condition: kafka.enabled}]\n"
    write({"Chart.yaml": CHART + dependency, "values.yaml": "kafka: {enabled: false}\n"}, "chart")
    write({"chart/values-dev.yaml": f"kafka: {{enabled: {json.dumps(is_enabled)}}}\n", "hutch.yaml": RABBITMQ})
    assert unread() == [("kafka", "Kafka")] * is_enabled


@pytest.mark.parametrize(
    ("template", "expected"),
    [
        (pod("mq", "{{ .Values.mq.image }}"), [("mq", "RabbitMQ")]),
        (pod("mq", "{{ include `image` . }}"), [("shop", "RabbitMQ")]),
        ("{{- if .Values.isLocal }}\n" + pod("mq", "rabbitmq:4") + "{{- end }}\n", []),
        ("{{- if .Values.isLocal }}\n{{ else }}\n" + pod("mq", "nats:2") + "{{- end }}\n", [("mq", "NATS")]),
        (pod("topics", "apache/kafka:3.9.0", "Job", command=["kafka-topics.sh"]), []),
        (RABBITMQ, [("hutch", "RabbitMQ")]),
        (workload(address="{{ .Values.servers }}"), [("api", "")]),
        (pod("web", "nginx"), []),
    ],
    ids=["value", "helper", "disabled", "else", "tool", "operator", "client", "unrelated"],
)
def test_an_unrendered_chart_names_its_workloads(template, expected):
    write({"Chart.yaml": CHART, "values.yaml": "isLocal: false\nmq: {image: 'rabbitmq:4'}\n"}, "chart")
    write({"chart/templates/all.yaml": template, "kafka/kafka.yaml": KAFKA})
    assert unread() == expected


@pytest.mark.parametrize(
    ("template", "expected"),
    [(KAFKA, ("bus", "Kafka")), (RABBITMQ, ("hutch", "RabbitMQ")), (workload(), ("api", ""))],
    ids=["kafka", "rabbitmq", "client"],
)
def test_a_failed_render_names_its_workloads_and_its_error(template, expected):
    require_renderers()
    write({"Chart.yaml": CHART, "templates/all.yaml": template, "templates/site.yaml": "a: {{ .Values.site.zone }}"})
    assert unread(render=True) == [expected]
    assert "site.zone" in check(render=True).verdict.census[0].reason


@pytest.mark.parametrize("kustomization", ["", "resources: [all.yaml]"], ids=["plain", "overlay"])
@pytest.mark.parametrize(
    "fault", ["status: [\n", "spec: {template: {spec: {containers: [main]}}}\nold"], ids=["syntax", "type"]
)
@pytest.mark.parametrize(
    ("text", "expected"),
    [(pod("mq", "apache/kafka"), ("mq", "Kafka")), (pod("mq", "nats"), ("mq", "NATS")), (workload(), ("api", ""))],
    ids=["kafka", "nats", "client"],
)
def test_an_invalid_manifest_is_named(kustomization, fault, text, expected):
    write({"app/all.yaml": text.replace("\nspec:", f"\n{fault}spec:"), "kafka/kafka.yaml": KAFKA})
    if kustomization:
        write({"app/kustomization.yaml": kustomization})
    assert unread() == [expected]
    assert codes(check()) == ["MOM816 note"] * bool(expected[1])


@pytest.mark.parametrize(
    ("text", "expected"), [(KAFKA, ("bus", "Kafka")), (workload(), ("api", ""))], ids=["kafka", "client"]
)
def test_an_overlay_that_needs_kustomize_names_its_workloads(text, expected):
    write(
        {
            "app/all.yaml": text,
            "app/kustomization.yaml": "resources: [all.yaml]\nvars: [{name: A}]",
            "mq.yaml": RABBITMQ,
        }
    )
    assert unread() == [expected]


@pytest.mark.parametrize("field", ["generators: [decrypt.yaml]", "helmCharts: [{name: redis}]"])
@pytest.mark.parametrize("address", [BOOTSTRAP, WRONG_PORT])
def test_a_field_that_only_adds_objects_leaves_the_clients(field, address):
    write({"kafka/kafka.yaml": KAFKA, "api/api.yaml": workload(address=address)})
    write({"api/kustomization.yaml": f"resources: [api.yaml]\n{field}\n"})
    assert located() == [("MOM808", "api/api.yaml", 5)] * (address == WRONG_PORT)
    assert unread() == []


@pytest.mark.parametrize(
    ("pattern", "is_deployed"),
    [
        ({"exclude": "argo/*"}, True),
        ({"include": "*.yaml"}, True),
        ({"include": "{apps,kafka}/*"}, True),
        ({"exclude": "{argo/*,*/api.yaml}"}, False),
        ({"include": "kafka/*"}, False),
    ],
)
def test_argo_cd_deploys_the_files_that_its_patterns_select(pattern, is_deployed):
    write({"kafka/kafka.yaml": KAFKA, "apps/api.yaml": workload(address=WRONG_PORT)}, "deploy")
    write({"deploy/argo/app.yaml": argo(path="deploy", directory={"recurse": True, **pattern})})
    assert located() == [("MOM808", "deploy/apps/api.yaml", 5)] * is_deployed
    assert unread() == [("api", "")] * (not is_deployed)


@pytest.mark.parametrize("has_client", [True, False])
def test_a_client_meets_only_the_broker_of_its_release(has_client):
    require_renderers()
    write(
        {"Chart.yaml": CHART, "values.yaml": "port: 9092\napi: true\nsize: 1Gi\n", "values-north.yaml": "size: 2Gi\n"}
    )
    write({"templates/kafka.yaml": KAFKA.replace("9092", "{{ .Values.port }}").replace("10Gi", "{{ .Values.size }} ")})
    write({"templates/api.yaml": "{{- if .Values.api }}\n" + workload() + "{{- end }}\n"})
    write({"values-vault.yaml": f"port: 9093\napi: {json.dumps(has_client)}\n"})
    assert codes(check(render=True)) == ["MOM808 error"] * has_client


@pytest.mark.parametrize("files", [["all.yaml"], ["all.yaml", "kustomization.yaml"]])
def test_one_project_lists_brokers_and_applications(files):
    service = manifest("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    write({"all.yaml": RABBITMQ + workload() + pod("web", "nginx") + service})
    write(dict.fromkeys(files[1:], "resources: [all.yaml]"))
    (project,) = read_projects("kubernetes", files, Workspace(folders=(".",)))
    services = {service.name: service for service in project.services}
    assert [services[name].is_application for name in ("hutch", "api", "web")] == [False, True, True]
    assert services["web"].pod.labels == {"app": "web"}
    assert "web" in services["web"].networks["kubernetes/shop"]


def test_the_variables_of_a_service_make_a_client_only_where_it_uses_them():
    service = manifest("Service", "rabbitmq", spec={"selector": {"app": "mq"}, "ports": [{"port": 5672}]})
    client = pod("api", "app", env=[{"name": "AMQP_URL", "value": "amqp://$(RABBITMQ_SERVICE_HOST):5672"}])
    write({"all.yaml": pod("mq", "rabbitmq:4") + service + client + pod("web", "acme/rabbitmq-docs")})
    assert [entry.name for entry in check().verdict.census if entry.role == "client"] == ["api"]
    assert attached() == {"repository": ["api@mq"]}


def test_a_client_that_is_scaled_to_zero_is_not_started():
    write({"kafka.yaml": KAFKA, "api.yaml": workload().replace('{"template"', '{"replicas": 0, "template"')})
    assert [entry.outcome for entry in check().verdict.census if entry.name == "api"] == ["not-started"]


def test_a_client_that_its_kustomization_omits_is_not_started():
    write({"kafka.yaml": KAFKA, "api.yaml": workload(), "kustomization.yaml": "resources: [kafka.yaml]"})
    assert [entry.outcome for entry in check().verdict.census if entry.name == "api"] == ["not-started"]


def test_an_invalid_secret_with_an_address_is_named_without_its_value():
    secret = manifest("Secret", "login") + 'stringData:\n  AMQP_URL: "amqp://shop:made-up-word@hutch\n'
    write({"mq.yaml": RABBITMQ, "login.yaml": secret})
    assert unread() == [("login", "")]
    assert "made-up-word" not in run("inspect")[1] + run("check", "--format", "json")[1]


def test_a_dependency_with_a_reader_of_values_is_named_if_it_has_none():
    write({"Chart.yaml": f"{CHART}dependencies: [{{name: nats, repository: 'https://charts.example'}}]\n"})
    assert unread() == [("nats", "NATS")]


def test_the_second_container_of_a_pod_is_a_client():
    write({"kafka.yaml": KAFKA, "api.yaml": workload().replace('"containers": [', '"containers": [{"image": "web"}, ')})
    assert attached() == {"repository": ["api-main@bus events-1"]}


@pytest.mark.parametrize(
    ("container", "end", "expected"),
    [
        ({"image": "apache/kafka:3.9.0"}, ",", "Kafka"),
        ({"image": "rabbitmq:4"}, ",", "RabbitMQ"),
        ({"image": "app", "environment": [{"name": "AMQP_URL", "value": "amqp://mq"}]}, ",", ""),
        ({"image": "1.dkr.ecr.eu-west-1.amazonaws.com/rabbitmq:4"}, "", "RabbitMQ"),
    ],
)
def test_an_invalid_or_private_ecs_task_is_named(container, end, expected):
    task = json.dumps({"family": "mq", "containerDefinitions": [{"name": "mq", **container}]}, indent=2)
    write({"ecs/mq.json": task + end, "kafka/kafka.yaml": KAFKA})
    assert unread() == [("mq", expected)]


def test_a_gap_in_stores_counts_only_for_a_requirement():
    write({"kafka.yaml": KAFKA, "kustomization.yaml": "resources: [kafka.yaml, 'https://git.example/topics']"}, "bus")
    assert located() == []
    assert "momlint downloads nothing" in json.dumps(inspect("."))
    write({"topology.yaml": f"momlint: 1\ndeployment: bus\n{REQUIREMENT}"})
    assert located() == [("MOM816", "bus/kustomization.yaml", 1)]
    assert check().verdict.status == "incomplete"


@pytest.mark.parametrize(
    "main",
    [
        {"Chart.yaml": CHART},
        {"kustomization.yaml": "resources: [templates/topics.yaml]\nnamePrefix: a-"},
        {"kustomization.yaml": "resources: [templates/topics.yaml]"},
    ],
)
def test_topics_without_their_cluster_are_input_but_no_gap(main):
    write({"templates/topics.yaml": KAFKA.partition("---")[2], **main})
    assert run("check", "--strict")[0] == 0


def write_overlay():
    write({"base/all.yaml": KAFKA + workload(address=WRONG_PORT), "base/kustomization.yaml": "resources: [all.yaml]"})
    write({"overlays/prod/kustomization.yaml": "resources: [../../base]"})


@pytest.mark.parametrize(
    ("unlisted", "others"),
    [
        (manifest("Kafka", "bus", "", "kafka.strimzi.io/v1beta2", spec={"kafka": {"replicas": 5}}), []),
        (RABBITMQ, ["overlays/prod/spare"]),
    ],
    ids=["patch", "broker"],
)
def test_an_overlay_keeps_its_name_beside_an_unlisted_file(unlisted, others):
    write_overlay()
    write({"overlays/prod/spare.yaml": unlisted})
    assert attached() == {"prod": ["api@bus events-1"]} | {name: [] for name in others}


def test_an_overlay_may_use_the_bases_in_its_work_tree():
    write_overlay()
    assert "MOM808" not in run("check", "overlays/prod")[1]
    Path(".git").mkdir()
    assert "MOM808" in run("check", "overlays/prod")[1]
    assert "MOM808" not in run("check", "overlays/prod", "--root", "overlays")[1]


def test_a_revision_has_the_root_of_its_work_tree():
    write_overlay()
    for arguments in (["init"], ["add", "."], ["-c", "user.name=t", "-c", "user.email=t@example.com", "commit", "-m."]):
        subprocess.run(["git", *arguments], check=True, capture_output=True)
    assert run("diff", "--base", "HEAD", "overlays/prod") == run("diff", "--base", "HEAD", ".")
