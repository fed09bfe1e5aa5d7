"""Selects the entries of ``topics`` that a query may skip."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.analysers.interface import Request
    from momlint.model.topology.load import LoadedTopology

#: A topology with at most this many routes is checked in full, so a query quotes the same example as ``check``.
SKIP_FROM = 100


def skipped_keys(loaded: LoadedTopology, request: Request) -> frozenset[str]:
    """Return the keys of the entries of ``topics`` whose delivery cannot change the state of `Request.only_keys`."""
    topology, wanted = loaded.topology, request.only_keys
    if topology is None or wanted is None or sum(topic.routes for topic in topology.topics) <= SKIP_FROM:
        return frozenset()
    # An unknown right or store of one requirement leaves all incomplete, and any subscriber can create demand.
    has_demand = any(link.demand_hops is not None for link in topology.links)
    if loaded.configuration is not None or topology.clusters or has_demand:
        return frozenset()
    return frozenset(topic.name for topic in topology.topics) - wanted
