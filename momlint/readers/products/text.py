"""Finds and decodes a broker configuration file."""

from __future__ import annotations

import re
from dataclasses import replace

from momlint.base.phrasing import fields_of, phrase, reason_of
from momlint.findings import Problem
from momlint.source.decoding import REPLACEMENT, Text, decode, is_utf16_or_utf32
from momlint.source.files import File, Files


def read_text(data: bytes, file: str, *, latin1: bool = False) -> tuple[Text, list[Problem], bool]:
    """Return a file's text, its encoding problems, and whether it is a text file.

    Pass `latin1` if the broker accepts bytes that are not UTF-8. They are then read as Windows-1252, which extends
    the printable characters of Latin-1.
    """
    if latin1 and not data.isascii() and b"\0" not in data:
        escaped = data.decode("utf-8", "surrogateescape")
        data = re.sub("[\udc80-\udcff]+", _from_latin1, escaped).encode()
    text, problems, is_text = decode(data)
    return text, [_for_config(problem, file) for problem in problems], is_text


def wide_encoding_problems(file: File, text: Text) -> list[Problem]:
    """Return the problem of a file in UTF-16 or UTF-32, for a broker that reads neither."""
    if not is_utf16_or_utf32(file.data) or REPLACEMENT in text.text:
        return []  # `read_text` reports a damaged or binary file.
    return [Problem("MOM813", text.span(0, 0), phrase("wide-encoding"), "save it as UTF-8", file=file.name)]


def optional_file(files: Files, parent: str, path: str) -> File | None:
    """Return the file at a path in the file `parent`, or None if the repository does not provide it."""
    try:
        return files.read(parent, path)
    except (OSError, ValueError):
        return None


def _from_latin1(match: re.Match[str]) -> str:
    return match[0].encode("utf-8", "surrogateescape").decode("cp1252", "replace")


def _for_config(problem: Problem, file: str) -> Problem:
    """Reword a decoding problem, which is written for topology files."""
    message = problem.message
    if reason_of(message) == "character-not-allowed":
        message = phrase("character-not-allowed-in-config", **fields_of(message))
    return replace(problem, message=message, help="save the file as plain text in UTF-8", file=file)
