"""Tests ``max_outage`` against the limits in Mosquitto's and Kafka's own files."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.prove.bridged.backlogs.designs import only, start_repository
from tests.support.repositories import check, run, verdict, write

pytestmark = pytest.mark.every_case
LISTENER = "listener 1883\nallow_anonymous true\n"
#: An outage of 2h needs room for 7,200 messages.
ENTRY = 'topics:\n  "t/#": {publishers: [edge], subscribers: [hub], durable: true, rate: 1/s, max_outage: 2h}\n'
DESIGN = (
    "design: true\nrouting: {product: mosquitto}\nbrokers: [edge, hub]\n"
    'links: [{from: edge, to: hub, topics: ["t/#"], durable: true, backlog: {%s}}]\n'
)
ROOMY = "max_queued_messages 7200\n"


def mosquitto(edge: str, hub: str = ROOMY, *, is_pulled: bool = False, more: str = "") -> dict[str, str]:
    """Return two brokers. The settings of each start at line 3."""
    files = {"edge.conf": LISTENER + edge, "hub.conf": LISTENER + hub}
    dialler, other, direction = ("hub", "edge", "in") if is_pulled else ("edge", "hub", "out")
    files[f"{dialler}.conf"] += f"connection up\naddress {other}:1883\ntopic t/# {direction} 1\n"
    return files | {"topology.yaml": f"momlint: 1\ndeployment: .\n{more}{ENTRY}"}


def kafka(server: str = "", config: str = "", more: str = "") -> dict[str, str]:
    """Return two clusters and a mirror. `server` is a variable of `east` at line 5, and `config` one of its topic."""
    common = (
        "      KAFKA_NODE_ID: 1\n      KAFKA_PROCESS_ROLES: broker,controller\n"
        "      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093\n"
        "      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER\n"
        "      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://{0}:9092\n      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@{0}:9093\n"
        "      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1\n"
    )
    compose = "services:\n"
    for name, own in (("east", server and f"      {server}\n"), ("west", "")):
        compose += f"  {name}:\n    image: apache/kafka:4.1.0\n    environment:\n{own}{common.format(name)}"
    create = f"kafka-topics.sh --bootstrap-server east:9092 --create --topic trips {config and '--config '}{config}"
    compose += f"  setup:\n    image: apache/kafka:4.1.0\n    command: /opt/kafka/bin/{create}\n"
    compose += (
        "  mirror:\n    image: apache/kafka:4.1.0\n"
        "    command: /opt/kafka/bin/connect-mirror-maker.sh /mm2.properties\n"
        "    volumes: [./mm2.properties:/mm2.properties]\n"
    )
    factors = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.")
    factors += ("config.storage.", "offset.storage.", "status.storage.")
    mirror = "clusters = east, west\neast.bootstrap.servers = east:9092\nwest.bootstrap.servers = west:9092\n"
    mirror += "east->west.enabled = true\neast->west.topics = trips\n"
    mirror += "".join(f"{prefix}replication.factor = 1\n" for prefix in factors)
    entry = "trips: {publishers: [east], subscribers: [west], arrives_as: east.trips, durable: true, max_outage: 3d}"
    topology = f"momlint: 1\ndeployment: .\n{more}topics:\n  {entry}\n"
    return {"compose.yaml": compose, "mm2.properties": mirror, "topology.yaml": topology}


def kafka_design(max_age: str) -> str:
    link = f"{{from: east, to: west, topics: [trips], backlog: {{max_age: {max_age}}}}}"
    return f"design: true\nrouting: {{product: kafka}}\nbrokers: [east, west]\nlinks: [{link}]\n"


PROVED = {
    "at-the-need": mosquitto(ROOMY),
    "unlimited": mosquitto("max_queued_messages 0\n", "max_queued_messages 0\n"),
    "expiry-as-long-as-the-outage": mosquitto(ROOMY + "persistent_client_expiration 2h\n", is_pulled=True),
    "m-is-a-month": mosquitto(ROOMY + "persistent_client_expiration 1m\n", is_pulled=True),
    "expiry-spares-an-own-bridge": mosquitto(ROOMY + "persistent_client_expiration 1h\n"),
    "files-exceed-the-design": mosquitto("max_queued_messages 9000\n", more=DESIGN % "max_messages: 8000"),
    "designed-expiry": mosquitto(
        ROOMY + "persistent_client_expiration 1d\n", is_pulled=True, more=DESIGN % "max_age: 1d"
    ),
    "kafka-default": kafka(),
    "kafka-topic-wins": kafka("KAFKA_LOG_RETENTION_HOURS: 1", "retention.ms=259200000"),
    "kafka-forever": kafka("KAFKA_LOG_RETENTION_MS: -1\n      KAFKA_LOG_RETENTION_HOURS: 1"),
    "kafka-design": kafka(more=kafka_design("7d")),
}
#: The files, and the code, file and line of their finding, with a part of its text.
FAULTY = {
    "one-less": (mosquitto("max_queued_messages 7199\n"), "MOM820", "edge.conf", 3, "max_queued_messages 7200"),
    "default": (mosquitto(""), "MOM820", "edge.conf", 1, "holds 1,000"),
    "pulled": (mosquitto("max_queued_messages 50\n", is_pulled=True), "MOM820", "edge.conf", 3, "holds 50"),
    "subscriber": (mosquitto(ROOMY, "max_queued_messages 50\n"), "MOM820", "hub.conf", 3, "for a subscriber"),
    "expiry": (
        mosquitto(ROOMY + "persistent_client_expiration 1h\n", is_pulled=True),
        *("MOM820", "edge.conf", 4, "persistent_client_expiration 2h"),
    ),
    "below-the-design": (mosquitto(ROOMY, more=DESIGN % "max_messages: 8000"), "MOM855", "edge.conf", 3, "8000"),
    "kafka-broker": (kafka("KAFKA_LOG_RETENTION_HOURS: 48"), "MOM820", "compose.yaml", 5, "RETENTION_HOURS=72"),
    "kafka-topic": (kafka(config="retention.ms=3600000"), "MOM820", "compose.yaml", 24, "retention.ms=259200000"),
    "kafka-compacted": (kafka(config="cleanup.policy=compact"), "MOM816", "compose.yaml", 24, "cleanup.policy"),
    "kafka-below-the-design": (
        kafka("KAFKA_LOG_RETENTION_HOURS: 96", more=kafka_design("7d")),
        *("MOM855", "compose.yaml", 5, "max_age: 7d"),
    ),
}


@pytest.mark.parametrize("name", PROVED)
def test_the_files_hold_the_outage(name: str, tmp_path: Path) -> None:
    write(PROVED[name], tmp_path)
    report = check(tmp_path)
    assert report.verdict.status == "proved", report.findings
    assert not [setting for setting in report.verdict.settings if setting.condition == "backlog-limits"]


@pytest.mark.parametrize("name", FAULTY)
def test_a_low_limit_is_reported_at_its_line(name: str, tmp_path: Path) -> None:
    files, code, file, line, text = FAULTY[name]
    write(files, tmp_path)
    finding = only(check(tmp_path), code)
    assert (Path(finding.file).name, finding.span.start.line) == (file, line)
    assert text in f"{finding.message} {finding.help}"


def test_an_expiry_still_loses_an_outage_of_any_length(tmp_path: Path) -> None:
    files = PROVED["m-is-a-month"]
    other = "  t/x: {publishers: [edge], subscribers: [hub], durable: true, rate: 0/s}\n"
    write(files | {"topology.yaml": files["topology.yaml"] + other}, tmp_path)
    assert only(check(tmp_path), "MOM820").data["topic"] == "t/x"


def test_a_limit_in_bytes_limits_the_average_size(tmp_path: Path) -> None:
    write(mosquitto(ROOMY + "max_queued_bytes 1000000\n"), tmp_path)
    assert "if the waiting messages average at most" in " ".join(verdict(check(tmp_path)).split())


@pytest.mark.usefixtures("repository")
def test_lowering_a_limit_fails_the_change_at_that_line() -> None:
    start_repository(mosquitto(ROOMY))
    write(mosquitto("max_queued_messages 5000\n"))
    code, output = run("check", "--base", "HEAD", "--format", "concise", ".")
    assert code == 1
    assert [line.split()[:2] for line in output.splitlines() if " MOM" in line] == [["edge.conf:3:21:", "MOM820"]]
