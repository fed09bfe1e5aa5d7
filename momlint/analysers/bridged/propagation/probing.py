"""Avoids searching for one fault again from each of thousands of origins.

A region is a part of the topology that may have a loop or duplicate (see `reduction`), and a shard is the search of one
region from one origin. Faults that share a connection form one finding. In a large region, a few origins are therefore
searched first. Another origin is skipped if each of its faults would use a connection that is already part of a
finding, and could affect only entries of ``topics`` that have such a finding.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from functools import cached_property

from momlint.analysers.bridged.matching.patterns import Tokens
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.leaves import Leaves
from momlint.analysers.bridged.model.ports import renames
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.propagation.reduction import SuspectRegion
from momlint.analysers.bridged.propagation.shards import AnalysedClass, Searcher, Shard, ShardResult
from momlint.analysers.bridged.search.classes import Rewritten
from momlint.analysers.bridged.search.subscribers import (
    endless_entries,
    refusing_entries,
    repeated_example,
    subscribers_in,
)

#: A region is probed if its number of origins times its number of channels exceeds this.
PROBE_FROM = 100_000
#: Probing ends after this many origins that show no new faulty connection.
_PATIENCE = 12
#: A region gets no further findings once its large faulty classes have `_MAX_STATES` states in total. Otherwise, one
#: mistake in the config template of all edges would cost a broadcast per edge.
_LARGE_CLASS_STATES, _MAX_STATES = 200, 40_000


class OriginProbe:
    """Searches the first origins of large regions. `results` holds those shards, and `skipped` counts origins."""

    def __init__(self, searcher: Searcher) -> None:
        self.results: dict[Shard, ShardResult] = {}
        self.skipped = 0
        self._searcher = searcher
        self._net = searcher.net
        self._looping: set[str] = set()
        self._faulty: set[str] = set()
        #: The entries that get endless copies, and those that get a duplicate.
        self._endless_entries: set[str] = set()
        self._duplicated_entries: set[str] = set()

    @cached_property
    def _leaves(self) -> Leaves:
        return Leaves(self._net)

    def remaining(self, number: int, region: SuspectRegion) -> Iterator[Shard]:
        """Probe a region if it is large, and yield the shards that still need a search."""
        net, core = self._net, region.family.core
        readers = _Readers(net, region)
        known_entries = self._endless_entries if region.may_loop else self._duplicated_entries
        is_looping = all(net.arcs[channel.arc].connection in self._looping for channel in core)
        if is_looping and not region.may_loop and known_entries.issuperset(readers.entries):
            # A duplicate over looping connections is reported only for a further entry.
            self.skipped += len(region.origins)
            return
        channels = region.family.channels if net.declared else core
        if len(region.origins) * len(channels) <= PROBE_FROM:
            yield from (Shard(origin, number) for origin in region.origins)
            return
        # A duplicate must not hide a loop over the same connections.
        known = self._looping if region.may_loop else self._faulty
        outgoing: dict[int, set[str]] = defaultdict(set)
        for arc in (net.arcs[channel.arc] for channel in core):
            outgoing[arc.tail].add(arc.connection)
        unexplained = set().union(*outgoing.values())
        # `misses` counts the searched origins that showed nothing new, and `states` the size of the large faults.
        misses = states = 0
        searched_roles: set[Hashable] = set()

        def is_new_to_entries(origin: int) -> bool:
            if known_entries.issuperset(readers.entries_from(origin)):
                return False
            role = self._leaves.role_in_entries(origin)
            is_new = role not in searched_roles
            searched_roles.add(role)
            return is_new

        for position, origin in enumerate(region.origins):
            is_local = region.is_self_contained and origin in outgoing
            is_explained = outgoing[origin] <= known if is_local else not _drop_known(unexplained, known)
            if not is_new_to_entries(origin) and position and (is_explained or states > _MAX_STATES):
                self.skipped += 1
            elif misses < _PATIENCE:
                before, shard = len(known), Shard(origin, number)
                self.results[shard] = self._searcher.run(shard)
                self._record(self.results[shard].analysed)
                if len(known) == before:
                    misses += 1
                else:
                    sizes = (analysed.class_outcome.states for analysed in self.results[shard].analysed)
                    states += sum(size for size in sizes if size >= _LARGE_CLASS_STATES)
            else:
                yield Shard(origin, number)

    def _record(self, analysed: Iterable[AnalysedClass]) -> None:
        """Add the connections and entries of the loops and duplicates of some classes to the known ones."""
        arcs, classes = self._net.arcs, self._searcher.classes
        for topic_class, outcome in analysed:
            looping = {arcs[arc].connection for arc in (*outcome.looping, *(step.arc for step in outcome.growth))}
            self._looping |= looping
            self._faulty |= looping
            self._endless_entries |= endless_entries(classes, topic_class, outcome)
            entries = self._duplicated_entries
            entries.update(renamed.subscriber.requirement or "" for renamed in outcome.renamed_copies)
            duplicates = [renamed.ways for renamed in outcome.renamed_copies]
            for place, ways in outcome.ways.items():
                paths = [(), ways[0]] if place == (topic_class.origin, Rewritten()) else ways
                if len(paths) > 1 and repeated_example(classes, topic_class, *place) is not None:
                    duplicates.append(paths)
                    entries.update(refusing_entries(classes, topic_class, *place, entries))
            for paths in duplicates:
                first, second = ({arcs[step.arc].connection for step in path} for path in paths)
                self._faulty |= first ^ second


class _Readers:
    """The entries that a fault of a region may affect."""

    def __init__(self, net: BridgedNetwork, region: SuspectRegion) -> None:
        self._net, self._region = net, region

    @cached_property
    def _subscribed(self) -> tuple[list[str], PrefixIndex]:
        """Return the entry of each distinct subscription, and an index of their prefixes."""
        family = self._region.family
        keeps_names = not renames(self._net, family.channels)
        subscribed: dict[tuple[str, Tokens], None] = {}
        for need in subscribers_in(self._net, family):
            if self._region.may_loop or not need.allows_duplicates:
                subscribed[need.requirement or "", prefix_of(need.pattern) if keeps_names else ()] = None
        return [key for key, _ in subscribed], PrefixIndex(prefix for _, prefix in subscribed)

    @property
    def entries(self) -> list[str]:
        """Return all of them."""
        return self._subscribed[0]

    def entries_from(self, origin: int) -> Iterator[str]:
        """Yield those that may read a topic of an origin."""
        keys, index = self._subscribed
        for need in self._net.published_at.get(origin, ()):
            yield from (keys[number] for number in index.along(prefix_of(need.pattern)))


def _drop_known(connections: set[str], known: set[str]) -> set[str]:
    """Remove known connections until one is unknown, and return the rest. Each one is removed at most once."""
    while connections:
        connection = connections.pop()
        if connection not in known:
            connections.add(connection)
            break
    return connections
