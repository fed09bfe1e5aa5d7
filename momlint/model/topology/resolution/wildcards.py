"""Resolves the wildcard subscribers of a routed topology.

A subscriber of ``prices/#`` must also receive ``prices/north``. The entry of the filter therefore gets the publishers
of each entry that it covers, so that its own budgets apply to these routes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.covering import TopicIndex, is_filter
from momlint.model.topology.resolution.bridged import regex_mistake
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import UNLISTED, Topic, Topology


def resolve_wildcard_subscribers(context: ResolutionContext, topology: Topology) -> None:
    """Give each filter the publishers that it covers, and each covered entry its `wildcard_subscribers`."""
    by_filter: dict[str, list[Topic]] = {}
    for topic in topology.topics:
        by_filter.setdefault(topic.filter, []).append(topic)
    index = TopicIndex(by_filter, topology.syntax)
    # The brokers to add, by the filter of the entries that get them.
    publishers: dict[str, dict[int, None]] = {}
    subscribers: dict[str, dict[int, None]] = {}
    # The filters that are invalid, or cover an entry which may lack a publisher.
    incomplete: set[str] = set()
    for wide, entries in by_filter.items():
        if not is_filter(wide, topology.syntax):
            continue
        if mistake := regex_mistake(wide, topology.syntax, entries[0].place.key):
            context.drafts.append(mistake)
            incomplete.add(wide)
        receivers = dict.fromkeys(broker for entry in entries for broker in entry.subscribers)
        senders = publishers[wide] = {}
        for narrow in index.covered_by(wide):
            subscribers.setdefault(narrow, {}).update(receivers)
            for entry in by_filter[narrow]:
                senders.update(dict.fromkeys(entry.publishers))
                if entry.incomplete:
                    incomplete.add(wide)
    if not publishers:
        return
    topics = []
    # Entries that differ only in their publishers, as those of a `for_each` may, need the added routes only once.
    served: set[Topic] = set()
    for topic in topology.topics:
        completed = topic
        if topic.subscribers and topic.filter in publishers:
            subscription = replace(topic, name=topic.filter, place=topology.place, publishers=(), publisher_index=())
            subscription = replace(subscription, subscriber_index=(), stated_filter=None)
            if subscription not in served or not topic.publishers:
                completed = _with_publishers(topic, list(publishers[topic.filter]))
            served.add(subscription)
        own = set(topic.subscribers)
        others = tuple(broker for broker in subscribers.get(topic.filter, ()) if broker not in own)
        if others and not topic.subscribers:
            _report_idle_budgets(context, topic)
        is_incomplete = topic.incomplete or topic.filter in incomplete
        topics.append(replace(completed, wildcard_subscribers=others, incomplete=is_incomplete))
    topology.topics = topics


def _with_publishers(topic: Topic, brokers: Sequence[int]) -> Topic:
    publishers = tuple(dict.fromkeys((*topic.publishers, *brokers)))
    unlisted = (UNLISTED,) * (len(publishers) - len(topic.publishers))
    return replace(topic, publishers=publishers, publisher_index=(*topic.publisher_index, *unlisted))


def _report_idle_budgets(context: ResolutionContext, topic: Topic) -> None:
    """Warn of the budgets of an entry that has only wildcard subscribers, to which they do not apply."""
    budgets = ((topic.max_latency_ms, topic.latency_place), (topic.max_hops, topic.hops_place))
    for budget, place in budgets:
        if budget is not None and not topic.incomplete:
            key = place.path[-1]
            message = phrase("idle-key", key=key, why=phrase("only-wildcard-subscribers"))
            help_ = f"move `{key}` to the entry of the filter, or list the subscribers here"
            context.drafts.append(Draft("MOM102", place.key, message, help_, warned=True))
