"""The graph engine, which answers queries exactly with numpy on the condensed routing tables."""

from __future__ import annotations

from momlint.analysers.routed.graph.engine import GraphEngine

__all__ = ["GraphEngine"]
