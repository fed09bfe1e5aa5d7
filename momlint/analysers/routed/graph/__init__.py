"""The graph engine, which answers queries exactly with numpy on the condensed routing tables.

Start with `engine`. `arrivals` answers delivery queries. `cutsets` and `stubs` find the single failures that
disconnect brokers. `witnesses` computes the labels that the SMT engine confirms.
"""

from __future__ import annotations

from momlint.analysers.routed.graph.engine import GraphEngine

__all__ = ["GraphEngine"]
