"""Finds RabbitMQ queues that dead-letter messages to each other without a consumer.

For example, `a` and `b` both have a TTL, and the dead-letter exchange of each routes to the other. `losses` reports
such a cycle, because RabbitMQ drops a message that returns to a queue.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from momlint.model.network.topics import EVERYTHING, TooMany, Words, literal, matches, shared
from momlint.readers.products.rabbitmq.exchanges.routing import KeyFlow, Node, VhostRouting, takes
from momlint.readers.products.rabbitmq.objects.declarations import RabbitQueue

#: The largest number of steps in the search for dead-letter cycles in one virtual host.
_MAX_STEPS = 20_000


class _Hop(NamedTuple):
    """A dead-letter step to `queue` for the keys in `patterns`. `key` replaces the routing key unless it is None."""

    queue: str
    patterns: tuple[Words, ...]
    key: Words | None


class CycleSearch:
    """Searches one virtual host. `without_dead` is its routing graph without dead-lettering."""

    def __init__(self, routing: VhostRouting, without_dead: VhostRouting) -> None:
        self.steps = 0
        self._routing = routing
        self._without_dead = without_dead
        #: For each queue, the exchanges that route to it, with the routing keys that they pass on.
        self._reached: dict[str, dict[Node, list[KeyFlow]]] = {}

    @property
    def cut(self) -> bool:
        """Return whether the search reached its step limit."""
        return self.steps > _MAX_STEPS

    def cycles(self, queues: list[RabbitQueue]) -> Iterator[list[str]]:
        """Yield the cycles of queues that dead-letter to each other by TTL or length limit."""
        # Index the queues by the exchanges that reach them, because an export may have thousands of queues.
        reached: dict[str, list[RabbitQueue]] = {}
        for queue in queues:
            self._reached[queue.name] = self._without_dead.flows(("queue", queue.name))
            for kind, name in self._reached[queue.name]:
                if kind == "exchange":
                    reached.setdefault(name, []).append(queue)
        expiring = {queue.name for queue in queues}
        hops = {queue.name: self.hops(queue, reached, expiring) for queue in queues}
        reported: set[frozenset[str]] = set()
        for queue in queues:
            cycle = self._cycle(queue, hops)
            if cycle is None or frozenset(cycle) in reported:
                continue
            reported.add(frozenset(cycle))
            yield cycle

    def hops(self, queue: RabbitQueue, reached: dict[str, list[RabbitQueue]], expiring: set[str]) -> list[_Hop]:
        """Return the steps from a queue to the expiring queues that receive its dead-lettered messages.

        `expiring` names the queues with a TTL or length limit. `reached` lists those that each exchange routes to.
        """
        assert queue.dead is not None
        key = None if queue.dead_key is None else literal(queue.dead_key.text)
        if not queue.dead.text and queue.dead_key is not None:
            return [_Hop(queue.dead_key.text, (EVERYTHING,), key)] if queue.dead_key.text in expiring else []
        if not queue.dead.text:
            # The default exchange gives each message to the queue that its own key names.
            keys = sorted(self._declared_keys(queue))
            return [_Hop(".".join(words), (words,), None) for words in keys if ".".join(words) in expiring]
        hops = []
        for target in reached.get(queue.dead.text, ()):
            flows = self._reached[target.name]["exchange", queue.dead.text]
            patterns = tuple(flow.pattern for flow in flows)
            if key is not None:
                patterns = (EVERYTHING,) if any(matches(pattern, key) for pattern in patterns) else ()
            if patterns:
                hops.append(_Hop(target.name, patterns, key))
        return hops

    def _declared_keys(self, queue: RabbitQueue) -> set[Words]:
        """Return the keys that bindings and dead-lettering give the messages in a queue, or else the queue's name."""
        sources = {name: flows for (kind, name), flows in self._reached[queue.name].items() if kind == "exchange"}
        keys = {flow.pattern for flows in sources.values() for flow in flows}
        for other in self._routing.vhost.queues.values():
            if other.dead and other.dead_key:
                key = other.dead_key.text
                is_routed = any(takes(flow, key) for flow in sources.get(other.dead.text, ()))
                if is_routed or (not other.dead.text and key == queue.name):
                    keys.add(literal(key))
        return keys or {literal(queue.name)}

    def _cycle(self, first: RabbitQueue, hops: dict[str, list[_Hop]]) -> list[str] | None:
        """Return the queues of a shortest dead-letter cycle through `first`, or None."""
        # Search breadth first. Each entry is (queue, the keys that its messages can have, the queues so far).
        waiting: list[tuple[str, tuple[Words, ...], tuple[str, ...]]]
        waiting = [(first.name, tuple(self._routing.keys_in(first.name)), (first.name,))]
        for name, keys, path in waiting:
            for hop in hops[name]:
                self.steps += 1
                if self.steps > _MAX_STEPS:
                    return None
                remaining_keys = self._keys_after(keys, hop)
                if not remaining_keys:
                    continue
                if hop.queue == first.name:
                    return list(path)
                if hop.queue not in path:
                    waiting.append((hop.queue, remaining_keys, (*path, hop.queue)))
        return None

    def _keys_after(self, keys: tuple[Words, ...], hop: _Hop) -> tuple[Words, ...]:
        """Return the routing key patterns that remain after messages with `keys` take a hop."""
        if hop.key is not None:
            return (hop.key,)
        try:
            return tuple(
                dict.fromkeys(
                    overlap for pattern in keys for other in hop.patterns for overlap in shared(pattern, other)
                )
            )
        except TooMany:
            self._routing.cut = True
            return ()
