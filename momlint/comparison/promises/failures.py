"""Finds the failures that the routes no longer have to survive. A broker or link that is gone cannot fail."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import cached_property

from momlint.base.phrasing import listed, phrase
from momlint.comparison.promises.records import Location, Weakening, location_of
from momlint.model.topology import Link, LoadedTopology, Tolerate, Topology
from momlint.model.topology.covered_failures import is_tolerated
from momlint.model.topology.takeover import ROLES, targets_of
from momlint.model.topology.tolerated import ToleratedCase, describe_cases


def link_keys(topology: Topology) -> list[Hashable]:
    """Return what identifies each link in another version: its ends, and its id if other links have the same ends."""

    def ends_of(link: Link) -> Hashable:
        ends = topology.brokers[link.tail].id, topology.brokers[link.head].id
        return ends if link.one_way else frozenset(ends)

    all_ends = [*map(ends_of, topology.links)]
    counts = Counter(all_ends)
    return [ends if counts[ends] == 1 else (ends, link.id) for ends, link in zip(all_ends, topology.links, strict=True)]


class FailureComparison:
    """Compares the ``failures`` of two versions. Sets of brokers and links hold indices of the new one."""

    def __init__(self, old: LoadedTopology, new: LoadedTopology) -> None:
        assert old.topology is not None
        assert new.topology is not None
        self._old_loaded, self._new_loaded = old, new
        self._old, self._new = old.topology, new.topology
        self._before, self._after = self._old.tolerate or Tolerate(), self._new.tolerate or Tolerate()
        self._broker_index = {broker.id: index for index, broker in enumerate(self._new.brokers)}

    def weakenings(self) -> Iterator[Weakening]:
        """Yield a lower ``tolerate``, the dropped scenarios, and the brokers whose routes are newly exempt."""
        lowered = [*self._lower_tolerance()]
        yield from lowered
        if not lowered:
            yield from self._smaller_groups()
        yield from self._dropped_colours()
        yield from self._newly_unprotected()
        yield from self._lost_takeovers()

    def _lower_tolerance(self) -> Iterator[Weakening]:
        lost = [words for words in map(self._uncovered, self._before.cases) if words]
        for key in ("restarts", "machines", "zones", "drains"):
            if getattr(self._after, key) < getattr(self._before, key):
                lost.append(f"`{key}: {getattr(self._before, key)}`")
        if lost:
            message = phrase("tolerance-lowered", failures=", or ".join(lost))
            yield Weakening("lower-tolerance", message, self._section("failures.tolerate"), "tolerate", len(lost))

    def _uncovered(self, old: ToleratedCase) -> str:
        """Describe the failures of an old case that no new case covers, or return nothing."""
        pool = self._brokers(old.brokers.pool(len(self._old.brokers)))
        most = old.brokers.most if old.brokers.among is None else min(old.brokers.most, len(pool))
        needed = old._replace(brokers=old.brokers._replace(most=most))
        pools = []
        for case in self._after.cases:
            if all(limit.most >= old_limit.most for limit, old_limit in zip(case, needed, strict=True)):
                pools.append(set(case.brokers.pool(len(self._new.brokers))))
        missing = pool.difference(*pools)
        # Several cases can share the brokers only if these fail one at a time.
        if any(pool <= other for other in pools) or (pools and most == 1 and not missing):
            return ""
        if pools and most == 1:
            old = old._replace(brokers=old.brokers._replace(names=tuple(self._names(missing))))
        return f"the loss of {describe_cases([old])}"

    def _smaller_groups(self) -> Iterator[Weakening]:
        names = []
        for index, group in enumerate(self._old.groups):
            may_fail = any(case.covers_groups([index]) for case in self._before.cases)
            if may_fail and not self._is_required(group.links, group.brokers, group.members):
                names.append(group.name)
        if names:
            message = phrase("tolerance-lowered", failures=f"the loss of all the former members of {listed(names)}")
            yield Weakening("lower-tolerance", message, self._section("failures.tolerate"), "groups", len(names))

    def _dropped_colours(self) -> Iterator[Weakening]:
        planned = self._old.planned.scenarios if self._old.planned else frozenset()
        unreadable = {colour.name for colour in self._new.colours if colour.incomplete}
        names = []
        for colour in self._old.colours:
            if colour.name in planned or colour.name in unreadable or not colour.has_failures:
                continue
            if not self._is_required(colour.failed_links, colour.failed_brokers, colour.failed_members):
                names.append(colour.name)
        if names:
            noun = "scenario" if len(names) == 1 else "scenarios"
            message = phrase("scenarios-dropped", scenarios=f"{noun} {listed(names)}")
            yield Weakening("lower-tolerance", message, self._section("failures.colours"), "colours", len(names))

    def _is_required(self, old_links: Iterable[int], old_brokers: Iterable[int], old_members: Sequence[str]) -> bool:
        """Return whether a scenario or ``tolerate`` of the new version includes a failure of the old one."""
        links = {self._link_index[link] for link in old_links if link in self._link_index}
        brokers, members = self._brokers(old_brokers), set(old_members)
        for colour in self._new.colours:
            has_elements = links.issubset(colour.failed_links) and brokers.issubset(colour.failed_brokers)
            if has_elements and members.issubset(colour.failed_members):
                return True
        return is_tolerated(self._new, links, brokers, members)

    def _newly_unprotected(self) -> Iterator[Weakening]:
        if not self._before.has_failures:
            return
        known = self._brokers(self._before.unprotected)
        added = {place: set(brokers) - known for place, brokers in self._after.unprotected_entries.items()}
        if places := [place for place, brokers in added.items() if brokers]:
            names = self._names(set().union(*added.values()))
            message = phrase("newly-unprotected", brokers=listed(names))
            location = location_of(self._new_loaded, places[0])
            yield Weakening("new-exception", message, location, "unprotected", len(names))

    def _lost_takeovers(self) -> Iterator[Weakening]:
        """Yield the brokers whose clients no longer move, which exempts their routes while they are down."""
        may_fail = {broker for colour in self._new.colours for broker in colour.failed_brokers}
        for case in self._after.cases:
            may_fail.update(case.brokers.pool(len(self._new.brokers)))
        if self._after.groups:
            may_fail.update(broker for group in self._new.groups for broker in group.brokers)
        lost: set[int] = set()
        for role in ROLES:
            moved = self._brokers(broker for broker, targets in self._old.takeover.items() if targets.of(role))
            staying = {broker for broker in moved & may_fail if not targets_of(self._new.takeover, broker, role)}
            if staying and self._new.topics:
                staying &= {broker for topic in self._new.topics for broker in getattr(topic, role)}
            lost |= staying
        if lost:
            message = phrase("takeover-dropped", brokers=listed(self._names(lost)))
            yield Weakening("new-exception", message, self._section("failures.takeover"), "takeover", len(lost))

    @cached_property
    def _link_index(self) -> dict[int, int]:
        """Map each old link that still exists to its new index."""
        index_of = {key: index for index, key in enumerate(link_keys(self._new))}
        return {old: index_of[key] for old, key in enumerate(link_keys(self._old)) if key in index_of}

    def _brokers(self, old_brokers: Iterable[int]) -> set[int]:
        names = (self._old.brokers[broker].id for broker in old_brokers)
        return {self._broker_index[name] for name in names if name in self._broker_index}

    def _names(self, brokers: Iterable[int]) -> list[str]:
        return [self._new.brokers[broker].id for broker in sorted(brokers)]

    def _section(self, name: str) -> Location:
        if name in self._new.section_places:
            return location_of(self._new_loaded, self._new.section_places[name])
        return location_of(self._old_loaded, self._old.section_places.get(name, self._old.place), is_old=True)
