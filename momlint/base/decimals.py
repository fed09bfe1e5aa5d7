"""Converts decimals to exact fractions and back, so that 0.1 + 0.2 equals 0.3.

This module imports nothing from momlint.
"""

from __future__ import annotations

from decimal import Decimal, localcontext
from fractions import Fraction


def decimal_of(value: float) -> Fraction:
    """Return the shortest decimal that rounds to `value`, which is the number that the user wrote."""
    return Fraction(Decimal(repr(float(value))))


def written(value: Fraction) -> str:
    """Format a finite decimal fraction with all its digits."""
    with localcontext() as exact:
        # This precision is enough for any finite decimal with this denominator.
        exact.prec = len(str(value.numerator)) + 4 * len(str(value.denominator)) + 1
        return f"{(Decimal(value.numerator) / Decimal(value.denominator)).normalize():f}"
