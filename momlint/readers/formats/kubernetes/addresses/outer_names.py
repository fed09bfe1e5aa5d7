"""Finds the host names under which OpenShift routes and Skupper expose a pod."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.hosts import ANY_DOMAIN
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import ExposedAddress


def route_host(name: str, namespace: str, domain: str = "") -> str:
    """Return the host that OpenShift generates for a route."""
    return f"{name}-{namespace}.{domain or ANY_DOMAIN}".lower()


def annotated(cluster: KubernetesCluster) -> Iterator[ExposedAddress]:
    """Yield the Services and workloads that an annotation exposes to a Skupper network."""
    for resource in cluster.of_kind("Service", *WORKLOADS):
        with cluster.reading(resource):
            annotations = resource.body.table("metadata").table("annotations")
            if "skupper.io/proxy" in annotations:
                address = annotations.string("skupper.io/address") or resource.name.value
                yield ExposedAddress(resource.kind == "Service", resource.name.value, resource.namespace, address)
