"""Checks files without the command line: serially, or with a given runner."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from momlint.base.read_cache import caching
from momlint.checking import Options, lint_units
from momlint.checking.units import units_of
from momlint.findings import Report
from momlint.run.workers import Serial, ShardLimits
from momlint.run.workers.check import LARGE_SECONDS, check_units, read_on_workers
from momlint.run.workers.work import DIVIDE_FROM_SECONDS, Fetch, Runner


def lint_files(
    paths: Sequence[str],
    options: Options,
    read_stdin: Callable[[], bytes] | None = None,
    progress: Callable[[str], None] | None = None,
) -> Report:
    """Group files into deployments and topologies, and check them. ``-`` stands for standard input."""
    return lint_units(units_of(paths, options.workspace(), supplements=True), options, read_stdin, progress)


def check_files(
    paths: Sequence[str],
    options: Options,
    runner: Runner,
    read_stdin: Callable[[], bytes] | None = None,
    limits: ShardLimits | None = None,
    large: float = LARGE_SECONDS,
    min_seconds: float = DIVIDE_FROM_SECONDS,
    fetch: Fetch | None = None,
    *,
    is_eager: bool = False,
    note: Callable[[str], None] = lambda _: None,
) -> Report:
    """Group the files at `paths` and check them with `check_units`."""
    with caching():
        if not isinstance(runner, Serial):
            read_on_workers(lambda _: runner, min_seconds)
        units = units_of(paths, options.workspace(), supplements=True)
        return check_units(
            units,
            options=options,
            runner=runner,
            read_stdin=read_stdin,
            limits=limits,
            large=large,
            min_seconds=min_seconds,
            fetch=fetch,
            is_eager=is_eager,
            note=note,
        )
