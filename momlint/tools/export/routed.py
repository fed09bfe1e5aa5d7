"""Prepare a routed topology for ``momlint render``: its routes and budgets, and the failures that they survive."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from momlint.answers.routed.routes import Scenarios
from momlint.model.failures import Failure, Scenario
from momlint.model.routed.budgets import BudgetModel
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import Refuted, RoutingQuery
from momlint.model.routed.required_routes import Needs, placed_ends, unprotected_cuts
from momlint.model.topology.resolved import Colour, Topic, Topology
from momlint.model.topology.takeover import split_brokers
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.prove.routed.graph.latency import failed_ends
from momlint.prove.routed.recovery.colours import (
    FailedElements,
    groups_of,
    implied_failures,
    name_of_failure,
    tolerated,
)

#: The most tolerated failures that get a colour in the delivery part of an SMT-LIB script.
MAX_EXPORTED = 2_000


def with_budget_failures(topology: Topology) -> Topology:
    """Append a colour for each undeclared failure under which ``check`` measures the hop budgets."""
    if all(topic.max_hops is None for topic in topology.topics):
        return topology
    return _with_colours(topology, implied_failures(topology).failures)


def with_tolerated_failures(topology: Topology) -> Topology:
    """Append a colour for each undeclared failure that the routes of a topology with budgets must survive."""
    if not any(topic.has_latency_budget or topic.max_hops is not None for topic in topology.topics):
        return topology
    return _with_colours(topology, implied_failures(topology, MAX_EXPORTED, every=True).failures)


def _with_colours(topology: Topology, failures: Sequence[FailedElements]) -> Topology:
    if not failures:
        return topology
    colours = [*topology.colours] if topology.colours_declared else [Colour("none", topology.place)]
    taken = {colour.name for colour in colours}
    for failure in failures:
        name = name_of_failure(topology, failure, taken)
        taken.add(name)
        colours.append(Colour(name, topology.place, failure.links, failure.brokers))
    return replace(topology, colours=colours, colours_declared=True)


def has_tolerated_colours(topology: Topology) -> bool:
    """Return whether each failure that ``tolerate`` covers has a colour."""
    if topology.tolerate is None:
        return True
    declared = {FailedElements(colour.failed_links, colour.failed_brokers) for colour in topology.colours}
    failures = tolerated(len(topology.links), len(topology.brokers), topology.tolerate, groups_of(topology))
    return all(failure in declared for failure in failures if any(failure))


def has_cut_route(topology: Topology, overlay: Overlay) -> bool:
    """Return whether some colour leaves no path between two working brokers that need one."""
    queries = (replace(query, kind="connected") for query in unmoved_routes(topology, overlay))
    return any(isinstance(GraphEngine().decide(overlay, query), Refuted) for query in queries)


def with_split_routes(topology: Topology, overlay: Overlay) -> Overlay:
    """Return an overlay that also requires the routes within one broker which ``takeover`` can separate."""
    split = split_brokers(topology.takeover)
    if not split:
        return overlay
    if topology.topics:
        pairs = Needs.of(overlay.n, topology.topics, split).pairs
    else:
        within = overlay.keys.pair(np.array(split), np.array(split))
        pairs = np.union1d(overlay.keys.pair(overlay.pair_source, overlay.pair_dest), within)
    sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(pairs))
    return replace(overlay, pair_source=sources, pair_dest=dests)


def ties_matter(model: BudgetModel) -> bool:
    """Return whether the choice between equally short paths can decide a specification, delivery or ``max_hops``."""
    topology = model.topology
    may_lose = topology.protocol == "shortest-path" and (topology.table_rows or not topology.heals)
    has_hop_budget = any(topic.max_hops is not None for topic in topology.topics)
    return model.computes_routes and bool(topology.specs or may_lose or (has_hop_budget and model.may_tie("hops")))


def colour_scenarios(topology: Topology, extended: Topology) -> list[Scenario]:
    """Return the scenario of each colour of a topology that is `extended` by tolerated failures."""
    scenarios = Scenarios(topology)
    failures = [Failure.of(colour.failed_links, colour.failed_brokers) for colour in extended.colours]
    return [*map(scenarios.scenario_of, failures or [Failure()])]


def hop_budgets(topology: Topology, overlay: Overlay, scenarios: Sequence[Scenario] = ()) -> list[RoutingQuery]:
    """Return a query for each value of ``max_hops``, in the colours whose `scenarios` bind its topics.

    No path that arrives can exceed n - 1 hops.
    """
    topics_of: dict[tuple[int, Tolerate | None], list[Topic]] = {}
    for topic in topology.topics:
        if topic.max_hops is not None and topic.max_hops < overlay.n - 1:
            topics_of.setdefault((topic.max_hops, topic.tolerate), []).append(topic)
    queries = []
    for (bound, _), topics in sorted(topics_of.items(), key=lambda item: item[0][0]):
        unbound = [colour for colour, scenario in enumerate(scenarios) if topics[0].name in scenario.unbound]
        colours = np.setdiff1d(np.arange(overlay.colours), unbound).astype(np.int32)
        needs = Needs.of(overlay.n, topics, split_brokers(topology.takeover))
        sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(needs.pairs))
        queries.append(RoutingQuery("arrive-within", sources, dests, colours, bound))
    return queries


def unmoved_routes(topology: Topology, overlay: Overlay) -> list[RoutingQuery]:
    """Return delivery queries for the required pairs. Each omits those that ``unprotected`` exempts."""
    routes = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
    required = {}
    for colour in range(overlay.colours):
        is_exempt = unprotected_cuts(topology, overlay, colour, routes).exempt
        required[colour] = routes[~is_exempt] if is_exempt.any() else routes
    return _queries(topology, overlay, required)


def moved_routes(topology: Topology, overlay: Overlay) -> list[RoutingQuery]:
    """Return delivery queries for the routes that ``takeover`` moves, each with the colours in which it does so."""
    if not topology.takeover:
        return []
    required = with_split_routes(topology, overlay)
    source, dest = required.pair_source, required.pair_dest
    colours, pair = failed_ends(overlay, source, dest)
    moved_source, moved_dest = placed_ends(overlay, colours, source[pair], dest[pair], topology.takeover)
    is_served = (moved_source >= 0) & (moved_dest >= 0) & (moved_source != moved_dest)
    homes, moved = overlay.keys.pair(source[pair], dest[pair]), overlay.keys.pair(moved_source, moved_dest)
    routes = {}
    for colour in np.unique(colours[is_served]).tolist():
        chosen = is_served & (colours == colour)
        routes[colour] = np.unique(moved[chosen][~unprotected_cuts(topology, overlay, colour, homes[chosen]).exempt])
    return [query for query in _queries(topology, overlay, routes) if query.sources.size]


def _queries(topology: Topology, overlay: Overlay, routes_of: Mapping[int, NDArray[np.int64]]) -> list[RoutingQuery]:
    """Return one delivery query for all binding colours that require the same packed pairs."""
    unbound = {number for number, colour in enumerate(topology.colours) if not colour.is_binding}
    groups: list[tuple[NDArray[np.int64], list[int]]] = []
    for colour, routes in routes_of.items():
        if colour in unbound:
            continue
        colours = next((colours for known, colours in groups if known is routes or np.array_equal(known, routes)), None)
        if colours is None:
            groups.append((routes, [colour]))
        else:
            colours.append(colour)
    queries = []
    for routes, colours in groups:
        sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(routes))
        queries.append(RoutingQuery("arrive", sources, dests, np.array(colours, np.int32)))
    return queries
