"""Decide large routing queries from witnesses that the solver checks, which is much faster than its own search.

A *witness* labels a graph: it gives the hop count of every routing entry, or the connected component (*part*) of every
broker. The encoders build their graphs from the overlay without the graph engine's code. The solver checks the labels,
and the verdict follows from them.

The solver searches by itself unless the sizes of a query predict that this would more than double the run. Each hop
count must follow from the next entry's. No live link may join two parts, and no closed set may split one. A wrong
witness cannot pass, but the encoder is trusted. The solver always searches under `--engine smt`, and for connectivity
with one-way links between transit brokers. `LeafAttachments` extends the parts to the other brokers, and the witness of
the budgets comes from `WitnessedBudgets`.

For example, the path ``a → b → c`` has the hop counts 2, 1 and 0. The solver only checks that each is one more than the
next. An *overlay* is a routed topology as arrays, and a *colour* is a failure scenario. The *core* holds the transit
brokers, and the others are *leaves*.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING, Literal, TypeAlias

import numpy as np

from momlint.model.routed.arcs import Elements, is_two_way, with_arcs, with_failures
from momlint.model.routed.arrays import distinct
from momlint.model.routed.blocks import blocks, towards
from momlint.model.routed.overlay import Packing
from momlint.model.routed.queries import NEVER, Cut, QueryProved, QueryUndecided, Refuted
from momlint.solvers.routed.engine import LeafAttachments, SmtEngine, expected_run_seconds, rlimit_of
from momlint.solvers.routed.script_data import Fragments
from momlint.solvers.routed.scripts import EntryGraph, template_of, walks
from momlint.solvers.routed.traps import EntryDeliveries
from momlint.solvers.sessions import GaveUp

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from numpy.typing import NDArray

    from momlint.model.routed.budgets import Budget, BudgetModel, WitnessedBudgets
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import RoutingQuery, Survey, Verdict, Witnesses
    from momlint.solvers.routed.engine import SolverWorkers
    from momlint.solvers.routed.script_data import PathScript
    from momlint.solvers.sessions import SolverLimits

#: The solver searches by itself if the messages of a query meet about this many routing entries at most. That search
#: takes about half as long as a small check (bench/engines/bench_backbones.py).
SEARCH_UP_TO = 30_000
#: The cost of other searches in such entries: a broker or link in a colour, and an entry in a layer of a hop limit.
_PER_ELEMENT, _PER_LAYER = 1 / 8, 15
#: The same for each two brokers, because a connectivity search holds a set of sources for each destination.
_PER_CELL = 1 / 1000
#: The most pairs for each broker in a witness with non-transit brokers, and the fixed cost of that search in colours.
_PAIRS_PER_BROKER, _SEARCH_WITH_LEAVES = 32, 50
#: The assumed maximum of brokers that one message passes.
_BROKERS_MET = 16
#: The routing entries in a batch of destinations, and the brokers and arcs in a batch of colours.
_ENTRIES, _CELLS = 100_000, 8_000_000
#: The base entries and deltas in a block of destinations. Each block scans all the pairs of a query.
_BLOCK = 1 << 20

#: The witness of delivery, of connectivity, or of connectivity with non-transit brokers.
_Witness: TypeAlias = Literal["hops", "parts", "leaves"]


class WitnessedEngine(SmtEngine):
    """An `SmtEngine` that asks for witnesses. Its methods raise `WrongWitness` if the solver refuses one.

    The witness of connectivity covers one-way links only at non-transit brokers.
    """

    def __init__(
        self,
        witnesses: Witnesses,
        timeout: float | None = None,
        rlimit: int | None = None,
        solver: str = "z3",
        spread: SolverWorkers | None = None,
    ) -> None:
        super().__init__(timeout, rlimit, solver, spread)
        self._witnesses = witnesses
        #: The witness that a whole query has chosen for its parts, however small they are.
        self._chosen: _Witness | None = None

    def _with_witness(self, witness: _Witness) -> WitnessedEngine:
        """Return an engine for the parts of a query that uses a witness."""
        self.has_used_witness = True
        engine = self.for_part()
        engine._chosen = witness
        return engine

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Return the verdict on a query. See `SmtEngine.decide`."""
        witness = self._chosen
        if witness is None and question.kind == "connected":
            witness = _connectivity_witness(overlay, len(question.colours), len(question.dests))
        elif witness is None and _search_size(overlay, question) > SEARCH_UP_TO:
            witness = "hops"
        if witness is None:
            return super().decide(overlay, question)
        if self._spread is not None:
            parts = self._spread.confirm(self._with_witness(witness), overlay, question)
            if parts is not None:
                return QueryUndecided(parts.undecided[0]) if parts.undecided else parts.answer
        failing = {"hops": self._undelivered, "parts": self._disconnected, "leaves": self._disconnected_leaves}[witness]
        try:
            failed = np.sort(np.concatenate([np.zeros(0, np.int64), *failing(overlay, question)]))
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        return Refuted(failed) if len(failed) else QueryProved()

    def survey(
        self, overlay: Overlay, elements: Elements, asked: Sequence[int], guesses: Survey = ()
    ) -> Survey | QueryUndecided:
        """Return the single points of failure. See `SmtEngine.survey`."""
        witness = self._chosen or _connectivity_witness(overlay, len(asked), len(overlay.pair_dest))
        if witness is not None and self._spread is not None:
            shares = self._spread.confirm_survey(self._with_witness(witness), overlay, elements, asked)
            if shares is not None:
                return QueryUndecided(shares.undecided[0]) if shares.undecided else shares.answer
        try:
            if witness == "parts":
                return tuple(self._cuts(overlay, elements, asked))
            if witness == "leaves":
                return tuple(sorted(self._leaf_cuts(overlay, elements, asked), key=lambda cut: cut.element))
            core = _without_one_way_links(overlay)
            if _uses_witnesses(core, len(asked)):
                # A failure is harmless if the two-way links alone still connect all other brokers.
                parts = self._after_failures(core, elements, asked, self._limits())
                asked = [element for element, part, up in parts if _is_split(part, up)]
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        return super().survey(overlay, elements, asked, guesses)

    def _undelivered(self, overlay: Overlay, question: RoutingQuery) -> Iterator[NDArray[np.int64]]:
        """Yield the failed deliveries of each batch of destinations, and then have the solver check the hop counts."""
        limits = self._limits()
        rows: set[tuple[int, int, int]] = set()
        bound = question.bound if question.kind == "arrive-within" else None
        for section in _sections(overlay, replace(question, kind="arrive")):
            entries = EntryGraph(section)
            counts = self._witnesses.hop_counts(entries.successors, entries.lengths)
            # A row is (count, hops to the successor, count of the successor). An entry without a successor is followed
            # by 0 at the destination, and by `NEVER` elsewhere.
            ends = np.where(entries.lengths == 0, 0, NEVER)
            rows.update(
                _rows(counts, entries.lengths, np.where(entries.successors < 0, ends, counts[entries.successors]))
            )
            yield EntryDeliveries(entries).exceeding(counts, overlay.n if bound is None else min(bound, overlay.n))
        self._check("hop_counts", limits, rows=sorted(rows), never=NEVER)

    def _disconnected(self, overlay: Overlay, question: RoutingQuery) -> Iterator[NDArray[np.int64]]:
        """Yield the deliveries of each colour that have no path."""
        limits, sources, dests = self._limits(), question.sources, question.dests
        for batch in _batches(overlay, len(question.colours)):
            colours = question.colours[batch]
            for colour, part in zip(colours.tolist(), self._parts(overlay, colours, limits), strict=True):
                up = ~overlay.failed_broker[colour]
                if _is_split(part, up):
                    apart = (part[sources] != part[dests]) & up[sources] & up[dests]
                    yield overlay.keys.pack(colour, dests[apart], sources[apart])

    def _cuts(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Iterator[Cut]:
        """Yield the single points of failure in the order of `asked`."""
        limits, n = self._limits(), overlay.n
        normal = self._normal_parts(overlay, limits)
        needed = np.zeros((n, n), np.bool_)
        needed[overlay.pair_source, overlay.pair_dest] = True
        needed &= normal[:, None] == normal
        for element, part, up in self._after_failures(overlay, elements, asked, limits):
            if ((part != normal) & up).any():
                yield from _cut(element, needed, normal, part, up)

    def _disconnected_leaves(self, overlay: Overlay, question: RoutingQuery) -> Iterator[NDArray[np.int64]]:
        """Like `_disconnected`, with non-transit brokers."""
        limits, core = self._limits(), _core(overlay)
        pairs = zip(question.sources.tolist(), question.dests.tolist(), strict=True)
        leaves = LeafAttachments(overlay, pairs, self._normal_parts(core, limits))
        for batch in _batches(overlay, len(question.colours)):
            colours = question.colours[batch]
            for colour, part in zip(colours.tolist(), self._parts(core, colours, limits), strict=True):
                links = set(np.flatnonzero(overlay.failed_link[colour]).tolist())
                brokers = set(np.flatnonzero(overlay.failed_broker[colour]).tolist())
                apart = [*filter(brokers.isdisjoint, leaves.never_connected), *leaves.separated(links, brokers, part)]
                sources, dests = np.array(apart, np.int64).reshape(-1, 2).T
                yield overlay.keys.pack(colour, dests, sources)

    def _leaf_cuts(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Iterator[Cut]:
        """Like `_cuts`, with non-transit brokers and in any order."""
        limits, core = self._limits(), _core(overlay)
        normal = self._normal_parts(core, limits)
        pairs = zip(overlay.pair_source.tolist(), overlay.pair_dest.tolist(), strict=True)
        leaves = LeafAttachments(overlay, pairs, normal)
        in_core = [element for element in asked if leaves.touches_core(*elements.kills((element,)))]
        outside = ((element, normal, None) for element in set(asked).difference(in_core))
        for element, part, _ in chain(outside, self._after_failures(core, elements, in_core, limits)):
            if separated := leaves.separated(*elements.kills((element,)), part):
                yield Cut(element, len(separated), *min(separated))

    def _normal_parts(self, overlay: Overlay, limits: SolverLimits) -> NDArray[np.int64]:
        intact = with_failures(overlay, Elements(overlay.links, overlay.n), [()])
        parts: NDArray[np.int64] = self._parts(intact, np.zeros(1, np.int32), limits)[0]
        return parts

    def _after_failures(
        self, overlay: Overlay, elements: Elements, asked: Sequence[int], limits: SolverLimits
    ) -> Iterator[tuple[int, NDArray[np.int64], NDArray[np.bool_]]]:
        """Yield each element with the `_parts` after its failure, and a mask of the brokers that stay up."""
        for batch in _batches(overlay, len(asked)):
            failed = with_failures(overlay, elements, [(element,) for element in asked[batch]])
            parts = self._parts(failed, np.arange(failed.colours), limits)
            yield from zip(asked[batch], parts, ~failed.failed_broker, strict=True)

    def _parts(self, overlay: Overlay, colours: NDArray[np.integer], limits: SolverLimits) -> NDArray[np.int64]:
        """Return the broker that represents each broker's connected component, as int64[colours, n]."""
        fragments = Fragments(overlay, colours)
        tail, head, nodes = fragments.tail, fragments.head, fragments.of.size
        # The graph engine labels each fragment with the representative fragment of its part.
        label = self._witnesses.representatives(nodes, tail, head)
        members = np.flatnonzero(label != np.arange(nodes))
        named = distinct(np.concatenate((tail, head, members)))
        self._check(
            "parts",
            limits,
            fragments=named.tolist(),
            links=zip(tail.tolist(), head.tolist(), strict=True),
            representatives=named[label[named] == named].tolist(),
            members=members.tolist(),
            linked_parts=sorted(set(zip(label[tail].tolist(), label[head].tolist(), strict=True))),
        )
        return Packing(overlay.n).second(label[fragments.of])

    def _can_afford(self, model: BudgetModel, seconds: float) -> bool:
        return seconds < expected_run_seconds(model.overlay)

    def _search_budgets(self, paths: WitnessedBudgets, limits: SolverLimits) -> frozenset[Budget] | None:
        """Search for exceeded budgets, or return None if that takes longer than the rest of the run."""
        seconds = expected_run_seconds(paths.model.overlay)
        try:
            return super()._search_budgets(paths, replace(limits, rlimit=min(limits.rlimit, rlimit_of(seconds))))
        except GaveUp:
            if limits.is_over():
                raise
            return None  # The sizes underestimated the search, and z3's own count of its steps has stopped it.


def _search_size(overlay: Overlay, question: RoutingQuery) -> float:
    """Estimate the routing entries that the search for an undelivered message reads."""
    n = overlay.n
    entries = n * len(distinct(question.dests))
    if template_of(question, n) == "smt/bounded.smt2.j2":
        return (entries + len(overlay.delta_key) + len(question.colours)) * (1 + (question.bound or 0)) * _PER_LAYER
    met = min(entries, _BROKERS_MET * len(question.dests))
    return met + len(overlay.delta_key) * met / n**2 + len(question.colours)


def _connectivity_witness(overlay: Overlay, colours: int, pairs: int) -> _Witness | None:
    """Return the witness for a connectivity query, or None if the solver searches."""
    if _uses_leaf_witnesses(overlay, colours, pairs):
        return "leaves"
    return "parts" if _uses_witnesses(overlay, colours) else None


def _uses_witnesses(overlay: Overlay, colours: int) -> bool:
    """Return whether a connectivity query should use witnesses: it is large, and all links are two-way."""
    return _is_large(overlay, colours) and is_two_way(overlay)


def _is_large(overlay: Overlay, colours: int) -> bool:
    return max(colours * (overlay.n + overlay.links) * _PER_ELEMENT, overlay.keys.cells * _PER_CELL) > SEARCH_UP_TO


def _uses_leaf_witnesses(overlay: Overlay, colours: int, pairs: int) -> bool:
    """Like `_uses_witnesses`, with non-transit brokers. Their witness reads the pairs one by one."""
    if overlay.transit is None or pairs > _PAIRS_PER_BROKER * overlay.n:
        return False
    return _is_large(overlay, colours + _SEARCH_WITH_LEAVES) and is_two_way(replace(_core(overlay), transit=None))


def _core(overlay: Overlay) -> Overlay:
    """Return the routing model with only the links between transit brokers."""
    assert overlay.transit is not None
    return with_arcs(overlay, overlay.transit[overlay.arc_tail] & overlay.transit[overlay.arc_head])


def _without_one_way_links(overlay: Overlay) -> Overlay:
    return with_arcs(overlay, np.bincount(overlay.arc_link)[overlay.arc_link] == 2)  # a two-way link has two arcs


def _is_split(part: NDArray[np.int64], up: NDArray[np.bool_]) -> bool:
    """Return whether the live brokers are in more than one component."""
    return bool((part[up] != part[up][:1]).any())


def _sections(overlay: Overlay, question: RoutingQuery) -> Iterator[PathScript]:
    """Yield the `walks` of a query. The encoder copies its deltas, so it gets one block of destinations at a time."""
    for block in blocks(overlay, _BLOCK):
        inside = (question.dests >= block.first) & (question.dests < block.last)
        if inside.any():
            part = replace(question, sources=question.sources[inside], dests=question.dests[inside])
            yield from walks(towards(overlay, block), part, batch=_ENTRIES)


def _batches(overlay: Overlay, colours: int) -> Iterator[slice]:
    step = max(1, _CELLS // (overlay.n + len(overlay.arc_tail)))
    return (slice(first, first + step) for first in range(0, colours, step))


def _rows(*columns: NDArray[np.int64]) -> Iterator[tuple[int, int, int]]:
    """Return the distinct rows of three columns as unsigned numbers."""
    order = np.lexsort(columns)
    table = np.stack([column[order] for column in columns]).view(np.uint64)
    is_new = np.append(True, (table[:, 1:] != table[:, :-1]).any(axis=0))
    return map(tuple, table[:, is_new].T.tolist())


def _cut(
    element: int, needed: NDArray[np.bool_], normal: NDArray[np.int64], part: NDArray[np.int64], up: NDArray[np.bool_]
) -> Iterator[Cut]:
    """Yield the `Cut` of an element, if it separates a pair of the matrix `needed`.

    `normal` and `part` give each broker's component before and after the failure, and `up` marks the live brokers.
    """
    # Every separated pair has an end outside the largest remainder of its normal part, so scan only those brokers.
    n = len(part)
    # Pack (size, part), so that the maximum for each normal part names its largest remainder.
    by_size, largest = Packing(n), np.zeros(n, np.int64)
    np.maximum.at(largest, normal[up], by_size.pack(np.bincount(part[up])[part[up]], part[up]))
    stays = up & (part == by_size.second(largest[normal]))
    minor = np.flatnonzero(up & ~stays)
    # Count the destinations that each source loses.
    lost = np.count_nonzero(needed[:, minor], axis=1) * stays
    lost[minor] = np.count_nonzero(needed[minor] & (part[minor, None] != part) & up, axis=1)
    if lost.any():
        source = int(np.argmax(lost > 0))
        yield Cut(element, int(lost.sum()), source, int(np.argmax(needed[source] & (part != part[source]) & up)))
