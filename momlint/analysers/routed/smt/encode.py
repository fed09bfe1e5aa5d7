"""Converts a routing query into template data: `Walks` for routing tables and `Cuts` for connectivity.

The encodings are in ``templates/*.smt2.j2``. This module supplies their hops, colours and sources. A delta is a routing
entry in which a colour differs from the base table.

For unbounded arrival queries, `Entries` builds the script from `Walks`. Other scripts cover many destinations, each
with a selector variable, because solver start-up dominates on small networks. The work is proportional to brokers ×
destinations + deltas, never to colours × brokers².
"""

from __future__ import annotations

from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.keys import Packing
from momlint.analysers.routed.overlay.ragged import among, distinct, segment_starts
from momlint.base.records import dataclass

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.question import Question

#: Live arcs are computed for this many colours at a time, to avoid allocating colours × arcs bytes.
_CHUNK = 4096

#: The approximate number of hops and deltas per script. Larger scripts are no faster, because clause learning across
#: destinations costs more than it saves (bench/bench_smt.py).
_BATCH = 400

#: Scripts without destination selectors are limited only by memory. These are their batch size, the assumed maximum of
#: brokers visited per source, and the number of table cells read at once.
_BATCH_OF_ENTRIES = 4000
_BROKERS_MET = 16
_CELLS = 1_000_000


class Hop(NamedTuple):
    """A hop between two brokers, with the destinations that use it (`guard`) and the colours that do not (`but`).

    Both are SMT-LIB text. `guard` is empty for a single destination. `but` (`` x3 x7``) is empty if the hop always
    applies. `colour` is set for a hop that a failure changes, and None for a normal hop.
    """

    tail: int
    head: int
    guard: str = ""
    but: str = ""
    colour: int | None = None


@dataclass(frozen=True)
class Walks:
    """The template data for the paths to a batch of destinations, in all colours.

    - `dests`: the destinations, ascending.
    - `plain`: for each destination, the colours that use only base hops and have no failed source. They are encoded
      together as "no colour selected".
    - `colours`: the remaining colours of all destinations, ascending.
    - `differs`: bool[destinations, colours], which of those affect which destination.
    - `sources`: the sources to check for each destination.
    - `absent`: the (colour, broker) pairs that are skipped because the broker has failed.
    - `moves`: the hops over existing arcs. A message without a hop stops.
    - `bound`: the hop limit for the layered template.
    """

    dests: tuple[int, ...]
    plain: tuple[tuple[int, ...], ...]
    colours: tuple[int, ...]
    differs: NDArray[np.bool_]
    sources: tuple[tuple[int, ...], ...]
    absent: list[tuple[int, int]]
    moves: Moves
    bound: int | None = None

    @property
    def dest(self) -> int:
        """Return the destination of a single-destination script."""
        return self.dests[0]

    @property
    def many(self) -> bool:
        """Return whether the solver must choose among several destinations in this script."""
        return len(self.dests) > 1

    @property
    def layers(self) -> range:
        """Return the hop counts from 0 to the hop limit, each of which has its own solver variables."""
        return range((self.bound or 0) + 1)

    @property
    def top(self) -> str:
        """Return the hop limit as a suffix for solver variable names, such as ``_3``.

        The variables of source brokers use it. It is empty if there is no hop limit.
        """
        return "" if self.bound is None else f"_{self.bound}"

    @cached_property
    def colour_symbols(self) -> tuple[str, ...]:
        """Return the solver variables that select a failure scenario, one for each of `colours`."""
        return tuple(f"x{c}" for c in self.colours)

    @cached_property
    def dest_symbols(self) -> tuple[str, ...]:
        """Return the solver variables that select a destination, one for each."""
        return tuple(f"d{d}" for d in self.dests)

    @property
    def hops(self) -> list[Hop]:
        """Return the hops of the normal routing tables, merging those that several destinations share."""
        place = Packing(self.moves.base.shape[1])  # packs (destination index, broker)
        keys = np.flatnonzero(self.moves.base >= 0)
        heads = self.moves.base.ravel()[keys]
        texts = _texts(self.moves.but, self.colours, self.moves.base.size)
        if not self.many:
            return [Hop(u, v, "", texts[u]) for u, v in zip(keys.tolist(), heads.tolist(), strict=True)]
        alike: dict[tuple[int, int, str], list[str]] = {}
        for key, head in zip(keys.tolist(), heads.tolist(), strict=True):
            row, tail = place.split(key)
            alike.setdefault((tail, head, texts[key]), []).append(self.dest_symbols[row])
        return [Hop(tail, head, any_of(dests), but) for (tail, head, but), dests in alike.items()]

    @property
    def deltas(self) -> list[Hop]:
        """Return the hops that apply only in particular failure scenarios."""
        moves = self.moves
        colour = [self.colours[index] for index in moves.delta_colour.tolist()]
        hops = list(zip(colour, moves.delta_loc.tolist(), moves.delta_hop.tolist(), strict=True))
        if not self.many:
            return [Hop(tail, head, "", "", colour) for colour, tail, head in hops]
        alike: dict[tuple[int, int, int], list[str]] = {}
        for hop, row in zip(hops, moves.delta_dest.tolist(), strict=True):
            alike.setdefault(hop, []).append(self.dest_symbols[row])
        return [Hop(tail, head, any_of(dests), "", colour) for (colour, tail, head), dests in alike.items()]

    @property
    def colour_bits(self) -> Numbered:
        """Return the binary encoding that lets the solver choose at most one colour."""
        return Numbered.of(self.colour_symbols, "k")

    @property
    def dest_bits(self) -> Numbered:
        """Return the binary encoding that lets the solver choose at most one destination."""
        return Numbered.of(self.dest_symbols if self.many else (), "m")

    @property
    def unlike(self) -> list[tuple[str, str]]:
        """Return each colour that affects only some destinations, with an SMT term for those destinations."""
        if not self.many:
            return []
        terms = []
        for index, x in enumerate(self.colour_symbols):
            with_it = np.flatnonzero(self.differs[:, index]).tolist()
            if len(with_it) < len(self.dests):
                terms.append((x, any_of([self.dest_symbols[i] for i in with_it])))
        return terms

    @property
    def coloured(self) -> list[str]:
        """Return the destinations for which the solver must choose a colour, or ``[""]`` if that is all of them."""
        bare = [d for d, plain in zip(self.dest_symbols, self.plain, strict=True) if not plain]
        return [""] if len(bare) == len(self.dests) else bare

    @property
    def asked(self) -> list[tuple[str, str]]:
        """Return the destinations to check and their source brokers, as SMT terms.

        The first is empty if it covers all destinations. A destination may appear among its own sources, because it is
        never in the trap.
        """
        alike: dict[tuple[int, ...], list[str]] = {}
        for dest, symbol, sources in zip(self.dests, self.dest_symbols, self.sources, strict=True):
            alike.setdefault(tuple(sorted({*sources, dest})) if self.many else sources, []).append(symbol)
        return [
            (any_of(symbols) if len(alike) > 1 else "", any_of([f"b{s}{self.top}" for s in sources]))
            for sources, symbols in alike.items()
        ]


@dataclass(frozen=True, slots=True)
class Moves:
    """The next hops of a solver script, as int64 arrays.

    Colours index `Walks.colours`, and destinations index `Walks.dests`.

    - `base`: [destinations, n], the next hop over an existing arc, or -1.
    - `but`: ascending keys ``(j * n + u) * K + colour`` for which the base hop from u to destination j does not apply.
    - `delta_*`: the colour-specific hops over live arcs, sorted by destination.
    """

    base: NDArray[np.int64]
    but: NDArray[np.int64]
    delta_dest: NDArray[np.int64]
    delta_colour: NDArray[np.int64]
    delta_loc: NDArray[np.int64]
    delta_hop: NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class Starts:
    """Models each broker that does not forward as two graph nodes: one that receives and one that sends.

    With this split, sets of nodes that no link leaves describe reachability even if some brokers do not forward.

    - `broker`: int64[B], the broker of each node. The first n nodes are the brokers themselves.
    - `start`: int64[n], the node where each broker's messages start, or -1 for a non-transit broker that sends none.
    """

    broker: NDArray[np.int64]
    start: NDArray[np.int64]

    @classmethod
    def of(cls, overlay: Overlay, sources: NDArray[np.integer]) -> Starts:
        """Give each non-transit source broker a second graph node, so that it can send but not forward."""
        every = np.arange(overlay.n, dtype=np.int64)
        if overlay.transit is None:
            return cls(every, every)
        start = np.where(overlay.transit, every, -1)
        senders = distinct(sources[~overlay.transit[sources]]).astype(np.int64)
        start[senders] = overlay.n + np.arange(senders.size)
        return cls(np.concatenate((every, senders)), start)

    @property
    def brokers(self) -> int:
        """Return the number of nodes, including the extra source nodes."""
        return len(self.broker)

    @property
    def second(self) -> list[tuple[int, int]]:
        """Return (graph node, broker) for the sending node of each non-transit broker."""
        return list(enumerate(self.broker.tolist()))[len(self.start) :]


@dataclass(frozen=True)
class Cuts:
    """The data for a solver script that searches for network partitions in all failure scenarios.

    It looks for a set of brokers that no working link leaves.

    - `plain`: the colours without failures, encoded as one case.
    - `colours`: the other colours, ascending.
    - `needs`: (sources, destinations). Each source must reach each destination other than itself.
    - `absent`: the failed (colour, broker) pairs. A failed broker is in every set but never counts as a source.
    - `hops`: one for each pair of brokers joined by an arc.
    - `dead`: int64, ascending keys ``hop * K + colour index`` of the failed hops.
    - `starts`: the source nodes of non-transit brokers.
    """

    plain: tuple[int, ...]
    colours: tuple[int, ...]
    needs: list[tuple[tuple[int, ...], tuple[int, ...]]]
    absent: list[tuple[int, int]]
    hops: list[Hop]
    dead: NDArray[np.int64]
    mortal: dict[int, list[int]]
    starts: Starts

    @cached_property
    def colour_symbols(self) -> tuple[str, ...]:
        """Return the solver variables that select a failure scenario, one for each of `colours`."""
        return tuple(f"x{c}" for c in self.colours)

    @property
    def colour_bits(self) -> Numbered:
        """Return the binary encoding that lets the solver choose at most one colour."""
        return Numbered.of(self.colour_symbols, "k")

    @property
    def dest(self) -> int:
        """Return the destination of a single-destination script."""
        return self.needs[0][1][0]

    def held(self, broker: int) -> str:
        """Return the variable that is true if the broker is up and on the source's side of a network partition."""
        return f"a{broker}" if broker in self.mortal else f"b{broker}"

    @property
    def wanted(self) -> list[tuple[str, str, str]]:
        """Return the SMT terms that test whether a partition separates each group of sources and destinations.

        Each item is (symbol, "a source is in the set", "all destinations are in the set").

        A single entry gets no symbol.
        """
        alone = len(self.needs) == 1
        return [
            (
                "" if alone else f"need{index}",
                any_of([self.held(s) for s in sources]),
                all_of([f"b{d}" for d in dests]),
            )
            for index, (sources, dests) in enumerate(self.needs)
        ]


@dataclass(frozen=True, slots=True)
class Numbered:
    """A binary encoding that lets the solver choose at most one symbol. `literals` holds each symbol's bit pattern."""

    bits: tuple[str, ...]
    literals: tuple[tuple[str, str], ...]

    @classmethod
    def of(cls, symbols: Sequence[str], bit: str) -> Numbered:
        """Number the symbols, using bit variables with the prefix `bit`."""
        count = max(0, len(symbols) - 1).bit_length()
        bits = tuple(f"{bit}{i}" for i in range(count))
        yes_or_no = [(f"(not {name})", name) for name in bits]
        literals = [
            (symbol, all_of([both[number >> i & 1] for i, both in enumerate(yes_or_no)]))
            for number, symbol in enumerate(symbols if count else ())
        ]
        return cls(bits, tuple(literals))


def any_of(terms: Sequence[str]) -> str:
    """Return the disjunction of the terms. A single term stays bare, because ``or`` needs two operands."""
    return f"(or {' '.join(terms)})" if len(terms) > 1 else "".join(terms)


def all_of(terms: Sequence[str]) -> str:
    """Return the conjunction of the terms."""
    return f"(and {' '.join(terms)})" if len(terms) > 1 else "".join(terms)


def template_of(question: Question, n: int) -> str:
    """Return the name of the readable template for a query.

    A path that arrives visits no broker twice, so a bound of n - 1 hops or more is no restriction. Raises `ValueError`
    if an ``arrive-within`` query has a missing or negative bound.
    """
    if question.kind == "connected":
        return "cut.smt2.j2"
    if question.kind == "arrive":
        return "trap.smt2.j2"
    if question.bound is None or question.bound < 0:
        raise ValueError("a hop limit query needs a bound of at least 0")
    return "trap.smt2.j2" if question.bound >= n - 1 else "bounded.smt2.j2"


class _Arcs:
    """The adjacent broker pairs and their failures in each queried colour.

    Parallel links count as one pair, which is live while any of them is.

    - `pair`: int64, ascending keys ``tail * n + head``.
    - `dead_colour`, `dead_pair`: the pairs without a live arc.
    - `failed_colour`, `failed_broker`: the brokers that are down.
    - `colours`: int64, the queried colours, ascending.
    """

    def __init__(self, overlay: Overlay, question: Question) -> None:
        self.n = overlay.n
        self.overlay = overlay
        self.colours: NDArray[np.int64] = distinct(question.colours).astype(np.int64)
        self.with_colour = Packing(overlay.colours)
        code = overlay.keys.pair(overlay.arc_tail, overlay.arc_head)
        order = np.argsort(code, kind="stable")
        starts = segment_starts(code[order])
        self.pair = code[order][starts]
        self.dead_colour, self.dead_pair = self._dead(order, starts)
        index, broker = np.nonzero(overlay.failed_broker[self.colours])
        self.failed_colour = self.colours[index]
        self.failed_broker = broker.astype(np.int64)

    def _dead(self, order: NDArray[np.intp], starts: NDArray[np.intp]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return the neighbouring brokers that have no working link, as (colour, pair) arrays.

        `order` sorts the arcs by pair, and `starts` holds the offset of each pair.
        """
        overlay = self.overlay
        none = np.zeros(0, dtype=np.int64)
        if not len(order):
            return none, none
        link, tail, head = overlay.arc_link[order], overlay.arc_tail[order], overlay.arc_head[order]
        colours, pairs = [none], [none]
        for start in range(0, len(self.colours), _CHUNK):
            chunk = self.colours[start : start + _CHUNK]
            broker = overlay.failed_broker[chunk]
            gone = overlay.failed_link[chunk][:, link]
            gone |= broker[:, tail] | broker[:, head]
            index, pair = np.nonzero(np.logical_and.reduceat(gone, starts, axis=1))
            colours.append(chunk[index])
            pairs.append(pair.astype(np.int64))
        return np.concatenate(colours), np.concatenate(pairs)

    def pair_of(self, tail: NDArray[np.int64], head: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the index of each (tail, head) pair, or -1 if the brokers are equal or not adjacent."""
        code = self.overlay.keys.pair(tail, head)
        if not len(self.pair):
            return np.full(code.shape, -1, dtype=np.int64)
        at = np.minimum(np.searchsorted(self.pair, code), len(self.pair) - 1)
        there = (self.pair[at] == code) & (head != NO_HOP) & (head != tail)
        return np.where(there, at, -1)


# -- cuts -----------------------------------------------------------------------------------------------------------


def cuts(overlay: Overlay, question: Question, *, together: bool = True) -> Iterator[Cuts]:
    """Yield the template data for a connectivity query (``cut.smt2.j2``).

    There is one script if `together`, else one per destination. An empty query has none.
    """
    arcs = _Arcs(overlay, question)
    up: NDArray[np.bool_] = np.logical_not(overlay.failed_broker[arcs.colours].all(axis=0))
    apart = (question.sources != question.dests) & up[question.dests]
    starts = Starts.of(overlay, question.sources[apart])
    needs = products(starts.start[question.sources[apart]], question.dests[apart])
    if not needs or not len(arcs.colours):
        return
    tail, head = overlay.keys.split_pair(arcs.pair)
    over = np.flatnonzero((tail != head) & (starts.start[tail] >= 0))
    tail = starts.start[tail]
    hop_over = np.full(len(arcs.pair), -1, dtype=np.int64)
    hop_over[over] = np.arange(len(over))
    hop = hop_over[arcs.dead_pair]
    differs: NDArray[np.int64] = distinct(np.concatenate([arcs.dead_colour[hop >= 0], arcs.failed_colour]))
    packed = Packing(len(differs)).pack(hop, np.searchsorted(differs, arcs.dead_colour))
    dead: NDArray[np.int64] = distinct(packed[hop >= 0])
    but = _texts(dead, differs.tolist(), len(over))
    failed = list(zip(arcs.failed_colour.tolist(), arcs.failed_broker.tolist(), strict=True))
    second = {broker: start for start, broker in starts.second}
    failed += [(colour, second[broker]) for colour, broker in failed if broker in second]
    mortal: dict[int, list[int]] = {}
    for colour, broker in failed:
        mortal.setdefault(broker, []).append(colour)
    hops = [Hop(u, v, "", text) for u, v, text in zip(tail[over].tolist(), head[over].tolist(), but, strict=True)]
    plain = tuple(np.setdiff1d(arcs.colours, differs, assume_unique=True).tolist())
    if together:
        split = [needs]
    else:
        split = [[(tuple(s for s in sources if s != d), (d,))] for sources, dests in needs for d in dests]
        split.sort(key=lambda one: one[0][1])
    for some in split:
        yield Cuts(plain, tuple(differs.tolist()), some, failed, hops, dead, mortal, starts)


def products(sources: NDArray[np.integer], dests: NDArray[np.integer]) -> list[tuple[tuple[int, ...], tuple[int, ...]]]:
    """Group broker pairs into (sources, destinations) sets in which every source needs every destination.

    All pairs of a network form a single product. A destination may appear among its own sources.
    """
    by_dest: dict[int, list[int]] = {}
    for source, dest in zip(sources.tolist(), dests.tolist(), strict=True):
        by_dest.setdefault(dest, []).append(source)
    alike: dict[tuple[int, ...], list[int]] = {}
    for dest, found in sorted(by_dest.items()):
        alike.setdefault(tuple(sorted((*found, dest))), []).append(dest)
    return [
        (found if len(some) > 1 else tuple(s for s in found if s != some[0]), tuple(some))
        for found, some in alike.items()
    ]


def _texts(keys: NDArray[np.int64], colours: Sequence[int], count: int) -> list[str]:
    """Format lists of colours as solver symbols, such as `` x3 x7``.

    A key is ``owner * len(colours) + index``, where the owner is the number of the list.
    """
    texts = [""] * count
    if not len(keys):
        return texts
    owner, index = Packing(len(colours)).split(keys)
    starts = segment_starts(owner)
    bounds = [*starts.tolist(), len(keys)]
    symbols = [f" x{c}" for c in colours]
    each = [symbols[i] for i in index.tolist()]
    for one, begin, end in zip(owner[starts].tolist(), bounds[:-1], bounds[1:], strict=True):
        texts[one] = "".join(each[begin:end])
    return texts


# -- paths ----------------------------------------------------------------------------------------------------------


def walks(overlay: Overlay, question: Question, *, together: bool = True) -> Iterator[Walks]:
    """Yield the template data for a path query by ascending destination, batched if `together`.

    Destinations that are down in every queried colour are skipped. Raises `ValueError` for an invalid hop bound.
    """
    return _Encoder(overlay, question).scripts(together=together)


class _Encoder:
    """A builder for the scripts of one path query."""

    def __init__(self, overlay: Overlay, question: Question) -> None:
        n = overlay.n
        self._bound = question.bound if template_of(question, n) == "bounded.smt2.j2" else None
        self._overlay = overlay
        self._n = n
        self._arcs = _Arcs(overlay, question)
        colours = self._arcs.colours
        self._asked_colour = np.zeros(overlay.colours, dtype=bool)
        self._asked_colour[colours] = True

        up: NDArray[np.bool_] = np.logical_not(overlay.failed_broker[colours].all(axis=0))
        apart = (question.sources != question.dests) & up[question.dests]
        order = np.lexsort((question.sources[apart], question.dests[apart]))
        self._sources = question.sources[apart][order].astype(np.int64)
        dests = question.dests[apart][order].astype(np.int64)
        starts = segment_starts(dests)
        self._dests = dests[starts]
        self._source_bounds = np.append(starts, len(dests))
        self._delta_columns()

    def _delta_columns(self) -> None:
        """Sort the relevant route changes by destination, and note which of them use a working link."""
        overlay, n, arcs = self._overlay, self._n, self._arcs
        colour, dest, loc = overlay.keys.split(overlay.delta_key)
        asked_dest = np.zeros(n, dtype=bool)
        asked_dest[self._dests] = True
        keep = np.flatnonzero(self._asked_colour[colour] & asked_dest[dest] & (loc != dest))
        keep = keep[np.argsort(dest[keep], kind="stable")]
        dest = dest[keep]
        self._delta_colour, self._delta_loc = colour[keep], loc[keep]
        self._delta_hop = overlay.delta_next[keep].astype(np.int64)
        pair = arcs.pair_of(self._delta_loc, self._delta_hop)
        self._delta_live = pair >= 0
        if len(arcs.dead_pair):
            dead = np.sort(arcs.with_colour.pack(arcs.dead_pair, arcs.dead_colour))
            self._delta_live &= ~among(arcs.with_colour.pack(pair, self._delta_colour), dead)
        self._delta_bounds = np.append(np.searchsorted(dest, self._dests), len(dest))

    def scripts(self, *, together: bool) -> Iterator[Walks]:
        """Yield the template data for each batch of destinations."""
        if not len(self._arcs.colours):
            return
        most, each, cells = _BATCH, np.full(len(self._dests), self._n), _BATCH
        if self._bound is None:
            most, cells = _BATCH_OF_ENTRIES, _CELLS
            each = np.minimum(self._n, _BROKERS_MET * np.diff(self._source_bounds))
        size = np.cumsum(np.diff(self._delta_bounds) + each)
        first = 0
        while first < len(self._dests):
            last = first + 1
            if together:
                done = size[first - 1] if first else 0
                last = max(last, int(np.searchsorted(size, done + most, side="right")))
                last = min(last, first + max(1, cells // self._n))
            yield self._script(first, last)
            first = last

    def _script(self, first: int, last: int) -> Walks:
        """Build the template data for the destinations with indices from `first` to `last` (exclusive)."""
        n, arcs, overlay = self._n, self._arcs, self._overlay
        dests, every = self._dests[first:last], overlay.colours
        count, place = len(dests), Packing(n)
        alive = ~overlay.failed_broker[:, dests].T & self._asked_colour

        base = overlay.base[dests].astype(np.int64)
        pair = arcs.pair_of(np.broadcast_to(np.arange(n, dtype=np.int64), base.shape), base)
        pair[np.arange(count), dests] = -1

        part = slice(self._delta_bounds[first], self._delta_bounds[last])
        delta_dest = np.repeat(np.arange(count), np.diff(self._delta_bounds[first : last + 1]))
        delta_colour, delta_loc = self._delta_colour[part], self._delta_loc[part]
        asked = alive[delta_dest, delta_colour]
        # A base hop applies unless its arc is dead or a delta (even a dead one) replaces it.
        dead_tail = overlay.keys.split_pair(arcs.pair[arcs.dead_pair])[0]
        row, dead = np.nonzero((pair[:, dead_tail] == arcs.dead_pair) & alive[:, arcs.dead_colour])
        replaced = asked & (pair[delta_dest, delta_loc] >= 0)
        but = distinct(
            np.concatenate(
                (
                    arcs.with_colour.pack(place.pack(row, dead_tail[dead]), arcs.dead_colour[dead]),
                    arcs.with_colour.pack(place.pack(delta_dest, delta_loc), delta_colour)[replaced],
                )
            )
        )
        use = asked & self._delta_live[part]
        delta_dest, delta_colour, delta_loc = delta_dest[use], delta_colour[use], delta_loc[use]
        delta_hop = self._delta_hop[part][use]

        begin, end = self._source_bounds[first], self._source_bounds[last]
        lengths = np.diff(self._source_bounds[first : last + 1])
        wanted = np.zeros((count, n), dtype=bool)
        wanted[np.repeat(np.arange(count), lengths), self._sources[begin:end]] = True
        row, gone = np.nonzero(wanted[:, arcs.failed_broker] & alive[:, arcs.failed_colour])

        differs = np.zeros((count, every), dtype=bool)
        but_place, but_colour = arcs.with_colour.split(but)
        differs[place.first(but_place), but_colour] = True
        differs[delta_dest, delta_colour] = True
        differs[row, arcs.failed_colour[gone]] = True
        colours = np.flatnonzero(differs.any(axis=0))
        index_of = np.zeros(every, dtype=np.int64)
        index_of[colours] = np.arange(len(colours))
        moves = Moves(
            np.where(pair >= 0, base, -1),
            Packing(len(colours)).pack(but_place, index_of[but_colour]),
            delta_dest,
            index_of[delta_colour],
            delta_loc,
            delta_hop,
        )
        absent = distinct(place.pack(arcs.failed_colour[gone], arcs.failed_broker[gone]))
        plain = alive & ~differs
        bounds = (self._source_bounds[first : last + 1] - begin).tolist()
        sources = self._sources[begin:end].tolist()
        return Walks(
            dests=tuple(dests.tolist()),
            plain=tuple(tuple(np.flatnonzero(row).tolist()) for row in plain),
            colours=tuple(colours.tolist()),
            differs=differs[:, colours],
            sources=tuple(tuple(sources[a:b]) for a, b in pairwise(bounds)),
            absent=[place.split(key) for key in absent.tolist()],
            moves=moves,
            bound=self._bound,
        )
