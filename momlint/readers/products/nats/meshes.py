"""Links the NATS servers that routes and gateways join. A mesh is a cluster or a supercluster.

A server delivers a message from a route or gateway to its clients and leaf nodes, but to no other server of the mesh.
Every pair of servers in a mesh therefore has a link in each direction, all in one split-horizon group.

Each route fails alone. The gateway connections between two clusters fail together.

A server without a ``gateway`` block sends nothing to other clusters. It still gets their messages, because a server
passes a message from a gateway on to its routes.

`separable` finds the servers of a cluster that may never join, because their routes name an address that several share.
A server dials one of the addresses behind a name, and stays connected to it. A server introduces only the servers that
it is connected with. Consider a division of the cluster into two sides. The sides can stay apart if each route has a
server to reach on its own side.

momlint assumes that a repaired link reconnects. A server retries a discovered route or gateway only ``connect_retries``
times.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, combinations, islice
from typing import Final, NamedTuple

from momlint.base.components import connected
from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.facts.links import LinkSelector, Wiring
from momlint.model.network.addresses import Address
from momlint.model.network.choices import replicas_at
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Cut, End, Filter, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.server import core_durability, server_of
from momlint.readers.products.nats.syntax import block_of
from momlint.readers.products.refused_links import report_different_names, report_missing
from momlint.source.gaps import is_unread

_ADD_GATEWAY: Final = "give this server a `gateway` block, like the other servers of its cluster"

#: The search tries this many sides, smallest first. Replicas are alike, so a small side shows each of their splits.
_MAX_SIDES = 6_000


class Meshes:
    """The clusters and superclusters of one deployment."""

    def __init__(self, linker: Linker) -> None:
        self.brokers = files = linker.brokers
        self.linker = linker
        self.resolve = linker.broker_at
        self.clusters = _Groups(files)
        self.meshes = _Groups(files)
        self._names = Counter(broker.called for broker in files)
        #: The routes and gateways to external servers, as (server, addresses, a name such as `route.1`).
        self.beyond: list[tuple[BrokerBuilder, Sequence[Address], str]] = []
        #: The location where one server lists another as a route or gateway.
        self.named: dict[tuple[str, str], At] = {}
        #: The route and gateway addresses that each server has or that lead to it, by kind and server id.
        self._connections: dict[tuple[str, str], list[tuple[str, At]]] = defaultdict(list)
        #: The links within clusters.
        self.routes: list[RouteHandle] = []
        #: The links between clusters.
        self.gateways: list[RouteHandle] = []
        #: The servers of the clusters that may split.
        self.may_split: set[str] = set()

    def join(self) -> None:
        """Group the servers into clusters and superclusters."""
        for broker in self.brokers:
            self._routes(broker)
        for broker in self.brokers:
            self._gateways(broker)
        self._join_through_external()

    def _join_through_external(self) -> None:
        """Group the servers that connect to the same external server, which introduces them to each other."""
        first: dict[object, BrokerBuilder] = {}
        for broker, addresses, name in self.beyond:
            is_route, cluster = name.startswith("route"), server_of(broker).cluster
            for address in addresses:
                if self.linker.peers.resolution(broker, address).kind not in ("private", "ambiguous"):
                    key = address.host, address.port, cluster.text if is_route and cluster else None
                    other = first.setdefault(key, broker)
                    self.meshes.join(broker.id, other.id)
                    if is_route:
                        self.clusters.join(broker.id, other.id)

    def link(self) -> None:
        """Add the links of all routes and gateways."""
        for broker, addresses, name in self.beyond:
            self._outside(broker, addresses, name)
        self._mesh()
        self._report_indirect_receivers()

    def _report_indirect_receivers(self) -> None:
        """Report a gap for each server whose links from other clusters would survive the failure of its neighbours."""
        if not self.linker.manifest.declares_failures:
            return
        receivers = {handle.route.remote.broker for handle in self.gateways}
        for broker in self.brokers:
            if broker.id in receivers and not may_have_gateway(broker):
                broker.incomplete(block_at(broker), phrase("gateway-through-neighbour"), _ADD_GATEWAY)

    def servers_at(self, broker: BrokerBuilder, address: Address) -> list[BrokerBuilder]:
        """Return the known servers that an address may reach."""
        if (first := self.resolve(broker, address)) is None:
            return []
        return [self.linker.by_id[id_] for id_ in replicas_at(broker, address, self.linker.peers)] or [first]

    def _routes(self, broker: BrokerBuilder) -> None:
        """Join a server with the targets of its routes, and report those that belong to another cluster."""
        for number, address in enumerate(server_of(broker).routes, 1):
            other = self.resolve(broker, address)
            self._add_connection("route", broker, address, other)
            if other is None:
                self.beyond.append((broker, [address], f"route.{number}"))
            elif other is not broker:
                own_cluster, other_cluster = server_of(broker).cluster, server_of(other).cluster
                if own_cluster is not None and other_cluster is not None and own_cluster.text != other_cluster.text:
                    if self._names_later(other, broker):
                        continue  # The other server reports the mismatch.
                    related = [other.related(other_cluster.at, "the other cluster's name")]
                    if return_route := self._route_to(other, broker):
                        related.append(other.related(return_route, "the route back"))
                    message = phrase("route-to-other-cluster", theirs=other_cluster.text, mine=own_cluster.text)
                    names = other_cluster.text, own_cluster.text
                    help_ = f"name both clusters `{other_cluster.text}`, or remove the route"
                    report_different_names(broker, address.at, names, message, help_, "another cluster", *related)
                    continue
                self.named.setdefault((broker.id, other.id), address.at)
                self.clusters.join(broker.id, other.id)
                self.meshes.join(broker.id, other.id)

    def _add_connection(self, kind: str, broker: BrokerBuilder, address: Address, other: BrokerBuilder | None) -> None:
        if other is not broker:
            for end in filter(None, (broker, other)):
                self._connections[kind, end.id].append((broker.id, address.at))

    def _cuts(self) -> tuple[dict[str, Cut], dict[str, Cut]]:
        """Return, by server id, the route addresses of each server and the gateway addresses of its cluster."""
        routes = {broker.id: tuple(self._connections["route", broker.id]) for broker in self.brokers}
        of_cluster: dict[object, Cut] = defaultdict(tuple)
        for broker in self.brokers:
            of_cluster[self.clusters.of[broker.id]] += tuple(self._connections["gateway", broker.id])
        return routes, {broker.id: of_cluster[self.clusters.of[broker.id]] for broker in self.brokers}

    def _route_to(self, broker: BrokerBuilder, other: BrokerBuilder) -> At | None:
        """Return the location of a server's route to `other`, if it has one."""
        routes = (address for address in server_of(broker).routes if self.resolve(broker, address) is other)
        return next((address.at for address in routes), None)

    def _names_later(self, broker: BrokerBuilder, other: BrokerBuilder) -> bool:
        """Return whether a server is listed after `other` and has a route to it."""
        return self.brokers.index(broker) > self.brokers.index(other) and self._route_to(broker, other) is not None

    def _gateways(self, broker: BrokerBuilder) -> None:
        """Join a server's mesh with the targets of its gateways, and report those that refuse it."""
        own_name = server_of(broker).gateway
        for number, gateway in enumerate(server_of(broker).gateways, 1):
            servers = [self.resolve(broker, address) for address in gateway.addresses]
            if own_name is not None and gateway.name is not None and gateway.name.text == own_name.text:
                continue  # A cluster may list itself.
            if all(other is None for other in servers):
                self.beyond.append((broker, gateway.addresses[:1], f"gateway.{number}"))
            for other, address in zip(servers, gateway.addresses, strict=True):
                self._add_connection("gateway", broker, address, other)
                if other is None or other is broker:
                    continue
                other_name = server_of(other).gateway
                if other_name is not None and gateway.name is not None and other_name.text != gateway.name.text:
                    cluster = server_of(other).cluster
                    if cluster is not None and cluster.text == gateway.name.text:
                        continue  # The other server reports that its gateway name is wrong.
                    actual, (expected, at) = other_name.text, gateway.name
                    message = phrase("gateway-name-differs", address=address.text, theirs=actual, gateway=expected)
                    help_, label = _rename_help(expected, actual, servers), f"its name is `{actual}`"
                    related = other.related(other_name.at, "the gateway's name")
                    report_different_names(broker, at, (actual, expected), message, help_, label, related)
                    continue
                if _rejects(other, broker):
                    message = phrase("gateway-rejects-unknown", address=address.text)
                    report_missing(
                        broker, Token(address.text, address.at), message, "add this cluster to its `gateways`"
                    )
                    continue
                self.named.setdefault((broker.id, other.id), address.at)
                self.meshes.join(broker.id, other.id)

    def _outside(self, broker: BrokerBuilder, addresses: Sequence[Address], name: str) -> None:
        """Add a link in each direction to an external server."""
        if not addresses:
            return
        for node in broker.nodes:
            bridge, remote = f"{id_prefix(node.key)}{name}", End(key=node.key, addresses=tuple(addresses))
            route = self._mesh_link(broker, f"{bridge}.out", addresses[0].at, remote)._replace(bridge=bridge)
            wire = f"{self.linker.peers.name_of(broker)}--{addresses[0].text}"
            route = route._replace(wiring=Wiring(name.partition(".")[0], wire))
            for direction in (route, route._replace(id=f"{bridge}.in", outward=False)):
                self._add(broker, direction, is_route=name.startswith("route"))

    def _mesh(self) -> None:
        """Add a link from each server to each other server of its mesh, for every account that both have."""
        route_cuts, gateway_cuts = self._cuts()
        separable_pairs = self._separable()
        self.may_split.update(*separable_pairs)
        listed_wires = {self._wire(*ends) for ends in self.named}
        pairs = ((server, other) for server in self.brokers for other in self.meshes.around(server))
        for broker, other in pairs:
            is_route = self.clusters.of[broker.id] == self.clusters.of[other.id]
            # Two gateways have no link if either server rejects the other's cluster.
            if other is broker or (not is_route and (_rejects(broker, other) or _rejects(other, broker))):
                continue
            at = self.named.get((broker.id, other.id)) or block_at(broker)
            other_accounts = {node.key for node in other.nodes}
            name = other.called or other.file
            if other.id != other.file or (other.called and self._names[other.called] > 1):
                name = self.linker.peers.name_of(other)
            cuts = route_cuts if is_route else gateway_cuts
            shared_accounts = [node.key for node in broker.nodes if node.key in other_accounts]
            wire = self._wire(broker.id, other.id)
            wiring = Wiring("route" if is_route else "gateway", wire, is_discovered=wire not in listed_wires)
            for key in shared_accounts:
                route = self._mesh_link(broker, f"{id_prefix(key)}to.{name}", at, End(other.id, key))
                route = route._replace(
                    wiring=wiring if is_route else wiring._replace(entries=self._entries(other, key))
                )
                if cause := separable_pairs.get(frozenset((broker.id, other.id))):
                    route = route._replace(choice=Choice(route.id, optional=True, causes=(cause,)))
                if not is_route and not may_have_gateway(broker):
                    route = _without_gateway(broker, route)
                self._add(broker, route._replace(cuts=(cuts[broker.id], cuts[other.id])), is_route=is_route)

    def _wire(self, server_id: str, other: str) -> str:
        """Name the route between two servers, or the gateway between their clusters."""
        cluster_of, names = self.clusters.of, self.linker.peers.names
        ends = server_id, other
        if cluster_of[server_id] != cluster_of[other]:
            ends = cluster_of[server_id], cluster_of[other]
        return "--".join(sorted(names[end] for end in ends))

    def _entries(self, broker: BrokerBuilder, account: str) -> tuple[str, ...]:
        """Return the other servers at which a message for a server may enter its cluster.

        A server has one outbound connection to each other cluster. It leads to any server with a gateway.
        """
        others = (server for server in self.clusters.around(broker) if server is not broker)
        with_account = (server for server in others if any(node.key == account for node in server.nodes))
        return tuple(self.linker.peers.name(server.id, account) for server in with_account if may_have_gateway(server))

    def _separable(self) -> dict[frozenset[str], ChoiceCause]:
        """Return the pairs of servers in one cluster that may never join."""
        pairs: dict[frozenset[str], ChoiceCause] = {}
        for broker in self.brokers:
            servers = self.clusters.around(broker)
            # An external server may introduce all of them.
            if broker is servers[0] and not any(map(self._has_external_route, servers)):
                dials = [self._dial(server, address) for server in servers for address in server_of(server).routes]
                ids = [server.id for server in servers]
                pairs.update(separable(ids, [dial for dial in dials if dial.targets.issubset(ids)]))
        return pairs

    def _has_external_route(self, broker: BrokerBuilder) -> bool:
        return any(self.resolve(broker, address) is None for address in server_of(broker).routes)

    def _dial(self, broker: BrokerBuilder, address: Address) -> RouteDial:
        """Return the servers that one route may reach."""
        targets = frozenset(server.id for server in self.servers_at(broker, address))
        if len(targets) == 1:
            return RouteDial(broker.id, targets)
        # Since 2.2, a server skips its own IP address. A virtual IP may still lead back to it, and it then gives up.
        is_virtual = bool(self.linker.peers.resolution(broker, address).forwarded)
        if not is_virtual and server_of(broker).version.at_least(2, 2):
            targets -= {broker.id}
        reason = phrase("routes-may-split", address=address.text)
        advice = "list a route to each server, by the name that a headless Service gives its pod"
        location = broker.file_of(address.at), address.at.span
        return RouteDial(broker.id, targets, ChoiceCause(reason, advice, location, is_address=True))

    def _mesh_link(self, broker: BrokerBuilder, id_: str, at: At, remote: End) -> Route:
        """Return the link that sends all subjects of an account to another server of the mesh."""
        return Route(
            id_,
            at,
            outward=True,
            filters=(Filter(">", "", "", at),),
            remote=remote,
            local=End(key=remote.key),
            durability=core_durability(),
            connection=self.group(broker),
            global_connection=True,
            removable=False,
        )

    def _add(self, broker: BrokerBuilder, route: Route, *, is_route: bool) -> None:
        handle = RouteHandle.add(broker, route._replace(kind="route" if is_route else "gateway"))
        if is_route:
            self.routes.append(handle)
        else:
            self.gateways.append(handle)

    def group(self, broker: BrokerBuilder) -> str:
        """Return the split-horizon group of a server's mesh, named after a cluster or the first server."""
        mesh = self.meshes.of[broker.id]
        named = (server_of(server).cluster for server in self.meshes.around(broker))
        cluster = next((name for name in named if name is not None), None)
        if cluster is not None:
            return f"cluster {cluster.text}"
        first = next(server for server in self.meshes.around(broker) if server.id == mesh)
        namesakes = self._names[first.called]
        return f"mesh of {first.called if first.called is not None and namesakes == 1 else first.id}"

    def has_many(self, broker: BrokerBuilder) -> bool:
        """Return whether any cluster in this server's mesh has several servers."""
        servers = self.meshes.around(broker)
        clusters = {self.clusters.of[server.id] for server in servers}
        return any(map(self._has_external_route, servers)) or len(clusters) < len(servers)


class _Groups:
    """Disjoint sets of servers. `of` maps each server's id to the smallest id in its set."""

    def __init__(self, files: Sequence[BrokerBuilder]) -> None:
        self.of = {broker.id: broker.id for broker in files}
        self._order = {broker.id: number for number, broker in enumerate(files)}
        self._members = {broker.id: [broker] for broker in files}

    def join(self, server_id: str, other: str) -> None:
        first, second = sorted((self.of[server_id], self.of[other]))
        if first != second:
            moved = self._members.pop(second)
            self.of.update((broker.id, first) for broker in moved)
            self._members[first] = sorted(self._members[first] + moved, key=lambda broker: self._order[broker.id])

    def around(self, broker: BrokerBuilder) -> list[BrokerBuilder]:
        """Return the servers in the same set as `broker`, including itself, in the order of the files."""
        return self._members[self.of[broker.id]]


class RouteHandle(NamedTuple):
    """Refers to a route by its position in the routes of the server `owner`. Later steps narrow its filters."""

    owner: BrokerBuilder
    position: int

    @classmethod
    def add(cls, owner: BrokerBuilder, route: Route) -> RouteHandle:
        """Add a route to a server."""
        owner.routes.append(route)
        return cls(owner, len(owner.routes) - 1)

    @property
    def route(self) -> Route:
        """Return the route as it is now."""
        return self.owner.routes[self.position]

    def set_filters(self, filters: Iterable[Filter]) -> None:
        """Replace the route's filters."""
        self.owner.routes[self.position] = self.route._replace(filters=tuple(filters))


def _rename_help(expected: str, actual: str, servers: Sequence[BrokerBuilder | None]) -> str:
    """Advise which gateway name to change. `servers` are at the URLs of the entry that expects the name."""
    if any(server and (name := server_of(server).gateway) and name.text == expected for server in servers):
        return f"name that server's gateway `{expected}` like the others in this entry, or remove its URL"
    return f"write `name: {actual}`: the names have to agree"


def _without_gateway(broker: BrokerBuilder, route: Route) -> Route:
    """Return a link to another cluster that carries nothing, and blames the server that lacks a ``gateway`` block."""
    selector = LinkSelector(phrase("no-gateway-block"), _ADD_GATEWAY, (broker.file_of(route.at), route.at.span))
    return route._replace(filters=(), selector=selector)


def may_have_gateway(broker: BrokerBuilder) -> bool:
    """Return whether a server may open gateway connections. It ignores a block with neither a name nor a port."""
    server = server_of(broker)
    if "gateway" in server.portless:
        return block_of(server.settings, "gateway").get("name") is not None
    return server.gateway_at is not None or server.settings.partial or server.settings.get("gateway") is not None


def _rejects(broker: BrokerBuilder, other: BrokerBuilder) -> bool:
    """Return whether ``reject_unknown_cluster`` certainly keeps a server from connecting to another's gateway."""
    server, name = server_of(broker), server_of(other).gateway
    if not server.rejects_unknown or name is None or any(map(is_unread, broker.problems)):
        return False
    known_names = [server.gateway, *(gateway.name for gateway in server.gateways)]
    return all(known is not None and known.text != name.text for known in known_names)


def block_at(broker: BrokerBuilder) -> At:
    """Return the location of a server's ``cluster`` or ``gateway`` block, or else of the server."""
    server = server_of(broker)
    return server.cluster_at or server.gateway_at or broker.nodes[0].at


def id_prefix(key: str) -> str:
    """Return the prefix for the link ids of an account."""
    return f"{key}." if key else ""


class RouteDial(NamedTuple):
    """A route of the server `source`, which reaches any one of the servers `targets`. A choice has a `cause`."""

    source: str
    targets: frozenset[str]
    cause: ChoiceCause | None = None


def separable(servers: Sequence[str], dials: Sequence[RouteDial]) -> Mapping[frozenset[str], ChoiceCause]:
    """Return the pairs of a cluster's servers that may end up apart, each with a route that allows it."""
    choices = [dial for dial in dials if len(dial.targets) > 1]
    if not choices:
        return {}
    fixed = [(dial.source, target) for dial in dials if len(dial.targets) == 1 for target in dial.targets]
    groups = sorted(map(sorted, connected(set(servers), fixed)))
    pairs: dict[frozenset[str], ChoiceCause] = {}
    for side in islice(_sides(groups), _MAX_SIDES):
        if all(_may_stay(dial, side) for dial in choices):
            crossing = (dial.cause for dial in choices if dial.targets & side and dial.targets - side)
            if (cause := next(filter(None, crossing), None)) is not None:
                for inside in side:
                    pairs.update((frozenset((inside, other)), cause) for other in servers if other not in side)
            if len(pairs) == len(servers) * (len(servers) - 1) // 2:
                break
    return pairs


def _sides(groups: Sequence[Sequence[str]]) -> Iterator[frozenset[str]]:
    for size in range(1, len(groups) // 2 + 1):
        yield from (frozenset(chain.from_iterable(side)) for side in combinations(groups, size))


def _may_stay(dial: RouteDial, side: frozenset[str]) -> bool:
    """Return whether a route has a target on the same side as its server."""
    return not dial.targets.isdisjoint(side) if dial.source in side else not dial.targets <= side
