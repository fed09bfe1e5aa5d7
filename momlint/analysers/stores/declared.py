"""Converts the failures that a topology declares to outages of the members of its clusters."""

from __future__ import annotations

from momlint.analysers.stores.outages import Outage, RiskGroup, exactly
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.tolerated import ToleratedCase


def outage_of(topology: Topology, case: ToleratedCase) -> Outage:
    """Return the failures of members that a case of ``tolerate`` covers."""
    groups = tuple(
        RiskGroup(group.name, frozenset(group.members) | processes_of(topology, group.brokers), group.noun)
        for number, group in enumerate(topology.groups)
        if case.covers_groups([number])
    )
    among = None
    if case.brokers.among is not None:
        among = processes_of(topology, tuple(case.brokers.among))
        nodes = {topology.brokers[broker].id for broker in case.brokers.among}
        for cluster in topology.clusters:
            members = (
                member for member in cluster.members if member.broker in among or nodes.issuperset(cluster.nodes)
            )
            among |= {member.name for member in members}
    most_groups = case.groups.most + case.sites.most
    # A declared cluster of one member may vote in a supercluster.
    most = case.brokers.most if any(cluster.is_designed for cluster in topology.clusters) else case.members
    return Outage(most, most_groups, groups, among=among, most_sites=case.sites.most)


def declared_outages(topology: Topology) -> list[Outage]:
    """Return the failures of members that ``tolerate`` and the scenarios cover."""
    tolerated = [outage_of(topology, case) for case in (topology.tolerate or Tolerate()).cases]
    return [*tolerated, *(exactly(frozenset(colour.failed_members)) for colour in topology.colours)]


def processes_of(topology: Topology, brokers: tuple[int, ...]) -> frozenset[str]:
    """Return the names of the processes that run some brokers."""
    return frozenset(topology.brokers[broker].host or topology.brokers[broker].id for broker in brokers)
