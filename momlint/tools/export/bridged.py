"""Reduces a fleet that is too large to export, by keeping two twins of each kind.

An edge forwards nothing, so only the two ends of a path can be edges. Exchanging twins therefore turns each violation
into one between the two that remain. Twins must here also fail in the same colours, and meet the same conditions of
each specification.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Set
from contextlib import suppress
from dataclasses import replace
from statistics import median

from momlint.base.errors import TooLarge
from momlint.model.bridged.leaves import Leaves, TwinEdges
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.subscriptions import Need
from momlint.model.formulas.syntax import BrokerUp, VariableIn, atoms
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.requirements.listing import list_requirements
from momlint.prove.bridged.specifications.export import MAX_STEPS, Export, Omitted, steps_of
from momlint.prove.bridged.specifications.paths import PathModel

#: The number of publishers whose messages predict the size of an export.
_SAMPLES = 9
#: A fleet is reduced if its export would have more steps than this.
REDUCE_FROM = MAX_STEPS


def export_of(net: BridgedNetwork) -> Export:
    """Return the export of a topology, or of its reduced network if it is too large. Raises `TooLarge`."""
    model = PathModel(net)
    steps = _expected_steps(model)
    if steps <= REDUCE_FROM:
        with suppress(TooLarge):  # The prediction omits the messages of the requirements and specifications.
            return Export(model)
    # A specification about `$` topics makes the model read the whole topology again, so it cannot be reduced.
    omitted = _omitted_twins(model) if model.net is net else Omitted()
    if not omitted.brokers:
        raise TooLarge
    model = PathModel(_without(net, omitted.brokers))
    if _expected_steps(model) > MAX_STEPS:
        raise TooLarge
    return Export(model, omitted=omitted)


def _expected_steps(model: PathModel) -> float:
    """Predict the steps of the published messages from a sample. The median ignores a few busy publishers."""
    sources = [(scenario.net, source) for scenario in model.scenarios for source in scenario.net.origins]
    if len(sources) <= _SAMPLES:
        return 0  # The export itself counts the steps of so few.
    steps = []
    for number in range(_SAMPLES):
        net, source = sources[number * len(sources) // _SAMPLES]
        steps.append(sum(steps_of(net, found) for found in Classes(net, sets=model.sets).of(source)))
    return median(steps) * len(sources)


def _omitted_twins(model: PathModel) -> Omitted:
    """Return the edges that have two earlier twins, and the requirements of the others."""
    net = model.net
    requirements = list_requirements(net).required
    leaves = Leaves(net)
    twins = TwinEdges(net, leaves, requirements)
    # The subscriptions of an edge create demand on other links.
    if net.has_demand_links or not twins.are_comparable:
        return Omitted()
    named: list[Set[int]] = []
    for _, formula in model.formulas:
        for atom in atoms(formula):
            if isinstance(atom, VariableIn) and atom.variable in ("src", "loc"):
                named.append(atom.values)
            elif isinstance(atom, BrokerUp):
                named.append({atom.broker})
    failures = [scenario.units for scenario in model.scenarios]
    seen = Counter[Hashable]()
    omitted = set()
    for edge in sorted(leaves.edges):
        if (kind := twins.kind(edge)) is None:
            continue
        parts: list[str | int] = [edge, *(arc.wire for arc in leaves.arcs_of(edge))]
        outages = tuple(part in failed for failed in failures for part in parts)
        key = kind, outages, tuple(edge in brokers for brokers in named)
        seen[key] += 1
        if seen[key] > 2:
            omitted.add(edge)
    remaining = []
    for requirement in requirements:
        never = [broker for broker in requirement.never if broker not in omitted]
        remaining.append(requirement.without(omitted)._replace(never=never))
    return Omitted(frozenset(omitted), remaining)


def _without(net: BridgedNetwork, brokers: Set[int]) -> BridgedNetwork:
    """Return a topology in which some brokers have no links and no clients."""

    def elsewhere(needs: Iterable[Need]) -> tuple[Need, ...]:
        return tuple(need for need in needs if need.broker not in brokers)

    arcs = [arc for arc in net.arcs if arc.tail not in brokers and arc.head not in brokers]
    return replace(
        net.with_arcs(arcs),
        published=elsewhere(net.published),
        wanted=elsewhere(net.wanted),
        entry_subscribers=elsewhere(net.entry_subscribers),
    )
