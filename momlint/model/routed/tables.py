"""Expands the next hops of an overlay into routing tables, and sums the hops or costs along their paths.

A table is a matrix: ``hop[dest, loc]`` is the next hop of broker ``loc`` for destination ``dest``. Paths are summed by
*pointer doubling*: each round replaces an entry's successor with its successor's successor, so log n rounds suffice.

`for_pairs` drops the entries that some messages cannot reach. `moves` gives the tables as the transition function of
the CTL and NuSMV models.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Literal, TypeVar

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arcs import hop_index, live_arcs
from momlint.model.routed.arrays import ValueIndex
from momlint.model.routed.overlay import NO_HOP, Keys, Overlay, partial_table

#: From this many deltas, it pays to remove the unused entries before a query.
MANY_DELTAS = 100_000

T = TypeVar("T", bound=np.generic)

#: The hop count of a message that does not arrive.
NEVER = -1


End = Literal["arrived", "stopped", "looped"]


def next_hops(overlay: Overlay, colour: int) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return the next hops and route indices of `colour`, including unusable ones (int32[dest, loc] each).

    The caller must not change the arrays, because they may be the overlay's own.
    """
    cells = overlay.n * overlay.n
    begin, end = np.searchsorted(overlay.delta_key, [colour * cells, (colour + 1) * cells])
    if begin == end:
        return overlay.base, overlay.base_row
    hop, row = overlay.base.copy(), overlay.base_row.copy()
    at = overlay.delta_key[begin:end] - colour * cells
    hop.reshape(-1)[at] = overlay.delta_next[begin:end]
    row.reshape(-1)[at] = overlay.delta_row[begin:end]
    return hop, row


def may_omit_entries(overlay: Overlay) -> bool:
    """Return whether `for_pairs` may give the engines only a part of an overlay."""
    return overlay.transit is not None and overlay.delta_key.size >= MANY_DELTAS


def for_pairs(overlay: Overlay, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> Overlay:
    """Return an overlay that forwards the messages of some pairs like a complete `overlay`, but may be smaller.

    No next hop leads through a non-transit broker, so only its own messages use its entries.
    """
    if not may_omit_entries(overlay) or 2 * sources.size > overlay.keys.cells:
        return overlay
    return only_entries(overlay, used_entries(overlay, sources, dests))


def used_entries(overlay: Overlay, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Mark (bool[dest, loc]) the entries of the given pairs, of the transit brokers, and of each broker for itself."""
    is_used = np.identity(overlay.n, np.bool_)
    is_used |= True if overlay.transit is None else overlay.transit
    is_used[dests, sources] = True
    return is_used


def only_entries(overlay: Overlay, kept: NDArray[np.bool_]) -> Overlay:
    """Return a complete overlay in which only the `kept` entries have next hops. `overlay` must hold those."""
    if kept.all():
        return overlay
    overlay = overlay.with_deltas(kept.reshape(-1)[overlay.keys.cell_of(overlay.delta_key)])
    base = np.where(kept, overlay.base[:], NO_HOP)
    return replace(overlay, base=base, base_row=overlay.base_row[:], routed=None, attached=None)


@dataclass(frozen=True, slots=True, eq=False)
class Moves:
    """The successor of every broker, for each destination and colour.

    - ``base[dest, loc]`` (int32[N, N]): the successor in normal operation. It is ``loc`` itself at the destination and
      wherever the message stops.
    - ``key`` (int64[E], sorted, unique): ``(colour * N + dest) * N + loc`` for each successor that differs in a colour.
    - ``next`` (int32[E]): the successor for each key.

    Every broker has exactly one successor per destination and colour. A delivered or dropped message stays at its
    broker. The function is stored as a base plus per-colour differences.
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


def hops_towards(
    overlay: Overlay, colour: int, dests: NDArray[np.int64]
) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return copies of the rows of `next_hops` for some distinct routed destinations."""
    hop, row = overlay.base[dests], overlay.base_row[dests]
    begin, end = np.searchsorted(overlay.delta_key, overlay.keys.in_colour(np.array((colour, colour + 1)), 0))
    _, dest, loc = overlay.keys.split(overlay.delta_key[begin:end])
    place = np.full(overlay.n, -1)
    place[dests] = np.arange(dests.size)
    wanted = np.flatnonzero(place[dest] >= 0)
    where = place[dest[wanted]], loc[wanted]
    hop[where], row[where] = overlay.delta_next[begin + wanted], overlay.delta_row[begin + wanted]
    return hop, row


def usable_hops(overlay: Overlay, colour: int) -> NDArray[np.int32]:
    """Return the usable next hops in `colour` (int32[dest, loc]).

    An entry is `NO_HOP` at the destination, or if its next hop is unlinked, failed or the broker itself.
    """
    hop, _ = next_hops(overlay, colour)
    live = live_arcs(overlay, colour)
    return only_along(hop, np.arange(overlay.n), overlay.arc_tail[live], overlay.arc_head[live])


def only_along(
    hop: NDArray[np.int32],
    dests: NDArray[np.integer],
    tail: NDArray[np.int32],
    head: NDArray[np.int32],
) -> NDArray[np.int32]:
    """Replace next hops with `NO_HOP` at the destination and where no link exists (int32[len(dests), loc])."""
    n = hop.shape[1]
    loc = np.arange(n)
    is_linked = (hop != NO_HOP) & (hop != loc) & (hop_index(n, tail, head)[loc, hop] >= 0)
    moved = np.where(is_linked, hop, np.int32(NO_HOP))
    moved[np.arange(dests.size), dests] = NO_HOP
    return moved


def upstream(hop: NDArray[np.int32]) -> ValueIndex:
    """Index the entries that forward messages to each entry. An entry is a position in `hop` (int32[dest, loc])."""
    start = np.arange(len(hop))[:, None] * hop.shape[1]
    return ValueIndex(np.where(hop == NO_HOP, -1, start + hop).ravel(), hop.size)


def count_hops(usable: NDArray[np.int32], dests: NDArray[np.integer]) -> NDArray[np.int32]:
    """Count the hops from each broker to each destination (int32[len(dests), loc]).

    The next hops must come from `only_along`.
    """
    return sum_along(usable, dests, (usable != NO_HOP).astype(np.int32), NEVER)


def sum_along(usable: NDArray[np.int32], dests: NDArray[np.integer], step: NDArray[T], never: int) -> NDArray[T]:
    """Sum a per-hop value, such as cost, along every path by pointer doubling.

    `step` must be 0 where there is no hop, and its type must hold a sum of 2n values. Undelivered messages get `never`.
    """
    rows, n = usable.shape
    start = (np.arange(rows, dtype=np.int64) * n)[:, None]
    itself = start + np.arange(n)
    dtype = np.int32 if rows * n < 2**31 else np.int64
    pointer = np.where(usable != NO_HOP, start + usable, itself).astype(dtype).ravel()
    total = step.ravel()
    span = 1
    while span < n:  # a delivered message takes fewer than n hops
        onward = pointer[pointer]
        if np.array_equal(onward, pointer):
            break
        total = total + total[pointer]
        pointer = onward
        span *= 2
    dest_position = (start + dests.astype(np.int64)[:, None]).astype(dtype)
    return np.where(pointer.reshape(rows, n) == dest_position, total.reshape(rows, n), step.dtype.type(never))


@dataclass(frozen=True, slots=True)
class MessagePath:
    """The path that one message takes.

    `brokers` lists the visited brokers from the source. A loop ends with the first repeated broker: ``(1, 3, 1)``.
    `rows` holds the route used for each hop, plus one if the message was dropped; `NO_ROW` marks a computed or missing
    entry. `refused` is the unusable next hop that stopped the message, or `NO_HOP`.
    """

    brokers: tuple[int, ...]
    rows: tuple[int, ...]
    end: End
    refused: int = NO_HOP
