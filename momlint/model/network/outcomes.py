"""The results of checking the conditions of hops, such as whether a link can log in."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple, TypeAlias

from momlint.findings import Problem, Span
from momlint.findings.verdict import Condition, Standing, Unshown
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.rights import RouteVia


class ConditionOutcome(NamedTuple):
    """The effect of one fact on a condition. `reason` is a clause, and `at` is a location in the texts of `broker`.

    A broken condition has a `problem`, unless another outcome already reports its cause.
    """

    condition: Condition
    standing: Standing
    reason: str
    broker: Broker | None = None
    at: At | None = None
    problem: Problem | None = None
    #: What the input does not show of an assumed connection. It is empty if nothing of the connection was checked.
    unshown: tuple[Unshown, ...] = ()

    @property
    def location(self) -> tuple[str, Span] | None:
        """Return the file and the span of the setting that decides the outcome, if there is one."""
        if self.broker is not None and self.at is not None:
            return self.broker.file_of(self.at), self.at.span
        if self.problem is not None:
            return self.problem.file or "", self.problem.span
        return None


class LinkTo(NamedTuple):
    """The routes at a location that lead to the broker with this id."""

    at: At
    broker: str


#: What some outcomes are about: an address of a broker, the location of its links, or with None the whole broker.
Subject: TypeAlias = tuple[str, Address | At | LinkTo | RouteVia | None]
Outcomes: TypeAlias = Mapping[Subject, Sequence[ConditionOutcome]]
