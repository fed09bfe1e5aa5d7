"""Defines what decides the extent of a search: the engine, the accepted faults and the size of the topology."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from momlint.findings.shown_faults import ShownFaults
    from momlint.model.topology.resolved import Topology

EngineChoice: TypeAlias = Literal["auto", "graph", "smt", "nusmv"]

#: The share of the time limit for a search that only widens a claim. The verdict names one that exceeds it.
WIDER_SEARCH_SHARE = 1 / 6
#: A search is long if the topology has more brokers, links and topics than this.
MAX_SIZE: Final = 200
#: It is also long if that size, times the number of failure scenarios, exceeds this.
MAX_SIZE_IN_ALL_SCENARIOS: Final = 5_000


class Acceptance(NamedTuple):
    """The files and `lines` at which a comment suppresses some rules, and the faults of theirs in the baseline."""

    lines: frozenset[tuple[str, int]] = frozenset()
    recorded: Sequence[ShownFaults] = ()


def size_of(topology: Topology) -> int:
    """Count the brokers, links and topics."""
    return len(topology.brokers) + len(topology.links) + len(topology.topics)


def is_long_search(topology: Topology) -> bool:
    """Estimate from its sizes whether the check of a topology takes much longer than reading it."""
    size, elements = size_of(topology), len(topology.brokers) + len(topology.links)
    scenarios = len(topology.colours)
    if topology.tolerate is not None:
        # The cap keeps the power small, whatever number the file has.
        scenarios += sum(elements ** min(case.size, 4) for case in topology.tolerate.cases)
    return size > MAX_SIZE or size * scenarios > MAX_SIZE_IN_ALL_SCENARIOS
