"""Find a scenario in which one route exceeds a budget, so that ``why`` does not hide what ``check`` reports."""

from __future__ import annotations

from functools import cache, partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.budgets.failures import FailureSearch
from momlint.analysers.routed.budgets.longest import Towards
from momlint.analysers.routed.budgets.model import NOTHING_FAILED, BudgetModel, Failed
from momlint.analysers.routed.outcomes import RouteOutcome, RouteOutcomes
from momlint.analysers.routed.uplinks.network import Scenario
from momlint.analysers.routed.uplinks.routes import UplinkRoutes
from momlint.analysers.routed.why.question import WhyQuery, overlay_towards

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Tolerate

#: The most tolerated failures to measure.
MAX_FAILURES = 1_000


class LateScenario(NamedTuple):
    """The name of a declared `colour`, if any, the names of what has `failed` in it, and the route's result."""

    colour: str | None
    failed: list[str]
    outcome: RouteOutcome


class Overruns(NamedTuple):
    """The `first` scenario with an exceeded budget, and whether the search covered the tolerated failures."""

    first: LateScenario | None
    is_complete: bool


def find_overruns(question: WhyQuery, homes: tuple[int, int]) -> Overruns:
    """Measure the route between two `homes` in the declared colours, normal operation and the tolerated failures."""
    topology, overlay = question.topology, question.overlay
    failures: list[Failed] | None = [NOTHING_FAILED]
    if topology.recovery_rows is None:
        if topology.tolerate is not None:
            failures = _changing_failures(question, topology.tolerate, homes)
        beyond = [(list(links), list(brokers)) for links, brokers in failures or [NOTHING_FAILED]]
        overlay = overlay_towards(topology, [homes[1]], beyond)
    outcomes = RouteOutcomes(topology, overlay, np.array([overlay.keys.pair(*homes)], np.int64))
    declared = topology.colours if topology.colours_declared else ()
    for colour in range(overlay.colours):
        is_declared = colour < len(declared)
        outcome = outcomes.outcome(colour, 0)
        if outcome.overruns and not (is_declared and declared[colour].incomplete):
            failed = [topology.links[link].id for link in np.flatnonzero(overlay.failed_link[colour]).tolist()]
            failed += [topology.brokers[broker].id for broker in np.flatnonzero(overlay.failed_broker[colour]).tolist()]
            late = LateScenario(declared[colour].name if is_declared else None, failed, outcome)
            return Overruns(late, is_complete=failures is not None)
    return Overruns(None, is_complete=failures is not None)


def _changing_failures(question: WhyQuery, tolerate: Tolerate, homes: tuple[int, int]) -> list[Failed] | None:
    """Return the tolerated failures that can change a route, smallest first, or None if they are too many."""
    topology = question.topology
    model = BudgetModel(topology, question.overlay)
    towards = cache(partial(Towards, model))
    uplinks = UplinkRoutes(topology, question.overlay) if topology.uplinks == "one" else None

    def dependencies(failed: Failed) -> Failed:
        if topology.protocol == "tables" and topology.heals and not any(failed):
            # Any failure replaces the tables with shortest paths.
            return Failed(frozenset(range(len(topology.links))), frozenset(range(len(topology.brokers))))
        if (ends := model.served(homes, failed)) is None:
            return NOTHING_FAILED
        source, dest = ends
        choices = towards(dest).choices(source, failed, has_failure=any(failed))
        links = choices.links.union(() if uplinks is None else uplinks.links_of(source, dest, Scenario(failed)))
        brokers = {end for link in links for end in (topology.links[link].tail, topology.links[link].head)}
        return Failed(frozenset(links), frozenset((*ends, *brokers, *choices.brokers)))

    search = FailureSearch(model, tolerate)
    ranks = search.ranks(dependencies, MAX_FAILURES)
    return None if ranks is None else [search.failed(elements) for _, _, elements in ranks]
