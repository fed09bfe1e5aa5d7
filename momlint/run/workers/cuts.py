"""Define the job that proves the routes of the topics in combined failures."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar

from momlint.analysers.routed.budgets.model import Route
from momlint.analysers.routed.cases.cuts import CutQuery
from momlint.analysers.routed.cases.proofs import Cases
from momlint.analysers.routed.overlay.elements import Elements, with_failures
from momlint.analysers.routed.overlay.form import Overlay
from momlint.run.workers.work import UnitFault, Work


def links_only(overlay: Overlay) -> Overlay:
    """Return an overlay with only the links and required pairs. The search for cuts reads nothing else."""
    return with_failures(overlay.without_routes(), Elements(overlay.links, overlay.n), [()])


@dataclass(frozen=True, slots=True)
class ProveRouteParts(Work[dict[Route, Cases]]):
    """Proves the routes of the topics by cases. Unit i takes every `count`-th route from i."""

    query: CutQuery
    routes: Sequence[Route]
    count: int
    sharded_by: ClassVar[str] = "topic and combined failure"

    @property
    def units(self) -> int:
        return self.count

    def run(self, unit: int) -> dict[Route, Cases]:
        """Return the proofs up to the first route that fails. The caller explains that one."""
        proofs, size = {}, self.query.elements.largest(self.query.tolerate)
        for route in self.routes[unit :: self.count]:
            result = self.query.decide(route, size, is_quick=True)
            if isinstance(result, tuple):
                break
            if result is not None:
                proofs[route] = result
        return proofs

    def undecided(self, unit: int, fault: UnitFault) -> dict[Route, Cases]:
        """Return no proofs, so that the caller repeats the search."""
        return {}
