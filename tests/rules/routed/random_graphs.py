"""Draws connected graphs, and checks their routing tables."""

from __future__ import annotations

import networkx as nx
from hypothesis import strategies as st

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding

GRAPH = Options(engine="graph", ignore=("MOM5",))


def check(text: str, options: Options = GRAPH) -> list[Finding]:
    return merge([lint_bytes(text.encode(), "estate.yaml", options)], options).findings


@st.composite
def graphs(draw: st.DrawFn, least: int = 3, most: int = 10) -> nx.Graph:
    """Generate a connected graph from a random tree plus extra links."""
    n = draw(st.integers(least, most))
    graph = nx.Graph()
    graph.add_nodes_from(range(1, n + 1))
    for broker in range(2, n + 1):
        graph.add_edge(broker, draw(st.integers(1, broker - 1)))
    for _ in range(draw(st.integers(0, n))):
        a, b = draw(st.integers(1, n)), draw(st.integers(1, n))
        if a != b:
            graph.add_edge(a, b)
    return graph
