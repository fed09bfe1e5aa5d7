"""Finds the entries with ``for_each`` whose suppression comments cover a finding.

    "{host}":  # momlint: ignore[MOM504]
      for_each: nodes.csv

The comment may stand at the entry's first line or at its ``for_each``. It covers each row, and each key of the entry.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.findings import Place, Span
    from momlint.lint.results import Suppressions
    from momlint.model.topology.load import LoadedTopology


class RowEntries:
    """The entries of one topology that have both rows and a comment."""

    def __init__(self, loaded: LoadedTopology, suppressions: Suppressions) -> None:
        self._loaded = loaded
        self._suppressions = suppressions

    def covering(self, place: Place) -> tuple[tuple[str, Span], ...]:
        """Return the commented lines of the entry that has made a place."""
        if not self._commented:
            return ()
        if place.setting is not None:
            return self.covering_row(*place.setting)
        written = self._loaded.origins.written(place)
        return self._commented.get((written.document, written.path[:2]), ())

    def covering_row(self, file: str, span: Span) -> tuple[tuple[str, Span], ...]:
        """Return the commented lines of all entries that use a row, or that are written around a location."""
        return tuple(self._by_line.get((file, span.start.line), ())) if self._commented else ()

    @cached_property
    def _commented(self) -> dict[tuple[int, tuple[str | int, ...]], tuple[tuple[str, Span], ...]]:
        """Map the document and path of each entry to those of its two lines that have a comment."""
        targets = {(file, comment[0]) for file, comments in self._suppressions.items() for comment in comments}
        commented = {}
        for number, checked in enumerate(self._loaded.checked if targets else ()):
            for path, rows in checked.rows.items():
                if not rows:
                    continue
                entry = rows[0].entry.place
                lines = [self._loaded.locate_entry(place.key)[:2] for place in (entry, entry.below("for_each"))]
                if own := tuple((file, span) for file, span in lines if (file, span.start.line) in targets):
                    commented[number, path] = own
        return commented

    @cached_property
    def _by_line(self) -> dict[tuple[str, int], list[tuple[str, Span]]]:
        by_line: dict[tuple[str, int], list[tuple[str, Span]]] = defaultdict(list)
        for (number, path), comments in self._commented.items():
            rows = self._loaded.checked[number].rows[path]
            table = rows[0].entry.table
            locations = {self._loaded.locate_entry(rows[0].entry.place.entry)[:2]}
            for row in rows:
                locations.update(table.locate(member.number) for member in row.members or (row,))
            for file, span in locations:
                for line in range(span.start.line, span.end.line + 1):
                    by_line[file, line] += comments
        return by_line
