"""Matches names and keys that may hold placeholders, such as ``/shop/${Environment}/bus``, and ranks the matches.

The *shape* of a name is its text with each run of placeholders replaced by one marker.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import Generic, NamedTuple, TypeVar

from momlint.base.labels import VARIANT_WORDS

T = TypeVar("T")

_PLACEHOLDERS = re.compile(r"(?:\$\{[^{}]*\})+")
#: Stands for one or more placeholders in a shape.
_GAP = "\0"
#: Splits ``SQSOrderQueue2`` into ``SQS``, ``Order``, ``Queue`` and ``2``.
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")
#: Words that unrelated deployments use too.
_COMMON = (
    "alarm alarms alert alerts alias api app application arn aws bucket bus central cloudwatch common custom dead "
    "default demo destination dlq east event eventbridge eventbus events example export fifo function handler id "
    "infra input key kms lambda letter main message messages my name north notification notifications output "
    "parameter queue role rule sample serverless service shared sns source south sqs stack state target terraform "
    "tfstate topic url west"
)
_COMMON_WORDS = frozenset(_COMMON.split()) | VARIANT_WORDS


class NameMatch(NamedTuple):
    """What two matching names have in common. A greater value is a closer match."""

    #: The number of literal characters, and of words that are not common.
    length: int
    rare_words: int
    #: Whether both names have their placeholders in the same places, and whether neither has any.
    is_same_shape: bool
    is_constant: bool


def words_in(text: str) -> list[str]:
    """Return the words of a text in lower case."""
    return [word.lower() for word in _WORD.findall(text)]


def shape_of(name: str) -> str:
    """Return a name without the names of its placeholders."""
    return _PLACEHOLDERS.sub(_GAP, name)


def has_word(name: str) -> bool:
    """Return whether a name has more than placeholders, punctuation and abbreviations of two letters."""
    return any(len(word) > 2 for word in words_in(shape_of(name)))


class NameShapeIndex(Generic[T]):
    """Finds the entries that a name can match. Either name may have placeholders that stand for parts of the other.

    A name without a word matches nothing. A search visits only the shapes that share a rare word with the name.
    """

    def __init__(self, entries: Iterable[tuple[str, T]]) -> None:
        self._by_shape: dict[str, list[T]] = defaultdict(list)
        for name, entry in entries:
            self._by_shape[shape_of(name)].append(entry)
        words = {shape: {*words_in(shape)} for shape in self._by_shape}
        self._uses = Counter(word for shape_words in words.values() for word in shape_words)
        self._by_word: dict[str, list[str]] = defaultdict(list)
        self._patterns: dict[str, list[str]] = defaultdict(list)
        for shape, shape_words in words.items():
            for word in shape_words:
                self._by_word[word].append(shape)
            if shape_words and _GAP in shape:
                self._patterns[self._rarest(shape_words)].append(shape)

    def matches(self, name: str) -> Iterator[tuple[NameMatch, list[T]]]:
        """Yield the entries of each matching shape."""
        shape = shape_of(name)
        words = {*words_in(shape)}
        if not has_word(shape):
            return
        if shape in self._by_shape:
            yield _evidence(shape, is_same_shape=True), self._by_shape[shape]
        if _GAP in shape:
            for other in self._by_word.get(self._rarest(words), ()):
                if other != shape and _covers(shape, other):
                    yield _evidence(shape, is_same_shape=False), self._by_shape[other]
        for word in sorted(words):
            for pattern in self._patterns.get(word, ()):
                if pattern != shape and _covers(pattern, shape) and has_word(pattern):
                    yield _evidence(pattern, is_same_shape=False), self._by_shape[pattern]

    def _rarest(self, words: set[str]) -> str:
        return min(words, key=lambda word: (self._uses[word], word))


def _evidence(shape: str, *, is_same_shape: bool) -> NameMatch:
    rare = {word for word in words_in(shape) if len(word) > 2 and word not in _COMMON_WORDS and not word.isdigit()}
    return NameMatch(len(shape.replace(_GAP, "")), len(rare), is_same_shape, _GAP not in shape)


def _covers(pattern: str, shape: str) -> bool:
    """Return whether the placeholders of a pattern can stand for parts of a shape, so that the two are equal."""
    first, *middle, last = pattern.split(_GAP)
    if not shape.startswith(first):
        return False
    end = len(first)
    for part in middle:
        start = shape.find(part, end + 1)
        if start < 0:
            return False
        end = start + len(part)
    return shape.endswith(last) and len(shape) - len(last) > end
