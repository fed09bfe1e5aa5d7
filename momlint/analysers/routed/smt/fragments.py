"""Encode connectivity over two-way links with one SMT variable per fragment of a spanning forest.

The links of the forest that work in a colour join its brokers into a few fragments. Only the links between different
fragments need a clause, so a single failure costs a few lines instead of a copy of the network.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.keys import Packing
from momlint.analysers.routed.overlay.ragged import distinct

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay


class Fragments:
    """The fragments of some colours. Each has the number ``colour index * n + its topmost broker``.

    - `of`: int64[colours, n], the fragment of each broker. A failed broker is a fragment without links.
    - `tail`, `head`: int64, the distinct pairs of fragments that a live link joins.
    """

    def __init__(self, overlay: Overlay, colours: NDArray[np.integer]) -> None:
        one_direction = overlay.arc_tail < overlay.arc_head
        tail, head, link = (
            overlay.arc_tail[one_direction],
            overlay.arc_head[one_direction],
            overlay.arc_link[one_direction],
        )
        # These arrays have one column per colour. `top` holds the topmost broker of each broker's fragment.
        down = np.ascontiguousarray(overlay.failed_broker[colours].T)
        dead = np.ascontiguousarray(overlay.failed_link[colours].T)[link] | down[tail] | down[head]
        top = np.repeat(np.arange(overlay.n, dtype=np.int32)[:, None], len(colours), axis=1)
        for parent, child, edge in _forest(overlay.n, tail.tolist(), head.tolist()):
            np.copyto(top[child], top[parent], where=~dead[edge])
        self.of = Packing(overlay.n).pack(np.arange(len(colours))[:, None], top.T)
        edges, index = np.nonzero((top[tail] != top[head]) & ~dead)
        ends = self.of[index, tail[edges]], self.of[index, head[edges]]
        pairs = Packing(self.of.size)
        self.tail, self.head = pairs.split(distinct(pairs.pack(np.minimum(*ends), np.maximum(*ends))))


def _forest(n: int, tails: list[int], heads: list[int]) -> list[tuple[int, int, int]]:
    """Return the (parent, child, edge) triples of a breadth-first forest, parents first."""
    neighbours: list[list[tuple[int, int]]] = [[] for _ in range(n)]
    for edge, (tail, head) in enumerate(zip(tails, heads, strict=True)):
        neighbours[tail].append((head, edge))
        neighbours[head].append((tail, edge))
    seen, triples = [False] * n, []
    for root in range(n):
        if seen[root]:
            continue
        seen[root] = True
        queue = [root]
        for parent in queue:
            for child, edge in neighbours[parent]:
                if not seen[child]:
                    seen[child] = True
                    queue.append(child)
                    triples.append((parent, child, edge))
    return triples
