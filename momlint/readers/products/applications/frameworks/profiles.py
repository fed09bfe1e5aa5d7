"""Decides which profiles are active, and which documents and keys apply with them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from momlint.source.origin import Sourced

_TOKEN: Final = re.compile(r"[!&|()]|[^\s!&|()]++(?: ++[^\s!&|()]++)*+")
_MAX_TOKENS: Final = 100


def items_of(text: str) -> list[str]:
    """Split a list with commas."""
    return [*filter(None, map(str.strip, text.split(",")))]


def with_groups(profiles: Sequence[str], members_of: Callable[[str], Sequence[str]]) -> list[str]:
    """Return the profiles, each followed by the members of its group. A profile keeps its first position."""
    expanded: dict[str, None] = {}
    pending = [*reversed(profiles)]
    while pending:
        profile = pending.pop()
        if profile not in expanded:
            expanded[profile] = None
            pending += reversed(members_of(profile))
    return [*expanded]


def matches(condition: str, profiles: Sequence[str]) -> bool:
    """Return whether one of the expressions in a list such as ``docker, cloud & !test`` holds."""
    return any(_holds(iter(_TOKEN.findall(text)[:_MAX_TOKENS]), profiles) for text in items_of(condition))


def _holds(tokens: Iterator[str], profiles: Sequence[str]) -> bool:
    """Evaluate up to the closing bracket. Spring allows only one kind of operator between two brackets."""
    operands: list[bool] = []
    needs_all = is_negated = False
    for token in tokens:
        if token == ")":
            break
        if token == "!":
            is_negated = not is_negated
        elif token in ("&", "|"):
            needs_all = token == "&"
        else:
            operand = _holds(tokens, profiles) if token == "(" else token in profiles
            operands.append(operand != is_negated)
            is_negated = False
    return all(operands) if needs_all else any(operands)


def prefixed_values(values: Mapping[str, Sourced], profile: str) -> dict[str, Sourced]:
    """Return the keys such as ``%prod.host``, ``%dev,prod.host`` and ``_PROD_HOST`` without their prefix."""
    selected = {}
    # A key with fewer profiles takes precedence.
    for key in sorted(values, key=lambda key: -key.count(",")):
        prefix, _, rest = key.partition(".")
        if prefix.startswith("%") and profile in items_of(prefix[1:]):
            selected[rest] = values[key]
        elif key.startswith(f"_{profile.upper()}_"):
            selected[key[len(profile) + 2 :]] = values[key]
    return selected
