"""Compiles the topic filters of a link, and indexes filters by their literal parts.

A `PrefixIndex` serves a set of topics, of which only a prefix is known. A filter without a literal prefix is then
always a candidate. A `TopicIndex` serves one topic, so it can also use the end of a filter such as ``*.replica``.
"""

from __future__ import annotations

from bisect import bisect_right, insort
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from itertools import takewhile
from typing import Any, NamedTuple, TypeVar

from momlint.findings import Place
from momlint.model.bridged.filters import Language, Pattern, Tokens, ends_within, new_name
from momlint.model.bridged.topic_sets import TopicSets, subtree, whole
from momlint.model.facts.links import Variant
from momlint.model.topology.resolved import Link, LinkFilter, Topology

T = TypeVar("T")
#: This many filters of a link are scanned without an index.
FEW_FILTERS = 4


class ArcFilter(NamedTuple):
    """A link's topic filter: forward topics that match `pattern`, remove the prefix `strip`, and prepend `add`.

    The first matching entry of an arc applies. With `deny`, it blocks the topic. `given` is the entry as written, or
    None if the arc has no filters. With `whole`, `add` is the complete new name of every matching topic.
    """

    pattern: Pattern | None
    strip: Tokens
    add: Tokens
    deny: bool
    place: Place
    given: LinkFilter | None
    whole: bool = False

    def renamed(self, topic: Tokens, *, glued: bool) -> Tokens:
        """Return the new name of a matching topic. The prefix is not stripped if the result would be empty."""
        if self.whole:
            return self.add
        if self.strip and topic[: len(self.strip)] == self.strip:
            rest = topic[len(self.strip) :]
            empties = rest == () if glued else rest == ("",)
            # Strip the prefix if the rest has some text, or if `add` gives an empty rest a name.
            if (empties and self.add) or (rest and not empties):
                topic = rest
        return (*self.add, *topic)


def entries_of(topology: Topology, language: Language, link: Link, variant: Variant | None) -> tuple[ArcFilter, ...]:
    """Return the filters of a link, or those of one of its variants."""
    filters = link.filters
    if filters is None:
        return (ArcFilter(pattern=None, strip=(), add=(), deny=False, place=link.place, given=None),)
    if filters and variant is not None and variant.filters is not None:
        place, syntax = filters[-1].place, filters[-1].syntax
        filters = tuple(LinkFilter(place, text, deny=denies, syntax=syntax) for text, denies in variant.filters)
    return tuple([_entry(topology, language, written) for written in filters])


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

    __slots__ = ("_lengths", "_numbers", "_sorted", "_unsorted")

    def __init__(self, prefixes: Iterable[Tokens] = ()) -> None:
        self._numbers: dict[Tokens, list[int]] = {}
        self._lengths: list[int] = []
        self._sorted: list[Tokens] = []
        self._unsorted: list[Tokens] = []
        for number, prefix in enumerate(prefixes):
            self.add(prefix, number)

    def add(self, prefix: Tokens, number: int) -> None:
        """Store a number under a prefix."""
        if prefix in self._numbers:
            self._numbers[prefix].append(number)
            return
        self._numbers[prefix] = [number]
        self._unsorted.append(prefix)
        if len(prefix) not in self._lengths:
            insort(self._lengths, len(prefix))

    def along(self, prefix: Tokens) -> list[int]:
        """Return the sorted numbers whose prefix is compatible with a topic that begins with `prefix`."""
        numbers: list[int] = []
        length = len(prefix)
        for shorter in self._lengths:
            if shorter > length:
                break
            numbers += self._numbers.get(prefix[:shorter], ())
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


class TopicIndex:
    """Maps filters to numbers, and finds those that may match one topic. A filter of None matches all topics."""

    __slots__ = ("_by_end", "_by_name", "_by_start")

    def __init__(self, filters: Iterable[tuple[int, Pattern | None]]) -> None:
        self._by_name: dict[Tokens, list[int]] = {}
        # These hold a dictionary for each length of a literal part.
        self._by_start: dict[int, dict[Tokens, list[int]]] = {}
        self._by_end: dict[int, dict[Tokens, list[int]]] = {}
        for number, pattern in filters:
            start = prefix_of(pattern)
            if pattern is not None and pattern.is_topic:
                self._by_name.setdefault(start, []).append(number)
                continue
            end = _suffix_of(pattern)
            if len(end) > len(start):
                self._by_end.setdefault(len(end), {}).setdefault(end, []).append(number)
            else:
                self._by_start.setdefault(len(start), {}).setdefault(start, []).append(number)

    def candidates(self, topic: Tokens) -> list[int]:
        """Return the sorted numbers of the filters whose literal part a topic has."""
        numbers = [*self._by_name.get(topic, ())]
        for length, starts in self._by_start.items():
            numbers += starts.get(topic[:length], ())
        for length, ends in self._by_end.items():
            numbers += ends.get(topic[-length:], ())
        return sorted(set(numbers)) if len(numbers) > 1 else numbers


@lru_cache(maxsize=100_000)
def _suffix_of(pattern: Pattern | None) -> Tokens:
    """Return some tokens with which every topic of a filter ends."""
    if pattern is None or pattern.ends != {len(pattern.items)}:
        return ()
    if any(item.kind in ("maybe", "table") for item in pattern.items):
        return ()  # A match may skip some items.
    literals = takewhile(lambda item: item.kind == "is", reversed(pattern.items))
    return tuple([item.token for item in literals])[::-1]


class FilterLists:
    """Indexes the filters of links. The variants of a topology share one, because they share those lists."""

    def __init__(self) -> None:
        # Each key is the identity of a list, which the value keeps alive. Hashing a list would read all its filters.
        self._before: dict[int, tuple[Sequence[ArcFilter], PrefixIndex]] = {}
        self._by_topic: dict[int, tuple[Sequence[ArcFilter], TopicIndex]] = {}
        self._after: dict[int, tuple[Sequence[ArcFilter], PrefixIndex]] = {}
        self._latest: tuple[object, object, Any] | None = None

    def __reduce__(self) -> tuple[type[FilterLists], tuple[()]]:
        return FilterLists, ()

    def latest(self, key: object, lists: object, compute: Callable[[], T]) -> T:
        """Return `compute()`, cached until `key` changes. The cache keeps `lists` alive, whose ids `key` holds."""
        if self._latest is None or self._latest[0] != key:
            self._latest = key, lists, compute()
        result: T = self._latest[2]
        return result

    def along(self, entries: Sequence[ArcFilter], prefix: Tokens) -> list[int]:
        """Return, in order, the positions of the filters that may match a topic with a prefix."""
        if len(entries) <= FEW_FILTERS:
            return [position for position, entry in enumerate(entries) if overlap(prefix_of(entry.pattern), prefix)]
        if id(entries) not in self._before:
            self._before[id(entries)] = entries, PrefixIndex(prefix_of(entry.pattern) for entry in entries)
        return self._before[id(entries)][1].along(prefix)

    def giving(self, entries: Sequence[ArcFilter], prefix: Tokens) -> list[int]:
        """Like `along`, for the name that a topic has after the filter."""
        if len(entries) <= FEW_FILTERS:
            return [position for position, entry in enumerate(entries) if overlap(prefix_after(entry), prefix)]
        if id(entries) not in self._after:
            self._after[id(entries)] = entries, PrefixIndex(map(prefix_after, entries))
        return self._after[id(entries)][1].along(prefix)

    def candidates(self, entries: Sequence[ArcFilter], topic: Tokens) -> Sequence[int]:
        """Return, in order, the positions of the filters that may match one topic."""
        if len(entries) <= FEW_FILTERS:
            return range(len(entries))
        if id(entries) not in self._by_topic:
            self._by_topic[id(entries)] = entries, TopicIndex(enumerate(entry.pattern for entry in entries))
        return self._by_topic[id(entries)][1].candidates(topic)

    def first_match(self, entries: Sequence[ArcFilter], topic: Tokens, sets: TopicSets) -> int | None:
        """Return the position of the filter that applies to a topic, or None if none matches."""
        for position in self.candidates(entries, topic):
            if sets.selects(entries[position].pattern, topic):
                return position
        return None


def ends_allow_list(entries: Sequence[ArcFilter], entry: ArcFilter) -> bool:
    """Return whether an entry only denies the rest after a list of allowed topics, as NATS permissions do."""
    denies_all = entry.deny and entry.given is not None and entry.given.filter in (">", "#")
    return denies_all and entry is entries[-1] and not all(other.deny for other in entries)


def _entry(topology: Topology, language: Language, written: LinkFilter) -> ArcFilter:
    """Compile a link's filter and its remapping."""
    pattern = language.filter(written.filter, written.syntax)
    if written.to is not None:
        return ArcFilter(
            pattern,
            strip=(),
            add=language.tokens(written.to, written.to_syntax or written.syntax),
            deny=False,
            place=written.place,
            given=written,
            whole=True,
        )
    if not (written.strip or written.add):
        return ArcFilter(pattern, strip=(), add=(), deny=written.deny, place=written.place, given=written)
    if not language.glued and ends_within(topology, written):
        name = new_name(written.syntax or topology.syntax, written)
        assert name is not None  # otherwise `is_glued` would be true
        return ArcFilter(
            pattern,
            strip=(),
            add=language.tokens(name, written.syntax),
            deny=written.deny,
            place=written.place,
            given=written,
            whole=True,
        )
    strip, add = language.prefix(written.strip, written.syntax), language.prefix(written.add, written.syntax)
    return ArcFilter(pattern, strip, add, written.deny, written.place, given=written)
