"""Follow single routes over each working uplink, for ``trace``, ``why``, ``diff``, ``fix`` and ``view``.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.budgets.longest import failed_in
from momlint.analysers.routed.budgets.model import NOTHING_FAILED, BudgetModel, Failed
from momlint.analysers.routed.uplinks.network import UplinkNetwork, UplinkPath
from momlint.base.decimals import written
from momlint.base.phrasing import arrow

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


class UplinkRoute(NamedTuple):
    """A path over one choice of uplinks, with its measurements."""

    path: UplinkPath
    hops: int
    latency_ms: Fraction


class UplinkRoutes:
    """The paths of an overlay's routes over their uplinks. Ask about one colour after another, which is faster."""

    def __init__(self, topology: Topology, overlay: Overlay) -> None:
        self._topology = topology
        self._overlay = overlay
        self._network = UplinkNetwork(BudgetModel(topology, overlay))
        self._last: tuple[int, Failed] = -1, NOTHING_FAILED

    def obstacle(self, source: int, dest: int) -> str | None:
        """Return the reason why the uplinks of a route cannot be followed, or None."""
        return self._network.obstacle(source, dest) if self._network.has_choice(source, dest) else None

    def failed(self, colour: int) -> Failed:
        """Return the links and brokers that are down in a colour."""
        if self._last[0] != colour:
            self._last = colour, failed_in(self._overlay, colour)
        return self._last[1]

    def between(self, source: int, dest: int, failed: Failed) -> list[UplinkRoute]:
        """Return a path for each choice of working uplinks. A route without a choice or with an `obstacle` has none."""
        network = self._network
        if not network.has_choice(source, dest) or network.obstacle(source, dest):
            return []
        paths = network.paths(source, dest, failed)
        if len(paths) < 2:
            return []
        return [
            UplinkRoute(path, len(path.arcs), network.length(path, "latency") * network.model.unit) for path in paths
        ]

    def links_of(self, source: int, dest: int, failed: Failed = NOTHING_FAILED) -> set[int]:
        """Return the links whose failure can change the paths of a route."""
        links = {arc.link for arc in self._network.direct.get((source, dest), ())}
        for route in self.between(source, dest, failed):
            links.update(arc.link for arc in (*route.path.arcs, *route.path.last.arcs))
        return links

    def needed_links(self, source: int, dest: int, failed: Failed) -> list[int]:
        """Return the links without each of which some working uplink loses the messages of a route."""
        needed = []
        for link in sorted(self.links_of(source, dest, failed)):
            routes = self.between(source, dest, failed._replace(links=failed.links | {link}))
            if not all(route.path.arrives for route in routes):
                needed.append(link)
        return needed

    def survives_single_failures(self, source: int, dest: int) -> bool:
        """Return whether each working uplink is known to deliver after any one link, broker or group fails."""
        failures = [Failed(frozenset(group.links), frozenset(group.brokers)) for group in self._topology.groups]
        for index in self.links_of(source, dest):
            link = self._topology.links[index]
            failures.append(Failed(links=frozenset([index])))
            failures += (Failed(brokers=frozenset([end])) for end in (link.tail, link.head))
        routes = (route for failed in (NOTHING_FAILED, *failures) for route in self.between(source, dest, failed))
        return self.obstacle(source, dest) is None and all(route.path.arrives for route in routes)

    def names(self, route: UplinkRoute) -> tuple[str, ...]:
        """Return the ids of the brokers that a message visits."""
        return tuple(self._topology.brokers[broker].id for broker in route.path.brokers)

    def condition(self, route: UplinkRoute) -> str:
        """Describe a choice, as in "if `mill` uses its uplink `mill--east`"."""
        return f"if {self._network.describe(route.path)}"

    def describe(self, route: UplinkRoute) -> str:
        """Describe a choice and its result."""
        if not route.path.arrives:
            start, end = (self._topology.brokers[end.hub].id for end in (route.path.first, route.path.last))
            return f"{self.condition(route)}: lost, because no path leads from {start} to {end}"
        latency = f", in {written(route.latency_ms)} ms" if route.latency_ms else ""
        return f"{self.condition(route)}: {arrow(self.names(route))}{latency}"
