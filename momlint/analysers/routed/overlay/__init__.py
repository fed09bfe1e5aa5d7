"""Represent a routed topology as arrays, and compute shortest paths, message paths and reachability.

A *colour* is a failure scenario. A *required pair* is a publisher's broker and a subscriber's broker of one topic. The
*base* holds the normal next hops, and *deltas* hold the entries that differ in a colour. A *column* holds all next hops
to one destination. In identifiers, ``row`` is the index of a configured route and ``walk`` is the path that a message
takes.

This package imports numpy. It imports rustworkx only for shortest paths in large overlays.
"""

from __future__ import annotations

from momlint.analysers.routed.overlay.arcs import (
    Hops,
    components,
    dead_arcs,
    is_two_way,
    live_arcs,
    reach,
    unconnected,
)
from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.following import Measures, Walk, entries, entry, live_arc, measure, walk
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay
from momlint.analysers.routed.overlay.healing import Healed, heal, healed_deltas
from momlint.analysers.routed.overlay.paths import ShortestPaths, shortest_paths, solve
from momlint.analysers.routed.overlay.superpaths import super_paths
from momlint.analysers.routed.overlay.tables import NEVER, count_hops, hop_count, next_hops, usable_hops

__all__ = [
    "NEVER",
    "NO_HOP",
    "NO_ROW",
    "Healed",
    "Hops",
    "Measures",
    "Overlay",
    "ShortestPaths",
    "Walk",
    "build_overlay",
    "components",
    "count_hops",
    "dead_arcs",
    "entries",
    "entry",
    "heal",
    "healed_deltas",
    "hop_count",
    "is_two_way",
    "live_arc",
    "live_arcs",
    "measure",
    "next_hops",
    "reach",
    "shortest_paths",
    "solve",
    "super_paths",
    "unconnected",
    "usable_hops",
    "walk",
]
