"""Resolves ``backlog``, and reports the uses of it, ``max_outage`` and ``rate`` that cannot have a meaning."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.findings import Draft, Place
from momlint.model.facts.queue_limits import QUEUE_RULES, Backlog
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.short_forms.empty_entries import empty_requirement

if TYPE_CHECKING:
    from momlint.model.topology.model import LinkEntry, TopicEntry
    from momlint.model.topology.resolved import Topology


def resolve_backlogs(
    context: ResolutionContext, entry: LinkEntry, link: Place, ends: tuple[str, str]
) -> tuple[Backlog, ...]:
    """Resolve a link's ``backlog`` to one record for both directions, or one for each. Report a wrong direction."""
    assert entry.backlog is not None
    place = link.below("backlog")
    if not isinstance(entry.backlog, dict):
        return (Backlog(place, entry.backlog.max_messages, entry.backlog.max_age),)
    senders = {"->".join(ends): ends[0]}
    if entry.between:
        senders["->".join(reversed(ends))] = ends[1]
    backlogs = []
    for direction, limits in entry.backlog.items():
        if direction in senders:
            backlogs.append(Backlog(place.below(direction), limits.max_messages, limits.max_age, senders[direction]))
        else:
            help_ = f"write {' or '.join(f'`{known}`' for known in senders)}"
            message = phrase("not-a-direction", name=direction)
            context.drafts.append(Draft("MOM102", place.below(direction).key, message, help_))
            context.incomplete.add("links")
    return tuple(backlogs)


def complete_backlogs(context: ResolutionContext, topology: Topology, *, has_files: bool) -> None:
    """Report the mistakes of a bridged topology in the three keys, and record the releases that decide the defaults."""
    topics = [*_topic_entries(context)]
    has_outage = any(entry.max_outage for _, entry in topics)
    # A `backlog` may be empty only because its invalid keys were dropped.
    drafts = [] if "links" in context.incomplete else [*_limit_mistakes(topology)]
    if drafts:
        context.incomplete.add("links")
    drafts += _topic_mistakes(topics)
    if has_files and not context.is_design:
        drafts += _superseded(context, topology)
    # An entry that was dropped may have had `max_outage`.
    if not (has_outage or context.incomplete or drafts):
        drafts += _without_outage(topics, topology)
    first: dict[tuple[Place, str], Draft] = {}
    for draft in drafts:
        first.setdefault((context.origins.written(draft.place), draft.message), draft)
    context.drafts += first.values()
    if not has_files:
        topology.releases = dict(_releases(context, topology))


def _topic_entries(context: ResolutionContext) -> Iterator[tuple[Place, TopicEntry]]:
    for number, model in context.models:
        for name, entry in (model.topics or {}).items():
            is_whole = name not in context.documents[number].partial_topics
            if is_whole and entry is not None and (entry.max_outage or entry.rate):
                yield Place(number, ("topics", name)), entry


def _topic_mistakes(topics: list[tuple[Place, TopicEntry]]) -> Iterator[Draft]:
    for place, entry in topics:
        if entry.max_outage and not entry.durable:
            message = phrase("requirement-needs-key", key="max_outage", needed="durable: true")
            yield Draft("MOM102", place.below("max_outage").key, message, "add `durable: true`, or remove `max_outage`")
        if entry.rate and not entry.publishers:
            message = phrase("requirement-needs-key", key="rate", needed="publishers")
            help_ = "move `rate` to the entry that lists the publishers, or add `publishers`"
            yield Draft("MOM102", place.below("rate").key, message, help_)


def _limit_mistakes(topology: Topology) -> Iterator[Draft]:
    rules = QUEUE_RULES.get(topology.product or "")
    for link in topology.links:
        for backlog in link.backlogs:
            if backlog.max_messages is None and backlog.max_age is None:
                help_ = "state `max_messages` or `max_age`, or remove `backlog`"
                yield Draft("MOM102", backlog.place, phrase("backlog-without-limits"), help_)
            elif backlog.max_messages is not None and rules is not None and rules.max_messages is None:
                message = phrase("product-counts-no-messages", product=topology.product)
                help_ = f"state `{rules.max_age.name}` as `max_age`, and remove `max_messages`"
                yield Draft("MOM102", backlog.place.below("max_messages").key, message, help_)


def _superseded(context: ResolutionContext, topology: Topology) -> Iterator[Draft]:
    """Warn of each ``backlog`` on a written link that only repeats a deployed one."""
    used = {link.place for link in topology.links if link.backlogs}
    for number, model in context.models:
        for index, entry in context.indexed(number, ("links",), model.links or ()):
            place = Place(number, ("links", index))
            if entry.backlog is not None and place not in used:
                message = phrase("idle-key", key="backlog", why=phrase("files-give-limits"))
                help_ = "set `design: true` to compare it with the files, or remove `backlog`"
                yield Draft("MOM102", place.below("backlog").key, message, help_, warned=True)


def _without_outage(topics: list[tuple[Place, TopicEntry]], topology: Topology) -> Iterator[Draft]:
    """Report the first ``rate`` and the first ``backlog`` of a topology in which no entry has ``max_outage``."""
    rates = (place.below("rate") for place, _ in topics)
    backlogs = (link.place.below("backlog") for link in topology.links if link.backlogs)
    for key, places in (("rate", rates), ("backlog", backlogs)):
        if (place := next(places, None)) is not None:
            help_ = f"add `max_outage` to each `durable` entry of `topics`, or remove `{key}`"
            yield empty_requirement(place.key, key, phrase("no-max-outage"), help_)


def _releases(context: ResolutionContext, topology: Topology) -> Iterator[tuple[int, tuple[int, ...] | None]]:
    """Yield the ``version`` of each broker that states one, and None for a broker of another product."""
    stated: dict[str, tuple[int, ...] | None] = {}
    for _, model in context.models:
        for name, entry in (model.brokers or {}).items():
            if entry is not None and entry.kind not in (None, topology.product):
                stated[name] = None
            elif entry is not None and entry.version is not None:
                stated[name] = parse_version(entry.version, "the topology file").numbers
    for number, broker in enumerate(topology.brokers):
        if broker.id in stated:
            yield number, stated[broker.id]
