"""Writes the end of a report: the number of findings, what was checked, and the verdict."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.nouns import common_noun
from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Proof, Report
from momlint.findings.verdict import BASE_RUNS, State, Status
from momlint.report import assumptions, causes, claims, engines, obstacles
from momlint.report.census import unchecked_lines, unchecked_summary
from momlint.report.deployments import DEPLOYMENTS_SHOWN, deployment_lines, proved_share
from momlint.report.folding import folded
from momlint.report.limits import NOT_COVERED, not_covered
from momlint.report.link_coverage import covered_lines

#: The words that begin the verdict. Scripts search for them, so they never change and begin no other line.
FIRST_WORDS: Final = {
    Status.PROVED: "Proved:",
    Status.FAILED: "Failed:",
    Status.NOT_PROVED: "Not proved:",
    Status.INCOMPLETE: "Incomplete:",
    Status.UNDECIDED: "Undecided:",
    Status.NOTHING_TO_PROVE: "Nothing to prove:",
}
#: Starts each line of the verdict after the first.
INDENT: Final = "  "
#: The verdict names this many requirements that do not hold, each for a different reason.
REQUIREMENTS_NAMED: Final = 3
#: The short verdict only counts more external resources than these.
_RESOURCES_NAMED: Final = 3
_LINE_LENGTH: Final = 120 - len(INDENT)

_WORDINGS: Final = {
    Status.PROVED: claims.proved,
    Status.FAILED: obstacles.failed,
    Status.NOT_PROVED: obstacles.not_proved,
    Status.INCOMPLETE: obstacles.incomplete,
    Status.UNDECIDED: obstacles.undecided,
    Status.NOTHING_TO_PROVE: obstacles.nothing_to_prove,
}


def totals_line(report: Report, *, by_cause: bool = False) -> str:
    """Count the findings by severity. With `by_cause`, those of one root cause count once."""
    summary = causes.summary_by_cause(report) if by_cause else report.summary
    if not summary.files:
        return "No files were checked."
    counts = [
        counted(number, noun)
        for number, noun in ((summary.errors, "error"), (summary.warnings, "warning"), (summary.notes, "note"))
        if number
    ]
    if summary.undecided:
        counts.append(f"{summary.undecided:,} undecided")
    files = counted(summary.files, "file")
    if summary != report.summary:
        files += f" ({len(report.findings):,} findings in all)"
    return f"Found {joined(counts)} in {files}." if counts else f"No findings in {files}."


def proof_lines(report: Report, requirements_named: int, *, verbose: bool = True) -> list[str]:
    """Return what was checked, if there are brokers, the verdict's sentence and its indented details, all unescaped."""
    report = replace(report, verdict=causes.verdict_by_cause(report))
    verdict = report.verdict
    clause, details = _in_full(report, requirements_named) if verbose else _in_brief(report, requirements_named)
    details = [*dict.fromkeys(details)]
    if len(verdict.deployments) > 1:
        details[:0] = deployment_lines(verdict.deployments, len(verdict.deployments) if verbose else DEPLOYMENTS_SHOWN)
        if verdict.status is Status.INCOMPLETE and not report.failures:
            clause = proved_share(verdict.deployments) or clause
    checked = [_checked(report, verbose=verbose)] if report.summary.brokers else []
    return [*checked, f"{FIRST_WORDS[verdict.status]} {clause}.", *(INDENT + line for line in details)]


def _in_full(report: Report, requirements_named: int) -> tuple[str, list[str]]:
    verdict = report.verdict
    clause, details = _WORDINGS[verdict.status](report)
    if verdict.status is not Status.PROVED:
        details += _partial_results(report, requirements_named, has_claims=_claims_something(report))
        if _claims_something(report) or verdict.status is Status.NOTHING_TO_PROVE:
            details += assumptions.assumed_conditions(report)
            details += assumptions.assumed_of_clients(verdict.requirements, report.proof.reaching)
        details += assumptions.assumed_of_covered_links(report)
        details += assumptions.assumed_recovery(verdict.assumptions)
    details += assumptions.covered_values(report.verdict, verbose=True)
    return clause, [*details, *unchecked_lines(verdict.census), *_run_remarks(report)]


def _in_brief(report: Report, requirements_named: int) -> tuple[str, list[str]]:
    verdict = report.verdict
    if verdict.status is Status.PROVED:
        clause, details = claims.proved_briefly(report)
        last_sentences = [assumptions.assumed_briefly(report), engines.engines_briefly(report.proof, verdict)]
        if len(verdict.deployments) > 1:
            details = _packed([*filter(None, (*details, last_sentences.pop()))])
    else:
        clause, details = _WORDINGS[verdict.status](report)
        if verdict.status is Status.INCOMPLETE and len(verdict.deployments) > 1:
            details = []  # The line of each deployment has its step.
        # Beside a fault such as a loop, "3 hold" would read as a contradiction.
        is_unaffected = all(entry.state is State.HOLDS for entry in verdict.requirements)
        if verdict.status is Status.FAILED and is_unaffected:
            details += covered_lines(verdict.coverage)
            details += not_covered(verdict, has_claims=False)
        else:
            has_claims = _claims_something(report) and verdict.status is not Status.FAILED
            details += _partial_results(report, requirements_named, has_claims=has_claims)
        has_assumptions = _claims_something(report) or verdict.coverage.covered or BASE_RUNS in report.proof.assumed
        last_sentences = (
            [assumptions.assumed_briefly(report)] if has_assumptions and verdict.status is not Status.FAILED else []
        )
    if verdict.status is not Status.FAILED:
        details += assumptions.covered_values(report.verdict, verbose=False)
    details += (*unchecked_summary(verdict.census), *_run_remarks(report))
    last_sentences = [*filter(None, last_sentences)]
    if last_sentences and not {*_in_full(report, requirements_named)[1]} <= {*details, *last_sentences}:
        last_sentences.append("See `--verbose`.")
    return clause, [*details, *_packed(last_sentences)]


def _packed(sentences: Sequence[str]) -> list[str]:
    """Fill lines with sentences. Only one that exceeds a line is divided. The limits keep one line of their own."""
    lines: list[str] = []
    for sentence in sentences:
        if sentence.startswith(NOT_COVERED):
            lines.append(sentence)
        elif lines and len(lines[-1]) + len(sentence) < _LINE_LENGTH and not lines[-1].startswith(NOT_COVERED):
            lines[-1] += f" {sentence}"
        else:
            lines += folded(sentence, _LINE_LENGTH, len(INDENT)).split("\n")
    return lines


def _claims_something(report: Report) -> bool:
    """Return whether a run that is no proof still reports a requirement or a deployment as proved."""
    verdict = report.verdict
    return any(entry.state is State.HOLDS for entry in verdict.requirements) or bool(proved_share(verdict.deployments))


def _partial_results(report: Report, requirements_named: int, *, has_claims: bool) -> list[str]:
    from momlint.report.requirements import requirement_lines

    return [
        *covered_lines(report.verdict.coverage),
        *requirement_lines(report.verdict.requirements, requirements_named),
        *not_covered(report.verdict, has_claims=has_claims),
    ]


def _run_remarks(report: Report) -> Iterator[str]:
    """Yield the bounds of the checks, and what the run has left out or could leave out."""
    proof = report.proof
    yield from proof.bounds
    if proof.unchecked_edits:
        yield f"The effect of {counted(proof.unchecked_edits, 'edit')} on running brokers and stores is unknown."
    elif proof.judged_edits:
        yield "The effect of each edit on running brokers and stores was checked."
    if proof.lost_clients:
        yield f"No longer checked: {counted(proof.lost_clients, 'service')} that had a broker in the base."
    if proof.untracked:
        yield f"Read, but not tracked by Git: {listed(proof.untracked, len(proof.untracked))}."
    if proof.in_test_data:
        yield f"Not counted: {counted(proof.in_test_data, 'deployment')} in test data. Name a folder to check it."
    if proof.exclusions and report.verdict.status is Status.INCOMPLETE:
        from momlint.base.shell_words import shell_word

        options = " ".join(f"--exclude {shell_word(pattern)}" for pattern in proof.exclusions)
        yield f"To check only the complete deployments, pass `{options}`."


def _checked(report: Report, *, verbose: bool) -> str:
    """Count what was checked. Applications and clusters are counted by product, and a network by its links."""
    summary, proof = report.summary, report.proof
    resources = sum(proof.resources.values()) + len(proof.external_resources)
    parts = [counted(number, noun.singular, noun.plural) for noun, number in sorted(proof.resources.items())]
    has_only_clusters = not summary.links and sum(proof.servers.values()) > proof.server_nodes
    has_lone_brokers = not summary.links and summary.brokers <= summary.deployments
    if proof.servers and (proof.services or has_only_clusters or has_lone_brokers):
        counts = {
            "other broker": summary.brokers - resources - len(proof.external) - proof.server_nodes,
            "link": summary.links,
            "topic": proof.named_topics,
            "queue": proof.named_queues,
            "service": proof.services,
        }
        products = [f"{title} ({counted(number, 'broker')})" for title, number in sorted(proof.servers.items())]
        if summary.deployments > 1 and not verbose:  # Environments repeat their brokers, topics and queues.
            products = sorted(proof.servers)
            del counts["topic"], counts["queue"]
        others = [counted(number, noun) for noun, number in counts.items() if number > 0]
        scope = f" in {counted(summary.deployments, 'deployment')}" if summary.deployments > 1 else ""
        return f"Checked {joined([*products, *parts, *_external(proof, verbose=verbose), *others])}{scope}."
    if summary.brokers > resources:
        parts.insert(0, counted(summary.brokers - resources - len(proof.external), "broker"))
    parts += [counted(summary.links, "link"), *_external(proof, verbose=verbose)]
    return f"Checked {counted(summary.deployments, 'deployment')}: {', '.join(parts)}."


def _external(proof: Proof, *, verbose: bool) -> Iterator[str]:
    """Count and list the external brokers, and then the other external nodes."""
    if names := sorted(set(proof.external)):
        yield f"{counted(len(names), 'external broker')} ({listed(names, plain=True)})"
    if names := sorted({name for _, name in proof.external_resources}):
        noun = common_noun(noun for noun, _ in proof.external_resources)
        count = counted(len(names), f"external {noun.singular}", f"external {noun.plural}")
        is_listed = verbose or len(names) <= _RESOURCES_NAMED
        yield f"{count} ({listed(names, plain=True)})" if is_listed else count
