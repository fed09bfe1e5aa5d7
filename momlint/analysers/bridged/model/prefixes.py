"""Indexes filters by their literal prefix. A filter without one has the empty prefix and is always a candidate."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache

from momlint.analysers.bridged.matching.patterns import Pattern, Tokens, subtree, whole
from momlint.analysers.bridged.model.arc_filters import ArcFilter


@lru_cache(maxsize=100_000)
def prefix_of(pattern: Pattern | None) -> Tokens:
    """Return a prefix of every topic that a filter matches. None matches all topics."""
    if pattern is None:
        return ()
    tokens = []
    # A topic may end at an accepting position, so later tokens are optional.
    for item in pattern.items[: min(pattern.ends, default=None)]:
        if item.kind != "is":
            break
        tokens.append(item.token)
    return tuple(tokens)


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
    """A trie that maps prefixes to numbers. The initial prefixes are numbered from 0."""

    __slots__ = ("_here", "_next")

    def __init__(self, prefixes: Iterable[Tokens] = ()) -> None:
        self._here: list[int] = []
        self._next: dict[str, PrefixIndex] = {}
        for number, prefix in enumerate(prefixes):
            self.add(prefix, number)

    def add(self, prefix: Tokens, number: int) -> None:
        """Store a number under a prefix."""
        node = self
        for token in prefix:
            if token not in node._next:
                node._next[token] = PrefixIndex()
            node = node._next[token]
        node._here.append(number)

    def along(self, prefix: Tokens) -> list[int]:
        """Return the sorted numbers whose prefix is compatible with a topic that begins with `prefix`."""
        numbers: list[int] = []
        node = self
        for token in prefix:
            numbers += node._here
            if token not in node._next:
                return sorted(set(numbers)) if len(numbers) > 1 else numbers
            node = node._next[token]
        below = [node]
        for descendant in below:
            numbers += descendant._here
            below += descendant._next.values()
        return sorted(set(numbers))
