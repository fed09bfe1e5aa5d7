"""Reads how an EMQX node finds the other nodes of its cluster, and reports the clusters that may carry messages."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigScalar, Items, Map
from momlint.readers.products.linker import Linker
from momlint.readers.products.mqtt.hocon_values import entry_at
from momlint.readers.products.mqtt.server import server_of
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.origin import Sourced
from momlint.source.template_variables import unknown_names


def read_seeds(broker: BrokerBuilder, root: Map, environment: Mapping[str, Sourced]) -> frozenset[str]:
    """Record the static seeds for linking, and return `Broker.seeds`. A variable overrides the configuration."""

    def setting(*path: str) -> Token | None:
        if variable := environment.get("__".join(("EMQX_CLUSTER", *path)).upper()):
            return Token(variable.value, broker.at(variable)) if variable.value else None
        if (entry := entry_at(root, "cluster", *path)) is None:
            return None
        values = entry.value.values if isinstance(entry.value, Items) else [entry.value]
        return Token(",".join(value.text for value in values if isinstance(value, ConfigScalar)), entry.value.at)

    chosen, static = setting("discovery_strategy") or setting("discovery"), setting("static", "seeds")
    strategy = chosen.text if chosen else ""
    hosts = re.findall(r"@([\w.-]+)", static.text) if static else []
    # A configuration that momlint did not read may select the strategy.
    if static and static.text and (strategy == "static" or unknown_names(strategy) or root.partial):
        is_known = bool(hosts) and not unknown_names(static.text)
        seed_hosts = hosts if is_known else ["${seeds}"]
        server_of(broker).seeds = [read_address(host, static.at) for host in seed_hosts]
        if is_known:
            broker.peers += server_of(broker).seeds
    if strategy in ("", "manual", "singleton") or unknown_names(strategy):
        return frozenset()
    if strategy == "static" and hosts:
        return frozenset(hosts)
    name = setting("dns", "name") if strategy == "dns" else None
    return frozenset([name.text if name and name.text else broker.id])


def report_clusters(linker: Linker, reached: Collection[str]) -> None:
    """Report static seeds if a message may pass between their nodes. `reached` holds the ids of the links' targets.

    It cannot if the seeds are the broker's own replicas, or if no node has a bridge and links reach only one node.
    """
    nodes = {
        broker.id: [broker, *(linker.broker_at(broker, seed) for seed in server_of(broker).seeds)]
        for broker in linker.brokers
        if server_of(broker).seeds
    }
    joined = {
        id_: cluster_nodes
        for id_, cluster_nodes in nodes.items()
        if any(node is not cluster_nodes[0] for node in cluster_nodes)
    }
    members = [node for cluster_nodes in joined.values() for node in cluster_nodes]
    is_idle = all(node and not node.routes for node in members) and not linker.manifest.declares_interest
    if not is_idle or len({node.id for node in members if node and node.id in reached}) > 1:
        for broker in map(linker.by_id.__getitem__, joined):
            broker.incomplete(server_of(broker).seeds[0].at, phrase("emqx-cluster"), NOT_MODELLED)
