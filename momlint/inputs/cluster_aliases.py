"""Gives a shared cluster, such as Kafka, the name of the Service that its outer address leads to."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from momlint.base.hosts import server_name
from momlint.inputs.claims import Claims
from momlint.inputs.outlines import Outline
from momlint.network.broker import Broker

B = TypeVar("B", Broker, Outline)

_MAX_ALIASES = 8


def cluster_aliases(brokers: Sequence[Outline], claims: Claims) -> dict[str, str]:
    """Map each claimed server to the identifier of the cluster behind it."""
    nodes = (node for broker in brokers if broker.shares_nodes for node in broker.nodes)
    servers = sorted({server for node in nodes for server in node.hosts if " " not in server})
    aliases: dict[str, str] = {}
    files: dict[str, set[str]] = defaultdict(set)
    for server in servers:
        found = set()
        for name, namespace, file in _services(server.partition(":")[0], claims, _MAX_ALIASES):
            named = [other for other in servers if other != server and server_name(other) == name]
            placed = [other for other in named if f".{namespace}." in other]
            for other in placed or [other for other in named if not (namespace and ".svc" in other)] or [name]:
                found.add(other)
                files[other].update([file] if file else ())
        if len(found) == 1 and server_name(server) not in found:
            aliases[server] = found.pop()
    # Several sites may each define a cluster with the same name.
    return {server: other for server, other in aliases.items() if len(files[other]) < 2}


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


def _services(host: str, claims: Claims, depth: int) -> Iterator[tuple[str, str, str]]:
    """Yield the name and namespace of each Service behind a host, and the file that gives it an outer address."""
    for claim in claims.of(host, None) if depth else ():
        if not claim.is_internal and not claim.host.startswith("*"):
            yield from ((name, claim.namespace, claim.file) for name in claim.backends)
        for alias in claim.aliases:
            namespace = alias.split(".")[1] if ".svc" in alias else ""
            yield from [*_services(alias, claims, depth - 1)] or [(server_name(alias), namespace, "")]
