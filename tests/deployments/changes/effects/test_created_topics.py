"""`kafka-topics --create` leaves an existing topic as it is. The job of a written folder changes it."""

import pytest

from tests.deployments.changes.effects.histories import check_change
from tests.deployments.changes.effects.revisions import compared

pytestmark = pytest.mark.slow

COMPOSE = """\
services:
  log:
    image: apache/kafka:4.1.0
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://log:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@log:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_LOG_DIRS: /var/lib/kafka/data
    volumes: [data:/var/lib/kafka/data]
  topics:
    image: apache/kafka:4.1.0
    command: [sh, /topics.sh]
    volumes: [./topics.sh:/topics.sh]
volumes: {data: {}}
"""
TOOL = "/opt/kafka/bin/kafka-{}.sh --bootstrap-server log:9092 "
TOPICS, CONFIGS = TOOL.format("topics"), TOOL.format("configs")
HOUR, MONTH = "--config retention.ms=3600000", "--config retention.ms=2592000000"


def creating(options="", *further, name="audit", compose=COMPOSE):
    lines = ["#!/bin/sh", f"{TOPICS}--create --if-not-exists --topic {name} {options}", *further]
    return {"compose.yaml": compose, "topics.sh": "\n".join(lines) + "\n"}


ALTER = f"{CONFIGS}--alter --topic audit --add-config retention.ms=2592000000"
GROW = f"{TOPICS}--alter --topic audit --partitions 3"
VOLATILE = COMPOSE.replace("volumes: [data:", "tmpfs: [")
CASES = {
    "retention": (creating(HOUR), creating(MONTH), "ignored"),
    "first retention": (creating(), creating(MONTH), "ignored"),
    "altered retention": (creating(HOUR, ALTER), creating(MONTH, ALTER), ""),
    "partitions": (creating("--partitions 1"), creating("--partitions 3"), "ignored"),
    "added partitions": (creating("--partitions 1"), creating("--partitions 3", GROW), ""),
    "stated default": (creating(), creating("--replication-factor -1"), ""),
    "no volume": (creating(HOUR, compose=VOLATILE), creating(MONTH, compose=VOLATILE), ""),
    "new name": (creating(), creating(name="trail"), "left-behind"),
}


@pytest.mark.parametrize(("old", "new", "effect"), CASES.values(), ids=CASES)
def test_the_effect_of_an_edit(tmp_path, old, new, effect):
    changes, state = compared(tmp_path, old, new)
    assert [change.effect for change in changes] == effect.split()
    assert bool(state.kept) == bool(effect)


def test_a_requirement_fails_on_the_retention_that_the_topic_keeps(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    entry = "audit: {publishers: [log], subscribers: [log], durable: true, max_outage: 2d}"
    topology = {"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {entry}\n"}
    report = check_change(creating(HOUR) | topology, creating(MONTH) | topology)
    assert sorted((finding.code, finding.file) for finding in report.findings if finding.severity != "note") == [
        ("MOM820", "topics.sh"),
        ("MOM845", "topics.sh"),
    ]
    assert report.verdict.status == "failed"
