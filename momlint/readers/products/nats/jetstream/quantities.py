"""Reads the counts, sizes and durations of streams and their limits. Each function returns None for unknown text."""

from __future__ import annotations

import re
from typing import Final

#: Matches ``1024``, ``10GB`` and ``512 MiB``. The groups hold the number and the first letter of the optional
#: multiplier.
_SIZE: Final = re.compile(r"(?i)([0-9]{1,19}) ?(?:([kmgtpe])i?)?b?")
_PERIOD: Final = re.compile(r"([0-9]{1,19}(?:\.[0-9]{1,9})?)(ms|[smhdw])")
_SECONDS: Final = {"ms": 0.001, "s": 1, "m": 60, "h": 3_600, "d": 86_400, "w": 604_800}


def count_of(text: str) -> int | None:
    """Return a whole number. Negative numbers mean that there is no limit, so they give None."""
    return int(text) if re.fullmatch(r"[0-9]{1,19}", text) else None


def bytes_of(text: str, base: int) -> int | None:
    """Return a size in bytes. The tools disagree on units such as ``G``, so the caller picks 1000 or 1024."""
    match = _SIZE.fullmatch(text)
    if match is None:
        return None
    exponent = "kmgtpe".index(match[2].lower()) + 1 if match[2] else 0
    return int(int(match[1]) * base**exponent)


def seconds_of(text: str) -> float | None:
    """Return the seconds of a duration such as ``1h30m``. A plain number counts nanoseconds."""
    if (nanoseconds := count_of(text)) is not None:
        return nanoseconds / 1e9
    if not text or _PERIOD.sub("", text):
        return None
    return sum(float(number) * _SECONDS[unit] for number, unit in _PERIOD.findall(text))
