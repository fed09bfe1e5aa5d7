"""Reads the facts about a RabbitMQ node's cluster and queue replication from its packaging and configuration.

`read_identity` reads the name and the Erlang cookie with which the node joins its cluster. `NodeData` finds its data
folder, and decides whether a recreated node has the same name.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.model.facts.stores import DataFolder, Location, StoreSetting
from momlint.readers.formats.filesystem import below
from momlint.readers.products.container_files import is_stand_in
from momlint.readers.products.data_folders import FolderLayout, changing_host_name, data_folder
from momlint.readers.products.rabbitmq.nodes.node_config import Loading, NodeConfig, written_value
from momlint.readers.products.text import read_text
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

_RECONCILIATION: Final = "quorum_queue.continuous_membership_reconciliation"
_FORMATION: Final = r"cluster_formation|cluster_nodes|autocluster"
#: The settings of any other back end have no effect unless it is selected.
_DISCOVERY_KEY: Final = r"cluster_formation\.(?:peer_discovery_backend|classic_config\.)|cluster_nodes|autocluster"

DATA_FOLDER: Final = "/var/lib/rabbitmq/mnesia"
ENVIRONMENT_FILE: Final = "/etc/rabbitmq/rabbitmq-env.conf"

_BITNAMI_FOLDER: Final = "/bitnami/rabbitmq/mnesia"
_OTHER_PATHS: Final = ("/etc/rabbitmq", "/var/log/rabbitmq", "/plugins", "/bitnami/rabbitmq/conf")
_LAYOUT: Final = FolderLayout(_OTHER_PATHS)
_OFFICIAL_LAYOUT: Final = FolderLayout(_OTHER_PATHS, image_volumes=("/var/lib/rabbitmq",))
#: Matches a line such as ``export RABBITMQ_NODENAME="rabbit@a"``. The groups hold ``NODENAME`` and ``rabbit@a``.
_ASSIGNMENT: Final = re.compile(r"""(?m)^[ \t]*(?:export[ \t]+)?(?:RABBITMQ_)?(\w+)=["']?([^\s"']*)""")
#: The variables whose value differs in a recreated container.
_OWN_ADDRESS: Final = re.compile(r"(?i)pod_?ip|pod_?name|hostname|[`(]")
_RENAMING: Final = "a renamed node starts without its queues, so keep its present host name or drain them first"

_COOKIE_FILE: Final = "/var/lib/rabbitmq/.erlang.cookie"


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


class NodeData:
    """The folder and name of one node. Variables of the container override those in ``rabbitmq-env.conf``."""

    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._container = config.container
        self._is_bitnami = config.distribution == "bitnami"
        self._assignments: dict[str, Sourced] = {}
        named = config.startup.variable("RABBITMQ_CONF_ENV_FILE")
        paths = (path for path in self._container.paths if path.endswith("/rabbitmq-env.conf"))
        path = named.value if named else next(paths, "")
        file = config.startup.optional(path) if path else None
        if file is not None:
            text = read_text(file.data, file.name, latin1=True)[0]
            for match in _ASSIGNMENT.finditer(text.text):
                self._assignments[match[1]] = Sourced(match[2], file.name, text, text.span(*match.span(2)))
        hidden = (mount.value.rstrip("/") for mount in self._container.opaque)
        #: Whether a file that the repository does not show may set the variables.
        self._has_unread_file = (bool(path) and file is None) or any(
            mount.endswith(("/etc/rabbitmq", "/rabbitmq-env.conf")) for mount in hidden
        )

    @property
    def name(self) -> Sourced | None:
        """Return the node name that the configuration states."""
        stated = self._config.startup.variable("RABBITMQ_NODE_NAME") if self._is_bitnami else None
        return self._config.startup.variable("RABBITMQ_NODENAME") or stated or self._assignments.get("NODENAME")

    def folder(self) -> DataFolder:
        """Return the data folder. It is not known to last if the node may look for its data under another name."""
        stated = self._variable("MNESIA_DIR") or (None if self._is_bitnami else self._variable("MNESIA_BASE"))
        default_path = _BITNAMI_FOLDER if self._is_bitnami else DATA_FOLDER
        path = _known_part(stated.value) if stated else default_path
        source = stated or self._container.service
        advice = f"mount a lasting volume at `{path}`"
        if self._config.distribution == "operator":
            advice = "give `persistence.storage` a size above zero, and deploy the cluster anew"
        setting = StoreSetting(
            (source.file, source.span), advice, "drain the queues first, because the node starts empty"
        )
        if self._may_keep_data_elsewhere(is_stated=stated is not None):
            return DataFolder(path, setting)
        layout = _OFFICIAL_LAYOUT if self._config.distribution == "official" else _LAYOUT
        folder = data_folder(self._container, path, setting, layout)
        return folder._replace(is_lasting=None) if folder.is_lasting and self._name_changes() is None else folder

    def changing_name(self) -> StoreSetting | None:
        """Return the setting that fixes a node name that certainly differs in a recreated container."""
        setting = changing_host_name(self._container) if self._name_changes() else None
        return setting and setting._replace(migration=_RENAMING)

    def _variable(self, name: str) -> Sourced | None:
        return self._config.startup.variable(f"RABBITMQ_{name}") or self._assignments.get(name)

    def _may_keep_data_elsewhere(self, *, is_stated: bool) -> bool:
        """Return whether another setting, or input that is not shown, may move messages out of the data folder.

        `is_stated` is true if the input sets the folder explicitly.
        """
        config = self._config
        if self._variable("QUORUM_DIR") or self._variable("STREAM_DIR") or config.erlang_sets(r"data_dir|\{\s*dir\b"):
            return True
        if any(key.endswith(".data_dir") for key in config.settings):
            return True
        is_hidden = self._has_unread_file or not self._container.is_environment_known
        return not is_stated and (is_hidden or config.distribution == "custom")

    def _name_changes(self) -> bool | None:
        """Return whether a recreated container gives the node another name, or None if that is unknown."""
        name, container = self.name, self._container
        host = name.value.partition("@")[2] if name else ""
        if name is None and self._is_bitnami:
            return False  # The image's default is `rabbit@localhost`.
        if name and host:
            if any(_OWN_ADDRESS.search(variable) for variable in unknown_names(host)) or re.search("[`(]", host):
                is_address = re.search(r"(?i)ip\b|hostname -i", host) is not None
                return False if container.has_stable_host_name and not is_address else None
            # The name of a pod has the name of its workload in place of its random part.
            is_pod_name = written_value(name) is None and host.partition(".")[0] == container.service.value
            if not (is_pod_name and container.platform == "kubernetes"):
                return False
        if container.has_stable_host_name is not False:
            return False if container.has_stable_host_name else None
        # The host name changes. So does the node name, unless input that was not read sets it.
        is_hidden = self._has_unread_file or not container.is_environment_known or self._is_bitnami
        may_be_set = is_hidden or self._config.distribution == "custom" or self._has_script()
        return None if may_be_set and not host else True

    def _has_script(self) -> bool:
        """Return whether a start command may set the node name before it starts the server."""
        container = self._container
        is_mentioned = any("NODENAME" in word.value for word in (*container.entrypoint, *container.command))
        return is_mentioned or container.is_scripted or bool(container.steps or container.edited)


def _known_part(path: str) -> str:
    """Drop the last segment of a path if it depends on a variable. It usually holds the node name."""
    parent, name = posixpath.split(path.rstrip("/"))
    return parent if "$" in name and parent.count("/") > 1 else path


@dataclass(frozen=True)
class NodeIdentity:
    """`name` and `cookie` are empty if each new container gets a random one, and None if they are unknown."""

    service: Sourced
    name: str | None
    cookie: str | None = field(repr=False)
    #: The node names that it lists or joins.
    peers: Sequence[Sourced]
    #: The volume that keeps a generated cookie, if any.
    cookie_volume: str | None


def read_identity(config: NodeConfig, peers: Sequence[Sourced]) -> NodeIdentity | None:
    """Return the identity of a stock node whose settings are all shown."""
    if not config.is_exhaustive or config.distribution not in ("official", "bitnami"):
        return None
    volumes = (volume for volume in config.container.volumes or () if below(_COOKIE_FILE, volume.target) is not None)
    volume = next((volume.source for volume in volumes), None)
    return NodeIdentity(config.container.service, _name(config), _cookie(config), peers, volume)


def _name(config: NodeConfig) -> str | None:
    if config.container.platform != "docker" or config.erlang_sets("-s?name"):
        return None
    if config.distribution == "bitnami":
        stated = config.startup.variable("RABBITMQ_NODE_NAME", "RABBITMQ_NODENAME")
        return stated.value if stated and "@" in stated.value and not unknown_names(stated.value) else None
    stated, host = config.startup.variable("RABBITMQ_NODENAME"), config.startup.variable("HOSTNAME")
    name = stated.value if stated else "rabbit"
    if "@" not in name:
        if host is None:
            return "" if config.container.has_stable_host_name is False else None
        name = f"{name}@{host.value}"
    return None if unknown_names(name) or "$" in name else name


def _cookie(config: NodeConfig) -> str | None:
    """Return the cookie. The variable overrides a flag of the runtime, which overrides the file."""
    startup, container = config.startup, config.container
    if config.distribution == "bitnami":
        variable = startup.variable("RABBITMQ_ERLANG_COOKIE", "RABBITMQ_ERL_COOKIE")
        return _literal(variable.value) if variable else None
    if variable := startup.variable("RABBITMQ_ERLANG_COOKIE"):
        return _literal(variable.value)
    arguments = [value.value for name, value in container.environment.items() if re.search("SERVER.*ARGS|^ERL_", name)]
    arguments += (word.value for word in (*container.entrypoint, *container.command))
    if flag := re.search(r"-setcookie\s+(\S+)", " ".join(arguments)):
        return _literal(flag[1].strip("\"'"))
    if any(map(unknown_names, arguments)) or startup.variable("HOME", "RABBITMQ_ERLANG_COOKIE_FILE"):
        return None
    if file := startup.optional(_COOKIE_FILE):
        return _literal(file.data.decode("latin-1").strip())
    is_mounted = any("cookie" in mount.target or unknown_names(mount.target) for mount in container.mounts or ())
    return None if is_mounted or container.volumes is None or container.has_optional_variables else ""


def _literal(cookie: str) -> str | None:
    is_placeholder = bool(unknown_names(cookie)) or (is_stand_in(cookie) and not cookie.isalpha())
    return cookie if cookie and not is_placeholder else None
