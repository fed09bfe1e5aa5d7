"""Define the job that checks the slices of a topology with large tables (see `momlint.lint.classes`)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar

from momlint.lint import undecided_file
from momlint.lint.classes.folding import check_and_fold
from momlint.lint.classes.slices import Check, Slice, SliceResult
from momlint.run.workers.work import UnitFault, Work


@dataclass(frozen=True, slots=True)
class CheckSlices(Work[SliceResult]):
    """Calls `check` on each slice. A *slice* is the topology file with only some rows of its large tables."""

    slices: Sequence[Slice]
    check: Check
    sharded_by: ClassVar[str] = "class of topics"

    @property
    def units(self) -> int:
        return len(self.slices)

    def run(self, unit: int) -> SliceResult:
        return check_and_fold(self.slices[unit], self.check)

    def undecided(self, unit: int, fault: UnitFault) -> SliceResult:
        """Report the fault as MOM901 on the topology file."""
        return undecided_slice(self.slices[unit], fault)


def undecided_slice(lost: Slice, fault: UnitFault) -> SliceResult:
    """Return the result of a slice whose check has hung or crashed."""
    return SliceResult(undecided_file(lost.file, fault.reason, fault.help, lost.options), {}, {}, frozenset())
