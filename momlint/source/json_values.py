"""Parses JSON into located values. An unknown ``${NAME}`` may stand for a value, or for part of a number."""

from __future__ import annotations

import json
import re
from typing import NoReturn

from momlint.base.phrasing import phrase
from momlint.source.values import Invalid, Scalar, Slicer, Table, Value

#: Limits of one text.
MAX_VALUES = 500_000
MAX_DEPTH = 64

#: White space and then a token in group 1: a string, a bare word such as `true` or `80${N}`, any other character, or
#: the empty string at the end.
_TOKEN = re.compile(r'\s*+("(?:[^"\\]++|\\.)*+"|(?:[\w.+-]++|\$\{[^{}\n]{1,500}\})++|.|\Z)', re.DOTALL)
#: The usual entry of an object, with the comma after it. Matching it as a whole saves three tokens.
_ENTRY = re.compile(r'\s*+("([^"\\]*+)")\s*+:\s*+("([^"\\]*+)"|true|false)\s*+,')
#: A JSON Boolean or number, such as `true`, `0` or `-1.5e3`.
_LITERAL = re.compile(r"true|false|-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?")


class JsonTable(Table):
    """A JSON object. `whole` locates it, including its braces."""

    whole: Scalar


def parse_json(text: Scalar, max_values: int = MAX_VALUES) -> Value:
    """Parse `text` in linear time, or raise `Invalid`. Numbers, booleans and unquoted unknowns are `plain` scalars.

    If an object repeats a key, the last value counts.
    """
    parser = _Parser(text, max_values)
    value = parser.value(0)
    if parser.token:
        parser.fail(phrase("text-after-value"))
    return value


class _Parser:
    token: str
    _match: re.Match[str]

    def __init__(self, text: Scalar, max_values: int) -> None:
        self._max_values = max_values
        self._cut = Slicer(text).cut
        self._text = text.value
        self._count = 0
        self._read(0)

    def fail(self, why: str) -> NoReturn:
        raise Invalid(self._here(), phrase("not-json", why=why))

    def value(self, depth: int) -> Value:
        """Parse the value at the current token. Numbers and Booleans keep their text, and ``null`` becomes None."""
        self._count += 1
        if self._count > self._max_values:
            raise Invalid(self._here(), phrase("too-many-values", limit=self._max_values))
        if depth > MAX_DEPTH:
            raise Invalid(self._here(), phrase("too-deep", limit=MAX_DEPTH))
        if self.token.startswith('"'):
            return self._string()
        if self.token == "{":
            return self._table(depth + 1)
        if self._accept("["):
            return self._list(depth + 1)
        if self._accept("null"):
            return None
        if "${" not in self.token and not _LITERAL.fullmatch(self.token):
            self.fail(phrase("value-expected"))
        literal = self._cut(*self._match.span(1), plain=True)
        self._advance()
        return literal

    def _table(self, depth: int) -> Table:
        table, start = JsonTable(), self._match.start(1)
        self._simple_entries(table)
        is_done = not table and self.token == "}"
        while not is_done:
            key = self._string()
            if not self._accept(":"):
                self.fail("expected `:`")
            table.put(key, self.value(depth))
            is_done = self.token == "}"
            if self.token == ",":
                self._simple_entries(table)
            elif not is_done:
                self.fail("expected `,` or `}`")
        table.whole = self._cut(start, self._match.end(), "")
        self._advance()
        return table

    def _simple_entries(self, table: Table) -> None:
        """Skip the current token, and read the entries after it that match `_ENTRY`."""
        cut, offset = self._cut, self._match.end()
        while self._count < self._max_values and (entry := _ENTRY.match(self._text, offset)):
            # The groups are the key with and without quotes, and the value with and without them.
            _, key, _, value = entry.groups()
            (_, offset), (key_start, key_end), _, (start, end), _ = entry.regs
            table.at[key] = cut(key_start, key_end, key)
            table[key] = cut(start, end, value, plain=value is None)
            self._count += 1
        self._read(offset)

    def _list(self, depth: int) -> list[Value]:
        items: list[Value] = []
        while not self._accept("]"):
            if items and not self._accept(","):
                self.fail("expected `,` or `]`")
            items.append(self.value(depth))
        return items

    def _string(self) -> Scalar:
        token = self.token
        if len(token) < 2 or token[0] != '"':
            self.fail(phrase("string-expected"))
        value = token[1:-1]
        if "\\" in value:
            try:
                value = json.loads(token, strict=False).encode("utf-8", "replace").decode()
            except json.JSONDecodeError:
                self.fail(phrase("invalid-escape"))
        string = self._cut(*self._match.span(1), value)
        self._advance()
        return string

    def _here(self) -> Scalar:
        return self._cut(*self._match.span(1))

    def _accept(self, token: str) -> bool:
        if self.token != token:
            return False
        self._advance()
        return True

    def _advance(self) -> None:
        self._read(self._match.end())

    def _read(self, offset: int) -> None:
        match = _TOKEN.match(self._text, offset)
        assert match is not None
        self._match, self.token = match, match[1]
