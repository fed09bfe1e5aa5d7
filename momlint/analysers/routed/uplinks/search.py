"""Search all scenarios for an uplink that loses a topic's messages, and for the longest paths of its budgets.

A thousand edges at ``east`` and a thousand at ``west`` have a million routes, but share one crossing. The search
therefore divides a topic's ends into *sides*, which have one hub each. For two sides, it lists the scenarios that can
change their crossing. It looks at single edges only if that crossing is lost, or may set a record.

A route without any working path is no fault here. Other rules report or exempt it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, product
from typing import NamedTuple

import numpy as np

from momlint.analysers.answers import NOTHING_FAILED, Failure
from momlint.analysers.routed.budgets.longest import Choices
from momlint.analysers.routed.budgets.model import Arc, Budget, Measure
from momlint.analysers.routed.cases.cuts import CutFinder, CutQuery
from momlint.analysers.routed.cases.failures import FailureSearch
from momlint.analysers.routed.cases.proofs import CutClaim
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.recovery.implied import always_takes_shortest_paths
from momlint.analysers.routed.uplinks.network import (
    Attachment,
    Scenario,
    Target,
    UplinkNetwork,
    UplinkPath,
    first_path,
    length_of,
    lost_arcs,
)
from momlint.model.topology.resolved import Topic
from momlint.model.topology.takeover import Role
from momlint.model.topology.uplinks import required_topics, topics_with_several_uplinks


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
            if not start.is_choice and not end.is_choice:
                continue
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
            if is_lost == by_tie:
                continue
            astray = lost_arcs(crossing.choices, only_loops=self._only_loops) if by_tie else own
            if astray is None:
                continue
            for scenario in crossing.scenarios:
                failed = scenario.failed
                ends = self._distinct(firsts, "publishers", failed), self._distinct(lasts, "subscribers", failed)
                for first, last in product(*ends):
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


def _first_two(attachments: Sequence[Attachment], failed: Failure) -> list[Attachment]:
    """Return the first working attachment of two brokers. One of them differs from the other end of any route."""
    by_broker: dict[int, Attachment] = {}
    for attachment in attachments:
        if attachment.works(failed):
            by_broker.setdefault(attachment.broker, attachment)
            if len(by_broker) == 2:
                break
    return list(by_broker.values())
