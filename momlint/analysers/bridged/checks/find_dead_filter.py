"""MOM805: reports the filters that no message uses."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.analysers.bridged import filters
from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the unused filters, if the search has followed every message."""
    if context.outcomes.whole and not context.request.is_replay:
        yield from context.run(phrase("unused-filter-check"), _dead_filters)


def _dead_filters(context: BridgedContext) -> Iterable[Draft]:
    def is_above(first: Place, second: Place) -> bool:
        return context.loaded.locate(first)[:2] < context.loaded.locate(second)[:2]

    return filters.dead_filters(context.outcomes, context.where, is_above)
