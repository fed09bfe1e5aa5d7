"""Select the routes that a custom rule covers: those of every message that one of its entries matches.

Other entries may list the publisher and the subscriber. If a rule selects ``patients/#``, it also covers the routes to
the subscribers of ``patients/north``. Each further set of routes becomes a topic with the name of the selected entry.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING

from momlint.model.topology.covering import TopicIndex, is_filter
from momlint.model.topology.resolved import UNLISTED, Topic, Topology

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.analysers.routed.diagnosis.context import CheckContext
    from momlint.findings import Place


def chosen(policy: CustomRule, context: CheckContext) -> Sequence[Topic] | None:
    """Return the topics that the policy covers, or None if the policy does not apply. Names may repeat.

    The result is empty if the topology has no topics and the policy has no topic filter. All pairs are then checked.
    """
    topics = context.topology.topics
    if not policy.speaks_of(topics) or not (topics or context.is_whole("topics")):
        return None
    selected = [topic for topic in topics if policy.topics.fits(topic.name, topic.tags)]
    shared_routes = _SharedRoutes(context.topology)
    covered = []
    for topic in selected:
        own = topic.with_wildcard_subscribers()
        covered.append(own)
        own_publishers, own_subscribers = set(own.publishers), set(own.subscribers)
        for publishers, subscribers in shared_routes.of(topic):
            if not (own_publishers.issuperset(publishers) and own_subscribers.issuperset(subscribers)):
                covered.append(with_ends(topic, publishers, subscribers))
    return covered


def with_ends(topic: Topic, publishers: Sequence[int], subscribers: Sequence[int]) -> Topic:
    """Return a topic with other publishers and subscribers. A finding about one of them points at the entry."""
    return replace(
        topic,
        publishers=tuple(publishers),
        subscribers=tuple(subscribers),
        publisher_index=[UNLISTED] * len(publishers),
        subscriber_index=[UNLISTED] * len(subscribers),
        wildcard_subscribers=(),
    )


class _SharedRoutes:
    """Finds the routes that the messages of an entry take between the clients of the entries that it overlaps."""

    def __init__(self, topology: Topology) -> None:
        self._syntax = topology.key_syntax
        self._entries: dict[str, dict[Place | None, list[Topic]]] = {}
        for topic in topology.topics:
            self._entries.setdefault(topic.filter, {}).setdefault(topic.written_entry, []).append(topic)
        index = TopicIndex(self._entries, self._syntax)
        self._overlapping = cache(lambda text: dict.fromkeys(index.overlapping(text)))
        self._finished: set[tuple[str, Place | None]] = set()

    def of(self, topic: Topic) -> Iterator[tuple[tuple[int, ...], list[int]]]:
        """Yield sets of publishers, each with its subscribers. The matches of one wildcard filter need that once."""
        if (topic.filter, topic.written_entry) in self._finished:
            return
        if is_filter(topic.filter, self._syntax):
            self._finished.add((topic.filter, topic.written_entry))
        subscribers_of: dict[tuple[int, ...], dict[int, None]] = {}
        for receiving_filter in self._overlapping(topic.filter):
            publishers: dict[int, None] = {}
            for sending_filter in self._overlapping_both(topic.filter, receiving_filter):
                for entry in self._sharing(topic, sending_filter):
                    publishers.update(dict.fromkeys(_listed_publishers(entry)))
            subscribers = subscribers_of.setdefault(tuple(publishers), {})
            for entry in self._sharing(topic, receiving_filter):
                subscribers.update(dict.fromkeys(entry.subscribers))
        yield from ((publishers, list(subscribers)) for publishers, subscribers in subscribers_of.items())

    def _overlapping_both(self, first: str, second: str) -> list[str]:
        fewer, more = sorted((self._overlapping(first), self._overlapping(second)), key=len)
        return [text for text in fewer if text in more]

    def _sharing(self, topic: Topic, other_filter: str) -> Iterator[Topic]:
        """Yield the entries with an overlapping filter. The matches of an entry with one plain topic stay apart."""
        is_plain = other_filter == topic.filter and not is_filter(other_filter, self._syntax)
        for written_entry, matches in self._entries[other_filter].items():
            yield from [topic] if is_plain and written_entry == topic.written_entry else matches


def _listed_publishers(topic: Topic) -> Sequence[int]:
    """Return the publishers of an entry, without those that it has from the entries that it overlaps."""
    return topic.publishers[: len(topic.publishers) - topic.publisher_index.count(UNLISTED)]
