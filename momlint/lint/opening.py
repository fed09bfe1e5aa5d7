"""Reads and validates one unit, within the time limit for reading."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from momlint.analysers.interface import FleetServices
from momlint.analysers.registry import complete
from momlint.base.access import reason
from momlint.base.clock import with_timer_paused
from momlint.base.phrasing import phrase
from momlint.lint.failures import UnreadableInput
from momlint.lint.options import Options
from momlint.model.units import Unit, file_count, first_file

if TYPE_CHECKING:
    from momlint.model.opened import Opened
    from momlint.model.topology import LoadedTopology


def open_input(unit: Unit, options: Options, services: FleetServices) -> Opened:
    """Open a topology file or a deployment. Raise `UnreadableInput` or `ReadTimeout` if that fails."""
    from momlint.units.opening import open_unit  # The hook loads no parser if no changed file matters.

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
    from momlint.units.opening import open_bytes

    workspace = options.workspace()
    read_tables = partial(_read_tables, options=options, services=services)
    read = partial(open_bytes, data, file, options.access(file), read_tables, settings=workspace)
    # A manifest lists at most one broker's file on each line.
    return workspace.in_time(read, data.count(b"\n"))


def _read_tables(loaded: LoadedTopology, options: Options, services: FleetServices) -> str | None:
    # Recovery tables are read in linear time and can be very large, so only an explicit limit applies to them.
    read = partial(complete, loaded, services)
    return read() if options.timeout else with_timer_paused(read)
