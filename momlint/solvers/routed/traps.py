"""Lists all failed deliveries by repeatedly asking an SMT solver for a trap: brokers that a message cannot leave.

`failing` selects one of three searches, by the kind of script. `script_data` explains the solver's variables. The
*plain* colours are those that change nothing in a script.

Querying each colour and destination separately would return the same trap thousands of times. Each trap is therefore
tested directly in all other colours before it is blocked. The solver's final unsat proves that the list is complete.

- `never_arriving` serves an `EntryGraph`, and `EntryDeliveries` turns its trapped entries into deliveries.
- `trapped` serves a `PathScript`. With a hop limit, the trap has one *layer* of brokers for each number of hops left.
- `disconnected_pairs` serves a `CutScript`, in which the trap is a set of brokers that no working link leaves.

A *colour* is a failure scenario. Its *id* is its number in the topology, and its *index* is its position in the script.
The index after the last stands for all plain colours. A trap is *closed* in a colour if no hop leaves it.
"""

from __future__ import annotations

from functools import cached_property
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.errors import InternalError
from momlint.model.routed.arrays import among, distinct, ramp
from momlint.model.routed.overlay import Keys, Packing
from momlint.solvers.routed.script_data import CutScript
from momlint.solvers.routed.scripts import NO_ENTRY, EntryGraph
from momlint.solvers.sessions import Every, No, Some

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from numpy.typing import NDArray

    from momlint.solvers.routed.script_data import PathScript
    from momlint.solvers.sessions import Formula, SolverModel, SolverSession


_REPEATED = "the solver returned the same answer twice; please report it with the topology file"

#: A set of brokers as a bit mask.
_Set = int


def failing(
    n: int, section: EntryGraph | PathScript | CutScript, session: SolverSession
) -> Iterator[NDArray[np.int64]]:
    """Yield the failed deliveries as one unordered array per solver answer. May raise `GaveUp`.

    Each delivery is encoded as ``(colour * n + dest) * n + source``.
    """
    if isinstance(section, EntryGraph):
        yield from never_arriving(section, session)
        return
    answers: Iterator[Sequence[Trapped | Disconnected]]
    answers = disconnected_pairs(section, session) if isinstance(section, CutScript) else trapped(section, session)
    for answer in answers:
        yield np.concatenate([_keys(n, group) for group in answer])


class Trapped(NamedTuple):
    """The ids of sources whose messages never reach `dest` in any of `colours`."""

    dest: int
    colours: Sequence[int]
    sources: Sequence[int]


class Disconnected(NamedTuple):
    """The ids of sources that have no path to any of `dests` in any of `colours`. The two sets are disjoint."""

    colours: Sequence[int]
    sources: Sequence[int]
    dests: Sequence[int]


def _bit_mask(brokers: Sequence[int]) -> _Set:
    mask = 0
    for broker in brokers:
        mask |= 1 << broker
    return mask


def _members(brokers: _Set) -> list[int]:
    """Return the brokers in a set in ascending order."""
    text = bin(brokers)[:1:-1]  # lowest bit first, without the "0b"
    return [i for i, bit in enumerate(text) if bit == "1"]


def _keys(n: int, group: Trapped | Disconnected) -> NDArray[np.int64]:
    """Return the failed deliveries, in no particular order.

    Each delivery is encoded as ``(colour * n + dest) * n + source``.
    """
    dests = (group.dest,) if isinstance(group, Trapped) else group.dests
    colours = np.asarray(group.colours, np.int64)[:, None, None]
    return Keys(n).pack(colours, np.asarray(dests, np.int64)[:, None], np.asarray(group.sources, np.int64)).ravel()


# -- entries --------------------------------------------------------------------------------------------------------


def never_arriving(entries: EntryGraph, session: SolverSession) -> Iterator[NDArray[np.int64]]:
    """Yield the deliveries that never arrive, as one array per solver answer.

    Each delivery is encoded as ``(colour * n + dest) * n + source``.

    Each model must trap a new entry. An array can be empty, because `EntryGraph.deciding` has spare entries. May
    raise `GaveUp`.
    """
    deliveries = EntryDeliveries(entries)
    untrapped = entries.deciding
    names = [f"e{entry}" for entry in untrapped.tolist()]
    while (model := session.find()) is not None:
        is_trapped = np.zeros(len(untrapped), np.bool_)
        is_trapped[model.true(names)] = True
        if not is_trapped.any():
            raise InternalError(_REPEATED)
        yield deliveries.failing(untrapped[is_trapped])
        untrapped = untrapped[~is_trapped]
        if not len(untrapped):
            return
        names = [f"e{entry}" for entry in untrapped.tolist()]
        session.require(Some(names))


# -- paths ----------------------------------------------------------------------------------------------------------


def trapped(walks: PathScript, session: SolverSession) -> Iterator[list[Trapped]]:
    """Yield the source brokers whose messages do not arrive, as one list per solver answer.

    Each model must cover a new destination, colour or source. May raise `GaveUp`.
    """
    n, layers = walks.moves.base.shape[1], len(walks.layers)
    brokers = [f"b{node}" if walks.bound is None else f"b{node}_{i}" for node in range(n) for i in walks.layers]
    colour_bits, dest_bits = walks.colour_bits.bits, walks.dest_bits.bits
    # The set of failed sources for each colour index.
    down = [0] * len(walks.colours)
    index_of = {colour: index for index, colour in enumerate(walks.colours)}
    for colour, broker in walks.absent:
        down[index_of[colour]] |= 1 << broker
    #: The sources not yet trapped, by (destination index, colour index). The last index means the plain colours.
    untrapped: dict[tuple[int, int], _Set] = {}
    all_sources = [_bit_mask(sources) for sources in walks.sources]
    while (model := session.find()) is not None:
        # Decode the destination, the trap and the colour that the solver chose.
        dest = sum(1 << bit for bit in model.true(dest_bits))
        trap = np.zeros(n * layers, np.bool_)
        trap[model.true(brokers)] = True
        trap = trap.reshape(n, layers)
        trap_sources = _bit_mask(np.flatnonzero(trap[:, -1]).tolist())
        chosen = _chosen(model, colour_bits, walks.colour_symbols)
        # Find the newly trapped sources in every colour in which the trap is closed.
        colours_of_sources: dict[_Set, list[int]] = {}
        blocked: dict[_Set, list[int]] = {}
        for colour in _closed_in(walks, dest, trap).tolist():
            asked = untrapped.get((dest, colour))
            if asked is None:
                asked = all_sources[dest] & ~down[colour] if colour < len(down) else all_sources[dest]
            new = asked & trap_sources
            if new:
                colours_of_sources.setdefault(new, []).append(colour)
                blocked.setdefault(asked & ~new, []).append(colour)
                untrapped[dest, colour] = asked & ~new
        if not any(chosen in colours for colours in colours_of_sources.values()):
            raise InternalError(_REPEATED)
        yield [
            Trapped(walks.dests[dest], _ids(colours, walks.colours, walks.plain[dest]), _members(sources))
            for sources, colours in colours_of_sources.items()
        ]
        # The next model must have another destination, another colour, or a source that is not trapped yet.
        elsewhere: list[Formula] = [No(walks.dest_symbols[dest])] if walks.many else []
        for sources, colours in blocked.items():
            other_sources = [f"b{source}{walks.top}" for source in _members(sources)]
            session.require(Some([*elsewhere, *other_sources, _none_of(colours, walks.colour_symbols)]))


def _chosen(model: SolverModel, bits: Sequence[str], symbols: Sequence[str]) -> int:
    """Return the index of the failure scenario that the solver chose, or ``len(symbols)`` if it chose none."""
    number = sum(1 << bit for bit in model.true(bits))
    return number if number < len(symbols) and model.true([symbols[number]]) else len(symbols)


def _none_of(colours: Sequence[int], symbols: Sequence[str]) -> Formula:
    """Return the formula that stops the solver from choosing the given failure scenarios.

    The last index stands for all colours that change nothing.
    """
    terms: list[Formula] = [No(symbols[colour]) for colour in colours if colour < len(symbols)]
    if len(terms) < len(colours):
        terms.append(Some(symbols))
    return Every(terms)


def _ids(colours: Sequence[int], ids: Sequence[int], plain: Sequence[int]) -> list[int]:
    """Convert a script's colour indices to ids. The last index stands for all colours that change nothing."""
    colour_ids: list[int] = []
    for colour in colours:
        if colour < len(ids):
            colour_ids.append(ids[colour])
        else:
            colour_ids += plain
    return colour_ids


def _closed_in(walks: PathScript, dest: int, held: NDArray[np.bool_]) -> NDArray[np.intp]:
    """Return the indices of the colours in which messages for a destination cannot leave a set of brokers.

    The last index means the plain colours. `held` is the trap as bool[n, layers]. In a bounded query, each hop descends
    one layer.
    """
    moves, colours = walks.moves, len(walks.colours)
    base = moves.base[dest]
    n = len(held)

    def leaves(tail: NDArray[np.intp], head: NDArray[np.int64]) -> NDArray[np.bool_]:
        if walks.bound is None:
            is_leaving: NDArray[np.bool_] = held[tail, 0] & ~held[head, 0]
        else:
            is_leaving = np.any(held[tail, 1:] & ~held[head, :-1], axis=1)
        return is_leaving

    # Count the base hops that leave the trap. For each colour, subtract those that it removes and add its own.
    tail = np.flatnonzero(base >= 0)
    out = np.zeros(n, np.bool_)
    out[tail] = leaves(tail, base[tail])
    count = np.full(colours + 1, np.count_nonzero(out), np.int64)
    if colours:
        place, with_colour = Packing(n), Packing(colours)
        # The keys of `disabled` are sorted by (destination, broker, colour), so those of `dest` are one slice.
        bounds = with_colour.pack(place.pack(np.array((dest, dest + 1)), 0), 0)
        begin, end = np.searchsorted(moves.disabled, bounds)
        owner, colour = with_colour.split(moves.disabled[begin:end])
        owner = place.second(owner)
        count[:-1] -= np.bincount(colour[out[owner]], minlength=colours)
        begin, end = np.searchsorted(moves.delta_dest, (dest, dest + 1))
        loses = leaves(moves.delta_loc[begin:end], moves.delta_hop[begin:end])
        count[:-1] += np.bincount(moves.delta_colour[begin:end][loses], minlength=colours)
    asked = np.append(walks.differs[dest], bool(walks.plain[dest]))
    return np.flatnonzero((count == 0) & asked)


# -- cuts -----------------------------------------------------------------------------------------------------------


class _Pairs(NamedTuple):
    """A set of broker pairs: each of the sources with each destination other than itself."""

    sources: _Set
    dests: _Set

    def any(self) -> bool:
        """Return whether there is at least one pair."""
        is_self_only = self.sources.bit_count() == 1 and self.sources == self.dests
        return bool(self.sources and self.dests) and not is_self_only


def disconnected_pairs(
    cuts: CutScript, session: SolverSession, *, by_failure: bool = False, guesses: Sequence[tuple[int, int]] = ()
) -> Iterator[list[Disconnected]]:
    """Yield the disconnected pairs as one list per solver model.

    Each model must cover a new colour or pair. With `by_failure`, skip pairs that are disconnected without a failure.
    `guesses` are (colour, source) candidates to test before calling the solver. A wrong guess only costs time. May
    raise `GaveUp`.
    """
    search = _CutSearch(cuts, session)
    if by_failure and cuts.plain:
        # Exhaust the partitions that exist without a failure, and discard them.
        for _ in search.run(No(Some(cuts.colour_symbols)) if cuts.colours else None):
            pass
        if not search.start_again():
            return
    for colour, source in guesses:
        if (reported := search.guess(colour, source)) is not None:
            yield reported
    yield from search.run(None)


class _CutSearch:
    """Enumerates the network partitions of one connectivity script, and tracks the pairs that remain connected.

    To ignore the pairs that have no path anyway, `run` it in the plain colours and then call `start_again`.
    """

    def __init__(self, cuts: CutScript, session: SolverSession) -> None:
        self._cuts = cuts
        self._session = session
        self._tail = np.array([hop.tail for hop in cuts.hops], np.int64)
        self._head = np.array([hop.head for hop in cuts.hops], np.int64)
        self._dead_hop, self._dead_colour = Packing(len(cuts.colours)).split(cuts.dead)
        ends = [end for hop in cuts.hops for end in (hop.tail, hop.head)]
        ends += [end for sources, dests in cuts.needs for end in (*sources, *dests)]
        self._brokers = [f"b{node}" for node in range(max(ends) + 1)]
        self._index_of = {colour: index for index, colour in enumerate(cuts.colours)}
        self._down = [0] * (len(cuts.colours) + 1)
        for colour, broker in cuts.absent:
            self._down[self._index_of[colour]] |= 1 << broker
        self._bits = cuts.colour_bits.bits
        self._needs = [_Pairs(_bit_mask(sources), _bit_mask(dests)) for sources, dests in cuts.needs]
        #: The script's symbols for whole products of pairs. Most products stay intact until late in the search.
        self._symbol_of = {
            pairs: symbol for pairs, (symbol, _, _) in zip(self._needs, cuts.wanted, strict=True) if symbol
        }
        #: The pairs not yet found disconnected, by colour index. The last index means the plain colours.
        self._left: dict[int, list[_Pairs]] = {}

    def start_again(self) -> bool:
        """Restrict the search to pairs that are connected without failures. Return whether any work remains."""
        plain = len(self._cuts.colours)
        if plain in self._left:
            self._needs = self._left[plain]
            self._session.require(Some([self._some_cut(pairs) for pairs in self._needs]))
        self._left.clear()
        return bool(self._needs and self._cuts.colours)

    def run(self, also: Formula | None) -> Iterator[list[Disconnected]]:
        """Yield the broker pairs that each network partition disconnects, under an optional extra assumption."""
        while (model := self._session.find(also)) is not None:
            chosen = _chosen(model, self._bits, self._cuts.colour_symbols)
            reported, colours = self._block(model.true(self._brokers))
            if chosen not in colours:
                raise InternalError(_REPEATED)
            yield reported

    def guess(self, colour: int, source: int) -> list[Disconnected] | None:
        """Test for a partition around one source broker, and return any newly disconnected pairs or None."""
        index = self._index_of.get(colour)
        start = int(self._cuts.starts.start[source])
        if index is None or not 0 <= start < len(self._brokers):
            return None
        live = np.ones(self._tail.size, np.bool_)
        live[self._dead_hop[self._dead_colour == index]] = False
        tail, head = self._tail[live], self._head[live]
        # The brokers that the source reaches over live hops form a closed set.
        held = np.zeros(len(self._brokers), np.bool_)
        held[start] = True
        reached = 0
        while (now := int(np.count_nonzero(held))) > reached:
            reached = now
            held[head[held[tail]]] = True
        reported, _ = self._block(np.flatnonzero(held).tolist())
        return reported or None

    def _block(self, held: Sequence[int]) -> tuple[list[Disconnected], set[int]]:
        """Stop the solver from finding a partition again. Return the pairs it disconnects and their colour indices."""
        closed = _bit_mask(held)
        reported: dict[tuple[_Pairs, ...], list[int]] = {}
        blocked: dict[tuple[_Pairs, ...], list[int]] = {}
        for colour in self._closed_in(held).tolist():
            new, remaining = self._split(colour, closed)
            if new:
                reported.setdefault(tuple(new), []).append(colour)
                blocked.setdefault(tuple(remaining), []).append(colour)
                self._left[colour] = remaining
        for rest, colours in blocked.items():
            other_cuts = [self._some_cut(pairs) for pairs in rest]
            self._session.require(Some([*other_cuts, _none_of(colours, self._cuts.colour_symbols)]))
        cuts = self._cuts
        apart = [
            Disconnected(_ids(colours, cuts.colours, cuts.plain), self._senders(pairs.sources), _members(pairs.dests))
            for new, colours in reported.items()
            for pairs in new
        ]
        return apart, {colour for colours in reported.values() for colour in colours}

    def _senders(self, sources: _Set) -> list[int]:
        return sorted(self._cuts.starts.broker[_members(sources)].tolist())

    def _split(self, colour: int, closed: _Set) -> tuple[list[_Pairs], list[_Pairs]]:
        """Separate the broker pairs that a network partition disconnects from those that still need checking."""
        pairs = self._left.get(colour)
        if pairs is None:
            up = ~self._down[colour]
            pairs = [_Pairs(need.sources & up, need.dests & up) for need in self._needs]
        new, remaining = [], []
        for sources, dests in pairs:
            cut = _Pairs(sources & closed, dests & ~closed)
            if not cut.any():
                remaining.append(_Pairs(sources, dests))
                continue
            new.append(cut)
            remaining += [_Pairs(sources & closed, dests & closed), _Pairs(sources & ~closed, dests)]
        return new, [remainder for remainder in remaining if remainder.any()]

    def _some_cut(self, pairs: _Pairs) -> Formula:
        """Return the formula that a network partition separates a source from one of its destinations."""
        if (symbol := self._symbol_of.get(pairs)) is not None:
            return symbol
        inside: list[Formula] = [self._brokers[source] for source in _members(pairs.sources)]
        outside: list[Formula] = [No(self._brokers[dest]) for dest in _members(pairs.dests)]
        return Every([Some(inside), Some(outside)])

    def _closed_in(self, held: Sequence[int]) -> NDArray[np.intp]:
        """Return the indices of the colours in which no working link leaves a set of brokers.

        The last index stands for all colours that change nothing.
        """
        colours = len(self._cuts.colours)
        inside = np.zeros(len(self._brokers), np.bool_)
        inside[held] = True
        out = inside[self._tail] & ~inside[self._head]
        count = np.full(colours + 1, np.count_nonzero(out), np.int64)
        if colours:
            count[:-1] -= np.bincount(self._dead_colour[out[self._dead_hop]], minlength=colours)
        # Without plain colours, some colour must be selected.
        return np.flatnonzero(count == 0) if self._cuts.plain else np.flatnonzero(count[:-1] == 0)


class EntryDeliveries:
    """Finds the deliveries that some entries of a graph decide.

    In the example of `momlint.solvers.routed.scripts`, the override of ``b`` in ``red`` is faulty. The normal hop of
    ``a`` leads to it, and ``red`` leaves that hop alone. The delivery from ``a`` in ``red`` therefore fails. A delivery
    is the integer ``(colour * n + destination) * n + source``, for n brokers.
    """

    def __init__(self, graph: EntryGraph) -> None:
        self._graph = graph

    def failing(self, trapped: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the deliveries that fail, given the entries from which messages never arrive."""
        graph = self._graph
        normal_cells = trapped[trapped < len(graph.normal_successors)]
        overrides = graph.override_keys[among(graph.override_entries, trapped)]
        return self._deliveries(normal_cells, self._decided_by(overrides))

    def exceeding(self, counts: NDArray[np.int64], bound: int) -> NDArray[np.int64]:
        """Return the deliveries that take more than `bound` hops, given the hops that remain from each entry."""
        graph = self._graph
        overrides = graph.override_keys
        spare_hops = bound - counts[graph.override_entries]
        if bound >= graph.broker_count - 1:
            # No path that arrives is longer than that, so only the entries that never arrive matter.
            never_arrives = spare_hops < 0
            overrides = overrides[never_arrives]
            spare_hops = spare_hops[never_arrives]
        normal_cells = np.flatnonzero(counts[: len(graph.normal_successors)] > bound)
        return self._deliveries(normal_cells, self._decided_by(overrides, spare_hops))

    def _deliveries(self, normal_cells: NDArray[np.int64], keys: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the queried deliveries from the cells whose normal path fails, and from the failing keys."""
        graph = self._graph
        script = graph.script
        normal_cells = normal_cells[graph.is_source[normal_cells]]
        cells, colour_indices = graph.keys.split(np.concatenate((keys, self._without_override(normal_cells))))
        colours = np.array(script.colours, np.int64)[colour_indices]

        # A normal path also fails in the plain colours, which change nothing for its destination.
        plain_colours = [script.plain[row] for row in graph.cells.first(normal_cells).tolist()]
        counts = np.array([len(plain) for plain in plain_colours], np.int64)
        cells = np.concatenate((cells, np.repeat(normal_cells, counts)))
        colours = np.concatenate((colours, np.fromiter(chain.from_iterable(plain_colours), np.int64)))

        rows, sources = graph.cells.split(cells)
        is_down = among(Packing(graph.broker_count).pack(colours, sources), self._failed_sources)
        is_queried = graph.is_source[cells] & ~is_down
        destinations = np.array(script.dests, np.int64)[rows[is_queried]]
        return Keys(graph.broker_count).pack(colours[is_queried], destinations, sources[is_queried])

    def _without_override(self, cells: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the key of each cell in each colour that affects its destination, but not its normal path."""
        if not len(cells):
            return cells
        graph = self._graph
        rows = graph.cells.first(cells)
        override_rows = graph.cells.first(graph.keys.first(graph.override_keys))
        overridden = np.sort(self._decided_by(graph.override_keys[among(override_rows, distinct(rows))]))
        positions, colours = np.nonzero(graph.script.differs[rows])
        keys: NDArray[np.int64] = graph.keys.pack(cells[positions], colours)
        return keys[~among(keys, overridden)]

    def _decided_by(self, keys: NDArray[np.int64], spare_hops: NDArray[np.int64] | None = None) -> NDArray[np.int64]:
        """Return the keys of some overrides, and of all cells for which one of them is the first on the path.

        The search follows the normal hops backwards. `spare_hops` omits the cells within so many hops of each override.
        """
        graph = self._graph
        if spare_hops is None:
            spare_hops = np.full(len(keys), -1)
        decided = [keys[spare_hops < 0]]
        while len(keys):
            senders, receivers = self._normal_hops
            cells, colours = graph.keys.split(keys)
            first_sender = np.searchsorted(receivers, cells)
            sender_counts = np.searchsorted(receivers, cells, side="right") - first_sender
            previous_cells = senders[np.repeat(first_sender, sender_counts) + ramp(sender_counts)]
            previous_keys = graph.keys.pack(previous_cells, np.repeat(colours, sender_counts))
            keeps_normal_hop = ~among(previous_keys, graph.override_keys)
            keys = previous_keys[keeps_normal_hop]
            spare_hops = np.repeat(spare_hops, sender_counts)[keeps_normal_hop] - 1
            decided.append(keys[spare_hops < 0])
        return np.concatenate(decided)

    @cached_property
    def _normal_hops(self) -> tuple[NDArray[np.intp], NDArray[np.int64]]:
        """Return the sending and the receiving cell of each normal hop, sorted by the latter."""
        successors = self._graph.normal_successors
        senders = np.flatnonzero(successors != NO_ENTRY)
        senders = senders[np.argsort(successors[senders], kind="stable")]
        return senders, successors[senders]

    @cached_property
    def _failed_sources(self) -> NDArray[np.int64]:
        """Return the packed (colour, broker) of each source that is down in a colour, ascending."""
        packing = Packing(self._graph.broker_count)
        packed = [packing.pack(colour, broker) for colour, broker in self._graph.script.absent]
        return np.array(sorted(packed), np.int64)
