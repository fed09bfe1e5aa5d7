"""Limit the number of random examples in tests.

Tests run a tenth of their examples by default. ``MOMLINT_TEST_ALL=1`` or ``scripts/check --all`` runs all of them.
"""

from __future__ import annotations

import os

#: True if tests run all their examples.
ALL = os.environ.get("MOMLINT_TEST_ALL") == "1"
_SHARE = 10


def examples(count: int) -> int:
    """Return the number of examples to run out of `count`."""
    return count if ALL else count // _SHARE


#: The factor by which ``MOMLINT_TEST_SCALE`` lengthens each series.
SCALE = int(os.environ.get("MOMLINT_TEST_SCALE", "1"))


def seeds(count: int, first: int = 0) -> range:
    """Return the seeds of a series. CI runs exactly `count` of them."""
    return range(first, first + count * SCALE)
