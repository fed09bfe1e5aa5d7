"""MOM802: reports the cycles that only loop prevention ends."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.loops.diagnosis import GUARD_CONDITIONS, guarded_loops
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the cycles that have no other finding."""
    if context.outcomes.whole and not context.request.is_replay:
        yield from context.run(phrase("loop-prevention-check"), _guarded_loops)


def _guarded_loops(context: BridgedContext) -> Iterator[Draft]:
    """Yield the cycles that a guard ends. The proof assumes the guards of the deliberate ones."""
    reported, are_deliberate = context.looping | context.duplicating, context.loaded.configuration is None
    for draft in guarded_loops(context.outcomes, context.adviser, reported, are_deliberate=are_deliberate):
        if draft.noted:
            context.assumed.add(GUARD_CONDITIONS[str(draft.data["guard"])])
        yield draft
