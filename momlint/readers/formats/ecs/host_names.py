"""Finds the names that Cloud Map, Service Connect, load balancers and Route 53 give to an ECS service."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from momlint.readers.formats.config_services import symbolic_host
from momlint.readers.formats.ecs.resources import AwsResource, EcsResources, integer, known, tables
from momlint.readers.formats.resources import REFERENCE
from momlint.source.values import Scalar, Table, Value

_UNKNOWN_DOMAIN = "${domain}"


class HostName(NamedTuple):
    """A name, which may have placeholders. If it has a `port`, it forwards that to the container port `target`."""

    name: str
    port: int | None = None
    target: int | None = None


def host_names(service: AwsResource, task: AwsResource, resources: EcsResources) -> Iterator[HostName]:
    """Yield the names that lead to the tasks of a service."""
    for registry in resources.referenced(service.properties.get("serviceregistries")):
        yield HostName(f"{registry.properties.string('name')}.{_domain(registry.properties, resources)}")
    for config in tables(service.properties, "serviceconnectconfiguration"):
        if config.string("enabled").lower() != "false":
            yield from _service_connect(config, task, resources)
    for entry in tables(service.properties, "loadbalancers"):
        for group in resources.referenced(entry.get("targetgrouparn")):
            for listener in resources.referrers(group, "listener"):
                ports = integer(listener.properties, "port"), integer(entry, "containerport")
                for balancer in resources.referenced(listener.properties.get("loadbalancerarn")):
                    yield from (HostName(name, *ports) for name in _balancer_names(balancer, resources))


def with_attributes(value: Scalar, resources: EcsResources, hosts: set[str]) -> Scalar:
    """Fill in the attributes that AWS computes. A load balancer's address stays unknown unless it is in `hosts`."""

    def attribute(match: re.Match[str]) -> str:
        resource, name = resources.find(match[1]), match[1].rpartition(".")[2]
        if resource and name in ("dns_name", "DNSName") and _balancer_host(resource) in hosts:
            return _balancer_host(resource)
        if resource and name in ("repository_url", "RepositoryUri"):
            return f"dkr.ecr.computed/{resource.properties.string('name')}"
        if resource and name == "Name":
            return resource.properties.string("name") or match[0]
        return match[0]

    text = REFERENCE.sub(attribute, value.value)
    return value if text == value.value else value.with_value(text)


def _domain(value: Value, resources: EcsResources) -> str:
    domains = (resource for resource in resources.referenced(value) if resource.kind in ("namespace", "zone"))
    return next((resource.properties.string("name").rstrip(".") for resource in domains), "") or _UNKNOWN_DOMAIN


def _service_connect(config: Table, task: AwsResource, resources: EcsResources) -> Iterator[HostName]:
    """Yield a host name for each client alias of Service Connect, with the alias's port and the container's port."""
    domain = known(config, "namespace")
    if not domain or domain.startswith("arn:"):
        domain = _domain(config.get("namespace"), resources)
    mappings = (
        mapping
        for container in tables(task.properties, "containerdefinitions")
        for mapping in tables(container, "portmappings")
    )
    targets = {mapping.string("name"): integer(mapping, "containerport") for mapping in mappings}
    for entry in tables(config, "services"):
        port_name = entry.string("portname")
        default = f"{entry.string('discoveryname') or port_name}.{domain}"
        for alias in tables(entry, "clientaliases"):
            yield HostName(alias.string("dnsname") or default, integer(alias, "port"), targets.get(port_name))


def _balancer_host(balancer: AwsResource) -> str:
    return symbolic_host(f"{balancer.name.value}-elb")


def _balancer_names(balancer: AwsResource, resources: EcsResources) -> Iterator[str]:
    yield _balancer_host(balancer)
    for owner in resources.referrers(balancer, "record"):
        for record in tables(owner.properties, "recordsets") or [owner.properties]:
            if balancer in resources.referenced(record):
                name, zone = record.string("name").rstrip("."), _domain(record.get("zoneid"), resources)
                # Terraform appends the zone to a relative name.
                is_whole = "." in name if zone == _UNKNOWN_DOMAIN else name.endswith(zone)
                yield name if is_whole else f"{name}.{zone}".lstrip(".")
