"""Checks a session at each of its addresses. Applications and mirrors share these steps."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.applications import ClientSession, SettingsFault
from momlint.model.network.broker import Broker
from momlint.model.network.outcomes import ConditionOutcome
from momlint.readers.checks.certainty import doubted, graded
from momlint.readers.checks.hops.advertising import with_advertised
from momlint.readers.checks.hops.attempts import Attempt
from momlint.readers.checks.hops.clients import blaming_port, judge_client
from momlint.readers.checks.hops.remote import Remotes

_OF_HIDDEN_ADDRESS: Final[Sequence[ConditionOutcome]] = [
    ConditionOutcome(condition, Standing.ASSUMED, "the address is hidden")
    for condition in (Condition.CONNECT, Condition.LOGIN)
]
#: From the best outcome to the worst.
_PREFERENCE: Final = (Standing.MET, Standing.ASSUMED, Standing.BROKEN)


def attempts_of(owner: Broker, session: ClientSession, remotes: Remotes, *, needs_messages: bool) -> list[Attempt]:
    """Return the attempt at each address of a session. `needs_messages` is as in `judge_client`."""
    attempts = []
    for connection in session.connections:
        remote = remotes.of(owner, connection.address)._replace(party="client")
        outcomes = judge_client(owner, session.protocol, connection, remote, needs_messages=needs_messages)
        outcomes = [_with_login_doubt(outcome, session.login_doubt) for outcome in outcomes]
        outcomes = with_advertised(outcomes, owner, connection, remote, remotes)
        attempts.append(Attempt(connection, remote, [blaming_port(outcome, owner, connection) for outcome in outcomes]))
    return attempts


def best_outcomes(attempts: Sequence[Attempt]) -> Sequence[ConditionOutcome]:
    """Return the outcomes of the most favourable attempt, because a client needs only one address that works."""
    return min((attempt.outcomes for attempt in attempts), key=_worst_rank, default=_OF_HIDDEN_ADDRESS)


def unusable(owner: Broker, fault: SettingsFault) -> ConditionOutcome:
    """Return the outcome of a session whose own settings keep it from connecting."""
    problem = settings_problem(owner, fault)
    return ConditionOutcome(Condition.CONNECT, Standing.BROKEN, fault.why, owner, fault.at, problem)


def settings_problem(owner: Broker, fault: SettingsFault) -> Problem:
    """Return the problem of a faulty setting."""
    return graded(Problem("MOM808", fault.at.span, fault.why, fault.advice, file=owner.file_of(fault.at)), fault.doubt)


def _with_login_doubt(outcome: ConditionOutcome, doubt: str) -> ConditionOutcome:
    if outcome.condition is not Condition.LOGIN or outcome.problem is None:
        return outcome
    return outcome._replace(problem=doubted(outcome.problem, doubt))


def _worst_rank(outcomes: Sequence[ConditionOutcome]) -> int:
    return max(_PREFERENCE.index(outcome.standing) for outcome in outcomes)
