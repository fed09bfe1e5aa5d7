"""Selects the service levels whose tolerated failures need a search of their own.

Each such search first encodes the whole network, although a level may have one topic. With many levels, the solver
therefore screens all their requirements at once, under the failures of all levels (see `screening`). A level with no
requirement at risk survives its own failures, which are among those.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
from momlint.analysers.bridged.failure_search.ahead import screen_ahead
from momlint.analysers.bridged.failure_search.queries import SuspectCriteria
from momlint.analysers.bridged.failure_search.screening import ScreeningSpread
from momlint.analysers.bridged.fault_tolerance.levels import LevelSearch, only_delivering, under_failures
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.base.phrasing import phrase
from momlint.model.topology.service_levels import pooled, service_levels

#: The levels share a screening if this many of them tolerate failures.
MANY_LEVELS = 8


class ScreenedLevels:
    """The levels of one topology. `normal` is the verdict of normal operation, or None if its check did not finish."""

    def __init__(self, outcomes: Outcomes, normal: DeliveryVerdict | None, spread: ScreeningSpread | None) -> None:
        self._outcomes = outcomes
        self._normal = normal
        self._spread = spread

    def survives(self, search: LevelSearch) -> bool:
        """Return whether the solver rules out that a tolerated failure of a level violates one of its requirements.

        The widest level always gets its search, which also covers loops, duplicates and ``never``.
        """
        if search.is_widest or not search.level.keys <= self._surviving:
            return False
        self._outcomes.cross_check.solver_alone(phrase("failures-ruled-out"))
        return True

    @cached_property
    def _surviving(self) -> set[str | None]:
        """Return the keys of the entries that the solver has screened, and that are not at risk."""
        outcomes = self._outcomes
        topology = outcomes.net.topology
        levels = [level for level in service_levels(topology) if level.tolerate and level.tolerate.has_failures]
        if self._normal is None or topology.tolerate is None or len(levels) < MANY_LEVELS:
            return set()
        keys = {key for level in levels for key in level.keys}
        requirements = []
        for requirement in outcomes.listed.required:
            if requirement.entry in keys and requirement.entry not in outcomes.skipped_keys:
                requirements.append(only_delivering(requirement) if requirement.forbids else requirement)
        together = under_failures(outcomes, replace(topology, tolerate=pooled(topology.tolerate)))
        together.limits = outcomes.limits.copy()
        risks = screen_ahead(together, SuspectCriteria(requirements, self._normal, by_level=True), self._spread)
        if risks is None:
            return set()
        return keys - {requirements[position].entry for position in risks.requirements}
