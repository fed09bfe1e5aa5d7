"""Compares Zenoh's key expressions.

``*`` matches one level, ``**`` any number of levels, and ``$*`` any text inside a level. No wildcard matches a level
that starts with ``@``. A topology may also write MQTT's ``+`` for ``*``, and a final ``#`` for ``**``.

The algebra of `momlint.model.network.topics` has neither wildcards inside a level nor levels that wildcards skip.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Final

ANY_LEVELS: Final = "**"
_ANY_TEXT: Final = "$*"
_VERBATIM: Final = "@"


@lru_cache(maxsize=4096)
def levels_of(key: str) -> tuple[str, ...]:
    """Split a key expression. Each wildcard for one level becomes ``$*``, and precedes an adjacent ``**``."""
    spellings = {"+": _ANY_TEXT, "*": _ANY_TEXT, "#": ANY_LEVELS}
    levels: list[str] = []
    for written in key.split("/"):
        level = spellings.get(written, written)
        if levels[-1:] == [ANY_LEVELS] and level in (_ANY_TEXT, ANY_LEVELS):
            levels.pop()
            levels += dict.fromkeys((level, ANY_LEVELS))
        else:
            levels.append(level)
    return tuple(levels)


def is_wildcard(level: str) -> bool:
    """Return whether one of the `levels_of` a key expression matches other text than itself."""
    return level == ANY_LEVELS or (_ANY_TEXT in level and not level.startswith(_VERBATIM))


def has_stray_star(key: str) -> bool:
    """Return whether a ``*`` is neither a whole level nor part of ``$*``. Zenoh refuses such a key."""
    return any("*" in level.replace(_ANY_TEXT, "") for level in levels_of(key) if level != ANY_LEVELS)


def has_empty_level(key: str) -> bool:
    """Return whether a key starts or ends with a slash, or has two in a row. Zenoh refuses such a key."""
    return "" in key.split("/")


def reserved_character(key: str) -> str:
    """Return a character that Zenoh refuses in a key, or an empty string. A ``$`` may only start ``$*``."""
    text = "".join(level.replace(_ANY_TEXT, "") for level in levels_of(key))
    return next((character for character in text if character in "#?$"), "")


def is_refused(key: str) -> bool:
    """Return whether a text is no key expression."""
    return has_empty_level(key) or bool(reserved_character(key)) or has_stray_star(key)


def includes(wide: str, narrow: str) -> bool:
    """Return whether `wide` matches all keys of `narrow`. Like Zenoh, this matches each ``**`` only with a ``**``."""
    return _align(levels_of(wide), levels_of(narrow), ANY_LEVELS, _level_includes, is_mutual=False)


def intersects(key: str, other: str) -> bool:
    """Return whether some key matches two key expressions."""
    return _align(levels_of(key), levels_of(other), ANY_LEVELS, _levels_intersect, is_mutual=True)


def _level_includes(wide: str, narrow: str) -> bool:
    if narrow == ANY_LEVELS or not is_wildcard(wide) or narrow.startswith(_VERBATIM):
        return wide == narrow
    return _align(_characters(wide), _characters(narrow), _ANY_TEXT, str.__eq__, is_mutual=False)


def _levels_intersect(level: str, other: str) -> bool:
    if not (is_wildcard(level) and is_wildcard(other)):
        return _level_includes(level, other) or _level_includes(other, level)
    return _align(_characters(level), _characters(other), _ANY_TEXT, str.__eq__, is_mutual=True)


def _characters(level: str) -> list[str]:
    return re.findall(r"(?s)\$\*|.", level)


def _align(
    left: Sequence[str], right: Sequence[str], star: str, matches: Callable[[str, str], bool], *, is_mutual: bool
) -> bool:
    """Return whether two sequences match item by item, where a `star` of `left` takes any run of items of `right`.

    With `is_mutual`, a star of `right` takes items of `left` too. ``**`` takes no verbatim level.
    """

    def is_taken(item: str) -> bool:
        return star != ANY_LEVELS or not item.startswith(_VERBATIM)

    pending = [(0, 0)]
    seen = set(pending)
    while pending:
        first, second = pending.pop()
        has_left, has_right = first < len(left), second < len(right)
        if not (has_left or has_right):
            return True
        steps = set()
        if has_left and left[first] == star:
            steps.add((first + 1, second))
            if has_right and is_taken(right[second]):
                steps.add((first, second + 1))
        if is_mutual and has_right and right[second] == star:
            steps.add((first, second + 1))
            if has_left and is_taken(left[first]):
                steps.add((first + 1, second))
        if not steps and has_left and has_right and matches(left[first], right[second]):
            steps.add((first + 1, second + 1))
        pending += steps - seen
        seen |= steps
    return False
