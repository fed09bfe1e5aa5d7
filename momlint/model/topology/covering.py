"""Finds the topics that a filter covers, in a routed topology."""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.base.name_patterns import NameIndex, NamePattern
from momlint.base.regex import expression_in
from momlint.model.network.topics import FilterSyntax, Words, covered, normal, quoted, words_of
from momlint.model.topology.syntaxes import SEPARATORS, WILDCARDS, Syntax, has_wildcards, misplaced_wildcard

_LEVEL_SYNTAXES = {
    "mqtt": FilterSyntax("/", "+", "#", matches_parent=True, reserved=("$",)),
    "nats": FilterSyntax(".", "*", ">"),
}


def is_filter(text: str, syntax: Syntax) -> bool:
    """Return whether a key is a valid filter with a wildcard. Any other key is a label or one topic."""
    return has_wildcards(text, syntax) and misplaced_wildcard(text, syntax) is None


def covers(wide: str, narrow: str, syntax: Syntax) -> bool:
    """Return whether a key equals a topic or filter, or is a filter that matches all its topics."""
    if wide == narrow or not is_filter(wide, syntax):
        return wide == narrow
    if syntax in _LEVEL_SYNTAXES:
        return _LEVEL_SYNTAXES[syntax].covers(wide, narrow)
    if syntax == "kafka" and (expression := expression_in(wide)) is not None:
        return not has_wildcards(narrow, syntax) and _matches_expression(expression, narrow)
    if syntax == "kafka" and expression_in(narrow) is not None:
        return wide == "*"
    return covered(_words(narrow, syntax), [_words(wide, syntax)])


class TopicIndex:
    """Finds the topics and filters that a filter covers, and compares it only with those that share its literals."""

    def __init__(self, topics: Iterable[str], syntax: Syntax) -> None:
        self._index = NameIndex(topics)
        self._syntax = syntax

    def covered_by(self, wide: str) -> list[str]:
        """Return the covered topics in their order."""
        literals = ["", ""]
        if self._syntax != "kafka" or expression_in(wide) is None:
            # A wildcard for several levels may also match none, and then takes its separator with it.
            separator = re.escape(SEPARATORS[self._syntax])
            wildcards = re.escape("".join(sorted(WILDCARDS[self._syntax])))
            literals = re.split(f"{separator}?[{wildcards}]{separator}?", wide)
        outline = NamePattern(tuple(literals), (None,) * (len(literals) - 1))
        candidates = (self._index.names[position] for position in self._index.candidates(outline))
        return [topic for topic in candidates if covers(wide, topic, self._syntax)]


def _words(text: str, syntax: Syntax) -> Words:
    """Convert an AMQP, JMS or Kafka filter to an AMQP pattern. Each character of a Kafka name is a word."""
    if syntax == "kafka":
        return normal({"*": "#", "?": "*"}.get(character) or quoted(character) for character in text)
    if syntax == "amqp":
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
