"""Describes the pods of a ``RabbitmqCluster``, as the operator's ``statefulset.go`` and ``label.go`` build them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from momlint.readers.formats.kubernetes.model.mappings import build, merged, pick, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, number, tables
from momlint.readers.formats.kubernetes.model.pod_sets import ZONE, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.workloads import replica_count
from momlint.readers.formats.kubernetes.placement.workload_sets import stateful_pods
from momlint.source.values import Table, Value, text_at, walk

_NAME: Final = "app.kubernetes.io/name"
_GRACE: Final = "terminationGracePeriodSeconds"
_NO_DEFAULT_SPREAD: Final = "rabbitmq.com/disable-default-topology-spread-constraints"
#: The hook waits a week by default. With less than this many seconds, it may end before another member is back.
_MIN_GRACE: Final = 600


def pod_sets(resource: KubernetesObject, pods: Sequence[str], own_labels: Mapping[str, str]) -> list[PodSet]:
    """Return the members, which get `own_labels` from the operator. May raise `Invalid`."""
    name, override = resource.name.value, section(resource.spec, "override.statefulSet.spec")
    spec = merged(pick(resource.spec, "affinity", _GRACE), section(override, "template.spec"))
    all_labels = {**own_labels, **labels(section(override, "template.metadata.labels"))}
    override_place = f"`spec.override.statefulSet.spec.template.spec` of `{name}`"
    if "containers" not in spec:
        override_place += ", beside `containers: []`"
    members = PodSet(
        owner=resource,
        cluster_names=[name],
        at=resource.spec.scalar("replicas") or resource.name,
        pods=stateful_pods(pods),
        labels=all_labels,
        spec=_with_default_selector(spec, resource),
        selector={_NAME: all_labels[_NAME]},
        affinity_place=override_place if section(override, "template.spec").get("affinity") else f"`spec` of `{name}`",
        spread_place=override_place,
        stop_hook=resource.name if _waits_for_copies(spec, all_labels) else None,
        is_size_known=replica_count(resource.spec) == len(pods) == replica_count(override, len(pods)),
        doubt=doubt_about(resource),
    )
    return [members]


def _with_default_selector(spec: Table, resource: KubernetesObject) -> Table:
    """Merge the user's constraint for zones into the operator's own, which prefers to spread the members."""
    at, written = resource.name, spec.get("topologySpreadConstraints")
    is_disabled = text_at(resource.body, "metadata", "annotations", _NO_DEFAULT_SPREAD) == "true"
    if is_disabled or not isinstance(written, list):
        return spec
    constraints: list[Value] = []
    for constraint in tables(spec, "topologySpreadConstraints"):
        default = Table()
        if constraint.string("topologyKey") == ZONE:
            place = constraint.at.get("labelSelector", constraint.at["topologyKey"])
            default = build(place, labelSelector=build(place, matchLabels=build(place, **{_NAME: at.value})))
        constraints.append(merged(default, constraint))
    return merged(spec, build(at, topologySpreadConstraints=constraints))


def _waits_for_copies(spec: Table, pod_labels: Mapping[str, str]) -> bool:
    """Return whether the pods keep the stop hook that waits until each quorum queue has a spare copy."""
    if pod_labels.get("skipPreStopChecks") or (spec.get(_GRACE) and (number(spec.string(_GRACE)) or 0) < _MIN_GRACE):
        return False
    for container in tables(spec, "containers"):
        if container.string("name") == "rabbitmq" and (hook := section(container, "lifecycle.preStop")):
            return any("await_online_quorum_plus_one" in word.value for _, word in walk(hook))
    return True
