"""``max_outage`` covers a subscriber's own connection if the entry names the client, or the route crosses no link."""

import json

import pytest

import momlint
from tests.support import repositories
from tests.support.promises import KAFKA

CLUSTER = '{"main-{n}": {for_each: {n: 1..3}, cluster: main}}'
TIMED = "durable: true, max_outage: 2h"


def design(product, brokers, *entries, links="[]"):
    topics = "".join(f"  {entry}\n" for entry in entries)
    routing = f"{{product: {product}}}" if product else "{protocol: relay}"
    text = f"momlint: 1\nrouting: {routing}\nbrokers: {brokers}\nlinks: {links}\ntopics:\n{topics}"
    return momlint.check_text(text, engine="graph")


def local(key, keys):
    return f'"{key}": {{publishers: [main], subscribers: [main], {keys}}}'


def limits_of(report):
    assert report.verdict.status == "proved"
    return {setting.name: setting.value for setting in report.verdict.settings if setting.condition == "backlog-limits"}


@pytest.mark.parametrize(
    ("product", "brokers", "keys", "expected"),
    [
        ("kafka", CLUSTER, "replicas: 3", {}),
        ("nats", CLUSTER, "replicas: 3, rate: 2/s", {"max_age": "7200s", "max_msgs": "14400"}),
        ("rabbitmq", CLUSTER, "rate: 2/s", {"message-ttl": "7200000", "expires": "7200000", "max-length": "14400"}),
        ("mosquitto", "[main]", "rate: 2/s", {"max_queued_messages": "14400"}),
        ("mosquitto", "[main]", "duplicates: allow", {"max_queued_messages": "0"}),
        ("mosquitto", "[main]", "rate: 300000/s", {"max_queued_messages": "0"}),
    ],
    ids=["kafka", "nats", "rabbitmq", "mosquitto", "no rate", "more than an int"],
)
def test_a_design_lists_what_its_subscriber_needs(product, brokers, keys, expected):
    assert limits_of(design(product, brokers, local("rentals", f"{TIMED}, {keys}"))) == expected


def test_an_mqtt_session_holds_the_messages_of_all_its_subscriptions():
    report = design("mosquitto", "[main]", local("a", f"{TIMED}, rate: 1/s"), local("b", "rate: 2/s"))
    assert limits_of(report) == {"max_queued_messages": "21600"}


def test_kafka_lists_the_retentions_for_an_outage_beyond_its_default():
    report = design("kafka", CLUSTER, local("rentals", "durable: true, max_outage: 10d, replicas: 3"))
    assert limits_of(report) == {"retention.ms": "864000000", "offsets.retention.minutes": "14400"}


def test_a_design_without_a_product_assumes_the_room():
    report = design("", "[main]", local("a", f"{TIMED}, rate: 1/s"))
    assert [detail.subject for detail in report.proof.assumed_details] == ["7,200 messages of `a` for 2h"]


def test_the_setting_of_a_subscriber_leaves_a_link_what_it_needs_of_the_default():
    sent = "b: {publishers: [main], subscribers: [hq], durable: true, max_outage: 15min, rate: 1/s}"
    links = "[{from: main, to: hq, durable: true, topics: [b]}]"
    report = design("mosquitto", "[main, hq]", local("a", f"{TIMED}, rate: 1/h"), sent, links=links)
    assert limits_of(report) == {}
    assert ("absent-subscribers", ("b",)) in report.verdict.limits


def test_the_limit_that_a_mosquitto_link_states_applies_to_the_subscribers_of_its_broker():
    links = "[{from: main, to: hq, durable: true, topics: [b], backlog: {max_messages: 7199}}]"
    entries = local("a", f"{TIMED}, rate: 1/s"), "b: {publishers: [main], subscribers: [hq]}"
    (finding,) = design("mosquitto", "[main, hq]", *entries, links=links).findings
    assert (finding.code, finding.span.start.line, finding.data["needed_messages"]) == ("MOM820", 4, 7200)


def test_the_delivery_limit_is_named_beside_durable():
    for keys, is_named in (("durable: true", True), ("replicas: 3", False)):
        names = {limit.name for limit in design("rabbitmq", CLUSTER, local("a", keys)).verdict.limits}
        assert ("delivery-limit" in names) == is_named


def deployed(files, entry):
    repositories.write(files | {"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  rentals: {{{entry}}}\n"})
    report = repositories.check()
    found = [finding for finding in report.findings if finding.code in ("MOM820", "MOM816")]
    return report.verdict.status, [(finding.reason, finding.span.start.line) for finding in found]


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("subscriber", ["billing", "kafka"])
@pytest.mark.parametrize(
    ("setting", "status", "reason"),
    [
        ("KAFKA_LOG_RETENTION_HOURS: 2", "proved", None),
        ("KAFKA_LOG_RETENTION_HOURS: 1", "failed", "subscriber-backlog-expires"),
        ("KAFKA_OFFSETS_RETENTION_MINUTES: 120", "proved", None),
        ("KAFKA_OFFSETS_RETENTION_MINUTES: 119", "failed", "offsets-expire"),
        ("KAFKA_LOG_CLEANUP_POLICY: compact", "incomplete", "backlog-unknown"),
    ],
)
def test_the_files_of_kafka_are_compared(subscriber, setting, status, reason):
    files = {"compose.yaml": KAFKA.replace("SETTING", setting)}
    result = deployed(files, f"publishers: [kafka], subscribers: [{subscriber}], {TIMED}")
    assert result == (status, [(reason, 13)] if reason else [])


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("setting", "rate", "status", "reason"),
    [
        ("max_queued_messages 7200", ", rate: 1/s", "proved", None),
        ("max_queued_messages 7199", ", rate: 1/s", "failed", "subscriber-backlog-overflows"),
        ("max_queued_messages 7200", "", "incomplete", "backlog-unknown"),
        ("max_queued_messages 0", "", "proved", None),
        ("persistent_client_expiration 2h", ", rate: 1/h", "proved", None),
        ("persistent_client_expiration 1h", ", rate: 1/h", "failed", "subscriber-backlog-expires"),
    ],
)
def test_the_files_of_mosquitto_are_compared(setting, rate, status, reason):
    files = {"main.conf": f"listener 1883\nallow_anonymous true\n{setting}\n"}
    result = deployed(files, f"publishers: [main], subscribers: [main], {TIMED}{rate}")
    assert result == (status, [(reason, 3)] if reason else [])


EMQX = "emqx/emqx:5.8.0"
VERNEMQ = "vernemq/vernemq:2.0.1"
VERNEMQ_LIMIT = 'DOCKER_VERNEMQ_ACCEPT_EULA: "yes", DOCKER_VERNEMQ_MAX_OFFLINE_MESSAGES'


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("image", "variables", "overflows"),
    [
        (EMQX, "EMQX_MQTT__MAX_MQUEUE_LEN: 7199", True),
        (EMQX, "EMQX_MQTT__MAX_MQUEUE_LEN: 7200", False),
        (EMQX, "EMQX_MQTT__MAX_MQUEUE_LEN: 0", False),
        (EMQX, 'EMQX_MQTT__MAX_MQUEUE_LEN: 10, EMQX_DURABLE_SESSIONS__ENABLE: "true"', False),
        (VERNEMQ, f"{VERNEMQ_LIMIT}: 7199", True),
        (VERNEMQ, f"{VERNEMQ_LIMIT}: 7200", False),
        (VERNEMQ, f"{VERNEMQ_LIMIT}: -1", False),
    ],
)
def test_a_stated_queue_length_that_is_too_short(image, variables, overflows):
    files = {"compose.yaml": f"services:\n  main:\n    image: {image}\n    environment: {{{variables}}}\n"}
    result = deployed(files, f"publishers: [main], subscribers: [main], {TIMED}, rate: 1/s")
    assert result == (("failed", [("subscriber-backlog-overflows", 4)]) if overflows else ("proved", []))


RABBITMQ = """\
services:
  rabbit:
    image: rabbitmq:4.1
    volumes: ["./rabbit.conf:/etc/rabbitmq/rabbitmq.conf", "./rabbit.json:/etc/rabbitmq/definitions.json"]
"""


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("arguments", "status", "reasons"),
    [
        ({"x-message-ttl": 7_200_000, "x-max-length": 7200}, "proved", []),
        ({"x-message-ttl": 7_199_000}, "failed", ["subscriber-backlog-expires"]),
        ({"x-max-length": 7199}, "failed", ["subscriber-backlog-overflows"]),
    ],
)
def test_the_files_of_rabbitmq_are_compared(arguments, status, reasons):
    binding = {"source": "amq.topic", "destination": "billing", "destination_type": "queue", "routing_key": "#"}
    definitions = {
        "vhosts": [{"name": "/"}],
        "queues": [{"name": "billing", "vhost": "/", "durable": True, "auto_delete": False, "arguments": arguments}],
        "bindings": [binding | {"vhost": "/", "arguments": {}}],
    }
    files = {"compose.yaml": RABBITMQ, "rabbit.json": json.dumps(definitions)}
    files["rabbit.conf"] = "load_definitions = /etc/rabbitmq/definitions.json\n"
    ends = "topic: amq.topic.a, publishers: [rabbit], subscribers: [{broker: rabbit, queue: billing}]"
    found_status, found = deployed(files, f"{ends}, {TIMED}, rate: 1/s")
    assert (found_status, [reason for reason, _ in found]) == (status, reasons)


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize(
    ("options", "status", "reasons"),
    [
        ("--max-age 2h --max-msgs 7200", "proved", []),
        ("--max-age 1h", "failed", ["subscriber-backlog-expires"]),
        ("--max-msgs 7199", "failed", ["subscriber-backlog-overflows"]),
    ],
)
def test_the_files_of_jetstream_are_compared(options, status, reasons):
    compose = f"""\
services:
  bus: {{image: "nats:2.10", command: -js}}
  setup: {{image: natsio/nats-box, command: "nats -s bus stream add RENTALS --subjects rentals {options} --defaults"}}
"""
    ends = "publishers: [bus], subscribers: [{broker: bus, queue: RENTALS}]"
    found_status, found = deployed({"compose.yaml": compose}, f"{ends}, {TIMED}, rate: 1/s")
    assert (found_status, [reason for reason, _ in found]) == (status, reasons)
