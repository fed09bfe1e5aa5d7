"""Recognises that two addresses lead to the same shared cluster, such as a Kafka cluster.

For example, one mirror may use the external host name of a Kubernetes Service, and another its internal name. The
external name then gets the internal one as an *alias*.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from momlint.base.hosts import NODE_PORTS, server_name
from momlint.model.network.broker import Broker
from momlint.readers.inputs.addresses.claims import Claims
from momlint.readers.inputs.reading.outlines import BrokerOutline

B = TypeVar("B", Broker, BrokerOutline)

_MAX_ALIASES = 8


def cluster_aliases(brokers: Sequence[BrokerOutline], claims: Claims) -> dict[str, str]:
    """Map each bootstrap server that leads to a Kubernetes Service to the internal name of that Service."""
    nodes = (node for broker in brokers if broker.shares_nodes for node in broker.nodes)
    servers = sorted({server for node in nodes for server in node.hosts if " " not in server})
    aliases: dict[str, str] = {}
    # For each internal name, the files that expose it.
    files: dict[str, set[str]] = defaultdict(set)
    # The domains of the servers that match only by their first label or their node port.
    domains: dict[str, set[str]] = defaultdict(set)
    for server in servers:
        identifiers = set()
        host, _, port = server.partition(":")
        node_port = int(port) if port.isdecimal() and int(port[:6]) in NODE_PORTS else None
        for name, namespace, file in _services(host, node_port, claims, _MAX_ALIASES):
            # Prefer a spelling of the Service that another mirror already uses.
            named = [other for other in servers if other != server and server_name(other) == name]
            in_namespace = [other for other in named if f".{namespace}." in other]
            unqualified = [other for other in named if not (namespace and ".svc" in other)]
            for other in in_namespace or unqualified or [name]:
                identifiers.add(other)
                if file:
                    files[other].add(file)
                if any("*" in claim.host for claim in claims.of(host, node_port)):
                    domains[other].add(host.partition(".")[2])
        if len(identifiers) == 1 and server_name(server) not in identifiers:
            aliases[server] = identifiers.pop()
    # Several sites may each define a cluster with the same name.
    return {server: other for server, other in aliases.items() if len(files[other]) < 2 and len(domains[other]) < 2}


def with_aliases(broker: B, aliases: Mapping[str, str]) -> B:
    """Add the identifiers in `aliases` to a replicator's clusters, unless it uses one of them for another cluster."""
    if not aliases or not broker.shares_nodes:
        return broker
    used = {server for node in broker.nodes for server in node.hosts}
    nodes = (
        node._replace(hosts=node.hosts | {aliases[server] for server in node.hosts & aliases.keys()} - used)
        for node in broker.nodes
    )
    return replace(broker, nodes=tuple(nodes))


def _services(host: str, node_port: int | None, claims: Claims, depth: int) -> Iterator[tuple[str, str, str]]:
    """Yield the name and namespace of each Service behind a host, and the file that exposes it outside the cluster.

    At most `depth` DNS aliases are followed.
    """
    if not depth:
        return
    for claim in claims.of(host, node_port):
        is_node_port = node_port is not None and claim.port == node_port
        if not claim.is_internal and (is_node_port or not claim.host.startswith("*")):
            yield from ((name, claim.namespace, claim.file) for name in claim.backends)
        for alias in claim.aliases:
            namespace = alias.split(".")[1] if ".svc" in alias else ""
            behind_alias = list(_services(alias, None, claims, depth - 1))
            yield from behind_alias or [(server_name(alias), namespace, "")]
