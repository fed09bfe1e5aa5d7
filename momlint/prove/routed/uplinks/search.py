"""Finds the uplinks that lose a topic's messages or delay them beyond a budget.

`UplinkSearch` covers all scenarios at once, for MOM308. A thousand edges at ``east`` and a thousand at ``west`` have a
million routes, but share one crossing. The search therefore divides a topic's ends into *sides*, which have one hub
each. For two sides, it lists the scenarios that can change their crossing. It looks at single edges only if that
crossing is lost, or may set a record.

A route without any working path is no fault here. Other rules report or exempt it.

`UplinkRoutes` follows single routes, for the answers and the inventory. `UplinkFaults` takes one colour after another.
A route keeps its result from normal operation unless the colour stops one of its links, moves one of its ends, or has
tables of its own.

An *edge* is a broker without transit, and its *hubs* are its transit neighbours. An *attachment* is an edge with one of
its uplinks, and a *crossing* is the part of a path between two hubs. A *scenario* is a declared colour or a tolerated
failure. A *record* is the longest path so far under one limit of a budget.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import cached_property, partial
from itertools import chain, product
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.model.failures import NOTHING_FAILED, Failure, overruns_of
from momlint.model.routed.arcs import Elements
from momlint.model.routed.budgets import Arc, Budget, BudgetModel, Measure
from momlint.model.routed.queries import CutClaim
from momlint.model.topology.resolved import Topic
from momlint.model.topology.takeover import Role
from momlint.model.topology.uplinks import required_topics, topics_with_several_uplinks
from momlint.prove.routed.budgets.longest import Choices, failed_in
from momlint.prove.routed.cases import CutFinder, CutQuery, FailureSearch
from momlint.prove.routed.recovery.colours import always_takes_shortest_paths
from momlint.prove.routed.uplinks.walks import (
    Attachment,
    Scenario,
    Target,
    UplinkNetwork,
    UplinkPath,
    first_path,
    length_of,
    lost_arcs,
)

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.resolved import Topology


class UplinkSearch:
    """The search of one topology. With `only_loops`, it finds every loop, even without a path, and nothing else."""

    def __init__(self, network: UplinkNetwork, *, only_loops: bool = False) -> None:
        self._network = network
        self._only_loops = only_loops
        self._model = model = network.model
        topology = model.topology
        # Recovery tables have routes only for the declared colours.
        tolerate = None if model.has_recovery else topology.tolerate
        self._failures = None if tolerate is None else FailureSearch(Elements.of(topology), tolerate)
        self._declared = [] if model.has_recovery else [Scenario(NOTHING_FAILED)]
        for index, colour in enumerate(topology.colours):
            if (colour.has_failures or model.has_recovery) and colour.is_checked:
                failed = Failure(frozenset(colour.failed_links), frozenset(colour.failed_brokers))
                self._declared.append(Scenario(failed, index))
        self._takes_cheapest_paths = always_takes_shortest_paths(topology)
        self._linked_edges = {edge for ends in network.direct for edge in ends}
        self._known: dict[tuple[int, Target, Failure, bool], list[_Crossing]] = {}
        self._results = UplinkResults()

    def run(self) -> UplinkResults:
        """Search every topic that has an end with several uplinks."""
        topology = self._model.topology
        topics = required_topics(topology)
        budgets: dict[int, list[Budget]] = defaultdict(list)
        if not self._only_loops:
            for budget in self._model.budgets:
                budgets[budget.topic].append(budget)
        self._results.checked += topics_with_several_uplinks(topology)
        self._results.joined_hubs = self._proof_of_hubs([topics[index] for index in self._results.checked])
        for index in self._results.checked:
            self._search_topic(index, topics[index], budgets[index])
        return self._results

    def _proof_of_hubs(self, topics: Sequence[Topic]) -> CutClaim | None:
        """Prove by cases that the hubs of some topics keep their paths, if several elements may fail."""
        model, topology = self._model, self._model.topology
        elements = Elements.of(topology)
        if topology.tolerate is None or elements.largest(topology.tolerate) < 2 or not self._takes_cheapest_paths:
            return None
        pairs: set[tuple[int, int]] = set()
        for topic in topics:
            pairs.update(
                product(self._hubs(topic.publishers, "publishers"), self._hubs(topic.subscribers, "subscribers"))
            )
        sources, dests = np.array(sorted(pairs), np.int32).reshape(-1, 2).T
        tolerate = replace(topology.tolerate, unprotected=frozenset())
        overlay = replace(model.overlay, pair_source=sources, pair_dest=dests)
        finder = CutFinder(CutQuery(overlay, elements, tolerate, takeover={}))
        if finder.has_cut(np.ones(sources.size, np.bool_)):
            return None
        return CutClaim(replace(topology, tolerate=tolerate), "nobody", sources, dests, finder.proof)

    def _hubs(self, homes: Sequence[int], role: Role) -> set[int]:
        return {side.target.hub for side in self._sides(homes, role)}

    def _search_topic(self, index: int, topic: Topic, budgets: Sequence[Budget]) -> None:
        senders, receivers = self._sides(topic.publishers, "publishers"), self._sides(topic.subscribers, "subscribers")
        for (start, firsts), (end, lasts) in product(senders.items(), receivers.items()):
            # Without a choice of uplinks, the overlay already holds the path.
            if not start.is_choice and not end.is_choice:
                continue
            # If the hubs provably stay joined, no tolerated failure loses a message, and only budgets need those.
            crossings = self._crossings(start, end, needs_failures=bool(budgets) or not self._results.joined_hubs)
            losses = chain(*(self._losses(crossings, firsts, lasts, by_tie=by_tie) for by_tie in (False, True)))
            if (example := next(losses, None)) is not None:
                self._results.lost.setdefault(index, []).append(example)
            for budget in budgets:
                self._measure(budget, crossings, firsts, lasts)

    def _sides(self, homes: Sequence[int], role: Role) -> dict[_Side, list[Attachment]]:
        sides: dict[_Side, list[Attachment]] = defaultdict(list)
        for server in self._model.servers_of(homes, role):
            linked_edge = server.broker if server.broker in self._linked_edges else -1
            for attachment in self._network.attachments(server.broker, role):
                target = self._network.target(attachment) if role == "subscribers" else Target(attachment.hub)
                sides[_Side(target, server.after, attachment.is_choice, linked_edge)].append(attachment)
        return sides

    def _crossings(self, start: _Side, end: _Side, *, needs_failures: bool) -> list[_Crossing]:
        """Return the distinct crossings in the scenarios in which messages travel between two sides."""
        direct = self._network.direct.get((start.linked_edge, end.linked_edge), ())
        # Messages travel between these sides only after each direct link and each preferred broker has failed.
        needed = Failure(frozenset(arc.link for arc in direct), frozenset((*start.after, *end.after)))
        source, dest = start.target.hub, end.target.hub
        key = source, end.target, needed, needs_failures
        if key not in self._known:
            scenarios = list(self._declared)
            if self._failures is not None and needs_failures:
                scenarios += map(Scenario, self._failures.changing(partial(self._dependencies, *key[:3])))
            crossings: dict[int, _Crossing] = {}
            for scenario in scenarios:
                links, brokers = scenario.failed
                if needed.links <= links and needed.brokers <= brokers and brokers.isdisjoint((source, dest)):
                    choices = self._network.crossings(source, end.target, scenario)
                    # The network returns one cached object for the scenarios that share a crossing.
                    if id(choices) not in crossings:
                        crossings[id(choices)] = _Crossing(choices)
                    crossings[id(choices)].scenarios.append(scenario)
            self._known[key] = list(crossings.values())
        return self._known[key]

    def _dependencies(self, source: int, target: Target, needed: Failure, failed: Failure) -> Failure:
        """Return the links and brokers to fail next: first the `needed` ones, and then those of the crossing."""
        if not failed.brokers.isdisjoint((source, target.hub)):
            return NOTHING_FAILED
        missing = Failure(needed.links - failed.links, needed.brokers - failed.brokers)
        if any(missing):
            return missing
        if self._model.replaces_tables and not any(failed):
            topology = self._model.topology  # Any failure replaces the tables with shortest paths.
            return Failure(frozenset(range(len(topology.links))), frozenset(range(len(topology.brokers))))
        choices = self._network.crossings(source, target, Scenario(failed))
        if self._takes_cheapest_paths:
            # A failure that spares the first path keeps it, and can only remove its ties.
            path = choices.own_path()
            return Failure.of((arc.link for arc in path), (arc.head for arc in path[:-1]))
        return Failure(frozenset(choices.links), frozenset(choices.brokers - {target.hub}))

    def _losses(
        self, crossings: Sequence[_Crossing], firsts: Sequence[Attachment], lasts: Sequence[Attachment], *, by_tie: bool
    ) -> Iterator[Example]:
        """Yield messages that are lost although their route has a path. With `by_tie`, they need another tie-break."""
        for crossing in crossings:
            own = crossing.choices.own_path()
            loops = bool(own) and any(arc.tail == own[-1].head for arc in own)
            is_lost = loops if self._only_loops else crossing.first is None
            # The pass without ties takes the lost own paths, and the pass with ties all other crossings.
            if is_lost == by_tie:
                continue
            astray = lost_arcs(crossing.choices, only_loops=self._only_loops) if by_tie else own
            if astray is None:
                continue
            for scenario in crossing.scenarios:
                failed = scenario.failed
                ends = self._distinct(firsts, "publishers", failed), self._distinct(lasts, "subscribers", failed)
                for first, last in product(*ends):
                    # The loss counts only if some choice of uplinks still has a path.
                    others = self._network.ends(first.broker, last.broker, failed)
                    counts = any(self._only_loops or self._network.are_joined(*pair, failed) for pair in others)
                    if first.broker != last.broker and counts:
                        yield Example(UplinkPath(first, last, None, astray), scenario, needs_tie=by_tie)

    def _distinct(self, attachments: Sequence[Attachment], role: Role, failed: Failure) -> list[Attachment]:
        """Return enough working attachments to stand for each set of hubs that their brokers can still use."""
        by_hubs: dict[frozenset[int], list[Attachment]] = defaultdict(list)
        for attachment in attachments:
            hubs = frozenset(other.hub for other in self._network.working(attachment.broker, role, failed))
            by_hubs[hubs].append(attachment)
        return [attachment for alike in by_hubs.values() for attachment in _first_two(alike, failed)]

    def _measure(
        self, budget: Budget, crossings: Sequence[_Crossing], firsts: Sequence[Attachment], lasts: Sequence[Attachment]
    ) -> None:
        """Update the records of a budget with the paths between two sides."""
        measure = budget.measure
        # With the longest ends first, `at_ends` bounds what any two ends add to a crossing. A crossing that cannot beat
        # a record even with those needs no look at single edges.
        firsts = sorted(firsts, key=lambda end: -self._model.start(measure, end.broker) - length_of(end.arcs, measure))
        lasts = sorted(lasts, key=lambda end: -length_of(end.arcs, measure))
        at_ends = self._network.length(UplinkPath(firsts[0], lasts[0], ()), measure)
        limits = [limit for limit in {budget.normal, budget.failure} if limit is not None]
        records = [Record(budget, limit, any_tie) for limit, any_tie in product(limits, (False, True))]
        lowest = min(map(self._length, records), default=-1)
        for crossing in crossings:
            for any_tie, arcs, length in crossing.measured(measure):
                if at_ends + length <= lowest:
                    continue
                for scenario in crossing.scenarios:
                    limit = budget.failure if any(scenario.failed) else budget.normal
                    if limit is None or at_ends + length <= self._length(record := Record(budget, limit, any_tie)):
                        continue
                    for ends in product(_first_two(firsts, scenario.failed), _first_two(lasts, scenario.failed)):
                        self._offer(record, UplinkPath(*ends, arcs), scenario, measure)

    def _length(self, record: Record) -> int:
        """Return the length of the longest path so far, or -1."""
        example = self._results.longest.get(record)
        return -1 if example is None else example.length

    def _offer(self, record: Record, path: UplinkPath, scenario: Scenario, measure: Measure) -> None:
        length = self._network.length(path, measure)
        if path.first.broker != path.last.broker and length > self._length(record):
            self._results.longest[record] = Example(path, scenario, length)


class UplinkFaults:
    """The faults of some packed `routes`. `budgeted` holds the topics with a budget, by the position of their route."""

    def __init__(
        self, topology: Topology, overlay: Overlay, routes: NDArray[np.int64], budgeted: Mapping[int, Sequence[Topic]]
    ) -> None:
        self.routes = UplinkRoutes(topology, overlay)
        self._budgeted = budgeted
        self._sources, self._dests = overlay.keys.split_pair(routes)
        self._faulty_normally: set[int] = set()
        #: The positions of the routes that use each link and each broker in normal operation.
        self._over_link: dict[int, set[int]] = defaultdict(set)
        self._over_broker: dict[int, set[int]] = defaultdict(set)
        for position, (source, dest) in enumerate(zip(self._sources.tolist(), self._dests.tolist(), strict=True)):
            if self._fault(position, source, dest, self.routes.normal) is not None:
                self._faulty_normally.add(position)
            for link in self.routes.links_of(source, dest, self.routes.normal):
                self._over_link[link].add(position)
                self._over_broker[topology.links[link].tail].add(position)
                self._over_broker[topology.links[link].head].add(position)

    def in_colour(
        self, colour: int, sources: NDArray[np.int32], dests: NDArray[np.int32], arrives: NDArray[np.bool_]
    ) -> dict[int, UplinkRoute]:
        """Return the worst choice of each faulty route that `arrives` in the overlay, by its position.

        `sources` and `dests` hold the brokers that serve the ends in the colour.
        """
        scenario = self.routes.scenario(colour)
        failed = scenario.failed
        has_moved = (sources != self._sources) | (dests != self._dests)
        suspects = self._faulty_normally.union(np.flatnonzero(has_moved | self.routes.changes_every_route).tolist())
        suspects.update(*(self._over_link[link] for link in failed.links))
        suspects.update(*(self._over_broker[broker] for broker in failed.brokers))
        faults = {}
        for position in suspects:
            if arrives[position] and (
                fault := self._fault(position, int(sources[position]), int(dests[position]), scenario)
            ):
                faults[position] = fault
        return faults

    def _fault(self, position: int, source: int, dest: int, scenario: Scenario) -> UplinkRoute | None:
        """Return a lost path, or else one over a budget. The latter has the highest measurements of all paths."""
        routes = self.routes.between(source, dest, scenario)
        for route in routes:
            if not route.path.arrives:
                return route
        if not routes or position not in self._budgeted:
            return None
        slowest, longest = max(routes, key=lambda route: route.latency_ms), max(routes, key=lambda route: route.hops)
        worst = slowest._replace(hops=longest.hops)
        topics = self._budgeted[position]
        return worst if overruns_of(topics, worst.hops, worst.latency_ms, has_failure=any(scenario.failed)) else None


class UplinkRoute(NamedTuple):
    """A path over one choice of uplinks, with its measurements."""

    path: UplinkPath
    hops: int
    latency_ms: Fraction


class UplinkRoutes:
    """The paths of an overlay's routes over their uplinks. Ask about one colour after another, which is faster."""

    def __init__(self, topology: Topology, overlay: Overlay) -> None:
        self._topology = topology
        self._overlay = overlay
        self.network = UplinkNetwork(BudgetModel(topology, overlay))
        self._last = Scenario(NOTHING_FAILED)

    def scenario(self, colour: int) -> Scenario:
        """Return a colour with the links and brokers that are down in it."""
        if self._last.colour != colour:
            self._last = Scenario(failed_in(self._overlay, colour), colour)
        return self._last

    @cached_property
    def normal(self) -> Scenario:
        """Return normal operation. Recovery tables that lack it follow their first colour."""
        has_failure = self._overlay.failed_link.any(axis=1) | self._overlay.failed_broker.any(axis=1)
        return Scenario(NOTHING_FAILED, int(np.argmin(has_failure)))

    @property
    def changes_every_route(self) -> bool:
        """Return whether a colour can change a route although it stops none of the route's links."""
        return self.network.model.has_recovery or self.network.model.replaces_tables

    def between(self, source: int, dest: int, scenario: Scenario) -> list[UplinkRoute]:
        """Return a path for each choice of working uplinks. A route without a choice has none."""
        network = self.network
        if not network.model.has_uplink_choice(source, dest):
            return []
        paths = network.paths(source, dest, scenario)
        if len(paths) < 2 and not self.follows_hubs(source, dest):
            return []
        return [
            UplinkRoute(path, len(path.arcs), network.length(path, "latency") * network.model.unit) for path in paths
        ]

    def follows_hubs(self, source: int, dest: int) -> bool:
        """Return whether a route has an edge, and may leave the shortest paths."""
        return self.network.model.follows_hubs(source, dest)

    def are_joined(self, path: UplinkPath, failed: Failure) -> bool:
        """Return whether working links lead from the first hub of a path to its last one."""
        return self.network.are_joined(path.first, path.last, failed)

    def links_of(self, source: int, dest: int, scenario: Scenario) -> set[int]:
        """Return the links whose failure can change the paths of a route."""
        network = self.network
        links = {arc.link for arc in network.direct.get((source, dest), ())}
        for path, _, _ in self.between(source, dest, scenario):
            links.update(arc.link for arc in (*path.arcs, *path.last.arcs))
            if self.follows_hubs(source, dest):
                links |= network.crossings(path.first.hub, network.target(path.last), scenario).links
        return links

    def needed_links(self, source: int, dest: int, scenario: Scenario) -> list[int]:
        """Return the links without each of which some working uplink loses the messages of a route."""
        needed, failed = [], scenario.failed
        for link in sorted(self.links_of(source, dest, scenario)):
            routes = self.between(source, dest, scenario._replace(failed=failed._replace(links=failed.links | {link})))
            if not all(route.path.arrives for route in routes):
                needed.append(link)
        return needed

    def survives_single_failures(self, source: int, dest: int) -> bool:
        """Return whether links still join the hubs of each working uplink after any one link, broker or group fails."""
        failures = [Failure(frozenset(group.links), frozenset(group.brokers)) for group in self._topology.groups]
        for index in self.links_of(source, dest, self.normal):
            link = self._topology.links[index]
            failures.append(Failure(links=frozenset([index])))
            failures += (Failure(brokers=frozenset([end])) for end in (link.tail, link.head))
        for failed in (NOTHING_FAILED, *failures):
            if not all(self.network.are_joined(*ends, failed) for ends in self.network.ends(source, dest, failed)):
                return False
        return True


class Example(NamedTuple):
    """A path in a scenario. `length` is in the measure of a budget, and 0 for a lost message."""

    path: UplinkPath
    scenario: Scenario
    length: int = 0
    #: Whether the message is lost only if a hub breaks a tie in another way than momlint.
    needs_tie: bool = False


class Record(NamedTuple):
    """Identifies the longest path under one `limit` of a budget. With `any_tie`, hubs may break ties in any way."""

    budget: Budget
    limit: int
    any_tie: bool


@dataclass(slots=True)
class UplinkResults:
    """What the search found. Topics are indices into `required_topics`."""

    checked: list[int] = field(default_factory=list)
    #: For each topic, one example for each pair of sides that loses its messages.
    lost: dict[int, list[Example]] = field(default_factory=dict)
    longest: dict[Record, Example] = field(default_factory=dict)
    #: The proof that no tolerated failure separates the hubs of the checked topics, if there is one.
    joined_hubs: CutClaim | None = None


class _Side(NamedTuple):
    """What some attachments share. Their brokers serve clients while all brokers in `after` are down."""

    target: Target
    after: tuple[int, ...]
    is_choice: bool
    #: The only broker of the side if it has a link to another edge, or else -1.
    linked_edge: int


class _Crossing:
    """The paths between two hubs in some `scenarios`. `first` is their `first_path`."""

    def __init__(self, choices: Choices) -> None:
        self.choices = choices
        self.first = first_path(choices)
        self.scenarios: list[Scenario] = []
        self._measured: dict[Measure, list[tuple[bool, tuple[Arc, ...], int]]] = {}

    def measured(self, measure: Measure) -> list[tuple[bool, tuple[Arc, ...], int]]:
        """Return the first and the longest path, each as `Record.any_tie`, its arcs and its length."""
        if measure not in self._measured:
            self._measured[measure] = []
            for any_tie, arcs in ((False, self.first), (True, self.choices.longest_path(measure))):
                if arcs is not None:
                    self._measured[measure].append((any_tie, arcs, length_of(arcs, measure)))
        return self._measured[measure]


def _first_two(attachments: Sequence[Attachment], failed: Failure) -> list[Attachment]:
    """Return the first working attachment of two brokers. One of them differs from the other end of any route."""
    by_broker: dict[int, Attachment] = {}
    for attachment in attachments:
        if attachment.works(failed):
            by_broker.setdefault(attachment.broker, attachment)
            if len(by_broker) == 2:
                break
    return list(by_broker.values())
