"""Size the series of random tests.

The number in a test is the number that CI runs. ``MOMLINT_TEST_SCALE=20`` makes each series 20 times as long.
"""

from __future__ import annotations

import os

#: The factor for a count of random examples, such as Hypothesis's ``max_examples``.
SCALE = int(os.environ.get("MOMLINT_TEST_SCALE", "1"))


def seeds(count: int, first: int = 0) -> range:
    """Return the seeds of a series. CI runs exactly `count` of them."""
    return range(first, first + count * SCALE)
