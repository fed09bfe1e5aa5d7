"""Defines the record of a client that an entry of ``topics`` names."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from momlint.findings import Place
from momlint.findings.verdict import ClientRole
from momlint.model.facts.clients import ClientHop, Direction

#: The clients of these protocols pick any of their addresses. The others try them in order.
_PICKING: Final = ("kafka", "nats")


class ClientStandby(NamedTuple):
    """Another broker that a client has an address of, and its hop there."""

    broker: int
    hop: ClientHop


@dataclass(frozen=True, slots=True)
class ClientEnd:
    """A client that the list `role` of an entry names, and its hop to `broker`.

    A subscriber may read from a `queue`. `peers` are the other members of its cluster, to which it can move.
    With `lacks_address`, a failover needs it at `broker`, but none of its addresses leads there.
    """

    role: ClientRole
    place: Place
    broker: int
    hop: ClientHop
    queue: str = ""
    peers: tuple[int, ...] = ()
    standbys: tuple[ClientStandby, ...] = field(default=(), compare=False)
    lacks_address: bool = False

    def __hash__(self) -> int:
        # One pattern gives many clients the same location, and a hop is too large to hash.
        return hash((self.role, self.broker, self.hop.client))

    @property
    def name(self) -> str:
        """Return the client's name."""
        return self.hop.client

    @property
    def direction(self) -> Direction:
        """Return whether the client reads or writes in its role."""
        return "writes" if self.role == "publishers" else "reads"

    @property
    def may_read(self) -> bool | None:
        """Return whether the client may read its `queue`. None means that this is unknown, or that it has none."""
        return next((name.may_read for name in self.hop.required_queues if name.name == self.queue), None)

    def moved(self, broker: int) -> ClientEnd:
        """Return the client at another broker. Its rights are unknown outside its cluster and its standbys."""
        hop = dict(self.standbys).get(broker)
        if hop is None:
            is_known = broker in (self.broker, *self.peers)
            hop = self.hop if is_known else self.hop._replace(readable=None, writable=None)
        return replace(self, broker=broker, hop=hop, standbys=())

    def at_standbys(self) -> list[ClientEnd]:
        """Return the client at each of its standbys."""
        return [self.moved(standby.broker) for standby in self.standbys]

    def picks(self) -> list[ClientEnd]:
        """Return the client at each other broker that it may choose while its own works."""
        return self.at_standbys() if self.hop.protocol in _PICKING and not self.queue else []

    def after(self, moves: Mapping[int, int | None]) -> ClientEnd | None:
        """Return a publisher or subscriber after a failover, or None if it is exempt.

        `moves` maps each failed broker to the one that takes over, if any does. The client prefers its own standbys.
        """
        target = moves.get(self.broker, self.broker)
        if target is None:
            return None
        working = tuple(standby for standby in self.standbys if standby.broker not in moves)
        if target == self.broker:
            return self if len(working) == len(self.standbys) else replace(self, standbys=working)
        if working:
            return replace(self.moved(working[0].broker), standbys=working[1:])
        return replace(self.moved(target), lacks_address=self.hop.has_fixed_addresses and not self.peers)
