"""Define `Overlay`, the intermediate representation that all engines, templates and checks read.

Next hops are stored as a base matrix plus the entries that differ in each colour (deltas). They are never expanded to
colours × brokers². Each entry records its configured route, so that a finding can point to a source line.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NoReturn, cast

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
    ``routed``         bool[N]   the destinations that have next hops; None if the overlay is complete
    ``attached``       bool[N,N] the entries that exist for those destinations; None if it is complete
    =================  ========  ==========================================================================

    Colour 0 is the first colour; a topology that declares no colours has one, in which nothing has failed.

    A broker without transit only sends and receives its own messages. An entry that would forward through it is
    `NO_HOP`, but keeps its route index.

    If its brokers compute shortest paths, an overlay may be *partial*. Its three [N,N] tables then have rows only for
    the `routed` destinations, and `routing.with_routes` adds entries. `heals` says whether the missing entries avoid
    failures. If they do, a message to an unrouted destination arrives whenever a path exists.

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
    attached: NDArray[np.bool_] | None = None
    heals: bool = True

    @property
    def destinations(self) -> NDArray[np.int64]:
        """Return the routed destinations, ascending."""
        return np.arange(self.n) if self.routed is None else np.flatnonzero(self.routed)

    def has_entry(self, dest: int, loc: int) -> bool:
        """Return whether the overlay holds an entry. It then also holds all entries on the path from there."""
        if self.routed is None or self.attached is None:
            return True
        return bool(self.routed[dest] and self.attached[dest, loc])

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
        empty = np.zeros((0, self.n), np.int32)
        return replace(self.with_deltas(slice(0)), base=empty, base_row=empty, routed=None, attached=None)


class _PartialTable:
    """A [dest, loc] matrix that stores only the rows of some destinations. Any other row raises IndexError."""

    def __init__(self, routed: NDArray[np.bool_], rows: NDArray[Any]) -> None:
        self._rows = rows
        self._row_of = np.where(routed, np.cumsum(routed) - 1, len(rows))

    def __getitem__(self, index: Any) -> Any:
        return self._rows[self._stored(index)]

    def __setitem__(self, index: Any, value: Any) -> None:
        self._rows[self._stored(index)] = value

    def __array__(self, *_: object, **__: object) -> NoReturn:
        raise IndexError("a partial overlay lacks the next hops of some destinations")

    def _stored(self, index: Any) -> Any:
        if isinstance(index, tuple):
            return self._row_of[index[0]], index[1]
        return self._row_of[index]


def partial_table(routed: NDArray[np.bool_] | None, rows: NDArray[Any]) -> NDArray[Any]:
    """Return a [dest, loc] table from the `rows` of the `routed` destinations. A partial one supports only indexing."""
    return rows if routed is None else cast("NDArray[Any]", _PartialTable(routed, rows))
