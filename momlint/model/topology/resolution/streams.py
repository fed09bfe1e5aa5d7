"""Gives the entries of a NATS design their JetStream streams, and reports MOM206 for streams that cannot exist.

    "orders.>":  {publishers: [main], subscribers: [main], replicas: 3}
    orders.paid: {publishers: [main], subscribers: [main], durable: true}

The servers refuse a second stream for ``orders.paid``, so both entries use one origin with three replicas.

`OriginTable` decides in which clusters the origins of a subject lie. `narrowed_links` keeps a stream from bypassing a
denial. In a deployment, `StreamReaders` lets the subscribers read the streams through the consumers that the reader has
added.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import IntEnum, auto
from itertools import product
from typing import NamedTuple

from momlint.base.decimals import decimal_of
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.designed_stores import EntryStore, stored_subject
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.links import LinkSelector
from momlint.model.facts.streams import API_SUBJECTS, Consumer, Origin, StoredSubject, covering_subject
from momlint.model.topology.covering import TopicIndex, covers, overlap
from momlint.model.topology.membership import ClusterMembership, declared_members
from momlint.model.topology.nats_paths import common_subject, paths_of, samples_of
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Link, LinkFilter, QueueSubscriber, Topic, Topology
from momlint.model.topology.takeover import Role, targets_of


class StreamResolver:
    """Resolves the streams of one topology. `stated` has the store of each `written` entry with ``replicas``."""

    def __init__(
        self,
        context: ResolutionContext,
        topology: Topology,
        written: Sequence[Topic],
        stated: Mapping[Place, EntryStore],
    ) -> None:
        self._context = context
        self._topology = topology
        self._stated = stated
        self._written = {topic.place: topic for topic in written if not topic.incomplete}
        self._by_key = {topic.name: topic for topic in self._written.values()}
        self._reported: set[tuple[Place, str]] = set()
        #: The subscribers of the entries without publishers, by filter.
        self._listeners: dict[str, list[int]] = defaultdict(list)
        for topic in self._written.values():
            if not topic.publishers:
                self._listeners[topic.filter] += topic.subscribers
        self._listener_index = TopicIndex(self._listeners, "nats")
        #: The stores of the origins of each entry that lies inside a stored subject.
        self._origins: dict[Place, tuple[EntryStore, ...]] = {}
        #: The stores of the origins that may lie in each cluster.
        self.stores_at: dict[str, list[EntryStore]] = defaultdict(list)
        self._add_origins()

    def entry_stores(self) -> dict[str, tuple[EntryStore, ...]]:
        """Return `Topology.entry_stores`. It omits an entry whose publishers only the analyser can find."""
        stores: dict[str, tuple[EntryStore, ...]] = {}
        for topic in self._topology.topics:
            written = self._written.get(topic.place)
            if written is None:
                stores[topic.name] = ()
                continue
            needed = self._origins.get(topic.place) or self._of_publishers(topic, written)
            if not written.publishers and topic.place in self._stated:
                needed += (self._stated[topic.place],)
            if needed or topic.publishers:
                stores[topic.name] = needed
        return stores

    def _of_publishers(self, topic: Topic, written: Topic) -> tuple[EntryStore, ...]:
        """Return the origins of the entry whose publishers an overlap has got, unless core NATS serves the overlap."""
        sharing = self._topology.sharing.get(topic.name)
        source = None if sharing is None else self._by_key.get(sharing.source or "")
        # An entry without subscribers has no route of its own, so the routes that read its messages need its origins.
        if source is None or (written.publishers and source.subscribers):
            return ()
        return self._origins.get(source.place, ())

    def _add_origins(self) -> None:
        listening = [topic for topic in self._written.values() if topic.publishers and topic.replicas]
        if not listening:
            return
        subjects = _disjoint_subjects([topic.filter for topic in listening])
        index = TopicIndex(subjects, "nats")
        inside: dict[str, list[Topic]] = defaultdict(list)
        for topic in self._written.values():
            for subject in index.overlapping(topic.filter):
                if covers(subject, topic.filter, "nats"):
                    inside[subject].append(topic)
        table = OriginTable(self._topology)
        for subject, topics in inside.items():
            writers = [*self._writers(topics)]
            self._reject_api_subject(subject, writers)
            origins = tuple(self._origin(subject, proposals) for proposals in table.proposals(writers))
            stores = self._stores(StoredSubject(subject, origins), writers)
            self._origins.update(dict.fromkeys((topic.place for topic in topics), tuple(stores.values())))
            for origin in origins:
                for name in origin.brokers:
                    self.stores_at[name].append(stores[origin.entry])

    def _writers(self, topics: Sequence[Topic]) -> Iterator[Writer]:
        """Yield the entries that publish. Each takes the keys that it lacks from an entry that contains it."""
        publishing = [topic for topic in topics if topic.publishers]
        replicated = [topic for topic in publishing if topic.replicas]
        placed = [topic for topic in replicated if topic.placement]
        for topic in publishing:
            readers = [*topic.subscribers]
            for text in self._listener_index.overlapping(topic.filter):
                readers += self._listeners[text]
            replicated_by = topic if topic.replicas else _containing(topic, replicated) or replicated[0]
            placed_by = topic if topic.placement else _containing(topic, placed)
            yield Writer(topic, replicated_by, placed_by, tuple(readers))

    def _stores(self, stored: StoredSubject, writers: Sequence[Writer]) -> dict[str, EntryStore]:
        """Return the stores of the entries that state the ``replicas`` of some origins, by key."""
        # These clusters refuse more replicas than they have servers.
        named: set[str] = set()
        for topic, _, _, _ in writers:
            named.update(self._topology.brokers[broker].id for broker in topic.publishers)
            if topic.placement:
                named.add(topic.placement)
        stores = {}
        for key in dict.fromkeys(origin.entry for origin in stored.origins) or [writers[0].replicated_by.name]:
            stores[key] = self._stated[self._by_key[key].place]._replace(stream=stored, publishers=frozenset(named))
        return stores

    def _origin(self, subject: str, proposals: Sequence[Proposal]) -> Origin:
        """Return the origin in one supercluster, and report the entries that state different things about it."""
        first_reason = min(proposal.reason for proposal in proposals)
        deciding = [proposal for proposal in proposals if proposal.reason == first_reason]
        names = tuple(self._topology.brokers[broker].id for broker in sorted({each.broker for each in deciding}))
        replicated = [proposal.writer.replicated_by for proposal in proposals]
        self._reject_difference(subject, "replicas", replicated)
        if first_reason != Reason.PLACEMENT:
            return Origin(names, replicated[0].name)
        placed = [proposal.writer.placed_by for proposal in deciding if proposal.writer.placed_by]
        self._reject_difference(subject, "placement", placed)
        return Origin((placed[0].placement or "",), replicated[0].name, placed[0].name)

    def _reject_difference(self, subject: str, key: str, topics: Sequence[Topic]) -> None:
        first = topics[0]
        for topic in topics:
            if getattr(topic, key) == getattr(first, key) or not self._is_new(topic, key):
                continue
            # The advice must not weaken the entry that asks for more replicas.
            kept, changed = (first, topic)
            if key == "replicas" and (topic.replicas or 0) > (first.replicas or 0):
                kept, changed = (topic, first)
            message = phrase("origin-stated-twice", entry=changed.name, other=kept.name, subject=subject, key=key)
            help_ = f"set `{key}: {getattr(kept, key)}` here too, or give the entries subjects that do not overlap"
            related = [RelatedDraft(kept.place.below(key), f"`{key}` of `{kept.name}`")]
            self._context.drafts.append(Draft("MOM206", changed.place.below(key), message, help_, related=related))

    def _reject_api_subject(self, subject: str, writers: Sequence[Writer]) -> None:
        reserved = next((api for api in API_SUBJECTS if overlap(subject, api, "nats")), None)
        if reserved is None:
            return
        replicated = [writer.topic for writer in writers if writer.topic.replicas]
        topic = next(topic for topic in replicated if topic.filter.startswith(("$", "*", ">")))
        if self._is_new(topic, "topic"):
            message = phrase("origin-overlaps-api", entry=topic.name, subject=subject, api=reserved)
            help_ = "start the subject with a word of your own, as in `events.>`, or remove `replicas`"
            self._context.drafts.append(Draft("MOM206", topic.place.key, message, help_))

    def _is_new(self, topic: Topic, key: str) -> bool:
        """Return whether a key has no finding yet. The matches of one written entry share a finding."""
        mistake = self._context.origins.written(topic.place), key
        is_new = mistake not in self._reported
        self._reported.add(mistake)
        return is_new


def _containing(topic: Topic, others: Sequence[Topic]) -> Topic | None:
    return next((other for other in others if covers(other.filter, topic.filter, "nats")), None)


def _disjoint_subjects(filters: Sequence[str]) -> list[str]:
    """Replace overlapping subjects with one that covers them, until none overlap. That one may overlap a third."""
    subjects = [*dict.fromkeys(filters)]
    while True:
        index = TopicIndex(subjects, "nats")
        absorbed: set[str] = set()
        widened = []
        for subject in subjects:
            if subject in absorbed:
                continue
            covering = subject
            for other in index.overlapping(subject):
                if other not in absorbed:
                    covering = covering_subject(covering, other)
                    absorbed.add(other)
            widened.append(covering)
        if len(widened) == len(subjects):
            return subjects
        subjects = [*dict.fromkeys(widened)]


class Reason(IntEnum):
    """Why a broker may have an origin, in the order of precedence."""

    PLACEMENT = auto()
    #: Its publishers send over a ``durable`` leaf link.
    SENDER = auto()
    PUBLISHERS = auto()
    #: It takes over publishers.
    TAKEOVER = auto()
    #: Its subscribers get the subject over a leaf link that is not ``durable``.
    SUBSCRIBERS = auto()
    #: The subject passes it, and has no client in any cluster.
    ON_THE_WAY = auto()


class Writer(NamedTuple):
    """An entry that publishes to an origin, with the entries whose ``replicas`` and ``placement`` apply to it."""

    topic: Topic
    replicated_by: Topic
    placed_by: Topic | None
    #: Its own subscribers, and those of the entries without publishers that overlap it.
    readers: tuple[int, ...]


class Proposal(NamedTuple):
    """A broker at which a `writer` may have its origin."""

    reason: Reason
    broker: int
    writer: Writer


class OriginTable:
    """Proposes the origins of one topology.

    Each entry of ``topics`` proposes brokers for the reasons in `Reason`. In each supercluster, the first reason
    decides. For example, depots that publish over ``durable`` leaf links each get an origin, and their hub gets none
    unless it publishes too. Over other leaf links, the hub gets the only origin, because its subscribers need a stream.
    """

    def __init__(self, topology: Topology) -> None:
        self._takeover = topology.takeover
        self._paths = paths_of(topology)
        self._superclusters = self._paths.components(lambda hop: bool(hop.mesh))
        self._clusters = {topology.brokers[broker].id: broker for broker in declared_members(topology)}
        self._is_cluster = set(self._clusters.values()).__contains__

    def proposals(self, writers: Sequence[Writer]) -> list[list[Proposal]]:
        """Return the proposals for one subject, with a list for each supercluster that has any."""
        goals: list[int] = []
        for writer in writers:
            for reader in writer.readers:
                goals += reader, *targets_of(self._takeover, reader, "subscribers")
            goals += self._placement(writer)
        goals = self._samples(goals)
        by_supercluster: dict[int, list[Proposal]] = defaultdict(list)
        for writer in writers:
            for reason, broker in self._of_writer(writer, goals):
                by_supercluster[self._superclusters[broker]].append(Proposal(reason, broker, writer))
        return [proposals for _, proposals in sorted(by_supercluster.items())]

    def _placement(self, writer: Writer) -> list[int]:
        name = None if writer.placed_by is None else writer.placed_by.placement
        return [self._clusters[name]] if name in self._clusters else []

    def _of_writer(self, writer: Writer, goals: Sequence[int]) -> Iterator[tuple[Reason, int]]:
        publishers = writer.topic.publishers
        senders = {broker for broker in publishers if self._is_sender(broker, goals)}
        yield from ((Reason.SENDER, broker) for broker in senders)
        if writer.placed_by is not None:
            yield from ((Reason.PLACEMENT, broker) for broker in self._placement(writer))
            return
        for broker in publishers:
            if self._is_cluster(broker):
                yield Reason.PUBLISHERS, broker
            for target in targets_of(self._takeover, broker, "publishers"):
                if self._is_cluster(target) or self._is_sender(target, goals):
                    yield Reason.TAKEOVER, target
        has_clustered_client = any(map(self._is_cluster, (*publishers, *writer.readers)))
        for publisher, reader in product(self._samples(publishers), self._samples(writer.readers)):
            path = self._paths.path(publisher, reader) or ()
            leaf_hops = [hop for hop in path if not hop.mesh]
            if self._is_cluster(reader) and leaf_hops and not leaf_hops[-1].is_durable:
                yield Reason.SUBSCRIBERS, reader
            if not has_clustered_client and publisher not in senders:
                yield from ((Reason.ON_THE_WAY, hop.head) for hop in path if self._is_cluster(hop.head))

    def _is_sender(self, broker: int, goals: Iterable[int]) -> bool:
        """Return whether the path from a broker to one of some `goals` starts with a ``durable`` leaf link."""
        for goal in goals:
            path = self._paths.path(broker, goal)
            if path and path[0].is_durable_leaf:
                return True
        return False

    def _samples(self, brokers: Iterable[int]) -> list[int]:
        return samples_of(brokers, self._likeness)

    def _likeness(self, broker: int) -> Hashable:
        is_plain_spoke = self._paths.is_spoke(broker) and not self._is_cluster(broker)
        return self._paths.shape_of(broker) if is_plain_spoke else broker


class StreamReaders:
    """The consumers of one topology, by their server and filter."""

    def __init__(self, topology: Topology, membership: ClusterMembership) -> None:
        self._topology = topology
        self._membership = membership
        self._numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
        self._consumers: dict[tuple[int, str], tuple[str, Consumer]] = {}
        for cluster in topology.clusters:
            for store in cluster.stores:
                if store.consumer is not None:
                    for server in store.consumer.servers:
                        self._consumers[self._numbers[server], store.consumer.filter] = store.node, store.consumer

    def links(self) -> list[Link]:
        """Return the links of the topology. A source or consumer gets the latency of the connections that it spans."""
        by_id = {link.id: link for link in self._topology.links}
        links = []
        for link in self._topology.links:
            spanned = [by_id[id_] for id_ in link.wiring.spans or () if id_ in by_id]
            latency = float(sum(decimal_of(other.latency_ms) for other in spanned))
            has_latency = all(other.has_latency for other in spanned)
            links.append(replace(link, latency_ms=latency, has_latency=has_latency) if spanned else link)
        return links

    def reading(self, topic: Topic) -> Topic:
        """Return an entry with a consumer in place of each subscriber that has one. A cluster's servers share it."""
        if not topic.publishers or topic.arrives_as:
            return topic
        named = set(topic.named_subscribers)
        queues: dict[int, QueueSubscriber] = {}
        kept = {}
        for (broker, place), position in zip(topic.subscriber_places(), topic.subscriber_index, strict=True):
            queue = self._queue(topic, broker, place) if broker in named else None
            if queue is None:
                kept[broker] = position
            elif queue.node not in queues:
                targets = targets_of(self._topology.takeover, broker, "subscribers")
                standbys = filter(None, (self._queue(topic, target, place) for target in targets))
                queues[queue.node] = replace(queue, standbys=tuple(standbys))
        if not queues:
            return topic
        all_queues = (*topic.queues, *queues.values())
        return replace(topic, subscribers=tuple(kept), subscriber_index=tuple(kept.values()), queues=all_queues)

    def _queue(self, topic: Topic, broker: int, place: Place) -> QueueSubscriber | None:
        sharing = self._topology.sharing.get(topic.name)
        found = self._consumers.get((broker, topic.filter if sharing is None else sharing.subscribed))
        if found is None:
            return None
        name, consumer = found
        if not any(covers(subject, topic.filter, "nats") for subject in consumer.subjects):
            return None
        node, inlet = self._numbers[name], Inlet(name, ((">", False),), "nats", consumer=consumer)
        return QueueSubscriber(
            place, broker, consumer.filter, node, inlet, is_floating=node in self._membership.floating
        )


def standby_only(topology: Topology) -> Iterator[tuple[Topic, QueueSubscriber]]:
    """Yield the subscribers whose streams get their subject only through sources that work after a failover."""
    streams = topology.streams
    for topic in topology.topics:
        for queue in topic.queues:
            consumer = queue.inlet.consumer
            nodes = [queue.inlet.broker] if consumer is None else [node for node, _ in consumer.streams]
            # Whether each way into the streams needs a failover.
            ways: list[bool] = []
            for stream in filter(None, map(streams.get, nodes)):
                ways += (False for subject in stream.subjects if overlap(subject, topic.filter, "nats"))
                for source in stream.sources:
                    ways += (source.needs_failover for text in source.subjects if overlap(text, topic.filter, "nats"))
            if ways and all(ways):
                yield topic, queue


class _Route(NamedTuple):
    """Some `topics`, the brokers at which their clients may be, and those at which their origins may lie."""

    topics: str
    publishers: frozenset[int]
    subscribers: frozenset[int]
    origins: frozenset[int] = frozenset()


class _Side(NamedTuple):
    """The brokers that are `always` on one side of a link, and those that are `ever` there as other links move."""

    always: Collection[int]
    ever: Collection[int]


def narrowed_links(topology: Topology) -> Sequence[Link]:
    """Return the links of a design whose streams are resolved.

        links: [{between: [plant, hub], kind: leaf, topics: [{filter: "line.recipe.>", deny: true}, ">"]}]
        topics:
          "line.>":     {publishers: [plant], subscribers: [plant], replicas: 1, placement: plant}
          "line.kpi.>": {publishers: [plant], subscribers: [hub]}

    A consumer delivers the stream's messages on an inbox, which the denial does not match. A subscriber to ``>`` at
    ``hub`` would get the recipes that way. So the link allows only ``line.kpi.>`` towards ``hub``, and nothing towards
    ``plant``. All checks then run on that link.
    """
    subjects = {stored.subject for stores in topology.entry_stores.values() if (stored := stored_subject(stores))}
    index = TopicIndex(subjects, "nats")
    guarding = [any(index.overlapping(text) for text in _denied(link)) for link in topology.links]
    if not any(guarding):
        return topology.links
    narrowing = _Narrowing(topology)
    return [narrowing.of(link) if guards else link for link, guards in zip(topology.links, guarding, strict=True)]


def _denied(link: Link) -> Iterator[str]:
    """Yield the denials that a later entry does not undo. The last entry of an allow list denies all the rest."""
    return (entry.filter for entry in link.filters or () if entry.deny and entry.filter != ">")


class _Narrowing:
    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._neighbours: dict[int, set[int]] = defaultdict(set)
        #: The links that may move, by each of their addresses.
        self._moving: dict[int, list[Link]] = defaultdict(list)
        for link in topology.links:
            self._neighbours[link.tail].add(link.head)
            self._neighbours[link.head].add(link.tail)
            for end, standbys in link.alternatives:
                for address in (end, *standbys):
                    self._moving[address].append(link)
        self._routes = [*self._required_routes()]
        self._routes_at: dict[int, list[int]] = defaultdict(list)
        for number, route in enumerate(self._routes):
            for broker in route.publishers | route.subscribers | route.origins:
                self._routes_at[broker].append(number)

    def of(self, link: Link) -> Link:
        """Return a link whose allowed topics are those that a route needs, as far as its own filters allow them."""
        needed = self._needed(link)
        filters: dict[tuple[str, bool], LinkFilter] = {}
        for entry in link.filters or ():
            if entry.deny or entry.strip or entry.add or entry.to:
                filters[entry.filter, entry.deny] = entry
                continue
            for common in filter(None, (common_subject(entry.filter, topics) for topics in needed)):
                if not any(denies and covers(text, common, "nats") for text, denies in filters):
                    filters.setdefault((common, False), entry._replace(filter=common))
        if link.kind is not None:
            filters.setdefault((">", True), LinkFilter(link.place.below("topics"), ">", deny=True))
        selector = link.selector
        if any(entry.filter == ">" and not entry.deny for entry in link.filters or ()):
            advice = "declare a route for the subject under `topics`"
            selector = LinkSelector(phrase("link-narrowed"), advice, None, frozenset({">"} if link.kind else ()))
        return replace(link, filters=tuple(filters.values()), selector=selector, is_narrowed=True)

    def _needed(self, link: Link) -> list[str]:
        """Return the topics that some route takes across a link. Only the side of the leaf node is searched."""
        near, far = self._ends(link)
        side = self._side(near, far)
        needed = []
        for number in sorted({number for broker in side.ever for number in self._routes_at[broker]}):
            route = self._routes[number]
            leaves, enters = _crossings(route, side, is_durable=bool(link.durable))
            if (leaves and (link.tail == near or not link.one_way)) or (
                enters and (link.head == near or not link.one_way)
            ):
                needed.append(route.topics)
        return [*dict.fromkeys(needed)]

    def _ends(self, link: Link) -> tuple[int, int]:
        """Return the end without standbys that has fewer neighbours, and then the other one."""
        with_standbys = dict(link.alternatives)
        near, far = sorted((link.tail, link.head), key=lambda end: (end in with_standbys, len(self._neighbours[end])))
        return near, far

    def _behind(self, near: int, far: int) -> set[int]:
        """Return the brokers on one side of a link in normal operation."""
        reached, seen = [near], {near}
        for broker in reached:
            new = self._neighbours[broker] - seen - ({far} if broker == near else set())
            seen |= new
            reached += new
        return seen

    def _side(self, near: int, far: int) -> _Side:
        usual = self._behind(near, far)
        changing: set[int] = set()
        for link in {id(link): link for broker in usual for link in self._moving.get(broker, ())}.values():
            addresses = {address for end, standbys in link.alternatives for address in (end, *standbys)}
            if not addresses <= usual:
                changing |= self._behind(*self._ends(link))
        return _Side(usual - changing | {near}, usual | changing)

    def _required_routes(self) -> Iterator[_Route]:
        topology = self._topology
        numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
        senders: dict[str, list[_Route]] = defaultdict(list)
        for topic in topology.topics:
            stored = stored_subject(topology.entry_stores.get(topic.name, ()))
            places = [name for origin in stored.origins for name in origin.brokers] if stored else []
            subscribers = self._with_targets(topic.subscribers, "subscribers")
            if topic.placement and topic.placement in numbers and not topic.publishers:
                # Its own source lies on the way to its subscribers.
                subscribers |= {numbers[topic.placement]}
                places.append(topic.placement)
            route = _Route(
                topics=topic.filter,
                publishers=self._with_targets(topic.publishers, "publishers"),
                subscribers=subscribers,
                origins=frozenset(map(numbers.__getitem__, places)),
            )
            if topic.publishers:
                senders[topic.filter].append(route)
                yield route
        for interest in topology.publications or ():
            publishers = self._with_targets([interest.broker], "publishers")
            senders[interest.filter].append(_Route(interest.filter, publishers, frozenset()))
        yield from self._subscribed_routes(senders)

    def _subscribed_routes(self, senders: dict[str, list[_Route]]) -> Iterator[_Route]:
        """Yield the routes of the subscribers that have got no entries for their overlaps."""
        topology = self._topology
        wanted = [(interest.filter, (interest.broker,)) for interest in topology.subscriptions or ()]
        entries = (topic for topic in topology.topics if topology.publications or not topic.publishers)
        index = TopicIndex(senders, "nats")
        for subscribed, brokers in (*wanted, *((topic.filter, topic.subscribers) for topic in entries)):
            subscribers = self._with_targets(brokers, "subscribers")
            for text in index.overlapping(subscribed):
                common = common_subject(subscribed, text) or text
                yield from (route._replace(topics=common, subscribers=subscribers) for route in senders[text])

    def _with_targets(self, homes: Iterable[int], role: Role) -> frozenset[int]:
        takeover = self._topology.takeover
        return frozenset(broker for home in homes for broker in (home, *targets_of(takeover, home, role)))


def _crossings(route: _Route, side: _Side, *, is_durable: bool) -> tuple[bool, bool]:
    """Return whether a route may leave one side of a link, and whether it may enter that side."""

    def inside(brokers: frozenset[int]) -> bool:
        return not brokers.isdisjoint(side.ever)

    def outside(brokers: frozenset[int]) -> bool:
        return any(broker not in side.always for broker in brokers)

    crossings = []
    for before, after in ((inside, outside), (outside, inside)):
        is_read = after(route.subscribers) and (before(route.publishers) or before(route.origins))
        # A durable link between two origins carries no message to an origin.
        is_written = before(route.publishers) and after(route.origins) and not (is_durable and before(route.origins))
        crossings.append(is_read or is_written)
    return crossings[0], crossings[1]
