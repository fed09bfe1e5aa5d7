"""Gives each broker of a project the placement rules of its pods."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.model.facts.stores import PlacedPods
from momlint.readers.formats.containers import MAX_REPLICAS
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.admission.brokers import add_review
from momlint.readers.formats.kubernetes.admission.review import review_rules
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.model.cluster import ALL_ASPECTS, SCHEDULING, KubernetesCluster, Pod, PodSet
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.placement.affinity import TermReader, add_host_ports, add_pins
from momlint.readers.formats.kubernetes.placement.budgets import BudgetReader
from momlint.readers.formats.kubernetes.placement.rules import PodRules
from momlint.readers.formats.kubernetes.placement.selectors import Neighbours, PodIndex, workload_set
from momlint.readers.formats.model import Service
from momlint.source.values import Invalid, text_at

#: Start the definition of a budget in a script or in Terraform.
_BUDGET_COMMANDS = ("create pdb", "create poddisruptionbudget", "kubernetes_pod_disruption_budget")
_RULE_FIELDS = "affinity|topologySpread|nodeSelector|nodeName|schedulerName"


def add_placement(
    cluster: KubernetesCluster, services: Mapping[Pod, Service], brokers: Sequence[Pod], repository: ManifestRepository
) -> None:
    """Set `Service.placed` for the `brokers`, and add the problems of their selectors."""
    by_owner: dict[KubernetesObject, list[Pod]] = defaultdict(list)
    for pod in brokers:
        by_owner[pod.owner].append(pod)
    names = {pod: services.get(pod.main or pod, services[pod]).container.member_names for pod in brokers}
    sets = {owner: _pod_sets(pods, names) for owner, pods in by_owner.items()}
    rules = {pod_set: PodRules(pod_set) for pod_sets in sets.values() for pod_set in pod_sets}
    for pod_set in rules:
        if pod_set.are_members:
            pod_set.image = by_owner[pod_set.owner][0].image
    _read(cluster, rules, Neighbours(cluster, by_owner, repository))
    # Workloads with the same image may form one cluster.
    siblings: dict[tuple[str, str], list[PodSet]] = defaultdict(list)
    for owner, pods in by_owner.items():
        if owner.kind in WORKLOADS:
            siblings[owner.namespace, pods[0].image] += sets[owner]
    for owner, pods in by_owner.items():
        members = [pod_set for pod_set in sets[owner] if pod_set.are_members]
        similar = siblings[owner.namespace, pods[0].image]
        if owner.kind not in WORKLOADS or len(similar) > MAX_REPLICAS:
            similar = members
        placements = tuple(rules[pod_set].placement(similar) for pod_set in members)
        ids = {name: pod_set.id_of(name) for pod_set in members for name in pod_set.pods}
        for pod in pods:
            # An operator's pod may stand for all members, and have none of their names.
            own = [ids[name] for name in names[pod] if name in ids] or ids.values()
            services[pod].placed = PlacedPods(tuple(own), placements)
        # The pools of a cluster may share a template, and then have the same problems.
        problems = {(found.file, found.span): found for pod_set in sets[owner] for found in rules[pod_set].problems}
        services[pods[0]].problems += problems.values()
        for pod_set in sets[owner]:
            if owner.kind not in WORKLOADS and not (pod_set.doubt or pod_set.scheduling_doubt):
                review = review_rules(pod_set.spec, pod_set.at)
                add_review(cluster, owner, review, [services[pod] for pod in pods])


def _pod_sets(pods: Sequence[Pod], names: Mapping[Pod, Sequence[str]]) -> Sequence[PodSet]:
    """Describe the pods of one object."""
    first, owner = pods[0], pods[0].owner
    members = [*dict.fromkeys(name for pod in pods for name in names[pod])]
    doubt = f"momlint does not read the placement of the {owner.kind} `{owner.name.value}`"
    try:
        if first.pod_sets is not None:
            return first.pod_sets()
        if owner.kind in WORKLOADS:
            return [workload_set(owner, members)]
    except Invalid as error:
        doubt = f"the placement of `{owner.name.value}` was not read: {error}"
    unread = PodSet(
        owner=owner,
        cluster_names=[owner.name.value],
        at=owner.name,
        pods={name: {} for name in members},
        labels=first.labels,
        is_size_known=False,
        doubt=doubt,
    )
    return [unread]


def _read(cluster: KubernetesCluster, rules: Mapping[PodSet, PodRules], neighbours: Neighbours) -> None:
    index = PodIndex(cluster, rules.keys(), neighbours)
    scheduled = []
    for pod_set, own in rules.items():
        if pod_set.doubt:
            own.unknowns.append(pod_set.note(ALL_ASPECTS, pod_set.at, pod_set.doubt))
            continue
        own.weak_rules += (pod_set.note(SCHEDULING, at, reason) for at, reason in pod_set.ignored_rules)
        if doubt := pod_set.scheduling_doubt or _scheduling_doubt(pod_set, neighbours):
            own.unknowns.append(pod_set.note(SCHEDULING, pod_set.spec.at.get("schedulerName", pod_set.at), doubt))
        else:
            scheduled.append(own)
        if doubt := _budget_doubt(pod_set, neighbours):
            own.unknowns.append(pod_set.note(("drain",), pod_set.at, doubt))
    for own in scheduled:
        if not text_at(own.pod_set.spec, "nodeName"):  # Such a pod bypasses the scheduler.
            TermReader(own, index).read()
    add_pins(scheduled)
    add_host_ports(scheduled)
    BudgetReader(cluster, rules, index).read()


def _scheduling_doubt(pod_set: PodSet, neighbours: Neighbours) -> str:
    scheduler, name = text_at(pod_set.spec, "schedulerName"), pod_set.owner.name.value
    if scheduler not in ("", "default-scheduler"):
        return f"the scheduler `{scheduler}` may follow other rules"
    if not all(map(str.isalnum, pod_set.spec)):
        return "a template completes the pod's spec"
    operands = rf".*[ /]{re.escape(name)}\s(?s:.{{0,300}}?)(?:{_RULE_FIELDS})"
    if file := neighbours.mention(" patch ", r"\b(?:kubectl|oc) .*\bpatch ", operands):
        return f"a command in `{file}` patches the placement of `{name}`"
    return ""


def _budget_doubt(pod_set: PodSet, neighbours: Neighbours) -> str:
    for command in _BUDGET_COMMANDS:
        if file := neighbours.mention(command, command, rf"(?s:.{{0,500}}?){re.escape(pod_set.cluster_names[0])}"):
            return f"momlint does not read the budget that `{file}` creates"
    return ""
