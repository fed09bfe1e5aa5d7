"""Applies the allow-lists to the objects that start a container or lead to it."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists, unlisted_keys
from momlint.readers.formats.kubernetes import CONFIG_KINDS, WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.source.values import Table

unlisted = partial(unlisted_keys, "kubernetes")


def pod_gaps(cluster: KubernetesCluster, pod: Pod) -> Iterator[Problem]:
    """Yield the gaps of a container, its pod and owner, its init containers, and their volumes and config objects."""
    owner = pod.owner
    containers = [pod.container, *tables(pod.spec, "initContainers")]
    mounted = {mount.string("name") for container in containers for mount in tables(container, "volumeMounts")}
    yield from unlisted("container", [*map(_without_misplaced, containers)])
    yield from unlisted("pod", _without_misplaced(pod.spec))
    yield from unlisted(
        "volume", [volume for volume in tables(pod.spec, "volumes") if volume.string("name") in mounted]
    )
    if owner.kind not in WORKLOADS:
        yield from resource_gaps(owner)
        return
    if owner.kind != "Pod":
        yield from unlisted("workload", [_without_misplaced(owner.spec), owner.spec.table("jobTemplate").get("spec")])
    for kind, name in dict.fromkeys(references(owner)):
        if kind in CONFIG_KINDS and (config_object := cluster.find(kind, name, owner.namespace)):
            yield from unlisted("store", config_object.body)


def _without_misplaced(table: Table) -> Table:
    """Remove the harmless fields of pods and containers. Wrong indentation cannot make one of them matter."""
    lists = allow_lists("kubernetes")
    kept = (key for key in table if "harmless" not in (lists["pod"].status(key), lists["container"].status(key)))
    return Table((table.at[key], table[key]) for key in kept)


def resource_gaps(resource: KubernetesObject) -> Iterator[Problem]:
    """Yield the gaps in the ``spec`` of a Service, or of a custom resource whose operator has allow-lists."""
    if resource.kind == "Service":
        yield from unlisted("service", resource.spec)
    elif resource.operator and (name := resource.operator.allow_lists) and resource.kind in allow_lists(name):
        yield from unlisted_keys(name, resource.kind, resource.spec)
