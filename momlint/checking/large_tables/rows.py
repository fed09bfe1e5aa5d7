"""Reads the large tables of a topology file into arrays, and groups their rows by topic.

`TableRows` keeps three numbers for each row: its position, its name and its *shape*, which is what its other cells say
(see `Layout` and `momlint.checking.large_tables.marks`). These rows have one shape:

    dc01,hub,orders
    dc01,hub,dc02.orders

`Stems` removes the prefixes that links add or strip, so both names have the *stem* ``orders``. `Units` then groups the
rows of all tables by stem. Each group is a *unit*.

The ``require_`` functions raise `Dependent` if units may affect each other, and the file is then checked as a whole. A
key that `_KNOWN_FIELDS` does not list has that effect.

| Term | Meaning |
|---|---|
| Position | Where a row is in its file, such as its line. Its *number* is its index in the arrays |
| Core | The text that makes the name of a row, such as ``{name}``. A table without one belongs to the network |
| User | An entry of the topology file that reads the table with ``for_each`` |
| Plain | A row that is certainly data. A *skipped* row is certainly not, and a *doubtful* one may be either |
| Code | One integer for the shape and the prefix of a row |
| Pattern | The codes of all the rows of a unit, as bytes |

On Spark, rows travel between executors in a `RowBlock`. It also has the *record* that a check needs: the text of a CSV
row, or the remaining cells of a Parquet row. No process splits that text again to classify it, so no two readers can
disagree about a row.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from itertools import pairwise, repeat
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar
from zlib import crc32

import numpy as np
from pydantic import BaseModel

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access
from momlint.base.name_patterns import VARIABLE, Bindings, substitute
from momlint.base.phrasing import fields_of, reason_of
from momlint.base.table_limit import MAX_ROWS, MAX_TABLE_BYTES, Dependent
from momlint.base.written_numbers import MAYBE_THOUSANDS
from momlint.checking.large_tables.marks import MARKS, Marker, marker_of
from momlint.model.bridged.filters import has_dollar_topics
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.topology.files import is_address
from momlint.model.topology.short_forms.row_tables import WrittenEntry, wanted_columns
from momlint.model.topology.table_layout import Layout, layout_of
from momlint.prove.bridged.reductions.topics import why_topics_mix
from momlint.source.csv_table import WantedColumns
from momlint.source.large_tables import CsvPart, LargeCsv, LargeParquet, LargeTable, TablePart, masked_lines
from momlint.source.parquet_table import GivenTable, InvalidParquet, ParquetReader, ParquetTable, is_parquet
from momlint.source.tables import RowBatch, columns_named

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.model.custom_rules.records import CustomRule
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.validation.validate import ValidatedDocument


#: The most rows in a table that is checked by class.
MAX_TABLE_ROWS: Final = 10_000_000
#: The fields of each model that concern only the network, or each topic by itself. Before you add one, let
#: `tests/checking/large_tables/series.py` generate it.
_KNOWN_FIELDS: Final = {
    "TopologyFile": "momlint name brokers links topics include groups routing failures colours colors scenarios ignore",
    "RoutingEntry": "product protocol syntax guard",
    "GuardEntry": "split_horizon hops visited once",
    "BrokerEntry": "for_each where excepted address site zone cluster rack roles tags processing_ms availability "
    "transit guard kind version external",
    "LinkEntry": "id between source target for_each where group_by latency_ms availability kind connection topics "
    "max_hops counter demand_hops per_subscription deduplicated echo alternatives returns choice unguarded "
    "forgets durable",
    "FilterEntry": "filter strip add deny",
    "ChoiceEntry": "group alternative optional fallback",
    "TopicEntry": "for_each where topic publishers subscribers arrives_as never never_others durable replicas "
    "min_insync_replicas partitions config duplicates max_latency_ms max_hops tolerate tags owner description",
    "LatencyBudgetEntry": "normal failure",
    "FailuresEntry": "tolerate unprotected takeover colours colors scenarios",
    "TolerateEntry": "links brokers among groups sites clusters zones restarts",
    "SplitTakeoverEntry": "publishers subscribers",
    "IgnoreEntry": "code file about",
}

#: With more prefixes, the product of a unit and the code of a row could exceed 64 bits.
_MAX_UNRANKED: Final = 1_000

Value = TypeVar("Value", bound=Hashable)


def table_files(entries: Mapping[str, Sequence[WrittenEntry]], policies: Sequence[CustomRule]) -> list[TableFile]:
    """Return the table of each file that some `entries` share, for some ``topics-match`` rules. Raise `Dependent`."""
    reads_tags = any(policy.topics.tags or "tags" in clause.fields for policy in policies for clause in policy.clauses)
    files = []
    for file, users in entries.items():
        layout, wanted = layout_of(users, reads_tags=reads_tags), wanted_columns(users)
        files.append(TableFile(file, is_parquet(users[0].model.for_each), wanted, layout, marker_of(layout, policies)))
    return files


@contextmanager
def reading_tables() -> Iterator[None]:
    """Raise `Dependent` if the block cannot read a table. The ordinary check then reports that at the entry."""
    try:
        yield
    except InvalidParquet as error:
        raise Dependent(f"{error.message}; {error.help}") from error
    except (OSError, ValueError) as error:
        raise Dependent("one of its files cannot be read") from error


class TableFile(NamedTuple):
    """The path or URL of a table, and how the entries of the topology file use it."""

    file: str
    is_parquet: bool
    wanted: WantedColumns
    layout: Layout
    marker: Marker

    def access(self, topology_file: str, options: Options) -> Access:
        """Return the permission to read the table."""
        # A Spark worker has the content of a small file only under the usual limit.
        is_small = os.path.isfile(self.file) and os.path.getsize(self.file) <= options.max_bytes
        if (os.path.exists(self.file) and not is_small) or is_address(self.file):
            options = replace(options, max_bytes=_most_table_bytes(options))
        return options.access(topology_file)

    def needs_spark(self, access: Access) -> bool:
        """Return whether only Spark's executors can read the table."""
        given = access.table_instead(self.file)
        return given.rows is None if isinstance(given, GivenTable) else is_address(self.file)

    def open(self, access: Access) -> LargeTable:
        """Find the encoding, the delimiter and the header. Call this inside `reading_tables`."""
        table: LargeTable
        if isinstance(given := access.table_instead(self.file), GivenTable):
            table = LargeParquet(given)
        elif self.is_parquet:
            table = LargeParquet(ParquetReader(self.file, self.wanted.all, access))
        else:
            table = LargeCsv(self.file, access.read(self.file), self.wanted)
            require_text(table)
        require_few_rows(self.file, table.most_rows(), self.layout)
        return table

    def rows(self, table: LargeTable, names: dict[str, int]) -> TableRows | None:
        """Read all rows. Return None if a row is malformed or a column is missing, as `opening_of` then shows."""
        try:
            rows = TableRows(table, self.layout, self.marker, names)
        except MissingColumn:
            return None
        return None if isinstance(table, LargeCsv) and table.malformed else rows


class TableRows:
    """The rows of a table. `names` numbers the names of all tables, and gets those of this one.

    Row `n` is at `positions[n]`. It has the name with the number `name_numbers[n]`, and `shapes[shape_numbers[n]]`.
    A shape has the cell of each variable, and its `MARKS`.
    """

    def __init__(self, table: LargeTable, layout: Layout, marker: Marker, names: dict[str, int]) -> None:
        self.table = table
        self.layout = layout
        shape_columns = self._columns_of(layout.variables)
        name_columns = self._columns_of(VARIABLE.findall(layout.core))
        marked_columns = dict(zip(marker.variables, self._columns_of(marker.variables), strict=True))
        positions, name_numbers, shape_numbers = (
            [np.zeros(0, np.int64)],
            [np.zeros(0, np.int32)],
            [np.zeros(0, np.int32)],
        )
        shapes: dict[tuple[Any, ...], int] = {}
        for batch in table.batches():
            size = len(batch.positions)
            positions.append(np.fromiter(batch.positions, np.int64, size))
            marks = marker.marks({name: batch.columns[column] for name, column in marked_columns.items()})
            shape_numbers.append(np.fromiter(numbered(_cells(batch, shape_columns, marks), shapes), np.int32, size))
            name_numbers.append(np.fromiter(numbered(self._names(batch, name_columns), names), np.int32, size))
        self.shapes: list[Bindings] = []
        for shape in shapes:
            cells, own_marks = shape[: len(shape_columns)], shape[len(shape_columns) :]
            values = dict(zip(layout.variables, map(str.strip, cells), strict=True))
            self.shapes.append(values | {MARKS: " ".join(map(str, own_marks))})
        self.positions = np.concatenate(positions)
        self.name_numbers = np.concatenate(name_numbers)
        self.shape_numbers = np.concatenate(shape_numbers)
        #: Whether each row is certainly data.
        self.is_plain = ~np.isin(self.positions, [*table.doubtful, *table.skipped])
        for variable in layout.numbers:
            if layout.core and any(MAYBE_THOUSANDS.fullmatch(values[variable]) for values in self.shapes):
                raise Dependent(f"a mark in the column `{variable}` may separate decimals or thousands")

    def _columns_of(self, variables: Sequence[str]) -> list[int]:
        columns = []
        for variable in variables:
            column = self.table.column_named(variable)
            if column is None:
                raise MissingColumn(variable)
            columns.append(column)
        return columns

    def _names(self, batch: RowBatch, columns: Sequence[int]) -> Iterable[str]:
        """Return the name of each row. `columns` are those of the variables in the core."""
        core = self.layout.core
        if VARIABLE.fullmatch(core):
            return map(str.strip, batch.columns[columns[0]])
        variables = VARIABLE.findall(core)
        names = []
        for cells in _cells(batch, columns):
            values = [cell.strip() for cell in cells]
            # An empty cell is an error, so its row must not pass for one of a class.
            names.append(substitute(core, dict(zip(variables, values, strict=True))) if all(values) else "")
        return names

    def rows_at(self, locations: Collection[tuple[str, int]]) -> NDArray[np.intp]:
        """Return the numbers of the rows at some files and lines. Those of other files or of the header have none."""
        numbers = self.positions.searchsorted(self.table.positions_at(locations), side="right") - 1
        return np.sort(numbers[numbers >= 0])

    def network_cells(self) -> set[tuple[int | str, ...]]:
        """Return each set of cells that makes a link or a service level, after the number of its entry."""
        cells: set[tuple[int | str, ...]] = set()
        for shape in np.unique(self.shape_numbers[self.is_plain]).tolist():
            values = self.shapes[shape]
            for number, user in enumerate(self.layout.users):
                if user.selects(values):
                    cells.add((number, *(values[name] for name in user.network)))
        return cells

    def network_rows(self) -> list[int]:
        """Return the numbers of the rows that give each entry all its brokers, links and service levels.

        An entry of ``topics`` gets two rows for each, because some rules treat a single match differently.
        """
        if not self.layout.core:
            return list(range(len(self.positions)))
        is_skipped = np.isin(self.positions, [*self.table.skipped])
        # The reader takes only the last row for a row of totals.
        chosen = {len(self.positions) - 1} if len(self.positions) else set()
        # The reader may skip a doubtful row, so it is only the second choice.
        doubtful = self._leading_rows(np.flatnonzero(~self.is_plain & ~is_skipped))
        plain = self._leading_rows(np.flatnonzero(self.is_plain))
        for key in plain.keys() | doubtful.keys():
            count = 2 if self.layout.users[key[0]].section == "topics" else 1
            chosen.update([*sorted(plain.get(key, ())), *sorted(doubtful.get(key, ()))][:count])
        return sorted(chosen)

    def _leading_rows(self, rows: NDArray[np.intp]) -> dict[tuple[int, tuple[str, ...]], list[int]]:
        """Return the first two of some `rows` with each shape, by the number of an entry and its network's cells."""
        absent = len(self.positions)
        # The first and the second row of each shape. `absent` is above every row, so any row wins the minimum.
        first, second = np.full((2, len(self.shapes)), absent)
        np.minimum.at(first, self.shape_numbers[rows], rows)
        later = rows[first[self.shape_numbers[rows]] != rows]
        np.minimum.at(second, self.shape_numbers[later], later)
        leading: dict[tuple[int, tuple[str, ...]], list[int]] = {}
        for shape in np.flatnonzero(first != absent).tolist():
            values, own = self.shapes[shape], [int(row) for row in (first[shape], second[shape]) if row != absent]
            for number, user in enumerate(self.layout.users):
                if user.selects(values):
                    leading.setdefault((number, tuple(values[name] for name in user.network)), []).extend(own)
        return leading


class Stems:
    """Splits names. `levels` are those that a link of the network adds or strips, each with its separator."""

    def __init__(self, network: Topology) -> None:
        self.separator = separator = SYNTAXES[network.syntax].separator
        prefixes = {text for link in network.links for entry in link.filters or () for text in (entry.add, entry.strip)}
        self.levels = sorted({word + separator for text in prefixes for word in text.split(separator)[:-1]})
        self._prefix = re.compile(f"(?:{'|'.join(map(re.escape, self.levels))})*")

    def split(self, name: str) -> tuple[str, str]:
        """Return the prefix and the stem of a name."""
        if not self.levels:
            return "", name
        match = self._prefix.match(name)
        assert match is not None
        return match[0], name[match.end() :]

    def prefixes_of(self, names: Iterable[str]) -> Iterator[str]:
        """Yield the prefix of each name."""
        for match in map(self._prefix.match, names):
            assert match is not None
            yield match[0]

    def is_prefix(self, text: str) -> bool:
        """Return whether a text has only `levels`."""
        return self._prefix.fullmatch(text) is not None


class UnitRow(NamedTuple):
    """A row of a unit without its stem: its table, the `values` of its shape, and the `prefix` of its name."""

    rows: TableRows
    values: Bindings
    prefix: str


class Units:
    """The units of some tables, numbered in the order of their first rows.

    A row that is certainly not data is a unit of its own, without a stem. Such units come last, and `numbers`, which
    maps each stem to its unit, lacks them.

    The code of a row is ``shape * len(prefixes) + prefix``. The shapes of all tables are numbered in one series.
    """

    def __init__(self, tables: Sequence[TableRows], names: Sequence[str], stems: Stems) -> None:
        self.tables = [rows for rows in tables if rows.layout.core]
        self.numbers: dict[str, int] = {}
        self.prefix_numbers: dict[str, int] = {}
        unit_of_name, self._prefix_of_name = self._split(names, stems)
        #: The stem of each unit.
        self.stems: list[str | None] = list(self.numbers)
        #: The unit of each row of each table.
        self.of_rows: list[NDArray[np.int64]] = []
        codes, first_shape = [], 0
        for rows in self.tables:
            units = unit_of_name[rows.name_numbers]
            skipped = np.flatnonzero(np.isin(rows.positions, [*rows.table.skipped]))
            units[skipped] = range(len(self.stems), len(self.stems) + len(skipped))
            self.stems += [None] * len(skipped)
            self.of_rows.append(units)
            shapes = rows.shape_numbers.astype(np.int64) + first_shape
            codes.append(shapes * len(self.prefix_numbers) + self.prefixes_of(rows))
            first_shape += len(rows.shapes)
        self._shapes = [(rows, values) for rows in self.tables for values in rows.shapes]
        self._prefix_texts = list(self.prefix_numbers)
        all_units, all_codes = np.concatenate(self.of_rows), np.concatenate(codes)
        # Sort the rows by unit. Unless their order matters, also sort by code, so that it does not change a pattern.
        keys = all_units
        if not any(rows.layout.is_ordered for rows in self.tables):
            # One key sorts several times faster than two.
            ranks = (
                all_codes if len(self.prefix_numbers) <= _MAX_UNRANKED else np.unique(all_codes, return_inverse=True)[1]
            )
            keys = all_units * (int(ranks.max(initial=0)) + 1) + ranks
        order = np.argsort(keys, kind="stable")
        # The codes of unit `n` lie between `_bounds[n]` and `_bounds[n + 1]`.
        self._codes = all_codes[order]
        self._bounds = np.concatenate(([0], np.bincount(all_units, minlength=len(self.stems)).cumsum()))

    def _split(self, names: Sequence[str], stems: Stems) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the unit and the number of the prefix for each name."""
        if not stems.levels:
            self.numbers = dict(zip(names, range(len(names)), strict=True))
            self.prefix_numbers[""] = 0
            return np.arange(len(names)), np.zeros(len(names), np.int64)
        prefixes = np.fromiter(numbered(stems.prefixes_of(names), self.prefix_numbers), np.int64)
        prefix_texts = map(list(self.prefix_numbers).__getitem__, prefixes.tolist())
        units = np.fromiter(numbered(map(str.removeprefix, names, prefix_texts), self.numbers), np.int64)
        return units, prefixes

    def prefixes_of(self, rows: TableRows) -> NDArray[np.int64]:
        """Return a number for the prefix of each row's name."""
        return self._prefix_of_name[rows.name_numbers]

    def patterns(self) -> list[bytes]:
        """Return a value for each unit. Two units get the same one if their rows differ only in the stem.

        The value is empty if a stem has no row that is data.
        """
        data, bounds = self._codes.tobytes(), (self._bounds * self._codes.itemsize).tolist()
        distinct: dict[bytes, bytes] = {}
        patterns = []
        for start, end in pairwise(bounds):
            pattern = data[start:end]
            patterns.append(distinct.setdefault(pattern, pattern))
        return patterns

    def rows_of(self, pattern: bytes) -> Iterator[UnitRow]:
        """Yield the rows of the units with one of the `patterns`."""
        for code in np.frombuffer(pattern, np.int64).tolist():
            shape, prefix = divmod(code, len(self._prefix_texts))
            rows, values = self._shapes[shape]
            yield UnitRow(rows, values, self._prefix_texts[prefix])

    def positions_of(self, groups: Sequence[Collection[int]]) -> list[list[dict[int, int]]]:
        """Return the unit at each position of the rows of some groups of units, for each table and each group."""
        by_table = []
        for rows, units in zip(self.tables, self.of_rows, strict=True):
            wanted = np.flatnonzero(np.isin(units, [unit for group in groups for unit in group]))
            positions: dict[int, list[int]] = {}
            for unit, position in zip(units[wanted].tolist(), rows.positions[wanted].tolist(), strict=True):
                positions.setdefault(unit, []).append(position)
            by_table.append([{at: unit for unit in group for at in positions.get(unit, ())} for group in groups])
        return by_table


class RowBlock(NamedTuple):
    """Some rows of one table. Row `n` has `names[name_numbers[n]]` and `shapes[shape_numbers[n]]`."""

    positions: NDArray[np.int64]
    names: NDArray[np.object_]
    name_numbers: NDArray[np.int32]
    shapes: NDArray[np.object_]
    shape_numbers: NDArray[np.int32]
    is_plain: NDArray[np.bool_]
    is_skipped: NDArray[np.bool_]
    records: NDArray[np.object_]

    def select(self, rows: NDArray[np.intp]) -> RowBlock:
        """Return the block of the rows with some numbers."""
        names, name_numbers = _renumbered(self.names, self.name_numbers[rows])
        shapes, shape_numbers = _renumbered(self.shapes, self.shape_numbers[rows])
        return RowBlock(
            positions=self.positions[rows],
            names=names,
            name_numbers=name_numbers,
            shapes=shapes,
            shape_numbers=shape_numbers,
            is_plain=self.is_plain[rows],
            is_skipped=self.is_skipped[rows],
            records=self.records[rows],
        )

    def at(self, positions: Iterable[int]) -> RowBlock:
        """Return the block of the rows at some positions. This block must be `merged`."""
        return self.select(self.positions.searchsorted(np.fromiter(positions, np.int64)))

    def by_stem(self, stems: Stems, count: int, *, by_last_level: bool) -> Iterator[tuple[int, RowBlock]]:
        """Divide the rows among `count` partitions, so that all rows of a stem meet in one.

        With `by_last_level`, so do all stems that end alike, such as ``orders`` and ``eu.orders``.
        """
        keys = self.names.tolist()
        if by_last_level:
            keys = [name.rpartition(stems.separator)[2] for name in keys]
        elif stems.levels:
            keys = map(str.removeprefix, keys, stems.prefixes_of(keys))
        # `hash` differs between processes.
        partitions = (np.fromiter(map(crc32, map(str.encode, keys)), np.int64) % count)[self.name_numbers]
        for partition in np.flatnonzero(np.bincount(partitions)).tolist():
            yield partition, self.select(np.flatnonzero(partitions == partition))


def _objects(values: Iterable[Any]) -> NDArray[np.object_]:
    return np.fromiter(values, object)


def _renumbered(
    values: NDArray[np.object_], numbers: NDArray[np.int32]
) -> tuple[NDArray[np.object_], NDArray[np.int32]]:
    """Return only the values that some numbers refer to, in the order of their first use, and the new numbers."""
    used, first_uses, inverse = np.unique(numbers, return_index=True, return_inverse=True)
    order = np.argsort(first_uses)
    return values[used[order]], np.argsort(order).astype(np.int32)[inverse]


def _joined(
    values: Sequence[NDArray[np.object_]], numbers: Sequence[NDArray[np.int32]]
) -> tuple[NDArray[np.object_], NDArray[np.int32]]:
    """Return the distinct values of several blocks, and the number of each row's value among them."""
    distinct: dict[Any, int] = {}
    joined = []
    for own_values, own_numbers in zip(values, numbers, strict=True):
        joined.append(np.fromiter(numbered(own_values.tolist(), distinct), np.int32)[own_numbers])
    return _objects(distinct), np.concatenate(joined)


def merged(blocks: Sequence[RowBlock]) -> RowBlock:
    """Return the rows of some blocks in the order of their positions."""
    nothing, no_numbers, no_flags = _objects(()), np.zeros(0, np.int32), np.zeros(0, np.bool_)
    empty = RowBlock(np.zeros(0, np.int64), nothing, no_numbers, nothing, no_numbers, no_flags, no_flags, nothing)
    positions, names, name_numbers, shapes, shape_numbers, *others = zip(empty, *blocks, strict=True)
    whole = RowBlock(
        np.concatenate(positions),
        *_joined(names, name_numbers),
        *_joined(shapes, shape_numbers),
        *map(np.concatenate, others),
    )
    return whole.select(np.argsort(whole.positions, kind="stable"))


class TableOutline(NamedTuple):
    """A table without its rows: its `source`, its `headings`, the `files` that it depends on, and an `empty` part."""

    source: TableFile
    headings: Sequence[str]
    files: Sequence[str]
    empty: TablePart

    def column_of(self, variable: str) -> int:
        """Return the column of a variable."""
        return columns_named(self.headings, variable)[0]

    def name_column(self) -> int | None:
        """Return the column whose cell is the name of a row, if there is one."""
        variable = VARIABLE.fullmatch(self.source.layout.core)
        return None if variable is None else self.column_of(variable[1])

    def record_columns(self) -> list[int]:
        """Return the columns in the record of a Parquet row."""
        known = {self.name_column(), *map(self.column_of, self.source.layout.variables)}
        return [column for column in range(len(self.headings)) if column not in known]


def outline_of(source: TableFile, table: LargeTable) -> TableOutline:
    """Return the outline of an open table."""
    return TableOutline(source, table.headings, table.files(), table.parts([()])[0])


def block_of(outline: TableOutline, rows: TableRows, names: Iterable[str]) -> RowBlock:
    """Return all rows of a table. `names` has the name with each number."""
    records = np.full(len(rows.positions), None)
    if isinstance(rows.table, LargeCsv):
        records = _objects(rows.table.records_at(rows.positions.tolist()))
    elif columns := outline.record_columns():
        batches = ([batch.columns[column] for column in columns] for batch in rows.table.batches())
        records = _objects(cells for batch in batches for cells in zip(*batch, strict=True))
    return RowBlock(
        positions=rows.positions,
        names=_objects(names),
        name_numbers=rows.name_numbers,
        shapes=_objects(tuple(values.values()) for values in rows.shapes),
        shape_numbers=rows.shape_numbers,
        is_plain=rows.is_plain,
        is_skipped=np.isin(rows.positions, [*rows.table.skipped]),
        records=records,
    )


class ReceivedTable(LargeTable):
    """A table of which this process has only the rows of some blocks."""

    def __init__(self, outline: TableOutline, blocks: Sequence[RowBlock]) -> None:
        self.file = outline.source.file
        self.headings = outline.headings
        self.block = merged(blocks)
        self.doubtful, self.skipped = set(), set(self.block.positions[self.block.is_skipped].tolist())
        self._outline = outline

    def files(self) -> list[str]:
        """Return the files and folders that the whole table depends on."""
        return [*self._outline.files]

    def most_rows(self) -> int:
        """Count the rows."""
        return len(self.block.positions)

    def batches(self) -> Iterator[RowBatch]:
        """Raise `TypeError`, because a block has its names and shapes already."""
        raise TypeError("a received table is not read again")

    def parts(self, positions: Sequence[Collection[int]]) -> list[TablePart]:
        """Return the parts that the whole table would give."""
        empty = self._outline.empty
        parts: list[TablePart] = []
        for own in map(sorted, positions):
            block = self.block.at(own)
            if isinstance(empty, CsvPart):
                parts.append(empty._replace(records={**empty.records, **dict(zip(own, block.records, strict=True))}))
            else:
                parts.append(ParquetTable(empty.columns, own, self._cells(block) if own else []))
        return parts

    def _cells(self, block: RowBlock) -> list[Sequence[str]]:
        """Put the cells of each Parquet row together from its name, its shape and its record."""
        outline = self._outline
        by_column: dict[int | None, Sequence[str]] = {outline.name_column(): block.names[block.name_numbers].tolist()}
        shape_columns = map(outline.column_of, outline.source.layout.variables)
        *cells, _ = zip(*block.shapes[block.shape_numbers], strict=True)  # The marks are in no column.
        by_column.update(zip(shape_columns, cells, strict=True))
        if columns := outline.record_columns():
            by_column.update(zip(columns, zip(*block.records, strict=True), strict=True))
        return [*zip(*(by_column[column] for column in range(len(self.headings))), strict=True)]

    def sources(self, part: TablePart) -> dict[str, Sequence[str]]:
        """Return the lines that excerpts show for a part, by file."""
        if isinstance(part, CsvPart):
            return {self.file: masked_lines(self.file, part, self._outline.source.wanted)}
        return part.lines()


class ReceivedRows(TableRows):
    """The rows of a table that some `blocks` have. `names` numbers the names of all tables, and gets theirs."""

    table: ReceivedTable

    def __init__(self, outline: TableOutline, blocks: Sequence[RowBlock], names: dict[str, int]) -> None:
        self.layout = outline.source.layout
        self.table = ReceivedTable(outline, blocks)
        block = self.table.block
        self.positions, self.shape_numbers, self.is_plain = block.positions, block.shape_numbers, block.is_plain
        self.name_numbers = np.fromiter(numbered(block.names.tolist(), names), np.int32)[block.name_numbers]
        self.shapes = [dict(zip((*self.layout.variables, MARKS), shape, strict=True)) for shape in block.shapes]


def _most_table_bytes(options: Options) -> int:
    """Return the size limit of a table that is checked by class."""
    return MAX_TABLE_BYTES if options.max_bytes == MAX_MEGABYTES * MEGABYTE else options.max_bytes


def opening_of(table: LargeTable) -> TablePart:
    """Return the header and the first row of a table, with any malformed row that its reader has met."""
    first = next(table.batches(), None)
    return table.parts([first.positions[:1] if first else ()])[0]


def with_reason(result: FileResult, reason: str, *, is_on_spark: bool) -> FileResult:
    """Record why a file was checked as a whole. Add that to the refusal of a table that is too large, or at a URL."""
    result.proof.without_classes = (f"`{result.file}` was not checked by class, because {reason}",)
    help_ = (
        f"a table may have {MAX_TABLE_ROWS:,} rows if the file is checked by class; this one is not, because {reason}"
    )
    for position, finding in enumerate(result.findings):
        is_too_long = reason_of(fields_of(finding.phrase).get("why", "")) == "file-too-large"
        if finding.reason == "too-many-table-rows" or is_too_long:
            result.findings[position] = replace(finding, help=help_)
        elif finding.reason == "remote-table" and is_on_spark:
            remote_help = f"Spark reads a table only if the file is checked by class; this one is not, because {reason}"
            result.findings[position] = replace(finding, help=remote_help)
    return result


def require_plain_run(options: Options) -> None:
    """Raise `Dependent` if a run needs something about the whole topology."""
    if options.route_policies:
        raise Dependent("the run has custom rules about routes")
    if options.certificate_folder is not None:
        raise Dependent("the run writes a certificate")
    if options.sections or options.protocol:
        raise Dependent("the run asks for a further section of the report")


def require_text(table: LargeCsv) -> None:
    """Raise `Dependent` if a file has no rows to read."""
    if not table.is_text or table.has_conflict_marker():
        raise Dependent(f"`{table.file}` is not text, or has conflict markers")


def require_few_rows(file: str, lines: int, layout: Layout) -> None:
    """Raise `Dependent` if a table has too many `lines`, which include its header."""
    if lines > MAX_TABLE_ROWS + 1:
        raise Dependent(f"`{file}` has more than {MAX_TABLE_ROWS:,} rows")
    if not layout.core and lines > MAX_ROWS + 1:
        raise Dependent(f"each row of `{file}` is a broker or a link")


def require_known_keys(documents: Sequence[ValidatedDocument]) -> None:
    """Raise `Dependent` if a document has a key that may relate its topics to each other."""
    for checked in documents:
        for key in _unknown_keys(checked.model):
            raise Dependent(f"it has the key `{key}`")
        # The model lacks the keys whose values come from a column.
        for variables in checked.typed_variables.values():
            for variable in variables:
                section, _, field, *inner = variable.path
                model = {"brokers": "BrokerEntry", "links": "LinkEntry", "topics": "TopicEntry"}[str(section)]
                if field not in _KNOWN_FIELDS[model].split() or (inner and field != "max_latency_ms"):
                    raise Dependent(f"a column fills the key `{variable.path[-1]}`")


def _unknown_keys(value: object) -> Iterator[str]:
    if isinstance(value, BaseModel):
        known = _KNOWN_FIELDS.get(type(value).__name__, "").split()
        for name in sorted(value.model_fields_set):
            if name not in known:
                yield type(value).model_fields[name].alias or name
            elif name != "for_each":
                yield from _unknown_keys(getattr(value, name))
    elif isinstance(value, dict):
        yield from _unknown_keys(list(value.values()))
    elif isinstance(value, list):
        for item in value:
            yield from _unknown_keys(item)


def require_whole_levels(topology: Topology) -> None:
    """Raise `Dependent` unless the links of a network change a name only by whole leading levels."""
    # A product may add what the keys of the file do not show.
    if reason := why_topics_mix(topology):
        raise Dependent(reason)
    if has_dollar_topics(topology):
        raise Dependent("a topic starts with `$`")
    # One stream may hold several subjects.
    if topology.clustering.has_origins and any(topic.durable or topic.replicas for topic in topology.topics):
        raise Dependent("it has JetStream streams")


class MissingColumn(Exception):
    """A table has no column for a variable, or several."""


def numbered(values: Iterable[Value], numbers: dict[Value, int]) -> Iterator[int]:
    """Yield the number of each value. A value that `numbers` lacks gets the next one."""
    # `map` asks for the size anew before each value, so no Python code runs for a row.
    return map(numbers.setdefault, values, map(len, repeat(numbers)))


def _cells(
    batch: RowBatch, columns: Sequence[int], marks: Iterable[Iterable[object]] = ()
) -> Iterable[tuple[Any, ...]]:
    """Return the cells of each row in some columns, followed by its item of each column of `marks`."""
    all_columns = [*(batch.columns[column] for column in columns), *marks]
    return zip(*all_columns, strict=True) if all_columns else repeat((), len(batch.positions))
