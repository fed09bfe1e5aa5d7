"""Compute the edits of ``momlint fix`` for code actions."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from momlint.base.phrasing import counted
from momlint.base.rule_files import traits_of
from momlint.checking import Options, Unit
from momlint.findings import Finding
from momlint.source.patching import Patches, Unpatchable
from momlint.tools.fixing.corrections import remove_comment
from momlint.tools.fixing.fixer import Fixer


@dataclass(frozen=True, slots=True)
class FixAction:
    """A code action: the changed files, the fixed findings and a title."""

    contents: Mapping[str, bytes]
    gone: tuple[Finding, ...]
    title: str


def is_fixable(finding: Finding) -> bool:
    """Return whether the finding's rule or its root cause has an automatic fix."""
    traits = traits_of(finding.code)
    if traits.has_route_fix or traits.has_bridged_fix or traits.has_editor_fix:
        return True
    cause = finding.root_cause
    return cause is not None and bool(cause.edits) and not cause.decision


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
