"""Decides whether each entry of ``topics`` is violated, unchecked or exempt in a routed topology.

The findings do not show that, because they give only examples. One wrong route may break ten topics, and its finding
names one. These functions yield the states of all ten. `momlint.analysers.ledger` adds them up for the report.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from momlint.analysers.conclusions import Assumed, Checked, Conclusion
from momlint.analysers.ledger import (
    ALL_ENTRIES,
    EntryState,
    Exempted,
    Unchecked,
    Violated,
)
from momlint.analysers.routed.diagnosis import subjects
from momlint.analysers.routed.overlay.ragged import without
from momlint.base.phrasing import phrase
from momlint.base.rule_files import traits_of
from momlint.findings.verdict import MAX_EXEMPTIONS
from momlint.model.facts.syntaxes import has_wildcards
from momlint.model.topology.uplinks import topics_with_several_uplinks

if TYPE_CHECKING:
    from momlint.analysers.routed.diagnosis.context import CheckContext
    from momlint.findings import Draft
    from momlint.model.topology.resolved import Topology

#: The rule that reports each kind of faulty route, without and with recovery tables. The default is MOM303.
_RULE_OF_CAUSE: Final = {"loop": "MOM302", "not-neighbour": "MOM304"}
_RULE_IN_RECOVERY: Final = {**_RULE_OF_CAUSE, "failed-hop": "MOM403", "missing": "MOM405"}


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


def states_of_routes(context: CheckContext) -> Iterator[Conclusion]:
    """Yield the skipped, lost and exempt routes of a service level, and what its proof assumes about routing."""
    yield from _skipped(context, context.selects)
    if context.asked_arrival:
        if len(context.overlay.pair_source) > 0:
            yield Assumed(assumed_routing(context))
        yield from _lost_messages(context)
        yield from _exemptions(context)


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
        from momlint.analysers.routed.competition import assumes_multicast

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
        lost: dict[str, list[int]] = {"MOM301": context.cut_without_failure.tolist(), "MOM303": []}
        for cause in context.causes.needed:
            lost.setdefault(rules.get(cause.kind, "MOM303"), []).extend(cause.keys)
        # MOM303 also takes each failed delivery that has a path but no identified cause.
        explained = np.array([key for keys in lost.values() for key in keys], np.int64)
        lost["MOM303"] += without(without(context.broken, context.cut), explained).tolist()
        for code, keys in lost.items():
            yield Violated(code, context.topics_of(context.causes.required_pairs(np.array(keys, np.int64))))
    if context.topology.takeover:
        from momlint.analysers.routed.checks.find_bad_takeover import lost_pairs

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
    from momlint.analysers.routed.requests import BudgetsRequest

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
