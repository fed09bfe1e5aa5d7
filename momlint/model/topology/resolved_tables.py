"""Defines the resolved entries of ``routing.tables`` and ``failures.recovery``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from momlint.findings import Place


class HiddenDestination(NamedTuple):
    """A destination that a row gets once `depth` narrower rows are withdrawn, with its `position` in the source."""

    broker: int
    depth: int
    position: int


@dataclass(frozen=True, slots=True)
class TableRow:
    """An entry of ``routing.tables``: broker `location` sends messages for `destinations` to `via`.

    `destination_index` gives each destination's position in the source list. Unknown brokers are dropped, so it may
    have gaps.
    """

    place: Place
    location: int
    via: int
    destinations: tuple[int, ...]
    destination_index: tuple[int, ...]
    #: The positions in the source list that hold a pattern.
    pattern_index: frozenset[int] = frozenset()
    #: Whether the source entry also stands for other rows, because its table or its next hop is a pattern.
    is_shared: bool = False
    #: The positions in the source list that hold the default destination, ``*``.
    default_index: frozenset[int] = frozenset()
    hidden: tuple[HiddenDestination, ...] = ()

    def spells_out(self, broker: int) -> bool:
        """Return whether a destination is written for this row alone, so that an edit of it changes no other route."""
        is_own = not self.is_shared and broker in self.destinations
        return is_own and self.destination_index[self.destinations.index(broker)] not in self.pattern_index

    def destination_place(self, broker: int) -> Place:
        """Return the location of a destination in the entry, or of the entry if it serves the broker indirectly."""
        if broker not in self.destinations:
            return self.place
        position = self.destination_index[self.destinations.index(broker)]
        return Place(self.place.document, (*self.place.path, position))

    @property
    def table_place(self) -> Place:
        """Return the location of the key of the routing table that contains this entry."""
        return Place(self.place.document, self.place.path[:-1], "key")


@dataclass(frozen=True, slots=True)
class RecoveryRow:
    """A recovery route: in each of `colours`, broker `location` sends messages for `destination` to `via`.

    With `inverted` (``except`` in YAML), it applies in all other colours instead. `is_shared` marks a pattern's row.
    """

    place: Place
    location: int
    destination: int
    via: int
    colours: tuple[int, ...]
    inverted: bool = False
    is_shared: bool = False

    @property
    def table_place(self) -> Place:
        """Return the location of the table that contains this route: its broker key, or the start of its file."""
        return Place(self.place.document, self.place.path[:-1], "key")
