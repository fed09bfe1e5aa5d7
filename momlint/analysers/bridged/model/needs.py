"""Lists the publications and subscriptions of a bridged topology, from its entries and from its two lists."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import Language, Pattern, TopicSets
from momlint.analysers.bridged.matching.tokenising import unshared
from momlint.findings import Place
from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology


class Need(NamedTuple):
    """A publication or subscription at a broker.

    `name` is the filter as written, and a `pattern` of None matches all topics. `elsewhere` gives the pattern for each
    broker prefix. With `local`, local publishers satisfy the subscription if no publications are declared. If
    `required`, it is a subscriber of an entry of ``topics`` that has publishers. `entry` is the key of the entry that
    lists its broker.

    A subscription `is_implied` if it only stands for whoever consumes at a broker, as a configured binding does. Its
    copies are counted by name, and an entry that `allows_duplicates` speaks for it. One that has `published` is one
    of the filters of a queue. It counts only the messages that are published on those topics, together with the others.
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

    @property
    def needs_one_copy(self) -> bool:
        """Return whether a declared subscriber must get a message once, under all the names that it matches."""
        return not (self.allows_duplicates or self.is_implied)


class _PrefixedNeeds:
    """Makes the needs whose filters get the prefix of their broker."""

    def __init__(self, topology: Topology, language: Language) -> None:
        self._topology = topology
        self._language = language
        self._prefixes = list(dict.fromkeys(broker.prefix for broker in topology.brokers))

    def at(
        self, broker: int, name: str, place: Place, read: Callable[[str], Pattern], *, publishes: bool = False
    ) -> Need:
        join = self._language.published if publishes else str.__add__
        pattern = read(join(self._topology.brokers[broker].prefix, name))
        if len(self._prefixes) == 1:
            return Need(broker, pattern, name, place)
        elsewhere = tuple((prefix, read(join(prefix, name))) for prefix in self._prefixes)
        return Need(broker, pattern, name, place, elsewhere)


def by_broker(needs: Sequence[Need]) -> dict[int, list[Need]]:
    """Group publications or subscriptions by their broker."""
    grouped: dict[int, list[Need]] = {}
    for need in needs:
        grouped.setdefault(need.broker, []).append(need)
    return grouped


def declared_topics(topology: Topology) -> Sequence[Topic]:
    """Return the entries of ``topics`` that limit what clients publish and subscribe to."""
    return () if topology.partial_topics else topology.topics


def overlapping_filter(topology: Topology, key: str) -> str | None:
    """Return the filter of the written entry, if resolution has made the entry `key` for one of its overlaps."""
    sharing = topology.sharing.get(key)
    return None if sharing is None or sharing.source is None else sharing.subscribed


def needs_of(topology: Topology, language: Language) -> tuple[tuple[Need, ...], tuple[Need, ...]]:
    """Return the publications and the subscriptions, from ``topics``, ``publications`` and ``subscriptions``."""
    published, wanted = [], []
    need = _PrefixedNeeds(topology, language).at
    topics = declared_topics(topology)
    # An entry for an overlap has only a part of its subscribers' filter. The rest can also create demand, or get copies
    # of an entry that shares no publishers.
    needs_whole_filters = any(link.demand_hops is not None for link in topology.links)
    needs_whole_filters |= any(topic.arrives_as for topic in topics)
    for topic in topics:
        read: Callable[[str], Pattern] = language.filter if topic.is_filter else language.topic
        for broker in topic.publishers:
            publication = need(broker, topic.filter, topic.place, read, publishes=True)
            published.append(publication._replace(name=topic.name, entry=topic.name))
        other_filter = topic.arrives_as or (needs_whole_filters and overlapping_filter(topology, topic.name))
        for broker, place in topic.subscriber_places():
            text = other_filter or topic.filter
            new_need = need(broker, text, place, language.filter if other_filter else read)
            name = topic.name if topic.publishers else text
            wanted.append(
                new_need._replace(
                    name=name,
                    required=bool(topic.publishers),
                    entry=topic.name,
                    allows_duplicates=topic.allows_duplicates,
                )
            )
        for queue in topic.queues:
            for pattern in _inlet_patterns(queue, language):
                wanted.append(Need(queue.node, pattern, topic.name, queue.place, required=True, is_implied=True))
    for interests, needs in ((topology.publications, published), (topology.subscriptions, wanted)):
        for interest in interests or ():
            if interest.syntax is None:
                text = unshared(interest.filter, topology.syntax)
                new_need = need(interest.broker, text, interest.place, language.filter, publishes=needs is published)
            else:
                pattern = language.filter(unshared(interest.filter, interest.syntax), interest.syntax)
                new_need = Need(interest.broker, pattern, interest.filter, interest.place)
            needs.append(new_need._replace(local=interest.local, is_implied=interest.is_implied))
    if not published and (wanted or not (topics or topology.publications is not None)):
        # No publications are declared, so any broker may publish any topic.
        published = [Need(index, None, "", topology.place) for index, _ in enumerate(topology.brokers)]
    return tuple(published), tuple(wanted)


def entry_subscribers(topology: Topology, language: Language) -> Iterator[Need]:
    """Yield the subscribers of entries that `needs_of` does not list with the filter of their entry.

    Those are the queues, and the subscribers in the requirements of a deployment. They create no demand.
    """
    prefixed = _PrefixedNeeds(topology, language)
    for topic in topology.topics:
        if not (topology.partial_topics or topic.queues):
            continue
        text = topic.arrives_as or topic.filter
        read = language.filter if topic.is_filter or topic.arrives_as else language.topic
        needs = []
        if topology.partial_topics:
            needs += [prefixed.at(broker, text, place, read) for broker, place in topic.subscriber_places()]
        for queue in topic.queues:
            own = prefixed.at(queue.node, text, queue.place, read)
            needs += _queue_needs(own, queue, topic, topology, language)
        for need in needs:
            yield need._replace(entry=topic.name, allows_duplicates=topic.allows_duplicates)


def _queue_needs(
    need: Need, queue: QueueSubscriber, topic: Topic, topology: Topology, language: Language
) -> list[Need]:
    """Return the subscriptions of a queue. `need` has the filter of its entry, but the queue may take other names."""
    assert need.pattern is not None
    sets = TopicSets(language)
    inlet = [need._replace(pattern=pattern, elsewhere=()) for pattern in _inlet_patterns(queue, language)]
    takes_own_name = any(part.pattern is not None and sets.overlap(need.pattern, part.pattern) for part in inlet)
    if topic.allows_duplicates:
        return [need] if takes_own_name else inlet
    needs = [need] if takes_own_name else []
    is_exact = not (queue.inlet.caveats or any(denies for _, denies in queue.inlet.filters))
    if is_exact and topic.publishers and not topic.arrives_as:
        # The queue's filters also match the topics of other entries, which may allow duplicates.
        published = language.filter(language.published(topology.brokers[topic.publishers[0]].prefix, topic.filter))
        needs += [part._replace(published=published) for part in inlet]
    return needs


def _inlet_patterns(queue: QueueSubscriber, language: Language) -> list[Pattern]:
    return [language.filter(text, queue.inlet.syntax) for text, denies in queue.inlet.filters if not denies]
