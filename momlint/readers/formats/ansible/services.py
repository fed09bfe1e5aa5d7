"""Turns the files and API calls on a host into the brokers and the clients that run there.

The settings files of clients are rendered in a run of their own, after that for the brokers. A client's task therefore
never makes a broker incomplete.
"""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.base.loading import load
from momlint.readers.formats.ansible.broker_files import SETTINGS, host_path, included_paths, product_of
from momlint.readers.formats.ansible.file_modules import file_content, inline_content, sources_of
from momlint.readers.formats.ansible.tasks import Installed, ManagedHost, Task
from momlint.readers.formats.containers import Container, on_host
from momlint.readers.formats.filesystem import ContainerFiles, Mount, below
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.packaging import HostInstallation
from momlint.source.generated_text import TextBuilder
from momlint.source.jinja.filters import to_bool
from momlint.source.jinja.parsing import part_of
from momlint.source.values import Scalar

#: The parts of a path that do not name an application.
_COMMON_FOLDER = re.compile(r"|etc|opt|srv|usr|local|var|lib|data|\.?conf(?:ig)?|.*\.d|.*\$.*")

#: The main file of a product that describes no installation is read directly.
_UNKNOWN = HostInstallation("", "/etc")
_CONTAINER_START = re.compile(
    r"(?:docker|podman)[_ -](?:container|compose|stack|swarm_service|run|create)\b|_compose_v2"
)


def add_services(
    project: Project, name: str, host: ManagedHost, access: Access, products: Products, *, is_native: bool
) -> None:
    """Add one service for each broker on a host. They share its addresses, and its folders if `is_native`."""
    files = _with_packaged_files(host, products)
    brokers = list(_brokers(files, host.started, products))
    unread = {path: gap for path, gap in host.started.items() if all(path != main for _, main in brokers)}
    for problem in (unread | host.unknown).values():
        if problem not in project.problems:
            project.problems.append(problem)
    for modules in products.ansible.modules:
        if host.requests[modules.product] and all(kind != modules.product for kind, _ in brokers):
            brokers.append((modules.product, modules.config))
    mounts = [register_rendered_file(project, name, path, file) for path, file in files.items()] if brokers else []
    for index, (kind, main) in enumerate(brokers):
        # `standard` is the product's usual config folder, and `main` the path of this broker's main file.
        image, standard, command = products.ansible.installations.get(kind, _UNKNOWN)[:3]
        requests = host.requests[kind]
        at = files[main].at if main in files else requests[0].at
        folder = posixpath.dirname(main).removesuffix("/conf.d")
        # The broker may run in a container that mounts this folder.
        moved = [
            mount._replace(target=f"{standard}/{rest}") for mount in mounts if (rest := below(mount.target, folder))
        ]
        outside = [mount for mount in mounts if not below(mount.target, folder)]
        paths = sorted({mount.target for mount in (*moved, *outside)})
        empty = [Mount(f"{config_folder}/conf.d/.empty", at) for config_folder in (folder, standard)]
        words = [at.with_value(word.format(main)).sourced() for word in command.split()]
        label = f"{name}-{kind}-{index + 1}" if index else name
        container = Container(
            service=at.with_value(label).sourced(),
            image=image,
            entrypoint=(),
            command=words,
            environment={},
            paths=paths,
            opaque=(),
            product=kind,
            requests=requests,
            config="" if image else main,
            has_packaged_config=main not in files or files[main].appended,
        )
        container = on_host(container) if is_native else container
        service = Service(label, container, ContainerFiles([*moved, *mounts, *empty], folder, access))
        service.networks = host_networks(project, name, host)
        service.shares_network = name if index else None
        service.unmanaged = container.has_packaged_config
        project.services.append(service)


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


def starts_containers(project: Project) -> bool:
    """Return whether a project's tasks or templates start a container, which may be a broker's."""
    return any(_CONTAINER_START.search(text.text) for text in project.texts.values())


def host_networks(project: Project, name: str, host: ManagedHost) -> dict[str, frozenset[str]]:
    """Return the names of a host on the network of its inventory."""
    addresses = {name.lower(), *host.addresses}
    addresses |= {address.partition(".")[0] for address in addresses if address[:1].isalpha()}
    return {f"ansible/{project.file}": frozenset(addresses)}


def _with_packaged_files(host: ManagedHost, products: Products) -> dict[str, Installed]:
    """Return a host's files, together with the default files that the brokers' packages install."""
    files = host.files
    for kind, installation in products.ansible.installations.items():
        if installation.with_packaged_files:
            configs = [path for path, file in files.items() if product_of(path, file.text, products) == kind]
            # A file that a unit names is a main file, even in a folder such as `conf.d`.
            configs = [path for path in configs if path not in host.started or ".d/" not in path]
            files = load(installation.with_packaged_files)(files, configs)
    return files


def _brokers(files: dict[str, Installed], started: Collection[str], products: Products) -> Iterator[tuple[str, str]]:
    """Yield the product and main file of each broker."""
    paths: dict[str, list[str]] = defaultdict(list)
    for path, file in sorted(files.items(), key=lambda item: (not item[0].endswith((".conf", ".xml")), item[0])):
        if kind := product_of(path, file.text, products):
            paths[kind].append(path)
    included = {posixpath.basename(name) for name in included_paths(files.values())}
    for kind, configs in paths.items():
        fragments = {path for path in configs if ".d/" in path or not included.isdisjoint(path.split("/")[-2:])}
        mains = [path for path in configs if path in started or path not in fragments] or configs[:1]
        installation = products.ansible.installations.get(kind, _UNKNOWN)
        if installation.main:
            mains = [path for path in mains if path.endswith(f"/{installation.main}")] or mains[:1]
        elif not installation.command:
            mains = mains[:1]
        yield from ((kind, path) for path in mains)


def register_rendered_file(project: Project, host: str, path: str, file: Installed) -> Mount:
    """Record in `project` which template each part of a rendered file comes from. Return the file as a mount."""
    owner = file.pieces[0].template if file.pieces else file.at
    builder = TextBuilder(owner._replace(end=owner.start))
    for piece in file.pieces:
        if piece.literal:
            builder.copy(piece.template, piece.start, piece.end)
        else:
            builder.add(piece.text, part_of(piece.template, piece.start, piece.end), piece.definition)
    name = f"{project.file}#{host}{path}"
    generated, project.origins[name] = builder.build(name)
    return Mount(path, file.at, name, file.at.with_value(generated.data.decode()))
