"""Finds the subscriptions that may match one message under two names, for the reductions of the search.

The reductions divide the topics of a broker by prefix, and follow each part alone (see `ports`). If a link adds ``eu/``
to ``sales/#``, a subscriber of ``#`` may get a copy from both parts. The prefix of such a subscription joins the parts.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.analysers.bridged.matching.patterns import Tokens
from momlint.analysers.bridged.model.arc_filters import ArcFilter
from momlint.analysers.bridged.model.needs import Need
from momlint.analysers.bridged.model.prefixes import prefix_of
from momlint.model.topology.resolved import Topology
from momlint.model.topology.takeover import targets_of


def joined_prefixes(
    topology: Topology, arcs: Sequence[tuple[int, int, Sequence[ArcFilter]]], subscriptions: Sequence[Need]
) -> tuple[tuple[int, Tokens], ...]:
    """Return each broker and prefix whose topics must stay together. An arc is its tail, its head and its filters."""
    if not any(_renames(entries) for _, _, entries in arcs):
        return ()
    servers = _Servers(topology)
    subscribed: dict[int, set[Tokens]] = defaultdict(set)
    for need in subscriptions:
        if need.is_part:
            for broker in servers.of(need.broker):
                subscribed[broker].add(prefix_of(need.arriving))
        elif need.needs_one_copy and need.pattern is not None and not need.pattern.is_topic:
            prefixes = {prefix_of(need.pattern), *(prefix_of(pattern) for _, pattern in need.elsewhere)}
            for broker in servers.of(need.broker):
                subscribed[broker] |= prefixes
    joined = {(broker, prefix) for broker, prefixes in subscribed.items() for prefix in prefixes}
    # A search may omit a leaf with its link, so the sender and its standbys must join those topics too.
    standbys: dict[int, set[int]] = defaultdict(set)
    for link in topology.links:
        for end, others in link.alternatives:
            standbys[end].update(others)
    for tail, head, entries in arcs:
        if head in subscribed:
            prefixes = {prefix_of(entry.pattern) for entry in entries} if _renames(entries) else subscribed[head]
            joined.update((sender, prefix) for sender in (tail, *standbys[tail]) for prefix in prefixes)
    return tuple(sorted(joined))


def _renames(entries: Sequence[ArcFilter]) -> bool:
    return any(entry.add or entry.strip for entry in entries)


class _Servers:
    """The brokers at which the subscribers of another may end up."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
        self._clusters = {node: cluster.nodes for cluster in topology.clusters for node in cluster.nodes}

    def of(self, broker: int) -> Iterator[int]:
        topology, own = self._topology, self._topology.brokers[broker]
        yield broker
        yield from targets_of(topology.takeover, broker, "subscribers")
        if own.host in self._numbers and topology.takeover:
            yield from topology.with_hosted(targets_of(topology.takeover, self._numbers[own.host], "subscribers"))
        yield from (self._numbers[node] for node in self._clusters.get(own.id, ()) if node in self._numbers)
