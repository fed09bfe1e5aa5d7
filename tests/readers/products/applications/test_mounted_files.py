"""The YAML and properties files that a client mounts."""

import pytest

from momlint.readers.products.applications.reading import read_applications
from tests.readers.products.applications.reading import addresses, names, project_of, sessions_of

SPRING = """\
spring:
  kafka:
    bootstrap-servers: ${KAFKA_HOST:localhost}:9092
    consumer:
      group-id: ${app.name}-live
    properties:
      security.protocol: SASL_SSL
app:
  name: sorter
  input-topics: [scanned, weighed]
kafka:
  topic: ${KAFKA_TOPIC:sorted}
"""


def test_spring_file_with_references(tmp_path):
    (session,) = sessions_of(tmp_path, {"KAFKA_HOST": "bus"}, {"application.yaml": SPRING})
    assert addresses(session) == [("bus", 9092)]
    assert session.connections[0].uses_tls
    assert [use.name for use in session.uses] == ["sorter-live", "scanned", "weighed", "sorted"]


def test_default_does_not_apply_if_an_environment_file_is_missing(tmp_path):
    (session,) = sessions_of(tmp_path, {"KAFKA_HOST": "bus"}, {"application.yaml": SPRING}, env_file="missing.env")
    assert [use.name for use in session.uses] == ["sorter-live", "scanned", "weighed", None]


def test_locations_are_in_the_file(tmp_path):
    files = {"client.properties": "# Kafka\nbootstrap.servers=bus:9092\ngroup.id = sorter\n"}
    project = project_of(tmp_path, {"app": {"image": "app", "volumes": ["./client.properties:/c.properties"]}}, files)
    (application,) = read_applications(project, {})
    (use,) = application.sessions[0].uses
    assert application.owner.file_of(use.at).endswith("client.properties")
    assert use.at[:4] == (2, 11, 2, 17)
    assert application.owner.consulted == (application.owner.file_of(use.at),)


def test_variable_overrides_file(tmp_path):
    files = {"configuration.yaml": "mqtt:\n  server: mqtt://localhost\n  user: radio\n  base_topic: zigbee\n"}
    (session,) = sessions_of(tmp_path, {"ZIGBEE2MQTT_CONFIG_MQTT_SERVER": "mqtt://hub"}, files)
    assert (addresses(session), session.user, names(session)) == ([("hub", 1883)], "radio", [("topic", None, "")])


def test_option_overrides_file(tmp_path):
    files = {"app.properties": "kafka.host=localhost:1\n"}
    (session,) = sessions_of(tmp_path, {"JAVA_OPTS": "-Xmx1g -Dkafka.host=bus:9092"}, files)
    assert addresses(session) == [("bus", 9092)]


@pytest.mark.parametrize(
    ("profile", "host"), [("", "base"), ("prod", "prod"), ("cloud", "cloud"), ("prod,cloud", "prod")]
)
def test_spring_profiles(tmp_path, profile, host):
    files = {
        "application.yml": "kafka.host: base\n---\nspring.config.activate.on-profile: cloud\nkafka.host: cloud\n",
        "application-prod.properties": "kafka.host=prod\n",
        "application-dev.properties": "kafka.host=dev\n",
    }
    (session,) = sessions_of(tmp_path, {"SPRING_PROFILES_ACTIVE": profile}, files)
    assert addresses(session) == [(host, None)]


def test_quarkus_profiles(tmp_path):
    files = {"application.properties": "%prod.kafka.host=prod\nkafka.host=base\n%dev.kafka.host=dev\n"}
    (session,) = sessions_of(tmp_path, {}, files)
    assert addresses(session) == [("prod", None)]


def test_list_of_clusters(tmp_path):
    text = "kafka:\n  clusters:\n    - {bootstrapServers: 'a:1', username: x}\n    - {bootstrapServers: 'b:2'}\n"
    sessions = sessions_of(tmp_path, {}, {"ui.yaml": text})
    assert [(addresses(session), session.user) for session in sessions] == [([("a", 1)], "x"), ([("b", 2)], None)]


def test_files_that_are_not_in_use(tmp_path):
    files = {"worker.properties": "bootstrap.servers=bus:9092\n", "other.properties": "bootstrap.servers=old:9092\n"}
    (session,) = sessions_of(tmp_path, {}, files, command="run /config/worker.properties")
    assert addresses(session) == [("bus", 9092)]
    assert sessions_of(tmp_path / "example", {}, {"config.example.yaml": "mqtt: {host: hub}"}) == []


@pytest.mark.parametrize(
    "content",
    [b"mqtt: {host: [", b"\xff\x00\x01mqtt host:", b"- mqtt host:", b"mqtt: &a {host: *a}", b"mqtt.host: ${mqtt.host}"],
)
def test_invalid_file_leaves_the_variables(tmp_path, content):
    sessions = sessions_of(tmp_path, {"KAFKA_HOST": "bus"}, {"app.yaml": content})
    assert addresses(sessions[0]) == [("bus", None)]
