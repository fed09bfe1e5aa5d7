"""Compares the predicted paths through auto links and link routes with a real Qpid Dispatch router.

Neither Debian nor conda-forge packages the router, so CI cannot run this test. It is skipped without ``qdrouterd`` and
Qpid Proton, or fails with ``MOMLINT_TEST_QPID=1``.
"""

from __future__ import annotations

import importlib
import os
import random
import shutil
from collections import Counter, defaultdict
from pathlib import Path
from typing import Any

import pytest

from momlint.cli.topologies import open_all
from momlint.model.bridged.network import net_of
from momlint.run.options import ReadingOptions
from momlint.tools.flow.topology import topologies_of
from tests.brokers.processes import running
from tests.readers.products.qpid.broker_links import auto, container, link_route, pull, push, rabbitmq
from tests.readers.products.qpid.routers import section
from tests.support.budget import seeds
from tests.support.ports import free_ports
from tests.tools.flow.traced import traced

if os.environ.get("MOMLINT_TEST_QPID") != "1":
    if shutil.which("qdrouterd") is None:
        pytest.skip("qdrouterd is not installed", allow_module_level=True)
    pytest.importorskip("proton")
proton, handlers, reactor = map(importlib.import_module, ["proton", "proton.handlers", "proton.reactor"])
pytestmark = pytest.mark.slow

ADDRESSES = ["a", "a.b"]
PATTERNS = [("prefix", "a"), ("prefix", "a/b"), ("pattern", "*.b"), ("pattern", "a.*"), ("pattern", "#.b")]
#: A message that the broker gets more often than this is in a loop.
MOST_VISITS = 60


def random_sections(draw: random.Random) -> str:
    """Return address rules, auto links and link routes. All addresses are multicast, so that paths are certain."""
    text = section("address", pattern="#", distribution="multicast")
    for key, pattern in draw.sample(PATTERNS, 2):
        explicit = {"ingressPhase": draw.randint(0, 1), "egressPhase": draw.randint(0, 2)}
        phases = draw.choice([{}, {"waypoint": "yes"}, explicit])
        text += section("address", **{key: pattern}, distribution="multicast", **phases)
    for direction in ("in", "out"):
        for address, names in [
            *((address, [address, address, "b"]) for address in ADDRESSES),
            (draw.choice(ADDRESSES), ["c"]),
        ]:
            phase = draw.choice([{}, {}, {"phase": draw.randint(0, 2)}])
            name = draw.choice(names)
            text += auto(direction, address=address, **phase, **({} if name == address else {"externalAddress": name}))
        if draw.random() < 0.3:
            prefixes = draw.choice(
                [{}, {"delExternalPrefix": "a."}, {"delExternalPrefix": "a.", "addExternalPrefix": "x."}]
            )
            text += link_route(direction, **dict([draw.choice(PATTERNS)]), **prefixes)
    return text


class Observer(handlers.MessagingHandler):
    """Acts as the broker, which copies each message to the consumers of its node, and as a producer and a consumer."""

    def __init__(self, router_port: int, broker_port: int, address: str) -> None:
        super().__init__()
        self.arrivals: Counter[str] = Counter()
        self._url, self._broker_port, self._address = f"127.0.0.1:{router_port}", broker_port, address
        self._consumers: dict[str, list[Any]] = defaultdict(list)
        self._is_busy = False
        self._steps = [self._connect, self._attach, self._send, self._stop]

    def on_start(self, event: Any) -> None:
        event.container.listen(f"127.0.0.1:{self._broker_port}")

    def on_connection_opening(self, event: Any) -> None:
        self.on_timer_task(event)

    def on_timer_task(self, event: Any) -> None:
        # Take the next step only after an interval without traffic.
        if not self._is_busy:
            self._steps.pop(0)(event.container)
        self._is_busy = False
        if self._steps:
            event.container.schedule(0.3, self)

    def _connect(self, running_container: Any) -> None:
        self._connection = running_container.connect(self._url, reconnect=False)

    def _attach(self, running_container: Any) -> None:
        self._receiver = running_container.create_receiver(self._connection, self._address, name="consumer")
        self._sender = running_container.create_sender(self._connection, self._address, name="producer")

    def _send(self, _: Any) -> None:
        self._sender.send(proton.Message(body="job"))

    def _stop(self, running_container: Any) -> None:
        running_container.stop()

    def on_link_opening(self, event: Any) -> None:
        link, self._is_busy = event.link, True
        link.source.address, link.target.address = link.remote_source.address, link.remote_target.address
        if link.is_sender:
            self._consumers[link.source.address].append(link)

    def on_message(self, event: Any) -> None:
        self._is_busy = True
        if event.link == self._receiver:
            self.arrivals["consumer"] += 1
        elif self.arrivals.total() <= MOST_VISITS:
            self.arrivals[event.link.target.address] += 1
            for consumer in self._consumers[event.link.target.address]:
                consumer.send(event.message)


def predicted(config: str, address: str, router_port: int, folder: Path) -> Counter[str] | None:
    """Return the arrivals by node, or None for a loop. Two shovels stand for the producer and the consumer."""
    uri = f"amqp://hub:{router_port}"
    folder.mkdir()
    (folder / "hub.conf").write_text(config)
    (folder / "shop.json").write_text(rabbitmq(push(address, "jobs", uri), pull(address, "done", uri)))
    (bridged,) = [topology for topology in topologies_of(open_all([str(folder)], ReadingOptions())) if topology.bridged]
    assert bridged.loaded.problems == []
    copies = traced(net_of(bridged.topology), "shop", "amq.default.jobs.jobs")
    if copies is None:
        return None
    return Counter(
        {
            "consumer" if broker == "shop" else topic: count
            for (broker, topic), count in copies.items()
            if broker != "hub/addresses"
        }
    )


@pytest.mark.parametrize("seed", seeds(60))
def test_a_real_router_delivers_as_predicted(seed: int, tmp_path: Path) -> None:
    draw = random.Random(f"qpid {seed}")
    router_port, broker_port = free_ports(2)
    config = section("router", id="hub", workerThreads=1) + section("listener", host="127.0.0.1", port=router_port)
    config += container("store", "127.0.0.1", broker_port) + random_sections(draw)
    address = draw.choice(ADDRESSES)
    observer = Observer(router_port, broker_port, address)
    with running(["qdrouterd", "-c"], {"hub": config}, {"hub": router_port}, tmp_path):
        reactor.Container(observer).run()
    observed = None if observer.arrivals.total() > MOST_VISITS else observer.arrivals
    assert predicted(config, address, router_port, tmp_path / "checked") == observed, config
