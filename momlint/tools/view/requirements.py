"""Fills the table of requirements against scenarios, from the routes in a diagram and the verdict.

A *record* is the requirement's entry in the verdict. A *scenario* is an index into `Picture.states`, and scenario 0 is
normal operation.

A route is drawn as delivering or as violated only if the verdict agrees. Otherwise its status is ``open``.

The table also shows the worst tolerated failure of each requirement. A cell says that a requirement holds only if the
verdict proves the whole requirement, or if all its routes were checked in that scenario and the verdict has no doubt
besides its violations in other scenarios.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.answers.records import Length
from momlint.answers.records import Status as RouteStatus
from momlint.base.phrasing import counted, joined
from momlint.base.rule_files import traits_of
from momlint.findings.verdict import REQUIRED, RequirementState, State
from momlint.model.topology.service_levels import has_service_levels, service_levels
from momlint.rules.wording import described_level
from momlint.tools.view.diagram import (
    DrawnRequirement,
    Pair,
    PairDelivery,
    Picture,
    RequirementSummary,
    Result,
    Status,
    WorstCase,
)

if TYPE_CHECKING:
    from momlint.findings import Finding, Report
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.tools.view.diagram import SourceLocations


_SEVERITIES: Final[dict[Result, int]] = {"exempt": 0, "holds": 1, "open": 2, "fails": 3}

#: A page shows at most this many routes of one requirement, and this many in total.
MAX_ROUTES, MAX_ALL_ROUTES = 200, 2_000
#: The statuses from the worst to the best, each as the predicate of one route and of several.
_PREDICATES: Final[dict[Status, tuple[str, str]]] = {
    "leaks": ("forbidden route carries messages", "forbidden routes carry messages"),
    "lost": ("route does not deliver", "routes do not deliver"),
    "late": ("route exceeds its budget", "routes exceed their budget"),
    "open": ("route is not proved", "routes are not proved"),
    "ok": ("route delivers", "routes deliver"),
    "blocked": ("forbidden route carries nothing", "forbidden routes carry nothing"),
    "exempt": ("route is exempt", "routes are exempt"),
}
VIOLATIONS: Final = frozenset[Status]({"leaks", "lost", "late"})
#: The status with which a diagram shows each answer.
DRAWN: Final[dict[RouteStatus, Status]] = {
    "holds": "ok",
    "late": "late",
    "lost": "lost",
    "in doubt": "open",
    "exempt": "exempt",
    "down": "exempt",
    "blocked": "blocked",
    "leaks": "leaks",
}
_RANKS: Final = {status: rank for rank, status in enumerate(_PREDICATES)}
_RANKS.update({"moved": _RANKS["ok"], "cut": _RANKS["lost"]})


def add_requirements(picture: Picture, requirements: Iterable[Traced]) -> None:
    """Add requirements and their routes to a diagram that has all its pairs, and sum up each scenario."""
    for record, routes, counts, longest in requirements:
        first = len(picture.pairs) + len(picture.routes)
        picture.routes += routes
        is_located = _is_located(picture, counts)
        agreed = {scenario: _agreeing(record, picture, scenario, is_located=is_located) for scenario in counts}
        for route in routes:
            deliveries = {scenario: route.others.get(scenario, route.usual) for scenario in counts}
            shown = {scenario: _restated(delivery, agreed[scenario]) for scenario, delivery in deliveries.items()}
            route.usual = shown.get(0, route.usual)
            route.others = {scenario: delivery for scenario, delivery in shown.items() if delivery != route.usual}
        summaries = {}
        for scenario, scenario_counts in counts.items():
            restated = _restated_counts(scenario_counts, agreed[scenario])
            picture.route_counts.setdefault(scenario, Counter()).update(restated)
            lengths, tightest = longest.get(scenario, ((), 0))
            # Among the routes with the worst status, the first one is the example.
            candidates = {first + tightest: routes[tightest]} if routes else {}
            candidates.update(enumerate(routes, first))
            summaries[scenario] = _summary(restated, _worst(candidates, scenario))._replace(lengths=lengths)
        usual = summaries.get(0, RequirementSummary("open", "The routes are too many to trace."))
        others = {scenario: summary for scenario, summary in summaries.items() if summary != usual}
        omitted = counts[0].total() - len(routes) if 0 in counts else 0
        numbers = tuple(range(first, first + len(routes)))
        picture.requirements.append(DrawnRequirement(record, numbers, usual, others, omitted))
    describe_scenarios(picture)


def add_worst_cases(
    picture: Picture, findings: Sequence[Finding], report: Report, unfiltered: Sequence[Finding]
) -> None:
    """Set the `worst` case of each requirement, and leave open what the verdict does not support.

    `findings` are the diagram's findings in `report`. `unfiltered` also has the ignored and suppressed ones.
    """
    unsettled = _unsettled(picture, unfiltered, report)
    tolerated = [number for number, state in enumerate(picture.states) if state.is_tolerated]
    traced = [
        number for number in tolerated if not (picture.states[number].is_open or picture.states[number].lacks_routes)
    ]
    is_whole = picture.tolerated == "all" and traced == tolerated
    refuting = _refuting_failures(findings, report)
    exempt = {route.topic for route in report.verdict.exemptions if route.colour is None}
    for number, requirement in enumerate(picture.requirements):
        topic, settled = requirement.record.topic, requirement
        if topic in unsettled:
            others = {state: _unproved(summary) for state, summary in requirement.others.items()}
            settled = requirement._replace(usual=_unproved(requirement.usual), others=others)
        if picture.tolerated != "none":
            # A forbidden route must stay closed in every failure.
            bound = [state for state in traced if topic not in picture.states[state].unbound or _fails(settled, state)]
            worst = _worst_traced(picture, settled, bound)
            worst = _with_verdict(settled, worst, refuting.get(topic), is_whole=is_whole)
            summaries = (settled.others.get(state, settled.usual) for state in bound)
            is_exempt = topic in exempt or any(summary.has_exemptions for summary in summaries)
            settled = settled._replace(worst=worst._replace(has_exemptions=is_exempt))
        picture.requirements[number] = settled


def add_service_levels(picture: Picture, topologies: Sequence[Topology]) -> None:
    """Name the failures that each requirement must survive, if an entry has its own ``tolerate``."""
    if not any(map(has_service_levels, topologies)):
        return
    survives: dict[str, str] = {}
    for topology in topologies:
        for level in service_levels(topology):
            names = (topic.name for topic in level.topics)
            survives.update(dict.fromkeys(names, described_level(topology, level.tolerate)))
    picture.requirements = [drawn._replace(survives=survives[drawn.record.topic]) for drawn in picture.requirements]


def _fails(requirement: DrawnRequirement, state: int) -> bool:
    return state in requirement.others and requirement.others[state].result == "fails"


def _unsettled(picture: Picture, findings: Sequence[Finding], report: Report) -> set[str]:
    """Return the topics that would not be proved even without their violations."""
    failing = {drawn.record.topic for drawn in picture.requirements if drawn.record.state is not State.HOLDS}
    if not report.summary.complete:
        return failing
    topics = {entry.topic for entry in report.proof.requirements if entry.undecided or entry.unchecked}
    # `momlint.tools.view.routed` has checked the ties of these topics in each scenario.
    late = {drawn.record.topic for drawn in picture.requirements if is_over_budget(drawn.record)}
    for finding in findings:
        if (
            finding.meaning.doubts & REQUIRED
            and not finding.meaning.refutes
            and not traits_of(finding.code).is_about_one_colour
        ):
            doubted = failing if finding.concerns is None else {topic for _, _, topic in finding.concerns}
            topics |= doubted - late if finding.code == "MOM604" else doubted
    return topics & failing


def _unproved(summary: RequirementSummary) -> RequirementSummary:
    return summary._replace(result="open") if summary.result == "holds" else summary


def _refuting_failures(findings: Sequence[Finding], report: Report) -> dict[str, int]:
    """Return, by topic, the position in the report of the first finding in which a tolerated failure breaks it."""
    own = set(map(id, findings))
    first: dict[str, int] = {}
    for number, finding in enumerate(report.findings):
        witness = finding.witness
        if id(finding) in own and witness and witness.cut and not witness.colour and finding.meaning.refutes & REQUIRED:
            for _, _, topic in finding.concerns or ():
                first.setdefault(topic, number)
    return first


def _worst_traced(picture: Picture, requirement: DrawnRequirement, states: Sequence[int]) -> WorstCase:
    """Return the worst of some states. Among equal results, prefer a state that changes the path of the example."""
    summaries = {state: requirement.others.get(state, requirement.usual) for state in states}

    def badness(state: int) -> tuple[int, list[float], bool]:
        result, _, example, lengths, _ = summaries[state]
        is_changed = example >= 0 and state in picture.route(example).others
        return _SEVERITIES[result], sorted((length.load for length in lengths), reverse=True), is_changed

    if not summaries:
        return WorstCase("open", state=0)
    worst_first = sorted(summaries, key=badness, reverse=True)
    state = worst_first[0]
    if summaries[state].result == "fails":
        return WorstCase("fails", summaries[state].lengths, state=state)
    lengths = _longest(length for summary in summaries.values() for length in summary.lengths)
    # The latency and the hops may be longest in different failures.
    own = tuple(next(other for other in worst_first if length in summaries[other].lengths) for length in lengths)
    return WorstCase(summaries[state].result, lengths, state=state, length_states=own if set(own) - {state} else ())


def _longest(lengths: Iterable[Length]) -> tuple[Length, ...]:
    by_unit: dict[str, Length] = {}
    for length in lengths:
        by_unit[length.unit] = max(length, by_unit.get(length.unit, length))
    return tuple(by_unit.values())


def _with_verdict(
    requirement: DrawnRequirement, traced: WorstCase, finding: int | None, *, is_whole: bool
) -> WorstCase:
    """Combine the worst `traced` failure with what the check knows. If it `is_whole`, there are no other failures."""
    searched, state = requirement.worst, requirement.record.state
    if searched is not None:
        # The search skips the failures that leave a route as it is, although they may leave it at its longest.
        if any(own.unit == other.unit and own > other for own in traced.lengths for other in searched.lengths):
            lengths = _longest((*searched.lengths, *traced.lengths))
            searched = traced._replace(result="open", lengths=lengths, length_states=())
        if state is State.FAILS and any(length.value > length.budget for length in searched.lengths):
            return searched._replace(result="fails")
    if traced.result != "fails" and finding is not None:
        return WorstCase("fails", finding=finding)
    if is_whole and (traced.result != "open" or state is not State.HOLDS):
        return traced
    sampled = traced._replace(lengths=tuple(length._replace(is_least=True) for length in traced.lengths))
    if traced.result == "fails":
        return sampled
    return (searched or sampled)._replace(result="holds" if state is State.HOLDS else "open")


class Traced(NamedTuple):
    """The drawn `routes` of a requirement, and the number of all its routes with each status, by scenario."""

    record: RequirementState
    routes: Sequence[Pair]
    counts: Mapping[int, Counter[Status]]
    #: By scenario, the longest routes against the budgets, and the position in `routes` of the one with least room.
    longest: Mapping[int, tuple[tuple[Length, ...], int]] = MappingProxyType({})


def records_of(
    loaded: LoadedTopology, requirements: Iterable[RequirementState], places: SourceLocations
) -> dict[str, RequirementState]:
    """Return the entries of the verdict that belong to a topology, by their key."""
    assert loaded.topology is not None
    by_place = {(record.topic, record.file, record.line): record for record in requirements}
    if not by_place:
        return {}
    records = {}
    for topic in loaded.topology.topics:
        file, start = places.position(loaded, topic.place.key)
        if (record := by_place.get((topic.name, file, start.line))) is not None:
            records[topic.name] = record
    return records


def drawn_counts(counts: Counter[RouteStatus]) -> Counter[Status]:
    """Convert the numbers of routes with each answer to those with each status of a diagram."""
    drawn: Counter[Status] = Counter()
    for status, count in counts.items():
        drawn[DRAWN[status]] += count
    return drawn


def is_over_budget(record: RequirementState) -> bool:
    """Return whether a finding says that a requirement exceeds its latency or hop budget."""
    return any(evidence.code in ("MOM601", "MOM602") for evidence in record.findings)


def describe_scenarios(picture: Picture) -> None:
    """Sum up the routes of each scenario that the verdict covers."""
    for scenario, total in picture.route_counts.items():
        if not _is_simulated(picture, scenario):
            picture.states[scenario] = picture.states[scenario]._replace(says=f"Requirements: {_words(total)}.")


def agreed_summaries(
    picture: Picture, record: RequirementState, counts: Mapping[int, Counter[Status]]
) -> dict[int, RequirementSummary]:
    """Sum up the routes of a requirement in each scenario, as far as the verdict supports them. Give no example."""
    is_located = _is_located(picture, counts)
    summaries = {}
    for scenario, statuses in counts.items():
        agreed = _agreeing(record, picture, scenario, is_located=is_located)
        summaries[scenario] = _summary(_restated_counts(statuses, agreed), -1)
    return summaries


def violated_pairs(picture: Picture, scenario: int) -> Iterator[tuple[Pair, PairDelivery]]:
    """Yield the required routes of a routed topology that do not hold in a traced scenario."""
    if picture.states[scenario].is_open:
        return
    for pair in picture.pairs:
        delivery = pair.others.get(scenario, pair.usual)
        is_required = bool(pair.topics) or not picture.needed
        if is_required and delivery.status not in ("ok", "moved") and not delivery.is_exempt:
            yield pair, delivery


def _is_simulated(picture: Picture, scenario: int) -> bool:
    """Return whether a scenario is only simulated, so that the verdict does not cover it."""
    return scenario > 0 and picture.states[scenario].kind == "supposed"


def _is_located(picture: Picture, counts: Mapping[int, Counter[Status]]) -> bool:
    """Return whether a route is violated in a scenario that the verdict covers."""
    return any(
        not VIOLATIONS.isdisjoint(statuses)
        for scenario, statuses in counts.items()
        if not _is_simulated(picture, scenario)
    )


def _agreeing(record: RequirementState, picture: Picture, scenario: int, *, is_located: bool) -> frozenset[Status]:
    """Return the statuses that the verdict supports. A requirement can fail although no drawn route does."""
    record, is_simulated = record.apart_from_duplicates(), _is_simulated(picture, scenario)
    supported: set[Status] = {"exempt"}
    # A scenario that cuts a route only puts its requirement in doubt, because the user may accept the cut.
    is_cut = record.state is State.DOUBTED and picture.kind == "routed" and is_located
    fails = record.state is State.FAILS or is_cut
    if fails or is_simulated:
        supported |= VIOLATIONS
    if record.state is State.HOLDS or (fails and is_located):
        supported |= {"ok", "moved", "blocked"}
    return frozenset(supported)


def _restated(delivery: PairDelivery, agreed: frozenset[Status]) -> PairDelivery:
    """Return `delivery`, with the status ``open`` unless the verdict supports its own status."""
    return delivery if delivery.status in agreed else delivery._replace(status="open")


def _restated_counts(counts: Counter[Status], agreed: frozenset[Status]) -> Counter[Status]:
    """Count the statuses that the verdict does not support as ``open``."""
    restated: Counter[Status] = Counter()
    for status, count in counts.items():
        restated[status if status in agreed else "open"] += count
    return restated


def _worst(routes: Mapping[int, Pair], scenario: int) -> int:
    """Return the index of the route with the worst status in a scenario, or -1 if there are no routes."""
    return min(
        routes, key=lambda number: _RANKS[routes[number].others.get(scenario, routes[number].usual).status], default=-1
    )


def _summary(counts: Counter[Status], example: int) -> RequirementSummary:
    result: Result = "holds"
    if not VIOLATIONS.isdisjoint(counts):
        result = "fails"
    elif "open" in counts or not counts:
        result = "open"
    elif {*counts} == {"exempt"}:
        result = "exempt"
    return RequirementSummary(result, f"{_words(counts)}.", example, has_exemptions=counts["exempt"] > 0)


def _words(counts: Counter[Status]) -> str:
    parts = [counted(counts[status], *words) for status, words in _PREDICATES.items() if counts[status]]
    return joined(parts) or "No route was checked"
