"""Checks `Condition.PERMISSION`: the rights that a link or a user needs from its broker (MOM808, MOM830)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.broker import Broker
from momlint.model.network.outcomes import ConditionOutcome, Subject
from momlint.model.network.rights import Login, RequiredRight, RouteVia
from momlint.readers.checks.certainty import doubt_about, graded
from momlint.readers.checks.hops.remote import Remotes

#: The largest number of rights that one piece of advice lists.
_MAX_LISTED: Final = 6


def permission_outcomes(broker: Broker, remotes: Remotes) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield an outcome for each setting that needs rights. A setting whose user lacks several gets one problem."""
    addresses = {address.at: address for address in broker.addresses()}
    outcomes: list[ConditionOutcome] = []
    refused: dict[tuple[object, ...], tuple[Login, list[RequiredRight]]] = {}
    for login in broker.logins:
        if missing := login.missing:
            key = login.at, login.peer, login.is_fatal, login.user, login.ends_process
            _, needs = refused.setdefault(key, (login, []))
            needs.extend(missing)
        elif login.is_granted:
            reason = f"`{login.peer}` grants the rights that the link needs"
            outcomes.append(ConditionOutcome(Condition.PERMISSION, Standing.MET, reason, broker, login.at))
        else:
            reason = f"the input does not show that `{login.peer}` grants all the rights that the link needs"
            outcomes.append(ConditionOutcome(Condition.PERMISSION, Standing.ASSUMED, reason, broker, login.at))
    for login, needs in refused.values():
        problem = _problem(login, needs, broker.file_of(login.at))
        if login.is_fatal:  # Otherwise the link works, and the owner may mean to withhold those messages.
            problem = graded(problem, doubt_about([broker, *remotes.running(login.peer)]), login.doubt)
        outcome = ConditionOutcome(Condition.PERMISSION, Standing.BROKEN, problem.message, broker, login.at)
        if login.ends_process:
            for route in broker.routes:
                yield (broker.id, RouteVia(route.id, None)), outcome._replace(problem=problem)
        elif login.stops is None:
            outcome = outcome._replace(problem=problem)
        else:  # The setting may also make a route in the other direction, which works.
            yield (broker.id, login.stops), outcome._replace(problem=problem)
        outcomes.append(outcome)
    for outcome in outcomes:
        assert outcome.at is not None
        yield (broker.id, addresses.get(outcome.at, outcome.at)), outcome


def _problem(login: Login, needs: list[RequiredRight], file: str) -> Problem:
    advice = [*dict.fromkeys(need.advice for need in needs)]
    rest = [f"{len(advice) - _MAX_LISTED} more rights are missing"] if len(advice) > _MAX_LISTED else []
    if login.ends_process:
        code, message = "MOM808", phrase("process-lacks-right", broker=login.peer, what=needs[0].what)
    elif login.is_fatal:
        code, message = "MOM808", phrase("link-lacks-right", broker=login.peer, what=needs[0].what)
    elif login.stops is not None:
        code, message = "MOM830", phrase("address-lacks-right", broker=login.peer, what=needs[0].what)
    else:
        who = phrase("named-user", name=login.user) if login.user else phrase("link-user")
        code, message = "MOM830", phrase("user-lacks-right", who=who, broker=login.peer, what=needs[0].what)
    help_, data = "; ".join([*advice[:_MAX_LISTED], *rest]), {"broker": login.peer}
    if login.purpose:
        help_ = f"{login.purpose}; {help_}"
    return Problem(
        code,
        login.at.span,
        message,
        help_,
        related=(),
        file=file,
        label="not permitted",
        data=data,
    )
