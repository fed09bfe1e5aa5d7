"""Translates the patterns of shells and regular expressions, such as ``QM[12]`` and ``!edge-*``, into selectors."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection
from fnmatch import fnmatchcase

_ALTERNATIVES = re.compile(r"[{(]([^{}():,|]*[,|][^{}():]*)[})]")
_RANGE = re.compile(r"[{\[](\d{1,6})(?:\.\.|:)(\d{1,6})[}\]]")
#: The help lists at most this many selectors.
_MAX_ITEMS = 12
_MAX_LENGTH = 200


def foreign_pattern_advice(text: str, select: Callable[[str], Collection[str]]) -> str | None:
    """Return the help for a pattern in another syntax, or None. `select` returns the brokers of a selector."""
    if len(text) > _MAX_LENGTH:
        return None
    positive = text.removeprefix("!")
    is_negated = positive != text
    items: list[str] = []
    patterns = _expanded(positive.removeprefix("^").removesuffix("$"))
    for pattern in patterns:
        if select(pattern):
            items.append(pattern)
        elif select(glob := re.sub(r"\.[*+]", "*", pattern)):
            items.append(glob)
        elif re.search(r"[?\[\\]", glob):
            items += [name for name in select("*") if fnmatchcase(name, glob.replace(r"\d", "[0-9]"))]
    if not items or items == [text]:
        return None
    if max(len(items), len(patterns)) > _MAX_ITEMS:
        return "the only wildcard is `*`; give these brokers a tag, and select them as in `{tag: edge}`"
    listed = json.dumps(items, ensure_ascii=False)
    if is_negated:
        return f"write `{{except: {listed}}}` to select all other brokers, and add `name` or `tag` to select fewer"
    if len(items) == 1:
        return f"the only wildcard is `*`, so write `{listed[1:-1]}`"
    return f"the only wildcard is `*`, so list the alternatives: `{listed}`"


def _expanded(pattern: str) -> list[str]:
    """Expand ``{a,b}``, ``(a|b)``, ``a|b`` and ``{1..3}``. Stop once there are too many patterns to list."""
    if match := _ALTERNATIVES.search(pattern):
        values = re.split(r"[,|]", match[1])
    elif match := _RANGE.search(pattern):
        numbers = range(int(match[1]), int(match[2]) + 1)[: _MAX_ITEMS + 1]
        values = [str(number).zfill(len(match[1])) for number in numbers] or [""]
    else:
        return [part.strip() for part in re.split(r"[,|]", pattern)]
    patterns: list[str] = []
    for value in values:
        if len(patterns) > _MAX_ITEMS:
            break
        patterns += _expanded(pattern[: match.start()] + value.strip() + pattern[match.end() :])
    return patterns
