"""Find the tolerated failures that matter to a route or a budget, without listing them all."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.answers import NOTHING_FAILED, Failure, Hop, Length, Route, Walk, WorstFailure
from momlint.analysers.routed.budgets.lengths import Aspect
from momlint.analysers.routed.budgets.model import BudgetModel
from momlint.analysers.routed.budgets.routing import Router
from momlint.analysers.routed.budgets.search import RouteSearch, WorstRoute
from momlint.analysers.routed.cases.failures import FailureSearch
from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.recovery.implied import always_computes_paths
from momlint.analysers.routed.uplinks.network import Scenario, Target

if TYPE_CHECKING:
    from momlint.analysers.routed.answers.walks import Walks
    from momlint.model.topology.resolved import Topic, Topology

#: The most tolerated failures that `changing_failures` lists.
MAX_FAILURES = 1_000


def changing_failures(walks: Walks, route: Route) -> list[Failure] | None:
    """Return the tolerated failures that can change a route, smallest first, or None if they are too many."""
    topology, network = walks.table.topology, walks.uplinks.network
    if topology.tolerate is None:
        return []

    def dependencies(failed: Failure) -> Failure:
        if network.model.replaces_tables and not any(failed):
            return Failure.of(range(len(topology.links)), range(len(topology.brokers)))
        if (ends := network.model.served((route.publisher, route.subscriber), failed)) is None:
            return NOTHING_FAILED
        source, dest = ends
        choices = network.towards(Target(dest)).choices(source, failed, has_failure=any(failed))
        links = set(choices.links)
        if topology.uplinks == "one":
            links |= walks.uplinks.links_of(source, dest, Scenario(failed))
        brokers = {end for link in links for end in (topology.links[link].tail, topology.links[link].head)}
        return Failure.of(links, (*ends, *brokers, *choices.brokers))

    search = FailureSearch(Elements.of(topology), topology.tolerate)
    ranks = search.ranks(dependencies, MAX_FAILURES)
    return None if ranks is None else [search.failed(elements) for _, _, elements in ranks]


def worst_failures(topology: Topology, topics: Sequence[Topic], seconds: float) -> dict[str, WorstFailure]:
    """Return the tolerated failure that leaves the budgets of each topic the least room, by the topic's name."""
    budgeted = [topic for topic in topics if topic.max_latency_ms is not None or topic.max_hops is not None]
    if not budgeted or not always_computes_paths(topology):
        return {}
    # A declared colour may be worse than every tolerated failure.
    topology = replace(topology, topics=budgeted, colours=(), colours_declared=False)
    model = BudgetModel(topology, build(topology, dests=range(0), routed=())[0])
    search, router = RouteSearch(model, seconds, is_exact=True), Router(model)
    worst = {}
    for number, topic in enumerate(budgeted):
        if number in search.incomplete or number in search.unfinished:
            continue
        if routes := _longest_routes(search, number):
            route = routes[max(routes, key=lambda length: length.load)]
            arcs = router.choices(*route.ends, route.failed, is_outward=False).own_path()
            router.limit_memory()
            walk = Walk(route.ends[0], tuple(Hop(arc.tail, arc.head, arc.link) for arc in arcs))
            worst[topic.name] = WorstFailure(route.failed, tuple(routes), walk)
    return worst


def _longest_routes(search: RouteSearch, number: int) -> dict[Length, WorstRoute]:
    """Return the longest route of a topic in each measure that has a budget."""
    topic, routes = search.model.topology.topics[number], {}
    if topic.max_latency_ms is not None:
        for route in search.worst(number, Aspect("latency", has_failure=True, any_tie=False))[:1]:
            routes[Length(float(route.length * search.model.unit), topic.max_latency_ms, "ms")] = route
    if topic.max_hops is not None:
        for route in search.worst(number, Aspect("hops", has_failure=True, any_tie=False))[:1]:
            routes[Length(route.length, topic.max_hops, "hops")] = route
    return routes
