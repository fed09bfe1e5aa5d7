"""Provide numpy helpers for sorted keys and for ragged arrays, which store lists of different lengths in one array."""

from __future__ import annotations

from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

T = TypeVar("T", np.int32, np.int64, np.intp)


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
