"""Finds the links and brokers whose failure splits a network, and the pairs of brokers that it disconnects.

In the line a – b – c, both links are *bridges*, and b is an *articulation point*.

Bridges and articulation points use lowpoints (R. Tarjan, Depth-first search and linear graph algorithms, 1972). Strong
bridges and strong articulation points come from forward and backward dominators (G. Italiano, L. Laura, F. Santaroni,
2012).

In a network with one-way links, a *dominator* of a broker lies on every path from a root to it. A *dead end* is a
broker with one link. A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from momlint.base.components import strong_components
from momlint.model.routed.arcs import components, is_two_way, live_arcs, reach, separated
from momlint.model.routed.arrays import distinct, ramp
from momlint.model.routed.overlay import Overlay, Packing

#: Dead ends count as non-transit brokers if there are at least `_MANY`, and `_SHARE` for each other broker.
_MANY, _SHARE = 1_000, 8
#: With more pairs for each broker, the algorithms for transit brokers are faster.
_PAIRS_PER_BROKER = 32


class AdjacencyLists:
    """The outgoing and incoming links of each broker.

    ``out[u]`` holds (head, link), and ``into[v]`` holds (tail, link).

    `two_way`: every link has an arc in each direction; in that case `out` is sufficient.
    """

    __slots__ = ("into", "n", "out", "two_way")

    def __init__(self, overlay: Overlay) -> None:
        self.n = overlay.n
        self.two_way = is_two_way(overlay)
        self.out: list[list[tuple[int, int]]] = [[] for _ in range(self.n)]
        self.into: list[list[tuple[int, int]]] = [[] for _ in range(self.n)]
        arcs = zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True)
        for tail, head, link in arcs:
            self.out[tail].append((head, link))
            self.into[head].append((tail, link))


@dataclass(slots=True)
class Forest:
    """A depth-first search forest of a two-way network, with its single points of failure.

    `order` lists the brokers in preorder, and ``order[first[u]:last[u]]`` is the subtree of u. `parent_link` is -1 for
    a root. `bridges` lists the brokers whose parent link is a bridge. `parts` maps each articulation point to the
    children whose subtrees it separates.
    """

    order: list[int]
    first: list[int]
    last: list[int]
    root: list[int]
    parent_link: list[int]
    bridges: list[int]
    parts: dict[int, list[int]]


def forest(graph: AdjacencyLists) -> Forest:
    """Build the depth-first forest of a two-way graph, in linear time."""
    n, out = graph.n, graph.out
    first = [-1] * n
    last = [-1] * n
    # The lowpoint of a broker is the lowest preorder number that its subtree reaches without its parent link.
    low = [0] * n
    root = [-1] * n
    parent = [-1] * n
    parent_link = [-1] * n
    order: list[int] = []
    bridges: list[int] = []
    parts: dict[int, list[int]] = {}
    for start in range(n):
        if first[start] != -1:
            continue
        first[start] = low[start] = len(order)
        root[start] = start
        order.append(start)
        stack = [(start, iter(out[start]))]
        while stack:
            at, arcs = stack[-1]
            above = parent_link[at]
            lowpoint = low[at]
            for to, link in arcs:
                number = first[to]
                if number == -1:
                    low[at] = lowpoint
                    first[to] = low[to] = len(order)
                    root[to], parent[to], parent_link[to] = start, at, link
                    order.append(to)
                    stack.append((to, iter(out[to])))
                    break
                # A parallel link to the parent is a back edge, but the tree link is not.
                if number < lowpoint and link != above:
                    lowpoint = number
            else:
                low[at] = lowpoint
                stack.pop()
                last[at] = len(order)
                up = parent[at]
                if up == -1:
                    continue
                if lowpoint > first[up]:
                    bridges.append(at)
                if lowpoint >= first[up]:
                    parts.setdefault(up, []).append(at)
                low[up] = min(low[up], lowpoint)
        if len(parts.get(start, ())) < 2:
            parts.pop(start, None)  # a root with one child is not an articulation point
    bridges.sort(key=first.__getitem__)
    return Forest(order, first, last, root, parent_link, bridges, parts)


def strong_parts(graph: AdjacencyLists, omitted: Iterable[int] = ()) -> tuple[list[int], list[list[int]]]:
    """Return each broker's strongly connected component (-1 if `omitted`), and the members of each component.

    Tarjan's algorithm numbers the components so that arcs between them lead to lower numbers.
    """
    down = set(omitted)
    successors = {}
    for broker, arcs in enumerate(graph.out):
        if broker not in down:
            successors[broker] = [head for head, _ in arcs if head not in down]
    parts = [members[::-1] for members in strong_components(successors, successors)]
    part = [-1] * graph.n
    for number, members in enumerate(parts):
        for member in members:
            part[member] = number
    return part, parts


def suspects(graph: AdjacencyLists) -> tuple[list[int], list[int]]:
    """Return the sorted links and brokers whose failure may disconnect a graph with one-way links.

    No disconnecting element is missed. Within a strongly connected component, the candidates are a root and its forward
    and backward dominators. Every link between components is a candidate, as are both its ends. The caller must test
    whether a candidate separates a particular pair.
    """
    part, parts = strong_parts(graph)
    links: set[int] = set()
    brokers: set[int] = set()
    for tail in range(graph.n):
        for head, link in graph.out[tail]:
            if part[head] != part[tail]:
                links.add(link)
                brokers.update((tail, head))
    for number, members in enumerate(parts):
        if len(members) < 2:
            continue
        root = min(members)
        brokers.add(root)
        for arcs in (graph.out, graph.into):
            inside = {at: [(to, link) for to, link in arcs[at] if part[to] == number] for at in members}
            found_links, found_brokers = _dominating(root, inside)
            links |= found_links
            brokers |= found_brokers
    return sorted(links), sorted(brokers)


def _dominating(root: int, out: dict[int, list[tuple[int, int]]]) -> tuple[set[int], set[int]]:
    """Return the links and brokers that lie on every path from `root` to some other broker."""
    # Turn each arc into a vertex, numbered after the brokers, so that it can be a dominator. Parallel arcs become
    # separate vertices, and neither dominates.
    names = list(out)
    index = {name: i for i, name in enumerate(names)}
    after: list[list[int]] = [[] for _ in names]
    link_of: list[int] = []
    for at, arcs in out.items():
        for to, link in arcs:
            vertex = len(after)
            after[index[at]].append(vertex)
            after.append([index[to]])
            link_of.append(link)
    dominator = immediate_dominators(index[root], after)
    links: set[int] = set()
    brokers: set[int] = set()
    for vertex in range(len(names)):
        above = dominator[vertex]
        if above >= len(names):
            links.add(link_of[above - len(names)])
            above = dominator[above]  # the arc's tail dominates everything that the arc dominates
        if above not in (-1, index[root]):
            brokers.add(names[above])
    return links, brokers


def immediate_dominators(root: int, after: Sequence[Sequence[int]]) -> list[int]:
    """Return the last node that every path from the root must pass before each node (its immediate dominator).

    ``after[v]`` lists the successors of node v. The root maps to itself, and unreachable nodes to -1.
    """
    import rustworkx  # Only networks with one-way links need it.

    graph: rustworkx.PyDiGraph[int, None] = rustworkx.PyDiGraph()
    graph.add_nodes_from(range(len(after)))
    for tail, heads in enumerate(after):
        graph.add_edges_from_no_data([(tail, head) for head in heads])
    dominators = {**rustworkx.immediate_dominators(graph, root), root: root}
    return [dominators.get(node, -1) for node in range(len(after))]


def _dead_ends(overlay: Overlay) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the dead ends and their links."""
    packing = Packing(overlay.links)
    ends = np.concatenate((overlay.arc_tail, overlay.arc_head))
    broker, link = packing.split(distinct(packing.pack(ends, np.tile(overlay.arc_link, 2))))
    is_only = np.bincount(broker)[broker] == 1
    return broker[is_only], link[is_only]


def with_dead_ends_as_leaves(overlay: Overlay) -> Overlay:
    """Return an overlay with the same paths. If most brokers are dead ends, it marks them as non-transit brokers."""
    if overlay.n < _MANY or overlay.pair_source.size > _PAIRS_PER_BROKER * overlay.n:
        return overlay
    brokers, _ = _dead_ends(overlay)
    if brokers.size < max(_MANY, _SHARE * (overlay.n - brokers.size), 1):
        return overlay
    transit = np.ones(overlay.n, np.bool_) if overlay.transit is None else overlay.transit.copy()
    transit[brokers] = False
    return replace(overlay, transit=transit)


def pairs_by_only_link(overlay: Overlay, connected: NDArray[np.bool_]) -> dict[int, NDArray[np.intp]]:
    """Map the link of each dead end to the ascending positions of the `connected` required pairs that need it.

    A *dead end* is a broker with one link. No path crosses it, so the failure of that link disconnects exactly the
    pairs that have an end there.
    """
    brokers, links = _dead_ends(overlay)
    if not brokers.size:
        return {}
    is_dead_end = np.zeros(overlay.n, np.bool_)
    is_dead_end[brokers] = True
    packing, packed = Packing(connected.size), []
    for ends in (overlay.pair_source, overlay.pair_dest):
        positions = np.flatnonzero(connected & is_dead_end[ends] & (overlay.pair_source != overlay.pair_dest))
        packed.append(packing.pack(ends[positions], positions))
    end, positions = packing.split(np.sort(np.concatenate(packed)))
    # If a link joins two dead ends, both have the same pairs.
    return dict(zip(links.tolist(), np.split(positions, np.searchsorted(end, brokers[1:])), strict=True))


def disconnected_cells(overlay: Overlay, colours: NDArray[np.integer]) -> Iterator[tuple[int, NDArray[np.int64]]]:
    """Yield the colours that may disconnect brokers, with the sorted ``dest * n + source`` of the pairs without a path.

    A failed broker has no path to or from any other.
    """
    brokers, two_way = np.arange(overlay.n), is_two_way(overlay)
    for colour, is_outside in _outsiders(overlay, colours):
        live = live_arcs(overlay, colour)
        # If the outsiders have no working link, exactly their own pairs lack a path. All others meet at the anchor.
        if not (is_outside[overlay.arc_tail[live]] | is_outside[overlay.arc_head[live]]).any():
            isolated = np.flatnonzero(is_outside)[:, None]
            cells = np.concatenate((overlay.keys.cell(isolated, brokers), overlay.keys.cell(brokers, isolated)))
            yield colour, distinct(cells[overlay.keys.dest_of(cells) != overlay.keys.loc_of(cells)])
        elif two_way:
            (labels,) = components(overlay, np.array([colour]))
            yield colour, np.flatnonzero(labels[:, None] != labels)
        else:
            yield colour, np.flatnonzero(~reach(overlay, colour))


def disconnected_pairs(
    overlay: Overlay, colours: NDArray[np.integer], sources: NDArray[np.int32], dests: NDArray[np.int32]
) -> Iterator[tuple[int, NDArray[np.intp]]]:
    """Yield the colours that may disconnect some of many pairs, with the indices of the pairs without a path.

    Two brokers that both reach one transit broker, the *anchor*, and are reached from it, have a path through it. Most
    failures separate no broker from the anchor, or only brokers that have no working link at all.
    """
    if overlay.transit is None:
        for colour, apart in separated(overlay, colours, sources, dests):
            yield colour, np.flatnonzero(apart)
        return
    asked = overlay.keys.cell(dests, sources)
    order = np.argsort(asked)
    asked = asked[order]
    for colour, cells in disconnected_cells(overlay, colours):
        begin, end = np.searchsorted(asked, (cells, cells + 1))
        yield colour, order[np.repeat(begin, end - begin) + ramp(end - begin)]


def _outsiders(overlay: Overlay, colours: NDArray[np.integer]) -> Iterator[tuple[int, NDArray[np.bool_]]]:
    """Yield the colours in which some brokers lack a path to or from the anchor, with a mask (bool[N]) of them.

    The *anchor* is one well-connected transit broker. See `disconnected_pairs`.
    """
    n = overlay.n
    is_transit = np.ones(n, np.bool_) if overlay.transit is None else overlay.transit
    if not is_transit.any():
        for colour in colours.tolist():
            yield colour, ~is_transit
        return
    # The broker with most links to transit brokers is the least likely to be cut off.
    degree = np.bincount(overlay.arc_tail[is_transit[overlay.arc_head]], minlength=n)
    anchor = np.full(n, np.where(is_transit, degree, -1).argmax(), np.int32)
    brokers = np.arange(n, dtype=np.int32)
    for colour, apart in separated(overlay, colours, np.append(brokers, anchor), np.append(anchor, brokers)):
        yield colour, apart[:n] | apart[n:]
