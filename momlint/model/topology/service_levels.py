"""Groups the entries of ``topics`` by the failures that they must survive.

An entry's own ``tolerate`` replaces that of the file for its delivery and its budgets. The entries with one
``tolerate`` form a *service level*. `Topology.tolerate` covers the failures of all levels, because loops, duplicates
and ``never`` are checked in each of them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.findings import Place
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.tolerated import FailureLimit, Tolerate, ToleratedCase


class ServiceLevel(NamedTuple):
    """The entries that must survive the failures of one ``tolerate``, in file order."""

    tolerate: Tolerate | None
    topics: Sequence[Topic]
    #: Whether this is the level of the file, to which ``subscriptions`` belong too.
    is_default: bool = False

    @property
    def keys(self) -> frozenset[str | None]:
        """Return the keys of the entries. None stands for ``subscriptions``."""
        names: list[str | None] = [topic.name for topic in self.topics]
        return frozenset([*names, None] if self.is_default else names)


def has_service_levels(topology: Topology) -> bool:
    """Return whether an entry of ``topics`` has its own ``tolerate``."""
    return any(topic.tolerate is not None for topic in topology.topics)


def default_tolerate(topology: Topology) -> Tolerate | None:
    """Return the ``tolerate`` of the file, which applies to the entries without their own and to ``subscriptions``."""
    return topology.file_tolerate if has_service_levels(topology) else topology.tolerate


def service_levels(topology: Topology) -> list[ServiceLevel]:
    """Return the level of the file, which may have no entries, and then the others in file order."""
    default = default_tolerate(topology)
    topics_of: dict[Tolerate | None, list[Topic]] = {default: []}
    for topic in topology.topics:
        topics_of.setdefault(topic.tolerate or default, []).append(topic)
    return [ServiceLevel(tolerate, topics, tolerate is default) for tolerate, topics in topics_of.items()]


def required_levels(topology: Topology) -> list[ServiceLevel]:
    """Return the levels that require a delivery. Without a ``tolerate`` on an entry, that is the level of the file."""
    levels = service_levels(topology)
    if not has_service_levels(topology):
        return levels
    return [level for level in levels if level.topics or topology.subscriptions]


def with_tolerate(topology: Topology, tolerate: Tolerate | None) -> Topology:
    """Return a topology in which all entries have one ``tolerate``."""
    topics = topology.topics
    if has_service_levels(topology):
        topics = [replace(topic, tolerate=None) for topic in topics]
    return replace(topology, topics=topics, tolerate=tolerate, file_tolerate=None)


def counted_tolerate(topology: Topology, links: int, brokers: int, groups: int) -> Tolerate:
    """Return the level of a custom rule. Its `groups` omit the sites that a ``tolerate`` has added to the groups."""
    tolerate = Tolerate(links, brokers, groups, is_of_rule=True)
    declared = frozenset(number for number, group in enumerate(topology.groups) if group.noun == "group")
    if not groups or len(declared) == len(topology.groups):
        return tolerate
    (case,) = tolerate.cases
    return replace(tolerate, alternatives=(case._replace(groups=FailureLimit("group", groups, declared)),))


def union_of(tolerances: Sequence[Tolerate]) -> Tolerate:
    """Return the requirement that covers each failure of some others. It is located at the first that has failures."""
    first = next((tolerate for tolerate in tolerances if tolerate.has_failures), tolerances[0])
    key_places: dict[str, Place] = {}
    case_places: dict[ToleratedCase, Place] = {}
    for tolerate in reversed(tolerances):
        key_places.update(tolerate.key_places)
        case_places.update(tolerate.case_places)
    return replace(
        _with_cases(first, (case for tolerate in tolerances for case in tolerate.cases)),
        restarts=max(tolerate.restarts for tolerate in tolerances),
        machines=max(tolerate.machines for tolerate in tolerances),
        zones=max(tolerate.zones for tolerate in tolerances),
        drains=max(tolerate.drains for tolerate in tolerances),
        key_places=key_places,
        case_places=case_places,
    )


def pooled(tolerate: Tolerate) -> Tolerate:
    """Return a requirement with fewer cases, which covers the same failures and perhaps further combinations.

    Cases that differ only in their ``among`` become one, in which all those brokers may fail.
    """
    pools: dict[ToleratedCase, set[int]] = {}
    others = []
    for case in tolerate.cases:
        if case.brokers.among is None:
            others.append(case)
        else:
            counts = case._replace(brokers=case.brokers._replace(among=None, names=()))
            pools.setdefault(counts, set()).update(case.brokers.among)
    joined = [case._replace(brokers=case.brokers._replace(among=frozenset(pool))) for case, pool in pools.items()]
    return _with_cases(tolerate, [*joined, *others])


class IntolerantEntries:
    """Finds the entries whose own level does not cover a failure. Failures with the same entries share one set."""

    def __init__(self, topology: Topology) -> None:
        self._levels = service_levels(topology) if has_service_levels(topology) else []
        self._keys: dict[tuple[bool, ...], frozenset[str | None]] = {}

    def of(self, covers: Callable[[Tolerate], bool], *, is_planned: bool = False) -> frozenset[str | None]:
        """Return their keys, given whether a ``tolerate`` `covers` the failure.

        A failure that no level covers is only simulated, and has none, unless it `is_planned`.
        """
        is_covered = tuple(level.tolerate is not None and covers(level.tolerate) for level in self._levels)
        if not (is_planned or any(is_covered)):
            return frozenset()
        if is_covered not in self._keys:
            others = (level.keys for level, covered in zip(self._levels, is_covered, strict=True) if not covered)
            self._keys[is_covered] = frozenset().union(*others)
        return self._keys[is_covered]


def _with_cases(tolerate: Tolerate, cases: Iterable[ToleratedCase]) -> Tolerate:
    """Return a requirement with those of some cases that no other of them includes."""
    kept: list[ToleratedCase] = []
    for case in dict.fromkeys(cases):
        if case.size and not any(other.includes(case) for other in kept):
            kept = [*(other for other in kept if not case.includes(other)), case]
    is_selective = len(kept) > 1 or any(limit.most and limit.among is not None for case in kept for limit in case)
    return replace(
        tolerate,
        links=max((case.links.most for case in kept), default=0),
        brokers=max((case.brokers.most for case in kept), default=0),
        groups=max((case.groups.most + case.sites.most for case in kept), default=0),
        alternatives=tuple(kept) if is_selective else (),
    )
