"""Marks the string literals of a Terraform module that end up in a credential, so that reports mask them.

A password may be computed from several strings. The literals of each such part are marked too.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.source.credentials import MIN_VALUE, mark, mark_value, mark_written, passwords
from momlint.source.decoding import Text
from momlint.source.values import Scalar

#: A quoted string on one line, such as ``"a\"b"``. Group 1 is the text between the quotes.
_LITERAL = re.compile(r'"((?:[^"\\\n]|\\.)*+)"')
#: Longer strings are documents, and not parts of a password.
_MAX_PART = 200


class EvaluatedStrings:
    """The strings that one root module has evaluated, with their expressions."""

    def __init__(self) -> None:
        self._expressions: dict[str, set[Scalar]] = {}
        self._traced: set[str] = set()

    def add(self, value: str, at: Scalar, texts: Iterable[Text]) -> None:
        """Record the value of the expression `at`, and mark its credentials in the module's `texts`."""
        if MIN_VALUE <= len(value) <= _MAX_PART:
            self._expressions.setdefault(str(value), set()).add(at)
            if any(value in secret for secret in self._traced):
                _mark_literals(at)
        secrets = {value[start:end] for start, end in passwords(value)}
        elsewhere = {secret for secret in secrets if not mark_written(secret, at.source.text, at.start, at.end)}
        sources = {at.source.text, *texts} if elsewhere else set()
        for secret in elsewhere:
            mark_value(secret, sources)
            if secret not in self._traced and not any(secret in text.text for text in sources):
                self._traced.add(secret)
                self._mark_parts(secret, sources)

    def _mark_parts(self, secret: str, sources: Iterable[Text]) -> None:
        """Mark the literals in each expression whose value is a part of a computed credential."""
        for part in filter(secret.__contains__, self._expressions):
            mark_value(part, sources)
            for at in self._expressions[part]:
                _mark_literals(at)


def _mark_literals(at: Scalar) -> None:
    for literal in _LITERAL.finditer(at.source.text.text, at.start, at.end):
        mark(at.source.text, *literal.span(1))
