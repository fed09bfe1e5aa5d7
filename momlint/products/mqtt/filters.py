"""Validates and compares MQTT topic filters."""

from __future__ import annotations

import re
from typing import Final

from momlint.network.model import Filter

#: The prefix of a shared subscription. The group is absent in EMQX's ``$queue/``.
SHARED: Final = re.compile(r"\$(?:share/([^/]+)|queue)/")


def is_filter(text: str) -> bool:
    """Return whether `text` is a valid topic filter (MQTT 3.1.1, section 4.7)."""
    if not text or len(text.encode("utf-8", "surrogatepass")) > 65535 or "\0" in text:
        return False
    levels = text.split("/")
    last = len(levels) - 1
    return all(
        level == "+" or (level == "#" and place == last) or ("+" not in level and "#" not in level)
        for place, level in enumerate(levels)
    )


def covers(wide: str, narrow: str) -> bool:
    """Return whether `wide` matches every topic that `narrow` matches."""
    left, right = wide.split("/"), narrow.split("/")
    if narrow.startswith("$") and left[0] in ("+", "#"):
        return False
    for index, level in enumerate(left):
        if level == "#":
            return True
        if index >= len(right) or right[index] == "#" or level not in ("+", right[index]):
            return False
    return len(left) == len(right)


def overlap(pattern: str, other: str) -> bool:
    """Return whether some topic matches both filters."""
    if pattern.startswith("$") != other.startswith("$"):
        return False
    short, long = sorted((pattern.split("/"), other.split("/")), key=len)
    for pair in zip(short, long, strict=False):
        if "#" in pair:
            return True
        if pair[0] != pair[1] and "+" not in pair:
            return False
    return long[len(short) :] in ([], ["#"])


def intersection(pattern: str, other: str) -> str | None:
    """Return the filter for the topics that match both filters, or None if there are none."""
    if not overlap(pattern, other):
        return None
    left, right = pattern.split("/"), other.split("/")
    levels: list[str] = []
    for index, (first, second) in enumerate(zip(left, right, strict=False)):
        if "#" in (first, second):
            return "/".join(levels + (right if first == "#" else left)[index:])
        levels.append(second if first == "+" else first)
    return "/".join(levels) or None


def published(entry: Filter) -> str:
    """Return the filter for the topics that arrive at the other end."""
    return entry.to or entry.add + entry.pattern.removeprefix(entry.strip)


def narrowed(entry: Filter, filter_: str) -> Filter:
    """Return an entry that renames like `entry`, for a part of its topics."""
    return entry._replace(pattern=filter_, strip=entry.strip if filter_.startswith(entry.strip) else "")
