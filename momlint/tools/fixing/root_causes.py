"""Make the edit that ``check`` advises for the root cause of some findings, or say why only the author can."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.lint import report_on
from momlint.lint.causes.symptoms import FAULTS
from momlint.lint.trials.comparison import key_of
from momlint.source.patching import Patches, Unpatchable
from momlint.tools.fixing.acceptance import UNUSED_SUPPRESSIONS, is_better
from momlint.tools.fixing.deliveries import input_loses
from momlint.tools.fixing.templates import refuse_templated
from momlint.tools.fixing.trials import MAX_PASSES, FixTrials

if TYPE_CHECKING:
    from momlint.findings.root_causes import RootCause
    from momlint.tools.fixing.checker import Snapshot


def fix_root_causes(trials: FixTrials, state: Snapshot, declined: dict[tuple[object, ...], str]) -> Snapshot:
    """Return the state after the advised edits. `declined` receives the reason for each one that is not made."""
    if trials.safe or state.opened.deployment is not None or state.opened.joined:
        return state
    options = replace(trials.checker.options, engine="graph", finds_root_causes=True, finds_corrections=False)
    for _ in range(MAX_PASSES):
        if not any(finding.code in FAULTS for finding in state.findings):
            break
        findings = report_on(state.opened, options).findings
        for cause in dict.fromkeys(finding.root_cause for finding in findings):
            if cause is None or not cause.edits:
                continue
            try:
                state = _edited(trials, state, cause)
                break  # The other causes are out of date now.
            except Unpatchable as reason:
                first = next(finding for finding in findings if finding.root_cause == cause)
                declined[*key_of(first), first.stable_location[1].start.line] = f"{reason}: {cause.instruction}"
        else:
            break
    return state


def _edited(trials: FixTrials, state: Snapshot, cause: RootCause) -> Snapshot:
    """Make the edits of a cause, or raise `Unpatchable`."""
    if cause.decision:
        raise Unpatchable(cause.decision)
    file = cause.edits[0].file
    patches = Patches(trials.checker.read(file, trials.unit, state.contents))
    for edit in cause.edits:
        patches.replace(edit.span, edit.text)
    refuse_templated(patches.text.text, patches.made().decode("utf-8-sig"))
    contents = {**state.contents, file: patches.made()}
    opened = trials.checker.open(trials.unit, contents)
    if input_loses(state.opened, opened):
        raise Unpatchable("the edit would stop messages that are delivered now")
    after = trials.checker.check(trials.unit, contents, opened=opened)
    if not is_better(state.findings, after.findings, UNUSED_SUPPRESSIONS):
        raise Unpatchable("the edit would leave or add other findings")
    return after._replace(changes=(*state.changes, (file, cause.instruction)))
