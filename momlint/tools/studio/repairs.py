"""Apply the repair that the check has tried for a finding."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING

from momlint.base.phrasing import joined
from momlint.checking.advice.trials import key_of
from momlint.source.patching import Patches, Unpatchable
from momlint.tools.fixing.bridged import apply_repairs
from momlint.tools.fixing.trials import Checker, FixTrials

if TYPE_CHECKING:
    from momlint.checking import Options
    from momlint.findings import Finding


def describe_repair(finding: Finding, editable: Collection[str]) -> str:
    """Return the instruction of a finding's repair, or an empty string if it has none in the `editable` files."""
    cause = finding.root_cause
    if cause is not None and cause.edits:
        return cause.instruction if all(edit.file in editable for edit in cause.edits) else ""
    if finding.repair is not None and finding.file in editable:
        return joined([edit.text for edit in finding.repair.edits])
    return ""


def repaired(finding: Finding, topology_file: str, options: Options, contents: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return the files that the repair of a finding changes, or raise `Unpatchable`."""
    cause = finding.root_cause
    if cause is not None and cause.edits:
        patches = {edit.file: Patches(contents[edit.file]) for edit in cause.edits}
        for edit in cause.edits:
            patches[edit.file].replace(edit.span, edit.text)
        return {file: own.made() for file, own in patches.items()}

    checker = Checker(options)
    checker.register(topology_file, contents)
    before = checker.current(topology_file, contents)
    # The fixer skips each finding for which it has a reason, and records one if a repair fails.
    reasons: dict[tuple[object, ...], str] = {key_of(other): "" for other in before.findings}
    # A finding that stands for all those of one root cause may have moved to the line of that cause.
    grouped = finding.repeats if cause is not None else ()
    key = key_of(next((own for own in grouped if own.repair == finding.repair), finding))
    reasons.pop(key, None)
    after = apply_repairs(FixTrials(checker, topology_file, safe=False), before, reasons)
    edited = {file: content for file, content in after.contents.items() if content != contents.get(file)}
    if not edited:
        raise Unpatchable(reasons.get(key) or "the repair changes nothing")
    if others := sorted(edited.keys() - contents.keys()):
        raise Unpatchable(f"it would change {joined(others)}; run `momlint fix`")
    return edited
