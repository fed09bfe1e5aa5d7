"""Groups the entries of ``topics`` by the failures that they must survive.

An entry's own ``tolerate`` replaces that of the file for its delivery and its budgets. The entries with one
``tolerate`` form a *service level*. `Topology.tolerate` covers the failures of all levels, because loops, duplicates
and ``never`` are checked in each of them.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import reduce
from itertools import product
from typing import NamedTuple

from momlint.findings import Place
from momlint.model.topology.resolved import Tolerate, Topic, Topology
from momlint.model.topology.tolerated import FailureLimit, ToleratedCase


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


def with_tolerate(topology: Topology, tolerate: Tolerate | None) -> Topology:
    """Return a topology in which all entries have one ``tolerate``."""
    topics = topology.topics
    if has_service_levels(topology):
        topics = [replace(topic, tolerate=None) for topic in topics]
    return replace(topology, topics=topics, tolerate=tolerate, file_tolerate=None)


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


def common_tolerate(topology: Topology) -> Tolerate | None:
    """Return the failures that every entry and every subscription must survive, or None if there are none."""
    levels = service_levels(topology)
    if len(levels) > 1 and not (levels[0].topics or topology.subscriptions):
        del levels[0]
    tolerances = [level.tolerate for level in levels if level.tolerate is not None]
    if len(tolerances) < len(levels):
        return None
    return reduce(_shared, tolerances)


def _shared(first: Tolerate, second: Tolerate) -> Tolerate:
    cases = (ToleratedCase(*map(_shared_limit, *pair)) for pair in product(first.cases, second.cases))
    shared = replace(
        _with_cases(first, cases),
        restarts=min(first.restarts, second.restarts),
        machines=min(first.machines, second.machines),
        zones=min(first.zones, second.zones),
        drains=min(first.drains, second.drains),
    )
    if shared.has_failures or shared.domain_counts:
        return shared
    return replace(shared, unprotected=frozenset(), unprotected_entries={})


def _shared_limit(first: FailureLimit, second: FailureLimit) -> FailureLimit:
    """Like `FailureLimit.shared_with`, but keep what the messages and the stores need."""
    shared = first.shared_with(second)
    selective = [limit for limit in (first, second) if limit.among is not None]
    if shared.among is None:
        return shared
    names = tuple(name for name in selective[0].names if name in selective[-1].names)
    return shared._replace(names=names, has_members=all(limit.has_members for limit in selective))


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
