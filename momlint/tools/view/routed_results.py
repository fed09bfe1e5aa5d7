"""Sum up the routes of each requirement of a routed topology, in each traced scenario of its diagram.

A *state* is the index of a scenario in the diagram.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from itertools import islice
from typing import TYPE_CHECKING

from momlint.base.phrasing import counted
from momlint.findings.verdict import RequirementState, State
from momlint.tools.view.form import DrawnPath, DrawnScenario, Picture
from momlint.tools.view.requirements import MAX_ROUTES, agreed_summaries, drawn_counts, is_over_budget
from momlint.tools.view.results import DrawnRequirement, RequirementSummary, WorstCase

if TYPE_CHECKING:
    from momlint.answers.records import Route, WorstFailure
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.model.failures import Scenario
    from momlint.model.topology.resolved import Topic, Topology

#: A page sums up this many requirements, starting with those that do not hold.
MAX_REQUIREMENTS = 5_000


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
    """The results of the `summed_topics`, for which the `answers` are prepared. `scenarios` maps each traced state."""

    def __init__(
        self,
        picture: Picture,
        answers: RoutedAnswers,
        records: Mapping[str, RequirementState],
        scenarios: Mapping[int, Scenario],
    ) -> None:
        self._picture, self._answers, self._records = picture, answers, records
        self._topics = summed_topics(answers.topology, records)
        states = [*scenarios]
        # The check finds only the worst tie of all scenarios, and that may be in one that fails anyway.
        tied = {topic.name for topic in self._topics if is_over_budget(records[topic.name])}
        covered = {0, *(position for position, state in enumerate(states) if picture.states[state].kind != "supposed")}
        #: For each topic, the tallies of state 0 and of the states that differ from it.
        self._tallies = [
            {states[position]: tally for position, tally in tallies.items()}
            for tallies in answers.tallies(self._topics, [*scenarios.values()], tied, covered)
        ]

    def examples(self) -> Iterator[Route]:
        """Yield the worst routes: first those of state 0, and then those of the other states."""
        yield from (tallies[0].example for tallies in self._tallies)
        yield from (tally.example for tallies in self._tallies for tally in tallies.values())

    def add_requirements(self, sampled: Collection[str]) -> None:
        """Add the requirements to the diagram, which must have all its pairs. The `sampled` topics lack some routes."""
        picture = self._picture
        pairs = {(pair.tail, pair.head): number for number, pair in enumerate(picture.pairs)}
        for topic, tallies in zip(self._topics, self._tallies, strict=True):
            record = self._records[topic.name]
            if any(evidence.code == "MOM409" for evidence in record.findings):
                # The check does not accept every exemption of clients that no broker takes over.
                tallies.update({state: tally.doubting("exempt", "down") for state, tally in tallies.items()})
            if topic.name in sampled and record.state is not State.HOLDS:
                tallies.update({state: tally.doubting("holds") for state, tally in tallies.items()})
            counts = {state: drawn_counts(tally.counts) for state, tally in tallies.items()}
            summaries = agreed_summaries(picture, record, counts)
            for state, tally in tallies.items():
                example = pairs.get(tally.example[:2], -1)
                summaries[state] = summaries[state]._replace(example=example, lengths=tally.lengths)
                if topic.name in sampled:
                    summaries[state] = _of_sample(summaries[state], picture.states[state], is_first=state == 0)
            routes = {pairs.get(route[:2], -1) for route in islice(self._answers.routes_of(topic), MAX_ROUTES)}
            routes = routes.union(summary.example for summary in summaries.values()) - {-1}
            usual, omitted = summaries.pop(0), max(0, record.routes - len(routes))
            picture.requirements.append(DrawnRequirement(record, tuple(sorted(routes)), usual, summaries, omitted))
        has_lengths = any(tallies[0].lengths for tallies in self._tallies)
        picture.has_longer_paths = (self._answers.topology.uplinks == "one" and has_lengths) or self._answers.may_tie


def add_worst_failures(picture: Picture, worst: Mapping[str, WorstFailure]) -> None:
    """Give some requirements their longest route in all tolerated failures. Its result stays open."""
    cases = {}
    for name, (failure, lengths, walk) in worst.items():
        says = f"arrives at {picture.brokers[walk.brokers[-1]].id} after {counted(len(walk.hops), 'hop')}"
        cables = tuple(hop.link for hop in walk.hops)
        way = picture.way(DrawnPath(walk.brokers, cables, (-1,) * len(cables), says, arrives=True))
        links, brokers = tuple(sorted(failure.links)), tuple(sorted(failure.brokers))
        cases[name] = WorstCase("open", lengths, way=way, links=links, brokers=brokers)
    picture.requirements = [drawn._replace(worst=cases.get(drawn.record.topic)) for drawn in picture.requirements]
