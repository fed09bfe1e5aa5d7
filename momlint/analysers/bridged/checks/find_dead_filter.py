"""MOM805: reports the filters that no message uses."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from momlint.analysers.bridged import filters
from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.conclusions import (
    Conclusion,
)
from momlint.base.phrasing import phrase
from momlint.base.spelling import WORD
from momlint.findings import Draft, Place


def find(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield the unused filters, if the search has followed every message."""
    if context.outcomes.whole and not context.request.is_replay:
        yield from context.run(phrase("unused-filter-check"), _dead_filters(context))


def _dead_filters(context: BridgedContext) -> Iterator[Draft]:
    def is_above(first: Place, second: Place) -> bool:
        return context.loaded.locate(first)[:2] < context.loaded.locate(second)[:2]

    yield from filters.dead_filters(context.outcomes, context.where, is_above, _unread_topics(context))


def _unread_topics(context: BridgedContext) -> Callable[[str], bool]:
    """Return a test of whether a filter may serve a topic that a mistake in the input has dropped.

    Links rename topics, so a filter counts for a missed row if they share a word.
    """
    if not context.topology.incomplete.isdisjoint(("topics", "publications")):
        return lambda _filter: True
    # The filters of a deployment are compared with those of its design, whatever they match.
    if any(checked.model and checked.model.design and checked.model.deployment for checked in context.loaded.checked):
        return lambda _filter: True
    missed_words: set[str] = set()
    for checked in context.loaded.checked:
        for cell in checked.missed_topic_cells:
            missed_words.update(WORD.findall(cell))
    return lambda filter_: not missed_words.isdisjoint(WORD.findall(filter_))
