"""Make the edit that ``check`` advises for the root cause of some findings, or say why only the author can."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.rule_files import traits_of
from momlint.findings import Finding
from momlint.lint import report_on
from momlint.lint.searches import has_root_causes
from momlint.lint.trials.comparison import FindingKey, key_of
from momlint.source.patching import Patches, Unpatchable
from momlint.tools.fixing.acceptance import UNUSED_SUPPRESSIONS, is_better
from momlint.tools.fixing.deliveries import input_loses
from momlint.tools.fixing.templates import refuse_templated
from momlint.tools.fixing.trials import MAX_PASSES, FixTrials

if TYPE_CHECKING:
    from momlint.findings.root_causes import RootCause
    from momlint.tools.fixing.checker import Snapshot

_UNKNOWN_BROKER = "MOM104"


def is_searched(state: Snapshot) -> bool:
    """Return whether the input is a topology file whose findings get root causes."""
    return has_root_causes(state.opened) and not state.opened.joined


def fix_root_causes(trials: FixTrials, state: Snapshot, declined: dict[FindingKey, str]) -> Snapshot:
    """Make the advised edits, and return the new state. `declined` receives the reason for each that is not made.

    Another fix must not silence the findings of such an edit, so they go into `trials.left_to_author`.
    """
    if trials.safe or not is_searched(state):
        return state
    options = replace(trials.checker.options, engine="graph", finds_root_causes=True, finds_corrections=False)
    for _ in range(MAX_PASSES):
        trials.left_to_author.clear()
        if not any(traits_of(finding.code).symptoms or finding.code == _UNKNOWN_BROKER for finding in state.findings):
            break
        findings = report_on(state.opened, options).findings
        for cause in dict.fromkeys(finding.root_cause for finding in findings):
            if cause is None or not cause.instruction:
                continue
            try:
                state = _edited(trials, state, cause)
                break  # The other causes are out of date now.
            except Unpatchable as reason:
                explained = [finding for finding in findings if finding.root_cause == cause]
                first = explained[0]
                declined[*key_of(first), first.stable_location[1].start.line] = f"{reason}: {cause.instruction}"
                trials.left_to_author.update(key_of(finding) for finding in explained if _is_elsewhere(cause, finding))
        else:
            break
    return state


def _is_elsewhere(cause: RootCause, finding: Finding) -> bool:
    """Return whether the mistake may be at another line than the one that a finding's own fix would edit."""
    if cause.line is not None:
        return True
    own = {(finding.file, finding.span.start.line)}
    if finding.repair is None:
        own.update((place.file, place.span.start.line) for place in finding.related)
    return any((suspect.file, suspect.span.start.line) not in own for suspect in cause.suspects)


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
    # A file with an unknown broker has no deliveries to keep, and the correction may rename its brokers.
    has_unknown_broker = any(finding.code == _UNKNOWN_BROKER for finding in state.findings)
    if not has_unknown_broker and input_loses(state.opened, opened):
        raise Unpatchable("the edit would stop messages that are delivered now")
    after = trials.checker.check(trials.unit, contents, opened=opened)
    if not is_better(state.findings, after.findings, UNUSED_SUPPRESSIONS):
        raise Unpatchable("the edit would leave or add other findings")
    return after._replace(changes=(*state.changes, (file, cause.instruction)))
