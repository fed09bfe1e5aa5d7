"""Lists the tolerated failures of a fleet whose leaves pick their hubs or are unprotected, in place of a solver.

Each pick is a free variable of the solver's query, and so is each link of a chain to an unprotected broker. A fleet
therefore makes that query hard. Its failures that matter are few, however. A failed leaf only exempts its own routes,
and so does the failed connection of an unprotected leaf.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from momlint.analysers.bridged.failure_search.queries import SuspectCriteria
from momlint.analysers.bridged.model.scenarios import MAX_FAILURES, FailureUnit, Scenario, tolerated
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.model.topology.resolved import Tolerate

#: The solver selects the failures of a topology with at most this many address choices and unprotected brokers.
LIST_FROM = 16


def is_hard_for_solver(outcomes: Outcomes) -> bool:
    """Return whether a topology has so many picks or unprotected brokers that a query about its failures is slow."""
    return max(len(outcomes.ways.choices), len(outcomes.net.topology.unprotected)) > LIST_FROM


def listed_failures(outcomes: Outcomes, criteria: SuspectCriteria) -> Iterator[Scenario] | None:
    """Return the failures that can meet some criteria, or None if a solver should select among them."""
    net, topology = outcomes.net, outcomes.net.topology
    if outcomes.engine == "smt" or not is_hard_for_solver(outcomes):
        return None
    # A client may move to a leaf, and its routes are then no longer those of the leaf.
    has_clients = any(topic.clients for topic in topology.topics)
    sole_connections = {} if has_clients else outcomes.pruner.sole_connections
    protected_ends: set[int] = set()
    for requirement in criteria.requirements:
        protected_ends.update(requirement.publishers, (subscriber.broker for subscriber in requirement.subscribers))
    protected_ends -= topology.unprotected

    def isolated_by(unit: FailureUnit) -> set[int] | None:
        return sole_connections.get(unit.connections[0]) if unit.kind == "connection" else None

    def is_harmless(unit: FailureUnit) -> bool:
        leaves = isolated_by(unit)
        return criteria.is_spared(outcomes, unit) if leaves is None else leaves.isdisjoint(protected_ends)

    def is_quick(unit: FailureUnit) -> bool:
        """Return whether a unit adds no search, or one that ends with a finding. The findings have their own limit."""
        is_single = all(case.size <= 1 for case in (topology.tolerate or Tolerate()).cases)
        return is_harmless(unit) or (is_single and isolated_by(unit) is not None)

    if next(islice(tolerated(net, is_quick), MAX_FAILURES, None), None) is not None:
        return None
    return tolerated(net, is_harmless)
