"""Compares `trace` with a real RabbitMQ whose shovels lead through a real AMQP 1.0 peer.

One peer is the example broker of Apache Qpid Proton. It treats every address as a queue, as ActiveMQ does by default,
so momlint reads an ActiveMQ file in its place. The other peer is ActiveMQ itself. Debian builds it without the AMQP
transport, so that comes from the set of jars `activemq-amqp`.
"""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import pytest

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.bridged.network import BridgedNetwork, net_of
from tests.brokers import activemq
from tests.brokers.processes import program, running
from tests.brokers.rabbitmq import Rabbit
from tests.readers.products.rabbitmq.definitions import binding, exchange, queue, shovel
from tests.support.jars import class_path
from tests.support.ports import free_ports
from tests.support.timing import stretched
from tests.tools.flow.traced import traced

pytestmark = pytest.mark.slow

PROTON_BROKER = "/usr/share/proton/examples/python/broker.py"
MANIFEST = """momlint: 1
brokers:
  rabbit: {config: rabbit.json, hosts: [rabbit]}
  peer: {config: peer.xml, hosts: [peer]}
"""
#: The most messages that the audit queue keeps. A loop is stopped when the queue has delivered this many.
LAPS = 20
SECONDS = 60
RABBIT_URI = "amqp://guest:guest@rabbit:5672?hostname=vhost:test"


class Peer(NamedTuple):
    """A running peer, and the configuration that momlint reads for it."""

    kind: str
    port: int
    config: str


@pytest.fixture(scope="module", params=["proton", "activemq"])
def peer(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Peer]:
    folder, (port,) = tmp_path_factory.mktemp(request.param), free_ports(1)
    virtual = activemq.composite("queue://fork", "queue://left", "queue://right") if request.param == "activemq" else ""
    config = activemq.broker("peer", virtual=virtual).replace("tcp://peer:61616", "amqp://peer:5672")
    if request.param == "proton":
        # Debian installs the bindings for its own Python. The script ignores the file that `running` passes.
        command = [program("/usr/bin/python3"), program(PROTON_BROKER), "--address", f"127.0.0.1:{port}"]
        with running(command, {"peer": ""}, {"peer": port}, folder):
            yield Peer("proton", port, config)
        return
    with activemq.driver(folder, libraries=class_path("activemq-amqp")) as driver:
        driver.start("peer", config.replace("//peer:5672", f"//127.0.0.1:{port}"))
        yield Peer("activemq", port, config)


def to_peer(address: str, **source: str) -> dict[str, object]:
    source = source or {"src_uri": "amqp:///test", "src_exchange": "orders", "src_exchange_key": "eu.#"}
    target = {"dest_protocol": "amqp10", "dest_uri": "amqp://peer:5672", "dest_address": address}
    return shovel(f"to-{address}", "test", **source, **target)


def from_peer(address: str, **target: str) -> dict[str, object]:
    source = {"src_protocol": "amqp10", "src_uri": "amqp://peer:5672", "src_address": address}
    return shovel(f"from-{address}", "test", **source, **{"dest_uri": "amqp:///test", **target})


def amqp10(side: str, address: str) -> dict[str, str]:
    return {f"{side}_protocol": "amqp10", f"{side}_uri": RABBIT_URI, f"{side}_address": address}


def definitions(*shovels: dict[str, object]) -> str:
    """Return a virtual host whose queue `audit` gets everything that the shovels bring back."""
    bindings = [("done", "#"), ("amq.topic", "#"), ("orders", "*.again")]
    durable = {"durable": True, "auto_delete": False}
    objects = {
        "vhosts": [{"name": "test"}],
        "exchanges": [exchange(name, vhost="test") | durable for name in ("orders", "done")],
        "queues": [queue("audit", "test", **{"x-max-length": LAPS}) | durable],
        "bindings": [binding(source, "audit", key, vhost="test") | {"arguments": {}} for source, key in bindings],
        "parameters": shovels,
    }
    return json.dumps({"rabbit_version": "4.2.5", **objects})


def model(text: str, peer: Peer, folder: Path) -> BridgedNetwork:
    (folder / "rabbit.json").write_text(text)
    (folder / "peer.xml").write_text(peer.config)
    path = str(folder / "momlint.yaml")
    (loaded,) = open_bytes(MANIFEST.encode(), path, Access.of(path)).topologies
    assert loaded.topology is not None
    assert loaded.problems == []
    return net_of(loaded.topology)


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + stretched(SECONDS)
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


@contextmanager
def deployed(text: str, rabbit: Rabbit, peer: Peer) -> Iterator[Callable[[], Counter[str]]]:
    """Start the shovels on loopback. Yield a function that returns the topics of all audited messages so far."""
    for name, port in (("peer", peer.port), ("rabbit", rabbit.amqp)):
        text = text.replace(f"{name}:5672", f"127.0.0.1:{port}")
    objects, topics = json.loads(text), Counter[str]()

    def audited() -> Counter[str]:
        asked = {"count": LAPS, "ackmode": "ack_requeue_false", "encoding": "auto"}
        for message in rabbit.ask("POST", "queues/test/audit/get", asked):
            key = message["routing_key"]
            topics[f"{message['exchange'] or f'amq.default.{key}'}.{key}"] += 1
        return topics

    def are_running() -> bool:
        states = [entry.get("state") for entry in rabbit.ask("GET", "shovels/test")]
        # An idle shovel with an AMQP 1.0 destination reports `flow`.
        return states.count("running") + states.count("flow") == len(objects["parameters"])

    try:
        rabbit.load({**objects, "parameters": []})
        rabbit.ask("POST", "definitions", {"parameters": objects["parameters"]})
        wait_until(are_running)
        time.sleep(stretched(1))  # An AMQP 1.0 shovel counts as running before its links are attached.
        yield audited
    finally:
        rabbit.ask("DELETE", "vhosts/test")


def assert_same_deliveries(text: str, rabbit: Rabbit, peer: Peer, folder: Path) -> Counter[str]:
    """Publish a message that the first shovel selects and one that it does not. Return what comes back."""
    net, expected = model(text, peer, folder), Counter[str]()
    for key in ("us.new", "eu.new"):
        copies = traced(net, "rabbit", f"orders.{key}")
        assert copies is not None
        expected.update({topic: count for (broker, topic), count in copies.items() if broker == "rabbit"})
    with deployed(text, rabbit, peer) as audited:
        for key in ("us.new", "eu.new"):
            rabbit.publish("test", "orders", key, key)
        wait_until(lambda: audited().total() >= expected.total())
        time.sleep(stretched(1))
        assert audited() == expected
    return expected


@pytest.mark.parametrize(
    ("name", "source", "target", "topic"),
    [
        ("exchange", {}, {"dest_exchange": "done", "dest_exchange_key": "eu.ready"}, "done.eu.ready"),
        ("queue", {}, {"dest_queue": "audit", "dest_predeclared": True}, "amq.default.audit.audit"),
        ("other-key", {}, {"dest_exchange": "orders", "dest_exchange_key": "us.again"}, "orders.us.again"),
        ("v2-exchange", {}, amqp10("dest", "/exchanges/done/a%20b.c"), "done.a b.c"),
        ("v2-queue", {}, amqp10("dest", "/queues/audit"), "amq.default.audit.audit"),
        ("v1-exchange", amqp10("src", "/exchange/orders/eu.#"), amqp10("dest", "/exchange/done/a.b"), "done.a.b"),
        ("v1-topic", {}, amqp10("dest", "/topic/a.b"), "amq.topic.a.b"),
        ("v1-queue", {}, amqp10("dest", "/amq/queue/audit"), "amq.default.audit.audit"),
    ],
)
@pytest.mark.sample(6)
def test_a_clean_chain(
    rabbit: Rabbit, peer: Peer, tmp_path: Path, name: str, source: dict[str, str], target: dict[str, str], topic: str
) -> None:
    text = definitions(to_peer(name, **source), from_peer(name, **target))
    assert assert_same_deliveries(text, rabbit, peer, tmp_path) == {topic: 1}


def test_a_peer_that_copies_to_two_queues(rabbit: Rabbit, peer: Peer, tmp_path: Path) -> None:
    if peer.kind != "activemq":
        pytest.skip("this peer has no composite queues")
    back = [from_peer(name, dest_exchange="done", dest_exchange_key="ready") for name in ("left", "right")]
    assert assert_same_deliveries(definitions(to_peer("fork"), *back), rabbit, peer, tmp_path) == {"done.ready": 2}


def test_a_loop(rabbit: Rabbit, peer: Peer, tmp_path: Path) -> None:
    text = definitions(to_peer("loop"), from_peer("loop", dest_exchange="orders", dest_exchange_key="eu.again"))
    net = model(text, peer, tmp_path)
    assert traced(net, "rabbit", "orders.us.new") == {}
    assert traced(net, "rabbit", "orders.eu.new") is None
    with deployed(text, rabbit, peer) as audited:
        rabbit.publish("test", "orders", "us.new", "stays")
        time.sleep(stretched(1))
        assert audited() == {}
        rabbit.publish("test", "orders", "eu.new", "loops")
        wait_until(lambda: audited()["orders.eu.again"] >= LAPS)
