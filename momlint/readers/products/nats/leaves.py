"""Links NATS leaf nodes to their hubs, and reports leaf node loops. The behaviour was confirmed on 2.9.10.

A remote serves only the server that declares it, so every server of a leaf cluster needs one. A hub never sends a
message back to the cluster that it came from. A remote is therefore in the split-horizon group of the leaf's mesh.

``deny_imports`` and the ``subscribe.deny`` of the hub's user block subjects from the hub. Once a client of the leaf
subscribes to a wildcard that covers one of the denied subjects, the server blocks all of them in both directions.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import permutations
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.link_traits import TLS
from momlint.model.network.broker import Broker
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
from momlint.readers.products.nats.logins import log_in
from momlint.readers.products.nats.lone_servers import check_lone_servers
from momlint.readers.products.nats.mappings import apply_mappings
from momlint.readers.products.nats.mesh_imports import link_mesh_imports
from momlint.readers.products.nats.meshes import Meshes, RouteHandle, id_prefix
from momlint.readers.products.nats.operator_mode import check_resolvers
from momlint.readers.products.nats.permissions import SubjectRule, reachable
from momlint.readers.products.nats.route_permissions import restrict_routes
from momlint.readers.products.nats.server import LeafRemote, NatsUser, core_durability, server_of
from momlint.readers.products.nats.server_names import check_leaf_names, check_mesh_names
from momlint.readers.products.nats.subjects import covers, is_wild, matches_literally
from momlint.readers.products.refused_links import report_refused
from momlint.readers.products.settings import NOT_MODELLED

#: The largest number of hubs of a leaf cluster between which traffic is modelled.
MAX_HUBS = 16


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
    link_mesh_imports(meshes, leaves.links)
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
        #: The remotes and their outward links by the leaf's (id, account), and the remotes by the hub's.
        self.uplinks: dict[tuple[str, str], list[tuple[_Remote, RouteHandle]]] = {}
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
        """Add the links of each remote that closes no cycle, and report the others."""
        # The linked remotes, by (leaf server, hub cluster, leaf account, hub account).
        joined: dict[tuple[str, str, str, str], LeafRemote] = {}
        # The first hub server that is used, by (leaf cluster, hub cluster, leaf account, hub account).
        first: dict[tuple[str, str, str, str], BrokerBuilder | None] = {}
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
            if key not in first:
                path = trees.join((leaf_cluster, leaf.account), (hub_cluster, user.account), (broker, leaf.at))
                if path is not None:
                    report_cycle(self.mesh, broker, leaf, path)
                    continue
                first[key] = hub
            joined[broker.id, *key[1:]] = leaf
            below.setdefault(hub_cluster, {})[broker.id] = broker
            self.add_links(remote, first[key])
        for brokers in below.values():
            check_cluster_names(self.mesh, [*brokers.values()])
        for uplinks in self.uplinks.values():
            for remote, handle in uplinks:
                self.deny_outwards(remote, handle)
            if len(uplinks) > 1 and self.mesh.has_many(uplinks[0][0].broker):
                self.link_hubs(uplinks)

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
        uplinks = self.uplinks.setdefault((broker.id, leaf.account), [])
        group = self.mesh.group(broker) if self.mesh.has_many(broker) else self.mesh.own_group(broker)
        if uplinks and not self.mesh.has_many(broker):
            group += f", remote {number}"  # A single server forwards messages from one hub to another.
        bridge = f"{id_prefix(leaf.account)}leaf.{number}"
        learnt = [node for node in learnt_hubs(self.mesh, broker, leaf, user.account) if node not in others]
        choices = tuple(hub_choices(self.mesh, broker, leaf, NodeId(hub.id, user.account))) if hub else ()
        hub_end = End(hub.id if hub else "", user.account, tuple(leaf.addresses), (*others, *learnt), any_of=choices)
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
                connection=group,
                global_connection=True,
                guarantees=frozenset({TLS} if leaf.tls else ()),
                bridge=bridge,
                assumes=assumes,
            )
            self.add(route, remote)
            if outward:
                uplinks.append((remote, self.links[-1]))
                self.downlinks.setdefault((hub_end.broker, hub_end.key), []).append(remote)

    def add(self, route: Route, *remotes: _Remote) -> None:
        is_known = all(remote.user.permissions.is_known for remote in remotes)
        self.links.append(RouteHandle.add(remotes[0].broker, route if is_known else route.may_block()))

    def link_hubs(self, uplinks: Sequence[tuple[_Remote, RouteHandle]]) -> None:
        """Link the hubs of one server of a leaf cluster. Each such server forwards its own copy between them.

        The remotes share the cluster's split-horizon group, so this traffic needs direct links.
        """
        if len(uplinks) > MAX_HUBS or not all(handle.route.remote.broker for _, handle in uplinks):
            for remote, _ in uplinks[1:]:
                message = phrase("two-hubs")
                remote.broker.incomplete(remote.leaf.at, message, NOT_MODELLED)
            return
        for (source, inward), (target, outward) in permutations(
            ((remote, handle.route) for remote, handle in uplinks), 2
        ):
            filters = tuple(source.incoming.both(target.outgoing).filters(outward.at))
            source_end = End(inward.remote.broker, inward.remote.key, any_of=inward.remote.any_of)
            cuts = tuple(((remote.broker.id, remote.leaf.at),) for remote in (source, target))
            route = outward._replace(
                id=f"{outward.id}.from.{source.number}", local=source_end, filters=filters, cuts=cuts
            )
            self.add(route, source, target)

    def report_unmodelled(self, remote: _Remote) -> None:
        broker, leaf = remote.broker, remote.leaf
        if remote.hub is not None:
            check_same_login(self.mesh, broker, leaf, remote.hub)
        if self.mesh.has_many(broker) and self.mesh.has_gateways(broker):
            message = phrase("gateways-and-leaf")
            broker.incomplete(leaf.at, message, NOT_MODELLED)
        if leaf.is_hub and any(server and self.mesh.has_many(server) for server in (broker, remote.hub)):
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
