"""Tests an external broker that two products use, each with its own model of it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.products.test_rabbitmq import definitions, queue, shovel
from tests.products.told import told

CLOUD = "cloud.example.com"
PIPELINE = {"image": "docker.redpanda.com/redpandadata/connect:4", "volumes": ["./connect.yaml:/connect.yaml"]}
FROM_CLOUD = {"amqp_1": {"urls": [f"amqp://{CLOUD}:5672/"], "source_address": "far"}}
TO_CLOUD = {"amqp_1": {"urls": [f"amqp://{CLOUD}:5672/"], "target_address": "far"}}


def reasons(
    folder: Path, service: dict[str, object], files: dict[str, str], source: object, target: object
) -> list[str]:
    """Check the broker `home` and a pipeline. Return the reason of each finding."""
    files |= {
        "connect.yaml": json.dumps({"input": source, "output": target}, indent=1),
        "compose.yaml": json.dumps({"services": {"home": service, "relay": PIPELINE}}),
    }
    for name, text in files.items():
        (folder / name).write_text(text)
    return [finding.reason for finding in told(folder, ["compose.yaml"])]


def with_shovel(folder: Path, uri: str, source: object, target: object) -> list[str]:
    out = shovel("out", src_uri="amqp://", src_queue="jobs", dest_protocol="amqp10", dest_uri=uri, dest_address="far")
    files = {
        "definitions.json": definitions(parameters=[out], queues=[queue("jobs"), queue("other")]),
        "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
    }
    service = {"image": "rabbitmq:4.2", "volumes": [f"./{name}:/etc/rabbitmq/{name}" for name in files]}
    return reasons(folder, service, files, source, target)


@pytest.mark.parametrize(
    ("uri", "expected"),
    [
        (f"amqp://{CLOUD}", ["external-broker-shared"]),
        (f"amqps://{CLOUD}", ["external-broker-shared"]),
        (f"amqp://{CLOUD}:5673", []),
        ("amqp://elsewhere.example.com", []),
    ],
)
def test_a_pipeline_may_return_what_a_shovel_sends(tmp_path: Path, uri: str, expected: list[str]) -> None:
    target = {"amqp_0_9": {"urls": ["amqp://home:5672/"], "exchange": "", "key": "jobs"}}
    assert with_shovel(tmp_path, uri, FROM_CLOUD, target) == expected


def test_two_producers_exchange_nothing(tmp_path: Path) -> None:
    source = {"amqp_0_9": {"urls": ["amqp://home:5672/"], "queue": "other"}}
    assert with_shovel(tmp_path, f"amqp://{CLOUD}", source, TO_CLOUD) == []


def test_a_leaf_port_and_a_client_port_may_be_one_server(tmp_path: Path) -> None:
    files = {"nats-server.conf": f'port: 4222\nleafnodes {{ remotes = [{{url: "nats://{CLOUD}:7422"}}] }}\n'}
    service = {"image": "nats:2.10", "command": "-c /nats.conf", "volumes": ["./nats-server.conf:/nats.conf"]}
    source = {"nats": {"urls": [f"nats://{CLOUD}:4222"], "subject": "ticks.>"}}
    target = {"nats": {"urls": ["nats://home:4222"], "subject": "ticks.again"}}
    assert reasons(tmp_path, service, files, source, target) == ["external-broker-shared"]
