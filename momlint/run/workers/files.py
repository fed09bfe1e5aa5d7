"""Defines the jobs that read or check whole files, with one file or deployment per work unit.

`ReadFiles` reads standalone broker files. It returns a `BrokerOutline` for each, with only what the driver needs to
group files into deployments. `CheckFiles` then checks those.

For workers on other machines, `sources_of` collects the text of topology files, with their includes, rows and messages.
"""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar, NamedTuple

from momlint.base.access import MEGABYTE
from momlint.base.clock import with_timer_paused
from momlint.base.credentials import SourceLines, credentials_of
from momlint.base.read_cache import ReadCache, caching
from momlint.base.snapshots import Snapshot
from momlint.base.table_limit import LARGE_ROWS
from momlint.checking import FileResult, FleetServices, Options, Tables, Unit, lint_bytes, lint_unit, undecided_file
from momlint.findings import Finding
from momlint.model.topology.files import is_address
from momlint.model.units import first_file
from momlint.readers.inputs.kinds import TOPOLOGY, kind_of_named
from momlint.readers.inputs.reading.outlines import BrokerOutline, read_outline
from momlint.run.workers.work import BlockWork, FileWork, JobInputs, Runner, SingleWork, UnitFault, make_shards
from momlint.source.decoding import as_utf8
from momlint.source.garbage_collector import collector_paused
from momlint.source.parquet_table import GivenTable
from momlint.source.workspace import ReadTimeout, Workspace, attempt

#: Every task of a stage receives its text, so a stage takes no further topology once it has this many bytes.
MAX_BYTES = 64 * MEGABYTE
#: A key that may name another file. The same word inside a sentence does not match.
_NAMING_KEY = re.compile(rb"(?:include|for_each|message|config|deployment|file)\b(?![ \t]+\w)")
#: A key that may name a table, or a file that names one.
_TABLE_KEY = re.compile(rb"""include["']?\s*[:=]|for_each["']?\s*[:=]\s*[^\s\[{-]""")
#: Tables with fewer bytes have too few rows to be worth stages of their own.
_LARGE_TABLES = MEGABYTE


@dataclass(frozen=True, slots=True)
class CheckFiles(FileWork[FileResult]):
    """Checks topology files and deployments.

    Paths are relative to the working directory. `tables` has the remote tables fetched so far. `excerpts` has what
    workers have already found in recovery tables, by file and index of the topology.
    """

    paths: tuple[Unit, ...]
    options: Options
    tables: Tables | None = None
    excerpts: Mapping[tuple[str, int], Any] | None = None
    result_type: ClassVar[type[Any]] = FileResult

    def run(self, unit: int) -> FileResult:
        return check_on_worker(self.paths[unit], self.options, FleetServices(None, self.excerpts, self.tables))

    def undecided(self, unit: int, fault: UnitFault) -> FileResult:
        """Report the fault as MOM901 on the work unit's first file."""
        return undecided_file(first_file(self.paths[unit]), fault.reason, fault.help, self.options)


@dataclass(frozen=True, slots=True)
class CheckBytes(SingleWork[FileResult]):
    """Checks the content of standard input. `tables` has the remote tables fetched so far."""

    data: bytes
    options: Options
    tables: Tables | None = None
    result_type: ClassVar[type[Any]] = FileResult

    def run(self, unit: int) -> FileResult:
        with caching():
            result = lint_bytes(self.data, self.options.stdin_name, self.options, FleetServices(tables=self.tables))
        return without_unused_sources(result)

    def undecided(self, unit: int, fault: UnitFault) -> FileResult:
        """Report the fault as MOM901."""
        return undecided_file(self.options.stdin_name, fault.reason, fault.help, self.options)


def check_on_worker(unit: Unit, options: Options, services: FleetServices) -> FileResult:
    """Check a topology file or deployment, and return only what the report needs."""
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


@dataclass(frozen=True, slots=True)
class FileOutlines:
    """The outlines of the files that a worker could read."""

    brokers: tuple[BrokerOutline, ...] = ()


@dataclass(frozen=True, slots=True)
class ReadFiles(BlockWork[FileOutlines]):
    """Reads standalone files. Unit i reads the files in ``blocks[i]``, which maps them to their kinds.

    A file that fails has no outline. The driver then reads it, and reports the failure as a serial run does.
    """

    blocks: Sequence[Mapping[str, str]]
    workspace: Workspace
    result_type: ClassVar[type[Any]] = FileOutlines
    sharded_by: ClassVar[str] = "broker file"

    def run(self, unit: int) -> FileOutlines:
        """Read one block of files within the time limit for reading."""
        block, brokers = self.blocks[unit], list[BrokerOutline]()
        outlines = (read_outline(file, kind, self.workspace) for file, kind in block.items())
        with ReadCache().active(), collector_paused(), contextlib.suppress(ReadTimeout):
            self.workspace.in_time(lambda: brokers.extend(filter(None, outlines)), len(block))
        return FileOutlines(tuple(brokers))

    def undecided(self, unit: int, fault: UnitFault) -> FileOutlines:
        return FileOutlines()


def read_files(
    runner: Callable[[], Runner], kinds: Mapping[str, str], seconds: Sequence[float], workspace: Workspace
) -> dict[str, BrokerOutline]:
    """Return the outlines of the files in `kinds`, which take the expected `seconds` each."""

    def read() -> dict[str, BrokerOutline]:
        started, files = runner(), [*kinds.items()]
        shards = make_shards(seconds, started.workers_for(sum(seconds)))
        work = ReadFiles([dict(files[shard[0] : shard[-1] + 1]) for shard in shards], workspace)
        blocks = started.run(work, [sum(seconds[number] for number in shard) for shard in shards])
        return {broker.id: broker for block in blocks for broker in block.brokers}

    # Each block has its own time limit.
    return with_timer_paused(read)


class Sources(NamedTuple):
    """The files that travel with a job. If it `is_complete`, the workers need no shared folder."""

    snapshot: Snapshot | None = None
    is_complete: bool = False


def sources_of(inputs: JobInputs | None) -> Sources:
    """Read the topology files of a job. Workers read broker configuration and recovery tables themselves."""
    if inputs is None:
        return Sources()
    snapshot, is_complete = Snapshot(), True
    workspace = inputs.options.workspace()
    # The cache of the run would hide the real paths that it already knows.
    with ReadCache().active(), snapshot.recording():
        for path in inputs.paths:
            if isinstance(path, str) and snapshot.size < MAX_BYTES:
                read = partial(_read_topology, path, inputs.options)
                is_complete &= bool(attempt(partial(workspace.in_time, read)))
            else:
                is_complete = False
    return Sources(snapshot, is_complete)


def has_tables_for_spark(file: str, options: Options, *, includes_local_tables: bool) -> bool:
    """Return whether a topology file has a table that Spark should read.

    That is a large DataFrame or a URL. With `includes_local_tables`, large tables on the disk count too.
    """
    names = attempt(partial(options.workspace().in_time, partial(_named_tables, file, options))) or ()
    given = [options.tables.get(os.path.realpath(name)) for name in names]
    if any(isinstance(table, GivenTable) and table.count() >= LARGE_ROWS for table in given):
        return True
    if any(map(is_address, names)):
        return True
    return (
        includes_local_tables and sum(os.path.getsize(name) for name in names if os.path.isfile(name)) >= _LARGE_TABLES
    )


def _named_tables(file: str, options: Options) -> list[str] | None:
    access = options.access(file)
    data = access.read(file)
    if not _TABLE_KEY.search(as_utf8(data)) or kind_of_named(file, data) != TOPOLOGY:
        return None
    from momlint.model.topology.named_files import includes_and_tables
    from momlint.source.reader import read_any

    return includes_and_tables(read_any(data, file), access)


def _read_topology(file: str, options: Options) -> bool:
    """Read a topology file and its parts. Return whether its check reads nothing else."""
    access = options.access(file)
    try:
        data = access.read(file)
    except OSError:
        return True  # The snapshot has the error, and the check reports it.
    if kind_of_named(file, data) != TOPOLOGY:
        return False
    if not _NAMING_KEY.search(as_utf8(data)):
        return True
    from momlint.model.topology.named_files import read_named_files
    from momlint.source.reader import read_any

    return read_named_files(read_any(data, file), access)
