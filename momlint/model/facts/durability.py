"""Describes what happens to a link's messages while it is down. Those that wait for it are its *backlog*.

The product readers create these records, and `momlint.prove.bridged.durability.backlogs` does so for written links.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from momlint.findings import Span

if TYPE_CHECKING:
    from momlint.model.facts.queue_limits import ConfiguredLimit, QueueLimits


class BacklogFailover(NamedTuple):
    """What happens to the backlog of a link that moves to the standby address at `location`.

    If `moves_backlog` is set, the link sends it to the standby. Otherwise the backlog stays at the broker that the link
    has left, and keeps growing there. `returns` says whether the link goes back to its first address.
    """

    moves_backlog: bool
    location: tuple[str, Span] | None = None
    returns: bool = True


class Durability(NamedTuple):
    """Whether a message that is published during an outage crosses the link afterwards.

    Unless the state is ``kept``, the clause `reason` explains it and `advice` describes the fix. `location` is the file
    and span of the setting. Without a location, the link itself is the cause.
    """

    state: Literal["kept", "lost", "unknown"]
    reason: str = ""
    advice: str = ""
    location: tuple[str, Span] | None = None
    #: Whether messages leave the link with MQTT QoS 0, and whether the link keeps only those with a higher level.
    lowers_qos: bool = False
    needs_qos: bool = False
    #: The value at `location` that loses messages.
    value: str = ""
    #: None if the link has no standby address, or if the effect of a failover is unknown for its product.
    failover: BacklogFailover | None = None
    #: Whether no message waits for the link, even in a short outage.
    is_absent: bool = False
    #: What an orderly stop of the receiving broker does to the backlog, unless it keeps it.
    after_stop: Durability | None = None
    #: The name of the assumption under which the state is ``kept``.
    assumes: str = ""
    #: If the backlog expires: the earliest expiry, and the durability in any shorter outage.
    expiry: ConfiguredLimit | None = None
    before_expiry: Durability | None = None
    #: The limits in size of the link's own queue, if the files show that queue. `expiry` has its limit in age.
    limits: QueueLimits | None = None

    def expiring(self, expiry: ConfiguredLimit) -> Durability:
        """Return a durability that is only bad because the backlog expires, with that limit."""
        return self._replace(expiry=expiry, before_expiry=KEPT)

    @property
    def until_expiry(self) -> Durability:
        """Return the durability for an entry with ``max_outage``, which the check then compares with `expiry`."""
        return (
            self if self.before_expiry is None else self.before_expiry._replace(expiry=self.expiry, limits=self.limits)
        )

    @property
    def may_replay(self) -> bool:
        """Return whether a broker keeps queueing messages for the link while that is at another address."""
        return self.failover is not None and not self.failover.moves_backlog and not self.is_absent


KEPT: Final = Durability("kept")
#: The durability of a link whose product does not state it.
UNSTATED: Final = Durability("unknown")
_RANKS: Final = {"lost": 0, "unknown": 1, "kept": 2}


def worst(*parts: Durability) -> Durability:
    """Return the durability of a link that needs all these parts. The first of the worst parts gives the reason."""
    first = min(parts, key=lambda part: _RANKS[part.state], default=KEPT)
    if all(part is first or part is KEPT for part in parts):
        return first
    if expiries := [part.expiry for part in parts if part.expiry is not None]:
        earliest = min(expiries, key=lambda expiry: expiry.amount or 0)
        others = ((part.before_expiry or part)._replace(expiry=None) for part in parts)
        first = first._replace(expiry=earliest, before_expiry=worst(*others))
    return first._replace(
        lowers_qos=any(part.lowers_qos for part in parts),
        needs_qos=any(part.needs_qos for part in parts),
        failover=next((part.failover for part in parts if part.failover), None),
        is_absent=any(part.is_absent for part in parts),
        after_stop=next((part.after_stop for part in parts if part.after_stop), None),
        limits=_lowest_limits([part.limits for part in parts if part.limits is not None]),
    )


def _lowest_limits(all_limits: Sequence[QueueLimits]) -> QueueLimits | None:
    """Return the limits of a queue to which all these apply."""
    if not all_limits:
        return None
    return all_limits[0]._replace(
        max_messages=lowest_limit(limits.max_messages for limits in all_limits),
        max_bytes=lowest_limit(limits.max_bytes for limits in all_limits),
        refuses_overflow=any(limits.refuses_overflow for limits in all_limits),
    )


def lowest_limit(limits: Iterable[ConfiguredLimit | None]) -> ConfiguredLimit | None:
    """Return the lowest of the limits that exist. An unknown amount may be the lowest."""
    return min(filter(None, limits), key=lambda limit: limit.amount or 0, default=None)


def of_filter(filters: Sequence[Durability], position: int) -> Durability:
    """Return the durability of one filter of a link. Any further filters at a standby address are like the last."""
    return filters[min(position, len(filters) - 1)] if filters else UNSTATED


class LinkDurability(NamedTuple):
    """The durability of each filter of a link. Links with the same `connection` are down together."""

    connection: Hashable
    filters: tuple[Durability, ...]
