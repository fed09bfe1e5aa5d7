"""Finds the hub servers that a leaf node remote may connect to, and the account and permissions that it gets there.

The behaviour was confirmed on 2.9.10. The leaf node tries its URLs in a random order, unless ``no_randomize`` is set.
Once it is connected, it also learns the address that each server of the hub's cluster advertises.

momlint checks a leaf node at each server that it may use. It checks one server for the whole cluster, which is faster,
unless one of these holds:

- A topic has a budget, or the file has ``specs``.
- A route of the cluster may fail, has permissions, or may never connect.
- The servers differ in the leaf node's permissions, or in their imports, gateways or own hubs.
- A server may fail, and the servers of a leaf cluster do not all know the same hubs.

``trace`` and ``view`` then show a whole leaf cluster at the first hub of its first server.

momlint assumes that a remote lists a server under the address that the server advertises. Otherwise the leaf node
learns that server again, and ``no_randomize`` no longer decides the order within its cluster.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from typing import Final

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import listed, phrase
from momlint.model.facts.choices import ChoiceCause
from momlint.model.facts.links import HubCluster
from momlint.model.network.addresses import Address
from momlint.model.network.choices import replica_cause
from momlint.model.network.model import AnyOf, NodeId
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import rely_on
from momlint.readers.products.nats.meshes import Meshes, may_have_gateway
from momlint.readers.products.nats.permissions import UNKNOWN, UNRESTRICTED
from momlint.readers.products.nats.server import (
    LeafRemote,
    NatsServer,
    NatsUser,
    UserClaims,
    admits_leaves_without_login,
    require_jwt,
    server_of,
)
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

#: The condition in `Route.assumes` of a remote that relies on learnt addresses.
LEARNT = "learnt-addresses"
_ADVICE = "set `no_randomize: true` and list the intended server first, or list only the servers of one cluster"

_NAME_CERTIFICATE: Final = "commit the remote's certificate without its key, or name that file after the hub's user"


def hub_choices(meshes: Meshes, broker: BrokerBuilder, leaf: LeafRemote, first: NodeId) -> Iterator[AnyOf]:
    """Yield the groups of hub servers among which a remote picks at random. `first` is where its links lead."""
    peers = meshes.linker.peers
    address_groups = [leaf.addresses] if leaf.is_shuffled else [[address] for address in leaf.addresses]
    for addresses in address_groups:
        reached = {hub.id: hub for address in addresses for hub in meshes.servers_at(broker, address)}
        hubs = [id_ for id_, hub in reached.items() if _has_account(hub, first.key)]
        if len(hubs) < 2:
            continue
        if len(addresses) == 1:
            cause = replica_cause(broker, addresses[0], peers)
        else:
            reason = phrase("shuffled-urls", hubs=listed([peers.names[id_] for id_ in hubs]))
            cause = ChoiceCause(reason, _ADVICE, (broker.file_of(leaf.at), leaf.at.span), is_address=True)
        yield AnyOf(tuple(NodeId(id_, first.key) for id_ in hubs), cause)


def log_in(broker: BrokerBuilder, leaf: LeafRemote, hub: BrokerBuilder, meshes: Meshes) -> NatsUser | None:
    """Return the hub's user for a remote, and add its account to the hub's mesh. Report an unknown account."""
    server = server_of(hub)
    user = _jwt_user(broker, leaf, server) if server.operator else _configured_user(broker, leaf, server)
    if user is not None and user.account == "$G":
        user = user._replace(account="")
    if user is None or not (server.operator or user.account in ("", *server.accounts)):
        message = phrase("hub-account-unknown")
        broker.incomplete(leaf.at, message, "supply the hub's accounts and the remote's user name")
        return None
    if not user.permissions.is_known:
        message = phrase("leaf-permissions")
        is_unnamed = server.maps_certificates and leaf.login_at(server) is None
        help_ = _NAME_CERTIFICATE if is_unnamed else NOT_MODELLED
        broker.incomplete(leaf.at, message, help_, effect=Effect.FILTER)
    if server.operator or not user.account:
        for member in meshes.meshes.around(hub):
            if all(node.key != user.account for node in member.nodes):
                member.nodes.append(member.nodes[0]._replace(key=user.account))
    return user


def hub_order(
    meshes: Meshes, broker: BrokerBuilder, leaf: LeafRemote, first: BrokerBuilder, account: str
) -> tuple[list[BrokerBuilder], list[BrokerBuilder]]:
    """Return the servers that a remote tries, in order, and those of them that it does not list.

    Once the remote has been in a cluster, it tries the servers that it has learnt there before any that it lists.
    """
    listed_hubs = {hub.id: hub for address in leaf.addresses for hub in meshes.servers_at(broker, address)}
    listed_hubs = {first.id: first} | {id_: hub for id_, hub in listed_hubs.items() if _has_account(hub, account)}
    order: dict[str, BrokerBuilder] = {}
    for hub in listed_hubs.values():
        order[hub.id] = hub
        cluster = meshes.clusters.around(hub) if leaf.learns_addresses else ()
        for member in cluster:
            is_usable = _has_account(member, account) and not _lacks_user(leaf, member)
            if member.id not in listed_hubs and is_usable and _is_learnt(leaf, member, cluster):
                order[member.id] = member
    return [*order.values()], [hub for id_, hub in order.items() if id_ not in listed_hubs]


def user_at(leaf: LeafRemote, hub: BrokerBuilder) -> NatsUser | None:
    """Return the user that a hub gives a remote, or None if that is unknown or if it may refuse the remote."""
    server = server_of(hub)
    name = leaf.login_at(server)
    if server.operator or name is None:
        return None
    user = server.users.get(name or server.default_user)
    # A hub that has other users, or may have some, may refuse an unlisted user.
    if user is None and (server.users or server.open_users or server.open_accounts):
        return None
    user = user or NatsUser(server.leaf_account or "")
    return user._replace(account="") if user.account == "$G" else user


def _lacks_user(leaf: LeafRemote, hub: BrokerBuilder) -> bool:
    """Return whether a hub certainly does not know the user of a remote."""
    server = server_of(hub)
    name = leaf.login_at(server)
    if not (name and server.users) or server.operator or server.open_users or server.open_accounts:
        return False
    return name not in server.users and not any(map(unknown_names, (name, *server.users)))


def hub_cluster(meshes: Meshes, hub: BrokerBuilder, account: str) -> HubCluster:
    """Return the cluster of a hub, for one account."""
    servers = [server for server in meshes.clusters.around(hub) if server is hub or _has_account(server, account)]
    ids = {server.id for server in servers}
    has_own_links = any(broker.id in ids for broker, _, _ in meshes.beyond) or not meshes.may_split.isdisjoint(ids)
    is_restricted = any(server_of(server).route_permissions_at for server in servers)
    is_uniform = not (has_own_links or is_restricted) and len({*map(_forwarding_of, servers)}) == 1
    return HubCluster(tuple(meshes.linker.peers.name(server.id, account) for server in servers), is_uniform)


def _forwarding_of(broker: BrokerBuilder) -> Hashable:
    """Return the settings of a server that decide where it sends the messages of a leaf node."""
    server = server_of(broker)
    imports = set()
    for route in broker.routes:
        if route.id in server.import_kinds:
            filters = tuple((entry.pattern, entry.strip, entry.add, entry.to, entry.denied) for entry in route.filters)
            imports.add((route.source.key, route.target.key, filters))
    accepted = frozenset(gateway.name and gateway.name.text for gateway in server.gateways)
    return may_have_gateway(broker), server.rejects_unknown and accepted, frozenset(imports)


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


def _jwt_user(broker: BrokerBuilder, leaf: LeafRemote, hub: NatsServer) -> NatsUser | None:
    if claims := leaf.credentials or hub.user_claims.get(leaf.nsc_name):
        return _signed_user(broker, leaf, hub, claims)
    if hub.operator != server_of(broker).operator:
        return None
    message = phrase("credentials-not-read")
    broker.incomplete(
        leaf.at, message, "supply the credentials file for the check; it needs only the JWT, not the seed"
    )
    return NatsUser(leaf.account)


def _signed_user(broker: BrokerBuilder, leaf: LeafRemote, hub: NatsServer, claims: UserClaims) -> NatsUser:
    """Apply the scope of the signing key and the account's default permissions to a user."""
    user = claims.user
    require_jwt(hub, user.account, broker, leaf.at)
    if account := hub.account_claims.get(user.account):
        user = (account.signers.get(claims.issuer) or user)._replace(account=user.account)
        if user.permissions == UNRESTRICTED:
            user = user._replace(permissions=account.default_permissions)
    return user


def _configured_user(broker: BrokerBuilder, leaf: LeafRemote, hub: NatsServer) -> NatsUser | None:
    """Return the user that a hub without an operator gives a remote, or None if its account is unknown."""
    name = leaf.login_at(hub)
    if name == "":
        name = hub.default_user
    elif name is not None and hub.maps_certificates:
        rely_on(broker, leaf.certificate)
    if name is not None and name in hub.users:
        return hub.users[name]

    # The user is unknown or not listed, so infer the account from the users that the remote could be.
    # Users of the system account alone do not make a login necessary.
    users = [user for user in hub.users.values() if user.account in ("", "$G", *hub.accounts) and user.may_be_leaf]
    is_open = hub.open_accounts or hub.open_users
    # A hub whose users are all known uses its default account for leaf nodes if the remote needs no login.
    if not is_open and (not users or (name == "" and admits_leaves_without_login(hub))):
        return NatsUser(hub.leaf_account or "")
    is_known = name is not None and not any(map(unknown_names, (name, *hub.users)))
    permissions = UNRESTRICTED if is_known or all(user.permissions == UNRESTRICTED for user in users) else UNKNOWN
    if hub.leaf_account is not None:
        return NatsUser(hub.leaf_account, permissions)
    if hub.open_accounts and name != "":
        return None
    accounts = {user.account for user in users}.union(hub.accounts if is_open else ())
    if len(accounts) <= 1:
        return NatsUser(next(iter(accounts), ""), permissions)
    if not is_known and not (hub.maps_certificates and leaf.account in accounts):
        return None
    message = phrase("hub-account-assumed")
    help_ = (
        "check the user in the certificate" if hub.maps_certificates else "put a user of the hub's account in the URL"
    )
    broker.incomplete(leaf.at, message, help_)
    return NatsUser(leaf.account if leaf.account in accounts else "", permissions)
