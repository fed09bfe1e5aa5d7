"""Finds the brokers that a script starts on the user's machine, directly or with ``docker run``.

`volumes_of` works out what such a container keeps when it is recreated.
"""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.compose.images import add_image
from momlint.readers.formats.containers import Container, on_host
from momlint.readers.formats.filesystem import (
    ContainerFiles,
    ContainerPaths,
    Mount,
    Volume,
    below,
    container_path,
    host_mount,
    is_host_name_stable,
    is_host_path_lasting,
)
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.scripts.certainty import open_guards
from momlint.readers.formats.scripts.runs import moved, overlay
from momlint.readers.formats.scripts.shell.expansion import ARGUMENT
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.state import Disk, ProgramCall
from momlint.readers.formats.scripts.shell.strings import Str
from momlint.readers.formats.scripts.shell.wrappers import docker_command
from momlint.readers.formats.unread_workloads import RUN_SWITCHES
from momlint.source.origin import Sourced


class BrokerLaunch(NamedTuple):
    """A broker that a call starts. `written` are the generated files that it sees.

    It is `needed` if the call shows links that the broker's config file alone does not show.
    """

    call: ProgramCall
    service: Service
    written: list[Str]
    needed: bool


def launches(project: Project, calls: list[ProgramCall], disk: Disk) -> Iterator[BrokerLaunch]:
    """Yield the brokers that calls start. A restart with the same name or command replaces the earlier start."""
    servers = disk.products.scripts.servers
    latest: dict[object, ProgramCall] = {}
    for call in calls:
        command, rest = docker_command(call.words)
        if command in ("run", "create"):
            name = CommandOptions(rest, switches=RUN_SWITCHES, mixed=False).text("name", call.line)
            latest[call.state.target, name] = call
        elif call.program in servers and disk.products.starts_broker([word.value for word in call.words]):
            environment = tuple((key, value.value) for key, value in call.state.environment().items())
            latest[call.state.target, call.line, call.state.folder, environment] = call
    names: set[str] = set()
    for call in latest.values():
        start = _process if call.program in servers else _launch_container
        if launch := start(project, call, disk, names):
            yield launch


def _has_link_flag(call: ProgramCall, products: Products) -> bool:
    return re.search(rf" --?(?:{products.scripts.link_flags})\b", call.line) is not None


def _sourced(word: Str) -> Sourced:
    return word.scalar().sourced()


def _process(project: Project, call: ProgramCall, disk: Disk, names: set[str]) -> BrokerLaunch | None:
    """Return the broker that a call starts as a plain process, or None if its config cannot be read.

    `names` holds the service names that are already taken.
    """
    products, server = disk.products, disk.products.scripts.servers[call.program]
    # Split each `--flag=value` into two words.
    words = [part for word in call.words for part in word.find_all(r"(?s)^-[\w-]+(?==)|(?<==).+|^.*")]
    if words[-1].text == f"${{{ARGUMENT}1}}" and not words[-2].value.startswith("-"):
        words.pop()  # A final "$@" is empty by default.
    flags = {flag.value.lstrip("-"): value for flag, value in pairwise(words) if flag.value.startswith("-")}
    config = flags.get("c") or flags.get("config") or flags.get("config-file")
    if server.has_config_operand:
        config = next((word for word in words[1:] if not word.value.startswith("-")), None)
    content = call.state.read(config.value, disk) if config else None
    # Skip a broker whose config is unknown or empty, and a process that runs inside a container.
    if (config and (content is None or not content.value)) or call.state.target.container:
        return None
    path = call.state.path(config.value) if config else ""
    if path and path not in call.state.files:
        path = disk.locate(path)
    host, port = call.state.target.host, flags.get("p") or flags.get("port")
    name_option = flags.get("n") or flags.get("name") or flags.get("server_name")
    default = ""
    if path:
        default = products.stem_of(path)
    elif port and port.known:
        default = f"{server.image}-{port.text}"
    if name_option and name_option.known:
        name = reserve(name_option.text, names)
    else:
        name = reserve(host or default or products.stem_of(project.file), names)
    command = [_sourced(word.with_value(path) if word is config else word) for word in words]
    environment = {key: _sourced(value) for key, value in call.state.environment().items()}
    label = _sourced(words[0].with_value(name))
    container = on_host(
        Container(
            service=label,
            image=server.image,
            entrypoint=(),
            command=command,
            environment=environment,
            paths=(),
            opaque=(),
            is_process=True,
        )
    )
    service = Service(name, container, disk.files, shares_network=None if host else "host")
    service.networks = {"": frozenset([host.lower()])} if host else {}
    # Other files in the script's folder belong to other brokers, unless this config includes them.
    includes = server.reads_other_files or (content is not None and "include" in content.value)
    written = {key: text for key, text in call.state.files.items() if key == path or includes}
    overlay(project, service, base=disk.files, written=written, folder=call.state.folder, products=products)
    uses_variables = content is not None and not environment.keys().isdisjoint(re.findall(r"\$(\w+)", content.value))
    is_changed = bool(path and (port or written or uses_variables or not products.may_be_config(path)))
    return BrokerLaunch(call, service, [*filter(None, written.values())], is_changed or _has_link_flag(call, products))


def _launch_container(project: Project, call: ProgramCall, disk: Disk, names: set[str]) -> BrokerLaunch | None:
    """Start the broker of a ``docker run``, and reserve its name in `names`.

    Return None if the call runs another image or a client command.
    """
    options = CommandOptions(docker_command(call.words)[1], switches=RUN_SWITCHES, mixed=False)
    products, scripts = disk.products, disk.products.scripts
    only_links = re.search(f"(?:{scripts.link_programs}) ", call.line)
    if not options.operands or not (only_links or _may_start_broker(options, products)):
        return None
    image = options.operands[0]
    label = options.get("name") or options.get("h hostname") or image.with_value(products.stem_of(project.file))
    name = reserve(call.state.target.host or (label.text if label.known else products.stem_of(project.file)), names)
    service, files, written = _service(project, call, disk, options, label.with_value(name))
    files = add_image(project, service, files, image.scalar(), products)
    overlay(project, service, base=files, written=written, folder=files.working_dir, products=products)
    distribution = products.distributions.of_image(image.text)
    is_known = distribution or re.search(products.kind_pattern, image.text)
    if not (is_known or only_links or products.broker_in(service.container, service.files)):
        names.discard(name)
        return None
    has_config = any(map(products.may_be_config, service.container.paths))
    is_linked = options.get("network net link") or _has_link_flag(call, products) or "BRIDGE" in call.line
    can_link = distribution is None or distribution.reader in products.kinds
    is_needed = bool(only_links or (can_link and (has_config or is_linked)))
    return BrokerLaunch(call, service, [*filter(None, written.values())], is_needed)


def _may_start_broker(options: CommandOptions, products: Products) -> bool:
    """Return whether the image of a ``docker run`` suggests a product, and its command is not that of a tool."""
    image, *command = (word.text for word in options.operands)
    if not products.distributions.is_mentioned(image):
        return False
    if not command or command[0].startswith("-") or products.starts_broker(command):
        return True
    if products.distributions.of_container(image, command):
        return True
    return command[0].endswith(("sh", "server")) and posixpath.basename(command[0]) not in products.scripts.tools


def other_containers(project: Project, calls: list[ProgramCall], disk: Disk) -> Iterator[Service]:
    """Yield the containers that calls certainly start with variables or mounts, and whose image is not a broker's."""
    products, names = disk.products, {service.name for service in project.services}
    for call in calls:
        command, rest = docker_command(call.words)
        options = CommandOptions(rest if command in ("run", "create") else [], switches=RUN_SWITCHES, mixed=False)
        if not options.operands or not options.get("e env env-file v volume mount") or open_guards(call):
            continue
        image = options.operands[0]
        label = options.get("name") or image.with_value(re.sub(r"[:@].*", "", image.text.rpartition("/")[2]))
        if label.text not in names and not products.distributions.of_image(image.text):
            names.add(label.text)
            service, _, written = _service(project, call, disk, options, label.with_value(label.text))
            if not written:  # The repository does not have the files that the script writes.
                yield service


def _service(
    project: Project, call: ProgramCall, disk: Disk, options: CommandOptions, name: Str
) -> tuple[Service, ContainerFiles, dict[str, Str | None]]:
    """Return the container of a ``docker run``, its files, and those among them that the script has written."""
    image, *command = options.operands
    mounts = []
    written: dict[str, Str | None] = {}
    for source, target in _volumes(options):
        mounts.append(_mount(call, disk, source, target))
        written |= moved(call.state.files, call.state.path(source.value), target)
    files = ContainerFiles(
        sorted(mounts, key=lambda mount: -len(mount.target)), options.text("w workdir", "/"), disk.files.access
    )
    problems = [*_swarm_gaps(options, name.value)]
    container = Container(
        service=_sourced(name),
        image=image.text,
        entrypoint=[_sourced(word) for word in options.all("entrypoint") if word.value],
        command=[_sourced(word) for word in command],
        environment=dict(_environment(call, options, disk)),
        paths=ContainerPaths(files, problems),
        opaque=[mount.at.with_value(mount.target).sourced() for mount in mounts if mount.unknown],
        platform="docker",
        working_dir=options.text("w workdir"),
        volumes=volumes_of(options),
        has_stable_host_name=keeps_host_name(options),
    )
    service = Service(name.value, container, files, problems=problems)
    _connect(service, options, os.path.dirname(project.file), call.state.target.host)
    return service, files, written


def _swarm_gaps(options: CommandOptions, name: str) -> Iterator[Problem]:
    """Report the options of ``docker service create`` that are not modelled."""
    for flag, value in options.given:
        # The gaps are Swarm configs, and the options that may give a number of replicas other than one.
        if flag == "config" or (flag == "replicas" and value.value != "1") or (flag, value.value) == ("mode", "global"):
            message = phrase("swarm-flag", flag=flag, name=name)
            yield value.scalar().problem(message, "describe the service in a Compose file")


def _volumes(options: CommandOptions) -> Iterator[tuple[Str, str]]:
    """Yield the source and the target of each ``--volume`` and ``--mount``."""
    for volume in options.all("v volume"):
        if len(parts := volume.find_all("[^:]+")) > 1:
            yield parts[0], posixpath.normpath(parts[1].text)
    for mount in options.all("mount"):
        source = re.search(r"\b(?:source|src)=([^,]+)", mount.value)
        if source and (target := re.search(r"\b(?:target|dst|destination)=([^,]+)", mount.text)):
            yield mount.cut(*source.span(1)), posixpath.normpath(target[1])


def _mount(call: ProgramCall, disk: Disk, source: Str, target: str) -> Mount:
    root, at = disk.files.mounts[0], source.scalar()
    inside = below(disk.locate(call.state.path(source.value)), root.target)
    if inside is None or not source.known or not source.value.startswith((".", "/")):
        return Mount(target, at, unknown=phrase("source-not-in-repository"))
    return host_mount(target, at.with_value(inside or "."), disk.files.access, root.name)


def _environment(call: ProgramCall, options: CommandOptions, disk: Disk) -> Iterator[tuple[str, Sourced]]:
    """Yield the variables of a container, lowest precedence first. The name ``*`` marks an unreadable file."""
    entries = [
        host_name.join([host_name.with_value("HOSTNAME="), host_name]) for host_name in options.all("h hostname")
    ]
    for file in options.all("env-file"):
        content = call.state.read(file.value, disk)
        entries += content.find_all(r"(?m)^\w[^\r\n]*") if content else [file.with_value("*=")]
    for entry in entries + options.all("e env"):
        name, equals, _ = entry.value.partition("=")
        value = entry.cut(len(name) + 1) if equals else call.state.environment().get(name, entry.unknown(name))
        yield name, _sourced(value)


def _connect(service: Service, options: CommandOptions, folder: str, host: str) -> None:
    """Set a container's networks, published ports and extra host names. `host` is the remote machine, if any."""
    networks = [option.text for option in options.all("network net")] or [f"{folder}/bridge"]
    hosts = frozenset(option.text.lower() for option in options.all("name h hostname network-alias net-alias ip"))
    if host:
        service.networks = {"": frozenset([host.lower()])}
    elif "host" in networks:
        service.shares_network = "host"
    else:
        service.networks = dict.fromkeys(networks, hosts)
        ports = (
            re.search(r"(?:^|:)([0-9]{1,5}):([0-9]{1,5})(?:/tcp)?$", option.text) for option in options.all("p publish")
        )
        service.published = {int(match[1]): int(match[2]) for match in ports if match}
    links = (option.text.lower().partition(":") for option in options.all("link"))
    added = (option.text.lower().replace("=", ":").partition(":") for option in options.all("add-host"))
    service.extra_hosts = {alias: name for name, _, alias in links if alias} | {name: to for name, _, to in added}


def volumes_of(options: CommandOptions) -> list[Volume] | None:
    """Return the volumes of a container, or None if it takes some from another container."""
    return None if options.get("volumes-from") else [*_container_mounts(options)]


def keeps_host_name(options: CommandOptions) -> bool | None:
    """Return whether a recreated container has the same host name."""
    host_name, network = options.text("h hostname"), options.text("network net")
    if not host_name and "host" in (network, options.text("uts")):
        return True
    if not host_name and (options.get("pod") or network.startswith(("container:", "$"))):
        return None
    return is_host_name_stable(host_name)


def _container_mounts(options: CommandOptions) -> Iterator[Volume]:
    """Yield the mounts of ``--volume``, ``--mount`` and ``--tmpfs``. An anonymous volume or a tmpfs has no source."""
    for option in options.all("v volume"):
        source, *rest = option.text.split(":")
        if rest:
            yield _volume(option, source, rest[0], is_read_only="ro" in "".join(rest[1:]).split(","))
        else:
            yield _volume(option, "", source, is_read_only=False)
    for option in options.all("mount"):
        fields = {key: value for key, _, value in (field.partition("=") for field in option.text.split(","))}
        source = fields.get("source") or fields.get("src", "")
        target = fields.get("target") or fields.get("dst") or fields.get("destination") or option.text
        is_read_only = any(fields.get(key, "false") not in ("false", "0") for key in ("readonly", "ro"))
        yield _volume(option, source, target, is_read_only=is_read_only)
    for option in options.all("tmpfs"):
        yield _volume(option, "", option.text.partition(":")[0], is_read_only=False)


def _volume(option: Str, source: str, target: str, *, is_read_only: bool) -> Volume:
    path, at = container_path("/", target), option.scalar()
    if is_read_only:
        return Volume(path, at, is_lasting=False, is_read_only=True)
    if not source:
        # A variable may hold both the source and the target.
        return Volume(path, at, None if "$" in target else False)
    name = source if re.fullmatch(r"\w[\w.-]*", source) else ""
    return Volume(path, at, is_host_path_lasting(source), name, source=name and f"volume {name}/")
