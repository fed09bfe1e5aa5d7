"""The settings of a router that determine its connections."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.network.addresses import Address
from momlint.network.broker import BrokerView, Settings
from momlint.network.locations import At, Token

#: The roles that link routers, each with the modes of the connecting router and the listening router.
ROUTER_ROLES: Final = {
    "inter-router": ("interior", "interior"),
    "edge": ("edge", "interior"),
    "inter-edge": ("edge", "edge"),
}


class RouterListener(NamedTuple):
    """A listener. `port` and `role` are None if they are unknown. `failover` lists the addresses that it advertises."""

    port: int | None
    role: str | None
    cost: int
    is_local: bool
    requires_tls: bool
    failover: tuple[Address, ...]


class Connector(NamedTuple):
    """An outgoing connection. `role` is None if it is unknown."""

    name: str
    address: Address
    role: str | None
    cost: int
    uses_tls: bool
    at: At


class Diversion(NamedTuple):
    """A setting that can redirect or block the addresses whose first words are `prefix`."""

    prefix: tuple[str, ...]
    setting: str
    at: At


@dataclass(slots=True)
class Router(Settings):
    """A router. `mode` and `id` are None if they are unknown. Routers with the same `mesh` all link to each other."""

    mode: str | None = None
    id: Token | None = None
    mesh: Token | None = None
    listeners: list[RouterListener] = field(default_factory=list)
    connectors: list[Connector] = field(default_factory=list)
    diversions: list[Diversion] = field(default_factory=list)


def router_of(broker: BrokerView) -> Router:
    """Return the router that a configuration describes."""
    return broker.settings_as(Router)
