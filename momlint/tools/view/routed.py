"""Draws a routed topology, with the message path of every broker pair in every failure scenario.

A *state* is the index of a scenario in the diagram. `RoutedResults` sums up the routes of each requirement in each
traced state.

Tracing needs the next hops of every broker towards each subscriber, whereas ``check`` does without most of them. The
topics of a very large topology are therefore reduced to the routes of some brokers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from types import MappingProxyType
from typing import TYPE_CHECKING, Literal, NamedTuple

from momlint.answers.records import ANSWER_SECONDS, Route, RouteAnswer
from momlint.answers.routed.routes import RoutedAnswers
from momlint.base.decimals import written
from momlint.base.phrasing import counted
from momlint.findings.verdict import RequirementState, State
from momlint.model.failures import NOTHING_FAILED, Failure, Scenario
from momlint.report.changes import describe_overruns
from momlint.tools.flow.wording import describe_choice, describe_end, have_failed
from momlint.tools.view.affected_brokers import add_damage
from momlint.tools.view.diagram import (
    DrawnPath,
    DrawnRequirement,
    DrawnScenario,
    DrawOptions,
    Pair,
    PairDelivery,
    Picture,
    RequirementSummary,
    SourceLocations,
    StateKind,
    WorstCase,
)
from momlint.tools.view.drawing import add_topics, drawn
from momlint.tools.view.requirements import MAX_ROUTES, agreed_summaries, drawn_counts, is_over_budget

if TYPE_CHECKING:
    from momlint.answers.records import WorstFailure
    from momlint.findings import Finding
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic, Topology


#: The maximum number of pairs in a page, and of pairs times scenarios.
MAX_PAIRS = 4_000
MAX_DELIVERIES = 6_000_000
#: The maximum number of next hops to compute: broker pairs times scenarios.
MAX_ENTRIES = 600_000_000
#: Up to this many pairs times scenarios, the page also includes pairs that no topic needs.
FEW_DELIVERIES = 60_000
#: The studio includes those pairs only if they fit into its own limit divided by this number.
FEW_AT_ONCE = 3
#: The maximum number of `tolerate` scenarios to list.
MAX_PROMISED = 2_000
#: If they are too many, the page offers this many.
_SAMPLED = 6
#: The number of scenarios that get their damage if each needs next hops of its own.
_MAX_UNPREPARED = 4

#: A page sums up this many requirements, starting with those that do not hold.
MAX_REQUIREMENTS = 5_000

#: Up to this many subscribing brokers times brokers, a page traces all routes.
MAX_NEXT_HOPS = 5_000_000
#: A larger topology keeps about this many publishers and subscribers, apart from those that findings name.
SAMPLE = 100


def draw(
    loaded: LoadedTopology,
    witnessed: Collection[tuple[str, str]],
    places: SourceLocations,
    sight: DrawOptions = DrawOptions(),  # noqa: B008 - it is a tuple
    *,
    findings: Sequence[Finding] = (),
    records: Mapping[str, RequirementState] = MappingProxyType({}),
    seconds: float = ANSWER_SECONDS,
) -> Picture:
    """Build the diagram of a routed topology. `witnessed` names the broker pairs that findings refer to.

    The failure in `sight` gets a scenario, unless the topology has recovery routes that do not cover it.
    `records` holds the results of the requirements, and `seconds` limits the search for their worst failures.
    """
    topology = loaded.topology
    assert topology is not None
    picture = drawn(loaded, "routed", places)
    add_topics(picture, loaded, topology.topics, places)
    whole, topology = topology, with_sampled_ends(topology, witnessed)
    if topology is not whole:
        picture.lacks_pairs = True
        picture.notes.append("The page traces the routes of a sample of the brokers. The verdict covers all.")
    answers = RoutedAnswers(topology)
    supposed = None if sight.failure is None else Failure.of(*sight.failure)
    if sight.failed:
        supposed = answers.scenario(sight.failed).failure
    most_pairs = _most_pairs(answers)
    listed, picture.tolerated, lacks_single_failures = _listed_scenarios(answers, supposed, sight.most, most_pairs)
    if lacks_single_failures:
        instead = "" if sight.most is None else " Simulate a failure to see its effect."
        picture.notes.append(f"The failures of single links and brokers are too many to show.{instead}")
    if picture.tolerated == "some" and sight.most is None:
        sampled = _sampled_scenarios(answers, findings, known={scenario.failure for _, scenario in listed})
        picture.notes.append(f"The page offers {len(sampled)} of the tolerated failures. The verdict covers all.")
        listed += sampled
    picture.states = [_drawn_scenario(loaded, places, kind, scenario) for kind, scenario in listed]
    # Normal operation is the first scenario.
    normal = next((number for number, (_, scenario) in enumerate(listed) if not scenario.names), 0)
    listed.insert(0, listed.pop(normal))
    picture.states.insert(0, picture.states.pop(normal))
    scenarios = dict(enumerate(_with_accepted_cuts(answers, [scenario for _, scenario in listed], findings)))
    if sight.most is not None and len(listed) * most_pairs > sight.most:
        # There are too many paths. Trace only normal operation and the simulated failure.
        simulated = [state for state, scenario in scenarios.items() if state and scenario.failure == supposed]
        scenarios = {state: scenarios[state] for state in (0, *simulated[:1])}
        picture.states = [
            state._replace(is_open=number not in scenarios) for number, state in enumerate(picture.states)
        ]
    if sight.failed:
        picture.asked = next(state for state, scenario in scenarios.items() if scenario.failure == supposed)
    picture.needed = bool(topology.topics)
    if not sight.has_paths:
        return picture

    if sight.before is None:
        routes = _shown_routes(answers, picture, witnessed, sight.most)
    else:
        routes = [Route(pair.tail, pair.head) for pair in sight.before.pairs]
    topics = summed_topics(topology, records)
    answers.prepare(routes, [*scenarios.values()], topics)
    results = RoutedResults(picture, answers, records, scenarios) if topics else None
    if results is not None:
        shown = set(routes)
        routes += [example for example in dict.fromkeys(results.examples()) if example not in shown][:MAX_PAIRS]
    _PairDrawer(loaded, picture, places, answers).add(routes, scenarios)
    if results is not None:
        results.add_requirements(sampled_topics(whole, topology))
    if topology is whole and topics:
        add_damage(picture, answers, scenarios, findings)
    else:
        add_damage(picture, RoutedAnswers(whole), scenarios, findings, most=_MAX_UNPREPARED)
    if len(records) > MAX_REQUIREMENTS:
        picture.notes.append(f"The table of topics has the worst {len(topics):,} of {len(records):,} requirements.")
    # The studio redraws after each edit, so it does not repeat the search of the check.
    if picture.tolerated == "some" and sight.most is None:
        add_worst_failures(picture, RoutedAnswers(whole).worst_failures(summed_topics(whole, records), seconds))
    return picture


def without_paths(loaded: LoadedTopology, places: SourceLocations, reason: str) -> Picture:
    """Build a diagram with only the brokers and links, for a topology that is too large to trace."""
    picture = drawn(loaded, "routed", places)
    picture.states = [DrawnScenario("", "supposed", (), (), lacks_pairs=True, lacks_routes=True)]
    picture.notes.append(f"The page has no scenarios or paths: {reason}.")
    return picture


def _most_pairs(answers: RoutedAnswers) -> int:
    topology = answers.topology
    return max(1, min(MAX_PAIRS, answers.required_pairs(0)[1] if topology.topics else len(topology.brokers) ** 2))


class _Listing(NamedTuple):
    """The scenarios that fit a page. `tolerated` says how many of the tolerated failures are among them."""

    scenarios: list[tuple[StateKind, Scenario]]
    tolerated: Literal["none", "some", "all"]
    lacks_single_failures: bool = False


def _listed_scenarios(answers: RoutedAnswers, supposed: Failure | None, most: int | None, most_pairs: int) -> _Listing:
    """Return the declared scenarios, and then the other failures that fit."""
    topology = answers.topology
    listed: list[tuple[StateKind, Scenario]] = [("colour", scenario) for scenario in answers.declared()]
    listed = listed or [("supposed", answers.scenario())]
    complete: Literal["none", "all"] = "none" if topology.tolerate is None else "all"
    # Recovery routes exist only for the declared scenarios. Without them, any failure can be traced.
    if topology.recovery_rows is not None:
        return _Listing(listed, complete)
    known = {scenario.failure for _, scenario in listed}
    for failure in (supposed, NOTHING_FAILED):
        if failure is not None and failure not in known:
            known.add(failure)
            listed.append(("supposed", answers.scenario_of(failure)))

    # Add the tolerated failures, and then all single failures. Each group is added only if it fits as a whole.
    deliveries = MAX_DELIVERIES if most is None else most
    most_states = min(deliveries // most_pairs, MAX_ENTRIES // max(1, len(topology.brokers)) ** 2)
    is_listable = answers.count_tolerated() <= MAX_PROMISED
    tolerated = [failure for failure in answers.tolerated() if failure not in known] if is_listable else []
    if not is_listable or (tolerated and len(listed) + len(tolerated) > most_states):
        return _Listing(listed, "some", lacks_single_failures=True)
    listed += (("promised", answers.scenario_of(failure)) for failure in tolerated)
    known.update(tolerated)
    single = [Failure.of(links=[link]) for link in range(len(topology.links))]
    single += (Failure.of(brokers=[broker]) for broker in range(len(topology.brokers)))
    single = [failure for failure in single if failure not in known]
    if len(listed) + len(single) > most_states:
        return _Listing(listed, complete, lacks_single_failures=True)
    listed += (("supposed", answers.scenario_of(failure)) for failure in single)
    return _Listing(listed, complete)


def _sampled_scenarios(
    answers: RoutedAnswers, findings: Sequence[Finding], known: Collection[Failure]
) -> list[tuple[StateKind, Scenario]]:
    """Return a few tolerated failures, starting with those that errors name."""
    cuts = (finding.witness.cut for finding in findings if finding.witness and finding.severity == "error")
    sampled = [failure for failure in answers.sample_of_tolerated(cuts, _SAMPLED) if failure not in known]
    return [("promised", answers.scenario_of(failure)) for failure in sampled]


def _with_accepted_cuts(
    answers: RoutedAnswers, scenarios: Sequence[Scenario], findings: Sequence[Finding]
) -> list[Scenario]:
    """Accept the cuts of each colour that is no tolerated failure, unless an error reports them."""
    errors = (finding for finding in findings if finding.severity == "error" and finding.code in ("MOM503", "MOM506"))
    reported = {finding.data.get("colour") for finding in errors}
    accepting = {number for number, colour in enumerate(answers.topology.colours) if colour.name not in reported}
    return [
        scenario._replace(accepts_cuts=scenario.colour in accepting and not scenario.is_tolerated)
        for scenario in scenarios
    ]


def _drawn_scenario(
    loaded: LoadedTopology, places: SourceLocations, kind: StateKind, scenario: Scenario
) -> DrawnScenario:
    assert loaded.topology is not None
    name, at = " + ".join(scenario.names), -1
    if scenario.colour is not None:
        colour = loaded.topology.colours[scenario.colour]
        name, at = colour.name, places.of(loaded, colour.place.key)
    links, brokers = (tuple(sorted(elements)) for elements in scenario.failure)
    drawn_scenario = DrawnScenario(name, kind, links, brokers, at, takeover=scenario.moves)
    return drawn_scenario._replace(is_tolerated=scenario.is_tolerated, unbound=scenario.unbound)


def _shown_routes(
    answers: RoutedAnswers, picture: Picture, witnessed: Collection[tuple[str, str]], most_paths: int | None
) -> list[Route]:
    """Select the pairs to trace: the required pairs that fit, or all pairs in a small topology."""
    brokers, states = range(len(picture.brokers)), len(picture.states)
    most = max(1, min(MAX_PAIRS, MAX_DELIVERIES // states))
    routes, needed = answers.required_pairs(most)
    if needed > most:
        picture.lacks_pairs = True
        picture.notes.append(
            f"This page shows paths for {most:,} of {needed:,} source-destination pairs. "
            "Use `momlint trace` for the others."
        )
    index = {broker.id: number for number, broker in enumerate(answers.topology.brokers)}
    others = [Route(index[source], index[dest]) for source, dest in sorted(witnessed) if {source, dest} <= index.keys()]
    paths = len(brokers) * (len(brokers) - 1) * states
    if paths <= FEW_DELIVERIES and (most_paths is None or paths <= most_paths // FEW_AT_ONCE):
        others += (Route(tail, head) for tail in brokers for head in brokers)
    return [*dict.fromkeys([*routes, *(route for route in others if route.publisher != route.subscriber)])]


class _PairDrawer:
    """Draws the answers of some routes as the pairs of a diagram."""

    def __init__(
        self, loaded: LoadedTopology, picture: Picture, places: SourceLocations, answers: RoutedAnswers
    ) -> None:
        self._loaded, self._picture, self._places, self._answers = loaded, picture, places, answers
        self._topics = {topic.name: number for number, topic in enumerate(picture.topics)}

    def add(self, routes: Sequence[Route], scenarios: Mapping[int, Scenario]) -> None:
        """Add a pair for each route, with its path in state 0 and in the other `scenarios` that change it."""
        pairs, states = self._picture.pairs, [*scenarios]
        for position, number, answer in self._answers.changes(routes, [*scenarios.values()]):
            if position == 0:
                tail, head = routes[number][:2]
                topics = self._numbers(topic.name for topic in self._answers.topics_of(routes[number]) if tail != head)
                pairs.append(Pair(tail, head, "", topics, self._delivery(answer, None)))
            elif (delivery := self._delivery(answer, pairs[number].usual)) != pairs[number].usual:
                pairs[number].others[states[position]] = delivery

    def _numbers(self, topics: Iterable[str]) -> tuple[int, ...]:
        return tuple(self._topics[name] for name in dict.fromkeys(topics) if name in self._topics)

    def _delivery(self, answer: RouteAnswer, usual: PairDelivery | None) -> PairDelivery:
        """Draw an answer, and compare its path with the `usual` one."""
        path = self._path(answer)
        ways = (self._picture.way(path),)
        if answer.is_unbound and answer.status == "exempt":
            return PairDelivery("exempt", ways, is_exempt=True)
        if answer.down or answer.is_cut:
            return PairDelivery("cut", ways, is_exempt=answer.status in ("down", "exempt"))
        if answer.status == "lost":
            return PairDelivery("lost", ways)
        if answer.status == "late":
            return PairDelivery("late", ways, self._numbers(overrun.topic for overrun in answer.overruns))
        before = path if usual is None else self._picture.ways[usual.ways[0]]
        return PairDelivery("ok" if before.arrives and before.stops == path.stops else "moved", ways)

    def _path(self, answer: RouteAnswer) -> DrawnPath:
        topology = self._answers.topology
        if answer.down:
            return DrawnPath((), (), (), f"no path: {have_failed(topology, answer.down)}", arrives=False)
        walk = answer.worst
        says = describe_choice(topology, walk) if walk.uplinks else describe_end(topology, walk)
        if walk.latency_ms and not walk.uplinks:
            says += f" and {written(walk.latency_ms)} ms"
        if answer.overruns:
            says += f", {describe_overruns(answer.overruns)}"
        hops = walk.attempted
        return DrawnPath(
            stops=(walk.source, *(hop.head for hop in hops)),
            cables=tuple(hop.link for hop in hops),
            lines=tuple(self._places.of(self._loaded, hop.place) for hop in hops),
            says=says,
            arrives=walk.arrives,
            refused=len(hops) > len(walk.hops),
        )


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


def with_sampled_ends(topology: Topology, witnessed: Collection[tuple[str, str]]) -> Topology:
    """Return a topology itself, or a copy whose topics have fewer ends. The `witnessed` pairs of brokers stay."""
    subscribers = {broker for topic in topology.topics for broker in topic.subscribers}
    if len(subscribers) * len(topology.brokers) <= MAX_NEXT_HOPS:
        return topology
    named = {name for pair in witnessed for name in pair}
    kept = {number for number, broker in enumerate(topology.brokers) if broker.id in named}
    kept.update(_spread(range(len(topology.brokers)), SAMPLE))
    topics = []
    for topic in topology.topics:
        # While there is room, each topic keeps some routes, also if its ends are a few hubs.
        if len(kept) < 2 * SAMPLE + len(named):
            kept.update(_spread(topic.publishers, 2), _spread(topic.subscribers, 2))
        topics.append(_with_ends(topic, kept))
    return replace(topology, topics=tuple(topics))


def sampled_topics(whole: Topology, sample: Topology) -> set[str]:
    """Return the names of the topics that lack some routes in a sample."""
    return {topic.name for topic, own in zip(whole.topics, sample.topics, strict=True) if topic is not own}


def _spread(brokers: Sequence[int], count: int) -> Sequence[int]:
    return brokers[:: max(1, len(brokers) // count)]


def _with_ends(topic: Topic, kept: set[int]) -> Topic:
    if kept.issuperset(topic.publishers) and kept.issuperset(topic.subscribers):
        return topic
    publishers, subscribers = (tuple(filter(kept.__contains__, ends)) for ends in (topic.publishers, topic.subscribers))
    return replace(topic, publishers=publishers, subscribers=subscribers)
