"""Finds the ``Kafka`` resource that a Strimzi client connects to, and the ACLs of the client's ``KafkaUser``.

The ACLs are returned only if nothing else can give the user a right.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.readers.products.kafka.packaging.strimzi_clusters import authoriser_of
from momlint.readers.products.kafka.packaging.strimzi_fields import cluster_name
from momlint.source.values import Invalid, Scalar, Table, table_of, walk

#: Matches ``main-kafka-bootstrap.prod.svc:9093``. The groups are the cluster, the optional namespace and the port.
_BOOTSTRAP: Final = re.compile(r"([\w-]+)-kafka-bootstrap(?:\.([\w-]+)(?:\.svc(?:\.cluster\.local)?)?)?:(\d+)")
#: The field, the worker setting and the end of the default name of each storage topic.
_STORAGE: Final = (
    ("configStorageTopic", "config.storage.topic", "configs"),
    ("offsetStorageTopic", "offset.storage.topic", "offsets"),
    ("statusStorageTopic", "status.storage.topic", "status"),
)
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


def message_limit(cluster: KubernetesCluster, owner: KubernetesObject, servers: str) -> Scalar | None:
    """Return the ``message.max.bytes`` of the ``Kafka`` resource that a client of `owner` connects to."""
    address = _BOOTSTRAP.fullmatch(servers)
    try:
        kafka = cluster.find("Kafka", address[1], address[2] or owner.namespace) if address else None
        return None if kafka is None else kafka.spec.table("kafka").table("config").scalar("message.max.bytes")
    except Invalid:
        return None  # Kubernetes refuses a malformed cluster, so its settings come from somewhere else.


def rights_of(cluster: KubernetesCluster, owner: KubernetesObject, client: Table, *, is_worker: bool) -> Table | None:
    """Return the rights of one client of `owner`, in the form that `mirrors.mirror_rights` reads."""
    try:
        authentication = client.table("authentication")
        name = authentication.table("certificateAndKey").scalar("secretName") or authentication.scalar("username")
        acls = name and _acls(cluster, owner, client, name.value)
    except Invalid:
        return None  # Kubernetes refuses a malformed user or cluster, so the rights come from somewhere else.
    if name is None or acls is None:
        return None
    rights = table_of(user=name)
    rights.put(name.with_value("acls"), [*acls])
    if is_worker:
        group = DEFAULT_GROUPS[owner.kind]
        rights.put(name.with_value("group"), _setting(client, "groupId", "group.id") or name.with_value(group))
        topics = (_setting(client, field, key) or name.with_value(f"{group}-{end}") for field, key, end in _STORAGE)
        rights.put(name.with_value("topics"), [*topics])
    return rights


def _setting(worker: Table, field: str, key: str) -> Scalar | None:
    return worker.scalar(field) or worker.table("config").scalar(key)


def _acls(cluster: KubernetesCluster, owner: KubernetesObject, client: Table, name: str) -> Sequence[Table] | None:
    """Return the ACLs of a user, or None unless the repository shows that they alone decide."""
    address = _BOOTSTRAP.fullmatch(client.string("bootstrapServers"))
    if address is None:
        return None
    namespace = address[2] or owner.namespace
    kafka, user = cluster.find("Kafka", address[1], namespace), cluster.find("KafkaUser", name, namespace)
    if kafka is None or user is None or cluster_name(user) != address[1]:
        return None
    broker = kafka.spec.table("kafka")
    listeners = [listener for listener in tables(broker, "listeners") if listener.string("port") == address[3]]
    logins = {holder.table("authentication").string("type") for holder in (client, user.spec, *listeners)}
    authoriser = authoriser_of(kafka)
    is_simple = authoriser.kind == "acls" and user.spec.table("authorization").string("type") == "simple"
    is_exempt = authoriser.may_exempt(name) or authoriser.allows_unlisted is not False
    is_unknown = any(value.unset for _, value in walk(user.spec.table("authorization")))
    # The client, the user and the listener must have one type of login, or the client may get another principal. The
    # cluster must enforce ACLs without an exception for this user, and the ACLs must be known.
    if not (listeners and len(logins) == 1 and is_simple) or is_exempt or is_unknown:
        return None
    return tables(user.spec.table("authorization"), "acls")
