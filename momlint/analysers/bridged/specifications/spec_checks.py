"""Decides the specifications of a bridged topology, and has the solver or NuSMV confirm each result."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Protocol, TypeVar

from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.solver.cross_check import CrossCheck, Queries
from momlint.analysers.bridged.specifications import specs
from momlint.analysers.bridged.specifications.paths import PathModel
from momlint.analysers.interface import Request
from momlint.analysers.temporal.reading import can_check, title, unreadable
from momlint.analysers.temporal.result import SpecTrue, SpecUndecided
from momlint.base.phrasing import phrase
from momlint.findings import Draft

T = TypeVar("T")


class Ask(Protocol):
    """Runs a query within the limits of an analysis."""

    def __call__(self, subject: str, question: Callable[[], T]) -> T | None:
        """Return its result, or None if it has none."""


class SpecificationChecks:
    """Counts the specifications that were `decided` and `confirmed`. It adds the others to `undecided`."""

    def __init__(self, request: Request, seconds: float, ask: Ask, undecided: list[tuple[str, str]]) -> None:
        self._request = request
        self._seconds = seconds
        self._ask = ask
        self._undecided = undecided
        self.decided = self.confirmed = 0

    def drafts(self, outcomes: Outcomes) -> Iterator[Draft]:
        """Yield the findings about invalid and violated specifications."""
        request, topology = self._request, outcomes.relay.topology
        yield from unreadable(topology)
        if not can_check(topology):
            return
        first = PathModel(outcomes.relay)
        for number, (spec, formula) in enumerate(first.formulas):
            subject = phrase("whether-holds", title=title(spec))
            # A specification counts as one query, which is confirmed if all its messages are.
            messages = Queries()
            cross_check = CrossCheck(outcomes.cross_check.engines, messages)
            decide = partial(specs.decide_in_every_way, first, outcomes.ways, spec, formula, cross_check)
            model, result = self._ask(subject, decide) or (first, None)
            outcomes.queries.trusted |= messages.trusted
            # The solver has already cross-checked each message. NuSMV repeats the whole specification.
            if request.engine in ("auto", "smt") and isinstance(result, SpecTrue | specs.SpecViolation):
                if messages.confirmed == messages.asked:
                    self.confirmed += 1
                if messages.left_out:
                    outcomes.queries.left_out.append(subject)
                self._undecided += ((subject, reason) for _, reason in messages.undecided[:1])
            if request.engine == "nusmv" and isinstance(result, SpecTrue | specs.SpecViolation):
                seconds, holds = self._seconds, isinstance(result, SpecTrue)
                second = self._ask(subject, partial(specs.confirm, model, number, request.nusmv, seconds, holds=holds))
                if isinstance(second, SpecTrue):
                    self.confirmed += 1
                else:
                    result = second
            if isinstance(result, SpecUndecided):
                self._undecided.append((subject, result.reason))
            elif result is not None:
                self.decided += 1
                if isinstance(result, specs.SpecViolation):
                    yield specs.finding(model, spec, result)
