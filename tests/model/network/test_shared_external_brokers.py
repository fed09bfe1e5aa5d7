"""Tests an external broker that two products use, each with its own model of it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import momlint
from tests.readers.products.rabbitmq.definitions import definitions, queue, shovel
from tests.readers.products.shovelling import RABBIT
from tests.readers.products.told import told
from tests.support.repositories import verdict, write

CLOUD = "cloud.example.com"
GUEST = {
    "users": [{"name": "guest", "password": "guest", "tags": []}],
    "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
}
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
        "definitions.json": definitions(parameters=[out], queues=[queue("jobs"), queue("other")], **GUEST),
        "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
    }
    service = {**RABBIT, "volumes": [f"./{name}:/etc/rabbitmq/{name}" for name in files]}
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


def artemis(source: str, target: str) -> str:
    """Return a broker that receives the queue `jobs` from the host `source` and sends it to the host `target`."""
    connections = "".join(
        f'<amqp-connection uri="tcp://{host}.example.com:5672" name="{role}"><{role} address-match="jobs"/>'
        "</amqp-connection>"
        for role, host in (("receiver", source), ("sender", target))
    )
    address = '<address name="jobs"><anycast><queue name="jobs"/></anycast></address>'
    return (
        '<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core"><name>artemis</name>'
        f"<broker-connections>{connections}</broker-connections><addresses>{address}</addresses></core></configuration>"
    )


@pytest.mark.parametrize(
    ("rabbit_from", "rabbit_to", "artemis_from", "artemis_to", "gaps"),
    [
        pytest.param("y", ["x"], "x", "y", 2, id="loop"),
        pytest.param("w", ["x", "y"], "x", "y", 1, id="two paths to y"),
        pytest.param("w", ["x"], "x", "y", 0, id="chain"),
        pytest.param("x", ["y"], "x", "y", 0, id="side by side"),
    ],
)
def test_two_products_that_meet_only_at_external_brokers(
    tmp_path: Path, rabbit_from: str, rabbit_to: list[str], artemis_from: str, artemis_to: str, gaps: int
) -> None:
    source = {"src_protocol": "amqp10", "src_uri": f"amqp://{rabbit_from}.example.com", "src_address": "jobs"}
    shovels = [shovel("in", **source, dest_uri="amqp://", dest_queue="jobs")]
    for host in rabbit_to:
        target = {"dest_protocol": "amqp10", "dest_uri": f"amqp://{host}.example.com", "dest_address": "jobs"}
        shovels.append(shovel(host, src_uri="amqp://", src_queue="jobs", **target))
    files = {
        "definitions.json": definitions(parameters=shovels, queues=[queue("jobs")]),
        "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
    }
    services = {
        "rabbit": {**RABBIT, "volumes": [f"./{name}:/etc/rabbitmq/{name}" for name in files]},
        "artemis": {
            "image": "apache/activemq-artemis:2.40.0",
            "volumes": ["./broker.xml:/var/lib/artemis-instance/etc-override/broker.xml"],
        },
    }
    files |= {"broker.xml": artemis(artemis_from, artemis_to), "compose.yaml": json.dumps({"services": services})}
    write(files, tmp_path)
    report = momlint.check(str(tmp_path), engine="graph", ignore=["MOM501", "MOM805"])
    assert [finding.reason for finding in report.findings].count("external-broker-shared") == gaps
    assert verdict(report).startswith("Incomplete" if gaps else "Proved")
