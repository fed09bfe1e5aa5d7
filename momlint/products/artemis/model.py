"""Holds the parts of an Artemis configuration that are linked once every broker has been read."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.base.versions import CURRENT, Version
from momlint.network.addresses import Address
from momlint.network.broker import BrokerView
from momlint.network.locations import At, Token
from momlint.network.model import Route
from momlint.products.artemis.prefixes import EVERYTHING, AddressSet
from momlint.products.discovery import Member

#: Hop counters. Each kind of federation counts hops in its own message header, and a cluster hop changes neither.
BY_ADDRESS, BY_AMQP, BY_CLUSTER = "address federation", "amqp federation", "cluster"
#: The `Address.path` of a discovery group. Its `host` identifies the group.
DISCOVERY: Final = "discovery group"
#: The key of the extra node that diverted messages pass through.
DIVERTS: Final = "diverts"
#: The anycast addresses that every new broker has.
STOCK_QUEUES: Final = frozenset(("DLQ", "ExpiryQueue"))


class Filters(NamedTuple):
    """The addresses that match one of `includes` and none of `excludes`, as AMQP topic patterns."""

    includes: tuple[Token, ...]
    excludes: tuple[Token, ...] = ()


@dataclass(slots=True)
class Cluster:
    """A cluster connection.

    `seeds` holds the addresses of each static connector, or a discovery group. `direct` is
    ``allow-direct-connections-only``. `at` locates ``max-hops`` if it is set, else the connection's name.
    """

    name: str
    at: At
    seeds: list[list[Address]] = field(default_factory=list)
    direct: bool = False
    hops: int = 1
    carries: AddressSet = EVERYTHING
    carries_at: At | None = None
    balancing: str = "ON_DEMAND"
    #: The address at which the other members connect to this one.
    announced: Address | None = None


class QueuePolicy(NamedTuple):
    """A policy that moves queued messages to a consumer's broker. `route` holds its ends and has no filters.

    A match is an address pattern and a queue pattern. If it `chains`, another policy's consumer counts as demand.
    """

    route: Route
    includes: list[tuple[str, str]]
    excludes: list[tuple[str, str]]
    chains: bool


class Divert(NamedTuple):
    """A divert from `source`. `routes` holds the ids of the routes that carry its copies."""

    source: Token
    exclusive: bool
    routes: tuple[str, ...]


class Selector(NamedTuple):
    """A message filter on the routes declared at `route`. It applies to one source `address`, or to all of them."""

    at: At
    route: At
    address: str | None
    is_widened: bool


@dataclass(slots=True)
class Server(Member):
    """The declarations of one broker. Addresses and patterns use the default delimiter and wildcards."""

    version: Version = CURRENT
    clusters: list[Cluster] = field(default_factory=list)
    #: The route ids of all address policies, and whether a divert counts as demand for each.
    policies: dict[str, bool] = field(default_factory=dict)
    #: The source queue of each core bridge, by route id.
    bridges: dict[str, str] = field(default_factory=dict)
    mirrors: list[tuple[Route, AddressSet]] = field(default_factory=list)
    queue_policies: list[QueuePolicy] = field(default_factory=list)
    diverts: list[Divert] = field(default_factory=list)
    selectors: list[Selector] = field(default_factory=list)
    #: The source queues that are not declared, by the route id of their core bridge.
    undeclared: dict[str, Token] = field(default_factory=dict)
    #: The declared (address, queue) pairs, the addresses that are only anycast, and those that allow multicast.
    queues: set[tuple[str, str]] = field(default_factory=set)
    anycast: set[str] = field(default_factory=set)
    multicast: set[str] = field(default_factory=set)
    #: Whether redistribution is on, by address pattern.
    redistributes: dict[str, bool] = field(default_factory=dict)
    #: Whether the host that the broker gives to its peers is filled in at start-up.
    is_template: bool = False
    #: The permissions (`send` or `consume`) that fewer roles have for an address pattern than for other addresses.
    restricted: list[tuple[str, Token]] = field(default_factory=list)
    #: The bridges and diverts that set a routing type.
    routing_types: list[tuple[Route, Token]] = field(default_factory=list)
    #: The ports whose acceptors use a connection router.
    routed_ports: set[int | None] = field(default_factory=set)


def server_of(broker: BrokerView) -> Server:
    """Return a broker's declarations. A broker with an image's default configuration has none."""
    return broker.settings if isinstance(broker.settings, Server) else Server()
