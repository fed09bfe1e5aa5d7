"""Turns the files and API calls on a host into the brokers that run there."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterator

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.readers.formats.ansible.broker_files import included_paths, product_of
from momlint.readers.formats.ansible.model import Installed, ManagedHost
from momlint.readers.formats.containers import Container, on_host
from momlint.readers.formats.filesystem import ContainerFiles, Mount, below
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.packaging import HostInstallation
from momlint.source.generated_text import TextBuilder
from momlint.source.jinja.parsing import part_of

#: The main file of a product that describes no installation is read directly.
_UNKNOWN = HostInstallation("", "/etc")
_CONTAINER_START = re.compile(
    r"(?:docker|podman)[_ -](?:container|compose|stack|swarm_service|run|create)\b|_compose_v2"
)


def starts_containers(project: Project) -> bool:
    """Return whether a project's tasks or templates start a container, which may be a broker's."""
    return any(_CONTAINER_START.search(text.text) for text in project.texts.values())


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
