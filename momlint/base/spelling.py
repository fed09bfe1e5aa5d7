"""Compares the spelling of words."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping
from itertools import islice
from typing import Final, NamedTuple

WORD: Final = re.compile(r"[^\W_]+")
_DIGITS: Final = re.compile(r"[0-9]+")
#: Shorter words are often one edit apart by chance.
_SHORTEST: Final = 5
#: A shorter name of a broker is often one edit from another by chance.
_SHORTEST_NAME: Final = 4
_MAX_COMPARED: Final = 200
#: Comparing with more names than this takes longer than the hint is worth.
_MAX_NAMES = 20_000
_ALIKE = 0.6
#: Unrelated words, such as ``direction`` and ``connection``, stay below this ratio.
_VERY_ALIKE: Final = 0.8


def distance(first: str, second: str) -> int:
    """Count the fewest insertions, deletions, replacements and swaps of neighbours that make two words equal."""
    before: list[int] = []
    previous = list(range(len(second) + 1))
    for row, first_letter in enumerate(first, 1):
        current = [row]
        for column, second_letter in enumerate(second, 1):
            cost = min(previous[column] + 1, current[-1] + 1, previous[column - 1] + (first_letter != second_letter))
            # The last two letters are swapped, as in "ab" and "ba".
            if row > 1 and column > 1 and first_letter == second[column - 2] and second_letter == first[row - 2]:
                cost = min(cost, before[column - 2] + 1)
            current.append(cost)
        before, previous = previous, current
    return previous[-1]


def is_near(written: str, meant: str, slips: int) -> bool:
    """Return whether two different words are at most `slips` edits apart, ignoring case."""
    if written == meant or abs(len(written) - len(meant)) > slips:
        return False
    written, meant = written.lower(), meant.lower()
    return len(set(written) ^ set(meant)) <= 2 * slips and distance(written, meant) <= slips


def closest(written: str, names: Collection[str]) -> str | None:
    """Return the name that is most like a word, if any is similar. Many names are compared only by their start."""
    if len(names) > _MAX_COMPARED:
        names = [*islice((name for name in names if name[:_SHORTEST] == written[:_SHORTEST]), _MAX_COMPARED)]
    return most_alike(written, names)


def most_alike(written: str, names: Iterable[str], alike: float = _ALIKE) -> str | None:
    """Return the name with the highest ratio. Case matters, and the last name in sorted order wins a tie."""
    from difflib import get_close_matches

    return next(iter(get_close_matches(written, names, 1, alike)), None)


def nearest(name: str, names: Collection[str], alike: float = _ALIKE) -> str | None:
    """Return the name that `name` probably stands for, or None. Its Ratcliff/Obershelp ratio must reach `alike`.

    The comparison ignores case. A swap of two letters comes first, and the first name wins a tie. With more than 20,000
    names, the result is None.
    """
    if len(names) > _MAX_NAMES:
        return None
    # Imported late, because a valid topology needs no hint.
    from difflib import SequenceMatcher

    matcher: SequenceMatcher[str] = SequenceMatcher(autojunk=False)
    written = name.casefold()
    matcher.set_seq2(written)
    best, best_ratio, swapped = None, alike, None
    for candidate in names:
        meant = candidate.casefold()
        if meant == written:
            return candidate
        matcher.set_seq1(meant)
        # The quick ratios are upper bounds.
        if min(matcher.real_quick_ratio(), matcher.quick_ratio()) < best_ratio:
            continue
        ratio = matcher.ratio()
        if swapped is None and ratio >= alike and _is_swap(written, meant):
            swapped = candidate
        if ratio > best_ratio or (best is None and ratio == best_ratio):
            best = candidate if ratio >= _VERY_ALIKE or _may_stand_for(written, meant) else None
            best_ratio = ratio
    return swapped or best


def _is_swap(written: str, meant: str) -> bool:
    """Return whether two words differ only in the order of two neighbouring letters."""
    if len(written) != len(meant):
        return False
    differing = [index for index, letter in enumerate(written) if letter != meant[index]]
    return len(differing) == 2 and differing[1] == differing[0] + 1 and sorted(written) == sorted(meant)


def _may_stand_for(written: str, meant: str) -> bool:
    """Return whether one name is a part of the other, has only words of it, or is a typing error for it."""
    short, long = sorted((written, meant), key=len)
    if short in long or set(WORD.findall(short)) <= set(WORD.findall(long)):
        return True
    return len(long) <= _MAX_COMPARED and is_near(written, meant, 2 if len(short) > _SHORTEST else 1)


def looks_like(name: str, names: Collection[str]) -> float:
    """Score from 0 to 2 how closely `name` resembles any of `names` in spelling and shape.

    The shape treats all digits as equal and all letters as equal, so ``fibre-b`` has the shape of ``fibre-a``. Only the
    first 2,000 names are compared.
    """
    from difflib import SequenceMatcher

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


def is_slip(written: str, meant: str) -> bool:
    """Return whether a word is very probably a typing error for another, and not a related name.

    They must be one edit apart. The names of a series do not count: they differ in a digit, a final capital, or a
    letter such as ``a`` or ``b`` at one end.
    """
    if max(len(written), len(meant)) < _SHORTEST or differ_in_number(written, meant) or not is_near(written, meant, 1):
        return False
    short, long = sorted((written.lower(), meant.lower()), key=len)
    if len(short) < len(long):
        return not (long.startswith(short) and max(written, meant, key=len)[-1].isupper())
    # The words have the same length, so they differ by a swap or by one letter.
    is_series = any({short[end], long[end]} <= {*"abcdxyz"} for end in (0, -1) if short[end] != long[end])
    is_series |= written[-1] != meant[-1] and (written[-1] + meant[-1]).isupper()
    return sorted(short) == sorted(long) or (len(long) > _SHORTEST and not is_series)


def differ_in_number(first: str, second: str) -> bool:
    """Return whether two words are equal apart from their digits, as ``site1`` and ``site2`` are."""
    return _DIGITS.sub("", first) == _DIGITS.sub("", second)


def is_misspelling(host: str, name: str) -> bool:
    """Return whether a host is one typing error from a name, and not its sibling, as ``mq-2`` and ``mq-uk`` may be."""
    if not is_near(host, name, 1) or differ_in_number(host, name):
        return False
    written, meant = WORD.findall(host.lower()), WORD.findall(name.lower())
    if len(written) != len(meant):
        return "".join(written) == "".join(meant)
    is_one_word = len(written) == 1
    return all(
        sorted(word) == sorted(other) or is_slip(word, other) or (is_one_word and len(word) != len(other))
        for word, other in zip(written, meant, strict=True)
    )


def only_misspelt(written: str, names: Iterable[str]) -> str | None:
    """Return the name for which a word is a typing error, if no other name is one edit away."""
    match [name for name in names if is_near(written, name, 1)]:
        case [meant] if len(meant) >= _SHORTEST_NAME and is_misspelling(written, meant):
            return meant
    return None


class SuggestedEdit(NamedTuple):
    """A small edit to a setting that may deliver a missing message (MOM803), such as reversing its direction.

    `setting` is a multi-line regular expression. `changes` maps old text to new text in its match, or in its group
    ``at``. Both may refer to groups. If the edit `reverses` a link, `wider` may give the changes for both directions.
    """

    setting: str
    changes: Mapping[str, str]
    wider: Mapping[str, str] = {}
    reverses: bool = True


def swap(first: str, second: str) -> dict[str, str]:
    """Return the changes of a `SuggestedEdit` that exchanges two words."""
    return {first: second, second: first}
