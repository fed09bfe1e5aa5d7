"""Merges the findings that have one cause.

These are the findings that one line repeats for each host, and the notes of many gaps that come from one remote module
or one unset variable.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import counted, listed
from momlint.findings import Finding, Problem, Related, Severity
from momlint.lint.consequences import with_consequences_merged
from momlint.source.gaps import Gap

#: Up to this many notes of one cause stay separate.
MAX_SEPARATE: Final = 10
#: A merged note locates this many of the others.
_MAX_RELATED: Final = 5
#: A merged finding names this many of its hosts.
_MAX_NAMES: Final = 5
_IP_ADDRESS: Final = re.compile(r"\d+(?:\.\d+){3}")


def with_repeats_merged(findings: Sequence[Finding], gaps: Iterable[Problem]) -> list[Finding]:
    """Return the first finding of each cause. Its `repeats` holds the others."""
    if any(finding.mistake for finding in findings):
        from momlint.lint.mistakes import with_mistakes_merged

        findings = with_mistakes_merged(findings)
    return _with_notes_merged(with_consequences_merged(_with_hosts_merged(findings)), gaps)


def _with_hosts_merged(findings: Sequence[Finding]) -> list[Finding]:
    positions: dict[Hashable, list[int]] = defaultdict(list)
    for position, finding in enumerate(findings):
        if finding.cause is not None:
            positions[finding.cause.key, finding.severity, finding.file, finding.span].append(position)
    kept = dict(enumerate(findings))
    for first, *others in positions.values():
        hosts, noun = _affected([findings[position] for position in (first, *others)])
        if len(hosts) > 1:
            names = listed(_shortened(hosts), _MAX_NAMES)
            advice = [f"the same cause affects {counted(len(hosts), noun)} ({names})", findings[first].help]
            repeats = tuple(kept.pop(position) for position in others)
            kept[first] = replace(findings[first], help="; ".join(filter(None, advice)), repeats=repeats)
    return [*kept.values()]


def _affected(findings: Sequence[Finding]) -> tuple[list[str], str]:
    """Return what has a fault, and its noun. For a shared text, these are the first names that differ."""
    causes = [finding.cause for finding in findings if finding.cause is not None]
    if all(cause.hosts for cause in causes):
        return sorted({host for cause in causes for host in cause.hosts}), "host"
    for names in zip(*(cause.named for cause in causes), strict=False):
        if len(set(names)) > 1:
            return sorted(set(names)), "instance"
    return [], "instance"


def _shortened(hosts: Sequence[str]) -> Sequence[str]:
    """Remove the domains from host names, if they stay distinct."""
    short = [host if _IP_ADDRESS.search(host) else host.partition(".")[0] for host in hosts]
    return short if len(set(short)) == len(hosts) else hosts


def _with_notes_merged(findings: Sequence[Finding], gaps: Iterable[Problem]) -> list[Finding]:
    """Return the findings with only the first note of each frequent cause. That note counts the others."""
    causes = {(gap.code, gap.file, gap.span): gap.cause for gap in gaps if isinstance(gap, Gap) and gap.cause}
    positions: dict[str, list[int]] = defaultdict(list)
    for position, finding in enumerate(findings):
        cause = causes.get((finding.code, finding.file, finding.span))
        if cause and finding.severity is Severity.NOTE:
            positions[cause].append(position)
    kept = dict(enumerate(findings))
    for first, *others in positions.values():
        if 1 + len(others) > MAX_SEPARATE:
            kept[first] = _merged(kept[first], [kept.pop(position) for position in others])
    return [*kept.values()]


def _merged(note: Finding, others: Sequence[Finding]) -> Finding:
    related = (Related(other.file, other.span, "the same cause") for other in others[:_MAX_RELATED])
    count = counted(len(others), "more note")
    help_ = f"{note.help}; {count} have the same cause, and `momlint inspect` lists their files"
    repeats = (*note.repeats, *(repeat for other in others for repeat in (other, *other.repeats)))
    return replace(note, help=help_, related=(*note.related, *related), repeats=repeats)
