"""The settings of a router that determine its connections and the paths of its messages."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView, Settings
from momlint.model.network.locations import At, Token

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
    is_multi_tenant: bool


class RouterConnector(NamedTuple):
    """An outgoing connection. `role` is None if it is unknown."""

    name: str
    address: Address
    role: str | None
    cost: int
    uses_tls: bool
    at: At


class AutoLink(NamedTuple):
    """A link that the router attaches to the node `name` of a broker. A field is None if it is unknown."""

    address: str | None
    phase: int | None
    outward: bool | None
    name: str
    container: Address | None
    at: At
    is_fallback: bool = False


class LinkRoute(NamedTuple):
    """Passes the links of the clients that consume, or else produce, to a broker. A field is None if it is unknown."""

    pattern: tuple[str, ...] | None
    consumes: bool | None
    container: Address | None
    strip: str
    add: str
    at: At


class AddressRule(NamedTuple):
    """An ``address`` section. Clients send to the phase `ingress` and consume `egress`. None is an unknown value."""

    pattern: tuple[str, ...] | None
    distribution: str
    ingress: int | None
    egress: int | None
    at: At


class AddressDiversion(NamedTuple):
    """A setting that can redirect or block the addresses whose first words are `prefix`."""

    prefix: tuple[str, ...]
    setting: str
    at: At


@dataclass(slots=True)
class QpidRouter(Settings):
    """A router. `mode` and `id` are None if they are unknown. Routers with the same `mesh` all link to each other."""

    mode: str | None = None
    id: Token | None = None
    mesh: Token | None = None
    listeners: list[RouterListener] = field(default_factory=list)
    connectors: list[RouterConnector] = field(default_factory=list)
    diversions: list[AddressDiversion] = field(default_factory=list)
    auto_links: list[AutoLink] = field(default_factory=list)
    link_routes: list[LinkRoute] = field(default_factory=list)
    address_rules: list[AddressRule] = field(default_factory=list)
    exchanges: list[At] = field(default_factory=list)
    default_distribution: str = "balanced"
    default_distribution_at: At | None = None
    has_vhost_policy: bool = False


def router_of(broker: BrokerView) -> QpidRouter:
    """Return the router that a configuration describes."""
    return broker.settings_as(QpidRouter)
