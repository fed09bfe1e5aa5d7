"""Lists the publications and subscriptions of a bridged topology, from its entries and from its two lists.

Each of them is a `Need`: a broker with a topic filter.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from momlint.findings import Place
from momlint.model.bridged.filters import Language, Pattern, Tokens, unshared
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, prefix_of
from momlint.model.bridged.topic_sets import TopicSets
from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.takeover import targets_of

#: This many publications or subscriptions of a broker are scanned without an index.
FEW_NEEDS = 4


class Need(NamedTuple):
    """A publication or subscription at a broker.

    `name` is the filter as written, and a `pattern` of None matches all topics. `elsewhere` gives the pattern for each
    broker prefix. With `local`, local publishers satisfy the subscription if no publications are declared. If
    `required`, it is a subscriber of an entry of ``topics`` that has publishers. `entry` is the key of the entry that
    lists its broker.

    A subscription `is_implied` if the file names no consumer for it, as with a configured binding. Its copies are
    counted for each topic name. An entry that `allows_duplicates` also allows these.

    One that `is_part` is one of the filters of a queue, or of a client's rights. The copies of all its parts count
    together. A part applies only to the messages that are `published` on some topics, and to the names that match
    `arriving` and none of `denied`.
    """

    broker: int
    pattern: Pattern | None
    name: str
    place: Place
    elsewhere: tuple[tuple[str, Pattern], ...] = ()
    local: bool = False
    required: bool = False
    entry: str | None = None
    allows_duplicates: bool = False
    is_implied: bool = False
    published: Pattern | None = None
    arriving: Pattern | None = None
    denied: tuple[Pattern, ...] = ()

    @property
    def is_part(self) -> bool:
        """Return whether this is one of several filters of a subscriber."""
        return self.published is not None or self.arriving is not None

    @property
    def needs_one_copy(self) -> bool:
        """Return whether a declared subscriber must get a message once, under all the names that it matches."""
        return not (self.allows_duplicates or self.is_implied)

    @property
    def requirement(self) -> str | None:
        """Return the key of the entry that states the subscription, an empty key for the list, or None if implied."""
        if self.entry is not None:
            return self.entry
        if self.required:
            return self.name
        return None if self.is_implied else ""


def needs_of(topology: Topology, language: Language) -> tuple[tuple[Need, ...], tuple[Need, ...]]:
    """Return the publications and the subscriptions, from ``topics``, ``publications`` and ``subscriptions``."""
    published, wanted = [], []
    prefixed = _PrefixedNeeds(topology, language)
    topics, renames = declared_topics(topology), _renames(topology)
    # An entry for an overlap has only a part of its subscribers' filter. The rest can also create demand, or get copies
    # of an entry that shares no publishers.
    needs_whole_filters = any(link.demand_hops is not None for link in topology.links)
    needs_whole_filters |= any(topic.arrives_as for topic in topics)
    for topic in topics:
        read: Callable[[str], Pattern] = language.filter if topic.is_filter else language.topic
        for broker in topic.publishers:
            publication = prefixed.published_at(broker, topic.filter, topic.place, is_filter=topic.is_filter)
            published.append(publication._replace(name=topic.name, entry=topic.name))
        restricted = _restricted_clients(topic) if renames else {}
        other_filter = topic.arrives_as or (needs_whole_filters and overlapping_filter(topology, topic.name))
        for broker, place in topic.subscriber_places():
            text = other_filter or topic.filter
            new_need = prefixed.at(broker, text, place, language.filter if other_filter else read)
            name = topic.name if topic.publishers else text
            wanted.append(
                new_need._replace(
                    name=name,
                    required=bool(topic.publishers),
                    entry=topic.name,
                    allows_duplicates=topic.allows_duplicates,
                    is_implied=broker in restricted,
                )
            )
        for queue in topic.queues:
            for pattern in _inlet_patterns(queue, language):
                wanted.append(Need(queue.node, pattern, topic.name, queue.place, required=True, is_implied=True))
    for interests, needs in ((topology.publications, published), (topology.subscriptions, wanted)):
        for interest in interests or ():
            text = unshared(interest.filter, interest.syntax or topology.syntax)
            if interest.syntax is not None:
                pattern = language.filter(text, interest.syntax)
                new_need = Need(interest.broker, pattern, interest.filter, interest.place)
            elif needs is published:
                new_need = prefixed.published_at(interest.broker, text, interest.place)
            else:
                new_need = prefixed.at(interest.broker, text, interest.place, language.filter)
            needs.append(new_need._replace(local=interest.local, is_implied=interest.is_implied))
    if not published and (wanted or not (topics or topology.publications is not None)):
        # No publications are declared, so any broker may publish any topic.
        published = [Need(index, None, "", topology.place) for index, _ in enumerate(topology.brokers)]
    return tuple(published), tuple(wanted)


def joined_prefixes(
    topology: Topology, arcs: Sequence[tuple[int, int, Sequence[ArcFilter]]], subscriptions: Sequence[Need]
) -> tuple[tuple[int, Tokens], ...]:
    """Return each broker and prefix whose topics must stay together. An arc is its tail, its head and its filters.

    The reductions divide the topics of a broker by prefix, and follow each part alone (see
    `momlint.model.bridged.families`). If a link adds ``eu/`` to ``sales/#``, a subscriber of ``#`` may get a copy from
    both parts. The prefix of such a subscription joins the parts.
    """
    if not any(_renames_subscription(entries) for _, _, entries in arcs):
        return ()
    servers = _Servers(topology)
    subscribed: dict[int, set[Tokens]] = defaultdict(set)
    for need in subscriptions:
        if need.is_part:
            for broker in servers.of(need.broker):
                subscribed[broker].add(prefix_of(need.arriving))
        elif need.needs_one_copy and need.pattern is not None and not need.pattern.is_topic:
            prefixes = {prefix_of(need.pattern), *(prefix_of(pattern) for _, pattern in need.elsewhere)}
            for broker in servers.of(need.broker):
                subscribed[broker] |= prefixes
    joined = {(broker, prefix) for broker, prefixes in subscribed.items() for prefix in prefixes}
    # A search may omit a leaf with its link, so the sender and its standbys must join those topics too.
    standbys: dict[int, set[int]] = defaultdict(set)
    for link in topology.links:
        for end, others in link.alternatives:
            standbys[end].update(others)
    for tail, head, entries in arcs:
        if head in subscribed:
            prefixes = (
                {prefix_of(entry.pattern) for entry in entries} if _renames_subscription(entries) else subscribed[head]
            )
            joined.update((sender, prefix) for sender in (tail, *standbys[tail]) for prefix in prefixes)
    return tuple(sorted(joined))


def _renames_subscription(entries: Sequence[ArcFilter]) -> bool:
    return any(entry.add or entry.strip for entry in entries)


class _Servers:
    """The brokers at which the subscribers of another may end up."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
        self._clusters = {node: cluster.nodes for cluster in topology.clusters for node in cluster.nodes}

    def of(self, broker: int) -> Iterator[int]:
        topology, own = self._topology, self._topology.brokers[broker]
        yield broker
        yield from targets_of(topology.takeover, broker, "subscribers")
        if own.host in self._numbers and topology.takeover:
            yield from topology.with_hosted(targets_of(topology.takeover, self._numbers[own.host], "subscribers"))
        yield from (self._numbers[node] for node in self._clusters.get(own.id, ()) if node in self._numbers)


class _PrefixedNeeds:
    """Makes the needs whose filters get the prefix of their broker."""

    def __init__(self, topology: Topology, language: Language) -> None:
        self._topology = topology
        self._language = language
        self._prefixes = list(dict.fromkeys(broker.prefix for broker in topology.brokers))

    def at(self, broker: int, name: str, place: Place, read: Callable[[str], Pattern]) -> Need:
        return self._need(broker, name, place, lambda prefix: read(prefix + name))

    def published_at(self, broker: int, name: str, place: Place, *, is_filter: bool = True) -> Need:
        if not is_filter:
            return self.at(broker, name, place, self._language.topic)
        return self._need(broker, name, place, lambda prefix: self._language.publication(prefix, name))

    def _need(self, broker: int, name: str, place: Place, behind: Callable[[str], Pattern]) -> Need:
        pattern = behind(self._topology.brokers[broker].prefix)
        if len(self._prefixes) == 1:
            return Need(broker, pattern, name, place)
        elsewhere = tuple((prefix, behind(prefix)) for prefix in self._prefixes)
        return Need(broker, pattern, name, place, elsewhere)


def by_broker(needs: Sequence[Need]) -> dict[int, list[Need]]:
    """Group publications or subscriptions by their broker."""
    grouped: dict[int, list[Need]] = {}
    for need in needs:
        grouped.setdefault(need.broker, []).append(need)
    return grouped


class NeedIndex:
    """Finds the publications or subscriptions of a broker by their prefixes."""

    def __init__(self, needs_at: Mapping[int, list[Need]]) -> None:
        self._needs_at = needs_at
        self._indexes: dict[int, PrefixIndex] = {}

    def along(self, broker: int, prefix: Tokens) -> list[Need]:
        """Return, in order, the needs at a broker that may match a topic with a prefix."""
        needs = self._needs_at.get(broker, [])
        if len(needs) <= FEW_NEEDS:
            return needs
        return [needs[number] for number in self._index(broker).along(prefix)]

    def along_any(self, broker: int, prefixes: Iterable[Tokens]) -> list[Need]:
        """Like `along`, for the topics with any of some prefixes."""
        needs = self._needs_at.get(broker, [])
        if len(needs) <= FEW_NEEDS:
            return needs
        numbers = set[int]().union(*map(self._index(broker).along, prefixes))
        return [needs[number] for number in sorted(numbers)]

    def _index(self, broker: int) -> PrefixIndex:
        if broker not in self._indexes:
            self._indexes[broker] = PrefixIndex(prefix_of(need.pattern) for need in self._needs_at[broker])
        return self._indexes[broker]


def declared_topics(topology: Topology) -> Sequence[Topic]:
    """Return the entries of ``topics`` that limit what clients publish and subscribe to."""
    return () if topology.partial_topics else topology.topics


def overlapping_filter(topology: Topology, key: str) -> str | None:
    """Return the filter of the written entry, if resolution has made the entry `key` for one of its overlaps."""
    sharing = topology.sharing.get(key)
    return None if sharing is None or sharing.source is None else sharing.subscribed


def entry_subscribers(topology: Topology, language: Language) -> Iterator[Need]:
    """Yield the subscribers of entries that `needs_of` does not list with the filter of their entry.

    Those are the queues, the clients with known rights, and the subscribers in the requirements of a deployment. They
    create no demand.
    """
    prefixed, renames = _PrefixedNeeds(topology, language), _renames(topology)
    for topic in topology.topics:
        if not (topology.partial_topics or topic.queues or topic.clients):
            continue
        text = topic.arrives_as or topic.filter
        read = language.filter if topic.is_filter or topic.arrives_as else language.topic
        restricted = _restricted_clients(topic) if renames else {}
        needs: list[Need] = []
        for broker, place in topic.subscriber_places():
            if broker in restricted:
                for client in restricted[broker]:
                    needs += _readable_parts(prefixed.at(broker, text, client.place, read), client, language)
            elif topology.partial_topics:
                needs.append(prefixed.at(broker, text, place, read))
        for queue in topic.queues:
            own = prefixed.at(queue.node, text, queue.place, read)
            needs += _queue_needs(own, queue, topic, topology, language)
        for need in needs:
            yield need._replace(entry=topic.name, allows_duplicates=topic.allows_duplicates)


def _renames(topology: Topology) -> bool:
    return any(entry.strip or entry.add or entry.to for link in topology.links for entry in link.filters or ())


def _restricted_clients(topic: Topic) -> dict[int, list[ClientEnd]]:
    """Return the subscribing clients at each broker whose subscribers all have known read rights."""
    if not topic.clients or topic.allows_duplicates or not (topic.arrives_as or topic.is_filter):
        return {}
    clients_at: dict[int, list[ClientEnd]] = {}
    for client in topic.clients_in("subscribers"):
        if not client.queue:
            clients_at.setdefault(client.broker, []).append(client)
    for broker in topic.named_subscribers:
        clients_at.pop(broker, None)
    return {broker: own for broker, own in clients_at.items() if all(end.hop.readable is not None for end in own)}


def _readable_parts(need: Need, client: ClientEnd, language: Language) -> Iterator[Need]:
    """Yield a part of a subscription for each filter that lets its client read. The first matching filter applies."""
    denied: tuple[Pattern, ...] = ()
    for text, denies in client.hop.readable or ():
        pattern = language.filter(text)
        if denies:
            denied += (pattern,)
        else:
            yield need._replace(name=client.name, pattern=pattern, elsewhere=(), arriving=need.pattern, denied=denied)


def _queue_needs(
    need: Need, queue: QueueSubscriber, topic: Topic, topology: Topology, language: Language
) -> list[Need]:
    """Return the subscriptions of a queue. `need` has the filter of its entry, but the queue may take other names."""
    assert need.pattern is not None
    patterns = _inlet_patterns(queue, language)
    inlet = [need._replace(pattern=pattern, elsewhere=()) for pattern in patterns]
    if topic.allows_duplicates:
        sets = TopicSets(language)
        takes_own_name = any(sets.overlap(need.pattern, pattern) for pattern in patterns)
        takes_more = not all(sets.covers(need.pattern, pattern) for pattern in patterns)
        return [need] if takes_own_name and takes_more else inlet
    if not topic.publishers or any(denies for _, denies in queue.inlet.filters):
        return []  # The bindings of the queue still count by name.
    # The queue's filters also match the topics of other entries, which may allow duplicates.
    published = language.publication(topology.brokers[topic.publishers[0]].prefix, topic.filter)
    return [part._replace(published=published, arriving=need.pattern if topic.arrives_as else None) for part in inlet]


def _inlet_patterns(queue: QueueSubscriber, language: Language) -> list[Pattern]:
    return [language.filter(text, queue.inlet.syntax) for text, denies in queue.inlet.filters if not denies]
