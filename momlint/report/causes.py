"""Folds the findings of one root cause into one, for the reports that people read."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import counted, joined, listed
from momlint.findings import Affected, Finding, Related, Severity, plainest_first

if TYPE_CHECKING:
    from momlint.findings import Report
    from momlint.findings.root_causes import RootCause
    from momlint.findings.summary import Summary

_MAX_NAMES: Final = 4


def by_cause(findings: Iterable[Finding]) -> list[Finding]:
    """Put one finding in place of the first of each cause, and drop the others. Its `repeats` holds them all."""
    shown: list[Finding] = []
    positions: dict[RootCause, int] = {}
    members: dict[int, list[Finding]] = defaultdict(list)
    for finding in findings:
        position = len(shown)
        if finding.root_cause is not None:
            position = positions.setdefault(finding.root_cause, position)
            members[position].append(finding)
        if position == len(shown):
            shown.append(finding)
    for cause, position in positions.items():
        shown[position] = _folded(cause, members[position])
    return shown


def summary_by_cause(report: Report) -> Summary:
    """Return the summary of a report, in which the errors and warnings of one root cause count once."""
    folded = Counter(finding.severity for finding in report.findings)
    folded.subtract(finding.severity for finding in by_cause(report.findings))
    errors, warnings = report.summary.errors, report.summary.warnings
    return replace(report.summary, errors=errors - folded[Severity.ERROR], warnings=warnings - folded[Severity.WARNING])


def _folded(cause: RootCause, findings: Sequence[Finding]) -> Finding:
    lead = plainest_first(findings)[0]
    impacts = [finding.affected for finding in findings if finding.affected is not None]
    topics = tuple(dict.fromkeys(topic for impact in impacts for topic in impact.topics))
    folded = replace(
        lead,
        help=cause.help or lead.help,
        affected=Affected(topics) if len(impacts) > 1 else lead.affected,
        shared_entry=None,
        repeats=tuple(findings),
    )
    own = Related(lead.file, lead.span, lead.label)
    required = [place for place in (own, *lead.related) if _is_requirement(place, lead)][:1]
    if cause.line is None:
        critical = [place for place in lead.related if place.is_critical]
        has_critical_suspect = any(suspect.is_critical for suspect in cause.suspects)
        places = [*cause.suspects, *required] if has_critical_suspect else [*critical[:1], *cause.suspects, *required]
        return replace(folded, related=_on_other_lines(places, own))
    related = _on_other_lines(required or [own], cause.line)
    return replace(folded, file=cause.line.file, span=cause.line.span, label=cause.line.message, related=related)


def _is_requirement(place: Related, finding: Finding) -> bool:
    lines = {(file, span.start.line) for file, span, _ in finding.concerns or ()}
    return (place.file, place.span.start.line) in lines


def _on_other_lines(places: Iterable[Related], primary: Related) -> tuple[Related, ...]:
    """Return the first place on each line, without the line of the `primary` one."""
    by_line: dict[tuple[str, int], Related] = {}
    for place in (primary, *places):
        by_line.setdefault((place.file, place.span.start.line), place)
    return tuple(by_line.values())[1:]


def cause_notes(finding: Finding) -> Iterator[tuple[str, str]]:
    """Yield the label and text of each line that says what else follows from the cause of a folded finding."""
    if finding.root_cause is None:
        return
    if finding.root_cause.stranded:
        yield "cut off", listed(finding.root_cause.stranded, _MAX_NAMES)
    if len(finding.repeats) > 1:
        rules = Counter(f"{repeat.code} {repeat.rule_name}" for repeat in plainest_first(finding.repeats)[1:])
        by_rule = joined([f"{number:,} {rule}" for rule, number in rules.items()])
        names = next(iter(rules)) if len(rules) == 1 else by_rule
        yield "same cause", f"{counted(rules.total(), 'more finding')} ({names})"
