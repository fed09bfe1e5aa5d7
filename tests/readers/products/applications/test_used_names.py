"""Tests the routing keys, channels and ids in a client's settings, and the clients of ActiveMQ and Dapr."""

import shutil
from pathlib import Path

import pytest
import yaml

from tests.readers.products.applications.reading import built_sessions, names
from tests.support.evidence import client, compose, kafka
from tests.support.paths import TESTS
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.usefixtures("repository")

MAILER = "deploy/k8s/mailer.yaml"


@pytest.mark.parametrize(
    ("file", "old", "new", "has_topology"),
    [
        ("compose.yaml", "ride.finished", "rides.finished", True),
        ("services/billing/src/main/resources/application.yml", "exchange: invoices", "exchange: invoice", True),
        (MAILER, '"5672"', '"15672"', True),
        (MAILER, "mailer.receipts", "mailer.reciepts", False),
    ],
)
def test_a_wrong_name_or_port_is_an_error_at_its_line(file, old, new, has_topology):
    shutil.copytree(TESTS / "journeys/bikes", ".", dirs_exist_ok=True)
    write({file: Path(file).read_text().replace(old, new)})
    if not has_topology:
        Path("topology.yaml").unlink()
    errors = [finding for finding in check().findings if finding.severity == "error"]
    assert {(finding.file, finding.span) for finding in errors} == {(file, errors[0].span)}
    assert new in Path(file).read_text().splitlines()[errors[0].span.start.line - 1]


@pytest.mark.parametrize(
    ("line", "direction"),
    [
        ("spring.cloud.stream.bindings.publish-in-0.destination=fares", "reads"),
        ("spring.cloud.stream.bindings.charge-out-0.destination=fares", "writes"),
        ("mp.messaging.incoming.prices.topic=fares\nmp.messaging.incoming.prices.connector=smallrye-kafka", "reads"),
        ("mp.messaging.outgoing.fares.connector=smallrye-kafka", "writes"),
    ],
)
def test_a_channel_shows_its_topic_and_direction(line, direction, tmp_path):
    files = {
        "app/pom.xml": "io.quarkus" if line.startswith("mp") else "",
        "app/Dockerfile": "FROM eclipse-temurin:21-jre\n",
        "app/src/main/resources/application.properties": f"kafka.bootstrap.servers=bus:9092\n{line}",
    }
    (session,) = built_sessions(tmp_path, files, build="app")
    assert names(session) == [("topic", "fares", direction)]


@pytest.mark.parametrize(
    ("operations", "granted_id", "expected"),
    [
        (["Write", "Create"], "till", []),
        (["Write"], "till", ["MOM808 warning"]),
        (["Write", "Create"], "other", ["MOM830 error"]),
    ],
)
def test_a_producer_needs_its_topic_and_its_transactional_id(operations, granted_id, expected):
    login, strimzi = {"authentication": {"type": "scram-sha-512"}}, "kafka.strimzi.io/v1beta2"
    listeners = [{"name": "plain", "port": 9092, "type": "internal", "tls": False, **login}]
    nodes = {"replicas": 3, "storage": {"type": "persistent-claim", "size": "1Gi"}}
    servers = {"version": "3.9.0", "listeners": listeners, "authorization": {"type": "simple"}, **nodes}
    acls = [
        {"resource": {"type": "topic", "name": "fares"}, "operations": operations},
        {"resource": {"type": "transactionalId", "name": granted_id}, "operations": ["Write"]},
    ]
    variables = {
        "KAFKA_BOOTSTRAP_SERVERS": "bus-kafka-bootstrap:9092",
        "KAFKA_SASL_USERNAME": "till",
        "KAFKA_PRODUCER_TOPIC": "fares",
        "KAFKA_TRANSACTIONAL_ID": "till",
    }
    environment = [{"name": name, "value": value} for name, value in variables.items()]
    resources = [
        (strimzi, "Kafka", "bus", {"kafka": servers, "zookeeper": nodes, "entityOperator": {"userOperator": {}}}),
        (strimzi, "KafkaUser", "till", {"authorization": {"type": "simple", "acls": acls}, **login}),
        ("v1", "Pod", "till", {"containers": [{"name": "till", "image": "acme/till", "env": environment}]}),
    ]
    labels = {"strimzi.io/cluster": "bus"}
    documents = [
        {"apiVersion": version, "kind": kind, "metadata": {"name": name, "labels": labels}, "spec": spec}
        for version, kind, name, spec in resources
    ]
    write({"all.yaml": yaml.safe_dump_all(documents)})
    assert codes(check(select=["MOM808", "MOM830"])) == expected


@pytest.mark.parametrize(("password", "expected"), [("first-quill", []), ("other-quill", ["MOM808 warning"])])
def test_each_listed_member_must_accept_the_login(password, expected):
    servers = {}
    for name, own_password in (("a", "first-quill"), ("b", password)):
        cluster = 'cluster {name: lab, port: 6222, routes: ["nats://a:6222", "nats://b:6222"]}'
        write({f"{name}.conf": f"authorization {{user: till, password: {own_password}}}\n{cluster}\n"})
        servers[name] = {"image": "nats:2.10", "command": ["-c", "/n.conf"], "volumes": [f"./{name}.conf:/n.conf"]}
    till = client("nats://till:first-quill@a:4222,nats://till:first-quill@b:4222", "NATS_URL")
    write({"compose.yaml": compose(**servers, till=till)})
    assert codes(check()) == expected


@pytest.mark.parametrize("image", ["apache/activemq-classic:5.18.3", "apache/activemq-artemis:2.37.0"])
@pytest.mark.parametrize(
    ("key", "address", "status"),
    [
        ("SPRING_ACTIVEMQ_BROKER_URL", "failover:(tcp://bus:61616)?timeout=3000", "proved"),
        ("SPRING_ARTEMIS_BROKER_URL", "tcp://localhost:61616", "failed"),
        ("ACTIVEMQ_HOST", "bus", "proved"),
    ],
)
def test_the_clients_of_activemq_are_checked(image, key, address, status):
    write({"compose.yaml": compose(bus={"image": image}, till=client(address, key))})
    assert check().verdict.status == status


@pytest.mark.parametrize(("volumes", "expected"), [([], ("events", "unread")), (["./dapr:/dapr"], ("till", "checked"))])
def test_a_dapr_component_is_in_the_census(volumes, expected):
    spec = {"type": "pubsub.kafka", "metadata": [{"name": "brokers", "value": "bus:9092"}]}
    component = {"apiVersion": "dapr.io/v1alpha1", "kind": "Component", "metadata": {"name": "events"}, "spec": spec}
    till = {"image": "daprio/daprd", "volumes": volumes}
    write({"dapr/events.yaml": yaml.safe_dump(component), "compose.yaml": compose(bus=kafka(), till=till)})
    assert [(entry.name, entry.outcome) for entry in check().verdict.census if entry.role == "client"] == [expected]


def test_a_proof_assumes_a_routing_key_that_no_setting_shows():
    def assumptions():
        return {assumption.condition for assumption in check().verdict.assumptions}

    shutil.copytree(TESTS / "journeys/bikes", ".", dirs_exist_ok=True)
    assert "client-writes" not in assumptions()
    write({"compose.yaml": Path("compose.yaml").read_text().replace("AMQP_ROUTING_KEY", "LABEL")})
    assert "client-writes" in assumptions()
