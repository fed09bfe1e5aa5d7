"""MOM502: reports what goes wrong in the failure scenarios. A fault that a scenario reveals keeps its own code."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings, unless the first search is unfinished or a replay has a loss already."""
    if context.outcomes.finished and not (context.request.is_replay and context.delivery_drafts):
        yield from context.selected(_failures(context))


def _failures(context: BridgedContext) -> list[Draft]:
    """Return the findings that exist only after a failure or a failover, or under other picks of addresses."""
    if not (context.has_scenarios or any(link.alternatives for link in context.topology.links)):
        return []
    from momlint.analysers.bridged.fault_tolerance.failures import Failures

    reported, index = context.delivery_drafts, context.loaded.index
    looping, duplicating = context.looping, context.duplicating
    failures = Failures(
        context.outcomes, context.verdict, reported, looping, duplicating, topology=index, ledger=context.ledger
    )
    for subject, check in failures.first_checks():
        context.ask(subject, check)
    for subject, check in failures.checks(context.request.spread, context.request.fails_run):
        context.ask(subject, check, lambda: failures.open_keys)
    for subject, check in failures.last_checks(with_single_moves=not context.request.is_replay):
        context.ask(subject, check)
    context.assumed.update(context.topology.assumed_returns)
    context.undecided[:] = dict.fromkeys(context.undecided)
    context.scenarios, context.scenario_description = failures.scenarios, failures.description
    return failures.drafts
