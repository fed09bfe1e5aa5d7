"""Restrict a topology to the topics and fault-tolerance requirement of a custom rule."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.recovery.implied import implied_failures
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.findings import Place
    from momlint.model.topology.resolved import Tolerate, Topic


def chosen(policy: CustomRule, context: CheckContext) -> Sequence[Topic] | None:
    """Return the topics that the policy selects, or None if the policy does not apply.

    The result is empty if the topology has no topics and the policy has no topic filter. All pairs are then checked.
    """
    topics = context.topology.topics
    if not policy.speaks_of(topics) or not (topics or context.is_whole("topics")):
        return None
    return [topic.with_wildcard_subscribers() for topic in topics if policy.topics.fits(topic.name, topic.tags)]


def derived(
    policy: CustomRule,
    context: CheckContext,
    topics: Sequence[Topic],
    *,
    promise: Tolerate | None = None,
    walks: bool = False,
    needed: Callable[[Needs], Needs] | None = None,
) -> CheckContext:
    """Return a context restricted to `topics` that shares the original context's engines and statistics.

    `promise` replaces the topology's ``tolerate``. `walks` requests the routed paths under every tolerated failure.
    `needed` filters the required pairs.
    """
    topology = replace(context.topology, topics=topics)
    if promise is not None:
        places = {**topology.section_places, "failures.tolerate": topology.place}
        # The policy's requirement is complete even if the topology's own `tolerate` is unreadable.
        incomplete = topology.incomplete - {"failures.tolerate"}
        topology = replace(topology, tolerate=promise, section_places=places, incomplete=incomplete)
    needs = Needs.of(len(topology.brokers), topics)
    if needed is not None:
        needs = needed(needs)
    implied, beyond = implied_failures(topology, walks=walks)
    overlay, entries = build(topology, needs, implied, routed=None if context.overlay.routed is None else ())
    if beyond:
        reason = phrase("too-many-rule-failures", count=beyond)
        context.ask.undecided.append((subject(policy), reason))
    restricted = CheckContext(topology, overlay, context.ask, entries, needs)
    if needed is not None:
        restricted.budget_scope = None  # That search takes all routes of a topic, so measure these in the overlay.
    return restricted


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
