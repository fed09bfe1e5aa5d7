"""Answers for one message between two brokers, whether a requirement covers it or not. Start with `TracedMessage`.

A `Journey` follows every copy of the message, with the same engine as ``check``. `explain` finds the lines that deliver
it to a broker, or that block it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, Literal, TypeAlias

from momlint.answers.bridged.results import serving_broker
from momlint.answers.bridged.walks import ClassWalks, Obstacles, OnwardLinks, published_name, travelling
from momlint.answers.records import (
    REASONS,
    BrokerDelivery,
    Crossing,
    DeliveryCause,
    Explanation,
    FailedEnd,
    MessageAnswer,
    MessageQuery,
    RouteAnswer,
    ServedEnds,
    Status,
    TracedHop,
    TracedSteps,
    TracedStop,
    Travelling,
    Walk,
)
from momlint.base.phrasing import arrow
from momlint.base.search import reachable, shortest_paths
from momlint.findings import Place
from momlint.model.bridged.network import Arc, BridgedNetwork, has_times
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten, Step
from momlint.model.topology.takeover import ROLES
from momlint.prove.bridged.choices.addresses import TrafficEnds, Ways
from momlint.prove.bridged.choices.certainty import Diversion, Guarantees, may_divert, uncertain_spots
from momlint.prove.bridged.deliveries.obstacles import DeliveryChange, repairs
from momlint.prove.bridged.deliveries.requirements import Arrival, arriving_scenario
from momlint.prove.bridged.graph.arrivals import Arrivals, Followed
from momlint.prove.bridged.graph.copies import Copy, Guards, compute_outcome, sends
from momlint.prove.bridged.graph.topic_classes import Classes

if TYPE_CHECKING:
    from momlint.model.bridged.scenarios import Scenario


_CopyGraph: TypeAlias = dict[Copy, list[tuple[Step, Copy]]]


class TracedMessage:
    """A message published at broker index `origin`. The constructor raises `TooLarge`."""

    def __init__(self, net: BridgedNetwork, origin: int, topic: str) -> None:
        publication = Need(origin, net.language.topic(topic), topic, net.topology.place)
        self.net = replace(net, published=(publication,))
        self.classes = Classes(self.net)
        (self.topic_class,) = self.classes.of(origin)
        self.outcome = compute_outcome(self.net, self.topic_class)
        self.start = Copy.published_at(origin)
        self.loops = bool(self.outcome.cycles or self.outcome.growth)

    def deliveries(self) -> list[BrokerDelivery]:
        """Return the deliveries, without the original message at its own broker."""
        counts: dict[BrokerTopic, int | None] = {**self.outcome.arrivals}
        counts.update(dict.fromkeys(sorted(self.outcome.endless)))
        names, uncertain = self.net.names, uncertain_spots(self.net, self.topic_class)
        return [
            BrokerDelivery(names[spot[0]], self._name(spot[1]), copies, self._subscribed(*spot), spot not in uncertain)
            for spot, copies in counts.items()
        ]

    def spots_at(self, broker: int) -> list[BrokerTopic]:
        """Return the names under which the message may arrive at a broker."""
        return [(at, name) for at, name in self._arrivals.spots if at == broker]

    @cached_property
    def _arrivals(self) -> Arrivals:
        return Arrivals(self.net, self.topic_class, [self.start.broker])

    def diversion(self, broker: int) -> Diversion | None:
        """Return the choice that may keep the message from a broker that it can reach, or None."""
        if not may_divert(self.net, self.topic_class) or not (spots := self.spots_at(broker)):
            return None
        guarantees = Guarantees(self.net, self._arrivals, {0: spots})
        return None if guarantees.origins() else guarantees.diversion(self.start.broker, 0)

    def walk(self, broker: int) -> Walk:
        """Return the path to a broker that the message reaches, or else the path that gets nearest to it."""
        spots = self.spots_at(broker)
        wanted = [spot for spot in spots if self._subscribed(*spot)] or spots
        followed = Followed(self.topic_class, 1 << self.start.broker, self._arrivals, {0: wanted}, {})
        walks = ClassWalks(self.net, followed)
        if not spots:
            return walks.nearest(self.start.broker, broker, OnwardLinks(self.net))
        timed = walks.slowest(self.start.broker, 0) if has_times(self.net) else None
        return timed or walks.shortest(self.start.broker, wanted)

    @cached_property
    def graph(self) -> _CopyGraph:
        """Map each copy to the steps that forward it, in breadth-first order."""
        graph: _CopyGraph = {}
        queue = [self.start]
        for copy in queue:
            if copy not in graph:
                cut_off = (copy.broker, copy.topic) in self.topic_class.deep
                graph[copy] = [] if cut_off else [*sends(self.net, self.topic_class, copy, Guards())]
                queue += [after for _, after in graph[copy]]
        return graph

    def place(self, step: Step) -> Place:
        """Return the location of the filter that forwards a step."""
        return self.net.arcs[step.arc].entries[step.entry].place

    def route(self) -> TracedSteps:
        """Return the steps of all copies."""
        hops, copies = self._hops(self.graph)
        return TracedSteps(hops, [*dict.fromkeys(stop for _, stop in self._stops(copies))])

    def route_towards(self, goal: int, approach: Collection[int]) -> TracedSteps:
        """Return the steps that lead to `goal`, or into an endless loop.

        If the message misses `goal`, `approach` holds the brokers in the gap and next to it, and the steps lead there.
        """
        graph = {copy: [] if copy.broker == goal and not self.loops else steps for copy, steps in self.graph.items()}
        ends = [copy for copy in graph if copy.broker == goal or copy.broker in approach]
        if self.loops:
            looping = {*self.outcome.looping, *(step.arc for step in self.outcome.growth)}
            ends += (after for steps in graph.values() for step, after in steps if step.arc in looping)
        relevant = _leading_to(graph, ends)
        hops, copies = self._hops({copy: [move for move in graph[copy] if move[1] in relevant] for copy in graph})
        gap = set(approach).difference(copy.broker for copy in graph)
        stops = (stop for arc, stop in self._stops(copies) if arc.head in gap) if gap else ()
        return TracedSteps(hops, [*dict.fromkeys(stops)])

    def _hops(self, graph: _CopyGraph) -> tuple[list[TracedHop], list[Copy]]:
        """Return the hops of a part of `graph` in depth-first order, and the copies that they list."""
        hops = []
        seen = {self.start: None}
        path: dict[Copy, int] = {self.start: -1}  # Each copy on the current path, with the arc that carried it.
        stack = [iter(graph[self.start])]
        while stack:
            following = next(stack[-1], None)
            if following is None:
                stack.pop()
                path.popitem()
                continue
            step, copy = following
            repeats: Literal["loop", "growth", "duplicate"] | None = None
            if copy in seen:
                repeats = "loop" if copy in path else "duplicate"
            elif self.outcome.growth and step.arc in path.values():
                repeats = "growth"
            is_certain = step.arc not in self.net.forks.of_arc
            hops.append(
                TracedHop(len(stack), *self._describe(step.arc, copy.topic), self.place(step), repeats, is_certain)
            )
            if repeats is None:
                seen[copy], path[copy] = None, step.arc
                stack.append(iter(graph[copy]))
        return hops, [*seen]

    def _stops(self, copies: Iterable[Copy]) -> Iterator[tuple[Arc, TracedStop]]:
        # `BridgedNetwork.outs` omits failed links.
        outgoing = defaultdict(list)
        for number, arc in enumerate(self.net.arcs):
            outgoing[arc.tail].append(number)
        for copy in copies:
            if copy.spot in self.topic_class.deep:
                continue
            obstacles = Obstacles(self.net, self.classes.sets, self.topic_class, copy)
            for number in outgoing[copy.broker]:
                if (obstacle := obstacles.at(number)) is not None:
                    yield self.net.arcs[number], TracedStop(*self._describe(number, copy.topic), *obstacle)

    def _describe(self, number: int, topic: Rewritten) -> tuple[str, str, str, str]:
        arc, names = self.net.arcs[number], self.net.names
        return names[arc.tail], names[arc.head], self._name(topic), self.net.topology.links[arc.link].id

    def _name(self, topic: Rewritten) -> str:
        return self.net.language.text(self.topic_class.called(topic))

    def _subscribed(self, broker: int, topic: Rewritten) -> bool | None:
        if self.net.subscriptions_unknown(broker) or self.net.topology.brokers[broker].external:
            return None
        needs = (need for need in self.net.wanted if need.broker == broker)
        return any(self.classes.meets(self.topic_class, topic, need) for need in needs)


def served_ends(query: MessageQuery, scenario: Scenario) -> ServedEnds:
    """Return the brokers that serve the two ends of a query. An end without one stays at its failed broker."""
    servers, failed = {}, []
    for broker, client, role in zip((query.start, query.goal), (query.sender, query.receiver), ROLES, strict=True):
        if broker is None or broker not in scenario.down:
            continue
        servers[role] = target = serving_broker(role, broker, client, scenario)
        if target == broker:
            failed.append(FailedEnd(broker))
        else:
            failed.append(FailedEnd(broker, target, scenario.moved.noun(broker, role), client.client if client else ""))
    floating = tuple((node, home) for node, home in scenario.homes.items() if home is not None)
    goal = None if query.goal is None else servers.get("subscribers", query.goal)
    return ServedEnds(servers.get("publishers", query.start), goal, tuple(failed), floating)


class Journey:
    """One message in one scenario, under picks that bring it to its goal if any do. All methods raise `TooLarge`."""

    def __init__(self, query: MessageQuery, scenario: Scenario) -> None:
        assert query.topic is not None
        self._ends = start, goal, _, _ = served_ends(query, scenario)
        # A client's topic is the complete name.
        self._topic = query.topic if query.sender else published_name(scenario.normal, query.topic, query.start, start)
        self._pick: Diversion | None = None
        if goal is not None and goal != start:
            scenario, self._pick = arriving_scenario(scenario, start, goal, partial(_arrival, start, goal, self._topic))
        self._scenario = scenario
        self._message = TracedMessage(scenario.working, start, self._topic)

    @cached_property
    def answer(self) -> MessageAnswer:
        """Return where the copies arrive, and what happens to the one for the goal."""
        message, scenario, (start, goal, _, _) = self._message, self._scenario, self._ends
        net, deliveries = message.net, message.deliveries()
        route = choice = None
        if goal is not None:
            dest = net.names[goal]
            if self._pick is not None:
                deliveries = [copy._replace(certain=copy.certain and copy.broker != dest) for copy in deliveries]
            is_reached = goal == start or any(copy.broker == dest for copy in deliveries)
            if is_reached and goal != start and (diversion := self._pick or message.diversion(goal)):
                choice = DeliveryCause(diversion.place, "", str(diversion.reason))
            route = self._route(goal, is_reached=is_reached, is_certain=choice is None)
        original = BrokerDelivery(net.names[start], net.language.text(message.topic_class.example), 1, None)
        copies = [copy for copy in (original, *deliveries) if net.numbers[copy.broker] not in scenario.down]
        return MessageAnswer(self._ends, self._topic, route, deliveries, copies, message.loops, choice)

    def _route(self, goal: int, *, is_reached: bool, is_certain: bool) -> RouteAnswer:
        start = self._ends.start
        if down := tuple(end for end in dict.fromkeys((start, goal)) if end in self._scenario.down):
            return RouteAnswer("down", start, goal, down=down)
        status: Status = "holds" if is_certain else "in doubt"
        walk: Walk = self._message.walk(goal)
        is_cut = walk.stop is not None and walk.stop.reason == "cut"
        return RouteAnswer(status if is_reached else "lost", start, goal, (walk,), is_cut=is_cut)

    def steps(self) -> tuple[TracedSteps, TracedSteps]:
        """Return the steps of all copies, and those that concern the goal. Without another broker as goal, all do."""
        (start, goal, _, _), everything = self._ends, self._message.route()
        if goal is None or goal == start:
            return everything, everything
        return everything, self._message.route_towards(goal, self._approach(goal))

    def _approach(self, goal: int) -> set[int]:
        """Return the brokers without a copy from which links lead to `goal`, and those with a copy next to them.

        The links that have failed count too, so that the result shows how far a message gets.
        """
        reached = {copy.broker for copy in self._message.graph}
        senders = defaultdict(list)
        for arc in (*self._scenario.normal.arcs, *self._message.net.arcs):
            senders[arc.head].append(arc.tail)
        return set() if goal in reached else set(reachable([goal], lambda end: () if end in reached else senders[end]))

    def explanation(self) -> Explanation:
        """Return the lines that deliver the message to the goal, or that block it."""
        start, goal, _, _ = self._ends
        if goal is None or goal == start:
            # There is no path to explain: the destination is in another deployment, or both ends share a broker.
            is_up = goal is not None and goal not in self._scenario.down
            return Explanation([self._message.net.names[start]] if is_up else [], [], [])
        return explain(self._message, goal)


def _arrival(start: int, goal: int, topic: str, net: BridgedNetwork) -> Arrival:
    message = TracedMessage(net, start, topic)
    if not any(copy.broker == goal for copy in message.graph):
        return Arrival.NEVER
    return Arrival.CERTAIN if message.diversion(goal) is None else Arrival.POSSIBLE


def topics_travelling(query: MessageQuery, scenario: Scenario, dest: str | None) -> tuple[list[Travelling], bool]:
    """Return the topics that travel to the broker `dest`, or to any, and whether any loops. Raise `TooLarge`.

    A delivery to the goal is certain only if it happens under every pick.
    """
    start, goal, _, _ = served_ends(query, scenario)
    writable = query.sender.writable if query.sender else None
    ways = [] if goal is None else Ways(scenario.normal).covering([TrafficEnds([start], [goal], merges_topics=True)])
    if not ways:
        return travelling(scenario.working, start, dest, writable)
    results = [travelling(replace(scenario, way=way).working, start, dest, writable) for way in ({}, *ways)]
    certain = set.intersection(
        *({(pattern.topics, pattern.names) for pattern in patterns if pattern.certain} for patterns, _ in results)
    )
    merged = (
        pattern._replace(certain=(pattern.topics, pattern.names) in certain)
        for patterns, _ in results
        for pattern in patterns
    )
    return [*dict.fromkeys(merged)], any(loops for _, loops in results)


def explain(message: TracedMessage, goal: int) -> Explanation:
    """Explain the delivery of a message to broker index `goal`, which must not be its origin."""
    net, origin = message.net, message.start.broker
    names = net.names
    path = _shortest_path(message, goal, ())
    if not path:
        need = Need(goal, None, "", net.topology.place)
        obstacles = repairs(net, message.classes.sets, origin, message.topic_class.example, [need]).get(need, ())
        lines = [
            DeliveryCause(change.setting, arrow((names[change.tail], names[change.head])), _reason(change), change.kind)
            for change in obstacles
        ]
        return Explanation([], lines, [], _blocked_crossings(message, obstacles))

    def cause(step: Step) -> DeliveryCause:
        arc = net.arcs[step.arc]
        return DeliveryCause(message.place(step), arrow((names[arc.tail], names[arc.head])))

    if not any(copy.broker == names[goal] for copy in message.deliveries()):
        dropping = [cause(step) for step in path if net.arcs[step.arc].deduplicated]
        return Explanation([], [line._replace(reason=REASONS["dropped"], kind="dropped") for line in dropping], [])
    required = {line.place: line for line in map(cause, path) if not _shortest_path(message, goal, {line.place})}
    others = {line.place: line for line in map(cause, _steps_towards(message, goal)) if line.place not in required}
    return Explanation(
        [names[origin], *(names[net.arcs[step.arc].head] for step in path)],
        [*required.values()],
        [] if _shortest_path(message, goal, others) else [*others.values()],
        [_crossing(message, step) for step in path],
    )


def _crossing(message: TracedMessage, step: Step) -> Crossing:
    net = message.net
    arc = net.arcs[step.arc]
    return Crossing(net.names[arc.tail], net.names[arc.head], net.topology.links[arc.link].id, message.place(step))


def _reason(obstacle: DeliveryChange) -> str:
    if obstacle.selector:
        return obstacle.selector.reason
    return REASONS["filter" if obstacle.is_unlisted else obstacle.kind]


def _blocked_crossings(message: TracedMessage, obstacles: Sequence[DeliveryChange]) -> list[Crossing]:
    """Return the hops that lead to the first obstacle, and each hop that has one."""
    net = message.net
    blocked: dict[int, Crossing] = {}
    for obstacle in sorted(obstacles, key=lambda obstacle: obstacle.hop):
        source, target = net.names[obstacle.tail], net.names[obstacle.head]
        link = net.topology.links[obstacle.arc.link].id
        blocked.setdefault(obstacle.hop, Crossing(source, target, link, obstacle.setting, _reason(obstacle)))
    if not blocked:
        return []
    first = min(obstacles, key=lambda obstacle: obstacle.hop)
    before = _shortest_path(message, first.tail, ())
    return [*(_crossing(message, step) for step in before), *blocked.values()]


def _shortest_path(message: TracedMessage, goal: int, avoided: Collection[Place]) -> tuple[Step, ...]:
    """Return a shortest path that uses none of the `avoided` filters, or an empty tuple."""

    def leaving(copy: Copy) -> list[tuple[Step, Copy]]:
        return [(step, after) for step, after in message.graph[copy] if message.place(step) not in avoided]

    return next((path for copy, path in shortest_paths(message.start, leaving) if copy.broker == goal), ())


def _steps_towards(message: TracedMessage, goal: int) -> list[Step]:
    """Return the steps that lead to a copy's first arrival at `goal`, in declaration order."""
    incoming: dict[Copy, list[tuple[Step, Copy]]] = defaultdict(list, {message.start: []})
    queue = [message.start]
    for copy in queue:
        if copy.broker == goal:
            continue
        for step, after in message.graph[copy]:
            if after not in incoming:
                queue.append(after)
            incoming[after].append((step, copy))
    steps = []
    queue = [copy for copy in incoming if copy.broker == goal]
    for copy in queue:
        for step, before in incoming.pop(copy, ()):
            steps.append(step)
            queue.append(before)
    return sorted(steps)


def _leading_to(graph: _CopyGraph, copies: Sequence[Copy]) -> set[Copy]:
    """Return some copies, and each copy from which one of them may come."""
    senders: dict[Copy, list[Copy]] = defaultdict(list)
    for copy, steps in graph.items():
        for _, after in steps:
            senders[after].append(copy)
    return set(reachable(copies, senders.__getitem__))
