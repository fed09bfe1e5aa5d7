"""Describes where the ActiveMQ Classic images keep their data, and which files Apache's image needs to start."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container
from momlint.readers.products.container_files import (
    StockImage,
    file_prerequisite,
    has_path,
    may_change_files,
    may_share_folder,
)
from momlint.readers.products.data_folders import FolderLayout
from momlint.readers.products.java_security import may_set_property
from momlint.readers.products.xml_syntax import XmlElement

_HOME: Final = "/opt/apache-activemq"
CONFIG_FOLDER: Final = f"{_HOME}/conf"
_CONFIG: Final = f"{CONFIG_FOLDER}/activemq.xml"
_REMOTE_STORE: Final = re.compile("(?i)jdbc|journalPersistence|persistenceFactory|replicated|locker")
_IMAGE: Final = StockImage(unknown_folders=(_HOME, "/opt/java"))
#: The installation folder and the working directory of the images that keep ActiveMQ's own layout.
_FOLDERS: Final = {
    "apache/activemq(?:-classic)?": (_HOME, "/"),
    "(?:rmohr|symptoma)/activemq": ("/opt/activemq", "/opt/activemq"),
}


def is_stock(container: Container) -> bool:
    """Return whether a container runs Apache's image without changing it."""
    is_apache = re.fullmatch(r"(?:[^/]*\.[^/]*/)?apache/activemq(?:-classic)?", container.repository) is not None
    return is_apache and container.mounts is not None and not may_change_files(container)


def _folders(container: Container) -> tuple[str, str]:
    for name, folders in _FOLDERS.items():
        if re.fullmatch(rf"(?:[^/]*\.[^/]*/)?{name}", container.repository):
            return folders
    return "", ""


def folder_variables(container: Container | None) -> dict[str, str]:
    """Return the known system properties and variables with which ``bin/activemq`` names the broker's folders."""
    if container is None or not container.is_environment_known:
        return {}
    environment = {name: value.value for name, value in container.environment.items()}
    home = environment.get("ACTIVEMQ_HOME") or _folders(container)[0]
    base = environment.get("ACTIVEMQ_BASE") or home
    data = environment.get("ACTIVEMQ_DATA") or environment.get("ACTIVEMQ_DATA_DIR") or (base and f"{base}/data")
    known = {name: path for name, path in (("home", home), ("base", base), ("data", data)) if path}
    return {key: path for name, path in known.items() for key in (f"activemq.{name}", f"ACTIVEMQ_{name.upper()}")}


def layout_of(container: Container | None) -> FolderLayout:
    """Return the folders of a container's image."""
    if container is None:
        return FolderLayout()
    home, working_dir = _folders(container)
    links = {}
    if container.repository.endswith("rmohr/activemq") and container.volumes:
        # Its installation folder is a link to the folder of the release.
        releases = (re.match(r"/opt/apache-activemq-[\d.]+(?=/|$)", volume.target) for volume in container.volumes)
        links = {release[0]: home for release in releases if release}
    others = [f"{home}/{name}" for name in ("conf", "lib", "webapps", "tmp") if home]
    return FolderLayout(other_paths=others, links=links, working_dir=working_dir)


def has_own_store(container: Container | None, root: XmlElement | None = None) -> bool:
    """Return whether a container keeps its messages in its own files. `root` is its configuration, if it has one.

    Of the brokers that share a folder or a database, only the one that holds the lock accepts connections.
    """
    if container is None or not is_stock(container) or may_share_folder(container):
        return False
    return root is None or not has_remote_store(root)


def has_remote_store(root: XmlElement) -> bool:
    """Return whether a configuration keeps its messages or its lock outside its own files."""
    return any(_REMOTE_STORE.search(element.name) for element in root.walk())


def loading_prerequisites(container: Container, at: At, named: str | None) -> Iterator[Prerequisite]:
    """Yield whether the image loads the configuration at `at`. `named` is the path that the container gives it."""
    if not is_stock(container):
        return
    path = named or _CONFIG
    subject = f"the image loads `{path}`"
    if path in container.paths:
        yield Prerequisite(at, subject, is_met=True)
    elif named is None and not _may_move_config(container) and has_path(container, path, StockImage()) is False:
        fault = phrase("image-loads-other-file", service=container.service.value, path=path)
        yield Prerequisite(at, subject, is_met=False, fault=fault, advice=f"mount this file at `{path}`")
    else:
        yield Prerequisite(at, "the image loads this file", None)


def _may_move_config(container: Container) -> bool:
    has_variable = any(re.fullmatch("ACTIVEMQ_(?:CONF|BASE|HOME)", name) for name in container.environment)
    has_command = bool(container.entrypoint or container.command)
    return has_variable or has_command or may_set_property(container, r"activemq\.(?:conf|base|home)")


def store_prerequisites(container: Container, broker: XmlElement) -> Iterator[Prerequisite]:
    """Yield the key store and the trust store that a broker opens when it starts, if their paths are absolute."""
    if not is_stock(container):
        return
    for element in broker.walk():
        if element.name != "sslContext":
            continue
        for key in ("keyStore", "trustStore"):
            stated = element.attribute(key)
            path = re.sub("^file:(?://)?", "", stated.text)
            if path.startswith("/"):
                yield file_prerequisite(container, path, _IMAGE, setting=key, at=stated.at)
