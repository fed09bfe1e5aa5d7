"""Let the solver select the tolerated failures in which static routes lose messages, if they are too many to list.

For one destination, the solver names a failure and a route that it loses although a path works. The graph engine
replays that route, removes the parts of the failure that the loss does not need, and finds the other routes that the
rest loses. The solver is then asked about the remaining routes, until it proves that no failure loses one.

A *route* is a pair of homes: the brokers of a publisher and a subscriber before any failover.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.analysers.answers import Failure
from momlint.analysers.routed.budgets.longest import Towards
from momlint.analysers.routed.smt.delivery import LossScript, Senders
from momlint.analysers.routed.smt.scenarios import all_of, any_of
from momlint.analysers.solving.session import Every, Some
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.base.rendering import template

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.model import BudgetModel, Route
    from momlint.analysers.routed.smt.scripts import CommentNames
    from momlint.analysers.solving.session import SolverSession


class LostRoutesScript(LossScript):
    """The data of ``lost_routes.smt2.j2``. With `only_loops`, only a loop is a loss, and it needs no path."""

    def __init__(self, model: BudgetModel, dest: int, senders: Senders, *, only_loops: bool) -> None:
        super().__init__(model, dest, senders)
        self.only_loops = only_loops
        self.may_exempt = not only_loops
        serves = self.scenarios.serves
        terms: dict[Route, list[str]] = defaultdict(list)
        for subscriber, homes in senders.items():
            for publisher in model.servers_of(sorted(homes), "publishers"):
                parts = [serves(subscriber), serves(publisher), f"on_{publisher.broker}", f"joined_{publisher.broker}"]
                terms[publisher.home, subscriber.home].append(all_of(parts))
        #: The term that each route is lost.
        self.routes = {route: any_of(alternatives) for route, alternatives in terms.items()}

    @staticmethod
    def symbol(route: Route) -> str:
        """Name the Boolean that says that a route is lost."""
        return f"lost_{route[0]}_{route[1]}"

    @property
    def in_order_of_ties(self) -> list[list[int]]:
        """Return the numbers of the arcs that leave each broker, with the preferred next hops first."""
        return [sorted(numbers, key=lambda number: self.arcs[number].head) for numbers in self.leaving.values()]

    def drops(self, broker: int) -> str:
        """Return the term that a path ends at a broker. A route to the broker itself is a loop that has no arc."""
        if self.only_loops:
            return self.configured[broker].get(broker, "false")
        return super().drops(broker)

    def text(self, names: CommentNames | None = None) -> str:
        """Render the script."""
        return template("smt/lost_routes.smt2.j2").render(s=self, names=names)


def losing_failures(model: BudgetModel, script: LostRoutesScript, session: SolverSession) -> Iterator[Failure]:
    """Yield failures until each route that some tolerated failure loses is lost in one of them.

    Raises `GaveUp`, or `ReplayError` if the graph engine does not lose a route that the solver names.
    """
    causes = script.scenarios.failing
    remaining = list(script.routes)
    if session.find(Some([script.symbol(route) for route in remaining])) is None:
        return
    # A loss on momlint's own next hops is an error, so it goes before one that needs another tie.
    for has_own_ties in (True, False):
        replay = _Replay(model, script, has_own_ties=has_own_ties)
        assumed = ["own_ties"] if has_own_ties else []
        while remaining:
            symbols = [script.symbol(route) for route in remaining]
            solution = session.find(Every([Some(symbols), *assumed]))
            if solution is None:
                break
            route = remaining[solution.true(symbols)[0]]
            failure = replay.smallest(route, [script.scenarios.stops[causes[index]] for index in solution.true(causes)])
            yield failure
            lost = replay.lost(remaining, failure)
            remaining = [other for other in remaining if other not in lost]


class _Replay:
    """Follows the messages of a script's routes without the solver."""

    def __init__(self, model: BudgetModel, script: LostRoutesScript, *, has_own_ties: bool) -> None:
        self._model = model
        self._towards = Towards(model, script.dest)
        self._only_loops = script.only_loops
        self._has_own_ties = has_own_ties

    def smallest(self, route: Route, parts: Sequence[Failure]) -> Failure:
        """Return the failure of those `parts` that the loss of a route needs. Raises `ReplayError` if it arrives."""
        needed = list(parts)
        if not self.lost([route], _together(needed)):
            source, dest = (self._model.topology.brokers[home].id for home in route)
            raise ReplayError(phrase("loss-not-replayed", source=source, dest=dest, colour=""))
        for part in reversed(parts):
            others = [other for other in needed if other is not part]
            if self.lost([route], _together(others)):
                needed = others
        return _together(needed)

    def lost(self, routes: Iterable[Route], failure: Failure) -> set[Route]:
        """Return those of some routes that a failure loses on their way to the destination of the script."""
        lost = set()
        for route in routes:
            ends = self._model.served(route, failure)
            if ends is not None and ends[1] == self._towards.dest and self._loses(ends[0], failure):
                lost.add(route)
        return lost

    def _loses(self, source: int, failure: Failure) -> bool:
        towards = self._towards
        if source == towards.dest:
            return False
        if not (self._only_loops or towards.shortest_choices(source, failure).steps[source]):
            return False  # The search for cuts decides a route without a path.
        choices = towards.choices(source, failure, has_failure=any(failure))
        if not self._has_own_ties:
            return choices.lost_path(only_loops=self._only_loops) is not None
        brokers = [source, *(arc.head for arc in choices.own_path())]
        if self._only_loops:
            return brokers[-1] in brokers[:-1]
        return brokers[-1] != towards.dest


def _together(failures: Sequence[Failure]) -> Failure:
    links = [link for failure in failures for link in failure.links]
    brokers = [broker for failure in failures for broker in failure.brokers]
    return Failure.of(links, brokers)
