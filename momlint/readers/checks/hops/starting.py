"""Checks the prerequisites of a broker and of its links: loaded files, enabled plugins and accepted objects."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.broker import UNKNOWN_START, Broker
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.model.network.outcomes import ConditionOutcome, Outcomes, Subject
from momlint.model.network.peers import Peers
from momlint.readers.checks.certainty import doubt_about, graded

_WORST_FIRST: Final = (Standing.BROKEN, Standing.ASSUMED, Standing.MET)


def start_outcomes(broker: Broker, peers: Peers) -> Iterator[tuple[Subject, ConditionOutcome]]:
    """Yield the outcome of each prerequisite, for the whole broker or for each link that needs it."""
    is_start_known = False
    if refusals := [*filter(broker.is_stopped_by, broker.problems)]:
        yield (broker.id, None), _refused(broker, min(refusals, key=lambda refusal: len(refusal.doubts)))
    for prerequisite in broker.prerequisites:
        outcome = _outcome(broker, prerequisite)
        for at in prerequisite.links:
            yield (broker.id, at), outcome
        if not prerequisite.links:
            is_start_known = True
            yield (broker.id, None), outcome
    if not is_start_known:
        reason = f"the input does not show how `{peers.name_of(broker)}` is started"
        yield (broker.id, None), ConditionOutcome(Condition.START, Standing.ASSUMED, reason)


def start_of(brokers: Iterable[Broker], outcomes: Outcomes) -> ConditionOutcome | None:
    """Return the least favourable outcome of starting some brokers, such as the servers of a cluster."""
    own = (outcome for broker in brokers for outcome in outcomes.get((broker.id, None), ()))
    starts = (outcome for outcome in own if outcome.condition is Condition.START)
    return min(starts, key=lambda outcome: _WORST_FIRST.index(outcome.standing), default=None)


def start_for_clients(brokers: Sequence[Broker], outcomes: Outcomes) -> ConditionOutcome | None:
    """Return `start_of` for the clients of a cluster. It is broken only if no server starts."""
    start = start_of(brokers, outcomes)
    if start is None or start.standing is not Standing.BROKEN:
        return start
    for broker in brokers:
        own = start_of([broker], outcomes)
        if own is None or own.standing is not Standing.BROKEN:
            return start._replace(standing=Standing.ASSUMED, reason=f"only some servers may start: {start.reason}")
    return start


def _refused(broker: Broker, refusal: Problem) -> ConditionOutcome:
    """Return the outcome of a refusal that the reader has reported. It omits the message, which may quote a value."""
    files, (start, end) = [file for file, _ in broker.texts], refusal.span
    at = None
    if refusal.file in files:
        at = At(start.line - 1, start.column - 1, end.line - 1, end.column - 1, files.index(refusal.file))
    if refusal.doubts:
        return ConditionOutcome(Condition.START, Standing.ASSUMED, "the broker may refuse a setting", broker, at)
    return ConditionOutcome(Condition.START, Standing.BROKEN, "the broker refuses a setting", broker, at)


def _outcome(broker: Broker, prerequisite: Prerequisite) -> ConditionOutcome:
    condition, at = prerequisite.condition, prerequisite.at
    if prerequisite.is_met is None:
        return ConditionOutcome(condition, Standing.ASSUMED, prerequisite.subject, broker, at)
    if prerequisite.is_met:
        return ConditionOutcome(condition, Standing.MET, prerequisite.subject, broker, at)
    doubt = doubt_about([broker])
    if prerequisite.precedes_container or (prerequisite.is_contradiction and doubt == UNKNOWN_START):
        doubt = ""
    return ConditionOutcome(
        condition,
        standing=Standing.BROKEN,
        reason=prerequisite.fault,
        broker=broker,
        at=at,
        problem=graded(_problem(broker, prerequisite), doubt, prerequisite.doubt),
    )


def _problem(broker: Broker, prerequisite: Prerequisite) -> Problem:
    """Return one problem for all the links that need a prerequisite, or for the whole broker."""
    at, links = prerequisite.at, prerequisite.links
    others = [broker.related(link, "this link needs it too") for link in links if link != at]
    return Problem(
        "MOM808" if links else "MOM835",
        at.span,
        prerequisite.fault,
        prerequisite.advice,
        related=(*others, *prerequisite.related),
        file=broker.file_of(at),
        label="the link does not work" if links else "",
        data={"broker": prerequisite.about} if prerequisite.about else {},
    )
