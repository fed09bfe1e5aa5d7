"""Decodes a file into text, and reports the bytes and characters that YAML does not allow.

`json.detect_encoding` alone selects UTF-8, UTF-16 or UTF-32, from the first four bytes. JSON and YAML 1.2 have the
same rules for that. `momlint.readers.products.text` adds what a broker does differently, such as reading Latin-1.
"""

from __future__ import annotations

import bisect
import codecs
import json
import re
from array import array
from collections.abc import Callable, Sequence
from functools import cached_property
from itertools import accumulate
from operator import add

from momlint.base.credentials import FileCredentials, SourceLines
from momlint.base.phrasing import phrase
from momlint.base.read_cache import once_per_run
from momlint.findings import Position, Problem, Span

#: Matches a line ending. Form feeds, U+0085, U+2028 and U+2029 do not end a line (YAML 1.2, section 5.4).
LINE_BREAK = re.compile(r"\r\n?|\n")

#: Replaces a byte or character that YAML does not allow.
REPLACEMENT = "\ufffd"

#: A part of a large table has such runs of empty lines, and up to millions of them.
_LONG_GAP = "\n" * 1_000

# YAML 1.1 line breaks, which libyaml still recognises.
_OLD_BREAKS = ("\x85", "\u2028", "\u2029")

_CONTROL_BYTES = bytes([*range(9), 0x0B, 0x0C, *range(0x0E, 0x20), 0x7F])
_OTHER_BYTES = bytes(sorted(set(range(256)) - set(_CONTROL_BYTES)))
_CONTROL = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")
#: The ASCII and C1 control characters except tab, LF, CR and U+0085, and the non-characters U+FFFE and U+FFFF.
_CONTROL_WIDE = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\x80-\x84\x86-\x9f\ufffe\uffff]")
_CONTROL_NAMES = {
    0x00: "NUL",
    0x08: "backspace",
    0x0B: "vertical tab",
    0x0C: "form feed",
    0x1B: "escape",
    0x7F: "delete",
}

_LONGEST_EXCERPT = 40


class Text:
    """The decoded text of a file, without a byte order mark.

    `parsed` is the input for libyaml. It equals `text`, except that YAML 1.1 line breaks are replaced by other
    characters. `restore` undoes that in a scalar, and is None if nothing was replaced.
    """

    def __init__(self, text: str) -> None:
        self.text = text
        self.parsed = text
        self.restore: Callable[[str], str] | None = None
        if not text.isascii() and (present := [mark for mark in _OLD_BREAKS if mark in text]):
            substitutes = _unused_characters(text, len(present))
            self.parsed = text.translate(
                {ord(old_break): substitute for old_break, substitute in zip(present, substitutes, strict=True)}
            )
            back = {ord(substitute): old_break for old_break, substitute in zip(present, substitutes, strict=True)}
            self.restore = lambda scalar: scalar.translate(back)

    @cached_property
    def lines(self) -> list[str]:
        """Return the lines without line endings."""
        lines = LINE_BREAK.split(self.text) if "\r" in self.text else self.text.split("\n")
        if not lines[-1]:
            del lines[-1]
        return SourceLines(lines, _credentials(len(self.text), hash(self.text)))

    @cached_property
    def starts(self) -> Sequence[int]:
        """Return the offset at which each line starts, including the empty line after a final line break."""
        if "\r" in self.text:
            return [0, *(match.end() for match in LINE_BREAK.finditer(self.text))]
        if _LONG_GAP in self.text:
            return _starts_as_array(self.text)
        pieces = self.text.split("\n")
        # Each line starts after the earlier lines and their line feeds.
        return [0, *map(add, accumulate(map(len, pieces[:-1])), range(1, len(pieces)))]

    def place(self, index: int) -> tuple[int, int]:
        """Return the 0-based line and column of the offset `index`."""
        line = bisect.bisect_right(self.starts, index) - 1
        return line, index - self.starts[line]

    def span(self, start: int, end: int) -> Span:
        """Return the span from offset `start` up to offset `end`."""
        (line, column), (end_line, end_column) = self.place(start), self.place(end)
        return Span(Position(line + 1, column + 1), Position(end_line + 1, end_column + 1))

    def line(self, number: int) -> str:
        """Return the line with this 0-based number, or an empty string past the end of the file."""
        return self.lines[number] if number < len(self.lines) else ""

    def fingerprinted(self) -> tuple[object, ...]:
        """Return what counts for the cache."""
        return (self.text,)


def _starts_as_array(text: str) -> Sequence[int]:
    """Return the offset of each line without making an object for it."""
    import numpy as np

    characters = np.frombuffer(f"\n{text}".encode("utf-32-le", "surrogatepass"), np.uint32)
    return array("q", np.flatnonzero(characters == ord("\n")).astype(np.int64, copy=False).tobytes())


@once_per_run
def _credentials(_length: int, _hash: int) -> FileCredentials:
    """Return the record that equal texts share, because several readers may decode one file."""
    return FileCredentials()


def decode(data: bytes) -> tuple[Text, list[Problem], bool]:
    """Return the text of a file, its encoding problems, and whether it is a text file.

    UTF-8, UTF-16 and UTF-32 are supported, with or without a byte order mark. Undecodable bytes and forbidden
    characters become U+FFFD, and the first of each kind is reported. A file without a byte order mark is binary if it
    has both zero bytes and undecodable bytes.
    """
    encoding = json.detect_encoding(data)
    problems: list[Problem] = []
    try:
        decoded = data.decode(encoding)
    except UnicodeDecodeError as error:
        decoded = data.decode(encoding, "replace")
        text = Text(decoded)
        if b"\x00" in data and encoding not in ("utf-16", "utf-32"):
            shown = Text(_CONTROL_WIDE.sub(REPLACEMENT, decoded))
            return shown, [_not_a_text(text, error)], False
        problems.append(_undecodable(text, data, error, encoding))
    else:
        text = Text(decoded)
    forbidden = _find_forbidden(decoded, data, encoding)
    if forbidden is not None:
        problems.append(forbidden(text))
        text = Text(_CONTROL_WIDE.sub(REPLACEMENT, decoded))
    return text, problems, True


def with_control_characters(data: bytes) -> str:
    """Return the text that `decode` gives, but replace only the bytes that cannot be decoded."""
    return data.decode(json.detect_encoding(data), "replace")


def is_utf16_or_utf32(data: bytes) -> bool:
    """Return whether `decode` reads this content in another encoding than UTF-8."""
    return not json.detect_encoding(data).startswith("utf-8")


def as_utf8(data: bytes) -> bytes:
    """Return the content of a file as UTF-8 without a byte order mark, for a search by keyword.

    This reports no invalid byte. Use `decode` to read a file, and never write the result back.
    """
    return with_control_characters(data).encode() if is_utf16_or_utf32(data) else data.removeprefix(codecs.BOM_UTF8)


def replaced_character(data: bytes, offset: int) -> str | None:
    """Name the forbidden character that `decode` has replaced at an offset of its text. An invalid byte gives None."""
    character = with_control_characters(data)[offset]
    return None if character == REPLACEMENT else _character_name(ord(character))


def _character_name(code: int) -> str:
    if code in _CONTROL_NAMES:
        return phrase("named-character", name=_CONTROL_NAMES[code], code=code)
    return phrase("control-character", code=code)


def _unused_characters(text: str, count: int) -> list[str]:
    """Return `count` private-use characters that do not occur in the text, either literally or as escapes."""
    lowered = text.lower()
    unused: list[str] = []
    code = 0x10FFFD
    while len(unused) < count:
        if chr(code) not in text and f"{code:x}" not in lowered:
            unused.append(chr(code))
        code -= 1
    return unused


def _undecodable(text: Text, data: bytes, error: UnicodeDecodeError, encoding: str) -> Problem:
    # A U+FFFD that the file itself contains decodes without an error, so it is not counted.
    genuine = data.decode(encoding, "ignore").count(REPLACEMENT)
    more = text.text.count(REPLACEMENT) - genuine - 1
    index = len(error.object[: error.start].decode(encoding))
    also = ""
    if more > 1:
        also = phrase("more-invalid-bytes", more=more)
    elif more == 1:
        also = phrase("one-more-invalid-byte")
    message = phrase("invalid-bytes", encoding=_shown(error.encoding), also=also)
    return Problem("MOM101", text.span(index, index + 1), message, "save the file as UTF-8")


def _shown(encoding: str) -> str:
    """Return the display name of an encoding, such as UTF-16."""
    return encoding.upper().removesuffix("-LE").removesuffix("-BE")


def _not_a_text(text: Text, error: UnicodeDecodeError) -> Problem:
    index = len(error.object[: error.start].decode(error.encoding))
    return Problem(
        "MOM101",
        text.span(index, index + 1),
        phrase("binary-file", byte=error.object[error.start], encoding=_shown(error.encoding)),
        "give momlint the YAML source, or exclude this file",
    )


def _find_forbidden(decoded: str, data: bytes, encoding: str) -> Callable[[Text], Problem] | None:
    """Return a function that reports the first control character in a text, or None if the text has none."""
    if encoding == "utf-8" and data.isascii():
        # Deleting all other bytes is many times faster than a search by pattern.
        if not data.translate(None, _OTHER_BYTES):
            return None
        pattern = _CONTROL
    else:
        pattern = _CONTROL_WIDE
    match = pattern.search(decoded)
    if match is None:
        return None
    code = ord(match[0])
    index = match.start()
    more = sum(1 for _ in pattern.finditer(decoded)) - 1

    def build(text: Text) -> Problem:
        also = ""
        if more > 1:
            also = phrase("more-characters", more=more)
        elif more == 1:
            also = phrase("one-more-character")
        return Problem(
            "MOM101",
            text.span(index, index + 1),
            phrase("character-not-allowed", name=_character_name(code), also=also),
            'remove it; in a quoted value write it as an escape ("\\x1b")',
        )

    return build


def excerpt(text: str) -> str:
    """Return `text` as one printable line of at most 40 characters."""
    shown = "".join(character if character.isprintable() else " " for character in text[: _LONGEST_EXCERPT * 2]).strip()
    shown = " ".join(shown.split())
    return shown if len(shown) <= _LONGEST_EXCERPT else shown[: _LONGEST_EXCERPT - 1] + "…"
