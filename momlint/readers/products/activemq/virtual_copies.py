"""Follows a message through virtual destinations and connectors, and finds the copies that meet again.

A topic sends a copy over every bridge, and a queue moves its message over at most one. A copy that a virtual
destination makes keeps the list of brokers that the message has visited, so it cannot loop between brokers.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple, TypeAlias

from momlint.model.network.model import NodeId
from momlint.model.network.queues import QueueRoute, QueueRoutes
from momlint.model.network.topics import TooMany, Words, matches
from momlint.readers.products.activemq.model import Bridge, Forward, ForwardTarget
from momlint.readers.products.activemq.virtual_names import ExampleNames

#: The largest numbers of copies that are followed in one deployment, and of hops and forwards for one copy.
MAX_COPIES, _MAX_DEPTH = 100_000, 60


class MessageCopy(NamedTuple):
    """A message at a destination of the last broker in `path`. `forwards` are the virtual destinations that made it.

    `demand` is the number of further hops that the consumer TTLs allow a queued message.
    """

    kind: str
    name: Words
    path: tuple[NodeId, ...]
    forwards: tuple[tuple[NodeId, Forward], ...] = ()
    has_selector: bool = False
    demand: float = math.inf

    @property
    def origin(self) -> NodeId:
        """Return the broker where the message entered this destination."""
        return self.forwards[-1][0] if self.forwards else self.path[0]

    def duplicates(self, other: MessageCopy) -> bool:
        """Return whether consumers can receive both of two copies at one destination."""
        if self.kind == "queue":
            # A queue drops a message id that it has already seen.
            return self.origin != other.origin
        # The topic engine reports copies that differ only in their path.
        return self.forwards != other.forwards or len(self.path) == 1


#: The copy that arrives at each broker, kind and destination name.
_Deliveries: TypeAlias = dict[tuple[NodeId, str, Words], MessageCopy]


class CopyTracer:
    """The virtual destinations and bridges of one deployment. If nothing is `subscribed`, every broker subscribes."""

    def __init__(
        self,
        forwards: Mapping[NodeId, Sequence[Forward]],
        bridges: Sequence[Bridge],
        subscribed: Mapping[NodeId, Sequence[Words]],
    ) -> None:
        self._forwards, self._bridges, self._subscribed = forwards, bridges, subscribed
        all_forwards = [forward for group in forwards.values() for forward in group]
        self.names = ExampleNames(
            all_forwards, bridges, (pattern for group in subscribed.values() for pattern in group)
        )
        self._remaining = MAX_COPIES
        self._pairs: list[tuple[MessageCopy, MessageCopy]] = []
        self._hops, self._matching = cache(self._find_hops), cache(self._find_matching)

    def duplicates(self, node: NodeId, kind: str, name: Words) -> list[tuple[MessageCopy, MessageCopy]]:
        """Return the pairs of copies of one message that reach one destination of a broker. May raise `TooMany`."""
        self._pairs = []
        self._arrive(MessageCopy(kind, name, (node,)))
        return self._pairs

    def _arrive(self, copy: MessageCopy) -> _Deliveries:
        """Return every delivery that follows from a copy's arrival at the last broker of its path."""
        self._remaining -= 1
        if self._remaining < 0 or len(copy.path) + len(copy.forwards) > _MAX_DEPTH:
            raise TooMany
        forwards = self._matching(copy.path[-1], copy.kind, copy.name)
        if copy.kind == "queue" and not any(self._matching(node, "queue", copy.name) for node in self._forwards):
            return self._consumers(copy)
        parts = [self._arrive(forwarded) for forward in forwards for forwarded in self._forwarded(copy, forward)]
        keeping = [forward for forward in forwards if forward.keeps]
        if keeping or not forwards:
            parts.append(self._deliver(copy))
        # Each matching virtual destination passes the original on.
        parts += (
            self._deliver(copy._replace(forwards=(*copy.forwards, (copy.path[-1], forward)))) for forward in keeping[1:]
        )
        return self._combine(parts)

    def _forwarded(self, copy: MessageCopy, forward: Forward) -> Iterator[MessageCopy]:
        if forward.is_local and len(copy.path) > 1:
            return
        queues = self.names.queues(forward, copy.name) if forward.affixes else ()
        forwards = (*copy.forwards, (copy.path[-1], forward))
        for kind, name, has_selector in (*forward.targets, *(ForwardTarget("queue", queue) for queue in queues)):
            yield MessageCopy(kind, name, copy.path, forwards, has_selector or copy.has_selector)

    def _consumers(self, copy: MessageCopy) -> _Deliveries:
        """Return the brokers where an ordinary queue can deliver a copy. One path to each is enough."""
        made = len(copy.path) - 1
        routes = QueueRoutes(
            route._replace(max_hops=route.max_hops and route.max_hops - made)
            for hops in self._hops("queue", copy.name).values()
            for _, route in hops
            if route.target not in copy.path
        )
        return {
            (end, "queue", copy.name): copy._replace(path=(*copy.path, *(hop.target for hop in path)))
            for end, path in routes.paths(copy.path[-1]).items()
        }

    def _deliver(self, copy: MessageCopy) -> _Deliveries:
        """Return the local delivery and those over bridges. Each entry of `choices` holds exclusive alternatives."""
        node, is_queue = copy.path[-1], copy.kind == "queue"
        choices: dict[object, _Deliveries] = defaultdict(dict)
        if is_queue or self._subscribes(node, copy.name):
            choices[None][node, copy.kind, copy.name] = copy
        if not copy.demand:
            return self._combine(choices.values())
        for bridge, route in self._hops(copy.kind, copy.name).get(node, ()):
            if route.target in copy.path or len(copy.path) > (route.max_hops or math.inf):
                continue
            demand = math.inf
            if is_queue and not route.static:
                demand = min(copy.demand, route.demand_hops or math.inf) - 1
            moved = self._arrive(copy._replace(path=(*copy.path, route.target), demand=demand))
            # A queue delivers locally or over one bridge. A topic uses one failover address of each remote broker.
            key = None if is_queue else (id(bridge.connector), bridge.remote)
            choices[key] = moved | choices[key]
        return self._combine(choices.values())

    def _combine(self, parts: Iterable[_Deliveries]) -> _Deliveries:
        """Merge deliveries, and record each pair of copies that reach the same destination."""
        combined: _Deliveries = {}
        for part in parts:
            for key, copy in part.items():
                first = combined.setdefault(key, copy)
                if first is not copy and first.duplicates(copy):
                    self._pairs.append((first, copy))
        return combined

    def _find_matching(self, node: NodeId, kind: str, name: Words) -> list[Forward]:
        return [
            forward for forward in self._forwards.get(node, ()) if forward.kind == kind and matches(forward.name, name)
        ]

    def _find_hops(self, kind: str, name: Words) -> dict[NodeId, list[tuple[Bridge, QueueRoute]]]:
        hops = [(bridge, route) for bridge in self._bridges if (route := bridge.route(kind, name))]
        leaving = defaultdict(list)
        for bridge, route in hops:
            if (
                kind == "queue"
                or not self._subscribed
                or self._has_demand(route, (candidate for _, candidate in hops), name)
            ):
                leaving[route.source].append((bridge, route))
        return leaving

    def _has_demand(self, first: QueueRoute, routes: Iterable[QueueRoute], topic: Words) -> bool:
        """Return whether a static bridge or a subscriber to the topic lies behind the hop `first`."""
        paths = QueueRoutes([first, *(route for route in routes if route.source != first.source)]).paths(first.source)
        return any(path[-1].static or self._subscribes(end, topic) for end, path in paths.items() if path)

    def _subscribes(self, node: NodeId, topic: Words) -> bool:
        return not self._subscribed or any(matches(pattern, topic) for pattern in self._subscribed.get(node, ()))
