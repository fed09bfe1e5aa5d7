"""Accounts for each row of a table: it is checked, it has a finding, or the verdict counts it as unselected.

A row of a table of topics is checked if an entry of ``topics`` selects it. In any other table, each entry counts.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from momlint.base.errors import InternalError
from momlint.model.topology.rows import Row, RowEntry
from momlint.model.topology.short_forms.ranges import values_of
from momlint.source.tables import MappingTable, Table

#: In `EntryRows.firsts`, it marks a row that ``where`` rejects.
REJECTED: Final = -1


class Fate(enum.Enum):
    """What has become of a row."""

    CHECKED = enum.auto()
    REPORTED = enum.auto()
    UNSELECTED = enum.auto()


class EntryRows(NamedTuple):
    """What an `entry` has made of its table. For each row, `firsts` has the first row with the same used cells.

    Each of those first rows has `made` a broker, link or topic, or it is `faulty`, or the entry has `passed` over it.
    """

    entry: RowEntry
    firsts: Sequence[int]
    made: set[int]
    faulty: set[int]
    passed: set[int]

    def rows_like(self, firsts: set[int]) -> set[int]:
        """Return the rows that have the cells of some first rows."""
        return {number for number, first in enumerate(self.firsts) if first in firsts} if firsts else set()


class RowAccount:
    """The rows of one `table`. `users` are all entries that share it."""

    def __init__(self, table: Table, users: Sequence[EntryRows]) -> None:
        self.table = table
        self.users = users
        self.has_topics = any(user.entry.place.section == "topics" for user in users)

    @property
    def topic_entries(self) -> list[RowEntry]:
        """Return the entries of ``topics`` among the `users`."""
        return [user.entry for user in self.users if user.entry.place.section == "topics"]

    def unselected_rows(self) -> list[int]:
        """Return the numbers of the rows that no entry selects."""
        return [number for number, fate in enumerate(self.fates()) if fate is Fate.UNSELECTED]

    def unselected_values(self) -> set[str]:
        """Return each value of those rows that no ``where`` of ``topics`` names, such as "`level: scratch`"."""
        conditions = [condition for entry in self.topic_entries for condition in entry.where]
        rows = [self.table.rows[number] for number in self.unselected_rows()] if conditions else []
        values = set()
        for name, column in {(condition.name, condition.column) for condition in conditions}:
            column_values = {value for row in rows for value in values_of(row[column])}
            for value in filter(None, column_values):
                if not any(condition.column == column and condition.accepts(value) for condition in conditions):
                    values.add(f"`{name}: {value}`")
        return values

    def fates(self) -> list[Fate]:
        """Return the fate of each row. Raise `InternalError` if a row has none, because no proof may omit it."""
        checked: set[int] = set()
        reported: set[int] = set()
        unselected = set(range(len(self.table.rows)))
        for user in self.users:
            reported |= user.rows_like(user.faulty)
            if not self.has_topics or user.entry.place.section == "topics":
                checked |= user.rows_like(user.made)
                unselected &= user.rows_like({REJECTED, *user.passed})
        fates = dict.fromkeys(unselected, Fate.UNSELECTED) | dict.fromkeys(checked, Fate.CHECKED)
        fates |= dict.fromkeys(reported, Fate.REPORTED)
        if len(fates) != len(self.table.rows):
            raise InternalError(f"only {len(fates)} of the {len(self.table.rows)} rows of {self.table.name} were used")
        return [fates[number] for number in range(len(fates))]


def pass_over(accounts: Sequence[RowAccount], rows: Iterable[Row]) -> None:
    """Record that ``except`` has removed some rows from their entry."""
    users = {user.entry.place: user for account in accounts for user in account.users}
    for row in rows:
        # A mapping with a range may keep its other values.
        if row.entry.place in users and not isinstance(row.entry.table, MappingTable):
            for member in row.members or (row,):
                users[row.entry.place].made.discard(member.number)
                users[row.entry.place].passed.add(member.number)


def count_unselected(accounts: Iterable[RowAccount]) -> dict[str, int]:
    """Return the number of rows that no entry selects, by the name of each table."""
    counts: dict[str, int] = {}
    for account in accounts:
        counts[account.table.name] = counts.get(account.table.name, 0) + account.fates().count(Fate.UNSELECTED)
    return counts
