"""The address of a client has the network path of a link, and always ends with an outcome."""

import pytest
import yaml

from tests.readers.formats.kubernetes.manifests import broker, config_map, dump, service, workload
from tests.readers.formats.kubernetes.network_policies import DENY, FROM_EDGE, policy
from tests.readers.inputs import attached_clients as strimzi
from tests.readers.inputs.client_paths import HUB, app, assert_graded, compose, faults, pod
from tests.support.repositories import check, mosquitto, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

BRIDGE = {"image": "eclipse-mosquitto:2", "volumes": ["./edge.conf:/mosquitto/config/mosquitto.conf"]}
REQUIREMENT = 'momlint: 1\ndeployment: .\ntopics:\n  "t/#": {publishers: [{client: edge}], subscribers: [hub]}\n'


def outcomes(report, name="edge"):
    return [entry.outcome for entry in report.verdict.census if entry.name == name]


def in_compose(address, **more):
    compose(BRIDGE | more, "bridge")
    write({"bridge/edge.conf": mosquitto(address)})
    compose(app(address, **more), "client")


def in_kubernetes(exposed, rules=""):
    hub = dump(config_map("hub"), workload("hub"), exposed)
    for folder, edge in (("bridge", broker("edge", "hub:1883")), ("client", [pod("hub:1883")])):
        write({"hub.yaml": hub, "edge.yaml": dump(*edge), "policy.yaml": rules}, folder)


NETWORK_FAULTS = {
    "no-listener": lambda: in_compose("hub:1884"),
    "no-shared-network": lambda: in_compose("hub:1883", networks=["back"]),
    "internal-network": lambda: in_compose("mqtt.cloud.example:1883", networks=["inner"]),
    "port-not-forwarded": lambda: in_kubernetes(service("hub", ports=[{"port": 80, "targetPort": 1883}])),
    "service-selects-nothing": lambda: in_kubernetes(service("hub", app="hbu")),
    "target-port-missing": lambda: in_kubernetes(service("hub", ports=[{"port": 1883, "targetPort": "mqtts"}])),
    "policy-blocks-ingress": lambda: in_kubernetes(service("hub"), policy(DENY)),
}


@pytest.mark.parametrize("reason", NETWORK_FAULTS)
def test_parity_of_a_bridge_and_a_client(reason):
    NETWORK_FAULTS[reason]()
    report = check("client")
    (of_bridge,), (of_client,) = faults(check("bridge")), faults(report)
    assert of_bridge.reason == reason
    assert of_client.message == f"the client `edge` cannot connect: {of_bridge.message}"
    assert str(of_client.severity) == str(of_bridge.severity) == "error"
    assert [place.message for place in of_client.related] == [place.message for place in of_bridge.related]
    assert outcomes(report) == ["checked"]


def test_a_service_port_that_no_caller_uses_is_the_fault():
    exposed = service("hub", ports=[{"port": 8883, "targetPort": 1883}])
    callers = {f"{name}.yaml": dump(*broker(name, "hub:1883")) for name in ("north", "south")}
    write({"hub.yaml": dump(config_map("hub"), workload("hub"), exposed), **callers})
    assert [(finding.reason, finding.file) for finding in faults(check())] == [("port-not-forwarded", "hub.yaml")]


@pytest.mark.parametrize(("host", "count"), [("dummy", 0), ("dumpy", 1)])
def test_a_host_that_only_fills_a_value_is_no_fault(host, count):
    in_kubernetes(service("hub"))
    write({"edge.yaml": dump(pod(f"{host}:1883"))}, "client")
    assert len(faults(check("client"))) == count


def test_a_policy_that_allows_the_client_is_no_fault():
    in_kubernetes(service("hub"), policy(FROM_EDGE))
    assert not check("client").findings


@pytest.mark.parametrize(
    ("edge", "others", "files", "doubt"),
    [
        (app("old"), {}, {}, ""),
        (app("old", networks=["default", "fixed"]), {}, {}, ""),
        (app("old", networks=["default", "outer"]), {}, {}, "external network `outer`"),
        (app("old", dns=["192.0.2.1"]), {}, {}, "`dns`"),
        (app("hub", network_mode="host"), {}, {}, "the machine"),
        (app("${HOST:-old}"), {}, {}, "`HOST`"),
        (app("old"), {"web": {"image": "web", "container_name": "${NAME}"}}, {}, "a variable"),
        (
            app("old"),
            {"old": {"image": "proxy", "profiles": ["b"]}},
            {".env": "COMPOSE_PROFILES=a"},
            "`old` is started",
        ),
        (app("old"), {}, {"compose.prod.yaml": "services: {old: {image: proxy}}"}, "compose.prod.yaml"),
        (app("old"), {}, {"up.sh": "docker network connect bus edge\n"}, "network connect"),
        (app("old"), {"old": {"image": "proxy"}}, {}, None),
        (app("old", extra_hosts=["old:192.0.2.1"]), {}, {}, None),
        (app("old", links=["hub:old"]), {}, {}, None),
        (app("hub", networks=["outer"]), {}, {}, "external network"),
        (app("mqtt.cloud.example", networks=["inner", "back"]), {}, {}, None),
        (app("localhost"), {}, {}, ""),
        (app("localhost", command="tail -f /dev/null"), {}, {}, "idle"),
        (app("localhost", command="sh -c 'sleep 5; serve'"), {}, {}, ""),
        (app("old"), {}, {"topology.yaml": "momlint: 1\ndeployment: .\nbrokers: {hub: {hosts: [old]}}\n"}, None),
        (app("${HOST:-localhost}"), {}, {}, "`HOST`"),
        (app("${HOST}"), {}, {".env": "HOST=localhost"}, "another value"),
        (app("localhost"), {"tunnel": {"image": "stunnel", "network_mode": "service:edge"}}, {}, None),
        (app("localhost", network_mode="host"), {}, {}, "outside the project"),
        (app("localhost", network_mode="host"), {"hub": HUB | {"ports": ["1883:1883"]}}, {}, None),
        ({"image": "app", "environment": {"VITE_MQTT_HOST": "localhost"}}, {}, {}, None),
        ({"build": "."}, {}, {"Dockerfile": "FROM python\nENV MQTT_HOST=localhost\n"}, "default"),
        ({"image": "app", "env_file": "a.env"}, {}, {"a.env": "MQTT_HOST=localhost"}, ""),
        (
            {"image": "app", "env_file": "a.env"},
            {"web": {"image": "web", "env_file": "a.env"}},
            {"a.env": "MQTT_HOST=localhost"},
            "share",
        ),
    ],
)
def test_a_compose_address_that_leads_to_no_broker(edge, others, files, doubt):
    compose(edge, **others)
    write(files)
    assert_graded(doubt)


@pytest.mark.parametrize(
    ("edge", "files", "doubt"),
    [
        (pod("old"), {}, ""),
        (pod("old.default.svc.cluster.local"), {}, ""),
        (pod("old.platform.svc"), {}, "another repository"),
        (pod("platform-bus"), {"up.sh": "helm install platform acme/platform\n"}, "a chart"),
        (pod("old"), {"up.sh": "helm install metrics acme/metrics\n"}, ""),
        (pod("old", dnsConfig={"searches": ["corp.example"]}), {}, "DNS"),
        (pod("old"), {"old.yaml": dump(service("old", selector=None))}, None),
        (pod("example.com"), {}, None),
        (pod("localhost"), {}, ""),
        (pod("localhost", hostNetwork=True), {}, None),
        (pod("localhost", {"name": "tunnel", "image": "stunnel"}), {}, None),
    ],
)
def test_a_cluster_address_that_leads_to_no_broker(edge, files, doubt):
    write({"hub.yaml": dump(*broker("hub")), "edge.yaml": dump(edge)} | files)
    assert_graded(doubt)


@pytest.mark.parametrize(
    ("host", "other", "doubt"),
    [
        ("bus.streams.svc.cluster.local", "", ""),
        ("bus-kafka-botstrap.streams", "", ""),
        ("bus-kafka-bootstrap", "", ""),
        ("bus-kafka-bootstrap.straems.svc", "", ""),
        ("bus-kafka-extra.streams.svc", "", "operator"),
        ("bus.elsewhere.svc", "", "another repository"),
        ("bus-kafka-bootstrap.partner.example", "", None),
        ("bus.streams.svc", strimzi.manifest("Service", "bus", "streams", spec={"selector": {"app": "proxy"}}), None),
        (
            "bus.streams.svc",
            strimzi.manifest("HelmRelease", "bus", "streams", "helm.toolkit.fluxcd.io/v2", spec={}),
            None,
        ),
    ],
)
def test_a_name_beside_the_services_of_an_operator(host, other, doubt):
    client = strimzi.workload(address=f"{host}:9092")
    write({"kafka/kafka.yaml": strimzi.KAFKA, "api/api.yaml": client, "other/other.yaml": other})
    assert_graded(doubt)


@pytest.mark.parametrize(
    ("edge", "outcome"),
    [
        (app("hub"), "checked"),
        (app("mqtt.cloud.example"), "external"),
        (app("proxy"), "unresolved"),
        (app("${HOST}"), "unread"),
        (app("hub", scale=0), "not-started"),
        ({"image": "app", "environment": {"KAFKA_BROKERS": "panda:9092"}}, "unread"),
        ({"image": "app", "environment": {"MQTT_HOST": "hub", "NATS_URL": "nats://nats.example"}}, "partial"),
    ],
)
def test_each_client_has_one_outcome(edge, outcome):
    compose(edge, proxy={"image": "proxy"}, panda={"image": "lensesio/box"})
    report = check()
    assert (outcomes(report), faults(report)) == ([outcome], [])


@pytest.mark.parametrize("edge", [app("old"), app("localhost"), app("hub", networks=["back"])])
def test_a_requirement_fails_at_the_broken_address(edge):
    compose(edge)
    write({"topology.yaml": REQUIREMENT})
    report = check()
    assert report.verdict.status == "failed"
    assert "MOM104" not in {finding.code for finding in report.findings}
    assert [finding.file for finding in faults(report)] == ["compose.yaml"]


def test_the_management_address_of_a_scaler_needs_a_service():
    triggers = [{"type": "rabbitmq", "metadata": {"queueName": "jobs", "host": "http://hucth.queues.svc:15672"}}]
    scaler = strimzi.manifest("ScaledObject", "api", version="keda.sh/v1alpha1", spec={"triggers": triggers})
    write({"cluster.yaml": strimzi.RABBITMQ, "scaler.yaml": scaler})
    assert_graded("")


def test_a_host_of_an_external_broker_is_external():
    compose(app("old"))
    write({"topology.yaml": "momlint: 1\ndeployment: .\nbrokers: {cloud: {external: true, hosts: [old]}}\n"})
    report = check()
    assert (outcomes(report), faults(report)) == (["external"], [])


@pytest.mark.parametrize(("option", "doubt"), [("hub:5672", None), ("old:5672", "elsewhere"), ("localhost:5672", "")])
def test_a_container_that_a_script_starts(option, doubt):
    start = "docker run -d --network bus --name"
    write({"up.sh": f"#!/bin/sh\n{start} hub rabbitmq:4\n{start} edge -e AMQP_URL=amqp://{option} shop/app:1\n"})
    assert_graded(doubt)


@pytest.mark.parametrize("is_kustomized", [False, True])
@pytest.mark.parametrize("fault", ["selector", "name", "ingress", "egress", None])
def test_a_client_in_another_folder_and_namespace(fault, is_kustomized):
    exposed = service("renamed" if fault == "name" else "hub", app="hbu" if fault == "selector" else "hub")
    parts = {"centre": [config_map("hub"), workload("hub"), exposed], "field": [pod("hub.centre.svc:1883")]}
    denied = {("ingress", "centre"): DENY, ("egress", "field"): "{podSelector: {}, policyTypes: [Egress]}"}
    for folder, objects in parts.items():
        namespace = None if is_kustomized else folder
        files = {"all.yaml": dump(*objects, namespace=namespace)}
        if (fault, folder) in denied:
            files["policy.yaml"] = policy(denied[fault, folder], namespace=namespace)
        if is_kustomized:
            files["kustomization.yaml"] = yaml.dump({"namespace": folder, "resources": [*files]})
        write(files, folder)
    assert_graded("" if fault else None)


def test_the_service_of_another_environment_does_not_count():
    for folder, name in (("dev", "hub"), ("prod", "renamed")):
        write({"hub.yaml": dump(*broker(name)), "edge.yaml": dump(pod("hub"))}, folder)
    assert [(finding.file, str(finding.severity)) for finding in faults(check())] == [("prod/edge.yaml", "error")]


@pytest.mark.parametrize(
    ("image", "key", "port"),
    [
        ("apache/kafka:3.9.0", "KAFKA_BROKERS", 9092),
        ("nats:2", "NATS_HOST", 4222),
        ("rabbitmq:4", "RABBITMQ_HOST", 5672),
    ],
)
def test_a_selector_misses_a_broker_of_any_product(image, key, port):
    hub = workload("hub", pod={"containers": [{"name": "main", "image": image}], "volumes": []})
    edge = strimzi.workload("edge", namespace="", env=[{"name": key, "value": f"hub:{port}"}])
    write({"hub.yaml": dump(hub, service("hub", app="hbu", ports=[{"port": port}])), "edge.yaml": edge})
    (finding,) = faults(check())
    assert (str(finding.severity), "selects no pod" in finding.message) == ("error", True)


def test_a_client_of_an_unread_chart_has_no_fault():
    spec = {"chart": {"spec": {"chart": "kafka", "sourceRef": {"kind": "HelmRepository", "name": "bitnami"}}}}
    release = strimzi.manifest("HelmRelease", "audit", "streams", "helm.toolkit.fluxcd.io/v2", spec=spec)
    client = strimzi.workload("edge", "audit-kafka.streams.svc:9092")
    write({"kafka.yaml": strimzi.KAFKA, "release.yaml": release, "edge.yaml": client})
    report = check()
    assert (outcomes(report), faults(report)) == (["unread"], [])
