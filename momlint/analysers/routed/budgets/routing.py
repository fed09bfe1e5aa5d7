"""Find the paths of single routes, if brokers compute shortest paths after each failure.

A path from leaf to leaf consists of an uplink, a path among the transit brokers and another uplink. All leaves of a
hub therefore share that hub's `PathTree`. A static route matters only to a message that reaches its broker.
"""

from __future__ import annotations

from typing import Final

from momlint.analysers.answers import Failure
from momlint.analysers.routed.budgets.longest import Choices, Towards
from momlint.analysers.routed.budgets.model import Arc, BudgetModel
from momlint.analysers.routed.budgets.trees import PathTree

#: The most distances in the trees, and the most destinations of static routes, that stay in memory between routes.
_KEPT_DISTANCES: Final = 400_000
_KEPT_DESTINATIONS: Final = 8


class Router:
    """The paths between any two working brokers of a model."""

    def __init__(self, model: BudgetModel) -> None:
        self._model = model
        self._trees: dict[tuple[int, bool], PathTree] = {}
        self._static: dict[int, Towards] = {}

    def choices(self, source: int, dest: int, failed: Failure, *, is_outward: bool) -> Choices:
        """Return the choices of a message. `is_outward` searches from the source, and affects only the speed."""
        if source == dest:
            return Choices(source, dest, {dest: []}, path=())
        if not self._model.follows_hubs(source, dest):
            choices = Choices.of_arcs(source, dest, self._shortest_arcs(source, dest, failed, is_outward=is_outward))
            static = self._model.static_routes.get(dest)
            if static is None or static.keys().isdisjoint(choices.steps):
                return choices
        if dest not in self._static:
            self._static[dest] = Towards(self._model, dest)
        return self._static[dest].choices(source, failed, has_failure=any(failed))

    def limit_memory(self) -> None:
        """Forget the earlier searches if they have grown large."""
        if sum(tree.size for tree in self._trees.values()) > _KEPT_DISTANCES:
            self._trees.clear()
        if len(self._static) > _KEPT_DESTINATIONS:
            self._static.clear()

    def _shortest_arcs(self, source: int, dest: int, failed: Failure, *, is_outward: bool) -> set[Arc]:
        """Return the arcs of all shortest paths."""
        model = self._model
        starts = self._attachments(source, model.transit_heads[source], failed)
        ends = self._attachments(dest, model.transit_tails[dest], failed)
        roots, tips = (starts, ends) if is_outward else (ends, starts)
        # Each candidate has a cost, the arcs at its leaves, and the tree that holds the rest of its paths to a tip.
        candidates: list[tuple[int, tuple[Arc, ...], PathTree | None, int]] = []
        for root, root_cost, root_arcs in roots:
            if (root, is_outward) not in self._trees:
                self._trees[root, is_outward] = PathTree(model, root, is_outward=is_outward)
            tree = self._trees[root, is_outward]
            for tip, tip_cost, tip_arcs in tips:
                if (reach := tree.reach(tip, failed)) is not None:
                    candidates.append((root_cost + reach[0] + tip_cost, root_arcs + tip_arcs, tree, tip))
        for arc in model.hops[source].get(dest, ()):  # A link between two leaves is in no tree.
            if arc.link not in failed.links:
                candidates.append((arc.cost, (arc,), None, dest))
        least = min([candidate[0] for candidate in candidates], default=0)
        arcs: set[Arc] = set()
        for cost, at_leaves, between, tip in candidates:
            if cost == least:
                arcs.update(at_leaves)
                if between is not None:
                    arcs.update(between.arcs(tip, failed))
        return arcs

    def _attachments(
        self, end: int, uplinks: list[tuple[int, Arc]], failed: Failure
    ) -> list[tuple[int, int, tuple[Arc, ...]]]:
        """Return the transit brokers at one end of a route, each with the cost and the arc that join it to the end."""
        if not self._model.is_stub[end]:
            return [(end, 0, ())]
        return [(hub, arc.cost, (arc,)) for hub, arc in uplinks if not failed.stops(arc)]
