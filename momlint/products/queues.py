"""Checks that the consumers of each declared queue can receive from its producers.

A queued message goes to one consumer, so queues are separate from the links that copy topics.
"""

from __future__ import annotations

import math
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import counted
from momlint.network.locations import At
from momlint.network.peers import Queue
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker

#: A broker, as (id, key).
BrokerId: TypeAlias = tuple[str, str]


class QueueRoute(NamedTuple):
    """A hop that carries a queue, declared at `at` in `native`.

    `max_hops` limits its position from the producer, and `demand_hops` its distance to the consumer. A `static` route
    forwards without a consumer, so its target counts as one for the routes before it.
    """

    source: BrokerId
    target: BrokerId
    native: BrokerBuilder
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
        self.leaving: dict[BrokerId, list[QueueRoute]] = defaultdict(list)
        for route in routes:
            self.leaving[route.source].append(route)

    def paths(self, start: BrokerId) -> dict[BrokerId, tuple[QueueRoute, ...]]:
        """Return a shortest path within the hop limits to each broker that has one. No path revisits a broker."""
        found: dict[BrokerId, tuple[QueueRoute, ...]] = {start: ()}
        # The number of further hops that the demand limits allow. A longer path matters only if it allows more.
        best = {start: math.inf}
        pending = deque([(start, found[start], math.inf)])
        while pending:
            broker, path, allowed = pending.popleft()
            for route in self.leaving.get(broker, ()) if allowed else ():
                limit = math.inf if route.demand_hops is None else route.demand_hops
                remaining = math.inf if route.static else min(allowed, limit) - 1
                if remaining <= best.get(route.target, -1) or any(one.source == route.target for one in path):
                    continue
                if route.max_hops is None or len(path) < route.max_hops:
                    best[route.target] = remaining
                    found.setdefault(route.target, (*path, route))
                    pending.append((route.target, (*path, route), remaining))
        return found


def check_queues(
    files: Sequence[BrokerBuilder], network: Linker, routes: Callable[[str], Iterable[QueueRoute]], *, advice: str = ""
) -> None:
    """Check the declared queues whose clients all use `files`. `routes` returns the hops that carry a queue.

    `advice` replaces the help about paths and hop limits.
    """
    brokers = {network.name(native.id, one.key): (native, one) for native in files for one in native.brokers}
    ids = {name: (native.id, one.key) for name, (native, one) in brokers.items()}
    for queue in network.queues:
        if not ids.keys() >= {*queue.producers, *queue.consumers}:
            continue
        network.checked_queues.add(queue)
        carrying = list(routes(queue.name))
        paths = {name: Routes(carrying).paths(ids[name]) for name in queue.producers}
        missing = [(one, other) for one in queue.producers for other in queue.consumers if ids[other] not in paths[one]]
        # Unread input may supply the missing route. It is already reported.
        if not missing or any(map(has_unread_routes, files)):
            continue
        producer, consumer = missing[0]
        native, at = brokers[producer][0], brokers[producer][1].at
        help_ = "forward this queue along a path between the two brokers, and check the excluded and included queues"
        if advice:
            help_ = advice
        elif path := Routes(one.unlimited() for one in carrying).paths(ids[producer]).get(ids[consumer]):
            native, at = _limiting(path, carrying)[2:4]
            names = " → ".join([producer, *(network.name(*one.target) for one in path)])
            help_ = f"the path {names} needs hop limits of {len(path)}; raise them, or connect the two brokers directly"
        native.report(
            "MOM803", at, _message(queue, missing), help_, label="the queue stops here", about={"queue": queue.name}
        )


def has_unread_routes(native: BrokerBuilder) -> bool:
    """Return whether a broker may have routes that were not read."""
    return any(one.code in ("MOM816", "MOM101") and one not in native.unknown_filters for one in native.problems)


def _limiting(path: Sequence[QueueRoute], routes: Sequence[QueueRoute]) -> QueueRoute:
    """Return the first hop of a path that the hop limits prevent."""
    reached = Routes(routes).paths(path[0].source)
    return next(one for one in path if one.target not in reached)


def _message(queue: Queue, missing: Sequence[tuple[str, str]]) -> str:
    producer, consumer = missing[0]
    more = f" (and {counted(len(missing) - 1, 'more pair')})" if len(missing) > 1 else ""
    return f"messages sent to the queue `{queue.name}` at `{producer}` never reach its consumer at `{consumer}`{more}"


def report_unchecked(files: Sequence[BrokerBuilder], network: Linker) -> None:
    """Report the declared queues that no product has checked."""
    for queue in network.queues:
        if queue not in network.checked_queues:
            files[0].incomplete(
                files[0].brokers[0].at,
                f"the queue `{queue.name}` is not checked",
                "list only brokers that have a `config` and run the same product: ActiveMQ, Artemis or RabbitMQ",
            )
