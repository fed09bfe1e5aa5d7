"""Checks ``max_outage``: each queue on a route must have room for the backlog of an outage.

`Overflows` gets the routes that survive every outage (see `outages`), and `Queues` finds the limits of each queue.

A route survives the outage of a connection if a path avoids it, or if that connection and every later queue have room.
The later queues matter because the backlog reaches them all at once. In

    shop → hub → hq

the outage of the first link therefore needs room at ``shop`` and at ``hub``, and that of the second only at ``hub``.

Usually every queue on the way to a subscriber has room, and no outage is searched. Otherwise `OutageCheck.follow` tries
the routes through each short queue, the largest need first, until one of them loses its messages there.

A `Room` is the result for one queue and one length of outage. Its `need` is the number of messages in that outage, and
it is *short* if a limit is too low. A *spot* is a broker with the name that a topic has there. A subscriber's `number`
is its position in the requirement.

`_ClassCheck` runs the search for one topic class. `_Passage` tells `OutageCheck.follow` which queues have room, and
`Approaches` finds the steps that lead to a subscriber.

The solver does not confirm these sums. ``momlint fix`` never raises a limit, because it describes the real broker.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from fractions import Fraction
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.findings import Place
from momlint.model.bridged.address_choices import addresses_of
from momlint.model.bridged.limits import most_findings
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.stores import RequiredStores
from momlint.model.bridged.topic_class import BrokerTopic, Junction, Move, Rewritten, Step
from momlint.model.bridged.topic_sets import Constraint
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.backlogs import (
    LIMIT_KEYS,
    QUEUE_RULES,
    Amount,
    Backlog,
    ConfiguredLimit,
    LimitKey,
    QueueLimits,
    lowest_limit,
)
from momlint.model.facts.forwarding import LINK_KINDS
from momlint.model.facts.stores import Store
from momlint.model.topology.covering import overlap
from momlint.prove.bridged.choices.certainty import graph_of, meets_fork
from momlint.prove.bridged.durability.loads import Loads, LoadShare, Queue, stream_queue
from momlint.prove.bridged.durability.outages import MAX_FINDINGS, OutageCheck, OutageSteps, is_certain
from momlint.prove.bridged.graph.arrival_orders import Orders
from momlint.prove.bridged.graph.arrivals import Arrivals, Followed, members_of
from momlint.prove.bridged.stores.routes import renamed_topics

if TYPE_CHECKING:
    from momlint.prove.bridged.durability.loads import StreamLoads
    from momlint.prove.bridged.reductions.sites import Sample
    from momlint.prove.bridged.stores.streams import Stream, StreamLayout


#: The steps from each spot that may lead a message to some subscribers.
_Steps: TypeAlias = dict[BrokerTopic, tuple[Step, ...]]


class Overflows:
    """Collects the results for all requirements. `written` returns what identifies the written entry of a place.

    `of_link` returns one object for equal questions, and keeps it alive. The `int` keys of `relied_on` and `arriving`
    are therefore the `id` of a room.
    """

    def __init__(self, queues: Queues, written: Callable[[Place], Hashable]) -> None:
        self.queues = queues
        #: The overflow that needs most, for each written link or setting.
        self.worst: dict[Hashable, Overflow] = {}
        #: Maps a requirement's key and a state (``lost`` or ``unknown``) to the first queue in that state.
        self.at_risk: dict[tuple[str, str], Room] = {}
        #: The keys of the requirements whose loads or orders of arrival are too many to follow.
        self.undecided: set[str] = set()
        #: The queues with room on the way to a subscriber, each with the names that the routes' topics have there.
        self.relied_on: dict[int, tuple[Room, set[str]]] = {}
        #: The key of each requirement whose messages wait under a limit in bytes, with the room of that limit.
        self.sized: list[tuple[str, Room]] = []
        #: The last queues of the routes whose subscribers have limits that the check does not know.
        self.arriving: dict[int, Room] = {}
        #: For each requirement and subscriber, the bit set of the publishers whose route is not durable at all.
        self._failing: dict[str, dict[int, int]] = defaultdict(dict)
        self._written = cache(written)
        self._rooms: dict[Hashable, Room] = {}
        self._subscribers: dict[int, Room | None] = {}

    def add(
        self,
        check: OutageCheck,
        requirement: Requirement,
        followed: Followed,
        survivors: Mapping[int, int],
        down: Collection[Hashable] | None = None,
    ) -> None:
        """Check one class of a requirement. `survivors` has the bit set of publishers to check for each subscriber.

        With `down`, the links of these connections have moved to a standby, and only their outages count. The routes
        that have failed at their usual addresses are skipped.
        """
        if requirement.topic.max_outage is None:
            return
        failing = self._failing[requirement.topic.name]
        if down is None:
            for number in followed.accepted:
                if lost := followed.publishers & ~survivors.get(number, 0):
                    failing[number] = failing.get(number, 0) | lost
        else:
            survivors = {number: senders & ~failing.get(number, 0) for number, senders in survivors.items()}
        if not any(survivors.values()):
            return
        try:
            _ClassCheck(self, check, requirement, followed, survivors, down).run()
        except TooLarge:
            self.undecided.add(requirement.topic.name)

    def of_link(
        self, check: OutageCheck, step: Step, outage: str, stores: tuple[QueueLimits, ...], subject: str | None
    ) -> Room:
        """Return the room in the queue of a step. Equal questions get the same object. Raises `TooLarge`."""
        arc = check.net.arcs[step.arc]
        key = step.arc, step.entry, arc.tail, arc.head, outage, stores, subject
        if key not in self._rooms:
            durability = check.durability_of(step)
            limits = stores if durability.limits is None else (durability.limits,)
            self._rooms[key] = self.queues.of_link(
                step.arc, arc, outage, expiry=durability.expiry, stores=limits, subject=subject
            )
        return self._rooms[key]

    def of_subscribers(self, link: Room) -> Room | None:
        """Return `Queues.of_subscribers` for a result of `of_link`."""
        if id(link) not in self._subscribers:
            self._subscribers[id(link)] = self.queues.of_subscribers(link)
        return self._subscribers[id(link)]

    def rooms(self) -> list[Room]:
        """Return the rooms that the check has looked at. For a single route, they are in the order of its path."""
        return [*reversed(self._rooms.values()), *filter(None, self._subscribers.values())]

    def is_settled(self, key: str, room: Room) -> bool:
        """Return whether a loss in a queue would change neither the findings nor the state of a requirement."""
        if (key, "lost") not in self.at_risk and (key, room.state) not in self.at_risk:
            return False
        return not self._needs_more(room)

    def record(self, key: str, room: Room, overflow: Callable[[], Overflow]) -> None:
        """Record that a requirement loses messages in a queue, or may."""
        self.at_risk.setdefault((key, room.state), room)
        if self._needs_more(room):
            self.worst[self._written(room.place)] = overflow()

    def _needs_more(self, room: Room) -> bool:
        known = self.worst.get(self._written(room.place))
        if known is None:
            return len(self.worst) < most_findings(self.queues.net, MAX_FINDINGS)
        return _rank(room) > _rank(known.room)


class QueueLimit(NamedTuple):
    """One limit of a queue. `amount` is None if it is unknown."""

    amount: Amount | None
    #: The ``backlog`` that states it, and the id of that link.
    stated: Backlog | None = None
    link: str = ""
    #: Its setting, if the broker's files decide it.
    configured: ConfiguredLimit | None = None
    is_from_files: bool = False


class Room(NamedTuple):
    """Whether `queue` can hold the backlog of one `outage`, given the limits at the broker `holder`.

    That broker is the sender of `arc`. If it is the receiver, the limits are those of its subscribers' queues.
    """

    state: Literal["kept", "lost", "unknown"]
    queue: Queue
    arc: Arc
    holder: int
    outage: str
    product: str | None
    max_messages: QueueLimit
    max_age: QueueLimit
    #: The messages of the outage that have a rate, and whether others have none. Unlimited queues are not counted.
    need: int = 0
    is_unrated: bool = False
    #: The ``backlog`` of the link for this direction.
    backlog: Backlog | None = None
    max_bytes: ConfiguredLimit | None = None
    #: The planned JetStream stream that holds the backlog. It has its own load.
    stream: Stream | None = None
    #: The deployed stream that holds it.
    deployed: Store | None = None
    #: The messages per second of one filter, if `max_messages` applies to each subject.
    subject_load: Fraction | None = None

    @property
    def is_for_subscribers(self) -> bool:
        """Return whether the limits are those of the subscribers at the receiver."""
        return self.holder != self.arc.tail

    @property
    def has_size_limit(self) -> bool:
        """Return whether the number of messages matters."""
        return self.max_messages.amount != math.inf or self.max_bytes is not None

    @property
    def lacks_bytes(self) -> bool:
        """Return whether `max_messages` stands for `max_bytes`, which is too low or may be."""
        return self.max_bytes is not None and self.max_messages.configured is self.max_bytes

    def limit(self, key: LimitKey) -> QueueLimit:
        """Return one of the two limits."""
        return self.max_messages if key == "max_messages" else self.max_age

    def needed(self, key: LimitKey) -> int | Fraction:
        """Return the lowest value of a limit that holds the known backlog."""
        return self.need if key == "max_messages" else seconds_of(self.outage)

    def is_short(self, key: LimitKey) -> bool:
        """Return whether a limit is certainly too low."""
        amount = self.limit(key).amount
        return amount is not None and amount < self.needed(key)

    @property
    def place(self) -> Place:
        """Return the setting or the written link to change."""
        limits = [self.limit(key) for key in LIMIT_KEYS if self.is_short(key)]
        limits += (limit for limit in map(self.limit, LIMIT_KEYS) if limit.amount != math.inf)
        limit = limits[0] if limits else _NO_LIMIT
        if limit.configured is not None:
            return self.arc.place.at_setting(limit.configured.location)
        backlog = limit.stated if self.is_for_subscribers else self.backlog
        return self.arc.place if backlog is None else backlog.place


#: A queue without room, with the spot and the step of the copy that it stops.
_Full: TypeAlias = tuple[Room, BrokerTopic, Step]


class Overflow(NamedTuple):
    """A route that loses messages on the topic `example` for lack of `room`, or may. `walk` ends with that link."""

    requirement: Requirement
    subscriber: int
    example: str
    walk: tuple[int, ...]
    room: Room


def _rank(room: Room) -> tuple[object, ...]:
    """Order the rooms so that the one to report is highest: a certain loss, and then the largest need."""
    return room.state == "lost", room.need, seconds_of(room.outage), not room.is_for_subscribers


class _ClassCheck:
    """Checks the routes of one class of one requirement."""

    def __init__(
        self,
        results: Overflows,
        check: OutageCheck,
        requirement: Requirement,
        followed: Followed,
        survivors: Mapping[int, int],
        down: Collection[Hashable] | None,
    ) -> None:
        self.results = results
        self._check = check
        self.net = check.net
        self._requirement = requirement
        self.followed = followed
        self._survivors = {number: senders for number, senders in survivors.items() if senders}
        self._down = down
        self._approaches = Approaches(followed.arrivals)
        self._towards: dict[int, _Steps] = {}
        self._stores: dict[BrokerTopic, tuple[QueueLimits, ...]] = {}
        self._checked: set[tuple[int, int]] = set()

    def run(self) -> None:
        """Record the queues that the routes rely on, and the losses in those without room. Raises `TooLarge`."""
        results, accepted = self.results, self.followed.accepted
        subscribers_at: dict[BrokerTopic, list[int]] = defaultdict(list)
        for number in self._survivors:
            for spot in accepted[number]:
                subscribers_at[spot].append(number)
        brokers = {self.net.owners[broker] for broker, _ in subscribers_at}
        steps = self._approaches.steps_towards(subscribers_at)
        short: list[_Full] = []
        key = self._requirement.topic.name
        for spot, leaving in steps.items():
            for step in leaving:
                for room in self._rooms_on(spot, step, brokers):
                    if room.state == "kept" and room.max_bytes is not None:
                        results.sized.append((key, room))
                    if room.state != "kept":
                        short.append((room, spot, step))
                    elif id(room) in results.relied_on:
                        results.relied_on[id(room)][1].add(self._name_at(spot))
                    else:
                        results.relied_on[id(room)] = room, {self._name_at(spot)}
        for room, spot, step in sorted(short, key=lambda found: _rank(found[0]), reverse=True):
            for source, number in self._routes_through(spot, step, steps, subscribers_at):
                if results.is_settled(key, room):
                    break
                if (source, number) not in self._checked:
                    self._checked.add((source, number))
                    self._check_route(source, number)

    def _rooms_on(self, spot: BrokerTopic, step: Step, subscribing: Collection[int]) -> Iterator[Room]:
        """Yield the room of a step's queue. If the backlog passes it, also yield that of any subscribers it reaches."""
        link = self.of_link(spot, step)
        if link is None:
            return
        yield link
        if link.state != "lost" and self.net.owners[link.arc.head] in subscribing:
            subscribers = self.results.of_subscribers(link)
            if subscribers is None:
                self.results.arriving[id(link)] = link
            elif link.state == "kept" or subscribers.state != "kept":
                yield subscribers

    def of_link(self, spot: BrokerTopic, step: Step) -> Room | None:
        """Return the room in the queue of a step, or None if the step has no queue."""
        queues, outage, (broker, _) = self.results.queues, self._requirement.topic.max_outage, spot
        assert outage is not None
        if not queues.has_queue(self.net.arcs[step.arc]):
            return None
        stores = self._stores_at(spot) if queues.depends_on_topics(broker) else ()
        subject = self._requirement.topic.filter
        is_deployed = queues.stream_behind(self.net.arcs[step.arc], subject) is not None
        is_stored = is_deployed or queues.stores.subject_of(self._requirement)
        return self.results.of_link(self._check, step, outage, stores, subject if is_stored else None)

    def _stores_at(self, spot: BrokerTopic) -> tuple[QueueLimits, ...]:
        """Return the limits of the topics that hold the class at a spot."""
        if spot not in self._stores:
            broker, name = spot
            if not self.results.queues.has_files_of(broker):
                prefix = self.net.language.text(name.add)
                designed = self.results.queues.stores.configured(self._requirement, broker, prefix)
                self._stores[spot] = tuple(topic.limits for topic in designed)
                return self._stores[spot]
            publisher = next(members_of(self.followed.publishers))
            published = self._requirement.published(self.net, publisher)
            topics = renamed_topics(published, self.followed.topic_class.example, name, self.net.language.separator)
            self._stores[spot] = tuple(self.results.queues.of_topics(broker, topics))
        return self._stores[spot]

    def _name_at(self, spot: BrokerTopic) -> str:
        """Return the requirement's filter as the broker of a spot calls it."""
        (_, name), language = spot, self.net.language
        text = self._requirement.topic.filter
        if name == Rewritten():
            return text
        if name.cut or not self._requirement.topic.is_filter:
            return language.text(self.followed.topic_class.called(name))
        return language.text((*name.add, "")) + text

    def _routes_through(
        self, spot: BrokerTopic, step: Step, steps: _Steps, subscribers_at: Mapping[BrokerTopic, Sequence[int]]
    ) -> Iterator[tuple[int, int]]:
        """Yield the publisher and the subscriber's position of each route that may take a step, and some others."""
        origins = self.followed.arrivals.spots[spot]
        reached = [(self.net.arcs[step.arc].head, step.topic)]
        seen = {spot, *reached}
        for later in reached:
            for number in subscribers_at.get(later, ()):
                yield from ((source, number) for source in members_of(self._survivors[number] & origins))
            for onward in steps.get(later, ()):
                after = self.net.arcs[onward.arc].head, onward.topic
                if after not in seen:
                    seen.add(after)
                    reached.append(after)
        # A message may also come back to the sender, under other hop counts.
        for number in subscribers_at.get(spot, ()):
            yield from ((source, number) for source in members_of(self._survivors[number] & origins))

    def _check_route(self, source: int, number: int) -> None:
        """Try the outage of each connection on one route. Raises `TooLarge`."""
        check, net, topic_class = self._check, self.net, self.followed.topic_class
        if number not in self._towards:
            self._towards[number] = self._approaches.steps_towards(self.followed.accepted[number])
        useful = self._towards[number]
        # The other steps matter only if they can take or displace a copy.
        if not (net.has_once or net.has_deduplication or meets_fork(net, topic_class)):
            topic_class = replace(topic_class, steps=useful)
        connections: dict[Hashable, None] = {}
        for steps in check.follow(net, topic_class, source, None, certainly=False).values():
            for step, _ in steps:
                if self.results.queues.has_queue(net.arcs[step.arc]):
                    connections[check.connection(step)] = None
        for connection in connections:
            if self._down is not None and connection not in self._down:
                continue
            # The message must arrive before the sender notices the outage, and also after it turns to other links.
            phases = [(net, topic_class)]
            if connection in check.rerouting.substitutes:
                phases.append(check.rerouting.after_notice(topic_class, source, connection))
            for phase in phases:
                follow = partial(check.follow, *phase, source, connection)
                possible, certain = (_Passage(self, number, certainly=flag) for flag in (False, True))
                if certain.delivers(phase[0], follow):
                    continue
                if possible.delivers(phase[0], follow):
                    # If only short queues stop the message, another path of unknown durability may deliver it.
                    full = [found for found in certain.full if found[0].state == "unknown"] or certain.full
                    self._record(
                        source, number, [(room._replace(state="unknown"), spot, step) for room, spot, step in full]
                    )
                else:
                    self._record(source, number, possible.full)

    def _record(self, source: int, number: int, full: Iterable[_Full]) -> None:
        for room, spot, step in full:
            if any(step.arc == useful.arc for useful in self._towards[number][spot]):
                overflow = partial(self._overflow, source, number, room, spot)
                self.results.record(self._requirement.topic.name, room, overflow)

    def _overflow(self, source: int, number: int, room: Room, spot: BrokerTopic) -> Overflow:
        net, arrivals = self.net, self.followed.arrivals
        paths = arrivals.paths_from(source)
        path = paths.to_nearest([spot]) if spot in paths.spots else ()
        walk = (source, *(net.arcs[step.arc].head for step in path), room.arc.head)
        subscriber = net.owners[self._requirement.subscribers[number].broker]
        # The nodes of the clients are numbered after the brokers. Omit them.
        walk = tuple(node for node in walk if node < len(self.results.queues.net.outs))
        return Overflow(self._requirement, subscriber, net.language.text(self.followed.topic_class.example), walk, room)


class _Passage:
    """The `BacklogRoom` of one route. With `certainly`, a queue of unknown room has none.

    `full` collects the queues that have stopped a copy during `delivers`.
    """

    def __init__(self, check: _ClassCheck, subscriber: int, *, certainly: bool) -> None:
        self._check = check
        self._spots = check.followed.accepted[subscriber]
        self._brokers = {check.net.owners[broker] for broker, _ in self._spots}
        self._certainly = certainly
        self.full: list[_Full] = []

    def delivers(self, net: BridgedNetwork, follow: Callable[..., OutageSteps]) -> bool:
        """Return whether the message reaches the subscriber. Raises `TooLarge` if the order of arrival decides that."""
        steps = follow(certainly=self._certainly, room=self)
        if not is_certain(net, steps, self._spots):
            return False
        if self.full and self._check.followed.arrivals.has_race:
            orders = Orders(net, graph_of(steps), [copy.spot for copy, _ in steps])
            if orders.missing(self._spots) is not None:
                raise TooLarge
        return True

    def fits_link(self, spot: BrokerTopic, step: Step) -> bool:
        return self._fits(self._check.of_link(spot, step), spot, step)

    def fits_subscribers(self, spot: BrokerTopic, step: Step) -> bool:
        link = self._check.of_link(spot, step)
        if link is None or self._check.net.owners[link.arc.head] not in self._brokers:
            return True
        return self._fits(self._check.results.of_subscribers(link), spot, step)

    def _fits(self, room: Room | None, spot: BrokerTopic, step: Step) -> bool:
        if room is None or room.state == "kept" or (room.state == "unknown" and not self._certainly):
            return True
        self.full.append((room, spot, step))
        return False


class Approaches:
    """Finds the steps that lead towards some spots, by searching the states of `arrivals` backwards.

    A *state* is a copy at a spot. A *junction* holds the moves that some states share, and each of those states has one
    *barred* group of moves, which split horizon forbids.
    """

    def __init__(self, arrivals: Arrivals) -> None:
        self._graph, self._copies = arrivals.search.graph, arrivals.search.copies
        self._states_at: dict[BrokerTopic, list[int]] = defaultdict(list)
        self._sharing: dict[Junction, list[int]] = defaultdict(list)
        self._entering: dict[int, list[tuple[Junction, Move]]] = defaultdict(list)
        for state, (copy, junction) in enumerate(zip(self._copies, self._graph.junctions, strict=True)):
            self._states_at[copy.spot].append(state)
            if junction.moves:
                self._sharing[junction].append(state)
        for junction in self._sharing:
            for move in junction.moves:
                self._entering[move.target].append((junction, move))

    def steps_towards(self, spots: Iterable[BrokerTopic]) -> _Steps:
        """Return the steps from each spot that a message may take to one of `spots`. Any other spot has none."""
        barred = self._graph.barred
        useful = [state for spot in spots for state in self._states_at.get(spot, ())]
        seen = set(useful)
        steps: dict[BrokerTopic, list[Step]] = defaultdict(list)
        # The states of each junction that split horizon has kept from all its useful moves so far.
        unused: dict[Junction, list[int]] = {}
        for state in useful:
            for junction, move in self._entering.get(state, ()):
                steps[self._copies[self._sharing[junction][0]].spot].append(move.passed)
                candidates = unused.get(junction, self._sharing[junction])
                unused[junction] = [before for before in candidates if barred[before] == move.group]
                for before in candidates:
                    if barred[before] != move.group and before not in seen:
                        seen.add(before)
                        useful.append(before)
        return defaultdict(tuple, {spot: tuple(dict.fromkeys(leaving)) for spot, leaving in steps.items()})


_NO_LIMIT: Final = QueueLimit(math.inf)
_UNKNOWN: Final = QueueLimit(None)


class Queues:
    """The queues of one topology. `connections` has the connection of each arc. `layout` finds a design's streams.

    A queue has room for an outage of T seconds if ``T <= max_age`` and ``ceil(T * load) <= max_messages``. A limit
    comes from the sender's files or ``config``, from ``backlog``, or from the product's default, in that order. A
    message has at least one byte, so a limit in bytes also limits their number.
    """

    def __init__(
        self,
        net: BridgedNetwork,
        connections: Sequence[Hashable],
        layout: Callable[[], StreamLayout],
        *,
        has_files: bool,
        sample: Sample | None = None,
    ) -> None:
        #: The sites that the topology stands for, if it is a sample. The loads count them all.
        self.sample = sample
        self._layout = layout
        self.net = net
        self._connections = connections
        self.has_files = has_files
        #: It keeps the error too, so that a count which is too large is tried only once.
        self._loads: Loads | TooLarge | None = None
        self.stores = RequiredStores(net)

    @property
    def loads(self) -> Loads:
        """Return the loads, which are added up on first use. Raises `TooLarge`."""
        if self._loads is None:
            try:
                self._loads = Loads(self.net, self._connections, self.sample)
            except TooLarge as error:
                self._loads = error
        if isinstance(self._loads, TooLarge):
            raise self._loads
        return self._loads

    @cached_property
    def _stream_loads(self) -> StreamLoads:
        from momlint.prove.bridged.durability.loads import StreamLoads

        return StreamLoads(self._layout())

    def load_of(self, room: Room) -> Fraction:
        """Return the messages per second that enter a room, as far as they have a rate. Raises `TooLarge`."""
        if room.subject_load is not None:
            return room.subject_load
        return self.loads.known(room.queue) if room.stream is None else self._stream_loads.known(room.stream)

    def shares_of(self, room: Room) -> Iterable[LoadShare]:
        """Return what each traffic adds to a room. Raises `TooLarge`."""
        return self.loads.shares(room.queue) if room.stream is None else self._stream_loads.shares(room.stream)

    def has_queue(self, arc: Arc) -> bool:
        """Return whether an arc leads to another broker, and is not a step inside one or the link of a client."""
        if arc.is_client:  # It is no link of the topology.
            return False
        if self.net.topology.links[arc.link].wiring.spans == () and arc.tail not in self.net.streams:
            return False  # It is a route inside a designed NATS cluster.
        return self.net.owners[arc.tail] != self.net.owners[arc.head]

    def queue_of(self, number: int) -> Queue:
        """Return the queue of an arc at its usual addresses."""
        return self._connections[number], self.net.arcs[number].tail

    def is_bounded(self, number: int) -> bool:
        """Return whether the queue of an arc may have a limit on its messages."""
        return self._empty_room(number, self.net.arcs[number], "", None, (), None).has_size_limit

    def depends_on_topics(self, broker: int) -> bool:
        """Return whether the files of a broker, or the ``config`` of a design, give each topic its own limits."""
        if self.has_files_of(broker):
            return broker in self.stores.with_topics
        return bool(self.net.topology.config_locations)

    def has_files_of(self, broker: int) -> bool:
        """Return whether broker files decide the limits at a broker. For an external one, ``config`` may do so."""
        topology = self.net.topology
        return self.has_files and not (topology.configures_only_external and topology.brokers[broker].external)

    def stream_behind(self, arc: Arc, subject: str | None) -> int | None:
        """Return the node of the deployed stream in which a subject waits while an arc is down, if there is one."""
        if arc.tail in self.net.streams:
            return arc.tail
        node = self.stores.copied_across(arc, subject) if subject else None
        return None if node is None or self.net.streams[node].limits is None else node

    def of_link(
        self,
        number: int,
        arc: Arc,
        outage: str,
        *,
        expiry: ConfiguredLimit | None,
        stores: Sequence[QueueLimits] = (),
        subject: str | None = None,
    ) -> Room:
        """Return the room of the arc with some `number`, at the addresses of `arc`. Raises `TooLarge`.

        `expiry` is that of its session. `stores` has the limits of the route's topics at the sender, if they have any.
        If planned streams store the route's `subject`, the room is that of the fullest one. A deployed stream may also
        limit that subject by itself.
        """
        room = self._empty_room(number, arc, outage, expiry, stores, subject)
        if (deployed := room.deployed) is not None:
            whole = self._compared(self.counted(room) if room.has_size_limit else room)
            per_subject = deployed.limits and deployed.limits.max_per_topic
            return self._for_subject(whole, subject, per_subject) if subject and per_subject else whole
        streams = self._stream_loads.behind(subject, arc.link, arc.tail) if subject else []
        rooms = [room._replace(stream=stream) for stream in streams] or [room]
        if not room.has_size_limit:
            return self._compared(max(rooms, key=self.load_of) if streams else room)
        compared = (self._compared(self.counted(each)) for each in rooms)
        return max(compared, key=lambda each: (each.state == "lost", each.state == "unknown", each.need))

    def _empty_room(
        self,
        number: int,
        arc: Arc,
        outage: str,
        expiry: ConfiguredLimit | None,
        stores: Sequence[QueueLimits],
        subject: str | None,
    ) -> Room:
        """Return the limits of `of_link`, without a backlog."""
        link = self.net.topology.links[arc.link]
        product = self.net.topology.product if link.kind is None else LINK_KINDS[link.kind].product
        backlog = link.backlog_from(self.net.names[self.net.arcs[number].tail])
        if arc.tail in self._of_brokers:
            stores = [self._of_brokers[arc.tail]]
        node = self.stream_behind(arc, subject)
        deployed = None if node is None else self.net.streams[node]
        if deployed is not None and deployed.limits is not None:
            stores = [deployed.limits]
        if stores:
            product = stores[0].product
        limits = {}
        for key in LIMIT_KEYS:
            stated = self.stated_at(arc.tail, key) if _is_per_broker(product) else _stated(backlog, link.id, key)
            configured = [getattr(store, key) for store in stores]
            if key == "max_age" and expiry is not None:
                configured.append(expiry)
            unset = stated or self._default(arc.tail, product, key, is_other_stated=backlog is not None)
            if not stores:
                limits[key] = unset
            elif self.has_files_of(arc.tail):
                limits[key] = _lowest([*map(_configured, configured), stated or _NO_LIMIT])
            else:  # A design's `config` replaces only the limits that it states.
                limits[key] = _lowest([unset if limit is None else _configured(limit) for limit in configured])
        return Room(
            "kept",
            queue=(self._connections[number], arc.tail) if node is None else stream_queue(node),
            arc=arc,
            holder=arc.tail,
            outage=outage,
            product=product,
            max_messages=limits["max_messages"],
            max_age=limits["max_age"],
            backlog=backlog,
            max_bytes=lowest_limit(store.max_bytes for store in stores),
            deployed=deployed,
        )

    def _for_subject(self, whole: Room, subject: str, limit: ConfiguredLimit) -> Room:
        """Return the room for one filter under a stream's per-subject limit, or `whole` if that is worse."""
        if whole.state == "lost":
            return whole
        shares = [
            share for share in self.shares_of(whole) if overlap(share.traffic.entry.topic.filter, subject, "nats")
        ]
        load = sum((share.load for share in shares if share.load), Fraction())
        room = whole._replace(max_messages=_configured(limit), need=math.ceil(seconds_of(whole.outage) * load))
        room = self._compared(room._replace(is_unrated=any(share.load is None for share in shares), subject_load=load))
        if room.state == "lost" and any(share.traffic.entry.topic.is_filter for share in shares):
            return room._replace(state="unknown")  # The messages may spread over many subjects.
        return whole if room.state == "kept" else room

    def of_subscribers(self, link: Room) -> Room | None:
        """Return the room at the receiver of a link, or None if its subscribers' queues have limits of their own.

        A limit that neither the files nor the links state is the need, which then becomes a setting.
        """
        broker = link.arc.head
        configured = self._of_brokers.get(broker)
        if configured is not None:
            product, limit = configured.product, _configured(configured.max_messages)
        elif _is_per_broker(self.net.topology.product) and self._has_defaults(broker):
            product, limit = self.net.topology.product or "", self.stated_at(broker, "max_messages") or _NO_LIMIT
        else:
            return None
        room = self.counted(link)._replace(holder=broker, product=product, max_messages=limit, max_age=_NO_LIMIT)
        return self._compared(room._replace(max_bytes=configured.max_bytes if configured else None))

    def counted(self, room: Room) -> Room:
        """Return a room with the messages of its outage. Raises `TooLarge` if a cycle feeds its queue."""
        if room.stream is not None:
            is_unrated = self._stream_loads.is_unrated(room.stream)
        elif self.loads.is_endless(room.queue):
            raise TooLarge
        else:
            is_unrated = self.loads.is_unrated(room.queue)
        return room._replace(need=math.ceil(seconds_of(room.outage) * self.load_of(room)), is_unrated=is_unrated)

    def default_of(self, broker: int, product: str | None, key: LimitKey) -> Amount | None:
        """Return the default of a limit at a broker, or None if it is unknown."""
        rules = QUEUE_RULES.get(product or "")
        if rules is None:
            return None
        setting = rules.setting(key)
        if setting is None:
            return math.inf
        if not self._has_defaults(broker):
            return None
        if key == "max_messages":
            return rules.default_messages(self.net.topology.releases.get(broker) or ())
        return setting.default

    def _has_defaults(self, broker: int) -> bool:
        """Return whether the product's defaults apply: the broker has no files, and is an instance of ``product``."""
        topology = self.net.topology
        is_other_product = topology.releases.get(broker, ()) is None
        return not (self.has_files or topology.brokers[broker].external or is_other_product)

    def _default(self, broker: int, product: str | None, key: LimitKey, *, is_other_stated: bool) -> QueueLimit:
        default = self.default_of(broker, product, key)
        if default is not None:
            return QueueLimit(default)
        return _NO_LIMIT if is_other_stated else _UNKNOWN

    @staticmethod
    def _compared(room: Room) -> Room:
        """Set the state of a room from its need and its limits. A limit in bytes may replace `max_messages`."""
        if room.max_bytes is not None and (room.is_unrated or (room.max_bytes.amount or 0) < room.need):
            room = room._replace(max_messages=_lowest([room.max_messages, _configured(room.max_bytes)]))
        if any(map(room.is_short, LIMIT_KEYS)):
            return room._replace(state="lost")
        may_fill = room.is_unrated and room.max_messages.amount != math.inf
        is_unknown = may_fill or None in (room.max_messages.amount, room.max_age.amount)
        return room._replace(state="unknown" if is_unknown else "kept")

    def stated_at(self, broker: int, key: LimitKey) -> QueueLimit | None:
        """Return the lowest limit that the links of a broker state."""
        return self._lowest_stated.get((broker, key))

    @cached_property
    def _lowest_stated(self) -> dict[tuple[int, LimitKey], QueueLimit]:
        """Return the lowest value of each limit among the links that a broker may send on."""
        lowest: dict[tuple[int, LimitKey], QueueLimit] = {}
        for sender, key, limit in self._stated_limits():
            lowest[sender, key] = _lowest([lowest.get((sender, key), limit), limit])
        return lowest

    def _stated_limits(self) -> Iterator[tuple[int, LimitKey, QueueLimit]]:
        net = self.net
        for arc in net.arcs:
            link = net.topology.links[arc.link]
            backlog = link.backlog_from(net.names[arc.tail])
            if backlog is None:
                continue
            for key in LIMIT_KEYS:
                if (limit := _stated(backlog, link.id, key)) is not None:
                    yield from ((sender, key, limit) for sender in addresses_of(net, arc, arc.tail))

    @cached_property
    def _of_brokers(self) -> dict[int, QueueLimits]:
        """Return the limits that a broker's files give all its queues."""
        limits = {}
        for cluster in self.net.topology.clusters:
            store = cluster.subscriber_store
            if store is not None and store.limits is not None:
                brokers = (self.net.numbers[node] for node in cluster.nodes if node in self.net.numbers)
                limits.update(dict.fromkeys(brokers, store.limits))
        return limits

    def of_topics(self, broker: int, topics: Constraint) -> list[QueueLimits]:
        """Return the limits of some topics at a broker that `depends_on_topics`. Raises `TooLarge`."""
        limits = [held.store.limits for held in self.stores.matching(broker, topics)]
        return [] if None in limits else [*filter(None, limits)]


def advice_for_bytes(limit: ConfiguredLimit, broker: str, messages: int) -> str:
    """Return the advice to raise a limit in bytes. momlint does not know the size of a message."""
    return f"raise `{limit.name}` at `{broker}` to {messages:,} times the size of a message, or remove it"


def _is_per_broker(product: str | None) -> bool:
    return product is not None and product in QUEUE_RULES and QUEUE_RULES[product].scope == "broker"


def _stated(backlog: Backlog | None, link: str, key: LimitKey) -> QueueLimit | None:
    amount = None if backlog is None else backlog.amount(key)
    return None if amount is None else QueueLimit(amount, backlog, link)


def _configured(limit: ConfiguredLimit | None) -> QueueLimit:
    return QueueLimit(math.inf if limit is None else limit.amount, configured=limit, is_from_files=True)


def _lowest(limits: Sequence[QueueLimit]) -> QueueLimit:
    """Return the first of the lowest limits. An unknown one may be the lowest."""
    return min(limits, key=lambda limit: limit.amount or 0)
