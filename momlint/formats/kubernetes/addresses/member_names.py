"""Finds the StatefulSets whose pods call each other by names that no Service provides.

A pod has the name ``POD.SERVICE`` only if its ``serviceName`` is a Service that selects it.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.kubernetes import CONFIG_KINDS
from momlint.formats.kubernetes.addresses.networks import PodSelection
from momlint.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.formats.kubernetes.model.objects import KubernetesObject
from momlint.formats.kubernetes.model.pod_sets import doubt_about
from momlint.formats.kubernetes.model.workloads import replica_count, selector
from momlint.formats.kubernetes.parsing.relevance import references
from momlint.formats.kubernetes.policies.reading import is_dns_label, is_label_value
from momlint.formats.model import Service
from momlint.source.values import Scalar, walk


def add_missing_names(cluster: KubernetesCluster, services: Mapping[Pod, Service], brokers: Sequence[Pod]) -> None:
    """Report such a StatefulSet if the files show its Services. Otherwise a proof assumes that its brokers start."""
    selection = PodSelection(services)
    selecting: dict[KubernetesObject, set[KubernetesObject]] = defaultdict(set)
    for resource in cluster.services:
        for pod in selection.replicas(resource):
            selecting[pod.owner].add(resource)
    for pod in brokers:
        owner = pod.owner
        if owner.kind != "StatefulSet" or owner.generated_from or not pod.subdomain:
            continue
        if any(resource.name.value == pod.subdomain for resource in selecting[owner]) or not _names_peers(cluster, pod):
            continue
        at, broker = owner.spec.at["serviceName"], services[pod]
        namesake = cluster.find("Service", pod.subdomain, owner.namespace)
        shown = [namesake] if namesake else [*selecting[owner]]
        if shown and _is_literal(pod, shown):
            broker.refusals = [*broker.refusals, (_problem(at, pod), "such a Service is defined elsewhere")]
        else:
            broker.unchecked_field = broker.unchecked_field or at


def _names_peers(cluster: KubernetesCluster, pod: Pod) -> bool:
    """Return whether there are several pods, and their settings have the name of one below the Service."""
    owner = pod.owner
    if replica_count(owner.spec) == 1:
        return False
    used = (cluster.find(kind, name, owner.namespace) for kind, name in references(owner) if kind in CONFIG_KINDS)
    settings = walk([pod.container, *(resource.body.get("data") for resource in used if resource)])
    host = re.compile(rf"(?m)^[^#\n]*{re.escape(owner.name.value)}-\d+\.{re.escape(pod.subdomain)}(?![\w-])")
    return any(host.search(value.value) for _, value in settings)


def _is_literal(pod: Pod, services: Sequence[KubernetesObject]) -> bool:
    names = [pod.subdomain, pod.owner.namespace, *(service.name.value for service in services)]
    labels = [*pod.labels.values(), *(value for service in services for value in selector(service).values())]
    return all(map(is_dns_label, names)) and all(map(is_label_value, labels)) and not doubt_about(pod.owner, *services)


def _problem(at: Scalar, pod: Pod) -> Problem:
    message = phrase("members-without-names", name=pod.owner.name.value, service=pod.subdomain)
    advice = f"give a headless Service in their namespace the name `{pod.subdomain}` and a selector for their labels"
    return Problem("MOM835", at.span, message, advice, file=at.source.file)
