"""Matches the glob patterns of ``exclude``, ``per-file-ignores`` and ``include``.

A pattern runs as a finite automaton whose states are the bits of an integer. Matching takes time proportional to the
path length times the pattern length, whereas a regular expression could backtrack exponentially.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection
from functools import lru_cache

from momlint.base.name_patterns import NamePattern
from momlint.base.snapshots import absolute_path

_HERE = re.compile(r"^(\./)+")
#: One wildcard, character class or character. `**/[!a]*.c` has the tokens `**/`, `[!a]`, `*`, `.` and `c`.
_TOKENS = re.compile(r"\*\*/|\*\*|\*|\?|\[!?[^\]]+\]|.", re.DOTALL)


def matches(pattern: str, file: str, base: str) -> bool:
    """Return whether `pattern` matches `file` or one of its parent folders.

    ``*`` and ``?`` match within a name, and ``**`` crosses folders. A pattern with a non-trailing ``/`` is relative to
    `base`. Any other pattern matches a name at any depth. `file` may be relative to the working directory.
    """
    try:
        relative = os.path.relpath(absolute_path(file), absolute_path(base))
    except ValueError:  # another drive on Windows: nothing there belongs to `base`
        return False
    path = relative.replace(os.sep, "/")
    pattern = _HERE.sub("", pattern.replace(os.sep, "/")).rstrip("/")
    if not pattern:
        return False
    automaton = _automaton(pattern)
    if "/" not in pattern:
        return any(automaton.accepts(part) for part in path.split("/"))
    return automaton.accepts(path, or_folder=True)


def matches_name(pattern: str, name: str) -> bool:
    """Return whether a pattern without ``/`` matches a file or folder name."""
    return _automaton(pattern).accepts(name)


def matching_names(pattern: str, names: Collection[str]) -> list[str]:
    """Return the names that a pattern matches. Only ``*`` is special, and a name that equals the pattern wins."""
    if pattern in names:
        return [pattern]
    if "*" not in pattern:
        return []
    parsed = NamePattern.parse_stars(pattern)
    return [name for name in names if parsed.match(name) is not None]


class _Automaton:
    """A glob automaton. State i means that all tokens before token i have matched, and the last state accepts.

    ``**/`` uses two states: before a folder name and inside one.
    """

    def __init__(self, tokens: list[str]) -> None:
        self._by_literal: dict[str, int] = {}
        self._sets: list[tuple[int, re.Pattern[str]]] = []
        # Masks of the states that advance on any character but "/", stay on such a character, or stay on any.
        self._any = self._stay = self._stay_anywhere = 0
        # Masks of the states that can skip one or two states, and of those that go back one state on "/".
        self._skip_one = self._skip_two = self._back = 0
        self._moves: dict[str, int] = {}
        bit = 1
        for token in tokens:
            match token:
                case "**/":
                    self._skip_two |= bit
                    self._any |= bit
                    bit <<= 1
                    self._stay |= bit
                    self._back |= bit
                case "**":
                    self._skip_one |= bit
                    self._stay_anywhere |= bit
                case "*":
                    self._skip_one |= bit
                    self._stay |= bit
                case "?":
                    self._any |= bit
                case _ if len(token) > 1:
                    inner = token[1:-1].replace("\\", "\\\\").replace("[", "\\[")
                    self._sets.append(
                        (bit, re.compile(f"[^/{inner[1:]}]" if inner.startswith("!") else f"[{inner}]", re.DOTALL))
                    )
                case _:
                    self._by_literal[token] = self._by_literal.get(token, 0) | bit
            bit <<= 1
        self._accepting = bit
        self._start = self._closed(1)

    def accepts(self, text: str, *, or_folder: bool = False) -> bool:
        """Return whether `text` matches. With `or_folder`, a prefix that ends before a slash is enough."""
        states = self._start
        for letter in text:
            if letter == "/":
                if or_folder and states & self._accepting:
                    return True
                onward = self._by_literal.get("/", 0)
                states = self._closed(
                    (states & onward) << 1 | states & self._stay_anywhere | (states & self._back) >> 1
                )
            else:
                onward = self._moves.get(letter, -1)
                if onward < 0:
                    onward = self._onward(letter)
                states = self._closed((states & onward) << 1 | states & (self._stay | self._stay_anywhere))
            if not states:
                return False
        return bool(states & self._accepting)

    def _onward(self, letter: str) -> int:
        bits = self._by_literal.get(letter, 0) | self._any
        for bit, letters in self._sets:
            if letters.fullmatch(letter):
                bits |= bit
        self._moves[letter] = bits
        return bits

    def _closed(self, states: int) -> int:
        while True:
            more = states | (states & self._skip_one) << 1 | (states & self._skip_two) << 2
            if more == states:
                return states
            states = more


@lru_cache(maxsize=256)
def _automaton(pattern: str) -> _Automaton:
    tokens: list[str] = []
    for token in _TOKENS.findall(pattern):
        # Collapse repeated stars, which are redundant and slow down matching.
        if tokens and token == tokens[-1] and token in ("*", "**", "**/"):
            continue
        tokens.append(token)
    try:
        return _Automaton(tokens)
    except re.error:  # an invalid set such as [z-a]; treat its brackets literally
        return _Automaton(list(pattern))
