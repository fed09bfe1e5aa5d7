"""Parses Java properties files, and keeps the source location of every character."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.model.network.locations import At, Token
from momlint.readers.products.text import read_text
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.placeholders import PLACEHOLDER

_ESCAPES: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
#: One character: a Unicode escape, another escape or a plain one.
_LETTER: Final = re.compile(r"(?s)\\u([0-9A-Fa-f]{4})|\\(.)|.")
#: An item of a comma-separated list, without the spaces around it.
ITEM: Final = re.compile(r"[^,\s](?:[^,]*[^,\s])?")
#: Matches the text between a key and its value, as in ``a = 1``, ``a:1`` or ``a 1``.
_SEPARATOR: Final = re.compile(r"[ \t\f]*(?:[=:][ \t\f]*)?")
_BLANK: Final = " \t\f"


class _Letter(NamedTuple):
    """A decoded character and its source location. `plain` is false if it was escaped."""

    text: str
    line: int
    column: int
    width: int
    plain: bool


class Value(NamedTuple):
    """A property value, with the location of each character."""

    text: str
    at: At
    letters: tuple[_Letter, ...]

    def substitute(self, pattern: re.Pattern[str], replace: Callable[[str], str]) -> Value:
        """Replace each match of `pattern`. The new characters take the location of the match."""
        letters = list(self.letters)
        for match in reversed(list(pattern.finditer(self.text))):
            first = letters[match.start()]
            width = sum(letter.width for letter in letters[match.start() : match.end()] if letter.line == first.line)
            letters[match.start() : match.end()] = [
                first._replace(text=character, width=width) for character in replace(match[0])
            ]
        return Value("".join(letter.text for letter in letters), self.at, tuple(letters))

    def items(self) -> Iterator[Token]:
        """Yield the comma-separated items of the value, without surrounding spaces."""
        return (_token(self.letters[item.start() : item.end()]) for item in ITEM.finditer(self.text))


class JavaProperty(NamedTuple):
    """A key and its value."""

    key: Token
    value: Value


def property_values(file: File) -> dict[str, str]:
    """Return the values in a properties file by key."""
    text = read_text(file.data, file.name, latin1=True)[0]
    return {key.text: value.text for key, value in read_properties(text)}


def read_properties(text: Text) -> Iterator[JavaProperty]:
    """Yield the settings of a file in order. A trailing backslash continues a line."""
    letters: list[_Letter] = []
    continues = False
    for row, line in enumerate([*text.lines, ""]):
        if continues or not line.lstrip(_BLANK).startswith(("#", "!")):
            continues = (len(line) - len(line.rstrip("\\"))) % 2 == 1
            letters += _letters(line[:-1] if continues else line, row)
        if letters and not continues:
            if setting := _setting(letters):
                yield setting
            letters = []


def _letters(line: str, row: int) -> Iterator[_Letter]:
    for match in _LETTER.finditer(line, len(line) - len(line.lstrip(_BLANK))):
        code, escaped = match.groups()
        if code:
            text = chr(int(code, 16))
        elif escaped:
            text = _ESCAPES.get(escaped, escaped)
        else:
            text = match[0]
        yield _Letter(text, row, match.start(), len(match[0]), match.lastindex is None)


def _setting(letters: list[_Letter]) -> JavaProperty | None:
    """Split a logical line into its key and its value. Return None if the key is empty."""
    end = 0
    source = "".join(letter.text for letter in letters)
    while end < len(letters) and not (letters[end].plain and letters[end].text in f"=:{_BLANK}"):
        # A template fills a placeholder before Java reads the file, so a space or colon in it does not end the key.
        placeholder = PLACEHOLDER.match(source, end)
        end = placeholder.end() if placeholder else end + 1
    # An escaped character is never a separator.
    separator = _SEPARATOR.match("".join(letter.text if letter.plain else "x" for letter in letters), end)
    if separator is None or end == 0:
        return None
    key, value = _token(letters[:end]), letters[separator.end() :]
    # An empty value is located at the end of its key.
    empty = Token("", key.at._replace(line=key.at.end_line, column=key.at.end_column))
    return JavaProperty(key, Value(*(_token(value) if value else empty), tuple(value)))


def _token(letters: Sequence[_Letter]) -> Token:
    first, last = letters[0], letters[-1]
    at = At(first.line, first.column, last.line, last.column + last.width)
    return Token("".join(letter.text for letter in letters), at)
