"""Encode which uplink each edge uses, for the scripts that derive next hops with ``uplinks: one``.

An edge passes over its uplinks in order. It keeps the first that works and that it prefers, or else the last that
works. The solver chooses the preferences, so it can select any working uplink.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.analysers.routed.smt.scenarios import all_of, any_of

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.model import Arc, BudgetModel
    from momlint.analysers.routed.smt.scenarios import ScenarioChoice
    from momlint.model.topology.takeover import Role


class UplinkChoice:
    """The uplinks of some edges. Without `any_uplink`, an edge uses all links to the hub of its first working one."""

    def __init__(self, model: BudgetModel, scenarios: ScenarioChoice, *, any_uplink: bool) -> None:
        self._model = model
        self._scenarios = scenarios
        self._any_uplink = any_uplink
        self._is_used: dict[Arc, str] = {}
        #: The symbols that the script must declare.
        self.preferences: list[str] = []

    def add(self, broker: int, role: Role) -> None:
        """Let a broker choose an uplink for one role, if it is an edge."""
        if not self._model.is_edge[broker]:
            return
        arcs = [arc for _, arc in self._model.uplinks(broker, role)]
        passed: list[str] = []
        for position, arc in enumerate(arcs):
            is_eligible = f"(not {self._scenarios.arc_down(arc)})"
            if self._any_uplink and (later := arcs[position + 1 :]):
                self.preferences.append(f"keeps_{arc.tail}_{arc.head}_{arc.link}")
                is_last = all_of([self._scenarios.arc_down(other) for other in later])
                is_eligible = all_of([is_eligible, any_of([self.preferences[-1], is_last])])
            self._is_used[arc] = all_of([*passed, is_eligible])
            passed.append(f"(not {is_eligible})")
        if not self._any_uplink:
            hubs = self.hubs(broker, role)
            self._is_used.update((arc, hubs[hub]) for hub, arc in self._model.uplinks(broker, role))

    def hubs(self, edge: int, role: Role) -> dict[int, str]:
        """Return the term that an edge uses each of its hubs."""
        terms: dict[int, dict[str, None]] = {}
        for hub, arc in self._model.uplinks(edge, role):
            terms.setdefault(hub, {})[self._is_used[arc]] = None
        return {hub: any_of(conditions) for hub, conditions in terms.items()}

    def unused(self, arc: Arc) -> str:
        """Return the term that an arc is an uplink which its edge does not use."""
        return f"(not {self._is_used[arc]})" if arc in self._is_used else "false"
