"""Finds the calls of ``required`` that have stopped Helm. A call of ``fail`` is never touched."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from momlint.readers.formats.helm.actions import actions_in, value_paths

_STRING: Final = r'"(?:[^"\\]|\\.)*+"|`[^`]*+`'
_GROUP: Final = rf"\((?:{_STRING}|\((?:{_STRING}|[^()\"`])*+\)|[^()\"`])*+\)"
#: Group 1 is the message, and group 2 is the value unless that is piped in.
_CALL: Final = re.compile(
    rf"(?<![\w.$\"-])required\s+({_STRING}|{_GROUP}|[$.][\w.]*+)(?=\s*+({_STRING}|{_GROUP}|[$\w.]++)?)"
)
_ERROR: Final = re.compile(r"(?s).*execution error at \(([^()]+?):(\d+)(?::\d+)?\): (.*?)(?:\s*Use --debug flag.*)?\s*")


class RequiredCall(NamedTuple):
    """The word ``required`` and its message, from `start` to `end` of a template.

    `keys` lead to the value from the top chart's values. They are empty if the template computes the value.
    """

    path: str
    start: int
    end: int
    keys: tuple[str, ...]


def failed_calls(printed: str, templates: Mapping[str, str]) -> list[RequiredCall]:
    """Return the calls that can have given Helm's error. Prefer those on the line that it names."""
    error = _ERROR.fullmatch(printed)
    if error is None:
        return []
    # Helm names the outermost template, below the aliases of its subcharts.
    location, line, message = error[1].partition("/")[2], int(error[2]), error[3]
    scope = tuple(re.findall(r"(?<![^/])charts/([^/]+)", location.partition("templates/")[0]))
    on_line: list[RequiredCall] = []
    elsewhere: list[RequiredCall] = []
    for path, text in templates.items():
        for action, call in _calls_in(text):
            start = action.start(1) + call.start()
            is_on_line = path == location and text.count("\n", 0, start) + 1 == line
            # A chart may require a value that is always empty, in place of `fail`.
            if call[2] in ("nil", '""') or not _may_print(call[1], message, is_on_line=is_on_line):
                continue
            operand = call[2] or action[1][: call.start()].rstrip("| \t\n").rpartition(":=")[2]
            keys = _keys_of(operand.strip(), scope)
            (on_line if is_on_line else elsewhere).append(RequiredCall(path, start, action.start(1) + call.end(), keys))
    return on_line or elsewhere


def _calls_in(text: str) -> Iterator[tuple[re.Match[str], re.Match[str]]]:
    if "required" not in text:
        return
    for action in actions_in(text):
        yield from ((action, call) for call in _CALL.finditer(action[1]))


def _may_print(argument: str, message: str, *, is_on_line: bool) -> bool:
    """Return whether the first argument of a call can give a message."""
    literals = [*map(_unquoted, re.findall(_STRING, argument))]
    if argument.startswith(('"', "`")):
        return literals[0].split() == message.split()
    parts = [part.strip() for literal in literals[:1] for part in re.split(r"%\w", literal)]
    return is_on_line or (any(parts) and all(part in message for part in parts))


def _unquoted(literal: str) -> str:
    if literal.startswith('"'):
        with suppress(ValueError):  # Go has a few more escapes than JSON.
            return str(json.loads(literal))
    return literal[1:-1]


def _keys_of(operand: str, scope: tuple[str, ...]) -> tuple[str, ...]:
    if not re.fullmatch(r'[$\w.]+|\(index [$\w.]+(?: "[\w-]+")+\)', operand):
        return ()
    keys = next(value_paths(operand), ())
    return keys if not keys or keys[0] == "global" else (*scope, *keys)
