"""Everyday edits that cut off a client fail the run, and their harmless neighbours do not."""

import pytest
import yaml

from tests.readers.formats.kubernetes.manifests import broker, config_map, dump, service, workload
from tests.readers.inputs.client_paths import HUB, app, assert_graded, compose, faults, pod
from tests.support.repositories import check, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

NEEDS_OLD = {"image": "app", "depends_on": ["old"]}
HOST_ONLY = {"image": "app", "environment": {"MQTT_HOST": "hub"}}


def services(**definitions):
    return yaml.dump({"services": definitions})


def start_faults():
    return [str(finding.severity) for finding in check().findings if finding.reason == "undefined-dependency"]


def pod_with(name="edge", **container):
    return workload(name, pod={"containers": [{"name": "main", "image": "app", **container}], "volumes": []})


def scaled_to_zero(resource):
    return resource | {"spec": resource["spec"] | {"replicas": 0}}


@pytest.mark.parametrize(
    ("edge", "files", "expected"),
    [
        (NEEDS_OLD, {}, ["error"]),
        ({"image": "app", "links": ["old:bus"]}, {}, ["error"]),
        ({"image": "app", "depends_on": {"old": {"condition": "service_healthy"}}}, {}, ["error"]),
        (NEEDS_OLD, {"compose.prod.yaml": services(old=HUB, edge=NEEDS_OLD)}, ["error"]),
        (NEEDS_OLD | {"deploy": {"placement": {"constraints": []}}}, {}, ["warning"]),
        (NEEDS_OLD, {"infra/database.yaml": services(old={"image": "postgres"})}, []),
        (NEEDS_OLD | {"profiles": ["debug"]}, {}, []),
        ({"image": "app", "depends_on": {"old": {"condition": "service_started", "required": False}}}, {}, []),
        ({"image": "app", "depends_on": ["${DATABASE}"]}, {}, []),
        ({"depends_on": ["old"]}, {}, []),
    ],
)
def test_a_dependency_on_an_undefined_service(edge, files, expected):
    compose(edge)
    write(files)
    assert start_faults() == expected


def test_a_file_that_repeats_the_infrastructure_supplies_no_service():
    stores = {"cache": {"image": "redis"}, "database": {"image": "postgres"}}
    compose(NEEDS_OLD, **stores)
    write({"compose.dev.yaml": services(old=HUB, **stores)})
    assert start_faults() == ["error"]


@pytest.mark.parametrize("image", ["apache/kafka:3.9.0", "nats:2", "rabbitmq:4", "acme/rabbitmq:1"])
def test_an_undefined_service_is_one_error_for_all_brokers(image):
    write({"compose.yaml": services(first={"image": image}, second={"image": image}, api=NEEDS_OLD, web=NEEDS_OLD)})
    assert start_faults() == ["error"]


@pytest.mark.parametrize(
    ("other", "doubt"),
    [
        ({"deploy": {"replicas": 3}}, ""),
        ({"container_name": "${PROJECT}-web"}, ""),
        ({"container_name": "o${REST}"}, "a variable"),
    ],
)
def test_only_a_name_that_may_be_the_host_is_a_doubt(other, doubt):
    compose(app("old"), web={"image": "web", **other})
    assert_graded(doubt)


def test_an_alternative_compose_file_supplies_no_name():
    compose(app("old"))
    write({"compose.prod.yaml": services(old={"image": "proxy"}, edge=app("old"))})
    assert_graded("")


@pytest.mark.parametrize(
    ("tag", "settings", "doubt"),
    [
        ("2", "listener 1883\n", ""),
        ("latest", "listener 1883\nallow_anonymous false\n", ""),
        ("1.6", "listener 1883\nallow_anonymous false\n", None),
        ("2", "listener 1883\nplugin /usr/lib/mosquitto_dynamic_security.so\n", None),
        ("2", "listener 1883 127.0.0.1\nallow_anonymous true\n", ""),
        ("2", "listener 1883 127.0.0.1\nlistener 1884\nallow_anonymous true\n", None),
    ],
)
def test_a_listener_that_refuses_whatever_the_code_supplies(tag, settings, doubt):
    compose(HOST_ONLY, hub=HUB | {"image": f"eclipse-mosquitto:{tag}"})
    write({"hub.conf": settings})
    assert_graded(doubt)


@pytest.mark.parametrize(("target", "doubt"), [(1893, ""), (1883, None)])
def test_a_service_whose_ports_lead_to_no_listener(target, doubt):
    exposed = service("hub", ports=[{"port": 80, "targetPort": target}])
    edge = pod_with(env=[{"name": "MQTT_HOST", "value": "hub"}])
    write({"all.yaml": dump(config_map("hub"), workload("hub"), exposed, edge)})
    assert_graded(doubt)


def test_a_renamed_service_keeps_the_old_name_in_a_label_and_a_port():
    renamed = service("bus", app="hub", ports=[{"name": "hub", "port": 1883}])
    renamed["metadata"]["labels"] = {"name": "hub"}
    write({"hub.yaml": dump(config_map("hub"), workload("hub"), renamed), "edge.yaml": dump(pod("hub"))})
    assert_graded("")


def test_another_copy_of_the_deployment_supplies_no_service():
    for folder, name in (("cloud", "hub"), ("laptop", "bus")):
        hub = dump(config_map("hub"), workload("hub"), service(name, app="hub"))
        write({"hub.yaml": hub, "edge.yaml": dump(pod("hub"))}, folder)
    assert [(finding.file, str(finding.severity)) for finding in faults(check())] == [("laptop/edge.yaml", "error")]


def test_a_wrong_selector_stops_all_clients_that_share_the_address():
    hub = pod_with("hub", image="rabbitmq:4", ports=[{"containerPort": 5672}])
    shared = config_map("shared") | {"data": {"AMQP_URL": "amqp://queue:5672"}}
    clients = [pod_with(name, envFrom=[{"configMapRef": {"name": "shared-config"}}]) for name in ("api", "web")]
    write({"hub.yaml": dump(hub, service("queue", app="hbu", ports=[{"port": 5672}]))})
    write({"clients.yaml": dump(shared, *clients)})
    assert_graded("")


@pytest.mark.parametrize(
    ("files", "doubt"),
    [
        ({}, ""),
        ({"up.sh": "kubectl scale deployment/hub --replicas 1\n"}, "a script"),
        ({"edge.yaml": dump(scaled_to_zero(pod("hub")))}, None),
        ({"service.yaml": dump(service("hub", selector=None))}, None),
        ({"service.yaml": dump(service("hub", app="green"), *broker("green"))}, None),
    ],
)
def test_a_broker_without_replicas(files, doubt):
    hub = dump(config_map("hub"), scaled_to_zero(workload("hub")))
    write({"hub.yaml": hub, "service.yaml": dump(service("hub")), "edge.yaml": dump(pod("hub"))} | files)
    assert_graded(doubt)


@pytest.mark.parametrize(
    ("of_broker", "of_client", "doubt"),
    [("k8s", "api/k8s", ""), ("k8s/bus", "k8s/api", ""), ("examples/first", "examples/second", None)],
)
def test_a_console_beside_the_broker_hides_no_other_client(of_broker, of_client, doubt):
    console = pod_with("console", env=[{"name": "MQTT_HOST", "value": "hub"}])
    write({f"{of_broker}/hub.yaml": dump(*broker("hub"), console), f"{of_client}/edge.yaml": dump(pod("hub:1893"))})
    assert_graded(doubt)


@pytest.mark.parametrize(("host", "errors"), [("keeper", 0), ("keepr", 1)])
def test_zookeeper_in_a_manifest_of_its_own(host, errors):
    variables = {"KAFKA_ZOOKEEPER_CONNECT": f"{host}:2181", "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://hub:9092"}
    environment = [{"name": name, "value": value} for name, value in variables.items()]
    hub = pod_with("hub", image="confluentinc/cp-kafka:7.5.0", env=environment)
    keeper = pod_with("keeper", image="zookeeper:3.9", ports=[{"containerPort": 2181}])
    write({"hub.yaml": dump(hub, service("hub", ports=[{"port": 9092}]))})
    write({"keeper.yaml": dump(keeper, service("keeper", ports=[{"port": 2181}]))})
    assert [str(finding.severity) for finding in check().findings] == ["error"] * errors
