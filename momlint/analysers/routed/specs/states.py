"""Merge the paths of all colours to a destination into one small graph.

A broker whose normal path meets no changed next hop has the same path in a colour, and so satisfies the same formulas.
The graph therefore has one state for each broker in normal operation, and a further state only where a colour changes
the broker's path.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.keys import Keys, Packing
from momlint.analysers.routed.overlay.ragged import runs
from momlint.analysers.routed.overlay.subtrees import Subtrees, Upstream

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.moves import Moves

#: The most combinations of a destination, a colour and a broker in one batch. Few of them have a state.
_BLOCK = 1 << 24


class PathStates(NamedTuple):
    """The states of the messages for one destination, with the broker `loc` and the `successor` of each.

    The first `n` states are the brokers in normal operation. Each of the others has a `colour`.
    """

    n: int
    loc: NDArray[np.int64]
    successor: NDArray[np.int64]
    colour: NDArray[np.int64]

    def in_colours(self, is_chosen: NDArray[np.bool_]) -> PathStates:
        """Drop the states of the colours that are not chosen."""
        is_kept = np.concatenate((np.ones(self.n, np.bool_), is_chosen[self.colour]))
        if is_kept.all():
            return self
        number = np.cumsum(is_kept) - 1
        return PathStates(self.n, self.loc[is_kept], number[self.successor[is_kept]], self.colour[is_kept[self.n :]])


def path_states(moves: Moves, dests: Sequence[int]) -> Iterator[PathStates]:
    """Yield the states of each of some distinct destinations."""
    step = max(1, _BLOCK // max(moves.colours * moves.n, 1))
    for first in range(0, len(dests), step):
        yield from _batch(moves, np.array(dests[first : first + step], np.int64))


def _batch(moves: Moves, dests: NDArray[np.int64]) -> Iterator[PathStates]:
    n, keys, brokers = moves.n, Keys(moves.n), np.arange(moves.n)
    base = moves.base[dests]
    # A group is a row of `base` with a colour.
    groups = Packing(moves.colours)
    firsts = keys.pack(np.arange(moves.colours)[:, None], dests, 0)
    starts, ends = (np.searchsorted(moves.key, firsts + loc).T.ravel() for loc in (0, n))
    group, change = runs(starts, ends - starts)
    changed_loc = keys.loc_of(moves.key[change])
    subtrees = Subtrees(np.where(base == brokers, np.int32(NO_HOP), base))
    states = Upstream(subtrees, firsts.size, group, keys.cell(groups.first(group), changed_loc))

    row, loc = keys.split_cell(states.cell)
    hop = base.ravel()[states.cell]
    hop[states.marks] = moves.next[change]
    onward = states.find(states.group, keys.cell(row, hop))
    bounds = np.searchsorted(row, np.arange(dests.size + 1))
    successor, colour = np.where(onward < 0, hop, n + onward - bounds[row]), groups.second(states.group)
    for index, normal in enumerate(base):
        part = slice(bounds[index], bounds[index + 1])
        yield PathStates(
            n, np.concatenate((brokers, loc[part])), np.concatenate((normal, successor[part])), colour[part]
        )
