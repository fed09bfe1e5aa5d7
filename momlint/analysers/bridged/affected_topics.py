"""Finds the topics that an edit of filters or of ``topics`` can affect, and removes the others from a topology.

If no link renames a topic or forwards on demand, a message meets only the filters that match it, and no other topic
changes its path. An edit of the filter ``orders/eu/#`` therefore affects only the topics below ``orders/eu``. Filters
and topics are compared by their literal prefixes, so ``orders/+/paid`` counts as ``orders/#``.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.analysers.bridged.independence import why_topics_mix
from momlint.analysers.bridged.matching.patterns import Language, Tokens, TooLarge
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.model.topology.resolved import NOWHERE, Link, LinkFilter, Topic, Topology


class AffectedPart(NamedTuple):
    """Two versions of a topology, with all brokers and links, but only the affected topics and their filters."""

    before: Topology
    after: Topology
    #: Whether the edit adds, removes or changes an entry of ``topics``.
    has_edited_topics: bool


def affected_part(before: Topology, after: Topology, further_keys: Collection[str]) -> AffectedPart | None:
    """Return the part that an edit can affect, with some further entries. Return None if it may affect any topic."""
    if not (_has_separate_topics(before) and _has_separate_topics(after) and _has_same_network(before, after)):
        return None
    old_topics = {topic.name: topic for topic in before.topics}
    new_topics = {topic.name: topic for topic in after.topics}
    edited = {key for key in old_topics.keys() | new_topics.keys() if old_topics.get(key) != new_topics.get(key)}
    keys = {*edited, *further_keys}
    for topology in (before, after):
        # Without any level of its own, the remaining topics would have to survive the failures of all levels.
        with_level = [topic.name for topic in topology.topics if topic.tolerate is not None]
        keys.update(with_level[:1])

    language = Language(before.syntax)
    topics = [*before.topics, *(new_topics[key] for key in new_topics if key in edited)]
    try:
        prefixes = [_filter_prefix(language, entry) for entry in _edited_filters(before.links, after.links)]
        prefixes += (_topic_prefix(language, topic) for topic in topics if topic.name in keys)
        overlapping, prefixes = _overlapping(language, topics, prefixes)
        keys |= overlapping
        index = PrefixIndex(prefixes)
        parts = [_restricted(topology, language, keys, index) for topology in (before, after)]
    except TooLarge:
        return None
    # In a topology without publishers, any broker may publish any topic.
    if not all(any(topic.publishers for topic in part.topics) for part in parts):
        return None
    return AffectedPart(parts[0], parts[1], has_edited_topics=bool(edited))


def _has_separate_topics(topology: Topology) -> bool:
    """Return whether ``topics`` states all messages and claims, and each topic keeps its name and its own paths."""
    if topology.incomplete or topology.clusters or topology.client_hops or topology.links_without_pools is not None:
        return False
    if any(topic.arrives_as or topic.queues or topic.clients for topic in topology.topics):
        return False
    for link in topology.links:
        if link.demand_hops is not None or link.per_subscription or link.wiring.variants:
            return False
        if any(entry.strip or entry.add for entry in link.filters or ()):
            return False
    return why_topics_mix(topology) is None


def _has_same_network(before: Topology, after: Topology) -> bool:
    """Return whether two topologies differ at most in ``topics`` and in the lists of filters."""

    def network(topology: Topology) -> Topology:
        links = [link if link.filters is None else replace(link, filters=()) for link in topology.links]
        return replace(topology, links=links, topics=())

    return network(before) == network(after)


def _edited_filters(before: Sequence[Link], after: Sequence[Link]) -> Iterator[LinkFilter]:
    """Yield the filters of both versions of each link, from its first difference to its last."""
    for old_link, new_link in zip(before, after, strict=True):
        if old_link.filters == new_link.filters:
            continue
        old = [entry._replace(place=NOWHERE) for entry in old_link.filters or ()]
        new = [entry._replace(place=NOWHERE) for entry in new_link.filters or ()]
        while old and new and old[-1] == new[-1]:
            old.pop()
            new.pop()
        start = 0
        while start < min(len(old), len(new)) and old[start] == new[start]:
            start += 1
        yield from (*old[start:], *new[start:])


def _overlapping(language: Language, topics: Iterable[Topic], given: Iterable[Tokens]) -> tuple[set[str], list[Tokens]]:
    """Return the keys of the topics that overlap the `given` prefixes or one another, and all those prefixes."""
    own_prefixes = [(topic.name, _topic_prefix(language, topic)) for topic in topics]
    index = PrefixIndex(prefix for _, prefix in own_prefixes)
    keys = set()
    prefixes = [*given]
    seen = set(prefixes)
    for prefix in prefixes:
        for number in index.along(prefix):
            key, own = own_prefixes[number]
            keys.add(key)
            if own not in seen:
                seen.add(own)
                prefixes.append(own)
    return keys, prefixes


def _restricted(topology: Topology, language: Language, keys: Collection[str], prefixes: PrefixIndex) -> Topology:
    """Return a topology with only some topics, and the filters that overlap some `prefixes`."""
    links = []
    for link in topology.links:
        if link.filters is None:
            links.append(link)
        else:
            kept = [entry for entry in link.filters if prefixes.along(_filter_prefix(language, entry))]
            links.append(replace(link, filters=tuple(kept)))
    topics = [topic for topic in topology.topics if topic.name in keys]
    sharing = {key: shared for key, shared in topology.sharing.items() if key in keys}
    return replace(topology, links=links, topics=topics, sharing=sharing)


def _filter_prefix(language: Language, entry: LinkFilter) -> Tokens:
    return prefix_of(language.filter(entry.filter, entry.syntax))


def _topic_prefix(language: Language, topic: Topic) -> Tokens:
    return prefix_of(language.filter(topic.filter) if topic.is_filter else language.topic(topic.filter))
