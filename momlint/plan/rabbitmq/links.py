"""Plans each direction of a link as a federation link or a shovel, with its bindings and queues.

`feeds_of` turns the ``topics`` of a link into bindings. The first matching filter applies, whereas an exchange uses
every matching binding. So ``[{filter: "sales.test.#", deny: true}, "sales.#"]`` becomes the key ``#`` of the exchange
``sales``, with ``test.#`` as an exception.

`Queues` finds the queues of the subscribers, and the replicas of those in which messages wait for a link. `Passages`
finds the queues in which the messages of a ``durable`` route can wait, and `stranding_hops` those that a change
strands.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from typing import Final, NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.search import reachable
from momlint.findings import Place
from momlint.model.facts.backlogs import LIMIT_KEYS, QUEUE_RULES
from momlint.model.facts.forwarding import FEDERATION_HOPS
from momlint.model.network.topics import EVERYTHING, TooMany, Words, covered, has_wildcard, may_meet
from momlint.model.topology.design import filters_of
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Address, Exchanges, reached_queues, renamed
from momlint.model.topology.resolved import Link, LinkFilter
from momlint.plan.design import Design
from momlint.prove.bridged.stores.routes import RouteEnds


class Destination(NamedTuple):
    """Where a link publishes. Without an `exchange` or a `key`, a message keeps its own."""

    exchange: str | None = None
    key: Words | None = None

    @property
    def parts(self) -> list[str]:
        """Return its exchange and its routing key, as far as it has them."""
        exchange = [] if self.exchange is None else [self.exchange]
        return exchange if self.key is None else [*exchange, ".".join(self.key)]


@dataclass(slots=True)
class Selection:
    """The messages of an exchange that match one of `keys`, or one of `gated_keys` and none of `exceptions`."""

    exchange: str
    keys: list[Words] = field(default_factory=list)
    gated_keys: list[Words] = field(default_factory=list)
    exceptions: list[Words] = field(default_factory=list)

    @property
    def is_whole(self) -> bool:
        """Return whether it has all messages of the exchange."""
        return EVERYTHING in self.keys


class Feed(NamedTuple):
    """The messages that a link sends to one destination: those of some exchanges, or those of one `queue`."""

    destination: Destination
    selections: tuple[Selection, ...] = ()
    queue: str | None = None


class Feeds(NamedTuple):
    """The feeds of a link. The other fields have the positions of the filters that no feed can follow."""

    feeds: tuple[Feed, ...]
    #: Those that change routing keys in a way that only another program could.
    rewriting: tuple[int, ...]
    #: Those whose exceptions would also block the messages of an earlier filter.
    interleaved: tuple[int, ...]


class PlannedLink(NamedTuple):
    """One direction of a link. `sources` and `targets` each have an end, followed by its ``alternatives``."""

    link: Link
    is_shovel: bool
    sources: tuple[int, ...]
    targets: tuple[int, ...]
    #: The broker that has the shovel or the upstream, and dials the other end.
    owner: int
    content: Feeds
    max_hops: int
    #: The keys of the policy for its queue at the source.
    limits: dict[str, int]

    @property
    def pushes(self) -> bool:
        """Return whether it runs at its source."""
        return self.owner == self.sources[0]

    @property
    def dialled(self) -> tuple[int, ...]:
        """Return the brokers at the end that it connects to."""
        return self.targets if self.pushes else self.sources

    @property
    def needs_filter(self) -> bool:
        """Return whether it federates only a part of some exchange."""
        selections = (selection for feed in self.content.feeds for selection in feed.selections)
        return not self.is_shovel and not all(selection.is_whole for selection in selections)


def planned_links(design: Design, exchanges: Exchanges) -> Iterator[PlannedLink]:
    """Yield each direction of each link. Links with equal ``topics`` share their feeds. Raises `TooLarge`."""
    topology = design.topology
    known: dict[Hashable, Feeds] = {}
    queue_topics = [f"{DEFAULT_EXCHANGE}.{queue}" for queue in exchanges.queues]
    reached = {(broker, topic) for broker, topic, _ in reached_queues(topology)}
    for arc in design.net.arcs:
        link = topology.links[arc.link]
        is_shovel = link.kind == "shovel" or (link.kind is None and link.unguarded)
        filters = filters_of(link, "amqp")
        spelling = is_shovel, *((entry.filter, entry.deny, entry.strip, entry.add, entry.to) for entry in filters)
        if spelling not in known:
            try:
                known[spelling] = feeds_of(filters, exchanges, is_shovel=is_shovel)
            except TooMany as error:
                raise TooLarge from error
        standbys = dict(link.alternatives)
        sources = tuple(dict.fromkeys((arc.tail, *standbys.get(arc.tail, ()))))
        targets = tuple(dict.fromkeys((arc.head, *standbys.get(arc.head, ()))))
        content = known[spelling]
        if exchanges.queues:
            # A wildcard needs no shovel for a queue that gets no messages at the source.
            read = {topic for topic in queue_topics if any((source, topic) in reached for source in sources)}
            read.update(entry.filter for entry in filters)
            feeds = (feed for feed in content.feeds if not feed.queue or f"{DEFAULT_EXCHANGE}.{feed.queue}" in read)
            content = content._replace(feeds=tuple(feeds))
        pushes = is_shovel and not topology.brokers[arc.tail].external
        yield PlannedLink(
            link=link,
            is_shovel=is_shovel,
            sources=sources,
            targets=targets,
            owner=arc.tail if pushes else arc.head,
            content=content,
            max_hops=arc.max_hops or FEDERATION_HOPS,
            limits=_limits(link, topology.brokers[arc.tail].id),
        )


def feeds_of(filters: Sequence[LinkFilter], exchanges: Exchanges, *, is_shovel: bool) -> Feeds:
    """Return the feeds of a link with some filters. Raises `TooMany`."""
    # The keys that the earlier filters have taken from each exchange. A denied key has no destination.
    taken: dict[str, list[tuple[Words, Destination | None]]] = defaultdict(list)
    selections: dict[Destination, dict[str, Selection]] = defaultdict(dict)
    of_queues, rewriting, interleaved = [], [], []
    for position, entry in enumerate(filters):
        for address in exchanges.matching(entry.filter):
            earlier = taken[address.exchange]
            if covered(address.key, [key for key, _ in earlier]):
                continue
            destination = None if entry.deny else _destination(entry, address, is_shovel=is_shovel)
            exceptions = [key for key, other in earlier if other != destination and may_meet([key], [address.key])]
            earlier.append((address.key, destination))
            if destination is None:
                if not entry.deny:
                    rewriting.append(position)
            elif address.queue is not None:
                of_queues.append(Feed(destination, queue=address.queue))
            else:
                selection = selections[destination].setdefault(address.exchange, Selection(address.exchange))
                if not _add(selection, address.key, exceptions):
                    interleaved.append(position)
    of_exchanges = [Feed(destination, tuple(chosen.values())) for destination, chosen in selections.items()]
    return Feeds((*of_exchanges, *of_queues), tuple(dict.fromkeys(rewriting)), tuple(dict.fromkeys(interleaved)))


@dataclass(slots=True)
class SubscriberQueue:
    """The queue for one topic or filter at a broker. The entry at `place` needs it."""

    broker: int
    filter: str
    place: Place
    replicas: int = 1
    #: Whether an entry states them.
    has_stated_replicas: bool = False
    is_durable: bool = False
    #: Whether its subscribers come only after a ``takeover``.
    is_standby: bool = True


class Queues:
    """The queues that the routes of a design need."""

    def __init__(self, design: Design) -> None:
        self._finder = design.finder
        self._of_subscribers: dict[tuple[int, str], SubscriberQueue] = {}
        #: The topics that leave each broker, with the replicas that they need there.
        self.sent: dict[int, dict[str, int]] = defaultdict(dict)
        for ends in design.routes:
            self._add_subscribers(ends)
            self._add_senders(ends)

    @property
    def of_subscribers(self) -> list[SubscriberQueue]:
        """Return the queues of the subscribers, including those at their ``takeover`` targets."""
        return [*self._of_subscribers.values()]

    def link_replicas(self, sender: int) -> int:
        """Return the replicas of each link's queue at a broker. All topics of a link share that queue."""
        return max(self.sent.get(sender, {}).values(), default=1)

    def is_replicated_at(self, broker: int) -> bool:
        """Return whether a broker has a quorum queue."""
        return broker in self._with_replicas or self.link_replicas(broker) > 1

    @cached_property
    def _with_replicas(self) -> set[int]:
        return {queue.broker for queue in self.of_subscribers if queue.replicas > 1}

    def _add_subscribers(self, ends: RouteEnds) -> None:
        topic, subscribed = ends.requirement.topic, ends.subscribed_filter
        for broker in ends.subscribers:
            if (broker, subscribed) not in self._of_subscribers:
                self._of_subscribers[broker, subscribed] = SubscriberQueue(broker, subscribed, topic.place)
            queue = self._of_subscribers[broker, subscribed]
            queue.replicas = max(queue.replicas, self._replicas(ends, broker))
            queue.has_stated_replicas |= topic.replicas is not None
            queue.is_durable |= topic.durable
            queue.is_standby &= broker in ends.subscriber_standbys

    def _add_senders(self, ends: RouteEnds) -> None:
        if not self._finder.stores.are_designed:
            return
        subscribers = {*ends.subscribers}
        for broker in {*ends.publishers, *self._finder.between(ends), *subscribers}:
            # A subscriber's cluster may lie on the way to another subscriber.
            if len(subscribers) > 1 or broker not in subscribers:
                sent = self.sent[broker]
                sent[ends.filter] = max(sent.get(ends.filter, 1), self._replicas(ends, broker))

    def _replicas(self, ends: RouteEnds, broker: int) -> int:
        if not self._finder.stores.are_designed:
            return 1
        stores = self._finder.stores.of_entry(ends.requirement, broker)
        return max((held.store.copies or 1 for held in stores), default=1)


class Passage(NamedTuple):
    """A feed of a link, and its queue at each source. A shovel with a temporary queue has none."""

    planned: PlannedLink
    feed: Feed
    queue: str | None

    def takes(self, address: Address) -> bool:
        """Return whether it may take some messages of an address."""
        if self.feed.queue is not None:
            return address.queue == self.feed.queue
        for selection in self.feed.selections:
            if selection.exchange == address.exchange:
                is_excepted = covered(address.key, selection.exceptions)
                return may_meet([address.key], [*selection.keys, *(() if is_excepted else selection.gated_keys)])
        return False

    def renamed(self, address: Address) -> Address:
        """Return the address that its messages have at the target."""
        exchange, key = self.feed.destination
        return Address(exchange or address.exchange, address.key if key is None else key)


class Hop(NamedTuple):
    """A step of a route between two brokers. `max_hops` is that of a federation link, and 0 for a shovel."""

    source: str
    queue: str
    target: str
    max_hops: int


class Passages:
    """Follows messages through the passages of a plan. `names` has the name of each broker."""

    def __init__(self, passages: Iterable[Passage], names: Sequence[str]) -> None:
        self._names = names
        self._leaving: dict[tuple[int, str], list[Passage]] = defaultdict(list)
        for passage in passages:
            exchanges = [selection.exchange for selection in passage.feed.selections] or [DEFAULT_EXCHANGE]
            for source in passage.planned.sources:
                for exchange in exchanges:
                    self._leaving[source, exchange].append(passage)
        self._steps = cache(self._find_steps)

    def hops(self, addresses: Sequence[Address], publishers: Iterable[int], subscribers: Iterable[int]) -> list[Hop]:
        """Return the hops that may take the messages of some addresses to a subscriber. It ignores hop limits."""
        starts = [(publisher, address) for publisher in publishers for address in addresses]
        arriving: dict[str, set[Hop]] = defaultdict(set)
        for state in reachable(starts, lambda state: self._steps(state).values()):
            for hop in self._steps(state):
                arriving[hop.target].add(hop)
        ends = (self._names[subscriber] for subscriber in subscribers)
        useful = reachable(ends, lambda broker: (hop.source for hop in arriving[broker]))
        return sorted(hop for broker in useful for hop in arriving[broker])

    def _find_steps(self, state: tuple[int, Address]) -> dict[Hop, tuple[int, Address]]:
        broker, address = state
        steps = {}
        for passage in (passage for passage in self._leaving[broker, address.exchange] if passage.takes(address)):
            max_hops = 0 if passage.planned.is_shovel else passage.planned.max_hops
            for target in passage.planned.targets:
                hop = Hop(self._names[broker], passage.queue or "", self._names[target], max_hops)
                steps[hop] = target, passage.renamed(address)
        return steps


def stranding_hops(
    old: Sequence[Hop], new: Iterable[Hop], publishers: Collection[str], subscribers: Collection[str]
) -> Iterator[Hop]:
    """Yield each old hop between some publishers and subscribers whose queue no new hop reads."""
    read = {(hop.source, hop.queue) for hop in new}
    leaving: dict[str, list[Hop]] = defaultdict(list)
    for hop in old:
        leaving[hop.source].append(hop)
    for hop in old:
        if not hop.queue or (hop.source, hop.queue) in read:
            continue
        # A message does not return to a broker, so a dead end lies on no route.
        before = _reached(leaving, dict.fromkeys(publishers, 0), avoided=hop.target)
        count = _count_after(hop, before[hop.source]) if hop.source in before else None
        if count is not None and not _reached(leaving, {hop.target: count}, hop.source).keys().isdisjoint(subscribers):
            yield hop


def _count_after(hop: Hop, count: int) -> int | None:
    """Return the federation links that a message has crossed after a hop, or None if that is past the hop's limit."""
    if not hop.max_hops:
        return count
    return count + 1 if count < hop.max_hops else None


def _reached(leaving: Mapping[str, Sequence[Hop]], starts: Mapping[str, int], avoided: str) -> dict[str, int]:
    """Return each broker that messages reach without passing one, with the fewest federation links on their way."""
    counts = {broker: count for broker, count in starts.items() if broker != avoided}
    pending = [*counts]
    for broker in pending:
        for hop in leaving.get(broker, ()):
            count = _count_after(hop, counts[broker])
            if count is not None and hop.target != avoided and count < counts.get(hop.target, count + 1):
                counts[hop.target] = count
                pending.append(hop.target)
    return counts


def _limits(link: Link, sender: str) -> dict[str, int]:
    """Return the limits that ``backlog`` states. A queue has no other."""
    backlog = link.backlog_from(sender)
    if backlog is None:
        return {}
    limits = {}
    for key in LIMIT_KEYS:
        amount, setting = backlog.amount(key), QUEUE_RULES["rabbitmq"].setting(key)
        if setting is not None and amount is not None and amount != math.inf:
            limits[setting.name] = int(setting.text(amount))
    return limits


UNCHANGED: Final = Destination()


def _add(selection: Selection, key: Words, exceptions: Sequence[Words]) -> bool:
    """Add a key to a selection. Return False if its exceptions would block a part of an earlier gated key."""
    if not exceptions:
        selection.keys.append(key)
        return True
    new = [exception for exception in exceptions if exception not in selection.exceptions]
    is_harmless = not may_meet(new, selection.gated_keys)
    selection.gated_keys.append(key)
    selection.exceptions += new
    return is_harmless


def _destination(entry: LinkFilter, address: Address, *, is_shovel: bool) -> Destination | None:
    """Return where a filter sends the messages of an address, or None if the link cannot rename them so.

    Both kinds of link can publish to another exchange. Only a shovel can give all its messages one routing key.
    """
    target = renamed(entry, address)
    if target is None or (target.exchange == DEFAULT_EXCHANGE and target.queue is None):
        return None
    if target.key == address.key and DEFAULT_EXCHANGE not in (address.exchange, target.exchange):
        return UNCHANGED if target == address else Destination(target.exchange)
    if target == address:
        return Destination(*target)
    has_one_name = entry.to is not None or not has_wildcard(address.key)
    return Destination(*target) if is_shovel and has_one_name else None
