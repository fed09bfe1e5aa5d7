"""Find all pairs of brokers that each colour (failure scenario) disconnects, without testing each pair in each colour.

Two brokers that both reach one transit broker, the *anchor*, and are reached from it, have a path through it. Most
failures separate no broker from the anchor, or only brokers that have no working link at all.
"""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.arcs import components, is_two_way, live_arcs, reach, separated
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.ragged import distinct, ramp


def disconnected_cells(overlay: Overlay, colours: NDArray[np.integer]) -> Iterator[tuple[int, NDArray[np.int64]]]:
    """Yield the colours that may disconnect brokers, with the sorted ``dest * n + source`` of the pairs without a path.

    A failed broker has no path to or from any other.
    """
    brokers, two_way = np.arange(overlay.n), is_two_way(overlay)
    for colour, is_outside in _outsiders(overlay, colours):
        live = live_arcs(overlay, colour)
        if not (is_outside[overlay.arc_tail[live]] | is_outside[overlay.arc_head[live]]).any():
            isolated = np.flatnonzero(is_outside)[:, None]
            cells = np.concatenate((overlay.keys.cell(isolated, brokers), overlay.keys.cell(brokers, isolated)))
            yield colour, distinct(cells[overlay.keys.dest_of(cells) != overlay.keys.loc_of(cells)])
        elif two_way:
            (labels,) = components(overlay, np.array([colour]))
            yield colour, np.flatnonzero(labels[:, None] != labels)
        else:
            yield colour, np.flatnonzero(~reach(overlay, colour))


def disconnected_pairs(
    overlay: Overlay, colours: NDArray[np.integer], sources: NDArray[np.int32], dests: NDArray[np.int32]
) -> Iterator[tuple[int, NDArray[np.intp]]]:
    """Yield the colours that may disconnect some of many pairs, with the indices of the pairs without a path."""
    if overlay.transit is None:
        for colour, apart in separated(overlay, colours, sources, dests):
            yield colour, np.flatnonzero(apart)
        return
    asked = overlay.keys.cell(dests, sources)
    order = np.argsort(asked)
    asked = asked[order]
    for colour, cells in disconnected_cells(overlay, colours):
        begin, end = np.searchsorted(asked, (cells, cells + 1))
        yield colour, order[np.repeat(begin, end - begin) + ramp(end - begin)]


def _outsiders(overlay: Overlay, colours: NDArray[np.integer]) -> Iterator[tuple[int, NDArray[np.bool_]]]:
    """Yield the colours in which some brokers lack a path to or from the anchor, with a mask (bool[N]) of them."""
    n = overlay.n
    is_transit = np.ones(n, np.bool_) if overlay.transit is None else overlay.transit
    if not is_transit.any():
        for colour in colours.tolist():
            yield colour, ~is_transit
        return
    # The broker with most links to transit brokers is the least likely to be cut off.
    degree = np.bincount(overlay.arc_tail[is_transit[overlay.arc_head]], minlength=n)
    anchor = np.full(n, np.where(is_transit, degree, -1).argmax(), np.int32)
    brokers = np.arange(n, dtype=np.int32)
    for colour, apart in separated(overlay, colours, np.append(brokers, anchor), np.append(anchor, brokers)):
        yield colour, apart[:n] | apart[n:]
