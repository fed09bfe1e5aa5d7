"""Tests settings that look right, but that the broker, the client or momlint cannot use."""

import pytest

from tests.deployments.changes.connections.deployments import compose
from tests.deployments.changes.regressions.deployments import broker, faults
from tests.readers.formats.kubernetes.manifests import manifest
from tests.support.repositories import check, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

PROPERTIES = "spring.rabbitmq.host=bus\nspring.rabbitmq.username=app\nspring.rabbitmq.password=fern-moss-71\n"


@pytest.mark.parametrize(
    ("image", "path", "text", "refused"),
    [
        ("eclipse-mosquitto:2", "/mosquitto/config/mosquitto.conf", "listener 1883\n", ["utf-8-sig", "utf-16"]),
        ("nats:2.9-alpine", "/etc/nats/nats-server.conf", "port: 4222\n", ["utf-8-sig", "utf-16"]),
        ("rabbitmq:4.2", "/etc/rabbitmq/rabbitmq.conf", "listeners.tcp.default = 5673\n", ["utf-16"]),
    ],
)
def test_an_encoding_that_the_broker_cannot_read(image, path, text, refused):
    write({"compose.yaml": compose(bus={"image": image, "volumes": [f"./bus.conf:{path}"]})})
    for encoding in ("utf-8", "utf-8-sig", "utf-16"):
        write({"bus.conf": text.encode(encoding)})
        assert ("MOM813 error" in faults(check())) == (encoding in refused), encoding


def test_definitions_in_utf_16():
    mounts = ["./bus.conf:/etc/rabbitmq/rabbitmq.conf", "./all.json:/all.json"]
    write({"compose.yaml": compose(bus=broker(volumes=mounts)), "bus.conf": "load_definitions = /all.json\n"})
    write({"all.json": '{"vhosts": [{"name": "/"}]}'.encode("utf-16")})
    assert "wide-encoding" in [finding.reason for finding in check().findings]


def spring(properties):
    write({"compose.yaml": compose(bus=broker(), orders={"build": "orders"})})
    files = {"Dockerfile": "FROM eclipse-temurin:21\nCOPY target/a.jar /a.jar\n"}
    files["pom.xml"] = "<project><artifactId>spring-boot-starter-amqp</artifactId></project>"
    write(files | {"src/main/resources/application.properties": properties}, "orders")
    return check()


def test_spring_keeps_a_trailing_space_of_a_password():
    assert faults(spring(PROPERTIES)) == []
    assert faults(spring(PROPERTIES.replace("71", "71 "))) == ["MOM808 error"]


def test_the_verdict_names_the_limit_for_a_settings_file():
    census = spring(PROPERTIES + "#" * 1_000_000).verdict.census
    assert any("larger than 1 MB" in entry.reason for entry in census)


def test_a_kafka_user_with_an_unknown_name_is_a_gap():
    listener = {"name": "tls", "port": 9093, "type": "internal", "tls": True, "authentication": {"type": "tls"}}
    servers = {"replicas": 3, "storage": {"type": "persistent-claim", "size": "1Gi"}}
    kafka = servers | {"listeners": [listener], "authorization": {"type": "simple"}}
    spec = {"kafka": kafka, "zookeeper": servers, "entityOperator": {"userOperator": {}}}
    user = """---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: "${TEAM}-app", labels: {strimzi.io/cluster: log}}
spec: {authorization: {type: simple, acls: [{resource: {type: topic, name: a}, operations: [Write]}]}}
"""
    write({"log.yaml": manifest("kafka.strimzi.io/v1beta2", "Kafka", "log", spec=spec) + user})
    report = check()
    assert [finding.reason for finding in report.findings] == ["user-name-unknown"]
    assert verdict(report).startswith("Incomplete")
