"""Runs a query or a search of a bridged topology under a limit on its CPU time.

Each function gives the work `seconds`, and pauses any enclosing limit meanwhile.

    function    the work                    after a limit, the caller gets
    `ask`       returns one value           an `Unanswered` in place of that value
    `collect`   yields conclusions          those that were yielded, and an `Unanswered`
    `hints`     yields likely mistakes      those that were yielded
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Final, TypeAlias, TypeVar

from momlint.analysers.conclusions import Conclusion, Conclusions, Disagreement, Unanswered
from momlint.analysers.ledger import Keys, Undecided
from momlint.base.clock import limited
from momlint.base.errors import ReplayError, TooLarge
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.findings import Draft

T = TypeVar("T")
NoAnswer: TypeAlias = Unanswered | Disagreement
DISAGREEMENT: Final = "the engines disagree"


def ask(subject: str, query: Callable[[], T], seconds: float) -> T | NoAnswer:
    """Return the result of a query about `subject`, or why it has none."""
    announce_step(subject)
    try:
        results = limited(seconds, lambda: [query()])
    except TooLarge:
        return Unanswered(subject, phrase("search-too-large"))
    except ReplayError as error:
        return Disagreement(subject, str(error))
    if results is None:
        return Unanswered(subject, phrase("search-timeout", seconds=seconds))
    return results[0]


def collect(subject: str, search: Iterator[Conclusion], seconds: float, needed_by: Keys = ()) -> Conclusions:
    """Run a generator, and return what it yields. If it does not finish, the entries `needed_by` stay undecided.

    If the engines disagree, none of its findings can be trusted, so they are dropped.
    """
    found: list[Conclusion] = []
    answer = ask(subject, lambda: found.extend(search), seconds)
    if isinstance(answer, NoAnswer):
        found += answer, undecided_by(answer, needed_by)
    if any(isinstance(conclusion, Disagreement) for conclusion in found):
        return Conclusions(found).without_drafts()
    return Conclusions(found)


def undecided_by(answer: NoAnswer, keys: Keys) -> Undecided:
    """Return the state of the entries that needed a missing answer."""
    return Undecided(answer.why if isinstance(answer, Unanswered) else DISAGREEMENT, keys)


def hints(search: Callable[[], Iterable[Draft]], seconds: float) -> list[Draft]:
    """Return what a search for likely mistakes yields before a limit. No result depends on it being complete."""
    drafts: list[Draft] = []
    with suppress(TooLarge):
        limited(seconds, lambda: drafts.extend(search()))
    return drafts
