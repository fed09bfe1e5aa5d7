"""Build the transition function for the CTL and NuSMV models.

Every broker has exactly one successor per destination and colour. A delivered or dropped message stays at its broker.
The function is stored as a base plus per-colour differences.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.arcs import hop_index
from momlint.analysers.routed.overlay.keys import Keys

if TYPE_CHECKING:
    from numpy.typing import NDArray

from momlint.analysers.routed.overlay.form import Overlay, partial_table


@dataclass(frozen=True, slots=True, eq=False)
class Moves:
    """The successor of every broker, for each destination and colour.

    - ``base[dest, loc]`` (int32[N, N]): the successor in normal operation. It is ``loc`` itself at the destination and
      wherever the message stops.
    - ``key`` (int64[E], sorted, unique): ``(colour * N + dest) * N + loc`` for each successor that differs in a colour.
    - ``next`` (int32[E]): the successor for each key.
    """

    n: int
    colours: int
    base: NDArray[np.int32]
    key: NDArray[np.int64]
    next: NDArray[np.int32]

    def column(self, colour: int, dest: int) -> NDArray[np.int32]:
        """Return the next hops of all brokers for one destination in one colour (int32[N])."""
        successors: NDArray[np.int32] = self.base[dest].copy()
        first = Keys(self.n).pack(colour, dest, 0)
        start, end = np.searchsorted(self.key, (first, first + self.n))
        successors[self.key[start:end] - first] = self.next[start:end]
        return successors


def moves(overlay: Overlay) -> Moves:
    """Build the transition function of the routed destinations. A dropped message stays at its broker."""
    n, colours, keys, dests = overlay.n, overlay.colours, overlay.keys, overlay.destinations
    # Number the pairs of linked brokers. `number` is -1 for the other pairs.
    pair, first_arc = np.unique(keys.pair(overlay.arc_tail, overlay.arc_head), return_index=True)
    number = hop_index(n, overlay.arc_tail[first_arc], overlay.arc_head[first_arc])

    # In the base, a message stays at its destination and wherever its next hop is missing or unlinked.
    loc, base = np.arange(n, dtype=np.int32), overlay.base[dests]
    base = np.where(base >= 0, base, loc)
    base[np.arange(dests.size), dests] = dests
    base = np.where(number[loc, base] >= 0, base, loc).astype(np.int32)

    dead = _dead_pairs(overlay, pair, first_arc)
    stopped, hops = [], []
    # If a base hop has failed, the message stays unless the colour overrides the entry.
    by_pair = np.argsort(number[loc, base], axis=None, kind="stable")
    sorted_pairs = number[loc, base].ravel()[by_pair].astype(np.int64)
    for colour, which in zip(*np.nonzero(dead), strict=True):
        start, end = np.searchsorted(sorted_pairs, (which, which + 1))
        row, at = keys.split_cell(by_pair[start:end].astype(np.int64))
        stopped.append(keys.pack(int(colour), dests[row], at))
        hops.append(at.astype(np.int32))
    failed = np.concatenate(stopped) if stopped else np.zeros(0, np.int64)
    stays = np.concatenate(hops) if hops else np.zeros(0, np.int32)

    # A delta moves the message only over a link that works in its colour.
    colour, dest, at = keys.split(overlay.delta_key)
    hop = np.where(overlay.delta_next >= 0, overlay.delta_next, at)
    which = number[at, hop]
    usable = (which >= 0) & ~dead[colour, np.maximum(which, 0)] if pair.size else np.zeros(hop.size, bool)
    hop = np.where(usable & (at != dest), hop, at).astype(np.int32)

    # The colour's own entries win, so they come first and `unique` keeps the first.
    key = np.concatenate((overlay.delta_key, failed))
    key, first = np.unique(key, return_index=True)
    hop = np.concatenate((hop, stays))[first]
    base = partial_table(overlay.routed, base)
    differs = hop != base[keys.split(key)[1:]]
    return Moves(n, colours, base, key[differs], hop[differs])


def _dead_pairs(overlay: Overlay, pair: NDArray[np.int64], first_arc: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Return a mask (bool[C, P]) of the neighbour pairs that have no working link, for each colour."""
    if not pair.size:
        return np.zeros((overlay.colours, 0), bool)
    dead = overlay.failed_link[:, overlay.arc_link]
    dead = np.logical_and.reduceat(dead, first_arc, axis=1)
    tail, head = overlay.keys.split_pair(pair)
    result: NDArray[np.bool_] = dead | overlay.failed_broker[:, tail] | overlay.failed_broker[:, head]
    return result
