"""Publishes numbered messages through a cut, two failovers and a restart, and compares what arrives with the verdicts.

All networks of a test run at once. Each address of a link leads through a proxy. Every wait is for a condition or a
number of messages, so the result does not depend on the machine's load.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import NamedTuple

import yaml

import momlint
from tests.brokers.outages import PATIENCE, Proxy, wait_until
from tests.support.timing import stretched

#: The brokers allow this many unacknowledged messages on a connection.
WINDOW = 5
#: A restart interrupts two connections of a path, so it may repeat the messages of two windows.
MAX_IN_FLIGHT = 2 * WINDOW
#: Each state of a network lasts for at least this many messages.
_PHASE = 3 * WINDOW


class Link(NamedTuple):
    """A link of a `kind` that the product's test defines. An end such as ``a|b`` has a standby."""

    source: str
    target: str
    kind: str

    def designed(self, **keys):
        """Return the entry of a design."""
        entry = {**keys}
        for key, end in (("from", self.source), ("to", self.target)):
            entry[key], *standbys = end.split("|")
            if standbys:
                entry["alternatives"] = {entry[key]: standbys}
        return entry


class Network(NamedTuple):
    """Links from the broker ``source`` to the broker ``sink``, and what real brokers do with its messages.

    The cut interrupts all addresses of the first link.
    """

    links: list[Link]
    restarted: str
    #: The status of the verdict with `durable`.
    status: str = "proved"
    replays: bool = False
    loses_in_restart: bool = False
    delivers_at_standby: bool = True

    @property
    def brokers(self):
        return sorted({name for link in self.links for name in f"{link.source}|{link.target}".split("|")})


@dataclass
class Running:
    """A network on real brokers. `proxies` has the addresses of each link. `publish` waits for the confirmation."""

    network: Network
    proxies: list[list[Proxy]]
    publish: Callable[[int], None]
    received: Callable[[], list[int]]


class Traffic:
    """Drives some running networks. `links_return` says whether the product leaves a standby by itself."""

    def __init__(self, networks: list[Running], *, links_return: bool):
        self._networks = networks
        self._links_return = links_return
        self._links = [proxies for running in networks for proxies in running.proxies]
        self._movable = [proxies for proxies in self._links if len(proxies) > 1]
        self._next = 0

    def run(self, restart):
        """Return the numbers that are published during the outages, and those during the restart."""
        self._use_first_addresses()
        start = self._next
        self._cut([running.proxies[0] for running in self._networks])
        for _ in range(2 if self._movable else 0):
            self._fail_over()
        outages = range(start, self._next)
        self._flush(self._networks)
        start = self._next
        with ThreadPoolExecutor(1) as pool:
            restarting = pool.submit(restart, self._wait_for_a_phase)
            self._until(restarting.done, "the brokers have restarted")
            restarting.result()
        self._use_first_addresses()
        restarts = range(start, self._next)
        self._flush(self._networks)
        return outages, restarts

    def wait_for(self, running, numbers):
        """Wait until all of some messages have arrived."""
        self._until(lambda: set(numbers) <= set(running.received()), f"no message is lost in {running.network}")

    def _cut(self, links):
        refused = [sum(proxy.refused for proxy in proxies) for proxies in links]
        _set((proxy for proxies in links for proxy in proxies), "cut")
        for proxies, before in zip(links, refused, strict=True):
            self._until(lambda own=proxies, count=before: sum(proxy.refused for proxy in own) > count, "links retry")
        self._publish_a_phase()
        self._use_first_addresses()

    def _fail_over(self):
        _set((first for first, _ in self._movable), "cut")
        self._until(lambda: all(standby.is_connected for _, standby in self._movable), "the links have moved")
        self._flush([running for running in self._networks if running.network.delivers_at_standby])
        _set((first for first, _ in self._movable), "up")
        if self._links_return:
            self._until(lambda: not any(standby.is_connected for _, standby in self._movable), "the links return")
        else:
            self._publish_a_phase()
        self._use_first_addresses()

    def _use_first_addresses(self):
        standbys = [standby for _, standby in self._movable]
        _set(standbys, "cut")
        _set((proxies[0] for proxies in self._links), "up")
        self._until(lambda: all(proxies[0].is_connected for proxies in self._links), "the links are connected")
        self._flush(self._networks)
        _set(standbys, "up")

    def _flush(self, networks):
        """Publish until a whole phase of new messages has arrived in each network."""
        first = self._next
        for running in networks:
            self._until(
                lambda own=running: len({number for number in own.received() if number >= first}) >= _PHASE,
                f"messages arrive in {running.network}",
            )

    def _publish_a_phase(self):
        end = self._next + _PHASE
        self._until(lambda: self._next >= end, "the messages are published")

    def _wait_for_a_phase(self):
        """Block the restarting thread while the other one publishes."""
        end = self._next + _PHASE
        wait_until(lambda: self._next >= end, "the messages are published")

    def _until(self, condition, what):
        deadline = time.monotonic() + stretched(PATIENCE)
        while not condition():
            assert time.monotonic() < deadline, f"timed out waiting until {what}"
            for running in self._networks:
                running.publish(self._next)
            self._next += 1
            time.sleep(0.05)


def _set(proxies, state):
    for proxy in proxies:
        proxy.state = state


class Claims(NamedTuple):
    """What momlint says about a network."""

    status: str
    may_replay: bool
    survives_restart: bool


def claims_about(folder, files, design, topic):
    """Check a network as `files` and as a `design`, which must get the same result."""
    folder.mkdir(exist_ok=True)
    for name, text in files.items():
        (folder / name).write_text(text)
    topics = {topic: {"publishers": ["source"], "subscribers": ["sink"], "durable": True}}

    def result_of(document):
        (folder / "topology.yaml").write_text(yaml.safe_dump({"momlint": 1, **document, "topics": topics}))
        report = momlint.check(folder / "topology.yaml")
        return report.verdict.status, any(finding.reason == "backlog-replayed" for finding in report.findings)

    status, may_replay = result_of({"deployment": "."})
    assert result_of(design) == (status, may_replay)
    with_restarts, _ = result_of({"deployment": ".", "failures": {"tolerate": {"restarts": 1}}})
    return Claims(status, may_replay, survives_restart=with_restarts == "proved")


def expected_claims(network):
    """Return the claims that match the behaviour of real brokers."""
    return Claims(network.status, network.replays, network.status == "proved" and not network.loses_in_restart)


def confirm(networks: dict[str, Running], restart, *, links_return):
    """Assert that real brokers behave as each `Network` says. `restart` calls its argument while brokers are down."""
    traffic = Traffic([*networks.values()], links_return=links_return)
    outages, restarts = traffic.run(restart)
    for name, running in networks.items():
        network = running.network
        if network.status == "proved":
            traffic.wait_for(running, outages)
        if expected_claims(network).survives_restart:
            traffic.wait_for(running, range(outages.start, restarts.stop))
        copies = Counter(running.received())
        lost_in_outages = len(set(outages) - copies.keys())
        lost_in_restart = len(set(restarts) - copies.keys())
        repeated = _longest_repeat(copies)
        print(f"{name}: {lost_in_outages=} of {len(outages)}, {lost_in_restart=} of {len(restarts)}, {repeated=}")
        assert lost_in_outages or network.status != "failed", name
        assert lost_in_restart or not network.loses_in_restart, name
        assert (repeated > MAX_IN_FLIGHT) == network.replays, name


def _longest_repeat(copies):
    """Return the most consecutive messages that have all arrived twice."""
    longest = length = 0
    for number in range(max(copies) + 1):
        length = length + 1 if copies[number] > 1 else 0
        longest = max(longest, length)
    return longest
