"""Shell strings, which remember where each character was written and which parts are unknown.

A `Str` is a list of pieces, each with its source location. A finding in a config that a script writes can therefore
point at the line of the script. An unknown part is a placeholder in the text, which `MARKER` matches.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from functools import cached_property
from itertools import accumulate
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.source.values import InterpolationEdit, Invalid, PackagingFile, Scalar

#: The longest script, value or written file, in characters.
MAX_CHARACTERS = 2_000_000

#: These characters replace the dollar sign of ``${NAME}``, so that an unknown value differs from that literal text.
#: `UNSET` marks a variable that a container does not define. Conditions treat it as empty.
UNKNOWN, UNSET = "\ue000", "\ue001"
MARKER = re.compile(f"[{UNKNOWN}{UNSET}]" + r"\{(\w*)\}")
_UNSET_MARKER = re.compile(UNSET + r"\{\w*\}")
#: The number of source words that `Str.of` may skip to find the next word of a value.
_LOOKAHEAD = 12


class StringPiece(NamedTuple):
    """Text located between two offsets of a file. It maps character by character if the lengths are equal."""

    text: str
    source: PackagingFile
    start: int
    end: int

    def cut(self, start: int, end: int) -> StringPiece:
        """Return a part of the piece."""
        text = self.text[start:end]
        if len(self.text) != self.end - self.start:
            return StringPiece(text, self.source, self.start, self.end)
        return StringPiece(text, self.source, self.start + start, self.start + start + len(text))


class Str:
    """An immutable string of one or more pieces. `doubt` locates a command that changes it in an unknown way."""

    def __init__(self, pieces: Iterable[StringPiece], doubt: Str | None = None) -> None:
        self.pieces = pieces = tuple(pieces)
        self.value = pieces[0].text if len(pieces) == 1 else "".join([piece.text for piece in pieces])
        self.doubt = doubt

    @classmethod
    def of(cls, scalar: Scalar) -> Str:
        """Convert a string of a packaging file, and find its words in the source despite quotes and indentation."""
        value, source = scalar.value, scalar.source
        start = source.text.text.find(value, scalar.start, scalar.end)
        if start >= 0:
            return cls([StringPiece(value, source, start, start + len(value))])
        return cls(_aligned(scalar))

    @cached_property
    def _offsets(self) -> list[int]:
        return [0, *accumulate(len(piece.text) for piece in self.pieces[:-1])]

    @property
    def known(self) -> bool:
        """Return whether the whole string is known."""
        return self.doubt is None and UNKNOWN not in self.value and UNSET not in self.value

    @property
    def settled(self) -> str | None:
        """Return the text that a condition sees, or None if it is unknown."""
        if self.doubt or UNKNOWN in self.value:
            return None
        return _UNSET_MARKER.sub("", self.value) if UNSET in self.value else self.value

    @property
    def text(self) -> str:
        """Return the text with each unknown part as ``${NAME}``."""
        return visible(self.value)

    def cut(self, start: int, end: int | None = None) -> Str:
        """Return ``value[start:end]``. The offsets must not be negative."""
        end = len(self.value) if end is None else max(start, end)
        if len(self.pieces) == 1:
            return Str((self.pieces[0].cut(start, end),), self.doubt)
        first, last = (bisect_right(self._offsets, offset) - 1 for offset in (start, max(start, end - 1)))
        parts = zip(self.pieces[first : last + 1], self._offsets[first : last + 1], strict=True)
        return Str((piece.cut(max(start - offset, 0), end - offset) for piece, offset in parts), self.doubt)

    def part(self, start: int, end: int) -> Str:
        """Like `cut`, for a script. Loops and functions ask for the same parts many times."""
        part = self._parts.get((start, end))
        if part is None:
            part = self._parts[start, end] = self.cut(start, end)
        return part

    @cached_property
    def _parts(self) -> dict[tuple[int, int], Str]:
        return {}

    def with_value(self, text: str) -> Str:
        """Return other text at the same location."""
        first, last = self.pieces[0], self.pieces[-1]
        end = max(first.end, last.end) if last.source is first.source else first.end
        return Str([StringPiece(text, first.source, first.start, end)])

    def unknown(self, name: str, marker: str = UNKNOWN) -> Str:
        """Return an unknown value at the same location."""
        return self.with_value(f"{marker}{{{name}}}")

    def doubted(self, by: Str) -> Str:
        """Return the string after the command `by` has changed it in an unknown way."""
        return Str(self.pieces, self.doubt or by)

    def plus(self, text: str) -> Str:
        """Append text that has no location of its own."""
        last = self.pieces[-1]
        return Str((*self.pieces, StringPiece(text, last.source, last.end, last.end)), self.doubt)

    def join(self, parts: Iterable[Str], separator: str = "") -> Str:
        """Concatenate `parts`. This string only locates an empty result. Raise `Invalid` if the result is too long."""
        pieces: list[StringPiece] = []
        doubt, length = None, 0
        for index, part in enumerate(parts):
            if index and separator:
                first = part.pieces[0]
                pieces.append(StringPiece(separator, first.source, first.start, first.start))
            pieces += [piece for piece in part.pieces if piece.text]
            doubt, length = doubt or part.doubt, length + len(part.value)
            if length > MAX_CHARACTERS:
                raise Invalid(self.scalar(), phrase("expansion-limit", limit=MAX_CHARACTERS))
        return Str(pieces or self.with_value("").pieces, doubt)

    def sub(self, pattern: str | re.Pattern[str], replace: Callable[[re.Match[str]], str | Str], count: int = 0) -> Str:
        """Replace the first `count` matches, or all of them. Plain replacement text is located at its match."""

        def parts() -> Iterator[Str]:
            done = 0
            for number, match in enumerate(re.finditer(pattern, self.value), 1):
                if number > 1 and match.end() == done:
                    continue  # Unlike Python, sed finds no empty match directly after another match.
                new = replace(match)
                yield self.cut(done, match.start())
                yield self.cut(*match.span()).with_value(new) if isinstance(new, str) else new
                done = match.end()
                if number == count:
                    break
            yield self.cut(done)

        return self.join(parts())

    def find_all(self, pattern: str) -> list[Str]:
        """Return every match of a regular expression."""
        return [self.cut(*match.span()) for match in re.finditer(pattern, self.value)]

    def lines(self) -> list[Str]:
        """Return the lines with their line breaks."""
        return self.find_all(r"[^\n]+\n?|\n")

    def chomp(self) -> Str:
        """Remove the trailing line breaks."""
        return self.cut(0, len(self.value.rstrip("\n")))

    def scalar(self) -> Scalar:
        """Convert the string. It is located around its longest piece, and pieces from elsewhere become edits."""
        chain = self._chain()
        source, start = self.pieces[chain[0]].source, self.pieces[chain[0]].start
        edits, done, position = [], 0, start
        for index in chain:
            piece, offset = self.pieces[index], self._offsets[index]
            if piece.start > position or offset > done:
                edits.append(InterpolationEdit(position - start, piece.start - start, offset - done))
            if len(piece.text) != piece.end - piece.start:
                edits.append(InterpolationEdit(piece.start - start, piece.end - start, len(piece.text)))
            done, position = offset + len(piece.text), piece.end
        if done < len(self.value):
            edits.append(InterpolationEdit(position - start, position - start, len(self.value) - done))
        return Scalar(
            value=self.text,
            source=source,
            start=start,
            end=position,
            raw=source.text.text[start:position],
            edits=tuple(edits),
        )

    def _chain(self) -> list[int]:
        """Return the indices of the longest piece and of the pieces that surround it in its file, in order."""
        pieces = self.pieces
        longest = max(range(len(pieces)), key=lambda index: len(pieces[index].text))
        chain = [longest]
        for indices in (range(longest - 1, -1, -1), range(longest + 1, len(pieces))):
            previous = longest
            for index in indices:
                left, right = pieces[min(index, previous)], pieces[max(index, previous)]
                if left.source is right.source and 0 <= right.start - left.end < 80:
                    chain.append(previous := index)
        return sorted(chain)


def visible(text: str) -> str:
    """Write each unknown part of a text as ``${NAME}``."""
    return text.replace(UNKNOWN, "$").replace(UNSET, "$")


def with_unknowns(scalar: Scalar) -> Str:
    """Convert a string in which ``${NAME}`` is an unknown value."""
    return Str.of(scalar).sub(r"\$(?=\{\w+\})", lambda _: UNKNOWN)


def _aligned(scalar: Scalar) -> Iterator[StringPiece]:
    """Yield a piece for each word of a string and for the white space after it, located at the matching source word."""
    source = scalar.source
    written = list(re.compile(r"(?:(?!\\n)\S)+(?:\\n)*|\\n").finditer(source.text.text, scalar.start, scalar.end))
    letters = [re.sub(r"\\n|\W", "", match[0]) for match in written]
    position = 0
    for word in re.finditer(r"(\S*)(\s*)", scalar.value):
        wanted = re.sub(r"\\n|\W", "", word[1])
        ahead = range(position, min(position + (_LOOKAHEAD if wanted else 1), len(written)))
        found = next((index for index in ahead if letters[index] == wanted and word[1]), None)
        index = min(position, len(written) - 1) if found is None else found
        start, end = written[index].span() if written else (scalar.start, scalar.end)
        if word[1] and (exact := source.text.text.find(word[1], start, end)) >= 0:
            start, end = exact, exact + len(word[1])
        if found is not None:
            position = found + 1
        if word[1]:
            yield StringPiece(word[1], source, start, end)
        if word[2]:
            yield StringPiece(word[2], source, end, end)
