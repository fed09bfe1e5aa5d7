"""Finds a failure after which a replicated store no longer accepts writes.

The copies are dealt to the zones of the holders in turn (see `rounds_of`). A failure of every member does not count,
because the cluster is then a failed broker.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, combinations
from typing import NamedTuple

from momlint.model.facts.stores import Cluster, Store


class RiskGroup(NamedTuple):
    """A group whose members and brokers, given by their `names`, fail together."""

    name: str
    names: frozenset[str]
    noun: str = "group"


class Outage(NamedTuple):
    """The failures of at most `brokers` members or brokers and at most `most_groups` of `groups`.

    Only those count in which all of `given` have failed. The default is normal operation.
    """

    brokers: int = 0
    most_groups: int = 0
    groups: tuple[RiskGroup, ...] = ()
    given: frozenset[str] = frozenset()
    #: The members and brokers that may fail one by one, or None for all.
    among: frozenset[str] | None = None
    #: The part of `most_groups` that only sites or zones can use. Declared groups have the rest.
    most_sites: int = 0

    def may_fail_alone(self, name: str) -> bool:
        """Return whether `among` has a member or broker."""
        return self.among is None or name in self.among

    def covers(self, groups: Sequence[RiskGroup]) -> bool:
        """Return whether some of its groups may fail at once."""
        declared = sum(group.noun == "group" for group in groups)
        return declared <= self.most_groups - self.most_sites and len(groups) - declared <= self.most_sites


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
    def concerned(self) -> tuple[str, ...]:
        """Return the members, and then the holders in other clusters, such as the voters of a supercluster."""
        return tuple(dict.fromkeys(chain(self.members, *self.zones)))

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

    def worst(self, copies: int, failed: frozenset[str]) -> tuple[str, ...]:
        """Return the holders of a placement that loses as many as `lost` counts. It is empty if none fits."""
        if copies > self.room:
            return ()
        rounds, left = rounds_of(copies, [len(zone) for zone in self.zones])
        chosen: list[str] = []
        in_last_round: list[str] = []
        for zone in self.zones:
            failed_first = sorted(zone, key=lambda name: name not in failed)
            chosen += failed_first[:rounds]
            in_last_round += failed_first[rounds : rounds + 1]
        chosen += sorted(in_last_round, key=lambda name: name not in failed)[:left]
        return tuple(filter(set(chosen).__contains__, self.concerned))


def placement_of(cluster: Cluster, store: Store) -> CopyPlacement:
    """Return where the copies of a store may lie."""
    holders = tuple(member.name for member in cluster.holders_of(store))
    if cluster.is_designed and store.holders:
        holders = store.holders  # The voters of a supercluster belong to several clusters.
    zones = store.zones or tuple((name,) for name in holders)
    members = tuple(member.name for member in cluster.members)
    return CopyPlacement(members, zones, are_racks=bool(store.racks and store.zones), partitions=store.partitions)


class MemberFailure(NamedTuple):
    """The failed members of one cluster, and the names of the groups that they fail with."""

    members: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    #: The noun of each group.
    nouns: tuple[str, ...] = ()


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
            if spare >= copies or missing > budget:
                continue
            stopping = _with_further(part, copies, failed, missing, outage)
            if len(stopping) == len(failed) + missing:
                return MemberFailure(
                    members=tuple(member for member in placement.concerned if member in stopping),
                    groups=tuple(group.name for group in groups),
                    nouns=tuple(group.noun for group in groups),
                )
    return None


def _with_further(
    placement: CopyPlacement, copies: int, failed: frozenset[str], count: int, outage: Outage
) -> frozenset[str]:
    """Fail up to `count` more holders, each of which takes another copy with it and leaves a working member."""
    size = len(failed) + count
    for name in chain.from_iterable(placement.zones):
        if len(failed) == size:
            break
        if name in failed:
            continue
        more = failed | {name}
        may_fail = outage.may_fail_alone(name) and not more.issuperset(placement.members)
        if may_fail and placement.lost(copies, more) > placement.lost(copies, failed):
            failed = more
    return failed


def most_copies_lost(placement: CopyPlacement, copies: int, outage: Outage) -> int:
    """Return the most copies that an outage can take while a member works."""
    losses = (
        placement.lost(copies, failed) + min(budget, len(placement.concerned) - len(failed) - 1)
        for _, failed, budget in _starts(placement, outage)
    )
    return min(max(losses, default=0), copies)


def most_failed(placement: CopyPlacement, outage: Outage, *, can_grow: bool = False) -> int:
    """Return the most zones that can lose a holder while a member works. With `can_grow`, assume many more zones."""
    most = 0
    for _, failed, budget in _starts(placement, outage):
        lost = sum(not failed.isdisjoint(zone) for zone in placement.zones)
        others = len(placement.concerned) - len(failed) - 1
        further = budget if can_grow else min(budget, len(placement.zones) - lost, others)
        most = max(most, lost + further)
    return most


def _starts(placement: CopyPlacement, outage: Outage) -> Iterator[tuple[tuple[RiskGroup, ...], frozenset[str], int]]:
    """Yield each choice of groups that leaves a working member, its failed members, and how many more may fail."""
    members = frozenset(placement.concerned)
    concerned = members | outage.given
    may_lose_more = any(map(outage.may_fail_alone, members))
    distinct: dict[tuple[frozenset[str], str], RiskGroup] = {}
    if outage.most_groups:
        for group in outage.groups:
            if names := group.names & concerned:
                distinct.setdefault((names, group.noun), group._replace(names=names))
    for size in range(min(outage.most_groups, len(distinct)) + 1):
        for chosen in filter(outage.covers, combinations(distinct.values(), size)):
            in_groups = frozenset[str]().union(*(group.names for group in chosen))
            alone = outage.given - in_groups
            budget = outage.brokers - len(alone)
            failed = (in_groups | outage.given) & members
            if budget >= 0 and all(map(outage.may_fail_alone, alone)) and not failed.issuperset(placement.members):
                yield chosen, failed, budget if may_lose_more else 0


# Copies that are dealt to racks in turn
#
# Each round gives one copy to every rack that still has a member without one. The last round may reach any of those
# racks, and a rack's copies may lie on any of its members.


def rounds_of(copies: int, sizes: Sequence[int]) -> tuple[int, int]:
    """Return the number of complete rounds for racks of some sizes, and the copies that are left for the last."""
    rounds = 0
    while 0 < (open_racks := sum(size > rounds for size in sizes)) <= copies:
        copies -= open_racks
        rounds += 1
    return rounds, copies


def most_lost(copies: int, racks: Sequence[tuple[int, int]]) -> int:
    """Return the most copies on failed members. `racks` has each rack's number of holders, and of failed holders."""
    rounds, left = rounds_of(copies, [size for size, _ in racks])
    in_rounds = sum(min(failed, rounds) for _, failed in racks)
    return in_rounds + min(left, sum(failed > rounds for _, failed in racks))
