"""Measure many routes at once, after any takeover, for the counts of the commands and for ``fix``.

`RouteOutcomes` measures routes with `timings`, as the budget rules of ``check`` do. With ``uplinks: one``, a route that
fails over some uplink takes the result of that one.

A route is packed as ``source * n + dest``. Those brokers are the homes of its publishers and subscribers,
which ``takeover`` may move to other brokers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from momlint.analysers.answers import has_budget
from momlint.analysers.routed.overlay.latency import timings
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.overlay.tables import NEVER

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.uplinks.faults import UplinkFaults
    from momlint.analysers.routed.uplinks.routes import UplinkRoute
    from momlint.model.topology.resolved import Topic, Topology

#: Stands for a topic without a budget in an array of budgets.
_NO_BUDGET: Final = -1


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

    def has_arrived(self, position: int) -> bool:
        """Return whether the message of one route arrives."""
        return bool(self.hops[position] != NEVER)

    @property
    def is_down(self) -> NDArray[np.bool_]:
        """Return the mask of the routes with an end that no broker serves."""
        return (self.source < 0) | (self.dest < 0)


def required_routes(topology: Topology) -> Needs:
    """Return the routes of the topics, including those within one broker, which a budget or a takeover can break."""
    count = len(topology.brokers)
    return Needs.of(count, topology.topics, range(count))


class RouteOutcomes:
    """The outcomes of some sorted `routes` in every colour of an overlay. Methods take a position in `routes`."""

    def __init__(self, topology: Topology, overlay: Overlay, routes: NDArray[np.int64]) -> None:
        self.topology = topology
        self.overlay = overlay
        self.routes = routes
        processing = [broker.processing_ms for broker in topology.brokers]
        sources, dests = overlay.keys.split_pair(routes)
        self._timings = timings(overlay, processing, sources, dests, topology.takeover)
        self.delays = self._timings.delays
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

    def has_failure(self, colour: int) -> bool:
        """Return whether anything is down in a colour."""
        return bool(self.overlay.failed_link[colour].any() or self.overlay.failed_broker[colour].any())

    def late_topics(self, colour: int, unbound: Container[str | None] = ()) -> dict[int, list[str]]:
        """Return the topics whose budget each route exceeds in a colour, by its position. Skip the `unbound` ones."""
        needs = self._budgeted_needs
        is_late = needs.lengths(colour).is_late
        late: dict[int, list[str]] = defaultdict(list)
        for position, topic in zip(needs.position[is_late].tolist(), needs.topic[is_late].tolist(), strict=True):
            if (name := needs.topics[topic].name) not in unbound:
                late[position].append(name)
        return dict(late)

    @cached_property
    def _budgeted_needs(self) -> TopicNeeds:
        return TopicNeeds(self, [topic for topic in self.topology.topics if has_budget(topic)])

    @cached_property
    def budgeted_topics(self) -> dict[int, list[Topic]]:
        """Return the topics with a budget that need each route, by its position."""
        needs = self._budgeted_needs
        by_position: dict[int, list[Topic]] = defaultdict(list)
        for position, topic in zip(needs.position.tolist(), needs.topic.tolist(), strict=True):
            by_position[position].append(needs.topics[topic])
        return dict(by_position)


class NeedLengths(NamedTuple):
    """The lengths of some needs, their latency budgets, and whether they exceed a budget, as parallel arrays.

    A need without that budget, or without an arrival, has the length -1.
    """

    hops: NDArray[Any]
    latency: NDArray[Any]
    most_latency: NDArray[Any]
    is_late: NDArray[np.bool_]


class TopicNeeds:
    """The *needs* of some topics: each has the index of a `topic`, and the `position` of a route that it requires."""

    def __init__(self, outcomes: RouteOutcomes, topics: Sequence[Topic]) -> None:
        self.topics, self._outcomes = topics, outcomes
        needs = Needs.of(outcomes.overlay.n, topics, range(outcomes.overlay.n))
        positions = np.searchsorted(outcomes.routes, needs.pair)
        is_measured = np.append(outcomes.routes, -1)[positions] == needs.pair
        self.topic, self.position = needs.topic[is_measured], positions[is_measured]
        self._most_hops = self._by_need([topic.max_hops for topic in topics])
        self._most_latency = {}
        for has_failure in (False, True):
            budgets = [topic.latency_budget(has_failure=has_failure) for topic in topics]
            delays = [None if budget is None else outcomes.delays.within(budget) for budget in budgets]
            self._most_latency[has_failure] = self._by_need(delays)

    def _by_need(self, limits: Sequence[int | None]) -> NDArray[Any]:
        known = [_NO_BUDGET if limit is None else limit for limit in limits]
        # Python integers keep the comparison with a huge limit exact.
        by_topic: NDArray[Any] = np.array(known, np.int64 if max(known, default=0) < 1 << 62 else np.object_)
        by_need: NDArray[Any] = by_topic[self.topic]
        return by_need

    def lengths(self, colour: int) -> NeedLengths:
        """Compare the needs with their budgets in a colour."""
        measured = self._outcomes.measure(colour)
        most_latency = self._most_latency[self._outcomes.has_failure(colour)]
        arrives = measured.arrives[self.position]
        hops = np.where(arrives & (self._most_hops != _NO_BUDGET), measured.hops[self.position], -1)
        latency = np.where(arrives & (most_latency != _NO_BUDGET), measured.latency[self.position], -1)
        return NeedLengths(hops, latency, most_latency, (hops > self._most_hops) | (latency > most_latency))
