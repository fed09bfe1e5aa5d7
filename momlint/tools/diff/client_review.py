"""Find each client of an old version in the new version, and collect what it gains and loses, for ``momlint diff``.

This module pairs the old and new hops. Then `momlint.tools.diff.client_changes` compares their settings and rights, and
`momlint.tools.diff.client_deliveries` compares the messages that links bring to them.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple, TypeAlias

from momlint.answers.bridged.difference import VersionComparison
from momlint.findings.change_records import CLIENT_KINDS, ClientChange
from momlint.model.facts.clients import ClientHop
from momlint.model.topology import Topology as ResolvedTopology
from momlint.tools.diff.client_changes import HopComparison, RightsComparison, arrival, is_no_longer_checked
from momlint.tools.diff.client_deliveries import DeliveryComparison
from momlint.tools.diff.edited_lines import EditedLines, line_of
from momlint.tools.diff.requirement_changes import RequirementVersion
from momlint.tools.flow.topology import OpenedTopology

WorkingLinks: TypeAlias = Callable[[OpenedTopology], ResolvedTopology]


class _Pair(NamedTuple):
    """Two versions of a bridged topology. `renamed` maps old broker names to new ones."""

    old: OpenedTopology
    new: OpenedTopology
    renamed: Mapping[str, str]
    comparison: VersionComparison
    hops: Sequence[tuple[ClientHop, ClientHop]]


class ClientReview:
    """Compares the clients of some old and new topologies that share brokers.

    `requirements` holds the results of ``check`` for the new version.
    """

    def __init__(
        self,
        olds: Sequence[OpenedTopology],
        news: Sequence[OpenedTopology],
        working: WorkingLinks,
        requirements: RequirementVersion,
    ) -> None:
        self._requirements = requirements
        self._olds, self._news, self._working = olds, news, working
        self._pairs: list[_Pair] = []

    def add(
        self,
        old: OpenedTopology,
        new: OpenedTopology,
        renamed: Mapping[str, str],
        comparison: VersionComparison,
    ) -> None:
        """Register two versions of a topology, with their comparison."""
        if hops := _matched_hops(old, new, renamed):
            self._pairs.append(_Pair(old, new, renamed, comparison, hops))

    def added(self) -> list[str]:
        """Return the clients that only the new version has."""
        return _unmatched_names(self._news, [after for pair in self._pairs for _, after in pair.hops])

    def removed(self) -> list[str]:
        """Return the clients that only the old version has."""
        return _unmatched_names(self._olds, [before for pair in self._pairs for before, _ in pair.hops])

    def unchecked(self) -> list[str]:
        """Return the clients of which the new version shows less than the old one."""
        return sorted({new.client for pair in self._pairs for old, new in pair.hops if is_no_longer_checked(old, new)})

    def changes(self) -> Iterator[ClientChange]:
        """Yield the changes of all clients. Raise `TooLarge`."""
        matched = {id(after) for pair in self._pairs for _, after in pair.hops}
        for topology in self._news:
            for hop in topology.topology.client_hops:
                if id(hop) not in matched:
                    yield from arrival(hop, partial(line_of, topology))
        for pair in self._pairs:
            yield from self._changes_in(pair)

    def _changes_in(self, pair: _Pair) -> Iterator[ClientChange]:
        old, new, renamed, declared, hops = pair
        rights, requirements = RightsComparison(declared.clients), self._requirements
        lines = EditedLines(old, new)
        for before, after in hops:
            old_node = renamed.get(before.node, before.node)
            comparison = HopComparison(before, after, old_node, rights, lines)
            yield from map(requirements.attributed, comparison.changes())
        if not (old.topology.links or new.topology.links):
            return
        old_working, new_working = self._working(old), self._working(new)
        working = declared
        if old_working is not old.topology or new_working is not new.topology:
            working = VersionComparison(old_working, new_working, renamed)
        staying = [(before, after) for before, after in hops if renamed.get(before.node) == after.node]
        yield from DeliveryComparison(old, new, declared, requirements).changes(working, staying)


def _matched_hops(
    old: OpenedTopology, new: OpenedTopology, renamed: Mapping[str, str]
) -> list[tuple[ClientHop, ClientHop]]:
    """Pair the old and the new hop of each client.

    Each hop has several keys, the most specific first. Each round pairs the remaining hops by the next key. The last
    key omits the qualifier that a client's name gets if another client has the same name.
    """

    def keys(topology: OpenedTopology, hop: ClientHop, node: str) -> tuple[Hashable, ...]:
        file = os.path.basename(line_of(topology, hop.location).file)
        names = frozenset((name.kind, name.name) for name in hop.names)
        unqualified = re.split(r"[.:]", hop.client.rpartition("/")[2])[0]
        same_broker = (hop.client, node, names), (hop.client, node, hop.user), (hop.client, node)
        return *same_broker, (hop.client, hop.protocol), (unqualified, node, file)

    olds = [(hop, keys(old, hop, renamed.get(hop.node, hop.node))) for hop in old.topology.client_hops]
    news = [(hop, keys(new, hop, hop.node)) for hop in new.topology.client_hops]
    pairs = []
    for rank in range(len(olds[0][1]) if olds else 0):
        waiting: dict[Hashable, list[ClientHop]] = defaultdict(list)
        for hop, hop_keys in reversed(olds):
            waiting[hop_keys[rank]].append(hop)
        pairs += [(waiting[hop_keys[rank]].pop(), hop) for hop, hop_keys in news if waiting[hop_keys[rank]]]
        taken = {id(hop) for pair in pairs for hop in pair}
        olds, news = ([entry for entry in side if id(entry[0]) not in taken] for side in (olds, news))
    return pairs


def _unmatched_names(topologies: Sequence[OpenedTopology], matched: Sequence[ClientHop]) -> list[str]:
    names = {hop.client for topology in topologies for hop in topology.topology.client_hops}
    return sorted(names - {hop.client for hop in matched})


def in_order(changes: Iterable[ClientChange]) -> list[ClientChange]:
    """Merge the changes that differ only in their sources. Put breaking changes first, and sort the rest by client."""
    sources: dict[ClientChange, set[str]] = defaultdict(set)
    for change in changes:
        sources[change._replace(sources=())].update(change.sources)
    # A client that both names a topic and may read it loses the topic once.
    breaking = {_subject(change) for change in sources if change.breaking}
    sources = {
        change: origins for change, origins in sources.items() if change.breaking or _subject(change) not in breaking
    }
    return sorted(
        (change._replace(sources=tuple(sorted(names))) for change, names in sources.items()),
        key=lambda change: (not change.breaking, change.client, CLIENT_KINDS.index(change.kind), change.names or ()),
    )


def _subject(change: ClientChange) -> Hashable:
    return change.kind, change.client, change.broker, change.noun, change.names, change.direction, change.line
