"""Defines `Overlay`, which holds the links, failures and next hops of a routed topology as arrays.

All engines, templates and rules read it. Take the triangle a, b, c, in which the colour ``red`` fails the link a–b:

    next hop for b at   a   c
    base                b   b
    red                 c   b      one *delta*: a sends to c

Next hops are stored as a base matrix plus the entries that differ in each colour (deltas). They are never expanded to
colours × brokers². Each entry records its configured route, so that a finding can point to a source line.

`Keys` packs a colour and two brokers into one integer, for fast sorting, joining and set operations. `ExactCosts` makes
paths of equal cost compare equal.

The ``limit_`` functions refuse an array that grows with the square of a topology, before it uses up the memory. Their
limits are fixed, so that a result does not depend on the machine. They aim at 4 GB, including the temporary arrays of
the rules.
"""

from __future__ import annotations

import math
import sys
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from typing import Any, NoReturn, TypeAlias, TypeVar, cast, overload

import numpy as np
from numpy.typing import NDArray

from momlint.base.decimals import decimal_of
from momlint.base.errors import InputTooLarge
from momlint.base.phrasing import phrase

#: Whole numbers below this are exact in float64.
FLOAT_EXACT = 2**53
#: Sums stay below this, so that adding two of them cannot overflow int64.
INT64_SAFE = 2**62

#: No next hop: the message stops here.
NO_HOP = -1
#: The entry is computed and has no configured route.
NO_ROW = -1

#: A plain number, or an array of any shape.
N = TypeVar("N", int, NDArray[np.int64])
#: An integer or an integer array. Arrays are widened to int64, and integers are broadcast.
Numbers: TypeAlias = "int | NDArray[np.integer[Any]]"

#: The most publisher-to-subscriber routes.
MAX_ROUTES = 36_000_000
#: The most routing entries in normal operation.
MAX_ENTRIES = 36_000_000
#: The largest product of the colours and the links and brokers.
MAX_STATES = 1_000_000_000
#: The most brokers in a search for failures that holds a value for each two of them.
MAX_SEARCHED = 16_000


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


@dataclass(frozen=True, slots=True)
class ExactCosts:
    """Link costs as integers, with ``cost[i] == whole[i] * unit`` exactly.

    `whole` is int64[A], or Python integers if a path's sum might overflow. `infinite` exceeds the cost of any simple
    path and means "unreachable".

    Tie-breaking compares sums for equality, which fails in floating point: ``0.1 + 0.2 != 0.3``. A tolerance would
    merge paths that really differ, and could create a loop over a very cheap link. Each cost is therefore stored as an
    integer multiple of a common unit.
    """

    whole: NDArray[Any]
    unit: Fraction
    infinite: int

    def as_float(self, whole: NDArray[Any]) -> NDArray[np.float64]:
        """Convert integer costs to the nearest float64. Values of `infinite` or more become inf.

        Both sides of a comparison may come from different sets of arcs: equal costs give equal floats.
        """
        reached = np.asarray(whole < self.infinite, bool)
        result = np.full(whole.shape, np.inf)
        up, down = self.unit.numerator, self.unit.denominator
        if self.infinite * up < FLOAT_EXACT and down < FLOAT_EXACT:
            result[reached] = whole[reached].astype(np.float64) * up / down
        else:
            result[reached] = [_quotient(int(value) * up, down) for value in whole[reached].tolist()]
        return result


@lru_cache(1 << 14)
def _quotient(up: int, down: int) -> float:
    try:
        return up / down
    except OverflowError:  # a sum of finite costs stays finite: inf would read as unreachable
        return sys.float_info.max


def exact_costs(n: int, cost: NDArray[np.float64]) -> ExactCosts:
    """Convert the link costs of `n` brokers to integer multiples of their greatest common unit.

    A float stands for the shortest decimal that reads back as it (``repr``), which is what the user wrote.
    Raises ValueError for a cost that is not a positive finite number.
    """
    if cost.size and not (np.isfinite(cost) & (cost > 0)).all():
        raise ValueError("costs must be positive finite numbers")
    return in_common_unit(n, cost)


def in_common_unit(n: int, cost: NDArray[np.float64]) -> ExactCosts:
    """Convert costs or delays as `exact_costs` does, but accept zero."""
    distinct, inverse = np.unique(cost, return_inverse=True)
    fractions = [decimal_of(value) for value in distinct.tolist()]
    down = math.lcm(*(fraction.denominator for fraction in fractions))
    scaled = [int(fraction * down) for fraction in fractions]
    common = math.gcd(*scaled) or 1
    whole = [value // common for value in scaled]
    infinite = max(n, 1) * max(whole, default=1)
    kind = np.int64 if 2 * infinite < INT64_SAFE else np.object_
    return ExactCosts(np.array(whole, kind)[inverse], Fraction(common, down), infinite)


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


@dataclass(frozen=True, slots=True)
class Packing:
    """Packs two integers as ``first * width + second``, where `second` is less than `width`.

    Integer arrays of any shape pack to int64 arrays. Two plain integers pack to a plain integer.
    """

    width: int

    @overload
    def pack(self, first: int, second: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def pack(self, first: Numbers, second: Numbers) -> NDArray[np.int64]: ...
    def pack(self, first: Numbers, second: Numbers) -> Any:
        """Pack two values as ``first * width + second``."""
        return _wide(first) * self.width + _wide(second)

    def split(self, packed: N) -> tuple[N, N]:
        """Unpack a value into its two components."""
        return _divided(packed, self.width)

    def first(self, packed: N) -> N:
        """Return the first component of a packed value."""
        return packed // (self.width or 1)

    def second(self, packed: N) -> N:
        """Return the second component of a packed value."""
        return _divided(packed, self.width)[1]


def marked(mask: NDArray[np.bool_]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the rows and columns of the true cells of a matrix. This is a faster ``np.nonzero`` if they are few."""
    return Packing(mask.shape[1]).split(np.flatnonzero(mask))


@dataclass(frozen=True, slots=True)
class Keys:
    """Packs colour, destination and broker ids into integer keys, and unpacks them. Accepts integers or arrays.

    All path queries and results use these encodings. With n brokers:

    ==========  =====================================  =====================================================
    name        number                                 meaning
    ==========  =====================================  =====================================================
    ``key``     ``(colour * n + dest) * n + loc``      the routing entry at loc for dest in a colour; for
                                                       a failed delivery, loc is the source
    ``cell``    ``dest * n + loc``                     a base entry, and its index in ``base.ravel()``
    ``column``  ``colour * n + dest``                  all next hops of a colour for one destination
    ``pair``    ``source * n + dest``                  a source and a destination, in that order; also a broker
                                                       and a neighbour, or a broker and a route's destination
    ==========  =====================================  =====================================================

    Sorting keys groups them by colour and then by column. The certificate checker does not use this module, because it
    must share no code with the engines.
    """

    n: int

    @property
    def cells(self) -> int:
        """Return the number of (destination, broker) combinations in one colour."""
        return self.n * self.n

    # -- keys ------------------------------------------------------------------------------------------------------

    @overload
    def pack(self, colour: int, dest: int, loc: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def pack(self, colour: Numbers, dest: Numbers, loc: Numbers) -> NDArray[np.int64]: ...
    def pack(self, colour: Numbers, dest: Numbers, loc: Numbers) -> Any:
        """Pack a colour, a destination and a broker into one integer."""
        return (_wide(colour) * self.n + _wide(dest)) * self.n + _wide(loc)

    def split(self, key: N) -> tuple[N, N, N]:
        """Unpack a routing entry's integer id into its colour, destination and broker."""
        rest, loc = _divided(key, self.n)
        colour, dest = _divided(rest, self.n)
        return colour, dest, loc

    @overload
    def in_colour(self, colour: int, cell: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def in_colour(self, colour: Numbers, cell: Numbers) -> NDArray[np.int64]: ...
    def in_colour(self, colour: Numbers, cell: Numbers) -> Any:
        """Combine a colour and a packed (destination, broker) into one integer."""
        return _wide(colour) * self.cells + _wide(cell)

    @overload
    def in_column(self, column: int, loc: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def in_column(self, column: Numbers, loc: Numbers) -> NDArray[np.int64]: ...
    def in_column(self, column: Numbers, loc: Numbers) -> Any:
        """Combine a packed (colour, destination) and a broker into one integer."""
        return _wide(column) * self.n + _wide(loc)

    def colour_and_cell(self, key: N) -> tuple[N, N]:
        """Split a routing entry's integer id into its colour and its packed (destination, broker)."""
        return _divided(key, self.cells)

    def column_and_loc(self, key: N) -> tuple[N, N]:
        """Split a routing entry's integer id into its packed (colour, destination) and its broker."""
        return _divided(key, self.n)

    def colour_of(self, key: N) -> N:
        """Extract the colour from a packed (colour, destination, broker)."""
        return key // (self.cells or 1)

    def column_of(self, key: N) -> N:
        """Return the packed (colour, destination) of a routing entry's integer id."""
        return key // (self.n or 1)

    def cell_of(self, key: N) -> N:
        """Return the packed (destination, broker) of a routing entry's integer id."""
        return _divided(key, self.cells)[1]

    def dest_of(self, key: N) -> N:
        """Extract the destination from a packed (destination, broker), with or without a colour."""
        return self.loc_of(self.column_of(key))

    def loc_of(self, key: N) -> N:
        """Extract the broker from a packed routing entry. For a failed delivery, this is the source."""
        return _divided(key, self.n)[1]

    def pair_of(self, key: N) -> N:
        """Convert a packed delivery, with or without a colour, to a packed (source, destination) pair."""
        return self.loc_of(key) * self.n + self.dest_of(key)

    # -- cells, columns, pairs -------------------------------------------------------------------------------------

    @overload
    def cell(self, dest: int, loc: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def cell(self, dest: Numbers, loc: Numbers) -> NDArray[np.int64]: ...
    def cell(self, dest: Numbers, loc: Numbers) -> Any:
        """Pack a destination and a broker into one index into a flattened routing table."""
        return _wide(dest) * self.n + _wide(loc)

    def split_cell(self, cell: N) -> tuple[N, N]:
        """Unpack an index into a flattened routing table into its destination and broker."""
        return _divided(cell, self.n)

    @overload
    def column(self, colour: int, dest: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def column(self, colour: Numbers, dest: Numbers) -> NDArray[np.int64]: ...
    def column(self, colour: Numbers, dest: Numbers) -> Any:
        """Pack a colour and a destination into one integer."""
        return _wide(colour) * self.n + _wide(dest)

    def split_column(self, column: N) -> tuple[N, N]:
        """Unpack an integer into the colour and destination that it encodes."""
        return _divided(column, self.n)

    @overload
    def pair(self, source: int, dest: int) -> int: ...  # type: ignore[overload-overlap]
    @overload
    def pair(self, source: Numbers, dest: Numbers) -> NDArray[np.int64]: ...
    def pair(self, source: Numbers, dest: Numbers) -> Any:
        """Pack an ordered pair of brokers into one integer."""
        return _wide(source) * self.n + _wide(dest)

    def split_pair(self, pair: N) -> tuple[N, N]:
        """Unpack a pair into its source and destination."""
        return _divided(pair, self.n)


def _wide(numbers: Numbers) -> Any:
    """Widen an array to int64, so that packing cannot overflow. Plain integers are unchanged."""
    return numbers if isinstance(numbers, int) else numbers.astype(np.int64, copy=False)


def _divided(packed: N, width: int) -> tuple[N, N]:
    """Return the quotient and the remainder. numpy vectorises a division by a constant, but not `divmod` or ``%``."""
    width = width or 1
    quotient = packed // width
    return quotient, packed - quotient * width


def limit_topic_routes(routes: int) -> None:
    """Raise `InputTooLarge` if the topics need too many routes."""
    if routes > MAX_ROUTES:
        reason = phrase("too-many-topic-routes", count=routes, limit=MAX_ROUTES)
        raise InputTooLarge(
            reason, "give the topics fewer publishers or subscribers, or divide them among several files"
        )


def limit_all_pairs(pairs: int) -> None:
    """Raise `InputTooLarge` if a topology without topics has too many pairs of brokers."""
    if pairs > MAX_ROUTES:
        reason = phrase("too-many-broker-pairs", count=pairs, limit=MAX_ROUTES)
        raise InputTooLarge(reason, "declare the routes that you need under `topics`")


def limit_entries(dests: int, brokers: int) -> None:
    """Raise `InputTooLarge` if the next hops towards some destinations are too many."""
    if dests * brokers > MAX_ENTRIES:
        reason = phrase("too-many-next-hops", dests=dests, brokers=brokers, limit=MAX_ENTRIES)
        raise InputTooLarge(reason, "describe fewer brokers, such as a few edges of each kind")


def limit_scenarios(colours: int, elements: int) -> None:
    """Raise `InputTooLarge` if the states of all links and brokers in all colours are too many."""
    if colours * elements > MAX_STATES:
        reason = phrase("too-many-scenario-states", count=colours, elements=elements, limit=MAX_STATES)
        raise InputTooLarge(reason, "declare fewer scenarios, or narrow `tolerate` with `among`")


def limit_search(brokers: int) -> None:
    """Raise `InputTooLarge` if a search for failures has too many brokers."""
    if brokers > MAX_SEARCHED:
        reason = phrase("too-many-searched-brokers", count=brokers, limit=MAX_SEARCHED)
        raise InputTooLarge(reason, "set `transit: false` on the brokers that forward nothing for others")
