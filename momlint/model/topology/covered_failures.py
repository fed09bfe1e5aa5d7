"""Decides whether ``tolerate`` covers a failure that another version of the topology requires."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import combinations

from momlint.model.topology.resolved import Tolerate, Topology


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
