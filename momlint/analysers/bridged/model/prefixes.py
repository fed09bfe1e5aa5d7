"""Indexes filters by their literal prefix. A filter without one has the empty prefix and is always a candidate."""

from __future__ import annotations

from bisect import bisect_right, insort
from collections.abc import Iterable, Sequence
from functools import lru_cache

from momlint.analysers.bridged.matching.patterns import Pattern, Tokens, TopicSets, subtree, whole
from momlint.analysers.bridged.model.arc_filters import ArcFilter

#: This many filters of a link are scanned without an index.
FEW_FILTERS = 4


def prefix_of(pattern: Pattern | None) -> Tokens:
    """Return a prefix of every topic that a filter matches. None matches all topics."""
    return () if pattern is None else pattern.prefix


@lru_cache(maxsize=100_000)
def is_subtree(pattern: Pattern) -> bool:
    """Return whether a filter matches every topic that begins with its prefix."""
    return subtree(whole(pattern)) is not None


def overlap(first: Tokens, second: Tokens) -> bool:
    """Return whether a topic can begin with both prefixes."""
    return first[: len(second)] == second[: len(first)]


def prefix_after(entry: ArcFilter) -> Tokens:
    """Return a prefix of every topic that a link filter forwards, after remapping."""
    if entry.whole:
        return entry.add
    prefix = prefix_of(entry.pattern)
    if not entry.strip:
        return entry.add + prefix
    rest = prefix[len(entry.strip) :]
    always_strips = prefix[: len(entry.strip)] == entry.strip and rest != ("",)
    return entry.add + rest if always_strips else entry.add


class PrefixIndex:
    """Maps prefixes to numbers. The initial prefixes are numbered from 0.

    It keeps the prefixes in order, where those that extend one prefix are neighbours. A trie would need a node for
    each character of a Kafka name.
    """

    __slots__ = ("_lengths", "_numbers", "_open_lengths", "_sorted", "_unsorted")

    def __init__(self, prefixes: Iterable[Tokens] = ()) -> None:
        self._numbers: dict[Tokens, list[int]] = {}
        self._lengths: list[int] = []
        #: The lengths of the prefixes that stand for longer topics too.
        self._open_lengths: list[int] = []
        self._sorted: list[Tokens] = []
        self._unsorted: list[Tokens] = []
        for number, prefix in enumerate(prefixes):
            self.add(prefix, number)

    def add(self, prefix: Tokens, number: int, *, is_topic: bool = False) -> None:
        """Store a number under a prefix. If that `is_topic`, `of_topic` need not find it for a longer one."""
        numbers = self._numbers.get(prefix)
        if numbers is None:
            self._numbers[prefix] = [number]
            self._unsorted.append(prefix)
            if len(prefix) not in self._lengths:
                insort(self._lengths, len(prefix))
        else:
            numbers.append(number)
        if not is_topic and len(prefix) not in self._open_lengths:
            insort(self._open_lengths, len(prefix))

    def add_filter(self, pattern: Pattern | None, number: int) -> None:
        """Store a number under the prefix of a filter."""
        self.add(prefix_of(pattern), number, is_topic=pattern is not None and pattern.is_topic)

    def of_topic(self, topic: Tokens) -> list[int]:
        """Return the sorted numbers whose filter may match one topic."""
        numbers = self._leading(topic, self._open_lengths)
        return sorted(set(numbers)) if len(numbers) > 1 else numbers

    def _leading(self, tokens: Tokens, lengths: list[int]) -> list[int]:
        """Return the numbers of some tokens, and of their prefixes with some lengths."""
        numbers = [*self._numbers.get(tokens, ())]
        for length in lengths:
            if length >= len(tokens):
                break
            numbers += self._numbers.get(tokens[:length], ())
        return numbers

    def along(self, prefix: Tokens) -> list[int]:
        """Return the sorted numbers whose prefix is compatible with a topic that begins with `prefix`."""
        numbers = self._leading(prefix, self._lengths)
        length = len(prefix)
        if self._lengths and self._lengths[-1] > length:
            if self._unsorted:
                self._sort()
            for position in range(bisect_right(self._sorted, prefix), len(self._sorted)):
                longer = self._sorted[position]
                if longer[:length] != prefix:
                    break
                numbers += self._numbers[longer]
        return sorted(set(numbers)) if len(numbers) > 1 else numbers

    def _sort(self) -> None:
        if len(self._unsorted) > len(self._sorted):
            self._sorted = sorted(self._numbers)
        else:
            for prefix in self._unsorted:
                insort(self._sorted, prefix)
        self._unsorted = []


class FilterLists:
    """Indexes the filters of links. The variants of a topology share one, because they share those lists."""

    def __init__(self) -> None:
        # Each key is the identity of a list, which the value keeps alive. Hashing a list would read all its filters.
        self._before: dict[int, tuple[Sequence[ArcFilter], PrefixIndex]] = {}
        self._after: dict[int, tuple[Sequence[ArcFilter], PrefixIndex]] = {}

    def __reduce__(self) -> tuple[type[FilterLists], tuple[()]]:
        return FilterLists, ()

    def along(self, entries: Sequence[ArcFilter], prefix: Tokens) -> list[int]:
        """Return, in order, the positions of the filters that may match a topic with a prefix."""
        if len(entries) <= FEW_FILTERS:
            return [position for position, entry in enumerate(entries) if overlap(prefix_of(entry.pattern), prefix)]
        return self._index(entries).along(prefix)

    def giving(self, entries: Sequence[ArcFilter], prefix: Tokens) -> list[int]:
        """Like `along`, for the name that a topic has after the filter."""
        if len(entries) <= FEW_FILTERS:
            return [position for position, entry in enumerate(entries) if overlap(prefix_after(entry), prefix)]
        if id(entries) not in self._after:
            self._after[id(entries)] = entries, PrefixIndex(map(prefix_after, entries))
        return self._after[id(entries)][1].along(prefix)

    def first_match(self, entries: Sequence[ArcFilter], topic: Tokens, sets: TopicSets) -> int | None:
        """Return the position of the filter that applies to a topic, or None if none matches."""
        positions = range(len(entries)) if len(entries) <= FEW_FILTERS else self._index(entries).of_topic(topic)
        for position in positions:
            if sets.selects(entries[position].pattern, topic):
                return position
        return None

    def _index(self, entries: Sequence[ArcFilter]) -> PrefixIndex:
        known = self._before.get(id(entries))
        if known is None:
            known = self._before[id(entries)] = entries, PrefixIndex()
            for position, entry in enumerate(entries):
                known[1].add_filter(entry.pattern, position)
        return known[1]
