"""Builds configuration text from pieces of packaging files, and remembers where each piece came from.

For example, a Kubernetes resource may set the options from which an operator writes a broker's configuration file. A
`TextBuilder` assembles that file, and its `Origin` maps a finding back to the line of the resource.
"""

from __future__ import annotations

import json
import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import chain
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Span
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.origin import EmbeddedPiece, Origin
from momlint.source.values import Invalid, Scalar, Table, Value

#: The largest generated text, in characters.
MAX_CHARACTERS = 10_000_000

_JSON_LITERAL = re.compile(r"true|false|-?(?:0|[1-9][0-9]{0,30})(?:\.[0-9]{1,30})?")


class _Piece(NamedTuple):
    """Text that starts at `offset`. It copies ``at.value[start:]``, or stands for all of `at` if `start` is None."""

    offset: int
    text: str
    at: Scalar
    start: int | None
    definition: Scalar | None = None


class TextBuilder:
    """Collects generated text. `owner` locates the text as a whole. Methods raise `Invalid` if it grows too large."""

    def __init__(self, owner: Scalar) -> None:
        self._owner = owner
        self._pieces = [_Piece(0, "", owner, None)]
        self._length = 0

    def add(self, text: str, at: Scalar | None = None, definition: Scalar | None = None) -> None:
        """Append text whose findings point at the whole of `at`, or at the previous piece.

        See `EmbeddedPiece.definition`.
        """
        self._append(text, at or self._pieces[-1].at, None, definition)

    def copy(self, scalar: Scalar, start: int = 0, end: int | None = None) -> None:
        """Append ``scalar.value[start:end]``. Findings point at the exact characters."""
        self._append(scalar.value[start:end], scalar, start)

    def add_json(self, value: Value, at: Scalar | None = None) -> None:
        """Append a value as JSON, with one entry per line. A mapping is located at its first key, or else at `at`."""
        if isinstance(value, Table):
            self.add("{\n", next(iter(value.at.values()), at))
            for index, (key, entry) in enumerate(value.items()):
                self.add(",\n" if index else "")
                self.add(f"{json.dumps(key, ensure_ascii=False)}: ", value.at[key])
                self.add_json(entry, value.at[key])
            self.add("\n}")
        elif isinstance(value, list):
            self.add("[\n", at)
            for index, entry in enumerate(value):
                self.add(",\n" if index else "")
                self.add_json(entry, at)
            self.add("\n]")
        elif value is None:
            self.add("null", at)
        elif value.plain and _JSON_LITERAL.fullmatch(value.value.lower()):
            self.add(value.value.lower(), value)
        else:
            self.add(json.dumps(value.value, ensure_ascii=False), value)

    def build(self, name: str) -> tuple[File, Origin]:
        """Return the text as a file, and the entry that ``origins[name]`` needs. `name` must be unique."""
        text = "".join(piece.text for piece in self._pieces)
        texts = {piece.at.source.file: piece.at.source.text for piece in self._pieces}
        layout = Text(text), tuple(self._pieces)
        origin = Origin(self._owner.source.file, texts, partial(_locate, *layout), partial(_parts, *layout))
        return File(name, text.encode("utf-8", "replace")), origin

    def _append(self, text: str, at: Scalar, start: int | None, definition: Scalar | None = None) -> None:
        if self._length + len(text) > MAX_CHARACTERS:
            raise Invalid(at, phrase("expansion-limit", limit=MAX_CHARACTERS))
        if text:
            self._pieces.append(_Piece(self._length, text, at, start, definition))
            self._length += len(text)


def embedded(name: str, content: Scalar) -> tuple[File, Origin]:
    """Return a string of a packaging file as a file of its own, with its origin."""
    builder = TextBuilder(content)
    builder.copy(content)
    return builder.build(name)


def _locate(text: Text, pieces: Sequence[_Piece], span: Span) -> tuple[str, Span]:
    """Locate a span of generated text. A span that covers unrelated places is cut to its first piece."""
    start, end = _offsets(text, span)
    first, last = (
        pieces[bisect_right(pieces, offset, key=lambda piece: piece.offset) - 1]
        for offset in (start, max(start, end - 1))
    )
    located = _inside(first, start, end)
    if last is not first and last.at.source.file == first.at.source.file:
        finish = _inside(last, start, end).end
        if finish.line == located.end.line and finish > located.end:
            located = Span(located.start, finish)
    return first.at.source.file, located


def _parts(text: Text, pieces: Sequence[_Piece], span: Span) -> list[EmbeddedPiece]:
    """Split a span of generated text at the borders of its pieces."""
    start, end = _offsets(text, span)
    first, last = (bisect_right(pieces, offset, key=lambda piece: piece.offset) for offset in (start, end - 1))
    parts = []
    for offset, content, definition in chain.from_iterable(map(_split_at_variables, pieces[first - 1 : last])):
        if covered := content[max(start - offset, 0) : max(end - offset, 0)]:
            parts.append(EmbeddedPiece(covered, definition.sourced() if definition else None))
    return parts


def _split_at_variables(piece: _Piece) -> Iterator[tuple[int, str, Scalar | None]]:
    """Yield the offset, text and definition of each interpolated value in a piece, and of the text around them."""
    position = 0
    if piece.start is not None:
        # Converts an offset in the raw value to one in the piece. Each interpolation changes it.
        shift = -piece.start
        for edit in piece.at.edits:
            start = edit.start + shift
            shift += edit.length - (edit.end - edit.start)
            if edit.definition and position <= start <= len(piece.text) - edit.length:
                yield piece.offset + position, piece.text[position:start], None
                position = start + edit.length
                yield piece.offset + start, piece.text[start:position], edit.definition
    yield piece.offset + position, piece.text[position:], piece.definition


def _offsets(text: Text, span: Span) -> tuple[int, int]:
    start, end = (text.starts[min(line, len(text.starts)) - 1] + column - 1 for line, column in span)
    return start, end


def _inside(piece: _Piece, start: int, end: int) -> Span:
    """Return the source span of the part of a piece that lies between two offsets of the generated text."""
    if piece.start is None:
        return piece.at.span
    start, end = (piece.start + min(max(offset - piece.offset, 0), len(piece.text)) for offset in (start, end))
    return piece.at.locate(start, end)
