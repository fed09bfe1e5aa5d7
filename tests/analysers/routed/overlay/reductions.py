"""Let small topologies take the paths of large ones."""

from momlint.analysers.routed import analyser
from momlint.analysers.routed.checks import find_detour
from momlint.analysers.routed.overlay import arcs, dead_ends, paths, routing, subnetworks
from momlint.analysers.routed.smt import witnessed


def treat_as_large(monkeypatch):
    """Lower the sizes at which the reductions start, and at which work is divided into blocks."""
    monkeypatch.setattr(analyser, "MANY_BROKERS", 0)
    monkeypatch.setattr(arcs, "_DENSE_CELLS", 0)
    monkeypatch.setattr(dead_ends, "_MANY", 0)
    monkeypatch.setattr(dead_ends, "_SHARE", 0)
    monkeypatch.setattr(find_detour, "_BLOCK", 50)
    monkeypatch.setattr(paths, "_LONG_ROW", 3)
    monkeypatch.setattr(routing, "_BLOCK", 50)
    monkeypatch.setattr(subnetworks, "_DESTINATIONS", 5)
    monkeypatch.setattr(witnessed, "SEARCH_UP_TO", 0)
    monkeypatch.setattr(witnessed, "expected_run_seconds", lambda overlay: 0)
