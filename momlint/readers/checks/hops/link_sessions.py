"""Checks the links that are clients of the brokers at both of their ends, as the flows of a Kafka mirror are."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.applications import ClientSession, LinkSession, SettingsFault, as_client, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.outcomes import ConditionOutcome, Subject
from momlint.model.network.rights import RouteVia
from momlint.readers.checks.certainty import doubted
from momlint.readers.checks.hops.attempts import Attempt
from momlint.readers.checks.hops.remote import Remotes
from momlint.readers.checks.hops.sessions import attempts_of, best_outcomes, unusable

_CONDITIONS: Final = (Condition.CONNECT, Condition.LOGIN)
_UNSHOWN: Final = [
    ConditionOutcome(condition, Standing.ASSUMED, "the input does not show how the link reaches one of its ends")
    for condition in _CONDITIONS
]


def session_outcomes(broker: Broker, remotes: Remotes) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield the outcomes of connecting and logging in for each route. A route needs all its sessions."""
    client, checked_ends = as_client(broker), set()
    sessions = link_sessions(broker)
    for own in sessions:
        if own.route is None:
            continue
        checked_ends.add((own.route, own.node))
        for outcome in _outcomes(client, own.session, remotes):
            yield (broker.id, RouteVia(own.route, None)), _of_creator(outcome) if own.only_creates else outcome
    shared = _process_outcomes(client, sessions, remotes)
    for link in broker.routes:
        yield from (((broker.id, RouteVia(link.id, None)), outcome) for outcome in shared)
        if ((link.id, link.local.key) in checked_ends) != ((link.id, link.remote.key) in checked_ends):
            yield from (((broker.id, RouteVia(link.id, None)), outcome) for outcome in _UNSHOWN)


def _process_outcomes(client: Broker, sessions: Sequence[LinkSession], remotes: Remotes) -> list[ConditionOutcome]:
    """Return the faults of the sessions that all routes need, and one assumption for each condition."""
    faults: list[ConditionOutcome] = []
    assumed: dict[Condition, ConditionOutcome] = {}
    of_routes: dict[str, list[LinkSession]] = defaultdict(list)
    for own in sessions:
        if own.route is not None:
            of_routes[own.node].append(own)
    for own in sessions:
        if own.route is not None:
            continue
        connections = own.session.connections
        # A route's session with the same settings has the same fault, which is reported once.
        checked = next((other for other in of_routes[own.node] if other.session.connections == connections), own)
        for outcome in _outcomes(client, checked.session, remotes):
            problem = outcome.problem
            if problem is not None:
                help_ = f"{checked.purpose}; {problem.help}" if checked.purpose else problem.help
                faults.append(outcome._replace(problem=replace(problem, help=help_)))
            elif outcome.standing is Standing.ASSUMED:
                assumed.setdefault(outcome.condition, outcome)
    return [*faults, *assumed.values()]


def _outcomes(client: Broker, session: ClientSession, remotes: Remotes) -> Iterator[ConditionOutcome]:
    """Yield the outcomes at the best address of a session. Their problems have the doubts of the session."""
    attempts = attempts_of(client, session, remotes, needs_messages=True)
    fault = session.fault or _missing_port(attempts)
    pairing_doubts = [attempt.remote.resolution.doubt for attempt in attempts]
    outcomes = best_outcomes(attempts) if fault is None else [unusable(client, fault)]
    for outcome in outcomes:
        if outcome.problem is not None:
            yield outcome._replace(problem=doubted(outcome.problem, *pairing_doubts, session.doubt))
        elif outcome.condition in _CONDITIONS:
            yield outcome


def _of_creator(outcome: ConditionOutcome) -> ConditionOutcome:
    """Return the outcome of a session that only creates topics. Its fault puts the route in doubt."""
    if outcome.standing is not Standing.BROKEN:
        return outcome
    problem = outcome.problem
    if problem is not None:
        problem = replace(problem, message=phrase("remote-topics-not-created", why=problem.message))
        problem = doubted(problem, "the remote topics exist, or the target creates them automatically")
    return outcome._replace(standing=Standing.ASSUMED, problem=problem)


def _missing_port(attempts: Sequence[Attempt]) -> SettingsFault | None:
    """Return the fault of a broker's host without a port. Any other word may be a placeholder."""
    for connection, remote, _ in attempts:
        address = connection.address
        if remote.broker is not None and address is not None and ":" not in address.text:
            why = phrase("client-value-malformed", name=address.text, expected="`HOST:PORT`")
            return SettingsFault(connection.at, why, "add the port of a listener", "")
    return None
