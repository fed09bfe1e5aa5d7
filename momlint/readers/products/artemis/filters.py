"""Converts overlapping Artemis address policies to ordered link filters.

An address belongs to the first policy that matches it, so each policy loses the addresses that earlier ones have
`taken`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice

from momlint.model.network.locations import Token
from momlint.model.network.model import Filter
from momlint.model.network.topics import TooMany, shared, words_of
from momlint.readers.products.artemis.model import AddressFilters

#: Limits on subtracting policies: resulting filters, earlier policies, those with exclusions, and words in a pattern.
_MAX_FILTERS, _MAX_TAKEN, _MAX_EXCLUDING, _MAX_WORDS = 500, 60, 3, 20


def route_filters(filters: AddressFilters, taken: Sequence[AddressFilters]) -> tuple[Filter, ...]:
    """Return first-match link filters for the addresses in `filters` and in none of `taken`. May raise `TooMany`."""
    denied = [Filter(pattern.text, "", "", pattern.at, denied=True) for pattern in filters.excludes]
    if not filters.includes:
        return ()
    policies = (filters, *taken) if taken else ()
    patterns = [pattern for policy in policies for pattern in (*policy.includes, *policy.excludes)]
    if (
        len(taken) > _MAX_TAKEN
        or sum(bool(earlier.excludes) for earlier in taken) > _MAX_EXCLUDING
        or any(pattern.text.count(".") >= _MAX_WORDS for pattern in patterns)
    ):
        raise TooMany
    remaining = list(islice(_subtract(filters.includes, tuple(taken)), _MAX_FILTERS + 1))
    if len(remaining) > _MAX_FILTERS:
        raise TooMany
    return *denied, *remaining


def _subtract(includes: Sequence[Token], taken: tuple[AddressFilters, ...]) -> Iterator[Filter]:
    """Yield first-match filters for the addresses in `includes` that no policy in `taken` matches."""
    if not taken:
        yield from (Filter(pattern.text, "", "", pattern.at) for pattern in includes)
        return
    first, rest = taken[0], taken[1:]
    for excluded in first.excludes:
        inside = [pattern for included in includes for pattern in _intersection(included, excluded)]
        if len(inside) > _MAX_FILTERS:
            raise TooMany
        if inside:
            yield from _subtract(inside, rest)
    for included in includes:
        for other in first.includes:
            yield from (
                Filter(pattern.text, "", "", other.at, denied=True) for pattern in _intersection(included, other)
            )
    yield from _subtract(includes, rest)


def _intersection(pattern: Token, other: Token) -> Iterator[Token]:
    """Yield the intersection of two patterns, located at the first."""
    for words in shared(words_of(pattern.text), words_of(other.text)):
        yield Token(".".join(words), pattern.at)
