"""Size the series of random tests, and the samples of costly tables.

The number in a test is the number that CI runs. ``MOMLINT_TEST_SCALE=20`` makes each series 20 times as long.
"""

from __future__ import annotations

import os
import zlib
from collections import defaultdict
from collections.abc import Iterator, Sequence

import pytest

#: The factor for a count of random examples, such as Hypothesis's ``max_examples``.
SCALE = int(os.environ.get("MOMLINT_TEST_SCALE", "1"))


def seeds(count: int, first: int = 0) -> range:
    """Return the seeds of a series. CI runs exactly `count` of them."""
    return range(first, first + count * SCALE)


def sample_of(case_ids: Sequence[str], count: int) -> set[str]:
    """Choose `count` cases. Each has the most words that no earlier one has, so a cross product keeps its variants."""
    remaining = sorted(case_ids, key=lambda case_id: zlib.crc32(case_id.encode()))
    chosen, words = set(), set()
    while remaining and len(chosen) < count:
        case_id = max(remaining, key=lambda candidate: len(set(candidate.split("-")) - words))
        remaining.remove(case_id)
        chosen.add(case_id)
        words.update(case_id.split("-"))
    return chosen


def unsampled_cases(items: Sequence[pytest.Function]) -> Iterator[pytest.Function]:
    """Yield the cases that the marker ``sample`` leaves to the stage release."""
    cases = defaultdict(dict)
    for item in items:
        if item.get_closest_marker("sample") and not item.get_closest_marker("release"):
            cases[item.function][item.callspec.id] = item
    for by_id in cases.values():
        (count,) = next(iter(by_id.values())).get_closest_marker("sample").args
        chosen = sample_of([*by_id], count * SCALE)
        yield from (item for case_id, item in by_id.items() if case_id not in chosen)
