"""Decides whether a *label*, such as a site or a tag, is probably a typing error for another one."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from momlint.base.spelling import differ_in_number, is_near

#: Shorter labels, such as ``uk`` and ``us``, are often one edit apart on purpose.
_SHORTEST: Final = 5
#: A number, a run of capitals, or a word. ``euWest-1a`` has the parts ``eu``, ``West``, ``1`` and ``a``.
_PART: Final = re.compile(r"\d+|[A-Z]+(?![^\W\dA-Z_])|[A-Z]?[^\W\dA-Z_]+")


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
