"""Describes the pods of a plain workload, such as a StatefulSet."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from momlint.readers.formats.containers import MAX_NAMED_REPLICAS
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.pod_sets import PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.workloads import POD_INDEX, POD_NAME, pod_labels, pod_spec, replica_count

_NAMING_LABELS = ("app.kubernetes.io/name", "app")
#: The kinds whose number of running pods no field states.
_UNCOUNTED = ("DaemonSet", "Job", "CronJob")


def workload_set(workload: KubernetesObject, names: Sequence[str] = ()) -> PodSet:
    """Return the pods of a workload, under their `names` if it runs a broker. May raise `Invalid`."""
    name, labels, count = workload.name.value, pod_labels(workload), replica_count(workload.spec)
    if not names:
        size = 1 if count is None else min(count, MAX_NAMED_REPLICAS)
        names = [f"{name}-{ordinal}" for ordinal in range(size)]
    keys = workload.spec.table("selector").table("matchLabels")
    path = "spec" if workload.kind == "Pod" else "spec.template.spec"
    return PodSet(
        owner=workload,
        cluster_names=[name, *(labels[key] for key in _NAMING_LABELS if labels.get(key))],
        at=workload.spec.scalar("replicas") or workload.name,
        pods=stateful_pods(names) if workload.kind == "StatefulSet" else {pod: {} for pod in names},
        labels=labels,
        spec=pod_spec(workload),
        selector={key: value for key, value in labels.items() if key in keys} or labels,
        common_labels=workload.common_labels if workload.kind in ("Deployment", "StatefulSet") else {},
        affinity_place=f"`{path}` of `{name}`",
        spread_place=f"`{path}` of `{name}`",
        is_size_known=count == len(names) and workload.kind not in _UNCOUNTED,
        doubt=unread_chart(name) if workload.generated_from else doubt_about(workload),
    )


def stateful_pods(names: Iterable[str]) -> dict[str, dict[str, str]]:
    """Return the labels that a StatefulSet gives each of its pods."""
    return {name: {POD_NAME: name, POD_INDEX: name.rpartition("-")[2]} for name in names}


def unread_chart(name: str) -> str:
    """Return the doubt about the pods of a chart whose placement has no reader."""
    return f"momlint does not read the placement of `{name}` from the values of its chart"
