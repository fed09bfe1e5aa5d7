"""Wrap long lines at spaces, so that a terminal does not break them inside a word."""

from __future__ import annotations

import re

#: An ANSI colour code, which has no width.
_COLOUR = re.compile(r"\x1b\[[0-9;]*m")
#: A command or an option in backticks, or else a space between two words.
_COMMAND_OR_SPACE = re.compile(r"(?<![^\s(])`[a-z-]+ [^`]*`|(?<=\S) (?=\S)")
#: Any text in backticks, or else such a space.
_NAME_OR_SPACE = re.compile(r"(?<![^\s(])`[^`]*`|(?<=\S) (?=\S)")


def folded(line: str, width: int | None, hang: int, *, keeps_names: bool = False) -> str:
    """Wrap `line` at `width` columns and indent continuation lines by `hang` spaces.

    A `width` of None disables wrapping. Colour codes have no width. Long words and commands are never split.
    With `keeps_names`, nor is any other text in backticks.
    """
    if width is None or _columns(line) <= width:
        return line
    first, *words = _words(line, _NAME_OR_SPACE if keeps_names else _COMMAND_OR_SPACE)
    lines = [first]
    for word in words:
        if _columns(lines[-1]) + 1 + _columns(word) <= width:
            lines[-1] += f" {word}"
        else:
            lines.append(" " * hang + word)
    return "\n".join(lines)


def _words(line: str, pattern: re.Pattern[str]) -> list[str]:
    """Split a line at single spaces. A line break would end a pasted command, so each command stays whole."""
    words, start = [], 0
    for match in pattern.finditer(line):
        if match[0] == " ":
            words.append(line[start : match.start()])
            start = match.end()
    return [*words, line[start:]]


def _columns(text: str) -> int:
    return len(_COLOUR.sub("", text))
