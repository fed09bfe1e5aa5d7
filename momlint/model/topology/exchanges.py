"""Reads the topics of a RabbitMQ design as exchanges, routing keys and queues.

| Topic                | Exchange             | Routing key                |
|----------------------|----------------------|----------------------------|
| ``orders.eu.#``      | ``orders``           | ``eu.#``                   |
| ``amq.topic.eu.#``   | ``amq.topic``        | ``eu.#``                   |
| ``amq.default.jobs`` | The default exchange | ``jobs``, which is a queue |
| ``*.eu``             | Each of the design's | ``eu``                     |

`reached_queues` follows the messages that a design publishes straight to a queue, through the default exchange.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final, NamedTuple

from momlint.model.network.topics import Words, has_wildcard, shared, words_of
from momlint.model.topology.covering import overlap
from momlint.model.topology.design import directions, filters_of
from momlint.model.topology.resolved import Link, LinkFilter, Topology

DEFAULT_EXCHANGE: Final = "amq.default"

_PREFIX: Final = f"{DEFAULT_EXCHANGE}."
#: No queue has a longer name, which ends the search if a loop keeps adding a prefix.
_LONGEST_TOPIC: Final = len(_PREFIX) + 255


def reached_queues(topology: Topology) -> Iterator[tuple[int, str, list[Link]]]:
    """Yield each broker and topic ``amq.default.QUEUE`` that a message can reach, with the links that read it."""
    if not any(topic.startswith(_PREFIX) for topic in required_topics(topology)):
        return
    leaving: dict[int, list[Link]] = defaultdict(list)
    for link in chain.from_iterable(map(directions, topology.links)):
        for source in (link.tail, *dict(link.alternatives).get(link.tail, ())):
            leaving[source].append(link)
    waiting = [(broker, topic.filter) for topic in topology.topics for broker in topic.publishers]
    waiting += ((item.broker, item.filter) for item in topology.publications or ())
    for link in topology.links:
        for half in directions(link):
            waiting += ((half.head, entry.to) for entry in link.filters or () if entry.to is not None)
    waiting = [(broker, topic) for broker, topic in dict.fromkeys(waiting) if topic.startswith(_PREFIX)]
    seen = {*waiting}
    for broker, topic in waiting:
        links = []
        for link in leaving[broker]:
            name = _forwarded(link, topic)
            if name is None:
                continue
            links.append(link)
            for target in (link.head, *dict(link.alternatives).get(link.head, ())):
                if name.startswith(_PREFIX) and len(name) <= _LONGEST_TOPIC and (target, name) not in seen:
                    seen.add((target, name))
                    waiting.append((target, name))
        yield broker, topic, links


def _forwarded(link: Link, topic: str) -> str | None:
    """Return the name under which a link forwards a topic, or None if it does not."""
    for entry in filters_of(link, "amqp"):
        if overlap(entry.filter, topic, "amqp"):
            return None if entry.deny else entry.to or entry.add + topic.removeprefix(entry.strip)
    return None


class Address(NamedTuple):
    """An exchange, and the words of a routing key or a binding key."""

    exchange: str
    key: Words

    @property
    def topic(self) -> str:
        """Return the topic or filter."""
        return ".".join((self.exchange, *self.key))

    @property
    def queue(self) -> str | None:
        """Return the one queue that the address names through the default exchange, if it does."""
        is_direct = self.exchange == DEFAULT_EXCHANGE and self.key and not has_wildcard(self.key)
        return ".".join(self.key) if is_direct else None


def address_of(topic: str) -> Address | None:
    """Return the address of a topic or filter, or None if a wildcard stands for its exchange."""
    words = tuple(topic.split("."))
    length = 2 if words[0] == "amq" else 1
    if has_wildcard(words[:length]):
        return None
    return Address(".".join(words[:length]), words_of(".".join(words[length:])))


def renamed(entry: LinkFilter, address: Address) -> Address | None:
    """Return the address that a filter gives all messages of another one, or None if they get several."""
    if entry.to is not None:
        return address_of(entry.to)
    topic = address.topic
    if topic.startswith(entry.strip):
        topic = topic.removeprefix(entry.strip)
    elif has_wildcard(address.key):
        fixed = next(position for position, word in enumerate(address.key) if has_wildcard((word,)))
        if entry.strip.startswith(f"{Address(address.exchange, address.key[:fixed]).topic}."):
            return None  # Only some of the topics have the prefix.
    return address_of(entry.add + topic)


class Exchanges:
    """The `named` exchanges of a design, and the `queues` to which it publishes through the default exchange."""

    def __init__(self, topics: Iterable[str], filters: Iterable[LinkFilter] = ()) -> None:
        addresses = [*map(address_of, topics)]
        for entry in filters:
            address = address_of(entry.filter)
            if entry.to is not None:
                addresses.append(address_of(entry.to))
            if address is not None and not entry.deny:
                addresses += address, renamed(entry, address)
        known = [*filter(None, addresses)]
        self.named = sorted({address.exchange for address in known} - {DEFAULT_EXCHANGE})
        self.queues = sorted({address.queue for address in known if address.queue is not None})

    def matching(self, topic: str) -> Iterator[Address]:
        """Yield the bindings and the queues that hold the messages of a topic or filter. Raises `TooMany`."""
        address = address_of(topic)
        if address is not None and (address.exchange != DEFAULT_EXCHANGE or address.queue is not None):
            yield address
            return
        words = words_of(topic)
        if address is None:
            for exchange in self.named:
                prefix = tuple(exchange.split("."))
                yield from (Address(exchange, common[len(prefix) :]) for common in shared(words, (*prefix, "#")))
        for queue in self.queues:
            direct = Address(DEFAULT_EXCHANGE, tuple(queue.split(".")))
            if shared(words, words_of(direct.topic)):
                yield direct


def required_topics(topology: Topology) -> Iterator[str]:
    """Yield the topics and filters that clients publish and subscribe to."""
    for topic in topology.topics:
        yield topic.filter
        if topic.arrives_as is not None:
            yield topic.arrives_as
    for interest in (*(topology.publications or ()), *(topology.subscriptions or ())):
        yield interest.filter


def exchanges_of(topology: Topology) -> Exchanges:
    """Return the exchanges that the requirements and the links of a design name."""
    filters = (entry for link in topology.links for entry in link.filters or ())
    return Exchanges(required_topics(topology), filters)
