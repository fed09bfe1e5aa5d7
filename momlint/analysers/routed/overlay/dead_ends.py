"""Find the pairs that depend on a broker's only link, without a search.

A *dead end* is a broker with one link. No path crosses it, so the failure of that link disconnects exactly the pairs
that have an end there.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.keys import Packing
from momlint.analysers.routed.overlay.ragged import distinct

#: Dead ends count as non-transit brokers if there are at least `_MANY`, and `_SHARE` for each other broker.
_MANY, _SHARE = 1_000, 8
#: With more pairs for each broker, the algorithms for transit brokers are faster.
_PAIRS_PER_BROKER = 32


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
    """Map the link of each dead end to the ascending positions of the `connected` required pairs that need it."""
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
