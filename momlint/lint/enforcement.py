"""Fails a run in which a stated requirement does not hold.

A warning that refutes a requirement, or puts it in doubt, becomes an error. For example, a duplicate is a warning in
broker files alone, and an error at a subscriber that an entry of ``topics`` lists.

A guess and input that could not be analysed are no errors. They leave the requirement *open*, which gives exit code 3.

The user accepts any of these findings by hiding it, or by giving it a severity. The verdict stays as it is. That
accepts no other requirement.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.findings import Affected, Finding, Severity
from momlint.findings.folded import abridged
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import STATED, RequirementState, State, Verdict
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.lint.selection import configured_severity, selectors_of
from momlint.lint.verdict import against_requirements

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


def has_requirements(loaded: LoadedTopology, options: Options) -> bool:
    """Return whether a topology file or a custom rule requires something of a topology.

    A routed topology file without ``topics`` requires delivery between all its brokers.
    """
    topology = loaded.topology
    assert topology is not None
    if topology.topics or topology.specs or topology.tolerate is not None or loaded.design is not None:
        return True
    if topology.protocol != "relay" and loaded.configuration is None:
        return True
    if any(not (interest.is_implied or interest.local) for interest in topology.subscriptions or ()):
        return True
    if any(checked.model is not None and checked.model.queues for checked in loaded.checked):
        return True
    rules = (policy.rule for policy in options.policies if policy.speaks_of(topology.topics))
    return any(rule.severity is Severity.ERROR and options.selects_in(loaded.source.file, rule.code) for rule in rules)


def enforced_severities(result: FileResult, options: Options) -> dict[Finding, Severity]:
    """Return the warnings of one input that break a requirement, each with its new severity.

    A custom rule states its own severity. One that the settings configure still overrides the result.
    """
    if not result.proof.states_requirements:
        return {}
    if any(entry.input_error for entry in abridged(result.proof.requirements)):
        return {}  # That error fails the run, and the warnings may only follow from it.
    of_custom_rules = {policy.code: policy.rule.severity for policy in options.policies}
    severities = {}
    for finding in _breaking(result, of_custom_rules):
        severity = of_custom_rules.get(finding.code, Severity.ERROR)
        if not finding.is_guess and severity.rank < finding.severity.rank:
            severities[finding] = severity
    return severities


def with_requirements_enforced(
    findings: Iterable[Finding], results: Iterable[FileResult], options: Options
) -> list[Finding]:
    """Apply the `enforced_severities` of some results to their findings. Several results may share a finding."""
    severities: dict[Finding, Severity] = {}
    for result in results:
        severities |= enforced_severities(result, options)
    if not severities:
        return [*findings]
    return [
        replace(finding, severity=severities[finding], is_enforced=True) if finding in severities else finding
        for finding in findings
    ]


def _breaking(result: FileResult, custom_rules: Collection[str]) -> list[Finding]:
    """Return the errors and warnings that stand for a requirement which does not hold."""
    faults = [
        finding
        for finding in result.findings
        if finding.meaning.role is FindingRole.FAULT and finding.severity is not Severity.NOTE
    ]
    breaking = {*against_requirements(result.proof, faults)}
    breaking.update(finding for finding in faults if finding.code in custom_rules)
    causes = {cause for finding in breaking for cause in finding.causes}

    def stands_for_requirement(finding: Finding) -> bool:
        places = (finding.file, finding.span), finding.stable_location
        if causes.isdisjoint((finding.code, *place) for place in places):
            return finding in breaking
        # A broken link leaves the error to the requirement that needs it. Outdated tables replace their consequences.
        return not finding.meaning.affects_verdict

    return [*filter(stands_for_requirement, faults)]


def has_open_requirement(
    results: Iterable[tuple[FileResult, Verdict]], reported: Iterable[Finding], options: Options
) -> bool:
    """Return whether a requirement lacks its proof for a reason that is neither an error nor accepted."""
    shown = {(finding.code, finding.file, finding.span) for finding in reported}

    def is_accepted(finding: Finding) -> bool:
        is_hidden = (finding.code, finding.file, finding.span) not in shown
        return is_hidden or configured_severity(selectors_of(finding), options.severities) is not None

    return any(_is_open(result, verdict, is_accepted, options) for result, verdict in results)


def _is_open(result: FileResult, verdict: Verdict, is_accepted: Callable[[Finding], bool], options: Options) -> bool:
    if not result.proof.states_requirements:
        return False
    states = {entry.state for entry in abridged(verdict.requirements)}
    states.update(entry.state for entry in verdict.properties if entry.name in STATED)
    if result.summary.complete and states <= {State.HOLDS}:
        return False
    breaking = _breaking(result, {policy.code for policy in options.policies})
    obstacles = [finding for finding in breaking if finding.is_guess]
    if not result.summary.complete:
        obstacles += _gap_findings(result)
    if not all(map(is_accepted, obstacles)):
        return True
    # Some checks leave a requirement unchecked without a finding. So does a rule that ``--select`` omits.
    errors = [finding for finding in result.findings if finding.severity is Severity.ERROR]
    if options.select or not all(map(is_accepted, (*errors, *breaking))):
        return False
    accepted = [finding for finding in result.findings if finding.meaning.affects_verdict and is_accepted(finding)]
    reasons = [*breaking, *obstacles, *errors, *accepted]
    unchecked = [entry for entry in abridged(verdict.requirements) if entry.state is State.UNCHECKED]
    return not (reasons and _may_explain_all(reasons, unchecked, verdict))


def _may_explain_all(findings: Iterable[Finding], unchecked: Sequence[RequirementState], verdict: Verdict) -> bool:
    """Return whether each `unchecked` requirement has one of some findings. One that names no entry may concern any."""
    keys = {entry.topic for entry in abridged(verdict.requirements)} if unchecked else set()
    named: set[object] = set()
    for finding in findings:
        own = {key for _, _, key in finding.concerns or ()}.union((finding.affected or Affected()).topics)
        own |= keys.intersection([finding.data.get("topic")])
        if not own:
            return True
        named |= {*own, (finding.file, finding.span.start.line)}
    return all(entry.findings or entry.topic in named or (entry.file, entry.line) in named for entry in unchecked)


def _gap_findings(result: FileResult) -> Iterator[Finding]:
    codes = {gap.code for gap in result.proof.gaps}
    return (finding for finding in result.findings if finding.code in codes)
