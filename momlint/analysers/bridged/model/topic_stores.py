"""Finds the stores of the topics that match a filter, in a cluster that replicates each topic, as Kafka does."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator

from momlint.analysers.bridged.matching.patterns import (
    Constrained,
    Constraint,
    Tokens,
    TopicSets,
    beginning,
    exactly,
    whole,
)
from momlint.model.facts.stores import Cluster, Store


def has_topic_stores(cluster: Cluster) -> bool:
    """Return whether a cluster writes each message to the store of its topic."""
    return cluster.is_designed or cluster.default_topic is not None or any(store.is_topic for store in cluster.stores)


class TopicStores:
    """The topics of one cluster.

    A topic's store is the one with its name, or else the first whose name is a matching glob, or else the default.
    """

    def __init__(self, cluster: Cluster, sets: TopicSets) -> None:
        self._default, self._sets = cluster.default_topic, sets
        self._listed: dict[Tokens, list[Store]] = defaultdict(list)
        self._globs: list[tuple[Constraint, Store]] = []
        for store in (store for store in cluster.stores if store.is_topic):
            if "*" in store.name or "?" in store.name:
                self._globs.append((whole(sets.language.filter(store.name, "kafka")), store))
            else:
                self._listed[sets.language.tokens(store.name, "kafka")].append(store)
        self._names = sorted(self._listed)

    def matching(self, topics: Constraint, text: str = "") -> Iterator[Store]:
        """Yield the stores of some topics. The default gets the name `text`, or an example's. Raises `TooLarge`."""
        prefix = beginning(topics)
        if topics.pattern.is_topic and prefix in self._listed:
            yield from self._listed[prefix]
            return
        if not topics.pattern.is_topic:
            for position in range(bisect_left(self._names, prefix), len(self._names)):
                name = self._names[position]
                if name[: len(prefix)] != prefix:
                    break
                if self._sets.matches(topics, name):
                    yield from self._listed[name]
        earlier: list[Constraint] = []
        for glob, store in self._globs:
            if not self._sets.apart(topics, glob):
                if self._unlisted((topics, glob), earlier) is not None:
                    yield store
                earlier.append(glob)
        if self._default is not None and (example := self._unlisted((topics,), earlier)) is not None:
            yield self._default._replace(name=text or self._sets.language.text(example))

    def _unlisted(self, inside: tuple[Constraint, ...], outside: list[Constraint]) -> Tokens | None:
        """Return a topic without a store of its own that matches all of `inside` and none of `outside`, or None."""
        topics = Constrained(inside, tuple(outside))
        if inside[0].pattern.is_topic:
            name = beginning(inside[0])
            return name if self._sets.contains(topics, name) else None
        while (example := self._sets.example(topics)) in self._listed:
            assert example is not None
            topics = Constrained(inside, (*topics.outside, whole(exactly(example))))
        return example
