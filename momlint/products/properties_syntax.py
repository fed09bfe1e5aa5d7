"""Parses Java properties files, and keeps the source location of every character."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from momlint.network.locations import At, Token
from momlint.products.text import read_text
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.template_variables import PLACEHOLDER

_ESCAPES: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}
_HEX: Final = re.compile(r"[0-9A-Fa-f]{4}")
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
            width = sum(one.width for one in letters[match.start() : match.end()] if one.line == first.line)
            letters[match.start() : match.end()] = [first._replace(text=one, width=width) for one in replace(match[0])]
        return Value("".join(one.text for one in letters), self.at, tuple(letters))

    def items(self) -> Iterator[Token]:
        """Yield the comma-separated items of the value, without surrounding spaces."""
        start = 0
        for place in (*(number for number, letter in enumerate(self.letters) if letter.text == ","), len(self.letters)):
            part = self.letters[start:place]
            start = place + 1
            while part and part[0].text.isspace():
                part = part[1:]
            while part and part[-1].text.isspace():
                part = part[:-1]
            if part:
                yield Token("".join(letter.text for letter in part), _location(part))


class Setting(NamedTuple):
    """A key and its value."""

    key: Token
    value: Value


def property_values(file: File) -> dict[str, str]:
    """Return the values in a properties file by key."""
    text = read_text(file.data, file.name, latin1=True)[0]
    return {key.text: value.text for key, value in read_properties(text)}


def read_properties(text: Text) -> Iterator[Setting]:
    """Yield the settings of a file in order. A trailing backslash continues a line."""
    lines = text.lines
    row = 0
    while row < len(lines):
        bare = lines[row].lstrip(_BLANK)
        if not bare or bare[0] in "#!":
            row += 1
            continue
        letters: list[_Letter] = []
        while True:
            line = lines[row] if row < len(lines) else ""
            continues = (len(line) - len(line.rstrip("\\"))) % 2 == 1
            letters += _letters(line[:-1] if continues else line, row)
            row += 1
            if not continues or row >= len(lines):
                break
        setting = _setting(letters)
        if setting is not None:
            yield setting


def _letters(line: str, row: int) -> Iterator[_Letter]:
    column = len(line) - len(line.lstrip(_BLANK))
    while column < len(line):
        letter = line[column]
        if letter != "\\" or column + 1 >= len(line):
            yield _Letter(letter, row, column, 1, True)
            column += 1
            continue
        following = line[column + 1]
        code = _HEX.match(line, column + 2) if following == "u" else None
        if code is not None:
            yield _Letter(chr(int(code[0], 16)), row, column, 6, False)
            column += 6
        else:
            yield _Letter(_ESCAPES.get(following, following), row, column, 2, False)
            column += 2


def _setting(letters: list[_Letter]) -> Setting | None:
    end = 0
    source = "".join(letter.text for letter in letters)
    while end < len(letters) and not (letters[end].plain and letters[end].text in f"=:{_BLANK}"):
        # A template fills a placeholder before Java reads the file, so a space or colon in it does not end the key.
        placeholder = PLACEHOLDER.match(source, end)
        end = placeholder.end() if placeholder else end + 1
    start = end
    while start < len(letters) and letters[start].plain and letters[start].text in _BLANK:
        start += 1
    if start < len(letters) and letters[start].plain and letters[start].text in "=:":
        start += 1
        while start < len(letters) and letters[start].plain and letters[start].text in _BLANK:
            start += 1
    key, value = letters[:end], letters[start:]
    if not key:
        return None
    key_at = _location(key)
    # An empty value is located at the end of its key.
    nowhere = At(key_at.end_line, key_at.end_column, key_at.end_line, key_at.end_column)
    written = "".join(letter.text for letter in value)
    return Setting(
        Token("".join(letter.text for letter in key), key_at),
        Value(written, _location(value) if value else nowhere, tuple(value)),
    )


def _location(letters: list[_Letter] | tuple[_Letter, ...]) -> At:
    first, last = letters[0], letters[-1]
    return At(first.line, first.column, last.line, last.column + last.width)
