"""Compute the summary statistics of simulation reports."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import median


def spread_of(values: Sequence[float | None]) -> dict[str, float] | None:
    """Return the minimum, median and maximum, ignoring None. Return None if there are no values."""
    known = [value for value in values if value is not None]
    if not known:
        return None
    return {"least": min(known), "median": round(median(known), 6), "most": max(known)}
