"""Reads a large table into three numbers for each row: its position, its name and its shape (see `Layout`)."""

from __future__ import annotations

import re
from array import array
from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Final

import numpy as np

from momlint.base.name_patterns import VARIABLE, Bindings, substitute
from momlint.base.table_limit import Dependent
from momlint.model.topology.table_layout import Layout
from momlint.source.large_tables import LargeTable

#: The other rows of its table decide whether such a cell is a thousand or a little over one.
_MAYBE_THOUSANDS: Final = re.compile(r"[+-]?[1-9][0-9]{0,2}[.,][0-9]{3}")


class MissingColumn(Exception):
    """A table has no column for a variable, or several."""


class TableRows:
    """The rows of a table. `names` numbers the names of all tables, and gets those of this one.

    Row `n` is at `positions[n]`. It has the name with the number `name_numbers[n]`, and `shapes[shape_numbers[n]]`.
    """

    def __init__(self, table: LargeTable, layout: Layout, names: dict[str, int]) -> None:
        self.table = table
        self.layout = layout
        self.shapes: list[Bindings] = []
        positions, name_numbers, shape_numbers = array("i"), array("i"), array("i")
        shape_of, name_of = self._cells_reader(layout.variables), self._name_reader()
        numbers: dict[tuple[str, ...], int] = {}
        for position, cells in table.rows():
            shape = shape_of(cells)
            number = numbers.get(shape)
            if number is None:
                number = numbers[shape] = len(self.shapes)
                self.shapes.append(dict(zip(layout.variables, map(str.strip, shape), strict=True)))
            positions.append(position)
            shape_numbers.append(number)
            name_numbers.append(names.setdefault(name_of(cells), len(names)))
        self.positions = np.asarray(positions)
        self.name_numbers = np.asarray(name_numbers)
        self.shape_numbers = np.asarray(shape_numbers)
        #: Whether each row is certainly data.
        self.is_plain = ~np.isin(self.positions, [*table.doubtful, *table.skipped])
        for variable in layout.numbers:
            if layout.core and any(_MAYBE_THOUSANDS.fullmatch(values[variable]) for values in self.shapes):
                raise Dependent(f"a mark in the column `{variable}` may separate decimals or thousands")

    def _cells_reader(self, variables: Sequence[str]) -> Callable[[Sequence[str]], tuple[str, ...]]:
        columns = []
        for variable in variables:
            column = self.table.column_named(variable)
            if column is None:
                raise MissingColumn(variable)
            columns.append(column)
        if len(columns) > 1:
            return itemgetter(*columns)
        return lambda cells: tuple(cells[column] for column in columns)

    def _name_reader(self) -> Callable[[Sequence[str]], str]:
        core = self.layout.core
        variables = VARIABLE.findall(core)
        cells_of = self._cells_reader(variables)
        if VARIABLE.fullmatch(core):
            column = self.table.column_named(variables[0])
            assert column is not None
            return lambda cells: cells[column].strip()

        def name_of(cells: Sequence[str]) -> str:
            values = [cell.strip() for cell in cells_of(cells)]
            # An empty cell is an error, so its row must not pass for one of a class.
            return substitute(core, dict(zip(variables, values, strict=True))) if all(values) else ""

        return name_of

    def network_rows(self) -> list[int]:
        """Return the numbers of the rows that give each entry all its brokers, links and service levels.

        An entry of ``topics`` gets two rows for each, because some rules treat a single match differently.
        """
        if not self.layout.core:
            return list(range(len(self.positions)))
        plain = np.flatnonzero(self.is_plain)
        by_shape = plain[np.argsort(self.shape_numbers[plain], kind="stable")]
        shapes, starts, counts = np.unique(self.shape_numbers[by_shape], return_index=True, return_counts=True)
        candidates: dict[tuple[int, tuple[str, ...]], list[int]] = {}
        for shape, start, count in zip(shapes.tolist(), starts.tolist(), counts.tolist(), strict=True):
            values = self.shapes[shape]
            for number, user in enumerate(self.layout.users):
                if user.selects(values):
                    rows = candidates.setdefault((number, tuple(values[name] for name in user.network)), [])
                    rows += by_shape[start : start + min(count, 2)].tolist()
        # The reader takes only the last row for a row of totals.
        chosen = {len(self.positions) - 1} if len(self.positions) else set()
        for (number, _), rows in candidates.items():
            chosen.update(sorted(rows)[: 2 if self.layout.users[number].section == "topics" else 1])
        return sorted(chosen)

    def count_unselected(self) -> int:
        """Count the rows that no entry of ``topics`` selects, or return 0 if the table has no topics."""
        users = [user for user in self.layout.users if user.section == "topics"]
        if not users:
            return 0
        counts = np.bincount(self.shape_numbers[~np.isin(self.positions, [*self.table.skipped])])
        total = 0
        for values, count in zip(self.shapes, counts.tolist(), strict=False):
            if not any(user.selects(values) for user in users):
                total += count
        return total
