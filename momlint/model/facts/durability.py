"""Describes what happens to a link's messages while it is down. The product readers create these records."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Final, Literal, NamedTuple

from momlint.findings import Span


class BacklogFailover(NamedTuple):
    """What happens to the backlog of a link that moves to the standby address at `location`.

    If `moves_backlog` is set, the link sends it to the standby. Otherwise it waits until the link returns.
    """

    moves_backlog: bool
    location: tuple[str, Span]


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


KEPT: Final = Durability("kept")
#: The durability of a link whose product does not state it.
UNSTATED: Final = Durability("unknown")
_RANKS: Final = {"lost": 0, "unknown": 1, "kept": 2}


def worst(*parts: Durability) -> Durability:
    """Return the durability of a link that needs all these parts. The first of the worst parts gives the reason."""
    first = min(parts, key=lambda part: _RANKS[part.state], default=KEPT)
    lowers, needs = any(part.lowers_qos for part in parts), any(part.needs_qos for part in parts)
    failover = next((part.failover for part in parts if part.failover), None)
    if lowers or needs or failover:
        return first._replace(lowers_qos=lowers, needs_qos=needs, failover=failover)
    return first


class LinkDurability(NamedTuple):
    """The durability of each filter of a link. Links with the same `connection` are down together."""

    connection: Hashable
    filters: tuple[Durability, ...]
