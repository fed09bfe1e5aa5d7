"""Selects the routes that a custom rule covers, and finds their paths that the overlay lacks.

A rule covers the routes of every message that one of its entries matches. Other entries may list the publisher and the
subscriber. If a rule selects ``patients/#``, it also covers the routes to the subscribers of ``patients/north``. Each
further set of routes becomes a topic with the name of the selected entry.

The overlay has one path for each route and colour. `other_paths` adds those over another uplink, or after another tie.

An *entry* is an item of ``topics``. An entry with ``for_each`` has several *matches*, which share one `written_entry`.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from momlint.findings import Witness
from momlint.model.topology.covering import TopicIndex, is_filter
from momlint.model.topology.resolved import UNLISTED, Topic, Topology
from momlint.model.topology.uplinks import has_client_edges, required_topics
from momlint.prove.routed.uplinks.walks import WalkSearch, brokers_of

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.custom_rules.records import CustomRule
    from momlint.prove.routed.budgets.longest import Choices
    from momlint.prove.routed.context import SearchContext


class OtherPath(NamedTuple):
    """A path of the topic with some name, or of none. `uplinks` describes those that its edges have chosen."""

    topic: str
    homes: tuple[int, int]
    colour: int
    brokers: tuple[int, ...]
    dest: int
    needs_tie: bool
    uplinks: str

    def witness(self, context: SearchContext) -> Witness:
        """Return the path as the example of a finding."""
        walk, failed = context.names(self.brokers), context.failed_names(self.colour)
        return Witness(context.colour_name(self.colour), walk[0], context.name(self.dest), walk, cut=failed)


def chosen(policy: CustomRule, context: SearchContext) -> Sequence[Topic] | None:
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


def other_paths(
    context: SearchContext,
    trait: Callable[[int], Hashable],
    is_checked: Callable[[int, int], bool],
    faulty: Callable[[Choices], Sequence[tuple[int, ...]]],
    *,
    with_ties: bool,
) -> Iterator[OtherPath]:
    """Yield the `faulty` paths of the routes whose homes are checked. `trait` tells apart what the rule does."""
    topology = context.topology
    if not with_ties and not has_client_edges(topology):
        return
    search = WalkSearch(topology, context.overlay, context.all_colours)
    for topic in required_topics(topology):
        for group in search.route_groups(topic.publishers, topic.subscribers, trait):
            has_client = search.is_client[group.first.server] or search.is_client[group.last.server]
            if not (with_ties or has_client) or not is_checked(group.first.home, group.last.home):
                continue
            for colours, shared in search.walks(group.first, group.last, group.colours):
                # The routes of a group share their path between the hubs. Only a faulty one needs a walk of its own.
                if not faulty(shared) or (example := group.example(colours)) is None:
                    continue
                first, last, colour = example
                choices = search.walk(first, last, colour)
                own = brokers_of(choices.source, choices.own_path())
                for brokers in faulty(choices):
                    yield OtherPath(
                        topic.name,
                        homes=(first.home, last.home),
                        colour=colour,
                        brokers=brokers,
                        dest=last.server,
                        needs_tie=brokers != own[: len(brokers)],
                        uplinks=search.describe_uplinks(first, last, brokers),
                    )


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
