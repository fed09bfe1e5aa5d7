"""Prepare a routed topology for ``momlint render``: its budgets, and the failures under which they must hold."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from momlint.analysers.routed.graph.engine import GraphEngine
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.latency import failed_ends, placed_ends
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.questions.question import Refuted, RoutingQuery
from momlint.analysers.routed.recovery.colours import FailedElements, groups_of, name_of_failure, tolerated
from momlint.analysers.routed.recovery.implied import implied_failures
from momlint.model.topology.resolved import Colour, Topology
from momlint.model.topology.takeover import split_brokers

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


def has_cut_route(overlay: Overlay) -> bool:
    """Return whether some colour leaves no path between two working brokers that need one."""
    colours = np.arange(overlay.colours, dtype=np.int32)
    query = RoutingQuery("connected", overlay.pair_source, overlay.pair_dest, colours)
    return isinstance(GraphEngine().decide(overlay, query), Refuted)


def hop_budgets(topology: Topology, overlay: Overlay) -> list[RoutingQuery]:
    """Return a query for each value of ``max_hops``. No path that arrives can exceed n - 1 hops."""
    bounds = {topic.max_hops for topic in topology.topics if topic.max_hops is not None}
    colours = np.arange(overlay.colours, dtype=np.int32)
    queries = []
    for bound in sorted(bound for bound in bounds if bound < overlay.n - 1):
        needs = Needs.of(overlay.n, [topic for topic in topology.topics if topic.max_hops == bound])
        sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(needs.pairs))
        queries.append(RoutingQuery("arrive-within", sources, dests, colours, bound))
    return queries


def moved_routes(topology: Topology, overlay: Overlay) -> list[RoutingQuery]:
    """Return delivery queries for the routes that ``takeover`` moves, each with the colours in which it does so."""
    if not topology.takeover:
        return []
    needs = Needs.of(overlay.n, topology.topics, split_brokers(topology.takeover))
    pairs = needs.pairs if topology.topics else np.arange(overlay.keys.cells)
    source, dest = (ends.astype(np.int32) for ends in overlay.keys.split_pair(pairs))
    colour, pair = failed_ends(overlay, source, dest)
    moved_source, moved_dest = placed_ends(overlay, colour, source[pair], dest[pair], topology.takeover)
    is_served = (moved_source >= 0) & (moved_dest >= 0) & (moved_source != moved_dest)
    colour, moved = colour[is_served], overlay.keys.pair(moved_source[is_served], moved_dest[is_served])
    colours_of: dict[tuple[int, ...], list[int]] = {}
    for index in np.unique(colour).tolist():
        colours_of.setdefault(tuple(np.unique(moved[colour == index]).tolist()), []).append(index)
    queries = []
    for moved_pairs, colours in colours_of.items():
        sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(np.array(moved_pairs)))
        queries.append(RoutingQuery("arrive", sources, dests, np.array(colours, np.int32)))
    return queries
