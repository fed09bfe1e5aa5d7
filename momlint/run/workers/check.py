"""Checks many files, or one large file, with a runner.

Most units go to the workers whole. One that dominates the run has its expensive queries divided among them (see
`divided`). Large recovery tables are checked in blocks beforehand (see `recovery_jobs`).
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import TYPE_CHECKING

from momlint.checking import FileResult, FleetServices, Options, Tables, lint_stdin, merge
from momlint.model.units import Deployment, Unit, first_file
from momlint.readers.inputs.reading.outlines import READ_STAGE, BrokerOutline
from momlint.run.workers.choose import FEW_UNITS, expected_seconds, reading_seconds, size_of_unit
from momlint.run.workers.divided import DividedCheck, check_divided
from momlint.run.workers.files import CheckBytes, CheckFiles, has_tables_for_spark, read_files, without_unused_sources
from momlint.run.workers.pool import ChildSupervisor, Serial, ShardLimits
from momlint.run.workers.spark_shuffles import ShufflingRunner
from momlint.run.workers.work import DIVIDE_FROM_SECONDS
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.checking.pipeline import Finish
    from momlint.findings import Report
    from momlint.run.workers.work import Fetch, Runner

#: A file is divided if it needs this many CPU seconds and more than all other files together.
LARGE_SECONDS = 5.0
#: A file may also be divided if it has this share of all input bytes, because its size does not show its cost.
_DOMINANT = 0.8


def read_on_workers(runner_for: Callable[[Sequence[Unit]], Runner], min_seconds: float = DIVIDE_FROM_SECONDS) -> None:
    """Let workers read the standalone broker files of this run, if that needs `min_seconds` of CPU time."""

    def read_outlines(kinds: Mapping[str, str], workspace: Workspace) -> Mapping[str, BrokerOutline]:
        seconds = [*map(reading_seconds, kinds)]
        if len(kinds) < 2 or sum(seconds) < min_seconds:
            return {}
        return read_files(lambda: runner_for([Deployment("", tuple(kinds))]), kinds, seconds, workspace)

    READ_STAGE.put(None, None, read_outlines)


def check_units(
    units: Sequence[Unit],
    options: Options,
    runner: Runner,
    read_stdin: Callable[[], bytes] | None = None,
    limits: ShardLimits | None = None,
    large: float = LARGE_SECONDS,
    min_seconds: float = DIVIDE_FROM_SECONDS,
    fetch: Fetch | None = None,
    finish: Finish = merge,
    *,
    is_eager: bool = False,
    note: Callable[[str], None] = lambda _: None,
) -> Report:
    """Check topology files and deployments with `runner` and return the same report as a serial check.

    A file that needs at least `large` CPU seconds is checked by itself, and its queries of at least `min_seconds`
    are distributed. `limits` applies to standard input and to the undivided part of a file; other work has the
    runner's limits. `fetch` reads remote recovery tables, and `finish` builds the report. With `is_eager`, the
    `FEW_UNITS` largest units are divided however small they are. `note` receives a line if a query is too large to
    send.
    """
    is_serial = isinstance(runner, Serial)
    excerpts_by_file = {} if is_serial else _table_excerpts(units, options, runner, 0.0 if is_eager else min_seconds)
    excerpts = {key: excerpt for of_file in excerpts_by_file.values() for key, excerpt in of_file.items()}
    dominant = None if is_serial else _dominant(units)
    # An estimate parses a few files once more, so omit it if their cost decides nothing.
    is_decided = bool(excerpts_by_file) or is_serial or is_eager or dominant is not None
    seconds = expected_seconds(units, options.engine, limits, inspect=not is_decided)
    read_once = None if read_stdin is None else cache(read_stdin)
    divided = _largest(units) if is_eager else []
    can_shuffle = isinstance(runner, ShufflingRunner)
    if can_shuffle:
        # The size of a topology file does not show that of its tables.
        for index, unit in enumerate(units):
            is_undivided = isinstance(unit, str) and unit != "-" and index not in (dominant, *divided)
            if is_undivided and has_tables_for_spark(first_file(unit), options, includes_local_tables=is_eager):
                divided.append(index)
    results: dict[int, FileResult] = {}

    def check_alone(indices: Iterable[int], tables: Tables | None, supervisor: ChildSupervisor) -> list[int]:
        """Check standard input and the divided units one by one. Return the indices of the other units."""
        batched: list[int] = []
        for index in indices:
            unit = units[index]
            if unit == "-" and read_once is not None and not is_serial:
                ((_, results[index]),) = supervisor.run(CheckBytes(read_once(), options, tables), [0])
            elif unit == "-":
                results[index] = without_unused_sources(lint_stdin(read_once, options, FleetServices(tables=tables)))
            elif is_serial or (isinstance(unit, str) and unit in excerpts_by_file):
                batched.append(index)
            elif index in (dominant, *divided) or (seconds[index] >= large and seconds[index] > sum(seconds) / 2):
                divided_check = DividedCheck(unit, options, min_seconds, is_eager, tables, can_shuffle)
                results[index] = check_divided(divided_check, runner, supervisor, note)
            else:
                batched.append(index)
        return batched

    def check(indices: Iterable[int], tables: Tables | None) -> None:
        with ChildSupervisor(limits or ShardLimits(), os.getcwd()) as supervisor:
            batched = check_alone(indices, tables, supervisor)
        if batched:
            work = CheckFiles(tuple(units[index] for index in batched), options, tables, excerpts)
            results.update(zip(batched, runner.run(work, [seconds[index] for index in batched]), strict=True))

    check(range(len(units)), None if fetch is None else {})
    # Workers discover the URLs of remote tables but cannot call Spark. Fetch the tables here and check again.
    waiting = [index for index, result in results.items() if result.wanted]
    if waiting and fetch is not None:
        check(waiting, fetch(sorted({address for index in waiting for address in results[index].wanted})))
    return finish([results[index] for index in range(len(units))], options)


def division_note(units: int) -> str:
    """Say how `check_units` divides this many units with ``is_eager``."""
    by_query = "by colour, and by topic or destination"
    if units <= FEW_UNITS:
        return f"dividing each topology or deployment {by_query}"
    return f"dividing the {FEW_UNITS} largest topologies or deployments {by_query}, and the others by file"


def _table_excerpts(
    units: Sequence[Unit], options: Options, runner: Runner, min_seconds: float
) -> Mapping[str, Mapping[tuple[str, int], object]]:
    """Check the large recovery tables of the largest topology files in blocks. Return the merged reports by file."""
    files = sorted((unit for unit in units if isinstance(unit, str) and size_of_unit(unit)), key=size_of_unit)
    files = [file for file in files[-FEW_UNITS:] if _may_name_tables(file, options)]
    if not files or options.engine == "nusmv":
        return {}
    from momlint.run.workers.recovery_jobs import check_tables

    return check_tables(files, options, runner, min_seconds)


def _may_name_tables(file: str, options: Options) -> bool:
    """Return whether a topology file may have ``recovery: {file: …}`` with a Parquet table."""
    text = _lower_case_text(file, options)
    return b"include" in text or (b"recovery" in text and (b".parquet" in text or b".pq" in text))


def _largest(units: Sequence[Unit]) -> list[int]:
    """Return the indices of the `FEW_UNITS` largest units that are not empty."""
    sizes = [*map(size_of_unit, units)]
    return sorted((index for index, size in enumerate(sizes) if size), key=sizes.__getitem__)[-FEW_UNITS:]


def _dominant(units: Sequence[Unit]) -> int | None:
    """Return the index of the unit that holds most of the input."""
    sizes = [*map(size_of_unit, units)]
    if not sizes or max(sizes) <= _DOMINANT * sum(sizes):
        return None
    return sizes.index(max(sizes))


def _lower_case_text(file: str, options: Options) -> bytes:
    """Return the content of a file for a cheap test, which avoids parsing it."""
    try:
        return options.access(file).read(file).lower()
    except Exception:  # noqa: BLE001  Checking the file reports the error, as MOM901 or MOM902 if it is no `OSError`.
        return b""
