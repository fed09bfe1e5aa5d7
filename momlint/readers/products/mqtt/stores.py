"""Describes the MQTT brokers as clusters, with the backlog of each link that starts at one of them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.model.facts.stores import Cluster, ClusterMember, Location, Store, StoreSetting
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of
from momlint.model.network.network import Link, Network
from momlint.readers.products.mqtt.server import MessageStorage, Storage, server_of


def clusters(brokers: Sequence[Broker], network: Network) -> Iterator[Cluster]:
    """Yield one cluster for each broker. Only the replicas of EMQX and VerneMQ can be several members."""
    leaving: dict[str, list[Link]] = defaultdict(list)
    for links in network.links.values():
        for link in links:
            if link.tail != link.head:
                leaving[link.tail].append(link)
    for broker in brokers:
        if (storage := server_of(broker).storage) is not None:
            name = network.peers.name(broker.id, "")
            stores = tuple([_backlog(network, broker, storage, link) for link in leaving.get(name, ())])
            yield _cluster(broker, name, storage, stores)


def _cluster(broker: Broker, name: str, storage: Storage, stores: tuple[Store, ...]) -> Cluster:
    location = location_of(broker, broker.nodes[0].at)
    sessions = _store(name, "session store", location, storage.sessions)
    sessions = sessions._replace(until_reconnected=server_of(broker).offline_queue, limits=server_of(broker).limits)
    sessions = sessions._replace(stated_capacity=storage.session_capacity)
    container = server_of(broker).container
    if container is None or not broker.seeds or container.replicas == 1:
        member = ClusterMember(name, location, data=storage.data, runner=broker.id)
        return Cluster(name, location, (name,), (member,), stores, subscriber_store=sessions)
    names = container.member_names if len(container.member_names) > 1 else (name,)
    quorum = None
    if storage.needs_all_nodes is not None and len(names) > 1:
        setting = storage.needs_all_nodes
        quorum = Store(
            name,
            "netsplit guard",
            setting.location,
            copies=len(names),
            needs=len(names),
            holders=tuple(names),
            copies_setting=setting,
        )
    return Cluster(
        name,
        location,
        (name,),
        tuple(ClusterMember(member, location, data=storage.data, runner=broker.id) for member in names),
        stores,
        quorum=quorum,
        subscriber_store=sessions,
        is_size_known=len(names) == container.replicas,
        has_shared_address=container.has_shared_address,
        server_noun="node",
        sessions="replicated" if storage.replicates_sessions else "local",
        session_replicas=storage.session_replicas,
    )


def _backlog(network: Network, broker: Broker, storage: Storage, link: Link) -> Store:
    """Return the store at `broker` in which the messages of a link wait."""
    owner, route = link.owner, link.route
    links = (link_id(network, owner, route),)
    # A bridge that sends several copies has further routes, which are named ``BRIDGE #2`` and so on.
    bridge = (route.bridge or route.id).partition(" #")[0]
    owner_storage = server_of(owner).storage if owner.family is broker.family else None
    changing_id = owner_storage.changing_ids.get((bridge, route.outward)) if owner_storage else None
    if owner is broker:
        bridge_storage = storage.bridges.get(bridge, storage.backlog)
        return _store(
            name=bridge,
            noun="bridge backlog",
            location=location_of(owner, route.at),
            keeping=bridge_storage,
            links=links,
            changing_id=changing_id,
        )
    name = f"{network.peers.name_of(owner)}.{bridge}"
    return _store(
        name,
        noun="session",
        location=location_of(owner, route.at),
        keeping=storage.sessions,
        links=links,
        changing_id=changing_id,
    )


def _store(
    name: str,
    noun: str,
    location: Location,
    keeping: MessageStorage,
    links: tuple[str, ...] = (),
    changing_id: StoreSetting | None = None,
) -> Store:
    # A link works while its brokers do, and each node of a cluster has its own backlog. No write needs a certain copy.
    return Store(
        name,
        noun,
        location,
        needs=0,
        medium=keeping.medium,
        medium_setting=keeping.setting,
        save_interval=keeping.save_interval,
        killed_unsaved=keeping.killed_unsaved,
        links=links,
        folder=keeping.folder,
        changing_client_id=changing_id,
    )
