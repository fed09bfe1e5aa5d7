"""Turns the requirements of a draft that the check does not prove into comments, so that the saved draft passes."""

from __future__ import annotations

from typing import Final

from momlint.cli.drafting.drafts import DraftChecker, Requirements
from momlint.cli.drafting.entries import labelled
from momlint.findings.verdict import STATED, Property, State

_REMARK: Final = (
    "The requirements in comments are not proved yet. Uncomment one, and `momlint check` shows what prevents its proof."
)


def with_unproved_commented(drafted: Requirements, trial: DraftChecker) -> tuple[Requirements, list[str]]:
    """Return the largest part of a draft that was found to hold, and a remark if that is not all."""
    if not drafted.text or _holds(drafted, trial):
        return drafted, []
    keys = frozenset(trial.unproved_keys(drafted))
    for sections in ((), ("failures",), ("queues",), ("failures", "queues")):
        candidate = drafted._replace(unproved_keys=keys, unproved_sections=sections)
        if candidate.has_active_entries and _holds(candidate, trial):
            return candidate, [_REMARK]
    everything = frozenset(entry.key for entry in labelled(drafted.entries))
    return drafted._replace(unproved_keys=everything, unproved_sections=("failures", "queues")), [_REMARK]


def _holds(candidate: Requirements, trial: DraftChecker) -> bool:
    """Return whether the drafted requirements hold. Those of an existing file do not count."""
    if trial.unproved_keys(candidate):
        return False
    if trial.is_addition:
        return True
    report = trial.report(candidate)
    # An error in the broker files can refute delivery on a route that no entry has. Only `queues` has no entries.
    has_queues = bool(candidate.queues) and "queues" not in candidate.unproved_sections
    names = STATED if has_queues else STATED - {Property.DELIVERY}
    states = {entry.state for entry in report.verdict.properties if entry.name in names}
    has_new_error = any(finding.is_enforced for finding in report.findings)
    return report.summary.complete and states <= {State.HOLDS} and not (has_new_error or report.has_open_requirement)
