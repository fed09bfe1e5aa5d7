"""Compares names that consist of several words, such as those of clusters and topics."""

from __future__ import annotations

import re
from itertools import groupby

from momlint.base.spelling import WORD, is_near, is_slip


def misspells(written: str, meant: str) -> bool:
    """Return whether two names differ only in case and separators, or by a typing error in one word."""
    written_words, meant_words = WORD.findall(written.lower()), WORD.findall(meant.lower())
    if "".join(written_words) == "".join(meant_words):
        return True
    if len(written_words) != len(meant_words):
        return False
    differing = [(first, second) for first, second in zip(written_words, meant_words, strict=True) if first != second]
    return len(differing) == 1 and (is_slip(*differing[0]) or swaps_or_doubles(*differing[0]))


def swaps_or_doubles(written: str, meant: str) -> bool:
    """Return whether a word swaps or doubles a letter. Other edits turn a short word into a related one."""
    if not re.fullmatch("[a-z]{3,}", meant) or not is_near(written, meant, 1):
        return False
    is_doubled = [letter for letter, _ in groupby(written)] == [letter for letter, _ in groupby(meant)]
    return is_doubled or sorted(written) == sorted(meant)
