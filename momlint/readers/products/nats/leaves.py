"""Links NATS leaf nodes to their hubs, and reports leaf node loops. The behaviour was confirmed on 2.9.10.

A remote serves only the server that declares it, so every server of a leaf cluster needs one. A hub never sends a
message back to the cluster that it came from. A remote is therefore in the split-horizon group of the leaf's mesh.
With ``hub: true``, the server that accepts the connection is the leaf node.

``deny_imports`` and the ``subscribe.deny`` of the hub's user block subjects from the hub. Once a client of the leaf
subscribes to a wildcard that covers one of the denied subjects, the server blocks all of them in both directions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.link_traits import TLS
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import End, Filter, NodeId, Route
from momlint.model.network.peers import Linked, Peers
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.clients import attach_clients
from momlint.readers.products.nats.hop_facts import state_hop_facts
from momlint.readers.products.nats.hub_addresses import LEARNT, check_same_login, hub_choices, learnt_hubs
from momlint.readers.products.nats.jetstream.placement import record_memberships
from momlint.readers.products.nats.jetstream.routes import link_streams
from momlint.readers.products.nats.leaf_faults import (
    check_cluster_names,
    gateway_forest,
    report_cycle,
    report_second,
    shares_cluster_name,
)
from momlint.readers.products.nats.leaf_transit import link_transit
from momlint.readers.products.nats.logins import log_in
from momlint.readers.products.nats.lone_servers import check_lone_servers
from momlint.readers.products.nats.mappings import apply_mappings
from momlint.readers.products.nats.mesh_imports import link_mesh_imports
from momlint.readers.products.nats.mesh_links import MeshLinks
from momlint.readers.products.nats.meshes import Meshes, RouteHandle, id_prefix
from momlint.readers.products.nats.operator_mode import check_resolvers
from momlint.readers.products.nats.permissions import SubjectRule, reachable
from momlint.readers.products.nats.route_permissions import restrict_routes
from momlint.readers.products.nats.server import LeafRemote, NatsUser, core_durability, server_of
from momlint.readers.products.nats.server_names import check_leaf_names, check_mesh_names
from momlint.readers.products.nats.subjects import covers, is_wild, matches_literally
from momlint.readers.products.refused_links import report_refused
from momlint.readers.products.settings import NOT_MODELLED


def link(brokers: Sequence[Broker], peers: Peers) -> Linked:
    """Add the links of all routes, gateways and leaf nodes, and report conflicting names."""
    linker = Linker(brokers, peers)
    meshes = Meshes(linker)
    meshes.join()
    leaves = _Leaves(meshes, linker)
    # A login can add an account to the hub's mesh, so logins come before the mesh's links.
    remotes = list(leaves.remotes())
    meshes.link()
    restrict_routes(meshes)
    leaves.link(remotes)
    attach_clients(linker)
    streams = link_streams(meshes)
    apply_mappings(meshes, leaves.links, streams.routes)
    mesh_links = MeshLinks(meshes, leaves.links)
    link_transit(meshes, mesh_links, leaves.looping, leaves.disconnecting)
    link_mesh_imports(meshes, mesh_links)
    check_mesh_names(meshes)
    check_lone_servers(linker)
    uplinks = (
        (remote.broker, (remote.hub.id, remote.leaf.account, remote.user.account)) for remote in remotes if remote.hub
    )
    check_leaf_names(uplinks, linker)
    _check_shared_accounts(remotes)
    check_resolvers(linker.brokers)
    state_hop_facts(meshes)
    record_memberships(meshes, streams.placed)
    return linker.build()


class _Remote(NamedTuple):
    """A server's remote, its position in ``remotes``, and its user at the hub. An external `hub` is None."""

    broker: BrokerBuilder
    leaf: LeafRemote
    number: int
    hub: BrokerBuilder | None
    user: NatsUser

    @property
    def outgoing(self) -> SubjectRule:
        """Return the subjects that may travel from the leaf node to the hub."""
        return SubjectRule(deny=tuple(self.leaf.denied_out)).both(self.user.permissions.publish.moved(self.leaf.at))

    @property
    def incoming(self) -> SubjectRule:
        """Return the subjects that may travel from the hub to the leaf node."""
        return SubjectRule(deny=tuple(self.leaf.denied_in)).both(self.user.permissions.subscribe.moved(self.leaf.at))

    def forwards(self, subject: str) -> bool:
        """Return whether a subscription is forwarded to the hub."""
        return not any(matches_literally(denied.text, subject) for denied in self.incoming.deny)


class _Leaves:
    """Adds the links of the leaf node remotes of a deployment."""

    def __init__(self, meshes: Meshes, linker: Linker) -> None:
        self.mesh, self.linker = meshes, linker
        self.links: list[RouteHandle] = []
        #: The superclusters that have remotes to one hub in several clusters.
        self.looping: set[str] = set()
        #: The remotes of the cycles that the servers detect, each with the id of its server.
        self.disconnecting: set[tuple[str, At]] = set()
        #: The remotes with their outward links.
        self.uplinks: list[tuple[_Remote, RouteHandle]] = []
        #: The remotes by the hub's (id, account).
        self.downlinks: dict[tuple[str, str], list[_Remote]] = {}

    def remotes(self) -> Iterator[_Remote]:
        """Yield the remotes whose account at the hub is known."""
        for broker in self.mesh.brokers:
            for number, leaf in enumerate(server_of(broker).leaves, 1):
                hubs = [(address, hub) for address in leaf.addresses if (hub := self.mesh.resolve(broker, address))]
                hub = hubs[0][1] if hubs else None
                user = NatsUser(leaf.account) if hub is None else log_in(broker, leaf, hub, self.mesh)
                if user and hub and (login := user.permissions.reply_login(self.linker.peers.name_of(hub))):
                    hub.logins.append(login)
                if user is not None and not shares_cluster_name(broker, hub):
                    yield _Remote(broker, leaf, number, hub, user)

    def link(self, remotes: Sequence[_Remote]) -> None:
        """Add the links of each remote that stays connected, and report the cycles."""
        # The linked remotes, by (leaf server, hub cluster, leaf account, hub account).
        joined: dict[tuple[str, str, str, str], LeafRemote] = {}
        # The first hub server that is used, by (leaf mesh, hub cluster, leaf account, hub account).
        first: dict[tuple[str, str, str, str], BrokerBuilder | None] = {}
        # The remotes that join two clusters, by (leaf cluster, hub cluster, leaf account, hub account).
        parallel: dict[tuple[str, str, str, str], list[tuple[BrokerBuilder, At]]] = defaultdict(list)
        cycles = []
        trees, clusters = gateway_forest(self.mesh), self.mesh.clusters.of
        # The leaf servers of each hub cluster, by their ids.
        below: dict[str, dict[str, BrokerBuilder]] = {}
        for remote in remotes:
            broker, leaf, number, hub, user = remote
            address = leaf.addresses[0]
            external = f"{broker.id} remote {number}" if address.unknown else f"{address.host}:{address.port}"
            leaf_cluster, hub_cluster = clusters[broker.id], clusters[hub.id] if hub else external
            key = leaf_cluster, hub_cluster, leaf.account, user.account
            if (broker.id, *key[1:]) in joined:
                report_second(broker, leaf, joined[broker.id, *key[1:]])
                continue
            leaf_mesh = self.mesh.meshes.of[broker.id]
            mesh_key = leaf_mesh, *key[1:]
            parallel[key].append((broker, leaf.at))
            if len(parallel[key]) == 1:
                path = trees.join((leaf_cluster, leaf.account), (hub_cluster, user.account), parallel[key])
                if path is None:
                    first[mesh_key] = hub
                else:
                    cycles.append([parallel[key], *path])
                    if mesh_key in first:
                        self.looping.add(leaf_mesh)  # The servers do not detect this cycle, and stay connected.
            if mesh_key not in first:
                continue
            joined[broker.id, *key[1:]] = leaf
            below.setdefault(hub_cluster, {})[broker.id] = broker
            self.add_links(remote, first[mesh_key])
        for cycle in cycles:
            self.disconnecting.update(report_cycle(self.mesh, cycle))
        for brokers in below.values():
            check_cluster_names(self.mesh, [*brokers.values()])
        for remote, handle in self.uplinks:
            self.deny_outwards(remote, handle)

    def deny_outwards(self, remote: _Remote, handle: RouteHandle) -> None:
        """Block the denied incoming subjects on the outward link too, if a wildcard subscription covers one."""
        denied = remote.incoming.deny
        wildcards = (subject for subject in self.subscriptions(remote) if is_wild(subject) and remote.forwards(subject))
        if any(covers(wildcard, denial.text) for wildcard in wildcards for denial in denied):
            blocking = (Filter(subject.text, "", "", subject.at, denied=True) for subject in denied)
            handle.set_filters(reachable([*blocking, *handle.route.filters]))

    def subscriptions(self, remote: _Remote) -> list[str]:
        """Return the subscriptions at a remote's server and at the leaf nodes below it."""
        account = remote.leaf.account
        subjects = list(self.linker.peers.subscribed(remote.broker, account))
        for below in self.downlinks.get((remote.broker.id, account), ()):
            subjects += [subject for subject in self.subscriptions(below) if below.forwards(subject)]
        return subjects

    def add_links(self, remote: _Remote, first: BrokerBuilder | None) -> None:
        """Add the two links of a remote.

        A message keeps its origin cluster while it is in the hub's cluster. To model this, all servers of a leaf
        cluster connect to `first`, the hub server of the first one. The hub's full mesh makes that equivalent.
        """
        broker, leaf, number, hub, user = remote
        others = self.others(broker, leaf, hub, user.account)
        if first is not None and hub is not None and first is not hub:
            others = [
                node for node in dict.fromkeys([NodeId(hub.id, user.account), *others]) if node.broker != first.id
            ]
            hub = first
        self.report_unmodelled(remote)
        bridge = f"{id_prefix(leaf.account)}leaf.{number}"
        learnt = [node for node in learnt_hubs(self.mesh, broker, leaf, user.account) if node not in others]
        choices = tuple(hub_choices(self.mesh, broker, leaf, NodeId(hub.id, user.account))) if hub else ()
        hub_end = End(hub.id if hub else "", user.account, tuple(leaf.addresses), (*others, *learnt), any_of=choices)
        hub_end = hub_end._replace(returns=FORWARDING["nats"].returns)
        assumes = (LEARNT,) if learnt and self.linker.manifest.declares_failures else ()
        for outward, rule in ((True, remote.outgoing), (False, remote.incoming)):
            route = Route(
                id=f"{bridge}.{'out' if outward else 'in'}",
                at=leaf.at,
                outward=outward,
                filters=tuple(rule.filters(leaf.at)),
                remote=hub_end,
                local=End(key=leaf.account),
                durability=core_durability(),
                connection=self.group(remote),
                global_connection=True,
                guarantees=frozenset({TLS} if leaf.tls else ()),
                kind=None if leaf.is_hub else "leaf",
                bridge=bridge,
                assumes=assumes,
            )
            self.links.append(RouteHandle.add(broker, route if user.permissions.is_known else route.may_block()))
            if outward:
                self.uplinks.append((remote, self.links[-1]))
                self.downlinks.setdefault((hub_end.broker, hub_end.key), []).append(remote)

    def group(self, remote: _Remote) -> str:
        """Return the split-horizon group of a remote, which is that of the side that is the leaf node."""
        if not remote.leaf.is_hub or self.joins_clusters(remote):
            return self.mesh.group(remote.broker)
        if remote.hub is None:
            return f"{self.mesh.group(remote.broker)}, remote {remote.number}"
        return self.mesh.group(remote.hub)

    def joins_clusters(self, remote: _Remote) -> bool:
        """Return whether the mesh at either end of a remote has a cluster of several servers."""
        return any(server and self.mesh.has_many(server) for server in (remote.broker, remote.hub))

    def report_unmodelled(self, remote: _Remote) -> None:
        broker, leaf = remote.broker, remote.leaf
        if remote.hub is not None:
            check_same_login(self.mesh, broker, leaf, remote.hub)
        if leaf.is_hub and self.joins_clusters(remote):
            broker.incomplete(leaf.at, phrase("hub-in-cluster"), NOT_MODELLED)

    def others(self, broker: BrokerBuilder, leaf: LeafRemote, other: BrokerBuilder | None, far: str) -> list[NodeId]:
        """Return the failover servers at a remote's other URLs."""
        servers = (server for address in leaf.addresses for server in self.mesh.servers_at(broker, address))
        return [NodeId(hub.id, far) for hub in servers if hub is not other and far in {node.key for node in hub.nodes}]


def _check_shared_accounts(remotes: Sequence[_Remote]) -> None:
    """Report two accounts of one server that bind to one account of a hub before 2.10."""
    seen: dict[tuple[str, str, str], LeafRemote] = {}
    for broker, leaf, _, hub, user in remotes:
        if hub is not None and not server_of(hub).version.at_least(2, 10):
            first = seen.setdefault((broker.id, hub.id, user.account), leaf)
            if first.account != leaf.account:
                message = phrase("remotes-share-account")
                help_ = "upgrade both servers, or use a different hub account for each remote"
                report_refused(broker, leaf.at, message, help_, broker.related(first.at, "the other remote"))
