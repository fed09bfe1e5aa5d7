"""Describes a pod for the selectors of NetworkPolicies and Services."""

from __future__ import annotations

from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import Pod
from momlint.readers.formats.kubernetes.model.objects import number, tables
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES
from momlint.readers.formats.reachability import Creator, Namespace, PodIdentity
from momlint.source.values import Table


def identity_of(pod: Pod) -> PodIdentity:
    """Return the namespace, labels and named ports of a pod. May raise `Invalid`."""
    owner, labels = pod.owner, pod.labels
    if pod.replicas != 1:  # It stands for replicas that differ in these labels.
        labels = {key: value for key, value in labels.items() if key not in (POD_NAME, POD_INDEX)}
    containers = [*tables(pod.spec, "initContainers"), *tables(pod.spec, "containers"), pod.container]
    ports = {
        port.string("name"): (port.string("protocol") or "TCP", number(port.string("containerPort")))
        for container in containers
        for port in tables(container, "ports")
        if port.string("name")
    }
    selector = owner.spec.get("selector") if owner.kind in WORKLOADS else None
    keys = selector.table("matchLabels") if isinstance(selector, Table) else Table()
    return PodIdentity(
        Namespace(owner.namespace, owner.has_namespace),
        labels,
        ports,
        creator_of(pod),
        {key: value for key, value in labels.items() if key in keys or key in owner.common_labels} if keys else labels,
        uses_cluster_dns=pod.spec.string("dnsPolicy") in ("", "ClusterFirst") and "dnsConfig" not in pod.spec,
        is_alone=_is_alone(pod.spec),
    )


def _is_alone(spec: Table) -> bool:
    has_sidecar = any(container.string("restartPolicy") for container in tables(spec, "initContainers"))
    return len(tables(spec, "containers")) == 1 and not has_sidecar and spec.string("hostNetwork") in ("", "false")


def creator_of(pod: Pod) -> Creator:
    """Return what creates a pod."""
    owner = pod.owner
    if pod.has_derived_policies:  # Like an operator, its chart may add labels and Services, but no unseen policy.
        return Creator.OPERATOR
    if pod.unmanaged or owner.generated_from or owner.kind in RELEASES:
        return Creator.UNKNOWN
    if owner.kind in WORKLOADS and not pod.product:
        return Creator.WORKLOAD
    return Creator.OPERATOR if owner.operator else Creator.UNKNOWN
