"""Describes the pods and the budget of a Strimzi ``Kafka``.

The facts are from the operator's ``KafkaPool.java``, ``Labels.java`` and ``PodDisruptionBudgetUtils.java``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from momlint.readers.formats.containers import MAX_NAMED_REPLICAS
from momlint.readers.formats.kubernetes.model.mappings import build, pick, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels
from momlint.readers.formats.kubernetes.model.pod_sets import Budget, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.workloads import POD_NAME, replica_count
from momlint.readers.formats.kubernetes.placement.budgets import generated_budget
from momlint.readers.products.kafka.model.declared import DeclaredCluster, DeclaredMember
from momlint.readers.products.kafka.packaging.strimzi_fields import CLUSTER_LABEL, annotation
from momlint.source.values import Table, text_at

_NAME: Final = "strimzi.io/name"
_POOL: Final = "strimzi.io/pool-name"
#: The labels of a resource that its pods do not inherit.
_NOT_INHERITED: Final = re.compile(r"app\.kubernetes\.io/(?!part-of)|kustomize\.toolkit\.fluxcd\.io")
#: The component that each section of a ``Kafka`` starts beside the nodes.
_COMPONENTS: Final = {
    "zookeeper": "zookeeper",
    "entityOperator": "entity-operator",
    "cruiseControl": "cruise-control",
    "kafkaExporter": "kafka-exporter",
}
#: The operator's variable, and the value of its chart.
_BUDGET_SWITCHES: Final = ("STRIMZI_POD_DISRUPTION_BUDGET_GENERATION", "generatePodDisruptionBudget")
#: The Kafka releases that Strimzi supports both before and from 0.49.
_AROUND_0_49: Final = ("4.0.0", "4.1.0")
_RULES: Final = ("affinity", "topologySpreadConstraints", "schedulerName")


def pod_sets(kafka: KubernetesObject, pools: Sequence[KubernetesObject], declared: DeclaredCluster) -> list[PodSet]:
    """Return the nodes of each pool in the order of the members, and then the other pods. May raise `Invalid`."""
    by_pool: dict[str, list[DeclaredMember]] = {}
    for member in declared.members:
        pool_name = member.name.value.removeprefix(f"{kafka.name.value}-").rpartition("-")[0]
        by_pool.setdefault(pool_name, []).append(member)
    uses_pools = not declared.uses_zookeeper or annotation(kafka, "node-pools") == "enabled"
    resources = {pool.name.value: pool for pool in pools if uses_pools}
    nodes = [_nodes(kafka, resources.get(name), members) for name, members in by_pool.items()]
    budget = _budget(kafka)
    for pod_set in nodes:
        pod_set.budgets = [budget]
        pod_set.pool_label = _POOL if len(nodes) > 1 else ""
        if not declared.is_size_known:
            pod_set.doubt = pod_set.doubt or f"the files do not show all nodes of `{kafka.name.value}`"
    return [*nodes, *_components(kafka, uses_zookeeper=declared.uses_zookeeper)]


def _nodes(kafka: KubernetesObject, pool: KubernetesObject | None, members: Sequence[DeclaredMember]) -> PodSet:
    """Describe a pool, or the brokers of a cluster without pools. A pool's pod template replaces the cluster's."""
    name, first = kafka.name.value, members[0]
    pool_name = pool.name.value if pool else "kafka"
    template, place = section(kafka.spec, "kafka.template.pod"), f"`spec.kafka.template.pod` of `{name}`"
    replaced, scheduling_doubt = Table(), ""
    own_template = pool.spec.get("template") if pool else None
    has_own_pod = isinstance(own_template, Table) and own_template.get("pod") is not None
    inherits = own_template is None or (not has_own_pod and _merges_templates(kafka, pool or kafka))
    reason = f"the pool `{pool_name}` has its own `template.pod`, which replaces this one"
    if not has_own_pod:
        reason = f"before Strimzi 0.49, any `template` of the pool `{pool_name}` replaces that of the cluster"
    if pool and (not template or inherits is False):
        replaced = pick(template, "affinity", "topologySpreadConstraints")
        template, place = section(pool.spec, "template.pod"), f"`spec.template.pod` of the pool `{pool_name}`"
    elif inherits is None and pick(template, *_RULES):
        scheduling_doubt = reason
    own_labels = {
        _POOL: pool_name,
        "strimzi.io/broker-role": str(first.is_broker).lower(),
        "strimzi.io/controller-role": str(first.is_controller).lower(),
        **_controller_labels(f"{name}-{pool_name}"),
    }
    return PodSet(
        owner=kafka,
        cluster_names=[name],
        at=first.name,
        pods=_pods(member.name.value for member in members),
        labels=_labels(name, pool or kafka, "kafka", template) | own_labels,
        # Early API versions have `affinity` beside the template.
        spec=pick(template, *_RULES) or pick(kafka.spec.table("kafka"), "affinity"),
        selector={_NAME: f"{name}-kafka"},
        affinity_place=place,
        spread_place=place,
        ignored_rules=[(at, reason) for key, at in replaced.at.items() if key not in template],
        doubt=doubt_about(kafka, pool or kafka),
        scheduling_doubt=scheduling_doubt,
    )


def _merges_templates(kafka: KubernetesObject, pool: KubernetesObject) -> bool | None:
    """Return whether the operator is 0.49 or later, which merges templates by property. None means unknown."""
    if kafka.api_version.endswith("/v1") or pool.api_version.endswith("/v1"):
        return True
    version = text_at(kafka.spec, "kafka", "version")
    if version.startswith("3.") or (not version and "zookeeper" in kafka.spec):
        return False
    if version in _AROUND_0_49 or not re.fullmatch(r"\d+\.\d+\.\d+", version):
        return None
    return True


def _components(kafka: KubernetesObject, *, uses_zookeeper: bool) -> Iterator[PodSet]:
    """Yield the other pods. They count for a rule that selects only the cluster's name."""
    for key, component in _COMPONENTS.items():
        is_zookeeper = key == "zookeeper"
        if kafka.spec.get(key) is None or (is_zookeeper and not uses_zookeeper):
            continue
        name, spec = f"{kafka.name.value}-{component}", kafka.spec.table(key)
        if key == "entityOperator" and spec.keys().isdisjoint(("topicOperator", "userOperator")):
            continue
        template, count = section(spec, "template.pod"), replica_count(spec)
        own_labels = _controller_labels(name) if is_zookeeper else {}
        yield PodSet(
            owner=kafka,
            cluster_names=[name, kafka.name.value],
            at=kafka.spec.at[key],
            pods=_pods(f"{name}-{ordinal}" for ordinal in range(min(count or 1, MAX_NAMED_REPLICAS))),
            labels=_labels(kafka.name.value, kafka, component, template) | own_labels,
            spec=pick(template, *_RULES) if is_zookeeper else Table(),
            selector={_NAME: name},
            is_size_known=count is not None,
            are_members=False,
            doubt=doubt_about(kafka),
        )


def _labels(cluster: str, resource: KubernetesObject, component: str, template: Table) -> dict[str, str]:
    written = {**labels(section(resource.body, "metadata.labels")), **resource.added_labels}
    return {
        **{key: value for key, value in written.items() if not _NOT_INHERITED.match(key)},
        CLUSTER_LABEL: cluster,
        _NAME: f"{cluster}-{component}",
        "strimzi.io/kind": "Kafka",
        "strimzi.io/component-type": component,
        "app.kubernetes.io/name": component,
        "app.kubernetes.io/instance": cluster,
        "app.kubernetes.io/part-of": f"strimzi-{cluster}",
        "app.kubernetes.io/managed-by": "strimzi-cluster-operator",
        **labels(section(template, "metadata.labels")),
    }


def _controller_labels(name: str) -> dict[str, str]:
    return {"strimzi.io/controller": "strimzipodset", "strimzi.io/controller-name": name}


def _pods(names: Iterable[str]) -> dict[str, dict[str, str]]:
    return {name: {"strimzi.io/pod-name": name, POD_NAME: name} for name in names}


def _budget(kafka: KubernetesObject) -> Budget:
    """Return the one budget that covers all pools."""
    name = f"{kafka.name.value}-kafka"
    stated = section(kafka.spec, "kafka.template.podDisruptionBudget").scalar("maxUnavailable")
    at = stated or kafka.name.with_value("1")
    selector = build(at, matchLabels=build(at, **{CLUSTER_LABEL: kafka.name.value, _NAME: name}))
    body = build(at, spec=build(at, maxUnavailable=at, selector=selector))
    return Budget(
        generated_budget(kafka, at.with_value(name), body),
        doubt="a budget of 0 suggests that Strimzi's Drain Cleaner moves the pods" if at.value == "0" else "",
        advice="set `maxUnavailable: {count}` in `spec.kafka.template.podDisruptionBudget`",
        off_switches=_BUDGET_SWITCHES,
    )
