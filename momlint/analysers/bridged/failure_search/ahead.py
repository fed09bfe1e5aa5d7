"""Asks the solver once which checks a failure can affect, such as those of all colours, before they run.

This only saves work. If the query is impossible or reaches a limit, each check runs in full.
"""

from __future__ import annotations

from functools import partial

from momlint.analysers.bridged.failure_search.listing import is_hard_for_solver
from momlint.analysers.bridged.failure_search.queries import SuspectCriteria
from momlint.analysers.bridged.failure_search.screening import Risks, Screening, ScreeningSpread
from momlint.analysers.bridged.failure_search.smt_failures import FailureModel
from momlint.analysers.bridged.failure_search.suspects import are_few
from momlint.analysers.bridged.model.time_limits import TIMED_OUT
from momlint.analysers.bridged.propagation.outcomes import Outcomes


def screen_ahead(
    outcomes: Outcomes, criteria: SuspectCriteria, spread: ScreeningSpread | None, *, by_group: bool = False
) -> Risks | None:
    """Return the subjects at risk, or None if the solver does not suit the topology or exceeds the time limit.

    `outcomes` must be a copy with time limits of its own, so that a timeout here makes no requirement overdue.
    """
    net = outcomes.net
    if outcomes.engine != "auto" or not FailureModel.covers(net):
        return None
    if are_few(outcomes) or is_hard_for_solver(outcomes) or outcomes.fails_with_loop or outcomes.limits.overdue:
        return None

    def screen() -> Risks:
        model = FailureModel(net, partial(criteria.is_spared, outcomes))
        return Screening(outcomes, criteria, model, by_group=by_group).risks(spread)

    risks = outcomes.limits.attempt(screen)
    return None if risks is TIMED_OUT or outcomes.limits.overdue else risks
