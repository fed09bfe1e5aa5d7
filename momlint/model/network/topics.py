"""The topic algebra of the products: matches, intersects and compares patterns.

A pattern is a tuple of words, as in AMQP. ``*`` matches one word and ``#`` matches any number of words. Callers use
`quoted` to escape a literal word that looks like a wildcard. `FilterSyntax` compares the text of MQTT and NATS filters
in linear time, which is possible because only their last level can match several words.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from functools import lru_cache
from typing import Final, NamedTuple, TypeAlias, TypeVar

from momlint.base.word_index import WordIndex
from momlint.model.facts.syntaxes import SYNTAXES, TopicSyntax

Entry = TypeVar("Entry")

#: The largest number of filters of one bridge that are tested for overlap.
MAX_FILTERS: Final = 1_000

#: The words of a pattern, or of a key.
Words: TypeAlias = tuple[str, ...]

EVERYTHING: Final[Words] = ("#",)
#: The largest number of patterns in an intersection.
_MAX_PATTERNS: Final = 64
#: The largest number of automaton states that the search for an example key visits.
_MAX_STATES: Final = 20_000


class FilterSyntax(NamedTuple):
    """The separator and wildcards of a protocol. `single` matches one level, and `rest` all remaining levels.

    With `matches_parent`, `rest` also matches no level. A leading wildcard matches no topic with a `reserved` prefix.
    """

    separator: str
    single: str
    rest: str
    matches_parent: bool = False
    reserved: tuple[str, ...] = ()

    def covers(self, wide: str, narrow: str) -> bool:
        """Return whether `wide` matches every topic that `narrow` matches."""
        left, right = wide.split(self.separator), narrow.split(self.separator)
        if narrow.startswith(self.reserved) and left[0] in (self.single, self.rest):
            return False
        for index, level in enumerate(left):
            if level == self.rest:
                return self.matches_parent or index < len(right)
            if index >= len(right) or right[index] == self.rest or level not in (self.single, right[index]):
                return False
        return len(left) == len(right)

    def overlap(self, pattern: str, other: str) -> bool:
        """Return whether some topic matches both filters."""
        return self.intersection(pattern, other) is not None

    def intersection(self, pattern: str, other: str) -> str | None:
        """Return the filter for the topics that match both filters, or None if there are none."""
        if pattern.startswith(self.reserved) != other.startswith(self.reserved):
            return None
        left, right = pattern.split(self.separator), other.split(self.separator)
        levels: list[str] = []
        for first, second in zip(left, right, strict=False):
            if self.rest in (first, second):
                return self.separator.join(levels + (right if first == self.rest else left)[len(levels) :])
            if first != second and self.single not in (first, second):
                return None
            levels.append(second if first == self.single else first)
        extra = left[len(levels) :] or right[len(levels) :]
        return self.separator.join(levels) if not extra or (self.matches_parent and extra == [self.rest]) else None


def _filters_of(syntax: TopicSyntax) -> FilterSyntax:
    reserved = ("$",) if syntax.has_dollar_topics else ()
    return FilterSyntax(syntax.separator, syntax.single, syntax.rest, syntax.rest_matches_parent, reserved)


#: The syntaxes in which only the last level of a valid filter can match several levels.
LINEAR_FILTERS: Final = {
    name: _filters_of(facts)
    for name, facts in SYNTAXES.items()
    if facts.inner_rest == "invalid" and not facts.has_key_expressions
}
MQTT_FILTERS: Final = LINEAR_FILTERS["mqtt"]
_overlap = lru_cache(maxsize=1024)(MQTT_FILTERS.overlap)


def may_overlap(patterns: Iterable[str]) -> bool:
    """Return whether the levels before the first wildcard of one filter also begin another."""
    starts = sorted([f"{pattern}/".partition("+")[0].partition("#")[0] for pattern in patterns])
    return any(map(str.startswith, starts[1:], starts))


def layers_of(groups: Iterable[list[Entry]], pattern_of: Callable[[Entry], str]) -> list[list[Entry]]:
    """Put each group of filters into the first layer that it does not overlap.

    A broker that sends a copy for each matching filter behaves as if each layer were a bridge of its own. The readers
    and the designs both use this.
    """
    layers: list[list[Entry]] = []
    for group in groups:
        for layer in layers:
            if not any(_overlap(pattern_of(entry), pattern_of(other)) for entry in group for other in layer):
                layer.extend(group)
                break
        else:
            layers.append([*group])
    return layers


def is_doubtful_overlap(earlier: str, later: str, *, renames_alike: bool) -> bool:
    """Return whether two filters overlap, other than as a redundant filter (MOM805) or as the fix for one."""
    is_exception = MQTT_FILTERS.covers(later, earlier) and not renames_alike
    return _overlap(earlier, later) and not MQTT_FILTERS.covers(earlier, later) and not is_exception


class TooMany(Exception):
    """An operation on patterns exceeded its size limit."""


def words_of(key: str) -> Words:
    """Split a binding key into words. An empty key has no words."""
    return normal(key.split(".")) if key else ()


def glob_words(glob: str) -> Words:
    """Return the pattern that has a word for each character of a Kafka filter, such as ``("a", "#")`` for ``a*``."""
    return tuple({"*": "#", "?": "*"}.get(sign) or quoted(sign) for sign in glob)


def literal(key: str) -> Words:
    """Return the pattern that matches only `key`."""
    return tuple(quoted(word) for word in key.split(".")) if key else ()


def has_wildcard(pattern: str | Words) -> bool:
    """Return whether a pattern has a wildcard word, or whether its text contains a wildcard sign."""
    return "*" in pattern or "#" in pattern


def literals(pattern: Words) -> set[str]:
    """Return the words of a pattern that are not wildcards."""
    return set(pattern) - {"*", "#"}


def quoted(word: str) -> str:
    """Escape a word so that it is not read as a wildcard."""
    return {"*": "%2A", "#": "%23", "+": "%2B", ">": "%3E", "": ""}.get(word, word)


def normal(words: Iterable[str]) -> Words:
    """Normalise each run of adjacent wildcards: every ``*`` comes first, followed by at most one ``#``."""
    result: list[str] = []
    rest = False
    for word in words:
        if word == "#":
            rest = True
        elif word == "*":
            result.append(word)
        else:
            if rest:
                result.append("#")
                rest = False
            result.append(word)
    return (*result, "#") if rest else tuple(result)


@lru_cache(maxsize=20_000)
def shared(one: Words, other: Words) -> tuple[Words, ...]:
    """Return the intersection of two patterns as a union of patterns. Raise `TooMany` if it is too large."""
    if EVERYTHING in (one, other):
        return (other if one == EVERYTHING else one,)
    patterns = tuple(sorted(normal(words) for words in _shared(one, other)))
    return tuple(words for number, words in enumerate(patterns) if not covered(words, patterns[:number]))


@lru_cache(maxsize=50_000)
def _shared(pattern: Words, other: Words) -> frozenset[Words]:
    """Return patterns that together match exactly the keys that both patterns match.

    Raise `TooMany` if that takes more than `_MAX_PATTERNS` patterns.
    """
    if not pattern or not other:
        left = pattern or other
        return frozenset([()]) if all(word == "#" for word in left) else frozenset()
    common: set[Words] = set()
    if pattern[0] == "#" and other[0] == "#":
        common.update(("#", *rest) for rest in _shared(pattern[1:], other))
        common.update(("#", *rest) for rest in _shared(pattern, other[1:]))
    elif pattern[0] == "#" or other[0] == "#":
        many, single = (pattern, other) if pattern[0] == "#" else (other, pattern)
        common.update(_shared(many[1:], single))
        common.update((single[0], *rest) for rest in _shared(many, single[1:]))
    elif pattern[0] == other[0] or "*" in (pattern[0], other[0]):
        word = other[0] if pattern[0] == "*" else pattern[0]
        common.update((word, *rest) for rest in _shared(pattern[1:], other[1:]))
    if len(common) > _MAX_PATTERNS:
        raise TooMany
    return frozenset(common)


def _closed(pattern: Words, places: Iterable[int] = (0,)) -> frozenset[int]:
    """Return the `places` in a pattern, and those that follow if a ``#`` matches no word.

    A place is an index into the pattern. A set of places is a state of the automaton that matches it.
    """
    reached = [*places]
    for place in reached:
        if place < len(pattern) and pattern[place] == "#":
            reached.append(place + 1)
    return frozenset(reached)


def _step(pattern: Words, places: frozenset[int], word: str) -> frozenset[int]:
    """Return the places that the automaton of a pattern reaches after it reads `word`."""
    reached = set()
    for place in places:
        if place == len(pattern):
            continue
        if pattern[place] == "#":
            reached.add(place)
        elif pattern[place] in ("*", word):
            reached.add(place + 1)
    return _closed(pattern, reached)


def matches(pattern: Words, key: Words) -> bool:
    """Return whether a pattern matches a routing key."""
    places = _closed(pattern)
    for word in key:
        places = _step(pattern, places, word)
    return len(pattern) in places


def subsumes(wide: Words, narrow: Words) -> bool:
    """Return whether `wide` covers `narrow` word by word. This is faster than `covered`, but misses unusual cases."""
    places = _closed(wide)
    for word in narrow:
        usable = (place for place in places if word != "#" or wide[place : place + 1] == EVERYTHING)
        places = _step(wide, frozenset(usable), word)
    return len(wide) in places


def example(pattern: Words, without: Collection[Words] = ()) -> Words | None:
    """Return a shortest key that matches `pattern` and no pattern in `without`, or None.

    The key is empty only if the pattern is empty. Raise `TooMany` if the search space is too large.
    """
    if EVERYTHING in without or pattern in without:
        return None
    named = set(pattern).union(*without)
    spare_words = ("x", "y", "z", "other", *(f"x{number}" for number in range(len(named) + 1)))
    fresh = next(word for word in spare_words if word not in named)
    # The fresh word is the best choice for every wildcard, so the other words of `without` never occur.
    patterns, words = (pattern, *_relevant(pattern, without)), (fresh, *sorted(literals(pattern)))
    # Search breadth first. A state has the places of every pattern, and `pattern` comes first.
    first = tuple(_closed(candidate) for candidate in patterns)
    seen = {first}
    waiting: list[tuple[tuple[frozenset[int], ...], Words]] = [(first, ())]
    for state, key in waiting:
        ends = [len(candidate) in places for candidate, places in zip(patterns, state, strict=True)]
        # Accept a key that only `pattern` matches. The empty key counts only for the empty pattern.
        if ends[0] and not any(ends[1:]) and (key or pattern == ()):
            return key
        for word in words:
            after = tuple(_step(candidate, places, word) for candidate, places in zip(patterns, state, strict=True))
            if after[0] and (after not in seen or not key):
                seen.add(after)
                waiting.append((after, (*key, word)))
        if len(seen) > _MAX_STATES:
            raise TooMany
    return None


def _relevant(pattern: Words, others: Iterable[Words]) -> list[Words]:
    """Return the patterns that can help to cover `pattern` (see `WordIndex`)."""
    return [*filter({*pattern, "*", "#"}.issuperset, others)]


def covered(pattern: Words, others: Collection[Words]) -> bool:
    """Return whether `others` match every key that `pattern` matches. Return False if the search is too large."""
    if pattern in others or EVERYTHING in others:
        return True
    others = _relevant(pattern, others)
    if not others:
        return False
    if not has_wildcard(pattern):
        return any(matches(other, pattern) for other in others)
    # `example` skips the empty key, so check it here.
    if matches(pattern, ()) and not any(matches(other, ()) for other in others):
        return False
    try:
        return example(pattern, others) is None
    except TooMany:
        return False


class Covering:
    """A growing union of patterns. The cost of a query does not depend on the unrelated patterns."""

    def __init__(self) -> None:
        self._patterns: list[Words] = []
        self._index = WordIndex()

    def covers(self, pattern: Words) -> bool:
        """Return whether the union matches every key that `pattern` matches."""
        return covered(pattern, [self._patterns[number] for number in self._index.within(pattern)])

    def add(self, pattern: Words) -> bool:
        """Add a pattern, and return whether it matches a new key."""
        if self.covers(pattern):
            return False
        self._index.add(literals(pattern), len(self._patterns))
        self._patterns.append(pattern)
        return True


def meet(ones: Iterable[Words], others: Collection[Words]) -> bool:
    """Return whether some key matches a pattern in both collections. May raise `TooMany`."""
    return any(shared(pattern, other) for pattern in ones for other in others)


def may_meet(ones: Iterable[Words], others: Collection[Words]) -> bool:
    """Like `meet`, but return True if the comparison is too large."""
    try:
        return meet(ones, others)
    except TooMany:
        return True


NATS_FILTERS: Final = LINEAR_FILTERS["nats"]
