"""Count and name the required routes that need not deliver in a failure scenario.

A route is *exempt* if one of its ends has failed without a live failover target, or if no path joins its ends.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property, partial
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.overlay.latency import failed_ends, placed_ends
from momlint.analysers.tolerance import FailureCounter, Profile
from momlint.findings.verdict import ExemptionReason, ExemptRoute
from momlint.model.topology.takeover import ROLES, Role, server_of, targets_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.diagnosis.evidence import EngineResults


class RoutedExemptions:
    """The exempt routes of a topology.

    Here a *route* is a required broker pair, or a single broker if a topic has all its clients there.
    """

    def __init__(self, context: EngineResults) -> None:
        self._context = context
        topology, overlay, needs = context.topology, context.overlay, context.needs
        self.tolerance = FailureCounter(
            topology, len(topology.links), range(overlay.n), partial(targets_of, topology.takeover)
        )
        # A topic is local if it has one publisher and one subscriber but needs no pair: both use the same broker.
        single = (needs.publishers == 1) & (needs.subscribers == 1)
        single[needs.topic] = False
        self._local_topics = np.flatnonzero(single)
        brokers = np.array([topology.topics[index].publishers[0] for index in self._local_topics.tolist()], np.int32)
        local, self._local_of_topic = np.unique(brokers, return_inverse=True)
        self._source = np.concatenate((overlay.pair_source, local))
        self._dest = np.concatenate((overlay.pair_dest, local))

    @property
    def routes(self) -> int:
        """Return the number of routes."""
        return len(self._source)

    def has_clients(self, broker: int, role: Role) -> bool:
        """Return whether a route has an end of one role at a broker."""
        return broker in (self._source if role == "publishers" else self._dest)

    @cached_property
    def colours(self) -> NDArray[np.int32]:
        """Return the declared colours in which something fails, except those that ``tolerate`` covers."""
        context, topology = self._context, self._context.topology
        colours = context.declared_colours[~context.without_failure[context.declared_colours]]
        if topology.tolerate is None:
            return colours
        elements = Elements.of(topology)
        covered = []
        for index in colours.tolist():
            colour = topology.colours[index]
            covered.append(elements.promises(topology.tolerate, colour.failed_links, colour.failed_brokers))
        return colours[~np.array(covered, np.bool_)]

    @cached_property
    def _in_colours(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return each exemption in `colours`, as its colour and the position of its route."""
        context, overlay = self._context, self._context.overlay
        if not len(self.colours):
            return np.empty(0, np.int64), np.empty(0, np.int64)
        # A route is exempt if one end has no live broker (`placed` gives -1), or if its ends are disconnected.
        colour, route = failed_ends(context.declared_overlay, self._source, self._dest)
        ends = placed_ends(overlay, colour, self._source[route], self._dest[route], context.topology.takeover)
        stranded = np.minimum(*ends) < 0
        cut_route = self._positions(overlay.keys.pair_of(context.cut))
        colour = np.concatenate((colour[stranded], overlay.keys.colour_of(context.cut)))
        route = np.concatenate((route[stranded], cut_route))
        counted = np.isin(colour, self.colours)
        return colour[counted], route[counted]

    @property
    def empty_colours(self) -> list[int]:
        """Return the members of `colours` in which every route is exempt."""
        return np.flatnonzero(np.bincount(self._in_colours[0]) == self.routes).tolist()

    @cached_property
    def tolerated(self) -> NDArray[np.object_]:
        """Return the number of tolerated failures that exempt each route. It may exceed 64 bits."""
        tolerance, topology = self.tolerance, self._context.topology
        if not (tolerance.stops_brokers and self.routes):
            return np.zeros(self.routes, np.object_)
        # Brokers with the same profile give the same count, so compute it once for each pair of profiles.
        numbers: dict[Profile, int] = {}
        source_kind, dest_kind = np.zeros((2, len(topology.brokers)), np.intp)
        for role, ends, kinds in zip(ROLES, (self._source, self._dest), (source_kind, dest_kind), strict=True):
            for broker in np.flatnonzero(np.bincount(ends)).tolist():
                kinds[broker] = numbers.setdefault(tolerance.profile(broker, role), len(numbers))
        shape = len(numbers), len(numbers)
        numbered = np.ravel_multi_index((source_kind[self._source], dest_kind[self._dest]), shape)
        pairs, pair_of = np.unique(numbered, return_inverse=True)
        profiles = [*numbers]
        kind_pairs = zip(*np.unravel_index(pairs, shape), strict=True)
        apart = [tolerance.exempting_apart(profiles[source], profiles[dest]) for source, dest in kind_pairs]
        counts: NDArray[np.object_] = np.array(apart, np.object_)[pair_of]
        for route in self._sharing_a_server().tolist():
            counts[route] = tolerance.exempting(int(self._source[route]), int(self._dest[route]))
        return counts

    def _sharing_a_server(self) -> NDArray[np.intp]:
        """Return the routes whose two ends may be served by the same broker, normally or after failover."""
        topology = self._context.topology
        served = {broker: [broker] for targets in topology.takeover.values() for broker in targets.brokers}
        for failed, targets in topology.takeover.items():
            for target in targets.brokers:
                served[target].append(failed)
        shares = self._source == self._dest
        for brokers in served.values():
            is_served = np.zeros(len(topology.brokers), np.bool_)
            is_served[brokers] = True
            shares |= is_served[self._source] & is_served[self._dest]
        return np.flatnonzero(shares)

    @cached_property
    def by_route(self) -> NDArray[np.object_]:
        """Return the number of scenarios that exempt each route."""
        in_colours = np.bincount(self._in_colours[1], minlength=self.routes).astype(np.object_)
        return self.tolerated + in_colours if len(self.colours) else self.tolerated

    def by_topic(self) -> list[int]:
        """Return the number of exempt routes of each topic. A route counts once for each scenario that exempts it."""
        needs = self._context.needs
        counts = np.zeros(len(needs.publishers), np.object_)
        np.add.at(counts, needs.topic, self.by_route[self._positions(needs.pair)])
        counts[self._local_topics] = self.by_route[len(self._context.overlay.pair_source) + self._local_of_topic]
        return list(counts)

    def named(self) -> Iterator[ExemptRoute]:
        """Yield the exempt routes of each topic, first in `colours`, and then once for all tolerated failures."""
        context = self._context
        colours, routes = self._in_colours
        for position in np.lexsort((routes, colours)):
            colour, route = int(colours[position]), int(routes[position])
            yield from self._of_topics(route, context.colour_name(colour), self._reason(colour, route))
        if self.tolerance.stops_brokers:
            for route in np.flatnonzero(self.tolerated).tolist():
                yield from self._of_topics(route, None, "tolerated-failure")

    def _reason(self, colour: int, route: int) -> ExemptionReason:
        takeover, is_down = self._context.topology.takeover, self._context.overlay.failed_broker[colour].item
        if server_of(takeover, int(self._source[route]), "publishers", is_down) is None:
            return "publisher-down"
        if server_of(takeover, int(self._dest[route]), "subscribers", is_down) is None:
            return "subscriber-down"
        return "no-path"

    def _of_topics(self, route: int, colour: str | None, reason: ExemptionReason) -> Iterator[ExemptRoute]:
        context, topics = self._context, self._context.topology.topics
        source, dest = int(self._source[route]), int(self._dest[route])
        ends = context.name(source), context.name(dest)
        if not topics:
            yield ExemptRoute(None, *ends, colour, reason)
            return
        if source == dest:
            numbers = self._local_topics[self._local_of_topic == route - len(context.overlay.pair_source)]
        else:
            numbers = context.needs.topics_of_pair(context.overlay.keys.pair(source, dest))
        for number in numbers.tolist():
            yield ExemptRoute(topics[number].name, *ends, colour, reason)

    def _positions(self, pairs: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the index of each packed pair among the overlay's required pairs."""
        overlay = self._context.overlay
        required = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
        order = np.argsort(required, kind="stable")
        return order[np.searchsorted(required, pairs, sorter=order)]
