"""Adds up the conclusions and the queries of a routed analysis into its proof, for the verdict.

The ``states_of_`` functions decide whether each entry of ``topics`` is violated, unchecked or exempt. The findings do
not show that, because they give only examples. One wrong route may break ten topics, and its finding names one. These
functions yield the states of all ten. `momlint.prove.conclusions` adds them up for the report.

The solver answers the rules' queries on the overlay, whose next hops momlint has computed. Those answers cannot reveal
a bug in rerouting, failover or a reduction. `confirm_delivery` therefore asks the solver to *derive* delivery from the
topology itself. If that does not finish, it records the work that the solver took as given, or *trusted*.

A *level* is the context of one service level. An *engine use* says how much the solver did for one property.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from momlint.base.phrasing import phrase
from momlint.base.rule_files import traits_of
from momlint.findings import Proof, Summary
from momlint.findings.settings import Setting, SettingScope
from momlint.findings.verdict import MAX_EXEMPTIONS, EngineUse, Limit, Property, SolverCheck, Trusted
from momlint.model.facts.settings import QPID_DISTRIBUTION, ZENOH_MODE
from momlint.model.facts.syntaxes import has_wildcards
from momlint.model.routed.arrays import without
from momlint.model.routed.queries import QueryUndecided
from momlint.model.routed.tables import may_omit_entries
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topology
from momlint.model.topology.service_levels import pooled
from momlint.model.topology.takeover import ROLES
from momlint.model.topology.uplinks import topics_with_several_uplinks
from momlint.prove.conclusions import (
    ALL_ENTRIES,
    Assumed,
    Checked,
    EntryState,
    Exempted,
    StageValue,
    Unchecked,
    Undecided,
    Violated,
)
from momlint.prove.routed.confirm import QueryRunner, UndecidedScope
from momlint.prove.routed.recovery.colours import always_takes_shortest_paths, selects_failures
from momlint.rules.conclusions import Conclusion, Conclusions
from momlint.rules.routed import subjects
from momlint.rules.wording import level_scopes, tolerated_loss

if TYPE_CHECKING:
    from momlint.findings import Draft
    from momlint.rules.routed.context import CheckContext


_DELIVERY: Final = (Property.DELIVERY, Property.FAULT_TOLERANCE)

#: The rule that reports each kind of faulty route, without and with recovery tables. The default is MOM303.
_RULE_OF_CAUSE: Final = {"loop": "MOM302", "not-neighbour": "MOM304"}
_RULE_IN_RECOVERY: Final = {**_RULE_OF_CAUSE, "failed-hop": "MOM403", "missing": "MOM405"}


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
    # Build the ledger before `adopt_convergence`, so that an undecided protocol leaves the requirements decided.
    ledger = (conclusions + _undecided_entries(ask, conclusions)).ledger()
    bounds = _protocol_bounds(context)
    if context.settling is not None and context.settling.skip_reason() is None:
        ask.adopt_convergence(context.settling)
    checked = conclusions.of(Checked)
    assumed = [condition for part in conclusions.of(Assumed) for condition in part.conditions]
    # `estates` counts the topologies whose delivery was checked, and a *promise* is a `tolerate`.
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
    return _with_properties(proof, context, checks_budgets=checks_budgets)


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


def states_of_routes(context: CheckContext) -> Iterator[Conclusion]:
    """Yield the skipped, lost and exempt routes of a service level, and what its proof assumes about routing."""
    yield from _skipped(context, context.selects)
    if context.asked_arrival:
        if len(context.overlay.pair_source) > 0:
            yield Assumed(assumed_routing(context))
        yield from _lost_messages(context)
        yield from _exemptions(context)


def confirm_delivery(levels: Sequence[CheckContext], silent: Set[str]) -> None:
    """Complete the solver's engine uses, after `QueryRunner.settle`. The `silent` rules ran and found nothing."""
    ask = levels[0].ask
    if ask.engine_uses.get(Property.BUDGETS, EngineUse()).solver is SolverCheck.WITNESS:
        for context in levels:
            ask.engine_uses[Property.BUDGETS] = ask.engine_uses[Property.BUDGETS].trusting(*_budget_reductions(context))
    trusted = [work for context in levels for work in _work_in_overlay(context)]
    # There is nothing to add if the overlay only restates the topology, or if the solver has not run.
    if not trusted or all(engine_use.solver is SolverCheck.NONE for engine_use in ask.engine_uses.values()):
        return
    is_proved = all(_is_proved(context, silent) for context in levels)
    is_derived = is_proved and _confirm_levels(levels)
    for name, engine_use in ask.engine_uses.items():
        if name in _DELIVERY and not is_derived and is_proved and all(map(_has_checked_cases, levels)):
            # The solver has not derived delivery, but it has checked a complete proof by cases.
            ask.engine_uses[name] = engine_use._replace(solver=SolverCheck.WITNESS, trusted=())
        elif name in _DELIVERY and not is_derived:
            ask.engine_uses[name] = engine_use.trusting(*trusted)
        elif name in _DELIVERY and engine_use.solver is SolverCheck.WITNESS:
            # The solver's own search replaces its check of a witness.
            ask.engine_uses[name] = engine_use._replace(solver=SolverCheck.SEARCH, trusted=())
        elif name is Property.SPECIFICATIONS and Trusted.PATHS in trusted:
            ask.engine_uses[name] = engine_use.trusting(Trusted.PATHS)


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


def _undecided_entries(ask: QueryRunner, conclusions: Conclusions) -> Iterator[Undecided]:
    """Yield the entries that need a query without an answer."""
    if ask.disagreements:
        yield Undecided("the engines disagree", ALL_ENTRIES)
    unrelated = {query for part in conclusions.of(UnrelatedQueries) for query in part.queries}
    for subject, reason in ask.undecided:
        if (subject, reason) not in unrelated:
            yield Undecided(reason, ask.scopes.get(subject, UndecidedScope()).topics)


def _with_properties(proof: Proof, context: CheckContext, *, checks_budgets: bool) -> Proof:
    """Return a proof that also says which properties the queries covered, and which of them are false."""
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
    covered = frozenset(name for name, is_checked in checked.items() if is_checked)
    return replace(
        proof,
        checked=covered,
        engine_uses={name: context.ask.engine_uses.get(name, EngineUse(("graph",))) for name in covered},
        violated=frozenset(name for name, count in violated.items() if count),
        skipped=frozenset([Property.DELIVERY]) if has_routes and not covered else proof.skipped,
    )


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
        from momlint.prove.routed.competition import assumed_multicast

        yield from QPID_DISTRIBUTION.needed(SettingScope("topic", tuple(assumed_multicast(topology))), "multicast")


def _has_checked_cases(context: CheckContext) -> bool:
    """Return whether the solver has checked a proof by cases that covers each route of a level in each scenario."""
    topology = context.topology
    if context.ask.engine != "auto" or context.ask.unconfirmed or not always_takes_shortest_paths(topology):
        return False
    if topology.tolerate is None or topology.colours_declared or context.needs_each_uplink:
        return False
    # The levels share one runner. A claim belongs to this level if it has the very same list of topics.
    claims = [claim for claim in context.ask.checked_claims if claim.topology.topics is topology.topics]
    checked = {claim.moved for claim in claims if claim.topology.tolerate == topology.tolerate}
    may_move = topology.takeover and (topology.tolerate.brokers or topology.tolerate.groups)
    # A claim covers the failures that move nobody, the publishers or the subscribers. Each possible kind needs one.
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
    """Yield the reductions that the search of the budgets has used, and that the solver took as given."""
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
    """Let the solver search each level by itself, and return whether it finishes. A fault is a disagreement."""
    # The levels that share their queries, and tolerate some failure. One search may prove them all.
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
    # Each item is a broker with its failover targets. The solver also proves that they never all fail together.
    standbys = []
    for broker, entry in context.topology.takeover.items():
        for _, targets in entry.by_noun():
            # MOM409 reports the brokers that do fail with all their targets.
            if not context.overlay.failed_broker[context.all_colours][:, [broker, *targets]].all(axis=1).any():
                standbys.append((broker, *targets))
    return context.ask.delivery_fault(context.topology, context.overlay, standbys)


def states_of_findings(drafts: Iterable[Draft]) -> Iterator[EntryState]:
    """Yield the topics that the findings of one rule affect. Call this before any finding is suppressed."""
    for draft in drafts:
        if draft.code == "MOM402":
            yield Unchecked("a failure that must be checked has no scenario", ALL_ENTRIES)
        elif draft.code == "MOM307" and draft.affected is not None:
            # A finding about other topics may supersede this one.
            yield Unchecked("its delivery depends on a tie", draft.affected.topics)
        elif draft.code == "MOM308" and draft.warned and draft.affected is not None:
            yield Unchecked("it depends on a tie between hubs", draft.affected.topics)
        elif draft.code == "MOM309" and draft.warned and draft.affected is not None:
            yield Unchecked("its subscribers may compete for each message", draft.affected.topics)
        elif traits_of(draft.code).names_all_violating_topics and draft.affected is not None:
            yield Violated(draft.code, draft.affected.topics)


def needed_rules(context: CheckContext) -> list[str]:
    """Return the codes of the rules that a proof of delivery needs, besides those that follow the next hops."""
    topology = context.topology
    has_tolerance, has_colours = topology.tolerate is not None, topology.colours_declared
    needed = {
        "MOM301": has_colours,
        "MOM307": context.ties_may_lose,
        "MOM308": context.needs_each_uplink,
        "MOM309": bool(topology.distributions),
        "MOM402": topology.needs_all_colours and (has_tolerance or context.rows_are_recovery),
        "MOM409": any(group.noun == "zone" for group in topology.groups),
        "MOM502": has_tolerance or (has_colours and context.keeps),
        "MOM503": has_tolerance or has_colours,
        "MOM510": bool(topology.unprotected),
    }
    return [code for code, is_needed in needed.items() if is_needed]


def _skipped(context: CheckContext, selects: Callable[[str], bool]) -> Iterator[Unchecked]:
    """Yield the topics that need a rule which did not run."""
    topology = context.topology
    if not context.asked_arrival:
        yield Unchecked("no selected rule checks delivery", ALL_ENTRIES)
    for code in needed_rules(context):
        if not selects(code):
            yield Unchecked(f"{code} is not selected", ALL_ENTRIES)
    budgeted = {
        "MOM601": [topic.name for topic in topology.topics if topic.has_latency_budget],
        "MOM602": [topic.name for topic in topology.topics if topic.max_hops is not None],
    }
    budgeted["MOM604"] = [*budgeted["MOM601"], *budgeted["MOM602"]]
    for code, keys in budgeted.items():
        if not selects(code):
            yield Unchecked(f"{code} is not selected", keys)
    if not context.without_failure.any():
        keys = [topic.name for topic in topology.topics if topic.normal_latency_ms is not None]
        yield Unchecked("no scenario describes normal operation", keys)


def assumed_routing(context: CheckContext) -> list[str]:
    """Return what a proof assumes about the way in which the brokers forward messages."""
    topology = context.topology
    conditions = []
    if topology.protocol == "shortest-path" and topology.product is None and not context.rows_are_recovery:
        conditions.append("computed-routes")
    if topology.uplinks == "best" and topics_with_several_uplinks(topology):
        conditions.append("best-uplink")
    return conditions + _assumed_of_product(topology)


def _assumed_of_product(topology: Topology) -> list[str]:
    """Return what a proof assumes about the settings and the clients of the topology's product."""
    if topology.product is None:
        return []
    forwarding, syntax = topology.forwarding, topology.key_syntax
    required = [topic for topic in topology.topics if topic.publishers and topic.subscribers]
    conditions = []
    if forwarding.has_peers:
        conditions.append("no-peers")
    if not forwarding.has_wildcard_subscriptions and any(has_wildcards(topic.filter, syntax) for topic in required):
        conditions.append("each-address")
    if not forwarding.multicasts:
        from momlint.prove.routed.competition import assumes_multicast

        if assumes_multicast(topology):
            conditions.append("multicast")
    return conditions


def _lost_messages(context: CheckContext) -> Iterator[Violated]:
    """Yield the topics that lose messages because of a faulty route or ``takeover``.

    This reads the root causes and not the findings, because one finding can cover several causes.
    """
    if not context.topology.topics:
        return
    if len(context.broken):
        rules = _RULE_IN_RECOVERY if context.rows_are_recovery else _RULE_OF_CAUSE
        # The keys of the failed deliveries, by the rule that reports them.
        lost: dict[str, list[int]] = {"MOM301": context.cut_without_failure.tolist(), "MOM303": []}
        for cause in context.causes.needed:
            lost.setdefault(rules.get(cause.kind, "MOM303"), []).extend(cause.keys)
        # MOM303 also takes each failed delivery that has a path but no identified cause.
        explained = np.array([key for keys in lost.values() for key in keys], np.int64)
        lost["MOM303"] += without(without(context.broken, context.cut), explained).tolist()
        for code, keys in lost.items():
            yield Violated(code, context.topics_of(context.causes.required_pairs(np.array(keys, np.int64))))
    if context.topology.takeover:
        from momlint.rules.routed.failover import lost_pairs

        yield Violated("MOM409", context.topics_of(lost_pairs(context)))


def _exemptions(context: CheckContext) -> Iterator[Conclusion]:
    """Yield the exempt routes of each topic, and their total.

    The total counts a broker pair once per scenario, even if several topics need that pair.
    """
    topology = context.topology
    if not topology.colours_declared and topology.tolerate is None:
        return
    exemptions = context.exemptions
    if not len(exemptions.colours) and not exemptions.tolerance.stops_brokers:
        return
    examples = [*islice(exemptions.named(), MAX_EXEMPTIONS)]
    counts = exemptions.by_topic() if topology.topics else []
    yield Exempted(dict(zip((topic.name for topic in topology.topics), counts, strict=True)), examples)
    yield Checked(exempt_pairs=int(exemptions.by_route.sum()))


def confirm_budgets(context: CheckContext, drafts: Iterable[Draft]) -> None:
    """Let the solver check that `drafts`, the findings of all budget rules, name exactly the budgets that can fail."""
    from momlint.prove.routed.requests import BudgetsRequest

    # The solver reads the scenarios from the topology, so the rules must have checked all of them.
    is_complete = context.is_whole("groups", "failures.tolerate") and context.has_known_colours
    if not is_complete or context.ask.undecided:
        return
    # The rules have finished, so this repeats no work outside their time limits.
    paths = context.longest_paths
    if paths is None:
        return
    named = {subject for draft in drafts for names in draft.about for subject in names}
    exceeded = (budget for budget in paths.model.budgets if subjects.budget(budget.topic, budget.measure) in named)
    subject = phrase("whether-budgets-hold")
    context.ask.record_scope(subject, context.budget_topics("latency", "hops"))
    context.ask.confirm(BudgetsRequest(paths, subject), frozenset(exceeded))
