"""Describes the exchanges, queues and bindings of each virtual host, for diagrams."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.inner_parts import InnerLink, InnerPart
from momlint.model.network.network import Network
from momlint.readers.products.rabbitmq.model import Rabbit
from momlint.readers.products.rabbitmq.objects.declarations import Vhost

#: These types of exchange ignore the key of a binding.
_WITHOUT_KEYS = ("fanout", "headers")


def inner_parts(broker: Broker, network: Network) -> Iterator[InnerPart | InnerLink]:
    """Yield the queues and declared exchanges of a broker, and the links between its parts."""
    settings = broker.settings
    if not isinstance(settings, Rabbit):
        return
    for name, vhost in settings.definitions.vhosts.items():
        if name in settings.keys:
            yield from _VhostParts(broker, network.peers.name(broker.id, settings.keys[name]), vhost).describe()


class _VhostParts:
    def __init__(self, broker: Broker, node: str, vhost: Vhost) -> None:
        self._broker, self._node, self._vhost = broker, node, vhost

    def describe(self) -> Iterator[InnerPart | InnerLink]:
        """Yield the declared exchanges and queues, and a link for each binding, alternate and dead-letter exchange."""
        for exchange in self._vhost.exchanges.values():
            if not exchange.declared:
                continue
            source = self._exchange(exchange.name)
            yield source
            if exchange.alternate is not None:
                yield InnerLink(source, self._exchange(exchange.alternate.text), "unroutable", is_dead_letter=True)
        for queue in self._vhost.queues.values():
            source = self._queue(queue.name)
            yield source
            if queue.dead is not None:
                label = f"as {queue.dead_key.text}" if queue.dead_key else ""
                yield InnerLink(source, self._exchange(queue.dead.text), label, is_dead_letter=True)
        for binding in self._vhost.bindings:
            name = binding.destination.text
            destination = self._exchange(name) if binding.to_exchange else self._queue(name)
            bound = self._vhost.exchanges.get(binding.source.text)
            ignores_key = bound is not None and bound.kind in _WITHOUT_KEYS
            label, location = (
                "" if ignores_key else binding.key.text,
                (self._broker.file_of(binding.key.at), binding.key.at.span),
            )
            yield InnerLink(self._exchange(binding.source.text), destination, label, location=location)

    def _exchange(self, name: str) -> InnerPart:
        exchange = self._vhost.exchanges.get(name)
        if exchange is None:
            return InnerPart(self._node, name, "exchange", "exchange", is_unknown=True)
        noun = "exchange" if exchange.assumed else f"{exchange.kind} exchange"
        location = location_of(self._broker, exchange.at) if exchange.declared else None
        return InnerPart(self._node, name or "(default)", "exchange", noun, location)

    def _queue(self, name: str) -> InnerPart:
        queue = self._vhost.queues.get(name)
        if queue is None:
            return InnerPart(self._node, name, "queue", "queue", is_unknown=True)
        return InnerPart(self._node, name, "queue", "queue", location_of(self._broker, queue.at))
