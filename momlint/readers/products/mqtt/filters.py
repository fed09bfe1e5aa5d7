"""Validates and compares MQTT topic filters."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from momlint.model.network.model import Filter
from momlint.model.network.topics import MQTT_FILTERS

#: The prefix of a shared subscription. The group is absent in EMQX's ``$queue/``.
SHARED: Final = re.compile(r"\$(?:share/([^/]+)|queue)/")
#: A null character, a wildcard that is not a whole level, or a `#` before the end.
_MISPLACED: Final = re.compile(r"[\0+#](?:(?<=\0)|(?<=[^/].)|[^/]|(?<=#)/)")
SYNTAX: Final = MQTT_FILTERS
covers, intersection = SYNTAX.covers, SYNTAX.intersection
overlap = lru_cache(maxsize=1024)(SYNTAX.overlap)


def is_filter(text: str) -> bool:
    """Return whether `text` is a valid topic filter (MQTT 3.1.1, section 4.7)."""
    return 0 < len(text.encode("utf-8", "surrogatepass")) <= 65535 and not _MISPLACED.search(text)


def published(entry: Filter) -> str:
    """Return the filter for the topics that arrive at the other end."""
    return entry.to or entry.add + entry.pattern.removeprefix(entry.strip)


def narrowed(entry: Filter, filter_: str) -> Filter:
    """Return an entry that renames like `entry`, for a part of its topics."""
    return entry._replace(pattern=filter_, strip=entry.strip if filter_.startswith(entry.strip) else "")
