"""Decides the properties of a topology, and returns the violations as records. `momlint.rules` words them.

- `bridged` checks the topologies whose links forward by topic filter, and `routed` those with a routing protocol.
- `content` checks the links that select by content, and `stores` the replicas of a cluster.
- `certificates` writes a proof, and checks it without any search.
- `conclusions` defines what a search has proved, assumed or left out.
- `temporal` checks CTL and LTL formulas.

A search finds an answer, and `momlint.solvers` confirms it. No module here builds a finding.
"""
