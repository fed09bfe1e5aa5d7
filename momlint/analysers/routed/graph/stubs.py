"""Find disconnecting failures by enumeration in overlays that have non-transit brokers.

Algorithms for bridges, articulation points and flows assume that paths may cross any node. With non-transit brokers
they would have to run once per source. Each failure is therefore tested directly, unless it is known to be harmless.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain, islice
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.cuts import AdjacencyLists, strong_parts
from momlint.analysers.routed.overlay.elements import Elements, connected_pairs, cut_alone, cut_pairs
from momlint.analysers.routed.questions.failures import Branch, Cut, CutAnswer, Smallest, Tolerated
from momlint.analysers.routed.questions.question import QueryUndecided
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.failures import Survey
    from momlint.analysers.routed.questions.spread import Distributor
    from momlint.model.topology.resolved import Tolerate

#: The number of failures to try before giving up.
MAX_FAILURES = 5_000
#: The CPU seconds to try one failure: a fixed part, and a part for each arc.
_SECONDS_PER_TRIAL, _SECONDS_PER_ARC = 0.3e-3, 1e-6


def survey(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups."""
    harmless = _harmless(overlay, elements)
    suspects = [element for element in asked if element not in harmless]
    cuts = []
    for element, cut in zip(suspects, cut_alone(overlay, elements, suspects, connected_pairs(overlay)), strict=True):
        positions = np.flatnonzero(cut)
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
    part, _ = strong_parts(AdjacencyLists(overlay), (), stubs)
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


def smallest(
    overlay: Overlay, elements: Elements, promise: Tolerate, at_least: int, spread: Distributor | None = None
) -> CutAnswer:
    """Return the smallest tolerated failure of `at_least` or more elements that disconnects a required broker pair."""
    spared = _never_needed(overlay, elements)
    sizes = range(at_least, elements.largest(promise) + 1)
    every = chain.from_iterable(elements.failures(promise, size, spared) for size in sizes)
    trials = _Trials(elements, list(islice(every, MAX_FAILURES)))
    seconds = trials.branches * (_SECONDS_PER_TRIAL + _SECONDS_PER_ARC * len(overlay.arc_tail))
    searched = None if spread is None else spread.branches(overlay, trials, seconds)
    known = {branch.position: branch for branch in searched or ()}
    connected = connected_pairs(overlay)
    for position in range(trials.branches):
        branch = known.get(position) or trials.branch(overlay, position, connected)
        if branch.failed:
            return Smallest(branch.failed)
    if next(every, None) is not None:
        return QueryUndecided(phrase("too-many-failures", limit=MAX_FAILURES), is_too_large=True)
    return Tolerated()


def _never_needed(overlay: Overlay, elements: Elements) -> set[int]:
    """Return the non-transit brokers, and the links of those that end no required pair.

    No required path passes them, so no smallest disconnecting failure contains them.
    """
    assert overlay.transit is not None
    is_used = overlay.transit.copy()
    is_used[overlay.pair_source] = is_used[overlay.pair_dest] = True
    links = overlay.arc_link[~(is_used[overlay.arc_tail] & is_used[overlay.arc_head])]
    return {*links.tolist(), *(elements.links + np.flatnonzero(~overlay.transit)).tolist()}


@dataclass(frozen=True, slots=True)
class _Trials:
    """The failures to try, in order. Each is one branch of the search."""

    elements: Elements
    failures: list[tuple[int, ...]]

    @property
    def branches(self) -> int:
        return len(self.failures)

    def branch(self, overlay: Overlay, position: int, connected: NDArray[np.bool_]) -> Branch:
        """Try one failure."""
        failed = self.failures[position]
        return Branch(position, failed if cut_pairs(overlay, self.elements, failed, connected).any() else ())

    def search(self, overlay: Overlay, positions: range) -> list[Branch]:
        """Try some failures, up to the first that disconnects a pair."""
        connected = connected_pairs(overlay)
        searched = []
        for position in positions:
            searched.append(self.branch(overlay, position, connected))
            if searched[-1].failed:
                break
        return searched
