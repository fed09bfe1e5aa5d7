"""MOM806: reports the filters that have the wildcards of another protocol."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.filters import other_syntax
from momlint.analysers.conclusions import (
    Conclusion,
    Gap,
)
from momlint.analysers.ledger import (
    ALL_ENTRIES,
    Unchecked,
)
from momlint.base.phrasing import phrase


def find(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield one finding for each such filter."""
    yield from context.run(phrase("wildcard-check"), foreign_wildcards(context), ALL_ENTRIES)


def foreign_wildcards(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield MOM806. A requirement with such a filter covers only a literal topic, so the result is incomplete."""
    drafts = list(other_syntax(context.outcomes.net))
    required = (draft for draft in drafts if draft.place.section in ("topics", "specs"))
    yield from (Gap(replace(draft, code="MOM816")) for draft in required)
    places = {draft.place for draft in drafts}
    topics = context.topology.topics if places else ()
    keys = [topic.name for topic in topics if topic.place.key in places or topic.arrives_as_place in places]
    yield Unchecked("its filter uses the wildcards of another protocol", keys)
    yield from drafts
