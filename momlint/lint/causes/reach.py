"""Finds the brokers that the failure of a finding cuts off. It follows the links, and ignores their filters."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.answers import Failure
from momlint.model.topology.takeover import Role, server_of

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.topology.resolved import Link, Topology


class Reach(NamedTuple):
    """The brokers of a shortest `path`. If there is none, `stranded` has those on the smaller side of the cut."""

    path: Sequence[int] = ()
    stranded: Sequence[int] = ()


def route_of(finding: Finding) -> tuple[str | None, str | None]:
    """Return the names of the publisher and the subscriber of a finding. Of several routes, it takes the first."""
    publishers, subscribers = finding.data.get("publishers"), finding.data.get("subscribers")
    if isinstance(publishers, tuple) and isinstance(subscribers, tuple) and publishers and subscribers:
        return publishers[0], subscribers[0]
    return (None, None) if finding.witness is None else (finding.witness.source, finding.witness.destination)


class Graph:
    """The links of a topology, with their standbys. `steps` counts the links that all searches have followed."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
        self._link_numbers = {link.id: number for number, link in enumerate(topology.links)}
        #: The neighbours of each broker, each with the index of its link.
        self.outward: list[list[tuple[int, int]]] = [[] for _ in topology.brokers]
        self.inward: list[list[tuple[int, int]]] = [[] for _ in topology.brokers]
        self.steps = 0
        for number, link in enumerate(topology.links):
            for tail, head in _directions(link):
                self.outward[tail].append((head, number))
                self.inward[head].append((tail, number))

    def failure_of(self, finding: Finding) -> Failure:
        """Return what is down in the counterexample of a finding."""
        if finding.witness is None:
            return Failure()
        cut = finding.witness.cut
        brokers = {self.numbers[name] for name in cut if name in self.numbers}
        links = {self._link_numbers[name] for name in cut if name in self._link_numbers}
        for group in self.topology.groups:
            if group.name in cut and group.name not in self.numbers:
                brokers.update(group.brokers)
                links.update(group.links)
        for colour in self.topology.colours:
            if colour.name == finding.witness.colour:
                brokers.update(colour.failed_brokers)
                links.update(colour.failed_links)
        return Failure.of(links, brokers)

    def ends_of(self, finding: Finding, failure: Failure) -> tuple[int, int] | None:
        """Return the brokers that serve the publisher and the subscriber of a finding, if it names both."""
        publisher, subscriber = route_of(finding)
        source = self._server(publisher, "publishers", failure)
        destination = self._server(subscriber, "subscribers", failure)
        return None if source is None or destination is None else (source, destination)

    def _server(self, name: str | None, role: Role, failure: Failure) -> int | None:
        if name not in self.numbers:
            return None
        return server_of(self.topology.takeover, self.numbers[name], role, failure.brokers.__contains__)

    def reach(self, finding: Finding, failure: Failure) -> Reach:
        """Return the path or the cut between the ends of a finding."""
        ends = self.ends_of(finding, failure)
        return Reach() if ends is None else self.between(*ends, failure)

    def between(self, source: int, destination: int, failure: Failure) -> Reach:
        """Search from both ends in turns, so that a small side costs few steps."""
        if source == destination:
            return Reach()
        forward, backward = _Side(source, self.outward), _Side(destination, self.inward)
        while True:
            side, other = (forward, backward) if forward.next_cost <= backward.next_cost else (backward, forward)
            if not side.waiting:
                return Reach(stranded=list(side.previous))
            broker = side.waiting.popleft()
            side.cost += len(side.neighbours[broker])
            self.steps += len(side.neighbours[broker])
            for neighbour, link in side.neighbours[broker]:
                if neighbour in side.previous or neighbour in failure.brokers or link in failure.links:
                    continue
                if not _is_in_use(self.topology.links[link], {broker, neighbour}, failure):
                    continue
                side.previous[neighbour] = broker
                relays = self.topology.brokers[neighbour].transit
                if neighbour in other.previous and (relays or neighbour == other.start):
                    return Reach(path=[*reversed(forward.back_from(neighbour)), *backward.back_from(neighbour)[1:]])
                if relays:
                    side.waiting.append(neighbour)


class _Side:
    """A breadth-first search from one end. `previous` maps each broker to the one that led to it."""

    def __init__(self, start: int, neighbours: Sequence[Sequence[tuple[int, int]]]) -> None:
        self.start = start
        self.neighbours = neighbours
        self.previous = {start: start}
        self.waiting = deque([start])
        self.cost = 0

    @property
    def next_cost(self) -> int:
        return self.cost + len(self.neighbours[self.waiting[0]]) if self.waiting else -1

    def back_from(self, broker: int) -> list[int]:
        path = [broker]
        while path[-1] != self.start:
            path.append(self.previous[path[-1]])
        return path


def _is_in_use(link: Link, ends: set[int], failure: Failure) -> bool:
    """Return whether a link joins two brokers. It moves to a standby only if its own end has failed."""
    return all(end in ends or end in failure.brokers for end, _ in link.alternatives)


def _directions(link: Link) -> Iterator[tuple[int, int]]:
    standbys = dict(link.alternatives)
    for tail in (link.tail, *standbys.get(link.tail, ())):
        for head in (link.head, *standbys.get(link.head, ())):
            yield tail, head
            if not link.one_way:
                yield head, tail
