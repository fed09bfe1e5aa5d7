"""Store many sets of colours (failure scenarios) as one flat array of sorted ids plus a start offset for each set.

Set r is ``listed[start[r]:start[r + 1]]``. For example, {0, 2}, {} and {1} are stored as ``listed = [0, 2, 1]`` and
``start = [0, 2, 2, 3]``. Recovery tables keep the colours of their routes in this form.
"""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.ragged import ramp

#: The maximum number of elements in a temporary array.
BLOCK = 1 << 22


def starts_of(lengths: NDArray[np.integer]) -> NDArray[np.int64]:
    """Return the start offset of each set, followed by the total length (int64[R + 1])."""
    start = np.zeros(lengths.size + 1, np.int64)
    np.cumsum(lengths, out=start[1:])
    return start


def gather(
    start: NDArray[np.int64], listed: NDArray[np.int32], rows: NDArray[np.integer]
) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the offsets and flat array of the sets selected by `rows`, in that order."""
    lengths = start[1:][rows] - start[rows]
    return starts_of(lengths), listed[np.repeat(start[rows], lengths) + ramp(lengths)]


def complement(start: NDArray[np.int64], listed: NDArray[np.int32], colours: int) -> NDArray[np.int32]:
    """Return the complement of each set within ``range(colours)``, as one flat array."""
    rows = start.size - 1
    lengths = np.diff(start)
    step = max(1, BLOCK // max(colours, 1))
    parts = []
    for first in range(0, rows, step):
        block = slice(first, min(first + step, rows))
        outside = np.ones((block.stop - first, colours), bool)
        inside = listed[start[block.start] : start[block.stop]]
        outside[np.repeat(np.arange(block.stop - first), lengths[block]), inside] = False
        parts.append(np.nonzero(outside)[1].astype(np.int32))
    return np.concatenate(parts) if parts else np.zeros(0, np.int32)


def compact(
    start: NDArray[np.int64], listed: NDArray[np.int32], inverted: NDArray[np.bool_], colours: int
) -> tuple[NDArray[np.int64], NDArray[np.int32], NDArray[np.bool_]]:
    """Shorten the colour lists of recovery routes by listing the exceptions where those are fewer.

    A set with over half of the colours is stored as its complement, as `RecoveryTable` requires.
    """
    lengths = np.diff(start)
    size = np.where(inverted, colours - lengths, lengths)
    should_invert = 2 * size > colours
    is_flipped = should_invert != inverted
    if not is_flipped.any():
        return start, listed, inverted
    flipped = np.flatnonzero(is_flipped)
    new_lengths = np.where(is_flipped, colours - lengths, lengths)
    new_start = starts_of(new_lengths)
    result = np.empty(int(new_start[-1]), np.int32)
    unchanged = np.flatnonzero(~is_flipped)
    for rows, values in (
        (unchanged, gather(start, listed, unchanged)[1]),
        (flipped, complement(*gather(start, listed, flipped), colours)),
    ):
        row_lengths = new_lengths[rows]
        result[np.repeat(new_start[rows], row_lengths) + ramp(row_lengths)] = values
    return new_start, result, should_invert


def first_absent(start: NDArray[np.int64], listed: NDArray[np.int32]) -> NDArray[np.int64]:
    """Return the smallest non-negative integer missing from each set.

    Sets are strictly ascending, so element i equals i up to the first gap.
    """
    lengths = np.diff(start)
    row = np.repeat(np.arange(lengths.size), lengths)
    return np.bincount(row[listed == ramp(lengths)], minlength=lengths.size)
