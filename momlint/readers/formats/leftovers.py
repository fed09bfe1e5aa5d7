"""Searches the parts of a file that its reader did not use for signs of further links."""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.findings import Problem
from momlint.readers.formats import unread
from momlint.readers.formats.known_products import Products
from momlint.source.decoding import Text


def leftovers(file: str, text: Text, used: Iterable[tuple[int, int]], products: Products) -> list[Problem]:
    """Return the unread link definitions outside the `used` ranges of offsets."""
    parts, position = [], 0
    for start, end in sorted(used):
        if end > position:
            blank = re.sub(r"[^\r\n]+", lambda line: " " * len(line[0]), text.text[max(start, position) : end])
            parts += [text.text[position:start], blank]
            position = end
    return unread.find(file, "".join([*parts, text.text[position:]]).encode(errors="replace"), products)
