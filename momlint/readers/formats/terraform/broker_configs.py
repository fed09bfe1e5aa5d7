"""Finds the broker configurations that resources render, and groups them by the machine that receives them.

`with_storage` works out what such a broker keeps when its Docker container, pod or machine is restarted.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from momlint.readers.formats.config_services import add_service, register_rendered_text
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import Mount, Volume, container_path, host_mount, is_host_path_lasting
from momlint.readers.formats.model import Project
from momlint.readers.formats.strings import Encoded, LocatedString
from momlint.readers.formats.terraform import MODULE_SUFFIXES
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.host_names import dns_names, pods_that_mount, service_names
from momlint.readers.formats.terraform.resources import MACHINES, ResourceInstance, uncertainty

#: The arguments that name the file whose content is in the same block.
_DESTINATIONS = ("destination", "filename", "file", "path", "key")
_TEMPLATE_SUFFIX = re.compile(r"\.(?:tftpl|tpl|tmpl|template)(?=\.|$)")
_WRAPPER = re.compile(r"\s*#(?:!|cloud-config)")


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


class _File(NamedTuple):
    path: str
    content: LocatedString
    kind: str | None
    resource: ResourceInstance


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


def with_storage(container: Container, owner: ResourceInstance, resources: Sequence[ResourceInstance]) -> Container:
    """Add the volumes of the container that gets its configuration from `owner`, if `resources` show them.

    A machine stays unknown, because its start script may run the broker in a container.
    """
    if owner.type == "docker_container":
        has_host_name = owner.given("hostname") is not None or owner.string("network_mode") == "host"
        is_known = _are_known(owner, "volumes", "mounts") and isinstance(owner.given("tmpfs"), dict | None)
        is_known &= not any(volume.given("from_container") for volume in owner.blocks("volumes"))
        return container._replace(
            platform="docker",
            working_dir=owner.string("working_dir"),
            volumes=[*_docker_volumes(owner)] if is_known else None,
            has_stable_host_name=has_host_name,
        )
    pods = [*pods_that_mount(owner, resources)]
    if len(pods) != 1:
        return container
    ((workload, pod),) = pods
    return next((_in_pod(container, workload, spec) for spec in pod.blocks("spec")), container)


def _are_known(body: Body, *names: str) -> bool:
    """Return whether the nested blocks of these types depend on no unknown value."""
    return all(isinstance(body.given(name), list | None) for name in names)


def _target(block: Body, name: str) -> str:
    return container_path("/", block.string(name) or "${path}")


def _docker_volumes(resource: ResourceInstance) -> Iterator[Volume]:
    for block in resource.blocks("volumes"):
        has_source = block.given("volume_name") is not None or block.given("host_path") is not None
        yield _docker_volume(block, "container_path", block.string("host_path") if has_source else None)
    for block in resource.blocks("mounts"):
        yield _docker_volume(block, "target", None if block.given("source") is None else block.string("source"))
    for path in resource.given("tmpfs") or ():
        yield Volume(container_path("/", path), resource.at("tmpfs"), is_lasting=False)


def _docker_volume(block: Body, target_key: str, source: str | None) -> Volume:
    target, at = _target(block, target_key), block.at(target_key)
    if block.given("read_only") is True:
        return Volume(target, at, is_lasting=False, is_read_only=True)
    return Volume(target, at, False if source is None else is_host_path_lasting(source))


def _in_pod(container: Container, workload: ResourceInstance, spec: Body) -> Container:
    """Return the container with its pod's volumes, and with whether its host name is stable.

    The volumes are not set if the broker's container is ambiguous or its mounts are unknown.
    """
    has_own_name = not workload.type.startswith(("kubernetes_deployment", "kubernetes_daemon_set"))
    container = container._replace(
        platform="kubernetes",
        has_stable_host_name=has_own_name or spec.given("hostname") is not None or spec.given("host_network") is True,
    )
    definitions = spec.blocks("container")
    brokers = [definition for definition in definitions if container.product in definition.string("image")]
    candidates = brokers or definitions
    if len(candidates) != 1 or not _are_known(candidates[0], "volume_mount"):
        return container
    (definition,) = candidates
    claims = {
        metadata.string("name")
        for outer in workload.blocks("spec")
        for template in outer.blocks("volume_claim_template")
        for metadata in template.blocks("metadata")
    }
    declared = {volume.string("name"): volume for volume in spec.blocks("volume")}
    volumes = [_pod_volume(mount, claims, declared) for mount in definition.blocks("volume_mount")]
    return container._replace(volumes=volumes, working_dir=definition.string("working_dir"))


def _pod_volume(mount: Body, claims: set[str], declared: dict[str, Body]) -> Volume:
    """Convert a ``volume_mount``. `claims` names the claim templates, and `declared` has the pod's volumes."""
    name, target, at = mount.string("name"), _target(mount, "mount_path"), mount.at("mount_path")
    kinds = {*declared[name].names()} if name in declared and name else set()
    if mount.given("read_only") is True or kinds & {"config_map", "secret", "projected", "downward_api"}:
        return Volume(target, at, is_lasting=False, is_read_only=True)
    if name and (name in claims or kinds & {"persistent_volume_claim", "nfs"}):
        return Volume(target, at, is_lasting=True, name="" if "nfs" in kinds else name)
    return Volume(target, at, False if kinds & {"empty_dir", "ephemeral"} else None)
