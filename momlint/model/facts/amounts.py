"""Reads and writes durations such as ``8h``, and rates such as ``30/min``, as exact fractions."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from fractions import Fraction

#: The seconds in each unit, from the longest unit to the shortest.
UNITS: Final = {"d": 86_400, "h": 3_600, "min": 60, "s": 1}
_NUMBER: Final = r"([0-9]{1,15}(?:\.[0-9]{1,9})?)"
DURATION: Final = rf"{_NUMBER}(s|min|h|d)"
RATE: Final = rf"{_NUMBER}/(s|min|h|d)"
#: The value of a limit that a queue does not have.
UNLIMITED: Final = "unlimited"


def _parts(pattern: str, text: str) -> tuple[Fraction, int]:
    from fractions import Fraction  # imported late to keep start-up fast

    match = re.fullmatch(pattern, text)
    assert match is not None
    return Fraction(match[1]), UNITS[match[2]]


@lru_cache(1 << 10)
def seconds_of(duration: str) -> Fraction:
    """Return the length of a valid duration."""
    number, unit = _parts(DURATION, duration)
    return number * unit


@lru_cache(1 << 10)
def per_second(rate: str) -> Fraction:
    """Return the messages per second of a valid rate."""
    number, unit = _parts(RATE, rate)
    return number / unit


def duration_text(seconds: Fraction | float, *, is_exact: bool = False) -> str:
    """Write a duration as a file may. Unless it `is_exact`, three units or more are rounded down to whole ones."""
    for unit, size in UNITS.items():
        if seconds >= 2 * size or seconds == size:
            if seconds % size == 0 or unit == "s":
                return f"{_decimal(seconds / size)}{unit}"
            if seconds >= 3 * size and not is_exact:
                return f"{int(seconds // size)}{unit}"
    return f"{_decimal(seconds)}s"


def rate_text(messages_per_second: Fraction) -> str:
    """Write a rate in the shortest unit that gives a whole number, or else at least one message."""
    units = [*reversed(UNITS.items())]
    for unit, size in units:
        if (messages_per_second * size).denominator == 1:
            return f"{int(messages_per_second * size):,}/{unit}"
    unit, size = next(((unit, size) for unit, size in units if messages_per_second * size >= 1), units[-1])
    return f"{_decimal(messages_per_second * size)}/{unit}"


def _decimal(number: Fraction | float) -> str:
    """Write a number with at most three decimal places, rounded down."""
    whole, thousandths = divmod(int(number * 1000), 1000)
    return f"{whole}.{thousandths:03}".rstrip("0").rstrip(".")
