"""Tests which role a workload gets if its image does not show it."""

import pytest

from tests.support.evidence import compose
from tests.support.manifests import config_map, manifest, service, workload
from tests.support.repositories import check, codes, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


def roles():
    return {entry.name: entry.role for entry in check().verdict.census}


@pytest.mark.parametrize(("ports", "role"), [([], "client"), ([{"containerPort": 4222}], "broker")])
def test_a_pod_that_shares_a_config_map_is_a_broker_only_with_its_port(ports, role):
    pod = {"volumes": [{"name": "shared", "configMap": {"name": "shared"}}]}
    mounts = {"volumeMounts": [{"name": "shared", "mountPath": "/etc/nats"}]}
    bus = workload("bus", "nats:2.11", container=mounts | {"args": ["-c", "/etc/nats/nats.conf"]}, pod=pod)
    till = workload("till", "acme/till", {"NATS_URL": "nats://bus:4222"}, container=mounts | {"ports": ports}, pod=pod)
    shared = config_map("shared", {"nats.conf": "port: 4222\njetstream { store_dir: /data }\n"})
    write({"all.yaml": manifest(shared, service("bus", 4222), bus, till)})
    assert roles() == {"bus": "broker", "till": role}


@pytest.mark.parametrize(("port", "is_broker"), [(9092, True), (8080, False)])
def test_an_image_named_after_kafka_is_a_broker_if_a_client_dials_its_port(port, is_broker):
    till = {"image": "acme/till", "environment": {"KAFKA_BOOTSTRAP_SERVERS": f"bus:{port}"}}
    write({"compose.yaml": compose(bus={"image": "acme/tracing-kafka:2"}, till=till, hub={"image": "nats:2.11"})})
    assert (roles().get("bus") == "broker") == is_broker


@pytest.mark.parametrize(("name", "expected"), [("till", "MOM816"), ("a", "MOM104")])
def test_a_required_workload_without_an_address_is_unknown(name, expected):
    topics = f"topics:\n  sales: {{publishers: [{{client: {name}}}], subscribers: [bus]}}\n"
    write(
        {
            "bus.yaml": manifest(service("bus", 4222), workload("bus", "nats:2.11")),
            "till.yaml": manifest(workload("till", "acme/till")),
            "topology.yaml": f"momlint: 1\ndeployment: .\n{topics}",
        }
    )
    assert [finding.code for finding in check().findings] == [expected]


def test_an_unread_chart_does_not_supply_the_pods_of_a_stateful_set():
    variables = {
        "KAFKA_NODE_ID": "0",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://my-kafka:9092",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": ",".join(f"{n}@my-kafka-{n}.my-kafka:9093" for n in range(3)),
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    }
    servers = workload("my-kafka", "apache/kafka:3.9.1", variables, "StatefulSet", serviceName="my-kafka", replicas=1)
    dependency = "{name: kafka, version: 1.0.0, repository: 'https://charts.example.com'}"
    write(
        {
            "plain/kafka.yaml": manifest(service("my-kafka", 9092, 9093, clusterIP="None"), servers),
            "chart/Chart.yaml": f"apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies: [{dependency}]\n",
            "chart/values.yaml": "{}\n",
        }
    )
    assert codes(check("plain")) == ["MOM835 error"]
    assert codes(check()) == ["MOM816 note", "MOM835 error"]
