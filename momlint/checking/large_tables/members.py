"""Lists the topics of a class with their rows and owners, although a slice has checked only one of them.

    name,source,team
    orders,dc01,payments
    clicks,dc01,web

A slice with the first row has the entry ``orders``. `alike_entry` describes it without that name: it is made by the row
whose ``source`` is ``dc01``, and its owner is the ``team`` of that row. `members_of` then finds the same row of each
other topic in the class, here ``clicks`` of ``web``. It runs where the rows are, which on Spark is an executor.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from momlint.base.name_patterns import VARIABLE, substitute
from momlint.checking.large_tables.marks import filled
from momlint.model.topology.short_forms.cells import unless_blank
from momlint.source.large_tables import cells_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.checking.large_tables.classes import Partition
    from momlint.checking.large_tables.rows import Stems, TableFile
    from momlint.model.topology.loaded import LoadedTopology
    from momlint.model.topology.resolved import Topic
    from momlint.model.topology.rows import Row

#: The most topics in one `Members`, and the most rows that are parsed at once.
MAX_MEMBERS: Final = 50_000


class ClassRow(NamedTuple):
    """A row that each unit of a class has in a `file`: the `prefix` of its name, and the `cells` of its shape."""

    file: str
    prefix: str
    cells: tuple[str, ...]


class AlikeEntry(NamedTuple):
    """An entry of ``topics`` that each unit of a class has. Its topic is the stem after a `prefix`."""

    prefix: str
    #: The row that makes it, or None if it is the overlap of a row with a written entry.
    row: ClassRow | None
    #: Its owner, which may have variables, and the row that fills them.
    owner: str = ""
    owner_row: ClassRow | None = None


class Members(NamedTuple):
    """Some topics of the entry at `position` in a request. Without a row, `locations` and `cells` are empty."""

    position: int
    units: Sequence[int]
    names: Sequence[str]
    #: An empty text stands for no owner.
    owners: Sequence[str]
    locations: Sequence[tuple[str, int]]
    #: The column of each variable in the name.
    cells: Mapping[str, Sequence[str]]


def row_of(loaded: LoadedTopology, entry: Topic) -> Row | None:
    """Return the row of a table that has made an entry."""
    match = loaded.origins.match_of(entry.place)
    return match.row if match and match.row and match.row.entry.has_rows else None


def alike_entry(
    loaded: LoadedTopology, entry: Topic, stating: Topic | None, sources: Mapping[str, TableFile], stems: Stems
) -> AlikeEntry:
    """Describe an entry of a slice for its whole class. `stating` is the entry that states its owner."""

    def class_row(row: Row | None) -> ClassRow | None:
        if row is None or row.entry.table.file not in sources:
            return None
        table, layout = row.entry.table, sources[row.entry.table.file].layout
        variables = (*layout.variables, *VARIABLE.findall(layout.core))
        values = {name: str(table.rows[row.number][table.columns_named(name)[0]]) for name in variables}
        prefix = stems.split(substitute(layout.core, values))[0]
        return ClassRow(table.file, prefix, tuple(values[name] for name in layout.variables)) if layout.core else None

    alike = AlikeEntry(stems.split(entry.filter)[0], class_row(row_of(loaded, entry)))
    if stating is None:
        return alike
    row = row_of(loaded, stating)
    if row is not None and (owner_row := class_row(row)) is not None:
        # A selector may bind further variables, which are the same for the whole class.
        match = loaded.origins.match_of(stating.place)
        bound = {name: value for name, value in ((match and match.values) or {}).items() if name not in row.values}
        return alike._replace(owner=substitute(row.model.owner, bound), owner_row=owner_row)
    return alike._replace(owner=stating.owner or "")


def members_of(
    partition: Partition,
    request: Sequence[tuple[bytes, AlikeEntry]],
    anchors: Collection[int],
    sources: Mapping[str, TableFile],
) -> Iterator[Members]:
    """Yield the topics that a partition has of some entries, each after the key of its class."""
    owning = {name for _, entry in request if entry.owner_row for name in VARIABLE.findall(entry.owner)}
    files = {row.file for _, entry in request for row in (entry.row, entry.owner_row) if row is not None}
    tables = {file: _TableOfPartition(partition, sources[file], owning) for file in files}
    classes = partition.numbers_in({key for key, _ in request}, anchors)
    for position, (key, entry) in enumerate(request):
        all_numbers = classes.get(key, [])
        for start in range(0, len(all_numbers), MAX_MEMBERS):
            numbers = all_numbers[start : start + MAX_MEMBERS]
            stems = partition.stems_of(numbers)
            members = Members(
                position=position,
                units=[*stems],
                names=[f"{entry.prefix}{stem}" for stem in stems.values()],
                owners=[entry.owner] * len(numbers),
                locations=(),
                cells={},
            )
            if entry.owner_row is not None and (variables := VARIABLE.findall(entry.owner)):
                table = tables[entry.owner_row.file]
                owners = filled(entry.owner, table.cells(table.rows_like(entry.owner_row, numbers), variables))
                members = members._replace(owners=[*map(unless_blank, owners)])
            if entry.row is not None:
                table = tables[entry.row.file]
                rows = table.rows_like(entry.row, numbers)
                locations = [table.locations[row] for row in rows]
                members = members._replace(locations=locations, cells=table.cells(rows, table.naming))
            yield members


def listed_members(
    partition: Partition,
    request: Sequence[tuple[bytes, AlikeEntry]],
    anchors: Collection[int],
    sources: Mapping[str, TableFile],
) -> list[Members]:
    """Return the `members_of` some entries as an answer for the driver."""
    return [*members_of(partition, request, anchors, sources)]


class _TableOfPartition:
    """The rows that a partition has of one table, with the cells of their names and of some `further` variables."""

    def __init__(self, partition: Partition, source: TableFile, further: Collection[str]) -> None:
        units = partition.units
        number = [rows.table.file for rows in units.tables].index(source.file)
        rows, layout = units.tables[number], source.layout
        self.naming = VARIABLE.findall(layout.core)
        # Shapes may differ only in their marks, or in the spaces around their cells.
        self._shapes: dict[tuple[str, ...], int] = {}
        cells = (tuple(values[name] for name in layout.variables) for values in rows.shapes)
        shapes = np.array([self._shapes.setdefault(shape, len(self._shapes)) for shape in cells], np.int64)
        self._prefixes, self._unit_count = units.prefix_numbers, len(units.stems)
        codes = shapes[rows.shape_numbers] * len(self._prefixes) + units.prefixes_of(rows)
        keys = codes * self._unit_count + units.of_rows[number]
        # The other rows belong to no class with several units.
        plain = np.flatnonzero(rows.is_plain)
        self._order: NDArray[np.intp] = np.argsort(keys[plain], kind="stable")
        self._keys = keys[plain][self._order]

        self.locations: list[tuple[str, int]] = []
        self._columns: dict[str, list[str]] = {name: [] for name in source.wanted.all & {*self.naming, *further}}
        for start in range(0, len(plain), MAX_MEMBERS):
            (part,) = rows.table.parts([rows.positions[plain[start : start + MAX_MEMBERS]].tolist()])
            locations, columns = cells_of(source.file, part, source.wanted, self._columns)
            self.locations += locations
            for name, column in columns.items():
                self._columns[name] += column

    def rows_like(self, row: ClassRow, units: Sequence[int]) -> list[int]:
        """Return the index of that row of each unit."""
        code = self._shapes[row.cells] * len(self._prefixes) + self._prefixes[row.prefix]
        indices: list[int] = self._order[self._keys.searchsorted(code * self._unit_count + np.array(units))].tolist()
        return indices

    def cells(self, rows: Sequence[int], variables: Sequence[str]) -> dict[str, list[str]]:
        """Return the column of each variable in some rows."""
        return {name: [*map(self._columns[name].__getitem__, rows)] for name in variables}
