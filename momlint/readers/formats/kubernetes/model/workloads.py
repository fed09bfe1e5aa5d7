"""Expands workloads to their replicas and containers."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.readers.formats.containers import MAX_NAMED_REPLICAS, MAX_REPLICAS, replica_gaps
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.model.cluster import Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, number, tables
from momlint.source.values import Table, walk

POD_NAME = "statefulset.kubernetes.io/pod-name"
POD_INDEX = "apps.kubernetes.io/pod-index"


def pod_labels(workload: KubernetesObject) -> dict[str, str]:
    """Return the labels that all pods of a workload have."""
    return {**labels(_template(workload).table("metadata").table("labels")), **workload.common_labels}


def pod_spec(workload: KubernetesObject) -> Table:
    """Return the spec of a workload's pods."""
    return _template(workload).table("spec")


def selector(service: KubernetesObject) -> dict[str, str]:
    """Return the labels by which a Service selects pods."""
    return {**labels(service.spec.table("selector")), **service.common_labels}


def is_stopped(workload: KubernetesObject) -> bool:
    """Return whether a workload is scaled to zero."""
    return any(path == ("spec", "replicas") and scalar.value == "0" for path, scalar in walk(workload.body))


def replica_count(spec: Table, default: int = 1) -> int | None:
    """Return the number of replicas in a spec, or None if it is unknown."""
    replicas = spec.scalar("replicas")
    return number(replicas.value) if replicas else default


def is_sidecar(init_container: Table) -> bool:
    """Return whether an init container keeps running beside the other containers."""
    return init_container.string("restartPolicy") == "Always"


def pods_of(workload: KubernetesObject, products: Products, autoscalers: Sequence[KubernetesObject]) -> Iterator[Pod]:
    """Yield each container of each replica. Replicas that act as one broker are yielded once.

    A single replica also stands for those that an autoscaler may add.
    """
    template, names = _template(workload), products.name_pattern
    spec = template.table("spec")
    containers = [*tables(spec, "containers"), *filter(is_sidecar, tables(spec, "initContainers"))]
    # The broker's container comes first, and becomes the pod's main container.
    containers.sort(key=lambda container: not re.search(names, _image(workload, container)))
    image = _image(workload, containers[0]) if containers else ""
    is_stateful = workload.kind == "StatefulSet"
    are_separate = not re.search(products.images.clustered, image) and (is_stateful or bool(re.search(names, image)))
    ordinals, problems = _ordinals(workload), replica_gaps(workload.spec.scalar("replicas"))
    name = workload.name.value
    scaled = _scaled(workload, autoscalers) if replica_count(workload.spec) == 1 else 1
    subdomain = workload.spec.string("serviceName") if is_stateful else spec.string("subdomain")
    yielded_ordinals = ordinals if are_separate else ordinals[:1]
    for ordinal in yielded_ordinals:
        replica_name = f"{name}-{ordinal}" if are_separate and len(ordinals) > 1 else name
        main = None
        for container in containers:
            pod = Pod(
                workload,
                f"{replica_name}-{container.string('name')}" if main else replica_name,
                container=container,
                spec=spec,
            )
            pod.image, pod.main, pod.subdomain = _image(workload, container), main, subdomain
            pod.replica_of = "" if replica_name == name else name + pod.name.removeprefix(replica_name)
            pod.labels = pod_labels(workload)
            if scaled > 1:
                pod.replicas = scaled
            elif are_separate:
                pod.replicas = 1
            else:
                pod.replicas = None if workload.kind == "DaemonSet" else replica_count(workload.spec)
            pod.annotations = labels(template.table("metadata").table("annotations"))
            pod.problems = [*problems] if are_separate else []
            pod.hostname = f"{name}-{ordinal}" if is_stateful else spec.string("hostname")
            if is_stateful:
                pod.labels |= {POD_NAME: pod.hostname, POD_INDEX: str(ordinal)}
                pod.hosts = [] if are_separate else [f"{name}-{other}.{subdomain}" for other in ordinals]
                pod.replica_names = [pod.hostname] if are_separate else _pod_names(workload, ordinals.start)
            main = main or pod
            yield pod


def _pod_names(stateful_set: KubernetesObject, first: int) -> list[str]:
    count = min(replica_count(stateful_set.spec) or 1, MAX_NAMED_REPLICAS)
    return [f"{stateful_set.name.value}-{ordinal}" for ordinal in range(first, first + count)]


def _scaled(workload: KubernetesObject, autoscalers: Sequence[KubernetesObject]) -> int:
    """Return the largest number of replicas that an autoscaler gives a workload, or 1 if none is known."""
    for autoscaler in autoscalers:
        target = autoscaler.spec.table("scaleTargetRef")
        if (target.string("kind"), autoscaler.namespace, target.string("name")) == workload.key:
            return number(autoscaler.spec.string("maxReplicas")) or 1
    return 1


def _template(workload: KubernetesObject) -> Table:
    if workload.kind == "Pod":
        return workload.body
    spec = workload.spec.table("jobTemplate").table("spec") if workload.kind == "CronJob" else workload.spec
    return spec.table("template")


def _image(workload: KubernetesObject, container: Table) -> str:
    """Return a container's image. In OpenShift, a trigger may supply it."""
    for trigger in tables(workload.spec, "triggers"):
        change = trigger.table("imageChangeParams")
        if container.string("name") in (name.value for name in change.scalars("containerNames")):
            return change.table("from").string("name")
    return container.string("image")


def _ordinals(workload: KubernetesObject) -> range:
    first, count = number(workload.spec.table("ordinals").string("start")) or 0, replica_count(workload.spec)
    return range(first, first + (1 if count is None else min(count, MAX_REPLICAS)))
