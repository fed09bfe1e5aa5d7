"""Compute the connected components of the broker network from its declared links."""

from __future__ import annotations

from momlint.analysers.routed.overlay import cuts
from momlint.analysers.routed.overlay.form import Overlay


def strong_parts(overlay: Overlay) -> list[int]:
    """Label each broker with the lowest id in its strongly connected component."""
    part, parts = cuts.strong_parts(cuts.AdjacencyLists(overlay))
    names = [min(members) for members in parts]
    return [names[index] for index in part]
