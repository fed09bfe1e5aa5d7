"""A service contradicts what a proof assumes of all clients, even if the entry names only its broker."""

import pytest

from tests.support import repositories
from tests.support.promises import KAFKA

pytestmark = pytest.mark.usefixtures("repository")
MOSQUITTO = """\
services:
  main:
    image: eclipse-mosquitto:2.0.18
    volumes: ["./mosquitto.conf:/mosquitto/config/mosquitto.conf"]
"""
OUTAGE = "max_outage: 1min, rate: 1/s"
SERVICE = "  app:\n    image: example/app\n    environment: {%s}\n"
PRODUCER = 'KAFKA_BOOTSTRAP_SERVERS: "kafka:9092", KAFKA_PRODUCER_TOPIC: %s, KAFKA_PRODUCER_ACKS: "%s"'
SUBSCRIBER = 'MQTT_URL: "mqtt://main:1883", MQTT_SUBSCRIBE_TOPIC: %s, MQTT_CLEAN_SESSION: "%s"'


def checked(compose, broker):
    entry = f"rentals: {{publishers: [{broker}], subscribers: [{broker}], durable: true, {OUTAGE}}}"
    files = {"compose.yaml": compose, "topology.yaml": f"momlint: 1\ndeployment: .\ntopics: {{{entry}}}\n"}
    if broker == "main":
        files["mosquitto.conf"] = "listener 1883\nallow_anonymous true\n"
    repositories.write(files)
    report = repositories.check()
    lines = [finding.span.start.line for finding in report.findings if finding.reason == "unnamed-client-loses"]
    return report.verdict.status, lines


@pytest.mark.parametrize(
    ("topic", "acks", "expected"),
    [("rentals", "0", ("failed", [18])), ("rentals", "all", ("proved", [])), ("clicks", "0", ("proved", []))],
)
def test_a_producer_that_waits_for_no_acknowledgement(topic, acks, expected):
    assert checked(KAFKA.replace("      SETTING\n", "") + SERVICE % (PRODUCER % (topic, acks)), "kafka") == expected


@pytest.mark.parametrize(("clean", "expected"), [("true", ("failed", [7])), ("false", ("proved", []))])
def test_a_subscriber_with_a_clean_session(clean, expected):
    assert checked(MOSQUITTO + SERVICE % (SUBSCRIBER % ("rentals", clean)), "main") == expected


@pytest.mark.parametrize(("mode", "status"), [("1", "failed"), ("2", "proved")])
def test_a_publisher_of_transient_messages(mode, status):
    login = "{RABBITMQ_DEFAULT_USER: a, RABBITMQ_DEFAULT_PASS: b}"
    broker = f'services:\n  main: {{image: "rabbitmq:4.1", environment: {login}}}\n'
    settings = f'AMQP_URL: "amqp://a:b@main", AMQP_PUBLISH_EXCHANGE: amq.topic, AMQP_DELIVERY_MODE: "{mode}"'
    entry = f'"amq.topic.#": {{publishers: [main], subscribers: [main], durable: true, {OUTAGE}}}'
    topology = f"momlint: 1\ndeployment: .\ntopics: {{{entry}}}\n"
    repositories.write({"compose.yaml": broker + SERVICE % settings, "topology.yaml": topology})
    assert repositories.check().verdict.status == status


CLUSTER = KAFKA.partition("      SETTING")[0].removeprefix("services:\n")
MIRROR = """\
  mirror:
    image: confluentinc/cp-kafka:7.6.1
    command: connect-mirror-maker /mm2.properties
    volumes: ["./mm2.properties:/mm2.properties"]
"""
FLOW = """\
clusters = kafka, spare
kafka.bootstrap.servers = kafka:9092
spare.bootstrap.servers = spare:9092
kafka->spare.enabled = true
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
"""
INTERNAL_TOPICS = ("config.storage.", "offset.storage.", "status.storage.", "checkpoints.topic.", "heartbeats.topic.")
TAKEOVER = "failures: {scenarios: {down: [kafka]}, takeover: {kafka: [spare]}}"


@pytest.mark.parametrize(
    ("subscriber", "topic", "reset", "failures", "skips"),
    [
        ("kafka", "rentals", "latest", TAKEOVER, True),
        ("app", "rentals", "latest", TAKEOVER, True),
        ("kafka", "rentals", "earliest", TAKEOVER, False),
        ("app", "rentals", "earliest", TAKEOVER, False),
        ("kafka", "clicks", "latest", TAKEOVER, False),
        ("kafka", "rentals", "latest", "", False),
        ("app", "rentals", "latest", "", False),
    ],
)
def test_a_consumer_that_starts_at_the_latest_record(subscriber, topic, reset, failures, skips):
    spare = CLUSTER.replace("  kafka:", "  spare:").replace("//kafka", "//spare").replace("@kafka", "@spare")
    servers = "kafka:9092,spare:9092" if subscriber == "app" and failures else "kafka:9092"
    settings = f'KAFKA_BOOTSTRAP_SERVERS: "{servers}", KAFKA_CONSUMER_TOPIC: {topic}, KAFKA_AUTO_OFFSET_RESET: {reset}'
    compose = "services:\n" + SERVICE % settings + CLUSTER + spare.replace("q1Sh", "r2Ti") + MIRROR
    factors = "".join(f"{prefix}replication.factor = 1\n" for prefix in ("", "offset-syncs.topic.", *INTERNAL_TOPICS))
    entry = f"rentals: {{publishers: [kafka], subscribers: [{subscriber}], durable: true, {OUTAGE}}}"
    topology = f"momlint: 1\ndeployment: .\ntopics: {{{entry}}}\n{failures}\n"
    repositories.write({"compose.yaml": compose, "mm2.properties": FLOW + factors, "topology.yaml": topology})
    report = repositories.check()
    lines = [finding.span.start.line for finding in report.findings if finding.reason == "moved-client-skips"]
    assert (report.verdict.status, lines) == (("failed", [4]) if skips else ("proved", [])), report.findings
