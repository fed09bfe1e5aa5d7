"""Builds the parts of the solver's queries about tolerated failures, which `screening` and `suspects` share."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.failure_search.smt_failures import ALWAYS, Condition, FailureModel
from momlint.analysers.bridged.failure_search.smt_graphs import Graphs
from momlint.analysers.bridged.failure_search.smt_tolerance import ToleranceQuery
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.prefixes import prefix_of
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import FailureUnit, failover_targets_of, movable_brokers, tolerance_of
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.model.topology.takeover import ROLES

#: The solver follows topic classes over about this many links in all, even if the failures are few.
REFINE_UP_TO = 5_000
#: The graph engine may search this many failures for loops and duplicates in place of a larger query.
_FEW_REPLAYS = 32


class SuspectCriteria(NamedTuple):
    """What makes a failure a suspect."""

    #: It violates one of these requirements in a way that the verdict of `normal` operation lacks.
    requirements: Sequence[Requirement] = ()
    normal: DeliveryVerdict | None = None
    #: It causes a loop or duplicate other than these.
    known: Faults | None = None
    #: Whether the leaves need not fail.
    spares_leaves: bool = True
    #: Whether it is a violation to cut, beyond its uplink, a route with an unprotected end (MOM510).
    with_cuts: bool = True
    #: Whether the solver follows topic classes to rule out a loop or duplicate that the ports show.
    refines_faults: bool = True
    #: Whether a failure counts for a requirement only if its own service level lets one of the failed units fail.
    by_level: bool = False

    def is_spared(self, outcomes: Outcomes, unit: FailureUnit) -> bool:
        """Return whether a unit need not fail. A leaf that nothing takes over only exempts its own clients."""
        if unit.kind != "broker" or not self.spares_leaves:
            return False
        leaves, net = outcomes.pruner.leaves, outcomes.net
        return all(
            broker in leaves and next(failover_targets_of(net, broker, role), None) is None
            for broker in unit.brokers
            for role in ROLES
        )


def add_port_faults(query: ToleranceQuery) -> None:
    """Add graphs of loops and duplicates that compare only topic prefixes. They may have faults that no topic has."""
    graphs = Graphs(query.model)
    query.copies, query.connections = graphs.copies_between_ports(), graphs.connections


def are_cheaper_to_replay(outcomes: Outcomes) -> bool:
    """Return whether a search of each failure whose ports show a fault costs less than `refine_faults`.

    That query follows each published filter over each link that has no prefix to stop it, and over its standbys.
    """
    net = outcomes.net
    if outcomes.engine != "auto" or tolerance_of(net).failures > _FEW_REPLAYS:
        return False
    open_arcs = sum(any(not prefix_of(entry.pattern) for entry in arc.entries) for arc in net.arcs)
    return open_arcs * len({need.pattern for need in net.published}) > REFINE_UP_TO


def refine_faults(query: ToleranceQuery) -> bool:
    """Replace the graphs of `add_port_faults` with those of the topic classes. Return False if they are too large."""
    graphs = Graphs(query.model)
    try:
        query.copies, query.connections = graphs.copies_of_classes(), graphs.connections
    except TooLarge:
        return False
    return True


def moves_anything(model: FailureModel) -> Condition:
    """Return the condition that a failure puts a link to new use or moves a client. Only that can add a fault."""
    net = model.net
    if net.has_once:
        return ALWAYS
    moves = [model.down(broker) for broker in sorted(movable_brokers(net))]
    for broker in range(len(net.outs)):
        servers = dict.fromkeys(serving for role in ROLES for serving in model.servers(broker, role).items())
        moves += (condition for server, condition in servers if server != broker)
    return model.conditions.some(moves)
