"""Run the query of an engine within a time limit, in this process or on a worker."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, TypeVar

from momlint.analysers.routed.questions.failures import CutAnswer, CutSearch, FailureEngine
from momlint.analysers.routed.questions.question import QueryUndecided
from momlint.base.clock import cpu_seconds, limited
from momlint.base.errors import InputTooLarge
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray


T = TypeVar("T")

#: Solvers give better messages when their own timeouts expire, so our fallback timeout is longer by this factor.
_GRACE = 1.5


def search_each(
    engine: FailureEngine, search: CutSearch, topics: Sequence[NDArray[np.int64]], limit: float
) -> list[CutAnswer]:
    """Run a search for the pairs of each topic. They share `limit` seconds, and each gets half of what is left."""
    deadline = cpu_seconds() + limit
    answers: list[CutAnswer] = []
    for number, pairs in enumerate(topics, 1):
        seconds = max(deadline - cpu_seconds(), 0) / (2 if number < len(topics) else 1)
        arguments = search.overlay_of(pairs), search.elements, search.promise, search.at_least
        answers.append(in_time(engine.name, seconds, partial(engine.for_part(seconds).smallest, *arguments), limit))
    return answers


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
