"""Finds the broker configurations that resources render, and groups them by the machine that receives them."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from momlint.readers.formats.config_services import add_service, register_rendered_text
from momlint.readers.formats.filesystem import Mount, container_path, host_mount
from momlint.readers.formats.model import Project
from momlint.readers.formats.strings import Encoded, LocatedString
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.host_names import dns_names, service_names
from momlint.readers.formats.terraform.resources import MACHINES, ResourceInstance, uncertainty
from momlint.readers.formats.terraform.storage import with_storage

#: The arguments that name the file whose content is in the same block.
_DESTINATIONS = ("destination", "filename", "file", "path", "key")
_TEMPLATE_SUFFIX = re.compile(r"\.(?:tftpl|tpl|tmpl|template)(?=\.|$)")
_WRAPPER = re.compile(r"\s*#(?:!|cloud-config)")


class _File(NamedTuple):
    path: str
    content: LocatedString
    kind: str | None
    resource: ResourceInstance


def add_rendered(
    project: Project, run: RootEvaluation, resources: Sequence[ResourceInstance], records: Sequence[ResourceInstance]
) -> None:
    """Add a service for each main configuration file that `resources` render. `records` give further host names."""
    machines: dict[str, list[ResourceInstance]] = {}
    for resource in resources:
        machines.setdefault(_host(resource), []).append(resource)
    for host, owners in machines.items():
        files = [file for owner in owners for file in _files(owner)]
        mains = [file for file in files if file.kind and not any(_includes(other, file) for other in files)]
        if not mains or all(_is_static(file.content) for file in files):
            continue  # Static files are checked on their own, where `fix` can edit them.
        mounts = [register_rendered_text(project, file.path, file.content, file.resource.block.at) for file in files]
        copied = [mount for owner in owners for mount in _copied(owner, run)]
        for main in mains:
            name = main.resource.block.at.with_value(_name(main, host))
            hosts = {host, *dns_names(host, records), *_stated_names(main.resource)} if host else {name.value}
            hosts.update(service_names(main.resource, records))
            visible = [mounts[files.index(main)], *mounts, *copied]
            service = add_service(
                project, name, kind=main.kind or "", mounts=visible, hosts=hosts, access=run.files.access
            )
            service.container = with_storage(service.container, main.resource, records)
            if main.resource.uncertain:
                service.problems.append(uncertainty(main.resource))
        for file in files:
            if file.kind or any(_includes(other, file) for other in files):
                run.consumed.update(file.content.pieces)


def _name(file: _File, host: str) -> str:
    return host.removesuffix(".computed") if host.endswith(".computed") else file.resource.name


def _host(resource: ResourceInstance) -> str:
    """Return the machine that receives a resource's files, or an empty string for Terraform's own machine."""
    owners = (resource, *resource.blocks("provisioner"))
    stated = (connection.string("host") for owner in owners for connection in owner.blocks("connection"))
    return next(filter(None, stated), "" if resource.type.startswith("local_") else resource.host)


def _stated_names(resource: ResourceInstance) -> Iterator[str]:
    yield from map(resource.string, ("name", "hostname", "private_ip", *MACHINES.get(resource.type, ())))
    for network in resource.blocks("networks_advanced"):
        yield network.string("ipv4_address")
        if isinstance(aliases := network.given("aliases"), list):
            yield from (alias for alias in aliases if isinstance(alias, str))


def _copied(resource: ResourceInstance, run: RootEvaluation) -> Iterator[Mount]:
    for block in (*resource.blocks("provisioner"), *resource.blocks("upload")):
        source, target = block.string("source"), block.string("destination") or block.string("file")
        if source and target:
            at = block.at("source").with_value(source)
            yield host_mount(container_path("/", target), at, run.files.access, run.folder)


def _files(resource: ResourceInstance) -> Iterator[_File]:
    """Yield the texts in a resource that may be config files. Each is named after its destination or its template."""
    for path, content in _texts(resource, ""):
        # A start-up script is not a configuration, but it may contain a template that is one.
        if _WRAPPER.match(content):
            groups = groupby(content.pieces, lambda piece: piece.source.file)
            parts = [("", LocatedString(pieces)) for file, pieces in groups if file != content.pieces[0].source.file]
        else:
            parts = [(path, content)]
        for name, part in parts:
            template = _TEMPLATE_SUFFIX.sub("", part.pieces[0].source.file)
            names = [
                candidate for candidate in (name, template) if candidate and not candidate.endswith(MODULE_SUFFIXES)
            ]
            kinds = (
                resource.scope.run.products.kind_of(candidate, part.encode(errors="replace")) for candidate in names
            )
            if names:
                yield _File(container_path("/", names[0]), part, next(filter(None, kinds), None), resource)


def _texts(value: Any, path: str) -> Iterator[tuple[str, LocatedString]]:
    """Yield the texts of several lines in a value, each with its file name if one is stated."""
    if isinstance(value, Encoded) and not path.endswith(".json"):
        yield from _texts(value.decoded if isinstance(value.decoded, str) else None, path)
    # A single line counts only if it has a file name and starts like JSON or XML.
    elif isinstance(value, LocatedString) and ("\n" in value or (path and value.startswith(("{", "<")))):
        yield path, value
    elif isinstance(value, list):
        for item in value:
            if not isinstance(item, ResourceInstance):
                yield from _texts(item, "")
    elif isinstance(value, Body | dict):
        entries: Mapping[str, Any] = {key: value[key] for key in value if key not in ("triggers", "triggers_replace")}
        stated = next((entries[key] for key in _DESTINATIONS if isinstance(entries.get(key), str)), "")
        for key, item in entries.items():
            if not isinstance(item, Body):
                yield from _texts(item, key if "." in key else stated)


def _is_static(content: LocatedString) -> bool:
    return content == content.pieces[0].source.text.text


def _includes(parent: _File, child: _File) -> bool:
    """Return whether one file has an include directive for another file or for its folder."""
    if parent is child:
        return False
    targets = re.findall(
        r"""(?m)^[ \t]*(?:include(?:_dir)?|acl_file|<import resource=)[ \t"']+([^\s"']+)""", parent.content
    )
    paths = {container_path(posixpath.dirname(parent.path), target) for target in targets}
    return not paths.isdisjoint((child.path, posixpath.dirname(child.path)))
