"""Defines a slice, which holds all its data, so that any process or Spark executor can check it."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.read_cache import ReadCache
from momlint.base.table_limit import KEPT_ROWS
from momlint.lint.failures import guarded
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.model.topology.written_nodes import written_path
from momlint.source.collector import collecting_afterwards
from momlint.source.large_tables import CsvPart, TablePart
from momlint.units.opening import open_bytes

if TYPE_CHECKING:
    from momlint.model.opened import Opened

#: The ordinary stages after opening.
Check: TypeAlias = Callable[["Opened", Options], FileResult]


class SliceResult(NamedTuple):
    """The `result` of a slice, without the text of its tables."""

    result: FileResult
    #: The key of the written entry and the filter of each requirement, and the requirements with ``durable``.
    entries: Mapping[str, str]
    filters: Mapping[str, str]
    durable: frozenset[str]


class Slice(NamedTuple):
    """The topology `file` with a part of each table. `texts` has the content of that file and of its includes."""

    file: str
    texts: Mapping[str, bytes]
    tables: Mapping[str, TablePart]
    options: Options

    def open(self) -> tuple[Opened, Options]:
        """Open the slice. Return it with options under which the trials of an edit read the same rows."""
        contents = dict(self.texts)
        kept: dict[tuple[str, ...], object] = {}
        for file, part in self.tables.items():
            if isinstance(part, CsvPart):
                contents[file] = part.data()
            else:
                kept[KEPT_ROWS, file] = part
        # The whole file was read within the limits of the run, and a worker may have another folder.
        options = replace(self.options, piped=contents, root=os.path.abspath(os.sep))
        if kept:
            options = replace(options, finds_corrections=False, finds_root_causes=False)
        workspace = options.workspace()
        access = workspace.topology_access(self.file)
        access.kept = kept
        read = partial(open_bytes, contents[self.file], self.file, access, settings=workspace)
        return workspace.in_time(read, sum(text.count(b"\n") for text in self.texts.values())), options

    def opened(self) -> Opened:
        """Open the slice for a command that checks other inputs in the same run."""
        with ReadCache().active():  # The whole tables have the same names.
            return self.open()[0]

    def check(self, check: Check) -> SliceResult:
        """Check the slice. A failure becomes part of the result."""
        entries: dict[str, str] = {}
        filters: dict[str, str] = {}
        durable = set()

        def run() -> FileResult:
            opened, options = self.open()
            loaded = opened.topologies[0]
            topics = loaded.topology.topics if loaded.topology else ()
            for topic in topics:
                entries[topic.name] = str(written_path(loaded, topic.place)[-1])
                filters[topic.name] = topic.filter
                if topic.durable:
                    durable.add(topic.name)
            return check(opened, options)

        # The parts of one table have the same name, so they must not share a cache.
        with collecting_afterwards(), ReadCache().active():
            result = guarded(run, self.file, self.options)
        result.sources = {file: lines for file, lines in result.sources.items() if file in self.texts}
        return SliceResult(result, entries, filters, frozenset(durable))
