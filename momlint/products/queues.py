"""Checks that the consumers of each declared queue can receive from its producers.

A queued message goes to one consumer, so queues are separate from the links that copy topics.
"""

from __future__ import annotations

import math
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from momlint.base.phrasing import counted, phrase
from momlint.network.broker import BrokerView
from momlint.network.locations import At
from momlint.network.model import NodeId
from momlint.network.peers import Queue
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.source.gaps import is_unread, may_hide_route


class QueueRoute(NamedTuple):
    """A hop that carries a queue, declared at `at` in `owner`.

    `max_hops` limits its position from the producer, and `demand_hops` its distance to the consumer. A `static` route
    forwards without a consumer, so its target counts as one for the routes before it.
    """

    source: NodeId
    target: NodeId
    owner: BrokerBuilder
    at: At
    max_hops: int | None = None
    demand_hops: int | None = None
    static: bool = False

    def unlimited(self) -> QueueRoute:
        """Return the route without hop limits."""
        return self._replace(max_hops=None, demand_hops=None)


class Routes:
    """The routes of one destination."""

    def __init__(self, routes: Iterable[QueueRoute]) -> None:
        self.leaving: dict[NodeId, list[QueueRoute]] = defaultdict(list)
        for route in routes:
            self.leaving[route.source].append(route)

    def paths(self, start: NodeId) -> dict[NodeId, tuple[QueueRoute, ...]]:
        """Return a shortest path within the hop limits to each broker that has one. No path revisits a broker."""
        found: dict[NodeId, tuple[QueueRoute, ...]] = {start: ()}
        # The number of further hops that the demand limits allow. A longer path matters only if it allows more.
        best = {start: math.inf}
        pending = deque([(start, found[start], math.inf)])
        while pending:
            broker, path, allowed = pending.popleft()
            for route in self.leaving.get(broker, ()) if allowed else ():
                limit = math.inf if route.demand_hops is None else route.demand_hops
                remaining = math.inf if route.static else min(allowed, limit) - 1
                if remaining <= best.get(route.target, -1) or any(hop.source == route.target for hop in path):
                    continue
                if route.max_hops is None or len(path) < route.max_hops:
                    best[route.target] = remaining
                    found.setdefault(route.target, (*path, route))
                    pending.append((route.target, (*path, route), remaining))
        return found


def check_queues(
    brokers: Sequence[BrokerBuilder], linker: Linker, routes: Callable[[str], Iterable[QueueRoute]], *, advice: str = ""
) -> None:
    """Check the declared queues whose clients all use `brokers`. `routes` returns the hops that carry a queue.

    `advice` replaces the help about paths and hop limits.
    """
    nodes = {linker.peers.name(broker.id, node.key): (broker, node) for broker in brokers for node in broker.nodes}
    ids = {name: NodeId(broker.id, node.key) for name, (broker, node) in nodes.items()}
    for queue in linker.manifest.queues:
        if not ids.keys() >= {*queue.producers, *queue.consumers}:
            continue
        linker.checked_queues.add(queue)
        carrying = list(routes(queue.name))
        paths = {name: Routes(carrying).paths(ids[name]) for name in queue.producers}
        missing = [(start, end) for start in queue.producers for end in queue.consumers if ids[end] not in paths[start]]
        # Unread input may supply the missing route. It is already reported.
        if not missing or any(map(has_unread_routes, brokers)):
            continue
        producer, consumer = missing[0]
        owner, at = nodes[producer][0], nodes[producer][1].at
        if {request.consumes for request in linker.requests} == {True, False}:
            message = phrase("queue-crosses-products", queue=queue.name)
            owner.incomplete(at, message, f"make sure that its messages travel from `{producer}` to `{consumer}`")
            continue
        help_ = "forward this queue along a path between the two brokers, and check the excluded and included queues"
        if advice:
            help_ = advice
        elif path := Routes(hop.unlimited() for hop in carrying).paths(ids[producer]).get(ids[consumer]):
            owner, at = _limiting(path, carrying)[2:4]
            names = " → ".join([producer, *(linker.peers.name(*hop.target) for hop in path)])
            help_ = f"the path {names} needs hop limits of {len(path)}; raise them, or connect the two brokers directly"
        owner.report(
            "MOM803", at, _message(queue, missing), help_, label="the queue stops here", about={"queue": queue.name}
        )


def has_unread_routes(broker: BrokerView) -> bool:
    """Return whether a broker may have routes that were not read."""
    return any(
        problem.code == "MOM101" or (is_unread(problem) and may_hide_route(problem)) for problem in broker.problems
    )


def _limiting(path: Sequence[QueueRoute], routes: Sequence[QueueRoute]) -> QueueRoute:
    """Return the first hop of a path that the hop limits prevent."""
    reached = Routes(routes).paths(path[0].source)
    return next(hop for hop in path if hop.target not in reached)


def _message(queue: Queue, missing: Sequence[tuple[str, str]]) -> str:
    producer, consumer = missing[0]
    more = f" (and {counted(len(missing) - 1, 'more pair')})" if len(missing) > 1 else ""
    return phrase("queue-unreachable", queue=queue.name, producer=producer, consumer=consumer, more=more)
