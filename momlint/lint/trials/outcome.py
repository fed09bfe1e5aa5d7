"""Summarises the check of a trial."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from momlint.findings import Finding
from momlint.lint.trials.comparison import Comparison, is_fault

if TYPE_CHECKING:
    from momlint.lint.results import FileResult
    from momlint.model.opened import Opened


class Outcome(NamedTuple):
    """What a check has found in the input `opened`. `result` has the notes and the details of the proof.

    `faults` has the errors, the warnings and the gaps, including the hidden ones. `routes` counts the required and the
    forbidden routes, and `exempt_routes` those that failure scenarios exempt.
    """

    opened: Opened
    result: FileResult
    faults: tuple[Finding, ...]
    routes: int
    exempt_routes: int
    #: Whether the check has decided every requirement, and whether all of them hold.
    is_decided: bool
    holds: bool

    @classmethod
    def of(cls, result: FileResult, opened: Opened) -> Outcome:
        """Summarise the result of a check."""
        faults = tuple(filter(is_fault, result.findings))
        requirements = result.proof.requirements
        is_decided = not (result.summary.undecided or result.is_stopped)
        is_affected = any(finding.meaning.affects_verdict for finding in faults)
        is_open = any(entry.violated or entry.undecided or entry.unchecked for entry in requirements)
        routes = sum(entry.routes + entry.forbidden for entry in requirements)
        holds = is_decided and not (is_affected or is_open)
        return cls(opened, result, faults, routes, result.proof.exempt_routes, is_decided, holds)

    def compared_with(self, before: Outcome) -> Comparison:
        """Compare the faults with those of an earlier check."""
        return Comparison(before.faults, self.faults)

    def improves_on(self, before: Outcome) -> bool:
        """Return whether this check is decided, lacks a fault of another, and has no new fault or exemption."""
        exempts_more = before.is_decided and self.exempt_routes > before.exempt_routes
        return self.is_decided and not exempts_more and self.compared_with(before).is_improvement
