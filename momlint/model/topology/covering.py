"""Decides whether a filter covers or overlaps another, if both are text in one syntax.

It picks the comparison of `momlint.model.network.topics` that fits the syntax. A filter in a second syntax, or one that
follows a rewrite, needs the automata of `momlint.model.bridged.topic_sets`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from momlint.base.regex import expression_in
from momlint.model.facts.syntaxes import SYNTAXES, KeySyntax, Syntax, TopicSyntax, has_wildcards, misplaced_wildcard
from momlint.model.network.topics import (
    EVERYTHING,
    LINEAR_FILTERS,
    TooMany,
    Words,
    covered,
    glob_words,
    may_meet,
    normal,
    quoted,
    shared,
    words_of,
)
from momlint.model.topology import key_expressions

#: The characters of a Kafka topic, and the wildcards of a filter.
_KAFKA_FILTER: Final = re.compile(r"[A-Za-z0-9._*?-]+")
#: A NATS subject has no white space and no empty token.
_INVALID_SUBJECT: Final = re.compile(r"\s|^\.|\.\.|\.$")


def is_impossible(text: str, facts: TopicSyntax) -> bool:
    """Return whether a NATS subject or a Kafka topic cannot have this name, or match it as a filter."""
    if facts.refuses_blanks:
        return _INVALID_SUBJECT.search(text) is not None
    return not (facts.has_levels or expression_in(text) or _KAFKA_FILTER.fullmatch(text))


def is_filter(text: str, syntax: KeySyntax) -> bool:
    """Return whether a key is a valid filter with a wildcard. Any other key is a label or one topic."""
    return has_wildcards(text, syntax) and misplaced_wildcard(text, syntax) is None


def covers(wide: str, narrow: str, syntax: KeySyntax) -> bool:
    """Return whether a key equals a topic or filter, or is a filter that matches all its topics."""
    if wide == narrow or not is_filter(wide, syntax):
        return wide == narrow
    facts = SYNTAXES[syntax]
    if facts.has_key_expressions:
        return key_expressions.includes(wide, narrow)
    if syntax in LINEAR_FILTERS:
        # A topic has at least one level, so `#` means `+/#`.
        return LINEAR_FILTERS[syntax].covers(wide, facts.below_parent if narrow == facts.rest else narrow)
    if facts.has_regex and (expression := expression_in(wide)) is not None:
        return not has_wildcards(narrow, syntax) and _matches_expression(expression, narrow)
    if facts.has_regex and expression_in(narrow) is not None:
        return wide == facts.rest
    words = _words(narrow, facts)
    if words == EVERYTHING and not facts.has_empty_topic:
        words = ("*", "#")
    return covered(words, [_words(wide, facts)])


def overlap(key: str, other: str, syntax: KeySyntax) -> bool:
    """Return whether some topic matches two keys."""
    if key == other or not (is_filter(key, syntax) and is_filter(other, syntax)):
        return covers(key, other, syntax) or covers(other, key, syntax)
    facts = SYNTAXES[syntax]
    if facts.has_key_expressions:
        return key_expressions.intersects(key, other)
    if syntax in LINEAR_FILTERS:
        return LINEAR_FILTERS[syntax].overlap(key, other)
    if facts.has_regex and (expression_in(key) is not None or expression_in(other) is not None):
        return _expressions_overlap(as_expression(key), as_expression(other))
    return may_meet([_words(key, facts)], [_words(other, facts)])


def common_filters(key: str, other: str, syntax: Syntax) -> list[str]:
    """Return filters for the topics that two overlapping keys share, or none if momlint cannot write them."""
    if covers(key, other, syntax):
        return [other]
    if covers(other, key, syntax):
        return [key]
    if syntax in LINEAR_FILTERS:
        common = LINEAR_FILTERS[syntax].intersection(key, other)
        return [common] if common else []
    facts = SYNTAXES[syntax]
    if facts.has_regex and (expression_in(key) is not None or expression_in(other) is not None):
        return []
    try:
        patterns = shared(_words(key, facts), _words(other, facts))
    except TooMany:
        return []
    spellings = {"#": facts.rest, "*": facts.single} | {quoted(sign): sign for sign in "#+>"}
    return [facts.join(spellings.get(word, word) for word in pattern) for pattern in patterns]


class TopicIndex:
    """Finds the keys that overlap a key, and compares it only with those that can have its literal levels."""

    def __init__(self, topics: Iterable[str], syntax: KeySyntax) -> None:
        self._topics = list(topics)
        self._syntax = syntax
        self._by_literal: dict[tuple[int, str], set[int]] = {}
        self._filters: dict[int, dict[int, str]] = {}
        # The filters that have no literal at a level.
        self._open: dict[int, set[int]] = {}
        for number, topic in enumerate(self._topics):
            literals = _literal_levels(topic, syntax)
            for literal in literals.items():
                self._by_literal.setdefault(literal, set()).add(number)
            if has_wildcards(topic, syntax):
                self._filters[number] = literals

    def overlapping(self, key: str) -> list[str]:
        """Return the overlapping keys in their order."""
        allowed = []
        for level, word in _literal_levels(key, self._syntax).items():
            if level not in self._open:
                self._open[level] = {number for number, literals in self._filters.items() if level not in literals}
            allowed.append((self._by_literal.get((level, word), set()), self._open[level]))
        allowed.sort(key=lambda sets: sum(map(len, sets)))
        numbers = set.union(*allowed[0]) if allowed else set(range(len(self._topics)))
        for with_word, with_wildcard in allowed[1:]:
            numbers = (numbers & with_word) | (numbers & with_wildcard)
        candidates = (self._topics[number] for number in sorted(numbers))
        return [topic for topic in candidates if overlap(key, topic, self._syntax)]


def _literal_levels(key: str, syntax: KeySyntax) -> dict[int, str]:
    """Return the levels that all topics of a key share, by their index from the start or, if negative, from the end."""
    facts = SYNTAXES[syntax]
    if facts.has_regex and expression_in(key) is not None:
        return {}
    if facts.has_key_expressions:
        levels = list(key_expressions.levels_of(key))
        wildcards = frozenset(filter(key_expressions.is_wildcard, levels))
    else:
        levels = facts.split(key)
        wildcards = facts.wildcards if is_filter(key, syntax) else frozenset()
    of_any_length = wildcards & {facts.rest, key_expressions.ANY_LEVELS}
    literals = {}
    for indices in (range(len(levels)), range(-1, -len(levels) - 1, -1)):
        for index in indices:
            if levels[index] in of_any_length:
                break
            if levels[index] not in wildcards:
                literals[index] = levels[index]
    return literals


def as_expression(text: str) -> str:
    """Convert a Kafka filter to a regular expression, such as ``orders[.].*`` for ``orders.*``.

    A name needs no backslash, so the result is the same in properties, YAML and JSON.
    """
    signs = {"*": ".*", "?": ".", ".": "[.]", "-": "-"}
    return expression_in(text) or "".join(signs.get(character) or re.escape(character) for character in text)


def _expressions_overlap(key: str, other: str) -> bool:
    from momlint.base.regex.automata import share_a_name
    from momlint.base.regex.syntax import Malformed, Unsupported

    try:
        return share_a_name(key, other)
    except (Malformed, Unsupported):
        return False  # Resolution reports the expression.


def _words(text: str, facts: TopicSyntax) -> Words:
    """Convert an AMQP, JMS or Kafka filter to an AMQP pattern. Each character of a Kafka name is a word."""
    if not facts.has_levels:
        return normal(glob_words(text))
    if facts.inner_rest == "wildcard":
        return words_of(text)
    *levels, last = (level if level in ("*", ">") else quoted(level) for level in text.split("."))
    return normal([*levels, "#" if last == ">" else last])


def _matches_expression(expression: str, topic: str) -> bool:
    from momlint.base.regex.automata import automaton_of
    from momlint.base.regex.syntax import Malformed, Unsupported

    try:
        states = automaton_of(expression)
    except (Malformed, Unsupported):
        return False  # Resolution reports the expression.
    state: int | None = 0
    for character in topic:
        if state is None:
            return False
        state = next((target for characters, target in states[state].moves if character in characters), None)
    return state is not None and states[state].accepts
