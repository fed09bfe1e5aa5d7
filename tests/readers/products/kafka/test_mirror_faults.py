"""Tests the workers of a mirror's unused flows, the case of its SASL mechanism, and the size limit of its target."""

from __future__ import annotations

import pytest

from momlint import State
from tests.readers.products.kafka.mirror_faults import LARGE, LARGE_PRODUCER, NO_HEARTBEATS, ONLY_AT_TARGET, Estate
from tests.support.repositories import check, codes, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

THREE = dict.fromkeys(("east", "west", "north"))
NORTH = {"clusters": "east, west, north", "north.bootstrap.servers": "north:9092"}
HEARTBEATS = "emit.heartbeats.enabled"


@pytest.mark.parametrize(
    ("estate", "code"),
    [
        (Estate(ONLY_AT_TARGET), "MOM838"),
        (Estate(ONLY_AT_TARGET | {"west->east.enabled": "false"}), "MOM838"),
        (Estate(ONLY_AT_TARGET | {f"east->west.{HEARTBEATS}": "false"}), "MOM838"),
        (Estate(ONLY_AT_TARGET | {HEARTBEATS: "false", f"west->east.{HEARTBEATS}": "true"}), "MOM838"),
        (Estate(ONLY_AT_TARGET | NO_HEARTBEATS, image="bitnami/kafka:2.7.0"), "MOM838"),
        (Estate(ONLY_AT_TARGET | NORTH | {"east.offset.storage.replication.factor": 1}, limits=THREE), "MOM838"),
        (Estate(NORTH | {"north.bootstrap.servers": "north:9099"}, limits=THREE), "MOM808"),
        (
            Estate(
                {
                    "east.sasl.mechanism": "SCRAM-SHA-256",
                    "east.consumer.sasl.mechanism": "PLAIN",
                    "east.admin.sasl.mechanism": "PLAIN",
                }
            ),
            "MOM808",
        ),
        (Estate(is_read_only=True), "MOM808"),
    ],
)
def test_the_worker_of_an_unused_flow_stops_the_other_flows(estate: Estate, code: str) -> None:
    write(estate.files())
    report = check()
    assert codes(report) == [f"{code} error"]
    assert "the unused flow" in report.findings[0].help
    assert [requirement.state for requirement in report.verdict.requirements] == [State.FAILS]


@pytest.mark.parametrize(
    "estate",
    [
        Estate(NORTH, limits=THREE),
        Estate(NORTH | {"north.bootstrap.servers": "kafka.north.example:9092"}),
        Estate(ONLY_AT_TARGET | {"east.offset.storage.replication.factor": 1}),
        Estate(ONLY_AT_TARGET | {HEARTBEATS: "false"}),
        Estate(ONLY_AT_TARGET | NO_HEARTBEATS, image="bitnami/kafka:2.7.1"),
        Estate(ONLY_AT_TARGET | NO_HEARTBEATS, image="apache/kafka:latest"),
        Estate(ONLY_AT_TARGET, options="--clusters west"),
        Estate(NO_HEARTBEATS, is_read_only=True),
        Estate({"west.security.protocol": "PLAINTEXT", "west.sasl.mechanism": "plain"}),
    ],
)
def test_a_sound_mirror_is_proved(estate: Estate) -> None:
    write(estate.files())
    report = check()
    assert codes(report) == []
    assert verdict(report).startswith("Proved")


def test_unknown_heartbeats_give_a_warning() -> None:
    write(Estate(ONLY_AT_TARGET | {HEARTBEATS: "${env:HEARTBEATS}"}).files())
    report = check()
    assert codes(report) == ["MOM838 warning"]
    assert not verdict(report).startswith("Proved")


@pytest.mark.parametrize("mechanism", ["plain", "Scram-Sha-512"])
def test_a_mechanism_must_be_in_upper_case(mechanism: str) -> None:
    write(Estate({"east.sasl.mechanism": mechanism}).files())
    report = check()
    assert codes(report) == ["MOM808 error"]
    assert f"write `{mechanism.upper()}`" in report.findings[0].help


@pytest.mark.parametrize(
    ("source", "target", "is_reported"),
    [
        (LARGE, None, True),
        (LARGE, LARGE - 1, True),
        (2 * LARGE, LARGE, False),
        (None, None, False),
        (LARGE, "${SIZE}", False),
    ],
)
def test_the_target_limits_the_size(source: object, target: object, is_reported: bool) -> None:
    write(Estate(LARGE_PRODUCER, limits={"east": source, "west": target}).files())
    assert ("target-size-limit" in [finding.reason for finding in check().findings]) == is_reported


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [(LARGE, None, ["MOM811 warning"]), (LARGE, LARGE, ["MOM811 error"]), (None, LARGE, []), (1_048_588, None, [])],
)
def test_the_default_producer_limits_the_size(source: object, target: object, expected: list[str]) -> None:
    write(Estate(limits={"east": source, "west": target}).files())
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("cluster", "topic", "is_reported"),
    [("east", "orders", False), ("west", "east.orders", False), ("east", "stock", True)],
)
def test_the_limit_of_a_topic_replaces_that_of_the_target(cluster: str, topic: str, is_reported: bool) -> None:
    files = Estate(LARGE_PRODUCER, limits={"east": LARGE, "west": None}).files()
    options = f"--bootstrap-server {cluster}:9092 --create --topic {topic} --config max.message.bytes={LARGE}"
    files["compose.yaml"] += f"  setup:\n    image: apache/kafka:3.9.1\n    command: kafka-topics.sh {options}\n"
    write(files)
    assert [finding.reason for finding in check().findings] == ["target-size-limit"] * is_reported
