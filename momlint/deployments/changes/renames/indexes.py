"""Indexes names and mentions, so that a change which renames something in every file takes linear time."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator
from typing import Final

from momlint.deployments.changes.renames.mentions import WILDCARD, NameMention

_WORD: Final = re.compile(r"\w+")
#: Stands for every name, and for every broker, in the key of an index.
_ANY: Final = None


class NamesByWord:
    """Some names, each under its rarest word. A filter, or a name without a word, is a candidate for any text."""

    def __init__(self, names: Collection[str]) -> None:
        counts = Counter(word for name in names for word in _WORD.findall(name))
        self._names: dict[str | None, list[str]] = defaultdict(list)
        for name in names:
            words = () if WILDCARD.search(name) else _WORD.findall(name)
            self._names[min(words, key=counts.__getitem__, default=_ANY)].append(name)

    def candidates(self, text: str) -> Iterator[str]:
        """Yield the names that a text may contain."""
        for word in (_ANY, *set(_WORD.findall(text))):
            yield from self._names.get(word, ())


class MentionIndex:
    """Mentions by their name or their variable, and by their brokers. A search keeps their order."""

    def __init__(self, mentions: Iterable[NameMention] = ()) -> None:
        self._mentions: list[NameMention] = []
        self._positions: dict[tuple[Hashable, Hashable], list[int]] = defaultdict(list)
        for mention in mentions:
            self.add(mention)

    def add(self, mention: NameMention) -> None:
        """Add a mention."""
        name = "filter" if WILDCARD.search(mention.name) else ("name", mention.name)
        for key in (_ANY, name, ("variable", mention.variable)):
            for broker in (_ANY, *(mention.brokers or ["unknown"])):
                self._positions[key, broker].append(len(self._mentions))
        self._mentions.append(mention)

    def near(self, edited: NameMention) -> Iterator[NameMention]:
        """Yield the mentions that may be at a broker of the `edited` one."""
        return self._find([_ANY], edited)

    def named(self, name: str, edited: NameMention) -> Iterator[NameMention]:
        """Yield those of them that may meet a name or a filter."""
        return self._find([_ANY] if WILDCARD.search(name) else [("name", name), "filter"], edited)

    def setting(self, variables: Iterable[str], edited: NameMention) -> Iterator[NameMention]:
        """Yield those of them that set one of some variables."""
        return self._find([("variable", variable) for variable in variables], edited)

    def _find(self, keys: Iterable[Hashable], edited: NameMention) -> Iterator[NameMention]:
        brokers = ["unknown", *edited.brokers] if edited.brokers else [_ANY]
        positions: set[int] = set()
        for key in keys:
            for broker in brokers:
                positions.update(self._positions.get((key, broker), ()))
        return (self._mentions[position] for position in sorted(positions))
