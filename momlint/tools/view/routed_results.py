"""Sum up all the routes of each requirement of a routed topology, in each scenario of its diagram.

`RouteOutcomes` measures the routes, as ``check`` does. A *need* is one route of one topic. A *colour* is the index of a
scenario in the routing model, and a *state* is its index in the diagram.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from momlint.analysers.routed.budgets.longest import Towards, failed_in
from momlint.analysers.routed.budgets.model import MEASURES, BudgetModel, Measure
from momlint.analysers.routed.outcomes import RouteOutcomes
from momlint.analysers.routed.overlay.arcs import unconnected
from momlint.analysers.routed.overlay.latency import Delays
from momlint.analysers.routed.overlay.needs import Needs
from momlint.findings.verdict import RequirementState, State
from momlint.tools.view.form import DrawnScenario, Picture, Status
from momlint.tools.view.requirements import MAX_ROUTES, agreed_summaries, is_over_budget
from momlint.tools.view.results import DrawnRequirement, Length, RequirementSummary

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Topic, Topology

#: A page sums up this many requirements, starting with those that do not hold.
MAX_REQUIREMENTS = 5_000
#: The number of searches for an equally cheap path that exceeds a budget.
_MAX_TIE_SEARCHES = 10_000
#: The statuses of a need, from the best example to the worst.
_STATUSES: Final[tuple[Status, ...]] = ("lost", "late", "ok", "exempt")
_LOST, _LATE, _OK, _EXEMPT = range(len(_STATUSES))


class _Tally(NamedTuple):
    """The routes of one topic in one scenario. `example` holds the home brokers of the worst."""

    counts: Counter[Status]
    lengths: tuple[Length, ...]
    example: tuple[int, int]

    def without(self, status: Status) -> _Tally:
        """Count the routes with one status as open."""
        counts = self.counts.copy()
        counts["open"] += counts.pop(status, 0)
        return self._replace(counts=+counts)


def summed_topics(topology: Topology, records: Mapping[str, RequirementState]) -> list[Topic]:
    """Return the topics whose results a page shows."""
    topics = [topic for topic in topology.topics if topic.name in records and topic.publishers and topic.subscribers]
    return sorted(topics, key=lambda topic: records[topic.name].state is State.HOLDS)[:MAX_REQUIREMENTS]


def _of_sample(summary: RequirementSummary, scenario: DrawnScenario, *, is_first: bool) -> RequirementSummary:
    """Limit a summary to what some routes show. Only the verdict can say that the others hold too."""
    is_covered = is_first or scenario.kind != "supposed"
    is_known = summary.result == "fails" or (summary.result == "holds" and is_covered)
    return summary._replace(
        result=summary.result if is_known else "open",
        says=f"{summary.says.removesuffix('.')}, in a sample.",
        lengths=tuple(length._replace(is_least=True) for length in summary.lengths),
    )


class RoutedResults:
    """The results of some `topics`, whose routes `outcomes` has in order. `colours` maps each traced state."""

    def __init__(
        self,
        picture: Picture,
        outcomes: RouteOutcomes,
        topics: Sequence[Topic],
        colours: Mapping[int, int],
    ) -> None:
        topology, overlay, routes = outcomes.topology, outcomes.overlay, outcomes.routes
        self._picture, self._topology, self._overlay = picture, topology, overlay
        self._topics, self._colours = topics, colours
        self._needs = needs = Needs.of(overlay.n, topics, range(overlay.n))
        self._route_of = np.searchsorted(routes, needs.pair)
        self._sources, self._dests = overlay.keys.split_pair(routes)
        self._outcomes = outcomes
        self._delays = Delays.of(overlay, [broker.processing_ms for broker in topology.brokers])
        #: The needs of a topic are those from its entry to the next one.
        self._starts = np.searchsorted(needs.topic, np.arange(len(topics) + 1))
        #: The verdict counts a route within one broker only if it is the topic's only route.
        self._is_counted = (self._sources != self._dests)[self._route_of] | (np.diff(self._starts) == 1)[needs.topic]
        self._towards: dict[int, Towards] = {}
        self._tie_searches = 0
        #: For each topic, the tallies of state 0 and of the states that differ from it.
        self._tallies: list[dict[int, _Tally]] = [{} for _ in topics]
        self._tally_all()

    def examples(self) -> Iterator[tuple[int, int]]:
        """Yield the ends of the worst routes: first those of state 0, and then those of the other states."""
        yield from (tallies[0].example for tallies in self._tallies)
        yield from (tally.example for tallies in self._tallies for tally in tallies.values())

    def add_requirements(self, records: Mapping[str, RequirementState], sampled: Collection[str]) -> None:
        """Add the requirements to the diagram, which must have all its pairs. The `sampled` topics lack some routes."""
        picture, keys = self._picture, self._overlay.keys
        pairs = {keys.pair(pair.tail, pair.head): number for number, pair in enumerate(picture.pairs)}
        for number, (topic, tallies) in enumerate(zip(self._topics, self._tallies, strict=True)):
            record = records[topic.name]
            if is_over_budget(record):
                self._doubt_ties(number)
            if any(evidence.code == "MOM409" for evidence in record.findings):
                # The check does not accept every exemption of clients that no broker takes over.
                tallies.update({state: tally.without("exempt") for state, tally in tallies.items()})
            if topic.name in sampled and record.state is not State.HOLDS:
                tallies.update({state: tally.without("ok") for state, tally in tallies.items()})
            summaries = agreed_summaries(picture, record, {state: tally.counts for state, tally in tallies.items()})
            for state, tally in tallies.items():
                example = pairs.get(keys.pair(*tally.example), -1)
                summaries[state] = summaries[state]._replace(example=example, lengths=tally.lengths)
                if topic.name in sampled:
                    summaries[state] = _of_sample(summaries[state], self._picture.states[state], is_first=state == 0)
            first_needs = self._needs.pair[self._starts[number] : self._starts[number + 1]][:MAX_ROUTES]
            routes = {pairs.get(route, -1) for route in first_needs.tolist()}
            routes = routes.union(summary.example for summary in summaries.values()) - {-1}
            usual, omitted = summaries.pop(0), max(0, record.routes - len(routes))
            picture.requirements.append(DrawnRequirement(record, tuple(sorted(routes)), usual, summaries, omitted))
        has_other_uplinks = self._topology.uplinks == "one" and any(tallies[0].lengths for tallies in self._tallies)
        picture.has_longer_paths = has_other_uplinks or bool(self._tied_measures)

    def _tally_all(self) -> None:
        limits = {has_failure: self._limits(has_failure=has_failure) for has_failure in (False, True)}
        usual: list[NDArray[Any]] = []
        for state, colour in self._colours.items():
            scenario = self._picture.states[state]
            has_failure = bool(scenario.links or scenario.brokers)
            measured = self._outcomes.measure(colour)
            most_hops, most_latency = limits[has_failure]
            # Each array has one item for each need. A route without that budget, or without an arrival, has length -1.
            arrives = measured.arrives[self._route_of]
            hops = np.where(arrives & (most_hops >= 0), measured.hops[self._route_of], -1)
            latency = np.where(arrives & (most_latency >= 0), measured.latency[self._route_of], -1)
            status = np.where(arrives, _OK, _LOST)
            status[(hops > most_hops) | (latency > most_latency)] = _LATE
            status[self._exempt(state)[self._route_of]] = _EXEMPT

            current = [status, hops, latency, most_latency]
            usual = usual or current
            differs = np.full(status.size, state == 0)
            for now, before in zip(current, usual, strict=True):
                differs |= now != before
            for topic in np.unique(self._needs.topic[differs]).tolist():
                tally = self._tally(topic, status, hops, latency, has_failure=has_failure)
                if tally != self._tallies[topic].get(0):
                    self._tallies[topic][state] = tally

    def _limits(self, *, has_failure: bool) -> tuple[NDArray[Any], NDArray[Any]]:
        """Return the most hops and the highest latency of each need, or -1 where it has no budget."""
        hops = [-1 if topic.max_hops is None else topic.max_hops for topic in self._topics]
        budgets = (topic.latency_budget(has_failure=has_failure) for topic in self._topics)
        latencies = [-1 if budget is None else self._delays.within(budget) for budget in budgets]
        return np.array(hops)[self._needs.topic], np.array(latencies)[self._needs.topic]

    def _exempt(self, state: int) -> NDArray[np.bool_]:
        """Mark the routes with an end that no broker serves, and those that the scenario may cut."""
        colour = self._colours[state]
        measured = self._outcomes.measure(colour)
        is_exempt = measured.is_down
        lost = np.flatnonzero(~measured.arrives & ~is_exempt)
        if not lost.size:
            return is_exempt
        sources, dests = self._sources[lost], self._dests[lost]
        is_cut = dict(unconnected(self._overlay, np.unique([colour, self._colours[0]]), sources, dests))
        may_be_cut = self._outcomes.cut_off(colour)[lost]
        if self._picture.states[state].accepts_cuts:
            may_be_cut |= is_cut[colour] & (measured.source[lost] == sources) & (measured.dest[lost] == dests)
        is_exempt[lost] = may_be_cut & ~is_cut[self._colours[0]]
        return is_exempt

    def _tally(
        self, number: int, status: NDArray[Any], hops: NDArray[Any], latency: NDArray[Any], *, has_failure: bool
    ) -> _Tally:
        topic, own = self._topics[number], slice(*self._starts[number : number + 2])
        status, hops, latency, is_counted = status[own], hops[own], latency[own], self._is_counted[own]
        totals = np.bincount(status[is_counted | (status < _OK)]).tolist()
        counts = Counter({name: total for name, total in zip(_STATUSES, totals, strict=False) if total})
        lengths = []
        if (budget := topic.latency_budget(has_failure=has_failure)) is not None and latency.max() >= 0:
            lengths.append(Length(float(int(latency.max()) * self._delays.unit), budget, "ms"))
        if topic.max_hops is not None and hops.max() >= 0:
            lengths.append(Length(int(hops.max()), topic.max_hops, "hops"))
        worst = np.lexsort((~is_counted, -hops, -latency.astype(np.float64), status))[0]
        return _Tally(counts, tuple(lengths), self._overlay.keys.split_pair(int(self._needs.pair[own][worst])))

    @cached_property
    def _model(self) -> BudgetModel:
        return BudgetModel(self._topology, self._overlay)

    @cached_property
    def _tied_measures(self) -> list[Measure]:
        """Return the budgeted measures in which two equally cheap paths may differ."""
        budgeted = {budget.measure for budget in self._model.budgets}
        return [measure for measure in MEASURES if measure in budgeted and self._model.may_tie(measure)]

    def _doubt_ties(self, number: int) -> None:
        """Leave the routes of a topic open in each state in which an equally cheap path may exceed its budget.

        The check finds only the worst such path of all scenarios.
        """
        if not self._tied_measures:
            return
        tallies, usual = self._tallies[number], self._tallies[number][0]
        for state, colour in self._colours.items():
            tally = tallies[state] = tallies.get(state, usual)
            is_covered = state == 0 or self._picture.states[state].kind != "supposed"
            if is_covered and tally.counts.keys() - {"exempt"} == {"ok"} and self._may_tie_late(number, colour):
                tallies[state] = tally.without("ok")

    def _may_tie_late(self, number: int, colour: int) -> bool:
        model, topic, failed = self._model, self._topics[number], failed_in(self._overlay, colour)
        routes = self._route_of[self._starts[number] : self._starts[number + 1]]
        self._tie_searches += routes.size
        if self._tie_searches > _MAX_TIE_SEARCHES:
            return True
        limits = {"hops": topic.max_hops, "latency": model.in_units(topic.latency_budget(has_failure=any(failed)))}
        measured = self._outcomes.measure(colour)
        routes = routes[measured.arrives[routes]]
        for source, dest in zip(measured.source[routes].tolist(), measured.dest[routes].tolist(), strict=True):
            if dest not in self._towards:
                self._towards[dest] = Towards(model, dest)
            if model.has_recovery:
                choices = self._towards[dest].by_recovery_tables(source, colour)
            else:
                choices = self._towards[dest].choices(source, failed, has_failure=any(failed))
            for measure in self._tied_measures:
                length = sum(arc.length(measure) for arc in choices.longest_path(measure) or ())
                if (limit := limits[measure]) is not None and model.start(measure, source) + length > limit:
                    return True
        return False
