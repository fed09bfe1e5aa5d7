"""Defines the *census*: one entry for each workload that is a broker or holds a broker's address.

`momlint.readers.inputs.census` collects the entries. The verdict counts them, and ``momlint inspect`` lists them.
"""

from __future__ import annotations

import enum
from collections.abc import Iterable
from typing import NamedTuple


class WorkloadRole(enum.StrEnum):
    """Why a workload is in the census."""

    BROKER = "broker"
    CLIENT = "client"


class WorkloadOutcome(enum.StrEnum):
    """How much of a workload the checks cover. A checked workload can still have findings."""

    CHECKED = "checked"
    #: Some of its settings or connections were not evaluated.
    PARTIAL = "partial"
    #: Its settings, its address or its broker were not read.
    UNREAD = "unread"
    #: Its address leads out of the repository.
    EXTERNAL = "external"
    #: Its address leads to no broker.
    UNRESOLVED = "unresolved"
    #: It is defined, but no variant of its project starts it.
    NOT_STARTED = "not-started"


class CensusEntry(NamedTuple):
    """A broker or a client, at its line in a file of the repository."""

    name: str
    role: WorkloadRole
    outcome: WorkloadOutcome
    file: str
    line: int
    #: A clause such as "its address comes from an external Secret". It is empty for a checked workload.
    reason: str = ""
    #: The title of a broker's product.
    product: str = ""
    #: The name of its deployment, or an empty string if it belongs to none.
    deployment: str = ""
    #: The step that lets momlint read it, if one is known.
    advice: str = ""

    @property
    def is_checked(self) -> bool:
        """Return whether the checks cover at least a part of the workload."""
        return self.outcome in (WorkloadOutcome.CHECKED, WorkloadOutcome.PARTIAL)


def in_order(entries: Iterable[CensusEntry]) -> tuple[CensusEntry, ...]:
    """Return the distinct entries, with the brokers first and then by their location."""
    return tuple(sorted(set(entries), key=lambda entry: (entry.role, entry.file, entry.line, entry)))
