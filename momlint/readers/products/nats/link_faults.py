"""Reports the NATS servers that cannot connect as configured, or cannot stay connected.

- Leaf node connections form a cycle, or their cluster names conflict.
- Two servers have the same ``server_name``.
- The routes of a container reach no other server, and no other server has a route to it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from itertools import chain
from typing import TypeAlias

from momlint.base.phrasing import phrase
from momlint.base.search import shortest_paths
from momlint.model.facts.choices import Isolation
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.lone_members import report_lone_member
from momlint.readers.products.nats.meshes import Meshes, block_at
from momlint.readers.products.nats.server import LeafRemote, server_of
from momlint.readers.products.nats.validation import assumed
from momlint.readers.products.refused_links import report_same_name

_Node: TypeAlias = tuple[str, str]
#: The settings that connect two clusters. Each server of a leaf cluster has its own remote.
_Edge: TypeAlias = Sequence[tuple[BrokerBuilder, At]]


class Trees:
    """The connections between NATS clusters, used to detect leaf node cycles.

    They form a forest whose nodes are (cluster, account).
    """

    def __init__(self) -> None:
        self.edges: dict[_Node, list[tuple[_Edge, _Node]]] = defaultdict(list)

    def join(self, cluster: _Node, other: _Node, by: _Edge) -> tuple[_Edge, ...] | None:
        """Connect two clusters. If that would close a cycle, return the existing path between them instead."""
        path = dict(shortest_paths(cluster, self.edges.__getitem__)).get(other)
        if path is None:
            self.edges[cluster].append((by, other))
            self.edges[other].append((by, cluster))
        return path


def gateway_forest(mesh: Meshes) -> Trees:
    """Return the gateway connections between clusters, for each account."""
    trees = Trees()
    first: dict[str, BrokerBuilder] = {}
    for broker in mesh.brokers:
        first_server = first.setdefault(mesh.meshes.of[broker.id], broker)
        ends = mesh.clusters.of[first_server.id], mesh.clusters.of[broker.id]
        if ends[0] == ends[1]:
            continue
        setting = broker, server_of(broker).gateway_at or block_at(broker)
        for account in {node.key for node in first_server.nodes} & {node.key for node in broker.nodes}:
            trees.join((ends[0], account), (ends[1], account), [setting])
    return trees


def report_cycle(mesh: Meshes, cycle: Sequence[_Edge]) -> list[tuple[str, At]]:
    """Report a cycle at its first setting, which is the remote that closes it. Return the settings that it breaks.

    The server normally detects the loop, disconnects and retries. It does not if two clusters of one supercluster
    connect to the same hub; messages then loop.
    """
    (broker, closing_at), *path = chain.from_iterable(cycle)
    gateways = [(other, at) for other, at in path if server_of(other).gateway_at == at]
    uplinks = [broker, *(other for other, at in path if (other, at) not in gateways)]
    meshes = {mesh.meshes.of[server.id] for server in (*uplinks, *(other for other, _ in gateways))}
    related = tuple(
        other.related(at, f"this {'gateway' if (other, at) in gateways else 'remote'} is part of the cycle")
        for other, at in path
    )
    if gateways and len(meshes) == 1:
        code, message = "MOM801", phrase("supercluster-loop")
        help_ = (
            "remove these remotes, and give each server of the hub a remote to one of the clusters; "
            "or remove the gateways, and give every server a remote to the hub"
        )
    else:
        code, message = "MOM802", phrase("leaf-cycle")
        help_ = "remove one remote from the cycle: leaf nodes and their hubs must form a tree"
    broker.report(code, closing_at, message, help_, label="closes the cycle", related=related)
    return [(server.id, at) for server, at in path] if code == "MOM802" else []


def shares_cluster_name(broker: BrokerBuilder, hub: BrokerBuilder | None) -> bool:
    """Return whether a hub refuses a leaf node for having the same cluster name, and report that once."""
    leaf_name, hub_name = server_of(broker).cluster, None if hub is None else server_of(hub).cluster
    if hub is None or leaf_name is None or hub_name is None or leaf_name.text != hub_name.text:
        return False
    version = server_of(hub).version
    if not version.at_least(2, 9):
        message = phrase("leaf-cluster-name-unmodelled", assumption=assumed(version))
        broker.incomplete(leaf_name.at, message, "give each cluster a unique name, as nats-server 2.9 requires")
        return False
    if not any(problem.code == "MOM810" and problem.span == leaf_name.at.span for problem in broker.problems):
        message = phrase("cluster-named-like-hub", name=leaf_name.text)
        help_ = f"give each cluster a unique name; {assumed(version)}"
        report_same_name(
            broker, leaf_name, message, help_, "the hub's name", hub.related(hub_name.at, "the hub's cluster")
        )
    return True


def report_second(broker: BrokerBuilder, leaf: LeafRemote, first: LeafRemote) -> None:
    """Report a server's second remote to the same cluster and account."""
    hosts = {(address.host, address.port) for address in first.addresses}
    if hosts & {(address.host, address.port) for address in leaf.addresses}:
        return  # The hub refuses the second connection and keeps the first.
    broker.report(
        "MOM802",
        leaf.at,
        phrase("second-remote"),
        "list the cluster's servers in the `urls` of one remote",
        label="closes the cycle",
        related=(broker.related(first.at, "the first remote"),),
    )


def check_cluster_names(mesh: Meshes, brokers: Sequence[BrokerBuilder]) -> None:
    """Report leaf clusters of one hub that have the same name."""
    first: dict[str, tuple[BrokerBuilder, At]] = {}
    for broker in brokers:
        name = server_of(broker).cluster
        if name is None:
            continue
        other, at = first.setdefault(name.text, (broker, name.at))
        if mesh.clusters.of[other.id] != mesh.clusters.of[broker.id]:
            message = phrase("duplicate-leaf-cluster-name", name=name.text)
            help_ = "give each cluster a unique name, or join them with routes if they are one cluster"
            related = other.related(at, "the same name")
            report_same_name(broker, name, message, help_, "taken by another cluster", related)


def check_mesh_names(meshes: Meshes) -> None:
    """Report servers of one mesh that have the same name."""
    first: dict[tuple[str, str], BrokerBuilder] = {}
    for broker in meshes.brokers:
        if name := server_of(broker).name:
            other = first.setdefault((meshes.meshes.of[broker.id], name.text), broker)
            if other is not broker:
                message = phrase("duplicate-server-name", name=name.text)
                _report(broker, other, message, meshes.linker)


def check_leaf_names(leaves: Iterable[tuple[BrokerBuilder, Hashable]], linker: Linker) -> None:
    """Report unclustered leaf nodes with the same name. Each comes with a key for its hub and accounts.

    The hub takes the second for a reconnection of the first, and closes the older connection (confirmed on 2.9.10).
    """
    first: dict[Hashable, BrokerBuilder] = {}
    reported = set()
    for broker, uplink in leaves:
        server = server_of(broker)
        if server.name and server.cluster_at is None and broker.id not in reported:
            other = first.setdefault((uplink, server.name.text), broker)
            if other is not broker and _run_together(broker, other):
                reported.add(broker.id)
                message = phrase("duplicate-leaf-name", name=server.name.text)
                _report(broker, other, message, linker)


def _run_together(broker: BrokerBuilder, other: BrokerBuilder) -> bool:
    """Return false for what may be two versions of one server: loose files with one port, or separate projects."""
    if broker.project or other.project:
        return broker.project == other.project
    return server_of(broker).ports.get("client") != server_of(other).ports.get("client")


def _report(broker: BrokerBuilder, other: BrokerBuilder, message: str, linker: Linker) -> None:
    name, other_name = server_of(broker).name, server_of(other).name
    assert name is not None
    assert other_name is not None
    help_, first = "give each server a unique name", other.related(other_name.at, "the same name")
    if first == broker.related(name.at, "the same name"):
        label = f"`{linker.peers.name_of(other)}` and `{linker.peers.name_of(broker)}` both use this setting"
        report_same_name(broker, name, message, f"{help_}, for example through an environment variable", label)
    else:
        report_same_name(broker, name, message, help_, "taken by another server", first)


def check_lone_servers(linker: Linker) -> None:
    """Add a broken prerequisite to each such server. One route in either direction is enough to join a cluster."""
    routes = {
        broker: [url.address for url in server_of(broker).urls if url.kind == "cluster"]
        for broker in linker.brokers
        if "cluster" in server_of(broker).ports
    }
    if any(address.unknown for addresses in routes.values() for address in addresses):
        return
    dialled = {
        target
        for broker, addresses in routes.items()
        for address in addresses
        if (target := linker.broker_at(broker, address)) is not broker
    }
    for broker, addresses in routes.items():
        if broker not in dialled:
            report_lone_member(broker, addresses, routes, linker)


def isolation(broker: BrokerBuilder, _container: Container) -> Isolation | None:
    """Describe replicas that dial no other server. A route, a gateway or a leaf connection may join them."""
    server = server_of(broker)
    if server.urls or server.routes or server.gateways or server.leaves:
        return None
    return Isolation("list the replicas under `cluster.routes`")
