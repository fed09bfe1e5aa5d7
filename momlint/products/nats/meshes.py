"""Links the NATS servers that routes and gateways join. A mesh is a cluster or a supercluster.

A server delivers a message from a route or gateway to its clients and leaf nodes, but to no other server of the mesh.
Every pair of servers in a mesh therefore has a link in each direction, all in one split-horizon group.

Messages do pass between gateways and leaf node remotes (confirmed on 2.9.10). If every cluster has one server, the
gateways form a separate group to model this. Otherwise these messages are not modelled, and momlint reports that.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from momlint.network.addresses import Address
from momlint.network.locations import At
from momlint.network.model import Filter, Route
from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.nats.server import server_of
from momlint.products.settings import report_wrong_listener


class _Groups:
    """Disjoint sets of servers. `of` maps each server's id to the smallest id in its set."""

    def __init__(self, files: Sequence[BrokerBuilder]) -> None:
        self.of = {native.id: native.id for native in files}
        self._order = {native.id: number for number, native in enumerate(files)}
        self._members = {native.id: [native] for native in files}

    def join(self, one: str, other: str) -> None:
        first, second = sorted((self.of[one], self.of[other]))
        if first != second:
            moved = self._members.pop(second)
            self.of.update((native.id, first) for native in moved)
            self._members[first] = sorted(self._members[first] + moved, key=lambda native: self._order[native.id])

    def around(self, native: BrokerBuilder) -> list[BrokerBuilder]:
        """Return the servers in the same set as `native`, including itself, in the order of the files."""
        return self._members[self.of[native.id]]


class Meshes:
    """The clusters and superclusters of one deployment."""

    def __init__(self, files: Sequence[BrokerBuilder], network: Linker) -> None:
        self.files = files
        self.network = network
        self.resolve = network.file_at
        self.clusters = _Groups(files)
        self.meshes = _Groups(files)
        self._names = Counter(native.called for native in files)
        #: The routes and gateways to external servers.
        self.beyond: list[tuple[BrokerBuilder, Sequence[Address], str]] = []
        #: The location where one server lists another as a route or gateway.
        self.named: dict[tuple[str, str], At] = {}
        #: The links of all routes, with the server that holds each.
        self.routes: list[tuple[BrokerBuilder, Route]] = []

    def join(self) -> None:
        """Group the servers into clusters and superclusters."""
        for native in self.files:
            self._routes(native)
        for native in self.files:
            self._gateways(native)
        self._join_through_external()

    def _join_through_external(self) -> None:
        """Group the servers that connect to the same external server, which introduces them to each other."""
        first: dict[object, BrokerBuilder] = {}
        for native, addresses, name in self.beyond:
            is_route, cluster = name.startswith("route"), server_of(native).cluster
            for address in addresses:
                if self.network.resolution(native, address).kind not in ("private", "ambiguous"):
                    key = address.host, address.port, cluster.text if is_route and cluster else None
                    other = first.setdefault(key, native)
                    self.meshes.join(native.id, other.id)
                    if is_route:
                        self.clusters.join(native.id, other.id)

    def link(self) -> None:
        """Add the links of all routes and gateways."""
        self._share_imports()
        for native, addresses, name in self.beyond:
            self._outside(native, addresses, name)
        self._mesh()

    def check_port(self, native: BrokerBuilder, address: Address, other: BrokerBuilder, kind: str) -> None:
        """Report an address that reaches another kind of listener than `kind`."""
        ports = server_of(other).ports
        if kind in server_of(native).portless and native.ports_known:
            message = f"this server has no {kind} port, so it does not connect to `{address.text}`"
            report_wrong_listener(native, address, message, f"add `port` to the `{kind}` block")
        kind = "websocket" if address.text.startswith(("ws://", "wss://")) else kind
        reached = self.network.port_at(native, address)
        kinds = [name.partition(" ")[0] for name, port in ports.items() if port == reached]
        if not kinds or kind in kinds or not other.ports_known:
            return
        report_wrong_listener(
            native,
            address,
            f"`{address.text}` is the server's {kinds[0]} port, not its {kind} port",
            f"use port {ports[kind]}" if kind in ports else f"add a `{kind}` listener to that server and use its port",
        )

    def _routes(self, native: BrokerBuilder) -> None:
        for number, address in enumerate(server_of(native).routes, 1):
            other = self.resolve(native, address)
            if other is None:
                self.beyond.append((native, [address], f"route.{number}"))
            elif other is not native:
                self.check_port(native, address, other, "cluster")
                mine, theirs = server_of(native).cluster, server_of(other).cluster
                if mine is not None and theirs is not None and mine.text != theirs.text:
                    if self._names_later(other, native):
                        continue  # The other server reports the mismatch.
                    back = self._route_to(other, native)
                    native.report(
                        "MOM810",
                        address.at,
                        f"this route leads to the cluster `{theirs.text}`, not to `{mine.text}`; it is refused",
                        f"name both clusters `{theirs.text}`, or remove the route",
                        label="another cluster",
                        related=(
                            other.related(theirs.at, "the other cluster's name"),
                            *((other.related(back, "the route back"),) if back is not None else ()),
                        ),
                        about={"broker": theirs.text},
                    )
                    continue
                self.named.setdefault((native.id, other.id), address.at)
                self.clusters.join(native.id, other.id)
                self.meshes.join(native.id, other.id)

    def _route_to(self, native: BrokerBuilder, other: BrokerBuilder) -> At | None:
        """Return the location of a server's route to `other`, if it has one."""
        routes = (one for one in server_of(native).routes if self.resolve(native, one) is other)
        return next((one.at for one in routes), None)

    def _names_later(self, native: BrokerBuilder, other: BrokerBuilder) -> bool:
        """Return whether a server is listed after `other` and has a route to it."""
        return self.files.index(native) > self.files.index(other) and self._route_to(native, other) is not None

    def _gateways(self, native: BrokerBuilder) -> None:
        own = server_of(native).gateway
        for number, gateway in enumerate(server_of(native).gateways, 1):
            found = [self.resolve(native, address) for address in gateway.addresses]
            if own is not None and gateway.name is not None and gateway.name.text == own.text:
                continue  # A cluster may list itself.
            if all(other is None for other in found):
                self.beyond.append((native, gateway.addresses[:1], f"gateway.{number}"))
            for other, address in zip(found, gateway.addresses, strict=True):
                if other is None or other is native:
                    continue
                theirs = server_of(other).gateway
                self.check_port(native, address, other, "gateway")
                if theirs is not None and gateway.name is not None and theirs.text != gateway.name.text:
                    cluster = server_of(other).cluster
                    if cluster is not None and cluster.text == gateway.name.text:
                        continue  # The other server reports that its gateway name is wrong.
                    native.report(
                        "MOM810",
                        gateway.name.at,
                        f"the gateway at `{address.text}` is called `{theirs.text}`, not `{gateway.name.text}`",
                        _rename_help(gateway.name.text, theirs.text, found),
                        label=f"its name is `{theirs.text}`",
                        related=(other.related(theirs.at, "the gateway's name"),),
                        about={"broker": theirs.text},
                    )
                    continue
                if _rejects(other, native):
                    message = f"the gateway at `{address.text}` rejects unknown clusters and does not list this one"
                    help_ = "add this cluster to its `gateways`"
                    native.report("MOM808", address.at, message, help_, about={"broker": address.text})
                    continue
                self.named.setdefault((native.id, other.id), address.at)
                self.meshes.join(native.id, other.id)

    def _outside(self, native: BrokerBuilder, addresses: Sequence[Address], name: str) -> None:
        """Add a link in each direction to an external server."""
        if not addresses:
            return
        group = self.gateway_group(native)
        for broker in native.brokers:
            for outward in (True, False):
                native.links.append(
                    Route(
                        f"{id_prefix(broker.key)}{name}.{'out' if outward else 'in'}",
                        broker.key,
                        outward,
                        addresses[0].at,
                        [Filter(">", "", "", addresses[0].at)],
                        list(addresses),
                        far_key=broker.key,
                        connection=group,
                        global_connection=True,
                    )
                )
                if name.startswith("route"):
                    self.routes.append((native, native.links[-1]))

    def _share_imports(self) -> None:
        """Keep one link for an import that several servers of a mesh declare. Imports are the only links so far.

        Each subscriber gets one copy of an imported message (confirmed on 2.9.10). Importing at the first server gives
        the same deliveries, but overstates the effect of that server's failure.
        """
        owners: dict[object, BrokerBuilder] = {}
        for native in self.files:
            kept = []
            for link in native.links:
                assert link.other is not None
                key = self.meshes.of[native.id], link.broker, link.other[1], link.connection, link.passes[0][:3]
                if owners.setdefault(key, native) is native:
                    kept.append(link)
            native.links[:] = kept

    def _mesh(self) -> None:
        for native, other in ((one, other) for one in self.files for other in self.meshes.around(one)):
            is_route = self.clusters.of[native.id] == self.clusters.of[other.id]
            if other is native or (not is_route and (_rejects(native, other) or _rejects(other, native))):
                continue
            at = self.named.get((native.id, other.id)) or block_at(native)
            theirs = {broker.key for broker in other.brokers}
            name = other.called or other.file
            if other.id != other.file or (other.called and self._names[other.called] > 1):
                name = self.network.name_of(other)
            for broker in native.brokers:
                if broker.key not in theirs:
                    continue
                native.links.append(
                    Route(
                        f"{id_prefix(broker.key)}to.{name}",
                        broker.key,
                        True,
                        at,
                        [Filter(">", "", "", at)],
                        other=(other.id, broker.key),
                        connection=self.gateway_group(native),
                        global_connection=True,
                    )
                )
                if is_route:
                    self.routes.append((native, native.links[-1]))

    def group(self, native: BrokerBuilder) -> str:
        """Return the split-horizon group of a server's mesh, named after a cluster or the first server."""
        mesh = self.meshes.of[native.id]
        named = (server_of(one).cluster for one in self.meshes.around(native))
        cluster = next((name for name in named if name is not None), None)
        if cluster is not None:
            return f"cluster {cluster.text}"
        first = next(one for one in self.meshes.around(native) if one.id == mesh)
        alike = self._names[first.called]
        return f"mesh of {first.called if first.called is not None and alike == 1 else first.id}"

    def own_group(self, native: BrokerBuilder) -> str:
        """Return the split-horizon group of a server that is alone in its cluster."""
        name = server_of(native).cluster
        return self.group(native) if name is None else f"cluster {name.text}"

    def gateway_group(self, native: BrokerBuilder) -> str:
        """Return the split-horizon group of the links between the servers of a mesh."""
        if self.has_many(native) or not self.has_gateways(native):
            return self.group(native)
        return f"gateways of {self.group(native)}"

    def has_gateways(self, native: BrokerBuilder) -> bool:
        """Return whether any server in this server's mesh has a gateway."""
        return any(server_of(one).gateway_at for one in self.meshes.around(native))

    def has_many(self, native: BrokerBuilder) -> bool:
        """Return whether any cluster in this server's mesh has several servers."""
        servers = self.meshes.around(native)
        clusters = {self.clusters.of[one.id] for one in servers}
        outside = any(self.resolve(one, address) is None for one in servers for address in server_of(one).routes)
        return outside or len(clusters) < len(servers)


def _rename_help(expected: str, actual: str, servers: Sequence[BrokerBuilder | None]) -> str:
    """Advise which gateway name to change. `servers` are at the URLs of the entry that expects the name."""
    if any(one and (name := server_of(one).gateway) and name.text == expected for one in servers):
        return f"name that server's gateway `{expected}` like the others in this entry, or remove its URL"
    return f"write `name: {actual}`: the names have to agree"


def _rejects(native: BrokerBuilder, other: BrokerBuilder) -> bool:
    """Return whether ``reject_unknown_cluster`` certainly keeps a server from connecting to another's gateway."""
    server, name = server_of(native), server_of(other).gateway
    if not server.rejects_unknown or name is None or any(one.code == "MOM816" for one in native.problems):
        return False
    return all(
        one is not None and one.text != name.text for one in (server.gateway, *(g.name for g in server.gateways))
    )


def block_at(native: BrokerBuilder) -> At:
    """Return the location of a server's ``cluster`` or ``gateway`` block, or else of the server."""
    server = server_of(native)
    return server.cluster_at or server.gateway_at or native.brokers[0].at


def id_prefix(key: str) -> str:
    """Return the prefix for the link ids of an account."""
    return f"{key}." if key else ""
