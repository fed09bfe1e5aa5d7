"""Split an overlay into blocks of destinations that can be analysed independently.

A message uses only the entries for its own destination. Blocks can therefore be sized to fit the CPU cache or
distributed to workers (`momlint.run.workers`).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.model.routed.arcs import Exits, NeighbourHops, failed_arcs, failed_hops
from momlint.model.routed.arrays import Finder, ramp
from momlint.model.routed.overlay import ExactCosts, Packing, exact_costs

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay

#: The approximate number of base entries and deltas per block of destinations.
_BLOCK = 1 << 17


class DestinationBlock(NamedTuple):
    """The half-open range of destinations from `first` to `last`."""

    first: int
    last: int


def towards(overlay: Overlay, block: DestinationBlock) -> Overlay:
    """Return a shallow copy of the routing model that keeps failure routes only for a block of destinations."""
    if block == (0, overlay.n):
        return overlay
    keys = overlay.keys
    colours = np.arange(overlay.colours)
    begin = np.searchsorted(overlay.delta_key, keys.in_colour(colours, keys.cell(block.first, 0)))
    times = np.searchsorted(overlay.delta_key, keys.in_colour(colours, keys.cell(block.last, 0))) - begin
    return overlay.with_deltas(np.repeat(begin, times) + ramp(times))


def blocks(
    overlay: Overlay, size: int | None = None, within: DestinationBlock | None = None
) -> Iterator[DestinationBlock]:
    """Split the destinations into blocks of about `size` entries. The default size suits the CPU cache.

    Pass `within` if only those destinations have entries.
    """
    begin, end = within or (0, overlay.n)
    number = max(1, -(-(overlay.base_entries + overlay.delta_key.size) // (size or _BLOCK)))
    step = max(1, -(-(end - begin) // number))
    for first in range(begin, end, step):
        yield DestinationBlock(first, min(first + step, end))


class DeadHops(NamedTuple):
    """Failed hops and their colours, as sorted parallel int64[K] arrays."""

    colour: NDArray[np.int64]
    hop: NDArray[np.int64]


@dataclass(frozen=True)
class LinkData:
    """Link data shared by all blocks of destinations, computed lazily."""

    overlay: Overlay

    @cached_property
    def hops(self) -> NeighbourHops:
        """Return the distinct hops of the routing model, ignoring failures."""
        return NeighbourHops.of(self.overlay)

    @cached_property
    def exits(self) -> Exits:
        """Return the arcs that a message may take from each broker."""
        overlay = self.overlay
        return Exits(overlay.n, overlay.arc_tail, overlay.arc_head, overlay.transit)

    @cached_property
    def costs(self) -> ExactCosts:
        """Return the costs of all directed links."""
        return exact_costs(self.overlay.n, self.overlay.arc_cost)

    @cached_property
    def failed_arcs(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the arcs that are down in each colour, as sorted (colour, arc) pairs."""
        overlay = self.overlay
        return failed_arcs(
            overlay.arc_link, overlay.arc_tail, overlay.arc_head, overlay.failed_link, overlay.failed_broker
        )

    @cached_property
    def dead(self) -> DeadHops:
        """Return the hops that have no working link, for each colour."""
        sizes = np.diff(self.hops.start)
        return DeadHops(*failed_hops(*self.failed_arcs, np.repeat(np.arange(sizes.size), sizes)))

    @cached_property
    def dead_mask(self) -> NDArray[np.bool_]:
        """Return a mask (bool[C, H + 1]) of the failed hops. The last column serves index -1 and is false."""
        dead = np.zeros((self.overlay.colours, self.hops.tail.size + 1), np.bool_)
        dead[self.dead.colour, self.dead.hop] = True
        return dead

    @cached_property
    def _dead_finder(self) -> Finder:
        return Finder(Packing(self.hops.tail.size).pack(*self.dead))

    def is_dead(self, colour: NDArray[np.int64], hop: NDArray[np.integer]) -> NDArray[np.bool_]:
        """Return whether each hop has failed in the corresponding colour. The arrays must have equal length."""
        return self._dead_finder.has(Packing(self.hops.tail.size).pack(colour, hop))

    @cached_property
    def degraded(self) -> DeadHops:
        """Return the hops whose cheapest directed link has failed. A parallel directed link may still be live."""
        hop_of_arc = np.full(self.overlay.arc_tail.size, -1)
        hop_of_arc[self.hops.start[:-1]] = np.arange(self.hops.tail.size)
        return DeadHops(*failed_hops(*self.failed_arcs, hop_of_arc))
