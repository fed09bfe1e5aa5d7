"""Finds a failure after which a replicated store no longer accepts writes.

A *holder* is a cluster member that may hold a copy of the store. The copies are dealt to the zones of the holders in
turn (see `dealing`). A failure of every member does not count, because the cluster is then a failed broker.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain, combinations
from typing import NamedTuple

from momlint.analysers.stores.dealing import most_lost
from momlint.model.facts.stores import Cluster, Store


class RiskGroup(NamedTuple):
    """A group whose members and brokers, given by their `names`, fail together."""

    name: str
    names: frozenset[str]


class Outage(NamedTuple):
    """The failures of at most `brokers` members or brokers and at most `most_groups` of `groups`.

    Only those count in which all of `given` have failed. The default is normal operation.
    """

    brokers: int = 0
    most_groups: int = 0
    groups: tuple[RiskGroup, ...] = ()
    given: frozenset[str] = frozenset()


def exactly(failed: frozenset[str]) -> Outage:
    """Return the outage in which some members fail, and nothing else."""
    return Outage(len(failed), given=failed)


class CopyPlacement(NamedTuple):
    """The names of a cluster's members, and the `zones` of those that may hold a copy of one store.

    A zone holds at most one copy, unless the zones `are_racks`. Unless the store has zones, each holder is one.
    """

    members: tuple[str, ...]
    zones: tuple[tuple[str, ...], ...]
    are_racks: bool = False
    #: As in `Store`.
    partitions: tuple[tuple[str, ...], ...] = ()

    @property
    def room(self) -> int:
        """Return the most copies that fit."""
        return sum(map(len, self.zones)) if self.are_racks else len(self.zones)

    def of_holders(self, holders: Iterable[str]) -> CopyPlacement:
        """Return the placement in the same cluster whose copies may lie on any of some holders."""
        return CopyPlacement(self.members, tuple((name,) for name in holders))

    def lost(self, copies: int, failed: frozenset[str]) -> int:
        """Return the most copies that the zones allow on some failed members."""
        return most_lost(copies, [(len(zone), len(failed.intersection(zone))) for zone in self.zones])


def placement_of(cluster: Cluster, store: Store) -> CopyPlacement:
    """Return where the copies of a store may lie."""
    zones = store.zones or tuple((member.name,) for member in cluster.holders_of(store))
    members = tuple(member.name for member in cluster.members)
    return CopyPlacement(members, zones, are_racks=bool(store.racks and store.zones), partitions=store.partitions)


class MemberFailure(NamedTuple):
    """The failed members of one cluster, and the names of the groups that they fail with."""

    members: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()


def spare_copies(copies: int, needs: int, holders: int) -> int:
    """Return how many holders may fail without stopping a store. It is negative if the store never works."""
    if not 0 < copies <= holders:
        return -1
    return copies - needs if needs else holders


def stopping_failure(placement: CopyPlacement, copies: int, needs: int, outage: Outage) -> MemberFailure | None:
    """Return a failure that leaves a working member but too few copies, with the fewest groups, or None."""
    spare = spare_copies(copies, needs, placement.room)
    parts = [*map(placement.of_holders, placement.partitions)] or [placement]
    for groups, failed, budget in _starts(placement, outage):
        for part in parts:
            missing = max(spare + 1 - part.lost(copies, failed), 0)
            if spare < copies and missing <= budget and len(failed) + missing < len(placement.members):
                stopping = _with_further(part, copies, failed, missing)
                return MemberFailure(tuple(member for member in placement.members if member in stopping), groups)
    return None


def _with_further(placement: CopyPlacement, copies: int, failed: frozenset[str], count: int) -> frozenset[str]:
    """Fail `count` more holders, each of which takes another copy with it."""
    size = len(failed) + count
    for name in chain.from_iterable(placement.zones):
        if len(failed) < size and placement.lost(copies, failed | {name}) > placement.lost(copies, failed):
            failed |= {name}
    return failed


def most_copies_lost(placement: CopyPlacement, copies: int, outage: Outage) -> int:
    """Return the most copies that an outage can take while a member works."""
    losses = (
        placement.lost(copies, failed) + min(budget, len(placement.members) - len(failed) - 1)
        for _, failed, budget in _starts(placement, outage)
    )
    return min(max(losses, default=0), copies)


def most_failed(placement: CopyPlacement, outage: Outage, *, can_grow: bool = False) -> int:
    """Return the most zones that can lose a holder while a member works. With `can_grow`, assume many more zones."""
    most = 0
    for _, failed, budget in _starts(placement, outage):
        lost = sum(not failed.isdisjoint(zone) for zone in placement.zones)
        others = len(placement.members) - len(failed) - 1
        further = budget if can_grow else min(budget, len(placement.zones) - lost, others)
        most = max(most, lost + further)
    return most


def _starts(placement: CopyPlacement, outage: Outage) -> Iterator[tuple[tuple[str, ...], frozenset[str], int]]:
    """Yield each choice of groups that leaves a working member, its failed members, and how many more may fail."""
    members = frozenset(placement.members)
    concerned = members | outage.given
    distinct: dict[frozenset[str], str] = {}
    if outage.most_groups:
        for group in outage.groups:
            if names := group.names & concerned:
                distinct.setdefault(names, group.name)
    for size in range(min(outage.most_groups, len(distinct)) + 1):
        for chosen in combinations(distinct, size):
            in_groups = frozenset[str]().union(*chosen)
            budget = outage.brokers - len(outage.given - in_groups)
            failed = (in_groups | outage.given) & members
            if budget >= 0 and failed != members:
                yield tuple(distinct[names] for names in chosen), failed, budget
