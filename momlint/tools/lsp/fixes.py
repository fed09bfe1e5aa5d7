"""Compute the edits of ``momlint fix`` for code actions."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from momlint.base.phrasing import counted
from momlint.findings import Finding
from momlint.lint import Options, Unit
from momlint.source.patching import Patches, Unpatchable
from momlint.tools.fixing.candidates import BRIDGED_CODES
from momlint.tools.fixing.cleanup import remove_comment
from momlint.tools.fixing.fixer import Fixer
from momlint.tools.fixing.route_proposals import ROW_CODES

#: The rules that have automatic fixes.
_FIXABLE = ROW_CODES | BRIDGED_CODES | {"MOM105", "MOM109", "MOM402", "MOM409"}


@dataclass(frozen=True, slots=True)
class FixAction:
    """A code action: the changed files, the fixed findings and a title."""

    contents: Mapping[str, bytes]
    gone: tuple[Finding, ...]
    title: str


def is_fixable(finding: Finding) -> bool:
    """Return whether the finding's rule or its root cause has an automatic fix."""
    cause = finding.root_cause
    return finding.code in _FIXABLE or (cause is not None and bool(cause.edits) and not cause.decision)


def fix_all(unit: Unit, options: Options, given: Mapping[str, bytes]) -> FixAction:
    """Return all verified fixes for a deployment or topology. `given` holds the contents of the open documents."""
    contents: dict[str, bytes] = {}
    gone: list[Finding] = []
    rows = 0
    for result in Fixer(options, given).fix_units([unit]):
        contents.update(result.contents)
        gone += result.gone
        rows += result.rows
    by_routes = f" by changing {counted(rows, 'route')}" if rows else ""
    return FixAction(contents, tuple(gone), f"Fix {counted(len(gone), 'finding')}{by_routes}")


def without_comment(finding: Finding, data: bytes, options: Options) -> bytes | None:
    """Return the file without an unused suppression, or None if the finding has no such fix."""
    if finding.code != "MOM109" or "codes" not in finding.data:
        return None
    try:
        patches = Patches(data)
        remove_comment({name: code for code, name in options.names()}, patches, finding)
        return patches.made()
    except Unpatchable:
        return None
