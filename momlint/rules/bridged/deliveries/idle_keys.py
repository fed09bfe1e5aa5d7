"""The two stages that find the keys which check nothing, although their author expects them to.

    brokers: [a]
    topics:
      orders: {publishers: [a], subscribers: [a], durable: true}

    >>> idle = check_idle_keys(context, deliveries, earlier)
    >>> [draft.code for draft in idle.drafts]  # No outage concerns a route within one broker.
    ['MOM205']

These keys are valid, and would have an effect if the file had a link, a cluster or a failure on their routes. An idle
``durable`` gets a finding, since it is a requirement. The verdict lists an idle ``tolerate`` or ``replicas`` as not
covered. `check_mistyped_keys` reports a ``never`` that holds only because its key has a typing error (MOM834).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft
from momlint.findings.settings import Acknowledgement
from momlint.findings.verdict import Limit
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Topic
from momlint.model.topology.service_levels import service_levels
from momlint.model.topology.short_forms.empty_entries import empty_requirement
from momlint.prove.conclusions import (
    Checked,
)
from momlint.rules.bridged.context import BridgedContext, hints
from momlint.rules.bridged.deliveries.stage import Deliveries
from momlint.rules.conclusions import Conclusions


def check_idle_keys(context: BridgedContext, deliveries: Deliveries, earlier: Conclusions) -> Conclusions:
    """Find the uses of ``durable``, ``tolerate`` and ``replicas`` that no earlier stage has needed."""
    if deliveries.verdict is None:
        return Conclusions()
    limits = () if context.request.is_trial else _limits(context, earlier)
    return Conclusions(limits, _findings(context, earlier))


def check_mistyped_keys(context: BridgedContext, earlier: Conclusions) -> Conclusions:
    """Look for a typing error in the key of each entry whose ``never`` is not violated."""
    forbidding = [topic for topic in context.topology.topics if topic.forbids and topic.publishers]
    ledger = earlier.ledger_for_search()
    holding = [topic for topic in forbidding if not ledger.violates(topic.name, "MOM819")]
    if all(topic.name in context.outcomes.skipped_keys for topic in holding):
        return Conclusions()
    from momlint.rules.bridged.deliveries.doubtful_requirements import mistyped_keys

    return context.finish(hints(lambda: mistyped_keys(context.outcomes.net, holding), context.seconds))


def _limits(context: BridgedContext, earlier: Conclusions) -> Iterator[Limit]:
    for name, subjects in {"idle-tolerate": _tolerate(context, earlier), "idle-replicas": _replicas(context)}.items():
        if distinct := tuple(dict.fromkeys(subjects)):
            yield Limit(name, distinct)


def _findings(context: BridgedContext, earlier: Conclusions) -> Iterator[Draft]:
    """Yield a finding for each written entry whose ``durable`` no check has used."""
    ledger = earlier.ledger()
    by_place: dict[object, list[Topic]] = {}
    for topic in _durable(context, earlier):
        # Otherwise another finding says what to do.
        if topic.name not in ledger.violated and not ledger.is_unchecked(topic.name):
            by_place.setdefault(context.where(topic.durable_place), []).append(topic)
    for topics in by_place.values():
        help_ = "add `max_outage: 1h` to check the outage of a subscriber"
        if context.topology.clusters and not context.topology.may_lose_brokers:
            help_ += ", or `tolerate: {brokers: 1}` to check the loss of a replica"
        help_ += "; or remove `durable`"
        draft = empty_requirement(topics[0].durable_place.key, "durable", phrase("durable-without-outage"), help_)
        yield replace(draft, affected=Affected(tuple(topic.name for topic in topics)))


def _tolerate(context: BridgedContext, earlier: Conclusions) -> Iterator[str]:
    """Yield the keys of ``tolerate`` whose failures concern no route."""
    has_durable_routes = any(checked.durable_routes for checked in earlier.of(Checked))
    for tolerate, _, _ in service_levels(context.topology):
        if tolerate is not None and tolerate.links and not context.topology.links:
            yield "links"
        if tolerate is not None and tolerate.restarts and not (has_durable_routes or context.restarting_keys):
            yield "restarts"


def _durable(context: BridgedContext, earlier: Conclusions) -> Iterator[Topic]:
    """Yield the durable entries that meet no link, no restart, no failure of a replica and no standby."""
    topology = context.topology
    used = {key for claim in earlier.of(Acknowledgement) for key in claim.topics}.union(context.restarting_keys)
    # The stage `check_premises` checks the replicas of these sessions.
    with_replicas = {
        node for cluster in topology.clusters if cluster.sessions == "replicated" for node in cluster.nodes
    }
    for topic in topology.topics:
        if topic.durable and not topic.max_outage and topic.name not in used and _stays_at_its_broker(topic):
            is_replicated = topology.may_lose_brokers and topology.brokers[topic.publishers[0]].id in with_replicas
            if not (is_replicated or topic.publishers[0] in topology.takeover_places):
                yield topic


def _stays_at_its_broker(topic: Topic) -> bool:
    has_more = topic.queues or topic.clients or topic.arrives_as or topic.placement
    return len(topic.publishers) == 1 and topic.publishers == topic.subscribers and not has_more


def _replicas(context: BridgedContext) -> Iterator[str]:
    """Yield the entries with ``replicas`` whose messages meet no declared cluster."""
    topology = context.topology
    clusters = declared_members(topology).keys()
    if not clusters:
        return
    outside = []
    for requirement in context.outcomes.listed.required:
        topic = requirement.topic
        if topic.replicas and not topic.placement and clusters.isdisjoint((*topic.publishers, *topic.subscribers)):
            outside.append(requirement)
    if outside:
        from momlint.prove.bridged.stores.routes import RouteFinder

        finder = RouteFinder(context.outcomes.net)
        for ends in finder.ends(outside):
            is_shared = ends.requirement.topic.name in topology.sharing
            if not (is_shared or any(finder.all_stores(ends))):
                yield ends.requirement.label
