"""MOM812: reports the rewrites that give a topic a name which nothing expects."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.filters import misdirected
from momlint.base.phrasing import phrase
from momlint.findings import Draft


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield one finding for each such rewrite."""
    return context.run(phrase("rewrite-check"), _misdirected)


def _misdirected(context: BridgedContext) -> Iterable[Draft]:
    return misdirected(context.outcomes, context.where)
