"""MOM804: reports the messages that reach a subscriber twice."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.loops.diagnosis import duplicates
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the duplicates of the connections that do not loop."""
    drafts, context.duplicating = duplicates(context.outcomes, context.adviser, context.looping)
    return context.selected(drafts)
