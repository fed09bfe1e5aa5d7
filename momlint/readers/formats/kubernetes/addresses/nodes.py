"""Gives pods the ports and names of the nodes that expose them."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.hosts import ANY_HOST
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import number, tables
from momlint.readers.formats.model import Service
from momlint.source.values import Table, text_at, walk

_HOSTNAME = "kubernetes.io/hostname"


def uses_host_network(pod: Pod) -> bool:
    """Return whether a pod listens on the addresses of its node."""
    return pod.spec.string("hostNetwork").lower() == "true"


def node_names(pod: Pod) -> list[str]:
    """Return the nodes that a pod is pinned to, if it has a port there. It runs on one of them."""
    containers = [pod.container, *tables(pod.spec, "containers")]
    has_host_port = any(port.get("hostPort") for container in containers for port in tables(container, "ports"))
    if not has_host_port and not uses_host_network(pod):
        return []
    if name := pod.spec.string("nodeName") or text_at(pod.spec, "nodeSelector", _HOSTNAME):
        return [name.lower()]
    affinity = pod.spec.table("affinity").table("nodeAffinity").table("requiredDuringSchedulingIgnoredDuringExecution")
    terms = [[*_named_nodes(term)] for term in tables(affinity, "nodeSelectorTerms")]
    return sorted({name for names in terms for name in names}) if all(terms) else []


def publish(cluster: KubernetesCluster, pod: Pod, service: Service) -> None:
    """Publish a container's ports on its node. `service` owns the network of the container's pod."""
    nodes = node_names(pod)
    # The cluster's DNS answers with a Service before it tries a node of the same name.
    is_certain = len(nodes) == 1 and cluster.find("Service", nodes[0], pod.owner.namespace) is None
    for port in tables(pod.container, "ports"):
        outer, inner = number(port.string("hostPort")), number(port.string("containerPort"))
        if uses_host_network(pod):
            outer = inner
        if not outer or not inner or port.string("protocol") not in ("", "TCP"):
            continue
        service.published = {**service.published, outer: inner}
        if is_certain and port.string("hostIP") in ANY_HOST:
            service.bound = {**service.bound, (nodes[0], outer): inner}


def _named_nodes(term: Table) -> Iterator[str]:
    for requirement in (*tables(term, "matchExpressions"), *tables(term, "matchFields")):
        if requirement.string("key") in (_HOSTNAME, "metadata.name") and requirement.string("operator") == "In":
            yield from (name.value.lower() for _, name in walk(requirement.get("values")))
