"""Reads Strimzi's ``Kafka`` resources, and assigns each ``KafkaTopic`` and ``KafkaUser`` to its cluster as a request.

If the cluster is not in this project, the requests go into a `Setup`, which is later matched with a cluster in another
project. A *stray* is a resource whose cluster label is missing or misspelt, so that no operator applies it.
`stray_requests` compares the labels with the clusters of the whole repository.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.base.drives import nearness
from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.versions import CURRENT
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.admission.refusals import is_test_data
from momlint.readers.formats.kubernetes.discovery.custom_resources import inventory_of, listed_elsewhere, meant_cluster
from momlint.readers.formats.kubernetes.discovery.repository import environment_of, words_of
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, dns_names
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.setups import Setup
from momlint.readers.products.kafka.model.acls import is_unknown
from momlint.readers.products.kafka.model.declared import STRAYS, TOPICS, USERS, DeclaredCluster
from momlint.readers.products.kafka.packaging.strimzi_clusters import pod_of
from momlint.readers.products.kafka.packaging.strimzi_entities import (
    access_request,
    home_of,
    topic_requests,
    user_request,
)
from momlint.readers.products.kafka.packaging.strimzi_fields import (
    ACCESS_GROUP,
    CLUSTER_LABEL,
    GROUP,
    cluster_name,
    stated,
)
from momlint.readers.products.kafka.packaging.strimzi_listeners import generated_claims
from momlint.readers.products.kafka.packaging.strimzi_validation import (
    cluster_problems,
    entity_operators,
    member_problems,
)
from momlint.readers.products.kafka.packaging.topic_api import API, UNNAMED
from momlint.source.values import Scalar, Table, folder_of, table_at, text_at

#: The part of the Entity Operator that watches each kind. A ``KafkaAccess`` goes where its user goes.
_OPERATORS: Final = {"KafkaTopic": "topicOperator", "KafkaUser": "userOperator", "KafkaAccess": "userOperator"}

_KINDS: Final = {"KafkaTopic": TOPICS, "KafkaUser": USERS}
_MIRRORS: Final = ("KafkaMirrorMaker2", "KafkaMirrorMaker")
#: Flux or a command adds the label, or a standalone operator selects its resources by other labels.
_OTHER_SELECTION: Final = (
    rb"commonMetadata:(?s:.{0,500}?)strimzi\.io/cluster|(?:kubectl|oc) .*label .*strimzi\.io/cluster="
    rb"|STRIMZI_(?:RESOURCE_)?LABELS\b(?!(?s:.{0,80}?)strimzi\.io/cluster)"
)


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


def stray_requests(cluster: KubernetesCluster, label: str, resources: Sequence[KubernetesObject]) -> list[ApiRequest]:
    """Return a request for each resource that no cluster picks up, because its `label` is empty or wrong."""
    certain = [resource for resource in resources if resource.kind in _KINDS and _has_known_labels(resource)]
    if not certain or cluster.project.problems:
        return []
    if is_test_data(certain[0], cluster):
        return []
    meant = meant_cluster(cluster, "Kafka", GROUP, label) or _renamed_cluster(cluster, label, certain)
    if (label and meant is None) or inventory_of(cluster).mentions(_OTHER_SELECTION):
        return []
    requests = []
    for resource in certain:
        name = resource.name
        label_value = stated(table_at(resource.body, "metadata", "labels"), CLUSTER_LABEL)
        written = label_value if label_value and label_value.value == label else name.with_value(label)
        body = build(name, kind=resource.kind, label=written if meant else None, cluster=meant)
        requests.append(ApiRequest("PUT", (name.with_value(STRAYS), name), body, name))
    return requests


def _renamed_cluster(cluster: KubernetesCluster, label: str, resources: Sequence[KubernetesObject]) -> Scalar | None:
    """Return the name of the repository's only cluster, if it lies beside the resources and has none of its own."""
    clusters = cluster.of_kind("Kafka", group=GROUP)
    if not label or len(clusters) != 1 or any(listed_elsewhere(cluster, "Kafka", GROUP)):
        return None
    (kafka,) = clusters
    labels = {cluster_name(resource) for resource in cluster.of_kind(*_KINDS, group=GROUP)}
    if kafka.name.value in labels or not kafka.is_exact or any(map(is_unknown, (kafka.name.value, *labels))):
        return None
    places = {(folder_of(resource.file), resource.namespace) for resource in (kafka, *resources)}
    return kafka.name if len(places) == 1 else None


def _has_known_labels(resource: KubernetesObject) -> bool:
    """Return whether no patch or template can add a label."""
    labels = table_at(resource.body, "metadata").get("labels") or Table()
    is_plain = isinstance(labels, Table) and not any(map(is_unknown, (*labels, resource.name.value)))
    is_stated = CLUSTER_LABEL in table_at(resource.body, "metadata", "labels") and not cluster_name(resource)
    return resource.is_exact and is_plain and not is_stated and bool(table_at(resource.body, "spec"))


def possible_members(cluster: KubernetesCluster, kafka: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the topics and users that may be meant for a cluster. See `DeclaredCluster.possible`.

    They include those in templates and overlays that are not rendered, and those whose label is missing or misspelt.
    A mirror in another project counts as a topic with an unknown name.
    """
    if cluster.project.problems:
        yield from ((key, "${name}") for key in _KINDS.values())  # A remote base may have further resources.
    inventory, project = inventory_of(cluster), cluster.project
    repository = inventory.repository
    others = [*listed_elsewhere(cluster, "Kafka", GROUP)]
    namesakes = [other.file for other in others if other.name.value == kafka.name.value]
    rivals = {other.name.value for other in others} | {other.name.value for other in cluster.of_kind("Kafka")}
    rivals = {name for name in rivals if name != kafka.name.value and not is_unknown(name)}
    environment = environment_of(repository.words(project.file) | words_of(project.variant))

    def is_elsewhere(file: str) -> bool:
        stated_environment = environment_of(repository.words(file))
        if environment and stated_environment and environment.isdisjoint(stated_environment):
            return True
        return any(nearness(file, other) > nearness(file, kafka.file) for other in namesakes)

    mirrors = (file for kind in _MIRRORS for file in inventory.files(kind, GROUP) if file not in project.texts)
    if any(_may_reach(repository.files[file], kafka) and not is_elsewhere(file) for file in mirrors):
        yield TOPICS, "${name}"
    for kind, key in _KINDS.items():
        for resource in cluster.of_kind(kind, group=GROUP):
            if cluster_name(resource) not in rivals:
                yield key, text_at(resource.body, "spec", "topicName") or resource.name.value
        for listed in listed_elsewhere(cluster, kind, GROUP):
            label = text_at(listed.body, "metadata", "labels", CLUSTER_LABEL)
            if label not in rivals and not is_elsewhere(listed.file):
                yield key, text_at(listed.body, "spec", "topicName") or listed.name.value


def _may_reach(mirror: bytes, kafka: KubernetesObject) -> bool:
    """Return whether a file with a mirror may use a cluster, even through an address that momlint cannot resolve."""
    servers = re.findall(r"bootstrapServers\W*?:\s*(\S*)", mirror.decode("utf-8", "replace"))
    return not servers or any(is_unknown(server) or kafka.name.value in server for server in servers)
