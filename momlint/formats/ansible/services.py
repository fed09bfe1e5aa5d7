"""Turns the files and API calls on a host into the brokers that run there."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterator

from momlint.base.access import Access
from momlint.formats.ansible.file_modules import product_of
from momlint.formats.ansible.model import Host, Installed
from momlint.formats.containers import Container
from momlint.formats.filesystem import ContainerFiles, Mount, below
from momlint.formats.model import Project, Service
from momlint.source.generated import TextBuilder
from momlint.source.jinja.parsing import part_of
from momlint.source.jinja.rendering import Piece

#: For each product: an image without links of its own, the folder that it reads, and the command for another file.
_LAUNCH = {
    "mosquitto": ("eclipse-mosquitto", "/mosquitto/config", "mosquitto -c {}"),
    "nats": ("nats", "/etc/nats", "nats-server -c {}"),
    "nanomq": ("emqx/nanomq", "/etc/nanomq", "nanomq start --conf {}"),
    "activemq": ("apache/activemq-classic", "/etc/activemq", "activemq console xbean:{}"),
    "qpid": ("qdrouterd", "/etc/qpid-dispatch", "qdrouterd -c {}"),
    "mm2": ("mm2", "/etc/mm2", "connect-mirror-maker {}"),
    "artemis": ("apache/activemq-artemis", "/var/lib/artemis-instance/etc", ""),
    "emqx": ("emqx", "/etc/emqx", ""),
    "vernemq": ("vernemq/vernemq", "/etc/vernemq", ""),
    "rabbitmq": ("rabbitmq", "/etc/rabbitmq", ""),
}


def add_services(project: Project, name: str, host: Host, access: Access) -> None:
    """Add one service for each broker on a host. They share the host's addresses."""
    files = _with_packaged_files(host.files)
    brokers = list(_brokers(files))
    if host.requests and all(kind != "rabbitmq" for kind, _ in brokers):
        brokers.append(("rabbitmq", "/etc/rabbitmq/rabbitmq.conf"))
    own = [_mount(project, name, path, file) for path, file in files.items()] if brokers else []
    addresses = {name.lower(), *host.addresses}
    addresses |= {one.partition(".")[0] for one in addresses if one[:1].isalpha()}
    for index, (kind, main) in enumerate(brokers):
        image, standard, command = _LAUNCH[kind]
        at = files[main].at if main in files else host.requests[0].at
        folder = posixpath.dirname(main).removesuffix("/conf.d")
        # The broker may run in a container that mounts this folder.
        moved = [one._replace(target=f"{standard}/{rest}") for one in own if (rest := below(one.target, folder))]
        paths = sorted({one.target for one in (*moved, *(one for one in own if not below(one.target, folder)))})
        empty = [Mount(f"{one}/conf.d/.empty", at) for one in (folder, standard)]
        words = [at.with_value(word.format(main)).sourced() for word in command.split()]
        label = f"{name}-{kind}-{index + 1}" if index else name
        requests = host.requests if kind == "rabbitmq" else []
        container = Container(at.with_value(label).sourced(), image, (), words, {}, paths, (), kind, requests)
        service = Service(label, container, ContainerFiles([*moved, *own, *empty], folder, access))
        service.networks = {f"ansible/{project.file}": frozenset(addresses)}
        service.shares_network = name if index else None
        service.unmanaged = main not in files or files[main].appended
        project.services.append(service)


def _with_packaged_files(files: dict[str, Installed]) -> dict[str, Installed]:
    """Add the main file of the Mosquitto package, if tasks only write fragments or append to it."""
    own = {path: file for path, file in files.items() if product_of(path, file.text) == "mosquitto"}
    fragment = next((path for path in own if posixpath.dirname(path).endswith(".d")), None)
    if fragment is None:
        return files
    folder, at = posixpath.dirname(fragment), files[fragment].at
    main = next((path for path in own if ".d/" not in path), f"{posixpath.dirname(folder)}/mosquitto.conf")
    file = files.get(main, Installed(at, [], appended=True))
    if not file.appended or re.search(r"(?m)^include_dir", file.text):
        return files
    return {**files, main: file._replace(pieces=[Piece(f"include_dir {folder}\n", at, 0, len(at.value)), *file.pieces])}


def _brokers(files: dict[str, Installed]) -> Iterator[tuple[str, str]]:
    """Yield the product and main file of each broker."""
    paths: dict[str, list[str]] = defaultdict(list)
    for path, file in sorted(files.items(), key=lambda item: (not item[0].endswith((".conf", ".xml")), item[0])):
        if kind := product_of(path, file.text):
            paths[kind].append(path)
    text = "\n".join(file.text for file in files.values())
    names = re.findall(r"""(?m)^[^#\n]*?\b(?:include(?:_dir)? +|import resource=)["']?([^\s"';]+)""", text)
    included = {posixpath.basename(name.rstrip("/")) for name in names}
    for kind, own in paths.items():
        mains = [path for path in own if included.isdisjoint(path.split("/")[-2:]) and ".d/" not in path] or own[:1]
        if kind == "artemis":
            mains = [path for path in mains if path.endswith("/broker.xml")] or mains[:1]
        elif not _LAUNCH[kind][2]:
            mains = mains[:1]
        yield from ((kind, path) for path in mains)


def _mount(project: Project, host: str, path: str, file: Installed) -> Mount:
    owner = file.pieces[0].template if file.pieces else file.at
    builder = TextBuilder(owner._replace(end=owner.start))
    for piece in file.pieces:
        if piece.literal:
            builder.copy(piece.template, piece.start, piece.end)
        else:
            builder.add(piece.text, part_of(piece.template, piece.start, piece.end))
    name = f"{project.file}#{host}{path}"
    generated, project.origins[name] = builder.build(name)
    return Mount(path, file.at, name, file.at.with_value(generated.data.decode()))
