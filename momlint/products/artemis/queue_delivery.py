"""Checks that the queues in a manifest reach their consumers over Artemis links."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.network.model import Route
from momlint.products.artemis.ends import Brokers, filter_for
from momlint.products.queues import BrokerId, QueueRoute, check_queues

#: Limits of the search, because a loop of bridges can add prefixes without end.
_MAX_LENGTH, _MAX_STATES = 1_000, 100_000
_ADVICE = (
    "connect the two brokers with a queue policy, a bridge or a cluster that balances load; "
    "a queue policy needs `include-federated` to forward over a second hop"
)


def declare_queues(brokers: Brokers) -> None:
    """Make each queue of the manifest an anycast address, as its clients do, unless a broker declares it otherwise."""
    topics = {one for _, server in brokers for one in server.multicast}
    names = {_address(brokers, one.name) for one in brokers.network.queues} - topics
    for _, server in brokers:
        server.anycast |= names


def check_delivery(brokers: Brokers) -> None:
    """Report the declared consumers that a producer cannot reach. Call this when the links are complete."""
    leaving: dict[BrokerId, list[tuple[Route, BrokerId]]] = defaultdict(list)
    for native, _ in brokers:
        for link in native.links:
            local, remote = link.near or (native.id, ""), link.other or (brokers.remote(native, link), "")
            leaving[local if link.outward else remote].append((link, remote if link.outward else local))

    def routes(queue: str) -> Iterator[QueueRoute]:
        address = _address(brokers, queue)
        for native, _ in brokers:
            for target in _reached((native.id, ""), address, leaving):
                if not any(one.exclusive and one.source.text == address for one in brokers.server(target[0]).diverts):
                    yield QueueRoute((native.id, ""), target, native, native.brokers[0].at, max_hops=1)

    check_queues([*brokers.files.values()], brokers.network, routes, advice=_ADVICE)


def _address(brokers: Brokers, queue: str) -> str:
    declared = (address for _, server in brokers for address, name in server.queues if name == queue)
    return min(declared, default=queue.partition("::")[0])


def _reached(
    start: BrokerId, address: str, leaving: Mapping[BrokerId, Sequence[tuple[Route, BrokerId]]]
) -> list[BrokerId]:
    """Return the brokers where a message can arrive under the address that it was sent to."""
    states: list[tuple[BrokerId, str, str | None]] = [(start, address, None)]
    seen = set(states)
    for broker, name, group in states:
        for link, target in leaving.get(broker, ()) if len(seen) < _MAX_STATES else ():
            by = filter_for(link, name) if group is None or link.connection != group else None
            if by is not None and len(name) < _MAX_LENGTH:
                state = target, by.add + name.removeprefix(by.strip), link.connection
                if state not in seen:
                    seen.add(state)
                    states.append(state)
    return sorted({broker for broker, name, _ in states if name == address})
