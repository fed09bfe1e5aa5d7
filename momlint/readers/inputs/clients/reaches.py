"""Resolves the addresses of one client, and those to which its brokers send it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.model.network.addresses import Address
from momlint.model.network.peers import PeerKey, Resolution
from momlint.readers.inputs.addresses.dials import Dial, Purpose
from momlint.readers.inputs.addresses.endpoints import (
    BrokerEndpoint,
    ClientEnd,
    NetworkEnd,
)
from momlint.readers.inputs.addresses.resolving import AddressIndex
from momlint.readers.inputs.clients.outcomes import AddressOutcome, outcome_of
from momlint.readers.inputs.clients.pairing import pairing_doubt
from momlint.readers.inputs.paths.repository import Repository

#: For a server and the name of a listener, the addresses to which that listener may send a client.
Advertised: TypeAlias = Mapping[tuple[BrokerEndpoint, str | None], Sequence[Address]]


class Reach(NamedTuple):
    """One answer to an address of a client. The first three fields are as in `DeployedClient.reaches`."""

    session: int
    key: PeerKey | None
    resolution: Resolution
    outcome: AddressOutcome
    #: A broker of the project that checks the connection, if there is one.
    broker: NetworkEnd | None


def reaches_of(client: ClientEnd, index: AddressIndex, repository: Repository) -> Iterator[Reach]:
    """Resolve each address of a client. A session without a known address dials a hidden one."""
    for number, session in enumerate(client.application.sessions):
        addresses = (connection.address for connection in session.connections)
        known = [address for address in addresses if address is not None and not address.unknown]
        for address in known or [Address("", "", None, session.at, unknown=True)]:
            dial = Dial(client, address, Purpose.CLIENT, session.protocol)
            key = (client.application.owner.id, address.host, address.port) if known else None
            for answer in index.resolve(dial):
                resolution = answer.resolution
                outcome = outcome_of(dial, answer, repository, implies_broker=not session.connections)
                is_attached = resolution.targets or (resolution.kind == "declared" and answer.ends)
                broker = answer.ends[0] if is_attached else None
                if broker and (doubt := pairing_doubt(client, broker, repository.claims.workspace)):
                    resolution = resolution._replace(doubt=doubt)
                yield Reach(number, key, resolution, outcome, broker)


def advertised_by(brokers: Sequence[BrokerEndpoint], peers: Iterable[tuple[PeerKey, Resolution]]) -> Advertised:
    """Return what the servers of each cluster advertise. `peers` has the addresses that they dial."""
    cluster_of = _possible_clusters([broker for broker in brokers if not broker.broker.shares_nodes], peers)
    by_cluster: dict[Hashable, list[Address]] = defaultdict(list)
    advertised: dict[tuple[BrokerEndpoint, str | None], Sequence[Address]] = {}
    for broker in brokers:
        if broker.packaged is None:
            continue
        for listener in broker.packaged.listeners:
            addresses = by_cluster[broker.home, cluster_of.get(broker.broker.id), listener.name]
            advertised[broker, listener.name] = addresses
            if (address := listener.advertised) and address.host and not address.unknown:
                addresses.append(address)
    return advertised if any(by_cluster.values()) else {}


def _possible_clusters(
    servers: Sequence[BrokerEndpoint], peers: Iterable[tuple[PeerKey, Resolution]]
) -> dict[str, int]:
    """Number the groups of servers that may form a cluster, by broker id. Only linking finds the exact clusters."""
    ids = dict.fromkeys(server.broker.id for server in servers)
    first_with_seed: dict[str, str] = {}
    edges = []
    for server in servers:
        # Servers with unknown seeds may all belong together.
        for seed in server.broker.seeds or ("",):
            edges.append((server.broker.id, first_with_seed.setdefault(seed, server.broker.id)))
    for (source, _, _), resolution in peers:
        if source in ids:
            edges += ((source, target) for target in resolution.targets if target in ids)
    return {id_: number for number, group in enumerate(connected(ids, edges)) for id_ in group}


def advertised_reaches(
    client: ClientEnd, reaches: Sequence[Reach], advertised: Advertised, index: AddressIndex
) -> Iterator[Reach]:
    """Resolve the addresses to which the listeners at a client's own addresses may send it."""
    known = {(reach.broker.home, reach.key) for reach in reaches if reach.broker}
    for reach in reaches:
        broker = reach.broker
        if reach.key is None or not isinstance(broker, BrokerEndpoint) or broker.packaged is None:
            continue
        owner, _, outer_port = reach.key
        port = dict(reach.resolution.forwarded).get(outer_port or 0, outer_port)
        protocol = client.application.sessions[reach.session].protocol
        names = (listener.name for listener in broker.packaged.listeners if listener.port == port)
        for address in advertised.get((broker, next(names, None)), ()):
            if (broker.home, key := (owner, address.host, address.port)) in known:
                continue
            known.add((broker.home, key))
            for answer in index.resolve(Dial(client, address, Purpose.CLIENT, protocol, is_learnt=True)):
                if answer.resolution.targets and answer.ends[0].home is broker.home:
                    yield reach._replace(key=key, resolution=answer.resolution)
