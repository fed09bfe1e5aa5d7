"""Records for a broker what the API server refuses or drops, and what momlint did not check."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.addresses.networks import PodSelection
from momlint.readers.formats.kubernetes.admission.member_names import add_missing_names
from momlint.readers.formats.kubernetes.admission.refusals import doubted_refusals, is_excerpt
from momlint.readers.formats.kubernetes.admission.review import Review, review_object
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.model import Service
from momlint.source.values import Scalar


def review_brokers(cluster: KubernetesCluster, services: Mapping[Pod, Service], brokers: Sequence[Pod]) -> None:
    """Review the workload of each broker, and each Service that selects one."""
    users: dict[KubernetesObject, list[Service]] = defaultdict(list)
    for pod in brokers:
        if pod.owner.kind in WORKLOADS:
            users[pod.owner].append(services[pod])
    selection = PodSelection(brokers)
    for resource in cluster.services:
        for pod in selection.replicas(resource):
            users[resource].append(services[pod])
    for resource, dependants in users.items():
        # An object that momlint derives from a chart's values has only the fields that it reads.
        if not resource.generated_from:
            add_review(cluster, resource, review_object(resource), dependants)
    add_missing_names(cluster, services, brokers)


def add_review(
    cluster: KubernetesCluster, resource: KubernetesObject, review: Review, brokers: Sequence[Service]
) -> None:
    """Add the review of an object to the brokers that need the object."""
    refusals = [*doubted_refusals(resource, review.refusals, cluster)]
    dropped = [_dropped(resource, key, meant) for key, meant in review.misspelt if not is_excerpt(resource, cluster)]
    explained = {(problem.file, problem.span) for problem in (*dropped, *(problem for problem, _ in refusals))}
    unchecked = next(iter(review.unchecked), None)
    if review.refusals and not refusals:
        unchecked = resource.body.at["kind"]
    for broker in brokers:
        others = [problem for problem in broker.problems if (problem.file, problem.span) not in explained]
        broker.problems[:] = [*others, *dropped]
        broker.refusals = [*broker.refusals, *refusals]
        broker.unchecked_field = broker.unchecked_field or unchecked


def _dropped(resource: KubernetesObject, key: Scalar, meant: str) -> Problem:
    message = phrase("field-not-in-schema", kind=resource.kind, version=resource.api_version, field=key.value)
    label = "Kubernetes drops this field, or refuses the resource"
    return Problem("MOM840", key.span, message, f"did you mean `{meant}`?", file=key.source.file, label=label)
