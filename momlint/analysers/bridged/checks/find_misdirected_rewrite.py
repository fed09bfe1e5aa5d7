"""MOM812: reports the rewrites that give a topic a name which nothing expects."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.filters import misdirected
from momlint.analysers.conclusions import (
    Conclusion,
)
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Conclusion]:
    """Yield one finding for each such rewrite."""
    yield from context.run(phrase("rewrite-check"), _misdirected(context))


def _misdirected(context: BridgedContext) -> Iterator[Draft]:
    yield from misdirected(context.outcomes, context.where)
