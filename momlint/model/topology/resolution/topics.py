"""Resolves the publishers, subscribers and latency budgets of topics.

It also resolves ``routing.metric``, and the topics that a simulation refers to.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.syntaxes import has_wildcards
from momlint.model.topology.filter_mistakes import regex_mistake, wildcard_mistake
from momlint.model.topology.forbidden import NO_BROKERS, ForbiddenBrokers
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.requirements.clients import is_queue
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.clients import ClientResolver
from momlint.model.topology.resolution.context import MAX_RELATED, ResolutionContext
from momlint.model.topology.resolved import Link, QueueSubscriber, Topic, Topology
from momlint.model.topology.sections.selector_text import PartOfCluster
from momlint.model.topology.short_forms.cells import unless_blank
from momlint.model.topology.takeover import targets_of

if TYPE_CHECKING:
    from momlint.model.topology.model import TopicEntry
    from momlint.model.topology.resolved_clients import ClientEnd


_ListKey: TypeAlias = tuple[tuple[str | None, ...], tuple[int, ...]]


class TopicResolver:
    """Resolves topics and records the references to undeclared topics."""

    def __init__(
        self,
        context: ResolutionContext,
        brokers: BrokerResolver,
        inlets: Mapping[tuple[str, str], Inlet],
        membership: ClusterMembership,
        clients: ClientResolver,
    ) -> None:
        self._context = context
        self._brokers = brokers
        self._inlets = inlets
        self.clients = clients
        self._membership = membership
        #: Why the delivery to a queue cannot be checked, by the location of the subscriber.
        self._doubts: dict[Place, str] = {}
        #: The lists without a mistake, by their items and the source indices of these. Equal lists share a result.
        self._lists: dict[_ListKey, _Listed] = {}
        self._forbidden_lists: dict[Hashable, _Forbidding] = {}
        #: The entries that `resolve` leaves out, because they require nothing.
        self.definitions: list[Topic] = []
        self.names: dict[str, None] = {}
        self.unknown: dict[str, list[Place]] = {}

    def resolve(self) -> list[Topic]:
        """Return the topics of all documents, with their brokers resolved."""
        topics: list[Topic] = []
        first_places: dict[str, Place] = {}
        for number, model in self._context.models:
            partial_topics = self._context.documents[number].partial_topics
            for name, entry in (model.topics or {}).items():
                place = Place(number, ("topics", name))
                first = first_places.setdefault(name, place)
                if first is not place:
                    self._context.report_duplicate(
                        f"topic `{name}`", place._replace(part="key"), first._replace(part="key")
                    )
                    continue
                partial = name in partial_topics
                if entry is None:
                    topics.append(Topic(name, place, (), (), incomplete=partial))
                    continue
                topic = self._topic(name, place, entry, partial=partial)
                if entry.only_defines and not partial:
                    self.definitions.append(topic)
                else:
                    topics.append(topic)
        return topics

    def _topic(self, name: str, place: Place, entry: TopicEntry, *, partial: bool) -> Topic:
        """Resolve the brokers, clients and queues of one entry of `topics`.

        The topic is incomplete if `partial` is set, or if a part of the entry cannot be resolved.
        """
        clients, has_all_clients = self.clients.of(entry, place)
        publishers = self._list(entry.publishers, place, "publishers")
        publishers = publishers.with_clients([end for end in clients if end.role == "publishers"])
        subscribers = self._list(entry.subscribers, place, "subscribers")
        subscribers = subscribers.with_clients([end for end in clients if end.role == "subscribers" and not end.queue])
        always = self._forbidding(entry.never, place, "never")
        others = self._forbidding(entry.never_others, place, "never_others")
        queues, has_all_queues = self._queues(entry, place, clients)
        never = ForbiddenBrokers(always.positions, divided=always.divided) if always.positions else NO_BROKERS
        if others.positions:
            own = [*subscribers.brokers, *(node for queue in queues for node in (queue.broker, queue.node))]
            own_nodes = frozenset(node for broker in own for node in self._brokers.nodes_of(broker))
            never = ForbiddenBrokers(
                always.positions, others.positions, own_nodes, {**others.divided, **always.divided}
            )
        has_all_brokers = publishers.is_whole and subscribers.is_whole and always.is_whole and others.is_whole
        if not (has_all_brokers and has_all_queues and has_all_clients):
            partial = True
            self._context.incomplete.add("topics")
        max_latency_ms, normal_latency_ms = resolve_budgets(self._context, entry, place)
        return Topic(
            name,
            place,
            publishers=publishers.brokers,
            subscribers=subscribers.brokers,
            max_latency_ms=max_latency_ms,
            normal_latency_ms=normal_latency_ms,
            max_hops=entry.max_hops,
            incomplete=partial,
            subscriber_index=subscribers.positions,
            publisher_index=publishers.positions,
            tags=tuple(entry.tags or ()),
            arrives_as=entry.arrives_as,
            never=never,
            never_hosted=always.hosted + others.hosted,
            durable=bool(entry.durable),
            max_outage=entry.max_outage,
            rate=entry.rate,
            allows_duplicates=entry.duplicates == "allow",
            queues=tuple(queue for queue in queues if not queue.inlet.unknown),
            clients=clients,
            message=self._context.documents[place.document].messages.get(name),
            stated_filter=entry.topic,
            replicas=entry.replicas,
            min_insync_replicas=entry.min_insync_replicas,
            partitions=entry.partitions,
            placement=entry.placement,
            undeclared_queues=tuple(queue for queue in queues if queue.inlet.unknown),
            config=_normalised(entry.config) if entry.config else {},
            owner=unless_blank(entry.owner) or None,
            description=unless_blank(entry.description) or None,
        )

    def _list(self, items: Sequence[object] | None, place: Place, key: str) -> _Listed:
        """Resolve the names and patterns of a broker list. Queues and clients are skipped."""
        if not items:
            return _EMPTY_LIST
        index, path = self._brokers.index, (*place.path, key)
        declared = dict.fromkeys([index[item] for item in items if isinstance(item, str) and item in index])
        if len(declared) == len(items) and path not in self._context.documents[place.document].kept:
            return _Listed(tuple(declared), range(len(items)), is_whole=True)
        list_key = self._list_key(items, place, key)
        if list_key in self._lists:
            return self._lists[list_key]
        positions: dict[int, int] = {}
        is_whole = True
        for position, item in enumerate(items):
            if isinstance(item, str):
                original = self._context.source_index(place.document, path, position)
                matching = self._brokers.look_up_pattern(item, place.document, (*path, original))
                is_whole = is_whole and bool(matching)
                for broker in matching:
                    positions.setdefault(broker, original)
        listed = _Listed(tuple(positions), tuple(positions.values()), is_whole)
        if is_whole:
            self._lists[list_key] = listed
        return listed

    def _list_key(self, items: Sequence[object], place: Place, key: str) -> _ListKey:
        indices = self._context.documents[place.document].kept.get((*place.path, key), ())
        return tuple(item if isinstance(item, str) else None for item in items), tuple(indices)

    def _forbidding(self, items: Sequence[object] | None, place: Place, key: str) -> _Forbidding:
        """Resolve a list of forbidden brokers, with their virtual hosts and accounts."""
        if not items:
            return _NOTHING_FORBIDDEN
        # The matches of a `for_each` share one list, which may be too long to compare for each of them.
        if id(items) in self._forbidden_lists:
            return self._forbidden_lists[id(items)]
        parts = [item for item in items if isinstance(item, PartOfCluster)]
        list_key = self._list_key(items, place, key), tuple((part, part.members) for part in parts)
        if list_key in self._forbidden_lists:
            self._forbidden_lists[id(items)] = self._forbidden_lists[list_key]
            return self._forbidden_lists[list_key]
        never = self._list(items, place, key)
        declared = self._brokers.declared
        positions = dict(zip(never.brokers, never.positions, strict=True))
        hosted = {}
        for broker in never.brokers:
            nodes = self._brokers.nodes_of(broker)
            for node in nodes:
                if node not in positions and declared[node].part_of is None:
                    positions[node], hosted[node] = positions[broker], nodes
        divided = {}
        for part in parts:
            for broker in self._brokers.look_up_pattern(part, place.document, (*place.path, key)):
                divided[broker], hosted[broker] = part.members, ()
        forbidding = _Forbidding(positions, tuple(hosted.items()), never.is_whole, divided)
        if never.is_whole:
            self._forbidden_lists[list_key] = forbidding
        return forbidding

    def _queues(
        self, entry: TopicEntry, topic: Place, clients: Sequence[ClientEnd]
    ) -> tuple[tuple[QueueSubscriber, ...], bool]:
        """Return the queues among the subscribers, and whether all of them were found and have known inlets."""
        queues: dict[tuple[int, str], QueueSubscriber] = {}
        is_whole = True
        for position, item in enumerate(entry.subscribers or ()):
            if not is_queue(item):
                continue
            path = (*topic.path, "subscribers")
            place = Place(topic.document, (*path, self._context.source_index(topic.document, path, position)))
            matching = self._brokers.look_up_pattern(item.broker, place.document, (*place.path, "broker"), "value")
            is_whole = is_whole and bool(matching)
            for broker in matching:
                if (broker, item.queue) not in queues:
                    queues[broker, item.queue] = self._queue(place, broker, item.queue)
        for end in clients:
            if end.queue and (end.broker, end.queue) not in queues:
                queues[end.broker, end.queue] = self._queue(end.place, end.broker, end.queue)
        return tuple(queues.values()), is_whole and not any(queue.inlet.unknown for queue in queues.values())

    def _queue(self, place: Place, broker: int, queue: str) -> QueueSubscriber:
        name = self._brokers.declared[broker].id
        inlet = self._inlets.get((name, queue)) or Inlet(unknown=phrase("broker-without-config", name=name))
        reasons = (inlet.unknown,) if inlet.unknown else inlet.caveats
        for why in reasons:
            self._doubts.setdefault(place, phrase("required-queue-not-checked", queue=queue, why=why))
        node = self._brokers.index.get(inlet.broker, broker)
        return QueueSubscriber(place, broker, queue, node, inlet, is_floating=node in self._membership.floating)

    def complete_bridged(self, topology: Topology) -> None:
        """Mark the keys that are filters, and report the requirements that cannot be checked."""
        topology.topics = [
            self._completed(topic, topology) for topic in topology.topics if self._is_valid(topic, topology)
        ]
        topology.definitions = [
            self._completed(topic, topology) for topic in topology.definitions if self._is_valid(topic, topology)
        ]
        if topology.streams:
            self._read_streams(topology)
        for place, message in self._doubts.items():
            self._context.drafts.append(Draft("MOM816", place, message, "name only the broker as the subscriber"))
        for topic in topology.topics:
            if not topic.incomplete and (idle := _idle_key(topic, is_partial=topology.partial_topics)):
                key, needed = idle
                place = Place(topic.place.document, (*topic.place.path, key), "key")
                message = phrase("requirement-needs-key", key=key, needed=needed)
                self._context.drafts.append(Draft("MOM102", place, message, f"add `{needed}`, or remove `{key}`"))
            elif topology.partial_topics and not (topic.incomplete or topic.publishers):
                message = phrase("requirement-needs-key", key=topic.name, needed="publishers")
                self._context.drafts.append(Draft("MOM102", topic.place.key, message, "add `publishers`"))

    def _read_streams(self, topology: Topology) -> None:
        """Let the subscribers of a design read its deployed JetStream streams."""
        from momlint.model.topology.resolution.streams import StreamReaders, standby_only

        readers = StreamReaders(topology, self._membership)
        topology.topics, topology.links = [*map(readers.reading, topology.topics)], readers.links()
        doubted = set()
        for topic, queue in standby_only(topology):
            why = phrase("source-needs-failover")
            self._doubts.setdefault(queue.place, phrase("required-queue-not-checked", queue=queue.name, why=why))
            doubted.add(topic.name)
        if doubted:
            topology.topics = [
                replace(topic, incomplete=topic.incomplete or topic.name in doubted) for topic in topology.topics
            ]

    def _completed(self, topic: Topic, topology: Topology) -> Topic:
        is_filter = has_wildcards(topic.filter, topology.syntax)
        if not is_filter and not topic.queues:
            return topic
        queues = []
        for queue in topic.queues:
            standbys = (
                self._queue(queue.place, broker, queue.name)
                for broker in targets_of(topology.takeover, queue.broker, "subscribers")
            )
            known = tuple(standby for standby in standbys if not standby.inlet.unknown)
            queues.append(replace(queue, standbys=known))
        return replace(topic, is_filter=is_filter, queues=tuple(queues))

    def _is_valid(self, topic: Topic, topology: Topology) -> bool:
        """Return whether a topic's filter and `arrives_as` are valid. Report each bad regex or wildcard."""
        filters = ((topic.filter, topic.place.key), (topic.arrives_as or "", topic.arrives_as_place))
        mistakes = []
        for text, place in filters:
            if mistake := regex_mistake(text, topology.syntax) or wildcard_mistake(text, topology.syntax):
                mistakes.append(mistake.at(place))
        self._context.drafts += mistakes
        return not mistakes

    def check_simulation(self, topics: Sequence[Topic], *, is_bridged: bool) -> None:
        """Record the undeclared topics in `simulation.traffic`, and report a second `simulation` section."""
        self.names = dict.fromkeys(topic.name for topic in topics)
        # Skip the check if a topic may be in unread input, or if the topology has no routes to simulate.
        unsure = "topics" in self._context.lost or any(
            "topics" in checked.incomplete for checked in self._context.documents
        )
        unsure = unsure or not self._brokers.declared or is_bridged or self._context.is_routing_unread()
        first: Place | None = None
        for number, model in self._context.models:
            if model.simulation is None:
                continue
            place = Place(number, ("simulation",), "key")
            if first is not None:
                self._context.report_duplicate("`simulation`", place, first)
                continue
            first = place
            path = ("simulation", "traffic")
            for position, entry in enumerate(model.simulation.traffic or ()):
                if not unsure and entry.topic not in self.names:
                    at = (*path, self._context.source_index(number, path, position), "topic")
                    self.unknown.setdefault(entry.topic, []).append(Place(number, at, "value"))


class _Listed(NamedTuple):
    """The brokers of a list with their source positions, and whether every name in it is known."""

    brokers: tuple[int, ...]
    positions: Sequence[int]
    is_whole: bool

    def with_clients(self, ends: Sequence[ClientEnd]) -> _Listed:
        """Add the brokers of some clients."""
        if not ends:
            return self
        positions = dict(zip(self.brokers, self.positions, strict=True))
        for end in ends:
            positions.setdefault(end.broker, int(end.place.path[-1]))
        return _Listed(tuple(positions), tuple(positions.values()), self.is_whole)


class _Forbidding(NamedTuple):
    """A list of forbidden brokers with their source positions, and its part of `Topic.never_hosted`."""

    positions: Mapping[int, int]
    hosted: tuple[tuple[int, tuple[int, ...]], ...]
    is_whole: bool
    divided: Mapping[int, tuple[str, ...]]


_EMPTY_LIST = _Listed((), (), is_whole=True)
_NOTHING_FORBIDDEN = _Forbidding({}, (), is_whole=True, divided={})


def _normalised(config: Mapping[str, str]) -> dict[str, str]:
    from momlint.model.facts.kafka_topics import normalised

    return {key: normalised(key, text) for key, text in config.items()}


def _idle_key(topic: Topic, *, is_partial: bool) -> tuple[str, str] | None:
    """Return a key of a topic that has no effect, and the key that it needs.

    `is_partial` means that the file has a ``deployment``, so that ``topics`` lists only requirements.
    """
    has_subscribers = bool(topic.subscribers or topic.queues)
    on_delivery = {"arrives_as": topic.arrives_as, "max_hops": topic.max_hops is not None, "durable": topic.durable}
    on_publishers = {
        "never_others": topic.never.others,
        "never": topic.forbids,
        **on_delivery,
        "subscribers": topic.queues or (is_partial and has_subscribers),
    }
    if topic.allows_duplicates and not has_subscribers:
        return "duplicates", "subscribers"
    if not topic.publishers:
        return next(((key, "publishers") for key, is_set in on_publishers.items() if is_set), None)
    if not has_subscribers:
        on_delivery["tolerate"] = topic.tolerate is not None and not topic.forbids
        on_delivery["publishers"] = is_partial and not (topic.forbids or topic.rate)
        return next(((key, "subscribers") for key, is_set in on_delivery.items() if is_set), None)
    return None


def resolve_budgets(context: ResolutionContext, entry: TopicEntry, topic: Place) -> tuple[float | None, float | None]:
    """Resolve a topic's latency budget for every scenario, and its tighter one for normal operation.

    Report a budget that is empty, or higher for normal operation than for a failure.
    """
    budget = entry.max_latency_ms
    if budget is None or isinstance(budget, float):
        return budget, None
    place = Place(topic.document, (*topic.path, "max_latency_ms"))
    if budget.normal is None and budget.failure is None:
        context.drafts.append(Draft("MOM102", place, phrase("empty-budget"), "write a number, or remove the key"))
    elif budget.normal is not None and budget.failure is not None and budget.normal > budget.failure:
        context.drafts.append(Draft("MOM102", place, phrase("normal-above-failure"), "swap the two values"))
        return None, None
    return budget.failure, budget.normal


def routes_by_latency(context: ResolutionContext) -> bool:
    """Return whether ``routing.metric`` is ``latency``."""
    first: Place | None = None
    metric = "cost"
    for number, model in context.models:
        if model.routing is None or "routing.metric" not in context.documents[number].order:
            continue
        place = Place(number, ("routing", "metric"), "key")
        if first is None:
            first, metric = place, model.routing.metric
        else:
            context.report_duplicate("`routing.metric`", place, first)
    return metric == "latency"


def with_latencies_as_costs(context: ResolutionContext, links: Sequence[Link]) -> list[Link]:
    """Replace the cost of each link with its latency, so that every command routes by it.

    Report the links that state no latency, because they would attract all traffic.
    """
    unknown = [link for link in links if not link.has_latency]
    if unknown and "links" not in context.incomplete:
        context.incomplete.add("links")
        context.drafts.append(
            Draft(
                "MOM102",
                unknown[0].place,
                phrase("metric-without-latency", link=unknown[0].id),
                "give each link a `latency_ms` for every direction, or remove `metric: latency`",
                related=[
                    RelatedDraft(link.place, "this link has none either") for link in unknown[1 : MAX_RELATED + 1]
                ],
            )
        )
    least = _negligible_cost(links)
    routed = []
    for link in links:
        cost_back = None if link.latency_ms_back is None else link.latency_ms_back or least
        routed.append(replace(link, cost=link.latency_ms or least, cost_back=cost_back))
    return routed


def _negligible_cost(links: Sequence[Link]) -> float:
    """Return the cost of a link of 0 ms. A cost of 0 would let next hops form a loop.

    All such links together cost less than the smallest difference between the latencies of two paths.
    """
    decimals = 0
    for link in links:
        for latency in (link.latency_ms, link.latency_ms_back or 0.0):
            decimals = max(decimals, -int(Decimal(repr(latency)).as_tuple().exponent))
    return float(f"1e-{min(decimals + len(str(len(links))), 300)}")
