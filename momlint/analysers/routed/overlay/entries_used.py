"""Remove the routing entries that the messages between some pairs of brokers cannot reach.

No next hop leads through a non-transit broker, so only its own messages use its entries.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.form import NO_HOP, Overlay

#: From this many deltas, it pays to remove the unused entries before a query.
MANY_DELTAS = 100_000


def may_omit_entries(overlay: Overlay) -> bool:
    """Return whether `for_pairs` may give the engines only a part of an overlay."""
    return overlay.transit is not None and overlay.delta_key.size >= MANY_DELTAS


def for_pairs(overlay: Overlay, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> Overlay:
    """Return an overlay that forwards the messages of some pairs like a complete `overlay`, but may be smaller."""
    if not may_omit_entries(overlay) or 2 * sources.size > overlay.keys.cells:
        return overlay
    return only_entries(overlay, used_entries(overlay, sources, dests))


def used_entries(overlay: Overlay, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Mark (bool[dest, loc]) the entries of the given pairs, of the transit brokers, and of each broker for itself."""
    is_used = np.identity(overlay.n, np.bool_)
    is_used |= True if overlay.transit is None else overlay.transit
    is_used[dests, sources] = True
    return is_used


def only_entries(overlay: Overlay, kept: NDArray[np.bool_]) -> Overlay:
    """Return a complete overlay in which only the `kept` entries have next hops. `overlay` must hold those."""
    if kept.all():
        return overlay
    overlay = overlay.with_deltas(kept.reshape(-1)[overlay.keys.cell_of(overlay.delta_key)])
    base = np.where(kept, overlay.base[:], NO_HOP)
    return replace(overlay, base=base, base_row=overlay.base_row[:], routed=None, attached=None)
