"""MOM510: find a tolerated failure that cuts the route of an unprotected broker beyond its uplinks.

The *hubs* of an unprotected broker are the nearest protected transit brokers. A protected broker is its own hub.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from functools import cache
from itertools import product

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.graph.cutsets import smallest, survey
from momlint.analysers.routed.overlay.cuts import AdjacencyLists
from momlint.analysers.routed.questions.failures import Smallest
from momlint.analysers.unprotected import core_cut
from momlint.base.search import reachable
from momlint.findings import Draft
from momlint.model.topology.resolved import Tolerate, Topology

#: The search for combined failures visits at most this many brokers and arcs.
_MAX_WORK = 3_000_000


class _Hubs:
    """Finds the hubs that the ends of a route keep while some links and brokers are down."""

    def __init__(self, topology: Topology, graph: AdjacencyLists, links: Set[int], brokers: Set[int]) -> None:
        self._topology = topology
        self._links = links
        self._brokers = brokers
        self.of_source = cache(lambda source: self._search(source, graph.out))
        self.of_dest = cache(lambda dest: self._search(dest, graph.into))

    def _search(self, end: int, arcs: Sequence[Sequence[tuple[int, int]]]) -> frozenset[int]:
        topology = self._topology

        def neighbours(broker: int) -> Iterator[int]:
            if broker in topology.unprotected:
                for other, link in arcs[broker]:
                    if topology.brokers[other].transit and other not in self._brokers and link not in self._links:
                        yield other

        return frozenset((end, *reachable([end], neighbours))) - topology.unprotected


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield a finding for the first such failure that MOM502 does not report."""
    topology = context.topology
    if topology.tolerate is None or not topology.unprotected or topology.incomplete or context.ask.undecided:
        return
    overlay, cutting = context.overlay, context.cutting
    graph = AdjacencyLists(overlay)
    for failed in _separating_hubs(context, graph, topology.tolerate):
        is_cut = cutting.lacking_path(failed)
        if cutting.protected[is_cut].any():
            continue
        hubs = _Hubs(topology, graph, *cutting.elements.kills(failed))
        for source, dest in zip(overlay.pair_source[is_cut].tolist(), overlay.pair_dest[is_cut].tolist(), strict=True):
            if hubs.of_source(source) and hubs.of_dest(dest):
                names = [cutting.name(element) for element in failed]
                yield core_cut(topology, cutting.place(failed[0]), cutting.words(failed), names, (source, dest))
                return


def _separating_hubs(context: CheckContext, graph: AdjacencyLists, tolerate: Tolerate) -> Iterator[tuple[int, ...]]:
    """Yield each single failure that separates the hubs of an unprotected route, or else the smallest combination."""
    overlay, elements = context.overlay, context.cutting.elements
    hubs = _Hubs(context.topology, graph, set(), set())
    is_asked = context.cutting.connected & ~context.cutting.protected
    routes = zip(overlay.pair_source[is_asked].tolist(), overlay.pair_dest[is_asked].tolist(), strict=True)
    pairs: set[tuple[int, int]] = set()
    for first_hubs, last_hubs in {(hubs.of_source(source), hubs.of_dest(dest)) for source, dest in routes}:
        pairs.update((first, last) for first, last in product(first_hubs, last_hubs) if first != last)
    if not pairs:
        return
    sources, dests = np.array(sorted(pairs), np.int32).T
    between_hubs = replace(overlay, pair_source=sources, pair_dest=dests)
    if cuts := survey(between_hubs, elements, elements.within(tolerate)):
        yield from ((cut.element,) for cut in cuts)
    elif isinstance(answer := smallest(between_hubs, elements, tolerate, at_least=2, most_work=_MAX_WORK), Smallest):
        yield answer.failed
