"""Answers which stores hold the messages of an entry of ``topics``, and what those stores must survive.

- `stores_of_entries` finds the deployed topics, queues and streams.
- `planned_stores` lists those of a design at each broker, under the names of its files.
- `backlog_sums` computes what each queue on one route must hold during ``max_outage``, for ``why``.
- `StoreLevels` finds the failures that a store must survive, if the entries have their own ``tolerate``.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.errors import TooLarge
from momlint.findings import Place
from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.model.bridged.requirements import Requirement, Subscriber, requirements_of
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.facts.amounts import duration_text, rate_text
from momlint.model.facts.stores import majority
from momlint.model.topology.exchanges import exchanges_of
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import QueueSubscriber, Topic, Topology
from momlint.model.topology.service_levels import default_tolerate, has_service_levels, union_of
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.plan.design import Design, design_of, is_left_out
from momlint.plan.kafka.plan import kafka_plan
from momlint.plan.nats.plan import NatsPlan
from momlint.plan.rabbitmq.definitions import Plan
from momlint.plan.rabbitmq.links import planned_links
from momlint.plan.rabbitmq.settings import link_refusals
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.durability.backlogs import until_expiry
from momlint.prove.bridged.durability.outages import OutageCheck, outages_of, possible_origins
from momlint.prove.bridged.durability.queues import Overflows, Queues, Room
from momlint.prove.bridged.graph.arrivals import Follower, origins_at, with_demand
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.stores.routes import passed_topics
from momlint.prove.bridged.stores.streams import layout_of
from momlint.rules.bridged.durability.overflows import MAX_SENDERS, queue_name, senders_of

if TYPE_CHECKING:
    from momlint.model.facts.inlets import Inlet
    from momlint.model.facts.stores import Cluster, Store
    from momlint.prove.bridged.stores.routes import RouteFinder


#: The word for a limit that is unknown.
UNKNOWN = "unknown"


class BacklogSum(NamedTuple):
    """What one queue must hold in an `outage`, and what it holds. `room` is ``yes``, ``no`` or ``unknown``.

    `load` and `messages` count only the traffic that has a rate. They are None if the result does not depend on them.
    """

    queue: str
    link: str
    broker: str
    place: Place
    outage: str
    room: str
    load: str | None
    messages: int | None
    #: Whether traffic without a rate enters it too.
    is_lower_bound: bool
    max_messages: int | str
    max_age: str
    senders: tuple[str, ...]


def backlog_sums(loaded: LoadedTopology, entry: Topic, topic: str, source: int, goal: int) -> Iterator[BacklogSum]:
    """Yield the queues from `source` to `goal` for one `topic` of an entry with ``max_outage``. Raises `TooLarge`."""
    assert loaded.topology is not None
    net = net_of(loaded.topology)
    outages = outages_of(net, until_expiry(loaded.link_durability()))
    queues = Queues(
        net,
        outages.connections,
        lambda: layout_of(Outcomes(net, "graph")),
        has_files=loaded.configuration is not None,
    )
    overflows = Overflows(queues, written=lambda place: place)
    single = replace(entry, stated_filter=topic, is_filter=False)
    route = Requirement(single, (source,), (Subscriber(goal, entry.place),), never=())
    follower = Follower(with_demand(net, requirements_of(net)), [route])
    check = OutageCheck(follower.net, outages, CrossCheck(Engines("graph"), Queries()))
    for followed in follower.follow(route):
        overflows.add(check, route, followed, possible_origins(followed))
    for room in overflows.rooms():
        # The verdict gives the subscribers room unless something limits it.
        if not (room.is_for_subscribers and room.max_messages.amount == math.inf):
            yield _sum(loaded, queues, room)


def _sum(loaded: LoadedTopology, queues: Queues, room: Room) -> BacklogSum:
    net, most, age = queues.net, room.max_messages.amount, room.max_age.amount
    is_counted = most != math.inf or any(topic.rate for topic in net.topology.topics)
    senders = []
    if is_counted:
        room = queues.counted(room)
        senders = senders_of(queues, room, loaded.origins)[:MAX_SENDERS]
    broker = net.names[room.holder]
    return BacklogSum(
        queue=f"the subscribers at `{broker}`" if room.is_for_subscribers else queue_name(net, room),
        link=net.topology.links[room.arc.link].id,
        broker=broker,
        place=room.place,
        outage=room.outage,
        room={"kept": "yes", "lost": "no"}.get(room.state, UNKNOWN),
        load=rate_text(queues.load_of(room)) if is_counted else None,
        messages=room.need if is_counted else None,
        is_lower_bound=room.is_unrated,
        max_messages=most if isinstance(most, int) else _word(most),
        max_age=_word(age) if age is None or age == math.inf else duration_text(age, is_exact=True),
        senders=tuple(sender.describe(net) for sender in senders),
    )


def _word(amount: object) -> str:
    return UNKNOWN if amount is None else "unlimited"


def stores_of_entries(
    finder: RouteFinder, keys: Collection[str], inlets: Mapping[tuple[str, str], Inlet]
) -> dict[str, list[ClusterStore]]:
    """Return the stores of some entries: at their ends, on the way, and at failover targets. Raises `TooLarge`.

    `inlets` has the deployed queues by their broker and name. An entry that names no queue gets all that are bound to
    its topics at its subscribers.
    """
    net, required = finder.net, finder.stores
    topology = net.topology
    deployed: dict[int, list[QueueSubscriber]] = defaultdict(list)
    for (broker, name), inlet in inlets.items():
        number = net.numbers.get(broker)
        if number is not None and number not in required.with_topics and not inlet.unknown:
            node = net.numbers.get(inlet.broker, number)
            deployed[number].append(QueueSubscriber(topology.place, number, name, node, inlet))
    stores_of = {}
    for requirement in requirements_of(net):
        if requirement.topic.name not in keys:
            continue
        queues = tuple(subscriber for subscriber in requirement.subscribers if subscriber.queue is not None)
        route = next(finder.ends([requirement]), None)
        publishers = requirement.publishers if route is None else route.publishers
        stores = [*required.written(requirement._replace(publishers=publishers, subscribers=queues))]
        # `arrives_as` may match unrelated topics, so follow the messages to find the names of their copies.
        ends = [*requirement.subscribers]
        for subscriber in requirement.subscribers:
            for target in targets_of(topology.takeover, subscriber.broker, "subscribers"):
                ends.append(Subscriber(target, subscriber.place))
        widened = requirement._replace(subscribers=tuple(ends))
        if route is not None and (names_at := required.names_on_route(route.everywhere())):
            # Like a design, skip the mirrors that lead to no subscriber.
            for holder, names in names_at.items():
                stores += required.named(holder, names)
        elif required.with_topics:
            passed = passed_topics(widened, Follower(net, [widened]), required, {end.broker for end in ends})
            stores += (held for _, held in passed)
        if not queues:
            candidates = [queue for broker in dict.fromkeys(end.broker for end in ends) for queue in deployed[broker]]
            bound = _bound_queues(net, requirement, candidates)
            stores += required.written(requirement._replace(publishers=(), subscribers=bound))
        stores_of[requirement.topic.name] = [*dict.fromkeys(stores)]
    # An entry without a route of its own is about the topics that its clients use, such as a mirror.
    for topic in topology.topics:
        if required.with_topics and topic.name in keys and topic.name not in stores_of:
            brokers = topic.publishers or topic.subscribers
            stores_of[topic.name] = [held for broker in brokers for held in required.named(broker, [topic.filter])]
    return stores_of


def _bound_queues(
    net: BridgedNetwork, requirement: Requirement, queues: Sequence[QueueSubscriber]
) -> tuple[Subscriber, ...]:
    """Return those of some queues that a message of a requirement enters. Raises `TooLarge`."""
    if not queues:
        return ()
    subscribers = tuple(Subscriber(queue.node, queue.place, queue) for queue in queues)
    # A failover target gets the messages of its own publishers, even if no link leads there.
    publishers = dict.fromkeys(requirement.publishers)
    for broker in requirement.publishers:
        publishers.update(dict.fromkeys(targets_of(net.topology.takeover, broker, "publishers")))
    probe = requirement._replace(publishers=tuple(publishers), subscribers=subscribers, never=(), readers=())
    entered = set()
    for followed in Follower(with_demand(net, [probe]), [probe]).follow(probe):
        for position, spots in followed.accepted.items():
            if origins_at(followed.arrivals.spots, spots):
                entered.add(position)
    return tuple(subscribers[position] for position in sorted(entered))


class PlannedStore(NamedTuple):
    """A topic, queue or stream at a `broker`, which the entry at `place` needs. A write `needs` some `replicas`."""

    broker: int
    name: str
    noun: str
    replicas: int
    needs: int
    place: Place
    #: The keys of the entries of ``topics`` whose messages it holds.
    keys: tuple[str, ...]
    #: The subjects of a stream.
    subjects: tuple[str, ...] = ()
    #: The broker of the stream that it copies.
    source: int | None = None
    #: Whether the proof also allows it to lie in another cluster.
    may_move: bool = False
    #: Whether its name is a filter, so that it stands for all topics that match.
    is_pattern: bool = False


def planned_stores(loaded: LoadedTopology) -> list[PlannedStore]:
    """Return the topics, queues or streams of a valid design. Raises `TooLarge`."""
    assert loaded.topology is not None
    stores_of = _STORES_BY_PRODUCT.get(loaded.topology.product or "")
    return [*stores_of(design_of(loaded))] if stores_of and loaded.topology.topics else []


def _kafka_topics(design: Design) -> Iterator[PlannedStore]:
    for broker, cluster in enumerate(kafka_plan(design).clusters):
        for topic in cluster.topics.values():
            yield PlannedStore(
                broker,
                topic.name,
                noun="topic",
                replicas=topic.replication.replicas,
                needs=topic.replication.minimum,
                place=topic.entry.place,
                keys=(topic.entry.name,),
                is_pattern=topic.is_wildcard,
            )


def _rabbitmq_queues(design: Design) -> Iterator[PlannedStore]:
    """Yield the queues of the subscribers and of the links, including those that federation declares by itself."""
    exchanges = exchanges_of(design.topology)
    links = [
        planned
        for planned in planned_links(design, exchanges)
        if not (link_refusals(design, planned) or is_left_out(design, planned.link))
    ]
    plan = Plan(design, exchanges, links)
    key_at = {topic.place: topic.name for topic in design.topology.topics}
    key_of = {topic.filter: topic.name for topic in design.topology.topics}
    for broker, definitions in enumerate(plan.brokers):
        sent = tuple(key_of.get(name, name) for name in plan.queues.sent.get(broker, ()))
        for name, (place, replicas, _) in (definitions.queues | definitions.federation_queues).items():
            keys = (key_at[place],) if place in key_at else sent
            yield PlannedStore(broker, name, "queue", replicas, majority(replicas), place, keys)


def _nats_streams(design: Design) -> Iterator[PlannedStore]:
    places = {topic.name: topic.place for topic in design.topology.topics}
    for stream in NatsPlan(design).layout.streams:
        home = design.net.names[stream.broker]
        is_movable = any(origin.brokers[0] == home and origin.brokers[1:] for origin in stream.stored.origins)
        yield PlannedStore(
            stream.broker,
            stream.name,
            noun="stream",
            replicas=stream.replicas,
            needs=majority(stream.replicas),
            place=places.get(stream.entry.name, design.topology.place),
            keys=(stream.entry.name,),
            subjects=tuple(stream.filters),
            source=stream.sources[0].stream.broker if stream.sources else None,
            may_move=is_movable and not stream.sources,
        )


_STORES_BY_PRODUCT: Final[dict[str, Callable[[Design], Iterator[PlannedStore]]]] = {
    "kafka": _kafka_topics,
    "rabbitmq": _rabbitmq_queues,
    "nats": _nats_streams,
}


class StoreLevels:
    """The service levels of the stores in one topology.

    If the file has no ``tolerate``, the `fallback` applies to the stores that no entry's service level decides.
    """

    def __init__(self, topology: Topology, fallback: Tolerate) -> None:
        self._topology, self._default = topology, default_tolerate(topology) or fallback

    def of(self, cluster: Cluster, store: Store) -> Tolerate:
        """Return the failures of the entries that have a store at an end, or else those of the file.

        A store that the product or a default creates may serve any entry.
        """
        if self._topology.tolerate is None or not has_service_levels(self._topology):
            return self._default
        if self._by_store is None or store not in cluster.stores:
            return union_of([self._default, self._topology.tolerate])
        return union_of([*self._by_store.get((cluster.name, store.node, store.name), [self._default])])

    @cached_property
    def _by_store(self) -> dict[tuple[str, str, str], dict[Tolerate, None]] | None:
        """Return the levels of each required store, or None if the filters that select them are too complex."""
        net = net_of(self._topology)
        required, of_file = RequiredStores(net), default_tolerate(self._topology) or Tolerate()
        levels: dict[tuple[str, str, str], dict[Tolerate, None]] = defaultdict(dict)
        try:
            for requirement in requirements_of(net):
                for held in required.of(requirement):
                    name = self._topology.clusters[held.cluster].name, held.store.node, held.store.name
                    levels[name][requirement.topic.tolerate or of_file] = None
        except TooLarge:
            return None
        return levels
