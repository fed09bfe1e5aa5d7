"""The records of an ``activemq.xml`` whose effect depends on other brokers. `reader` fills them, and `links` uses them.

A file may declare several brokers. Each has a *key*, which is empty if it is the only one. A *kind* is ``topic`` or
``queue``.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final, NamedTuple

from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView
from momlint.model.network.locations import At, Token
from momlint.model.network.model import NodeId
from momlint.model.network.queues import QueueRoute
from momlint.model.network.topics import EVERYTHING, Words, example, matches, normal, quoted, shared
from momlint.model.network.users import Credentials
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.discovery import DiscoveryMember
from momlint.readers.products.journals import Journal

KINDS: Final[tuple[str, ...]] = ("topic", "queue")


@lru_cache(maxsize=10_000)
def pattern_of(name: str) -> Words:
    """Convert a destination name with the wildcards ``*`` and ``>``. The name ``a.>`` also matches ``a``."""
    return normal({">": "#", "*": "*"}.get(word) or quoted(word) for word in name.split("."))


def common_name(ones: Iterable[Words], others: list[Words], without: list[Words]) -> Words | None:
    """Return a name that matches both groups of patterns and none of `without`. Raise `TooMany` beyond a limit."""
    names = (example(both, without) for pattern in ones for other in others for both in shared(pattern, other))
    return next(filter(None, names), None)


@dataclass(slots=True)
class Lists:
    """The topics or the queues that a connector excludes, always forwards, and forwards on demand."""

    excluded: list[Token] = field(default_factory=list)
    static: list[Token] = field(default_factory=list)
    dynamic: list[Token] = field(default_factory=list)

    @property
    def is_empty(self) -> bool:
        """Return whether the connector clearly forwards nothing of this kind."""
        return not (self.static or self.dynamic) or EVERYTHING in patterns(self.excluded)


def patterns(names: Iterable[Token]) -> list[Words]:
    """Convert destination names."""
    return [pattern_of(name.text) for name in names]


@dataclass(slots=True)
class NetworkConnector:
    """A network connector of the broker with the key `node`. A TTL of None is unlimited.

    `remotes` has the failover addresses of each remote broker, and `lists` the destinations of each kind.
    """

    node: str
    at: At
    name: Token
    remotes: list[list[Address]]
    lists: dict[str, Lists]
    duplex: bool
    message_ttl: int | None
    consumer_ttl: int | None
    #: The names of the TTLs that are left at their default.
    defaults: frozenset[str]
    suppresses_duplicates: bool
    #: The location of ``conduitSubscriptions="false"``.
    no_conduit: At | None
    #: The multicast group on which the connector finds its remote brokers.
    group: Address | None
    #: The location of ``useVirtualDestSubs="true"``, which makes the consumers of a target count as demand.
    virtual_demand: At | None
    #: The users with which the connector logs in to its own broker and to the remote one.
    user: str
    remote_user: str
    #: The same users with their passwords, as far as the repository shows them.
    login: Credentials
    remote_login: Credentials
    #: The locations of the addresses that are tried in a random order.
    shuffled: frozenset[At] = frozenset()
    #: The location of the first address of each list, and whether a connection goes back to it, if that is known.
    returns: tuple[tuple[At, bool], ...] = ()
    #: The ``maxReconnectAttempts`` of each ``failover:`` list that reconnects by itself.
    reconnects: frozenset[str] = frozenset()


class Authorisation(NamedTuple):
    """An ``authorizationPlugin``. `groups` holds the groups of each known user; the anonymous user has no name.

    `entries` holds destination patterns, the groups that may use them and their locations, by kind and action.
    """

    at: At
    groups: dict[str, frozenset[str]]
    entries: dict[tuple[str, str], list[tuple[Words, frozenset[str], At]]]


class Audit(NamedTuple):
    """The ``enableAudit`` setting of a policy entry. The default entry applies only where no other does."""

    pattern: Words
    is_enabled: bool
    is_default: bool = False


class ForwardTarget(NamedTuple):
    """A destination that receives a copy, if the message matches its selector."""

    kind: str
    name: Words
    has_selector: bool = False


class Forward(NamedTuple):
    """A virtual topic or composite destination of the broker with the key `node`."""

    node: str
    at: At
    kind: str
    name: Words
    targets: tuple[ForwardTarget, ...] = ()
    #: The prefix and postfix of a virtual topic's queues.
    affixes: tuple[Words, Words] | None = None
    #: Whether the original destination receives the message too, and whether it does so only if no target does.
    keeps: bool = True
    is_fallback: bool = False
    #: Whether messages from other brokers are skipped.
    is_local: bool = False
    is_built_in: bool = False
    #: Whether these fields describe the element completely.
    is_exact: bool = True

    def queues(self, topic: Words) -> Words:
        """Return the pattern of a virtual topic's queues for a topic."""
        prefix, postfix = self.affixes or ((), ())
        return (*prefix, *topic, *postfix)


@dataclass(slots=True)
class ActiveMqSettings(DiscoveryMember):
    """The settings of one file."""

    connectors: list[NetworkConnector] = field(default_factory=list)
    forwards: list[Forward] = field(default_factory=list)
    #: The URIs of the transport connectors, by port.
    listeners: dict[int | None, list[Address]] = field(default_factory=dict)
    #: The key of the first broker that listens on each port.
    nodes: dict[int | None, str] = field(default_factory=dict)
    #: Whether the broker runs its image's own file, which has only the built-in virtual topic.
    is_built_in: bool = False
    #: Whether a script may have changed the transports.
    is_scripted: bool = False
    #: The location of ``advisorySupport="false"``, by broker key.
    no_advisories: dict[str, At] = field(default_factory=dict)
    #: The topic policies of each broker key.
    audits: dict[str, list[Audit]] = field(default_factory=dict)
    #: The plugin of each broker key.
    authorisation: dict[str, Authorisation] = field(default_factory=dict)
    #: Whether the connectors of each broker key present a TLS certificate, or None if that is unknown.
    certificates: dict[str, bool | None] = field(default_factory=dict)
    #: The location and message of each setting that is not modelled and matters only in a network, by broker key.
    unmodelled: dict[str, list[tuple[At, str]]] = field(default_factory=dict)
    #: The store and the declared queues of each broker key.
    journals: dict[str, Journal] = field(default_factory=dict)
    queues: dict[str, list[Token]] = field(default_factory=dict)
    #: The paths of queues that pass through these brokers: a broker key, and the owner and id of a route.
    relays: tuple[tuple[str, str, str], ...] = ()


def settings_of(broker: BrokerView) -> ActiveMqSettings:
    """Return the settings of a file. A stock broker has none."""
    return broker.settings if isinstance(broker.settings, ActiveMqSettings) else ActiveMqSettings()


def forwarded_queues(broker: BrokerView) -> list[str]:
    """Return the names and patterns of the queues that a broker's connectors include."""
    lists = (connector.lists["queue"] for connector in settings_of(broker).connectors)
    return [name.text for queue_lists in lists for name in (*queue_lists.static, *queue_lists.dynamic)]


class Bridge(NamedTuple):
    """One direction of a connector in `owner`. An external broker has an empty id and its address as the key.

    `sees_demand` is true if the target announces its consumers. `is_standby` marks a failover address.
    """

    owner: BrokerBuilder
    connector: NetworkConnector
    source: NodeId
    target: NodeId
    sees_demand: bool
    is_standby: bool
    #: The position of the remote broker in the connector. Its failover addresses have the same position.
    remote: int

    def included(self, kind: str) -> list[Words]:
        """Return the patterns that the bridge forwards, unless they are excluded."""
        lists = self.connector.lists[kind]
        return patterns([*lists.static, *(lists.dynamic if self.sees_demand else ())])

    def excluded(self, kind: str) -> list[Words]:
        """Return the patterns that the bridge never forwards."""
        return patterns(self.connector.lists[kind].excluded)

    def route(self, kind: str, name: Words) -> QueueRoute | None:
        """Return the hop for one destination, or None if the bridge does not forward it."""
        connector = self.connector
        groups = (self.excluded(kind), self.included(kind), patterns(connector.lists[kind].static))
        excluded, included, static = (any(matches(pattern, name) for pattern in group) for group in groups)
        if excluded or not included:
            return None
        return QueueRoute(
            self.source,
            self.target,
            owner=self.owner.id,
            at=connector.at,
            max_hops=connector.message_ttl,
            demand_hops=connector.consumer_ttl,
            static=static,
        )
