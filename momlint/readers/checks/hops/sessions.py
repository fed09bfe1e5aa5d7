"""Checks a client's session at each of its addresses, and decides where those can take it after a failure.

Applications and mirrors share these steps. `session_outcomes` checks a link that is a client of the brokers at both of
its ends, as the flow of a Kafka mirror is.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.stores import Cluster
from momlint.model.network.applications import ClientSession, LinkSession, SettingsFault, as_client, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.outcomes import ConditionOutcome, Subject
from momlint.model.network.rights import RouteVia
from momlint.readers.checks.certainty import doubted, graded
from momlint.readers.checks.hops.advertising import with_advertised
from momlint.readers.checks.hops.clients import blaming_port, judge_client
from momlint.readers.checks.hops.remote import Remote, Remotes

_CONDITIONS: Final = (Condition.CONNECT, Condition.LOGIN)
_UNSHOWN: Final = [
    ConditionOutcome(condition, Standing.ASSUMED, "the input does not show how the link reaches one of its ends")
    for condition in _CONDITIONS
]

_OF_HIDDEN_ADDRESS: Final[Sequence[ConditionOutcome]] = [
    ConditionOutcome(condition, Standing.ASSUMED, "the address is hidden")
    for condition in (Condition.CONNECT, Condition.LOGIN)
]
#: From the best outcome to the worst.
_PREFERENCE: Final = (Standing.MET, Standing.ASSUMED, Standing.BROKEN)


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


class Attempt(NamedTuple):
    """One address of a client, what it leads to, and the outcomes of connecting there."""

    connection: Connection
    remote: Remote
    outcomes: Sequence[ConditionOutcome]

    @property
    def may_work(self) -> bool:
        """Return whether nothing refuses the connection."""
        return all(outcome.standing is not Standing.BROKEN for outcome in self.outcomes)


def are_fixed(attempts: Sequence[Attempt]) -> bool:
    """Return whether each usable address always leads to the same broker. A proxy or a shared name may not."""
    remotes = [attempt.remote for attempt in attempts if attempt.may_work]
    for remote in remotes:
        if remote.broker is None or not remote.is_direct:
            return False
        if len(remote.resolution.targets) > 1 or remote.resolution.replicas:
            return False
    return bool(remotes)


def dialled_members(attempts: Sequence[Attempt], cluster: Cluster) -> tuple[str, ...]:
    """Return the members that the usable addresses lead to. Return none if they may lead to every member."""
    dialled: dict[str, None] = {}
    for connection, remote, _ in (attempt for attempt in attempts if attempt.may_work):
        if connection.address is None or remote.broker is None:
            return ()
        host, resolution = connection.address.host, remote.resolution
        names = {host, host.partition(".")[0]}
        members = [member.name for member in cluster.members if not names.isdisjoint(member.hosts or [member.name])]
        if not members and remote.is_direct:
            ids = resolution.replicas or resolution.targets
            members = [member.name for member in cluster.members if member.workload in ids]
        if not members:
            return ()
        dialled.update(dict.fromkeys(members))
    serving = (member for member in cluster.members if not member.holds_nothing or member.broker)
    return () if all(member.name in dialled for member in serving) else tuple(dialled)
