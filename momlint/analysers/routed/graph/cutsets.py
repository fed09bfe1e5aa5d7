"""Find the single failures that disconnect required broker pairs, using graph algorithms.

With two-way links, Tarjan's lowpoints give all bridges and articulation points. Prefix sums over the preorder count the
pairs that each one separates, in O(N). With one-way links, dominators give candidates that are then tested one by one.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.graph import stubs
from momlint.analysers.routed.overlay.cuts import AdjacencyLists, forest, suspects
from momlint.analysers.routed.overlay.elements import Elements, connected_pairs, cut_pairs
from momlint.analysers.routed.overlay.sizes import limit_search
from momlint.analysers.routed.questions.failures import Cut, Survey

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay


def survey(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups."""
    if not len(overlay.pair_source) or not asked:
        return ()
    if overlay.transit is not None:
        return stubs.survey(overlay, elements, asked)
    graph = AdjacencyLists(overlay)
    singles = _Singles(overlay, graph) if graph.two_way else None
    cuts: list[Cut] = []
    wanted = frozenset(asked)
    if singles is not None:
        cuts += [cut for cut in singles.bridges() if cut.element in wanted]
        cuts += [cut for cut in singles.articulation_points() if cut.element in wanted]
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
