"""Lets the entries of ``topics`` share their publishers, where their topics overlap.

In a bridged topology,

    "md/eu/#": {publishers: [fra], subscribers: [lon]}
    "md/+/fx": {publishers: [nyc], subscribers: [chi]}

also requires ``md/eu/fx`` from ``fra`` to ``chi``, and from ``nyc`` to ``lon``. Links have filters, so each overlap
becomes an entry of its own. The matches of one written entry stay apart.

In a routed topology, a subscriber of ``prices/+/fx`` must also receive what is published as ``prices/north/#``. Its
entry therefore gets the publishers of the other entry, so that its own budgets apply to these routes. The matches of
one written entry with one plain topic stay apart, because its variables pair their brokers on purpose.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import SYNTAXES, KeySyntax
from momlint.model.topology.covering import (
    TopicIndex,
    common_filters,
    covers,
    has_empty_level,
    has_stray_star,
    is_filter,
    reserved_character,
)
from momlint.model.topology.filter_mistakes import regex_mistake, wildcard_mistake
from momlint.model.topology.forbidden import NO_BROKERS, ForbiddenBrokers
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import UNLISTED, Sharing, Topic, Topology
from momlint.model.topology.tolerated import Tolerate

if TYPE_CHECKING:
    from momlint.model.topology.design import Design


#: The most entries that the overlaps may add.
MAX_OVERLAPS = 100_000


def add_overlaps(context: ResolutionContext, topology: Topology, design: Design | None) -> None:
    """Add an entry for each overlap. These replace an entry that has no publishers of its own.

    With a `design`, its links decide whether topics are renamed. Deployed links also do that in their internal steps.
    """
    overlaps = _Overlaps(context, topology)
    # An entry without publishers may then get other topics too, so the analyser checks it as a subscription.
    links = topology.links if design is None else chain(design.assumed, *design.designed.values())
    filters = (entry for link in links for entry in link.filters or ())
    has_other_sources = topology.publications or any(entry.strip or entry.add or entry.to for entry in filters)
    topics: list[Topic] = []
    for topic in topology.topics:
        added = []
        if _keeps_its_name(topic) and (topic.publishers or not (has_other_sources or topic.forbids or topic.queues)):
            added = [*overlaps.entries_for(topic)]
        if topic.publishers or not added:
            topics.append(topic)
        elif unserved := _unserved(topic, added):
            topics.append(unserved)
        topics += added
        if len(topics) > len(topology.topics) + MAX_OVERLAPS:
            message = phrase("expansion-too-large", limit=f"{MAX_OVERLAPS:,}", what="overlaps between topics")
            context.drafts.append(Draft("MOM102", topic.place.key, message, "narrow the filters"))
            context.incomplete.add("topics")
            return
    topology.topics = [overlaps.with_listeners(topic) for topic in topics]
    topology.sharing = overlaps.sharing


def resolve_wildcard_subscribers(context: ResolutionContext, topology: Topology) -> None:
    """Give each entry of a routed topology the publishers that it overlaps, and its `wildcard_subscribers`."""
    syntax = topology.key_syntax
    is_syntax_stated = any("routing.syntax" in document.order for document in context.documents)
    by_filter = _by_filter(context, topology.topics)
    index = TopicIndex(by_filter, syntax)
    completed: dict[str, Topic] = {}
    for text, by_entry in by_filter.items():
        overlapping = index.overlapping(text)
        for written, topics in by_entry.items():
            shared = _Shared()
            if mistake := _mistake(text, syntax, topics[0].place.key, is_syntax_stated=is_syntax_stated):
                context.drafts.append(mistake)
                shared.is_incomplete = True
            for other in overlapping:
                for other_written, entries in by_filter[other].items():
                    if other_written != written or is_filter(text, syntax):
                        shared.add(entries, is_covering=covers(other, text, syntax))
            completed.update(_completed(written, topics, shared))
    topology.topics = [completed[topic.name] for topic in topology.topics]


@dataclass(slots=True)
class _Source:
    """The matches of one written entry that publish one filter. They all have the `subscribers`."""

    name: str
    subscribers: set[int]
    #: The distinct values of their ``tolerate``.
    tolerances: set[Tolerate | None] = field(default_factory=set)
    #: The distinct pairs of their ``replicas`` and ``min_insync_replicas``.
    copies: set[tuple[int | None, int | None]] = field(default_factory=set)
    publishers: dict[int, None] = field(default_factory=dict)
    prohibitions: list[ForbiddenBrokers] = field(default_factory=list)
    #: The subscribers of the entries that have got its publishers.
    listeners: dict[int, None] = field(default_factory=dict)


def _unserved(topic: Topic, added: Sequence[Topic]) -> Topic | None:
    """Return an entry without publishers with only the subscribers that no `added` entry has, if there are any."""
    positions = dict(zip(topic.subscribers, topic.subscriber_index, strict=True))
    for entry in added:
        for broker in (*entry.publishers, *entry.subscribers):
            positions.pop(broker, None)
    if not positions:
        return None
    return replace(topic, subscribers=tuple(positions), subscriber_index=tuple(positions.values()))


def _keeps_its_name(topic: Topic) -> bool:
    """Return whether an entry is whole, and has one topic at the brokers of both ends."""
    return not (topic.arrives_as or topic.incomplete or topic.clients)


class _Overlaps:
    """The publishing entries of a topology, by their filter and their written entry."""

    def __init__(self, context: ResolutionContext, topology: Topology) -> None:
        self.sharing: dict[str, Sharing] = {}
        self._context = context
        self._syntax = topology.syntax
        self._moving: Container[int] = topology.takeover.keys()
        if topology.clustering.has_origins and any(topic.replicas for topic in topology.topics):
            # Even a route within one broker may pass a stream in another cluster.
            self._moving = range(len(topology.brokers))
        self._unwanted = topology.unwanted_publishers
        self._sources: dict[str, dict[Place, _Source]] = {}
        for topic in topology.topics:
            if not topic.publishers or topic.incomplete or topic.clients:
                continue
            # An entry with `arrives_as` shares no routes, but `never` binds its publishers like any others.
            written = context.origins.written(topic.place)
            self.sharing[topic.name] = Sharing(written, topic.filter)
            if _keeps_its_name(topic):
                by_entry = self._sources.setdefault(topic.filter, {})
                source = by_entry.setdefault(written, _Source(topic.name, set(topic.subscribers)))
                source.subscribers.intersection_update(topic.subscribers)
                source.tolerances.add(topic.tolerate)
                source.copies.add((topic.replicas, topic.min_insync_replicas))
                source.publishers.update(dict.fromkeys(topic.publishers))
                if topic.forbids:
                    source.prohibitions.append(topic.never)
        self._index = TopicIndex(self._sources, topology.syntax)

    def entries_for(self, topic: Topic) -> Iterator[Topic]:
        """Yield the routes from the publishers of other entries to the subscribers of one."""
        written = self._context.origins.written(topic.place)
        overlaps = []
        for text in self._index.overlapping(topic.filter):
            for place, source in self._sources[text].items():
                if source.name in self._unwanted and covers(text, topic.filter, self._syntax):
                    continue
                if place != written and (entry := _routes_from(source, topic, self._moving)):
                    overlaps.append((text, source, entry))
        if not topic.publishers and all(_is_local(entry) for _, _, entry in overlaps):
            return  # The entry stays a subscription.
        for text, source, entry in overlaps:
            filters = common_filters(topic.filter, text, self._syntax)
            if not filters:
                message = phrase("overlap-not-checked", key=topic.name, other=source.name)
                help_ = "narrow one of the two filters, or give both entries the same publishers"
                self._context.drafts.append(Draft("MOM816", topic.place.key, message, help_))
            for common in filters:
                suffix = f" as {common}" if len(filters) > 1 else ""
                key = f"{topic.name} from {source.name}{suffix}"
                self.sharing[key] = Sharing(written, topic.filter, source.name)
                yield replace(entry, name=key, stated_filter=common)
            source.listeners.update(dict.fromkeys(entry.subscribers))

    def with_listeners(self, topic: Topic) -> Topic:
        """Return an entry that has no subscribers of its own with its `wildcard_subscribers`."""
        if topic.subscribers:
            return topic
        source = self._sources.get(topic.filter, {}).get(self._context.origins.written(topic.place))
        return topic if source is None else replace(topic, wildcard_subscribers=tuple(source.listeners))


def _is_local(entry: Topic) -> bool:
    return len({*entry.publishers, *entry.subscribers}) == 1


def _routes_from(source: _Source, topic: Topic, moving: Container[int]) -> Topic | None:
    """Return an entry with the publishers of `source`, without the routes that either entry requires or forbids.

    A route within one broker matters if ``takeover`` is `moving` its ends, or a stream its messages. It also matters if
    the new entries replace `topic`, because its subscriber must not get a second copy.
    """
    own = set(topic.publishers)
    publishers = tuple(broker for broker in source.publishers if broker not in own)
    requires_more = not own or topic.durable or topic.has_latency_budget or topic.max_hops is not None
    requires_more = requires_more or source.tolerances != {topic.tolerate}
    requires_more = requires_more or source.copies != {(topic.replicas, topic.min_insync_replicas)}
    positions = {}
    for broker, position in zip(topic.subscribers, topic.subscriber_index, strict=True):
        if (broker,) == publishers:
            is_needed = not own or broker in moving
        else:
            is_needed = not any(broker in never for never in source.prohibitions)
        if is_needed and (requires_more or broker not in source.subscribers):
            positions[broker] = position
    if not (publishers and positions):
        return None
    return replace(
        topic,
        publishers=publishers,
        publisher_index=(UNLISTED,) * len(publishers),
        subscribers=tuple(positions),
        subscriber_index=tuple(positions.values()),
        never=NO_BROKERS,
        never_hosted=(),
        queues=(),
    )


@dataclass(slots=True)
class _Shared:
    """The brokers of the entries that overlap one entry. The `covering_subscribers` get all its topics."""

    publishers: dict[int, None] = field(default_factory=dict)
    subscribers: dict[int, None] = field(default_factory=dict)
    covering_subscribers: dict[int, None] = field(default_factory=dict)
    is_incomplete: bool = False

    def add(self, entries: Iterable[Topic], *, is_covering: bool) -> None:
        for entry in entries:
            self.publishers.update(dict.fromkeys(entry.publishers))
            self.subscribers.update(dict.fromkeys(entry.subscribers))
            if is_covering:
                self.covering_subscribers.update(dict.fromkeys(entry.subscribers))
            self.is_incomplete |= entry.incomplete


def _mistake(text: str, syntax: KeySyntax, place: Place, *, is_syntax_stated: bool) -> Draft | None:
    """Return the finding for a key that its product refuses, or None."""
    facts = SYNTAXES[syntax]
    if not facts.has_key_expressions:
        if not is_syntax_stated and facts.separator not in text:
            return None  # Nothing says that a name such as `C++` is an MQTT topic.
        mistake = regex_mistake(text, syntax) or wildcard_mistake(text, syntax)
        return mistake.at(place) if mistake else None
    if has_empty_level(text):
        help_ = "remove a `/` at the start or the end, and write one `/` between two levels"
        return Draft("MOM102", place, phrase("empty-key-level", filter=text), help_)
    if character := reserved_character(text):
        message = phrase("reserved-key-character", filter=text, character=character)
        return Draft("MOM102", place, message, f"remove the `{character}`; the wildcards are `*`, `**` and `$*`")
    if not has_stray_star(text):
        return None
    help_ = "write `$*` for a part of a level, or separate the wildcard from its neighbours with `/`"
    return Draft("MOM102", place, phrase("star-inside-level", filter=text), help_)


def _by_filter(context: ResolutionContext, topics: Iterable[Topic]) -> dict[str, dict[Place, list[Topic]]]:
    """Group the entries by their filter, and then by the written entry that they come from."""
    by_filter: dict[str, dict[Place, list[Topic]]] = {}
    for topic in topics:
        by_filter.setdefault(topic.filter, {}).setdefault(context.origins.written(topic.place), []).append(topic)
    return by_filter


def _completed(written: Place, topics: Sequence[Topic], shared: _Shared) -> dict[str, Topic]:
    """Add the shared brokers to the matches of one written entry, and return these by their names."""
    completed = {}
    # Matches that differ only in their publishers need the added routes only once.
    served: set[tuple[object, ...]] = set()
    for topic in topics:
        budgets = topic.max_hops, topic.max_latency_ms, topic.normal_latency_ms
        subscription = topic.subscribers, topic.tags, budgets, topic.tolerate
        publishers = topic.publishers
        if topic.subscribers and (subscription not in served or not publishers):
            publishers = tuple(dict.fromkeys((*publishers, *shared.publishers)))
        served.add(subscription)
        # An added publisher need not reach the subscribers of an entry that overlaps another part of the filter.
        receivers = shared.covering_subscribers if topic.subscribers else shared.subscribers
        own = set(topic.subscribers)
        completed[topic.name] = replace(
            topic,
            publishers=publishers,
            publisher_index=(*topic.publisher_index, *[UNLISTED] * (len(publishers) - len(topic.publishers))),
            wildcard_subscribers=tuple(broker for broker in receivers if broker not in own),
            written_entry=written,
            incomplete=topic.incomplete or shared.is_incomplete,
        )
    return completed
