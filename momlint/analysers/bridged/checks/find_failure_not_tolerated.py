"""MOM502: reports what goes wrong in the failure scenarios. A fault that a scenario reveals keeps its own code."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING

from momlint.analysers.bridged.context import BridgedContext
from momlint.findings import Draft
from momlint.findings.verdict import Limit
from momlint.model.topology.service_levels import has_service_levels

if TYPE_CHECKING:
    from momlint.analysers.bridged.fault_tolerance.levels import LevelSearch
    from momlint.analysers.bridged.fault_tolerance.screened_levels import ScreenedLevels


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings, unless the first search is unfinished or a replay has a loss already."""
    if context.outcomes.finished and not (context.request.is_replay and context.delivery_drafts):
        yield from context.selected(_failures(context))


def _failures(context: BridgedContext) -> list[Draft]:
    """Return the findings that exist only after a failure or a failover, or under other picks of addresses."""
    if not (context.has_scenarios or any(link.alternatives for link in context.topology.links)):
        return []
    from momlint.analysers.bridged.fault_tolerance.moving_links import assumed_of_moving_links
    from momlint.analysers.bridged.fault_tolerance.screened_levels import ScreenedLevels

    screened = ScreenedLevels(context.outcomes, context.verdict, context.request.spread)
    drafts = context.in_levels(partial(_in_level, context, screened))
    context.assumed.update(context.topology.assumed_returns, assumed_of_moving_links(context.topology))
    context.undecided[:] = dict.fromkeys(context.undecided)
    if has_service_levels(context.topology):  # The verdict gives the tolerated failures of each level.
        context.scenarios = sum(colour.has_failures and not colour.incomplete for colour in context.topology.colours)
    return drafts


def _in_level(context: BridgedContext, screened: ScreenedLevels, search: LevelSearch) -> list[Draft]:
    from momlint.analysers.bridged.fault_tolerance.failures import Failures

    failures = Failures(
        search.outcomes,
        context.verdict,
        context.delivery_drafts,
        context.looping,
        context.duplicating,
        topology=context.loaded.index,
        ledger=context.ledger,
        finds_faults=search.is_widest,
        is_screened=screened.survives(search),
    )
    keys = None if search.is_widest else {topic.name for topic in search.level.topics}
    if search.is_widest:
        for subject, check in failures.first_checks():
            context.ask(subject, check)
    for subject, check in failures.checks(context.request.spread, context.request.fails_run):
        context.ask(subject, check, lambda: keys if failures.open_keys is None else failures.open_keys)
    if search.is_widest:
        for subject, check in failures.last_checks(with_single_moves=not context.request.is_replay):
            context.ask(subject, check)
        if failures.has_skipped_moves:
            context.not_covered.add(Limit("further-standbys"))
        context.scenarios = failures.scenarios
        context.looping |= failures.looping
    return failures.drafts
