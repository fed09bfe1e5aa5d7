"""Links NATS servers: joins leaf nodes to their hubs, and reports leaf node loops. Confirmed on 2.9.10.

A remote serves only the server that declares it, so every server of a leaf cluster needs one. A hub never sends a
message back to the cluster that it came from. A remote is therefore in the split-horizon group of the leaf's mesh, and
has that mesh as its `Dialling.origin`. With ``hub: true``, the server that accepts the connection is the leaf node.

``deny_imports`` and the ``subscribe.deny`` of the hub's user block subjects from the hub. Once a client of the leaf
subscribes to a wildcard that covers one of the denied subjects, the server blocks all of them in both directions.
Releases 2.14.10 and 2.15.3 correct that, in ``loadMsgDenyFilterIfNeeded``.

Before 2.10.23, a hub server tells its cluster only about the first subscription to a subject. If that one comes from a
leaf cluster, the other hub servers do not ask this cluster for the subject, although it has subscribers elsewhere.

`state_hop_facts` records the listeners, connections and limits of the linked servers. The checks use them to decide
whether one server can connect and send to another. They are recorded last, because only linking shows how a server is
deployed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.links import TLS, Dialling, HubCluster, Variant, Wiring
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import End, Filter, NodeId, Route
from momlint.model.network.peers import Linked, Peers
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.clients import attach_clients
from momlint.readers.products.nats.connections import Connections, learnt_connections
from momlint.readers.products.nats.jetstream.passages import Gate
from momlint.readers.products.nats.jetstream.placement import record_memberships
from momlint.readers.products.nats.jetstream.routes import link_streams
from momlint.readers.products.nats.leaf_remotes import LEARNT, hub_choices, hub_cluster, hub_order, log_in, user_at
from momlint.readers.products.nats.limits import state_admission, state_size_limits
from momlint.readers.products.nats.link_faults import (
    check_cluster_names,
    check_leaf_names,
    check_lone_servers,
    check_mesh_names,
    gateway_forest,
    report_cycle,
    report_second,
    shares_cluster_name,
)
from momlint.readers.products.nats.listeners import describe_listeners
from momlint.readers.products.nats.mappings import apply_mappings
from momlint.readers.products.nats.mesh_links import MeshLinks, name_sole_wires, restrict_routes
from momlint.readers.products.nats.mesh_transit import link_mesh_imports, link_transit
from momlint.readers.products.nats.meshes import Meshes, RouteHandle, id_prefix
from momlint.readers.products.nats.operator_mode import check_resolvers
from momlint.readers.products.nats.permissions import SubjectRule, reachable
from momlint.readers.products.nats.server import LeafRemote, NatsUser, core_durability, server_of
from momlint.readers.products.nats.starting import setting_faults
from momlint.readers.products.nats.stated_values import StatedValues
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
    _name_only_accounts(linker)
    meshes.link()
    restrict_routes(meshes)
    leaves.link(remotes)
    attach_clients(linker)
    streams = link_streams(meshes, leaves.gates)
    apply_mappings(meshes, leaves.links, streams.routes)
    mesh_links = MeshLinks(meshes, leaves.links)
    link_transit(meshes, mesh_links, leaves.looping, leaves.disconnecting)
    link_mesh_imports(meshes, mesh_links)
    leaves.report_other_logins(
        has_stream_sources=any(not handle.route.id.endswith(".subjects") for handle in streams.routes)
    )
    name_sole_wires(linker.brokers)
    check_mesh_names(meshes)
    check_lone_servers(linker)
    uplinks = (
        (remote.broker, (remote.hub.id, remote.leaf.account, remote.user.account)) for remote in remotes if remote.hub
    )
    check_leaf_names(uplinks, linker)
    _check_shared_accounts(remotes)
    check_resolvers(linker.brokers)
    state_hop_facts(meshes)
    record_memberships(meshes, streams.placed, streams.facts, streams.consumers)
    return linker.build()


def _name_only_accounts(linker: Linker) -> None:
    """Let the only account of a server stand for that server, unless a design names the account."""
    named = linker.manifest.named_parts
    if named is None or any("*" in word for word in named):
        return
    names = {}
    for broker in linker.brokers:
        account, *others = (node.key for node in broker.nodes)
        if account and not others and account not in named:
            names[NodeId(broker.id, account)] = linker.peers.name_of(broker)
    linker.rename(names)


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

    @property
    def may_block_exports(self) -> bool:
        """Return whether the server's release can apply the denied imports to the messages that it sends."""
        version = server_of(self.broker).version
        return not (version.at_least(2, 15, 3) or (version.at_least(2, 14, 10) and not version.at_least(2, 15)))

    def gates(self, others: Sequence[_Remote], *, outward: bool) -> Iterator[Gate]:
        """Yield the rules of one direction where they are written. `others` is the remote at its other hubs."""
        denied = self.leaf.denied_out if outward else self.leaf.denied_in
        yield Gate(self.broker, SubjectRule(deny=tuple(denied)), "deny_exports" if outward else "deny_imports")
        for _, leaf, _, hub, user in (self, *others):
            # The permissions in a JWT have no location at the hub.
            if hub is not None and not server_of(hub).operator:
                rule = user.permissions.publish if outward else user.permissions.subscribe
                yield Gate(hub, rule, "publish" if outward else "subscribe", shown_user(hub, leaf))

    def forwards(self, subject: str) -> bool:
        """Return whether a subscription is forwarded to the hub."""
        return not any(matches_literally(denied.text, subject) for denied in self.incoming.deny)


class _Hubs(NamedTuple):
    """The servers that a remote tries, in `order`, and those of them that it has `learnt`."""

    order: list[BrokerBuilder]
    learnt: list[BrokerBuilder]

    @property
    def listed(self) -> list[BrokerBuilder]:
        """Return the servers that the remote lists."""
        return [hub for hub in self.order if all(hub is not other for other in self.learnt)]


class _Leaves:
    """Adds the links of the leaf node remotes of a deployment."""

    def __init__(self, meshes: Meshes, linker: Linker) -> None:
        self.mesh, self.linker = meshes, linker
        self.links: list[RouteHandle] = []
        #: The rules of each link at all its hubs, by the id of its server and its own.
        self.gates: dict[tuple[str, str], list[Gate]] = {}
        #: The superclusters that have remotes to one hub in several clusters.
        self.looping: set[str] = set()
        #: The remotes of the cycles that the servers detect, each with the id of its server.
        self.disconnecting: set[tuple[str, At]] = set()
        #: The remotes by the (id, account) of each hub that they may use.
        self.downlinks: dict[tuple[str, str], list[_Remote]] = defaultdict(list)
        #: The remotes that get other permissions at the named hub, each with one of its links and that link's filters.
        self._varying: list[tuple[_Remote, BrokerBuilder, RouteHandle, tuple[Filter, ...]]] = []
        self._hub_clusters: dict[tuple[str, str], HubCluster] = {}
        self._wildcards = [subject for subject in linker.peers.all_subscribed("nats") if is_wild(subject[1])]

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
        # The connections that stay up, as (leaf mesh, hub cluster, leaf account, hub account).
        lasting: set[tuple[str, str, str, str]] = set()
        connected: list[tuple[_Remote, _Hubs]] = []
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
            leaf_cluster, far_cluster = clusters[broker.id], clusters[hub.id] if hub else external
            key = leaf_cluster, far_cluster, leaf.account, user.account
            if (broker.id, *key[1:]) in joined:
                report_second(broker, leaf, joined[broker.id, *key[1:]])
                continue
            leaf_mesh = self.mesh.meshes.of[broker.id]
            mesh_key = leaf_mesh, *key[1:]
            parallel[key].append((broker, leaf.at))
            if len(parallel[key]) == 1:
                path = trees.join((leaf_cluster, leaf.account), (far_cluster, user.account), parallel[key])
                if path is None:
                    lasting.add(mesh_key)
                else:
                    cycles.append([parallel[key], *path])
                    if mesh_key in lasting:
                        self.looping.add(leaf_mesh)  # The servers do not detect this cycle, and stay connected.
            if mesh_key not in lasting:
                continue
            joined[broker.id, *key[1:]] = leaf
            below.setdefault(far_cluster, {})[broker.id] = broker
            hubs = _Hubs(*hub_order(self.mesh, broker, leaf, hub, user.account)) if hub else _Hubs([], [])
            connected.append((remote, hubs))
            usable = hubs.order if self.linker.manifest.declares_failures else hubs.listed
            for server in usable:
                self.downlinks[server.id, user.account].append(remote)
        for remote, hubs in connected:
            self.add_links(remote, hubs)
        for cycle in cycles:
            self.disconnecting.update(report_cycle(self.mesh, cycle))
        for brokers in below.values():
            check_cluster_names(self.mesh, [*brokers.values()])

    def add_links(self, remote: _Remote, hubs: _Hubs) -> None:
        """Add the two links of a remote."""
        broker, leaf, number, hub, user = remote
        if leaf.is_hub and self.joins_clusters(remote):
            broker.incomplete(leaf.at, phrase("hub-in-cluster"), NOT_MODELLED)
        peers, bridge = self.linker.peers, f"{id_prefix(leaf.account)}leaf.{number}"
        far_end = peers.name(hub.id, user.account) if hub else leaf.addresses[0].text
        wire = f"{peers.name(broker.id, leaf.account)}--{far_end}"
        hub_end, others = self.hub_end(remote, hubs), self.other_logins(remote, hubs)
        for outward in (True, False):
            filters = self.filters(remote, outward=outward)
            variants = [self.variant(other, outward=outward) for other in others]
            route = Route(
                id=f"{bridge}.{'out' if outward else 'in'}",
                at=leaf.at,
                outward=outward,
                filters=filters,
                remote=hub_end,
                local=End(key=leaf.account),
                durability=core_durability(),
                connection=self.group(remote),
                global_connection=True,
                guarantees=frozenset({TLS} if leaf.tls else ()),
                kind=None if leaf.is_hub else "leaf",
                bridge=bridge,
                assumes=tuple(self.assumptions(remote, hubs, outward=outward)),
                wiring=Wiring(
                    "leaf connection",
                    wire,
                    variants=tuple(variants),
                    refuses=self.refused(remote, outward=outward),
                    leads_to_hub=outward,
                ),
            )
            self.links.append(RouteHandle.add(broker, route if user.permissions.is_known else route.may_block()))
            self.gates[broker.id, route.id] = [*remote.gates(others, outward=outward)]
            if others and others[0].hub is not None:
                self._varying.append((remote, others[0].hub, self.links[-1], filters))

    def hub_end(self, remote: _Remote, hubs: _Hubs) -> End:
        """Return the end of a remote's links at its hubs."""
        broker, leaf, _, hub, user = remote
        end = End("", user.account, tuple(leaf.addresses), any_of=())
        end = end._replace(returns=FORWARDING["nats"].returns, can_return=False)
        if hub is None:
            return end
        clusters = {}
        for server in hubs.order:
            key = self.mesh.clusters.of[server.id], user.account
            if key not in self._hub_clusters:
                self._hub_clusters[key] = hub_cluster(self.mesh, server, user.account)
            clusters[key] = self._hub_clusters[key]
        dialling = Dialling(
            origin=f"{id_prefix(user.account)}{self.group(remote)}",
            clusters=tuple(clusters.values()),
            learnt=tuple(self.linker.peers.name(server.id, user.account) for server in hubs.learnt),
            # Each list of addresses that it gets makes it start again at the top of its own.
            keeps_cluster=leaf.learns_addresses and not any(server_of(server).unadvertised for server in hubs.order),
        )
        return end._replace(
            broker=hub.id,
            standby=tuple(NodeId(server.id, user.account) for server in hubs.order[1:]),
            any_of=tuple(hub_choices(self.mesh, broker, leaf, NodeId(hub.id, user.account))),
            dialling=dialling,
        )

    def other_logins(self, remote: _Remote, hubs: _Hubs) -> list[_Remote]:
        """Return a remote as it is at each hub that gives it other permissions. Report any other difference."""
        broker, leaf = remote.broker, remote.leaf
        if remote.hub is None or user_at(leaf, remote.hub) is None:
            return []
        at_start = leaf.addresses if leaf.is_shuffled else leaf.addresses[:1]
        picked = [hub for address in at_start for hub in self.mesh.servers_at(broker, address)]
        listed = [hub for address in leaf.addresses for hub in self.mesh.servers_at(broker, address)]
        used = [*listed, *hubs.learnt] if self.linker.manifest.declares_failures else picked
        others, unmodelled = [], []
        for hub in {hub.id: hub for hub in (*listed, *hubs.learnt)}.values():
            user = user_at(leaf, hub)
            if user is None or _rights(user) == _rights(remote.user):
                continue
            if user.account == remote.user.account and user.permissions.is_known and remote.user.permissions.is_known:
                others.append(remote._replace(hub=hub, user=user))
            elif any(hub is other for other in used):
                unmodelled.append(hub)
        if unmodelled:
            self.report_other_login(remote, unmodelled[0])
        return others

    def report_other_logins(self, *, has_stream_sources: bool) -> None:
        """Report each remote whose permissions vary, if a later step has read only those of its first hub."""
        routes = (route for broker in self.linker.brokers for route in broker.routes) if self._varying else ()
        needed = {need.wire for route in routes for need in route.wiring.needs}
        reported = set()
        for remote, hub, handle, filters in self._varying:
            is_read = has_stream_sources or handle.route.filters != filters or handle.route.wiring.wire in needed
            may_move = self.linker.manifest.declares_failures or handle.route.remote.any_of
            if is_read and may_move and (remote.broker.id, remote.number) not in reported:
                reported.add((remote.broker.id, remote.number))
                self.report_other_login(remote, hub)

    def report_other_login(self, remote: _Remote, other: BrokerBuilder) -> None:
        assert remote.hub is not None
        name_of = self.linker.peers.name_of
        message = phrase("hub-logins-differ", first=name_of(remote.hub), other=name_of(other))
        remote.broker.incomplete(
            remote.leaf.at, message, "give the user the same account and permissions on each server"
        )

    def variant(self, remote: _Remote, *, outward: bool) -> Variant:
        """Return one link of a remote as it is at `remote.hub`."""
        assert remote.hub is not None
        filters = tuple((entry.pattern, entry.denied) for entry in self.filters(remote, outward=outward))
        name = self.linker.peers.name(remote.hub.id, remote.user.account)
        return Variant(name, filters, self.refused(remote, outward=outward))

    def filters(self, remote: _Remote, *, outward: bool) -> tuple[Filter, ...]:
        """Return the filters of a link. A wildcard subscription can make the outward one block the denied imports."""
        if not outward:
            return tuple(remote.incoming.filters(remote.leaf.at))
        filters = remote.outgoing.filters(remote.leaf.at)
        if remote.may_block_exports and self.covers_denied_import(remote):
            blocking = (Filter(subject.text, "", "", subject.at, denied=True) for subject in remote.incoming.deny)
            filters = reachable([*blocking, *filters])
        return tuple(filters)

    def covers_denied_import(self, remote: _Remote) -> bool:
        """Return whether a leaf node forwards a wildcard subscription that covers one of its denied imports."""
        denied = remote.incoming.deny
        subscribed = self.subscriptions(remote) if denied else ()
        wildcards = (subject for subject in subscribed if is_wild(subject) and remote.forwards(subject))
        return any(covers(wildcard, denial.text) for wildcard in wildcards for denial in denied)

    def assumptions(self, remote: _Remote, hubs: _Hubs, *, outward: bool) -> Iterator[str]:
        """Yield the conditions under which one link of a remote delivers."""
        if hubs.learnt and self.linker.manifest.declares_failures:
            yield LEARNT
        if outward and not server_of(remote.broker).version.numbers and self.covers_denied_import(remote):
            yield "leaf-release"

    def subscriptions(self, remote: _Remote) -> list[str]:
        """Return the subscriptions at a remote's server and at the leaf nodes below it."""
        seen: set[tuple[str, str]] = set()

        def visit(start: _Remote) -> list[str]:
            node = start.broker.id, start.leaf.account
            if node in seen:
                return []
            seen.add(node)
            subjects = list(self.linker.peers.subscribed(start.broker, start.leaf.account))
            for below in self.downlinks.get(node, ()):
                subjects += [subject for subject in visit(below) if below.forwards(subject)]
            return subjects

        return visit(remote)

    def refused(self, remote: _Remote, *, outward: bool) -> frozenset[str]:
        """Return the declared wildcard subscriptions that the receiver of a link does not pass on to its sender."""
        rule = remote.user.permissions.publish if outward else remote.incoming
        if rule == SubjectRule():
            return frozenset()
        version = server_of(remote.hub if outward and remote.hub else remote.broker).version
        # Without a `*` on either side, one of two overlapping subjects covers the other.
        has_star = any("*" in subject.text for subject in (*(rule.allow or ()), *rule.deny))
        candidates = ((written, subject) for written, subject in self._wildcards if has_star or "*" in subject)
        return frozenset(written for written, subject in candidates if rule.refuses(subject, version))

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


def shown_user(hub: BrokerBuilder, leaf: LeafRemote) -> str:
    """Return the user of a remote for advice. A name without a password may be a token, so it stays hidden."""
    server = server_of(hub)
    name = leaf.login_at(server) or server.default_user
    is_public = server.maps_certificates or name not in server.bare_users
    return f"the user `{name}`" if name in server.user_places and is_public else "the remote's user"


def _rights(user: NatsUser) -> object:
    """Return a value that is equal for two users if a leaf node is treated alike under both."""
    rules = user.permissions.publish, user.permissions.subscribe
    return user.account, user.permissions.is_known, [{*rule.grants("")} for rule in rules]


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


def state_hop_facts(meshes: Meshes) -> None:
    """State the listeners, connections and size limits of every server, and the settings that stop it."""
    linker = meshes.linker
    values = {broker.id: StatedValues(broker) for broker in linker.brokers}
    state_admission(linker)
    for broker in linker.brokers:
        describe_listeners(broker, values[broker.id])
        Connections(broker, values[broker.id], linker).add()
        if server_of(broker).launch.is_stock and values[broker.id].is_whole and broker.ports_known:
            broker.prerequisites += setting_faults(broker, values[broker.id])
    for broker, connection in learnt_connections(meshes, values):
        broker.connections.append(connection)
    state_size_limits(linker, values)
