"""Names an unfinished merge as the cause of the findings that its conflict markers produce, in any kind of file.

For example, a ``<<<<<<< HEAD`` line in ``mosquitto.conf`` reads as an unknown setting. The findings at the markers get
one root cause, at the first marker.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Finding, Related, Span
from momlint.findings.meaning import FindingRole
from momlint.findings.root_causes import RootCause
from momlint.source.conflict_markers import CONFLICT_HELP, conflict_markers

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.opened import Opened
    from momlint.rules.interface import FleetServices


def lead_to_conflict_markers(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Give the findings that a file's conflict markers explain one root cause, at the first marker."""
    files = {finding.file for finding in result.findings}
    markers_by_file = {file: conflict_markers(result.sources.get(file, ())) for file in files}
    message = phrase("conflict-markers")[:]  # Workers send only plain text.
    for index, finding in enumerate(result.findings):
        markers = markers_by_file[finding.file]
        if markers and _is_explained(finding, markers):
            cause = RootCause(Related(finding.file, markers[0], "a conflict marker"), CONFLICT_HELP, message=message)
            result.findings[index] = replace(finding, help=CONFLICT_HELP, root_cause=cause)
    return result


def _is_explained(finding: Finding, markers: Sequence[Span]) -> bool:
    """Return whether a finding is at a marker, or reports input that a whole conflict has made unreadable."""
    lines = [marker.start.line for marker in markers]
    if finding.span.start.line in lines:
        return True
    # A parser may stop some lines before or after a marker.
    is_inside = lines[0] <= finding.span.end.line and finding.span.start.line <= lines[-1] + 1
    is_syntax_error = finding.code == "MOM101"
    is_unread = finding.meaning.role in (FindingRole.UNREAD, FindingRole.GAP)
    return len(markers) > 1 and (is_syntax_error or (is_unread and is_inside))
