"""Encode the choice of a failure scenario for ``_scenarios.smt2.j2``.

The solver sets at most one *selector*: ``colour_2`` for a declared colour, or ``case_0`` for a case of ``tolerate``.
Within a case it sets *picks* such as ``pick_0_link_7``. Without a selector, nothing has failed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from momlint.analysers.answers import Failure
from momlint.analysers.routed.budgets.model import Arc, Budget, BudgetModel, Server


def all_of(terms: Collection[str]) -> str:
    """Return the conjunction of some terms."""
    return f"(and {' '.join(terms)})" if len(terms) > 1 else "".join(terms) or "true"


def any_of(terms: Collection[str]) -> str:
    """Return the disjunction of some terms."""
    return f"(or {' '.join(terms)})" if len(terms) > 1 else "".join(terms) or "false"


class ScenarioChoice:
    """The scenarios of a model, as far as they concern some `links` and `brokers`.

    - `causes`: for each of ``link_7`` and ``broker_3`` that can fail, the selectors and picks that fail it.
    - `cases`: the selectors of ``tolerate``.
    - `excluded`: the selectors of the planned colours that only other service levels tolerate.
    - `failing`: the selectors and picks that fail anything. `stops` holds what each of them fails.
    - `counters`: lists of symbols, each with the most that may be true.
    """

    def __init__(self, model: BudgetModel, links: Collection[int], brokers: Collection[int]) -> None:
        topology = model.topology
        self._links, self._brokers = links, brokers
        self.selectors: list[str] = []
        self.cases: list[str] = []
        self.picks: list[tuple[str, str]] = []
        self.causes: dict[str, list[str]] = {}
        self.failing: list[str] = []
        self.stops: dict[str, Failure] = {}
        self.counters: list[tuple[list[str], int]] = []
        #: Recovery tables have routes only for the declared colours.
        self.is_required = model.has_recovery and bool(topology.colours)
        for index, colour in enumerate(topology.colours):
            self.selectors.append(f"colour_{index}")
            self._fail(f"colour_{index}", colour.failed_links, colour.failed_brokers)
        self.excluded = [f"colour_{index}" for index, colour in enumerate(topology.colours) if not colour.is_binding]
        if topology.tolerate is not None and not model.has_recovery:
            self._add_cases(model)
        self._limit(self.selectors, 1)

    def _add_cases(self, model: BudgetModel) -> None:
        topology = model.topology
        assert topology.tolerate is not None
        totals = {"link": len(topology.links), "broker": len(topology.brokers), "group": len(topology.groups)}
        for number, case in enumerate(topology.tolerate.cases):
            self.selectors.append(f"case_{number}")
            self.cases.append(f"case_{number}")
            for limit in case:
                picks = []
                for element in limit.pool(totals[limit.kind]):
                    symbol = f"pick_{number}_{limit.noun}_{element}"
                    if limit.kind == "group":
                        self._fail(symbol, topology.groups[element].links, topology.groups[element].brokers)
                    elif limit.kind == "link" and element in self._links:
                        self._fail(symbol, [element], [])
                    elif limit.kind == "broker" and element in self._brokers:
                        self._fail(symbol, [], [element])
                    else:
                        continue
                    picks.append(symbol)
                self.picks += ((symbol, f"case_{number}") for symbol in picks)
                self._limit(picks, limit.most)

    def _fail(self, cause: str, links: Collection[int], brokers: Collection[int]) -> None:
        if links or brokers:
            self.failing.append(cause)
            self.stops[cause] = Failure.of(links, brokers)
        for link in links:
            if link in self._links:
                self.causes.setdefault(f"link_{link}", []).append(cause)
        for broker in brokers:
            if broker in self._brokers:
                self.causes.setdefault(f"broker_{broker}", []).append(cause)

    def _limit(self, symbols: list[str], most: int) -> None:
        if len(symbols) > most:
            self.counters.append((symbols, most))

    def any_down(self, links: Iterable[int] = (), brokers: Iterable[int] = ()) -> str:
        """Return the term that one of some links and brokers is down."""
        symbols = [*(f"link_{link}" for link in links), *(f"broker_{broker}" for broker in brokers)]
        return any_of([symbol for symbol in symbols if symbol in self.causes])

    def arc_down(self, arc: Arc) -> str:
        """Return the term that an arc is down."""
        return self.any_down([arc.link], [arc.tail, arc.head])

    def serves(self, server: Server) -> str:
        """Return the term that a broker serves the clients of its `home`."""
        preferred_down = [self.any_down(brokers=[broker]) for broker in server.after]
        return all_of([f"(not {self.any_down(brokers=[server.broker])})", *preferred_down])

    def limits(self, budget: Budget, publisher: Server) -> dict[str, int]:
        """Return each limit of a budget, under the term that it applies to the messages from a broker."""
        serves = self.serves(publisher)
        limits = {} if budget.failure is None else {serves: budget.failure}
        if budget.normal is not None and budget.normal != budget.failure:
            limits[all_of([serves, "(not failure)"])] = budget.normal
        return limits
