"""Describes the pods and budgets of the NATS chart, as its ``pod-template.yaml`` and ``_helpers.tpl`` build them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from momlint.readers.formats.kubernetes import BUDGET
from momlint.readers.formats.kubernetes.charts.workloads import CHART_LABELS
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels
from momlint.readers.formats.kubernetes.model.pod_sets import Budget, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.value_patches import customised
from momlint.readers.formats.kubernetes.model.workloads import replica_count
from momlint.readers.formats.kubernetes.placement.budgets import generated_budget
from momlint.readers.formats.kubernetes.placement.workload_sets import stateful_pods
from momlint.readers.products.nats.packaging.chart.layouts import Servers
from momlint.source.values import Invalid, Scalar, Table, Value, text_at, walk

_INSTANCE: Final = "app.kubernetes.io/instance"


def pod_sets(
    owner: KubernetesObject, values: Table, servers: Servers, selector: Mapping[str, str], *, is_legacy: bool
) -> list[PodSet]:
    """Return the servers, which the chart selects by the labels `selector`, and its tool pod. May raise `Invalid`."""
    at = owner.name
    if is_legacy:
        raise Invalid(at, "its chart is older than 1.0")
    stateful_set = build(at, spec=build(at, template=_template(values, selector, at)))
    spec = customised(stateful_set, values.table("statefulSet")).table("spec")
    # A values file is no object of an operator, and does not state the name of its release.
    guessed = () if owner.operator else (_INSTANCE,)
    members = PodSet(
        owner=owner,
        cluster_names=[servers.name, selector["app.kubernetes.io/name"], selector[_INSTANCE]],
        at=section(values, "config.cluster").scalar("replicas") or at,
        pods=stateful_pods(f"{servers.name}-{ordinal}" for ordinal in range(servers.replicas)),
        labels=labels(section(spec, "template.metadata.labels")),
        spec=section(spec, "template.spec"),
        selector={key: value for key, value in selector.items() if key not in guessed},
        guessed_labels=guessed,
        affinity_place="`podTemplate.merge.spec` of the chart's values",
        spread_place="`podTemplate.merge.spec` of the chart's values",
        drain_advice="set `podDisruptionBudget.enabled: true` in the chart's values",
        budgets=[*_budgets(owner, values, servers.name, selector)],
        is_size_known=replica_count(spec, servers.replicas) == servers.replicas,
        doubt=doubt_about(owner),
    )
    if not _is_enabled(values.table("natsBox")):
        return [members]
    box = PodSet(
        owner=owner,
        cluster_names=[f"{servers.name}-box"],
        at=at,
        pods={f"{servers.name}-box": {}},
        labels={**_labels(values, selector), "app.kubernetes.io/component": "nats-box"},
        guessed_labels=guessed,
        are_members=False,
    )
    return [members, box]


def _labels(values: Table, selector: Mapping[str, str]) -> dict[str, str]:
    return {**labels(section(values, "global.labels")), **selector, **CHART_LABELS}


def _template(values: Table, selector: Mapping[str, str], at: Scalar) -> Table:
    options = values.table("podTemplate")
    by_key = options.table("topologySpreadConstraints")
    constraints: list[Value] = []
    for key in sorted(key for key in by_key if by_key[key] is not None):
        place = by_key.at[key]
        added = build(place, topologyKey=place, labelSelector=build(place, matchLabels=build(place, **selector)))
        constraints.append(merged(by_key.table(key), added))
    metadata = build(at, labels=build(at, **_labels(values, selector)))
    return customised(build(at, metadata=metadata, spec=build(at, topologySpreadConstraints=constraints)), options)


def _budgets(owner: KubernetesObject, values: Table, name: str, selector: Mapping[str, str]) -> Iterator[Budget]:
    options, at = values.table("podDisruptionBudget"), values.at.get("podDisruptionBudget", owner.name)
    if _is_enabled(options):
        spec = build(at, maxUnavailable="1", selector=build(at, matchLabels=build(at, **selector)))
        body = customised(build(at, spec=spec), options)
        advice = "make `maxUnavailable: {count}` the only limit in `podDisruptionBudget.merge.spec`"
        yield Budget(generated_budget(owner, at.with_value(options.string("name") or name), body), advice=advice)
    for entry in values.entries("extraResources"):
        mention = next((value for _, value in walk(entry) if BUDGET in value.value), None)
        if mention and isinstance(entry, Table):
            own_name = mention.with_value(text_at(entry, "metadata", "name") or "extraResources")
            doubt = "" if mention.value == BUDGET else "a template in `extraResources` creates a budget"
            yield Budget(generated_budget(owner, own_name, entry), doubt)


def _is_enabled(options: Table) -> bool:
    return "enabled" not in options or is_on(options)
