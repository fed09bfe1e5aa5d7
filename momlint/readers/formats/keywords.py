"""Searches many files for many keywords.

One substring search for each keyword takes far longer than reading the file. The files of a repository share most of
their words, so this module splits a file into words and searches only those that it has not seen before.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable

_LETTERS = bytes(code if bytes([code]).islower() else ord(" ") for code in range(256))
#: Limits on memory: the bytes that are split at once, and the total length of the remembered words.
_CHUNK, _MAX_REMEMBERED = 1 << 20, 2 << 20


class Keywords:
    """A set of lower-case keywords. ``a&b`` requires both parts. Each keyword must contain a letter."""

    def __init__(self, keywords: Iterable[bytes]) -> None:
        # A keyword can occur only where its longest run of letters is inside a word.
        self._by_anchor: dict[bytes, set[bytes]] = defaultdict(set)
        # The shortest part is tested first, because the anchor is usually in another one.
        self._parts = {keyword: sorted(keyword.split(b"&"), key=len) for keyword in keywords}
        for keyword in self._parts:
            self._by_anchor[max(keyword.translate(_LETTERS).split(), key=len)].add(keyword)
        self._overlap = max(map(len, self._by_anchor))
        self._anchors = re.compile(_any_of(self._by_anchor))
        self._unrelated: set[bytes] = set()
        self._related: dict[bytes, list[bytes]] = {}
        self._remembered = 0

    def found_in(self, lowered: bytes) -> set[bytes]:
        """Return the keywords that occur in lower-case text."""
        possible: set[bytes] = set()
        for start in range(0, len(lowered), _CHUNK):
            words = lowered[start : start + _CHUNK + self._overlap].translate(_LETTERS).split()
            for word in set(words) - self._unrelated:
                possible.update(self._related.get(word) or self._learn(word))
        return {keyword for keyword in possible if -1 not in map(lowered.find, self._parts[keyword])}

    def _learn(self, word: bytes) -> list[bytes]:
        """Return and remember the keywords whose anchor is inside a word."""
        self._remembered += len(word)
        if self._remembered > _MAX_REMEMBERED:
            self._unrelated, self._related, self._remembered = set(), {}, 0
        if not self._anchors.search(word):
            self._unrelated.add(word)
            return []
        keywords = [keyword for anchor, several in self._by_anchor.items() if anchor in word for keyword in several]
        self._related[word] = keywords
        return keywords


def _any_of(words: Iterable[bytes]) -> bytes:
    """Return a pattern for any of the words. Grouping them by their first letter makes it several times faster."""
    rests: dict[bytes, list[bytes]] = defaultdict(list)
    for word in words:
        rests[word[:1]].append(word[1:])
    return b"|".join(b"%s(?:%s)" % (first, b"|".join(rest)) for first, rest in rests.items())
