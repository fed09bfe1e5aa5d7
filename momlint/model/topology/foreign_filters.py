"""Finds and rewrites a filter that is written for another product, such as ``plant/#`` for NATS or ``.*`` for Kafka."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.regex import ALPHABET, expression_in
from momlint.model.facts.syntaxes import SYNTAXES, Syntax

#: The parts of a regular expression that a Kafka filter can state too.
_GLOBS: Final = {r"\.": ".", ".*": "*", ".+": "?*"}
_GLOB_SIGNS: Final = frozenset(ALPHABET + "*?")
#: The wildcards of all syntaxes with levels.
_SIGNS: Final[tuple[str, ...]] = ("*", "#", "+", ">")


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
