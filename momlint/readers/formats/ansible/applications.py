"""Renders the settings files that playbooks install for the clients of brokers.

This is a run of its own, after that for the brokers, so a client's task never makes a broker incomplete.
"""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.readers.formats.ansible.broker_files import SETTINGS, product_of
from momlint.readers.formats.ansible.file_modules import file_content, inline_content, sources_of
from momlint.readers.formats.ansible.model import Installed, ManagedHost, Task
from momlint.readers.formats.ansible.other_modules import host_path
from momlint.readers.formats.ansible.services import host_networks, register_rendered_file
from momlint.readers.formats.containers import Container, on_host
from momlint.readers.formats.filesystem import ContainerFiles
from momlint.readers.formats.model import Project, Service
from momlint.source.jinja.filters import to_bool
from momlint.source.values import Scalar

#: The parts of a path that do not name an application.
_COMMON_FOLDER = re.compile(r"|etc|opt|srv|usr|local|var|lib|data|\.?conf(?:ig)?|.*\.d|.*\$.*")


def record_settings(task: Task, host: ManagedHost) -> None:
    """Record the settings files that a task writes. A file that a task edits, or may skip, is uncertain."""
    destination = task.argument("dest", "path", "name", "destfile")
    path = host_path(destination.value)
    written = {}
    if task.module not in ("template", "copy") or to_bool(task.argument("remote_src").value):
        host.uncertain[path] = task.at
    elif "content" in task.arguments:
        written[path] = inline_content(task, "content")
    else:
        sources = sources_of(task, task.argument("src").value, path, is_folder=destination.value.endswith(("/", ".d")))
        written = {target: file_content(task, file) for target, file in sources.items() if SETTINGS.search(target)}
    for target, pieces in written.items():
        file = Installed(task.at, pieces)
        if not product_of(target, file.text, task.repository.products):
            host.settings[target] = file
            if task.doubt or not to_bool(task.argument("force", default="yes").value):
                host.uncertain[target] = task.at


def add_applications(
    project: Project, runs: Sequence[Mapping[str, ManagedHost]], access: Access, *, is_native: bool
) -> None:
    """Add a service for each application on the hosts of some playbooks. The project must have its brokers."""
    brokers = {service.name for service in project.services}
    addresses = {name for service in project.services for names in service.networks.values() for name in names}
    taken = set(brokers)
    for name, host in _combined(runs).items():
        by_application: dict[str, dict[str, Installed]] = defaultdict(dict)
        for path, file in host.settings.items():
            # The file may be for a container, whose network has other names.
            if path not in host.files and (is_native or any(address in file.text for address in addresses)):
                by_application[_application_of(path)][path] = file
        for application, files in by_application.items():
            label = reserve(f"{name}-{application}", taken)
            mounts = [register_rendered_file(project, name, path, file) for path, file in files.items()]
            edited = {path: at.sourced() for path, at in host.uncertain.items() if path in files}
            container = _container(mounts[0].at.with_value(label))._replace(paths=[*files], edited=edited)
            service = Service(
                label, on_host(container) if is_native else container, ContainerFiles(mounts, "/", access)
            )
            service.networks, service.is_application = host_networks(project, name, host), True
            service.shares_network = name if name in brokers else None
            project.services.append(service)


def _container(name: Scalar) -> Container:
    return Container(name.sourced(), image="", entrypoint=(), command=(), environment={}, paths=(), opaque=())


def _combined(runs: Sequence[Mapping[str, ManagedHost]]) -> dict[str, ManagedHost]:
    """Merge the hosts of all playbooks. A file is uncertain if two of them write different content."""
    hosts: dict[str, ManagedHost] = defaultdict(ManagedHost)
    for name, host in (entry for run in runs for entry in run.items()):
        combined = hosts[name]
        combined.addresses |= host.addresses
        combined.files |= host.files
        combined.uncertain |= host.uncertain
        for path, file in host.settings.items():
            if combined.settings.setdefault(path, file).text != file.text:
                combined.uncertain[path] = file.at
    return hosts


def _application_of(path: str) -> str:
    """Return ``telegraf`` for ``/etc/telegraf/telegraf.d/mqtt.conf``, and ``meter`` for ``/etc/meter.ini``."""
    *folders, name = path.split("/")
    own = (folder for folder in reversed(folders) if not _COMMON_FOLDER.fullmatch(folder))
    return next(own, posixpath.splitext(name)[0])
