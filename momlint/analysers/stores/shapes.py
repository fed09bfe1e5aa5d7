"""Encodes the availability of a replicated store as a solver query, to cross-check `outages`.

A `StoreQuery` holds no names, so stores and outages that differ only in names share one query.
"""

from __future__ import annotations

from typing import NamedTuple

from momlint.analysers.stores.outages import CopyPlacement, Outage
from momlint.base.rendering import template


class FailingMember(NamedTuple):
    """A member of the cluster, or a broker outside it that holds a copy or has already failed."""

    is_member: bool
    #: The number of its zone. It is 0 for a holder that is alone in its zone, and -1 if it cannot hold a copy.
    zone: int
    #: Whether it has already failed (`Outage.given`).
    is_given: bool
    #: The numbers of the risk groups that it fails with.
    groups: tuple[int, ...]
    #: The numbers of the partitions that are assigned to it.
    partitions: tuple[int, ...] = ()
    may_fail_alone: bool = True


class StoreQuery(NamedTuple):
    """A store with a number of `copies` on some `units`, of which a write `needs` some.

    At most `brokers` units fail alone. In addition, at most `most_groups` of the `groups` risk groups fail.
    """

    units: tuple[FailingMember, ...]
    copies: int
    needs: int
    brokers: int
    groups: int
    most_groups: int
    #: Whether the zones get the copies in turn, so that one may hold several.
    are_racks: bool = False
    #: The number of partitions whose holders are assigned.
    partitions: int = 0
    #: The last `sites` of the groups are sites or zones. They count against `most_sites`, and not `most_groups`.
    sites: int = 0
    most_sites: int = 0

    def script(self) -> str:
        """Return a script that has a model if some placement and failure stop the store."""
        return template("smt/stores.smt2.j2").render(self._asdict())


def shape_of(placement: CopyPlacement, copies: int, needs: int, outage: Outage) -> StoreQuery:
    """Return the query about a store with some `copies`, of which a write `needs` some."""
    members = set(placement.concerned)
    zones = {name: number if zone[1:] else 0 for number, zone in enumerate(placement.zones, 1) for name in zone}
    # A failure outside the cluster matters only if it competes with the members for the budget.
    is_fixed = not outage.most_groups and outage.among is None and outage.brokers == len(outage.given)
    given = outage.given & members if is_fixed else outage.given
    names = members | given
    concerned = [group for group in outage.groups if outage.most_groups and not names.isdisjoint(group.names)]
    sites = [group.names for group in concerned if group.noun != "group"]
    groups = [group.names for group in concerned if group.noun == "group"] + sites
    units = [
        FailingMember(
            name in placement.members,
            zones.get(name, -1),
            name in given,
            tuple(number for number, group in enumerate(groups) if name in group),
            tuple(number for number, partition in enumerate(placement.partitions) if name in partition),
            outage.may_fail_alone(name),
        )
        for name in names
    ]
    brokers = len(given) if is_fixed else min(outage.brokers, len(names))
    return StoreQuery(
        units=tuple(sorted(units)),
        copies=copies,
        needs=needs,
        brokers=brokers,
        groups=len(groups),
        most_groups=min(outage.most_groups - outage.most_sites, len(groups)),
        sites=len(sites),
        most_sites=min(outage.most_sites, len(sites)),
        are_racks=placement.are_racks,
        partitions=len(placement.partitions),
    )
