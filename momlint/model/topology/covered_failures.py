"""Decides whether ``tolerate`` covers a colour, or a failure that another version of the topology requires."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence, Set
from itertools import combinations
from typing import TypeVar

from momlint.model.topology.resolved import Topology
from momlint.model.topology.tolerated import Tolerate, ToleratedCase

#: Something that fails as a whole, such as a link or a broker.
Unit = TypeVar("Unit", bound=Hashable)


def covers_colour(
    tolerate: Tolerate,
    failed: Set[Unit],
    groups: Sequence[Set[Unit]],
    covers_singly: Callable[[ToleratedCase, Set[Unit]], bool],
) -> bool:
    """Return whether some tolerated failure stops exactly the `failed` units. A part of a group is not that group.

    `groups` holds the units of each entry of ``Topology.groups``. `covers_singly` says whether the ``links`` and
    ``brokers`` of a case let some units fail at once.
    """
    inside = {number: units for number, units in enumerate(groups) if units and units <= failed}
    for case in tolerate.cases:
        # Each state holds the groups that fail, and the units that fail singly.
        pending: list[tuple[tuple[int, ...], frozenset[Unit]]] = [((), frozenset())]
        while pending:
            chosen, singles = pending.pop()
            rest = frozenset(failed).difference(*(inside[number] for number in chosen))
            if covers_singly(case, rest):
                return True
            further = [number for number in inside if number not in chosen and case.covers_groups((*chosen, number))]
            grouped = (rest - singles) & frozenset().union(*(inside[number] for number in further))
            if not grouped or not covers_singly(case, rest - grouped):
                continue
            unit = next(iter(grouped))
            pending.append((chosen, singles | {unit}))
            pending += [((*chosen, number), singles) for number in further if unit in inside[number]]
    return False


def is_tolerated(topology: Topology, links: Iterable[int], brokers: Iterable[int], members: Iterable[str] = ()) -> bool:
    """Return whether one tolerated failure includes some links, brokers and members of clusters."""
    links, brokers, members = set(links), set(brokers), set(members)
    groups = topology.groups
    useful = []
    for index, group in enumerate(groups):
        if links & {*group.links} or brokers & {*group.brokers} or members & {*group.members}:
            useful.append(index)
    for case in (topology.tolerate or Tolerate()).cases:
        for size in range(min(len(useful), case.groups.most + case.sites.most) + 1):
            for failed in filter(case.covers_groups, combinations(useful, size)):
                has_links = case.links.covers(links.difference(*(groups[index].links for index in failed)))
                has_brokers = case.brokers.covers(brokers.difference(*(groups[index].brokers for index in failed)))
                other_members = members.difference(*(groups[index].members for index in failed))
                if has_links and has_brokers and len(other_members) <= case.brokers.most:
                    return True
    return False
