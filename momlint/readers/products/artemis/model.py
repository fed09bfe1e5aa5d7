"""Holds the parts of an Artemis configuration that are linked once every broker has been read."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from momlint.base.versions import CURRENT, Version
from momlint.model.facts.backlogs import Durability
from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Route
from momlint.model.network.topics import literal, matches, words_of
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials
from momlint.readers.products.artemis.prefixes import EVERYTHING, AddressSet
from momlint.readers.products.discovery import DiscoveryMember
from momlint.readers.products.journals import Journal

#: Hop counters. Each kind of federation counts hops in its own message header, and a cluster hop changes neither.
BY_ADDRESS, BY_AMQP, BY_CLUSTER = "address federation", "amqp federation", "cluster"
#: The `Address.path` of a discovery group. Its `host` identifies the group.
DISCOVERY: Final = "discovery group"
#: The key of the extra node that diverted messages pass through.
DIVERTS: Final = "diverts"
#: The anycast addresses that every new broker has.
STOCK_QUEUES: Final = frozenset(("DLQ", "ExpiryQueue"))
#: The routing types.
ANYCAST, MULTICAST = "anycast", "multicast"


def is_match(pattern: str, address: str) -> bool:
    """Return whether a wildcard pattern matches an address."""
    return matches(words_of(pattern), literal(address))


class Wildcards(NamedTuple):
    """The special characters of address patterns."""

    delimiter: str = "."
    any_words: str = "#"
    single_word: str = "*"

    def standard(self, pattern: str) -> str:
        """Return a pattern with the default delimiter and wildcards."""
        return pattern.translate(dict(zip(map(ord, self), Wildcards(), strict=True)))


class Prefix(NamedTuple):
    """A prefix by which the clients of the acceptor on `port` select a routing type."""

    port: int | None
    text: str
    routing_type: str


class DeclaredQueue(NamedTuple):
    """A queue of the configuration. `address` is written as in the file."""

    address: str
    is_anycast: bool
    has_filter: bool
    durability: Durability
    #: Locates its ``durable`` flag if it has one, and else its name. `is_durable` is None for a placeholder.
    at: At
    is_durable: bool | None


class HaPolicy(NamedTuple):
    """The role of a broker in a pair, which either `replicates` its journal or shares it."""

    at: At
    replicates: bool = False
    is_backup: bool = False
    #: Whether the broker is a primary that also runs backups for others.
    is_colocated: bool = False
    group: str = ""
    has_lock_manager: bool = False
    #: The size of the cluster that a backup assumes for its vote, unless a network check overrules the vote.
    quorum_size: Token | None = None
    scales_down: bool = False


class ArtemisTerminus(NamedTuple):
    """The address that an AMQP client uses, as a topic pattern. `queue` is empty unless it uses a named queue."""

    topic: str
    queue: str
    is_anycast: bool


class AddressFilters(NamedTuple):
    """The addresses that match one of `includes` and none of `excludes`, as AMQP topic patterns."""

    includes: tuple[Token, ...]
    excludes: tuple[Token, ...] = ()


@dataclass(slots=True)
class ClusterConnection:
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


class AmqpPolicy(NamedTuple):
    """A sender or receiver (`kind` is ``link``) or a bridge policy, which can connect to any AMQP 1.0 broker.

    `route` holds its ends and has no filters. A match is an address pattern and a queue pattern.
    """

    route: Route
    kind: Literal["link", "address", "queue"]
    includes: list[tuple[str, str]]
    excludes: list[tuple[str, str]]
    #: The parts of the name at the remote broker. The default of `remote_address` is the local name.
    prefix: str = ""
    remote_address: str = ""
    suffix: str = ""
    #: Whether these fields decide what the remote broker does with the link.
    is_exact: bool = True
    #: The message to report unless the remote broker is of another product.
    gap: Token | None = None

    def matches(self, address: str, queue: str) -> bool:
        """Return whether the policy applies to a queue."""
        return has_match(self.includes, address, queue) and not has_match(self.excludes, address, queue)


def has_match(patterns: list[tuple[str, str]], address: str, queue: str) -> bool:
    """Return whether a pair of an address pattern and a queue pattern matches a queue."""
    return any(is_match(addresses, address) and is_match(queues, queue) for addresses, queues in patterns)


class Divert(NamedTuple):
    """A divert from `source`. `routes` holds the ids of the routes that carry its copies."""

    source: Token
    exclusive: bool
    routes: tuple[str, ...]
    #: The forwarding address, if the divert is part of the routes of core bridges.
    bridged: str = ""


class TypedForward(NamedTuple):
    """A core bridge with the route id `bridge`, or a divert, that sends messages of one routing type to `address`."""

    bridge: str | None
    address: str
    routing_type: str
    at: At


class MessageSelector(NamedTuple):
    """A message filter on the routes declared at `route`. It applies to one source `address`, or to all of them."""

    at: At
    route: At
    address: str | None
    is_widened: bool


@dataclass(slots=True)
class ArtemisServer(DiscoveryMember):
    """The declarations of one broker. Addresses and patterns use the default delimiter and wildcards."""

    version: Version = CURRENT
    wildcards: Wildcards = field(default_factory=Wildcards)
    clusters: list[ClusterConnection] = field(default_factory=list)
    #: The route ids of all address policies, and whether a divert counts as demand for each.
    policies: dict[str, bool] = field(default_factory=dict)
    #: The source queue of each core bridge, by route id.
    bridges: dict[str, str] = field(default_factory=dict)
    mirrors: list[tuple[Route, AddressSet]] = field(default_factory=list)
    queue_policies: list[QueuePolicy] = field(default_factory=list)
    amqp_policies: list[AmqpPolicy] = field(default_factory=list)
    diverts: list[Divert] = field(default_factory=list)
    selectors: list[MessageSelector] = field(default_factory=list)
    #: The source queues that are not declared, by the route id of their core bridge.
    undeclared: dict[str, Token] = field(default_factory=dict)
    #: The declared (address, queue) pairs, the addresses that are only anycast, and those that allow multicast.
    queues: set[tuple[str, str]] = field(default_factory=set)
    anycast: set[str] = field(default_factory=set)
    multicast: set[str] = field(default_factory=set)
    #: The routing types of each address, and the queues. These names are written as in the file.
    addresses: dict[str, frozenset[str]] = field(default_factory=dict)
    declared_queues: dict[str, DeclaredQueue] = field(default_factory=dict)
    #: The address settings that affect routing or remove waiting messages, by name and address pattern.
    address_settings: dict[str, dict[str, Token]] = field(default_factory=dict)
    #: Whether the files show every queue and address setting that the broker starts with.
    lists_all_queues: bool = False
    prefixes: list[Prefix] = field(default_factory=list)
    #: Whether the host that the broker gives to its peers is filled in at start-up.
    is_template: bool = False
    #: The permissions (`send` or `consume`) that fewer roles have for an address pattern than for other addresses.
    restricted: list[tuple[str, Token]] = field(default_factory=list)
    #: The roles that have each permission, by address pattern. It is None if other input may change them.
    permissions: dict[str, dict[str, set[str]]] | None = None
    #: The same as the file states it, with the location of each pattern. It is None if security is off.
    security_settings: dict[Token, dict[str, set[str]]] | None = None
    #: The role of each user whose role is known.
    roles: dict[str, str] = field(default_factory=dict)
    #: What the broker logs in with at the other members of its clusters.
    cluster_login: Credentials = UNKNOWN_CREDENTIALS
    #: The bridges and diverts whose messages have a known routing type.
    routing_types: list[TypedForward] = field(default_factory=list)
    #: The ports whose acceptors use a connection router.
    routed_ports: set[int | None] = field(default_factory=set)
    journal: Journal | None = None
    ha_policy: HaPolicy | None = None
    #: The locations of the addresses whose link sets ``ha``, and so learns the address of a backup.
    following: set[At] = field(default_factory=set)

    # Linking sets these for the brokers of a deployment that has an HA policy.
    #: Identifies the broker's cluster. It is empty without a cluster connection.
    cluster_id: str = ""
    #: Whether its cluster connections lead to brokers that the input does not show.
    has_outside_seeds: bool = False
    #: What the links at each location carry, as they are declared.
    traffic: dict[At, frozenset[object]] = field(default_factory=dict)

    def setting(self, name: str, address: str) -> str | None:
        """Return the most specific value of an address setting, in lower case."""
        value = self.stated(name, address)
        return None if value is None else value.text.lower()

    def stated(self, name: str, address: str) -> Token | None:
        """Return the most specific value of an address setting, as it is written."""
        values = self.address_settings.get(name, {})
        matching = [match for match in values if is_match(match, address)]
        best = max(matching, key=lambda match: ("#" not in match, "*" not in match, len(match)), default=None)
        return None if best is None else values[best]

    def creates_addresses(self, address: str) -> bool:
        """Return whether a client certainly creates an address that it uses."""
        return self.setting("auto-create-addresses", address) in (None, "true", "1")

    def may_create(self, pattern: str) -> bool:
        """Return whether a client may create an address that matches a pattern."""
        stated = (value.text.lower() for value in self.address_settings.get("auto-create-addresses", {}).values())
        return not {self.setting("auto-create-addresses", pattern), *stated} <= {"false", "0"}

    def queues_of(self, address: str, *, only_anycast: bool = False) -> list[str]:
        """Return the names of the queues that are declared for an address."""
        queues = self.declared_queues.items()
        return [name for name, queue in queues if queue.address == address and (queue.is_anycast or not only_anycast)]


def server_of(broker: BrokerView) -> ArtemisServer:
    """Return a broker's declarations. A broker with an image's default configuration has none."""
    return broker.settings if isinstance(broker.settings, ArtemisServer) else ArtemisServer()
