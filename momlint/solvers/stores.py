"""Encodes the availability of a replicated store as a solver query, to cross-check `momlint.prove.stores.outages`.

A `StoreQuery` holds no names, so stores and outages that differ only in names share one query.
`StoreQuery.reduced` drops the interchangeable members of a large cluster that cannot change the answer.

For example, a store has three copies on three brokers, and a write needs two. If one broker may fail, the script has no
model. If two may fail, a model names them. A *unit* is one `FailingMember`, and a *holder* is a unit that may hold a
copy.
"""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from momlint.base.rendering import template

#: A query with more units than this is reduced.
_MOST_UNITS = 30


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
    #: The number of members that it stands for.
    weight: int = 1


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

    @property
    def is_everywhere(self) -> bool:
        """Return whether every holder has a copy, as every voter has of a quorum."""
        holders = [unit for unit in self.units if unit.zone >= 0]
        has_room = self.are_racks or all(unit.zone == 0 for unit in holders)
        return has_room and not self.partitions and 0 < self.copies == sum(unit.weight for unit in holders)

    def reduced(self, most_units: int = _MOST_UNITS) -> StoreQuery:
        """Return a query with the same answer and fewer units, if this one has more than `most_units`.

        Of some equal units, at most `brokers` fail alone and at most `copies` hold a copy. One more shows that the
        others exist. If all hold a copy, one unit stands for those that fail only with their groups.
        """
        if len(self.units) <= most_units:
            return self
        is_everywhere = self.is_everywhere
        kept = self.brokers + 1 + (0 if is_everywhere else self.copies)
        units = []
        for unit, count in Counter(self.units).items():
            units += [unit] * min(count, kept)
            if is_everywhere and count > kept:
                units.append(unit._replace(may_fail_alone=False, weight=count - kept))
        return self._replace(units=tuple(units))

    def script(self) -> str:
        """Return a script that has a model if some placement and failure stop the store."""
        return template("smt/stores.smt2.j2").render(self._asdict(), is_everywhere=self.is_everywhere)
