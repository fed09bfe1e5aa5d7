"""Select the failures that failover needs, if links may fail with brokers in too many ways to list.

Only failed brokers move clients. For each failure without links of its own, the search for cuts therefore finds the
further links that disconnect a moved route. Messages must always take shortest working paths.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.graph.cutsets import smallest
from momlint.analysers.routed.overlay.arcs import live_arcs, with_arcs
from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.elements import Elements, cut_pairs, with_failures
from momlint.analysers.routed.overlay.latency import failed_ends, placed_ends
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.unprotected import UnprotectedEnds
from momlint.analysers.routed.questions.failures import Smallest
from momlint.analysers.routed.questions.question import QueryUndecided
from momlint.analysers.routed.recovery.colours import FailedElements
from momlint.analysers.routed.recovery.implied import ImpliedFailures, failover_failures
from momlint.analysers.unprotected import separate_entries
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.takeover import split_brokers
from momlint.model.topology.tolerated import FailureLimit, ToleratedCase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology

#: The most cuts to find. Each one is an error, so further ones would add little.
MAX_CUTS = 16
#: The number of arcs that all searches together start with, and the work that each of those allows.
_MAX_ARCS, _WORK_PER_ARC = 500_000, 200
#: A search in a smaller overlay counts as this many arcs.
_LEAST_ARCS = 1_000


class _TooManyError(Exception):
    """The searches have reached a limit."""


def with_failover_cuts(topology: Topology, listed: ImpliedFailures) -> ImpliedFailures:
    """Complete the result of `failover_failures`. It keeps its ``beyond`` if the search reaches a limit."""
    selected: set[FailedElements] = set()
    beyond = 0
    try:
        for failure in _FailoverSearch(replace(topology, colours=(), colours_declared=False)).failures():
            selected.add(failure)
    except _TooManyError:
        beyond = listed.beyond
    selected -= {(tuple(colour.failed_links), tuple(colour.failed_brokers)) for colour in topology.colours}
    ordered = sorted(selected, key=lambda failure: (sum(map(len, failure)), len(failure.brokers), failure))
    return ImpliedFailures((*listed.failures, *ordered), beyond)


class _FailoverSearch:
    """The search of a topology without declared colours."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._elements = Elements.of(topology)
        self._overlay = overlay = build_overlay(topology, routed=())
        needs = Needs.of(overlay.n, topology.topics, split_brokers(topology.takeover))
        routes = needs.pairs if topology.topics else np.arange(overlay.keys.cells)
        self._homes = np.array(overlay.keys.split_pair(routes), np.int32)
        #: The brokers of each item of ``unprotected`` that has not exempted a moved route yet.
        self._idle_items = [list(brokers) for brokers in separate_entries(topology).values()]
        self._arcs_left, self._cuts_left = _MAX_ARCS, MAX_CUTS

    def failures(self) -> Iterator[FailedElements]:
        """Yield each failure that may move clients, alone and with the links that then disconnect them."""
        topology, tolerate = self._topology, self._topology.tolerate
        assert tolerate is not None
        for case in tolerate.cases:
            without_links = replace(tolerate, alternatives=(case._replace(links=FailureLimit("link")),))
            moving, beyond = failover_failures(replace(topology, tolerate=without_links))
            if beyond:
                raise _TooManyError
            only_links = Tolerate(case.links.most, alternatives=(ToleratedCase(case.links),))
            for failure in moving:
                yield failure
                if case.links.most and not topology.takeover.keys().isdisjoint(failure.brokers):
                    for links in self._cuts_after(failure, only_links):
                        yield failure._replace(links=tuple(sorted((*failure.links, *links))))

    def _cuts_after(self, failure: FailedElements, tolerate: Tolerate) -> Iterator[tuple[int, ...]]:
        """Yield sets of links that together disconnect each moved route that any tolerated set disconnects."""
        elements = self._elements
        failed = (*failure.links, *(elements.links + broker for broker in failure.brokers))
        overlay = with_failures(self._overlay, elements, [failed])
        colours, moved = failed_ends(overlay, self._homes[0], self._homes[1])
        homes = self._homes[:, moved]
        ends = np.array(placed_ends(overlay, colours, homes[0], homes[1], self._topology.takeover))
        needs_path = (ends >= 0).all(axis=0) & (ends[0] != ends[1])
        listed = UnprotectedEnds.of(overlay, self._topology.unprotected)
        is_unprotected = listed.sources[homes] & listed.sources[ends]
        working = with_arcs(overlay, live_arcs(overlay, 0))

        # A listed broker may serve a protected end, so each combination of protected and unprotected ends is apart.
        for at_source, at_dest in product((False, True), repeat=2):
            is_asked = needs_path & (is_unprotected[0] == at_source) & (is_unprotected[1] == at_dest)
            exempting = UnprotectedEnds(listed.core, listed.sources & at_source, listed.dests & at_dest)
            yield from self._cuts(
                _with_pairs(working, ends[:, is_asked]), tolerate, exempting if at_source or at_dest else None
            )

        # MOM205 needs one example for each item that exempts a route.
        for brokers in list(self._idle_items):
            is_named = (np.isin(homes, brokers) | np.isin(ends, brokers)).any(axis=0)
            is_named &= needs_path & is_unprotected.any(axis=0)
            if links := self._smallest(_with_pairs(working, ends[:, is_named]), tolerate):
                self._idle_items.remove(brokers)
                yield links

    def _cuts(self, asked: Overlay, tolerate: Tolerate, ends: UnprotectedEnds | None) -> Iterator[tuple[int, ...]]:
        """Yield sets of links until each pair that can be cut without an exemption is cut by one."""
        while links := self._smallest(asked, tolerate, ends):
            if not self._cuts_left:
                raise _TooManyError
            self._cuts_left -= 1
            yield links
            is_cut = cut_pairs(asked, self._elements, links, np.ones(asked.pair_source.size, np.bool_))
            if ends is not None:
                is_cut &= ~ends.exempt_pairs(asked, self._elements, links)
            asked = replace(asked, pair_source=asked.pair_source[~is_cut], pair_dest=asked.pair_dest[~is_cut])

    def _smallest(self, overlay: Overlay, tolerate: Tolerate, ends: UnprotectedEnds | None = None) -> tuple[int, ...]:
        """Return the first links that disconnect a required pair, or none."""
        if not overlay.pair_source.size:
            return ()
        size = max(overlay.n + overlay.arc_tail.size, _LEAST_ARCS)
        self._arcs_left -= size
        if self._arcs_left < 0:
            raise _TooManyError
        answer = smallest(overlay, self._elements, tolerate, most_work=size * _WORK_PER_ARC, ends=ends)
        if isinstance(answer, QueryUndecided):
            raise _TooManyError
        return answer.failed if isinstance(answer, Smallest) else ()


def _with_pairs(overlay: Overlay, ends: NDArray[np.int32]) -> Overlay:
    """Return an overlay whose required pairs are the distinct columns of `ends`."""
    sources, dests = overlay.keys.split_pair(distinct(overlay.keys.pair(ends[0], ends[1])))
    return replace(overlay, pair_source=sources.astype(np.int32), pair_dest=dests.astype(np.int32))
