"""Decides which routers are meant to form one network. Unlike bridged brokers, they must all reach each other."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise

from momlint.base.components import connected
from momlint.base.hosts import is_loopback
from momlint.network.broker import Broker
from momlint.network.peers import EXTERNAL, PeerKey, Resolution
from momlint.products.qpid.model import ROUTER_ROLES, router_of


def networks(routers: Sequence[Broker], peers: Mapping[PeerKey, Resolution]) -> Iterator[list[Broker]]:
    """Split the routers of a deployment into networks.

    All routers that take part in routing form one network. They stay apart if one router connects to another as it
    would to a broker, which is how separate networks exchange messages, or if one network is a copy of another.
    """
    by_id = {one.id: one for one in routers}
    links, clients = [], []
    for broker in routers:
        for connector in router_of(broker).connectors:
            address = connector.address
            kind, targets, _ = peers.get((broker.id, address.host, address.port), EXTERNAL)
            for target in (by_id[one] for one in targets if one in by_id and one != broker.id):
                roles = {one.role for one in router_of(target).listeners if one.port == address.port}
                if not {connector.role, *roles}.isdisjoint(ROUTER_ROLES):
                    links.append((broker.id, target.id))
                elif kind == "found" and connector.role != "normal":
                    clients.append(broker)
    meshes: dict[str, str] = {}
    links += [(one.id, meshes.setdefault(mesh.text, one.id)) for one in routers if (mesh := router_of(one).mesh)]
    members = [frozenset(by_id[one].called or one for one in part) for part in connected(by_id, links)]
    if not clients and not all(map(_is_own_mesh, routers)) and len(set(members)) == len(members):
        links += pairwise(one.id for one in routers if takes_part(one))
    for part in map(set, connected(by_id, links)):
        yield [one for one in routers if one.id in part]


def _is_own_mesh(broker: Broker) -> bool:
    """Return whether a router links only to its own replicas, which is why it is in interior mode."""
    router = router_of(broker)
    return router.mesh is not None and all(one.role not in ROUTER_ROLES for one in router.connectors)


def takes_part(broker: Broker) -> bool:
    """Return whether a router may be meant to link to other routers."""
    return router_of(broker).mode != "standalone"


def relayed_peers(broker: Broker, peers: Mapping[PeerKey, Resolution]) -> dict[PeerKey, Resolution]:
    """Keep the addresses of configured brokers, and of the external ones between which the router moves messages."""
    auto_links = router_of(broker).auto_links
    phases = {(link.address, link.phase, link.outward) for link in auto_links}
    relayed = {
        (link.container.host, link.container.port)
        for link in auto_links
        if link.container and (link.address, link.phase, not link.outward) in phases
    }
    return {
        key: found
        for key, found in peers.items()
        if found.kind == "foreign" or (found.kind == "external" and key[1:] in relayed)
    }


def router_peers(broker: Broker, peers: Mapping[PeerKey, Resolution]) -> dict[PeerKey, Resolution]:
    """Keep the addresses that are evidence of a shared network. A shared broker or external host is not."""
    linking = {(one.address.host, one.address.port) for one in router_of(broker).connectors if one.role in ROUTER_ROLES}
    return {
        key: one
        for key, one in peers.items()
        if one.kind == "found" or (key[1:] in linking and (one.targets or is_loopback(key[1])))
    }
