"""Find the single points of failure in overlays that have non-transit brokers.

Algorithms for bridges, articulation points and flows assume that paths may cross any node. With non-transit brokers
they would have to run once per source. Each failure is therefore tested directly, unless it is known to be harmless.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.cuts import AdjacencyLists, strong_parts
from momlint.analysers.routed.overlay.dead_ends import pairs_by_only_link
from momlint.analysers.routed.overlay.elements import Elements, connected_pairs, cut_alone
from momlint.analysers.routed.questions.failures import Cut

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.failures import Survey


def survey(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups."""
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
