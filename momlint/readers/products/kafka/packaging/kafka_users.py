"""Finds the ``Kafka`` and ``KafkaUser`` resources that a Strimzi client refers to."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import Invalid, Scalar, walk

#: Matches ``main-kafka-bootstrap.prod.svc:9093``. The groups are the cluster, the optional namespace and the port.
_BOOTSTRAP: Final = re.compile(r"([\w-]+)-kafka-bootstrap(?:\.([\w-]+)(?:\.svc(?:\.cluster\.local)?)?)?:(\d+)")
#: The default group of each kind of worker. The default topics start with it.
DEFAULT_GROUPS: Final = {"KafkaMirrorMaker2": "mirrormaker2-cluster", "KafkaConnect": "connect-cluster"}


def references(resource: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the users that a resource logs in as, and then also the clusters that it connects to."""
    values = [*walk(resource.body.get("spec"))]
    users = [
        value.value for path, value in values if "authentication" in path and path[-1] in ("secretName", "username")
    ]
    yield from (("KafkaUser", user) for user in users)
    if users:
        yield from (("Kafka", name) for name in _cluster_names(resource))


def limited_clusters(resource: KubernetesObject) -> Iterator[tuple[str, str, str]]:
    """Yield the clusters that a resource connects to, each with the setting of its size limit."""
    return (("Kafka", name, "message.max.bytes") for name in _cluster_names(resource))


def _cluster_names(resource: KubernetesObject) -> Iterator[str]:
    for path, value in walk(resource.body.get("spec")):
        if path[-1:] == ("bootstrapServers",) and (address := _BOOTSTRAP.fullmatch(value.value)):
            yield address[1]


def dialled_cluster(cluster: KubernetesCluster, owner: KubernetesObject, servers: str) -> KubernetesObject | None:
    """Return the ``Kafka`` resource that a client of `owner` connects to, if the project has it."""
    address = _BOOTSTRAP.fullmatch(servers)
    return cluster.find("Kafka", address[1], address[2] or owner.namespace) if address else None


def message_limit(cluster: KubernetesCluster, owner: KubernetesObject, servers: str) -> Scalar | None:
    """Return the ``message.max.bytes`` of the ``Kafka`` resource that a client of `owner` connects to."""
    kafka = dialled_cluster(cluster, owner, servers)
    try:
        return None if kafka is None else kafka.spec.table("kafka").table("config").scalar("message.max.bytes")
    except Invalid:
        return None  # Kubernetes refuses a malformed cluster, so its settings come from somewhere else.
