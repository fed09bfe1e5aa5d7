"""Follows every copy of one message through a bridged topology, using the same engine as ``check``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Literal, NamedTuple

from momlint.analysers.bridged.choices.certainty import Diversion
from momlint.analysers.bridged.choices.guarantees import Guarantees, may_divert, uncertain_spots
from momlint.analysers.bridged.choices.timing import RouteTimes
from momlint.analysers.bridged.matching.patterns import whole
from momlint.analysers.bridged.model.delays import has_times
from momlint.analysers.bridged.model.form import Arc, Need, Relay
from momlint.analysers.bridged.search.arrivals import Arrivals
from momlint.analysers.bridged.search.classes import Classes, Passed, Rewritten
from momlint.analysers.bridged.search.graph import Copy, Guards, compute_outcome, sends
from momlint.analysers.bridged.search.states import Spot
from momlint.findings import Place

#: The reasons why a link does not forward a message.
REASONS = {
    "failed": "the link or its broker has failed",
    "filter": "no filter matches the topic",
    "denied": "a filter denies the topic",
    "transit": "the broker does not forward messages from other brokers",
    "hops": "the hop limit is reached",
    "demand": "no matching subscription is in range",
    "split": "the message arrived over the same connection",
    "visited": "loop detection has already recorded that broker",
    "once": "another link to that broker takes precedence",
    "backwards": "the link forwards only in the opposite direction",
    "renamed": "the link rewrites the topic",
}


class BrokerDelivery(NamedTuple):
    """The copies that reach a broker over links. `copies` is None if a loop makes them endless.

    `subscribed` is None if the broker's subscriptions are unknown. `certain` is False if a choice at run time may
    prevent the delivery. `copies` is then the most that can arrive.
    """

    broker: str
    topic: str
    copies: int | None
    subscribed: bool | None
    certain: bool = True


class TracedHop(NamedTuple):
    """One forwarding step. `depth` counts from 1, and `topic` is the name after the step.

    `repeats` says why the copy is not followed further: it closes a ``loop``, its topic shows endless ``growth``, or
    it is a ``duplicate`` of a copy that is already listed. Unless it is `certain`, the broker may choose otherwise.
    """

    depth: int
    source: str
    target: str
    topic: str
    link: str
    place: Place
    repeats: Literal["loop", "growth", "duplicate"] | None
    certain: bool = True


class TracedStop(NamedTuple):
    """A link that does not forward a copy. `reason` is a key of `REASONS`."""

    source: str
    target: str
    topic: str
    link: str
    place: Place
    reason: str


class TracedMessage:
    """A message published at broker index `origin`. The constructor raises `TooLarge`."""

    def __init__(self, relay: Relay, origin: int, topic: str) -> None:
        publication = Need(origin, relay.language.topic(topic), topic, relay.topology.place)
        self.relay = replace(relay, published=(publication,))
        self.classes = Classes(self.relay)
        (self.topic_class,) = self.classes.of(origin)
        self.outcome = compute_outcome(self.relay, self.topic_class)
        self.start = Copy.published_at(origin)
        self.loops = bool(self.outcome.cycles or self.outcome.growth)

    def deliveries(self) -> list[BrokerDelivery]:
        """Return the deliveries, without the original message at its own broker."""
        counts: dict[tuple[int, Rewritten], int | None] = {**self.outcome.arrivals}
        counts.update(dict.fromkeys(sorted(self.outcome.endless)))
        names, uncertain = self.relay.names, uncertain_spots(self.relay, self.topic_class)
        return [
            BrokerDelivery(names[spot[0]], self._name(spot[1]), copies, self._subscribed(*spot), spot not in uncertain)
            for spot, copies in counts.items()
        ]

    def diversion(self, broker: int) -> Diversion | None:
        """Return the choice that may keep the message from a broker that it can reach, or None."""
        if not may_divert(self.relay, self.topic_class):
            return None
        arrivals = Arrivals(self.relay, self.topic_class, [self.start.broker])
        spots: list[Spot] = [spot for spot in arrivals.spots if spot[0] == broker]
        guarantees = Guarantees(self.relay, arrivals, {0: spots})
        return None if not spots or guarantees.origins() else guarantees.diversion(self.start.broker, 0)

    def timed_arcs(self, broker: int) -> list[Arc] | None:
        """Return the path of the earliest copy at a broker under the slowest choices, or None if it has no time."""
        if not has_times(self.relay):
            return None
        arrivals = Arrivals(self.relay, self.topic_class, [self.start.broker])
        spots: list[Spot] = [spot for spot in arrivals.spots if spot[0] == broker]
        subscribed = [spot for spot in spots if self._subscribed(*spot)]
        path = RouteTimes(self.relay, self.topic_class, arrivals, {0: subscribed or spots}).path(self.start.broker, 0)
        return None if path is None else [self.relay.arcs[step.arc] for step in path]

    @cached_property
    def graph(self) -> dict[Copy, list[tuple[Passed, Copy]]]:
        """Map each copy to the steps that forward it, in breadth-first order."""
        graph: dict[Copy, list[tuple[Passed, Copy]]] = {}
        queue = [self.start]
        for copy in queue:
            if copy not in graph:
                cut_off = (copy.broker, copy.topic) in self.topic_class.deep
                graph[copy] = [] if cut_off else [*sends(self.relay, self.topic_class, copy, Guards())]
                queue += [after for _, after in graph[copy]]
        return graph

    def place(self, step: Passed) -> Place:
        """Return the location of the filter that forwards a step."""
        return self.relay.arcs[step.arc].entries[step.entry].place

    def route(self) -> tuple[list[TracedHop], list[TracedStop]]:
        """Return the hops in depth-first order, and the links that do not forward the listed copies."""
        hops = []
        seen = {self.start: None}
        path: dict[Copy, int] = {self.start: -1}  # Each copy on the current path, with the arc that carried it.
        stack = [iter(self.graph[self.start])]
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
            is_certain = step.arc not in self.relay.forks.of_arc
            hops.append(
                TracedHop(len(stack), *self._describe(step.arc, copy.topic), self.place(step), repeats, is_certain)
            )
            if repeats is None:
                seen[copy], path[copy] = None, step.arc
                stack.append(iter(self.graph[copy]))
        return hops, [*dict.fromkeys(self._stops([*seen]))]

    def _stops(self, copies: list[Copy]) -> Iterator[TracedStop]:
        # `Relay.outs` omits failed links.
        outgoing = defaultdict(list)
        for number, arc in enumerate(self.relay.arcs):
            outgoing[arc.tail].append(number)
        for copy in copies:
            used = {step.arc for step, _ in self.graph[copy]}
            for number in outgoing[copy.broker]:
                if number not in used:
                    yield TracedStop(*self._describe(number, copy.topic), *self._obstacle(copy, number))

    def _obstacle(self, copy: Copy, number: int) -> tuple[Place, str]:
        """Return the location of the setting that stops a link from forwarding a message, and the reason."""
        relay, topic = self.relay, self.topic_class.called(copy.topic)
        arc, guard = relay.arcs[number], relay.guards[copy.broker]
        matches = self.classes.sets.matches
        entry = None
        for candidate in arc.entries:
            if candidate.pattern is None or matches(whole(candidate.pattern), topic):
                entry = candidate
                break
        if entry is None and (selector := relay.topology.links[arc.link].selector):
            return arc.place.at_setting(selector.location), "filter"
        if entry is None:
            return arc.entries[0].place if len(arc.entries) == 1 else arc.place, "filter"
        if entry.deny:
            return entry.place, "denied"
        visited = {relay.identity[broker] for broker in (*copy.visited, copy.broker)} - {None}
        # A filter matches, so the reason is the first of these that applies.
        applies = {
            "failed": number not in relay.outs[copy.broker],
            "transit": copy != self.start and not guard.passes_on,
            "split": (guard.split == "connection" and arc.connection == copy.connection)
            or (guard.split == "link" and arc.link == copy.link),
            "hops": arc.max_hops is not None and relay.counted(arc, copy.hops) >= arc.max_hops,
            "visited": not arc.unguarded and relay.identity[arc.head] in visited,
            "demand": any(step.arc == number for step in self.topic_class.unasked.get((copy.broker, copy.topic), ())),
            "once": guard.once,
        }
        reason = next(reason for reason, holds in applies.items() if holds)
        places = {"transit": relay.topology.brokers[copy.broker].place, "hops": arc.place, "demand": arc.place}
        return places.get(reason, entry.place), reason

    def _describe(self, number: int, topic: Rewritten) -> tuple[str, str, str, str]:
        arc, names = self.relay.arcs[number], self.relay.names
        return names[arc.tail], names[arc.head], self._name(topic), self.relay.topology.links[arc.link].id

    def _name(self, topic: Rewritten) -> str:
        return self.relay.language.text(self.topic_class.called(topic))

    def _subscribed(self, broker: int, topic: Rewritten) -> bool | None:
        if self.relay.subscriptions_unknown(broker) or self.relay.topology.brokers[broker].external:
            return None
        needs = (need for need in self.relay.wanted if need.broker == broker)
        return any(self.classes.meets(self.topic_class, topic, need) for need in needs)
