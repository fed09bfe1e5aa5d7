"""Check ``hops-within`` policies, which limit hop counts in every failure scenario and tolerated failure.

The check gives each selected topic the policy's limit as its ``max_hops``. It then runs the built-in rules about that
budget (MOM602, MOM604 and MOM308), and rewords their findings.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.routed.checks import find_hop_budget_exceeded, find_tie_exceeds_budget, find_unsafe_uplink
from momlint.analysers.routed.diagnosis.uplinks import UplinkFindings
from momlint.analysers.routed.policies.alternatives import with_tie
from momlint.analysers.routed.policies.deriving import derive_context, place_of, subject
from momlint.analysers.routed.policies.selection import chosen, with_ends
from momlint.base.phrasing import counted, fields_of, phrase
from momlint.findings import Affected, Draft
from momlint.model.topology.takeover import split_brokers
from momlint.model.topology.uplinks import required_topics

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.diagnosis.context import CheckContext
    from momlint.model.topology.resolved import Topic, Topology


def find(policy: CustomRule, context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per topic over the hop limit, with its longest path. Without topics, check all pairs."""
    topics = chosen(policy, context)
    if topics is None:
        return
    topics = topics or required_topics(context.topology)
    if policy.between_sites:
        topics = [part for topic in topics for part in _between_sites(context.topology, topic)]
    if not topics:
        return
    bounded = [replace(topic, max_hops=policy.at_most, max_latency_ms=None, normal_latency_ms=None) for topic in topics]
    drafts_of: dict[str, list[Draft]] = {}
    for draft in _exceeded_budgets(policy, derive_context(policy, context, bounded)):
        drafts_of.setdefault(str(draft.data["topic"]), []).append(draft)
    for name, drafts in drafts_of.items():
        yield _reworded(policy, context, name, drafts)


def _exceeded_budgets(policy: CustomRule, restricted: CheckContext) -> list[Draft]:
    """Run the built-in rules, and return their findings. What they leave undecided is recorded for the policy."""
    undecided = restricted.ask.undecided
    earlier = len(undecided)
    drafts = [*find_hop_budget_exceeded.find(restricted), *find_tie_exceeds_budget.find(restricted)]
    if find_unsafe_uplink.applies(restricted):
        drafts += UplinkFindings(restricted, restricted.model).overruns()
    undecided[earlier:] = dict.fromkeys((subject(policy), reason) for _, reason in undecided[earlier:])
    return drafts


def _needs_tie(draft: Draft) -> bool:
    return draft.warned or draft.code == "MOM604"


def _hops(draft: Draft) -> int:
    assert draft.witness is not None
    return len(draft.witness.walk) - 1


def _reworded(policy: CustomRule, context: CheckContext, topic: str, drafts: Sequence[Draft]) -> Draft:
    """Return the policy's finding about a topic. It prefers the paths of the overlay, and then those without a tie."""
    worst = min(drafts, key=lambda draft: (draft.code != "MOM602", _needs_tie(draft), -_hops(draft)))
    assert worst.witness is not None
    data: dict[str, str | int] = {"topic": topic} if topic else {}
    limit = counted(policy.at_most, "hop")
    impacts: list[Affected] = []
    if worst.code == "MOM602":
        data["allowed_hops"] = policy.at_most
        label = f"at most {limit}{fields_of(worst.label)['when']}"
        impacts = [draft.affected for draft in drafts if draft.code == "MOM602" and draft.affected]
    else:
        tie = " on an equally short path" if _needs_tie(worst) else ""
        uplinks = fields_of(worst.message).get("uses")
        label = f"exceeds {limit}{tie}" + (f" if {uplinks}" if uplinks else "")
    message = phrase(
        "hop-rule-exceeded",
        subject=phrase("topic-takes", name=topic) if topic else phrase("message-takes"),
        hops=_hops(worst),
        source=worst.witness.source,
        dest=worst.witness.destination,
        rule=policy.rule.id,
        at_most=policy.at_most,
    )
    routes = [part for impact in impacts for part in impact.routes]
    draft = Draft(
        policy.code,
        place_of(context, topic or None),
        message,
        label=label,
        help=policy.rule.remedy or "shorten the path",
        data={**data, "takes_hops": _hops(worst)},
        witness=worst.witness,
        steps=worst.steps,
        affected=Affected((topic,) if topic else (), sum(impact.pairs for impact in impacts), routes),
        related=worst.related,
    )
    return with_tie(policy, draft, needs_tie=_needs_tie(worst))


def _between_sites(topology: Topology, topic: Topic) -> Iterator[Topic]:
    """Yield the parts of a topic whose publishers and subscribers are at different sites."""
    split = set(split_brokers(topology.takeover))

    def site_of(broker: int) -> Hashable:
        # A broker without a site is its own site. Its route to itself has no hops, unless a takeover splits it.
        site = topology.brokers[broker].site
        return broker if site is None and broker in split else site

    subscribing_sites = set(map(site_of, topic.subscribers))
    publishers_at: dict[Hashable, list[int]] = {}
    for broker in topic.publishers:
        site = site_of(broker)
        publishers_at.setdefault(site if site in subscribing_sites else None, []).append(broker)
    for site, publishers in publishers_at.items():
        if subscribers := [broker for broker in topic.subscribers if site is None or site_of(broker) != site]:
            yield with_ends(topic, publishers, subscribers)
