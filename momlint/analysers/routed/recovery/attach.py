"""Add the rows of ``recovery: {file: …}`` to a loaded topology."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from momlint.analysers.routed.overlay.excerpt import Excerpt
from momlint.analysers.routed.overlay.super_tables import FileRows
from momlint.analysers.routed.recovery.defaults import expand_defaults
from momlint.analysers.routed.recovery.parquet import Fetched
from momlint.analysers.routed.recovery.read import RecoveryFile, read_destinations, read_fetched, read_recovery
from momlint.base.access import read_regular
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Problem
from momlint.model.topology.files import is_address
from momlint.source import Source
from momlint.source.decoding import decode
from momlint.source.rows import RowsDocument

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
