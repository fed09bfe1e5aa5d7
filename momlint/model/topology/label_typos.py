"""Decides whether a *label*, such as a site or a tag, is probably a typing error for another one."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from momlint.base.compound_names import swaps_or_doubles
from momlint.base.spelling import differ_in_number, is_near

#: A shorter label is often one edit from another on purpose, as ``cold`` is from ``gold``.
_LONG_LABEL: Final = 5
#: In a label with fewer letters, such as ``se`` beside ``es``, every edit of a letter may be deliberate.
_FEWEST_LETTERS: Final = 3
_SEPARATORS: Final = re.compile(r"[-_. ]")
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
        for variant in _variants(written):
            for label in self._by_variant.get(variant, ()):
                if _is_of_series(written, label) or not is_near(written, label, 1):
                    continue
                if len(written) >= _LONG_LABEL or _is_short_slip(written.lower(), label.lower()):
                    return label
        return None


def _is_short_slip(written: str, meant: str) -> bool:
    """Return whether the one edit between a short label and another is a typing error. Both are in lower case.

    A swapped, doubled or missing letter counts: ``esat``, ``hubb`` and ``est``. Another letter, or another first
    letter, makes another word: ``cold`` and ``gold``, or ``west`` and ``nwest``.
    """
    if _SEPARATORS.sub("", written) == _SEPARATORS.sub("", meant):
        return True
    written, meant = ("".join(filter(str.isalpha, label)) for label in (written, meant))
    if len(written) < _FEWEST_LETTERS:
        return False
    return swaps_or_doubles(written, meant) or (len(written) < len(meant) and written[0] == meant[0])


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
