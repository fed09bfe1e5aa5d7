"""Formats names and numbers for messages. This module imports nothing from momlint."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

#: How many names a sentence lists before it counts the rest.
LISTED = 4


def joined(words: Sequence[str], conjunction: str = "and") -> str:
    """Join words as ``a``, ``a and b`` or ``a, b and c``."""
    if len(words) < 2:
        return "".join(words)
    return f"{', '.join(words[:-1])} {conjunction} {words[-1]}"


def listed(names: Sequence[str], most: int = LISTED, *, plain: bool = False) -> str:
    """List the first `most` names and count the rest. Names are put in backticks unless `plain` is set."""
    shown = list(names[:most]) if plain else [f"`{name}`" for name in names[:most]]
    if len(names) > most:
        shown.append(f"{len(names) - most:,} more")
    return joined(shown)


def counted(number: int, noun: str, plural: str | None = None) -> str:
    """Format a count with its noun, such as ``1 pair`` or ``50,000 pairs``. `plural` gives an irregular plural."""
    return f"{number:,} {noun if number == 1 else plural or noun + 's'}"


def arrow(walk: Iterable[str]) -> str:
    """Format a path as ``1 → 2 → 4``."""
    return " → ".join(walk)


def without_lines(message: str) -> str:
    """Remove the line numbers from `message`, because they change when lines are inserted above."""
    return re.sub(r"\b(lines?) [0-9]+(?:(?:, | and )[0-9]+)*", r"\1", message)
