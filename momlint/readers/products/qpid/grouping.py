"""Decides which routers are meant to form one network. Unlike bridged brokers, they must all reach each other."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

from momlint.base.components import connected
from momlint.model.network.broker import Broker
from momlint.model.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.model.network.protocols import RouterLinks
from momlint.readers.products.qpid.model import ROUTER_ROLES, router_of


def networks(routers: Sequence[Broker], peers: Mapping[PeerKey, Resolution]) -> Iterator[list[Broker]]:
    """Split the routers of a deployment into networks.

    All routers that take part in routing form one network. They stay apart if one router connects to another as it
    would to a broker, which is how separate networks exchange messages, or if one network is a copy of another.
    """
    by_id = {router.id: router for router in routers}
    # The pairs of linked routers, and the routers that connect to another router as if it were a broker.
    links, clients = [], []
    for broker in routers:
        for connector in router_of(broker).connectors:
            address = connector.address
            kind, targets, *_ = peers.get((broker.id, address.host, address.port), EXTERNAL)
            others = [by_id[id_] for id_ in targets if id_ in by_id and id_ != broker.id]
            for target in others:
                roles = {listener.role for listener in router_of(target).listeners if listener.port == address.port}
                if not {connector.role, *roles}.isdisjoint(ROUTER_ROLES):
                    links.append((broker.id, target.id))
                elif kind == "found" and connector.role != "normal":
                    clients.append(broker)
    # Link the replicas of each mesh to the first of them.
    first_in_mesh: dict[str, str] = {}
    for router in routers:
        if mesh := router_of(router).mesh:
            links.append((router.id, first_in_mesh.setdefault(mesh.text, router.id)))
    # Two parts whose routers have the same names are copies of one network.
    members = [frozenset(by_id[id_].called or id_ for id_ in part) for part in connected(by_id, links)]
    if not clients and not all(map(_is_own_mesh, routers)) and len(set(members)) == len(members):
        links += pairwise(router.id for router in routers if links_of(router).takes_part)
    for part in map(set, connected(by_id, links)):
        yield [router for router in routers if router.id in part]


def _is_own_mesh(broker: Broker) -> bool:
    """Return whether a router links only to its own replicas, which is why it is in interior mode."""
    router = router_of(broker)
    return router.mesh is not None and all(connector.role not in ROUTER_ROLES for connector in router.connectors)


def links_of(broker: Broker) -> RouterLinks:
    """Return the addresses that join a router to other routers and to brokers."""
    router = router_of(broker)
    phases = {(link.address, link.phase, link.outward) for link in router.auto_links}
    routers = (connector.address for connector in router.connectors if connector.role in ROUTER_ROLES)
    brokers = (link.container for link in router.auto_links if (link.address, link.phase, not link.outward) in phases)
    return RouterLinks(
        router.mode != "standalone",
        frozenset((address.host, address.port) for address in routers),
        frozenset((address.host, address.port) for address in brokers if address),
    )
