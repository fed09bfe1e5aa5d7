"""Decides whether MQTT bridges are free of loops and duplicates for every value of their unknown topics.

The graph has a node for each filter of a link. An edge leads to each filter that may forward the result. Every message
path, for any values, is a path in this graph. A loop needs a cycle. A duplicate needs two paths to one broker.

An unknown value in a topic makes the verdict Incomplete if:

- a pattern starts with the variable, or contains it on a bridge between two checked brokers
- the value must end with a slash, or an ACL depends on it
- a topology file declares subscriptions, topics, links or routing settings
- other input is unknown, a non-MQTT broker takes part, or more than 500,000 filter pairs need comparing

A value may have several levels, and wildcards in a pattern. It may differ between brokers. momlint assumes that it is
not empty, has no spaces and does not make a prefix start with ``$``.
"""

from __future__ import annotations

from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from itertools import combinations
from typing import Final, NamedTuple

from momlint.model.network.broker import Broker
from momlint.model.network.model import Filter, Route
from momlint.model.network.network import Network
from momlint.readers.products.mqtt.filters import is_filter, published
from momlint.readers.products.mqtt.samples import SAMPLE, may_overlap
from momlint.readers.products.mqtt.server import server_of
from momlint.source.gaps import Effect, Gap, has_effect

#: The largest number of filter pairs that are compared.
MAX_PAIRS: Final = 500_000


class _Hop(NamedTuple):
    """A filter of a link from `tail` to `head`. `result` matches the topics that arrive."""

    broker: Broker
    route: Route
    entry: Filter
    tail: str
    head: str
    result: str


def review(network: Network) -> Network:
    """Check unknown topics for all values, and remove their gaps if no value changes the verdict."""
    manifest, brokers = network.peers.manifest, network.brokers.values()
    others = tuple(problem for problem in network.problems if not has_effect(problem, Effect.TOPIC))
    if len(others) == len(network.problems) or any(
        isinstance(other, Gap) or other.code == "MOM101" for other in others
    ):
        return network
    # The gaps stay if several families have loop prevention, or if the manifest declares links, topic prefixes or a
    # routing key other than `protocol`.
    if len(network.guards) > 1 or manifest.declares_links or manifest.prefixes or manifest.routing - {"protocol"}:
        return network
    if any(server_of(broker).has_split_samples for broker in brokers):
        return network
    graph = _Graph(network)
    reached = graph.reached_brokers()
    if reached is None:
        return network
    matters = manifest.declares_interest or any(map(graph.needs_value, graph.hops)) or graph.may_duplicate(reached)
    return replace(network, problems=network.problems if matters else others, is_loop_free=True)


class _Graph:
    """The filters of all links. A hop's number is its index in `hops`, and `leaving` lists the hops by their tail."""

    def __init__(self, network: Network) -> None:
        self.external = network.external
        self.hops: list[_Hop] = []
        self.leaving: dict[str, list[int]] = {}
        for link in network.all_links():
            broker, route, tail, head, standby = link.owner, link.route, link.tail, link.head, link.alternatives
            for ends in [(tail, head), *((tail, name) if route.outward else (name, head) for name in standby)]:
                self._add(broker, route, *ends)

    def _add(self, broker: Broker, route: Route, tail: str, head: str) -> None:
        for entry in route.filters:
            if not entry.denied:
                result = published(entry)
                self.leaving.setdefault(tail, []).append(len(self.hops))
                self.hops.append(_Hop(broker, route, entry, tail, head, result=result if is_filter(result) else "#"))

    def reached_brokers(self) -> dict[int, set[str]] | None:
        """Return the brokers that each hop may lead to. Return None if there may be a loop."""
        if sum(len(self.leaving.get(end, ())) for hop in self.hops for end in (hop.tail, hop.head)) > MAX_PAIRS:
            return None
        following = {
            number: [later for later in self.leaving.get(hop.head, ()) if _may_follow(hop, self.hops[later])]
            for number, hop in enumerate(self.hops)
        }
        try:
            order = list(TopologicalSorter(following).static_order())
        except CycleError:
            return None
        reached: dict[int, set[str]] = {}
        for number in order:
            reached[number] = {self.hops[number].head}.union(*(reached[later] for later in following[number]))
        return reached

    def may_duplicate(self, reached: dict[int, set[str]]) -> bool:
        """Return whether a message may return to a broker, or take two paths that meet."""
        if any(hop.tail in reached[number] - self.external for number, hop in enumerate(self.hops)):
            return True
        return any(
            self._may_copy(self.hops[first], self.hops[other], reached[first] & reached[other])
            for numbers in self.leaving.values()
            for first, other in combinations(numbers, 2)
        )

    def _may_copy(self, hop: _Hop, other: _Hop, common: set[str]) -> bool:
        """Return whether two hops may each bring a copy to a broker. At an external one, only two bridges count."""
        is_one_bridge = hop.broker is other.broker and hop.route.connection == other.route.connection
        receivers = common - self.external if is_one_bridge or hop.tail in self.external else common
        if not receivers:
            return False
        filters = hop.entry.pattern, other.entry.pattern
        if hop.broker is other.broker and hop.route.id == other.route.id:
            # `split_copies` has separated the known filters that each send a copy.
            sends_one = hop.tail in self.external and hop.broker.kind == "mosquitto"
            if sends_one or hop.entry is other.entry or not SAMPLE.search("".join(filters)):
                return False
        return may_overlap(*filters)

    def needs_value(self, hop: _Hop) -> bool:
        """Return whether a value may be invalid, or does more than identify a device to an external broker."""
        server, at = server_of(hop.broker), hop.entry.at
        is_internal = self.external.isdisjoint((hop.tail, hop.head))
        return server.may_be_refused or at in server.open_patterns or (is_internal and at in server.unknown_patterns)


def _may_follow(first: _Hop, second: _Hop) -> bool:
    """Return whether the hop `second` may forward a message that `first` has delivered."""
    is_echo = first.broker is second.broker and first.route.connection == second.route.connection
    is_stopped = is_echo and not first.route.echoes and (first.tail != first.head or first.route.republishes)
    return not is_stopped and may_overlap(first.result, second.entry.pattern)
