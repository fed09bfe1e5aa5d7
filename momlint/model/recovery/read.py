"""Reads the file of ``recovery: {file: …}``, and adds its rows to a loaded topology, with their positions and problems.

The file is CSV or Parquet. Its columns are ``broker``, ``to``, ``via``, ``colours`` and optionally ``except``, in any
order. It is read in batches and each colour set is compacted at once, so a file does not have to fit into memory.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Literal

import numpy as np
from numpy.typing import NDArray

from momlint.base.access import Access, read_regular
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Problem
from momlint.model.recovery.columns import RecoveryProblem, TableNames, Unreadable, is_parquet, problem_of
from momlint.model.recovery.csv import read_csv
from momlint.model.recovery.defaults import expand_defaults
from momlint.model.recovery.parquet import Fetched, pieces_of, read_held, read_parquet, read_stream
from momlint.model.routed.excerpt import Excerpt, RowGroup
from momlint.model.routed.recovery_tables import FileRows, RecoveryTable, RouteBatch, join
from momlint.model.topology.files import is_address
from momlint.model.topology.resolved import Topology
from momlint.source import Source
from momlint.source.decoding import decode
from momlint.source.row_locations import RowsDocument

if TYPE_CHECKING:
    from momlint.model.topology import LoadedTopology


#: Findings in a file with more bytes than this have no source snippet.
_MAX_SHOWN = 1 << 25


def attach_recovery(
    loaded: LoadedTopology, fetched: Mapping[str, Fetched] | None = None, excerpt: Excerpt | None = None
) -> RecoveryFile | None:
    """Read the file that the topology's ``recovery`` names, if any, and update `loaded` in place.

    `fetched` maps remote addresses to the data that Spark read. With `excerpt`, only the routes that the rules
    need are read.

    ``topology.recovery_rows`` becomes `FileRows`, which is empty if the file is unreadable. The file is added to
    ``loaded.sources`` and ``loaded.documents``, and its problems to ``loaded.problems``. ``topology.incomplete``
    records whether anything was dropped.
    """
    topology = loaded.topology
    if topology is None or topology.recovery_file is None or topology.recovery_rows is not None:
        return None
    path = topology.recovery_file
    if not topology.colours_declared:
        place = topology.section_places["failures.recovery"]
        message = phrase("recovery-names-colours")
        help_ = "list each failure scenario and its failures under `failures.colours`; `momlint plan` prints them"
        loaded.problems.append(loaded.problem(Draft("MOM102", place, message, help_)))
        topology.incomplete |= {"failures.recovery"}
        return None
    brokers, colours = [broker.id for broker in topology.brokers], [colour.name for colour in topology.colours]
    held = None
    if excerpt is not None:
        held = excerpt.report.needed_destinations(len(brokers))
        recovery = read_destinations(topology, excerpt.pieces, held)
    elif is_address(path):
        recovery = read_fetched(path, (fetched or {}).get(path), brokers, colours)
    else:
        recovery = read_recovery(path, brokers, colours, loaded.access)
    # Never show the content of a file that access rules deny.
    if recovery.readable:
        source = _source(path, recovery, loaded.access.content_instead(path))
    else:
        source = Source(file=path, _text=decode(b"")[0], documents=[], problems=[], suppressions=[], unreadable=0)
    document = RowsDocument(source.lines)
    number = len(loaded.documents)
    loaded.sources.append(source)
    loaded.documents.append((source, document))
    report = None if excerpt is None else excerpt.report
    topology.recovery_rows = FileRows(expand_defaults(recovery.table, topology), number, held, report)
    if not recovery.complete:
        topology.incomplete |= {"failures.recovery"}
    for problem in recovery.problems:
        message = problem.message
        if problem.places > 1:
            message = phrase("in-several-rows", message=message, count=problem.places, unit=recovery.unit)
        if problem.position is None:
            place = topology.section_places["failures.recovery.file"]
            loaded.problems.append(loaded.problem(Draft(problem.code, place, message, problem.help)))
        else:
            span = document.locate((problem.position,)).span
            loaded.problems.append(Problem(problem.code, span, message, problem.help, file=path))
    return recovery


def _source(path: str, recovery: RecoveryFile, instead: bytes | None) -> Source:
    data = b"" if instead is None else instead
    if recovery.unit == "line" and instead is None:
        try:
            data = read_regular(path, _MAX_SHOWN)
        except (OSError, ValueError):
            data = b""  # the file is too large, or `read_recovery` has reported the error
    text, _, _ = decode(data)
    return Source(file=path, _text=text, documents=[], problems=[], suppressions=[], unreadable=0)


@dataclass(frozen=True, slots=True)
class RecoveryFile:
    """The rows and problems of a recovery table file. `unit` states whether positions count lines or rows.

    `repeated` (int32) indexes the rows that name a colour twice. A row with an unknown broker, destination or next hop
    is dropped, and so is an unknown colour. `complete` is true if nothing was dropped. `readable` is false if access to
    the file was denied.
    """

    table: RecoveryTable
    problems: list[RecoveryProblem]
    unit: Literal["line", "row"]
    repeated: NDArray[np.int32]
    complete: bool
    readable: bool = True


def read_recovery(
    path: str,
    brokers: Sequence[str],
    colours: Sequence[str],
    access: Access | None = None,
) -> RecoveryFile:
    """Read a ``.csv`` or ``.parquet`` file, and convert its names to indices into `brokers` and `colours`.

    `access` restricts the readable files. Default routes stay as they are written; see `expand_defaults`.

    A missing or invalid file raises nothing. It appears in `RecoveryFile.problems`, as MOM104 for an undeclared broker
    and as MOM102 otherwise.
    """
    ending = path.rpartition(".")[2].lower()
    names = TableNames(brokers, colours)
    access = access or Access(None)
    try:
        access.check_table(path)
    except (OSError, ValueError) as error:
        names.problems.append(problem_of(error, path))
        return RecoveryFile(
            table=join([], len(colours))[0],
            problems=names.problems,
            unit="line",
            repeated=np.zeros(0, np.int32),
            complete=False,
            readable=False,
        )
    if ending == "csv":
        return _recovery(path, read_csv(path, names, access), "line", names)
    if is_parquet(path):
        return _recovery(path, read_parquet(path, names), "row", names)
    return _recovery(path, _read_nothing(path), "line", names)


def read_fetched(address: str, fetched: Fetched | None, brokers: Sequence[str], colours: Sequence[str]) -> RecoveryFile:
    """Read the recovery table that Spark fetched from `address`. `fetched` is None if Spark is not in use."""
    names = TableNames(brokers, colours)
    return _recovery(address, read_stream(address, fetched, names), "row", names)


def names_of(topology: Topology) -> TableNames:
    """Return the names that the topology's recovery tables may use."""
    return TableNames([broker.id for broker in topology.brokers], [colour.name for colour in topology.colours])


def list_pieces(topology: Topology, access: Access) -> list[RowGroup]:
    """Return the row groups of the topology's local Parquet tables.

    The list is empty for other tables, and for invalid ones. `read_recovery` reports why those are invalid.
    """
    path, names = topology.recovery_file, names_of(topology)
    if path is None or is_address(path) or not is_parquet(path) or not topology.colours_declared:
        return []
    try:
        access.check_table(path)
        pieces = pieces_of(path, names)
    except (Unreadable, OSError, ValueError):
        return []
    return pieces if names.complete else []


def read_destinations(topology: Topology, pieces: Sequence[RowGroup], held: NDArray[np.bool_]) -> RecoveryFile:
    """Read only the routes to the destinations in `held` (bool[N]). `pieces` comes from `list_pieces`."""
    assert topology.recovery_file is not None
    names = names_of(topology)
    recovery = _recovery(topology.recovery_file, read_held(pieces, held, names), "row", names)
    return replace(recovery, table=expand_defaults(recovery.table, topology, held))


def _recovery(path: str, reader: Iterator[RouteBatch], unit: Literal["line", "row"], names: TableNames) -> RecoveryFile:
    parts: list[RouteBatch] = []
    try:
        parts.extend(reader)
    except (Unreadable, OSError, ValueError) as error:
        names.problems.append(problem_of(error, path))
        names.complete = False
    table, repeated = join(parts, len(names.colours))
    return RecoveryFile(table, names.found(unit), unit, repeated, names.complete)


def _read_nothing(path: str) -> Iterator[RouteBatch]:
    raise Unreadable(phrase("unknown-table-format", path=path), "`momlint plan --output` writes both")
    yield  # makes this function a generator
