"""Finds the routing entries whose path a colour changes, without following the paths in each colour.

The next hops to a destination form trees. In depth-first order, the entries whose path leads through a given entry are
one run: its *subtree*. A colour can change a path only within the subtrees of the entries that it changes, so an
entry's position in them follows from a subtraction. The *cell* of an entry is ``row * n + loc``.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arrays import ValueIndex, distinct, runs, segment_starts
from momlint.model.routed.overlay import NO_HOP, Packing


class Subtrees:
    """The trees of some next hops (int32[row, loc]). A tree ends at a cell with `NO_HOP`, or in a loop."""

    def __init__(self, hop: NDArray[np.int32]) -> None:
        row_start = np.arange(len(hop))[:, None] * hop.shape[1]
        parent = np.where(hop == NO_HOP, -1, row_start + hop).ravel()
        onward = parent.copy()
        levels = _depths(parent)
        on_loop = lowest = np.zeros(0, np.intp)
        if sum(cells.size for _, cells in levels) < parent.size:
            on_loop, lowest = _loops(parent, hop.shape[1])
            parent[lowest] = -1
            levels = _depths(parent)
        #: The number of cells in the subtree of each cell.
        self.size = np.ones(parent.size, np.intp)
        for _, cells in reversed(levels[1:]):
            np.add.at(self.size, parent[cells], self.size[cells])
        #: The position of each cell in `order`.
        self.first = np.zeros(parent.size, np.intp)
        after_parent = np.zeros(1, np.intp)
        for which, cells in levels:
            sizes = self.size[cells]
            before = np.cumsum(sizes) - sizes
            eldest = segment_starts(which)
            after_parent[which[eldest]] -= before[eldest]
            self.first[cells] = first = after_parent[which] + before
            after_parent = first + 1
        #: The cells in depth-first order.
        self.order = np.empty(parent.size, np.intp)
        self.order[self.first] = np.arange(parent.size)
        #: The cell whose subtree holds all paths through each cell. A loop is cut open at its lowest cell.
        self.top = np.arange(parent.size)
        self.top[on_loop] = lowest
        #: The position of each cell's next hop, relative to its own.
        self.step = self.first[onward] - self.first


class Upstream:
    """The entries whose normal path leads through some *marked* cells, separately in each of several groups.

    A group stands for a colour and a row. `group` numbers that of each mark from 0 to `groups` - 1. The attributes
    `group` and `cell` describe the entries, which ascend by group. `marks` holds the entry of each mark.
    """

    def __init__(self, subtrees: Subtrees, groups: int, group: NDArray[np.int64], cells: NDArray[np.int64]) -> None:
        self._subtrees = subtrees
        self._packing = Packing(subtrees.order.size)
        top = subtrees.top[cells]
        start = self._packing.pack(group, subtrees.first[top])
        ordered = np.argsort(start, kind="stable")
        start, size = start[ordered], subtrees.size[top[ordered]]
        is_outermost = np.ones(start.size, np.bool_)
        is_outermost[1:] = start[1:] >= np.maximum.accumulate(start + size)[:-1]

        # Each outermost subtree is one run of entries. A last, empty run serves the groups without a mark.
        self._start, size = start[is_outermost], size[is_outermost]
        run_group, first = self._packing.split(self._start)
        self._first, self._size = np.append(first, 0), np.append(size, 0).astype(np.uintp)
        self._first_entry = np.append(0, np.cumsum(size))
        self._run = np.full(groups, -1)
        self._run[run_group] = np.arange(run_group.size)
        self._has_several = np.bincount(run_group, minlength=groups) > 1
        run, position = runs(first, size)
        self.group, self.cell = run_group[run], subtrees.order[position]
        self.marks = self.find(group, cells)

    def find(self, group: NDArray[np.int64], cells: NDArray[np.int64]) -> NDArray[np.intp]:
        """Return the entry of each cell in its group, or -1 if its path meets no mark."""
        position, run = self._subtrees.first[cells], self._run[group]
        if self._has_several.any():
            unsure = np.flatnonzero(self._has_several[group])
            found = np.searchsorted(self._start, self._packing.pack(group[unsure], position[unsure]), "right") - 1
            is_in_group = self._packing.first(self._start[found]) == group[unsure]
            run[unsure] = np.where(is_in_group, found, -1)
        position -= self._first[run]
        # As an unsigned number, a negative position exceeds every size.
        is_inside = position.view(np.uintp) < self._size[run]
        position += self._first_entry[run]
        return np.where(is_inside, position, -1)

    def next_marks(self, length: NDArray[Any] | None = None) -> tuple[NDArray[np.intp], NDArray[Any]]:
        """Return the index of the first mark on each entry's path, and the distance to it, by pointer doubling.

        A mark is its own first one. `length` holds the length of each entry's hop. Without it, the distances are empty.
        """
        pointer = np.arange(self.cell.size) + self._subtrees.step[self.cell]
        pointer[self.marks] = self.marks
        distance = np.zeros(0, np.int64)
        if length is not None:
            distance = length.copy()
            distance[self.marks] = 0
        while not np.array_equal(further := pointer[pointer], pointer):
            if length is not None:
                distance += distance[pointer]
            pointer = further
        index = np.empty(self.cell.size, np.intp)
        index[self.marks] = np.arange(self.marks.size)
        return index[pointer], distance


def _depths(parent: NDArray[np.intp]) -> list[tuple[NDArray[np.intp], NDArray[np.intp]]]:
    """Return the cells at each depth, and the position of each one's parent in the level before. Those ascend."""
    children = ValueIndex(parent, parent.size)
    ends = np.flatnonzero(parent < 0)
    levels = [(np.zeros(ends.size, np.intp), ends)]
    while levels[-1][1].size:
        levels.append(children.members(levels[-1][1]))
    return levels[:-1]


def _loops(parent: NDArray[np.intp], longest: int) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Return the cells on loops of at most `longest` cells, and the lowest cell of each one's loop."""
    lowest = np.arange(parent.size)
    pointer = np.where(parent < 0, lowest, parent)
    for _ in range(longest.bit_length()):
        lowest = np.minimum(lowest, lowest[pointer])
        pointer = pointer[pointer]
    on_loop = distinct(pointer[parent[pointer] >= 0])
    return on_loop, lowest[on_loop]
