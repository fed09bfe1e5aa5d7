"""Replaces a graph that ignores visited sets with enough real paths for each route.

In a mesh, such a graph has a detour in every failure, so the solver could rule out none. A path that visits no broker
twice is a real one. This module takes a shortest such path, fails each of its parts in turn, and takes another path
where none is left. For two failed links and paths of four links, that is at most 21 cases, however large the mesh.

The solver then asks whether a tolerated failure breaks all those paths. It does not rely on this search: a missing path
only makes a failure a suspect.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final, TypeAlias

from momlint.analysers.bridged.failure_search.smt_failures import ALWAYS, NEVER, Condition, FailureModel, negated
from momlint.analysers.bridged.failure_search.smt_tolerance import ConditionalGraph, DeliveryQuery
from momlint.analysers.bridged.solver.smt_flow import Nodes

#: The most cases for the routes of one graph. A graph that needs more stays as it is.
_MAX_CASES: Final = 20_000

#: The variables of the units that have failed.
_Failure: TypeAlias = frozenset[str]


def along_spare_paths(delivery: DeliveryQuery, model: FailureModel) -> DeliveryQuery | None:
    """Return the `lost` routes of a query in a graph of real paths, or None if that takes too many cases."""
    search = _PathSearch(delivery, model)
    paths: dict[Nodes, None] = {}
    for routes in delivery.lost:
        for origin in routes.origins:
            for is_there, nodes in routes.targets:
                if (found := search.paths(origin, is_there, frozenset(nodes))) is None:
                    return None
                paths.update(dict.fromkeys(found))
    return _restricted(delivery, [*paths])


class _PathSearch:
    def __init__(self, delivery: DeliveryQuery, model: FailureModel) -> None:
        self._graph = delivery.graph
        self._station_of = {node: number for number, nodes in enumerate(delivery.stations) for node in nodes}
        self._parts = {name: parts for parts, name in model.conditions.conjunctions.items()}
        self._budgets = [([model.variables[unit] for unit in units], limit) for units, limit in model.budgets]
        self._variables_in = cache(self._variables_of)
        self._cases_left = _MAX_CASES

    def paths(self, origin: int, is_there: Condition, targets: frozenset[int]) -> list[Nodes] | None:
        """Return paths of which one is left in each failure that leaves any, or None after too many cases."""
        paths: list[Nodes] = []
        failures: list[_Failure] = [frozenset()]
        seen = {*failures}
        for failure in failures:
            self._cases_left -= 1
            if self._cases_left < 0:
                return None
            holds = self._under(failure)
            needs = [self._graph.enabled[origin], is_there]
            if all(map(holds, needs)):
                path = next((path for path in paths if all(map(holds, self._conditions_of(path)))), None)
                if path is None and (path := self._shortest(origin, targets, holds)):
                    paths.append(path)
                needs = self._conditions_of(path or ())
            for variable in sorted(frozenset[str]().union(*map(self._variables_in, needs))):
                larger = failure | {variable}
                if larger not in seen and self._is_tolerated(larger):
                    seen.add(larger)
                    failures.append(larger)
        return paths

    def _shortest(self, origin: int, targets: frozenset[int], holds: Callable[[Condition], bool]) -> Nodes | None:
        """Return a working path with the fewest nodes that visits no broker twice."""
        waiting: deque[Nodes] = deque([(origin,)])
        reached = {origin}
        while waiting:
            path = waiting.popleft()
            if path[-1] in targets:
                return path
            visited = {self._station_of[node] for node in path if node in self._station_of}
            for node in self._graph.successors[path[-1]]:
                if (
                    node not in reached
                    and self._station_of.get(node) not in visited
                    and holds(self._graph.enabled[node])
                ):
                    reached.add(node)
                    waiting.append((*path, node))
        return None

    def _conditions_of(self, path: Nodes) -> list[Condition]:
        return [self._graph.enabled[node] for node in path]

    def _under(self, failure: _Failure) -> Callable[[Condition], bool]:
        """Return a function that evaluates conditions in one failure."""

        @cache
        def holds(condition: Condition) -> bool:
            if condition.startswith("(not "):
                return not holds(negated(condition))
            if condition in self._parts:
                return all(map(holds, self._parts[condition]))
            return condition == ALWAYS or condition in failure

        return holds

    def _variables_of(self, condition: Condition) -> frozenset[str]:
        if condition.startswith("(not "):
            return self._variables_in(negated(condition))
        if condition in self._parts:
            return frozenset[str]().union(*map(self._variables_in, self._parts[condition]))
        return frozenset() if condition in (ALWAYS, NEVER) else frozenset([condition])

    def _is_tolerated(self, failure: _Failure) -> bool:
        return all(sum(map(failure.__contains__, variables)) <= limit for variables, limit in self._budgets)


def _restricted(delivery: DeliveryQuery, paths: Sequence[Nodes]) -> DeliveryQuery:
    """Return the `lost` routes in the tree of some paths. Its origins keep their numbers."""
    graph = delivery.graph
    numbers: dict[Nodes, int] = {(origin,): origin for origin in range(graph.origins)}
    for path in paths:
        for length in range(2, len(path) + 1):
            numbers.setdefault(path[:length], len(numbers))
    sources = tuple((numbers[start[:-1]],) if len(start) > 1 else () for start in numbers)
    tree = ConditionalGraph(sources, tuple(graph.enabled[start[-1]] for start in numbers), graph.origins)

    def copies(nodes: Nodes) -> Nodes:
        originals = set(nodes)
        return tuple(number for start, number in numbers.items() if start[-1] in originals)

    lost = tuple(
        routes._replace(targets=tuple((is_there, copies(nodes)) for is_there, nodes in routes.targets))
        for routes in delivery.lost
    )
    return DeliveryQuery(tree, lost)
