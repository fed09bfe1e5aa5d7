"""Reports the consumers of a declared queue that cannot receive from one of its producers (MOM803)."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import counted, phrase
from momlint.findings import Problem
from momlint.model.network.model import NodeId
from momlint.model.network.network import Network
from momlint.model.network.peers import ManifestQueue, Peers
from momlint.model.network.queues import QueueNetwork, QueueRoutes, has_unread_routes
from momlint.source.gaps import gap


def find(network: Network) -> Iterator[Problem]:
    """Yield at most one problem for each queue whose hops a product has supplied."""
    for queue, hops in network.checked_queues.items():
        # Unread input may supply a missing route. It is already reported.
        if hops is not None and not any(has_unread_routes(network.brokers[id_]) for id_ in hops.brokers):
            yield from _check(queue, hops, network.peers)


def _check(queue: ManifestQueue, hops: QueueNetwork, peers: Peers) -> Iterator[Problem]:
    """Yield one problem for the first producer and consumer of a queue that no path connects.

    The problem is only a gap if other products both write to and read from these brokers, because the messages may
    travel through those products.
    """
    locations = {NodeId(id_, node.key): node.at for id_ in hops.brokers for node in peers.brokers[id_].nodes}
    ids, routes = {peers.name(*node): node for node in locations}, QueueRoutes(hops.routes)
    paths = {name: routes.paths(ids[name]) for name in queue.producers}
    missing = [(start, end) for start in queue.producers for end in queue.consumers if ids[end] not in paths[start]]
    if not missing:
        return
    producer, consumer = missing[0]
    owner, at = ids[producer].broker, locations[ids[producer]]
    if {request.consumes for request in peers.requests if request.broker in hops.brokers} == {True, False}:
        message = phrase("queue-crosses-products", queue=queue.name)
        help_ = f"make sure that its messages travel from `{producer}` to `{consumer}`"
        yield gap(at.span, message, help_, file=peers.brokers[owner].file_of(at))
        return
    help_ = "forward this queue along a path between the two brokers, and check the excluded and included queues"
    if hops.advice:
        help_ = hops.advice
    elif path := QueueRoutes(hop.unlimited() for hop in hops.routes).paths(ids[producer]).get(ids[consumer]):
        # A path exists without hop limits, so report the first hop that a limit stops.
        stopped = next(hop for hop in path if hop.target not in paths[producer])
        owner, at = stopped.owner, stopped.at
        names = " → ".join([producer, *(peers.name(*hop.target) for hop in path)])
        help_ = f"the path {names} needs hop limits of {len(path)}; raise them, or connect the two brokers directly"
    more = f" (and {counted(len(missing) - 1, 'more pair')})" if len(missing) > 1 else ""
    message = phrase("queue-unreachable", queue=queue.name, producer=producer, consumer=consumer, more=more)
    file = peers.brokers[owner].file_of(at)
    yield Problem(
        code="MOM803",
        span=at.span,
        message=message,
        help=help_,
        related=(),
        file=file,
        label="the queue stops here",
        data={"queue": queue.name},
    )
