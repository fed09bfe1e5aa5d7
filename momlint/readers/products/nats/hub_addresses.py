"""Finds the hub servers that a leaf node remote may connect to. The behaviour was confirmed on 2.9.10.

The leaf node tries its URLs in a random order, unless ``no_randomize`` is set. Once it is connected, it also learns the
address that each server of the hub's cluster advertises.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed, phrase
from momlint.model.facts.choices import ChoiceCause
from momlint.model.network.addresses import Address
from momlint.model.network.model import AnyOf, NodeId
from momlint.model.network.replicas import replica_cause
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.nats.meshes import Meshes
from momlint.readers.products.nats.server import LeafRemote, NatsUser, server_of

#: The condition in `Route.assumes` of a remote that relies on learnt addresses.
LEARNT = "learnt-addresses"
_ADVICE = "set `no_randomize: true` and list the intended server first, or list only the servers of one cluster"


def hub_choices(meshes: Meshes, broker: BrokerBuilder, leaf: LeafRemote, first: NodeId) -> Iterator[AnyOf]:
    """Yield the groups of hub servers among which a remote picks at random. `first` is where its links lead."""
    peers = meshes.linker.peers
    address_groups = [leaf.addresses] if leaf.is_shuffled else [[address] for address in leaf.addresses]
    for addresses in address_groups:
        reached = {hub.id: hub for address in addresses for hub in meshes.servers_at(broker, address)}
        hubs = [id_ for id_, hub in reached.items() if _has_account(hub, first.key)]
        if meshes.has_many(broker):
            hubs = _one_for_each_cluster(meshes, hubs, first.broker)
        if len(hubs) < 2:
            continue
        if len(addresses) == 1:
            cause = replica_cause(broker, addresses[0], peers)
        else:
            reason = phrase("shuffled-urls", hubs=listed([peers.names[id_] for id_ in hubs]))
            cause = ChoiceCause(reason, _ADVICE, (broker.file_of(leaf.at), leaf.at.span), is_address=True)
        yield AnyOf(tuple(NodeId(id_, first.key) for id_ in hubs), cause)


def check_same_login(meshes: Meshes, broker: BrokerBuilder, leaf: LeafRemote, first: BrokerBuilder) -> None:
    """Report a remote that may pick a hub which gives it another account or other permissions than `first` does.

    The remote's links model only its login at `first`.
    """
    addresses = leaf.addresses if leaf.is_shuffled else leaf.addresses[:1]
    others = [hub for address in addresses for hub in meshes.servers_at(broker, address) if hub is not first]
    if others and (expected := _rights(leaf, first)) is not None:
        different = next((hub for hub in others if _rights(leaf, hub) not in (None, expected)), None)
        if different is not None:
            peers = meshes.linker.peers
            message = phrase("hub-logins-differ", first=peers.name_of(first), other=peers.name_of(different))
            broker.incomplete(leaf.at, message, "give the user the same account and permissions on each server")


def _rights(leaf: LeafRemote, hub: BrokerBuilder) -> object:
    """Return the account and the permissions that a hub gives a remote, or None if it may refuse the remote."""
    server = server_of(hub)
    if server.operator or leaf.user is None:
        return None
    user = server.users.get(leaf.user or server.default_user)
    # A hub that has other users, or may have some, may refuse an unlisted user.
    if user is None and (server.users or server.open_users or server.open_accounts):
        return None
    user = user or NatsUser(server.leaf_account or "")
    rules = user.permissions.publish, user.permissions.subscribe
    return "" if user.account == "$G" else user.account, [{*rule.grants("")} for rule in rules]


def _one_for_each_cluster(meshes: Meshes, hubs: Sequence[str], first: str) -> list[str]:
    """Keep one server of each cluster. The model needs all servers of a leaf cluster at the same one."""
    cluster_of = meshes.clusters.of
    kept = {cluster_of[id_]: id_ for id_ in sorted(hubs, reverse=True)}
    if cluster_of[first] in kept:
        kept[cluster_of[first]] = first
    return [*kept.values()]


def learnt_hubs(meshes: Meshes, broker: BrokerBuilder, leaf: LeafRemote, account: str) -> list[NodeId]:
    """Return the servers that a remote does not list, and whose addresses it learns from those that it lists."""
    if not leaf.learns_addresses:
        return []
    listed_hubs = {hub.id: hub for address in leaf.addresses for hub in meshes.servers_at(broker, address)}
    learnt: dict[str, None] = {}
    for hub in listed_hubs.values():
        cluster = meshes.clusters.around(hub)
        for member in cluster:
            if member.id not in listed_hubs and _has_account(member, account) and _is_learnt(leaf, member, cluster):
                learnt[member.id] = None
    return [NodeId(id_, account) for id_ in learnt]


def _is_learnt(leaf: LeafRemote, member: BrokerBuilder, cluster: Sequence[BrokerBuilder]) -> bool:
    """Return whether a server advertises an address that leads the leaf node to it, and to no other server."""
    server = server_of(member)
    is_websocket = leaf.addresses[0].text.startswith(("ws://", "wss://"))
    # A cluster shares its WebSocket addresses together with those for clients.
    kind, switch = ("websocket", "cluster") if is_websocket else ("leafnodes", "leafnodes")
    if kind not in server.ports or switch in server.unadvertised:
        return False
    is_local = any(is_loopback(address.host) for address in leaf.addresses)
    if (advertised := server.advertised.get(kind)) is None:
        listeners = [listener for listener in member.listeners if listener.port == server.ports[kind]]
        return is_local or not any(listener.loopback for listener in listeners)
    if advertised.unknown:
        return False
    advertisers = [other for other in cluster if _advertises(other, kind, advertised)]
    return len(advertisers) == 1 and (is_local or not is_loopback(advertised.host))


def _advertises(broker: BrokerBuilder, kind: str, address: Address) -> bool:
    advertised = server_of(broker).advertised.get(kind)
    return advertised is not None and (advertised.host, advertised.port) == (address.host, address.port)


def _has_account(broker: BrokerBuilder, account: str) -> bool:
    return any(node.key == account for node in broker.nodes)
