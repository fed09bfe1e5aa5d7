"""Compares the requirements of two versions, for ``momlint diff``. The checks of ``check`` decide each version."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property

from momlint.answers.bridged.clients import ViolatedEnd, violated_ends
from momlint.answers.bridged.results import NamedRoute, RouteStatuses
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.records import VIOLATIONS, Status
from momlint.findings import Severity
from momlint.findings.change_records import (
    ChangedLine,
    ClientChange,
    FailureScenario,
    RequirementChange,
    TopicDescription,
)
from momlint.findings.verdict import State
from momlint.model.failures import Scenario
from momlint.model.topology import Topology as ResolvedTopology
from momlint.tools.flow.evaluation import EvaluatedRequirement, Evaluation
from momlint.tools.flow.topology import OpenedTopology


class RequirementVersion:
    """The requirements of some topologies in one version. `working` removes the broken links of a topology."""

    def __init__(
        self,
        topologies: Sequence[OpenedTopology],
        evaluations: Mapping[OpenedTopology, Evaluation],
        working: Callable[[OpenedTopology], ResolvedTopology],
        colour: str | None,
    ) -> None:
        self._topologies = [topology for topology in topologies if topology in evaluations]
        self._working = working
        self.colour = colour
        self.requirements = {
            key: entry for topology in self._topologies for key, entry in evaluations[topology].items()
        }

    @cached_property
    def incomplete(self) -> set[str]:
        """Return the requirements with a publisher or subscriber that could not be resolved."""
        return {topic.name for topology in self._topologies for topic in topology.topology.topics if topic.incomplete}

    @cached_property
    def _answers(self) -> list[tuple[BridgedAnswers, Scenario]]:
        """Return the answers about each bridged topology, with `colour` or else normal operation."""
        bridged = []
        for topology in self._topologies:
            if topology.bridged and not topology.loaded.content:
                answers = BridgedAnswers(self._working(topology), declared=topology.topology)
                is_declared = any(colour.name == self.colour for colour in topology.topology.colours)
                scenario = answers.scenario(colour=self.colour if is_declared else None)
                bridged.append((answers, scenario._replace(accepts_cuts=True)))
        return bridged

    @cached_property
    def _statuses(self) -> list[RouteStatuses]:
        return [answers.route_statuses(scenario) for answers, scenario in self._answers]

    @cached_property
    def violated(self) -> Mapping[str | None, Sequence[NamedRoute]]:
        """Return the violated routes of each entry. None stands for ``subscriptions``."""
        violated: dict[str | None, list[NamedRoute]] = defaultdict(list)
        for statuses in self._statuses:
            for route, requirement, _ in statuses.having(VIOLATIONS):
                violated[requirement.entry].append(route)
        return violated

    def serves(self, key: str, route: NamedRoute) -> bool:
        """Return whether an entry has a route, and does not violate it."""
        found: set[Status] = set()
        for statuses in self._statuses:
            found.update(status for requirement, status in statuses.of(route) if requirement.entry == key)
        return bool(found) and found.isdisjoint(VIOLATIONS)

    @cached_property
    def _violated_ends(self) -> Mapping[str, Mapping[tuple[str, str], ViolatedEnd]]:
        """Return the ends of the violated routes by client, and then by requirement and role."""
        ends: dict[str, dict[tuple[str, str], ViolatedEnd]] = defaultdict(dict)
        if all(entry.record.state is State.HOLDS for entry in self.requirements.values()):
            return ends
        for answers, scenario in self._answers:
            for end in violated_ends(answers, scenario):
                ends[end.client.name][end.topic.name, end.client.role] = end
        return ends

    def attributed(self, change: ClientChange, published: TopicDescription | None = None) -> ClientChange:
        """Make a change of a client's topics breaking if it lies behind a violated route. Raise `TooLarge`.

        If a link is the cause, `published` holds the topics under the names that their publishers use.
        """
        if change.breaking or change.noun != "topic":
            return change
        for (key, role), end in self._violated_ends.get(change.client, {}).items():
            if end.is_harmed_by(change, published):
                reason = f"{change.reason}, against `{role}` of the requirement `{key}`"
                return change._replace(breaking=True, reason=reason)
        return change


def requirement_changes(old: RequirementVersion, new: RequirementVersion) -> Iterator[RequirementChange]:
    """Yield the requirements that newly fail, fail on a further route, or are no longer proved. Raise `TooLarge`."""
    for key, after in new.requirements.items():
        before = old.requirements[key].record.state if key in old.requirements else None
        state = after.record.state
        if state is State.FAILS and (before is State.FAILS or new.colour is not None):
            yield from _newly_violated(after, before, old, new)
            if new.colour is None:
                yield from _newly_exposed(old.requirements[key], after)
        elif state is State.FAILS:
            yield change_of(after, before, breaking=True)
        elif before is State.HOLDS and state is not State.HOLDS:
            finding = after.finding
            is_error = finding is not None and finding.severity is Severity.ERROR and not finding.is_enforced
            yield change_of(after, before, breaking=is_error and key in new.incomplete)


def _newly_violated(
    after: EvaluatedRequirement, before: State | None, old: RequirementVersion, new: RequirementVersion
) -> Iterator[RequirementChange]:
    """Yield a change for the first route of a failing requirement that only the new version violates."""
    record = after.record
    for route in new.violated[record.topic]:
        # A route that a failing requirement lacked may only have been renamed.
        if before is not State.FAILS or old.serves(record.topic, route):
            yield change_of(after, before, breaking=True)._replace(
                reason=f"the route from `{route.source}` to `{route.destination}` newly violates the requirement",
                code=None,
                cause=ChangedLine(record.file, record.line),
                failure=None if new.colour is None else FailureScenario((), new.colour),
            )
            return


def _newly_exposed(before: EvaluatedRequirement, after: EvaluatedRequirement) -> Iterator[RequirementChange]:
    """Yield a change for each further one of ``machines``, ``zones`` and ``drains`` that a requirement fails under."""
    if any(finding.witness and len(finding.witness.cut) == 1 for finding in before.by_domain.values()):
        return  # What stops with one member survives no key, and gets one finding for all.
    for domain, finding in after.by_domain.items():
        if domain not in before.by_domain:
            yield change_of(after._replace(finding=finding), State.FAILS, breaking=True)


def change_of(after: EvaluatedRequirement, before: State | None, *, breaking: bool) -> RequirementChange:
    """Describe the new state of a requirement by its finding."""
    record, finding = after.record, after.finding
    witness = None if finding is None else finding.witness
    failure = None
    if witness is not None and (witness.cut or witness.colour):
        failure = FailureScenario(tuple(witness.cut), witness.colour)
    return RequirementChange(
        topic=record.topic,
        breaking=breaking,
        old_state=before,
        new_state=record.state,
        file=record.file,
        line=record.line,
        reason=after.reason,
        code=None if finding is None else finding.code,
        cause=ChangedLine(*after.cause),
        failure=failure,
    )
