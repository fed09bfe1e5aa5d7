"""Checks ``max_outage`` on the routes that `durability` has found to survive every outage.

A route survives the outage of a connection if a path avoids it, or if that connection and every later queue have room.
The later queues matter because the backlog reaches them all at once. In

    shop → hub → hq

the outage of the first link therefore needs room at ``shop`` and at ``hub``, and that of the second only at ``hub``.

Usually every queue on the way to a subscriber has room, and no outage is searched. Otherwise `OutageCheck.follow` tries
the routes through each short queue, the largest need first, until one of them loses its messages there.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import NamedTuple, TypeAlias

from momlint.analysers.bridged.choices.certainty import graph_of, meets_fork
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.finding_limits import most_findings
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.search.arrivals import Arrivals, members_of
from momlint.analysers.bridged.search.following import Followed
from momlint.analysers.bridged.search.orders import Orders
from momlint.analysers.bridged.search.states import Junction, Move
from momlint.analysers.bridged.search.topic_class import BrokerTopic, Rewritten, Step
from momlint.analysers.bridged.storage.durability import MAX_FINDINGS, OutageCheck, OutageSteps, is_certain
from momlint.analysers.bridged.storage.passed_topics import renamed_topics
from momlint.analysers.bridged.storage.queues import Queues, Room
from momlint.findings import Place
from momlint.model.facts.amounts import seconds_of
from momlint.model.facts.queue_limits import QueueLimits

#: The steps from each spot that may lead a message to some subscribers.
_Steps: TypeAlias = dict[BrokerTopic, tuple[Step, ...]]
#: A queue without room, with the spot and the step of the copy that it stops.
_Full: TypeAlias = tuple[Room, BrokerTopic, Step]


class Overflow(NamedTuple):
    """A route that loses messages on the topic `example` for lack of `room`, or may. `walk` ends with that link."""

    requirement: Requirement
    subscriber: int
    example: str
    walk: tuple[int, ...]
    room: Room


class Overflows:
    """Collects the results for all requirements. `written` returns what identifies the written entry of a place."""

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


def _rank(room: Room) -> tuple[object, ...]:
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
        walk = tuple(node for node in walk if node < len(self.results.queues.net.outs))
        return Overflow(self._requirement, subscriber, net.language.text(self.followed.topic_class.example), walk, room)


class _Passage:
    """The `BacklogRoom` of one route. With `certainly`, a queue of unknown room has none."""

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
    """Finds the steps that lead towards some spots, by searching the states of `arrivals` backwards."""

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
