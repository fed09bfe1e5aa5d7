"""Finds the brokers that the messages of a topology file's queues can reach over Artemis links."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.model.network.model import NodeId, Route
from momlint.model.network.queues import QueueRoute
from momlint.readers.products.artemis.ends import ArtemisBrokers, filter_for

#: Limits of the search, because a loop of bridges can add prefixes without end.
_MAX_LENGTH, _MAX_STATES = 1_000, 100_000
_ADVICE = (
    "connect the two brokers with a queue policy, a bridge or a cluster that balances load; "
    "a queue policy needs `include-federated` to forward over a second hop"
)


def declare_queues(brokers: ArtemisBrokers) -> None:
    """Make each queue of the topology file an anycast address, as its clients do, unless it is multicast."""
    topics = {address for _, server in brokers for address in server.multicast}
    names = {_address(brokers, queue.name) for queue in brokers.peers.manifest.queues} - topics
    if not names:
        return
    for broker, server in brokers:
        brokers.servers[broker.id] = replace(server, anycast=server.anycast | names)


def route_queues(brokers: ArtemisBrokers) -> None:
    """Record where the messages of each declared queue can arrive. Call this when the links are complete."""
    leaving: dict[NodeId, list[tuple[Route, NodeId]]] = defaultdict(list)
    for owner, route in brokers.routes():
        local = NodeId(route.local.broker or owner.id)
        remote = NodeId(brokers.remote(owner, route), route.remote.key)
        sender, receiver = (local, remote) if route.outward else (remote, local)
        leaving[sender].append((route, receiver))

    def routes(queue: str) -> Iterator[QueueRoute]:
        """Yield a route for each pair of connected brokers. A route is a whole path, so its hop limit is 1."""
        address = _address(brokers, queue)
        for broker, _ in brokers:
            targets = _reached(NodeId(broker.id), address, leaving)
            if targets is None:
                message = phrase("queue-search-limit", queue=queue, limit=_MAX_STATES)
                broker.incomplete(broker.nodes[0].at, message, "remove the loops of bridges that add a prefix")
                return
            for target in targets:
                # An exclusive divert takes the message away before it reaches the queue.
                diverts = brokers.server(target.broker).diverts
                if not any(divert.exclusive and divert.source.text == address for divert in diverts):
                    yield QueueRoute(NodeId(broker.id), target, broker.id, broker.nodes[0].at, max_hops=1)

    brokers.linker.route_queues(routes, advice=_ADVICE)


def _address(brokers: ArtemisBrokers, queue: str) -> str:
    """Return the address that a queue is bound to; of several, the first in order.

    An undeclared queue has the address of its own name, or the first part of ``address::queue``.
    """
    declared = (address for _, server in brokers for address, name in server.queues if name == queue)
    return min(declared, default=queue.partition("::")[0])


def _reached(
    start: NodeId, address: str, leaving: Mapping[NodeId, Sequence[tuple[Route, NodeId]]]
) -> list[NodeId] | None:
    """Return the brokers where a message can arrive under the address that it was sent to.

    Return None if the search reaches its limit of states.
    """
    # A state is a broker, the message's address there, and the connection by which the message arrived.
    states: list[tuple[NodeId, str, str | None]] = [(start, address, None)]
    seen = set(states)
    for node, name, arrived_by in states:
        if len(seen) >= _MAX_STATES:
            return None
        for route, target in leaving.get(node, ()):
            if arrived_by is not None and route.connection == arrived_by:
                continue  # Split horizon: a message does not leave by the connection by which it arrived.
            entry = filter_for(route, name)
            if entry is not None and len(name) < _MAX_LENGTH:
                state = target, entry.add + name.removeprefix(entry.strip), route.connection
                if state not in seen:
                    seen.add(state)
                    states.append(state)
    return sorted({node for node, name, _ in states if name == address})
