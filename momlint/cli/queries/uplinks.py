"""Describes the path over each working uplink, for ``trace`` and ``why`` with ``uplinks: one``."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from momlint.analysers.routed.overlay.following import reached_from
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
    #: How to deliver the first lost message.
    advice: str = ""

    @property
    def is_lost(self) -> bool:
        """Return whether some choice loses the message."""
        return self.code == exits.FINDINGS


class UplinkQueries:
    """The routes of one scenario."""

    def __init__(self, topology: Topology, overlay: Overlay, scenario: int) -> None:
        self._topology = topology
        self._overlay = overlay
        self._scenario = scenario
        self._routes = UplinkRoutes(topology, overlay) if topology.uplinks == "one" else None

    def answer(self, source: int, dest: int, *, arrives: bool = True) -> UplinkAnswer:
        """Describe each choice of uplinks, given whether the overlay's own choice `arrives`.

        The answer is empty if the route has no choice, or no path at all.
        """
        if self._routes is None or not (arrives or dest in reached_from(self._overlay, self._scenario, source)):
            return UplinkAnswer()
        routes = self._routes.between(source, dest, self._routes.scenario(self._scenario))
        if not routes:
            return UplinkAnswer()
        lines, choices = ["An edge keeps any uplink that works:"], []
        for route in routes:
            lines.append(f"  {self._routes.describe(route, self._scenario)}")
            links = [self._topology.links[end.arcs[0].link].id for end in route.path.choices]
            choices.append({"links": links, "arrives": route.path.arrives, "walk": [*self._routes.names(route)]})
        lost = next((route.path for route in routes if not route.path.arrives), None)
        if lost is None:
            return UplinkAnswer(lines, {"uplinks": choices})
        advice = "Link the hubs of the edge to each other."
        if self._routes.are_joined(lost, self._routes.scenario(self._scenario).failed):
            hub = self._topology.brokers[lost.last.hub].id
            advice = f"Correct the routes on that path, so that they lead to {hub}."
        return UplinkAnswer(lines, {"uplinks": choices}, exits.FINDINGS, advice)

    def needed_links(self, source: int, dest: int) -> list[int]:
        """Return the links without each of which some choice loses the message."""
        if self._routes is None:
            return []
        return self._routes.needed_links(source, dest, self._routes.scenario(self._scenario))
