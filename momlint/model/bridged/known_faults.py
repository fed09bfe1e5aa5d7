"""Records which loops and duplicates have a finding, so that a later search need not find them again.

A fault is known only if both its cause and its effect are. Suppose that ``news`` arrives twice over ``hq → b``, and
that ``prices`` does so after a failover:

    scenario           connections   entry    result
    normal operation   hq → b        news     new
    a fails            hq → b        news     known
    a fails            hq → b        prices   new, because no finding names a duplicate of this entry

Both engines thus return a witness for each entry of ``topics`` and each kind of fault.
"""

from __future__ import annotations

from typing import NamedTuple


class Faults(NamedTuple):
    """Some loops and duplicates, by their connections and by the `Need.requirement` of their subscribers."""

    looping: frozenset[str] = frozenset()
    duplicating: frozenset[str] = frozenset()
    #: The entries whose subscribers get endless copies, and those whose subscribers refuse a second copy and get one.
    endless_entries: frozenset[str] = frozenset()
    duplicated_entries: frozenset[str] = frozenset()
    #: The connections of the cycles that the brokers refuse to form. They are also `looping`, but reach no subscriber.
    refused: frozenset[str] = frozenset()

    def joined(self, other: Faults) -> Faults:
        """Return the faults of both."""
        return Faults(*(own | others for own, others in zip(self, other, strict=True)))

    def without(self, other: Faults) -> Faults:
        """Return the connections and entries that `other` lacks."""
        return Faults(*(own - others for own, others in zip(self, other, strict=True)))

    def overlaps(self, other: Faults) -> bool:
        """Return whether a fault of the one may keep a fault of the other from getting a finding."""
        return bool(
            (self.looping | self.duplicating) & (other.looping | other.duplicating)
            or self.endless_entries & other.endless_entries
            or self.duplicated_entries & other.duplicated_entries
        )
