"""Finds the spaces and quotes that a web page or a word processor leaves in copied text. They look ordinary."""

from __future__ import annotations

import re
from typing import Final

from momlint.findings.masking import mask_lines
from momlint.source.decoding import Text

SPECIAL_SPACES: Final = re.compile(r"[\xa0\u2000-\u200b\u202f\u205f\u3000]+")
_IN_CURLY_QUOTES: Final = re.compile(r"[\u2018-\u201e\xab\xbb].*|.*[\u201c\u201d\xab\xbb]")


def stray_character_advice(value: str) -> str:
    """Return the advice for a value with a special space or in curly quotes, or an empty string for any other."""
    if space := SPECIAL_SPACES.search(value):
        return f"remove the special space (U+{ord(space[0][0]):04X}), or replace it with an ordinary one"
    return "replace the curly quotes with straight ones" if _IN_CURLY_QUOTES.fullmatch(value) else ""


def special_space_advice(text: Text, line: int) -> str:
    """Return the advice to replace the first special space of a 0-based line, or an empty string if it has none."""
    space = SPECIAL_SPACES.search(text.line(line))
    if space is None:
        return ""
    place = f"line {line + 1}"
    if mask_lines(text.lines)[line][: space.start()] == space.string[: space.start()]:
        place += f", column {space.start() + 1}"  # Behind a secret, it would reveal that secret's length.
    return f"replace the special space (U+{ord(space[0][0]):04X}) at {place} with an ordinary space"
