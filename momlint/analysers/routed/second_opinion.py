"""Ask the solver to derive a proof of delivery from the topology, and record what it took as given otherwise.

The solver's answers to the rules' queries rest on the overlay, which the graph engine's side has built. They cannot
reveal a bug in healing, failover or a reduction.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.analysers.routed.accounting import needed_rules
from momlint.analysers.routed.overlay.entries_used import may_omit_entries
from momlint.analysers.routed.questions.question import QueryUndecided
from momlint.analysers.routed.recovery.implied import always_takes_shortest_paths, selects_failures
from momlint.base.phrasing import phrase
from momlint.findings.verdict import EngineUse, Property, SolverCheck, Trusted
from momlint.model.topology.service_levels import pooled
from momlint.model.topology.takeover import ROLES

if TYPE_CHECKING:
    from momlint.analysers.routed.diagnosis.context import CheckContext

_DELIVERY: Final = (Property.DELIVERY, Property.FAULT_TOLERANCE)


def confirm_delivery(levels: Sequence[CheckContext], silent: Set[str]) -> None:
    """Complete the solver's engine uses, after `QueryRunner.settle`. The `silent` rules ran and found nothing."""
    ask = levels[0].ask
    if ask.engine_uses.get(Property.BUDGETS, EngineUse()).solver is SolverCheck.WITNESS:
        for context in levels:
            ask.engine_uses[Property.BUDGETS] = ask.engine_uses[Property.BUDGETS].trusting(*_budget_reductions(context))
    trusted = [work for context in levels for work in _work_in_overlay(context)]
    if not trusted or all(engine_use.solver is SolverCheck.NONE for engine_use in ask.engine_uses.values()):
        return
    is_proved = all(_is_proved(context, silent) for context in levels)
    is_derived = is_proved and _confirm_levels(levels)
    for name, engine_use in ask.engine_uses.items():
        if name in _DELIVERY and not is_derived and is_proved and all(map(_has_checked_cases, levels)):
            ask.engine_uses[name] = engine_use._replace(solver=SolverCheck.WITNESS, trusted=())
        elif name in _DELIVERY and not is_derived:
            ask.engine_uses[name] = engine_use.trusting(*trusted)
        elif name in _DELIVERY and engine_use.solver is SolverCheck.WITNESS:
            ask.engine_uses[name] = engine_use._replace(solver=SolverCheck.SEARCH, trusted=())
        elif name is Property.SPECIFICATIONS and Trusted.PATHS in trusted:
            ask.engine_uses[name] = engine_use.trusting(Trusted.PATHS)


def _has_checked_cases(context: CheckContext) -> bool:
    """Return whether the solver has checked a proof by cases that covers each route of a level in each scenario."""
    topology = context.topology
    if context.ask.engine != "auto" or context.ask.unconfirmed or not always_takes_shortest_paths(topology):
        return False
    if topology.tolerate is None or topology.colours_declared or context.needs_each_uplink:
        return False
    claims = [claim for claim in context.ask.checked_claims if claim.topology.topics is topology.topics]
    checked = {claim.moved for claim in claims if claim.topology.tolerate == topology.tolerate}
    may_move = topology.takeover and (topology.tolerate.brokers or topology.tolerate.groups)
    return checked >= {"nobody", *(ROLES if may_move else ())}


def _computes_next_hops(context: CheckContext) -> bool:
    is_computed = context.topology.protocol == "shortest-path" or context.assumed == "heal"
    return is_computed and not context.rows_are_recovery


def _work_in_overlay(context: CheckContext) -> Iterator[Trusted]:
    """Yield what the delivery queries hold besides the topology's own links, tables and colours."""
    topology = context.topology
    if _computes_next_hops(context) or topology.takeover or topology.unprotected or context.is_hub_routed.any():
        yield Trusted.PATHS
    if may_omit_entries(context.overlay):
        yield Trusted.REDUCED_NETWORK
    if topology.tolerate is not None and context.keeps:
        yield Trusted.SELECTED_FAILURES


def _budget_reductions(context: CheckContext) -> Iterator[Trusted]:
    scope = context.budget_scope
    if scope is not None and scope.search.twins.is_used:
        yield Trusted.REDUCED_NETWORK
    if scope is not None and scope.is_proved_by_cases:
        return
    if selects_failures(context.topology) or (scope is not None and scope.search.selects_failures):
        yield Trusted.SELECTED_FAILURES


def _is_proved(context: CheckContext, silent: Set[str]) -> bool:
    """Return whether the rules have checked every route in every scenario, and found none that loses a message."""
    topology, ask = context.topology, context.ask
    if not context.asked_arrival or ask.undecided or ask.disagreements:
        return False
    if topology.incomplete or not context.has_known_colours:
        return False
    # MOM503 is about exemptions, and not about lost messages.
    if context.refuted_pairs or not silent >= set(needed_rules(context)) - {"MOM503"}:
        return False
    if not topology.takeover:
        return True
    return context.causes.asked_failover and not context.causes.after_failover.lost.size


def _confirm_levels(levels: Sequence[CheckContext]) -> bool:
    """Let the solver search each level by itself, and return whether it finishes. A fault is a disagreement.

    One search may settle many levels.
    """
    tolerant = []
    for level in levels:
        tolerate = level.topology.tolerate
        if level.of_all_levels is not None and tolerate is not None and tolerate.has_failures:
            tolerant.append(level)
    settled = set(map(id, tolerant)) if tolerant and _derives_together(tolerant) else set()
    for level in levels:
        fault = None if id(level) in settled else _delivery_fault(level)
        if isinstance(fault, QueryUndecided):
            return False
        if fault is not None:
            level.ask.record_disagreement(phrase("whether-routes-deliver"), fault)
    return True


def _derives_together(levels: Sequence[CheckContext]) -> bool:
    """Return whether the solver proves that the topics of some levels survive the failures of all levels.

    That is more than the topology requires, so a fault here is no disagreement.
    """
    whole = levels[0].of_all_levels
    assert whole is not None
    topology = whole.topology
    # Failover targets and planned colours differ between the levels.
    if topology.tolerate is None or topology.takeover or topology.planned:
        return False
    topics = [topic for level in levels for topic in level.topology.topics]
    together = replace(topology, topics=topics, tolerate=pooled(topology.tolerate))
    return whole.ask.delivery_fault(together, whole.overlay, standbys=()) is None


def _delivery_fault(context: CheckContext) -> str | QueryUndecided | None:
    """Return the fault that the solver finds in its own search of a level, or None if it finds none."""
    standbys = []
    for broker, entry in context.topology.takeover.items():
        for _, targets in entry.by_noun():
            # MOM409 reports the brokers that do fail with all their targets.
            if not context.overlay.failed_broker[context.all_colours][:, [broker, *targets]].all(axis=1).any():
                standbys.append((broker, *targets))
    return context.ask.delivery_fault(context.topology, context.overlay, standbys)
