"""Defines the members of a cluster as a topology file writes them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.findings import Place

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry

MEMBER_ROLES: Final = ("broker", "controller")


class WrittenMember(NamedTuple):
    """An entry of ``brokers`` that has ``cluster``, after its ``for_each`` is expanded."""

    name: str
    place: Place
    entry: BrokerEntry

    @property
    def roles(self) -> Sequence[str]:
        """Return its roles in lower case. One value can hold both, with a comma as in Kafka's ``process.roles``."""
        if self.entry.roles is None:
            return MEMBER_ROLES
        return ",".join(self.entry.roles).replace(",", " ").lower().split()


def sites_of(members: Sequence[WrittenMember]) -> tuple[str, ...]:
    """Return the distinct sites of some members."""
    return tuple(dict.fromkeys(member.entry.site for member in members if member.entry.site))
