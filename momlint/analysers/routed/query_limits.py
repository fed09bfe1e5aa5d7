"""Run the query of an engine within a time limit, in this process or on a worker."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

from momlint.analysers.routed.questions.question import QueryUndecided
from momlint.base.clock import limited
from momlint.base.errors import InputTooLarge
from momlint.base.phrasing import phrase

T = TypeVar("T")

#: Solvers give better messages when their own timeouts expire, so our fallback timeout is longer by this factor.
_GRACE = 1.5


def in_time(
    engine: str, seconds: float, ask: Callable[[], T | QueryUndecided], limit: float | None = None
) -> T | QueryUndecided:
    """Call `ask` with a time limit, and return its result or `QueryUndecided`.

    `limit` is the time allowed for the whole query, of which `seconds` remain. `ask` is skipped if no time remains.
    """
    answer: T | QueryUndecided | None = None
    if seconds:
        try:
            answer = limited(seconds if engine == "graph" else _GRACE * seconds, ask)
        except InputTooLarge as refusal:
            return QueryUndecided(refusal.reason, advice=refusal.advice)
    if answer is None:
        return QueryUndecided(phrase("engine-timeout", engine=engine, limit=limit or seconds))
    return answer
