"""Parses the Erlang terms of ``advanced.config`` and ``rabbitmq.config``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NoReturn

from momlint.base.phrasing import phrase
from momlint.source.values import Invalid, Scalar, Slicer, Table, Value

MAX_TOKENS: Final = 200_000
MAX_DEPTH: Final = 64

#: Skips whitespace and comments. Group 1 holds the next token, such as ``"text"``, ``'atom'``, ``<<``, ``${NAME}``,
#: ``fun m:f/1``, ``rabbit@host`` or ``0.5``. The group is empty at the end of the text.
_TOKEN: Final = re.compile(
    r"""(?:\s++|%[^\n]*+)*+("(?:[^"\\]++|\\.)*+"|'(?:[^'\\]++|\\.)*+'|<<|>>|=>|\#\{"""
    r"|\$\{[^{}\n]{1,200}\}|\{\{ [^{}\n]{1,200}\}\}|fun\s+\w+:\w+/\d+|[\w$+-](?:[\w@#+-]|\.(?=\d))*+|.|\Z)",
    re.DOTALL,
)
_CLOSING: Final = {"[": "]", "{": "}", "#{": "}"}


def parse_term(text: Scalar) -> Value:
    """Parse one term and its full stop, or raise `Invalid`. Tuples and maps become lists, and other terms scalars."""
    parser = _Parser(text)
    term = parser.term(0)
    parser.expect(".")
    return term


def tagged(term: Value) -> Iterator[tuple[Scalar, Value]]:
    """Yield the first and last element of each tuple in a list. A bare atom has no value."""
    if not isinstance(term, list):
        return
    for item in term:
        if isinstance(item, Scalar):
            yield item, None
        elif isinstance(item, list) and len(item) > 1 and isinstance(item[0], Scalar):
            yield item[0], item[-1]


def properties(term: Value) -> Table:
    """Convert a property list to a mapping. The first entry for a key counts."""
    table = Table()
    for key, value in tagged(term):
        if key.value not in table:
            table.put(key, value)
    return table


class _Parser:
    def __init__(self, text: Scalar) -> None:
        self._cut = Slicer(text).cut
        self._matches = enumerate(_TOKEN.finditer(text.value))
        self._match = next(self._matches)[1]

    def term(self, depth: int) -> Value:
        token, start = self._match[1], self._match.start(1)
        if depth > MAX_DEPTH:
            self._fail(phrase("too-deep", limit=MAX_DEPTH))
        if token in _CLOSING:
            return self._items(_CLOSING[token], depth + 1)
        if token == "<<":
            return self._binary()
        if not re.match(r"""[\w$+-]|\{\{|["'].""", token, re.DOTALL):
            self._fail(phrase("erlang-term-expected"))
        pieces = [self._advance()]
        while token.startswith('"') and self._match[1].startswith('"'):
            pieces.append(self._advance())
        return self._cut(start, pieces[-1].end(), "".join(_unquote(piece[1]) for piece in pieces))

    def expect(self, token: str) -> re.Match[str]:
        if self._match[1] != token:
            self._fail(phrase("erlang-token-expected", token=token))
        return self._advance()

    def _items(self, closing: str, depth: int) -> list[Value]:
        self._advance()
        items: list[Value] = []
        while self._match[1] != closing:
            if items:
                self.expect(",")
            items.append(self.term(depth))
            if self._match[1] == "=>":
                self._advance()
                items[-1] = [items[-1], self.term(depth)]
        self._advance()
        return items

    def _binary(self) -> Scalar:
        start, strings = self._advance().start(1), []
        while self._match[1] not in (">>", "}", "]", ""):
            if (token := self._advance()[1]).startswith(('"', "$", "{{")):
                strings.append(_unquote(token))
        return self._cut(start, self.expect(">>").end(), "".join(strings))

    def _advance(self) -> re.Match[str]:
        current = self._match
        count, self._match = next(self._matches)
        if count > MAX_TOKENS:
            self._fail(phrase("too-many-tokens", limit=MAX_TOKENS))
        return current

    def _fail(self, reason: str) -> NoReturn:
        raise Invalid(self._cut(*self._match.span(1)), reason)


def _unquote(token: str) -> str:
    return re.sub(r"(?s)\\(.)", r"\1", token[1:-1]) if token[0] in "\"'" else token
