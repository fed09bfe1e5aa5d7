"""Adds up the conclusions and the queries of a routed analysis into its proof, for the verdict."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from momlint.analysers.conclusions import Assumed, Checked, Conclusions, StageValue
from momlint.analysers.ledger import (
    ALL_ENTRIES,
    Undecided,
)
from momlint.analysers.routed.query_runner import QueryRunner, UndecidedScope
from momlint.analysers.scopes import tolerated_loss
from momlint.analysers.service_levels import level_scopes
from momlint.findings import Proof, Summary
from momlint.findings.settings import Setting, SettingScope
from momlint.findings.verdict import EngineUse, Limit, Property
from momlint.model.facts.product_settings import QPID_DISTRIBUTION, ZENOH_MODE
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topology

if TYPE_CHECKING:
    from momlint.analysers.routed.diagnosis.context import CheckContext


@dataclass(frozen=True)
class UnrelatedQueries(StageValue):
    """The undecided queries of specifications and custom rules, which no requirement needs, as (subject, reason)."""

    queries: Sequence[tuple[str, str]]


def is_tolerance_met(levels: Sequence[CheckContext], ask: QueryRunner, silent_rules: set[str]) -> bool:
    """Return whether some service level tolerates failures, and each such level survives them."""
    tolerant = _tolerant(levels)
    # An undecided query or rule might hide a violation.
    if ask.undecided or not tolerant or not _is_delivery_checked(levels):
        return False
    return all(level.meets_tolerance(silent_rules) for level in tolerant)


def _tolerant(levels: Sequence[CheckContext]) -> list[CheckContext]:
    return [level for level in levels if level.topology.tolerate and level.topology.tolerate.has_failures]


def _is_delivery_checked(levels: Sequence[CheckContext]) -> bool:
    return all(level.asked_arrival for level in levels)


def summary_of(context: CheckContext) -> Summary:
    """Count what was checked."""
    topology = context.topology
    return Summary(
        brokers=len(topology.brokers),
        links=len(topology.links),
        colours=context.declared_overlay.colours,
        topics=len(topology.topics),
        pairs=len(context.overlay.pair_source),
        undecided=len(context.ask.undecided),
    )


def proof_of(
    loaded: LoadedTopology,
    context: CheckContext,
    levels: Sequence[CheckContext],
    conclusions: Conclusions,
    *,
    meets_tolerance: bool,
    checks_budgets: bool,
) -> Proof:
    """Build the proof, after all queries have run. Most fields are counts, because a run adds up its topologies."""
    topology = context.topology
    ask = context.ask
    is_checked = _is_delivery_checked(levels)
    scopes = level_scopes(topology)
    has_tolerance = bool(_tolerant(levels)) if scopes else topology.tolerate is not None
    # The requirements come first, because an undecided recovery protocol leaves them decided.
    ledger = (conclusions + _undecided_entries(ask, conclusions)).ledger()
    bounds = _protocol_bounds(context)
    if context.settling is not None and context.settling.skip_reason() is None:
        ask.adopt_convergence(context.settling)
    checked = conclusions.of(Checked)
    assumed = [condition for part in conclusions.of(Assumed) for condition in part.conditions]
    proof = Proof(
        estates=int(is_checked),
        with_colours=int(is_checked and topology.colours_declared),
        with_planned_levels=int(any(not level.has_binding_colours for level in levels)),
        with_promise=int(is_checked and has_tolerance),
        promise_kept=int(meets_tolerance),
        tolerated=frozenset(["" if scopes else tolerated_loss(topology)] if meets_tolerance else []),
        service_levels=scopes,
        engines=tuple(sorted(ask.engines_used)),
        questions=ask.questions,
        decided_twice=ask.decided_twice,
        unconfirmed=tuple(ask.unconfirmed),
        refuted=sum(level.refuted_pairs for level in levels) if context.is_whole("links") else 0,
        specifications=ask.specifications,
        false_specifications=ask.false_specifications,
        limits=frozenset(conclusions.of(Limit)),
        healing=int(is_checked and context.assumed == "heal"),
        keeping=int(is_checked and context.assumed == "keep"),
        bounds=bounds,
        exempt_routes=sum(part.exempt_pairs for part in checked),
        exemptions=tuple(ledger.exemptions),
        requirements=ledger.records(loaded),
        slowest_ms=max([0.0, *(part.slowest_ms for part in checked)]),
        assumed=dict.fromkeys(assumed, 0),
        settings=frozenset(_router_settings(topology, assumed)),
    )
    _add_properties(proof, context, checks_budgets=checks_budgets)
    return proof


def _undecided_entries(ask: QueryRunner, conclusions: Conclusions) -> Iterator[Undecided]:
    """Yield the entries that need a query without an answer."""
    if ask.disagreements:
        yield Undecided("the engines disagree", ALL_ENTRIES)
    unrelated = {query for part in conclusions.of(UnrelatedQueries) for query in part.queries}
    for subject, reason in ask.undecided:
        if (subject, reason) not in unrelated:
            yield Undecided(reason, ask.scopes.get(subject, UndecidedScope()).topics)


def _add_properties(proof: Proof, context: CheckContext, *, checks_budgets: bool) -> None:
    """Record which properties the queries covered, and which of them are false."""
    has_routes = bool(len(context.overlay.pair_source))
    delivers = has_routes and bool(proof.estates and proof.engines)
    has_failures = any(colour.failed_links or colour.failed_brokers for colour in context.topology.colours)
    checked = {
        Property.DELIVERY: delivers,
        Property.FAULT_TOLERANCE: delivers and (proof.promise_kept if proof.with_promise else has_failures),
        Property.BUDGETS: delivers and checks_budgets,
        Property.SPECIFICATIONS: proof.specifications,
    }
    violated = {Property.DELIVERY: proof.refuted, Property.SPECIFICATIONS: proof.false_specifications}
    proof.checked = frozenset(name for name, is_checked in checked.items() if is_checked)
    proof.engine_uses = {name: context.ask.engine_uses.get(name, EngineUse(("graph",))) for name in proof.checked}
    proof.violated = frozenset(name for name, count in violated.items() if count)
    if has_routes and not proof.checked:
        proof.skipped = frozenset([Property.DELIVERY])


def _protocol_bounds(context: CheckContext) -> tuple[str, ...]:
    """Return the lines that say how far the recovery protocol was checked."""
    convergence = context.settling
    if convergence is None:
        return ()
    skip_reason = convergence.skip_reason()
    if skip_reason is not None:
        return (f"Not checked: whether the recovery protocol converges (MOM410): {skip_reason}.",)
    if convergence.violations() or convergence.undecided or convergence.disagreements:
        return ()
    return (f"The recovery protocol converges {convergence.within()}; nothing is proved beyond that.",)


def _router_settings(topology: Topology, assumed: Collection[str]) -> Iterator[Setting]:
    """Yield the settings by which some `assumed` conditions hold."""
    if ZENOH_MODE.condition in assumed:
        for mode, has_transit in (("router", True), ("client", False)):
            names = tuple(broker.id for broker in topology.brokers if broker.transit == has_transit)
            if names:
                yield from ZENOH_MODE.needed(SettingScope("broker", names), mode)
    if QPID_DISTRIBUTION.condition in assumed:
        from momlint.analysers.routed.competition import assumed_multicast

        yield from QPID_DISTRIBUTION.needed(SettingScope("topic", tuple(assumed_multicast(topology))), "multicast")
