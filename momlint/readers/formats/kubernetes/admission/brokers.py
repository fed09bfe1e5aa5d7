"""Records for a broker what the API server refuses or drops, and what momlint did not check.

`add_missing_names` also finds the StatefulSets whose pods call each other by names that no Service provides. A pod has
the name ``POD.SERVICE`` only if its ``serviceName`` is a Service that selects it.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.kubernetes import CONFIG_KINDS, WORKLOADS
from momlint.readers.formats.kubernetes.addresses.networks import PodSelection
from momlint.readers.formats.kubernetes.admission.refusals import doubted_refusals, is_excerpt, may_be_replaced
from momlint.readers.formats.kubernetes.admission.review import Review, review_object
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, doubt_about
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.workloads import replica_count, selector
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.readers.formats.model import Service
from momlint.source.values import Scalar, walk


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


def add_missing_names(cluster: KubernetesCluster, services: Mapping[Pod, Service], brokers: Sequence[Pod]) -> None:
    """Report such a StatefulSet if the files show its Services. Otherwise a proof assumes that its brokers start."""
    selection = PodSelection(services)
    selecting: dict[KubernetesObject, set[KubernetesObject]] = defaultdict(set)
    for resource in cluster.services:
        for pod in selection.replicas(resource):
            selecting[pod.owner].add(resource)
    for pod in brokers:
        owner = pod.owner
        if owner.kind != "StatefulSet" or owner.generated_from or replica_count(owner.spec) == 1:
            continue
        at, broker = owner.spec.at.get("serviceName", owner.name), services[pod]
        names = {resource.name.value for resource in selecting[owner]}
        # A Service provides the names only if it is both the `serviceName` and one that selects the pods.
        for name in sorted(_peer_domains(cluster, pod) & (names ^ {pod.subdomain})):
            namesake = cluster.find("Service", name, owner.namespace)
            shown = [namesake] if namesake else [*selecting[owner]]
            if shown and _is_literal(pod, shown):
                broker.refusals = [*broker.refusals, (_problem(at, pod, name), "something else provides these names")]
            else:
                broker.unchecked_field = broker.unchecked_field or at


def _peer_domains(cluster: KubernetesCluster, pod: Pod) -> set[str]:
    """Return each ``SERVICE`` of a host ``POD.SERVICE`` in a pod's settings, unless ``POD`` is itself a Service."""
    owner = pod.owner
    used = (cluster.find(kind, name, owner.namespace) for kind, name in references(owner) if kind in CONFIG_KINDS)
    settings = walk([pod.container, *(resource.body.get("data") for resource in used if resource)])
    text = re.sub("#.*", "", "\n".join(value.value for _, value in settings))
    host = rf"(?<![\w.-])({re.escape(owner.name.value)}-\d+)\.([\w-]++)(?:\.{re.escape(owner.namespace)}\b|(?!\.))"
    return {domain for peer, domain in re.findall(host, text) if not cluster.find("Service", peer, domain)}


def _is_literal(pod: Pod, services: Sequence[KubernetesObject]) -> bool:
    names = [pod.subdomain, pod.owner.namespace, *(service.name.value for service in services)]
    labels = [*pod.labels.values(), *(value for service in services for value in selector(service).values())]
    return not any(map(may_be_replaced, (*names, *labels))) and not doubt_about(pod.owner, *services)


def _problem(at: Scalar, pod: Pod, service: str) -> Problem:
    if service == pod.subdomain:
        message = phrase("members-without-names", name=pod.owner.name.value, service=service)
        advice = f"give a headless Service in their namespace the name `{service}` and a selector for their labels"
    else:
        message = phrase("members-in-other-subdomain", name=pod.owner.name.value, service=service)
        advice = "make the host names and `serviceName` agree; only a new StatefulSet can change its `serviceName`"
    return Problem("MOM835", at.span, message, advice, file=at.source.file)
