"""Keeps ``plan --in-place`` from replacing a proved topology file with one that is not proved."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.shell_words import shell_path
from momlint.findings import Severity
from momlint.findings.verdict import Status

if TYPE_CHECKING:
    from momlint.findings import Report
    from momlint.run.options import ReadingOptions


class ProofGuard:
    """The checks of one file that holds `data`, with the configuration that ``momlint check`` would use."""

    def __init__(self, file: str, data: bytes, reading: ReadingOptions) -> None:
        self._file = file
        self._data = data
        self._reading = reading

    @cached_property
    def is_proved(self) -> bool:
        """Return whether the file is proved before the plan."""
        return self._report(self._data).verdict.status is Status.PROVED

    def require_proof(self, changed: bytes) -> None:
        """Raise `UsageError` if the file is proved, but would not be with the content `changed`."""
        if not self.is_proved or (report := self._report(changed)).verdict.status is Status.PROVED:
            return
        findings = sorted(report.findings, key=lambda finding: finding.severity is not Severity.ERROR)
        reasons = (
            f": {finding.code} {finding.message}" for finding in findings if finding.severity is not Severity.NOTE
        )
        raise UsageError(
            f"{self._file}: nothing was changed, because the file is proved, and with the plan it would not be"
            f"{next(reasons, '')}; `momlint plan {shell_path(self._file)}` prints that plan"
        )

    def _report(self, data: bytes) -> Report:
        from momlint.run.checking import Run
        from momlint.run.options import Arguments

        # The solver only confirms what the graph engine finds.
        arguments = Arguments(["-"], engine="graph", stdin_filename=self._file, quiet=True, **self._reading._asdict())
        return Run(arguments).check(lambda: data)
