"""Apply the rule of ``failures.unprotected``, which `momlint.analysers.unprotected` states, to many routes at once."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.arcs import live_arcs, unconnected
from momlint.analysers.routed.overlay.elements import Elements, with_failures
from momlint.analysers.routed.overlay.latency import placed_ends

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


def marked_brokers(overlay: Overlay, brokers: Iterable[int]) -> NDArray[np.bool_]:
    """Return a mask (bool[N]) of some brokers."""
    is_listed = np.zeros(overlay.n, np.bool_)
    is_listed[list(brokers)] = True
    return is_listed


def pairs_at(overlay: Overlay, brokers: Iterable[int]) -> NDArray[np.bool_]:
    """Mark the required pairs that have an end at one of some brokers."""
    is_listed = marked_brokers(overlay, brokers)
    return is_listed[overlay.pair_source] | is_listed[overlay.pair_dest]


class UnprotectedEnds(NamedTuple):
    """Masks (bool[N]) of the `core`, and of the brokers that are unprotected as `sources` and as `dests` of pairs."""

    core: NDArray[np.bool_]
    sources: NDArray[np.bool_]
    dests: NDArray[np.bool_]

    @classmethod
    def of(cls, overlay: Overlay, unprotected: Collection[int]) -> UnprotectedEnds:
        """Return the ends of the routes whose clients have not moved."""
        is_listed = marked_brokers(overlay, unprotected)
        return cls(~is_listed if overlay.transit is None else ~is_listed & overlay.transit, is_listed, is_listed)

    def cut_off(self, overlay: Overlay, colour: int) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """Mark the unprotected sources from which no path leads to the core, and the destinations without one back."""
        live = live_arcs(overlay, colour)
        tails, heads = overlay.arc_tail[live], overlay.arc_head[live]
        return self.sources & ~self._joined(overlay, tails, heads), self.dests & ~self._joined(overlay, heads, tails)

    def _joined(self, overlay: Overlay, near: NDArray[np.int32], far: NDArray[np.int32]) -> NDArray[np.bool_]:
        """Mark the brokers from which arcs lead to the core. Each arc leads from `near` to `far`."""
        if overlay.transit is not None:
            may_enter = overlay.transit[far]
            near, far = near[may_enter], far[may_enter]
        is_joined = self.core.copy()
        while (joining := near[is_joined[far] & ~is_joined[near]]).size:
            is_joined[joining] = True
        return is_joined

    def exempt_pairs(self, overlay: Overlay, elements: Elements, failed: Iterable[int]) -> NDArray[np.bool_]:
        """Mark the required pairs of which a failure cuts an unprotected end off (bool[P])."""
        sources, dests = self.cut_off(with_failures(overlay, elements, [failed]), 0)
        return sources[overlay.pair_source] | dests[overlay.pair_dest]


class UnprotectedCuts(NamedTuple):
    """Masks of the routes that have an unprotected end and no path: the `exempt` ones, and those of MOM510."""

    exempt: NDArray[np.bool_]
    beyond_uplinks: NDArray[np.bool_]


def unprotected_cuts(topology: Topology, overlay: Overlay, colour: int, routes: NDArray[np.int64]) -> UnprotectedCuts:
    """Judge some routes in a colour. A route is a packed pair of home brokers."""
    is_cut = np.zeros(len(routes), np.bool_)
    if not topology.unprotected or not len(routes) or not _is_tolerated_failure(topology, overlay, colour):
        return UnprotectedCuts(is_cut, is_cut)
    home_source, home_dest = (homes.astype(np.int32) for homes in overlay.keys.split_pair(routes))
    source, dest = placed_ends(overlay, np.full(len(routes), colour), home_source, home_dest, topology.takeover)
    ends = UnprotectedEnds.of(overlay, topology.unprotected)
    may_be_cut = (ends.sources[home_source] & ends.sources[source]) | (ends.dests[home_dest] & ends.dests[dest])
    may_be_cut &= (source >= 0) & (dest >= 0) & (source != dest)
    if not may_be_cut.any():
        return UnprotectedCuts(is_cut, is_cut)
    _, is_cut[may_be_cut] = next(unconnected(overlay, np.array([colour]), source[may_be_cut], dest[may_be_cut]))
    sources_off, dests_off = ends.cut_off(overlay, colour)
    is_off = (ends.sources[home_source] & sources_off[source]) | (ends.dests[home_dest] & dests_off[dest])
    return UnprotectedCuts(is_cut & is_off, is_cut & ~is_off)


def _is_tolerated_failure(topology: Topology, overlay: Overlay, colour: int) -> bool:
    assert topology.tolerate is not None
    links = np.flatnonzero(overlay.failed_link[colour]).tolist()
    brokers = np.flatnonzero(overlay.failed_broker[colour]).tolist()
    return bool(links or brokers) and Elements.of(topology).promises(topology.tolerate, links, brokers)
