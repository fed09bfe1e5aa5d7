"""Finds the most similar known name for "did you mean" hints."""

from __future__ import annotations

from collections.abc import Collection

from momlint.base.phrasing import phrase

#: Comparing with more names than this takes longer than the hint is worth.
_MAX_NAMES = 20_000
_ALIKE = 0.6


def nearest(name: str, names: Collection[str], alike: float = _ALIKE) -> str | None:
    """Return the name most similar to `name`, or None if no Ratcliff/Obershelp ratio reaches `alike`.

    The comparison ignores case, and the first name wins a tie. With more than 20,000 names, the result is None.
    """
    if len(names) > _MAX_NAMES:
        return None
    # Imported late, because a valid topology needs no hint.
    from difflib import SequenceMatcher

    matcher: SequenceMatcher[str] = SequenceMatcher(autojunk=False)
    matcher.set_seq2(name.casefold())
    best, best_ratio = None, alike
    for candidate in names:
        matcher.set_seq1(candidate.casefold())
        # The quick ratios are upper bounds.
        if min(matcher.real_quick_ratio(), matcher.quick_ratio()) < best_ratio:
            continue
        ratio = matcher.ratio()
        if ratio > best_ratio or (best is None and ratio >= best_ratio):
            best, best_ratio = candidate, ratio
    return best


def did_you_mean(name: str, names: Collection[str]) -> str:
    """Return a "did you mean" suffix for a message, or an empty string if no name is similar."""
    near = nearest(name, names)
    return phrase("did-you-mean", near=near) if near is not None else ""


def broker_hint(name: str, names: Collection[str]) -> str:
    """Like `did_you_mean`, but prefer the other spellings of ``eu/rabbit``, which are ``rabbit.eu`` and ``rabbit``.

    Brokers of one name get their namespace as a suffix, or their folder as a prefix.
    """
    qualifier, _, short_name = name.rpartition("/")
    spellings = [spelling for spelling in (f"{short_name}.{qualifier}", short_name) if qualifier and spelling in names]
    return phrase("did-you-mean", near=spellings[0]) if spellings else did_you_mean(name, names)


def looks_like(name: str, names: Collection[str]) -> float:
    """Score from 0 to 2 how closely `name` resembles any of `names` in spelling and shape.

    The shape treats all digits as equal and all letters as equal, so ``fibre-b`` has the shape of ``fibre-a``. Only the
    first 2,000 names are compared.
    """
    from difflib import SequenceMatcher
    from itertools import islice

    best = 0.0
    for candidate in islice(names, 2_000):
        letters = SequenceMatcher(None, candidate, name, autojunk=False).ratio()
        shapes = SequenceMatcher(None, _shape(candidate), _shape(name), autojunk=False).ratio()
        best = max(best, letters + shapes)
    return best


def _shape(name: str) -> str:
    """Replace each digit with ``9`` and each letter with ``a``."""
    shape = []
    for letter in name:
        if letter.isdigit():
            shape.append("9")
        elif letter.isalpha():
            shape.append("a")
        else:
            shape.append(letter)
    return "".join(shape)
