"""Decide whether a required route holds in a colour: it arrives, within its budgets, after any takeover.

``diff``, ``fix``, ``why``, ``view`` and the studio all ask `RouteOutcomes`. It measures routes with `timings`, as the
budget rules of ``check`` do. With ``uplinks: one``, a route that fails over some uplink takes the result of that one.

A *colour* is a failure scenario. A *route* is a pair of brokers, packed as ``source * n + dest``. They are the homes of
its publishers and subscribers, which ``takeover`` may move to other brokers.
"""

from __future__ import annotations

from fractions import Fraction
from functools import cached_property
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypeAlias

import numpy as np

from momlint.analysers.routed.overlay.latency import timings
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.overlay.tables import NEVER
from momlint.analysers.routed.overlay.unprotected import unprotected_cuts
from momlint.base.decimals import decimal_of
from momlint.findings.change_records import Overrun

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.uplinks.faults import UplinkFaults
    from momlint.analysers.routed.uplinks.routes import UplinkRoute
    from momlint.model.topology.resolved import Topic, Topology

#: ``late``: the message arrives but exceeds a budget. ``down``: an end has failed, and no broker takes it over.
RouteStatus: TypeAlias = Literal["holds", "late", "lost", "down"]


class RouteOutcome(NamedTuple):
    """The result of one route in one colour. `hops` and `latency_ms` are 0 unless the message arrives."""

    status: RouteStatus
    hops: int = 0
    latency_ms: Fraction = Fraction(0)
    overruns: tuple[Overrun, ...] = ()


class Measurements(NamedTuple):
    """The results of all routes in one colour, as parallel arrays.

    `source` and `dest` are the brokers that serve the ends, or -1. `hops` is `NEVER` unless the message arrives.
    `latency` is in the exact unit of `Delays`.
    """

    source: NDArray[np.int32]
    dest: NDArray[np.int32]
    hops: NDArray[np.int32]
    latency: NDArray[Any]

    @property
    def arrives(self) -> NDArray[np.bool_]:
        """Return the mask of the routes whose message arrives."""
        return np.not_equal(self.hops, NEVER)

    @property
    def is_down(self) -> NDArray[np.bool_]:
        """Return the mask of the routes with an end that no broker serves."""
        return (self.source < 0) | (self.dest < 0)


def required_routes(topology: Topology) -> Needs:
    """Return the routes of the topics, including those within one broker, which a budget or a takeover can break."""
    count = len(topology.brokers)
    return Needs.of(count, topology.topics, range(count))


class RouteOutcomes:
    """The outcomes of some distinct `routes` in every colour of an overlay. Methods take a position in `routes`."""

    def __init__(self, topology: Topology, overlay: Overlay, routes: NDArray[np.int64]) -> None:
        self.topology = topology
        self.overlay = overlay
        self.routes = routes
        processing = [broker.processing_ms for broker in topology.brokers]
        sources, dests = overlay.keys.split_pair(routes)
        self._timings = timings(overlay, processing, sources, dests, topology.takeover)
        # `Timings` lists the routes that differ from the base tables, sorted by route. Index them by colour.
        self._by_colour = np.argsort(self._timings.colour, kind="stable")
        self._colour_start = np.searchsorted(self._timings.colour[self._by_colour], np.arange(overlay.colours + 1))
        self._last: tuple[int, Measurements] | None = None
        self._unsafe: dict[int, UplinkRoute] = {}

    @cached_property
    def uplinks(self) -> UplinkFaults:
        """Return the paths over the other uplinks."""
        from momlint.analysers.routed.uplinks.faults import UplinkFaults

        return UplinkFaults(self.topology, self.overlay, self.routes, self.budgeted_topics)

    def unsafe_uplinks(self, colour: int) -> dict[int, UplinkRoute]:
        """Return the path of each route that takes its result in a colour from a choice of uplinks."""
        if self.topology.uplinks == "one":
            self.measure(colour)
        return self._unsafe

    def measure(self, colour: int) -> Measurements:
        """Return the results of all routes in a colour. The caller must not change the arrays."""
        if self._last is not None and self._last[0] == colour:
            return self._last[1]
        timed = self._timings
        changes = self._by_colour[self._colour_start[colour] : self._colour_start[colour + 1]]
        changed = timed.pair[changes]
        measured = Measurements(timed.source.copy(), timed.dest.copy(), timed.hops.copy(), timed.latency.copy())
        measured.source[changed] = timed.colour_source[changes]
        measured.dest[changed] = timed.colour_dest[changes]
        measured.hops[changed] = timed.colour_hops[changes]
        measured.latency[changed] = timed.colour_latency[changes]
        if self.topology.uplinks == "one" and self.overlay.transit is not None:
            self._unsafe = self.uplinks.in_colour(colour, measured.source, measured.dest, measured.arrives)
            for position, route in self._unsafe.items():
                measured.hops[position] = route.hops if route.path.arrives else NEVER
                measured.latency[position] = route.latency_ms // timed.delays.unit
        self._last = colour, measured
        return measured

    def outcome(self, colour: int, position: int) -> RouteOutcome:
        """Return the result of one route in a colour. Ask about one colour after another, which is faster."""
        measured = self.measure(colour)
        if measured.source[position] < 0 or measured.dest[position] < 0:
            return RouteOutcome("down")
        hops = int(measured.hops[position])
        if hops == NEVER:
            return RouteOutcome("lost")
        latency_ms = int(measured.latency[position]) * self._timings.delays.unit
        is_normal = self._is_normal[colour]
        overruns = []
        for topic in self.budgeted_topics.get(position, ()):
            budget = topic.latency_budget(has_failure=not is_normal)
            if budget is not None and latency_ms > decimal_of(budget):
                overruns.append(Overrun(topic.name, "max_latency_ms", decimal_of(budget)))
            if topic.max_hops is not None and hops > topic.max_hops:
                overruns.append(Overrun(topic.name, "max_hops", Fraction(topic.max_hops)))
        return RouteOutcome("late" if overruns else "holds", hops, latency_ms, tuple(overruns))

    def cut_off(self, colour: int) -> NDArray[np.bool_]:
        """Return the mask of the ``lost`` routes that ``failures.unprotected`` exempts in a colour."""
        return unprotected_cuts(self.topology, self.overlay, colour, self.routes).exempt

    def late(self, colour: int) -> NDArray[np.bool_]:
        """Return the mask of the routes whose `outcome` in a colour is ``late``."""
        measured = self.measure(colour)
        is_late = np.zeros(self.routes.size, np.bool_)
        if self.budgeted_topics:
            positions, most_hops, most_latency = self._limits[self._is_normal[colour]]
            is_late[positions] = (measured.hops[positions] > most_hops) | (measured.latency[positions] > most_latency)
        return is_late

    @cached_property
    def budgeted_topics(self) -> dict[int, list[Topic]]:
        """Return the topics with a budget that need each route, by its position."""
        topics = [topic for topic in self.topology.topics if topic.has_latency_budget or topic.max_hops is not None]
        if not topics:
            return {}
        needs = Needs.of(self.overlay.n, topics, range(self.overlay.n))
        position_of = {route: position for position, route in enumerate(self.routes.tolist())}
        by_position: dict[int, list[Topic]] = {}
        for route, topic in zip(needs.pair.tolist(), needs.topic.tolist(), strict=True):
            if route in position_of:
                by_position.setdefault(position_of[route], []).append(topics[topic])
        return by_position

    @cached_property
    def _is_normal(self) -> list[bool]:
        has_failures: NDArray[np.bool_] = np.logical_or(
            self.overlay.failed_link.any(axis=1), self.overlay.failed_broker.any(axis=1)
        )
        return [not failed for failed in has_failures.tolist()]

    @cached_property
    def _limits(self) -> dict[bool, tuple[NDArray[np.intp], NDArray[Any], NDArray[Any]]]:
        """Return the positions of the budgeted routes and their tightest budgets, for normal operation and failures."""
        limits = {}
        for is_normal in (True, False):
            most_hops, most_latency = [], []
            for topics in self.budgeted_topics.values():
                hop_budgets = [topic.max_hops for topic in topics if topic.max_hops is not None]
                most_hops.append(min([self.overlay.n, *hop_budgets]))
                budgets = [topic.latency_budget(has_failure=not is_normal) for topic in topics]
                tightest = min((budget for budget in budgets if budget is not None), default=None)
                most_latency.append(np.inf if tightest is None else self._timings.delays.within(tightest))
            # Python integers keep the comparison exact.
            positions = np.array([*self.budgeted_topics], np.intp)
            limits[is_normal] = positions, np.array(most_hops), np.array(most_latency, np.object_)
        return limits
