"""Lets workers check a long list of requirements. The result is that of `delivery.Judge.check_all`.

Most requirements hold, and add only counts to the verdict. So a worker returns the *runs* of consecutive requirements
that hold. Suppose that it gets the requirements 0 to 9, of which 4 fails. It returns a run of four at position 0, and a
run of five at position 5. This process then checks only number 4 again, for the examples of its finding.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial

from momlint.analysers.bridged.deliveries.delivery import DeliveryQuery, Judge
from momlint.analysers.bridged.deliveries.violations import DeliveryVerdict
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.time_limits import RequirementLimits
from momlint.analysers.bridged.propagation.topic_blocks import BlockSpread, in_blocks
from momlint.analysers.bridged.solver.cross_check import CrossCheck, Engines, Queries
from momlint.base.errors import ReplayError


@dataclass
class _HoldingRun:
    """The number of some consecutive requirements that hold, with their routes and their queries."""

    length: int = 0
    routes: int = 0
    disconnected: int = 0
    queries: Queries = field(default_factory=Queries)


def check_in_batches(judge: Judge, spread: BlockSpread | None, into: DeliveryVerdict | None = None) -> DeliveryVerdict:
    """Check all requirements of a judge, and return their verdict. Raises `TooLarge` or `ReplayError`.

    `into` is an empty verdict to fill, so that the caller keeps the violations that were found before a time limit.
    """
    query, cross_check = judge.query, judge.cross_check
    verdict = into or DeliveryVerdict(query.demanded)
    verdict.net = query.demanded
    engines = None if cross_check is None else cross_check.engines
    task = partial(_holding_runs, query, engines, judge.limits)
    for positions, runs in in_blocks(query.net, task, len(query.requirements), spread):
        position = positions.start
        while position < positions.stop:
            if runs is not None and position in runs:
                run = runs[position]
                verdict.routes += run.routes
                verdict.disconnected += run.disconnected
                if cross_check is not None:
                    cross_check.queries.add(run.queries)
                position += run.length
            else:
                judge.add(query.requirements[position], verdict)
                position += 1
    return verdict


def _holding_runs(
    query: DeliveryQuery, engines: Engines | None, limits: RequirementLimits, positions: range
) -> dict[int, _HoldingRun]:
    """Check a block of requirements on a worker. Return the runs of those that hold, by their first positions."""
    cross_check = None if engines is None else CrossCheck(engines, Queries())
    judge = Judge(query, cross_check, limits=limits.copy())
    runs: dict[int, _HoldingRun] = {}
    start = positions.start
    for position in positions:
        queries = Queries()
        if cross_check is not None:
            cross_check.queries = queries
        verdict = _verdict_if_holding(judge, query.requirements[position])
        if verdict is None:
            start = position + 1
            continue
        run = runs.setdefault(start, _HoldingRun())
        run.length += 1
        run.routes += verdict.routes
        run.disconnected += verdict.disconnected
        run.queries.add(queries)
    return runs


def _verdict_if_holding(judge: Judge, requirement: Requirement) -> DeliveryVerdict | None:
    """Check a requirement on a worker. Return its verdict if it holds, or None if the caller must check it."""
    if judge.query.with_filters and requirement.forbids:
        # The solver reads a limited number of filters for ``never``, so its share depends on the earlier blocks.
        return None
    verdict = DeliveryVerdict(judge.query.demanded)
    try:
        judge.add(requirement, verdict)
    except (TooLarge, ReplayError):
        return None  # The caller gets the same error, and reports it.
    if verdict.violated or requirement.topic.name in judge.limits.overdue:
        return None
    return verdict
