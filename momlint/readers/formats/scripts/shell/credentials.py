"""Marks the pieces of a script that end up in a credential."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from functools import lru_cache

from momlint.findings.masking.text import find_secrets
from momlint.readers.formats.scripts.shell.strings import MARKER, Str
from momlint.source.credentials import mark_value, mark_written

#: The rest of a word from its first character that would need quotes.
_NEEDS_QUOTES = re.compile(r"""[\s"'`;&|].*""", re.DOTALL)
#: Loops and functions repeat their commands.
_secrets_in = lru_cache(maxsize=1024)(find_secrets)


def mark_command(words: Sequence[Str], scripts: Sequence[Str]) -> None:
    """Mark the credentials in an expanded command: the values of its options, and those inside one word."""
    line = " ".join(_NEEDS_QUOTES.sub(lambda rest: "x" * len(rest[0]), word.value) for word in words)
    secrets, offset = _secrets_in(line), 0
    for word in words:
        length = len(word.value)
        inside = [(start - offset, min(end - offset, length)) for start, end in secrets if 0 <= start - offset < length]
        _mark(word, [*inside, *_secrets_in(word.value)], scripts)
        offset += length + 1


def mark_text(text: Str, scripts: Sequence[Str], name: str = "") -> None:
    """Mark the credentials in a written text, or in the value of the variable `name`."""
    prefix = f"{name}=" if name else ""
    secrets = find_secrets(prefix + text.value)
    _mark(text, [(start - len(prefix), end - len(prefix)) for start, end in secrets if start >= len(prefix)], scripts)


def _mark(text: Str, secrets: Iterable[tuple[int, int]], scripts: Sequence[Str]) -> None:
    for start, end in secrets:
        for piece in text.cut(start, end).pieces:
            if not MARKER.search(piece.text) and not mark_written(
                piece.text, piece.source.text, piece.start, piece.end
            ):
                texts = {piece.source.text, *(script.pieces[0].source.text for script in scripts)}
                mark_value(piece.text, texts)
                mark_value(piece.text.partition(":")[2], texts)
