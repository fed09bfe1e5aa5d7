"""Holds the federation links and shovels of a RabbitMQ broker until the other brokers are known."""

from __future__ import annotations

import typing
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.labels import reserve
from momlint.findings import Problem, Span
from momlint.model.facts.clients import Filters
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location
from momlint.model.network.addresses import Address
from momlint.model.network.broker import BrokerView, Settings
from momlint.model.network.hop_facts import Prerequisite, SizeLimit
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Route
from momlint.model.network.protocols import Protocol
from momlint.model.network.topics import Words
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import Plugins
from momlint.readers.products.rabbitmq.nodes.node_facts import NodeFacts, NodeIdentity
from momlint.readers.products.rabbitmq.objects.declarations import (
    QueueReplication,
    RabbitDefinitions,
    RabbitPolicy,
    RabbitQueue,
    Upstream,
    Vhost,
)
from momlint.readers.products.rabbitmq.objects.settings import Denial, FeatureSettings
from momlint.source.files import File
from momlint.source.gaps import is_unread
from momlint.source.origin import Sourced
from momlint.source.values import Table

#: The two kinds of object that a link or a client can use.
What: TypeAlias = Literal["exchange", "queue"]

#: The protocols of the two kinds of listener.
AMQP: Final[frozenset[Protocol]] = frozenset({"amqp091", "amqp10"})
MQTT: Final[frozenset[Protocol]] = frozenset({"mqtt"})

DECLARE_LINKS: Final = "to check the messages that it forwards, declare equivalent `links` in a topology file"


class Federation(NamedTuple):
    """The exchanges or queues that a virtual host federates from one upstream.

    `pairs` holds (local name, upstream name). `address` is None for the local broker.
    """

    vhost: str
    what: What
    upstream: Upstream
    address: Address | None
    route: Route
    pairs: tuple[tuple[str, str], ...] = ()
    #: See `momlint.readers.products.rabbitmq.reading.connections.user_of`.
    user: Token | None = None
    #: The first policy that selects the upstream for this type of object.
    policy: RabbitPolicy | None = None

    @property
    def renamed(self) -> Token | None:
        """Return the upstream's own name for the exchange or queue, if it sets one."""
        return self.upstream.exchange if self.what == "exchange" else self.upstream.queue

    def pair(self, local: str) -> tuple[str, str]:
        """Return a local name with its upstream name."""
        renamed = self.renamed
        return local, renamed.text if renamed else local


class RabbitTerminus(NamedTuple):
    """The source or destination of a shovel or client: a queue, or an exchange with an optional routing key."""

    what: What
    name: Token
    key: Token | None
    address: Address | None
    vhost: str
    #: The objects that a static shovel declares at this end.
    declares: Vhost | None = None
    protocol: Protocol = "amqp091"
    #: The AMQP 1.0 address as written. A broker of another product interprets it in its own way.
    written: str = ""
    #: See `momlint.readers.products.rabbitmq.reading.connections.user_of`.
    user: Token | None = None
    #: Whether a dynamic shovel creates the queue if it is missing.
    declares_queue: bool = False
    #: The alternative URIs of a shovel's end.
    uris: tuple[Token, ...] = ()
    #: How the shovel declares the queue, if it does.
    replication: QueueReplication | None = None
    #: The setting that selects the protocol ``local`` for a shovel's end, if one does.
    local_at: At | None = None
    #: The ``predeclared`` setting of a shovel that `declares_queue`, if it has one.
    predeclared: Token | None = None

    @property
    def addresses(self) -> tuple[Address, ...]:
        """Return the address, or nothing if the end is at the shovel's own broker."""
        return () if self.address is None else (self.address,)


class ShovelLink(NamedTuple):
    """A shovel and its route. If it `republishes`, it sends each message to the message's original exchange."""

    source: RabbitTerminus
    target: RabbitTerminus
    route: Route
    republishes: bool = False
    #: The name of a static shovel. It is empty for a dynamic one.
    static_name: str = ""


class DependentLink(NamedTuple):
    """A link of `broker` that depends on a queue or a node.

    `routes` holds the ids of its routes. If the routes do not exist yet, `at` gives their location instead.
    """

    broker: str
    routes: tuple[str, ...] = ()
    at: At | None = None


class QueueUse(NamedTuple):
    """A queue that a link reads or writes, as the link would declare it. Its locations are in the link's texts."""

    vhost: str
    queue: RabbitQueue
    link: DependentLink


class Entrance(NamedTuple):
    """The alternative addresses through which a link connects to a cluster."""

    link: DependentLink
    addresses: tuple[Address, ...]


class StaticShovelNodes(NamedTuple):
    """The ids of the nodes that run a static shovel."""

    name: str
    location: Location
    nodes: tuple[str, ...]
    link: DependentLink


class ClusterTopics(typing.Protocol):
    """The topics that reach the exchanges and queues of a linked cluster. Filters are in AMQP syntax."""

    def label(self, what: What, name: str) -> str:
        """Return the start of the topics that are published to an exchange or queue."""

    def sources(self, vhost: str, queue: str) -> list[str]:
        """Return the exchanges from which messages can reach a queue."""

    def topics(self, vhost: str, sinks: Iterable[tuple[What, str, Sequence[Words]]]) -> Filters:
        """Return the topics that may reach some exchanges and queues, each with one of the given routing keys."""

    def inlet(self, vhost: str, queue: str) -> Inlet:
        """Return the topics that enter a queue."""


class RabbitInputs(NamedTuple):
    """What declares a broker's objects: definitions files, Erlang configuration and API calls.

    The remaining fields are defaults from the node's configuration.
    """

    context: ReaderContext
    definitions: Sequence[File]
    erlang: Sequence[File]
    requests: Sequence[ApiRequest] = ()
    queue_type: str = ""
    vhost: Sourced | None = None
    cluster: Sourced | None = None
    #: Whether users may have rights besides the permissions of the internal back end.
    has_other_rights: bool = False
    #: Whether the configuration may give links a client certificate that their URIs do not name.
    has_client_defaults: bool = True
    size_limit: SizeLimit | None = None
    #: The `ReaderContext.kept` of each node.
    kept: Sequence[Table] = ()
    features: FeatureSettings = FeatureSettings()

    def denial(self, feature: str) -> Denial | None:
        """Return why the node denies a deprecated feature. The version of an export does not count."""
        return self.features.denial(feature, self.context.version)


@dataclass(slots=True)
class NodeSettings:
    """The settings of a RabbitMQ node that runs in a container."""

    #: The names of the definitions files that the node loads.
    files: tuple[str, ...] = ()
    #: The other nodes of its cluster, as far as they are listed.
    members: list[Address] = field(default_factory=list)
    #: Whether it also lists a node whose name is unknown.
    has_unknown_member: bool = False
    #: The peer discovery settings. Nodes with equal settings form one cluster.
    discovery: tuple[tuple[str, str], ...] = ()
    #: Whether the Erlang cookie is set, which nodes need in order to be clustered manually.
    has_cookie: bool = False
    #: The location of a setting that changes the exchange or virtual host of MQTT clients.
    mqtt_override: At | None = None
    #: The gap for a link plugin that is enabled without definitions. A link to or from the node withdraws it.
    plugin_gap: Problem | None = None
    #: Whether the repository holds the command that starts the node.
    has_start_command: bool = False
    #: The names that the user whom a new node creates may have.
    default_users: tuple[str, ...] = ()
    #: That user, if it certainly exists and has all rights in the default virtual host.
    administrator: str | None = None
    #: Whether the node certainly creates no default user and no default virtual host.
    skips_defaults: bool = False
    plugins: Plugins = field(default_factory=Plugins)
    #: Its ``ssl_cert_login_from``, or an empty string if that is unknown.
    certificate_name_source: str = ""
    #: The fault of definitions that no setting loads. Linking withdraws it if an unread script may import them.
    unloaded: Prerequisite | None = None
    #: The fault of an import that fails unless another node of the cluster declares what is missing.
    failed_import: Prerequisite | None = None
    facts: NodeFacts | None = None
    identity: NodeIdentity | None = None


@dataclass(slots=True)
class Rabbit(Settings):
    """A broker's definitions and links. `keys` maps each virtual host to its `Node.key`."""

    definitions: RabbitDefinitions
    keys: dict[str, str]
    inputs: RabbitInputs
    federations: list[Federation] = field(default_factory=list)
    shovels: list[ShovelLink] = field(default_factory=list)
    #: The addresses of each URI list that has more than one.
    alternatives: list[list[Address]] = field(default_factory=list)
    #: The address of each URI that has a host.
    remote_uris: dict[Token, Address] = field(default_factory=dict)
    #: The `ApiRequest.causes` of all API calls.
    causes: dict[str, str] = field(default_factory=dict)
    node: NodeSettings | None = None
    link_ids: set[str] = field(default_factory=set)
    #: The file, span and message of each problem in `inputs`. The broker's other problems come from its packaging.
    input_problems: frozenset[tuple[str | None, Span, str]] = frozenset()

    # Linking fills these in. Only the node that represents a cluster has the lists.
    #: The id of the node that represents the cluster.
    leader: str = ""
    queue_uses: list[QueueUse] = field(default_factory=list)
    entrances: list[Entrance] = field(default_factory=list)
    static_shovel_nodes: list[StaticShovelNodes] = field(default_factory=list)
    routes: ClusterTopics | None = None

    def copy(self, broker: BrokerBuilder) -> Rabbit:
        """Return the settings for `broker`, a working copy. Linking adds virtual hosts and objects to them."""
        definitions, keys = self.definitions.copy(broker), {**self.keys}
        return replace(self, definitions=definitions, keys=keys, queue_uses=[], entrances=[], static_shovel_nodes=[])

    @property
    def declares_objects(self) -> bool:
        """Return whether the files declare a queue, or an exchange other than those of every virtual host."""
        for vhost in self.definitions.vhosts.values():
            if vhost.queues or any(name and not name.startswith("amq.") for name in vhost.exchanges):
                return True
        return False

    def linked_queues(self) -> dict[str, set[str]]:
        """Return the queues that links use, and so may declare, by virtual host."""
        queues: dict[str, set[str]] = {}
        for use in self.queue_uses:
            queues.setdefault(use.vhost, set()).add(use.queue.name)
        return queues

    def unique_id(self, vhost: str, name: str) -> str:
        """Return an unused link id for an upstream or shovel of a virtual host."""
        return reserve(f"{self.keys[vhost]}.{name}" if self.keys[vhost] else name, self.link_ids)


def rabbit(broker: BrokerView) -> Rabbit:
    """Return the RabbitMQ-specific part of a broker."""
    return broker.settings_as(Rabbit)


def packaging_problems(broker: BrokerView) -> list[Problem]:
    """Return the problems of a broker that are not in its definitions, Erlang configuration or API calls."""
    input_problems = rabbit(broker).input_problems
    return [
        problem for problem in broker.problems if (problem.file, problem.span, problem.message) not in input_problems
    ]


def has_unread_packaging(broker: BrokerView) -> bool:
    """Return whether a command or file that was not evaluated may declare objects or permissions."""
    node = rabbit(broker).node
    return any(is_unread(problem) and problem != (node and node.plugin_gap) for problem in packaging_problems(broker))


def at_self(address: Address | None) -> bool:
    """Return whether an address has no host, which means the local broker."""
    return address is None or not address.host


def upstream_vhost(federation: Federation) -> str:
    """Return the virtual host of an upstream. It defaults to the name of the downstream virtual host."""
    return federation.address.path if federation.address is not None and federation.address.path else federation.vhost
