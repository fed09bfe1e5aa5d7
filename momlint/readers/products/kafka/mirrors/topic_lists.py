"""Reads MirrorMaker's comma-separated lists of Java regular expressions as topic filters."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from momlint.base.phrasing import phrase, reason_of
from momlint.base.regex import ALPHABET
from momlint.base.regex.automata import automaton_of
from momlint.base.regex.globs import enclosing_glob
from momlint.base.regex.syntax import Malformed, Unsupported, parse
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.mirrors.globs import globs_of
from momlint.readers.products.kafka.mirrors.typed_values import AS_TYPED
from momlint.source.gaps import Effect

_HELP = {
    "nothing-to-repeat": "write `.*` to match any text",
    "invalid-repetition": "write the counts as alternatives, such as `a{1}|a{2}`, because a comma separates list items",
}


def read_topic_list(broker: BrokerBuilder, items: Iterable[Token], key: str) -> tuple[list[Token], list[Token]]:
    """Return the exact filters of a list, and filters that enclose its unknown expressions."""
    exact: list[Token] = []
    enclosing: list[Token] = []
    for text, at in _expressions([*items]):
        if broker.is_unknown(text.replace("(?<", ""), at, phrase("setting", key=key), effect=Effect.FILTER):
            enclosing.append(Token("*", at))
            continue
        try:
            filters = globs_of(parse(text))
            if (filters is None or not set("".join(filters)) <= {*ALPHABET, *"*?"}) and not _matches_a_name(text):
                help_ = f"separate topics with commas; {AS_TYPED}"
                message = phrase("matches-no-topic-name", pattern=text[:80])
                broker.report("MOM805", at, message, help_, label="never used")
                continue
            exact += [Token(pattern, at) for pattern in filters or [f"/{text}/"]]
        except Malformed as error:
            message = phrase("invalid-java-regex", pattern=text[:80])
            help_ = _HELP.get(reason_of(str(error)), "correct the expression")
            broker.report("MOM813", at, message, help_, label=str(error))
        except Unsupported as error:
            message = phrase("unsupported-java-regex", pattern=text[:80], key=key)
            help_ = f"{error}; use character classes, repetition, alternatives, groups and lookahead"
            broker.incomplete(at, message, help_, effect=Effect.FILTER)
            enclosing.append(Token(enclosing_glob(text), at))
    return exact, enclosing


def _matches_a_name(expression: str) -> bool:
    """Return whether an expression matches a text of the characters that Kafka allows. May raise `Unsupported`."""
    return any(state.accepts for state in automaton_of(expression))


def _expressions(items: Sequence[Token]) -> Sequence[Token]:
    """Return independent expressions. MirrorMaker joins the items with ``|``, so a group or flag can span several."""
    for number, (text, at) in enumerate(items[:-1]):
        if "(?i)" in text or any(text.count(opening) > text.count(closing) for opening, closing in ("()", "[]", "{}")):
            return [*items[:number], Token("|".join(token.text for token in items[number:]), at.to(items[-1].at))]
    return items
