"""Find the paths that break a custom rule and that the overlay lacks: over another uplink, or after another tie.

Restrict a topology to the topics and fault-tolerance requirement of a custom rule.

Select the routes that a custom rule covers: those of every message that one of its entries matches.

Other entries may list the publisher and the subscriber. If a rule selects ``patients/#``, it also covers the routes to
the subscribers of ``patients/north``. Each further set of routes becomes a topic with the name of the selected entry.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Severity
from momlint.model.routed.needs import Needs
from momlint.model.topology.resolved import Topic
from momlint.prove.routed.custom_rules import OtherPath
from momlint.prove.routed.next_hops.build import build
from momlint.prove.routed.recovery.colours import budget_destinations, implied_failures, selects_failures
from momlint.rules.routed.context import CheckContext
from momlint.rules.routed.levels import level_topology

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.custom_rules.records import CustomRule
    from momlint.model.topology.resolved import Tolerate


def with_tie(policy: CustomRule, draft: Draft, *, needs_tie: bool) -> Draft:
    """Lower an error that needs a tie to a warning that withholds the proof. A milder finding stays as it is."""
    if not needs_tie or policy.rule.severity is not Severity.ERROR:
        return draft
    return replace(draft, message=phrase("tie-breaks-rule", fault=draft.message), warned=True)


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


def path_label(path: OtherPath, fault: str, context: CheckContext) -> str:
    """Describe a fault of a path with the conditions under which a message takes it."""
    tie = " on an equally short path" if path.needs_tie else ""
    uplinks = f" if {path.uplinks}" if path.uplinks else ""
    return f"{fault}{tie}{uplinks}{context.unnamed(path.colour)}"
