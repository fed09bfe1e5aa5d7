"""Merges the results of all deployments and topologies into one report."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.credentials import SourceLines, credentials_of
from momlint.base.old_files import plain_name
from momlint.findings import (
    Finding,
    Problem,
    Proof,
    Report,
    Severity,
    Summary,
)
from momlint.findings.census import in_order
from momlint.findings.masking import mask, mask_report
from momlint.findings.masking.text import remember_secrets, remembering_secrets
from momlint.findings.meaning import FindingRole
from momlint.findings.verdict import ACCEPTED_EXEMPTIONS, AssumedDetail, Assumption, Property, Status, Verdict
from momlint.lint.consequences import with_merged_evidence
from momlint.lint.enforcement import has_open_requirement, with_requirements_enforced
from momlint.lint.environments import (
    count_services_once,
    deployment_states,
    exclusions,
    named_results,
    with_environments_merged,
)
from momlint.lint.options import Options
from momlint.lint.repeats import with_repeats_merged
from momlint.lint.results import FileResult, FormerNames, Suppression, add_counts, add_problem, add_proof
from momlint.lint.selection import FindingFilter, apply_suppressions, is_kept, with_severity, without_hidden_causes
from momlint.lint.supplements import with_supplements_reduced
from momlint.lint.verdict import as_reported, combine, decide
from momlint.model.read_names import Understanding

#: An external broker that no topology file names is called after its address, which has a scheme, a port or a domain.
_ADDRESS: Final = r"[^/]*[:.]"


@remembering_secrets()
def merge(results: Iterable[FileResult], options: Options) -> Report:
    """Build the report: apply suppressions and the baseline, remove repeats, sort the findings and mask secrets."""
    report = Report()
    report.proof.solver = options.solver
    findings: set[Finding] = set()
    suppressions: dict[str, list[Suppression]] = {}
    matched_rules: set[str] = set()
    inputs: set[str] = set()
    names: dict[str, FormerNames] = {}
    results = list(results)
    remember_secrets(secret for result in results for secret in result.misplaced_secrets)
    checked = [*with_supplements_reduced([*_without_included(results)])]
    for result in checked:
        if result.failure is not None:
            report.failures.append(result.failure)
            continue
        inputs.update(result.inputs)
        if options.baseline.known and (former_names := result.former_names):
            for file in result.inputs:  # A file may belong to several deployments.
                renamed, replicas = names.get(file, FormerNames({}, {}))
                names[file] = FormerNames(renamed | former_names.renamed, replicas | former_names.replicas)
        report.summary.complete &= result.summary.complete
        matched_rules.update(result.matched_rules)
        findings.update(finding for finding in result.findings if not finding.is_hidden)
        # A worker drops the text of a file without findings, but another deployment may have some in it.
        for file, lines in result.sources.items():
            if (earlier := report.sources.setdefault(file, lines)) is not lines:
                report.sources[file] = SourceLines(lines or earlier, credentials_of(lines) | credentials_of(earlier))
        suppressions.update(result.suppressions)
        report.sections += result.sections
        report.certificates += result.certificates
        report.uncertified += result.uncertified
        add_counts(report.summary, result.summary)
        add_proof(report.proof, result.proof)
        report.proof.faults |= {finding.meaning.faults for finding in result.findings if finding.meaning.refutes}

    count_services_once(report.proof, checked)

    # Decide which findings are reported, and then the verdict.
    report.idle_rules = [
        policy.code for policy in options.policies if options.selects(policy.code) and policy.code not in matched_rules
    ]
    unsearched = {file for result in checked if result.is_stopped for file in result.sources}
    kept = apply_suppressions(findings, FindingFilter(options, suppressions), unsearched)
    kept.sort(key=lambda finding: finding.sort_key)
    kept = _with_final_severities(kept, checked, options)
    report.summary.files += len(inputs)
    report.summary.complete &= not report.failures
    report.sources = _masked_sources(report.sources, results, options)
    if options.baseline.known:
        from momlint.lint.known import apply_baseline

        apply_baseline(report, kept, options.baseline, names, unsearched)
    else:
        report.findings += kept
    # A baseline records the consequences of a fault too, so one that it lacks is new.
    report.findings = without_hidden_causes(
        report.findings, options.select, options.baseline.with_consequences(report.known)
    )
    accepted = _accepted(checked, report.findings)
    exemptions = (finding for finding in accepted if finding.meaning.accepted_as == ACCEPTED_EXEMPTIONS)
    report.proof.accepted = tuple(sorted({mask(finding.message) for finding in exemptions}))
    report.proof.assumed_details |= {*_accepted_labels(accepted)}
    verdicts = [_verdict_of(result, accepted, has_links=bool(report.summary.links)) for result in checked]
    report.has_open_requirement = has_open_requirement(zip(checked, verdicts, strict=True), report.findings, options)
    named = named_results(checked, verdicts, report.findings)
    verdicts.append(Verdict(assumptions=_assumed_for_run(report.proof, report.summary)))
    census = in_order(entry for result in checked for entry in result.census)
    report.verdict = as_reported(combine(verdicts), report.findings)._replace(
        census=census, deployments=deployment_states(named)
    )
    report.proof.exclusions = exclusions(named)
    report.findings = with_environments_merged(with_repeats_merged(report.findings, report.proof.gaps), named)
    report.verdict = with_merged_evidence(report.verdict, report.findings)
    mask_report(report)
    report.proof.gaps = tuple(dict.fromkeys(report.proof.gaps))
    report.proof.unevaluated = sum(
        options.rule(gap.code).meaning().role is FindingRole.GAP for gap in report.proof.gaps
    )
    _count_findings(report)
    return report


def _with_final_severities(
    findings: Iterable[Finding], results: Iterable[FileResult], options: Options
) -> list[Finding]:
    """Raise the warnings that break a requirement of the `results`, and then apply the configured severities."""
    findings = with_requirements_enforced(findings, results, options)
    return [with_severity(finding, options.severities) for finding in findings] if options.severities else findings


def _count_findings(report: Report) -> None:
    # An unanswered query is already counted as undecided.
    counts = Counter(
        finding.severity for finding in report.findings if finding.meaning.role is not FindingRole.UNDECIDED
    )
    report.summary.errors += counts[Severity.ERROR]
    report.summary.warnings += counts[Severity.WARNING]
    report.summary.notes += counts[Severity.NOTE]


def _masked_sources(
    sources: Mapping[str, Sequence[str]], results: Iterable[FileResult], options: Options
) -> dict[str, Sequence[str]]:
    """Return the files of a run, with what excerpts may show of each."""
    files = {policy.file for policy in options.policies}
    words: set[str] = set()
    for result in results:
        files.update(result.topology_files)
        words.update(result.read_words)
    understanding = Understanding(frozenset(files), frozenset(words))
    return {file: understanding.masked(plain_name(file), lines) for file, lines in sources.items()}


def reported_alone(result: FileResult, options: Options) -> list[Finding]:
    """Return the findings of one input that the user has not hidden, with their final severities."""
    selection = FindingFilter(options, result.suppressions)
    shown = [finding for finding in result.findings if not selection.hides(finding) and is_kept(finding, selection)]
    return without_hidden_causes(_with_final_severities(shown, [result], options), options.select)


def verdict_alone(result: FileResult, options: Options) -> Verdict:
    """Return the states of one input, each with all its evidence. The status ignores the severity of the findings."""
    accepted = _accepted([result], reported_alone(result, options))
    return _verdict_of(result, accepted, has_links=bool(result.summary.links))


def _accepted(results: Iterable[FileResult], reported: Iterable[Finding]) -> set[Finding]:
    """Return the acceptable findings that the user has hidden, or whose severity the user has lowered."""
    ranks = {(finding.code, finding.file, finding.span): finding.severity.rank for finding in reported}
    accepted = set()
    for result in results:
        for finding in result.findings:
            rank = ranks.get((finding.code, finding.file, finding.span))
            if finding.meaning.is_acceptable and (rank is None or rank > finding.severity.rank):
                accepted.add(finding)
    return accepted


def _accepted_labels(accepted: Iterable[Finding]) -> Iterator[AssumedDetail]:
    """Yield the zones, sites, racks and clusters of the accepted findings, for the verdict to name."""
    for finding in accepted:
        if "label" in finding.data:
            subject = mask(f"the {finding.data['key']} `{finding.data['label']}`")
            yield AssumedDetail(finding.meaning.accepted_as, subject)


def _verdict_of(result: FileResult, accepted: set[Finding], *, has_links: bool) -> Verdict:
    """Decide the verdict of one input. It covers the routing inside brokers only if the run has no links."""
    if result.failure is not None:
        return Verdict(Status.INCOMPLETE)
    proof = result.proof
    if not has_links and any(proof.inside.values()):
        proof = replace(proof, checked=proof.checked | {Property.INTERNAL_ROUTING})
    if proof.assumed_objects and (not has_links or Property.DELIVERY in proof.checked):
        proof = replace(proof, assumed={**proof.assumed, "bound-objects": 0})
    findings = []
    for finding in result.findings:
        if finding.meaning.is_acceptable and finding in accepted:
            proof = replace(proof, assumed={**proof.assumed, finding.meaning.accepted_as: 0})
        else:
            findings.append(finding)
    return decide(proof, result.summary, findings)


def report_of_problems(file: str, lines: Sequence[str], problems: Iterable[Problem]) -> Report:
    """Build a report from the problems in a file that is not a topology, such as a simulation script."""
    result, options = FileResult(topology_files=(file,)), Options()
    result.sources[file] = lines
    for problem in problems:
        add_problem(result, problem, file, options)
    result.summary.files = 1
    return merge([result], options)


def _without_included(results: Iterable[FileResult]) -> Iterator[FileResult]:
    """Drop the separate results of files that another topology includes.

    Files that only include each other keep their results.
    """
    all_results = list(results)
    included = {file for result in all_results for file in _included_files(result)}
    outermost = (
        result for result in all_results if result.file is not None and os.path.normpath(result.file) not in included
    )
    parts = {file for result in outermost for file in _included_files(result)}
    for result in all_results:
        if result.file is not None and os.path.normpath(result.file) in parts:
            yield FileResult(summary=Summary(files=1), sources=result.sources)
        else:
            yield result


def _included_files(result: FileResult) -> set[str]:
    """Return the files that a topology file includes."""
    if result.file is None:
        return set()
    return {os.path.normpath(file) for file in result.sources if file != result.file}


def _assumed_for_run(proof: Proof, summary: Summary) -> tuple[Assumption, ...]:
    """Return what the totals of a run assume. A config file rarely states its own address, which a peer may use."""
    has_peers = summary.brokers - len(proof.external) > 1
    if has_peers and any(re.match(_ADDRESS, name) for name in proof.external):
        return (Assumption("external-addresses"),)
    return ()
