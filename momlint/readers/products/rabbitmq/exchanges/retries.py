"""Finds RabbitMQ retry paths that give a queue a second copy of a message (MOM804).

A consumer rejects a message, the message waits in queues with a TTL or length limit, and dead-lettering returns it to
the first queue. On its way back it can also reach the queues that already have it. Confirmed on RabbitMQ 4.2.5.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.model.network.topics import TooMany, Words, example, has_wildcard, literal, shared
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.routing import KeyFlow, VhostRouting, takes
from momlint.readers.products.rabbitmq.objects.declarations import RabbitQueue, Vhost

#: The largest number of patterns that the search compares in one virtual host.
_MAX_STEPS: Final = 1_000_000


class _Arrival(NamedTuple):
    """A message in `queue`. It came over the binding at `binding`, and `sender` dead-lettered it."""

    queue: str
    key: str
    binding: At | None
    sender: RabbitQueue | None = None


class RetrySearch:
    """Follows sample messages through one virtual host. `cut` is true once the search reached its limit."""

    def __init__(self, vhost: Vhost, tapped: set[str]) -> None:
        self.cut = False
        self._vhost = vhost
        self._steps = 0
        # The other types select queues by headers or at random, so their bindings prove no copy.
        keyed = {
            name: exchange
            for name, exchange in vhost.exchanges.items()
            if exchange.routes_by_key and not exchange.assumed
        }
        routing = VhostRouting(replace(vhost, exchanges=keyed), tapped, dead_letters=False)
        self._entries: dict[str, list[tuple[str, KeyFlow]]] = defaultdict(list)
        #: The flows from each exchange to each queue, by their only key. Those with wildcards are under None.
        self._flows: dict[str, dict[Words | None, list[tuple[str, KeyFlow]]]] = defaultdict(lambda: defaultdict(list))
        for queue in vhost.queues:
            for (kind, name), flows in routing.flows(("queue", queue)).items():
                if kind != "exchange":
                    continue
                for flow in flows:
                    self._entries[queue].append((name, flow))
                    self._flows[name][None if has_wildcard(flow.pattern) else flow.pattern].append((queue, flow))
        waits = (queue.name for queue in vhost.queues.values() if queue.expires and queue.dead)
        #: The exchanges that lead to a wait queue.
        self._delaying = {exchange for name in waits for exchange, _ in self._entries[name]}

    def report_copies(self, broker: BrokerBuilder, queues: list[RabbitQueue]) -> None:
        """Report each dead-letter exchange setting that copies a message which one of `queues` retries."""
        reported: set[At] = set()
        for queue in filter(self._may_return, queues):
            try:
                copy = next(self._copies(queue), None)
            except TooMany:
                self.cut = True
                return
            dead = copy and copy.sender and copy.sender.dead
            if copy and dead and dead.at not in reported:
                reported.add(dead.at)
                broker.report(
                    "MOM804",
                    dead.at,
                    phrase("retry-copies", queue=queue.name, other=copy.queue),
                    f"give `{queue.name}` a wait queue of its own, which dead-letters to the default exchange "
                    f'(`""`) with the routing key `{queue.name}`',
                    label="this returns the message",
                    related=(broker.related(copy.binding, "the copy arrives here"),) if copy.binding else (),
                )

    def _may_return(self, queue: RabbitQueue) -> bool:
        """Return False if all dead letters of a queue end in other queues, as they do without retries."""
        assert queue.dead is not None
        is_source = any(exchange == queue.dead.text for exchange, _ in self._entries[queue.name])
        return is_source or not queue.dead.text or queue.dead.text in self._delaying

    def _copies(self, queue: RabbitQueue) -> Iterator[_Arrival]:
        """Yield the second copies that one rejection in `queue` causes."""
        # For each sample message that returns to the queue: the binding that it first came over, the queues that got
        # the original, all arrivals after the rejection, and those of them in this queue.
        rounds = []
        for exchange, key in dict.fromkeys(self._samples(queue)):
            first = self._route(exchange, key)
            if queue.name in first:
                retried = self._retried(queue, key, set(first))
                returns = [arrival for arrival in retried if arrival.queue == queue.name]
                if returns:
                    rounds.append((first[queue.name].binding, first, retried, returns))
        # Publishers do not use a binding that exists to return the messages of another one.
        returning = {back.binding for binding, *_, returns in rounds for back in returns if back.binding != binding}
        for binding, first, retried, returns in rounds:
            if binding not in returning:
                yield from returns[1:]
                yield from (arrival for arrival in retried if arrival.queue != queue.name and arrival.queue in first)

    def _samples(self, queue: RabbitQueue) -> Iterator[tuple[str, str]]:
        """Yield exchanges and keys that reach a queue: one for each pattern, and one for each overlap with another."""
        for exchange, flow in self._entries[queue.name]:
            patterns = [flow.pattern]
            if has_wildcard(flow.pattern):
                for name in (exchange, queue.dead.text if queue.dead else ""):
                    others = {other.pattern for flows in self._flows[name].values() for _, other in flows}
                    self._spend(len(others))
                    patterns += (both for other in sorted(others) for both in shared(flow.pattern, other))
            keys = (example(pattern, flow.without) if has_wildcard(pattern) else pattern for pattern in patterns)
            yield from ((exchange, ".".join(key)) for key in keys if key is not None)
        if not self._entries[queue.name]:
            yield "", queue.name

    def _route(self, exchange: str, key: str, sender: RabbitQueue | None = None) -> dict[str, _Arrival]:
        """Return the queues that get a message. Each gets one copy, however many bindings match."""
        if not exchange:
            return {key: _Arrival(key, key, None, sender)} if key in self._vhost.queues else {}
        flows = [*self._flows[exchange].get(literal(key), ()), *self._flows[exchange].get(None, ())]
        self._spend(len(flows))
        return {name: _Arrival(name, key, flow.at, sender) for name, flow in flows if takes(flow, key)}

    def _retried(self, queue: RabbitQueue, key: str, holders: set[str]) -> list[_Arrival]:
        """Return the arrivals of a message that `queue` rejects. It waits in queues that did not get the original."""
        arrivals: list[_Arrival] = []
        waiting = [(queue, key, frozenset[str]())]
        for sender, old_key, waited in waiting:
            assert sender.dead is not None
            self._spend(1)
            routed = self._route(sender.dead.text, sender.dead_key.text if sender.dead_key else old_key, sender)
            arrivals += routed.values()
            if queue.name in routed:
                continue
            for name, arrival in routed.items():
                wait = self._vhost.queues[name]
                # Follow a queue that dead-letters by itself, unless it got the original or is already on this path.
                if wait.expires and wait.dead and name not in holders and name not in waited:
                    waiting.append((wait, arrival.key, waited | {name}))
        return arrivals

    def _spend(self, steps: int) -> None:
        self._steps += steps
        if self._steps > _MAX_STEPS:
            raise TooMany
