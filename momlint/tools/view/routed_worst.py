"""Find the tolerated failure that leaves each budget the least room, if a diagram cannot trace all failures."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.routed.budgets.lengths import Aspect
from momlint.analysers.routed.budgets.model import BudgetModel
from momlint.analysers.routed.budgets.routing import Router
from momlint.analysers.routed.budgets.search import RouteSearch, WorstRoute
from momlint.analysers.routed.recovery.implied import always_computes_paths
from momlint.base.phrasing import counted
from momlint.tools.view.form import DrawnPath, Picture
from momlint.tools.view.results import Length, WorstCase

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topic, Topology


def add_longest_routes(
    picture: Picture, topology: Topology, overlay: Overlay, topics: Sequence[Topic], seconds: float
) -> None:
    """Give each requirement with a budget its longest route, with the search of ``check``. Its result stays open."""
    budgeted = [topic for topic in topics if topic.max_latency_ms is not None or topic.max_hops is not None]
    if not budgeted or not always_computes_paths(topology):
        return
    # A declared colour may be worse than every tolerated failure.
    model = BudgetModel(replace(topology, topics=budgeted, colours=(), colours_declared=False), overlay)
    search, router = RouteSearch(model, seconds), Router(model)
    cases = {}
    for number, topic in enumerate(budgeted):
        if number in search.incomplete or number in search.unfinished:
            continue
        routes = _longest_routes(search, number)
        if not routes:
            continue
        route = routes[max(routes, key=lambda length: length.load)]
        arcs = router.choices(*route.ends, route.failed, is_outward=False).own_path()
        router.limit_memory()
        stops = route.ends[0], *(arc.head for arc in arcs)
        says = f"arrives at {picture.brokers[stops[-1]].id} after {counted(len(arcs), 'hop')}"
        way = picture.way(DrawnPath(stops, tuple(arc.link for arc in arcs), (-1,) * len(arcs), says, arrives=True))
        links, brokers = (tuple(sorted(elements)) for elements in route.failed)
        cases[topic.name] = WorstCase("open", tuple(routes), way=way, links=links, brokers=brokers)
    picture.requirements = [drawn._replace(worst=cases.get(drawn.record.topic)) for drawn in picture.requirements]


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
