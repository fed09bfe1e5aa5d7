"""Merges the nodes of a RabbitMQ cluster into one broker. A cluster runs each federation link and shovel only once."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Generic, TypeVar

from momlint.products.builder import BrokerBuilder
from momlint.products.linker import Linker
from momlint.products.rabbitmq.model import NodeSettings, rabbit
from momlint.products.rabbitmq.reader import load_inputs

_T = TypeVar("_T", bound=Hashable)


class Groups(Generic[_T]):
    """Disjoint sets of items."""

    def __init__(self) -> None:
        self._parent: dict[_T, _T] = {}

    def root(self, one: _T) -> _T:
        """Return the item that represents the set of `one`."""
        while self._parent.setdefault(one, one) != one:
            one = self._parent[one]
        return one

    def join(self, one: _T, other: _T) -> None:
        """Merge the sets of two items."""
        first, second = self.root(one), self.root(other)
        self._parent[second] = first


def merge_nodes(files: Sequence[BrokerBuilder], network: Linker) -> dict[str, BrokerBuilder]:
    """Map each node's id to the node that represents its cluster. The other nodes lose their links."""
    groups: Groups[Hashable] = Groups()
    for native in files:
        if _node(native).discovery:
            groups.join(native.id, _node(native).discovery)
        for address in _node(native).members:
            member = network.file_at(native, address)
            if member is not None:
                groups.join(native.id, member.id)
    _join_likely_nodes(files, network, groups)
    clusters: dict[Hashable, list[BrokerBuilder]] = {}
    for native in sorted(files, key=lambda one: (not one.links, not _node(one).files)):
        clusters.setdefault(groups.root(native.id), []).append(native)
    for leader, *others in clusters.values():
        if differing := [one for one in others if not _declarations(one) <= _declarations(leader)]:
            _reload(leader, differing)
        for native in others:
            _merge(native, leader, network)
    return {native.id: clusters[groups.root(native.id)][0] for native in files}


def _reload(leader: BrokerBuilder, others: Sequence[BrokerBuilder]) -> None:
    """Read `leader` again with the inputs of other nodes, because a declaration on one node applies to all."""
    before, ports, peers = rabbit(leader), leader.brokers[0].ports, [*leader.peers]
    inputs = [rabbit(one).inputs for one in (leader, *others)]
    later = leader.problems[before.own_problems :]
    leader.problems, leader.brokers, leader.links = [], [], []
    combined = before.inputs._replace(
        definitions=[*dict.fromkeys(file for one in inputs for file in one.definitions)],
        erlang=[*{file.data: file for one in inputs for file in one.erlang}.values()],
        requests=[request for one in inputs for request in one.requests],
    )
    load_inputs(leader, combined)
    rabbit(leader).node, leader.peers = before.node, peers
    rabbit(leader).definitions.partial |= before.definitions.partial
    leader.problems += later
    for broker in leader.brokers:
        broker.ports = ports


def _node(native: BrokerBuilder) -> NodeSettings:
    return rabbit(native).node or NodeSettings()


def _join_likely_nodes(files: Sequence[BrokerBuilder], network: Linker, groups: Groups[Hashable]) -> None:
    """Join nodes that a script probably clusters: they load the same file, and have a cookie or a cluster name."""
    by_definitions: dict[tuple[str, ...], list[BrokerBuilder]] = {}
    for native in files:
        node, name = _node(native), rabbit(native).definitions.cluster
        if node.files and (node.has_cookie or name) and not (node.members or node.discovery):
            by_definitions.setdefault((*node.files, name.text if name else ""), []).append(native)
    for nodes in by_definitions.values():
        ids = {native.id for native in nodes}
        peers = [network.file_at(native, address) for native in nodes for address in native.peers]
        if any(peer is not None and peer.id in ids for peer in peers):
            continue  # Nodes of one cluster need no links to each other.
        for native in nodes[1:]:
            groups.join(nodes[0].id, native.id)
            native.incomplete(
                native.brokers[0].at,
                f"`{network.name_of(native)}` loads the same definitions as `{network.name_of(nodes[0])}`; "
                "momlint assumes that they are nodes of one cluster",
                "if they are, list them under `cluster_formation` in rabbitmq.conf; if not, use separate files",
            )


def _merge(native: BrokerBuilder, leader: BrokerBuilder, network: Linker) -> None:
    """Give a node's virtual hosts the names that they have in `leader`, and remove its links."""
    name, keys = network.name_of(leader), rabbit(leader).keys
    for vhost, own_key in rabbit(native).keys.items():
        key = keys.get(vhost, leader.brokers[0].key)
        network.rename({(native.id, own_key): f"{name}/{key}" if key else name})
    native.links.clear()
    rabbit(leader).definitions.partial |= rabbit(native).definitions.partial
    native.problems[:] = [one for one in native.problems if one not in leader.problems]
    if not _declarations(native) <= _declarations(leader):
        rabbit(leader).definitions.partial = True
        message = f"this node is clustered with `{name}` but loads different definitions, which are not checked"
        native.incomplete(native.brokers[0].at, message, "load the same definitions on every node of a cluster")


def _declarations(native: BrokerBuilder) -> set[tuple[object, ...]]:
    """Summarise a node's routing objects without their locations."""
    found: set[tuple[object, ...]] = set()
    for name, vhost in rabbit(native).definitions.vhosts.items() if rabbit(native).node else ():
        found.update((name, one.name, one.kind) for one in vhost.exchanges.values() if one.declared)
        found.update((name, queue) for queue in vhost.queues)
        found.update((name, one.source.text, one.destination.text, one.key.text) for one in vhost.bindings)
        found.update((name, one.name, one.pattern, *sorted(one.settings.items())) for one in vhost.policies)
        found.update((name, one.name, one.hops, one.uris[0].text) for one in vhost.upstreams.values())
        found.update((name, one.name, *map(one.value.string, sorted(one.value.table))) for one in vhost.shovels)
    for shovel in rabbit(native).definitions.static_shovels:
        found.add((shovel.name, *map(shovel.value.string, shovel.value.table)))
    return found
