"""Finds the names that DNS records and Kubernetes Services give to brokers."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from momlint.readers.formats.reachability import AddressClaim, hosts_in
from momlint.readers.formats.terraform.bodies import Body
from momlint.readers.formats.terraform.parsing import HclBlock, parse
from momlint.readers.formats.terraform.resources import ResourceInstance
from momlint.source.values import Invalid, PackagingFile

#: The argument that holds the target of each kind of record.
_DNS_RECORDS = {"aws_route53_record": "records", "google_dns_record_set": "rrdatas", "cloudflare_record": "content"}
_SERVICE = "kubernetes_service"
_WORKLOADS = ("kubernetes_deployment", "kubernetes_stateful_set", "kubernetes_daemon_set", "kubernetes_pod")


def gives_names(block: HclBlock) -> bool:
    """Return whether the functions of this module need a resource."""
    return block.labels[0].removesuffix("_v1") in (*_DNS_RECORDS, _SERVICE, *_WORKLOADS)


def dns_names(host: str, resources: Iterable[ResourceInstance]) -> set[str]:
    """Return the names of the DNS records that point only to `host`."""
    records = (resource for resource in resources if resource.type in _DNS_RECORDS)
    return {
        record.string("name").rstrip(".").lower()
        for record in records
        if record.given(_DNS_RECORDS[record.type]) in (host, [host])
    } - {""}


def claims_in(source: PackagingFile) -> Iterator[AddressClaim]:
    """Yield the DNS records of a file whose name and targets are written out."""
    try:
        blocks = parse(source).blocks
    except Invalid:
        return  # The module's reader reports the file if it can configure a broker.
    for block in blocks:
        if block.type == "resource" and block.labels and (key := _DNS_RECORDS.get(block.labels[0])):
            targets = re.findall(r'"([\w.:-]+?)\.?"', block.arguments[key].at.value) if key in block.arguments else []
            if not targets:
                continue
            for host in hosts_in(block.literal("name")):
                yield AddressClaim(host, source.file, aliases=tuple(map(str.lower, targets)))


def pods_that_mount(
    config: ResourceInstance, resources: Sequence[ResourceInstance]
) -> Iterator[tuple[ResourceInstance, Body]]:
    """Yield each workload that mounts a ConfigMap or Secret, with its pod."""
    name, namespace = _metadata(config, "name"), _metadata(config, "namespace")
    if not name:
        return
    for workload in resources:
        if _metadata(workload, "namespace") == namespace:
            pods = _below(workload, "spec", "template") or [workload]
            yield from ((workload, pod) for pod in pods if name in _mounted(pod))


def service_names(config: ResourceInstance, resources: Sequence[ResourceInstance]) -> Iterator[str]:
    """Yield the names of the Services whose pods mount a ConfigMap or Secret."""
    namespace, pods = _metadata(config, "namespace"), [pod for _, pod in pods_that_mount(config, resources)]
    near = [resource for resource in resources if _metadata(resource, "namespace") == namespace] if pods else []
    for service in (resource for resource in near if resource.type.startswith(_SERVICE)):
        selectors = [spec.given("selector") for spec in service.blocks("spec")]
        if any(_selects(selector, _metadata(pod, "labels")) for selector in selectors for pod in pods):
            labels = [_metadata(service, "name"), namespace or "default", "svc", "cluster.local"]
            yield from (
                ".".join(labels[:end]) for end in range(1, 5) if all(isinstance(label, str) for label in labels[:end])
            )


def _below(body: Body, *path: str) -> list[Body]:
    return [block for inner in body.blocks(path[0]) for block in _below(inner, *path[1:])] if path else [body]


def _metadata(body: Body, name: str) -> Any:
    return next((metadata.given(name) for metadata in body.blocks("metadata")), None)


def _mounted(pod: Body) -> list[Any]:
    sources = [source for kind in ("config_map", "secret") for source in _below(pod, "spec", "volume", kind)]
    return [source.given("name") or source.given("secret_name") for source in sources]


def _selects(selector: Any, labels: Any) -> bool:
    return (
        isinstance(selector, dict)
        and isinstance(labels, dict)
        and bool(selector)
        and selector.items() <= labels.items()
    )
