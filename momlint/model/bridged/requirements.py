"""Converts the entries of ``topics`` into the requirements that the delivery check and the certificates read.

A requirement names a topic filter, its publishers, the subscribers that must get it, and the brokers and clients that
must ``never`` get it. `momlint.prove.bridged.requirements` derives further ones. Each of those concerns a `TopicPart`,
such as ``sales/#`` without ``sales/test/#``.

Brokers are numbers in the `BridgedNetwork`. The `moved` methods apply a failover.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.search import reachable
from momlint.findings import Place
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.link_filters import overlap
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.scenarios import Moves
from momlint.model.bridged.subscriptions import Need, overlapping_filter
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.topology.covering import TopicIndex, covers
from momlint.model.topology.covering import overlap as filters_overlap
from momlint.model.topology.forbidden import ForbiddenBrokers
from momlint.model.topology.resolved import LinkFilter, QueueSubscriber, Topic
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.topic_numbers import with_prefix

#: The most names that one filter may get.
_MOST_NAMES = 50_000


class Subscriber(NamedTuple):
    """A broker that must receive a topic. With `queue`, the messages at `broker` must also enter that queue.

    With `client`, they must then cross that client's link (see `EndNodes`).
    """

    broker: int
    place: Place
    queue: QueueSubscriber | None = None
    client: ClientEnd | None = None

    @property
    def is_broker(self) -> bool:
        """Return whether the entry names only the broker."""
        return self.queue is None and self.client is None

    @property
    def destination(self) -> tuple[int, str | None, ClientEnd | None]:
        """Return the broker, the queue's name and the client. A takeover can give several entries one destination."""
        return self.broker, None if self.queue is None else self.queue.name, self.client

    @property
    def reader(self) -> ClientEnd | None:
        """Return the client if known rights limit the topics that it gets here. Otherwise return None."""
        client = self.client
        if client is None or self.queue is not None or client.broker != self.broker:
            return None
        return None if client.hop.readable is None else client

    def picks(self) -> list[Subscriber]:
        """Return the subscriber at each other broker that its client may choose."""
        return [Subscriber(pick.broker, self.place, client=pick) for pick in self.client.picks()] if self.client else []

    def moved(self, moves: Mapping[int, int | None]) -> Subscriber | None:
        """Return the subscriber after the moves in `Moves.subscribers`, or None if it is exempt."""
        queue, client = self.queue, self.client
        if queue is None and client is not None:
            client = client.after(moves)
            return None if client is None else Subscriber(client.broker, self.place, client=client)
        if queue is not None and queue.is_floating and self.broker not in moves:
            client = client and client.after(moves)
            return self._replace(client=client) if client and client.lacks_address else self
        home = self.broker if queue is None else queue.broker
        standby = moves.get(home, home)
        if standby is None:
            return None
        if standby == home:
            return self
        if queue is None:
            return self._replace(broker=standby)
        # The consumers move to the queue of the same name. MOM816 reports a standby whose queues are unknown.
        other = next((other for other in queue.standbys if other.broker == standby), None)
        if client is not None:
            addresses = tuple(address for address in client.standbys if address.broker == standby)
            client = replace(client, standbys=addresses).after(moves)
        return None if other is None else Subscriber(other.node, self.place, other, client)


class Binding(Subscriber):
    """A ``local`` subscription. It is part of its broker's configuration, so a takeover does not move it."""

    __slots__ = ()

    def moved(self, moves: Mapping[int, int | None]) -> Subscriber | None:
        """Return the subscriber, or None if its broker has failed."""
        return self if moves.get(self.broker, self.broker) == self.broker else None


class TopicPart(NamedTuple):
    """Disjoint `sets` of topics, under the names that they have at `broker`."""

    broker: int
    sets: tuple[Constrained, ...]

    def with_prefix_of(self, net: BridgedNetwork, server: int, published: Pattern) -> list[Constrained]:
        """Return the sets with the topic prefix of `server`. `published` is the whole filter there."""
        old, new = net.prefixes[self.broker], net.prefixes[server]
        with_new_prefix = partial(with_other_prefix, old=old, new=new, separator=net.language.separator)

        # No client can publish the prefix alone.
        empty_topics = whole(exactly(new)), whole(exactly((*new, "")))
        renamed = []
        for inside, outside in self.sets:
            renamed.append(
                Constrained(
                    (whole(published), *map(with_new_prefix, inside)), (*empty_topics, *map(with_new_prefix, outside))
                )
            )
        return renamed


class Requirement(NamedTuple):
    """An entry of ``topics`` or a derived requirement, with the brokers at which its clients are.

    The name of its `topic` is a unique key.
    """

    topic: Topic
    publishers: tuple[int, ...]
    subscribers: tuple[Subscriber, ...]
    never: Collection[int]
    #: The clients in ``never``, once for each broker from which they may read.
    readers: tuple[ClientEnd, ...] = ()
    #: The clients among the publishers.
    writers: tuple[ClientEnd, ...] = ()
    #: In a derived requirement, these replace the filter and the ``arrives_as`` of `topic`.
    publication: Need | None = None
    subscription: Need | None = None
    #: The topics that it concerns, unless they are all those of its filter.
    part: TopicPart | None = None
    #: The key of the entry, or the filter of the subscription, from which it is derived.
    declared_as: str | None = None

    @property
    def label(self) -> str:
        """Return the name that findings use."""
        return self.declared_as or self.topic.name

    @property
    def entry(self) -> str | None:
        """Return the key of the entry of ``topics`` for which its results count, or None for ``subscriptions``."""
        return self.label if self.subscription is None else self.subscription.entry

    @property
    def has_clients(self) -> bool:
        """Return whether a required route begins or ends at a client."""
        if not (self.topic.clients and self.publishers and self.subscribers):
            return False
        return bool(self.writers) or any(subscriber.client for subscriber in self.subscribers)

    def with_picks(self) -> Requirement:
        """Return the requirement with each client also at the other brokers that it may choose."""
        if not self.topic.clients:
            return self
        writers = dict.fromkeys((*self.writers, *(pick for writer in self.writers for pick in writer.picks())))
        known = set(self.subscribers)
        picks = (pick for subscriber in self.subscribers for pick in subscriber.picks() if pick not in known)
        return self._replace(
            publishers=tuple(dict.fromkeys((*self.publishers, *(writer.broker for writer in writers)))),
            subscribers=(*self.subscribers, *picks),
            writers=tuple(writers),
        )

    @property
    def forbids(self) -> bool:
        """Return whether some broker or client must not get the topics."""
        return bool(self.never or self.readers)

    @property
    def accepts_other_names(self) -> bool:
        """Return whether a topic may satisfy a subscriber under another name than it was published with."""
        return bool(self.topic.arrives_as or self.subscription) or any(end.queue for end in self.subscribers)

    @property
    def stated_routes(self) -> int:
        """Return `routes`, but count each of the clients that share a broker."""
        return self.topic.routes if self.topic.clients else self.routes

    @property
    def routes(self) -> int:
        """Return the number of pairs of a publisher and a subscriber. A broker needs no route to itself."""
        local = {subscriber.broker for subscriber in self.subscribers if subscriber.is_broker}
        return len(self.publishers) * len(self.subscribers) - len(local.intersection(self.publishers))

    def moved(self, moves: Moves) -> Requirement:
        """Return the requirement after the clients of some brokers have moved. It omits exempt clients."""
        writers = tuple(filter(None, (writer.after(moves.publishers) for writer in self.writers)))
        # A broker that only stands for clients follows them, as they may prefer their own standbys.
        of_writers = {writer.broker for writer in self.writers}.difference(self.writers and self.topic.named_publishers)
        publishers = [moves.publishers.get(broker, broker) for broker in self.publishers if broker not in of_writers]
        publishers += (writer.broker for writer in writers)
        subscribers = (subscriber.moved(moves.subscribers) for subscriber in self.subscribers)
        unique = {end.destination: end for end in subscribers if end is not None}
        return self._replace(
            publishers=tuple(dict.fromkeys(broker for broker in publishers if broker is not None)),
            subscribers=tuple(unique.values()),
            writers=writers,
            readers=tuple(
                reader if (standby := moves.subscribers.get(reader.broker)) is None else reader.moved(standby)
                for reader in self.readers
            ),
        )

    def without(self, brokers: Collection[int]) -> Requirement:
        """Return the requirement without the publishers and subscribers at some brokers."""
        return self._replace(
            publishers=tuple(broker for broker in self.publishers if broker not in brokers),
            subscribers=tuple(end for end in self.subscribers if end.broker not in brokers),
            writers=tuple(writer for writer in self.writers if writer.broker not in brokers),
        )

    def published(self, net: BridgedNetwork, broker: int) -> Pattern:
        """Return the pattern of the topics as `broker` calls them. See `topics` for the exact set."""
        if self.publication is not None and (pattern := net.as_called(self.publication, broker).pattern):
            return pattern
        prefix = net.topology.brokers[broker].prefix
        if self.topic.is_filter:
            return net.language.publication(prefix, self.topic.filter)
        return net.language.topic(prefix + self.topic.filter)

    def topics(self, net: BridgedNetwork, broker: int) -> Sequence[Constrained]:
        """Return disjoint sets of the topics, as a publishing broker calls them."""
        published = self.published(net, broker)
        if self.part is None:
            return [Constrained((whole(published),), ())]
        if published is self.published(net, self.part.broker):
            return self.part.sets
        return self.part.with_prefix_of(net, broker, published)

    def narrowed(self, net: BridgedNetwork, sets: TopicSets, condition: Constrained) -> Requirement | None:
        """Return the requirement for the topics that meet a condition at its first publisher, or None if none does."""
        first, kept, is_whole = self.publishers[0], [], True
        for inside, outside in self.topics(net, first):
            overlapping = [other for other in condition.outside if sets.example(Constrained((*inside, other), outside))]
            both = Constrained((*inside, *condition.inside), (*outside, *overlapping))
            is_whole = is_whole and both == (inside, outside)
            if sets.example(both) is not None:
                kept.append(both)
        if not kept:
            return None
        return self if is_whole else self._replace(part=TopicPart(first, tuple(kept)))

    def within(self, net: BridgedNetwork, sets: TopicSets, need: Need) -> Requirement:
        """Return the requirement for the topics that its filter has in common with an overlapping one."""
        first = self.publishers[0]
        own, other = self.published(net, first), net.as_called(need, first).pattern
        if other is None or sets.covers(other, own):
            return self
        # A filter with its own syntax stays the same after a takeover, whereas the others get the target's prefix.
        moves_alike = not net.has_several_prefixes or (
            need.elsewhere and (self.publication is None or self.publication.elsewhere)
        )
        if moves_alike and sets.covers(own, other):
            # The entry that publishes the topics still decides their stores.
            entry = need.entry if self.publication is None else self.publication.entry
            return self._replace(publication=need._replace(entry=entry))
        return self._replace(part=TopicPart(first, (Constrained((whole(own), whole(other)), ()),)))

    def arriving(self, net: BridgedNetwork, broker: int) -> Pattern | None:
        """Return the filter that the topics must match at `broker`, or None if they must keep their names."""
        if self.subscription is not None:
            return net.as_called(self.subscription, broker).pattern
        text = self.topic.arrives_as
        return None if text is None else net.language.filter(net.topology.brokers[broker].prefix + text)

    def accepts(self, net: BridgedNetwork, subscriber: Subscriber, matches: Callable[[Pattern], bool]) -> bool | None:
        """Return whether a topic name satisfies a subscriber. `matches` tests that name against a filter.

        Return None if no filter decides this. The topic must then arrive under its published name.
        """
        arriving = self.arriving(net, subscriber.broker)
        if arriving is not None and not matches(arriving):
            return False
        if subscriber.queue is not None:
            filters = queue_filters(net, subscriber.queue)
            return next((not denies for pattern, denies in filters if matches(pattern)), False)
        if subscriber.reader is not None and not may_read(net, subscriber.reader, matches):
            return False
        return None if arriving is None else True

    def needs(self, net: BridgedNetwork) -> Iterator[Need]:
        """Yield the subscriptions of the subscribers. They create demand on the links that forward only on demand."""
        if self.subscription is not None:
            return  # The topology already has these subscriptions.
        written = overlapping_filter(net.topology, self.label)
        for broker, place, queue, _ in self.with_picks().subscribers:
            if written is not None:
                patterns = [net.language.filter(net.topology.brokers[broker].prefix + written)]
            elif queue is None:
                patterns = [self.arriving(net, broker) or self.published(net, broker)]
            else:
                patterns = [pattern for pattern, denies in queue_filters(net, queue) if not denies]
            yield from (Need(broker, pattern, self.topic.name, place, required=True) for pattern in patterns)


def requirements_of(net: BridgedNetwork, topics: Iterable[Topic] | None = None) -> list[Requirement]:
    """Return the entries of ``topics``, or of some `topics`, with publishers, and subscribers or forbidden brokers."""
    if topics is None:
        topics = net.topology.topics
    requirements = []
    for topic in topics:
        subscribers, readers = _subscribers(topic), tuple(_readers(net, topic))
        if topic.publishers and (subscribers or topic.never or readers):
            writers = tuple(topic.clients_in("publishers"))
            requirements.append(Requirement(topic, topic.publishers, subscribers, topic.never, readers, writers))
    return requirements


class _Mirror(NamedTuple):
    broker: int
    prefix: str


class Flow(NamedTuple):
    """All links from one broker to another. MirrorMaker runs them as one."""

    source: int
    target: int


def has_returned(net: BridgedNetwork, broker: int, prefix: str) -> bool:
    """Return whether a mirror's prefix has the alias of a Kafka cluster, so that no flow writes it there."""
    topology = net.topology
    skips_visited = topology.guard is not None and topology.guard.visited == "broker"
    return skips_visited and topology.syntax_facts.has_mirrors and f".{net.names[broker]}." in f".{prefix}"


class MirroredNames:
    """Follows the filters of one topology's flows.

    With the Kafka flows ``east → hub → west``, the topic ``orders`` has no prefix at ``east``, ``east.`` at ``hub``,
    and ``hub.east.`` at ``west``. The checker of certificates needs these prefixes too, so this class does not use the
    search.
    """

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self._filters: dict[int, tuple[TopicIndex, dict[str, LinkFilter]]] = {}

    def prefixes(
        self, text: str, publishers: Collection[int], subscribers: Collection[int], arrives_as: str
    ) -> Mapping[int, list[str]]:
        """Return the prefixes at each broker that lead to a name which a subscriber reads. Raises `TooLarge`."""
        prefixes: dict[int, list[str]] = defaultdict(list)
        for broker, prefix in self._on_routes(text, publishers, subscribers, arrives_as):
            prefixes[broker].append(prefix)
        return prefixes

    def flows(
        self, text: str, publishers: Collection[int], subscribers: Collection[int], arrives_as: str
    ) -> Iterator[tuple[Flow, str]]:
        """Yield each flow that writes one of those names, with the prefix at its target. Raises `TooLarge`."""
        for mirror, senders in self._on_routes(text, publishers, subscribers, arrives_as).items():
            for sender in senders:
                yield Flow(sender.broker, mirror.broker), mirror.prefix

    def _on_routes(
        self, text: str, publishers: Collection[int], subscribers: Collection[int], arrives_as: str
    ) -> dict[_Mirror, list[_Mirror]]:
        """Return the topics that lead to a name which a subscriber reads, each with those that it copies."""
        mirrors = [_Mirror(broker, "") for broker in publishers]
        senders: dict[_Mirror, list[_Mirror]] = {mirror: [] for mirror in mirrors}
        for mirror in mirrors:
            for after in self._mirrors(mirror, text):
                if after not in senders:
                    senders[after] = []
                    mirrors.append(after)
                senders[after].append(mirror)
            if len(mirrors) > _MOST_NAMES:
                raise TooLarge
        at_subscribers = (mirror for mirror in mirrors if mirror.broker in subscribers)
        read = [
            mirror
            for mirror in at_subscribers
            if filters_overlap(arrives_as, with_prefix(mirror.prefix, text), "kafka")
        ]
        return {mirror: senders[mirror] for mirror in sorted(reachable(read, senders.__getitem__))}

    def may_carry(self, link: int, name: str) -> bool:
        """Return whether the link with some number may forward a topic, or some topics of a filter."""
        return next(self._added(link, name), None) is not None

    def _mirrors(self, mirror: _Mirror, text: str) -> Iterator[_Mirror]:
        name = with_prefix(mirror.prefix, text)
        for number in self._net.outs[mirror.broker]:
            arc = self._net.arcs[number]
            if has_returned(self._net, arc.head, mirror.prefix):
                continue
            for prefix in self._added(arc.link, name):
                # Only a loop, which MOM801 reports, adds one prefix twice.
                if not prefix or f".{prefix}" not in f".{mirror.prefix}":
                    yield _Mirror(arc.head, prefix + mirror.prefix)

    def _added(self, link: int, name: str) -> Iterator[str]:
        """Yield the prefix that each filter of a link adds to the topics `name`. The first match decides."""
        filters = self._net.topology.links[link].filters
        if filters is None:
            yield ""
            return
        if link not in self._filters:
            by_text: dict[str, LinkFilter] = {}
            for entry in filters:
                by_text.setdefault(entry.filter, entry)
            self._filters[link] = TopicIndex(by_text, "kafka"), by_text
        index, by_text = self._filters[link]
        for text in index.overlapping(name):
            if not by_text[text].deny:
                yield by_text[text].add
            if covers(text, name, "kafka"):
                return


def forbidden_brokers(requirements: Iterable[Requirement]) -> set[int]:
    """Return the brokers in any ``never`` of some requirements, and those of its clients.

    Thousands of entries may share one list, so each list is read once.
    """
    brokers: set[int] = set()
    # For each pair of lists, by identity, the subscribers that `never_others` has spared in every entry so far.
    spared: dict[tuple[int, int], Collection[int]] = {}
    for requirement in requirements:
        never = requirement.never
        brokers.update(reader.broker for reader in requirement.readers)
        if not isinstance(never, ForbiddenBrokers):
            brokers.update(never)
        elif (lists := (id(never.always), id(never.others))) in spared:
            brokers.update(broker for broker in spared[lists] if broker in never)
            spared[lists] = never.subscribers.intersection(spared[lists])
        else:
            brokers.update(never)
            spared[lists] = never.subscribers
    return brokers


def _subscribers(topic: Topic) -> tuple[Subscriber, ...]:
    """Return the brokers, queues and clients that must get a topic.

    A client replaces the other subscribers that are declared at its place. A client that names a queue subscribes at
    the queue's node, and is omitted if the topic lacks that queue.
    """
    subscribers = [Subscriber(broker, place) for broker, place in topic.subscriber_places()]
    subscribers += [Subscriber(queue.node, queue.place, queue) for queue in topic.queues]
    clients = topic.clients_in("subscribers")
    if not clients:
        return tuple(subscribers)
    places = {client.place for client in clients}
    subscribers = [subscriber for subscriber in subscribers if subscriber.place not in places]
    queues = {(queue.broker, queue.name): queue for queue in topic.queues}
    for client in clients:
        if not client.queue:
            subscribers.append(Subscriber(client.broker, client.place, client=client))
        elif (queue := queues.get((client.broker, client.queue))) is not None:
            subscribers.append(Subscriber(queue.node, client.place, queue, client))
    return tuple(subscribers)


def _readers(net: BridgedNetwork, topic: Topic) -> Iterator[ClientEnd]:
    """Yield the clients in ``never`` that get messages, at their brokers and at the streams of their clusters.

    The right to read a topic does not decide who may consume a stream, so the rights at a stream are unknown.
    """
    for client in topic.clients_in("never"):
        if client.hop.is_observer:
            continue
        yield client
        for broker in (client.broker, *client.peers):
            yield from map(client.moved, net.streams_at.get(broker, ()))


def may_read(net: BridgedNetwork, client: ClientEnd, matches: Callable[[Pattern], bool]) -> bool:
    """Return whether a client may read the name that `matches` tests. Unknown rights may allow any name."""
    if client.hop.readable is None:
        return True
    return next((not denies for pattern, denies in read_filters(net, client) if matches(pattern)), False)


def read_filters(net: BridgedNetwork, client: ClientEnd) -> list[tuple[Pattern, bool]]:
    """Return the known filters of the topics that a client may read, as `queue_filters` does."""
    return [(net.language.filter(text), denies) for text, denies in client.hop.readable or ()]


def queue_filters(net: BridgedNetwork, queue: QueueSubscriber) -> list[tuple[Pattern, bool]]:
    """Return the filters that select a queue's topics, each with whether it denies. The first match applies."""
    return [(net.language.filter(text, queue.inlet.syntax), denies) for text, denies in queue.inlet.filters]


def unchanged(net: BridgedNetwork, topic: Tokens, publisher: int, subscriber: int) -> Tokens:
    """Return the name that a publisher's topic has at a subscriber if only the brokers' prefixes differ."""
    return (*net.prefixes[subscriber], *topic[len(net.prefixes[publisher]) :])


def with_other_prefix(constraint: Constraint, old: Tokens, new: Tokens, separator: str) -> Constraint:
    """Return a constraint on topics that begin with `old`, after `new` has replaced that prefix."""
    places = constraint.places if overlap(constraint.strip, old) else frozenset()
    for token in old[len(constraint.strip) :]:
        places = constraint.pattern.step(places, token, separator)
    return Constraint(constraint.pattern, (*new, *constraint.strip[len(old) :]), places)
