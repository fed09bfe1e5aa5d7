"""Implements ``momlint fleet inventory``: exports deployments and topologies as Parquet tables."""

from __future__ import annotations

import os
from collections.abc import Sequence

from momlint.base.errors import UsageError
from momlint.cli import exit_codes
from momlint.cli.console import Progress, complain, refuse_input
from momlint.cli.report_files import note_printer
from momlint.readers.inputs.discovery import discover
from momlint.run.checking import inventory_run
from momlint.run.options import Arguments, ReadingOptions, settings_of


def inventory(
    paths: Sequence[str],
    output: str,
    master: str | None,
    conf: Sequence[str],
    seconds: float | None,
    force: bool,
    quiet: bool,
    reading: ReadingOptions,
) -> int:
    """Write the inventory tables of the inputs at `paths` and return the exit code."""
    from momlint.run.workers.choose import on_spark
    from momlint.run.workers.pool import DEADLINE, ShardLimits
    from momlint.tools.inventory.export import check_output, write_inventory
    from momlint.tools.inventory.rows import TABLES

    if discover.STDIN in paths:
        raise UsageError("an inventory cannot read standard input; name files or folders")
    check_output(output, force)
    arguments = Arguments(paths, quiet=quiet, **reading._asdict())
    run = inventory_run(arguments, note_printer(arguments))
    with run.inputs.reading():
        units = run.inputs.units()
    # Spark replaces the whole folder of each table.
    refuse_input([("--output", os.path.join(output, table)) for table in TABLES], run.inputs.all_files())
    failures = run.inputs.failures
    if units:
        with (
            Progress(not quiet) as progress,
            on_spark(
                master, ShardLimits(seconds or DEADLINE), progress, settings_of(conf), note_printer(arguments)
            ) as runner,
        ):
            failures += write_inventory(runner, units, run.options, output, force)
    for failure in failures:
        complain(f"momlint: error: {failure}")
    return exit_codes.FAULT if failures else exit_codes.OK
