"""The links of a design in the form that a product reads.

A product turns these links into the records that its reader makes of configuration files. Linking and lowering then
treat a design like a deployment. No file stands behind such a record, so its location only numbers a designed link.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from momlint.findings import Span
from momlint.model.facts.forwarding import KindName
from momlint.model.network.addresses import Address
from momlint.model.network.locations import At

#: The column of a setting that a link implies, such as the ``cluster`` block of its ends.
_IMPLIED: Final = 1


class DesignedLink(NamedTuple):
    """A link of a design between two named brokers. `number` is its position among the links that a product gets."""

    number: int
    kind: KindName | None
    tail: str
    head: str
    one_way: bool
    #: The brokers that `tail` dials if `head` is down, in order.
    standbys: tuple[str, ...] = ()
    #: The topics that pass, or None for all, and those that do not. Both are in the product's syntax.
    allowed: tuple[str, ...] | None = None
    denied: tuple[str, ...] = ()
    #: The hop limit that the link or a ``guard`` states.
    max_hops: int | None = None

    @property
    def at(self) -> At:
        """Return the location of the link's own settings."""
        return At(self.number, 0, self.number, 0)

    @property
    def implied_at(self) -> At:
        """Return the location of the settings that the link shares with others."""
        return At(self.number, _IMPLIED, self.number, _IMPLIED)

    def address(self, broker: str) -> Address:
        """Return the address under which the link reaches a broker."""
        if broker not in self.standbys:
            return Address(broker, broker, None, self.at)
        # A fault of one address must leave the others working, so each has a location of its own.
        column = _IMPLIED + 1 + self.standbys.index(broker)
        return Address(broker, broker, None, At(self.number, column, self.number, column))


def link_number(span: Span) -> int:
    """Return the number of the designed link at a location."""
    return span.start.line - 1


def is_implied(at: At) -> bool:
    """Return whether a location is a `DesignedLink.implied_at`."""
    return at.column == _IMPLIED
