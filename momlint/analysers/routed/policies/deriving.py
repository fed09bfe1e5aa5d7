"""Restrict a topology to the topics and fault-tolerance requirement of a custom rule."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.levels import level_topology
from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.recovery.implied import budget_destinations, implied_failures, selects_failures
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.findings import Place
    from momlint.model.topology.resolved import Tolerate, Topic


def derive_context(
    policy: CustomRule,
    context: CheckContext,
    topics: Sequence[Topic],
    *,
    promise: Tolerate | None = None,
    walks: bool = False,
) -> CheckContext:
    """Build a context for only some `topics`. The rule stays undecided if it has more failures than can be listed.

    The new context shares the engines and the statistics of the original one.

    `promise` replaces the topology's ``tolerate``. `walks` requests the routed paths under every tolerated failure.
    """
    topology = replace(context.topology, topics=topics)
    if promise is not None:
        topology = level_topology(context.topology, topics, promise)
        places = {**topology.section_places, "failures.tolerate": topology.place}
        # The policy's requirement is complete even if the topology's own `tolerate` is unreadable.
        incomplete = topology.incomplete - {"failures.tolerate"}
        topology = replace(topology, section_places=places, incomplete=incomplete)
    needs = Needs.of(len(topology.brokers), topics)
    # Without `promise` and `walks`, only the budgets are checked. They may select their own failures.
    lists_failures = promise is not None or walks or not selects_failures(topology)
    implied, beyond = implied_failures(topology if lists_failures else replace(topology, tolerate=None), walks=walks)
    routed = None if context.overlay.routed is None else budget_destinations(topology)
    overlay, entries = build(topology, needs, implied, routed=routed)
    if beyond:
        reason = phrase("too-many-rule-failures", count=beyond)
        context.ask.record_unanswered(subject(policy), [reason])
    return CheckContext(topology, overlay, context.ask, entries, needs)


def subject(policy: CustomRule) -> str:
    """Describe the policy's query for an "undecided" finding."""
    return phrase("whether-rule-holds", code=policy.code, rule=policy.rule.id)


def place_of(context: CheckContext, name: str | None) -> Place:
    """Return the source location of the named topic, or of the topology if there is no such topic."""
    if name is None:
        return context.topology.place
    for topic in context.topology.topics:
        if topic.name == name:
            return topic.place.key
    return context.topology.place
