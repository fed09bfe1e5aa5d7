"""Reads the Services in the chart's ``extraResources``, and reports other entries that may affect routing."""

from __future__ import annotations

import re

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.source.values import Table, walk

#: Matches ``key.path=value`` in a stream that copies messages, another server, or a Service that was not read.
_ROUTING = re.compile(
    r"^spec\.(?:mirror|sources|republish)\b|\b(?:mirror|sources|republish)\"?:|--(?:mirror|source|republish|routes)\b"
    r"|image[=:] *(?:\S*/)?nats(?::|$)|kind[=:] *Service\b|^\$tplYaml\w*=\s*\{\{-? *(?:include|tpl|toYaml)"
)
_LINK_PORTS = ("leafnodes", "cluster", "gateway", "websocket", "mqtt")


def read_extra_resources(values: Table, config: Table) -> tuple[list[str], list[Problem]]:
    """Return the additional host names of a release, and a problem for each entry that is not read."""
    names, problems = [], []
    ports = {key: block.string("port") for key in _LINK_PORTS if isinstance(block := config.get(key), Table)}
    for entry in values.entries("extraResources"):
        hosts = _hosts(entry, ports) if isinstance(entry, Table) and entry.get("kind") else None
        if hosts is not None:
            names += hosts
        elif at := next(
            (scalar for path, scalar in walk(entry) if _ROUTING.search(f"{'.'.join(path)}={scalar.value}")), None
        ):
            message = phrase("extra-resource")
            problems.append(at._replace(end=at.start).problem(message, "check the output of `helm template` instead"))
    return names, problems


def _hosts(resource: Table, ports: dict[str, str]) -> list[str] | None:
    """Return the names of a Service for the release's link ports. Return None for anything that needs rendering."""
    if resource.string("kind") != "Service" or "externalName" in (spec := resource.table("spec")):
        return None
    pairs = [
        (service_port.string("port"), service_port.string("targetPort") or service_port.string("port"))
        for service_port in tables(spec, "ports")
    ]
    links = [(port, ports.get(target, target)) for port, target in pairs if ports.get(target, target) in ports.values()]
    if not links:
        return []
    metadata = resource.table("metadata")
    if isinstance(metadata.get("name"), Table) or any(port != target for port, target in links):
        return None
    return [metadata.string("name"), *outer_names(resource)]


def outer_names(service: Table) -> list[str]:
    """Return the names and addresses of a Service outside its cluster."""
    annotations = service.table("metadata").table("annotations")
    names = [name for key in annotations if key.endswith("/hostname") for name in annotations.string(key).split(",")]
    return [name.strip(" .") for name in (*names, service.table("spec").string("loadBalancerIP")) if name]
