"""Parses the SQL of a rule as far as it decides topics. The tokens and clauses follow EMQX's ``rulesql``."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

TOPIC: Final = "${topic}"
#: One token: ``-- a comment``, ``'text'``, ``"a/#"``, ``${name}``, a word, or any other single character.
_TOKEN: Final = re.compile(r"""--[^\n]*|(?:'[^']*')+|(?:"[^"]*")+|\$\{[^{}]*\}|[\w$@~]+|\S""")
_NAME: Final = re.compile(r'[A-Za-z][\w$@~]*|".*"', re.DOTALL)
_REFERENCE: Final = re.compile(r"\$\{\.?(\w+)\}")
#: The greatest nesting of ``concat`` and length of a value that are evaluated.
_MAX_DEPTH, _MAX_LENGTH = 20, 1_000


class RuleStatement(NamedTuple):
    """A rule's SQL.

    `fields` holds the value of each selected field as a topic template, or None if it depends on more than the topic.
    """

    topics: tuple[str, ...]
    fields: Mapping[str, str | None]
    has_condition: bool
    is_loop: bool

    def lacks_topic(self, template: str) -> bool:
        """Return whether an action's topic template refers to ``topic``, although the rule does not select it."""
        return "topic" in _REFERENCE.findall(template) and "topic" not in self.fields

    def applied(self, template: str, missing: str) -> str | None:
        """Return a template in terms of the message's own topic, or None if ``topic`` has an unknown value.

        `missing` replaces a ``topic`` that is not selected. Other fields without a known value stay as they are.
        """
        if "topic" in _REFERENCE.findall(template) and self.fields.get("topic", missing) is None:
            return None
        values = {"topic": missing, **self.fields}

        def value(reference: re.Match[str]) -> str:
            known = values.get(reference[1])
            return reference[0] if known is None else known

        return _REFERENCE.sub(value, template)


def parse_sql(text: str) -> RuleStatement:
    """Parse a statement. It has no topics if they cannot be found."""
    tokens = [token for token in _TOKEN.findall(text) if not token.startswith("--")]
    tokens = tokens[:-1] if tokens[-1:] == [";"] else tokens
    words = [token.upper() for token in tokens]
    start = words.index("FROM") if "FROM" in words else len(words)
    end = words.index("WHERE", start) if "WHERE" in words[start:] else len(words)
    sources = [*_split(tokens[start + 1 : end], ",")]
    is_known = all(len(source) == 1 and (_NAME.fullmatch(source[0]) or source[0][0] == "'") for source in sources)
    topics = tuple(source[0].strip("\"'") for source in sources) if is_known else ()
    return RuleStatement(topics, _fields(tokens[1:start]), end < len(words), words[:1] == ["FOREACH"])


def _split(tokens: Sequence[str], separator: str) -> Iterator[Sequence[str]]:
    """Yield the parts between the separators that are outside brackets."""
    depth = start = 0
    for position, token in enumerate(tokens):
        if token in ("(", "["):
            depth += 1
        elif token in (")", "]"):
            depth -= 1
        if token == separator and depth == 0:
            yield tokens[start:position]
            start = position + 1
    yield tokens[start:]


def _fields(tokens: Sequence[str]) -> dict[str, str | None]:
    """Evaluate the selection. A field sees the earlier ones, and replaces one with the same name."""
    fields: dict[str, str | None] = {}
    for field in _split(tokens, ","):
        if [*field] == ["*"]:
            fields["topic"] = TOPIC
        elif any(token.startswith("${") for token in field):
            fields["topic"] = None  # A placeholder may stand for any field.
        elif field and _NAME.fullmatch(field[-1]) and field[-2:-1] != ["."]:
            has_as = len(field) > 1 and field[-2].upper() == "AS"
            expression = field[:-2] if has_as else (field[:-1] or field)
            fields[field[-1].strip('"')] = _value(expression, {"topic": TOPIC, **fields}, 0)
    return fields


def _value(tokens: Sequence[str], fields: Mapping[str, str | None], depth: int) -> str | None:
    """Evaluate a string, a field, or a concatenation of these."""
    if len(tokens) == 1:
        return tokens[0].strip("'") if tokens[0].startswith("'") else fields.get(tokens[0].strip('"'))
    parts = [*_split(tokens, "+")]
    if len(parts) == 1:
        if [*tokens[:2], *tokens[-1:]] != ["concat", "(", ")"]:
            return None
        parts = [*_split(tokens[2:-1], ",")]
    if depth >= _MAX_DEPTH:
        return None
    values = [_value(part, fields, depth + 1) for part in parts]
    text = "".join(filter(None, values))
    return None if None in values or len(text) > _MAX_LENGTH else text
