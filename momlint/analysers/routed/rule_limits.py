"""Run one rule within its limits, and report what stays undecided (MOM901) or reveals a bug (MOM902)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.conclusions import Conclusion, Conclusions
from momlint.analysers.interface import Request
from momlint.analysers.routed.query_runner import MORE_TIME, QUESTION_SECONDS, QueryRunner, UndecidedScope
from momlint.base.clock import limited
from momlint.base.errors import InputTooLarge, ReplayError
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.base.rule_files import traits_of
from momlint.findings import Draft, Place

if TYPE_CHECKING:
    from momlint.analysers.routed.diagnosis.context import CheckContext

RoutingCheck = Callable[["CheckContext"], Iterable[Conclusion]]


def run_rule(code: str, check: RoutingCheck, context: CheckContext, request: Request) -> Conclusions:
    """Run one rule, and return what it yields. If it reaches a limit, the runner records it as an undecided query.

    Its time limit excludes the queries of the engines, which have their own.
    """
    announce_step(f"checking {code}")
    conclusions: list[Conclusion] = []

    def collect() -> bool:
        conclusions.extend(check(context))
        return True

    try:
        has_finished = limited(request.timeout or QUESTION_SECONDS, collect)
        if not has_finished:
            scope = UndecidedScope()
            if measures := traits_of(code).budget_measures:
                scope = UndecidedScope(context.budget_topics(*measures), MORE_TIME)
            context.ask.leave_undecided(_subject(code), time_limit_reason(request), scope)
    except InputTooLarge as refusal:
        context.ask.leave_undecided(_subject(code), refusal.reason, UndecidedScope(advice=refusal.advice))
    except ReplayError as error:
        record_disagreement(context.ask, code, error)
    return Conclusions(conclusions)


def is_undecided(ask: QueryRunner, code: str) -> bool:
    """Return whether a rule has reached a limit in `run_rule`."""
    return _subject(code) in ask.scopes


def _subject(code: str) -> str:
    return phrase("whether-rule-applies", code=code)


def record_disagreement(ask: QueryRunner, code: str, error: ReplayError) -> None:
    """Record that a rule could not replay the counterexample of an engine."""
    ask.record_disagreement(phrase("rule-result", code=code), str(error))


def engine_findings(context: CheckContext, request: Request) -> Iterator[Draft]:
    """Yield a finding for each undecided query and each disagreement."""
    where = context.topology_place
    # Deselecting MOM901 or MOM902 hides the finding but does not make the run pass.
    for subject, why in context.ask.undecided:
        draft = undecided_finding(where, subject, why, request)
        advice = context.ask.scopes.get(subject, UndecidedScope()).advice
        yield draft if advice is None else replace(draft, help=advice)
    for difference in context.ask.disagreements:
        yield Draft(
            "MOM902",
            where,
            phrase("engines-disagree", subject=difference.subject, details=difference.details),
            help="this is a bug in momlint: please report it with this topology and this text",
        )


def undecided_finding(where: Place, subject: str, why: str, request: Request) -> Draft:
    """Return MOM901 for a subject."""
    by_graph = request.engine == "graph"
    return Draft(
        "MOM901",
        where,
        phrase("undecided", subject=subject, why=why),
        help=MORE_TIME if by_graph else f"{MORE_TIME}, or use `--engine graph`",
    )


def time_limit_reason(request: Request) -> str:
    """Return the reason for a step that ran out of time."""
    return phrase("time-limit", seconds=request.timeout or QUESTION_SECONDS)
