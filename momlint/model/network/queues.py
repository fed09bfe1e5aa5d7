"""Finds the paths that a queue's messages can take between brokers.

A queued message goes to one consumer, so queues are separate from the links that copy topics.
"""

from __future__ import annotations

import math
from collections import defaultdict, deque
from collections.abc import Iterable
from typing import NamedTuple

from momlint.model.network.broker import BrokerView
from momlint.model.network.locations import At
from momlint.model.network.model import NodeId
from momlint.source.gaps import is_unread, may_hide_route


class QueueRoute(NamedTuple):
    """A hop that carries a queue, declared at `at` by the broker with the id `owner`.

    `max_hops` limits its position from the producer, and `demand_hops` its distance to the consumer. A `static` route
    forwards without a consumer, so its target counts as one for the routes before it.
    """

    source: NodeId
    target: NodeId
    owner: str
    at: At
    max_hops: int | None = None
    demand_hops: int | None = None
    static: bool = False

    def unlimited(self) -> QueueRoute:
        """Return the route without hop limits."""
        return self._replace(max_hops=None, demand_hops=None)


class QueueRoutes:
    """The routes of one destination."""

    def __init__(self, routes: Iterable[QueueRoute]) -> None:
        self.leaving: dict[NodeId, list[QueueRoute]] = defaultdict(list)
        for route in routes:
            self.leaving[route.source].append(route)

    def paths(self, start: NodeId) -> dict[NodeId, tuple[QueueRoute, ...]]:
        """Return a shortest path within the hop limits to each broker that has one. No path revisits a broker."""
        shortest: dict[NodeId, tuple[QueueRoute, ...]] = {start: ()}
        # The number of further hops that the demand limits allow. A longer path matters only if it allows more.
        best = {start: math.inf}
        pending = deque([(start, shortest[start], math.inf)])
        while pending:
            broker, path, allowed = pending.popleft()
            if not allowed:
                continue
            for route in self.leaving.get(broker, ()):
                limit = math.inf if route.demand_hops is None else route.demand_hops
                remaining = math.inf if route.static else min(allowed, limit) - 1
                if remaining <= best.get(route.target, -1) or any(hop.source == route.target for hop in path):
                    continue
                if route.max_hops is None or len(path) < route.max_hops:
                    best[route.target] = remaining
                    shortest.setdefault(route.target, (*path, route))
                    pending.append((route.target, (*path, route), remaining))
        return shortest


class QueueNetwork(NamedTuple):
    """The hops that carry a declared queue among the brokers with these ids.

    `advice` replaces the help about paths and hop limits.
    """

    brokers: tuple[str, ...]
    routes: tuple[QueueRoute, ...]
    advice: str = ""


def has_unread_routes(broker: BrokerView) -> bool:
    """Return whether a broker may have routes that were not read."""
    return any(
        problem.code == "MOM101" or (is_unread(problem) and may_hide_route(problem)) for problem in broker.problems
    )
