"""Computes exact message latencies for many pairs in all colours, between the brokers that serve them after failover.

The latency of a path is the sum of ``latency_ms`` over its links and ``processing_ms`` over its brokers, including both
ends. A message takes the cheapest live parallel link, and ties go to the first.

Values are integer multiples of a common unit, so links of 0.1 and 0.2 ms meet a budget of 0.3 ms (see
`momlint.model.routed.overlay`).

Each pair is followed once in the base tables. It is followed again only in colours that change an entry on its path, or
fail one of its links or endpoints.

A *colour* is a failure scenario, and the *base* tables are those of normal operation. An *exception* is a pair with a
colour in which it must be followed again. Suppose that a → b → c takes 2 ms, and that colour 3 fails b–c. `Timings`
then holds 2 ms for the pair, and one exception with the result in colour 3.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.decimals import decimal_of
from momlint.model.failures import Move
from momlint.model.routed.arcs import NeighbourHops
from momlint.model.routed.arrays import ValueIndex, distinct, ramp, segment_starts
from momlint.model.routed.blocks import LinkData
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Overlay, Packing, in_common_unit, marked
from momlint.model.routed.required_routes import placed
from momlint.model.routed.tables import NEVER
from momlint.model.topology.takeover import ROLES, Takeovers, server_of
from momlint.prove.routed.next_hops.routing import path_steps, walk, with_routes

if TYPE_CHECKING:
    from momlint.model.routed.tables import MessagePath
    from momlint.model.topology.resolved import Topology


#: The maximum number of elements in a temporary array.
_BLOCK = 1 << 21


def timings(
    overlay: Overlay,
    processing: Sequence[float],
    sources: NDArray[np.integer],
    dests: NDArray[np.integer],
    takeover: Takeovers | None = None,
    unknown: NDArray[np.integer] | None = None,
) -> Timings:
    """Return the hop count and latency of each (source, dest) in every colour.

    `processing` gives each broker's delay in milliseconds. `takeover` maps a broker to its failover targets; failed
    targets are skipped. Colours in `unknown` are listed as exceptions in which no client has a broker.
    """
    overlay = with_routes(overlay, dests, sources)
    delays = Delays.of(overlay, processing)
    network = NeighbourHops.of(overlay)
    source, dest = sources.astype(np.int32), dests.astype(np.int32)
    # Follow every pair in normal operation.
    base = _base(overlay, network, distinct(dest))
    hops, latency, visited = _follow_base(overlay, base, delays, source, dest)

    is_unknown = np.zeros(overlay.colours, np.bool_)
    if unknown is not None:
        is_unknown[unknown] = True
    if not overlay.changes and not is_unknown.any():
        none, none32 = np.zeros(0, np.int64), np.zeros(0, np.int32)
        return Timings(
            overlay.colours,
            delays,
            source,
            dest,
            hops,
            latency,
            pair=none,
            colour=none32,
            colour_source=none32,
            colour_dest=none32,
            colour_hops=none32,
            colour_latency=latency[:0],
        )
    # List the exceptions: the (pair, colour) combinations with a changed path, an unknown failure or a failed end.
    parts = []
    touches = _Touches(overlay, base, visited)
    for first, last in _blocks(touches.counted(source, dest)):
        pairs = slice(first, last)
        parts.append(touches.met(source[pairs], dest[pairs], first))
    unknown_pairs = np.repeat(np.arange(source.size), int(is_unknown.sum()))
    parts.append((unknown_pairs, np.tile(np.flatnonzero(is_unknown), source.size)))
    pair, colour = _merged(overlay, [*parts, with_failed_end(overlay, source, dest)])
    # Follow each exception between the brokers that serve its clients in that colour.
    at = np.where(is_unknown[colour], np.int32(-1), placed(overlay, colour, source[pair], takeover, "publishers"))
    to = np.where(is_unknown[colour], np.int32(-1), placed(overlay, colour, dest[pair], takeover, "subscribers"))
    colour_hops = np.full(pair.size, NEVER, np.int32)
    colour_latency = np.zeros(pair.size, latency.dtype)
    # Sort in delta order for cache-friendly lookups.
    order = np.argsort(overlay.keys.column(colour, to), kind="stable")
    for begin in range(0, pair.size, _BLOCK):
        block = order[begin : begin + _BLOCK]
        colour_hops[block], colour_latency[block] = _follow_in_colour(
            overlay, network, delays, colour=colour[block], source=at[block], dest=to[block]
        )
    return Timings(
        overlay.colours,
        delays,
        source,
        dest,
        hops,
        latency,
        pair,
        colour=colour.astype(np.int32),
        colour_source=at,
        colour_dest=to,
        colour_hops=colour_hops,
        colour_latency=colour_latency,
    )


@dataclass(frozen=True, slots=True)
class Delays:
    """Exact link and broker delays: ``arc[i] * unit`` and ``broker[i] * unit`` milliseconds.

    `arc` has shape [A] and `broker` [N]. They hold int64, or Python integers if a path's sum might overflow.
    """

    arc: NDArray[Any]
    broker: NDArray[Any]
    unit: Fraction

    @classmethod
    def of(cls, overlay: Overlay, processing: Sequence[float]) -> Delays:
        """Convert the routing model's link latencies and the per-broker `processing` times (ms) to exact units."""
        # A path has at most n brokers and n arcs, so its sum stays below twice `infinite`.
        delays = in_common_unit(overlay.n, np.concatenate((overlay.arc_latency, np.asarray(processing, np.float64))))
        arcs = overlay.arc_latency.size
        return cls(delays.whole[:arcs], delays.whole[arcs:], delays.unit)

    def within(self, milliseconds: float) -> int:
        """Convert `milliseconds` to integer units, rounding down."""
        return int(decimal_of(milliseconds) // self.unit)


@dataclass(frozen=True)
class Timings:
    """The hop counts and latencies of broker pairs in normal operation, and their changes after failures.

    There are P pairs and E exceptions.

    ``source`` and ``dest`` (int32[P]) are the clients' original brokers and may be equal. ``hops`` is int32[P], and
    ``latency`` [P] is in units of ``delays.unit``. An undelivered message has `NEVER` hops and latency 0.

    ``pair`` (int64[E]) and ``colour`` (int32[E]) identify the exceptions, sorted and unique. ``colour_source`` and
    ``colour_dest`` are the clients' brokers after failover, or -1 if none is available. ``colour_hops`` and
    ``colour_latency`` are the results in that colour.
    """

    colours: int
    delays: Delays
    source: NDArray[np.int32]
    dest: NDArray[np.int32]
    hops: NDArray[np.int32]
    latency: NDArray[Any]
    pair: NDArray[np.int64]
    colour: NDArray[np.int32]
    colour_source: NDArray[np.int32]
    colour_dest: NDArray[np.int32]
    colour_hops: NDArray[np.int32]
    colour_latency: NDArray[Any]

    @cached_property
    def start(self) -> NDArray[np.intp]:
        """Return the offsets at which each broker pair's colour-specific latencies start (intp[P + 1])."""
        return np.searchsorted(self.pair, np.arange(self.source.size + 1))

    @cached_property
    def first_as_base(self) -> NDArray[np.int64]:
        """Return the first colour in which each pair takes its normal path, or ``colours`` if none (int64[P])."""
        # Exceptions are sorted, so exception i has colour i up to the first colour that uses the base path.
        rank = np.arange(self.pair.size) - self.start[self.pair]
        leading = np.zeros(self.source.size, np.int64)
        np.add.at(leading, self.pair[self.colour == rank], 1)
        return leading

    def slowest_only(self, overlay: Overlay) -> Timings:
        """Drop the exceptions that do not decide a pair's highest latency, in any colour or in normal operation.

        The result keeps `first_as_base`, but it no longer tells what happens in any other colour with a failure.
        """
        # `first_as_base` is computed from these leading exceptions, so they must stay.
        is_kept = self.colour < self.first_as_base[self.pair]
        has_failure = np.logical_or(overlay.failed_link.any(axis=1), overlay.failed_broker.any(axis=1))
        is_kept |= ~has_failure[self.colour]
        if self.pair.size:
            latency = np.where(self.colour_hops == NEVER, -1, self.colour_latency)
            starts = segment_starts(self.pair)
            highest = np.repeat(np.maximum.reduceat(latency, starts), np.diff(starts, append=self.pair.size))
            slowest = np.flatnonzero(latency == highest)
            is_kept[slowest[segment_starts(self.pair[slowest])]] = True
        names = ("pair", "colour", "colour_source", "colour_dest", "colour_hops", "colour_latency")
        return replace(self, **{name: getattr(self, name)[is_kept] for name in names})


class _Base(NamedTuple):
    """The normal next `hop` and its `arc`, as [row, loc]. They hold `NO_HOP` and -1 if there is no link.

    `row_of` gives the row of each measured destination, and -1 for other brokers.
    """

    row_of: NDArray[np.int64]
    hop: NDArray[np.int32]
    arc: NDArray[np.intp]


def _base(overlay: Overlay, network: NeighbourHops, dests: NDArray[np.int32]) -> _Base:
    """Return the normal routes to some distinct destinations."""
    n = overlay.n
    at = np.arange(n)[None, :]
    hop = overlay.base[dests]
    row_of = np.full(n, -1, np.int64)
    row_of[dests] = np.arange(dests.size)
    index = np.where(hop == NO_HOP, np.int32(-1), network.index[at, np.maximum(hop, 0)])
    index[hop == at] = -1
    index[row_of[dests], dests] = -1
    column = np.where(index >= 0, hop, np.int32(NO_HOP))
    return _Base(row_of, column, np.where(index >= 0, network.start[index], -1))


def _follow_base(
    overlay: Overlay,
    base: _Base,
    delays: Delays,
    source: NDArray[np.int32],
    dest: NDArray[np.int32],
) -> tuple[NDArray[np.int32], NDArray[Any], NDArray[np.bool_]]:
    """Return the hop counts and latencies in the base tables, and a bool[row, loc] mask of the entries used."""
    n = overlay.n
    hops = np.full(source.size, NEVER, np.int32)
    total = delays.broker[source]
    visited = np.zeros(base.hop.shape, np.bool_)
    going, loc = np.arange(source.size), source.astype(np.int64)
    for step in range(max(n, 1)):
        has_arrived = loc == dest[going]
        hops[going[has_arrived]] = step
        going, loc = going[~has_arrived], loc[~has_arrived]
        if not going.size:
            break
        row = base.row_of[dest[going]]
        visited[row, loc] = True
        arc = base.arc[row, loc]
        moves = arc >= 0
        going, loc, arc = going[moves], base.hop[row, loc][moves].astype(np.int64), arc[moves]
        total[going] += delays.arc[arc] + delays.broker[loc]
    total[hops == NEVER] = 0
    return hops, total, visited


class _Touches:
    """An index from each routing entry in use to the colours in which its next hop changes or fails."""

    def __init__(self, overlay: Overlay, base: _Base, visited: NDArray[np.bool_]) -> None:
        self.n, self.keys = overlay.n, overlay.keys
        self.base = base
        colour, dest, loc = self.keys.split(overlay.delta_key)
        row = base.row_of[dest]
        cell, seen = self.keys.cell(row, loc), visited.ravel()
        keep = np.flatnonzero(row >= 0)
        keep = keep[seen[cell[keep]]]
        more_colour, more_cell = _over_failed_arcs(overlay, base.arc, seen)
        # Sort by cell and colour. An entry that both changes and fails counts once.
        touch = Packing(overlay.colours)  # packs (cell, colour)
        touches = np.concatenate((touch.pack(cell[keep], colour[keep]), touch.pack(more_cell, more_colour)))
        cell, self.colour = touch.split(distinct(touches))
        #: The colours of the entry ``row * n + loc`` are ``colour[start[entry]:start[entry + 1]]``.
        self.start = np.searchsorted(cell, np.arange(seen.size + 1))

    def counted(self, source: NDArray[np.int32], dest: NDArray[np.int32]) -> NDArray[np.int64]:
        """Count the changed or failed entries on each pair's path, summed over all colours (int64[P])."""
        number = np.diff(self.start)
        counts = np.zeros(source.size, np.int64)
        for going, cell in self._steps(source, dest):
            counts[going] += number[cell]
        return counts

    def met(
        self, source: NDArray[np.int32], dest: NDArray[np.int32], offset: int
    ) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the failure scenarios that affect each broker pair's path.

        The result is an array of pairs (numbered from `offset`) and an array of colours. It may contain duplicates.
        """
        pairs: list[NDArray[np.int64]] = [np.zeros(0, np.int64)]
        colours: list[NDArray[np.int64]] = [np.zeros(0, np.int64)]
        for going, cell in self._steps(source, dest):
            times = self.start[cell + 1] - self.start[cell]
            pairs.append(np.repeat(going + offset, times))
            colours.append(self.colour[np.repeat(self.start[cell], times) + ramp(times)])
        return np.concatenate(pairs), np.concatenate(colours)

    def _steps(
        self, source: NDArray[np.int32], dest: NDArray[np.int32]
    ) -> Iterator[tuple[NDArray[np.intp], NDArray[np.int64]]]:
        """Follow messages hop by hop, and yield those still in transit with the routing entries that they use.

        A message is a pair index, and an entry is ``row * n + loc``.
        """
        going, loc = np.arange(source.size), source.astype(np.int64)
        for _ in range(max(self.n, 1)):
            away = loc != dest[going]
            going, loc = going[away], loc[away]
            if not going.size:
                return
            row = self.base.row_of[dest[going]]
            yield going, self.keys.cell(row, loc)
            loc = self.base.hop[row, loc].astype(np.int64)
            moves = loc != NO_HOP
            going, loc = going[moves], loc[moves]


def _over_failed_arcs(
    overlay: Overlay, first_arc: NDArray[np.intp], seen: NDArray[np.bool_]
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the routing entries in use whose normal link fails, as arrays of colours and ``row * n + loc``."""
    used = np.flatnonzero(seen & (first_arc.ravel() >= 0))
    colour, arc = LinkData(overlay).failed_arcs
    which, user = ValueIndex(first_arc.ravel()[used], overlay.arc_tail.size).members(arc)
    return colour[which], used[user]


def failed_ends(
    overlay: Overlay, source: NDArray[np.int32], dest: NDArray[np.int32]
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the colours and pair indices of `with_failed_end`, sorted by colour and without repeats."""
    pair, colour = with_failed_end(overlay, source, dest)
    in_colour = Packing(len(source))
    return in_colour.split(distinct(in_colour.pack(colour, pair)))


def with_failed_end(
    overlay: Overlay, source: NDArray[np.int32], dest: NDArray[np.int32]
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the failure scenarios in which each pair's source or destination broker is down.

    The result is (pair index, colour) as int64 arrays. A pair appears twice if both brokers fail.
    """
    colour, failed = marked(overlay.failed_broker)
    which, pair = np.concatenate([ValueIndex(end, overlay.n).members(failed) for end in (source, dest)], axis=1)
    return pair, colour[which]


def _merged(
    overlay: Overlay, parts: Sequence[tuple[NDArray[np.int64], NDArray[np.int64]]]
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the sorted distinct (pair, colour) values. Each part is deduplicated first to save memory."""
    in_colour = Packing(overlay.colours)  # packs (pair, colour)
    packed = [distinct(in_colour.pack(pair, colour)) for pair, colour in parts]
    return in_colour.split(distinct(np.concatenate(packed)))


def _follow_in_colour(
    overlay: Overlay,
    network: NeighbourHops,
    delays: Delays,
    colour: NDArray[np.int64],
    source: NDArray[np.int32],
    dest: NDArray[np.int32],
) -> tuple[NDArray[np.int32], NDArray[Any]]:
    """Return the hop count and latency of one message per (colour, source, dest)."""
    hops = np.full(source.size, NEVER, np.int32)
    total = delays.broker[source]
    for going, arc, loc in path_steps(overlay, network, colour, source, dest, hops):
        total[going] += delays.arc[arc] + delays.broker[loc]
    total[hops == NEVER] = 0
    return hops, total


def _blocks(size: NDArray[np.int64]) -> Iterator[tuple[int, int]]:
    """Split the broker pairs into batches that fit the size limit. An oversized pair gets its own batch."""
    upto = np.cumsum(size)
    first, held = 0, 0
    while first < size.size:
        last = max(int(np.searchsorted(upto, held + _BLOCK, "right")), first + 1)
        yield first, last
        first, held = last, int(upto[last - 1])


class ServedEnds(NamedTuple):
    """The brokers at the ends of a route after failover. An end without a working target stays at its failed broker."""

    source: int
    dest: int
    moves: tuple[Move, ...]


def served_ends(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> ServedEnds:
    """Return where the publishers of `source` and the subscribers of `dest` are in a colour."""
    if source not in topology.takeover and dest not in topology.takeover:
        return ServedEnds(source, dest, ())
    ends, moves = [], []
    for home, role in zip((source, dest), ROLES, strict=True):
        server = server_of(topology.takeover, home, role, overlay.failed_broker[colour].item)
        ends.append(home if server is None else server)
        if server is not None and server != home:
            moves.append(Move(home, server, topology.takeover[home].noun(role)))
    return ServedEnds(ends[0], ends[1], tuple(dict.fromkeys(moves)))


def followed_path(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> MessagePath:
    """Follow a message. If a failure replaces the tables, a computed next hop that equals a row does not name it."""
    path = walk(overlay, colour, source, dest)
    has_failure = overlay.failed_link[colour].any() or overlay.failed_broker[colour].any()
    if has_failure and topology.protocol == "tables" and topology.heals and topology.recovery_rows is None:
        return replace(path, rows=(NO_ROW,) * len(path.rows))
    return path
