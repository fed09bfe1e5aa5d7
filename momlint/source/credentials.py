"""Traces an evaluated credential back to the source that it came from.

A pattern cannot recognise a password that is a function's argument, or that a line break separates from its setting.
The evaluated text shows that it is one. Readers record it here, and `momlint.findings.masking` masks it in excerpts.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TypeAlias
from urllib.parse import unquote

from momlint.base.credentials import credentials_of
from momlint.findings import Span
from momlint.findings.masking.text import find_secrets
from momlint.source.decoding import Text
from momlint.source.origin import Origin

#: A shorter value matches too many unrelated words, so it is masked only at its own position.
MIN_VALUE = 3
#: Locating a credential takes time in proportion to its text. Further credentials of a text are masked by value.
_MAX_LOCATED = 50
#: The number of source characters that one character of a value can take, with escapes and folded lines.
_MAX_GROWTH = 12
_REFERENCE = re.compile(r"\$[\w{(]|\{\{|<%")

#: A text, with the offsets or the value of one of its credentials.
Mark: TypeAlias = tuple[Text, tuple[int, int] | str]

_COLLECTORS: ContextVar[tuple[set[Mark], ...]] = ContextVar("collectors of marks", default=())


@contextmanager
def collecting_marks() -> Iterator[set[Mark]]:
    """Collect the marks of a block. A run that takes the block's result from the cache must add them again."""
    marks: set[Mark] = set()
    token = _COLLECTORS.set((*_COLLECTORS.get(), marks))
    try:
        yield marks
    finally:
        _COLLECTORS.reset(token)


def add_mark(text: Text, credential: tuple[int, int] | str) -> None:
    """Add a range or a value to the credentials of a text."""
    if isinstance(credential, str):
        credentials_of(text.lines).values.add(credential)
    else:
        credentials_of(text.lines).ranges.add(credential)
    for marks in _COLLECTORS.get():
        marks.add((text, credential))


def mark(text: Text, start: int, end: int) -> None:
    """Record that the characters of `text` from `start` to `end` are a credential."""
    if "\r" in text.text:
        start, end = (offset - text.text.count("\r\n", 0, offset) for offset in (start, end))
    add_mark(text, (start, end))


def mark_written(value: str, text: Text, start: int, end: int) -> bool:
    """Mark each occurrence of `value` between two offsets of `text`, and return whether there is one."""
    first = at = text.text.find(value, start, end) if value else -1
    while at >= 0:
        mark(text, at, at + len(value))
        at = text.text.find(value, at + len(value), end)
    return first >= 0


def mark_value(value: str, texts: Iterable[Text]) -> None:
    """Record that `value` is a credential wherever one of `texts` has it, also without URL encoding."""
    forms = {form for form in (value, unquote(value)) if len(form) >= MIN_VALUE and any(map(str.isalnum, form))}
    for text in texts:
        for form in forms:
            add_mark(text, form)


def passwords(text: str) -> Iterator[tuple[int, int]]:
    """Yield the secrets in an evaluated text, without placeholders and without the user names in URLs."""
    for first, end in find_secrets(text):
        # In `user:password@host`, skip the user name.
        start = max(first, text.find(":", first, end) + 1) if text.startswith("@", end) else first
        if start < end and not re.fullmatch(r"\$\{[^}]*\}|\{\{[^}]*\}\}", text[start:end]):
            yield start, end


def mark_origins(texts: Mapping[str, Text], origins: Mapping[str, Origin]) -> None:
    """Mark the source of each credential in the embedded and generated `texts`."""
    contributing = {name: text for origin in origins.values() for name, text in origin.texts.items()}
    for name, text in texts.items():
        if name not in origins:
            continue
        for number, (start, end) in enumerate(passwords(text.text)):
            value = text.text[start:end]
            if number < _MAX_LOCATED:
                file, span = name, text.span(start, end)
                while file in origins:
                    file, span = origins[file].locate(span)
                source = contributing.get(file)
                if source is not None and _mark_in_span(value, source, span):
                    continue
            mark_value(value, contributing.values())


def _mark_in_span(value: str, source: Text, span: Span) -> bool:
    """Mark the credential `value` in the span that it came from. Return whether it is written there literally."""
    starts = source.starts
    first, last = (starts[min(line, len(starts)) - 1] + column - 1 for line, column in span)
    if mark_written(value, source, first, last):
        return True
    # The span may hold the value with escapes. The value may also be written elsewhere.
    if last - first <= _MAX_GROWTH * len(value) and not _REFERENCE.search(source.text, first, last):
        mark(source, first, last)
    return False
