"""Merges the nodes of a RabbitMQ cluster into one broker, and checks that they can join each other.

A cluster runs each federation link and shovel only once.

To join, the nodes need one cookie, and the names that are listed. No finding points at a cookie, because it is a
secret.

The nodes must also join again after all of them have stopped. A restarted node waits for its peers before it finishes
booting. If the first pod is ready only after that, and the others start only when it is ready, none of them makes
progress.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Hashable, Sequence
from typing import Final

from momlint.base.components import DisjointSets
from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Isolation
from momlint.model.network.addresses import read_address
from momlint.model.network.model import NodeId
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.linker import Linker
from momlint.readers.products.lone_members import cannot_join, report_lone_member
from momlint.readers.products.rabbitmq.model import NodeSettings, has_unread_packaging, packaging_problems, rabbit
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.readers.products.rabbitmq.nodes.node_facts import NodeFacts, NodeIdentity, first_label
from momlint.readers.products.rabbitmq.reader import load_inputs
from momlint.source.gaps import Aspect, limited_to

_COOKIE_ADVICE: Final = "give all nodes one secret cookie, in `/var/lib/rabbitmq/.erlang.cookie` or a variable"

#: A probe that needs a fully booted node. ``ping`` does not.
_NEEDS_BOOT: Final = re.compile(
    r"rabbitmq(?:ctl|-diagnostics)\b[^;|&]*"
    r"\b(check_(?:running|local_alarms|alarms|virtual_hosts|port_connectivity)|node_health_check|await_startup)\b"
)
#: A script with an alternative or several steps may succeed although the check fails.
_MAY_IGNORE_FAILURE: Final = re.compile(r"[|;]|\n\s*\S")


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


def check_cluster(nodes: Sequence[BrokerBuilder], linker: Linker) -> None:
    """Add a broken prerequisite to each node that cannot join the others."""
    settings = {broker: node for broker in nodes if (node := rabbit(broker).node)}
    identities = {broker: node.identity for broker, node in settings.items() if node.identity}
    for broker, identity in identities.items():
        facts = settings[broker].facts
        if facts and len(facts.replicas) > 1 and identity.cookie == "" and not identity.cookie_volume:
            _report_generated_cookie(broker, identity)
        elif len(nodes) == 1 and not settings[broker].has_unknown_member:
            report_lone_member(broker, settings[broker].members, linker.brokers, linker)
    if len(nodes) > 1 and any(node.members or node.discovery for node in settings.values()):
        for project in dict.fromkeys(broker.project for broker in identities):
            _check_cookies({broker: identity for broker, identity in identities.items() if broker.project == project})
        if len(identities) == len(nodes):
            _check_names(identities, linker)
            _check_lists(identities, linker)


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


def report_ordered_restart(broker: BrokerBuilder, config: NodeConfig, facts: NodeFacts) -> None:
    """Warn of a readiness probe that keeps the peers of a waiting node from starting."""
    container = config.container
    probe = " ".join(word.value for word in container.ordering_probe)
    check = _NEEDS_BOOT.search(probe)
    if check is None or _MAY_IGNORE_FAILURE.search(probe) or config.distribution != "official":
        return
    # A node without its old data has no peers to wait for, and a script may force it to boot.
    remembers_peers = len(facts.replicas) > 1 and facts.data.is_lasting and facts.changing_name is None
    if not remembers_peers or not config.has_plain_entrypoint or container.has_helpers:
        return
    broker.report(
        "MOM835",
        broker.at(next(word for word in container.ordering_probe if check[1] in word.value)),
        phrase("ordered-restart-waits", check=check[1]),
        "probe with `rabbitmq-diagnostics ping`, or recreate the StatefulSet with `podManagementPolicy: Parallel`",
        doubt="an administrator starts the other pods manually",
    )


def isolation(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas that neither discover nor name a peer. No command can join nodes with different cookies."""
    node = rabbit(broker).node
    if node is None or node.facts is None or node.facts.discovers_peers or node.members or node.has_unknown_member:
        return None
    if "AUTOCLUSTER_TYPE" in container.environment:
        return None
    # A hook is evaluated for the first replica, which often is the one that the others join.
    if any("join_cluster" in word.value for word in container.post_start):
        return None
    doubt = ""
    if node.identity is None:
        doubt = "a script or a file that was not read joins them"
    elif node.identity.cookie != "" or node.identity.cookie_volume:
        doubt = "someone runs `rabbitmqctl join_cluster`"
    return Isolation("set `cluster_formation.peer_discovery_backend` and give them one cookie", doubt)


def _check_cookies(identities: dict[BrokerBuilder, NodeIdentity]) -> None:
    """Report the nodes whose cookie is not the most common one, and the first node that generates its own."""
    cookies = Counter(identity.cookie for identity in identities.values() if identity.cookie)
    volumes = Counter(identity.cookie_volume for identity in identities.values() if identity.cookie_volume)
    for broker, identity in identities.items():
        if identity.cookie and identity.cookie != (common := cookies.most_common(1)[0][0]):
            other = next(other.service.value for other in identities.values() if other.cookie == common)
            cannot_join(broker, broker.at(identity.service), phrase("cookies-differ", other=other), _COOKIE_ADVICE)
    for broker, identity in identities.items():
        if identity.cookie == "" and len(identities) > 1 and volumes[identity.cookie_volume or ""] < 2:
            _report_generated_cookie(broker, identity)
            return


def _report_generated_cookie(broker: BrokerBuilder, identity: NodeIdentity) -> None:
    doubt = "" if identity.cookie_volume is None else "its volume already holds the cookie of the other nodes"
    if rabbit(broker).inputs.requests or has_unread_packaging(broker) or (not identity.peers and broker.replicas == 1):
        doubt = doubt or "a script copies one cookie to all nodes"
    cannot_join(broker, broker.at(identity.service), phrase("cookie-generated"), _COOKIE_ADVICE, doubt)


def _check_names(identities: dict[BrokerBuilder, NodeIdentity], linker: Linker) -> None:
    """Report each node that the others list only under names that it does not have."""
    listed: dict[BrokerBuilder, list[str]] = {}
    for broker, identity in identities.items():
        for peer in identity.peers:
            target = linker.broker_at(broker, read_address(peer.value.rpartition("@")[2], broker.at(peer)))
            if target is not None and target is not broker and target in identities and "@" in peer.value:
                listed.setdefault(target, []).append(peer.value)
    misnamed = {
        broker: names
        for broker, names in listed.items()
        if (name := identities[broker].name) is not None and _short(name) not in map(_short, names)
    }
    for broker, names in misnamed.items():
        identity = identities[broker]
        advice = f"list its real name, or name it `{names[0]}`; a renamed node starts without its queues"
        if identity.name:
            why = phrase("node-name-differs", listed=names[0], name=identity.name)
        else:
            why, advice = phrase("node-name-random", listed=names[0]), f"set `hostname: {names[0].partition('@')[2]}`"
        # A node that dials a correctly listed one may join it under any name.
        doubt = "it joins the others under its own name" if identity.peers and len(misnamed) < len(listed) else ""
        cannot_join(broker, broker.at(identity.service), why, advice, doubt)


def _check_lists(identities: dict[BrokerBuilder, NodeIdentity], linker: Linker) -> None:
    """Report each node that is missing from a list that it shares with several others.

    Peer discovery joins the oldest of the listed nodes and the node itself. No other node joins one that is not listed.
    """
    nodes = {broker: node for broker in identities if (node := rabbit(broker).node)}
    if any(node.has_unknown_member or node.has_start_command or node.discovery for node in nodes.values()):
        return
    listed = {broker: {linker.broker_at(broker, member) for member in node.members} for broker, node in nodes.items()}
    members = next(iter(listed.values()))
    if len(members) < 2 or None in members or any(others != members for others in listed.values()):
        return
    for broker, identity in identities.items():
        if broker not in members and identity.name and identity.peers:
            why, advice = phrase("node-not-listed", name=identity.name), f"add `{identity.name}` to the list"
            cannot_join(broker, broker.at(identity.peers[-1]), why, advice, "it starts after a listed node")


def _short(name: str) -> tuple[str, str]:
    return name.partition("@")[0], first_label(name)
