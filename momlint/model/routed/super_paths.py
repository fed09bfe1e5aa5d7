"""Finds the required broker pairs whose delivery does not follow from another pair's delivery.

The NuSMV export needs a specification only for these pairs. A proved path through a and then b covers the pair (a, b)
only if a's own messages for b take the same path. Manually written tables need not have that property, so it is
checked. The reverse direction is never assumed.
"""

from __future__ import annotations

from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arrays import distinct
from momlint.model.routed.overlay import NO_HOP, Overlay, Packing
from momlint.model.routed.tables import NEVER, count_hops, usable_hops

#: The maximum number of 64-bit words in a temporary array.
_BLOCK = 1 << 21


def super_paths(overlay: Overlay, colour: int = 0) -> NDArray[np.bool_]:
    """Mark the *super-paths*: the required pairs whose path is not part of another required pair's path (bool[P]).

    Another pair (s, d) *covers* the pair (a, b) if three conditions hold. The message from s arrives at d. It passes a
    and then b. Between them, it takes the same path as a message from a to b. A proof for the super-paths is therefore
    a proof for all pairs. A pair whose message does not arrive is always a super-path.

    For example, take the line 1 – 2 – 3, plus a link 1 – 3 that only broker 1's entry for 2 uses::

        pair    path         covered by
        1 → 3   1, 2, 3      none: a super-path
        2 → 3   2, 3         1 → 3, which passes 2 and then 3
        1 → 2   1, 3, 2      none: 1 → 3 passes 1 and then 2, but not by way of 3; a super-path
        3 → 2   3, 2         1 → 2
    """
    if not overlay.pair_source.size:
        return np.ones(0, bool)
    source, dest = overlay.pair_source, overlay.pair_dest
    walks = _Walks(overlay, colour)
    covered = np.zeros((overlay.n, walks.words), np.uint64)  # row a, bit b
    columns = distinct(dest)
    step = max(1, _BLOCK // (overlay.n * walks.words))
    for first in range(0, columns.size, step):
        block = columns[first : first + step]
        passed, further = walks.passed(block, source, dest)
        agree = walks.agreeing(block)
        # A path from further upstream covers all matching pairs. A pair's own path does not cover the pair itself.
        row, at = np.nonzero(further)
        np.bitwise_or.at(covered, at, agree[row, at])
        row, at = np.nonzero(passed & ~further)
        np.bitwise_or.at(covered, at, agree[row, at] & ~walks.single[block[row]])
    # Read bit `dest` of each source's bit set.
    pair_bit = covered[source, dest >> 6] >> (dest & 63).astype(np.uint64)
    return np.asarray(pair_bit & np.uint64(1) == 0)


class _Walks:
    """The message paths of one colour. Sets of brokers are bit sets of `words` 64-bit words."""

    def __init__(self, overlay: Overlay, colour: int) -> None:
        n = self.n = overlay.n
        self.usable = usable_hops(overlay, colour)
        self.hops = count_hops(self.usable, np.arange(n))
        # Bit b of same[hop_of[d, loc]] is set if loc has the same next hop for b and d. Only used hops are stored.
        dest, loc = np.nonzero(self.usable != NO_HOP)
        used, which = np.unique(overlay.keys.pair(loc, self.usable[dest, loc]), return_inverse=True)
        self.same = _bits(used.size, n, which, dest)
        self.hop_of = np.full((n, n), -1, np.int32)
        self.hop_of[dest, loc] = which
        #: Row b is the bit set that contains only b.
        self.single = _bits(n, n, np.arange(n), np.arange(n))
        self.words = self.same.shape[1]

    def passed(
        self, block: NDArray[np.int32], source: NDArray[np.int32], dest: NDArray[np.int32]
    ) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """Mark the brokers that required messages visit on their way to a block of destinations.

        Only delivered messages count. The result is two bool[block, N] masks: with and without the sources.
        """
        chosen = np.zeros(self.n, bool)
        chosen[block] = True
        asked = chosen[dest]
        row, start = np.searchsorted(block, dest[asked]), source[asked]
        arrives = self.hops[block][row, start] != NEVER
        passed = np.zeros((block.size, self.n), bool)
        passed[row[arrives], start[arrives]] = True
        further = np.zeros_like(passed)
        for row, at in reversed(self._by_hops(block)):
            coming = passed[row, at]
            onward = self.usable[block[row[coming]], at[coming]]
            passed[row[coming], onward] = True
            further[row[coming], onward] = True
        return passed, further

    def agreeing(self, block: NDArray[np.int32]) -> NDArray[np.uint64]:
        """Return the brokers on each path that a message addressed to them would reach by the same hops.

        The result has one bit set per destination in the block and source ([block, N]).
        """
        agree = np.zeros((block.size, self.n, self.words), np.uint64)
        for row, at in self._by_hops(block):
            onward = self.usable[block[row], at]
            agree[row, at] = (agree[row, onward] | self.single[onward]) & self.same[self.hop_of[block[row], at]]
        return agree

    def _by_hops(self, block: NDArray[np.int32]) -> list[tuple[NDArray[np.int64], NDArray[np.int64]]]:
        """Group the routing entries that deliver by their hop count, nearest first.

        Each entry is (index in `block`, broker).
        """
        count = self.hops[block].ravel()
        order = np.argsort(count, kind="stable").astype(np.int64)
        levels = np.searchsorted(count[order], np.arange(1, int(count.max()) + 2))
        place = Packing(self.n)
        return [place.split(order[first:last]) for first, last in pairwise(levels.tolist())]


def _bits(rows: int, width: int, row: NDArray[np.integer], bit: NDArray[np.integer]) -> NDArray[np.uint64]:
    """Build a bit matrix (uint64[rows, words]) with the given (row, bit) positions set."""
    words = max(1, -(-width // 64))
    dense = np.zeros((rows, words * 64), bool)
    dense[row, bit] = True
    return np.packbits(dense, axis=1, bitorder="little").view(np.uint64)
