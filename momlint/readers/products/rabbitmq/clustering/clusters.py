"""Merges the nodes of a RabbitMQ cluster into one broker. A cluster runs each federation link and shovel only once."""

from __future__ import annotations

from collections.abc import Hashable, Sequence

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.model.network.model import NodeId
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.rabbitmq.clustering.forming import check_cluster
from momlint.readers.products.rabbitmq.model import NodeSettings, packaging_problems, rabbit
from momlint.readers.products.rabbitmq.reader import load_inputs
from momlint.source.gaps import Aspect, limited_to


def merge_nodes(linker: Linker) -> dict[str, BrokerBuilder]:
    """Map each node's id to the node that represents its cluster. The other nodes lose their links."""
    groups: DisjointSets[Hashable] = DisjointSets()
    for broker in linker.brokers:
        if _node(broker).discovery:
            groups.join(broker.id, _node(broker).discovery)
        for address in _node(broker).members:
            member = linker.broker_at(broker, address)
            if member is not None:
                groups.join(broker.id, member.id)
    _join_likely_nodes(linker, groups)
    clusters: dict[Hashable, list[BrokerBuilder]] = {}
    # The first node of each cluster represents it. Prefer one that has links, and then one that loads definitions.
    for broker in sorted(linker.brokers, key=lambda broker: (not broker.routes, not _node(broker).files)):
        clusters.setdefault(groups.root(broker.id), []).append(broker)
    for leader, *others in clusters.values():
        check_cluster([leader, *others], linker)
        if differing := [other for other in others if not _declarations(other) <= _declarations(leader)]:
            _reload(leader, differing)
        for broker in others:
            _merge(broker, leader, linker)
    return {broker.id: clusters[groups.root(broker.id)][0] for broker in linker.brokers}


def _reload(leader: BrokerBuilder, others: Sequence[BrokerBuilder]) -> None:
    """Read `leader` again with the inputs of other nodes, because a declaration on one node applies to all."""
    previous, peers = rabbit(leader), [*leader.peers]
    inputs = [rabbit(broker).inputs for broker in (leader, *others)]
    packaging = packaging_problems(leader)
    leader.problems, leader.nodes, leader.routes = [], [], []
    combined = previous.inputs._replace(
        definitions=[*dict.fromkeys(file for node_inputs in inputs for file in node_inputs.definitions)],
        erlang=[*{file.data: file for node_inputs in inputs for file in node_inputs.erlang}.values()],
        requests=[request for node_inputs in inputs for request in node_inputs.requests],
        kept=[kept for node_inputs in inputs for kept in node_inputs.kept],
    )
    load_inputs(leader, combined)
    rabbit(leader).node, leader.peers = previous.node, peers
    rabbit(leader).definitions.partial |= previous.definitions.partial
    leader.problems += packaging


def _node(broker: BrokerBuilder) -> NodeSettings:
    return rabbit(broker).node or NodeSettings()


def _join_likely_nodes(linker: Linker, groups: DisjointSets[Hashable]) -> None:
    """Join nodes that a script probably clusters: they load the same file, and have a cookie or a cluster name."""
    by_definitions: dict[tuple[str, ...], list[BrokerBuilder]] = {}
    for broker in linker.brokers:
        node, name = _node(broker), rabbit(broker).definitions.cluster
        # A node that lists its members or discovers its peers states its cluster, so it needs no guess.
        if node.files and (node.has_cookie or name) and not (node.members or node.discovery):
            by_definitions.setdefault((*node.files, name.text if name else ""), []).append(broker)
    for nodes in by_definitions.values():
        ids = {broker.id for broker in nodes}
        peers = [linker.broker_at(broker, address) for broker in nodes for address in broker.peers]
        if any(peer is not None and peer.id in ids for peer in peers):
            continue  # Nodes of one cluster need no links to each other.
        for broker in nodes[1:]:
            groups.join(nodes[0].id, broker.id)
            broker.incomplete(
                broker.nodes[0].at,
                phrase(
                    "cluster-assumed", broker=linker.peers.name_of(broker), other_broker=linker.peers.name_of(nodes[0])
                ),
                "if they are, list them under `cluster_formation` in rabbitmq.conf; if not, use separate files",
            )
            broker.problems[-1] = limited_to(broker.problems[-1], Aspect.CLUSTERING)


def _merge(broker: BrokerBuilder, leader: BrokerBuilder, linker: Linker) -> None:
    """Give a node's virtual hosts the names that they have in `leader`, and remove its links."""
    name, keys = linker.peers.name_of(leader), rabbit(leader).keys
    for vhost, own_key in rabbit(broker).keys.items():
        key = keys.get(vhost, leader.nodes[0].key)
        linker.rename({NodeId(broker.id, own_key): f"{name}/{key}" if key else name})
    broker.routes.clear()
    rabbit(leader).definitions.partial |= rabbit(broker).definitions.partial
    broker.problems[:] = [problem for problem in broker.problems if problem not in leader.problems]
    if not _declarations(broker) <= _declarations(leader):
        rabbit(leader).definitions.partial = True
        message = phrase("cluster-definitions-differ", name=name)
        broker.incomplete(broker.nodes[0].at, message, "load the same definitions on every node of a cluster")


def _declarations(broker: BrokerBuilder) -> set[tuple[object, ...]]:
    """Summarise a node's objects and permissions without their source locations, so that nodes can be compared."""
    summary: set[tuple[object, ...]] = set()
    vhosts = rabbit(broker).definitions.vhosts if rabbit(broker).node else {}
    for name, vhost in vhosts.items():
        summary.update(
            (name, exchange.name, exchange.kind) for exchange in vhost.exchanges.values() if exchange.declared
        )
        summary.update((name, queue) for queue in vhost.queues)
        summary.update(
            (name, binding.source.text, binding.destination.text, binding.key.text) for binding in vhost.bindings
        )
        summary.update(
            (name, policy.name, policy.pattern, *sorted(policy.settings.items())) for policy in vhost.policies
        )
        summary.update(
            (name, upstream.name, upstream.hops, upstream.uris[0].text) for upstream in vhost.upstreams.values()
        )
        summary.update(
            (name, shovel.name, *map(shovel.value.string, sorted(shovel.value.table))) for shovel in vhost.shovels
        )
    users = rabbit(broker).definitions.users
    summary.update((*key, *users.grants(*key)) for key in users.patterns if rabbit(broker).node)
    for shovel in rabbit(broker).definitions.static_shovels:
        summary.add((shovel.name, *map(shovel.value.string, shovel.value.table)))
    return summary
