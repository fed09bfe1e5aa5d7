"""Searches all interleavings within the bound for a shortest counterexample to each failover fault.

`slices` divides the problem, and `search` explores each slice. `choices` lists the enabled moves, and `effects` applies
them to a `state`. `model` holds the routes and conditions that both use.
"""

from momlint.analysers.sites.explore.search import explore

__all__ = ["explore"]
