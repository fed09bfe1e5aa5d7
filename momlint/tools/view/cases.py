"""Complete the table of requirements against scenarios: choose the worst tolerated failure of each requirement.

A cell says that a requirement holds only if the verdict proves the whole requirement, or if all its routes were checked
in that scenario and the verdict has no doubt besides its violations in other scenarios.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final

from momlint.answers.records import Length
from momlint.base.rule_files import traits_of
from momlint.findings.verdict import REQUIRED, State
from momlint.model.topology.service_levels import has_service_levels, service_levels
from momlint.rules.wording import described_level
from momlint.tools.view.form import Picture
from momlint.tools.view.requirements import is_over_budget
from momlint.tools.view.results import DrawnRequirement, RequirementSummary, Result, WorstCase

if TYPE_CHECKING:
    from momlint.findings import Finding, Report
    from momlint.model.topology.resolved import Topology

_SEVERITIES: Final[dict[Result, int]] = {"exempt": 0, "holds": 1, "open": 2, "fails": 3}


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
    # `momlint.tools.view.routed_results` has checked the ties of these topics in each scenario.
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
