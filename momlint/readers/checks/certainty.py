"""Decides whether a fault fails the run.

A fault is *certain* if the files show both sides, and nothing unread can change either. It is then an error. Any other
fault is a warning that names its *doubt*: a clause that follows "unless", such as "a proxy forwards the connection".
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from momlint.findings import Finding, Problem, Severity
from momlint.model.network.broker import Broker

OTHER_ADDRESS: Final = "the client uses only its other address"
OTHER_MEMBER: Final = "the client never needs that member"
PROXY: Final = "the address leads to a proxy or to another broker"
#: With these doubts, the connection may take another path. A base revision that connects does not rule that out.
ALTERNATIVES: Final = frozenset((OTHER_ADDRESS, OTHER_MEMBER, PROXY))
UNREAD_COMPOSE_SERVICE: Final = "a part of the project that was not read has that service"
UNREAD_SERVICE: Final = "a part that was not read defines that Service"
UNREAD_NAMES: Final = frozenset((UNREAD_COMPOSE_SERVICE, UNREAD_SERVICE))


def graded(problem: Problem, *doubts: str) -> Problem:
    """Return a problem as an error, or as a warning if it has a doubt. Empty `doubts` do not count.

    The problem keeps the doubts that it already has. The help names the first, because the message identifies the
    finding in baselines.
    """
    all_doubts = tuple(dict.fromkeys(filter(None, (*problem.doubts, *doubts))))
    if not all_doubts:
        return replace(problem, severity=Severity.ERROR)
    help_ = problem.help if problem.doubts else problem.help + unless(all_doubts[0])
    return replace(problem, severity=Severity.WARNING, help=help_, doubts=all_doubts)


def doubted(problem: Problem, *doubts: str) -> Problem:
    """Add the doubts of a record that a problem rests on. A problem that could never be an error stays as it is."""
    return graded(problem, *doubts) if any(doubts) and problem.may_be_error else problem


def confirmed(finding: Finding, evidence: str) -> Finding:
    """Return a warning as an error, once some `evidence` has ruled out all its doubts."""
    help_ = finding.help.replace(unless(finding.doubts[0]), f"; {evidence}")
    return replace(finding, severity=Severity.ERROR, help=help_, doubts=())


def unless(doubt: str) -> str:
    """Return the clause with which a finding's help names its doubt."""
    return f"; this is a fault unless {doubt}"


def doubt_about(brokers: Iterable[Broker | None]) -> str:
    """Return what may make one of the brokers differ from its files, or an empty string."""
    for broker in filter(None, brokers):
        if broker.doubt:
            return broker.doubt
        if not broker.is_fully_read:
            return "input that was not read changes the broker"
    return ""
