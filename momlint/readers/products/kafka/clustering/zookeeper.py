"""Reads the client port and the data folders of a ZooKeeper container."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.model.facts.stores import Coordinator, StoreSetting
from momlint.model.network.addresses import read_port
from momlint.readers.formats.containers import Container
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.data_folders import FolderLayout, data_folder


class _Folder(NamedTuple):
    default: str
    variable: str = ""


class _Image(NamedTuple):
    port_variable: str = ""
    #: The folders of the snapshots and of the transaction log. It is empty if they are unknown.
    #: ZooKeeper 3.8.4 exits without the snapshots. Without the log, it loses all changes since the last snapshot.
    folders: tuple[_Folder, ...] = ()
    #: Whether the image declares each default folder as a ``VOLUME``.
    has_volumes: bool = True


_BITNAMI: Final = _Image(
    "ZOO_PORT_NUMBER", (_Folder("/bitnami/zookeeper/data"), _Folder("", "ZOO_DATA_LOG_DIR")), has_volumes=False
)
_IMAGES: Final = {
    "zookeeper": _Image(folders=(_Folder("/data", "ZOO_DATA_DIR"), _Folder("/datalog", "ZOO_DATA_LOG_DIR"))),
    "wurstmeister/zookeeper": _Image(),
    "bitnami/zookeeper": _BITNAMI,
    "bitnamilegacy/zookeeper": _BITNAMI,
    "confluentinc/cp-zookeeper": _Image(
        "ZOOKEEPER_CLIENT_PORT", (_Folder("/var/lib/zookeeper/data"), _Folder("/var/lib/zookeeper/log"))
    ),
}
_ADVICE: Final = "mount a lasting volume at each of these folders"
_MIGRATION: Final = "copy their present data first, because the change recreates the container"


def client_ports(container: Container) -> frozenset[int] | None:
    """Return the client ports of a ZooKeeper container, or none if they are unknown. Other containers give None."""
    if "zookeeper" not in container.image_name:
        return None
    image = _unchanged_image(container)
    if image is None:
        return frozenset()
    variable = image.port_variable
    others = (name for name in container.environment if name != variable and name.startswith("ZOO"))
    if any(word in name for name in others for word in ("ZOO_SERVERS", "ZOO_PORT", "CFG", "TLS", "SECURE")):
        return frozenset()
    port = read_port(container.environment[variable].value) if variable in container.environment else 2181
    return frozenset([port] if port else [])


def volatile_server(container: Container) -> Coordinator | None:
    """Describe a ZooKeeper container that certainly loses its data when it is recreated."""
    image = _unchanged_image(container)
    if image is None or any(re.search("data(?:Log)?Dir", value.value) for value in container.environment.values()):
        return None
    setting = StoreSetting((container.service.file, container.service.span), _ADVICE, _MIGRATION)
    layout = FolderLayout(image_volumes=[folder.default for folder in image.folders] if image.has_volumes else ())
    # ZooKeeper writes only to the subfolder `version-2`, so a volume there is enough.
    folders = {path: data_folder(container, f"{path}/version-2", setting, layout) for path in _paths(container, image)}
    lost = tuple(path for path, folder in folders.items() if folder.is_lasting is False)
    if not lost:
        return None
    servers = container.environment.get("ZOO_SERVERS") or container.environment.get("ZOOKEEPER_SERVERS")
    # Each server has two ports for its peers, as in `host:2888:3888`.
    is_alone = servers is None or len(re.findall(r":[0-9]+:[0-9]+", servers.value)) == 1
    return Coordinator("ZooKeeper", lost, setting, may_be_replicated=not is_alone)


def _paths(container: Container, image: _Image) -> Iterator[str]:
    for default, variable in image.folders:
        stated = container.environment.get(variable)
        if path := stated.value if stated else default:
            yield path


def _unchanged_image(container: Container) -> _Image | None:
    """Return a container's image, if it is known and only its variables configure it."""
    has_file = any("conf" in path for path in (*container.paths, *(mount.value for mount in container.opaque)))
    if has_file or container.command or may_change_files(container):
        return None
    return _IMAGES.get(container.repository.removeprefix("docker.io/").removeprefix("library/"))
