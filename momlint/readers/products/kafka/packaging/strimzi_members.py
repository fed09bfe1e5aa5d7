"""Reads Strimzi's ``Kafka`` resources, and assigns each ``KafkaTopic`` and ``KafkaUser`` to its cluster as a request.

If the cluster is not in this project, the requests go into a `Setup`, which is later matched with a cluster in another
project. A *stray* is a resource whose cluster label is missing or misspelt, so that no operator applies it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.versions import CURRENT
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.setups import Setup
from momlint.readers.products.kafka.model.declared import DeclaredCluster
from momlint.readers.products.kafka.packaging.strimzi_addresses import generated_claims
from momlint.readers.products.kafka.packaging.strimzi_clusters import pod_of
from momlint.readers.products.kafka.packaging.strimzi_fields import ACCESS_GROUP, GROUP, cluster_name
from momlint.readers.products.kafka.packaging.strimzi_labels import possible_members, stray_requests
from momlint.readers.products.kafka.packaging.strimzi_topics import topic_requests
from momlint.readers.products.kafka.packaging.strimzi_users import access_request, home_of, user_request
from momlint.readers.products.kafka.packaging.strimzi_validation import (
    cluster_problems,
    entity_operators,
    member_problems,
)
from momlint.readers.products.kafka.packaging.topic_api import API, UNNAMED
from momlint.source.values import text_at

#: The part of the Entity Operator that watches each kind. A ``KafkaAccess`` goes where its user goes.
_OPERATORS: Final = {"KafkaTopic": "topicOperator", "KafkaUser": "userOperator", "KafkaAccess": "userOperator"}


def read(cluster: KubernetesCluster) -> None:
    """Add a pod for each ``Kafka``, and a set-up for the resources of each cluster that is defined elsewhere."""
    pods = _add_pods(cluster)
    members: dict[tuple[str, str, str], list[KubernetesObject]] = defaultdict(list)
    for resource in _members(cluster):
        home = home_of(resource) or DEFAULT_NAMESPACE
        members[cluster_name(resource), home, _OPERATORS[resource.kind]].append(resource)
    setups: dict[tuple[str, str], Setup] = {}
    for (name, namespace, operator), resources in members.items():
        requests = [*_requests(resources)]
        owner = _owner(cluster, pods, resources[0], namespace)
        version = owner.declared.version if owner and isinstance(owner.declared, DeclaredCluster) else CURRENT
        checked = (resource for resource in resources if resource.kind != "KafkaAccess")
        problems = [problem for resource in checked for problem in member_problems(cluster, resource, version)]
        if owner:
            owner.problems += problems
            owner.requests += requests
            continue
        strays = stray_requests(cluster, name, resources)
        if strays and operator == "userOperator":
            requests = []
        if strays and pods:
            next(iter(pods.values())).requests += strays
        else:
            requests += strays
        if requests:
            setup = setups.setdefault((name, namespace), _setup(resources[0], namespace))
            setup.requests += requests
            setup.problems += problems
    cluster.project.setups += setups.values()


def _add_pods(cluster: KubernetesCluster) -> dict[KubernetesObject, Pod]:
    """Add one pod for each ``Kafka`` resource that an operator runs, and return the pods by resource."""
    pools: dict[KubernetesObject | None, list[KubernetesObject]] = defaultdict(list)
    for pool in cluster.of_kind("KafkaNodePool", group=GROUP):
        pools[cluster.find("Kafka", cluster_name(pool), pool.namespace)].append(pool)
    # A cluster without an operator is loaded only for a mirror to look up. Another project starts it.
    pods = {kafka: pod_of(kafka, pools[kafka]) for kafka in cluster.of_kind("Kafka", group=GROUP) if kafka.operator}
    for kafka, pod in pods.items():
        for operator in dict.fromkeys(_OPERATORS.values()):
            namespaces = "", _watched_namespace(kafka, operator) or kafka.namespace
            pod.addresses = [*pod.addresses, *(_host(operator, pod.name, namespace) for namespace in namespaces)]
        if isinstance(pod.declared, DeclaredCluster) and pod.declared.authoriser.kind == "acls":
            pod.declared = pod.declared._replace(possible=frozenset(possible_members(cluster, kafka)))
        if isinstance(pod.declared, DeclaredCluster):
            cluster.project.claims += generated_claims(kafka, pod.declared.members)
            pod.problems += cluster_problems(cluster, kafka, pools[kafka], pod.declared)
            pod.declared = pod.declared._replace(entity_operators=entity_operators(cluster, kafka))
        cluster.pods.append(pod)
    return pods


def _members(cluster: KubernetesCluster) -> Iterator[KubernetesObject]:
    """Yield the topics, and then the users. Skip a user that is loaded only for a mirror to look up."""
    yield from cluster.of_kind("KafkaTopic", group=GROUP)
    yield from (user for user in cluster.of_kind("KafkaUser", group=GROUP) if user.operator)
    accesses = cluster.of_kind("KafkaAccess", group=ACCESS_GROUP)
    yield from (access for access in accesses if cluster_name(access) and text_at(access.body, "spec", "user", "name"))


def _requests(resources: Sequence[KubernetesObject]) -> Iterator[ApiRequest]:
    yield from topic_requests([resource for resource in resources if resource.kind == "KafkaTopic"])
    yield from (user_request(resource) for resource in resources if resource.kind == "KafkaUser")
    yield from (access_request(resource) for resource in resources if resource.kind == "KafkaAccess")


def _watched_namespace(kafka: KubernetesObject, operator: str) -> str:
    return text_at(kafka.body, "spec", "entityOperator", operator, "watchedNamespace")


def _owner(
    cluster: KubernetesCluster, pods: Mapping[KubernetesObject, Pod], resource: KubernetesObject, namespace: str
) -> Pod | None:
    """Return the cluster whose operator watches the namespace of a resource."""
    name, operator = cluster_name(resource), _OPERATORS[resource.kind]
    for kafka, pod in pods.items():
        if pod.name == name and _watched_namespace(kafka, operator) == namespace:
            return pod
    local = cluster.find("Kafka", name, namespace)
    return pods.get(local) if local and not (_watched_namespace(local, operator) and home_of(resource)) else None


def _host(operator: str, name: str, namespace: str) -> str:
    """Return the name under which the resources of other projects find a cluster. No real host has a slash."""
    return f"{operator}/{namespace}/{name}".lower()


def _setup(resource: KubernetesObject, namespace: str) -> Setup:
    name = cluster_name(resource)
    host = _host(_OPERATORS[resource.kind], name, home_of(resource))
    aliases = dns_names(f"{name}-kafka-bootstrap", namespace) if name else frozenset()
    return Setup(API, resource.name, host=host, name=name or UNNAMED, aliases=aliases)
