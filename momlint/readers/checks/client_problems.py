"""Describes the faults in the login and the names of an application."""

from __future__ import annotations

from collections.abc import Mapping

from momlint.base.phrasing import phrase
from momlint.base.spelling import closest
from momlint.findings import Problem, Related
from momlint.model.facts.clients import ClientHop, ClientName, Direction
from momlint.model.network.applications import (
    Account,
    Application,
    SessionRefusal,
)
from momlint.model.network.rights import Login
from momlint.readers.checks.certainty import graded


def login_problem(hop: ClientHop, refusal: SessionRefusal, account: Account) -> Problem:
    file, span = hop.location
    message = phrase("client-refused", client=hop.client, why=refusal.why)
    related = () if account.grants_at is None else (Related(*account.grants_at, "the user's rights are declared here"),)
    data = {"client": hop.client}
    return Problem(
        code="MOM808",
        span=span,
        message=message,
        help=refusal.advice,
        related=related,
        file=file,
        label="connection fails",
        data=data,
    )


def unbound_problem(hop: ClientHop, key: ClientName) -> Problem:
    file, span = key.location
    message = phrase("client-key-unbound", client=hop.client, name=key.name)
    problem = Problem(
        "MOM808", span, message, "correct the key, or add a binding", file=file, data={"client": hop.client}
    )
    return graded(problem, "an application adds the binding")


def undeclared_problem(application: Application, name: ClientName, account: Account) -> Problem:
    file, span = name.location
    declared = account.declared.get(name.kind, {})
    nearest = closest(name.name or "", declared)
    message = phrase(
        "client-names-undeclared", client=application.name, kind=name.kind, name=name.name, broker=account.node
    )
    advice = f"correct the name, or declare the {name.kind}"
    related = () if nearest is None else (Related(*declared[nearest], f"the {name.kind} `{nearest}` is declared here"),)
    data = {"client": application.name, name.kind: name.name or ""}
    return Problem(
        code="MOM808",
        span=span,
        message=message,
        help=advice,
        related=related,
        file=file,
        label="not declared",
        data=data,
    )


def permission_problem(
    application: Application, name: ClientName, account: Account, logins: Mapping[Direction, Login | None]
) -> Problem:
    """Return the MOM830 problem for a name that the user may not use, with advice for each missing right."""
    file, span = name.location
    refusing = [login for direction, login in logins.items() if login is not None and name.direction in ("", direction)]
    needs = [*dict.fromkeys(need for login in refusing for need in login.missing)]
    who = phrase("named-user", name=account.user) if account.user else phrase("client-user")
    right = needs[0].what if len(needs) == 1 else phrase("right-to-use", kind=name.kind, name=name.name)
    message = phrase("client-lacks-right", client=application.name, who=who, what=right, broker=account.node)
    advice = f"correct the name, or {', or '.join(dict.fromkeys(need.advice for need in needs))}"
    related = () if account.grants_at is None else (Related(*account.grants_at, "the user's rights are declared here"),)
    data = {"client": application.name, name.kind: name.name or ""}
    return Problem(
        code="MOM830",
        span=span,
        message=message,
        help=advice,
        related=related,
        file=file,
        label="not permitted",
        data=data,
    )
