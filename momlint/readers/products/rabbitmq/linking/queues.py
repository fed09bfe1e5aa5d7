"""Checks the links that consume from RabbitMQ queues. A queue gives each message to only one consumer.

`check_queue_delivery` checks that the messages in each queue of a manifest reach its consumers (MOM803). A federated
queue pulls messages only for a client or a shovel. Another federation link does not count as a consumer.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping
from itertools import product

from momlint.base.phrasing import phrase
from momlint.base.search import shortest_paths
from momlint.findings import Severity
from momlint.model.network.peers import ManifestQueue
from momlint.model.network.queues import has_unread_routes
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.routing import Entry
from momlint.readers.products.rabbitmq.exchanges.topics import is_direct_reply
from momlint.readers.products.rabbitmq.exchanges.undeclared import report_undeclared, similar_name
from momlint.readers.products.rabbitmq.linking.forwarding import Forwarding, ForwardingStep
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, VhostId, Wiring
from momlint.readers.products.rabbitmq.model import ShovelLink, rabbit


def merge_competing_shovels(wiring: Wiring) -> None:
    """Report shovels that split a queue between destinations (MOM818). Keep one of those with the same destination.

    Move the remaining shovels that have an end at another product to `Wiring.crossings`.
    """
    consumers: dict[tuple[VhostId, str], dict[object, tuple[BrokerBuilder, ShovelLink]]] = {}
    moves, wiring.shovels = wiring.shovels, []
    for move in moves:
        broker, shovel, source, target = move
        name, end = shovel.source.name.text, shovel.target
        # Another product may give each consumer a copy.
        is_copied = source.foreign or wiring.is_stream(source, name) or name.startswith("amq.gen-")
        if shovel.source.what == "queue" and not is_copied:
            others = consumers.setdefault((source, name), {})
            destination = (target, end.what, end.name.text, end.key and end.key.text, shovel.republishes)
            if destination in others:
                continue
            if others and not wiring.linker.manifest.designs_choices:
                _report_split(broker, shovel, *next(iter(others.values())))
            others[destination] = broker, shovel
        if source.foreign or target.foreign:
            wiring.crossings.append(move)
        else:
            wiring.shovels.append(move)


def check_federated_queues(wiring: Wiring) -> None:
    """Check upstream queue names, and make federated queues pull only where a manifest declares a consumer.

    Another federation link does not count as a consumer, so messages do not pass through a broker that has none.
    """
    pulls = [pull for pull in wiring.pulls if pull.federation.what == "queue"]
    subscribed = wiring.linker.peers.subscribed
    has_consumers = bool(pulls) and any(
        subscribed(broker, key) for broker in wiring.brokers for key in rabbit(broker).keys.values()
    )
    consumed = wiring.consumed_queues()
    for pull in pulls:
        _check_name(wiring, pull)
        if has_consumers and consumed.isdisjoint((pull.target, local) for local, _ in pull.pairs):
            pull.route = pull.route._replace(demand_hops=1)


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


def _report_split(broker: BrokerBuilder, shovel: ShovelLink, owner: BrokerBuilder, first: ShovelLink) -> None:
    broker.report(
        "MOM818",
        shovel.source.name.at,
        phrase("competing-shovels", queue=shovel.source.name.text),
        "if each destination needs every message, bind a separate queue for each shovel",
        label="shared with another shovel",
        related=(owner.related(first.source.name.at, "the other shovel"),),
    )


def _check_name(wiring: Wiring, pull: ResolvedFederation) -> None:
    """Report an upstream queue that is probably misnamed. The link creates it, and nothing publishes to it."""
    upstream, upstream_name = wiring.vhost(pull.source), pull.federation.renamed
    names = [remote for _, remote in pull.pairs]
    if upstream is None or not upstream.queues or any(name in upstream.queues for name in names):
        return
    downstream = wiring.vhost(pull.target)
    is_declared = downstream is not None and names[0] in downstream.queues
    is_misspelt = (upstream_name or is_declared) and similar_name(names[0], upstream.queues)
    if is_misspelt or (upstream_name and not wiring.is_partial(pull.source)):
        token = upstream_name or pull.federation.upstream.uris[0]._replace(text=names[0])
        message = phrase("undeclared-upstream-queue", name=token.text)
        report_undeclared(pull.broker, token, message, "queue", Severity.WARNING)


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
