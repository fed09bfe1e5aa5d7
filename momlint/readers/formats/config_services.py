"""Builds the service for a broker whose configuration Terraform or CloudFormation renders."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from momlint.base.access import Access
from momlint.base.labels import reserve
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles, Mount
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.strings import LocatedString, concatenate
from momlint.source.values import Scalar

AMAZON_MQ_DOMAIN = r"\.mq\.(?:[\w-]{1,40}|\$\{[^{}]*\})\.(?:amazonaws\.com|on\.aws|\$\{[^{}]*\})"
_AFTER_ID = re.compile(rf"(?<=\.computed)(?:-[12])?{AMAZON_MQ_DOMAIN}")


def symbolic_host(name: str) -> str:
    """Return the host name that stands for the future address of a resource."""
    return re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-") + ".computed"


def register_rendered_text(project: Project, path: str, content: LocatedString, at: Scalar) -> Mount:
    """Record in `project` where a rendered text comes from. Return the text as a mount."""
    name = f"{project.file}#{len(project.origins)}{path}"
    project.origins[name] = (content or LocatedString([at.with_value("\n")])).origin(name)
    return Mount(path, at, name, at.with_value(str(content)))


def add_service(
    project: Project, name: Scalar, kind: str, mounts: Sequence[Mount], hosts: Iterable[str], access: Access
) -> Service:
    """Add a broker whose configuration is the first of `mounts`."""
    unique = reserve(name.value, {service.name for service in project.services})
    paths = [mount.target for mount in mounts]
    container = Container(
        service=name.with_value(unique).sourced(),
        image=kind,
        entrypoint=(),
        command=(),
        environment={},
        paths=paths,
        opaque=(),
        product=kind,
        config=paths[0],
    )
    networks = {project.file: frozenset(host.lower() for host in hosts if host)}
    project.services.append(Service(unique, container, ContainerFiles(mounts, "/", access), networks=networks))
    return project.services[-1]


def with_symbolic_hosts(text: LocatedString) -> LocatedString:
    """Shorten each host name that is built from an Amazon MQ broker's id to that id, which is a symbolic host."""
    bounds = [0, *(bound for match in _AFTER_ID.finditer(text) for bound in match.span()), len(text)]
    return concatenate(map(text.cut, bounds[::2], bounds[1::2]))
