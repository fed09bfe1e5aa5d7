"""Define the jobs that check files, with one file or deployment per work unit."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, TypeVar

from momlint.base.credentials import SourceLines, credentials_of
from momlint.base.read_cache import caching
from momlint.findings import Finding
from momlint.lint import (
    FileResult,
    FleetServices,
    Options,
    Tables,
    Unit,
    lint_bytes,
    lint_unit,
    undecided_file,
)
from momlint.readers.inputs.model import first_file
from momlint.run.workers.work import Runner, UnitFault, Work

R = TypeVar("R")


@dataclass(frozen=True, slots=True)
class CheckFiles(Work[FileResult]):
    """Checks topology files and deployments.

    Paths are relative to the working directory. For `tables` and `excerpts`, see `FleetServices`.
    """

    paths: tuple[Unit, ...]
    options: Options
    tables: Tables | None = None
    excerpts: Mapping[tuple[str, int], Any] | None = None
    result_type: ClassVar[type[Any]] = FileResult
    sharded_by: ClassVar[str] = "file"

    @property
    def units(self) -> int:
        """Return the number of topology files and deployments."""
        return len(self.paths)

    def run(self, unit: int) -> FileResult:
        """Check one topology file or deployment."""
        return _checked(self.paths[unit], self.options, FleetServices(None, self.excerpts, self.tables))

    def undecided(self, unit: int, fault: UnitFault) -> FileResult:
        """Report the fault as MOM901 on the work unit's first file."""
        return undecided_file(first_file(self.paths[unit]), fault.reason, fault.help, self.options)


@dataclass(frozen=True, slots=True)
class CheckBytes(Work[FileResult]):
    """Checks the content of standard input. For `tables`, see `FleetServices`."""

    data: bytes
    options: Options
    tables: Tables | None = None
    result_type: ClassVar[type[Any]] = FileResult

    @property
    def units(self) -> int:
        """Return 1, because the input is a single work unit."""
        return 1

    def run(self, unit: int) -> FileResult:
        """Check the input."""
        with caching():
            result = lint_bytes(self.data, self.options.stdin_name, self.options, FleetServices(tables=self.tables))
        return without_unused_sources(result)

    def undecided(self, unit: int, fault: UnitFault) -> FileResult:
        """Report the fault as MOM901."""
        return undecided_file(self.options.stdin_name, fault.reason, fault.help, self.options)


@dataclass(slots=True)
class CheckLargeFile(Work[FileResult]):
    """Checks one file or deployment and distributes queries that need at least `least` CPU seconds.

    With `is_eager`, it distributes smaller queries too (see `EagerParts`). For `tables`, see `FleetServices`.
    """

    path: Unit
    options: Options
    least: float
    tables: Tables | None = None
    is_eager: bool = False
    helper: Runner | None = None
    result_type: ClassVar[type[Any]] = FileResult

    @property
    def units(self) -> int:
        """Return 1, because the file is a single work unit."""
        return 1

    def take_helper(self, helper: Runner) -> None:
        """Store the runner for distributed queries."""
        self.helper = helper

    def run(self, unit: int) -> FileResult:
        """Check the file."""
        from momlint.run.workers.eager import EagerParts
        from momlint.run.workers.spread import Parts

        parts = EagerParts if self.is_eager else Parts
        spread = None if self.helper is None else parts(self.helper, self.least)
        services = FleetServices(spread, tables=self.tables)
        return _checked(self.path, self.options, services)

    def undecided(self, unit: int, fault: UnitFault) -> FileResult:
        """Report the fault as MOM901 on the file."""
        return undecided_file(first_file(self.path), fault.reason, fault.help, self.options)


@dataclass(frozen=True, slots=True)
class Attempt:
    """The result of a check, or None if its queries should be distributed."""

    result: FileResult | None


class _WorkersNeeded(BaseException):
    """Ends an attempt. It does not derive from `Exception`, because a check reports those as findings."""


@dataclass(slots=True)
class _NoWorkers:
    """A runner that ends an attempt at its first job."""

    workers: int
    is_remote: bool = False

    def run(self, work: Work[R], seconds: Sequence[float]) -> Iterator[R]:
        raise _WorkersNeeded


@dataclass(frozen=True, slots=True)
class AttemptLargeFile(Work[Attempt]):
    """Runs `check` on a worker, and gives up if it meets a query that is worth distributing over the `workers`.

    Only the driver can distribute queries, so the driver then repeats the check.
    """

    check: CheckLargeFile
    workers: int
    result_type: ClassVar[type[Any]] = Attempt
    sharded_by: ClassVar[str] = "deployment"

    @property
    def units(self) -> int:
        """Return 1, because the file is a single work unit."""
        return 1

    def run(self, unit: int) -> Attempt:
        """Check the file, or give up."""
        self.check.take_helper(_NoWorkers(self.workers))
        try:
            return Attempt(self.check.run(unit))
        except _WorkersNeeded:
            return Attempt(None)

    def undecided(self, unit: int, fault: UnitFault) -> Attempt:
        """Report the fault as MOM901 on the file."""
        return Attempt(self.check.undecided(unit, fault))


def _checked(unit: Unit, options: Options, services: FleetServices) -> FileResult:
    # The readers of one file share the credentials that they find in it through the cache.
    with caching():
        return without_unused_sources(lint_unit(unit, options, services))


def without_unused_sources(result: FileResult) -> FileResult:
    """Drop the source lines of files without findings or suppressions.

    Keep their names, because some reports list all files. Keep their credentials, because another deployment may have
    findings in them.
    """
    shown = set(result.suppressions)
    for finding in result.findings:
        if not finding.is_hidden:
            shown.update(_files_of(finding))
    for file, lines in result.sources.items():
        if file not in shown:
            credentials = credentials_of(lines)
            result.sources[file] = SourceLines((), credentials) if credentials.ranges or credentials.values else ()
    return result


def _files_of(finding: Finding) -> list[str]:
    return [finding.file, *(related.file for related in finding.related)]
