"""Recognises a container that only mounts a broker's configuration, such as an editor or a backup job."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator
from typing import Final

from momlint.model.network.addresses import read_port
from momlint.model.network.broker import Broker
from momlint.readers.formats.commands import commands_of
from momlint.readers.formats.filesystem import ContainerFiles, Mount, below
from momlint.readers.formats.model import Project, Service
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.source.values import walk

#: ``$NAME``, ``${NAME}`` or ``$(NAME)``.
_VARIABLE: Final = re.compile(r"\$[{(]?(\w+)")
#: A start script may pass a variable with one of these words to a broker.
_SERVER_SETTING: Final = re.compile(r"(?i)advertise|bridge|cluster|leaf|listen|routes|seed|upstream")


def is_bystander(service: Service, broker: Broker, project: Project) -> bool:
    """Return whether a service, whose image and commands name no product, mounts a file for another purpose.

    That is so if the service mounts the whole project, or if a real broker mounts the same file at another path.
    It is also so if the service shares the folder of a real broker, often for its certificates, and is a client,
    or if it is a pod that shares the ConfigMap or Secret of a real broker and serves none of its ports.
    """
    container = service.container
    words = (*container.environment.values(), *(word for command in commands_of(container) for word in command))
    places = dict(_places(service, broker.file))
    if not places or any(posixpath.basename(path) in word.value for path in places for word in words):
        return False
    if all(_is_in_whole_project(path, mount, project) for path, mount in places.items()):
        return True
    brokers = (other for other in project.services if DISTRIBUTIONS.of_image(other.container.image))
    loaded = {path for other in brokers for path, _ in _places(other, broker.file)}
    if not loaded:
        return False
    if service.pod is not None and broker.listeners and not _serves_port_of(service, broker):
        return True
    mounts_only_folders = all(path != mount.target for path, mount in places.items())
    if mounts_only_folders and _has_client_address(service, broker):
        return True
    return loaded.isdisjoint(places) and not any(map(_is_in_product_folder, places))


def _serves_port_of(service: Service, broker: Broker) -> bool:
    """Return whether a pod declares a port of a broker, or a Service may send connections to one."""
    if service.definition is None:
        return True
    declared = (value.value for path, value in walk(service.definition.body) if path[-1:] == ("containerPort",))
    ports = {read_port(port) for port in declared}
    for forwarded in service.ports.values():
        ports.update(forwarded.values())
    return None in ports or any(listener.port in ports for listener in broker.listeners)


def _has_client_address(service: Service, broker: Broker) -> bool:
    """Return whether a variable of a service holds the URL of a broker.

    A URL that the mounted configuration uses may join two brokers, so it shows no client.
    """
    variables = [
        name
        for name, value in service.container.environment.items()
        if "://" in value.value and DISTRIBUTIONS.address.search(value.value)
    ]
    lines = (line for file, text in broker.texts if any(_places(service, file)) for line in text.lines)
    used = {name for line in lines for name in _VARIABLE.findall(line)}
    return bool(variables) and not any(name in used or _SERVER_SETTING.search(name) for name in variables)


def _places(service: Service, file: str) -> Iterator[tuple[str, Mount]]:
    """Yield each path at which a container sees a file of the repository, with its mount."""
    if not isinstance(service.files, ContainerFiles):
        return
    for mount in service.files.mounts:
        if (rest := _inside(file, mount)) is not None:
            yield posixpath.normpath(posixpath.join(mount.target, rest)), mount


def _inside(file: str, mount: Mount) -> str | None:
    if not mount.name:
        return None
    return below(os.path.abspath(file).replace(os.sep, "/"), os.path.abspath(mount.name).replace(os.sep, "/"))


def _is_in_whole_project(path: str, mount: Mount, project: Project) -> bool:
    """Return whether a path is in a subfolder of a mount that also holds the project's main file."""
    is_nested = posixpath.dirname(path) != mount.target
    return is_nested and bool(_inside(project.file, mount)) and not _is_in_product_folder(path)


def _is_in_product_folder(path: str) -> bool:
    """Return whether a path is like ``/etc/nanomq.conf`` or ``/mosquitto/config/a.conf``, and unlike ``/backup/…``."""
    top = path.split("/")[1]
    is_installed = top in ("etc", "opt", "usr", "var", "bitnami") and DISTRIBUTIONS.is_mentioned(path)
    return is_installed or DISTRIBUTIONS.is_mentioned(top)
