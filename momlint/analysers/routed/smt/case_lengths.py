"""Let a solver check that routers take no path above a limit, in the cases of a proof.

A working path is not enough, because routers take the cheapest paths. Each path of a case needs one of two arguments:

- Its cost bounds the length of every path that costs no more, because no link adds more length for each unit of cost.
- Its labels show that no path is cheaper, and that no equally cheap one is too long.

Both become rows of ``path_lengths.smt2.j2``, with the costs and latencies of the topology.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING

from momlint.analysers.routed.budgets.model import Arc, BudgetModel, Measure
from momlint.analysers.routed.cases.proofs import Case
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.smt.budgets import check_stubs
from momlint.analysers.routed.smt.cases import CaseShapes, RouteEnds

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.bypasses import BoundRow
    from momlint.analysers.routed.budgets.paths import LengthClaim
    from momlint.analysers.routed.cases.proofs import FailedIndices, Labels, Path


class CaseLengths:
    """The `shapes` and the `rows` of some claims."""

    def __init__(self, model: BudgetModel, claims: Iterable[LengthClaim]) -> None:
        check_stubs(model)
        self._model = model
        self._elements = Elements.of(model.topology)
        self.shapes = CaseShapes(model.topology)
        self.rows: set[BoundRow] = set()
        #: Exceeds the cost of every path, and so stands for a broker without one.
        self._far = sum(arc.cost for arc in model.arcs) + 1
        self._checked: set[tuple[int, int, bool]] = set()
        for measure, (length, cost) in model.steepest.items():
            self.rows.update((length * arc.cost, arc.length(measure) * cost, 0) for arc in model.arcs)
        for claim in claims:
            source, dest = claim.route
            ends = RouteEnds(self.shapes.servers(source, "publishers"), self.shapes.servers(dest, "subscribers"))
            self.shapes.add(ends, claim.cases, partial(self._is_usable, claim), needs_path=False)
            if claim.normal and (first := claim.cases.get((), Case())).paths:
                # Normal operation has its own limits. The first path must show them.
                path = first.paths[0]
                is_own = self.shapes.is_walk(path) and (path.brokers[0], path.brokers[-1]) == claim.route
                self.rows.add((int(is_own and self._is_bounded((), first, 0, claim.normal)), 1, 0))

    def _is_usable(self, claim: LengthClaim, failure: FailedIndices, case: Case, number: int) -> bool:
        return self._is_bounded(failure, case, number, claim.failure)

    def _is_bounded(self, failure: FailedIndices, case: Case, number: int, limits: Mapping[Measure, int]) -> bool:
        """Add the rows which show that some limits hold while a path works. Return False if there are none."""
        model, path = self._model, case.paths[number]
        cost, labelled = 0, []
        for link, step in zip(path.links, pairwise(path.brokers), strict=True):
            cost += max((arc.cost for arc in model.arcs_of_link[link] if arc[:2] == step), default=self._far)
        for measure, limit in limits.items():
            start, (length, per_cost) = model.start(measure, path.brokers[0]), model.steepest[measure]
            row = limit * per_cost, start * per_cost, cost * length
            if row[0] < row[1] + row[2] and number == 0 and case.labels is not None:
                labelled.append((measure, limit, start))
            else:
                self.rows.add(row)
        return case.labels is None or not labelled or self._add_labels(failure, path, cost, case.labels, labelled)

    def _add_labels(
        self,
        failure: FailedIndices,
        path: Path,
        cost: int,
        labels: Labels,
        limits: list[tuple[Measure, int, int]],
    ) -> bool:
        """Add the rows which show that a path that costs at most `cost` keeps to the labels, and so to the limits."""
        is_forward, remaining, reached = labels
        start, goal = (path.brokers[0], path.brokers[-1]) if is_forward else (path.brokers[-1], path.brokers[0])
        if reached.get(start) != (0, 0, 0) or goal not in reached:
            return False
        self._add_remaining(labels, goal)
        failed_links, failed_brokers = self._elements.kills(failure)
        rows, far = self.rows, self._far
        rows.add((reached[goal][0], cost, 0))
        rows.update((limit, first, reached[goal][1 if measure == "latency" else 2]) for measure, limit, first in limits)
        for broker, (spent, latency, hops) in reached.items():
            if broker == goal:
                continue
            least_outside = far
            for neighbour, arc in self._steps(broker, goal, is_forward=is_forward):
                if arc.link in failed_links or neighbour in failed_brokers:
                    continue
                label = reached.get(neighbour)
                if label is None:
                    least_outside = min(least_outside, arc.cost + remaining.get(neighbour, far))
                elif label[0] == spent + arc.cost:
                    rows.update(((label[1], arc.delay, latency), (label[2], 1, hops)))
                else:
                    rows.add((spent + arc.cost, label[0], 0))
            # A path that leaves the labelled brokers costs more.
            rows.add((spent + least_outside, cost, 1))
        return True

    def _add_remaining(self, labels: Labels, goal: int) -> None:
        """Add the rows which show that no arc undercuts the remaining costs, so that they are lower bounds."""
        is_forward, remaining, _ = labels
        model, far = self._model, self._far
        if (id(remaining), goal, is_forward) not in self._checked:
            self._checked.add((id(remaining), goal, is_forward))
            for broker, arc in (model.transit_tails if is_forward else model.transit_heads)[goal]:
                self.rows.add((arc.cost, remaining.get(broker, far), 0))
        if (id(remaining), -1, is_forward) not in self._checked:
            self._checked.add((id(remaining), -1, is_forward))
            before = model.transit_tails if is_forward else model.transit_heads
            for later, rest in remaining.items():
                self.rows.update((arc.cost + rest, remaining.get(broker, far), 0) for broker, arc in before[later])

    def _steps(self, broker: int, goal: int, *, is_forward: bool) -> list[tuple[int, Arc]]:
        """Return the neighbours to which a path to `goal` may lead from a broker, each with its arc."""
        model = self._model
        steps = (model.transit_heads if is_forward else model.transit_tails)[broker]
        if not model.is_stub[goal]:
            return steps
        last = model.hops[broker].get(goal, ()) if is_forward else model.hops[goal].get(broker, ())
        return steps + [(goal, arc) for arc in last]
