"""The graph engine, which answers queries about delivery and connectivity exactly, by following the next hops.

    brokers: [a, b, c]
    links: [[a, b], [b, c]]
    topics:
      orders: {publishers: [a], subscribers: [c]}
    failures:
      colours: {normal: [], red: [b--c]}

    >>> verdict = GraphEngine().decide(overlay, query)  # Does each required message arrive in each colour?
    >>> [overlay.keys.split(key) for key in verdict.failing.tolist()]  # Not in colour 1, to broker 2 from broker 0.
    [(1, 2, 0)]

The engine works with numpy on the condensed routing tables, and never expands them to colours × brokers².

    query                      answered by
    arrive, arrive-within      `failing_walks`
    connected                  `_unconnected_pairs`
    single points of failure   `survey`, or `survey_with_stubs` if some brokers carry no transit

`GraphWitnesses` computes the labels with which an SMT solver confirms large queries.

An *entry* is the next hop of the broker `loc` towards `dest`. The *base* holds the entries of normal operation, and a
*delta* replaces one in a colour (failure scenario). `failing_walks` explains the *turns*. In this module, a *row* is
the position of a queried destination, and a *case* is a colour with a row.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arcs import Elements, connected_pairs, cut_alone, cut_pairs, separated
from momlint.model.routed.arrays import ValueIndex, among, distinct, ramp
from momlint.model.routed.blocks import DestinationBlock, LinkData, blocks, towards
from momlint.model.routed.overlay import NO_HOP, Overlay, Packing, limit_search
from momlint.model.routed.queries import NEVER as NEVER_ARRIVES
from momlint.model.routed.queries import Cut, QueryProved, QueryUndecided, Refuted, RoutingQuery, Survey, Verdict
from momlint.model.routed.tables import NEVER, count_hops, upstream
from momlint.prove.routed.graph.cuts import AdjacencyLists, forest, pairs_by_only_link, strong_parts, suspects

__all__ = ["GraphEngine"]

#: The hop count of an undelivered message. Twice this value still fits in int32.
_NEVER = np.int32(1 << 29)
#: The number of colours per batch.
_COLOURS = 1024
#: The size of the lookup table from (colour, destination, broker) to a turn.
_TABLE = 1 << 22
#: The approximate number of base entries and deltas per block of destinations.
_ENTRIES = 1 << 21


class GraphEngine:
    """An exact engine based on graph search.

    ``arrive`` and ``arrive-within`` cost time in the number of base entries and deltas, not in colours ×
    brokers².
    """

    name = "graph"

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Decide the query. Raise ValueError for ``arrive-within`` without a bound."""
        if question.kind == "connected":
            failing = _unconnected_pairs(overlay, question)
        elif question.kind == "arrive":
            # A delivered message visits each broker at most once.
            failing = failing_walks(overlay, question, max(overlay.n - 1, 0))
        elif question.bound is None:
            raise ValueError("arrive-within needs a bound")
        else:
            failing = failing_walks(overlay, question, question.bound)
        return Refuted(failing) if failing.size else QueryProved()

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey | QueryUndecided:
        """Return the single points of failure among the given links, brokers and groups."""
        return survey(overlay, elements, asked)


class GraphWitnesses:
    """Implements `momlint.model.routed.queries.Witnesses`.

    A *witness* is a labelling of a graph, such as the hop count of every routing entry. Checking it is much cheaper
    than finding it. The solver checks every label, so a bug here cannot cause a wrong verdict.
    """

    def hop_counts(self, onward: NDArray[np.int64], hops: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the total hops from each entry to its destination, or `NEVER_ARRIVES` if it does not arrive.

        ``onward[i]`` is the entry after i (negative if there is none), and ``hops[i]`` the hops to it (0 at a
        destination). Each round doubles the distance that `pointer` looks ahead.
        """
        arrived = hops == 0
        pointer = np.where(onward < 0, np.arange(onward.size), onward)
        total = np.where(onward < 0, 0, hops)
        going = np.flatnonzero(onward >= 0)
        for _ in range(onward.size.bit_length()):
            going = going[onward[pointer[going]] >= 0]
            total[going] += total[pointer[going]]
            pointer[going] = pointer[pointer[going]]
        return np.where(arrived[pointer], total, NEVER_ARRIVES)

    def representatives(self, nodes: int, tail: NDArray[np.int64], head: NDArray[np.int64]) -> NDArray[np.int64]:
        """Map each node to the lowest node of its connected component, by merging labels along the edges."""
        label = np.arange(nodes)
        while (apart := label[tail] != label[head]).any():
            # Point the higher label of each edge at the lower one, then follow the labels to their roots.
            ends = label[tail[apart]], label[head[apart]]
            np.minimum.at(label, np.maximum(*ends), np.minimum(*ends))
            while not np.array_equal(above := label[label], label):
                label = above
        return label


def _unconnected_pairs(overlay: Overlay, question: RoutingQuery) -> NDArray[np.int64]:
    asked = question.sources != question.dests
    sources, dests = question.sources[asked], question.dests[asked]
    failing = []
    for colour, apart in separated(overlay, question.colours, sources, dests):
        failed = overlay.failed_broker[colour]
        positions = np.flatnonzero(apart & ~failed[sources] & ~failed[dests])
        failing.append(overlay.keys.pack(colour, dests[positions], sources[positions]))
    return np.sort(np.concatenate(failing)) if failing else np.zeros(0, np.int64)


def failing_walks(overlay: Overlay, question: RoutingQuery, bound: int) -> NDArray[np.int64]:
    """Return the deliveries that do not arrive within the hop limit.

    The result holds the sorted keys ``(colour * n + dest) * n + source``.

    A colour differs from the base only at its *turns*: entries that it overrides (deltas) or whose base hop has failed.
    The search has three steps:

    1. `_Base` counts the hops of every path in the base tables.
    2. `_follow` follows each turn along base hops until it arrives, stops, loops or reaches another turn of the same
       colour. Pointer doubling resolves chains of turns.
    3. `_visit_upstream` gives each source the result of the first turn on its base path, plus the hops to that turn.
       It visits the sources upstream of a turn only if the turn's result differs from the base.

    The running time is proportional to the number of entries, deltas and failing pairs.
    """
    apart = question.sources != question.dests
    if not apart.any() or not question.colours.size:
        return np.zeros(0, np.int64)
    sources, dests = question.sources[apart], question.dests[apart]
    colours = np.sort(question.colours).astype(np.int64)
    parts, network = list(blocks(overlay, _ENTRIES)), LinkData(overlay)
    if len(parts) == 1:
        return _failing_towards(_Base(overlay, network, sources, dests, bound), colours)
    results = []
    for block in parts:
        inside = (dests >= block.first) & (dests < block.last)
        if inside.any():
            block_dests = dests[inside]
            asked = towards(overlay, DestinationBlock(int(block_dests.min()), int(block_dests.max()) + 1))
            results.append(_failing_towards(_Base(asked, network, sources[inside], block_dests, bound), colours))
    return np.sort(np.concatenate(results))


def _failing_towards(base: _Base, colours: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return the failed deliveries to the destinations of `base`, one batch of colours at a time."""
    results = []
    for first in range(0, colours.size, _COLOURS):
        block = colours[first : first + _COLOURS]
        broken, restored = _changes(base, block)
        results.append(_failing(base, block, broken, restored))
    return np.concatenate(results)


def _usable_hops(overlay: Overlay, network: LinkData, dests: NDArray[np.int32]) -> NDArray[np.int32]:
    """Return the base next hops to `dests`, with `NO_HOP` at the destination and where no link exists."""
    hop, loc = overlay.base[dests], np.arange(overlay.n)
    is_usable = (hop != NO_HOP) & (hop != loc) & (loc != dests[:, None]) & (network.hops.index[loc, hop] >= 0)
    return np.where(is_usable, hop, np.int32(NO_HOP))


class _Base:
    """The base routing tables for the queried destinations. Array row i belongs to ``dests[i]``."""

    def __init__(
        self, overlay: Overlay, network: LinkData, sources: NDArray[np.int32], dests: NDArray[np.int32], bound: int
    ) -> None:
        n = self.n = overlay.n
        self.overlay = overlay
        self.network = network
        self.bound = bound
        self.dests = distinct(dests)
        self.row_of = np.full(n, -1, np.int32)
        self.row_of[self.dests] = np.arange(self.dests.size, dtype=np.int32)
        #: Marks the queried pairs (bool[row, source]).
        self.asked = np.zeros((self.dests.size, n), bool)
        self.asked[self.row_of[dests], sources] = True
        self.hop = _usable_hops(overlay, network, self.dests)
        count = count_hops(self.hop, self.dests)
        #: The number of hops from each broker (int32[row, loc]). `hop` holds the next hop itself.
        self.hops = np.where(count == NEVER, _NEVER, count)
        row, loc = np.nonzero(self.asked & (self.hops > bound))
        #: The queried pairs that fail in the base, as sorted ``dest * n + source``.
        self.failing = overlay.keys.cell(self.dests[row], loc)
        #: Packs (array row, broker) into a flat index.
        self.place = Packing(n)

    @cached_property
    def users(self) -> ValueIndex:
        """Return an index from each hop to the routing entries that use it."""
        hops = self.network.hops
        used = np.where(self.hop == NO_HOP, -1, hops.index[np.arange(self.n), self.hop])
        return ValueIndex(used.ravel(), hops.tail.size)

    @cached_property
    def upstream(self) -> ValueIndex:
        """Return an index from each routing entry to the entries that forward messages to it."""
        return upstream(self.hop)

    @cached_property
    def below(self) -> NDArray[np.int32]:
        """Return the length of the longest path into each broker, per destination (int32[rows, N])."""
        below = np.zeros(self.hop.size, np.int32)
        hops = self.hops.ravel()
        order = np.argsort(hops, kind="stable")
        order = order[: np.searchsorted(hops[order], _NEVER)]
        # A level holds the entries with one hop count. The furthest come first, and pass their values on.
        levels = np.searchsorted(hops[order], np.arange(int(hops[order[-1]]) + 2))
        for level in range(levels.size - 2, 0, -1):
            place = order[levels[level] : levels[level + 1]]
            parent = place - self.place.second(place) + self.hop.ravel()[place]
            np.maximum.at(below, parent, below[place] + 1)
        return below.reshape(self.hop.shape)


@dataclass(frozen=True, slots=True)
class _Turns:
    """The routing entries that a batch of failure scenarios changes, sorted by (colour, row, loc).

    `case` numbers the (colour, row) pairs from 0. `hop` is the next hop, or `NO_HOP` if the message is dropped.
    """

    colour: NDArray[np.int64]
    row: NDArray[np.int64]
    loc: NDArray[np.int64]
    hop: NDArray[np.int32]
    case: NDArray[np.int64]

    def part(self, chosen: slice) -> _Turns:
        """Return a range of the changed routing entries.

        `case` is renumbered from 0. The range must not separate entries with the same `case`.
        """
        case = self.case[chosen]
        return _Turns(self.colour[chosen], self.row[chosen], self.loc[chosen], self.hop[chosen], case - case[0])


def _changes(base: _Base, colours: NDArray[np.int64]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the deliveries that each colour breaks, and those that it restores, compared with the base tables."""
    none = np.zeros(0, np.int64)
    if not base.overlay.delta_key.size and not base.network.failed_arcs[0].size:
        return none, none
    turns = _turns(base, colours)
    all_broken, all_restored = [], []
    if turns.case.size:
        cases_per_batch = max(1, _TABLE // base.n)
        # Allocate the table once, and reset only the written positions after each use.
        cases = int(turns.case[-1]) + 1
        table = np.full(min(cases_per_batch, cases) * base.n, -1, np.int32)
        edges = np.searchsorted(turns.case, np.arange(0, cases + cases_per_batch, cases_per_batch))
        for begin, end in zip(edges[:-1].tolist(), edges[1:].tolist(), strict=True):
            part = turns.part(slice(begin, end))
            places = base.place.pack(part.case, part.loc)
            table[places] = np.arange(places.size, dtype=np.int32)
            hops = _follow(base, part, table)
            broken, restored = _visit_upstream(base, part, hops, table)
            all_broken.append(broken)
            all_restored.append(restored)
            table[places] = -1
    return np.concatenate([none, *all_broken]), np.concatenate([none, *all_restored])


def _turns(base: _Base, colours: NDArray[np.int64]) -> _Turns:
    """Return the routing entries that the given colours (sorted) change for the queried destinations."""
    overlay, keys = base.overlay, base.overlay.keys
    # Select the deltas of these colours that lead to a queried destination.
    begin = np.searchsorted(overlay.delta_key, keys.in_colour(colours, 0))
    end = np.searchsorted(overlay.delta_key, keys.in_colour(colours + 1, 0))
    chosen = np.repeat(begin, end - begin) + ramp(end - begin)
    colour_index = np.repeat(np.arange(colours.size), end - begin)  # the colour, as an index into the block
    _, dest, loc = keys.split(overlay.delta_key[chosen])
    row = base.row_of[dest].astype(np.int64)
    wanted = (row >= 0) & (loc != dest)
    if not wanted.all():
        chosen, colour_index, row, loc = chosen[wanted], colour_index[wanted], row[wanted], loc[wanted]
    hop = overlay.delta_next[chosen]
    case_of = Packing(base.dests.size)  # packs (colour index, array row)
    key = base.place.pack(case_of.pack(colour_index, row), loc)

    index = base.network.hops.index[loc, hop]  # NO_HOP reads the last column; masked below
    usable = (hop != NO_HOP) & (hop != loc) & (index >= 0) & ~base.network.is_dead(colours[colour_index], index)
    hop = np.where(usable, hop, np.int32(NO_HOP))

    dead = base.network.dead
    begin, end = np.searchsorted(dead.colour, (colours, colours + 1))
    hit = np.repeat(begin, end - begin) + ramp(end - begin)
    if hit.size:
        # Base hops that failed and that no delta replaces.
        of_hit, place = base.users.members(dead.hop[hit])
        # `place` already packs the row and the broker, so the case gets row 0.
        cut = base.place.pack(case_of.pack(np.searchsorted(colours, dead.colour[hit])[of_hit], 0), place)
        cut = cut[~among(cut, key)]
        if cut.size:
            key = np.concatenate((key, cut))
            hop = np.concatenate((hop, np.full(cut.size, NO_HOP, np.int32)))
            order = np.argsort(key, kind="stable")
            key, hop = key[order], hop[order]
            case, loc = base.place.split(key)
            colour_index, row = case_of.split(case)
    # Renumber the cases consecutively.
    case = base.place.first(key)
    number = np.cumsum(np.concatenate(([0], case[1:] != case[:-1]))) if case.size else case
    return _Turns(colours[colour_index], row, loc, hop, number)


def _follow(base: _Base, turns: _Turns, table: NDArray[np.int32]) -> NDArray[np.int32]:
    """Return the hop count from each turn to its destination (int32), or `_NEVER` if the message is not delivered.

    `table` maps a packed (case, broker) to the index of its turn, or to -1.
    """
    n = base.n
    size = turns.loc.size
    stopped, arrived = size, size + 1
    onward = np.full(size + 2, stopped)  # the next turn, or one of the two ends
    onward[arrived] = arrived
    hops = np.zeros(size + 2, np.int32)  # the hops to `onward`
    hop, base_hop = turns.hop, base.hop.ravel()
    going = np.flatnonzero(hop != NO_HOP)
    position = hop[going].astype(np.int64)
    row = turns.row[going]
    dest = base.dests[row]
    # Adding a broker to `column` gives its index in `base_hop`, and adding it to `start` gives that in `table`.
    column, start = base.place.pack(row, 0), base.place.pack(turns.case[going], 0)
    mark = np.full(going.size, -1, np.int64)  # Brent's cycle detection: a loop revisits its mark
    # Move all messages along the base hops until each arrives, is dropped, loops or meets a turn.
    step = 1
    while going.size:
        turn = table[start + position]
        has_arrived = position == dest
        ended = has_arrived | (turn >= 0)
        if ended.any():
            hops[going[ended]] = step
            onward[going[ended]] = np.where(has_arrived[ended], arrived, turn[ended])
        after = base_hop[column + position].astype(np.int64)
        keep = np.flatnonzero(~ended & (after != NO_HOP) & (after != mark))
        if step & (step - 1) == 0:  # The mark moves at each power of two.
            mark = position
        going, position, mark = going[keep], after[keep], mark[keep]
        dest, column, start = dest[keep], column[keep], start[keep]
        step += 1
    # Add up the chains of turns by pointer doubling.
    span = 1
    while span < n:  # a walk that arrives passes fewer than n turns
        further = onward[onward]
        if np.array_equal(further, onward):
            break
        hops += hops[onward]
        onward = further
        span *= 2
    return np.where(onward[:size] == arrived, hops[:size], _NEVER)


def _visit_upstream(
    base: _Base, turns: _Turns, hops: NDArray[np.int32], table: NDArray[np.int32]
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the deliveries that the changed routing entries break, and those that they restore.

    Each delivery is encoded as ``(colour * n + dest) * n + source``.
    """
    n, bound = base.n, base.bound
    before = base.hops[turns.row, turns.loc]
    if bound >= n - 1:  # Each path that arrives meets this bound, so its length does not matter.
        differs = (before == _NEVER) != (hops == _NEVER)
    else:
        differs = (before != hops) & ((before <= bound) | (hops <= bound))
        if differs.any():
            # Skip turns whose upstream sources all meet the bound in both the base and the colour.
            furthest = base.below[turns.row, turns.loc]
            differs &= np.maximum(before, hops) + furthest > bound
    turn = np.flatnonzero(differs)
    broken, restored = [], []
    loc = turns.loc[turn]
    # Go upstream one hop at a time. Stop at other turns, because they have their own results.
    depth = 0
    while turn.size:
        row = turns.row[turn]
        fails_in_colour = hops[turn] + depth > bound
        fails_in_base = base.hops[row, loc] > bound
        key = base.overlay.keys.pack(turns.colour[turn], base.dests[row], loc)
        asked = base.asked[row, loc]
        broken.append(key[fails_in_colour & ~fails_in_base & asked])
        restored.append(key[fails_in_base & ~fails_in_colour & asked])
        which, place = base.upstream.members(base.place.pack(row, loc))
        turn, loc = turn[which], base.place.second(place)
        keep = np.flatnonzero(table[base.place.pack(turns.case[turn], loc)] < 0)
        turn, loc = turn[keep], loc[keep]
        depth += 1
    none = np.zeros(0, np.int64)
    return np.concatenate([none, *broken]), np.concatenate([none, *restored])


def _failing(
    base: _Base, colours: NDArray[np.int64], broken: NDArray[np.int64], restored: NDArray[np.int64]
) -> NDArray[np.int64]:
    """Return the failed deliveries in every colour, omitting those from or to a failed broker.

    Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
    """
    keys, failed = base.overlay.keys, base.overlay.failed_broker
    key = broken
    if base.failing.size:
        # A pair that fails in the base fails in each colour that does not restore it.
        base_failures = keys.in_colour(colours[:, None], base.failing).ravel()
        if restored.size:
            restored = np.sort(restored)
            at = np.minimum(np.searchsorted(restored, base_failures), restored.size - 1)
            base_failures = base_failures[restored[at] != base_failures]
        key = np.concatenate((base_failures, broken))
    if key.size and failed[colours].any():
        colour, dest, source = keys.split(key)
        key = key[~(failed[colour, dest] | failed[colour, source])]
    return np.sort(key)


def survey(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups.

    With two-way links, Tarjan's lowpoints give all bridges and articulation points. Prefix sums over the preorder count
    the pairs that each one separates, in O(N). With one-way links, dominators give candidates that are then tested one
    by one.
    """
    if not len(overlay.pair_source) or not asked:
        return ()
    if overlay.transit is not None:
        return survey_with_stubs(overlay, elements, asked)
    graph = AdjacencyLists(overlay)
    singles = _Singles(overlay, graph) if graph.two_way else None
    cuts: list[Cut] = []
    wanted = frozenset(asked)
    if singles is not None:
        cuts += [cut for cut in singles.bridges() if cut.element in wanted]
        cuts += [cut for cut in singles.articulation_points() if cut.element in wanted]
        # A group fails several elements at once, so it needs a search of its own.
        rest = [element for element in asked if elements.kind(element) == "group"]
        connected = singles.connected
    else:
        links, brokers = suspects(graph)
        candidates = {*links, *(elements.links + broker for broker in brokers), *elements.of_kind("group")}
        rest = [element for element in asked if element in candidates]
        connected = connected_pairs(overlay)
    for element in rest:
        cut = np.flatnonzero(cut_pairs(overlay, elements, (element,), connected))
        if cut.size:
            first = cut[0]
            cuts.append(Cut(element, cut.size, int(overlay.pair_source[first]), int(overlay.pair_dest[first])))
    return tuple(sorted(cuts, key=lambda cut: cut.element))


class _Singles:
    """Counts the required broker pairs that each single failure disconnects in a two-way overlay. Uses N² integers."""

    def __init__(self, overlay: Overlay, graph: AdjacencyLists) -> None:
        n = self.n = overlay.n
        limit_search(n)
        self.links = overlay.links
        self.forest = forest(graph)
        self.order = np.array(self.forest.order)
        root = np.array(self.forest.root)
        source, dest = overlay.pair_source, overlay.pair_dest
        self.connected: NDArray[np.bool_] = root[source] == root[dest]
        #: needed[source, dest] is true for required pairs that are connected.
        self.needed = np.zeros((n, n), dtype=np.bool_)
        self.needed[source[self.connected], dest[self.connected]] = True
        #: along[s, i]: how many of the first i brokers in preorder are destinations of s.
        self.along = np.zeros((n, n + 1), dtype=np.int32)
        np.cumsum(self.needed[:, self.order], axis=1, dtype=np.int32, out=self.along[:, 1:])

    def bridges(self) -> Iterator[Cut]:
        """Yield a `Cut` for each link whose failure disconnects required broker pairs."""
        for below in self.forest.bridges:
            first, last = self.forest.first[below], self.forest.last[below]
            within = self.order[first:last]
            # An outside source loses the destinations in the subtree, and an inside source loses all others.
            count = self.along[:, last] - self.along[:, first]
            count[within] = self.along[within, -1] - count[within]
            label = np.zeros(self.n, dtype=np.int32)
            label[within] = 1
            yield from self._cut(self.forest.parent_link[below], count, label)

    def articulation_points(self) -> Iterator[Cut]:
        """Yield a `Cut` for each broker whose failure disconnects required broker pairs."""
        for broker, parts in self.forest.parts.items():
            first = np.array([self.forest.first[part] for part in parts])
            last = np.array([self.forest.last[part] for part in parts])
            sizes = last - first
            within = np.concatenate(
                [self.order[begin:end] for begin, end in zip(first.tolist(), last.tolist(), strict=True)]
            )
            own_first, own_last = np.repeat(first, sizes), np.repeat(last, sizes)
            # An outside source loses the destinations in the subtrees. An inside source loses all beyond its own
            # subtree, not counting the failed broker.
            count = (self.along[:, last] - self.along[:, first]).sum(axis=1, dtype=np.int64)
            count[within] = (
                self.along[within, -1]
                - (self.along[within, own_last] - self.along[within, own_first])
                - self.needed[within, broker]
            )
            count[broker] = 0
            label = np.zeros(self.n, dtype=np.int32)
            label[within] = np.repeat(np.arange(1, len(parts) + 1), sizes)
            yield from self._cut(self.links + broker, count, label, broker)

    def _cut(
        self, element: int, count: NDArray[np.integer], label: NDArray[np.int32], down: int | None = None
    ) -> Iterator[Cut]:
        """Yield the `Cut` of an element if it disconnects any pair.

        `count` holds the destinations that each source loses, and `label` each broker's component after the failure.
        `down` is the failed broker, if any.
        """
        total = int(count.sum())
        if not total:
            return
        source = int(np.argmax(count > 0))
        apart = self.needed[source] & (label != label[source])
        if down is not None:
            apart[down] = False
        yield Cut(element, total, source, int(np.argmax(apart)))


def survey_with_stubs(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups.

    Algorithms for bridges, articulation points and flows assume that paths may cross any node. With non-transit brokers
    they would have to run once per source. Each failure is therefore tested directly, unless it is known to be
    harmless.
    """
    harmless = _harmless(overlay, elements)
    suspects = [element for element in asked if element not in harmless]
    cuts = []
    connected = connected_pairs(overlay)
    known = pairs_by_only_link(overlay, connected)
    searched = cut_alone(overlay, elements, [element for element in suspects if element not in known], connected)
    for element in suspects:
        positions = known[element] if element in known else np.flatnonzero(next(searched))
        if positions.size:
            source, dest = int(overlay.pair_source[positions[0]]), int(overlay.pair_dest[positions[0]])
            cuts.append(Cut(element, positions.size, source, dest))
    return tuple(cuts)


def _harmless(overlay: Overlay, elements: Elements) -> set[int]:
    """Return the non-transit brokers, and those of their links that have a spare one.

    A spare link leads in the same direction, and to the same strongly connected part of the transit brokers.
    """
    assert overlay.transit is not None
    is_transit = overlay.transit.tolist()
    stubs = [broker for broker in range(overlay.n) if not is_transit[broker]]
    part, _ = strong_parts(AdjacencyLists(overlay), stubs)
    attachments: dict[tuple[bool, int, int], list[int]] = defaultdict(list)
    needed = set()
    arcs = zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True)
    for tail, head, link in arcs:
        if is_transit[tail] == is_transit[head]:
            needed.add(link)
        else:
            stub, neighbour = (head, tail) if is_transit[tail] else (tail, head)
            attachments[stub == tail, stub, part[neighbour]].append(link)
    needed.update(links[0] for links in attachments.values() if len(links) == 1)
    return set(range(elements.links)).difference(needed).union(elements.links + stub for stub in stubs)
