"""Decide which routes ``failures.unprotected`` exempts.

An end of a route is *unprotected* if the key lists both its home broker and the broker that serves it. A tolerated
failure exempts a route with such an end if it leaves no path. A *colour* is a failure scenario.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.arcs import unconnected
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.overlay.latency import placed_ends

if TYPE_CHECKING:
    from collections.abc import Iterable

    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


def pairs_at(overlay: Overlay, brokers: Iterable[int]) -> NDArray[np.bool_]:
    """Mark the required pairs that have an end at one of some brokers."""
    is_listed = np.zeros(overlay.n, np.bool_)
    is_listed[list(brokers)] = True
    return is_listed[overlay.pair_source] | is_listed[overlay.pair_dest]


def cut_off(topology: Topology, overlay: Overlay, colour: int, routes: NDArray[np.int64]) -> NDArray[np.bool_]:
    """Mark the routes that the key exempts in a colour. A route is a packed pair of home brokers."""
    is_exempt = np.zeros(len(routes), np.bool_)
    if not topology.unprotected or not len(routes) or not _is_tolerated_failure(topology, overlay, colour):
        return is_exempt
    home_source, home_dest = (homes.astype(np.int32) for homes in overlay.keys.split_pair(routes))
    source, dest = placed_ends(overlay, np.full(len(routes), colour), home_source, home_dest, topology.takeover)
    is_listed = np.isin(np.arange(overlay.n), list(topology.unprotected))
    may_be_cut = (is_listed[home_source] & is_listed[source]) | (is_listed[home_dest] & is_listed[dest])
    may_be_cut &= (source >= 0) & (dest >= 0) & (source != dest)
    if may_be_cut.any():
        _, lacks_path = next(unconnected(overlay, np.array([colour]), source[may_be_cut], dest[may_be_cut]))
        is_exempt[may_be_cut] = lacks_path
    return is_exempt


def _is_tolerated_failure(topology: Topology, overlay: Overlay, colour: int) -> bool:
    assert topology.tolerate is not None
    links = np.flatnonzero(overlay.failed_link[colour]).tolist()
    brokers = np.flatnonzero(overlay.failed_broker[colour]).tolist()
    return bool(links or brokers) and Elements.of(topology).promises(topology.tolerate, links, brokers)
