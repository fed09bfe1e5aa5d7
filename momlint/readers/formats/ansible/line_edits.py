"""Replaces, removes or inserts a line as Ansible's ``lineinfile`` does.

A file is a list of pieces, each of which remembers the template that produced it. An edit keeps those locations.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.base.clock import limited
from momlint.readers.formats.ansible.model import Installed, LineEdit, ManagedHost
from momlint.source.jinja.rendering import UNKNOWN_END, UNKNOWN_START, OutputPiece

_REGEX_SECONDS = 2


def apply(edit: LineEdit, host: ManagedHost) -> None:
    """Change a file of a host, or record the edit's gap if the result is unknown."""
    file = host.files[edit.path]
    try:
        # The list tells a timeout (None) from an unknown result ([None]).
        changed = limited(_REGEX_SECONDS, lambda: [_changed(edit, file)])
    except (re.error, OverflowError, RecursionError):
        changed = None
    if changed and changed[0] is not None:
        host.files[edit.path] = file._replace(pieces=changed[0])
    else:
        host.unknown[edit.path] = edit.gap


def _changed(edit: LineEdit, file: Installed) -> list[OutputPiece] | None:
    """Return the pieces of a file after an edit, or None if the result is unknown."""
    # The first line break of a partial file stands for its unknown start.
    first = int(file.is_partial)
    lines = [*re.compile(r".*\n|.+").finditer(file.text, first)]
    pieces, added, newline = file.pieces, edit.line.pieces, OutputPiece("\n", edit.line.at, 0, 0)

    def matching(pattern: str) -> list[tuple[int, int]]:
        found = [line for line in lines if pattern and re.search(pattern, line[0], re.ASCII)]
        return [(line.start(), line.start() + len(line[0].rstrip("\n"))) for line in found]

    selected = matching(edit.pattern)
    chosen = 0 if edit.is_first_match else -1
    if edit.doubt:
        # The product's reader decides whether the settings in an unknown block can affect routing.
        touched = "".join(f"{text}\n" for text in (*(file.text[start:end] for start, end in selected), edit.line.text))
        block = f"\n{UNKNOWN_START}{edit.doubt} %}}\n{touched}{UNKNOWN_END}\n"
        return [*pieces, newline._replace(text=block)] if touched.strip() else pieces
    if edit.is_removal:
        if not edit.pattern:
            selected = matching(rf"^{re.escape(edit.line.text)}\r?$")
        for start, end in reversed(selected):
            pieces = [*_spliced(pieces, start, end, [])]
        return pieces
    if selected:
        if edit.has_backrefs and "\\" in edit.line.text:
            return None
        return [*_spliced(pieces, *selected[chosen], added)]
    if edit.has_backrefs or file.has(edit.line.text):
        return pieces
    if edit.anchor == "BOF":
        return [*_spliced(pieces, first, first, [*added, newline])]
    if edit.anchor == "EOF" or not (anchors := matching(edit.anchor)):
        return [*pieces, newline, *added]
    start, end = anchors[chosen]
    if edit.is_before:
        return [*_spliced(pieces, start, start, [*added, newline])]
    return [*_spliced(pieces, end, end, [newline, *added])]


def _spliced(pieces: list[OutputPiece], start: int, end: int, new: list[OutputPiece]) -> Iterator[OutputPiece]:
    """Yield the pieces with `new` in place of a range of their text. A piece outside the range keeps its identity."""
    offset = 0
    for piece in pieces:
        low, high = max(start - offset, 0), max(end - offset, 0)
        offset += len(piece.text)
        if offset <= start:
            yield piece
            continue
        if low:
            yield piece._replace(text=piece.text[:low], end=piece.start + low if piece.literal else piece.end)
        yield from new
        new = []
        if not high or not piece.text:
            yield piece
        elif high < len(piece.text):
            yield piece._replace(text=piece.text[high:], start=piece.start + high if piece.literal else piece.start)
    yield from new
