"""Decides whether a *label*, such as a site or a tag, is probably a typing error for another one."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import accumulate
from typing import Final

from momlint.base.spelling import differ_in_number, is_near
from momlint.model.topology.short_forms.cell_spellings import visible

#: Shorter labels, such as ``uk`` and ``us``, are often one edit apart on purpose.
_SHORTEST: Final = 5
#: A number, a run of capitals, or a word. ``euWest-1a`` has the parts ``eu``, ``West``, ``1`` and ``a``.
_PART: Final = re.compile(r"\d+|[A-Z]+(?![^\W\dA-Z_])|[A-Z]?[^\W\dA-Z_]+")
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


class SlipIndex:
    """Finds the label of which another one is a slip. It does not compare each pair, because a fleet has thousands."""

    def __init__(self, labels: Iterable[str]) -> None:
        self._by_variant: dict[str, list[str]] = {}
        for label in sorted(labels):
            for variant in _variants(label):
                self._by_variant.setdefault(variant, []).append(label)

    def meant_by(self, written: str) -> str | None:
        """Return the first label that is one slip from `written`, or None."""
        if len(written) < _SHORTEST:
            return None
        for variant in _variants(written):
            for label in self._by_variant.get(variant, ()):
                if not _is_of_series(written, label) and is_near(written, label, 1):
                    return label
        return None


def _variants(label: str) -> list[str]:
    """Return a label in lower case, also without each character. Labels that are one edit apart share a variant."""
    lower = label.lower()
    return [lower, *(lower[:position] + lower[position + 1 :] for position in range(len(lower)))]


def _is_of_series(first: str, second: str) -> bool:
    """Return whether two labels differ only in a number or in a part of one letter, as ``zone-a`` and ``zone-b`` do."""
    if differ_in_number(first, second):
        return True
    if first.lower() == second.lower():
        return False
    first_words, second_words = ([part for part in _PART.findall(label) if len(part) > 1] for label in (first, second))
    has_letter = any(len(part) == 1 for label in (first, second) for part in _PART.findall(label))
    return has_letter and first_words == second_words and _PART.findall(first) != _PART.findall(second)
