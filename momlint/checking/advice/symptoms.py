"""Works out where in a topology the cause of some findings may be, and how much their failures cut off.

Suppose that 700 shops each lose their messages when ``hub-a`` fails:

- `Symptoms` picks a few of those findings as *samples*. It ranks the brokers and entries by their part in the samples,
  so that the search for the cause edits the nearest entries first.
- `Graph` finds the brokers that the failure of a sample cuts off. It follows the links, and ignores their filters.
- `Extents` counts all the routes and brokers that the failures cut off, because a finding names only one route.

`Estate` holds the topology file that all of them examine. A broker is *stranded* if it is on the smaller side of a cut.
An integer is the index of a broker or a link in the topology. An *entry* is written text, and may make many of them.
"""

from __future__ import annotations

import enum
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import chain, pairwise, zip_longest
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.base.errors import InputTooLarge, ReplayError, TooLarge
from momlint.base.phrasing import arrow
from momlint.base.rule_files import traits_of
from momlint.checking.advice.corrections import Line, NearMisses, required_lines
from momlint.checking.advice.edits import Files
from momlint.findings import Finding, plainest_first
from momlint.findings.root_causes import CountedCut, CutExtent
from momlint.model.failures import Failure
from momlint.model.topology.takeover import Role, server_of
from momlint.model.topology.written_entries import WrittenNode, written_nodes
from momlint.source.patching import comments

if TYPE_CHECKING:
    from momlint.answers.records import Answers, Damage
    from momlint.findings import Witness
    from momlint.model.opened import Opened
    from momlint.model.topology.resolved import Link, Topology


#: One file has the damage of at most this many failures counted.
_MAX_FAILURES: Final = 32
#: The failures that are counted, times the `_size` of their topology.
_BRIDGED_WORK, _ROUTED_WORK = 60_000, 20_000_000
#: The first failure may take this many times that work.
_FIRST_FAILURE_FACTOR: Final = 5
#: An entry of ``topics`` takes about as long as this many links.
_TOPIC_COST: Final = 20

#: The name of a failure's scenario, and the sorted names of its failed elements.
_FailureKey = tuple[str | None, tuple[str, ...]]


_MAX_SAMPLES: Final = 4
#: Only this many entries of ``links`` count as near, and the locations of this many findings as cited.
_MAX_NEAR, _MAX_CITING = 6, 200


class Fault(enum.StrEnum):
    """What is wrong with the messages. It decides which edits are worth a trial."""

    LOSS = enum.auto()
    #: A loop, a duplicate or a forbidden delivery.
    EXCESS = enum.auto()
    DELAY = enum.auto()


class Estate:
    """A topology with its texts, its graph and the nodes of its entries."""

    def __init__(self, opened: Opened) -> None:
        loaded = opened.topologies[0]
        assert loaded.topology is not None
        self._opened = opened
        self.loaded = loaded
        self.topology = loaded.topology
        self.files = Files(loaded)
        self.graph = Graph(loaded.topology)
        self.names = [broker.id for broker in loaded.topology.brokers]
        self.is_bridged = loaded.topology.protocol == "relay"

    @cached_property
    def brokers(self) -> list[WrittenNode]:
        """Return the entries of ``brokers``."""
        return written_nodes(self.loaded, "brokers")

    @cached_property
    def links(self) -> list[WrittenNode]:
        """Return the entries of ``links``."""
        return written_nodes(self.loaded, "links")

    @cached_property
    def topics(self) -> list[WrittenNode]:
        """Return the entries of ``topics``."""
        return written_nodes(self.loaded, "topics")

    @cached_property
    def required(self) -> set[Line]:
        """Return the lines that state what must hold."""
        return required_lines(self._opened)

    @cached_property
    def near_misses(self) -> NearMisses:
        """Return the source of other spellings. A word in a comment confirms none."""
        texts = {source.file: source.lines for source in self.loaded.sources}
        for file in self.files.documents:
            texts[file] = [line.rstrip().removesuffix("".join(comments(line))) for line in texts[file]]
        return NearMisses(texts, (), self.required)

    @cached_property
    def with_clients(self) -> set[int]:
        """Return the brokers that publish or subscribe to a topic."""
        topology = self.topology
        brokers = {broker for topic in topology.topics for broker in (*topic.publishers, *topic.subscribers)}
        interests = (*(topology.publications or ()), *(topology.subscriptions or ()))
        return brokers | {interest.broker for interest in interests}


class Symptoms:
    """What some findings show about the place of their cause. Brokers and links are indices."""

    def __init__(self, estate: Estate, findings: Sequence[Finding]) -> None:
        self.estate = estate
        self.samples = _samples(findings)
        self.faults = {Fault(fault) for sample in self.samples for fault in traits_of(sample.code).symptoms}
        self.failures = [estate.graph.failure_of(sample) for sample in self.samples]
        #: The brokers on the smaller side of a cut, and whether every sample has such a cut.
        self.stranded: dict[int, None] = {}
        self.is_cut = bool(self.samples)
        #: The pairs of brokers that a message crosses, or would have to cross.
        self.hops: set[tuple[int, int]] = set()
        self._weights: dict[int, float] = defaultdict(float)
        #: The lines that the findings point at, and those of them that have a finding about the input.
        self.cited: set[tuple[str, int]] = set()
        self.suspicious: set[tuple[str, int]] = set()
        #: The lines of the filters that forward nothing.
        self.unused = {(finding.file, finding.span.start.line) for finding in findings if finding.code == "MOM805"}
        for finding in findings[:_MAX_CITING]:
            lines = [(finding.file, finding.span.start.line)]
            lines += [(cited.file, cited.span.start.line) for cited in (*finding.related, *finding.steps)]
            self.cited.update(lines)
            if is_about_input(finding):
                self.suspicious.update(lines)
        for sample in self.samples:
            self._add(sample)

    def _add(self, sample: Finding) -> None:
        graph = self.estate.graph
        failure = graph.failure_of(sample)
        reach = graph.reach(sample, failure)
        self.is_cut &= bool(reach.stranded)
        self.stranded.update(dict.fromkeys(reach.stranded))
        walks = [[graph.numbers[name] for name in walk if name in graph.numbers] for walk in _walks(sample)]
        if not any(len(walk) > 1 for walk in walks):
            walks += [list(reach.path), *self._from_publishers(sample, failure)]
        for walk in walks:
            self.hops.update(pairwise(walk))
        involved = {*reach.stranded, *chain.from_iterable(walks), *failure.brokers}
        for number in failure.links:
            involved |= {graph.topology.links[number].tail, graph.topology.links[number].head}
        if (named := sample.data.get("broker")) in graph.numbers:
            involved.add(graph.numbers[str(named)])
        for broker in sorted(involved):
            # A broker with few links says more about the entry than a hub does.
            degree = len(graph.outward[broker]) + len(graph.inward[broker])
            weight = (2 if broker in reach.stranded else 1) / (1 + degree) ** 0.5
            self._weights[broker] += weight / len(self.samples)

    def _from_publishers(self, sample: Finding, failure: Failure) -> Iterator[list[int]]:
        """Yield the paths from some publishers, if a finding names only its subscriber."""
        graph = self.estate.graph
        publisher, subscriber = route_of(sample)
        if publisher is None and subscriber in graph.numbers:
            sources = dict.fromkeys(interest.broker for interest in graph.topology.publications or ())
            for source in list(sources)[:_MAX_SAMPLES]:
                yield list(graph.between(source, graph.numbers[subscriber], failure).path)

    def weight(self, broker: int) -> float:
        """Return the part of a broker in the samples, from 0 to 2."""
        return self._weights.get(broker, 0.0)

    @cached_property
    def focus(self) -> list[int]:
        """Return the brokers of the samples, the weightiest first."""
        return sorted(self._weights, key=lambda broker: -self._weights[broker])

    def nearness(self, number: int) -> float:
        """Rate a link by its ends. A link on a path, or across a cut, gains a point."""
        link = self.estate.topology.links[number]
        is_on_path = (link.tail, link.head) in self.hops or (link.head, link.tail) in self.hops
        crosses_cut = (link.tail in self.stranded) != (link.head in self.stranded)
        return self.weight(link.tail) + self.weight(link.head) + (is_on_path or crosses_cut)

    @cached_property
    def near_links(self) -> list[tuple[float, WrittenNode]]:
        """Return the nearest entries of ``links``, each with its rating. A finding within the entry adds a point."""
        rated = []
        for entry in self.estate.links:
            lines = range(entry.node.span.start.line, entry.node.span.end.line + 1)
            rating = max(map(self.nearness, entry.members), default=0.0)
            rating += any((entry.file, line) in self.cited for line in lines)
            rating += any((entry.file, line) in self.suspicious for line in lines)
            if rating:
                rated.append((rating, entry))
        return sorted(rated, key=lambda pair: -pair[0])[:_MAX_NEAR]


class Extents:
    """The damage of the failures of one topology. `findings` are those of all its causes."""

    def __init__(self, topology: Topology, findings: Iterable[Finding]) -> None:
        self._topology = topology
        self._findings = [finding for finding in findings if "loss" in traits_of(finding.code).symptoms]
        self._damages: dict[_FailureKey, Damage | None] = {}
        work = _BRIDGED_WORK if topology.protocol == "relay" else _ROUTED_WORK
        size = max(1, _size(topology))
        self._most_failures = min(_MAX_FAILURES, work // size)
        if work < size <= _FIRST_FAILURE_FACTOR * work:
            self._most_failures = 1

    def of(self, findings: Sequence[Finding]) -> CutExtent | None:
        """Return what some findings with one cause cut off, or None if that is not counted."""
        own = {*map(id, findings)}
        witnesses: dict[_FailureKey, Witness] = {}
        for finding in plainest_first([finding for finding in self._findings if id(finding) in own]):
            if finding.witness is not None:
                witnesses.setdefault(_key(finding.witness), finding.witness)
        # The routes of a failure that has another cause too cannot be divided between the causes.
        shared = {_key(other.witness) for other in self._findings if other.witness and id(other) not in own}
        cuts = []
        brokers: set[int] = set()
        for key, witness in witnesses.items():
            damage = None if key in shared else self._damage(witness)
            if damage is not None:
                cuts.append(CountedCut(*key, brokers=len(damage.cut_off), routes=damage.cut_routes))
                brokers.update(damage.cut_off)
        if not brokers:
            return None
        names = tuple(self._topology.brokers[broker].id for broker in sorted(brokers))
        return CutExtent(names, tuple(cuts), uncounted_failures=len(witnesses) - len(cuts))

    def _damage(self, witness: Witness) -> Damage | None:
        key = _key(witness)
        if key not in self._damages and len(self._damages) < self._most_failures:
            try:
                scenario = self._answers.witnessed(witness)
                self._damages[key] = None if scenario is None else self._answers.damage(scenario)
            except (InputTooLarge, ReplayError, TooLarge):
                self._damages[key] = None  # The report then marks its brokers as examples.
        return self._damages.get(key)

    @cached_property
    def _answers(self) -> Answers:
        if self._topology.protocol == "relay":
            from momlint.answers.bridged.routes import BridgedAnswers

            return BridgedAnswers(self._topology, most_blocked=0)
        from momlint.answers.routed.routes import RoutedAnswers

        return RoutedAnswers(self._topology)


def _key(witness: Witness) -> _FailureKey:
    return witness.colour, tuple(sorted(witness.cut))


def _size(topology: Topology) -> int:
    """Estimate the work for the answers of one scenario."""
    brokers = len(topology.brokers)
    if topology.protocol == "relay":
        ends = sum(len(topic.publishers) + len(topic.subscribers) for topic in topology.topics)
        return brokers + len(topology.links) + ends + _TOPIC_COST * len(topology.topics)
    if not topology.topics:
        return 2 * brokers**2
    subscribers = {broker for topic in topology.topics for broker in topic.subscribers}
    return brokers * len(subscribers) + sum(topic.routes for topic in topology.topics)


def is_about_input(finding: Finding) -> bool:
    """Return whether reading the files has found the fault."""
    return finding.code.startswith("MOM1")


def _samples(findings: Sequence[Finding]) -> list[Finding]:
    """Return the first findings of each rule, in turns."""
    by_code: dict[str, list[Finding]] = defaultdict(list)
    for finding in plainest_first(findings):
        if traits_of(finding.code).symptoms:
            by_code[finding.code].append(finding)
    in_turns = chain.from_iterable(zip_longest(*(alike[:_MAX_SAMPLES] for alike in by_code.values())))
    return [finding for finding in in_turns if finding is not None][:_MAX_SAMPLES]


def _walks(finding: Finding) -> list[Sequence[str]]:
    if finding.witness is None:
        return []
    return [finding.witness.walk, *(path.split(arrow(("", ""))) for path in finding.witness.paths)]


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
        """Count the links followed after one more broker. A finished side gives -1, so that it ends the search."""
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
