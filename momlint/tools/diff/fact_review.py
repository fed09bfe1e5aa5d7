"""Collects the changes to the declared facts of a deployment, and withdraws those that unread input may explain.

Suppose that only the old version shows a topic. If the new version has new unread input, or a new name with a
placeholder that may be that topic, nothing is reported as lost. If both versions have the same unread input, the loss
is reported as uncertain.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache

from momlint.findings.change_records import ChangedLine, DeploymentChanges, FactChange
from momlint.model.network.facts import Fact, facts_of
from momlint.model.opened import Opened
from momlint.tools.diff.fact_changes import FactComparison
from momlint.tools.diff.fact_lines import FactLines
from momlint.tools.diff.fact_versions import BlindSpot, FactVersion, blind_spots, only_in
from momlint.tools.diff.matching import Matches, matched_brokers
from momlint.tools.flow.topology import OpenedTopology, topologies_of

_PLACEHOLDER = re.compile(r"\$\{[^{}]*\}|\{\{.*?\}\}|\$\([^()]*\)")


class FactReview:
    """Compares the facts of two versions, one group of related topologies at a time.

    `is_unread` says whether the new version still has an old line, in a file that no deployment reads.
    """

    def __init__(
        self,
        old_units: Sequence[Opened],
        new_units: Sequence[Opened],
        lines: FactLines,
        is_unread: Callable[[ChangedLine], bool],
    ) -> None:
        self._lines, self._is_unread = lines, is_unread
        self._facts = cache(_facts)
        old, new = (
            [spot for unit in units if not topologies_of([unit]) for spot in blind_spots(unit)]
            for units in (old_units, new_units)
        )
        # Input in which no broker could be read may belong to any deployment.
        self._old_strays, self._new_strays = only_in(old, new), only_in(new, old)
        #: The lines that changed in an unknown way, or that may hide a change.
        self.uncompared: list[ChangedLine] = []

    def changes(
        self, olds: Sequence[OpenedTopology], news: Sequence[OpenedTopology], pairs: Matches
    ) -> Iterator[FactChange]:
        """Yield the changes between some topologies. `pairs` holds the brokers that they share."""
        old_gaps, new_gaps = [*self._old_strays, *_gaps(olds)], [*self._new_strays, *_gaps(news)]
        for old, new, are_shared in self._versions(olds, news, pairs):
            comparison = FactComparison(old, new, are_shared=are_shared)
            changes = self._without_renamed([*dict.fromkeys(comparison.changes())])
            self.uncompared += comparison.uncompared
            before, after = [*old_gaps, *old.unknown], [*new_gaps, *new.unknown]
            vanished = [spot._replace(line=spot.line._replace(is_old=True)) for spot in only_in(before, after)]
            appeared = only_in(after, before)
            self.uncompared += (spot.line for spot in appeared or vanished if _is_declared(spot))
            for change in map(self._lines.at_edit, changes):
                if change.line.is_old:
                    yield from self._unless_hidden(change, after, appeared)
                else:
                    yield from self._unless_hidden(change, before, vanished)

    def _versions(
        self, olds: Sequence[OpenedTopology], news: Sequence[OpenedTopology], pairs: Matches
    ) -> Iterator[tuple[FactVersion, FactVersion, bool]]:
        """Yield the facts of the brokers that each pair shares, and then all other facts."""
        for (before, after), shared in pairs.items():
            if not (before.opened.deployment and after.opened.deployment) or after.loaded.content:
                continue  # A topology file states no facts, and those of a cloud service belong to no broker.
            old, new = FactVersion(is_old=True), FactVersion(is_old=False)
            old.add(before, self._facts(before), shared)
            new.add(after, self._facts(after), {name: name for name in shared.values()})
            yield old, new, True
        old, new = FactVersion(is_old=True), FactVersion(is_old=False)
        for version, topologies in ((old, olds), (new, news)):
            for topology in topologies:
                others = {"", *topology.brokers} - matched_brokers(topology, pairs, is_old=version is old)
                version.add(topology, self._facts(topology), {name: name for name in others})
        yield old, new, False

    def _without_renamed(self, changes: Sequence[FactChange]) -> list[FactChange]:
        """Drop each loss and gain that are the same fact for some values of their placeholders."""
        groups: dict[tuple[str, str, str, str], list[FactChange]] = defaultdict(list)
        for change in changes:
            groups[change.kind, change.broker, change.noun, change.action].append(change)
        dropped: set[FactChange] = set()
        for change in changes:
            if change.kind == "changed" or not any(map(_PLACEHOLDER.search, _names(change))):
                continue
            opposite = "gained" if change.kind == "lost" else "lost"
            for other in groups[opposite, change.broker, change.noun, change.action]:
                if _names(change) != _names(other) and all(map(_may_be_equal, _names(change), _names(other))):
                    dropped.update((change, other))
                    self.uncompared.append(change.line)
        return [change for change in changes if change not in dropped]

    def _unless_hidden(
        self, change: FactChange, spots: Sequence[BlindSpot], edited: Sequence[BlindSpot]
    ) -> Iterator[FactChange]:
        """Yield a change unless the version that lacks its line may hide it. `spots` are that version's."""
        if change.kind == "changed" and not change.line.is_old:
            yield change
            return
        doubts = [spot for spot in spots if _may_hide(spot, change) and (spot.extent is None or _is_declared(spot))]
        hiding = [spot.line for spot in edited if _may_hide(spot, change)]
        if change.fact == "store" and change.kind == "lost":
            hiding += (spot.line for spot in doubts if any(f'"{change.names.example}"' in line for line in spot.text))
        if change.line.is_old and self._is_unread(change.line):
            hiding.append(change.line._replace(number=1))
        if hiding:
            self.uncompared.append(hiding[0])
        elif doubts and change.kind == "lost":
            yield change._replace(certain=False, breaking=False)
        else:
            yield change


def drop_moved_facts(sections: Sequence[DeploymentChanges]) -> None:
    """Remove the facts that only move to or from an unmatched broker of the same name.

    Topics and users without their cluster form a deployment for each folder, so moving a file can add a broker.
    """
    nowhere = ChangedLine("", 0)
    groups: dict[FactChange, list[tuple[DeploymentChanges, FactChange]]] = defaultdict(list)
    for section in sections:
        for change in section.facts:
            names = change.names._replace(example="") if change.names.filters else change.names
            subject = change._replace(kind="lost", names=names, line=nowhere, breaking=False, certain=True)
            groups[subject].append((section, change))
    moved: set[FactChange] = set()
    for group in groups.values():
        is_pair = sorted(change.kind for _, change in group) == ["gained", "lost"]
        if is_pair and any(change.broker in (*section.added, *section.removed) for section, change in group):
            moved.update(change for _, change in group)
    for section in sections:
        section.facts = [change for change in section.facts if change not in moved]


def _facts(topology: OpenedTopology) -> list[Fact]:
    joined = topology.opened.joined.get(topology.loaded.index)
    return [] if joined is None else [*facts_of(joined.network)]


def _gaps(topologies: Sequence[OpenedTopology]) -> list[BlindSpot]:
    units = {id(topology.opened): topology.opened for topology in topologies}
    return [spot for unit in units.values() for spot in blind_spots(unit)]


def _is_declared(spot: BlindSpot) -> bool:
    """Return whether a blind spot is a declaration with an unknown meaning. Reports list the gaps by themselves."""
    return spot.extent is not None and not spot.extent.is_external


def _may_hide(spot: BlindSpot, change: FactChange) -> bool:
    extent = spot.extent
    if extent is None:
        return True
    holder = change.names.example if change.fact == "store" else change.holder
    is_same_holder = holder is None or extent.holder in (None, holder)
    return extent.hides == change.fact and extent.node in ("", change.broker) and is_same_holder


def _names(change: FactChange) -> tuple[str, str, str]:
    return change.holder or "", change.scope, next(iter(change.names.filters), change.names.example)


def _may_be_equal(first: str, second: str) -> bool:
    """Return whether some values of their placeholders may make two names equal. A placeholder has one value."""
    if _PLACEHOLDER.findall(first) == _PLACEHOLDER.findall(second):
        return first == second
    first_parts, second_parts = _PLACEHOLDER.split(first), _PLACEHOLDER.split(second)
    starts, ends = [first_parts[0], second_parts[0]], [first_parts[-1][::-1], second_parts[-1][::-1]]
    return all(os.path.commonprefix(texts) in texts for texts in (starts, ends))  # noqa: RUF071 - not paths
