"""Defines `Topology` and the other records of a resolved topology, which all analyses read.

Brokers and links are referred to by their index in ``brokers`` and ``links``. Entries from included files follow in
reading order. Each record carries the `Place` where it was declared.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Literal, NamedTuple

from momlint.findings import Place, Span
from momlint.findings.verdict import ClientRole
from momlint.model.facts.choices import AddressChoice, Choice
from momlint.model.facts.clients import ClientHop
from momlint.model.facts.designed_stores import Clustering, EntryStore, clustering_of
from momlint.model.facts.forwarding import Forwarding, Uplinks, forwarding_of
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.links import UNWIRED, LinkSelector, Wiring
from momlint.model.facts.stores import Cluster, Location
from momlint.model.facts.syntaxes import SYNTAXES, KeySyntax, Syntax, TopicSyntax
from momlint.model.topology.forbidden import NO_BROKERS, ForbiddenBrokers
from momlint.model.topology.takeover import Takeovers
from momlint.model.topology.tolerated import Tolerate as Tolerate  # noqa: PLC0414 - a part of each `Topology`
from momlint.source.node_names import NO_NAMES, NodeNames

if TYPE_CHECKING:
    from momlint.model.facts.backlogs import Backlog
    from momlint.model.facts.distribution import LocatedDistribution
    from momlint.model.facts.streams import StreamFacts
    from momlint.model.topology.resolved_clients import ClientEnd
    from momlint.model.topology.topic_configs import TopicConfigs
    from momlint.model.topology.topic_numbers import TopicNumbers


#: Replaces the place of an entity, so that entities from different files can be compared.
NOWHERE = Place(0, ())
#: The index of a broker that its list does not name. Its place is that of the list or of the entry.
UNLISTED = -1


class LinkFilter(NamedTuple):
    """A link's filter entry: forward topics that match `filter`, remove the prefix `strip`, and prepend `add`.

    With `deny`, matching topics are blocked. With `to`, they are all forwarded as that topic. A `syntax` of None means
    the topology's syntax, and a `to_syntax` of None means `syntax`.
    """

    place: Place
    filter: str
    strip: str = ""
    add: str = ""
    deny: bool = False
    syntax: Syntax | None = None
    to: str | None = None
    to_syntax: Syntax | None = None


@dataclass(frozen=True, slots=True)
class Guard:
    """Loop prevention settings for a bridged topology. None means that a setting is not specified.

    `hops` is the default `max_hops` of links. `visited` is none, broker, or the broker attribute that loop detection
    records. With `once`, parallel links send only one copy to a broker.
    """

    split_horizon: Literal["none", "connection", "link"] | None = None
    hops: int | None = None
    visited: str | None = None
    once: bool | None = None

    def over(self, other: Guard) -> Guard:
        """Return these settings, with those of `other` where they are not specified."""
        return Guard(
            other.split_horizon if self.split_horizon is None else self.split_horizon,
            other.hops if self.hops is None else self.hops,
            other.visited if self.visited is None else self.visited,
            other.once if self.once is None else self.once,
        )


@dataclass(frozen=True, slots=True)
class Broker:
    """A broker. `availability` is a probability, or None if unspecified.

    Without `transit`, the broker serves only its own clients. An `external` broker belongs to a third party. In bridged
    topologies, `guard` overrides the loop prevention and `prefix` is added to publications and subscriptions.
    """

    id: str
    place: Place
    address: str | None = None
    site: str | None = None
    tags: tuple[str, ...] = ()
    processing_ms: float = 0.0
    availability: float | None = None
    transit: bool = True
    external: bool = False
    guard: Guard | None = None
    prefix: str = ""
    #: Where the configuration file of a manifest's broker declares it.
    config_place: Place | None = None
    #: The broker that this one belongs to, if it only models an internal step such as a divert.
    part_of: int | None = None
    #: The name of the broker process that runs this virtual host, account or internal step.
    host: str | None = None
    zone: str | None = None
    #: The sites of its members, if it is a declared cluster. It has a `site` only if they share one.
    member_sites: tuple[str, ...] = ()

    @property
    def sites(self) -> tuple[str, ...]:
        """Return the sites at which it runs."""
        return (self.site,) if self.site else self.member_sites

    def setting_place(self, location: tuple[str, Span]) -> Place:
        """Return the place of a setting in the broker's configuration, given its file and span."""
        return self.place._replace(setting=location)

    @property
    def declaration(self) -> Place:
        """Return where a finding about the broker points: its configuration, or else its key."""
        return (self.config_place or self.place).key


@dataclass(frozen=True, slots=True)
class Link:
    """A link from broker index `tail` to broker index `head`. It is two-way unless `one_way` is set.

    `id` defaults to ``a--b``, or ``a->b`` for a one-way link. `cost_back` and `latency_ms_back` apply from head to
    tail, and None means the same as the forward value.

    `connection` and the fields after it apply to bridged topologies; `sections.links.LinkEntry` documents them.
    `filters` holds the topic filters, or None to forward everything. A `max_hops` of None uses the guard's default.
    """

    id: str
    place: Place
    tail: int
    head: int
    one_way: bool = False
    cost: float = 1.0
    latency_ms: float = 0.0
    availability: float | None = None
    cost_back: float | None = None
    latency_ms_back: float | None = None
    connection: str | None = None
    filters: tuple[LinkFilter, ...] | None = None
    max_hops: int | None = None
    echo: bool = False
    unguarded: bool = False
    forgets: bool = False
    #: Whether the link keeps messages while it is down. None means that the file does not specify it.
    durable: bool | None = None
    demand_hops: int | None = None
    per_subscription: bool = False
    deduplicated: bool = False
    counter: str | None = None
    alternatives: tuple[tuple[int, tuple[int, ...]], ...] = ()
    #: The choice that the link is part of. Its `alternative` is never empty.
    choice: Choice | None = None
    address_choices: tuple[AddressChoice, ...] = ()
    selector: LinkSelector | None = None
    kind: str | None = None
    #: Whether the file states a latency for each direction, which may be 0.
    has_latency: bool = field(default=False, compare=False)
    returns: bool | None = None
    wiring: Wiring = UNWIRED
    #: The limits that ``backlog`` states, for both directions together or for each.
    backlogs: tuple[Backlog, ...] = ()
    #: The name of its connection in a design, if momlint has generated another `id` for this part of it.
    written_id: str | None = field(default=None, compare=False)
    #: Whether its `filters` allow only the topics of the required routes (see `resolution.streams`).
    is_narrowed: bool = False

    @property
    def shown_id(self) -> str:
        """Return the name for messages. Baselines and JSON keep the `id`."""
        return self.written_id or self.id

    def backlog_from(self, sender: str) -> Backlog | None:
        """Return the stated limits of the direction that leaves one of the link's own ends, given by its name."""
        return next((backlog for backlog in self.backlogs if backlog.sender in (None, sender)), None)

    @property
    def wire(self) -> str | None:
        """Return the name under which the link fails together with others, or None if it fails alone."""
        return self.wiring.wire or self.connection


@dataclass(frozen=True, slots=True)
class Group:
    """A shared-risk group: sorted indices of links and brokers that fail together and count as one failure."""

    name: str
    place: Place
    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()
    #: The sorted names of its members of clusters, whether the group lists them, their broker or their cluster.
    members: tuple[str, ...] = ()
    #: A ``site``, ``zone`` or ``cluster`` holds what has that label. It exists only if ``tolerate`` counts it.
    noun: Literal["group", "site", "zone", "cluster"] = "group"


@dataclass(frozen=True, slots=True)
class QueueSubscriber:
    """A queue or stream at `broker` that must receive a topic. Its `inlet` applies at the broker `node`.

    `standbys` are the queues of the same name at the failover targets of `broker`.
    """

    place: Place
    broker: int
    name: str
    node: int
    inlet: Inlet
    standbys: tuple[QueueSubscriber, ...] = ()
    #: Whether `node` belongs to a whole cluster, so that the queue outlives `broker`.
    is_floating: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class RequiredMessage:
    """The ``message`` of a requirement as a JSON value, and the location of that key's value."""

    value: object
    place: Place
    #: False if it could not be read. `value` is then None.
    is_usable: bool = True


@dataclass(frozen=True, slots=True)
class Topic:
    """An entry of ``topics``. `publishers`, `subscribers` and `never` are unique broker indices in file order.

    `incomplete` means that an unresolved publisher or subscriber was dropped, so their absence must not be reported.
    The ``_index`` fields give each broker's first position in the source list.
    """

    name: str
    place: Place
    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]
    max_latency_ms: float | None = None
    max_hops: int | None = None
    incomplete: bool = False
    subscriber_index: Sequence[int] = ()
    publisher_index: Sequence[int] = ()
    tags: tuple[str, ...] = ()
    #: The subscribers of other entries that get this one's messages, and so require its routes.
    wildcard_subscribers: tuple[int, ...] = ()
    #: In a routed topology, the written entry of which this is a match.
    written_entry: Place | None = None
    #: The remaining fields apply to bridged topologies. `is_filter` means that `filter` has wildcards.
    is_filter: bool = False
    arrives_as: str | None = None
    never: ForbiddenBrokers = NO_BROKERS
    #: The virtual hosts and accounts that are in `never` only through their broker, each with all nodes of that broker.
    never_hosted: tuple[tuple[int, tuple[int, ...]], ...] = ()
    durable: bool = False
    allows_duplicates: bool = False
    queues: tuple[QueueSubscriber, ...] = ()
    #: The brokers and queues of these clients are also in `publishers`, `subscribers` and `queues`, but not in `never`.
    clients: tuple[ClientEnd, ...] = ()
    message: RequiredMessage | None = None
    #: The topic or filter, if `name` is only a label.
    stated_filter: str | None = None
    #: The required queues that `queues` omits, because their inlets are unknown.
    undeclared_queues: tuple[QueueSubscriber, ...] = ()
    #: The tighter budget of normal operation. `max_latency_ms` applies in every scenario.
    normal_latency_ms: float | None = None
    #: The entry's own ``tolerate``, if it has one (see `momlint.model.topology.service_levels`).
    tolerate: Tolerate | None = None
    replicas: int | None = None
    min_insync_replicas: int | None = None
    partitions: int | None = None
    #: The name of the cluster of its JetStream stream.
    placement: str | None = None
    #: These two are as written (see `momlint.model.facts.amounts`).
    max_outage: str | None = None
    rate: str | None = None
    #: Kafka's settings that the entry itself states, as Kafka would print them. See `Topology.topic_configs`.
    config: Mapping[str, str] = field(default_factory=dict, hash=False)
    owner: str | None = field(default=None, compare=False)
    description: str | None = field(default=None, compare=False)

    @property
    def has_latency_budget(self) -> bool:
        """Return whether a latency budget applies in some scenario."""
        return self.max_latency_ms is not None or self.normal_latency_ms is not None

    def latency_budget(self, *, has_failure: bool) -> float | None:
        """Return the milliseconds that a route may take in a scenario, or None if there is no limit."""
        return self.max_latency_ms if has_failure or self.normal_latency_ms is None else self.normal_latency_ms

    @property
    def filter(self) -> str:
        """Return the topic or filter that the entry is about."""
        return self.stated_filter or self.name

    @property
    def is_plain(self) -> bool:
        """Return whether the entry only lists the publishing and subscribing brokers of one topic."""
        has_more = self.is_filter or self.arrives_as or self.never or self.queues or self.durable or self.clients
        return not (has_more or self.has_latency_budget) and self.max_hops is None and self.stated_filter is None

    @property
    def routes(self) -> int:
        """Count the publisher-to-subscriber routes. A route within one broker counts only if it is the only route."""
        publishers, subscribers = self.named_publishers, self.named_subscribers
        receivers = len(subscribers) + len(self.named_queues) + len(self.clients_in("subscribers"))
        pairs = (len(publishers) + len(self.clients_in("publishers"))) * receivers
        return pairs if pairs <= 1 else pairs - len(set(subscribers).intersection(publishers))

    @property
    def forbidden_routes(self) -> int:
        """Count the pairs of a publisher and a client or another broker that ``never`` names."""
        if not self.forbids:
            return 0
        hosted = {node for node, nodes in self.never_hosted if nodes and node in self.never}
        publishers = [*self.named_publishers, *(end.broker for end in self.clients_in("publishers"))]
        readers = {end.name for end in self.clients_in("never")}
        own_routes = sum(broker in self.never and broker not in hosted for broker in publishers)
        return len(publishers) * (len(self.never) - len(hosted) + len(readers)) - own_routes

    @property
    def forbids(self) -> bool:
        """Return whether ``never`` names a broker or a client."""
        return bool(self.never or self.clients_in("never"))

    def clients_in(self, role: ClientRole) -> list[ClientEnd]:
        """Return the clients in one list."""
        return [end for end in self.clients if end.role == role]

    @property
    def delivering_clients(self) -> list[ClientEnd]:
        """Return the clients at the ends of required routes. A publisher needs no working hop for ``never``."""
        has_routes = self.publishers and (self.subscribers or self.queues)
        return [end for end in self.clients if has_routes and end.role != "never"]

    @property
    def named_publishers(self) -> Sequence[int]:
        """Return the publishing brokers, without those that only stand for a client."""
        return self._named(self.publishers, self.publisher_index, "publishers")

    @property
    def named_subscribers(self) -> Sequence[int]:
        """Return the subscribing brokers, without those that only stand for a client."""
        return self._named(self.subscribers, self.subscriber_index, "subscribers")

    @property
    def named_queues(self) -> Sequence[QueueSubscriber]:
        """Return the subscribing queues, without those that only stand for a client."""
        places = {end.place for end in self.clients}
        return [queue for queue in self.queues if queue.place not in places]

    def _named(self, brokers: Sequence[int], positions: Sequence[int], role: ClientRole) -> Sequence[int]:
        of_clients = {end.place.path[-1] for end in self.clients_in(role)}
        if not of_clients:
            return brokers
        return [broker for broker, position in zip(brokers, positions, strict=True) if position not in of_clients]

    def subscriber_places(self) -> Iterator[tuple[int, Place]]:
        """Yield each broker in ``subscribers`` with its location."""
        for broker, index in zip(self.subscribers, self.subscriber_index, strict=True):
            yield broker, _below(self.place, "subscribers", index)

    def with_wildcard_subscribers(self) -> Topic:
        """Return the entry with all brokers that get its messages among the `subscribers`."""
        indices = (*self.subscriber_index, *[UNLISTED] * len(self.wildcard_subscribers))
        subscribers = (*self.subscribers, *self.wildcard_subscribers)
        return replace(self, subscribers=subscribers, subscriber_index=indices, wildcard_subscribers=())

    def exempt_publishers(self, forbidden: int) -> tuple[int, ...]:
        """Return the brokers whose own messages may reach a broker in ``never``."""
        return next((nodes for hosted, nodes in self.never_hosted if hosted == forbidden), (forbidden,))

    def never_place(self, broker: int) -> Place:
        """Return the location of `broker` in ``never`` or ``never_others``. Raises `KeyError` if it is in neither."""
        return _below(self.place, *self.never.path_of(broker))

    @property
    def arrives_as_place(self) -> Place:
        """Return the location of ``arrives_as``."""
        return _below(self.place, "arrives_as")

    def config_place(self, key: str) -> Place:
        """Return the location of one setting in ``config``."""
        return _below(self.place, "config", key)

    @property
    def durable_place(self) -> Place:
        """Return the location of ``durable``."""
        return _below(self.place, "durable")

    def subscriber_place(self, broker: int) -> Place:
        """Return the location of `broker` in ``subscribers``. Raises `ValueError` if it is not listed."""
        return _below(self.place, "subscribers", self.subscriber_index[self.subscribers.index(broker)])

    def publisher_place(self, broker: int) -> Place:
        """Return the location of `broker` in ``publishers``. Raises `ValueError` if it is not listed."""
        return _below(self.place, "publishers", self.publisher_index[self.publishers.index(broker)])

    @property
    def hops_place(self) -> Place:
        """Return the location of ``max_hops``."""
        return _below(self.place, "max_hops")

    @property
    def latency_place(self) -> Place:
        """Return the location of ``max_latency_ms``."""
        return _below(self.place, "max_latency_ms")

    def latency_budget_place(self, *, has_failure: bool) -> Place:
        """Return the key of `latency_budget` in ``max_latency_ms``. A single number has no such key."""
        return self.latency_place.below("failure" if has_failure or self.normal_latency_ms is None else "normal")


@dataclass(frozen=True, slots=True)
class Colour:
    """A failure scenario, with the sorted indices of its failed links and brokers.

    `incomplete` means that the colour also lists an undeclared name, so its failures are not fully known.
    """

    name: str
    place: Place
    failed_links: tuple[int, ...] = ()
    failed_brokers: tuple[int, ...] = ()
    incomplete: bool = False
    #: The names of the failed members of clusters, whether the colour lists them, their broker or their cluster.
    failed_members: tuple[str, ...] = ()
    #: Whether the routes under check must survive it. A planned colour binds only the entries that tolerate it.
    is_binding: bool = True

    @property
    def is_checked(self) -> bool:
        """Return whether the routes are checked in the colour."""
        return self.is_binding and not self.incomplete

    @property
    def has_failures(self) -> bool:
        """Return whether anything fails in the colour."""
        return bool(self.failed_links or self.failed_brokers or self.failed_members)


@dataclass(frozen=True, slots=True)
class Spec:
    """An unparsed CTL or LTL specification."""

    name: str | None
    place: Place
    logic: Literal["ctl", "ltl"]
    text: str

    def formula_place(self, within: tuple[int, int] | None = None) -> Place:
        """Return the location of the formula, or of its character range `within` (end exclusive)."""
        return Place(self.place.document, (*self.place.path, self.logic), "value", within)


@dataclass(frozen=True, slots=True)
class Interest:
    """A subscription or publication at a broker.

    If `syntax` is set, the broker's prefix is not added. With `local`, local publishers satisfy the subscription if no
    publications are declared. It `is_implied` if broker configuration suggests it, and no topology file states it.
    """

    place: Place
    broker: int
    filter: str
    syntax: Syntax | None = None
    local: bool = False
    is_implied: bool = False


class Sharing(NamedTuple):
    """An entry that shares publishers. It is a match of the entry at `written`, whose filter is `subscribed`.

    `source` is set if resolution has added it for an overlap. It is the key of the entry that lists its publishers.
    """

    written: Place
    subscribed: str
    source: str | None = None


@dataclass(frozen=True, slots=True)
class PlanRecord:
    """The content of ``failures.planned``, and the location of the recovery `tables` that it describes."""

    network: str
    scenarios: frozenset[str]
    tables: Place


class HiddenDestination(NamedTuple):
    """A destination that a row gets once `depth` narrower rows are withdrawn, with its `position` in the source."""

    broker: int
    depth: int
    position: int


@dataclass(frozen=True, slots=True)
class TableRow:
    """An entry of ``routing.tables``: broker `location` sends messages for `destinations` to `via`.

    `destination_index` gives each destination's position in the source list. Unknown brokers are dropped, so it may
    have gaps.
    """

    place: Place
    location: int
    via: int
    destinations: tuple[int, ...]
    destination_index: tuple[int, ...]
    #: The positions in the source list that hold a pattern.
    pattern_index: frozenset[int] = frozenset()
    #: Whether the source entry also stands for other rows, because its table or its next hop is a pattern.
    is_shared: bool = False
    #: The positions in the source list that hold the default destination, ``*``.
    default_index: frozenset[int] = frozenset()
    hidden: tuple[HiddenDestination, ...] = ()

    def spells_out(self, broker: int) -> bool:
        """Return whether a destination is written for this row alone, so that an edit of it changes no other route."""
        is_own = not self.is_shared and broker in self.destinations
        return is_own and self.destination_index[self.destinations.index(broker)] not in self.pattern_index

    def destination_place(self, broker: int) -> Place:
        """Return the location of a destination in the entry, or of the entry if it serves the broker indirectly."""
        if broker not in self.destinations:
            return self.place
        position = self.destination_index[self.destinations.index(broker)]
        return Place(self.place.document, (*self.place.path, position))

    @property
    def table_place(self) -> Place:
        """Return the location of the key of the routing table that contains this entry."""
        return Place(self.place.document, self.place.path[:-1], "key")


@dataclass(frozen=True, slots=True)
class RecoveryRow:
    """A recovery route: in each of `colours`, broker `location` sends messages for `destination` to `via`.

    With `inverted` (``except`` in YAML), it applies in all other colours instead. `is_shared` marks a pattern's row.
    """

    place: Place
    location: int
    destination: int
    via: int
    colours: tuple[int, ...]
    inverted: bool = False
    is_shared: bool = False

    @property
    def table_place(self) -> Place:
        """Return the location of the table that contains this route: its broker key, or the start of its file."""
        return Place(self.place.document, self.place.path[:-1], "key")


@dataclass(slots=True)
class Topology:
    """A topology with its names resolved. Unresolved entries are dropped and reported as problems."""

    name: str
    brokers: Sequence[Broker]
    links: Sequence[Link]
    topics: Sequence[Topic]
    protocol: Literal["shortest-path", "tables", "relay"]
    table_rows: Sequence[TableRow] = ()
    colours: Sequence[Colour] = ()
    colours_declared: bool = False
    recovery_rows: Sequence[RecoveryRow] | None = None
    recovery_file: str | None = None
    #: The failures that the file or any entry of `topics` tolerates.
    tolerate: Tolerate | None = None
    #: The file's own ``tolerate``. It is set only if an entry of `topics` has one too.
    file_tolerate: Tolerate | None = None
    #: Maps a broker index to its unique failover targets. The first live target takes over its clients.
    takeover: Takeovers = field(default_factory=dict)
    specs: Sequence[Spec] = ()
    groups: Sequence[Group] = ()
    #: How routes react to a failure, if specified (see `heals`).
    after_failure: Literal["heal", "keep"] | None = None
    #: Whether a static route is withdrawn while its link or next hop is down.
    withdraws_rows: bool = False
    #: Maps a broker index to the location of its entry in ``failures.takeover``.
    takeover_places: Mapping[int, Place] = field(default_factory=dict)
    #: Maps each section name, such as ``routing.tables``, to its key in the first document that has it.
    section_places: Mapping[str, Place] = field(default_factory=dict)
    #: Sections with dropped entries. Checks must not report results that those entries could change.
    incomplete: frozenset[str] = frozenset()
    #: Settings of bridged topologies. None means that no file declares the setting.
    syntax: Syntax = "mqtt"
    guard: Guard | None = None
    subscriptions: Sequence[Interest] | None = None
    publications: Sequence[Interest] | None = None
    #: Whether `topics` lists only requirements, so that clients may also publish and subscribe to other topics.
    partial_topics: bool = False
    #: The entries of `topics` that share publishers, by key.
    sharing: Mapping[str, Sharing] = field(default_factory=dict, compare=False)
    #: The keys of the entries whose publishers serve only the subscriptions that are wider than their filter.
    unwanted_publishers: frozenset[str] = frozenset()
    #: The clusters and stores that broker configuration or the topology file declares.
    clusters: Sequence[Cluster] = ()
    #: The stores that the routes of each entry need at a declared cluster, by the entry's key.
    entry_stores: Mapping[str, Sequence[EntryStore]] = field(default_factory=dict, compare=False)
    #: What the entries state about the topics of declared Kafka clusters. `entry_stores` has it for published names.
    topic_numbers: TopicNumbers | None = field(default=None, compare=False)
    #: The entries that require nothing, and only have an ``owner``, a ``description`` or a ``config``. `topics` lacks
    #: them, so that they change no proof. `entries` has both kinds.
    definitions: Sequence[Topic] = field(default=(), compare=False)
    #: The ``config`` of each Kafka topic, if any entry has that key.
    topic_configs: TopicConfigs | None = field(default=None, compare=False)
    #: Where it has the values that decide which records a topic keeps. It is empty if broker files decide that.
    config_locations: Mapping[Place, Location] = field(default_factory=dict, compare=False)
    #: Whether those values count only at the external brokers, because broker files decide for the others.
    configures_only_external: bool = field(default=False, compare=False)
    #: The external clusters that count as one broker beside a design's files, and whose loss the design accepts.
    unprotected_external: tuple[str, ...] = ()
    #: The connections of the applications that use the brokers.
    client_hops: Sequence[ClientHop] = ()
    #: The nouns and deployed names that broker configuration states.
    names: NodeNames = field(default=NO_NAMES, compare=False, repr=False)
    planned: PlanRecord | None = None
    #: Whether a selector or a ``for_each`` has made several entries from one.
    is_expanded: bool = False
    #: Whether ``routing.metric`` is ``latency``. The `cost` of each link is then its latency.
    routes_by_latency: bool = False
    product: str | None = None
    #: The ``version`` of each designed broker that states one. None stands for a broker of another product.
    releases: Mapping[int, tuple[int, ...] | None] = field(default_factory=dict)
    uplinks: Uplinks = "best"
    #: What a proof assumes about the return of the links that a checked failure can move.
    assumed_returns: frozenset[str] = frozenset()
    #: What the count of copies assumes about the versions of the brokers.
    assumed_versions: frozenset[str] = frozenset()
    #: The links with a pick for each server, if `links` treats some servers as interchangeable.
    links_without_pools: Sequence[Link] | None = None
    #: The links, the takeovers and the number of written documents that `resolution.failover` got, and its result.
    before_failover: tuple[Sequence[Link], Takeovers, int, Sequence[Link]] | None = field(
        default=None, compare=False, repr=False
    )
    #: How each router with a configuration distributes messages among subscribers, by broker name.
    distributions: Mapping[str, LocatedDistribution] = field(default_factory=dict, compare=False)

    @property
    def entries(self) -> list[Topic]:
        """Return the `topics` and the `definitions`."""
        return [*self.topics, *self.definitions]

    @property
    def forwarding(self) -> Forwarding:
        """Return how the `product` forwards messages."""
        return forwarding_of(self.product)

    @property
    def clustering(self) -> Clustering:
        """Return the rules of the `product`'s clusters."""
        return clustering_of(self.product)

    @property
    def key_syntax(self) -> KeySyntax:
        """Return the syntax of the keys of `topics`."""
        forwarding = self.forwarding
        is_extended = forwarding.has_key_expressions and forwarding.syntax == self.syntax and self.protocol != "relay"
        return "zenoh" if is_extended else self.syntax

    @property
    def syntax_facts(self) -> TopicSyntax:
        """Return the facts about `syntax`."""
        return SYNTAXES[self.syntax]

    @property
    def place(self) -> Place:
        """Return the location of the topology's ``momlint:`` key."""
        return Place(0, ("momlint",), "key")

    @property
    def unprotected(self) -> frozenset[int]:
        """Return the brokers that a tolerated failure may cut off."""
        return frozenset() if self.tolerate is None else self.tolerate.unprotected

    @property
    def unprotected_clusters(self) -> tuple[str, ...]:
        """Return the names of the clusters whose loss the topology file accepts, also in a scenario."""
        return (*(cluster.name for cluster in self.clusters if cluster.is_unprotected), *self.unprotected_external)

    @property
    def streams(self) -> dict[str, StreamFacts]:
        """Return the facts of the deployed JetStream streams, by their nodes."""
        return {store.node: store.stream for cluster in self.clusters for store in cluster.stores if store.stream}

    def with_hosted(self, brokers: Iterable[int]) -> list[int]:
        """Return some brokers and everything that fails with them, in order."""
        failed = set(brokers)
        if not failed:
            return []
        names = {self.brokers[number].id for number in failed}
        return [
            number
            for number, broker in enumerate(self.brokers)
            if number in failed or broker.host in names or broker.part_of in failed
        ]

    @property
    def may_lose_brokers(self) -> bool:
        """Return whether a scenario or a tolerated failure may stop a broker or a member."""
        if self.tolerate is not None and (self.tolerate.brokers or self.tolerate.groups or self.tolerate.domain_counts):
            return True
        return any(colour.failed_brokers or colour.failed_members for colour in self.colours)

    @property
    def has_choices(self) -> bool:
        """Return whether a link has a `choice`."""
        return any(link.choice for link in self.links)

    @property
    def has_address_choices(self) -> bool:
        """Return whether the system picks the broker at an end of a link."""
        return any(link.address_choices for link in self.links)

    @property
    def heals(self) -> bool:
        """Return whether routes are recomputed after a failure when there are no recovery tables."""
        if self.after_failure is not None:
            return self.after_failure == "heal"
        return self.protocol == "shortest-path"

    @property
    def needs_all_colours(self) -> bool:
        """Return whether each tolerated failure needs a colour. Routes that heal without recovery tables need none."""
        has_recovery = self.recovery_rows is not None or self.recovery_file is not None
        has_failures = any(colour.has_failures or colour.incomplete for colour in self.colours)
        return self.colours_declared and (has_recovery or (has_failures and not self.heals))


def _below(place: Place, *route: str | int) -> Place:
    return Place(place.document, (*place.path, *route))
