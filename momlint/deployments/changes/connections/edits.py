"""Finds the lines that a change adds and removes, so that a finding can point at the edit."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from typing import NamedTuple

from momlint.base.old_files import old_name
from momlint.findings import Position, Span
from momlint.source.revisions.hunks import EditedLines, edited_lines


class EditableSpan(NamedTuple):
    """A location in a file that the user edits."""

    file: str
    span: Span

    @property
    def line(self) -> tuple[str, int]:
        """Return the file and the first line."""
        return self.file, self.span.start.line


class Edits:
    """The edits of some `files`. `lines_of` takes a name or an `old_name`."""

    def __init__(self, files: Collection[str], lines_of: Callable[[str], Sequence[str]]) -> None:
        self.files, self._lines_of = files, lines_of
        self.of = cache(self._compare)

    def touches(self, place: EditableSpan) -> bool:
        """Return whether the first line of a place is new."""
        return place.span.start.line in self.of(place.file).added

    def locate(
        self, places: Sequence[EditableSpan], files: Iterable[str], new_word: str = "", old_word: str = ""
    ) -> EditableSpan:
        """Return the edit behind a value that one of some `places` has, possibly through a variable or a template.

        If none of them is edited, it is the line of `files` that gains `new_word`, or else that loses `old_word`, or
        else the only line that they gain.
        """
        for place in places:
            if self.touches(place):
                return place
        edited = sorted({file for file in files if file in self.files})
        for file in edited:
            for span in _spans_of(new_word, self.of(file).added):
                return EditableSpan(file, span)
        for file in edited:
            for span in _spans_of(old_word, self.of(file).removed):
                return EditableSpan(old_name(file), span)
        if len(edited) == 1 and len(self.of(edited[0]).added) == 1:
            return self.first_in(edited, places[0])
        return places[0]

    def first_in(self, files: Iterable[str], place: EditableSpan) -> EditableSpan:
        """Return a place if it is edited, and else the first line that some files gain or lose."""
        if self.touches(place):
            return place
        for file in (*sorted(files), place.file):
            lines = self.of(file)
            for name, edited in ((file, lines.added), (old_name(file), lines.removed)):
                for number, line in edited.items():
                    start = Position(number, len(line) - len(line.lstrip()) + 1)
                    return EditableSpan(name, Span(start, start))
        return place

    def adds_elsewhere(self, word: str, edit: EditableSpan) -> bool:
        """Return whether the change adds a word on another line than that of an `edit`."""
        lines = self._added_words.get(longest_word(word), ())
        return any(line != edit.line and word.lower() in self.of(line[0]).added[line[1]].lower() for line in lines)

    @cached_property
    def _added_words(self) -> Mapping[str, list[tuple[str, int]]]:
        """Index the added lines by their words. Comments do not count."""
        index: dict[str, list[tuple[str, int]]] = {}
        for file in self.files:
            lines = self.of(file)
            for number, line in lines.added.items():
                if not line.lstrip().startswith(("#", "//")):
                    for word in words_in(line):
                        index.setdefault(word, []).append((file, number))
        return index

    def _compare(self, file: str) -> EditedLines:
        if file not in self.files:
            return EditedLines({}, {})
        return edited_lines(self._lines_of(old_name(file)), self._lines_of(file))


def words_in(text: str) -> set[str]:
    """Return the words of a text in lower case. A host's label is one word."""
    return set(re.findall(r"\w[\w-]*", text.lower()))


def longest_word(text: str) -> str:
    """Return the word by which to search for a text."""
    return max(sorted(words_in(text)), key=len, default="")


def _spans_of(word: str, lines: Mapping[int, str]) -> Iterator[Span]:
    if not word:
        return
    for number, line in lines.items():
        match = word.lower() in line.lower() and re.search(rf"(?i)(?<![\w-]){re.escape(word)}(?![\w-])", line)
        if match:
            yield Span(Position(number, match.start() + 1), Position(number, match.end() + 1))
