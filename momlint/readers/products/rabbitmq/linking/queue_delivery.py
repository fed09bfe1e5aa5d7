"""Checks that the messages in each queue of a manifest reach its RabbitMQ consumers (MOM803).

A federated queue pulls messages only for a client or a shovel. Another federation link does not count as a consumer.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from itertools import product

from momlint.base.phrasing import phrase
from momlint.base.search import shortest_paths
from momlint.model.network.peers import ManifestQueue
from momlint.model.network.queues import has_unread_routes
from momlint.readers.products.rabbitmq.exchanges.names import is_direct_reply
from momlint.readers.products.rabbitmq.exchanges.routing import Entry
from momlint.readers.products.rabbitmq.linking.forwarding import Forwarding, ForwardingStep
from momlint.readers.products.rabbitmq.linking.peers import VhostId, Wiring


def check_queue_delivery(forwarding: Forwarding) -> None:
    """Report the first producer and consumer of each declared queue that no links connect."""
    wiring = forwarding.wiring
    for queue, vhost_ids in wiring.declared_queues():
        wiring.linker.checked_queues[queue] = None
        if is_direct_reply(queue.name):
            _check_direct_replies(wiring, queue, vhost_ids)
            continue
        if any(map(has_unread_routes, wiring.brokers)):
            continue
        steps = forwarding.steps()
        consumed = {(vhost_ids[name], queue.name) for name in queue.consumers} | wiring.consumed_queues()
        # A federated queue without a local consumer pulls nothing.
        idle = {step for step in steps if step.on_demand and (step.target, step.arrival[1]) not in consumed}
        active = [step for step in steps if step not in idle]
        for producer in queue.producers:
            reached = _paths(forwarding, active, vhost_ids[producer], queue.name)
            consumer = next((name for name in queue.consumers if vhost_ids[name] not in reached), None)
            if consumer is None:
                continue
            if {use.consumes for use in wiring.clients.values()} == {True, False}:
                # The messages may travel through another product, so the queue is reported as not checked.
                wiring.linker.checked_queues.pop(queue, None)
                break
            broker = wiring.leaders[vhost_ids[consumer].broker or ""]
            at, help_ = broker.nodes[0].at, f"federate the queue at `{consumer}` from `{producer}`, or shovel it"
            path = _paths(forwarding, steps, vhost_ids[producer], queue.name).get(vhost_ids[consumer], ())
            if stop := next((step for step in path if step in idle), None):
                broker, at = wiring.leaders[stop.owner], stop.at
                help_ = f"this link pulls messages only for a local consumer; {help_}"
            message = phrase("federated-queue-unreachable", queue=queue.name, producer=producer, consumer=consumer)
            broker.report("MOM803", at, message, help_, label="the queue stops here", about={"queue": queue.name})
            break


def _check_direct_replies(wiring: Wiring, queue: ManifestQueue, vhost_ids: Mapping[str, VhostId]) -> None:
    """Report the first producer whose replies would have to cross a link."""
    for producer, consumer in product(queue.producers, queue.consumers):
        if vhost_ids[producer] != vhost_ids[consumer]:
            broker = wiring.leaders[vhost_ids[consumer].broker or ""]
            message = phrase("direct-reply-stays-local", queue=queue.name, producer=producer, consumer=consumer)
            help_ = "send the replies to a declared queue, and federate or shovel that queue"
            label = "the replies do not arrive here"
            broker.report("MOM803", broker.nodes[0].at, message, help_, label=label, about={"queue": queue.name})
            return


def _paths(
    forwarding: Forwarding, steps: Collection[ForwardingStep], start: VhostId, queue: str
) -> dict[VhostId, tuple[ForwardingStep, ...]]:
    """Return a path to each virtual host in which the messages from `start` enter a queue of the same name."""
    leaving: dict[tuple[VhostId, Entry], list[tuple[ForwardingStep, tuple[VhostId, Entry]]]] = defaultdict(list)
    for step in steps:
        leaving[step.source, step.entry].append((step, (step.target, step.arrival)))
    paths: dict[VhostId, tuple[ForwardingStep, ...]] = {}
    first: tuple[VhostId, Entry] = start, ("queue", queue, None)
    for (vhost_id, entry), path in shortest_paths(first, leaving.__getitem__):
        if any(flow.condition is None for flow in forwarding.traffic.entries(vhost_id, "queue", queue).get(entry, ())):
            paths.setdefault(vhost_id, path)
    return paths
