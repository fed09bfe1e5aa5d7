"""Finds the stores that a requirement needs at its publishers and subscribers.

A store is a queue, stream or topic that a cluster replicates, or the cluster's own metadata. A route delivers only
while its stores accept writes. `RequiredStores` lists them. For RabbitMQ, it also needs `BoundQueues` and
`SharedExchanges`. `TopicStores` serves a cluster that replicates each topic, as Kafka does.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import TooLarge
from momlint.model.bridged.filters import Tokens, exactly
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import MirroredNames, Requirement
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, beginning, whole
from momlint.model.facts.backlogs import QueueLimits
from momlint.model.facts.designed_stores import CLUSTERING, WITHOUT_ENTRY, EntryStore, store_at, stored_subject
from momlint.model.facts.stores import Cluster, Store, StoreSetting
from momlint.model.facts.streams import StoredSubject
from momlint.model.facts.syntaxes import DEFAULT_EXCHANGE
from momlint.model.topology.covering import TopicIndex, covers, is_filter, overlap
from momlint.model.topology.nats_paths import forwards_all
from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.topic_numbers import with_prefix

if TYPE_CHECKING:
    from momlint.model.bridged.designed_topics import DesignedTopic
    from momlint.model.bridged.streams import HeldStream, StreamRoutes


class ClusterStore(NamedTuple):
    """A store of the cluster with the index `cluster` in `Topology.clusters`."""

    cluster: int
    store: Store
    #: What the topology file states about it, unless it is deployed or a quorum.
    entry: EntryStore | None = None

    @property
    def placement_key(self) -> Hashable:
        """Return a key that is equal for stores whose replicas may lie on the same members."""
        store, racks = self.store, self.store.racks
        return self.cluster, store.holders, store.zones, store.partitions, racks and (racks.label, racks.is_known)

    @property
    def kind(self) -> Hashable:
        """Return a value that is equal for the stores that the same failures stop."""
        return self.placement_key, self.store.copies, self.store.needs

    @property
    def numbers(self) -> Hashable:
        """Return a key that is equal for stores of one cluster with the same replica counts and quorums."""
        store = self.store
        return self.cluster, store.copies, store.needs, store.requested_copies, store.requested_needs


def published_name(subscribed: str, published: str) -> str:
    """Narrow a `published` Kafka filter to the one topic that a subscription reads, such as ``east.orders``."""
    if is_filter(subscribed, "kafka"):
        return published
    words = subscribed.split(".")
    endings = (".".join(words[start:]) for start in range(len(words)))
    names = [name for name in endings if covers(published, name, "kafka")]
    return names[0] if len(names) == 1 else published


class RequiredStores:
    """Looks up the stores of one topology."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self._clusters = net.topology.clusters
        #: Whether the topology file declares the clusters.
        self.are_designed = any(cluster.is_designed for cluster in self._clusters)
        #: Whether their stores are JetStream's origins and sources, which `stream_routes` finds.
        self.are_streams = self.are_designed and CLUSTERING[self._clusters[0].product].has_origins
        self._sets = TopicSets(net.language)
        self._topics: dict[int, TopicStores] = {}
        self._queues: dict[int, dict[str, list[Store]]] = {}
        self._designed: dict[tuple[int, EntryStore], ClusterStore] = {}
        self._mirrors = MirroredNames(net)
        self._prefixes: dict[Hashable, Mapping[int, list[str]]] = {}

    def of(self, requirement: Requirement) -> Iterator[ClusterStore]:
        """Yield the stores at the ends of a requirement, some of them more than once. Raises `TooLarge`."""
        if not requirement.publishers or not requirement.subscribers:
            return
        yield from self.with_own_stores(self.written(requirement))
        if self._bound.exist:
            yield from self._weaker_bound_queues(requirement)
        if requirement.topic.clients:
            clients = (*requirement.writers, *(subscriber.client for subscriber in requirement.subscribers))
            yield from filter(None, map(self._address, filter(None, clients)))
        if not self._voting:
            return
        ends = (*requirement.publishers, *(subscriber.broker for subscriber in requirement.subscribers))
        for number in sorted({self._voting[end] for end in ends if end in self._voting}):
            quorum = self._clusters[number].quorum
            assert quorum is not None
            yield ClusterStore(number, quorum)

    def _weaker_bound_queues(self, requirement: Requirement) -> Iterator[ClusterStore]:
        """Yield the deployed queues at the ends of a design's requirement that `SharedExchanges` would find."""
        ends = (*requirement.publishers, *(subscriber.broker for subscriber in requirement.subscribers))
        for broker in dict.fromkeys(ends):
            for name in names_at(requirement, broker):
                for queue in self._bound.weaker_than(self._net.names[broker], name, requirement.topic.replicas or 1):
                    yield ClusterStore(self._cluster_at[broker], queue)

    def with_own_stores(self, stores: Iterable[ClusterStore]) -> Iterator[ClusterStore]:
        """Yield `stores`, and then the internal stores of their clusters, such as Kafka's offsets topic."""
        used: dict[int, None] = {}
        for held in stores:
            used[held.cluster] = None
            yield held
        for number in used:
            yield from (ClusterStore(number, store) for store in self._clusters[number].own_stores)

    def written(self, requirement: Requirement) -> Iterator[ClusterStore]:
        """Yield the queues and topics that a requirement's messages are written to."""
        net, topic = self._net, requirement.topic
        if self.are_streams:
            yield from self.of_streams(self._streams(requirement))
            return
        if self.are_designed:
            ends = (*requirement.publishers, *(subscriber.broker for subscriber in requirement.subscribers))
            for broker in dict.fromkeys(ends):
                yield from self.needed_at(requirement, broker)
            return
        if self.with_topics:
            for broker in requirement.publishers:
                if broker in self.with_topics:
                    yield from self.matching(broker, whole(requirement.published(net, broker)), topic.filter)
        if net.streams and (topic.replicas or topic.durable):
            for subscriber in requirement.subscribers:
                for node in self._copied_by(subscriber.broker, topic.filter):
                    yield ClusterStore(self._cluster_at[node], net.streams[node])
        yield from self.read(requirement)

    def read(self, requirement: Requirement) -> Iterator[ClusterStore]:
        """Yield the deployed queues and topics that a requirement's subscribers read."""
        net, topic = self._net, requirement.topic
        for subscriber in requirement.subscribers:
            broker, queue = subscriber.broker, subscriber.queue
            if queue is not None:
                yield from self._queue(queue)
            elif broker in self.with_topics and (names := self._arriving_names(requirement, broker)):
                yield from self.named(broker, names)
            elif broker in self.with_topics:
                pattern = requirement.arriving(net, broker) or requirement.published(net, broker)
                yield from self.matching(broker, whole(pattern), topic.arrives_as or topic.filter)
            elif subscriber.client is None and (bound := self.bound_queue(requirement, broker)) is not None:
                yield ClusterStore(self._cluster_at[broker], bound)
        if net.streams and (topic.replicas or topic.durable):
            yield from self._of_external_publishers(requirement)

    def _of_external_publishers(self, requirement: Requirement) -> Iterator[ClusterStore]:
        """Yield the deployed streams that store the messages of external publishers. No consumer leads to those.

        Such a stream listens to the subject in a cluster next to the publisher or at a subscriber. It may also copy a
        stream that the files do not show.
        """
        net = self._net
        external = [broker for broker in requirement.publishers if net.topology.brokers[broker].external]
        if not external:
            return
        at_subscribers = {self._cluster_at.get(subscriber.broker) for subscriber in requirement.subscribers}
        entered = {self._cluster_at.get(net.arcs[arc].head) for broker in external for arc in net.outs[broker]}
        for node, store in net.streams.items():
            number, facts = self._cluster_at[node], store.stream
            assert facts is not None
            listens = any(overlap(subject, requirement.topic.filter, "nats") for subject in facts.subjects)
            copies = any(overlap(subject, requirement.topic.filter, "nats") for subject in facts.unreached_subjects)
            if (listens or copies) and (number in entered or number in at_subscribers):
                yield ClusterStore(number, store)

    def _copied_by(self, broker: int, subject: str) -> list[int]:
        """Return the nodes of the deployed streams from which an external broker copies a subject."""
        nodes = (self.copied_across(arc, subject) for arc in self._to_external.get(broker, ()))
        return [node for node in nodes if node is not None]

    def copied_across(self, arc: Arc, subject: str) -> int | None:
        """Return the node of the stream that keeps a subject for an external broker, behind a ``durable`` link.

        That stream listens to the whole subject, in the cluster and the account that the arc leaves.
        """
        net = self._net
        if not net.streams or not self._leads_to_external(arc):
            return None
        for inlet in self._into_streams.get(self._account_of(arc.tail), ()):
            facts = net.streams[inlet.head].stream
            if facts is not None and facts.is_certain and forwards_all(net.topology.links[inlet.link], subject):
                return inlet.head
        return None

    def crosses_external_source(self, publisher: int, subscriber: int, subject: str) -> bool:
        """Return whether a source copies a subject between a deployed stream and an external end of a route."""
        net = self._net
        if not net.topology.brokers[publisher].external:
            holders = {self._cluster_at[node] for node in self._copied_by(subscriber, subject)}
            return self._cluster_at.get(publisher) in holders
        for node, store in net.streams.items():
            facts = store.stream
            assert facts is not None
            if facts.is_certain and self._account_of(net.owners[node]) == self._account_of(subscriber):
                copied = (text for source in facts.external_sources for text in source.subjects)
                if any(covers(text, subject, "nats") for text in copied):
                    return True
        return False

    def _account_of(self, broker: int) -> Hashable:
        """Return a key that is equal for one account at all the servers of a cluster."""
        return self._cluster_at.get(broker), self._part(self._net.names[broker])

    def _leads_to_external(self, arc: Arc) -> bool:
        topology = self._net.topology
        return not arc.is_client and topology.brokers[arc.head].external and bool(topology.links[arc.link].durable)

    @cached_property
    def _to_external(self) -> dict[int, list[Arc]]:
        """Return the arcs of the ``durable`` links to each external broker."""
        arcs = defaultdict(list)
        for arc in filter(self._leads_to_external, self._net.arcs):
            arcs[arc.head].append(arc)
        return arcs

    @cached_property
    def _into_streams(self) -> dict[Hashable, list[Arc]]:
        """Return the arcs over which the deployed streams listen to each account."""
        streams, arcs = self._net.streams, defaultdict(list)
        for arc in self._net.arcs:
            listens = arc.head in streams and arc.tail not in streams and not arc.is_client
            if listens and self._cluster_at.get(arc.tail) == self._cluster_at[arc.head]:
                arcs[self._account_of(arc.tail)].append(arc)
        return arcs

    def bound_queue(self, requirement: Requirement, broker: int) -> Store | None:
        """Return the declared queue that the subscribers of a design's requirement read at a broker."""
        topic, subscription = requirement.topic, requirement.subscription
        subscribed = topic.arrives_as or topic.filter if subscription is None else subscription.name
        return self._bound.read_by(self._net.names[broker], subscribed)

    @cached_property
    def of_links(self) -> dict[str, list[ClusterStore]]:
        """Return the deployed queues of each link of a RabbitMQ design that lie in a cluster, by the link's id."""
        stores: dict[str, list[ClusterStore]] = {}
        if not self._bound.exist:
            return stores
        for number, cluster in enumerate(self._clusters):
            if len(cluster.members) == 1:
                continue
            for queue in cluster.stores:
                if queue.holds_nothing:
                    continue
                for link in queue.links:
                    stores.setdefault(link, []).append(ClusterStore(number, queue))
        return stores

    @cached_property
    def _bound(self) -> BoundQueues:
        return BoundQueues(self._clusters)

    def _arriving_names(self, requirement: Requirement, broker: int) -> list[str]:
        """Return the Kafka topics that a subscriber reads, if its wildcard also matches some that get no record.

        For ``arrives_as: "*orders"``, these may be ``orders`` and ``east.orders``. It is empty if they are unknown.
        """
        read = requirement.subscription.name if requirement.subscription else requirement.topic.arrives_as
        if read is None or not self._only_adds_prefixes or not is_filter(read, "kafka"):
            return []
        names = self.names_on_route(requirement).get(broker, [])
        return names if all(covers(read, name, "kafka") for name in names) else []

    def names_on_route(self, requirement: Requirement) -> dict[int, list[str]]:
        """Return the Kafka topics or filters that hold a requirement's records on their way, at each broker.

        It is empty if they are unknown.
        """
        text, prefixes = self._prefixes_on_route(requirement)
        return {broker: [with_prefix(prefix, text) for prefix in own] for broker, own in prefixes.items()}

    def _prefixes_on_route(self, requirement: Requirement) -> tuple[str, Mapping[int, list[str]]]:
        """Return the published filter, and its prefixes at each broker if they are known."""
        topic, publication = requirement.topic, requirement.publication
        text = topic.filter if publication is None else publication.name
        if not self._only_adds_prefixes:
            return text, {}
        read = requirement.subscription.name if requirement.subscription else topic.arrives_as or text
        key = text, frozenset(requirement.publishers), frozenset(end.broker for end in requirement.subscribers), read
        if key not in self._prefixes:
            try:
                self._prefixes[key] = self._mirrors.prefixes(*key)
            except TooLarge:
                return text, {}  # The callers then count all topics that may hold them.
        return text, self._prefixes[key]

    def named(self, broker: int, names: Iterable[str]) -> Iterator[ClusterStore]:
        """Yield the stores of some Kafka topics or filters at a deployed cluster. Raises `TooLarge`."""
        if broker not in self.with_topics:
            return
        for name in names:
            yield from self.matching(broker, whole(self._net.language.filter(name)), name)

    @cached_property
    def _only_adds_prefixes(self) -> bool:
        """Whether the topology has Kafka's names, and `MirroredNames` can follow all its links."""
        topology = self._net.topology
        entries = (entry for link in topology.links for entry in link.filters or ())
        renames = any(entry.strip or entry.to or entry.syntax not in (None, topology.syntax) for entry in entries)
        return (
            topology.syntax_facts.has_mirrors and not renames and not any(broker.prefix for broker in topology.brokers)
        )

    def of_entry(self, requirement: Requirement, broker: int, prefix: str | None = None) -> Iterator[ClusterStore]:
        """Yield a requirement's stores at a declared cluster. Raises `TooLarge`.

        A `prefix` selects the Kafka topics whose names mirrors have given that prefix.
        """
        number = self._cluster_at.get(broker)
        if number is None:
            return
        if self._net.topology.topic_numbers is not None:
            entries = self.kafka_topics(requirement, broker, prefix)
        elif self.are_streams:
            entries = [held.entry for held in self._streams(requirement) if held.broker == broker]
        else:
            entries = self.entries_of(requirement)
        for entry in entries:
            yield self._store_at(number, entry)

    def needed_at(self, requirement: Requirement, broker: int) -> list[ClusterStore]:
        """Return the stores that a declared cluster needs to accept a requirement's messages."""
        own = [*self.of_entry(requirement, broker)]
        if not own or not CLUSTERING[self._clusters[0].product].writes_to_all:
            return own
        replicas = min(held.store.requested_copies or held.store.copies or 0 for held in own)
        others = self._shared_exchanges.weaker_queues(requirement, broker, replicas)
        return own + [self._store_at(own[0].cluster, entry) for entry in others]

    @cached_property
    def _shared_exchanges(self) -> SharedExchanges:
        return SharedExchanges(self._net.topology, self._cluster_at)

    def _store_at(self, number: int, entry: EntryStore) -> ClusterStore:
        if (number, entry) not in self._designed:
            self._designed[number, entry] = ClusterStore(number, store_at(self._clusters[number], entry), entry)
        return self._designed[number, entry]

    @cached_property
    def stream_routes(self) -> StreamRoutes:
        """Return the routes through the streams of a NATS design, in normal operation."""
        from momlint.model.bridged.streams import StreamRoutes

        return StreamRoutes(self._net)

    def subject_of(self, requirement: Requirement) -> StoredSubject | None:
        """Return the subject of the JetStream origins that a requirement uses, if it uses any."""
        return stored_subject(self.entries_of(requirement)) if self.are_streams else None

    def _streams(self, requirement: Requirement) -> Iterable[HeldStream]:
        entries = self.entries_of(requirement)
        if not entries:
            return ()
        streams: dict[HeldStream, None] = {}
        for pair in self.stream_routes.sample_pairs(requirement, stored_subject(entries)):
            streams.update(dict.fromkeys(self.stream_routes.of(entries, *pair).streams))
        return streams

    def of_streams(self, streams: Iterable[HeldStream]) -> Iterator[ClusterStore]:
        """Yield the store of each of `streams` that lies in a cluster."""
        for held in streams:
            if held.broker in self._cluster_at:
                yield self._store_at(self._cluster_at[held.broker], held.entry)

    def kafka_topics(self, requirement: Requirement, broker: int, only: str | None) -> Sequence[EntryStore]:
        """Return the topics that hold a requirement's records at a cluster, under each prefix or `only` one."""
        numbers = self._net.topology.topic_numbers
        if numbers is None or requirement.topic.incomplete:
            return ()
        publication = requirement.publication
        key = requirement.entry if publication is None else publication.entry
        text = requirement.topic.filter if publication is None else publication.name
        if requirement.subscription is not None and requirement.part is not None:
            text = published_name(requirement.subscription.name, text)
        sharing = self._net.topology.sharing.get(key or "")
        own = numbers.entry(key or WITHOUT_ENTRY) or numbers.entry((sharing and sharing.source) or WITHOUT_ENTRY)
        assert own is not None
        prefixes = [""]
        if numbers.names_mirrors:
            prefixes = self._prefixes_of(requirement, text, broker) if only is None else [only]
        if prefixes == [""] and publication is None and text == own.filter:
            return self._net.topology.entry_stores.get(own.store.name, ())
        return [store for prefix in prefixes for store in numbers.stores_of(own, text, prefix)]

    def _prefixes_of(self, requirement: Requirement, text: str, broker: int) -> list[str]:
        """Return the prefixes of the topics `text` at a broker. On the way, they include those after a failover."""
        arrives_as = requirement.subscription.name if requirement.subscription else requirement.topic.arrives_as
        if arrives_as is None:
            return [""]
        publishers = frozenset(requirement.publishers)
        subscribers = frozenset(subscriber.broker for subscriber in requirement.subscribers)
        if broker not in publishers and broker not in subscribers:
            takeover = self._net.topology.takeover
            publishers = publishers.union(*(targets_of(takeover, home, "publishers") for home in publishers))
            subscribers = subscribers.union(*(targets_of(takeover, home, "subscribers") for home in subscribers))
        key = text, publishers, subscribers, arrives_as
        if key not in self._prefixes:
            self._prefixes[key] = self._mirrors.prefixes(*key)
        prefixes = self._prefixes[key].get(broker, [""])
        return [*dict.fromkeys(("", *prefixes))] if broker in requirement.publishers else prefixes

    def configured(self, requirement: Requirement, broker: int, prefix: str) -> list[DesignedTopic]:
        """Return what a design's ``config`` says of a requirement's topics at a broker, under a prefix."""
        topology = self._net.topology
        if not topology.config_locations:
            return []
        if topology.configures_only_external and not topology.brokers[broker].external:
            return []
        from momlint.model.bridged.designed_topics import designed_topics

        text = requirement.topic.filter if requirement.publication is None else requirement.publication.name
        # The producers write at a standby only after a failover, so its topic counts as a mirror.
        homes = [home for home in requirement.topic.publishers if home in requirement.publishers]
        return designed_topics(
            topology, text, homes or requirement.topic.publishers or requirement.publishers, broker, prefix
        )

    def configured_on_route(self, requirement: Requirement) -> Iterator[tuple[int, DesignedTopic]]:
        """Yield the result of `configured` for each name that a requirement's records have, with its broker."""
        if not self._net.topology.config_locations:
            return
        prefixes = {broker: {""} for broker in requirement.publishers}
        for broker, own in self._prefixes_on_route(requirement)[1].items():
            prefixes.setdefault(broker, set()).update(own)
        for broker, added in prefixes.items():
            for prefix in sorted(added):
                yield from ((broker, topic) for topic in self.configured(requirement, broker, prefix))

    def configured_for_readers(self, requirement: Requirement) -> list[QueueLimits]:
        """Return the limits that ``config`` gives the topics at a requirement's subscribers."""
        readers = {subscriber.broker for subscriber in requirement.subscribers}
        return [topic.limits for broker, topic in self.configured_on_route(requirement) if broker in readers]

    def entries_of(self, requirement: Requirement) -> Sequence[EntryStore]:
        """Return the entries whose queues or streams a requirement needs at each declared cluster on its route."""
        stores = self._net.topology.entry_stores
        own = None if requirement.entry is None else stores.get(requirement.entry)
        if requirement.publication is None:
            return own or ()
        of_source = stores.get(requirement.publication.entry or WITHOUT_ENTRY, ())
        if own is None:
            return of_source
        # A NATS entry without publishers declares a source, which copies the origins of its publishers' entry.
        return (*of_source, *own) if self.are_streams and own and stored_subject(own) is None else own

    def behind_consumers(self, requirement: Requirement) -> Iterator[ClusterStore]:
        """Yield the deployed streams that the subscribers of a design read, and those that these streams copy."""
        net, subject = self._net, requirement.topic.filter
        queues = [subscriber.queue for subscriber in requirement.subscribers if subscriber.queue is not None]
        consumers = [each.inlet.consumer for queue in queues for each in (queue, *queue.standbys)]
        nodes = [*{net.numbers[node] for consumer in consumers if consumer for node, _ in consumer.streams}]
        seen = set(nodes)
        for node in nodes:
            store = net.streams[node]
            yield ClusterStore(self._cluster_at[node], store)
            assert store.stream is not None
            for source in store.stream.sources:
                upstream = net.numbers[source.node]
                if upstream not in seen and any(overlap(text, subject, "nats") for text in source.subjects):
                    seen.add(upstream)
                    nodes.append(upstream)

    def _address(self, client: ClientEnd) -> ClusterStore | None:
        """Return the members that a client depends on, as a store that needs one of them.

        A member that is a broker by itself has no such store, because its clients fail over as those of any broker do.
        """
        hop = client.hop
        number = self._cluster_at.get(client.broker) if hop.members else None
        if number is None or hop.node != self._net.names[client.broker]:
            return None
        cluster = self._clusters[number]
        if cluster.advertises_to == hop.protocol or client.broker in self._net.membership.namesakes:
            return None
        advice = "give the client the address of every broker, or one address that leads to all of them"
        store = Store(
            hop.client,
            "client",
            hop.location,
            copies=len(hop.members),
            holders=hop.members,
            copies_setting=StoreSetting(hop.location, advice),
            holds_nothing=True,
        )
        return ClusterStore(number, store)

    def _queue(self, queue: QueueSubscriber) -> Iterator[ClusterStore]:
        """Yield the stores of a subscriber's queue. A queue that its cluster does not declare has unknown copies."""
        if queue.inlet.consumer is not None:
            # A stream in another cluster is needed only for some publishers, so it counts as one on the way.
            own = self._cluster_at[queue.broker]
            read = {node for node, _ in queue.inlet.consumer.streams}
            yield from (ClusterStore(own, store) for store in self._clusters[own].stores if store.node in read)
            return
        if queue.broker in self.with_topics:
            yield from self.matching(queue.broker, whole(self._net.language.topic(queue.name)), queue.name)
            return
        number = self._cluster_at.get(queue.broker, self._cluster_at.get(queue.node))
        if number is None:
            return
        cluster, names = self._clusters[number], self._net.names
        if number not in self._queues:
            self._queues[number] = defaultdict(list)
            for store in (store for store in cluster.stores if not store.holds_nothing):
                self._queues[number][store.name].append(store)
        namesakes = self._queues[number].get(queue.name, [])
        nodes = "", names[queue.broker], names[queue.node]
        stores = [store for store in namesakes if store.node in nodes]
        # The servers of a cluster share the stores of an account.
        if not stores:
            stores = [store for store in namesakes if self._part(store.node) in map(self._part, nodes[1:])]
        if not stores and (len(cluster.members) > 1 or not cluster.is_size_known):
            stores = [Store(queue.name, "queue", cluster.location, nodes[1], copies=None, needs=None)]
        yield from (ClusterStore(number, store) for store in stores)

    def _part(self, node: str) -> str:
        """Return the name of a virtual host or account without that of its broker."""
        number = self._net.numbers.get(node)
        return node if number is None else node.removeprefix(self._net.topology.brokers[number].host or node)

    def matching(self, broker: int, topics: Constraint, text: str = "") -> Iterator[ClusterStore]:
        """Return the stores of some topics at one of `with_topics`, as `TopicStores.matching` does."""
        number = self.with_topics[broker]
        if number not in self._topics:
            self._topics[number] = TopicStores(self._clusters[number], self._sets)
        return (ClusterStore(number, store) for store in self._topics[number].matching(topics, text))

    def declared_topics(self, topic: Topic, broker: int) -> list[str]:
        """Return the declared topics that an entry covers at one of `with_topics`. Raises `TooLarge`."""
        net = self._net
        topics = whole(net.language.filter(net.topology.brokers[broker].prefix + topic.filter))
        default = self._clusters[self.with_topics[broker]].default_topic
        matching = (held.store for held in self.matching(broker, topics))
        return [store.name for store in matching if store._replace(name="") != default]

    def cluster_without(self, topic: Topic) -> Cluster | None:
        """Return a publisher's cluster that neither declares nor creates a topic of an entry. Raises `TooLarge`."""
        if not self.with_topics:
            return None
        with_clients = {end.broker for end in topic.delivering_clients if end.role == "publishers"}
        for broker in self.with_topics.keys() & topic.publishers:
            cluster = self._clusters[self.with_topics[broker]]
            # Without any declared topic, they are all declared elsewhere, unless the publisher is deployed here too.
            is_declared_elsewhere = not cluster.stores and broker not in with_clients
            if cluster.creates_topics or is_declared_elsewhere or self.declared_topics(topic, broker):
                continue
            # A mirror creates its own topics.
            if not any(arc.head == broker for arc in self._net.arcs):
                return cluster
        return None

    @cached_property
    def _cluster_at(self) -> dict[int, int]:
        """Return the cluster of each broker that is in one."""
        numbers = self._net.numbers
        nodes = ((node, number) for number, cluster in enumerate(self._clusters) for node in cluster.nodes)
        return {numbers[node]: number for node, number in nodes if node in numbers}

    @cached_property
    def with_topics(self) -> dict[int, int]:
        """Return the cluster of each broker whose topics are stores."""
        chosen = {number for number, cluster in enumerate(self._clusters) if has_topic_stores(cluster)}
        return {broker: number for broker, number in self._cluster_at.items() if number in chosen} if chosen else {}

    @cached_property
    def _voting(self) -> dict[int, int]:
        """Return the cluster of each broker that needs a quorum."""
        chosen = {number for number, cluster in enumerate(self._clusters) if cluster.quorum is not None}
        return {broker: number for broker, number in self._cluster_at.items() if number in chosen} if chosen else {}


class BoundQueues:
    """An index of the deployed queues by their bindings, which are in `Store.subscribed`.

    For ``"sales.eu.#": {subscribers: [hub]}``, the subscriber reads a deployed RabbitMQ queue at ``hub`` with this
    binding, or else one with a wider binding such as ``sales.#``. Without either, the subscriber declares its own
    queue.
    """

    def __init__(self, clusters: Iterable[Cluster]) -> None:
        self._stores: dict[str, dict[str, list[Store]]] = {}
        for store in (store for cluster in clusters for store in cluster.stores):
            for text in store.subscribed:
                self._stores.setdefault(store.node, defaultdict(list))[text].append(store)
        self._indices = {node: TopicIndex(stores, "amqp") for node, stores in self._stores.items()}
        self.exist = bool(self._stores)

    def read_by(self, broker: str, topic: str) -> Store | None:
        """Return the queue bound to a topic or filter, or None. Of several, return the safest."""
        stores = self._stores.get(broker)
        if stores is None:
            return None
        wider = (text for text in self._indices[broker].overlapping(topic) if covers(text, topic, "amqp"))
        candidates = stores.get(topic) or [store for text in wider for store in stores[text]]
        return max(candidates, key=_safety, default=None)

    def weaker_than(self, broker: str, topic: str, replicas: int) -> Iterator[Store]:
        """Yield the queues with fewer `replicas` that a binding gives some messages of a topic or filter."""
        if broker in self._stores:
            for text in self._indices[broker].overlapping(topic):
                if not text.startswith(DEFAULT_EXCHANGE):
                    yield from (store for store in self._stores[broker][text] if (store.copies or replicas) < replicas)


def _safety(store: Store) -> tuple[object, ...]:
    limits = () if store.limits is None else (store.limits.max_age, store.limits.max_messages)
    amounts = [math.inf if limit is None else limit.amount or 0 for limit in limits]
    return store.copies or 0, store.medium == "disk", amounts


class SharedExchanges:
    """The subscribers' queues at some `clusters`, which are brokers of a topology.

    Take two entries of a RabbitMQ design:

        "orders.eu.#": {publishers: [shop], subscribers: [hub], replicas: 3, tolerate: {brokers: 1}}
        "orders.#": {publishers: [shop], subscribers: [hub], replicas: 1}

    RabbitMQ confirms a message only if all its queues take it. While the node with the queue of ``orders.#`` is down,
    ``hub`` therefore rejects ``orders.eu.new`` too. Its sender repeats it, and the other queue gets each attempt.
    """

    def __init__(self, topology: Topology, clusters: Collection[int]) -> None:
        self._topology = topology
        #: The queues at each cluster, by the filter that they are bound to.
        self._queues: dict[int, dict[str, dict[EntryStore, None]]] = defaultdict(lambda: defaultdict(dict))
        for topic in topology.topics:
            if not topic.publishers:
                continue
            own = topology.entry_stores.get(topic.name, ())[:1]
            for home in topic.subscribers:
                for broker in (home, *targets_of(topology.takeover, home, "subscribers")):
                    if broker in clusters:
                        self._queues[broker][topic.arrives_as or topic.filter].update(dict.fromkeys(own))
        self._fewest_replicas = {}
        for broker, queues in self._queues.items():
            counts = [queue.replicas for bound in queues.values() for queue in bound]
            self._fewest_replicas[broker] = min(counts, default=0)
        self._indices: dict[int, TopicIndex] = {}

    def weaker_queues(self, requirement: Requirement, broker: int, replicas: int) -> Iterator[EntryStore]:
        """Yield the queues at `broker` that also get a requirement's messages, and have fewer `replicas`."""
        if self._fewest_replicas.get(broker, replicas) >= replicas:
            return
        if broker not in self._indices:
            self._indices[broker] = TopicIndex(self._queues[broker], self._topology.syntax)
        for name in names_at(requirement, broker):
            for bound in self._indices[broker].overlapping(name):
                yield from (queue for queue in self._queues[broker][bound] if queue.replicas < replicas)


def names_at(requirement: Requirement, broker: int) -> list[str]:
    """Return the filters of a requirement's messages at a broker. On the way, a link may have renamed them."""
    topic, publication, subscription = requirement.topic, requirement.publication, requirement.subscription
    published = topic.filter if publication is None else publication.name
    subscribed = topic.arrives_as or published if subscription is None else subscription.name
    names = [published] if broker in requirement.publishers else []
    if any(subscriber.broker == broker for subscriber in requirement.subscribers):
        names.append(subscribed)
    return names or [published, subscribed]


def has_topic_stores(cluster: Cluster) -> bool:
    """Return whether a cluster writes each message to the store of its topic."""
    return cluster.is_designed or cluster.default_topic is not None or any(store.is_topic for store in cluster.stores)


class TopicStores:
    """The topics of one cluster.

    A topic's store is the one with its name, or else the first whose name is a matching glob, or else the default.
    """

    def __init__(self, cluster: Cluster, sets: TopicSets) -> None:
        self._default, self._sets = cluster.default_topic, sets
        self._listed: dict[Tokens, list[Store]] = defaultdict(list)
        self._globs: list[tuple[Constraint, Store]] = []
        for store in (store for store in cluster.stores if store.is_topic):
            if "*" in store.name or "?" in store.name:
                self._globs.append((whole(sets.language.filter(store.name, "kafka")), store))
            else:
                self._listed[sets.language.tokens(store.name, "kafka")].append(store)
        self._names = sorted(self._listed)

    def matching(self, topics: Constraint, text: str = "") -> Iterator[Store]:
        """Yield the stores of some topics. The default gets the name `text`, or an example's. Raises `TooLarge`."""
        prefix = beginning(topics)
        if topics.pattern.is_topic and prefix in self._listed:
            yield from self._listed[prefix]
            return
        if not topics.pattern.is_topic:
            for position in range(bisect_left(self._names, prefix), len(self._names)):
                name = self._names[position]
                if name[: len(prefix)] != prefix:
                    break
                if self._sets.matches(topics, name):
                    yield from self._listed[name]
        earlier: list[Constraint] = []
        for glob, store in self._globs:
            if not self._sets.apart(topics, glob):
                if self._unlisted((topics, glob), earlier) is not None:
                    yield store
                earlier.append(glob)
        if self._default is not None and (example := self._unlisted((topics,), earlier)) is not None:
            yield self._default._replace(name=text or self._sets.language.text(example))

    def _unlisted(self, inside: tuple[Constraint, ...], outside: list[Constraint]) -> Tokens | None:
        """Return a topic without a store of its own that matches all of `inside` and none of `outside`, or None."""
        topics = Constrained(inside, tuple(outside))
        if inside[0].pattern.is_topic:
            name = beginning(inside[0])
            return name if self._sets.contains(topics, name) else None
        while (example := self._sets.example(topics)) in self._listed:
            assert example is not None
            topics = Constrained(inside, (*topics.outside, whole(exactly(example))))
        return example
