"""Finds the filters, topics and prefixes that a product refuses, or that are written for another product.

MQTT allows ``+`` and ``#`` only as a whole level of a filter, and never in a topic. NATS allows ``>`` only as the last
token, and no white space or empty token. A Kafka topic has only letters, digits, ``.``, ``_`` and ``-``. AMQP and JMS
read a wildcard in any other place as text.

``plant/#`` for NATS and ``.*`` for Kafka are written for another product. `fitting_forms` rewrites such a filter.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.regex import ALPHABET, expression_in
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import SYNTAXES, KeySyntax, Syntax, misplaced_wildcard, regex_in
from momlint.model.topology.covering import is_impossible

#: The parts of a regular expression that a Kafka filter can state too.
_GLOBS: Final = {r"\.": ".", ".*": "*", ".+": "?*"}
_GLOB_SIGNS: Final = frozenset(ALPHABET + "*?")
#: The wildcards of all syntaxes with levels.
_SIGNS: Final[tuple[str, ...]] = ("*", "#", "+", ">")


class FilterMistake(NamedTuple):
    """Why a text is invalid, and how to correct it."""

    message: str
    help: str

    def at(self, place: Place) -> Draft:
        """Return the finding for the text at a place."""
        return Draft("MOM102", place, self.message, self.help)


def filter_mistake(text: str, syntax: Syntax, *, is_own_syntax: bool = True) -> FilterMistake | None:
    """Return the mistake of a filter that no broker accepts, or None. One for another protocol gets MOM806 instead.

    A syntax that is not the topology's own only supplies the wildcards, and does not limit the names.
    """
    if foreign_signs(text, syntax):
        return None
    mistake = regex_mistake(text, syntax) or wildcard_mistake(text, syntax)
    return mistake or (_name_mistake(text, syntax) if is_own_syntax else None)


def regex_mistake(text: str, syntax: KeySyntax) -> FilterMistake | None:
    """Return the mistake of a filter that is a Kafka regular expression and cannot be compiled, or None."""
    if (expression := regex_in(text, syntax)) is not None:
        from momlint.base.regex.automata import automaton_of
        from momlint.base.regex.syntax import Malformed, Unsupported

        try:
            automaton_of(expression)
        except (Malformed, Unsupported) as error:
            return FilterMistake(phrase("unusable-regex", why=error), "correct or simplify the expression")
    return None


def wildcard_mistake(text: str, syntax: KeySyntax) -> FilterMistake | None:
    """Return the mistake of a filter with a wildcard where its syntax allows none, or None."""
    facts = SYNTAXES[syntax]
    levels = facts.split(text) if facts.has_levels and facts.reserves_signs else []
    if any(len(level) > 1 and not facts.wildcards.isdisjoint(level) for level in levels):
        help_ = "separate the wildcard from its neighbours with `/`"
        return FilterMistake(phrase("wildcard-inside-level", filter=text), help_)
    if wildcard := misplaced_wildcard(text, syntax):
        message = phrase("wildcard-not-last", filter=text, wildcard=wildcard)
        return FilterMistake(message, "use a single-level wildcard there")
    return None


def prefix_mistake(prefix: str, syntax: Syntax, *, is_own_syntax: bool = True) -> FilterMistake | None:
    """Return the mistake of a prefix with which no topic can start, or None. See `filter_mistake`."""
    facts = SYNTAXES[syntax]
    # The last level of a prefix is not complete, and neither is the empty one after a final separator.
    parts = prefix if facts.reserves_signs else facts.split(prefix)[:-1]
    if not facts.wildcards.isdisjoint(parts):
        return FilterMistake(phrase("wildcard-in-plain-prefix", prefix=prefix), "remove the wildcard")
    return _name_mistake(prefix.removesuffix(facts.separator), syntax) if prefix and is_own_syntax else None


def _name_mistake(text: str, syntax: Syntax) -> FilterMistake | None:
    facts = SYNTAXES[syntax]
    if not is_impossible(text, facts):
        return None
    help_ = "use letters, digits, `.`, `_` and `-`"
    if facts.refuses_blanks:
        help_ = "remove the white space or the empty token"
    return FilterMistake(phrase("impossible-name", name=text, syntax=facts.title), help_)


def foreign_signs(text: str, syntax: Syntax) -> list[str]:
    """Return the wildcards and separators in a filter that belong to another protocol."""
    facts = SYNTAXES[syntax]
    if not facts.has_levels:
        return []
    words = facts.split(text)
    wrong: list[str] = [sign for sign in _SIGNS if sign in words and sign not in facts.wildcards]
    if facts.separator in text:
        return wrong
    # A filter such as `a/b` or `a.*` has another separator, and lacks the separator of its own protocol.
    if "/" in text:
        wrong.append("/")
    if "." in text and any(word in _SIGNS for word in text.split(".")):
        wrong.append(".")
    return wrong


def fitting_forms(text: str, syntax: Syntax) -> Iterator[str]:
    """Yield the filters in `syntax` that a text may stand for: first with its own separators, then with others."""
    if not SYNTAXES[syntax].has_levels:
        if expression_in(text) is None and (form := _for_kafka(text)) != text:
            yield form
        return
    separator = SYNTAXES[syntax].separator
    other = "." if separator == "/" else "/"
    for candidate in dict.fromkeys((text, text.replace(other, separator))):
        if (form := _with_own_wildcards(candidate, syntax)) != text:
            yield form


def matches_no_mirrored_topic(text: str) -> bool:
    """Return whether a Kafka filter has a sign that no topic has, or only fits the internal topics of Kafka."""
    return expression_in(text) is None and (text.startswith(".") or not _GLOB_SIGNS.issuperset(text))


def _with_own_wildcards(text: str, syntax: Syntax) -> str:
    facts = SYNTAXES[syntax]
    own = {"+": facts.any_level, "*": facts.any_level, "#": facts.rest, ">": facts.rest}
    return facts.separator.join(own.get(word, word) for word in text.split(facts.separator))


def _for_kafka(text: str) -> str:
    """Read a text as an item of MirrorMaker's ``topics``, or else as the filter of a protocol with levels."""
    expression = re.sub(r"\s*,\s*", "|", text)
    glob = re.sub(r"\\\.|\.[*+]", lambda part: _GLOBS[part[0]], expression.removeprefix("^").removesuffix("$"))
    # Any other `*` or `?` of an expression repeats what precedes it.
    if _GLOB_SIGNS.issuperset(glob) and (_GLOB_SIGNS.issuperset(text) or not re.search(r"\?|(?<!\.)\*", text)):
        return glob
    levels = _with_own_wildcards(text.replace("/", "."), "kafka")
    return levels if _GLOB_SIGNS.issuperset(levels) else f"/{expression}/"
