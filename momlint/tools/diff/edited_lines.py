"""Choose the source line at which ``momlint diff`` reports a change.

The caller knows which lines a delivery depends on in each version. This module picks the one that was edited. It
prefers a line of the new version, and uses an old line only if that was deleted without a replacement.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cache, cached_property

from momlint.findings import Position, Problem, Span
from momlint.findings.change_records import ChangedLine
from momlint.model.facts.stores import Location
from momlint.model.opened import located_gaps, real_location
from momlint.tools.flow.topology import OpenedTopology


def line_of(topology: OpenedTopology, location: Location) -> ChangedLine:
    """Return the line of a location in the user's files."""
    file, span = real_location(topology.opened, *location)
    return ChangedLine(file, span.start.line)


class EditedLines:
    """Compares lines by their text. A line counts as edited if the other version has it nowhere."""

    def __init__(self, old: OpenedTopology, new: OpenedTopology) -> None:
        self._old, self._new = old, new
        self.of_broker = cache(self._of_broker)

    def current(self, location: Location) -> ChangedLine:
        """Return a line of the new version."""
        return line_of(self._new, location)

    def former(self, location: Location, successors: Iterable[Location] = ()) -> ChangedLine:
        """Return a line of the old version. If one of the `successors` has the same position, return that instead."""
        old = line_of(self._old, location)._replace(is_old=True)
        return next((line for line in map(self.current, successors) if _is_same_place(line, old)), old)

    def edited(self, before: Sequence[Location], after: Sequence[Location]) -> ChangedLine | None:
        """Return a line of `before` or `after` that only one version has. A replaced line comes first."""
        added = [location for location in after if not self._old.has_line_of(self._new, *location)]
        removed = [location for location in before if not self._new.has_line_of(self._old, *location)]
        # A new line at the position of a removed line replaces it, even if it is not among `after`.
        in_place = ((self._counterpart(file), span) for file, span in removed)
        replacing = [*after, *(location for location in in_place if not self._old.has_line_of(self._new, *location))]
        lines = [self.former(location, replacing) for location in removed]
        return min([*lines, *map(self.current, added)], key=lambda line: line not in lines or line.is_old, default=None)

    def new_fault(self, before: Sequence[Location]) -> tuple[str, ChangedLine] | None:
        """Return the message and the line of a new problem that is reported at an unchanged line among `before`."""
        for file, span in before:
            text = self._old.line_at(file, span).text
            for problem in located_gaps(self._new.opened, self._new_problems.get((self._counterpart(file), text), ())):
                return problem.message, ChangedLine(problem.file or "", problem.span.start.line)
        return None

    @cached_property
    def _new_problems(self) -> dict[tuple[str, str], list[Problem]]:
        """Return the problems that only the new version has, by the file and the text of their line."""
        known = {problem.message for problem in self._old.loaded.problems}
        problems = defaultdict(list)
        for problem in self._new.loaded.problems:
            if problem.file is not None and problem.message not in known:
                problems[problem.file, self._new.line_at(problem.file, problem.span).text].append(problem)
        return problems

    @cached_property
    def only_edit(self) -> ChangedLine | None:
        """Return the edited line, if all sources together have only one."""
        return self._only_edit(self._old.files, self._new.files)

    def _of_broker(self, old_name: str, name: str) -> ChangedLine:
        """Return the only edited line in the file that declares a broker, or else the broker's own line."""
        old_file, _ = _declaration(self._old, old_name)
        file, span = _declaration(self._new, name)
        return self._only_edit([old_file], [file]) or self.only_edit or self.current((file, span))

    def _only_edit(self, old_files: Iterable[str], files: Iterable[str]) -> ChangedLine | None:
        before = [(file, _whole(number)) for file in old_files for number in self._new.lacks(self._old, file)]
        after = [(file, _whole(number)) for file in files for number in self._old.lacks(self._new, file)]
        return self.edited(before, after) if max(len(before), len(after)) == 1 else None

    def _counterpart(self, file: str) -> str:
        """Return the name of an old source in the new version, which may be in another folder."""
        alike = self._files_by_name.get(os.path.basename(file), ())
        return alike[0] if len(alike) == 1 else file

    @cached_property
    def _files_by_name(self) -> dict[str, list[str]]:
        files = defaultdict(list)
        for file in self._new.files:
            files[os.path.basename(file)].append(file)
        return files


def _declaration(topology: OpenedTopology, name: str) -> Location:
    broker = topology.topology.brokers[topology.brokers.index(name)]
    return topology.loaded.locate(broker.place)[:2]


def _whole(line: int) -> Span:
    return Span(Position(line, 1), Position(line, 1))


def _is_same_place(first: ChangedLine, second: ChangedLine) -> bool:
    """Compare lines of two versions, which may be in different folders."""
    return first.number == second.number and os.path.basename(first.file) == os.path.basename(second.file)
