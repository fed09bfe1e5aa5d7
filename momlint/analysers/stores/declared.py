"""Converts the failures that a topology declares to outages of the members of its clusters."""

from __future__ import annotations

from momlint.analysers.stores.outages import Outage, RiskGroup, exactly
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.tolerated import ToleratedCase


def outage_of(topology: Topology, case: ToleratedCase) -> Outage:
    """Return the failures of members that a case of ``tolerate`` covers.

    It joins sites with groups. Resolution rejects ``sites`` if it selects a cluster of several members, and ``among``
    if it selects only some of the members that share stores.
    """
    groups = tuple(
        RiskGroup(group.name, frozenset(group.members) | processes_of(topology, group.brokers))
        for number, group in enumerate(topology.groups)
        if case.covers_groups([number])
    )
    return Outage(case.members, case.groups.most + case.sites.most, groups)


def declared_outages(topology: Topology) -> list[Outage]:
    """Return the failures of members that ``tolerate`` and the scenarios cover."""
    tolerated = [outage_of(topology, case) for case in (topology.tolerate or Tolerate()).cases]
    return [*tolerated, *(exactly(frozenset(colour.failed_members)) for colour in topology.colours)]


def processes_of(topology: Topology, brokers: tuple[int, ...]) -> frozenset[str]:
    """Return the names of the processes that run some brokers."""
    return frozenset(topology.brokers[broker].host or topology.brokers[broker].id for broker in brokers)
