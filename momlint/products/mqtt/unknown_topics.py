"""Decides whether MQTT bridges are free of loops and duplicates for every value of their unknown topics.

The graph has a node for each filter of a link. An edge leads to each filter that may forward the result. Every message
path, for any values, is a path in this graph. A loop needs a cycle. A duplicate needs two paths to one broker.
"""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter
from itertools import combinations
from typing import Final, NamedTuple

from momlint.network.model import Filter, Route
from momlint.network.network import Network
from momlint.products.builder import BrokerBuilder
from momlint.products.mqtt.filters import is_filter, published
from momlint.products.mqtt.samples import SAMPLE, may_overlap
from momlint.products.mqtt.server import server_of

#: The largest number of filter pairs that are compared.
MAX_PAIRS: Final = 500_000


class _Hop(NamedTuple):
    """A filter of a link from `tail` to `head`. `result` matches the topics that arrive."""

    native: BrokerBuilder
    link: Route
    entry: Filter
    tail: str
    head: str
    result: str


class Decision(NamedTuple):
    """What holds for every value. `is_irrelevant` says that no value changes the verdict."""

    is_loop_free: bool = False
    is_irrelevant: bool = False


def decide(wiring: Network) -> Decision:
    """Decide a topology whose only unknown input is in `NativeFile.unknown_topics`."""
    manifest, files = wiring.manifest, wiring.files.values()
    if len(wiring.guards) > 1 or manifest.declares_links or manifest.prefixes or manifest.routing - {"protocol"}:
        return Decision()
    if any(server_of(native).has_split_samples for native in files):
        return Decision()
    graph = _Graph(wiring)
    reached = graph.reached_brokers()
    if reached is None:
        return Decision()
    is_needed = manifest.declares_interest or any(map(graph.needs_value, graph.hops))
    return Decision(True, not is_needed and not graph.may_duplicate(reached))


class _Graph:
    def __init__(self, wiring: Network) -> None:
        self.external = {one.name for group in wiring.implied.values() for one in group if one.external}
        self.hops: list[_Hop] = []
        self.leaving: dict[str, list[int]] = {}
        for native in wiring.files.values():
            for link, tail, head, standby in wiring.wires[native.id]:
                for ends in [(tail, head), *((tail, one) if link.outward else (one, head) for one in standby)]:
                    self._add(native, link, *ends)

    def _add(self, native: BrokerBuilder, link: Route, tail: str, head: str) -> None:
        for one in link.passes:
            if not one.denied:
                result = published(one)
                self.leaving.setdefault(tail, []).append(len(self.hops))
                self.hops.append(_Hop(native, link, one, tail, head, result if is_filter(result) else "#"))

    def reached_brokers(self) -> dict[int, set[str]] | None:
        """Return the brokers that each hop may lead to. Return None if there may be a loop."""
        if sum(len(self.leaving.get(end, ())) for hop in self.hops for end in (hop.tail, hop.head)) > MAX_PAIRS:
            return None
        following = {
            number: [one for one in self.leaving.get(hop.head, ()) if _may_follow(hop, self.hops[one])]
            for number, hop in enumerate(self.hops)
        }
        try:
            order = list(TopologicalSorter(following).static_order())
        except CycleError:
            return None
        reached: dict[int, set[str]] = {}
        for number in order:
            reached[number] = {self.hops[number].head}.union(*(reached[one] for one in following[number]))
        return reached

    def may_duplicate(self, reached: dict[int, set[str]]) -> bool:
        """Return whether a message may return to a broker, or take two paths that meet."""
        return any(hop.tail in reached[number] - self.external for number, hop in enumerate(self.hops)) or any(
            self._may_copy(self.hops[one], self.hops[other], reached[one] & reached[other])
            for numbers in self.leaving.values()
            for one, other in combinations(numbers, 2)
        )

    def _may_copy(self, one: _Hop, other: _Hop, common: set[str]) -> bool:
        """Return whether two hops may each bring a copy to a broker. At an external one, only two bridges count."""
        is_one_bridge = one.native is other.native and one.link.connection == other.link.connection
        if not (common - self.external if is_one_bridge or one.tail in self.external else common):
            return False
        filters = one.entry.filter, other.entry.filter
        if one.link is other.link:
            # `split_copies` has separated the known filters that each send a copy.
            sends_one = one.tail in self.external and one.native.kind == "mosquitto"
            if sends_one or one.entry is other.entry or not SAMPLE.search("".join(filters)):
                return False
        return may_overlap(*filters)

    def needs_value(self, hop: _Hop) -> bool:
        """Return whether a value may be invalid, or does more than identify a device to an external broker."""
        server, at = server_of(hop.native), hop.entry.at
        is_internal = self.external.isdisjoint((hop.tail, hop.head))
        return server.may_be_refused or at in server.open_patterns or (is_internal and at in server.unknown_patterns)


def _may_follow(first: _Hop, second: _Hop) -> bool:
    is_echo = first.native is second.native and first.link.connection == second.link.connection
    is_stopped = is_echo and not first.link.echoes and first.tail != first.head
    return not is_stopped and may_overlap(first.result, second.entry.filter)
