"""Finds the data folder of a RabbitMQ node, and decides whether a recreated node has the same name."""

from __future__ import annotations

import posixpath
import re
from typing import Final

from momlint.model.facts.stores import DataFolder, StoreSetting
from momlint.readers.products.data_folders import FolderLayout, changing_host_name, data_folder
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig, written_value
from momlint.readers.products.text import read_text
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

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
