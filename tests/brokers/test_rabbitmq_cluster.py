"""Compares the checks of stores with three real RabbitMQ nodes that fail, and with a single node that restarts.

momlint assumes the worst placement, so every queue has a copy on `r3`, which stops first.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from tests.brokers.rabbitmq import Rabbit
from tests.brokers.rabbitmq_cluster import Nodes, nodes_in, wait_until
from tests.readers.products.rabbitmq.clusters import (
    LOAD,
    NODES,
    QUORUM,
    STREAM,
    clusters,
    compose,
    definitions,
    deploy,
    queue,
    require,
    service,
    stores,
)
from tests.support.repositories import check, write
from tests.support.timing import stretched

pytestmark = pytest.mark.slow

QUEUES = [
    queue("classic"),
    *(queue(f"quorum{size}", QUORUM | {"x-quorum-initial-group-size": size}) for size in (1, 2, 3)),
    *(queue(f"stream{size}", STREAM | {"x-initial-cluster-size": size}) for size in (1, 2, 3)),
]
SINGLE_QUEUES = [queue("classic"), queue("transient", durable=False), queue("quorum", QUORUM), queue("stream", STREAM)]
BOOT_QUEUES = [queue("early", QUORUM), queue("typed", type="quorum")]
FORMATION = "".join(f"cluster_formation.classic_config.nodes.{node} = {node}@localhost\n" for node in NODES)
#: How long a working queue may take to confirm a message.
CONFIRM_SECONDS = 3


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "repository").mkdir()
    monkeypatch.chdir(tmp_path / "repository")


def names_of(queues: Iterable[Mapping[str, Any]]) -> list[str]:
    return [declared["name"] for declared in queues]


def proved(queues: Iterable[str], failures: Mapping[str, Any], code: str, **more: object) -> set[str]:
    """Return the queues of `r1` for which momlint proves delivery. Each other one must have the finding `code`."""
    holding = set()
    for name in queues:
        subscribers = [{"broker": "r1", "queue": name}]
        require({f"amq.topic.{name}": {"publishers": ["r1"], "subscribers": subscribers, **more}}, failures)
        report = check("topology.yaml")
        if report.verdict.status == "proved":
            holding.add(name)
        else:
            assert code in {finding.code for finding in report.findings}, name
    return holding


def declare(node: Rabbit, queues: Iterable[Mapping[str, Any]]) -> None:
    for declared in queues:
        node.ask("PUT", f"queues/%2f/{declared['name']}", {key: declared[key] for key in ("durable", "arguments")})


def succeeds(node: Rabbit, method: str, path: str, body: object, seconds: float) -> bool:
    """Return whether a request is answered in time, without an error and without an unroutable message."""
    try:
        return node.ask(method, path, body, seconds) != {"routed": False}
    except OSError:
        return False


def confirms(node: Rabbit, name: str, seconds: float) -> bool:
    message = {"properties": {"delivery_mode": 2}, "routing_key": name, "payload": "x", "payload_encoding": "string"}
    return succeeds(node, "POST", "exchanges/%2f/amq.default/publish", message, seconds)


def assert_only(expected: set[str], names: Iterable[str], holds: Callable[[str], bool]) -> None:
    """Wait until `holds` is true of the expected queues, and then assert that it is false of the others."""
    for name in sorted(expected):
        wait_until(lambda name=name: holds(name), f"the queue {name}")
    others = sorted({*names} - expected)
    with ThreadPoolExecutor(len(others) or 1) as pool:
        assert [name for name, result in zip(others, pool.map(holds, others), strict=True) if result] == []


def assert_writable(node: Rabbit, expected: set[str], names: Iterable[str]) -> None:
    seconds = stretched(CONFIRM_SECONDS)
    assert_only(expected, names, lambda name: confirms(node, name, seconds))


def assert_kept(node: Rabbit, expected: set[str], names: Iterable[str]) -> None:
    def has_messages(name: str) -> bool:
        return any(found["name"] == name and found.get("messages") for found in node.ask("GET", "queues"))

    assert_only(expected, names, has_messages)


def copies_at(node: Rabbit, name: str) -> int:
    path = f"queues/%2f/{name}"
    wait_until(lambda: node.ask("GET", path)["type"] == "classic" or "members" in node.ask("GET", path), path)
    return len(node.ask("GET", path).get("members", [name]))


def start_cluster(nodes: Nodes, folder: Path) -> list[Rabbit]:
    """Boot `r1` alone with definitions, and then let the others join it."""
    (folder / "boot.json").write_text(definitions(*BOOT_QUEUES))
    nodes.start("r1", f"load_definitions = {folder / 'boot.json'}\n")
    nodes.ready("r1")
    for name in NODES[1:]:
        nodes.start(name, FORMATION)
    return [nodes.ready(name) for name in NODES]


def assert_copies_at_boot(node: Rabbit) -> None:
    write({"cluster/rabbitmq.conf": LOAD, "cluster/definitions.json": definitions(*BOOT_QUEUES)})
    joining = {name: service(name, environment={"CLUSTER_WITH": "r1"}) for name in NODES[1:]}
    compose({"r1": service("r1"), **joining})
    for name, store in stores(clusters()["r1"]).items():
        assert store.noun == f"{node.ask('GET', f'queues/%2f/{name}')['type']} queue"
        assert store.copies == copies_at(node, name) == 1


def test_members_that_fail(tmp_path: Path) -> None:
    names = names_of(QUEUES)
    with nodes_in(tmp_path) as nodes:
        first, _, last = start_cluster(nodes, tmp_path)
        assert_copies_at_boot(first)
        declare(last, QUEUES)
        deploy(definitions(*QUEUES))
        described = {store.name: store.copies for store in clusters()["r1"].stores}
        assert described == {name: copies_at(first, name) for name in names}
        assert_writable(first, {*names}, names)

        for stopped in (["r3"], ["r3", "r2"]):
            nodes.kill(stopped[-1])
            failures = {"colours": {"down": stopped}}
            writable = proved(names, failures, "MOM504")
            assert writable == proved(names, {"tolerate": {"brokers": len(stopped)}}, "MOM504")
            assert_writable(first, writable, names)
            # A subscriber that names no queue declares its own, which needs the majority of the metadata store.
            require({"amq.topic.own": {"publishers": ["r1"], "subscribers": ["r1"]}}, failures)
            expected = {f"own{len(stopped)}"} if check("topology.yaml").verdict.status == "proved" else set()
            seconds = stretched(CONFIRM_SECONDS)
            assert_only(
                expected,
                [f"own{len(stopped)}"],
                lambda name, seconds=seconds: succeeds(first, "PUT", f"queues/%2f/{name}", {"durable": True}, seconds),
            )


def wait_until_saved(nodes: Nodes, system: str, server: str) -> None:
    """Wait until a Raft system has saved the name of a server. A node that is killed earlier forgets that server."""
    (saved_names,) = nodes.data.glob(f"*/{system}/*/names.dets")
    wait_until(lambda: server.encode() in saved_names.read_bytes(), f"the saved name {server}")


def test_a_single_node_that_restarts(tmp_path: Path) -> None:
    names = names_of(SINGLE_QUEUES)

    def surviving(**fields: object) -> set[str]:
        deploy(definitions(*SINGLE_QUEUES), "", nodes=("r1",), **fields)
        return proved(names, {"tolerate": {"restarts": 1}}, "MOM836", durable=True)

    with nodes_in(tmp_path) as nodes:
        nodes.start("r1")
        node = nodes.ready("r1")
        declare(node, SINGLE_QUEUES)
        assert_writable(node, {*names}, names)
        wait_until_saved(nodes, "quorum", "%2F_quorum")
        wait_until_saved(nodes, "coordination", "rabbitmq_metadata")
        wait_until_saved(nodes, "coordination", "rabbit_stream_coordinator")
        nodes.kill()

        nodes.start("renamed")
        assert_kept(nodes.ready("renamed"), surviving(hostname=None), names)
        nodes.kill()

        nodes.start("r1")
        kept = surviving()
        assert kept
        assert_kept(nodes.ready("r1"), kept, names)
        nodes.kill()

        shutil.rmtree(nodes.data)
        nodes.start("r1")
        assert_kept(nodes.ready("r1"), surviving(data=None), names)
