"""Rules out a regular expression by the words that each of its matches contains.

A search for a word is far quicker than one for a pattern. The words come from the pattern's own parse tree, so this
filter cannot disagree with the pattern. It ignores every construct that it does not know.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import lru_cache
from typing import Any, TypeAlias

#: A text needs each item: a lower-case word, or one of several alternatives.
_Needs: TypeAlias = "tuple[bytes | tuple[_Needs, ...], ...]"
_REPEATS = ("MAX_REPEAT", "MIN_REPEAT", "POSSESSIVE_REPEAT")


def may_match(pattern: str | bytes, lowered: bytes) -> bool:
    """Return False if a pattern matches no part of a text, given its lower-case bytes.

    No word has white space, so the answer also holds after parts of the text have been replaced with spaces.
    """
    return _has(_needs_of(pattern), lowered)


def matches(pattern: bytes, data: bytes) -> bool:
    """Return whether a pattern matches a part of `data`."""
    return may_match(pattern, data.lower()) and re.search(pattern, data) is not None


def has_match(pattern: str, data: bytes) -> bool:
    """Return whether a pattern matches the content of a file, which may be UTF-16."""
    return matches(pattern.encode(errors="surrogateescape"), data.replace(b"\0", b""))


def _has(needs: _Needs, lowered: bytes) -> bool:
    for need in needs:
        if not (need in lowered if isinstance(need, bytes) else any(_has(choice, lowered) for choice in need)):
            return False
    return True


@lru_cache(maxsize=1024)
def _needs_of(pattern: str | bytes) -> _Needs:
    return _needs(re._parser.parse(pattern))  # type: ignore[attr-defined]


def _needs(sequence: Iterable[tuple[Any, Any]]) -> _Needs:
    needs: list[bytes | tuple[_Needs, ...]] = []
    literal = bytearray()
    for operator, argument in sequence:
        literal.append(argument if operator.name == "LITERAL" and 0 < argument < 128 else ord(" "))
        if operator.name == "BRANCH":
            choices = tuple(map(_needs, argument[1]))
            needs += [choices] if all(choices) else []
        elif operator.name in ("SUBPATTERN", "ASSERT") or (operator.name in _REPEATS and argument[0]):
            needs += _needs(argument[-1])
    needs += bytes(literal).lower().split()
    # The longest word is the most likely to be absent.
    return tuple(sorted(needs, key=lambda need: -len(need) if isinstance(need, bytes) else 0))
