"""Apply the repairs that the help lines of loop and duplicate findings describe."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.findings import Finding, Place, Repair, RepairEdit
from momlint.lint.trials.comparison import key_of
from momlint.model.topology.rewriting import route_of
from momlint.model.units import first_file
from momlint.source.patching import Unpatchable
from momlint.source.writer import EditSite
from momlint.tools.fixing.acceptance import UNUSED_SUPPRESSIONS, first_regression, is_better
from momlint.tools.fixing.candidates import CandidateFix, FixStep
from momlint.tools.fixing.checker import Snapshot
from momlint.tools.fixing.link_changes import apply_candidates
from momlint.tools.fixing.shared_entries import at_entry
from momlint.tools.fixing.trials import FixTrials

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

#: The maximum number of repairs in one pass.
_MAX_REPAIRS = 100


def apply_repairs(trials: FixTrials, state: Snapshot, reasons: dict[tuple[object, ...], str]) -> Snapshot:
    """Apply repairs one at a time, because each can invalidate the others. Record refusals in `reasons`."""
    for _ in range(_MAX_REPAIRS):
        skipped = reasons.keys() | trials.left_to_author
        finding = next((other for other in state.findings if other.repair and key_of(other) not in skipped), None)
        if finding is None:
            break
        try:
            state = _repair_fully(trials, state, finding)
        except Unpatchable as reason:
            reasons[key_of(finding)] = str(reason)
    return state


def _repair_fully(trials: FixTrials, start: Snapshot, finding: Finding) -> Snapshot:
    """Repair a finding and the faults that it concealed, or raise `Unpatchable`."""
    state = start
    for _ in range(_MAX_REPAIRS):
        state = _repair(trials, state, finding)
        if is_better(start.findings, state.findings, UNUSED_SUPPRESSIONS):
            return state
        by_severity = sorted(state.findings, key=lambda candidate: candidate.severity.rank)
        revealed = first_regression(start.findings, by_severity, UNUSED_SUPPRESSIONS)
        if revealed is None:
            break
        if revealed.repair is None or not revealed.repair.edits:
            raise Unpatchable(f"the fix would lead to {revealed.code}: {revealed.message}")
        finding = revealed
    raise Unpatchable("the finding remains after the edit")


def _repair(trials: FixTrials, state: Snapshot, finding: Finding) -> Snapshot:
    repair = finding.repair
    if repair is None or not repair.edits:
        raise Unpatchable(finding.help)
    number, steps = _steps(state, repair)
    steps = _with_other_matches(state, number, steps)
    # A file that another deployment reads may change only if that deployment needs the same edits.
    for other, files in trials.checker.sharing(trials.unit, {step.site.file for step in steps}):
        other_state = trials.checker.check(other, state.contents)
        repairs = (
            _steps(other_state, other_finding.repair)[1]
            for other_finding in other_state.findings
            if other_finding.repair
        )
        if _within(steps, files) not in [_within(other_steps, files) for other_steps in repairs]:
            raise Unpatchable(f"{min(files)} is shared with {first_file(other)}, where this fix is not verified")
    return apply_candidates(trials, state, number, [CandidateFix(state.findings.index(finding), steps)])


def _with_other_matches(state: Snapshot, number: int, steps: tuple[FixStep, ...]) -> tuple[FixStep, ...]:
    """Add the equal edits that other findings need in the same shared entries."""
    loaded = state.opened.topologies[number]
    shared = {at_entry(loaded, step) for step in steps} - {None}
    if not shared:
        return steps
    extended = list(steps)
    for finding in state.findings:
        for repeat in (finding, *finding.repeats):
            if repeat.repair and repeat.repair.topology == loaded.index:
                extended += [step for step in _steps(state, repeat.repair)[1] if at_entry(loaded, step) in shared]
    return tuple(dict.fromkeys(extended))


def _within(steps: tuple[FixStep, ...], files: set[str]) -> set[object]:
    """Return the edits to `files`, in a form that does not depend on the deployment.

    Only the first three fields of an `EditSite` are kept: its file, span and direction.
    """
    return {
        (
            step.site[:3],
            step.act,
            *(argument[:3] if isinstance(argument, EditSite) else argument for argument in step.args),
        )
        for step in steps
        if step.site.file in files
    }


def _steps(state: Snapshot, repair: Repair) -> tuple[int, tuple[FixStep, ...]]:
    """Return the index of the topology that a repair changes, and the file edits that apply the repair."""
    number = [loaded.index for loaded in state.opened.topologies].index(repair.topology)
    return number, tuple(_step(state.opened.topologies[number], edit) for edit in repair.edits)


def _step(loaded: LoadedTopology, edit: RepairEdit) -> FixStep:
    def site(place: Place) -> EditSite:
        return EditSite(*loaded.locate(place)[:2], edit.outward, *route_of(place))

    if edit.counter:
        return FixStep(site(edit.place), edit.act, (edit.hops, edit.counter), edit.text)
    if edit.into is not None:
        return FixStep(site(edit.into), edit.act, (site(edit.place),), edit.text)
    return FixStep(site(edit.place), edit.act, () if edit.hops is None else (edit.hops,), edit.text)
