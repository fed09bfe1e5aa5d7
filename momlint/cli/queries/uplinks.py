"""Describes the path over each working uplink, for ``trace`` and ``why`` with ``uplinks: one``."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from momlint.analysers.routed.uplinks.routes import UplinkRoutes
from momlint.cli import exits

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology import Topology


@dataclass(slots=True)
class UplinkAnswer:
    """The text and the JSON data of a route's choices, and the exit code that they call for."""

    lines: list[str] = field(default_factory=list)
    data: dict[str, object] = field(default_factory=dict)
    code: int = exits.OK

    @property
    def is_lost(self) -> bool:
        """Return whether some choice loses the message."""
        return self.code == exits.FINDINGS


class UplinkQueries:
    """The routes of one scenario. Ask only about those that arrive over their best uplinks."""

    def __init__(self, topology: Topology, overlay: Overlay, scenario: int) -> None:
        self._topology = topology
        self._scenario = scenario
        self._routes = UplinkRoutes(topology, overlay) if topology.uplinks == "one" else None

    def answer(self, source: int, dest: int) -> UplinkAnswer:
        """Describe each choice of uplinks. The answer is empty if the route has no choice."""
        if self._routes is None:
            return UplinkAnswer()
        if (reason := self._routes.obstacle(source, dest)) is not None:
            lines = [f"The other uplinks were not checked: {reason}."]
            return UplinkAnswer(lines, {"unchecked_uplinks": reason}, exits.UNDECIDED)
        routes = self._routes.between(source, dest, self._routes.failed(self._scenario))
        if not routes:
            return UplinkAnswer()
        lines, choices = ["An edge keeps any uplink that works:"], []
        for route in routes:
            lines.append(f"  {self._routes.describe(route)}")
            links = [self._topology.links[end.arcs[0].link].id for end in route.path.choices]
            choices.append({"links": links, "arrives": route.path.arrives, "walk": [*self._routes.names(route)]})
        code = exits.OK if all(route.path.arrives for route in routes) else exits.FINDINGS
        return UplinkAnswer(lines, {"uplinks": choices}, code)

    def needed_links(self, source: int, dest: int) -> list[int]:
        """Return the links without each of which some choice loses the message."""
        if self._routes is None:
            return []
        return self._routes.needed_links(source, dest, self._routes.failed(self._scenario))
