"""States whether the settings of an MQTT broker join its replicas into a cluster.

`read_seeds` reads how an EMQX node finds the other nodes, and `report_clusters` reports the clusters that may carry
messages.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Isolation
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigScalar, Items, Map
from momlint.readers.products.linker import Linker
from momlint.readers.products.mqtt.emqx_environment import with_upper_case_names
from momlint.readers.products.mqtt.hocon_syntax import entry_at
from momlint.readers.products.mqtt.server import server_of
from momlint.readers.products.settings import NOT_MODELLED
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names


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


def without_clusters(_broker: BrokerBuilder, _container: Container) -> Isolation:
    """Describe the replicas of Mosquitto or NanoMQ, which have no clusters."""
    return Isolation()


def of_emqx(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas without a discovery strategy."""
    environment = with_upper_case_names(container).environment
    settings = (value for name, value in environment.items() if name.startswith("EMQX_CLUSTER__DISCOVERY"))
    if broker.seeds or server_of(broker).seeds or any(unknown_names(setting.value) for setting in settings):
        return None
    return Isolation("set `cluster.discovery_strategy`", _manual_join(container, "emqx ctl cluster join"))


def of_vernemq(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas whose start script looks for no other node."""
    if any(name.startswith("DOCKER_VERNEMQ_DISCOVERY_") for name in container.environment) or broker.seeds:
        return None
    variable = "KUBERNETES" if container.platform == "kubernetes" else "NODE"
    return Isolation(f"set `DOCKER_VERNEMQ_DISCOVERY_{variable}`", _manual_join(container, "vmq-admin cluster join"))


def _manual_join(container: Container, command: str) -> str:
    """Return the doubt about nodes that have their image's cookie. A node stays joined only if it keeps its name."""
    return "" if container.has_stable_host_name is False else f"someone runs `{command}`"
