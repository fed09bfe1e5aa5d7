"""Records what a worker finds in one failure scenario, so that the caller need not check it again.

A finding is reported only in the first scenario that has its cause. A worker knows only the causes that were reported
when it started, so the caller drops the findings that an earlier scenario has reported since.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from momlint.analysers.bridged.failure_search.smt_goals import Violations
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.known_faults import Faults
from momlint.analysers.bridged.solver.cross_check import Queries
from momlint.analysers.ledger import Ledger
from momlint.findings import Draft


class FaultPreview(NamedTuple):
    """The loops and duplicates of a scenario, with the faults that were known `before` and `after` the search."""

    drafts: list[Draft]
    before: Faults
    after: Faults
    queries: Queries

    def drafts_given(self, known: Faults) -> list[Draft] | None:
        """Return the findings if the `known` faults are reported, or None if these cover only a part of them."""
        if not self.after.without(self.before).overlaps(known.without(self.before)):
            return self.drafts
        is_covered = not any(self.after.without(known))
        return [] if is_covered or not self.drafts else None


class ScenarioPreview(NamedTuple):
    """The results of a scenario. `drafts` are about delivery, and `causes` are those that they have added."""

    faults: FaultPreview
    drafts: list[Draft]
    causes: frozenset[tuple[object, ...]]
    ledger: Ledger
    queries: Queries
    has_disconnected: bool
    #: What a tolerated failure violates, for the comparison with the solver.
    violations: Violations


@contextmanager
def counting_apart(outcomes: Outcomes) -> Iterator[Queries]:
    """Count the queries of a block by themselves, and leave the totals unchanged."""
    totals = outcomes.queries
    try:
        with outcomes.cross_check.counting_apart() as outcomes.queries:
            yield outcomes.queries
    finally:
        outcomes.queries = totals
