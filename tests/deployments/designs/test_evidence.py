"""Evidence against a promise removes its proof. Each test writes the files of a proved design, and edits one value."""

import json
from pathlib import Path

import pytest

import momlint
from momlint.report import render
from tests.deployments.designs.round_trip import check, round_trip
from tests.support.repositories import write

pytestmark = pytest.mark.slow

TIMED = ", max_outage: 10min, rate: 1/s"
MOSQUITTO = """\
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub]
links: [{from: shop, to: hub, topics: ["sales/#"], durable: true}]
topics:
  "sales/#": {publishers: [shop], subscribers: [hub], durable: trueKEYS}
"""
KAFKA = """\
momlint: 1
routing: {product: kafka}
brokers:
  "k{n}": {for_each: {n: 1..3}, cluster: main}
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3, min_insync_replicas: 2, durable: trueKEYS}
failures: {tolerate: {brokers: 1}}
"""
NATS = """\
momlint: 1
routing: {product: nats}
brokers:
  "n{n}": {for_each: {n: 1..3}, cluster: hub}
topics:
  "scans.>": {publishers: [hub], subscribers: [hub], replicas: 3, durable: trueKEYS}
failures: {tolerate: {brokers: 1}}
"""
RABBITMQ = """\
momlint: 1
routing: {product: rabbitmq}
brokers:
  shop: {}
  "r{n}": {for_each: {n: 1..3}, cluster: hub}
links: [{from: shop, to: hub, kind: shovel, topics: ["sales.#"], durable: trueBACKLOG}]
topics:
  "sales.#": {publishers: [shop], subscribers: [hub], replicas: 3, durable: trueKEYS}
"""


def written(folder: Path, design: str, keys: str = "") -> None:
    backlog = ", backlog: {max_messages: unlimited}" if keys else ""
    trip = round_trip(design.replace("KEYS", keys).replace("BACKLOG", backlog), folder)
    assert trip.files, trip
    assert check(folder).verdict.status == "proved"


def file_of(folder: Path, pattern: str) -> Path:
    return min((folder / "deploy").glob(pattern))


def edit(folder: Path, pattern: str, old: str, new: str) -> Path:
    file = file_of(folder, pattern)
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new, 1))
    return file


def expect_error(folder: Path, code: str, file: Path, text: str) -> None:
    """Expect one error, on a line of a file that has some text."""
    report = check(folder)
    (finding,) = (finding for finding in report.findings if finding.severity != "note")
    assert (finding.code, finding.severity, Path(finding.file).name) == (code, "error", file.name)
    assert text in file.read_text().splitlines()[finding.span.start.line - 1]
    assert report.verdict.status == "failed"


def verdict_text(folder: Path) -> str:
    report = check(folder)
    assert report.verdict.status == "proved"
    return " ".join(render("text", report).text.split())


def add_to_mosquitto(folder: Path, broker: str, line: str) -> Path:
    return edit(folder, f"{broker}/mosquitto.conf", "persistence true\n", f"persistence true\n{line}\n")


def test_a_line_that_contradicts_a_needed_setting(folder):
    written(folder, MOSQUITTO)
    file = edit(folder, "shop/mosquitto.conf", "persistence true", "persistence false")
    expect_error(folder, "MOM855", file, "persistence false")


def test_a_needed_setting_that_the_files_leave_open_is_listed(folder):
    written(folder, MOSQUITTO)
    edit(folder, "shop/mosquitto.conf", "persistence true\n", "")
    assert "`persistence true`" in verdict_text(folder)


def test_one_kafka_server_contradicts_a_needed_setting(folder):
    written(folder, KAFKA, ", max_outage: 10d")
    file = edit(folder, "main/k2.properties", "offsets.retention.minutes=14400", "offsets.retention.minutes=60")
    expect_error(folder, "MOM855", file, "offsets.retention.minutes=60")


MIRRORED = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{c}-{n}": {for_each: {c: [east, west], n: 1..3}, cluster: "{c}"}
links: [{from: east, to: west, kind: identity, topics: [orders]}]
topics:
  orders: {publishers: [east], subscribers: [west], replicas: 3}
failures: {tolerate: {brokers: 1}}
"""


@pytest.mark.parametrize(
    ("key", "old", "new"),
    [("refresh.topics.interval.seconds", 30, 3600), ("west.replication.factor", 3, 2)],
)
def test_a_mirror_contradicts_a_needed_setting(folder, key, old, new):
    written(folder, MIRRORED)
    file = edit(folder, "**/east-to-west.properties", f"{key} = {old}", f"{key} = {new}")
    (finding,) = (finding for finding in check(folder).findings if finding.severity == "error")
    assert f"{key} = {new}" in file.read_text().splitlines()[finding.span.start.line - 1]


@pytest.mark.parametrize(
    ("broker", "line", "keys"),
    [
        ("shop", "max_queued_messages 999", ""),
        ("hub", "max_queued_messages 999", ""),
        ("shop", "max_queued_bytes 1000000", ""),
        ("shop", "max_queued_bytes 599", TIMED),
        ("hub", "max_queued_bytes 599", TIMED),
    ],
)
def test_a_mosquitto_limit_that_is_too_low(folder, broker, line, keys):
    written(folder, MOSQUITTO, keys)
    expect_error(folder, "MOM820", add_to_mosquitto(folder, broker, line), line)


@pytest.mark.parametrize("line", ["max_queued_messages 0", "max_queued_bytes 0", "max_queued_messages 1000"])
def test_zero_and_the_default_are_no_evidence(folder, line):
    written(folder, MOSQUITTO)
    add_to_mosquitto(folder, "shop", line)
    assert "average" not in verdict_text(folder)


@pytest.mark.parametrize(("limit", "size"), [(600, "1 byte."), (61_000, "101 bytes.")])
def test_the_entry_states_the_average_size_that_fits(folder, limit, size):
    written(folder, MOSQUITTO, TIMED)
    add_to_mosquitto(folder, "shop", f"max_queued_bytes {limit}")
    assert f"for up to 10min, if the waiting messages average at most {size}" in verdict_text(folder)


def add_to_topic(folder: Path, config: str) -> Path:
    return edit(folder, "main/plan.txt", " min.insync.replicas=", f" {config} min.insync.replicas=")


@pytest.mark.parametrize(
    ("config", "keys"),
    [
        ("unclean.leader.election.enable=true", ""),
        ("unclean.leader.election.enable=true", TIMED),
        ("retention.ms=0", ""),
        ("retention.ms=3600000", ""),
        ("retention.bytes=1000000", ""),
        ("retention.bytes=0", ", max_outage: 10min"),
        ("retention.bytes=599", TIMED),
    ],
)
@pytest.mark.sample(3)
def test_a_lossy_kafka_topic(folder, config, keys):
    written(folder, KAFKA, keys)
    expect_error(folder, "MOM820", add_to_topic(folder, config), config)


@pytest.mark.parametrize("line", ["unclean.leader.election.enable=true", "log.retention.hours=1"])
def test_one_lossy_kafka_server(folder, line):
    written(folder, KAFKA)
    expect_error(folder, "MOM820", edit(folder, "main/k2.properties", "node.id=", f"{line}\nnode.id="), line)


def test_a_kafka_topic_overrides_its_servers(folder):
    written(folder, KAFKA, TIMED)
    edit(folder, "main/k2.properties", "node.id=", "unclean.leader.election.enable=true\nnode.id=")
    add_to_topic(folder, "unclean.leader.election.enable=false retention.bytes=6000")
    assert "average at most 10 bytes" in verdict_text(folder)


@pytest.mark.parametrize(
    ("config", "keys"), [("cleanup.policy=compact", ""), ("retention.bytes=9", ", max_outage: 1h")]
)
def test_a_kafka_topic_that_may_lose_records(folder, config, keys):
    written(folder, KAFKA, keys)
    add_to_topic(folder, config)
    assert check(folder).verdict.status == "incomplete"


def edit_stream(folder: Path, **values) -> Path:
    file = file_of(folder, "streams/*.json")
    file.write_text(json.dumps(json.loads(file.read_text()) | values, indent=2))
    return file


@pytest.mark.parametrize(
    ("key", "value", "keys"),
    [("no_ack", True, ""), ("max_msgs", 5000, ""), ("max_age", 3600 * 10**9, ""), ("max_bytes", 599, TIMED)],
)
@pytest.mark.sample(2)
def test_a_lossy_stream(folder, key, value, keys):
    written(folder, NATS, keys)
    expect_error(folder, "MOM820", edit_stream(folder, **{key: value}), key)


@pytest.mark.parametrize("values", [{"max_msgs": 0, "max_bytes": -1, "max_age": 0}, {"max_msgs": 5, "discard": "new"}])
def test_a_stream_that_drops_no_acknowledged_message(folder, values):
    written(folder, NATS)
    edit_stream(folder, **values)
    assert "average" not in verdict_text(folder)


def edit_queue(folder: Path, broker: str, arguments: dict) -> Path:
    file = file_of(folder, f"{broker}/definitions.json")
    definitions = json.loads(file.read_text())
    (queue,) = definitions["queues"]
    queue["arguments"] |= arguments
    definitions["policies"] = []
    file.write_text(json.dumps(definitions, indent=2))
    return file


@pytest.mark.parametrize(
    ("broker", "key", "value", "keys"),
    [
        ("hub", "x-max-length", 0, ""),
        ("hub", "x-max-length", 5000, ""),
        ("hub", "x-message-ttl", 0, ""),
        ("hub", "x-delivery-limit", 1, ""),
        ("hub", "x-max-length", 599, TIMED),
        ("shop", "x-max-length-bytes", 5000, ""),
        ("shop", "x-max-length-bytes", 599, TIMED),
    ],
)
@pytest.mark.sample(3)
def test_a_lossy_rabbitmq_queue(folder, broker, key, value, keys):
    written(folder, RABBITMQ, keys)
    expect_error(folder, "MOM820", edit_queue(folder, broker, {key: value}), key)


def test_a_rabbitmq_queue_that_refuses_further_messages(folder):
    written(folder, RABBITMQ)
    edit_queue(folder, "hub", {"x-max-length": 5, "x-overflow": "reject-publish"})
    assert "average" not in verdict_text(folder)


def test_a_node_that_declares_its_queues_before_the_others_join(folder):
    written(folder, RABBITMQ + "failures: {tolerate: {brokers: 1, among: [hub]}}\n")
    file = edit(folder, "hub/rabbitmq.conf", "target_cluster_size_hint = 3", "target_cluster_size_hint = 1")
    report = check(folder)
    assert {Path(finding.file).name for finding in report.findings if finding.severity == "error"} == {file.name}


def test_a_shovel_contradicts_a_needed_setting(folder):
    reverse = RABBITMQ.replace("from: shop, to: hub", "from: hub, to: shop")
    written(folder, reverse.replace("[shop], subscribers: [hub]", "[hub], subscribers: [shop]"))
    (file,) = (file for file in folder.glob("deploy/*/definitions.json") if "predeclared" in file.read_text())
    file.write_text(file.read_text().replace('predeclared": true', 'predeclared": false', 1))
    expect_error(folder, "MOM855", file, 'predeclared": false')


@pytest.mark.parametrize(("keys", "codes"), [("", ["MOM820"]), (", max_outage: 10min", [])])
def test_a_low_limit_of_a_design_needs_max_outage(keys, codes):
    design = MOSQUITTO.replace("durable: true}]", "durable: true, backlog: {max_messages: 700}}]")
    other = "  sales/eu: {publishers: [shop], subscribers: [hub], durable: true, rate: 1/minKEYS}\n"
    findings = momlint.check_text(design.replace("KEYS", TIMED) + other.replace("KEYS", keys)).findings
    assert [finding.code for finding in findings if finding.severity != "note"] == codes


EXTERNAL = """\
momlint: 1
routing: {product: nats}
brokers:
  "hub-{z}{n}": {for_each: {z: [a, b, c], n: 1..2}, cluster: hub, zone: "{z}", rack: "{z}"}
  depot: {external: true}
links: [{between: [depot, hub], kind: leaf}]
topics:
  "scans.>": {publishers: [depot], subscribers: [hub], replicas: 3}
failures: {tolerate: {zones: 1}}
"""


def test_the_stream_of_an_external_publisher_must_survive_too(folder):
    written(folder, EXTERNAL)
    edit(folder, "**/hub-a2.conf", '"rack:a"', '"rack:b"')
    edit(folder, "**/hub-b2.conf", '"rack:b"', '"rack:a"')
    expect_error(folder, "MOM504", file_of(folder, "streams/*.json"), "num_replicas")


STRIMZI = """\
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {name: NAME}
spec:
  kafka:
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
  entityOperator: {topicOperator: {}}
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {name: NAME-nodes, labels: {strimzi.io/cluster: NAME}}
spec:
  replicas: 3
  roles: [broker, controller]
  storage: {type: persistent-claim, size: 1Gi}
  template:
    pod:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [ZONES]}]
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaTopic
metadata: {name: NAME-orders, labels: {strimzi.io/cluster: NAME}}
spec: {topicName: orders, partitions: 1, replicas: 3}
"""
TWO_SITES = """\
momlint: 1
deployment: deploy
design: true
routing: {product: kafka}
brokers:
  "{r}-{n}": {for_each: {r: [east, west], n: 1..3}, cluster: "{r}", site: "{r}"ZONE}
topics:
  orders: {publishers: [east], subscribers: [east], replicas: 3}
failures: {tolerate: {sites: 1}, takeover: {east: [west]}}
"""


@pytest.mark.parametrize("zone", [', zone: "{r}-a"', ""], ids=["zones in the design", "only sites"])
@pytest.mark.parametrize(("west", "is_misplaced"), [("west-a", False), ("east-a", True), ("west-a, east-a", True)])
def test_a_standby_that_is_pinned_to_the_site_of_its_primary(folder, zone, west, is_misplaced):
    pins = {"east": "east-a", "west": west}
    files = {f"deploy/{name}.yaml": STRIMZI.replace("NAME", name).replace("ZONES", own) for name, own in pins.items()}
    write(files | {"topology.yaml": TWO_SITES.replace("ZONE", zone)}, folder)
    if is_misplaced:
        expect_error(folder, "MOM855", folder / "deploy/west.yaml", "matchExpressions")
    else:
        assert check(folder).verdict.status == "proved"
