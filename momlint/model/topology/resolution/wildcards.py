"""Lets the entries of a routed topology share their publishers, where their topics are equal or overlap.

A subscriber of ``prices/+/fx`` must also receive what is published as ``prices/north/#``. Its entry therefore gets the
publishers of the other entry, so that its own budgets apply to these routes.

The matches of one written entry with one plain topic stay apart, because its variables pair their brokers on purpose.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import SYNTAXES, KeySyntax
from momlint.model.topology.covering import TopicIndex, covers, is_filter
from momlint.model.topology.invalid_filters import regex_mistake, wildcard_mistake
from momlint.model.topology.key_expressions import has_empty_level, has_stray_star, reserved_character
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import UNLISTED, Topic, Topology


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
