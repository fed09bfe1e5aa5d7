"""Prove budgets from distances alone, with one script for many routes.

If no arc adds more than 2 ms for each unit of cost, a path of cost 10 takes at most 20 ms. Where a message follows a
shortest path, a budget of 20 ms therefore holds if no failure raises the distance above 10. The solver need not follow
any path for that. The test is exact if routing minimises the budget's own measure, and the route stays connected.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from fractions import Fraction
from typing import TYPE_CHECKING

from momlint.analysers.routed.budgets.model import Budget, BudgetModel
from momlint.analysers.routed.smt.scenarios import ScenarioChoice
from momlint.base.rendering import template

if TYPE_CHECKING:
    from momlint.analysers.solving.session import SolverSession


class DistanceScript:
    """The data of ``distances.smt2.j2``. The messages of its `budgets` must always follow shortest paths."""

    def __init__(self, model: BudgetModel, budgets: Collection[Budget]) -> None:
        self._model = model
        self.scenarios = ScenarioChoice(model, range(len(model.topology.links)), range(len(model.hops)))
        self.budgets = budgets
        #: The most that one unit of cost adds to each measure.
        self._rate = {measure: Fraction(*arc) for measure, arc in model.steepest.items()}

    def _arrival(self, broker: int) -> str:
        """Name the distance at which arcs enter a broker. A stub has a second one, so that no path leads through it."""
        return f"into_{broker}" if self._model.is_stub[broker] else f"dist_{broker}"

    @property
    def distances(self) -> list[str]:
        """Return the names of the integers."""
        return sorted(
            {name for broker in range(len(self._model.hops)) for name in (f"dist_{broker}", self._arrival(broker))}
        )

    @property
    def arcs(self) -> Iterator[tuple[str, str, str, int]]:
        """Yield the term that each arc is down, the distances at its ends, and its cost."""
        for arc in self._model.arcs:
            yield self.scenarios.arc_down(arc), f"dist_{arc.tail}", self._arrival(arc.head), arc.cost

    def overruns(self, budget: Budget) -> Iterator[str]:
        """Yield a term for each way in which a route may be too far for a budget."""
        model, rate = self._model, self._rate[budget.measure]
        subscribers = [
            (server.broker, self.scenarios.serves(server)) for server in model.servers(budget, "subscribers")
        ]
        for publisher in model.servers(budget, "publishers"):
            for condition, limit in self.scenarios.limits(budget, publisher).items():
                room = limit - model.start(budget.measure, publisher.broker)
                for dest, serves in subscribers:
                    if room < 0:
                        yield f"(and {condition} {serves})"
                    elif rate and dest != publisher.broker:
                        distance = f"(- dist_{publisher.broker} {self._arrival(dest)})"
                        yield f"(and {condition} {serves} (> {distance} {room // rate}))"


def too_far(
    model: BudgetModel, budgets: Collection[Budget], open_script: Callable[[str], SolverSession]
) -> set[Budget]:
    """Return those of the `budgets` that the distances of their routes do not prove. May raise `GaveUp`."""
    session = open_script(template("smt/distances.smt2.j2").render(s=DistanceScript(model, budgets)))
    return {budget for number, budget in enumerate(budgets) if session.find(f"over_{number}") is not None}
