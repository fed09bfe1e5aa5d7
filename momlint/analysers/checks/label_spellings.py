"""Decides whether labels, such as zones, are spellings of one label or only placeholders."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import accumulate
from typing import Final

from momlint.model.topology.short_forms.cell_spellings import visible

#: A number without its leading zeros and without a fraction of zero, or else a word between separators.
_NUMBER_OR_WORD: Final = re.compile(r"0*(\d+)(?:\.0+(?![\d.]))?|([^\d\s_.,:/-]+)")
#: What people write for a missing value. ``na`` is absent, because it often means North America.
_PLACEHOLDERS: Final = frozenset({"tbd", "tba", "tbc", "todo", "n/a", "n.a.", "none", "null", "unknown", "xxx"})


def is_placeholder(label: str) -> bool:
    """Return whether a label only says that the real one is missing, as ``TBD`` and ``-`` do."""
    text = visible(label).strip().casefold()
    return text in _PLACEHOLDERS or not text.strip("-_?./*")


def spellings_of_one_label(labels: Iterable[str]) -> Iterator[list[str]]:
    """Yield each list of labels that differ only in case, invisible characters, separators or the form of a number.

    ``eu-west-1``, ``EU West 01`` and ``euwest1`` are one label. ``1-11`` and ``11-1`` are two, because each has a
    separator that the other lacks.
    """
    by_letters: dict[str, dict[str, set[int]]] = defaultdict(dict)
    for label in labels:
        parts = [number or word for number, word in _NUMBER_OR_WORD.findall(visible(label).casefold())]
        if parts:
            by_letters["".join(parts)][label] = set(accumulate(map(len, parts)))
    for boundaries in by_letters.values():
        while len(boundaries) > 1:
            finest = max(boundaries.values(), key=len)
            alike = [label for label, ends in boundaries.items() if ends <= finest]
            for label in alike:
                del boundaries[label]
            if len(alike) > 1:
                yield alike
