"""Warns if ``never`` is violated once one connection has moved to a standby address, whatever failures are declared.

One topology with the arcs of many moves has every leak that any one of them causes. If it has a leak, each half of its
moves is tried in turn.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.analysers.bridged.deliveries.delivery import check_requirements
from momlint.analysers.bridged.deliveries.requirement_findings import requirement_drafts
from momlint.analysers.bridged.fault_tolerance.failover import after_move, moves_of
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import MAX_FAILURES, rewired
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.ledger import Ledger
from momlint.findings import Draft

#: The search ends after this many findings.
_MAX_LEAKS = 10


def standby_leaks(outcomes: Outcomes, requirements: Sequence[Requirement], ledger: Ledger) -> Iterator[Draft]:
    """Yield MOM819 for the requirements that have no such finding yet. Raises `TooLarge` or `ReplayError`."""
    net, forbidding = outcomes.net, []
    for requirement in requirements:
        if requirement.topic.name in outcomes.limits.overdue:
            continue  # It is already undecided, and would use up the time of the others.
        readers = tuple(reader for reader in requirement.readers if reader.hop.readable is not None)
        if (requirement.never or readers) and not ledger.violates(requirement.topic.name, "MOM819"):
            forbidding.append(requirement._replace(subscribers=(), readers=readers))
    moves = moves_of(net) if forbidding else []
    waiting = [(moves, forbidding)] if moves else []
    reported: set[str] = set()
    for _ in range(MAX_FAILURES):
        if not waiting or len(reported) >= _MAX_LEAKS:
            return
        moves, suspects = waiting.pop()
        suspects = [requirement for requirement in suspects if requirement.label not in reported]
        if len(moves) == 1:
            moved = rewired(net, moves[0])
            verdict = check_requirements(moved, outcomes.cross_check, requirements=suspects)
            reported.update(trip.requirement.label for trip in verdict.forbidden)
            yield from (_with_advice(after_move(draft, net, moves[0])) for draft in requirement_drafts(verdict))
        elif suspects := _may_leak(net, moves, suspects):
            middle = len(moves) // 2
            waiting += [(moves[middle:], suspects), (moves[:middle], suspects)]
    if waiting and not reported:
        raise TooLarge


def _may_leak(
    net: BridgedNetwork, moves: Sequence[Mapping[int, Arc]], requirements: list[Requirement]
) -> list[Requirement]:
    """Return the requirements that one of some moves may violate."""
    if not requirements:
        return []
    # With `once` or deduplication, a further arc could displace the copy that leaks.
    arcs = [*net.arcs, *(arc for move in moves for arc in move.values())]
    union = replace(
        net.with_arcs([arc._replace(deduplicated=False) for arc in arcs]),
        guards=tuple(guard._replace(once=False) for guard in net.guards),
        has_deduplication=False,
    )
    undecided: list[str] = []
    keys = check_requirements(union, requirements=requirements, undecided=undecided).violated.union(undecided)
    return [requirement for requirement in requirements if requirement.topic.name in keys]


def _with_advice(draft: Draft) -> Draft:
    standby, connection = draft.data["standby"], draft.data["connection"]
    removal = f"remove the standby `{standby}` from `{connection}`, if no topic needs it"
    return replace(draft, help=f"{draft.help}; or {removal}")
