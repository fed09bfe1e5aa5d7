"""Links the brokers that mirrors and queue policies connect. Neither delivers a message twice.

A queue policy moves a message, and a mirror target drops one that it has seen. As in a cluster, each broker therefore
gets a direct link to every broker that its messages can reach, and connected links form one split-horizon group.

The failure analysis treats such a group as one connection. It does not analyse the restart of a broker on a path of
several mirrors or queue policies.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.model.network.model import End, Route
from momlint.readers.products.artemis.brokers import ArtemisBrokers
from momlint.readers.products.artemis.clusters import Carried
from momlint.readers.products.artemis.model import BY_CLUSTER
from momlint.readers.products.artemis.policies import QueueNames
from momlint.readers.products.artemis.prefixes import NOTHING, AddressSet
from momlint.readers.products.builder import BrokerBuilder

_Kind: TypeAlias = Literal["cluster", "mirror", "queue", "chained queue"]
#: The hops that can follow each kind of hop. A mirror target routes to local queues only. A queue policy pulls only
#: for a consumer on its own broker, and the consumer of another policy counts only with ``include-federated``.
_NEXT: Final[dict[_Kind, tuple[_Kind, ...]]] = {
    "cluster": ("mirror", "queue", "chained queue"),
    "mirror": ("mirror", "queue", "chained queue"),
    "queue": (),
    "chained queue": ("queue", "chained queue"),
}


class SingleCopyHop(NamedTuple):
    """One step between two ends. `setting` holds the mirror or policy, and is None in a cluster."""

    kind: _Kind
    sender: str
    receiver: str
    carries: AddressSet
    setting: tuple[BrokerBuilder, Route] | None = None


def hops_of(brokers: ArtemisBrokers) -> list[SingleCopyHop]:
    """Return the hops of all mirrors and queue policies. Call this before the cluster links are added."""
    hops = [
        SingleCopyHop("mirror", *brokers.ends(broker, route), carries, (broker, route))
        for broker, server in brokers
        for route, carries in server.mirrors
    ]
    if policies := [(broker, policy) for broker, server in brokers for policy in server.queue_policies]:
        names = QueueNames(brokers)
        for broker, policy in policies:
            kind: _Kind = "chained queue" if policy.chains else "queue"
            hops.append(
                SingleCopyHop(
                    kind, *brokers.ends(broker, policy.route), names.moved_by(broker, policy), (broker, policy.route)
                )
            )
    return hops


def link_hops(brokers: ArtemisBrokers, hops: Sequence[SingleCopyHop], carried: Carried) -> None:
    """Add a link for each path. `carried` holds what the cluster links carry, and is updated."""
    leaving: dict[str, list[SingleCopyHop]] = defaultdict(list)
    for hop in (*hops, *(SingleCopyHop("cluster", *ends, carries) for ends, carries in carried.items())):
        leaving[hop.sender].append(hop)
    groups = _groups(brokers, hops, carried)
    for start in leaving:
        for number, (first, last, carries) in enumerate(_paths(start, leaving), 1):
            taken = carried.get((start, last.receiver), NOTHING)
            if carries - taken:
                carried[start, last.receiver] = taken | carries
                _add(brokers, first, last, carries - taken, number)

    def in_group(owner: BrokerBuilder, route: Route) -> Route:
        if route.counter == BY_CLUSTER and owner.id in groups:
            return route._replace(connection=groups[owner.id], global_connection=True)
        return route

    brokers.change(in_group)


def _paths(
    start: str, leaving: Mapping[str, Sequence[SingleCopyHop]]
) -> Iterator[tuple[SingleCopyHop, SingleCopyHop, AddressSet]]:
    """Yield the first and last hop of each path that carries new addresses, shortest first."""
    seen: dict[tuple[str, _Kind], AddressSet] = {}
    waiting = deque((hop, hop, hop.carries) for hop in leaving[start])
    while waiting:
        first, last, carries = waiting.popleft()
        known = seen.get((last.receiver, last.kind), NOTHING)
        if last.receiver != start and carries - known:
            seen[last.receiver, last.kind] = known | carries
            yield first, last, carries
            following = (hop for hop in leaving.get(last.receiver, ()) if hop.kind in _NEXT[last.kind])
            waiting.extend((first, hop, carries & hop.carries) for hop in following)


def _add(brokers: ArtemisBrokers, first: SingleCopyHop, last: SingleCopyHop, carries: AddressSet, number: int) -> None:
    """Add the link for a path. Only the setting that names an external broker has its address."""
    sender, receiver = first.sender, last.receiver
    setting = last.setting if sender in brokers.by_id else first.setting
    if setting is None or brokers.by_id.keys().isdisjoint((sender, receiver)):
        return
    broker, written = setting
    route = written._replace(counter=BY_CLUSTER)
    if first is not last:
        near, far = (sender, receiver) if route.outward else (receiver, sender)
        route = route._replace(id=f"{route.id} path {number} from {brokers.name(sender)}", local=End(near))
        route = route._replace(cuts=(((broker.id, written.at),),), is_shortcut=True)
        if far != brokers.remote(broker, written):
            route = route._replace(remote=End(far))
    broker.routes.append(carries.restrict(route, route.at))


def _groups(brokers: ArtemisBrokers, hops: Sequence[SingleCopyHop], carried: Carried) -> dict[str, str]:
    """Name the split-horizon group of each broker that a mirror or queue policy connects, also through a cluster."""
    edges = [*((hop.sender, hop.receiver) for hop in hops), *carried]
    parts = {end: part for part in connected({end for edge in edges for end in edge}, edges) for end in part}
    groups: dict[str, str] = {}
    for hop in hops:
        if hop.sender not in groups:
            name = f"{'mirrors' if hop.kind == 'mirror' else 'queue federation'} of {brokers.name(hop.sender)}"
            groups.update(dict.fromkeys(parts[hop.sender], name))
    return groups
