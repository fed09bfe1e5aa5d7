"""Opens and checks *units*. A unit is a topology file or a deployment."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import closing, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Protocol

from momlint.analysers.interface import FleetServices
from momlint.analysers.registry import complete
from momlint.base.access import reason
from momlint.base.clock import with_timer_paused
from momlint.base.phrasing import counted, phrase
from momlint.base.spreading import spread
from momlint.base.tracing import Query
from momlint.findings import (
    ProvedStatement,
    Report,
)
from momlint.inputs.model import Unit, file_count, first_file
from momlint.inputs.overview import census_of, deployment_count
from momlint.inputs.reading.fingerprints import traced
from momlint.inputs.units import units_of
from momlint.lint.checks import run_checks
from momlint.lint.deployments import finish_deployment
from momlint.lint.failures import guarded, undecided_file
from momlint.lint.incomplete import (
    account_for_conditions,
    account_for_gaps,
    account_for_guess,
    account_for_optional_fragments,
)
from momlint.lint.merging import merge
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.lint.shared_scenarios import repeated_scenarios
from momlint.lint.supplements import add_supplement
from momlint.lint.undeployed import as_undeployed, is_undeployed
from momlint.verdict import Property

if TYPE_CHECKING:
    from momlint.inputs.opened import Opened
    from momlint.topology import LoadedTopology


_ALONE = FleetServices()


def lint_files(
    paths: Sequence[str],
    options: Options,
    read_stdin: Callable[[], bytes] | None = None,
    progress: Callable[[str], None] | None = None,
) -> Report:
    """Group files into deployments and topologies, and check them. ``-`` stands for standard input."""
    return lint_units(units_of(paths, options.workspace(), supplements=True), options, read_stdin, progress)


class StoredResults(Protocol):
    """The results of earlier runs."""

    def get(self, unit: Unit) -> FileResult | None:
        """Return the result of a unit, if it still holds."""

    def put(self, unit: Unit, result: FileResult, queries: Collection[Query]) -> None:
        """Store a result with the queries behind it."""


def lint_units(
    units: Sequence[Unit],
    options: Options,
    read_stdin: Callable[[], bytes] | None = None,
    progress: Callable[[str], None] | None = None,
    stored: StoredResults | None = None,
    finish: Callable[[Iterable[FileResult], Options], Report] = merge,
) -> Report:
    """Check the deployments and topologies that have no `stored` result. `momlint.workers` gives the same report."""
    results = [stored.get(unit) if stored and unit != "-" else None for unit in units]
    missing = [number for number, result in enumerate(results) if result is None]
    checks = [
        partial(_checked, units[number], options, is_traced=stored is not None)
        for number in missing
        if units[number] != "-"
    ]
    with closing(spread(checks)) as outcomes:
        for number in missing:
            unit = units[number]
            if progress is not None:
                progress(_progress_text(unit, f"{number + 1} of {len(units)}"))
            if unit == "-":
                results[number] = _checked_stdin(read_stdin, options)
            elif (outcome := next(outcomes)) is None:
                results[number] = _out_of_memory(first_file(unit), options)
            else:
                results[number] = outcome[0]
                if stored:
                    stored.put(unit, *outcome)
    return finish(filter(None, results), options)


def _progress_text(unit: Unit, position: str) -> str:
    if isinstance(unit, str):
        return f"file {position}: {first_file(unit)}"
    return f"deployment {position}: {counted(len(unit.files), 'file')}, {first_file(unit)}"


def _checked(unit: Unit, options: Options, *, is_traced: bool) -> tuple[FileResult, set[Query]] | None:
    """Return the result of a unit with the queries behind it, or None if memory runs out."""
    queries: set[Query] = set()
    try:
        with traced(queries) if is_traced else nullcontext():
            return lint_unit(unit, options), queries
    except MemoryError:
        return None


def _checked_stdin(read_stdin: Callable[[], bytes] | None, options: Options) -> FileResult:
    try:
        return lint_stdin(read_stdin, options)
    except MemoryError:
        return _out_of_memory(options.stdin_name, options)


def _out_of_memory(file: str, options: Options) -> FileResult:
    return undecided_file(file, phrase("out-of-memory"), "use a machine with more memory", options)


def lint_unit(unit: Unit, options: Options, services: FleetServices = _ALONE) -> FileResult:
    """Check a topology file or a deployment."""

    def check() -> FileResult:
        from momlint.inputs.opening import open_unit

        workspace = options.workspace()
        try:
            read = (
                options.access(unit).read(unit)
                if isinstance(unit, str)
                else workspace.in_time(lambda: open_unit(unit, workspace), file_count(unit))
            )
        except OSError as error:
            return FileResult(failure=phrase("input-failed", file=first_file(unit), why=reason(error)))
        opened = open_for(read, first_file(unit), options, services) if isinstance(read, bytes) else read
        result = lint_opened(opened, options, services)
        return as_undeployed(result) if is_undeployed(unit, workspace) else result

    return guarded(check, first_file(unit), options)


def lint_file(path: str, options: Options, services: FleetServices = _ALONE) -> FileResult:
    """Check one file on its own."""
    return lint_unit(path, options, services)


def lint_stdin(
    read_stdin: Callable[[], bytes] | None, options: Options, services: FleetServices = _ALONE
) -> FileResult:
    """Check the content that `read_stdin` returns."""
    return lint_bytes(read_stdin() if read_stdin is not None else b"", options.stdin_name, options, services)


def lint_bytes(data: bytes, file: str, options: Options, services: FleetServices = _ALONE) -> FileResult:
    """Check the content of one file. Findings and relative paths use the name `file`."""
    return guarded(lambda: lint_opened(open_for(data, file, options, services), options, services), file, options)


def open_for(data: bytes, file: str, options: Options, services: FleetServices = _ALONE) -> Opened:
    """Open the content of a file with its includes and recovery tables. Raise `ReadTimeout` if that takes too long."""
    from momlint.inputs.opening import open_bytes

    access, workspace = options.access(file), options.workspace()

    def read_tables(loaded: LoadedTopology) -> str | None:
        # Recovery tables are read in linear time and can be very large, so only an explicit limit applies to them.
        read = partial(complete, loaded, services)
        return read() if options.timeout else with_timer_paused(read)

    # A manifest lists at most one broker's file on each line.
    return workspace.in_time(lambda: open_bytes(data, file, access, read_tables, settings=workspace), data.count(b"\n"))


def lint_opened(opened: Opened, options: Options, services: FleetServices = _ALONE) -> FileResult:
    """Check a parsed deployment or topology. The result's `wanted` lists recovery tables to fetch first."""
    result = run_checks(opened, options, services)
    result.summary.deployments = deployment_count(opened)
    first_findings = [*result.findings]

    # Adjust the result for input that is incomplete or may not be deployed.
    account_for_gaps(result, opened, options, services)
    if result.summary.brokers > 1:
        from momlint.lint.external_copies import add_external_copies

        add_external_copies(result, opened, options, services)
    result = account_for_conditions(result, first_findings, opened, options, services)
    result = account_for_guess(result, opened, options, services)
    result = account_for_optional_fragments(result, opened, options, services)
    if result.proof.scenarios and not result.summary.undecided:
        result.proof.scenarios -= repeated_scenarios(opened.network_parts)
    result.census = census_of(opened)
    checked = [queue for part in opened.joined.values() for queue in part.network.checked_queues]
    if queues := sum(bool(queue.producers and queue.consumers) for queue in checked):
        result.proof.claims[ProvedStatement("queue reaches its consumers", "queues reach their consumers")] = queues
        result.proof.checked |= {Property.DELIVERY}
    is_supplement = opened.deployment is not None and opened.deployment.is_supplement
    if options.certificate_folder is not None and not is_supplement:
        from momlint.lint.certificates import certify_bridges

        certify_bridges(result, opened, options.workspace(), options.certificate_folder)

    # Move the findings to the lines that the user should edit.
    if opened.deployment is not None:
        if options.finds_corrections and result.findings:
            from momlint.lint.missing_standbys import lead_to_missing_standbys
            from momlint.lint.refusing_settings import lead_to_refusing_settings
            from momlint.lint.shared_causes import trace_causes

            lead_to_missing_standbys(result, opened)
            trace_causes(result, opened)
            lead_to_refusing_settings(result, opened)
        finish_deployment(result, opened, opened.deployment, has_baseline=bool(options.baseline.known))
        if result.findings:
            from momlint.lint.switch_overs import account_for_switch_overs

            account_for_switch_overs(result, opened.deployment, options, services)
    reported = (finding for finding in result.findings if not finding.is_hidden)
    is_blocked = any(finding.code == "MOM803" or finding.reason == "user-lacks-right" for finding in reported)
    if options.finds_corrections and is_blocked:
        from momlint.lint.corrections import lead_to_corrections
        from momlint.lint.refusing_rules import lead_to_refusing_rules

        lead_to_refusing_rules(result, opened, options)
        lead_to_corrections(result, opened, options)
    if opened.undescribed is not None and opened.may_hide_findings:
        supplement = lint_opened(opened.undescribed(), options, services)
        add_supplement(result, supplement, result.findings)
    return result
