"""Reads the facts about a RabbitMQ node's cluster and queue replication from its packaging and configuration."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from momlint.model.facts.stores import DataFolder, Location, StoreSetting
from momlint.readers.products.rabbitmq.nodes.loading import Loading
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.readers.products.rabbitmq.nodes.node_data import NodeData
from momlint.source.origin import Sourced

_RECONCILIATION: Final = "quorum_queue.continuous_membership_reconciliation"
_FORMATION: Final = r"cluster_formation|cluster_nodes|autocluster"
#: The settings of any other back end have no effect unless it is selected.
_DISCOVERY_KEY: Final = r"cluster_formation\.(?:peer_discovery_backend|classic_config\.)|cluster_nodes|autocluster"


class NodeFacts(NamedTuple):
    """The facts about a container, which may stand for several replicas. The settings are None where it has none."""

    location: Location
    #: The names of its replicas as members. It is empty if the container is one member, which has the broker's name.
    replicas: tuple[str, ...]
    #: The first labels of the host names under which other nodes may list a container without `replicas`.
    hosts: frozenset[str]
    #: Whether the repository shows every node that the container runs, and every cluster that it joins.
    is_size_known: bool
    has_shared_address: bool
    data: DataFolder
    changing_name: StoreSetting | None
    #: Whether a setting that the input lacks has its default.
    has_known_defaults: bool
    #: Whether it looks for its peers at boot.
    discovers_peers: bool
    #: Set if it imports its definitions at boot, and no command adds copies afterwards.
    boot_import: Location | None
    size_hint: Sourced | None
    queue_type: Sourced | None
    group_size: Sourced | None
    placement_tag: Sourced | None
    #: Whether it grows quorum queues to a target size, the setting that says so, and its own such target.
    reconciles: bool
    reconciliation: Sourced | None
    target_group_size: Sourced | None
    #: Whether its configuration gives virtual hosts an operator policy that mirrors classic queues.
    has_default_mirroring: bool
    partition_handling: Sourced | None
    #: The node names of ``pause_if_all_down``.
    preferred_nodes: tuple[str, ...]
    feature_flags: str


def read_facts(config: NodeConfig, loading: Loading, *, joins_nodes: bool) -> NodeFacts:
    """Return the facts about a node. `joins_nodes` is true if it names other nodes to join."""
    container, startup, data = config.container, config.startup, NodeData(config)
    service, is_operated = container.service, config.distribution == "operator"
    names = tuple(container.member_names)
    has_formation = any(re.match(_DISCOVERY_KEY, key) for key in config.settings)
    discovers_peers = is_operated or has_formation or config.erlang_sets(_FORMATION)
    # Replicas without these settings are separate brokers, unless a script that momlint does not see joins them.
    has_replicas = is_operated or (len(names) > 1 and (discovers_peers or joins_nodes))
    is_started_here = container.volumes is not None
    has_known_defaults = is_started_here and (config.is_shown or is_operated)
    hosts = (service, startup.variable("HOSTNAME"), data.name)
    handling = _setting(config, "cluster_partition_handling", "cluster_partition_handling")
    if handling is None and config.distribution == "bitnami":
        handling = startup.variable("RABBITMQ_CLUSTER_PARTITION_HANDLING")
    hint = _setting(config, "cluster_formation.target_cluster_size_hint", "target_cluster_size_hint")
    if is_operated:
        handling = handling or service._replace(value="pause_minority")
        hint = hint or service._replace(value=str(len(names)))
    importer = loading.setting or service
    is_imported = loading.files and loading.is_loaded and not startup.search(r"rabbitmq-(?:queues|streams)\b")
    flags = startup.variable("RABBITMQ_FEATURE_FLAGS")
    return NodeFacts(
        location=(service.file, service.span),
        replicas=names if has_replicas else (),
        hosts=frozenset(first_label(host.value) for host in hosts if host),
        is_size_known=is_started_here and container.replicas == (len(names) if has_replicas else 1),
        has_shared_address=container.has_shared_address,
        data=data.folder(),
        changing_name=data.changing_name(),
        has_known_defaults=has_known_defaults,
        discovers_peers=discovers_peers,
        boot_import=(importer.file, importer.span) if is_imported else None,
        size_hint=hint,
        queue_type=_setting(config, "default_queue_type", "default_queue_type"),
        group_size=_setting(config, "quorum_queue.initial_cluster_size", "quorum_cluster_size"),
        placement_tag=_setting(config, "quorum_queue.member_placement_tag", "quorum_queue_member_placement_tag"),
        reconciles=config.value(f"{_RECONCILIATION}.enabled") == "true",
        reconciliation=config.settings.get(f"{_RECONCILIATION}.enabled"),
        target_group_size=config.settings.get(f"{_RECONCILIATION}.target_group_size"),
        has_default_mirroring=any(key.endswith(".classic_queues.ha_mode") for key in config.settings),
        partition_handling=handling,
        preferred_nodes=_preferred_nodes(config),
        feature_flags=flags.value if flags else "",
    )


def first_label(name: str) -> str:
    """Return the first label of a host name, or of the host in a node name. An IP address stays whole."""
    host = name.rpartition("@")[2].lower()
    return host if re.fullmatch(r"[0-9.]+", host) else host.partition(".")[0]


def _setting(config: NodeConfig, key: str, erlang_key: str) -> Sourced | None:
    """Return the first word of a setting. The Erlang configuration overrides the ``.conf`` files."""
    for text in reversed(config.erlang):
        if match := re.search(rf"""\b{erlang_key}[\s,{{<"']+([\w${{}}]*[\w])""", text.value):
            return text._replace(value=match[1])
    return config.settings.get(key)


def _preferred_nodes(config: NodeConfig) -> tuple[str, ...]:
    names = [setting.value for key, setting in config.settings.items() if ".pause_if_all_down.nodes." in key]
    for text in config.erlang:
        if match := re.search(r"pause_if_all_down\s*,\s*\[([^\]]*)", text.value):
            names = re.findall(r"[\w.-]+@[\w.-]+", match[1])
    return tuple(names)
