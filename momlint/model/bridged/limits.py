"""Limits the number of findings of one kind, and the time for each requirement.

A topology with selectors has no limit of findings, because the report folds those of each entry and counts its matches.
Each requirement has its own time limit, so that an expensive one leaves the others decided.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Final, TypeVar

from momlint.base.clock import limited

if TYPE_CHECKING:
    from momlint.model.bridged.network import BridgedNetwork


#: The maximum number of findings of one kind.
MOST = 100

T = TypeVar("T")
#: After this many timeouts, each check gets only this share of the limit. Thousands of requirements may be expensive.
MANY_TIMEOUTS, REDUCED_SHARE = 5, 0.1


def is_at_limit(net: BridgedNetwork, reported: int) -> bool:
    """Return whether `reported` findings of one kind have reached the limit."""
    return reported >= MOST and not net.topology.is_expanded


def most_findings(net: BridgedNetwork, limit: int) -> int:
    """Return a check's own `limit` of findings, or `sys.maxsize` if the topology has selectors."""
    return sys.maxsize if net.topology.is_expanded else limit


class TimedOut(Enum):
    """The type of `TIMED_OUT`."""

    TIMED_OUT = "timed out"


#: The result of a check that has exceeded its limit.
TIMED_OUT: Final = TimedOut.TIMED_OUT


@dataclass
class RequirementLimits:
    """The limit of one requirement in one scenario, in CPU seconds. With None, only an enclosing limit applies.

    A requirement is *overdue* once it has exceeded its limit. It is then undecided, and no later scenario checks it.
    """

    seconds: float | None = None
    #: The limit that each overdue requirement has exceeded, by key.
    overdue: dict[str, float] = field(default_factory=dict)
    #: The overdue requirements that were not checked, because one with the same signature stood for them.
    represented: set[str] = field(default_factory=set)
    timeouts: int = 0

    @property
    def current(self) -> float:
        """Return the limit of the next check."""
        assert self.seconds is not None
        return self.seconds if self.timeouts < MANY_TIMEOUTS else self.seconds * REDUCED_SHARE

    def attempt(self, check: Callable[[], T], key: str | None = None) -> T | TimedOut:
        """Run a check, and return its result or `TIMED_OUT`. A timeout makes the requirement with `key` overdue."""
        if self.seconds is None:
            return check()
        seconds = self.current
        if results := limited(seconds, lambda: [check()]):
            return results[0]
        self.timeouts += 1
        if key is not None:
            self.overdue[key] = seconds
        return TIMED_OUT

    def extend(self, first: str, others: Iterable[str]) -> None:
        """If the requirement `first` is overdue, mark the `others` that it represents as overdue too."""
        if first in self.overdue:
            for key in others:
                if key not in self.overdue:
                    self.overdue[key] = self.overdue[first]
                    self.represented.add(key)

    def copy(self) -> RequirementLimits:
        """Return the same limits for checks that must not change these."""
        return RequirementLimits(self.seconds, {**self.overdue}, {*self.represented}, self.timeouts)
