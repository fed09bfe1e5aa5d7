"""Writes a string as positions in the texts that it was made from, so that the cache holds none of their content."""

from __future__ import annotations

import math
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import TypeAlias

from momlint.findings.masking.text import find_secrets
from momlint.readers import caching
from momlint.run.cache.encoding import Unstorable

#: The start and the end of a part of the sources, or a word that they lack.
Quotation: TypeAlias = tuple[int, int] | str

#: Searching longer sources could take longer than the step that is stored.
MAX_CHARACTERS = 2_000_000

_WORD = re.compile(r"[^\W\d_]+|\d+|.", re.DOTALL)
#: An unknown value, such as ``${OUTPUT}``.
_PLACEHOLDER = re.compile(r"\W\{\w+\}")


class QuotedSources:
    """The texts that a step has received or read. A later run must pass the same ones in the same order.

    `quote` raises `Unstorable` once the CPU time of the process has passed the `deadline`.
    """

    def __init__(self, texts: Iterable[str], deadline: float = math.inf) -> None:
        joined = "\n".join(dict.fromkeys([*caching.fixed_texts(), *texts]))
        if len(joined) > MAX_CHARACTERS:
            raise Unstorable("long sources")
        # A script can change the case of a value.
        self._text = joined + joined.lower() + joined.upper()
        self._deadline = deadline

    def quote(self, value: str, *, is_secret: bool = False) -> list[Quotation]:
        """Return the parts of a string. Raise `Unstorable` if the sources lack a word of a secret in it."""
        if (start := self._find(value)) >= 0:
            return [(start, start + len(value))]
        parts = [*self._parts(value)]
        secrets = [value] if is_secret else [value[start:end] for start, end in find_secrets(value)]
        words = {word for secret in secrets for word in _WORD.findall(_PLACEHOLDER.sub(" ", secret)) if word.isalnum()}
        if not words.isdisjoint(parts):
            raise Unstorable("a computed secret")
        return parts

    def restore(self, parts: Sequence[Quotation]) -> str:
        """Return the string of a result of `quote`."""
        return "".join(part if isinstance(part, str) else self._text[part[0] : part[1]] for part in parts)

    def _find(self, part: str, start: int = 0) -> int:
        if time.process_time() > self._deadline:
            raise Unstorable("too slow")
        return self._text.find(part, start)

    def _parts(self, value: str) -> Iterator[Quotation]:
        """Yield the longest runs of words that the sources have, and the words between them."""
        run, start = "", 0
        for word in _WORD.findall(value):
            found = self._find(run + word, start)
            if found < 0 and run:
                yield start, start + len(run)
                run, found = "", self._find(word)
            if found < 0:
                yield word
                start = 0
            else:
                run, start = run + word, found
        if run:
            yield start, start + len(run)
