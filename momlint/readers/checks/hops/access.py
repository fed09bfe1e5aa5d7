"""Checks that a broker accepts the login of a connection, and grants the rights that it needs (MOM808, MOM830).

`login_outcome` checks `Condition.LOGIN`. It compares the credentials with the users of the listener.
`permission_outcomes` checks `Condition.PERMISSION` for a link or a user.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import joined, phrase
from momlint.findings import Problem, Severity
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import ANY_MECHANISM, Connection, Mismatch, RefusalWording
from momlint.model.network.locations import At
from momlint.model.network.outcomes import ConditionOutcome, Subject
from momlint.model.network.rights import Login, RequiredRight, RouteVia
from momlint.model.network.users import Credentials, User, UserList
from momlint.readers.checks.certainty import doubt_about, graded
from momlint.readers.checks.hops.remote import Remote, Remotes, mismatch_outcome, refusal

_PREFERENCE: Final = (Standing.MET, Standing.ASSUMED, Standing.BROKEN)

#: The largest number of rights that one piece of advice lists.
_MAX_LISTED: Final = 6


def login_outcome(broker: Broker, connection: Connection, remote: Remote) -> ConditionOutcome:
    """Check whether the known broker `remote` admits one of the logins of a connection."""
    if refused := _sasl_refusal(broker, connection, remote):
        return refused
    users = _users_of(connection, remote)
    if users is None:
        return ConditionOutcome(
            Condition.LOGIN, Standing.ASSUMED, f"the input does not show who may log in to `{remote.name}`"
        )
    answers = [_answer(users, credentials, connection, remote.party) for credentials in connection.logins]
    standing, reason, at, doubt = min(answers, key=lambda answer: _PREFERENCE.index(answer.standing))
    is_unnamed = connection.mechanism in (None, ANY_MECHANISM)
    if standing is Standing.MET and is_unnamed and remote.listener and remote.listener.mechanisms:
        standing, reason = Standing.ASSUMED, f"the input does not show the {remote.party}'s SASL mechanism"
    elif standing is not Standing.ASSUMED and not remote.is_read:
        standing, reason = Standing.ASSUMED, remote.unread_reason
    elif standing is Standing.BROKEN and not users.is_complete:
        standing, reason = Standing.ASSUMED, f"`{remote.name}` may have logins that the input does not show"
    elif standing is Standing.BROKEN:
        refused = mismatch_outcome(
            broker, connection, remote, condition=Condition.LOGIN, mismatch=Mismatch(reason), cause=at
        )
        if (
            reason == Mismatch.UNKNOWN_USER
            and refused.problem is not None
            and refused.problem.severity is Severity.ERROR
        ):
            doubt = users.doubt
        if doubt and refused.problem is not None:
            refused = refused._replace(problem=graded(refused.problem, doubt))
        if users.shows_names and refused.problem is not None:
            return refused._replace(problem=replace(refused.problem, related=()))
        return refused
    return ConditionOutcome(Condition.LOGIN, standing, reason, remote.broker, at)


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


class _Answer(NamedTuple):
    """The result of one login against a user list. `reason` is a clause, or a `Mismatch` for a refusal."""

    standing: Standing
    reason: str
    at: At | None = None
    doubt: str = ""


def _sasl_refusal(broker: Broker, connection: Connection, remote: Remote) -> ConditionOutcome | None:
    """Return a refusal if only one end uses SASL, or if the listener lacks the connection's mechanism."""
    listener, mechanism = remote.listener, connection.mechanism
    if listener is None or listener.mechanisms is None or mechanism is None or not remote.is_direct:
        return None
    offered = joined([f"`{name}`" for name in listener.mechanisms], "or")
    cause = listener.protocol_at
    if offered and not mechanism:
        fault, advice = phrase("sasl-expected", port=listener.port), f"use a SASL protocol, and log in with {offered}"
    elif mechanism and not offered:
        fault, advice = (
            phrase("sasl-unexpected", port=listener.port),
            "use a listener with SASL, or add SASL to this one",
        )
    elif offered and {ANY_MECHANISM, *listener.mechanisms}.isdisjoint((mechanism, *connection.other_mechanisms)):
        fault, advice = phrase("mechanism-not-offered", mechanism=mechanism, port=listener.port), f"use {offered}"
        cause = listener.mechanisms_at
    elif offered and all(login.is_malformed for login in connection.logins):
        advice = "write the class of the login module, `required`, the options `username` and `password`, and `;`"
        wording = RefusalWording(phrase("login-entry-malformed"), advice, is_message=True)
        return refusal(
            broker, connection.login_at or connection.at, remote, Condition.LOGIN, wording=wording, cause=None
        )
    else:
        return None
    at, wording = connection.mechanism_at or connection.at, RefusalWording(fault, advice)
    return refusal(broker, at, remote, Condition.LOGIN, wording=wording, cause=cause or listener.at)


def _users_of(connection: Connection, remote: Remote) -> UserList | None:
    assert remote.broker is not None
    if connection.address is None:
        return remote.broker.users
    if remote.listener is None or not (remote.is_direct or connection.is_end_to_end):
        users = remote.broker.users
        return users if users is not None and users.covers_all_ports else None
    of_mechanism = (remote.listener.mechanisms or {}).get(connection.mechanism or "")
    return of_mechanism or remote.listener.users or remote.broker.users


def _answer(users: UserList, credentials: Credentials, connection: Connection, party: str) -> _Answer:
    """Return whether a listener accepts some credentials. The login is assumed if the input does not decide it.

    A user of None is unknown, and an empty user is anonymous. `party` is the noun for the connecting side.
    """
    if users.admits_any_user and (users.admits_anonymous or credentials.user):
        return _Answer(Standing.MET, "the listener checks no password", users.at)
    if users.admits_nobody and party == "client" and (users.has_unread_users or not credentials.user):
        return _Answer(Standing.BROKEN, Mismatch.NO_USERS, users.at)
    if credentials.user is None:
        return _Answer(Standing.ASSUMED, f"the input does not show the {party}'s user", users.at)
    if not credentials.user:
        if users.admits_anonymous is None:
            return _Answer(Standing.ASSUMED, f"the input does not show whether the {party} needs a user", users.at)
        if users.admits_anonymous:
            return _Answer(Standing.MET, "the listener admits anonymous connections", users.at)
        return _Answer(Standing.BROKEN, Mismatch.ANONYMOUS, users.at)
    if users.has_unread_users:
        return _Answer(Standing.ASSUMED, "the input does not show the listener's users", users.at)
    user = users.users.get(credentials.user)
    if user is None and users.is_extensible:
        return _Answer(Standing.ASSUMED, f"the input does not create the {party}'s user", users.at)
    if user is None:
        return _Answer(Standing.BROKEN, Mismatch.UNKNOWN_USER, users.at)
    return _answer_for_user(user, credentials, connection, user.at or users.at)


def _answer_for_user(user: User, credentials: Credentials, connection: Connection, at: At | None) -> _Answer:
    """Return whether an existing user may log in: to this service, from this address and with this password."""
    if user.services is not None and connection.service not in user.services:
        return _Answer(Standing.BROKEN, Mismatch.USER_OF_OTHER_SERVICE, at)
    if user.is_local_only and connection.address is not None and not is_loopback(connection.address.host):
        return _Answer(Standing.BROKEN, Mismatch.LOCAL_USER, at)
    if credentials.is_certificate:
        return _Answer(Standing.MET, "the name in the certificate is a user", at)
    if user.password is None or credentials.password is None:
        return _Answer(Standing.ASSUMED, "the user exists, but the input does not show both passwords", at)
    matches = user.password.matches(credentials.password)
    if matches is None:
        return _Answer(Standing.ASSUMED, "the user exists, but momlint cannot compare its password hash", at)
    if user.is_provisional or credentials.is_provisional:
        if matches:
            return _Answer(Standing.ASSUMED, "the user exists, but its password is a placeholder", at)
        return _Answer(Standing.BROKEN, Mismatch.WRONG_PASSWORD, at, "something replaces the placeholder password")
    if matches:
        return _Answer(Standing.MET, "the user exists and the password matches", at)
    return _Answer(Standing.BROKEN, Mismatch.WRONG_PASSWORD, at)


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
