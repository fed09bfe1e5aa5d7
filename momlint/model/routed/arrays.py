"""Provides numpy helpers for sorted keys, and for ragged arrays, which store lists of different lengths in one array.

Set r is ``listed[start[r]:start[r + 1]]``. For example, {0, 2}, {} and {1} are stored as ``listed = [0, 2, 1]`` and
``start = [0, 2, 2, 3]``. Recovery tables keep the colours of their routes in this form.
"""

from __future__ import annotations

from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

#: The maximum number of elements in a temporary array.
BLOCK = 1 << 22

T = TypeVar("T", np.int32, np.int64, np.intp)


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


def segment_starts(values: NDArray[np.integer]) -> NDArray[np.intp]:
    """Return the start index of each run of equal values, for use with ``reduceat``."""
    if not values.size:
        return np.zeros(0, np.intp)
    return np.flatnonzero(np.concatenate(([True], values[1:] != values[:-1])))


def run_numbers(starts: NDArray[np.intp], size: int) -> NDArray[np.intp]:
    """Return the number of the run that each position is in. Starts ``[0, 2]`` and size 3 give ``[0, 0, 1]``."""
    return np.arange(starts.size).repeat(np.diff(starts, append=size))


def distinct(values: NDArray[T]) -> NDArray[T]:
    """Return the sorted distinct values.

    This avoids ``np.unique``, which imports ``numpy.ma`` (a tenth of the time to check a small file) and is slower for
    millions of keys.
    """
    ordered = np.sort(values, axis=None)
    return ordered[segment_starts(ordered)]


def ramp(times: NDArray[np.integer]) -> NDArray[np.intp]:
    """Concatenate ``range(t)`` for each t in `times`. For example, ``[2, 3]`` gives ``[0, 1, 0, 1, 2]``.

    ``np.repeat(start, times) + ramp(times)`` gives the indices of the runs that begin at `start`.
    """
    first: NDArray[np.intp] = np.cumsum(times) - times
    return np.arange(int(times.sum())) - np.repeat(first, times)


def runs(first: NDArray[np.integer], times: NDArray[np.integer]) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Return the sorted pairs (i, position) for the ``times[i]`` positions from ``first[i]``."""
    which = np.arange(times.size).repeat(times)
    position = (first + times - times.cumsum())[which]
    position += np.arange(which.size)
    return which, position


class ValueIndex:
    """Indexes the positions of an array by their values, from 0 to `size` - 1. Other values are ignored."""

    def __init__(self, values: NDArray[np.integer], size: int) -> None:
        positions = np.flatnonzero((values >= 0) & (values < size))
        # numpy radix-sorts 16-bit integers, about ten times faster than wider ones.
        kept = values[positions].astype(np.uint16 if size <= 1 << 16 else np.intp)
        self._order = positions[np.argsort(kept, kind="stable")]
        self._start = np.append(0, np.cumsum(np.bincount(kept, minlength=size)))

    def members(self, wanted: NDArray[np.integer]) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Return the sorted pairs (i, position) for which ``values[position] == wanted[i]``."""
        first = self._start[wanted]
        which, position = runs(first, self._start[wanted + 1] - first)
        return which, self._order[position]


def without(values: NDArray[np.int64], gone: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the sorted distinct values that are not in `gone`. This is a faster ``np.setdiff1d``."""
    values = distinct(values)
    return values[~among(values, distinct(gone))]


class Finder:
    """Looks up many values in a sorted array. A small hash table rejects most absent values early."""

    def __init__(self, ordered: NDArray[np.int64]) -> None:
        bits = min(max(int(ordered.size).bit_length() + 3, 8), 24)
        self._ordered = ordered
        self._mask = np.int64((1 << bits) - 1)
        self._some = np.zeros(1 << bits, np.bool_)
        self._some[ordered & self._mask] = True

    def find(self, values: NDArray[np.int64]) -> NDArray[np.intp]:
        """Return the index of each value in the array, or -1 if it is absent."""
        place = np.full(values.size, -1, np.intp)
        maybe = np.flatnonzero(self._some[values & self._mask])
        if maybe.size:
            chosen = values[maybe]
            at = np.minimum(np.searchsorted(self._ordered, chosen), self._ordered.size - 1)
            is_match = self._ordered[at] == chosen
            place[maybe[is_match]] = at[is_match]
        return place

    def has(self, values: NDArray[np.int64]) -> NDArray[np.bool_]:
        """Return whether each value is in the array."""
        return self.find(values) >= 0


def among(values: NDArray[np.int64], ordered: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return whether each value is in the sorted array."""
    if not ordered.size:
        return np.zeros(values.size, np.bool_)
    place = np.minimum(np.searchsorted(ordered, values), ordered.size - 1)
    return np.asarray(ordered[place] == values, np.bool_)
