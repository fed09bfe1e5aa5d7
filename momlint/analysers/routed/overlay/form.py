"""Define `Overlay`, the intermediate representation that all engines, templates and checks read.

Next hops are stored as a base matrix plus the entries that differ in each colour (deltas). They are never expanded to
colours × brokers². Each entry records its configured route, so that a finding can point to a source line.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from mmap import mmap
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.keys import Keys

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: No next hop: the message stops here.
NO_HOP = -1
#: The entry is computed and has no configured route.
NO_ROW = -1


@dataclass(frozen=True, slots=True)
class Overlay:
    """Brokers, links, next hops and required broker pairs of one topology, as arrays.

    With N brokers, L links, A arcs (an undirected link is two arcs, a one-way link one), C colours, D deltas and
    P required pairs:

    =================  ========  ==========================================================================
    field              shape     meaning
    =================  ========  ==========================================================================
    ``arc_tail``       int32[A]  arcs, sorted by (tail, head, cost, link)
    ``arc_head``       int32[A]
    ``arc_cost``       f64[A]    positive; unit: whatever ``cost`` means to the user
    ``arc_latency``    f64[A]    milliseconds
    ``arc_link``       int32[A]  dense link id
    ``base``           int32[N,N] ``base[dest, loc]`` is the next hop as given or computed, `NO_HOP` without
                       one; it may be wrong in any way (a broker that is not a neighbour, ``loc`` itself)
    ``base_row``       int32[N,N] the index of its configured route, or `NO_ROW`
    ``delta_key``      int64[D]  sorted, unique: ``(colour * N + dest) * N + loc``
    ``delta_next``     int32[D]  the next hop in that colour (may be `NO_HOP`)
    ``delta_row``      int32[D]  the index of its configured route, or `NO_ROW`
    ``failed_link``    bool[C,L] what has failed in each colour
    ``failed_broker``  bool[C,N]
    ``pair_source``    int32[P]  required pairs without repeats, sorted by (source, destination)
    ``pair_dest``      int32[P]
    ``transit``        bool[N]   the broker forwards messages for others; None if all do
    ``routed``         bool[N]   the destinations that have next hops; None if all have
    =================  ========  ==========================================================================

    Colour 0 is the first colour; a topology that declares no colours has one, in which nothing has failed.

    A broker without transit only sends and receives its own messages. An entry that would forward through it is
    `NO_HOP`, but keeps its route index.

    Only an overlay whose brokers always compute shortest paths has `routed`. The entries for its other destinations
    mean nothing and take no memory. A message to one of them arrives whenever a path exists.

    All engines and the replay forward the same way. At ``loc`` ≠ ``dest`` in colour ``c`` the entry is the delta
    if there is one, else the base. Where the entry is `NO_HOP`, or there is no live arc from ``loc`` to it in ``c``
    (an arc is live when neither its link nor either of its ends has failed), the message stops. An entry equal to
    ``loc`` keeps the message at ``loc`` forever, which is a loop. At ``dest`` it has arrived.
    """

    n: int
    arc_tail: NDArray[np.int32]
    arc_head: NDArray[np.int32]
    arc_cost: NDArray[np.float64]
    arc_latency: NDArray[np.float64]
    arc_link: NDArray[np.int32]
    links: int
    base: NDArray[np.int32]
    base_row: NDArray[np.int32]
    delta_key: NDArray[np.int64]
    delta_next: NDArray[np.int32]
    delta_row: NDArray[np.int32]
    failed_link: NDArray[np.bool_]
    failed_broker: NDArray[np.bool_]
    pair_source: NDArray[np.int32]
    pair_dest: NDArray[np.int32]
    transit: NDArray[np.bool_] | None = None
    routed: NDArray[np.bool_] | None = None

    @property
    def base_entries(self) -> int:
        """Return the number of base entries of the routed destinations."""
        return self.n * (self.n if self.routed is None else int(np.count_nonzero(self.routed)))

    @property
    def colours(self) -> int:
        """Return the number of colours, which is at least 1."""
        return int(self.failed_link.shape[0])

    @property
    def changes(self) -> bool:
        """Return whether any colour has a failure or a next hop that differs from the base tables."""
        return bool(self.delta_key.size or self.failed_link.any() or self.failed_broker.any())

    @property
    def keys(self) -> Keys:
        """Return the helper that packs (colour, destination, broker) into one integer key."""
        return Keys(self.n)

    def with_deltas(self, kept: slice | NDArray[np.intp] | NDArray[np.bool_]) -> Overlay:
        """Return a shallow copy that has only the selected deltas."""
        return replace(
            self, delta_key=self.delta_key[kept], delta_next=self.delta_next[kept], delta_row=self.delta_row[kept]
        )

    def without_routes(self) -> Overlay:
        """Return a shallow copy without any next hops, which is small enough to send with each query about paths."""
        return replace(self.with_deltas(slice(0)), base=self.base[:0], base_row=self.base_row[:0], routed=None)


def partial_base(routed: NDArray[np.bool_], rows: NDArray[np.int32]) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return ``base`` and ``base_row`` for the computed next hops `rows` (int32[dest, loc]) of some destinations."""
    shape = routed.size, routed.size
    # An anonymous map allocates only the pages that are written. `np.zeros` may ask for huge pages.
    base = np.frombuffer(mmap(-1, routed.size**2 * rows.itemsize), np.int32).reshape(shape)
    base[routed] = rows
    return base, np.broadcast_to(np.int32(NO_ROW), shape)
