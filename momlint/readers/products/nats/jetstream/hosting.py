"""Finds out whether the folder and the name of a JetStream server outlive its container."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Sequence
from typing import Final

from momlint.model.facts.stores import DataFolder, StoreSetting
from momlint.model.network.broker import BrokerView
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.data_folders import FolderLayout, data_folder
from momlint.readers.products.executable_launch import Startup
from momlint.readers.products.nats.server import Hosting, NatsServer, server_of
from momlint.readers.products.nats.syntax import References, block_of, text_of
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

_FOLDER_ADVICE: Final = "keep JetStream's `store_dir` on a lasting volume"
_FOLDER_MIGRATION: Final = "copy the present `jetstream` folder there while the server is stopped"
_NAME_ADVICE: Final = "give each server a `server_name` that stays the same, such as the name of a StatefulSet's pod"
_NAME_MIGRATION: Final = "rename one server at a time, and remove its old name with `nats server cluster peer-remove`"
_KUBERNETES_REFERENCE: Final = re.compile(r"\$\(([\w.-]+)\)")
#: The host name in a shell command of a Compose file. With one dollar sign, Compose would insert that of the host.
_SHELL_HOST_NAME: Final = re.compile(r"\$\$(?:\{?HOSTNAME\b|\(hostname\))")


def hosting_of(
    startup: Startup, container: Container, flags: Sequence[tuple[str, Sourced]], outside: References
) -> Hosting:
    """Describe the container of a server that has been read."""
    workload = container.service.file, container.service.span
    if not server_of(startup.broker).has_jetstream:
        return Hosting(None, None, workload, container.has_shared_address)
    changing_name = _changing_name(startup.broker, container, flags, outside)
    return Hosting(_store_folder(startup, container, flags), changing_name, workload, container.has_shared_address)


def loose_folder(broker: BrokerView) -> DataFolder:
    """Describe the folder of a server whose container is unknown."""
    path, setting = _configured(broker, "/tmp")
    return data_folder(None, path, setting)


def _store_folder(startup: Startup, container: Container, flags: Sequence[tuple[str, Sourced]]) -> DataFolder:
    """Describe the folder in which a container's server stores its streams. A ``store_dir`` flag overrides the file.

    The container's volumes are ignored if an unread part of the file or a script may select another folder.
    """
    server = server_of(startup.broker)
    temporary = container.environment.get("TMPDIR")
    path, setting = _configured(startup.broker, temporary.value if temporary and temporary.value else "/tmp")
    flag = next((value for name, value in reversed(flags) if name in ("sd", "store_dir")), None)
    if flag is not None:
        path, setting = posixpath.join(flag.value, "jetstream"), setting._replace(location=(flag.file, flag.span))
    elif server.settings.partial or (server.launch.is_scripted and _store_dir(server) is None):
        return data_folder(None, path, setting)
    layout = FolderLayout(_other_paths(server, startup.path), working_dir="/" if startup.is_official else "")
    is_stated = flag is not None or _store_dir(server) is not None
    return data_folder(container, path, setting, layout, startup.broker if is_stated else None)


def _configured(broker: BrokerView, temporary: str) -> tuple[str, StoreSetting]:
    """Return the folder that the configuration selects for streams. The default is below `temporary`."""
    server = server_of(broker)
    if stated := _store_dir(server):
        parent, at = stated
    else:
        entry, block = server.settings.get("jetstream"), block_of(server.settings, "jetstream")
        at = entry.key_at if entry else broker.nodes[0].at
        limits = block.get("max_memory_store", "max_mem_store", "max_mem"), block.get("max_file_store", "max_file")
        # The server takes another path through its start if it computes neither limit.
        has_limits = all((size := text_of(limit)) and size.text[0] not in "0-" for limit in limits)
        parent = temporary if has_limits else posixpath.join(temporary, "nats")
    return posixpath.join(parent, "jetstream"), StoreSetting(location_of(broker, at), _FOLDER_ADVICE, _FOLDER_MIGRATION)


def _store_dir(server: NatsServer) -> Token | None:
    inner = block_of(server.settings, "jetstream").get("store", "store_dir", "storedir")
    return text_of(inner or server.settings.get("store_dir", "storedir"))


def _other_paths(server: NatsServer, config: str) -> list[str]:
    """Return the absolute paths that the server uses for its configuration, its log and its resolver."""
    entries = server.settings.get("log_file", "logfile"), block_of(server.settings, "resolver").get("dir")
    paths = [config, *(path.text for entry in entries if (path := text_of(entry)))]
    return [path for path in paths if path.startswith("/")]


def _changing_name(
    broker: BrokerView, container: Container, flags: Sequence[tuple[str, Sourced]], outside: References
) -> StoreSetting | None:
    """Return the ``server_name`` of a clustered server if it has a host name that changes.

    A cluster assigns each copy to a name. A server without a cluster finds its streams under any name.
    """
    server = server_of(broker)
    name = text_of(server.settings.get("server_name"))
    if name is None or container.has_stable_host_name is not False or not (server.cluster_at or server.gateway_at):
        return None
    flag = next((value for key, value in reversed(flags) if key in ("n", "name", "server_name")), None)
    if flag is not None:
        is_changing = _has_shell_host_name(flag, container) or _has_host_name(_references(flag, container), container)
    else:
        variables = (variable.text for variable in outside.variables if variable.at == name.at)
        is_changing = _has_host_name(variables, container)
    return StoreSetting(location_of(broker, name.at), _NAME_ADVICE, _NAME_MIGRATION) if is_changing else None


def _has_host_name(variables: Iterable[str], container: Container) -> bool:
    """Return whether a variable, or one that it refers to, contains the name of the host or of the pod."""
    names = [*variables]
    for name in names:
        value = container.environment.get(name)
        if value is None:
            if name == "HOSTNAME":
                return True
        elif _is_pod_name(name, value, container) or _has_shell_host_name(value, container):
            return True
        else:
            names += [other for other in _references(value, container) if other not in names]
    return False


def _is_pod_name(variable: str, value: Sourced, container: Container) -> bool:
    # A value from the downward API has the location of the variable's name.
    is_named = container.platform == "kubernetes" and value.value == container.service.value
    return is_named and _written(value).strip("\"'") == variable


def _has_shell_host_name(value: Sourced, container: Container) -> bool:
    is_expanded = container.platform != "kubernetes" and "$" in value.value
    return is_expanded and _SHELL_HOST_NAME.search(_written(value)) is not None


def _references(value: Sourced, container: Container) -> list[str]:
    """Return the variables that Kubernetes replaces in a value. It replaces only those that the pod declares."""
    if container.platform != "kubernetes":
        return []
    return [name for name in _KUBERNETES_REFERENCE.findall(_written(value)) if name in container.environment]


def _written(value: Sourced) -> str:
    """Return a value as its file has it, with its variables."""
    scalar = Scalar.of(value)
    return value.text.text[scalar.start : scalar.end]
