"""Gives one finding for an edit that breaks a connection, although MOM854 and another rule both report it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.phrasing import fields_of, phrases_in, reason_of
from momlint.base.rule_files import traits_of
from momlint.checking import FileResult, Options
from momlint.checking.suppressions import with_severity
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.revisions import BrokenConnection
from momlint.findings import Finding, Severity
from momlint.readers.checks.certainty import confirmed


class _Entry(NamedTuple):
    """A position in a list of findings."""

    findings: list[Finding]
    position: int

    @property
    def finding(self) -> Finding:
        """Return the finding at the position."""
        return self.findings[self.position]


def without_repeats(
    breaks: Sequence[BrokenConnection], own: Sequence[Finding], results: Sequence[FileResult], options: Options
) -> list[Finding]:
    """Return the `own` findings of a comparison, without those of the `breaks` that another rule reports.

    If that rule only warns about an error, its finding becomes an error, also in the `results`. A doubt that
    the change introduces keeps the warning, and so does a fault in the base.
    """
    kept = [*own]
    citing = _by_line([kept, *(result.findings for result in results)])
    by_edit = {broken.edit.line: broken for broken in breaks}
    repeats, clients = set(), set[str]()
    for position, finding in enumerate(own):
        if finding.code != "MOM854" or finding.is_hidden:
            continue
        broken = by_edit[EditableSpan(*finding.stable_location).line]
        clients.update(broken.clients)
        lines = dict.fromkeys(place.line for place in (broken.edit, *broken.places))
        callers = [(client, host) for client in sorted(set(broken.clients)) for host in (broken.broker, *broken.hosts)]
        if others := [entry for key in (*lines, broken.broker, *callers) for entry in citing.get(key, ())]:
            repeats.add(position)
            is_error = with_severity(finding, options.severities).severity is Severity.ERROR
            first = others[0]
            is_reported = any(other.finding.severity is Severity.ERROR for other in others)
            if is_error and not is_reported and not first.finding.stays_warning:
                first.findings[first.position] = _as_error(first.finding)
    for position, finding in enumerate(own):
        if finding.reason == "client-no-longer-checked" and finding.data["client"] in clients:
            repeats.add(position)
    return [finding for position, finding in enumerate(kept) if position not in repeats]


def _by_line(lists: Sequence[list[Finding]]) -> dict[Hashable, list[_Entry]]:
    """Index the warnings and errors about connections by their lines, a stopped broker, and `_callers_in`."""
    citing: dict[Hashable, list[_Entry]] = defaultdict(list)
    for findings in lists:
        for position, finding in enumerate(findings):
            if (
                traits_of(finding.code).may_repeat_broken_connection
                and not finding.is_hidden
                and finding.severity is not Severity.NOTE
            ):
                for key in (*_lines_of(finding), *stopped_brokers(finding), *_callers_in(finding)):
                    citing[key].append(_Entry(findings, position))
    return citing


def stopped_brokers(finding: Finding) -> Iterator[str]:
    """Yield the name of the broker that a finding reports as scaled to zero."""
    for part in phrases_in(finding.phrase):
        if reason_of(part) == "broker-without-replicas":
            yield fields_of(part)["broker"]


def _callers_in(finding: Finding) -> Iterator[tuple[object, str]]:
    """Yield the client of a finding with each name in its message, which include the broker or its host."""
    if "client" not in finding.data:
        return
    for part in phrases_in(finding.phrase):
        yield from ((finding.data["client"], name) for name in fields_of(part).values() if isinstance(name, str))


def _lines_of(finding: Finding) -> Iterator[tuple[str, int]]:
    yield from {(finding.file, finding.span.start.line), EditableSpan(*finding.stable_location).line}
    yield from ((place.file, place.span.start.line) for place in finding.related)


def _as_error(finding: Finding) -> Finding:
    if finding.doubts:
        return confirmed(finding, "the base revision connects")
    return replace(finding, severity=Severity.ERROR)
