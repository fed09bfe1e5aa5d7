"""Map topics to the (publisher broker, subscriber broker) pairs that they require."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.keys import Keys
from momlint.analysers.routed.overlay.ragged import distinct, ramp
from momlint.analysers.routed.overlay.sizes import limit_topic_routes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.model.topology.resolved import Topic

#: Sorting is faster than marking if at most one in this many pairs of brokers is needed.
_SPARSE = 64


@dataclass(frozen=True)
class Needs:
    """The broker pairs that topics require, as int64[K] arrays with one item per (topic, publisher, subscriber).

    `pair` is packed by `Keys.pair` and excludes same-broker pairs. Items are in topic order and are sorted by pair only
    on demand, because there may be hundreds of thousands of topics. `publishers` and `subscribers` hold the counts per
    topic.
    """

    n: int
    pair: NDArray[np.int64]
    topic: NDArray[np.int64]
    publishers: NDArray[np.int64]
    subscribers: NDArray[np.int64]

    @classmethod
    def of(cls, n: int, topics: Sequence[Topic], split: Sequence[int] = ()) -> Needs:
        """Compute the pairs that `topics` require in an overlay of `n` brokers.

        The brokers in `split` keep their same-broker pairs, because a split failover separates the two ends.
        """
        count = len(topics)
        subscriber_counts, subscribers = _flat(list(map(attrgetter("subscribers"), topics)))
        publisher_counts, publishers = _flat(list(map(attrgetter("publishers"), topics)))
        limit_topic_routes(int(publisher_counts @ subscriber_counts))
        # Repeat each publisher once for every subscriber of its topic.
        topic_of_publisher = np.repeat(np.arange(count), publisher_counts)
        repeats = subscriber_counts[topic_of_publisher]
        topic = np.repeat(topic_of_publisher, repeats)
        source = np.repeat(publishers, repeats)
        # Give the copies of a publisher the subscribers of its topic, in turn.
        first_subscriber = (np.cumsum(subscriber_counts) - subscriber_counts)[topic_of_publisher]
        dest = subscribers[np.repeat(first_subscriber, repeats) + ramp(repeats)]
        apart = source != dest
        if split:
            apart |= np.isin(source, split)
        return cls(n, Keys(n).pair(source[apart], dest[apart]), topic[apart], publisher_counts, subscriber_counts)

    @cached_property
    def pairs(self) -> NDArray[np.int64]:
        """Return the distinct pairs, sorted (int64[P])."""
        if self.pair.size * _SPARSE < Keys(self.n).cells:
            return distinct(self.pair)
        seen = np.zeros(Keys(self.n).cells, np.bool_)
        seen[self.pair] = True
        return np.flatnonzero(seen).astype(np.int64)

    @cached_property
    def _by_pair(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        # numpy radix-sorts 16-bit integers, about ten times faster than wider ones.
        small = self.pair.astype(np.uint16) if self.n < 1 << 8 else self.pair
        order = np.argsort(small, kind="stable")
        return self.pair[order], self.topic[order]

    def topics_of(self, pairs: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the topics (ascending, distinct) that need any of `pairs` (``source * n + dest``)."""
        ordered, topics = self._by_pair
        first = np.searchsorted(ordered, pairs)
        times = np.searchsorted(ordered, pairs, "right") - first
        # Marking is quicker than sorting.
        is_needed = np.zeros(self.publishers.size, np.bool_)
        is_needed[topics[np.repeat(first, times) + ramp(times)]] = True
        return np.flatnonzero(is_needed).astype(np.int64)

    def of_other_topics(self, asked: NDArray[np.int64], known: NDArray[np.int64]) -> NDArray[np.bool_]:
        """Mark the `asked` pairs of the topics that need no `known` pair."""
        return np.isin(asked, self.pair[~np.isin(self.topic, self.topics_of(known))])

    def topics_of_pair(self, pair: int) -> NDArray[np.int64]:
        """Return the sorted topics that require this pair. Repeated calls are fast."""
        pairs, topics = self._by_pair
        first, last = np.searchsorted(pairs, (pair, pair + 1))
        return topics[first:last]


def _flat(lists: list[tuple[int, ...]]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the length of each tuple, and all their items concatenated."""
    lengths = np.array(list(map(len, lists)), np.int64)
    return lengths, np.array(list(chain.from_iterable(lists)), np.int64)
