"""Tests faults with which a deployment may still work. Each is a warning that names its doubt."""

import json

import pytest

from tests.checking.deployments import compose
from tests.support.evidence import kafka
from tests.support.repositories import check, write

pytestmark = pytest.mark.slow


def doubt(code):
    """Return the doubt of the only finding with a code, which is empty for an error."""
    (finding,) = (finding for finding in check().findings if finding.code == code)
    text = finding.help.partition("this is a fault unless ")[2]
    assert finding.severity == ("warning" if text else "error")
    return text


@pytest.mark.parametrize(("dependencies", "is_certain"), [([], True), (["db", "bus"], True), (["db"], False)])
def test_a_service_that_depends_only_on_others_may_not_use_the_broker(dependencies, is_certain):
    services = {
        "bus": {"image": "nats:2.10", "networks": ["back"]},
        "db": {"image": "postgres"},
        "till": {"image": "app", "depends_on": dependencies, "environment": {"NATS_URL": "nats://bus:4222"}},
    }
    write({"compose.yaml": json.dumps({"services": services, "networks": {"back": {}}})})
    assert (doubt("MOM808") == "") is is_certain


def test_applications_may_declare_what_unloaded_definitions_hold():
    queue = {"name": "jobs", "vhost": "/", "durable": True, "auto_delete": False, "arguments": {}}
    definitions = json.dumps({"rabbit_version": "4.2.0", "vhosts": [{"name": "/"}], "queues": [queue]})
    write(compose("rabbitmq:4.2", {"hub": {"/etc/rabbitmq/definitions.json": definitions}}))
    assert doubt("MOM835") == "the applications declare these objects themselves"


@pytest.mark.parametrize("creates_topics", ["true", "false"])
def test_a_target_may_create_the_topic_that_a_mirror_cannot(creates_topics):
    services = {"connect": {"image": "confluentinc/cp-kafka-connect:7.6.0"}}
    services["connect"]["environment"] = {"CONNECT_BOOTSTRAP_SERVERS": "west:9092"}
    for name in ("east", "west"):
        environment = {
            "KAFKA_BROKER_ID": "1",
            "KAFKA_ZOOKEEPER_CONNECT": f"{name}-keeper:2181",
            "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://{name}:9092",
            "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
            "KAFKA_AUTO_CREATE_TOPICS_ENABLE": creates_topics,
        }
        services[name] = {"image": "confluentinc/cp-kafka:7.6.0", "environment": environment}
        services[f"{name}-keeper"] = {"image": "confluentinc/cp-zookeeper:7.6.0"}
    config = {
        "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
        "source.cluster.alias": "east",
        "source.cluster.bootstrap.servers": "east:9092",
        "target.cluster.bootstrap.servers": "west:9092",
        "offset-syncs.topic.replication.factor": "1",
        "topics": "orders",
    }
    write({"compose.yaml": json.dumps({"services": services})})
    write({"mirror.json": json.dumps({"name": "mirror", "config": config})})
    assert doubt("MOM838") == ("the target creates the topic automatically" if creates_topics == "true" else "")


@pytest.mark.parametrize(("creates_topics", "codes"), [("true", []), ("false", ["MOM839"])])
def test_a_required_publisher_needs_a_topic_that_something_creates(creates_topics, codes):
    bus = kafka()
    bus["environment"]["KAFKA_AUTO_CREATE_TOPICS_ENABLE"] = creates_topics
    till = {"image": "acme/till", "environment": {"KAFKA_BOOTSTRAP_SERVERS": "bus:9092"}}
    topics = "topics:\n  sales: {publishers: [{client: till}], subscribers: [bus]}\n"
    write({"compose.yaml": json.dumps({"services": {"bus": bus, "till": till}})})
    write({"topology.yaml": f"momlint: 1\ndeployment: .\n{topics}"})
    assert [finding.code for finding in check().findings] == codes
