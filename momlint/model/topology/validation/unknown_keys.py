"""Finds the key that an unknown key stands for: a similar spelling, or the word of another product."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from functools import cache
from typing import Final, NamedTuple

from momlint.base.spelling import is_near, nearest
from momlint.model.topology.validation.guessed_keys import OTHER_WORDS, WORDS_ANYWHERE, MeantKey
from momlint.model.topology.validation.slots import home_of

#: A key that is valid in another section counts as a misspelling only at this similarity or above.
_VERY_ALIKE = 0.8
_SHORT = 3
#: A part of a key in snake case, kebab case or camel case.
_PART: Final = re.compile(r"[A-Z]?[a-z0-9]+|[A-Z]+")


class UnknownKey(NamedTuple):
    """The keys that may stand in place of an unknown key, and the one that it probably stands for."""

    known: list[str]
    meant: MeantKey | None


def meant_key(path: tuple[str | int, ...], known: Collection[str]) -> MeantKey | None:
    """Return the one of the `known` keys that the unknown key at `path` stands for, or None."""
    key = str(path[-1])
    section = str(path[0]) if len(path) > 1 else ""
    if section == "topics" and path[2:3] == ("tolerate",):
        section = "failures"
    elif "site" in known and section in OTHER_WORDS:
        section = "brokers"  # A selector in any section has the attributes of a broker.
    for meant in _meanings(OTHER_WORDS.get(section, {}), key):
        if not meant.key or meant.key in known:
            return meant
    anywhere = WORDS_ANYWHERE if section in OTHER_WORDS and key not in known else {}
    if whole := next(_meanings(anywhere, key), None):
        return whole
    # Take `broker` for a misspelt `brokers`, but do not take a misplaced `recovery` for `delivery`.
    near = nearest(key, known, _VERY_ALIKE) if home_of(key) else nearest(key, known)
    if near is not None and _is_chance(key, near):
        near = None
    if near is None or not is_near(key, near, 2):
        for part in _PART.findall(key):
            if of_part := next(_meanings(anywhere, part), None):
                return of_part
    return None if near is None else MeantKey(near)


def _is_chance(key: str, near: str) -> bool:
    """Return whether a short key lies inside a longer word, as `to` does in `tool`, and not by a typing error."""
    short, long = sorted((key.lower(), near), key=len)
    return len(short) <= _SHORT and len(long) > len(short) + 1 and short not in _PART.findall(long)


def _meanings(table: Mapping[MeantKey, str], word: str) -> Iterator[MeantKey]:
    """Yield the entries of a table that list a word."""
    stem = _stem(word)
    return (meant for meant, words in table.items() if stem in _stems(words))


@cache
def _stems(words: str) -> frozenset[str]:
    return frozenset(map(_stem, words.split()))


def _stem(word: str) -> str:
    """Return a word without its case, its punctuation and a final s."""
    return "".join(filter(str.isalnum, word.lower())).removesuffix("s")
