"""Describes the brokers and clients that a verdict does not cover."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, Final

from momlint.base.phrasing import counted, joined
from momlint.findings.census import CensusEntry, WorkloadOutcome, WorkloadRole

#: The verdict names this many workloads of each role, and counts the others.
_MAX_NAMED: Final = 2


def unchecked_lines(census: Sequence[CensusEntry]) -> Iterator[str]:
    """Yield a line for the brokers and a line for the clients that no check covers, if there are any."""
    for role in WorkloadRole:
        unchecked = [entry for entry in census if entry.role is role and not entry.is_checked]
        # The variants of a project repeat its workloads.
        clauses = [*dict.fromkeys(map(_clause, unchecked))]
        named, others = "; ".join(clauses[:_MAX_NAMED]), len(clauses) - _MAX_NAMED
        if others > 0:
            yield f"Not checked: {named}; and {counted(others, f'other {role}')}. `momlint inspect` lists them."
        elif clauses:
            yield f"Not checked: {named}."


def unchecked_summary(census: Sequence[CensusEntry]) -> Iterator[str]:
    """Yield one line that counts the workloads that no check covers, or name them if they are few."""
    unchecked = {_clause(entry): entry for entry in census if not entry.is_checked}.values()
    if len(unchecked) <= _MAX_NAMED:
        yield from unchecked_lines(census)
    else:
        counts = Counter("broker" if entry.role is WorkloadRole.BROKER else "service" for entry in unchecked)
        workloads = joined([counted(number, noun) for noun, number in counts.items()])
        yield f"Not checked: {workloads}. `momlint inspect` gives the reasons."
    # An unread broker has a note with its step.
    steps = Counter(entry.advice for entry in unchecked if entry.advice and entry.role is WorkloadRole.CLIENT)
    for advice, number in steps.most_common(1):
        yield f"For {counted(number, 'unread service')}: {advice}."


def _clause(entry: CensusEntry) -> str:
    subject = f"the {entry.product} broker `{entry.name}`" if entry.product else f"`{entry.name}`"
    return f"{subject} ({entry.file}:{entry.line}), because {entry.reason}"


def entry_object(entry: CensusEntry) -> dict[str, Any]:
    """Convert an entry to a JSON object. Omit the optional keys that are empty."""
    members = entry._asdict() | {"role": entry.role.value, "outcome": entry.outcome.value}
    return {key: value for key, value in members.items() if value or key not in CensusEntry._field_defaults}


def census_object(census: Sequence[CensusEntry]) -> dict[str, Any]:
    """Count the brokers and the clients by the outcomes that occur, and list those that no check covers."""
    counts = Counter((entry.role, entry.outcome) for entry in census)
    by_role = {
        f"{role}s": {outcome.value: counts[role, outcome] for outcome in WorkloadOutcome if counts[role, outcome]}
        for role in WorkloadRole
    }
    return {**by_role, "unchecked": [entry_object(entry) for entry in census if not entry.is_checked]}
