"""Compares the requirements of two versions, for ``momlint diff``. The checks of ``check`` decide each version.

A requirement that already failed keeps its state when a further route breaks. Its findings may then show the new fault.
They need not, because ``check`` reports only the smallest combination of failures. If ``diff`` has not compared every
failure either, the requirement is undecided, unless the edit cannot harm it. `HarmlessEdits` recognises such edits
without following any message.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from momlint.answers.bridged.clients import ViolatedEnd, violated_ends
from momlint.answers.bridged.results import NamedRoute, RouteStatuses
from momlint.answers.bridged.routes import BridgedAnswers
from momlint.answers.records import VIOLATIONS, Status
from momlint.base.phrasing import listed
from momlint.base.rule_files import traits_of
from momlint.comparison.promises.failures import FailureComparison, link_keys
from momlint.findings import Finding, Report, Severity, Witness
from momlint.findings.change_records import (
    ChangedLine,
    ClientChange,
    DeploymentChanges,
    FailureScenario,
    RequirementChange,
    TopicDescription,
)
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import REQUIRED, Property, RequirementState, State
from momlint.model.failures import Scenario
from momlint.model.topology import Topology as ResolvedTopology
from momlint.model.topology.resolved import NOWHERE, Topic
from momlint.tools.flow.topology import EvaluatedRequirement, Evaluation, OpenedTopology

#: Stands for the whole topology in place of the key of a requirement.
_WHOLE = ""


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


class _Faults:
    """The faults of one report. A routed topology without topics has one requirement, `_WHOLE`."""

    def __init__(self, report: Report) -> None:
        findings = [repeat for finding in report.findings for repeat in (finding, *finding.repeats)]
        self.errors = [finding for finding in findings if _is_error(finding)]
        self.records = {record.topic: record for record in report.verdict.requirements}
        #: The codes behind each failing requirement, including those of hidden findings.
        self.codes: dict[str, set[str]] = {}
        self.findings: dict[str, list[Finding]] = {}
        for key, record in self.records.items():
            if record.state is State.FAILS:
                self.codes[key] = {evidence.code for evidence in record.findings}
        for entry in report.verdict.properties:
            if not self.records and entry.state is State.FAILS and entry.name in REQUIRED:
                self.codes.setdefault(_WHOLE, set()).update(evidence.code for evidence in entry.findings)
        for finding in self.errors:
            keys = {*(finding.affected.topics if finding.affected else ()), _WHOLE}
            for key in keys & self.codes.keys():
                self.findings.setdefault(key, []).append(finding)
                self.codes[key].add(finding.code)


class FurtherFaults:
    """The reports of two versions of one topology. `old_report` is None if the new version has no fault."""

    def __init__(self, old: OpenedTopology, new: OpenedTopology, old_report: Report | None, report: Report) -> None:
        self._old, self._new, self._report = old, new, report
        self._before, self._after = _Faults(old_report or Report()), _Faults(report)

    @property
    def is_sound(self) -> bool:
        """Return whether every requirement of the new version holds."""
        is_refuted = any(not REQUIRED.isdisjoint(finding.meaning.refutes) for finding in self._after.errors)
        return not is_refuted and all(record.state is State.HOLDS for record in self._after.records.values())

    def witnesses(self) -> list[Witness]:
        """Return the counterexamples that only the new version has."""
        known = {finding.witness for finding in self._before.errors}
        refuting = (finding for finding in self._after.errors if finding.meaning.refutes)
        return [finding.witness for finding in refuting if finding.witness and finding.witness not in known]

    def add_to(self, section: DeploymentChanges, left_out: Sequence[FailureScenario] | None) -> list[str]:
        """Add the new faults to a section, and return what stays undecided.

        `left_out` has the failures in which ``diff`` did not compare the routes, or is None if they are too many.
        """
        reported = {change.topic for change in section.requirements if change.breaking}
        for comparison in section.routed:
            reported.update(topic for change in comparison.of("broken") for topic in change.topics or [_WHOLE])
        open_keys, explained = [], set()
        for key, codes in self._after.codes.items():
            if key == _WHOLE and key not in self._before.codes and key not in reported:
                continue
            explained |= codes
            if key in reported or key not in self._before.codes or self._harmless.spares(key, codes):
                continue
            if finding := self._further_fault(key, left_out):
                section.requirements.append(self._change(key, finding))
            elif left_out is None:
                open_keys.append(key)
        if not reported and self._new.loaded.configuration is None:
            errors = [*self._other_errors(explained, has_lost_proof=bool(section.requirements))]
            codes_of_errors = {change.code for change in errors}
            kept = [change for change in section.requirements if change.code not in codes_of_errors]
            section.requirements = [*errors, *kept]
        return [f"the requirements of `{section.name}`: {reason}" for reason in self._undecided(open_keys)]

    @cached_property
    def _harmless(self) -> HarmlessEdits:
        return HarmlessEdits(self._old, self._new)

    def _further_fault(self, key: str, left_out: Sequence[FailureScenario] | None) -> Finding | None:
        """Return a finding which shows that a failing requirement now fails in another way, or for more routes."""
        olds, news = self._before.findings.get(key, []), self._after.findings.get(key, [])
        old_pairs, new_pairs = _pairs_by_code(olds), _pairs_by_code(news)
        known = {_failure_of(finding) for finding in olds}
        for finding in sorted(news, key=lambda finding: _failure_of(finding) in known):
            if finding.code not in self._before.codes[key]:
                return finding
            failed, colour = failure = _failure_of(finding)
            if left_out is not None:
                is_left_out = any({*failed} == {*other.failed} or colour == (other.colour or "") for other in left_out)
                if not is_left_out or failure in known:
                    continue
            if 0 < old_pairs[finding.code] < new_pairs[finding.code]:
                return finding
            # A routed topology has a finding for each single failure that cuts a route.
            is_single_cut = len(failed) == 1 and Property.FAULT_TOLERANCE in finding.meaning.refutes
            if is_single_cut and failure not in known and olds and not self._new.bridged:
                return finding
        return None

    def _other_errors(self, explained: Collection[str], *, has_lost_proof: bool) -> Iterator[RequirementChange]:
        """Yield one new error of each rule that stops the proof, but for which no requirement fails."""
        added = Counter(finding.code for finding in self._after.errors)
        added.subtract(finding.code for finding in self._before.errors)
        known = {finding.message for finding in self._before.errors}
        for finding in self._after.errors:
            is_new = added[finding.code] > 0 and finding.message not in known and finding.code not in explained
            is_fault = finding.meaning.role is FindingRole.FAULT and finding.meaning.affects_verdict
            if is_new and (is_fault or has_lost_proof):
                del added[finding.code]
                yield self._change(_WHOLE, finding)

    def _change(self, key: str, finding: Finding) -> RequirementChange:
        whole = RequirementState(_WHOLE, finding.file, finding.span.start.line, State.FAILS)
        entry = EvaluatedRequirement(self._after.records.get(key, whole), finding, {})
        return change_of(entry, State.FAILS if key in self._before.codes else None, breaking=True)

    def _undecided(self, open_keys: Sequence[str]) -> Iterator[str]:
        if open_keys:
            subject = "delivery" if open_keys == [_WHOLE] else listed(open_keys)
            yield f"`check` fails for {subject} in both versions, and the old fault may hide a new one"
        if not any(record.state is State.UNDECIDED for record in self._after.records.values()):
            for finding in self._report.findings:
                if finding.meaning.role in (FindingRole.UNDECIDED, FindingRole.BUG):
                    yield finding.message


def _is_error(finding: Finding) -> bool:
    is_answer = finding.meaning.role not in (FindingRole.UNDECIDED, FindingRole.BUG)
    return is_answer and finding.severity is Severity.ERROR and not finding.is_enforced  # A doubt is only listed.


def _failure_of(finding: Finding) -> FailureScenario:
    witness = finding.witness or Witness()
    return FailureScenario(tuple(sorted(witness.cut)), witness.colour)


def _pairs_by_code(findings: Sequence[Finding]) -> Counter[str]:
    pairs: Counter[str] = Counter()
    for finding in findings:
        pairs[finding.code] += finding.affected.pairs if finding.affected else 0
    return pairs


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


class _NamedTopology:
    """A topology by names, without locations or the order of its entries."""

    def __init__(self, opened: OpenedTopology) -> None:
        topology = self.topology = opened.topology
        self._names = opened.brokers
        self.topics = {topic.name: topic for topic in topology.topics}
        self.brokers = {broker.id: replace(broker, place=NOWHERE, tags=()) for broker in topology.brokers}
        keys = link_keys(topology)
        self.links: dict[Hashable, object] = {}
        for key, link in zip(keys, topology.links, strict=True):
            filters = link.filters and tuple(entry._replace(place=NOWHERE) for entry in link.filters)
            standbys = [self.names((end, *targets)) for end, targets in link.alternatives]
            settings = replace(link, place=NOWHERE, tail=0, head=0, filters=filters, alternatives=())
            self.links[key] = self._names[link.tail], settings, standbys
        self.colours = set()
        for colour in topology.colours:
            failed = [*self.names(colour.failed_brokers), *(keys[link] for link in colour.failed_links)]
            self.colours.add(frozenset(failed))

    def names(self, brokers: Iterable[int]) -> tuple[str, ...]:
        return tuple(self._names[broker] for broker in brokers)

    def routing(self) -> list[object]:
        """Return everything but the brokers and links that decides where a message goes."""
        topology = self.topology
        takeover = {}
        for broker, targets in topology.takeover.items():
            takeover[self._names[broker]] = self.names(targets.publishers), self.names(targets.subscribers)
        parts: list[object] = [topology.protocol, topology.heals, topology.withdraws_rows, topology.uplinks, takeover]
        parts += [topology.syntax, topology.guard]
        parts.append([self.names((row.location, row.via, *row.destinations)) for row in topology.table_rows])
        for interests in (topology.subscriptions, topology.publications):
            parts.append(interests and {(self._names[interest.broker], interest.filter) for interest in interests})
        if any(topic.max_outage for topic in topology.topics):  # Any entry may fill the queues of another.
            parts += (topology.product, {self._names[broker]: release for broker, release in topology.releases.items()})
            for topic in topology.topics:
                parts.append((topic.name, topic.filter, self.names(topic.publishers), topic.rate, topic.max_outage))
        return parts


class HarmlessEdits:
    """The edit from one version of a topology to another."""

    def __init__(self, old: OpenedTopology, new: OpenedTopology) -> None:
        self._old, self._new = _NamedTopology(old), _NamedTopology(new)
        # What a return to the old version would weaken, the edit has strengthened.
        self._reversed = FailureComparison(new.loaded, old.loaded)
        has_new_failures = any(self._reversed.weakenings())
        self._is_comparable = (
            not has_new_failures
            and self._new.colours <= self._old.colours
            and old.topology.recovery_rows is new.topology.recovery_rows is None
            and self._old.routing() == self._new.routing()
        )

    def spares(self, key: str, codes: Collection[str]) -> bool:
        """Return whether no further route of a requirement can violate the rules that it now fails."""
        if not (self._is_comparable and self._asks_no_more(key)):
            return False
        are_cuts = all(traits_of(code).reports_only_cuts for code in codes)
        return self._has_same_network or (are_cuts and self._keeps_all_paths)

    @cached_property
    def _has_same_network(self) -> bool:
        return self._old.brokers == self._new.brokers and self._old.links == self._new.links

    @cached_property
    def _keeps_all_paths(self) -> bool:
        topology = self._new.topology
        is_computed = topology.protocol == "shortest-path" and topology.heals and not topology.table_rows
        has_all_brokers = self._old.brokers.items() <= self._new.brokers.items()
        return is_computed and has_all_brokers and self._old.links.keys() <= self._new.links.keys()

    def _asks_no_more(self, key: str) -> bool:
        if key not in self._new.topics:  # Without topics, any two brokers need a route.
            return self._new.brokers.keys() <= self._old.brokers.keys()
        old, new = self._old.topics[key], self._new.topics[key]
        if self._reversed.lost_by(new, old):
            return False
        for role in ("publishers", "subscribers", "never"):
            if not {*self._new.names(getattr(new, role))}.issubset(self._old.names(getattr(old, role))):
                return False
        for before, after in zip(_budgets(old), _budgets(new), strict=True):
            if after is not None and (before is None or after < before):
                return False
        return (old.filter, old.arrives_as) == (new.filter, new.arrives_as) and new.durable <= old.durable


def _budgets(topic: Topic) -> tuple[float | None, ...]:
    return topic.max_hops, topic.max_latency_ms, topic.latency_budget(has_failure=False)
