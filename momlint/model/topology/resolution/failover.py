"""Adds where the clients and links of a bridged topology may be during and after a failure."""

from __future__ import annotations

from dataclasses import replace

from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.clients import add_client_takeovers
from momlint.model.topology.resolution.standbys import serve_at_active_nodes
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.service_levels import union_of


def complete_failover(topology: Topology, membership: ClusterMembership, written: int) -> None:
    """Complete a topology for its failures. The documents from number `written` on come from configuration files."""
    serve_at_active_nodes(topology, membership.active)
    _place_in_failures(topology, membership, written)


def _place_in_failures(topology: Topology, membership: ClusterMembership, written: int) -> None:
    links, takeover = topology.links, topology.takeover
    add_client_takeovers(topology, membership)
    if any(link.alternatives or link.wiring.noun for link in links):
        from momlint.model.topology.resolution.wired_links import complete_links

        complete_links(topology, membership, written)
    topology.before_failover = links, takeover, written, topology.links


def with_further_failures(topology: Topology, tolerate: Tolerate) -> Topology:
    """Return the topology as it would be resolved if an entry of ``topics`` had one more ``tolerate``."""
    combined = tolerate if topology.tolerate is None else union_of([topology.tolerate, tolerate])
    topology = replace(topology, tolerate=combined)
    if topology.before_failover is None:
        return topology
    links, takeover, written, placed_links = topology.before_failover
    if placed_links is topology.links:  # Otherwise a trial has replaced the links.
        topology.links, topology.takeover, topology.links_without_pools = links, takeover, None
        _place_in_failures(topology, ClusterMembership(topology.brokers, topology.clusters), written)
    return topology
