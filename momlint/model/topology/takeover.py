"""Defines where the clients of a failed broker move.

``takeover: {1: 2}`` moves all clients of broker 1 to broker 2. ``takeover: {1: {publishers: 2, subscribers: 3}}`` is a
*split* failover. It can separate a publisher and a subscriber that share broker 1, so that they then need a route.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, TypeAlias

if TYPE_CHECKING:
    from momlint.model.topology.sections.failures import TakeoverEntry

Role: TypeAlias = Literal["publishers", "subscribers"]
#: The roles at the source and at the destination of a route.
ROLES: tuple[Role, Role] = ("publishers", "subscribers")


@dataclass(frozen=True, slots=True)
class FailoverTargets:
    """The brokers that may serve the publishers and the subscribers of a failed broker, in order of preference."""

    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]

    @classmethod
    def shared(cls, *targets: int) -> FailoverTargets:
        """Return targets to which all clients move together."""
        return cls(targets, targets)

    @property
    def is_split(self) -> bool:
        """Return whether the publishers and the subscribers may move to different brokers."""
        return self.publishers != self.subscribers

    @property
    def brokers(self) -> tuple[int, ...]:
        """Return the targets of either role."""
        return tuple(dict.fromkeys((*self.publishers, *self.subscribers)))

    def of(self, role: Role) -> tuple[int, ...]:
        """Return the targets of one role."""
        return self.publishers if role == "publishers" else self.subscribers

    def noun(self, role: Role) -> str:
        """Name the clients that move with a role: the role itself in a split failover, or else ``clients``."""
        return role if self.is_split else "clients"

    def by_noun(self) -> Iterator[tuple[str, tuple[int, ...]]]:
        """Yield the `noun` and the targets of each group of clients that move together."""
        yield from {self.noun(role): self.of(role) for role in ROLES}.items()


#: The failover targets by failed broker.
Takeovers: TypeAlias = Mapping[int, FailoverTargets]


def target_names(entry: TakeoverEntry, *roles: Role) -> list[str]:
    """Return the names that an unresolved entry of ``takeover`` gives as the targets of some roles."""
    if isinstance(entry, str):
        return [entry]
    if isinstance(entry, list):
        return entry
    return [name for role in roles for name in target_names(getattr(entry, role), role)]


def targets_of(takeover: Takeovers, broker: int, role: Role) -> tuple[int, ...]:
    """Return the failover targets of one role at a broker. A broker without an entry has none."""
    return takeover[broker].of(role) if broker in takeover else ()


def split_brokers(takeover: Takeovers) -> list[int]:
    """Return the brokers that have a split failover."""
    return [broker for broker, targets in takeover.items() if targets.is_split]


def server_of(takeover: Takeovers, broker: int, role: Role, is_down: Callable[[int], bool]) -> int | None:
    """Return the broker itself if it is up, or else the first working target of a role, or else None."""
    return next((server for server in (broker, *targets_of(takeover, broker, role)) if not is_down(server)), None)
