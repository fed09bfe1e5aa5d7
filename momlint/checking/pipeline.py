"""Runs the stages of a check for each *unit*: a topology file or a deployment. Start with `lint_units`.

In this ``topology.yaml``, the link does not forward a required topic:

    routing: {protocol: relay, syntax: mqtt}
    brokers: [plant, cloud]
    links: [{from: plant, to: cloud, topics: ["alarms/#"]}]
    topics:
      "alarms/#": {publishers: [plant], subscribers: [cloud]}
      "orders/#": {publishers: [plant], subscribers: [cloud]}

Read and validate: `open_input` parses the files, and resolves their names to a topology (see `reading`).

>>> options = Options()
>>> opened = open_input("topology.yaml", options, ALONE)

Analyse: the analysers search the topology, and let z3 confirm their results (see `analysing`). Adjust: some passes
account for incomplete input, and move the findings to the lines that need the edit (see `adjusting` and `advice`).

>>> result = analyse_and_adjust(opened, options)
>>> [finding.code for finding in result.findings]
['MOM803']

Decide: `merge` applies the suppressions and the baseline, and decides one verdict for all units (see `verdict`). The
caller then passes the report to `momlint.report`, which prints it.

>>> merge([result], options).verdict.status.name
'FAILED'

`lint_units` adds stored results, progress and error handling, and `momlint.run.workers` runs the same stages in
parallel. A file with a large table of topics passes them in slices (see `large_tables`). The searches for causes are
slow to import, so a unit loads them only if it needs them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import closing, nullcontext
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol, TypeAlias

from momlint.base.access import reason
from momlint.base.clock import with_timer_paused
from momlint.base.fingerprints import traced
from momlint.base.phrasing import counted, phrase
from momlint.base.spreading import spread
from momlint.base.table_limit import Dependent, LargeTables, stopping_at
from momlint.base.tracing import Query
from momlint.checking.adjusting import (
    analyse_input,
    apply,
    as_undeployed,
    deployment_passes,
    is_undeployed,
    locate_findings,
    offer_allowing_duplicates,
)
from momlint.checking.merging import merge
from momlint.checking.options import Options
from momlint.checking.results import (
    FileResult,
    UnreadableInput,
    guarded,
    suppresses_undelivered,
    undecided_file,
    with_understanding,
)
from momlint.findings import Report, Severity
from momlint.model.opened import Opened
from momlint.model.units import Unit, file_count, first_file
from momlint.rules.analysers import complete
from momlint.rules.interface import FleetServices

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


#: Builds the report from the results of all units.
Finish: TypeAlias = Callable[[Iterable[FileResult], Options], Report]

#: The services of a check that runs without workers.
ALONE: Final = FleetServices()


def lint_units(
    units: Sequence[Unit],
    options: Options,
    read_stdin: Callable[[], bytes] | None = None,
    progress: Callable[[str], None] | None = None,
    stored: StoredResults | None = None,
    finish: Finish = merge,
) -> Report:
    """Check the deployments and topologies that have no `stored` result.

    The unit ``-`` is standard input, whose result is never stored. `momlint.run.workers` gives the same report.
    """
    results = [stored.get(unit) if stored and unit != "-" else None for unit in units]
    missing = [number for number, result in enumerate(results) if result is None]
    checks = [
        partial(_lint_traced, units[number], options, is_traced=stored is not None)
        for number in missing
        if units[number] != "-"
    ]
    # `outcomes` follows the order of `missing`, but has no item for standard input.
    with closing(spread(checks)) as outcomes:
        for number in missing:
            unit = units[number]
            if progress is not None:
                progress(_progress_text(unit, f"{number + 1} of {len(units)}"))
            if unit == "-":
                results[number] = _lint_stdin_within_memory(read_stdin, options)
            elif (outcome := next(outcomes)) is None:
                results[number] = _out_of_memory(first_file(unit), options)
            else:
                results[number] = outcome[0]
                if stored:
                    stored.put(unit, *outcome)
    return finish(filter(None, results), options)


def lint_unit(unit: Unit, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Check a topology file or a deployment. A failure becomes part of the result."""
    return guarded(partial(run_pipeline, unit, options, services), first_file(unit), options)


def run_pipeline(unit: Unit, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Read, validate, analyse and adjust one unit. A written folder may also need a check of its design alone."""
    if isinstance(unit, str) or unit.written_folder is None:
        return _run_stages(unit, options, services)
    from momlint.checking.written_folders import check_written

    return check_written(unit, options, partial(_run_stages, services=services))


def _run_stages(unit: Unit, options: Options, services: FleetServices) -> FileResult:
    """Check a unit. If reading meets a large table, start again and check the file by class."""
    try:
        with stopping_at(options.rows_for_classes if isinstance(unit, str) else None):
            opened = open_input(unit, options, services)
    except LargeTables:
        opened = None  # Leave the handler, whose traceback keeps the table in memory.
    if opened is None:
        assert isinstance(unit, str)
        result = _lint_by_topic_class(unit, options, services)
    else:
        result = analyse_and_adjust(opened, options, services)
    return as_undeployed(result) if is_undeployed(unit, options.workspace()) else result


def open_input(unit: Unit, options: Options, services: FleetServices) -> Opened:
    """Open a topology file or a deployment. Raise `UnreadableInput` or `ReadTimeout` if that fails."""
    from momlint.checking.reading import open_unit  # The hook loads no parser if no changed file matters.

    try:
        if not isinstance(unit, str):
            workspace = options.workspace()
            return workspace.in_time(partial(open_unit, unit, workspace), file_count(unit))
        data = options.access(unit).read(unit)
    except OSError as error:
        raise UnreadableInput(phrase("input-failed", file=first_file(unit), why=reason(error))) from error
    return open_content(data, unit, options, services)


def open_content(data: bytes, file: str, options: Options, services: FleetServices) -> Opened:
    """Open the content of a file with its includes and recovery tables. Raise `ReadTimeout` if that takes too long."""
    from momlint.checking.reading import open_bytes

    workspace = options.workspace()
    read_tables = partial(_read_tables, options=options, services=services)
    read = partial(open_bytes, data, file, options.access(file), read_tables, settings=workspace)
    # A manifest lists at most one broker's file on each line.
    return workspace.in_time(read, data.count(b"\n"))


def _read_tables(loaded: LoadedTopology, options: Options, services: FleetServices) -> str | None:
    # Recovery tables are read in linear time and can be very large, so only an explicit limit applies to them.
    read = partial(complete, loaded, services)
    return read() if options.timeout else with_timer_paused(read)


def analyse_and_adjust(opened: Opened, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Analyse and adjust a validated unit. The result's `wanted` lists recovery tables to fetch first."""
    return _adjust(analyse_input(opened, options, services), opened, options, services)


def _adjust(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    result = locate_findings(result, opened, options, services)
    deployment = deployment_passes(opened)
    # The search for corrections skips the findings that have a cause. An unfinished merge outranks every other cause.
    passes = find_root_causes, deployment.find_causes, lead_to_corrections, lead_to_conflict_markers
    result = apply((*passes, offer_allowing_duplicates), result, opened, options, services)
    # This pass adds the findings that the result lacks. It compares locations, so it must follow every move.
    check = partial(analyse_and_adjust, options=options, services=services)
    return with_understanding(deployment.add_concealed_findings(result, opened, check), opened)


def report_on(opened: Opened, options: Options) -> Report:
    """Analyse and adjust a validated unit, and decide the verdict for it alone."""
    return merge([analyse_and_adjust(opened, options)], options)


class StoredResults(Protocol):
    """The results of earlier runs."""

    def get(self, unit: Unit) -> FileResult | None:
        """Return the result of a unit, if it still holds."""

    def put(self, unit: Unit, result: FileResult, queries: Collection[Query]) -> None:
        """Store a result with the queries behind it."""


def _progress_text(unit: Unit, position: str) -> str:
    if isinstance(unit, str):
        return f"file {position}: {first_file(unit)}"
    return f"deployment {position}: {counted(len(unit.files), 'file')}, {first_file(unit)}"


def _lint_traced(unit: Unit, options: Options, *, is_traced: bool) -> tuple[FileResult, set[Query]] | None:
    """Return the result of a unit with the queries behind it, or None if memory runs out."""
    queries: set[Query] = set()
    try:
        with traced(queries) if is_traced else nullcontext():
            return lint_unit(unit, options), queries
    except MemoryError:
        return None


def _lint_stdin_within_memory(read_stdin: Callable[[], bytes] | None, options: Options) -> FileResult:
    try:
        return lint_stdin(read_stdin, options)
    except MemoryError:
        return _out_of_memory(options.stdin_name, options)


def _out_of_memory(file: str, options: Options) -> FileResult:
    return undecided_file(file, phrase("out-of-memory"), "use a machine with more memory", options)


def lint_stdin(read_stdin: Callable[[], bytes] | None, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Check the content that `read_stdin` returns."""
    return lint_bytes(read_stdin() if read_stdin is not None else b"", options.stdin_name, options, services)


def lint_bytes(data: bytes, file: str, options: Options, services: FleetServices = ALONE) -> FileResult:
    """Check the content of one file. Findings and relative paths use the name `file`."""
    return guarded(
        lambda: analyse_and_adjust(open_content(data, file, options, services), options, services), file, options
    )


def _lint_by_topic_class(file: str, options: Options, services: FleetServices) -> FileResult:
    """Check one topic of each class. If the topics may depend on each other, check the file as a whole."""
    from momlint.checking.large_tables.check import check_by_class
    from momlint.checking.large_tables.rows import with_reason

    try:
        return check_by_class(file, options, services, analyse_and_adjust)
    except Dependent as error:
        reason = str(error)
    result = analyse_and_adjust(open_input(file, options, services), options, services)
    return with_reason(result, reason, is_on_spark=services.catalogue is not None)


def has_root_causes(opened: Opened) -> bool:
    """Return whether the search for root causes supports an input: a single topology without broker configuration."""
    if opened.deployment is not None or opened.wanted or len(opened.topologies) != 1:
        return False
    loaded = opened.topologies[0]
    if not loaded.has_only_text:
        return False
    # Each trial would read a file of recovery tables again.
    return loaded.topology is not None and loaded.configuration is None and loaded.topology.recovery_file is None


def needs_root_causes(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the root causes of an input, which has an error or a warning."""
    if not (options.finds_root_causes and has_root_causes(opened)) or opened.source.file in options.edited_topologies:
        return False
    return any(finding.severity is not Severity.NOTE and not finding.is_hidden for finding in result.findings)


def needs_corrections(result: FileResult, opened: Opened, options: Options) -> bool:
    """Return whether the run looks for the edit that delivers a message, or that grants a missing right."""
    if options.finds_root_causes and has_root_causes(opened) and not suppresses_undelivered(result):
        return False
    # A difference from the design already shows the edit for its consequences.
    reported = (finding for finding in result.findings if not (finding.is_hidden or finding.mistake))
    is_blocked = any(finding.code == "MOM803" or finding.reason == "user-lacks-right" for finding in reported)
    return options.finds_corrections and is_blocked and all(loaded.has_only_text for loaded in opened.topologies)


def find_root_causes(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Find the entries of a topology file that cause its findings."""
    if not needs_root_causes(result, opened, options):
        return result
    from momlint.checking.advice.causes import search

    return search.find_root_causes(result, opened, options, services)


def lead_to_corrections(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Move each undelivered message to the smallest edit that delivers it."""
    if not needs_corrections(result, opened, options):
        return result
    from momlint.checking.advice import corrections

    return corrections.lead_to_corrections(result, opened, options, services)


def lead_to_conflict_markers(
    result: FileResult, opened: Opened, options: Options, services: FleetServices
) -> FileResult:
    """Name an unfinished merge as the cause of the findings that it explains."""
    if not result.findings:
        return result
    from momlint.checking.advice import merge_conflicts

    return merge_conflicts.lead_to_conflict_markers(result, opened, options, services)
