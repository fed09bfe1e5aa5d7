"""What a product knows about a deployment when it links its brokers, and what it returns."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, TypeAlias

from momlint.base.globs import matching_names
from momlint.model.facts.backlogs import UNSTATED, Durability
from momlint.model.facts.choices import Choice
from momlint.model.facts.stores import Coordinator, Location
from momlint.model.facts.streams import StreamSubscriber
from momlint.model.facts.syntaxes import Syntax
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker, BrokerView
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.locations import At
from momlint.model.network.model import Destination, Filter, NodeId, Route
from momlint.model.network.protocols import Protocol, translated
from momlint.model.network.queues import QueueNetwork
from momlint.source.gaps import Gap


class Resolution(NamedTuple):
    """What an address leads to. `targets` are broker ids, and may include several variants of one broker.

    The kinds are:

    - ``found``: a broker that accepts the connection.
    - ``closed``: a broker without a listener on that port.
    - ``foreign``: a broker that the connecting product reaches only through a shared protocol.
    - ``declared``: a manifest's broker without a file. Its target is a name.
    - ``claimed``: a broker of a manifest that omits the connecting broker.
    - ``ignored``: a configuration file that Git ignores.
    - ``ambiguous``: one of several brokers.
    - ``similar``: a broker whose name only resembles the host.
    - ``service``: a container that is not a known broker.
    - ``private``: an external broker that only the connecting broker reaches under this address.
    - ``external``: any other broker outside the input.
    """

    kind: Literal[
        "found",
        "closed",
        "foreign",
        "declared",
        "claimed",
        "ignored",
        "ambiguous",
        "similar",
        "service",
        "private",
        "external",
    ]
    targets: tuple[str, ...] = ()
    #: The published port or the Kubernetes Service's ports, each with its container port if that is known.
    forwarded: tuple[tuple[int, int | None], ...] = ()
    #: Set if the packaging closes the network path, or may do so.
    path: NetworkPath | None = None
    #: The ids of the replicas that share the host name, if there are several. The target is one of them.
    replicas: tuple[str, ...] = ()
    #: Whether it reaches a replicated broker from outside its network, where only the first replica is followed.
    omits_replicas: bool = False
    #: Why the two ends may never run together, as a clause that follows "unless".
    doubt: str = ""
    #: Set if the address leads to a coordinator that does not keep its data.
    volatile_coordinator: Coordinator | None = None
    #: Whether it is a loopback port that no broker opens, beside brokers that listen on loopback.
    is_dead_port: bool = False
    #: The client ids that a sibling site uses at this public host too, each with the file of that site.
    shared_ids: tuple[tuple[str, str], ...] = ()


EXTERNAL = Resolution("external")
#: The id of the connecting broker, the host and the port.
PeerKey: TypeAlias = tuple[str, str, int | None]


class ManifestQueue(NamedTuple):
    """A queue that a manifest declares, with the names of the brokers that its clients use."""

    name: str
    producers: tuple[str, ...]
    consumers: tuple[str, ...]


class ManifestSettings(NamedTuple):
    """The settings of a manifest that affect linking.

    `routing` holds the keys that its ``routing`` section sets. `others` are its brokers without files. `closed`
    forbids external brokers. `subscriptions` holds (filter, syntax) by broker name, and `prefixes` holds topic prefixes
    by broker id. If `declares_interest`, topics, subscriptions or specifications depend on delivery.
    """

    routing: frozenset[str] = frozenset()
    syntax: Syntax | None = None
    others: tuple[str, ...] = ()
    closed: bool = False
    subscriptions: Mapping[str, Sequence[tuple[str, Syntax | None]]] = {}
    #: Like `subscriptions`, for the subscribers that `topics` names by a pattern with ``*``.
    pattern_subscriptions: Mapping[str, Sequence[tuple[str, Syntax | None]]] = {}
    declares_interest: bool = False
    prefixes: Mapping[str, str] = {}
    queues: tuple[ManifestQueue, ...] = ()
    topics: tuple[str, ...] = ()
    #: The topics under which the written links forward all messages of a filter.
    fixed_topics: frozenset[str] = frozenset()
    #: The (broker name or pattern, queue) pairs that `topics` names as subscribers.
    required_queues: tuple[tuple[str, str], ...] = ()
    #: Whether a design states ``replicas`` for queues that it does not name, so that all bindings must be known.
    compares_queues: bool = False
    #: The subscribers of a design that read JetStream streams.
    stream_subscribers: tuple[StreamSubscriber, ...] = ()
    #: The pairs of servers that an ``assumed`` link of such a design joins, and whether it does only after a failover.
    assumed_pairs: Mapping[frozenset[str], bool] = {}
    #: The JetStream domains of such a design's ``external`` brokers. The design says what may be copied from them.
    external_domains: frozenset[str] = frozenset()
    #: Whether a subscriber that is named only by its broker reads a declared queue that is bound to its topics.
    reads_bound_queues: bool = False
    #: The queues from which `topics` requires each client to read, by the client's name.
    client_queues: Mapping[str, Sequence[str]] = {}
    #: The (broker name or pattern, key) pairs that `topics` names as the publishers of a required delivery.
    publications: tuple[tuple[str, str], ...] = ()
    #: Whether an entry has ``never`` or ``never_others``.
    forbids: bool = False
    declares_failures: bool = False
    declares_links: bool = False
    #: Whether a design has links with a ``choice``. The comparison then reports any other links that compete.
    designs_choices: bool = False
    #: Whether one of those links is ``assumed``.
    assumes_links: bool = False
    #: Whether the file lists the brokers. False for a discovered deployment.
    exists: bool = False
    #: Whether the file lists all subscribers, which then replace the brokers' own clients.
    replaces_clients: bool = False
    #: Whether ``never`` or a specification must hold for any subscriber, although the file lists only some.
    restricts_any_subscriber: bool = False
    #: The external brokers that a file with ``deployment`` names.
    external: frozenset[str] = frozenset()
    #: The words that follow a slash in a design with a product, such as accounts. None without such a design.
    named_parts: frozenset[str] | None = None
    #: The name that a design gives to a cluster whose servers run one broker together, by its deployed name.
    cluster_names: Mapping[str, str] = {}
    #: The keys and values of the topology file that may refer to brokers, as one text.
    written: str = ""


class MqttBridge(NamedTuple):
    """A route of the MQTT broker `owner` to a broker of another family, which stores the topics under `prefix`."""

    owner: Broker
    route: Route
    target: Broker
    prefix: str
    #: The gaps that the target's product finds, located in the owner's texts.
    gaps: tuple[Gap, ...] = ()


class Transfer(NamedTuple):
    """A route of the broker `owner` whose two ends each have a protocol and a name. Its filters come from attaching.

    A route with the same id, if the owner has one, is replaced.
    """

    owner: str
    route: Route
    #: Whether a message's own topic completes the target's name, which is a prefix. Otherwise the rest is unknown.
    keeps_topic: bool = False
    #: The reasons why the route may carry less than it selects.
    gaps: tuple[Gap, ...] = ()
    #: Whether another transfer stands for this one, so that it gives no route.
    is_repeat: bool = False


class AttachmentRequest(NamedTuple):
    """Asks `broker` what a client of the destination `name` consumes, or else where its messages go.

    `key` is the node that the client's end names, and `address` is None if the client is part of the broker itself.
    `port` is the port on which the broker gets the connection. `at` is a location in the texts of `owner`.
    """

    broker: str
    protocol: Protocol
    name: str
    consumes: bool
    key: str
    address: Address | None
    port: int | None
    owner: str
    at: At
    #: Whether `name` ends with a sample, and stands for all names that start like it.
    is_prefix: bool = False
    user: str | None = None
    #: Whether `name` is the plain name of a queue or stream that a requirement observes. No client consumes it.
    is_required_queue: bool = False


class Attachment(NamedTuple):
    """A product's answer to an `AttachmentRequest`, written in `syntax`.

    A consumer gets the topics that `filters` select. A producer's messages get the topic `topic`.
    """

    destination: Destination
    syntax: Syntax
    filters: tuple[Filter, ...] = ()
    topic: str = ""
    #: Why messages may not pass: "access control at `hub` may block its messages". Each becomes a gap.
    caveats: tuple[str, ...] = ()
    #: The text that the broker puts in front of the client's topics. It is None if the broker does not keep them.
    prefix: str | None = None
    #: Whether the broker keeps the messages for a consumer that is disconnected.
    durability: Durability = UNSTATED
    #: The further topics that a consumer gets only under a choice, which has a cause for each filter.
    conditional: tuple[tuple[Choice, tuple[Filter, ...]], ...] = ()
    #: For a required queue, the binding that gives each of `filters`, if it is known.
    locations: tuple[Location, ...] = ()


class Unattached(NamedTuple):
    """Why a product cannot answer an `AttachmentRequest`. It becomes a gap at the client."""

    reason: str
    #: The queues that the broker declares, if a required queue is certainly not among them.
    declared_instead: tuple[str, ...] | None = None


class Linked(NamedTuple):
    """The result of linking the brokers of one family."""

    brokers: Sequence[Broker]
    #: New names for nodes. Nodes that get the same name are the same node.
    names: Mapping[NodeId, str] = {}
    #: Replaces the family's loop prevention.
    guard: Mapping[str, object] | None = None
    #: The declared queues that the family covers, with their hops unless it checks them itself.
    checked_queues: Mapping[ManifestQueue, QueueNetwork | None] = {}
    attachments: Mapping[AttachmentRequest, Attachment | Unattached] = {}
    #: The MQTT bridges whose routes the family has adjusted to its brokers.
    mqtt_bridges: Sequence[MqttBridge] = ()


@dataclass(frozen=True, slots=True)
class Peers:
    """The brokers of one topology, by id, with their names and resolved addresses."""

    brokers: Mapping[str, Broker]
    resolutions: Mapping[PeerKey, Resolution]
    names: Mapping[str, str]
    manifest: ManifestSettings
    syntax: Syntax
    renamed: Mapping[NodeId, str] = field(default_factory=dict)
    mqtt_bridges: tuple[MqttBridge, ...] = ()
    requests: tuple[AttachmentRequest, ...] = ()

    def resolution(self, broker: BrokerView, address: Address) -> Resolution:
        """Return what an address of a broker leads to."""
        return self.resolutions.get((broker.id, address.host, address.port), EXTERNAL)

    def target(self, broker: BrokerView, address: Address) -> Broker | None:
        """Return the broker that a route to `address` reaches without attachment, or None."""
        return self._present(self.resolution(broker, address), "found", "closed")

    def foreign(self, broker: BrokerView, address: Address) -> Broker | None:
        """Return the broker of another family at `address` that only a `Transfer` can reach, or None."""
        return self._present(self.resolution(broker, address), "foreign")

    def _present(self, resolution: Resolution, *kinds: str) -> Broker | None:
        if resolution.kind not in kinds:
            return None
        for id_ in resolution.targets:
            if id_ in self.brokers:
                return self.brokers[id_]
        return None

    def port_at(self, broker: BrokerView, address: Address) -> int | None:
        """Return the port on which the broker at `address` gets the connection, or None if it is unknown."""
        forwarded = self.resolution(broker, address).forwarded
        return dict(forwarded).get(address.port) if forwarded and address.port else address.port

    def name(self, id_: str, key: str = "") -> str:
        """Return the name of a broker's node in reports."""
        renamed = self.renamed.get(NodeId(id_, key)) if self.renamed else None
        if renamed:
            return self.manifest.cluster_names.get(renamed, renamed)
        name = self.manifest.cluster_names.get(self.names[id_], self.names[id_])
        return f"{name}/{key}" if key else name

    def name_of(self, broker: BrokerView) -> str:
        """Return a broker's name in reports."""
        name = self.names[broker.id]
        return self.manifest.cluster_names.get(name, name)

    def server_name(self, broker: BrokerView) -> str:
        """Return a broker's name as a member of its cluster, even if a design has given it the cluster's name."""
        return self.names[broker.id]

    def name_at(self, broker: BrokerView, address: Address, key: str = "") -> str | None:
        """Return the name of the node at `address`, or None if it is external."""
        target = self.target(broker, address)
        if target is not None:
            return self.name(target.id, key)
        resolution = self.resolution(broker, address)
        return resolution.targets[0] if resolution.kind == "declared" else None

    def prefix(self, broker: Broker) -> str:
        """Return the prefix that a broker adds to topics in the topology's syntax."""
        return self.manifest.prefixes.get(broker.id, broker.family.default_prefix(self.syntax))

    def all_subscribed(self, syntax: Syntax) -> list[tuple[str, str]]:
        """Return each filter that the manifest subscribes to anywhere: as it is written, and in another `syntax`."""
        lists = (*self.manifest.subscriptions.values(), *self.manifest.pattern_subscriptions.values())
        filters = dict.fromkeys(entry for entries in lists for entry in entries)
        return [(pattern, translated(pattern, own or self.syntax, syntax)) for pattern, own in filters]

    def subscribed(self, broker: BrokerView, key: str) -> list[str]:
        """Return the filters that the manifest subscribes to at a node, in the product's topic syntax."""
        own_syntax = self.brokers[broker.id].family.syntax
        name = self.name(broker.id, key)
        subscriptions = [*self.manifest.subscriptions.get(name, ())]
        for pattern, filters in self.manifest.pattern_subscriptions.items():
            if matching_names(pattern, (name,)):
                subscriptions += filters
        return [translated(pattern, syntax or self.syntax, own_syntax) for pattern, syntax in subscriptions]
