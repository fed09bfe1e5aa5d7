"""Converts Java regular expressions to globs, where ``*`` matches any text and ``?`` matches one character."""

from __future__ import annotations

import re
from itertools import product
from math import prod

from momlint.base.regex.syntax import ANY, END, Alternation, Letters, Node, Repeat

#: The largest number of globs for one expression, and for one character class.
_MAX_GLOBS, _MAX_LETTERS = 64, 62


def expanded(expression: Alternation) -> list[str] | None:
    """Return globs that match the same names as a parsed expression, or None if that needs an automaton."""
    unanchored = tuple(option[:-1] if option[-1:] == (END,) else option for option in expression.options)
    return _globs(Alternation(unanchored))


def _globs(node: Node) -> list[str] | None:
    match node:
        case Letters() if node == ANY:
            return ["?"]
        case Letters(letters) if len(letters) <= _MAX_LETTERS and set(letters).isdisjoint("*?/"):
            return [*letters]
        case Repeat(inner, 0 | 1 as least, None) if inner == ANY:
            return ["?" * least + "*"]
        case Repeat(inner, 0, 1):
            return _globs(Alternation(((), (inner,))))
        case Alternation(options):
            globs: list[str] = []
            for option in options:
                parts = [part for part in map(_globs, option) if part]
                if len(parts) < len(option) or len(globs) + prod(map(len, parts)) > _MAX_GLOBS:
                    return None
                globs += map("".join, product(*parts))
            return globs
    return None


def enclosing_glob(expression: str) -> str:
    """Return a glob that matches every name that the expression can match: its literal prefix, then ``*``."""
    prefix = re.match(r"\^?((?:(?:[\w-]|\\[.-])(?![*?{\\])|[\w-](?=\\[.dw-]))*)", expression)
    return "*" if prefix is None or "|" in expression else prefix[1].replace("\\", "") + "*"
