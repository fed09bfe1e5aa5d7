"""Describes the topics, storage, zones and node counts that Strimzi manages.

The facts follow ``BatchingTopicController``, ``KafkaPool`` and ``StorageDiff`` in Strimzi's source.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.model.network.broker import Broker
from momlint.readers.formats.kubernetes.placement.affinity import pinned_zones
from momlint.readers.formats.model import CustomResource
from momlint.readers.products.kafka.packaging.strimzi_fields import CLUSTER_LABEL, tables_at
from momlint.readers.products.managed import (
    BrokerData,
    ManagedField,
    ManagedResource,
    as_boolean,
    as_bytes,
    as_integer,
    field_of,
    named_in,
    spec_field,
)
from momlint.source.values import Invalid, Scalar, Table, table_at, text_at, walk

_STORAGE_TYPES: Final = ("ephemeral", "persistent-claim", "jbod")
_DELETION: Final = "delete.topic.enable"
_RETENTION: Final = {
    "retention.ms": ManagedField("604800000", "604800000"),
    "retention.bytes": ManagedField("-1", "-1"),
}
#: The settings of the brokers in their order of precedence, each with the key of a topic, and its unit in that key.
_BROKER_RETENTION: Final = {
    "log.retention.ms": ("retention.ms", 1),
    "log.retention.minutes": ("retention.ms", 60_000),
    "log.retention.hours": ("retention.ms", 3_600_000),
    "log.retention.bytes": ("retention.bytes", 1),
}


class _KafkaFacts(NamedTuple):
    """What a topic needs to know about its cluster. None is unknown."""

    data: BrokerData = BrokerData()
    brokers: int | None = None
    has_cruise_control: bool | None = None
    retention: Mapping[str, ManagedField] = _RETENTION


def describe(resources: Sequence[CustomResource], _brokers: Sequence[Broker]) -> Iterator[ManagedResource]:
    """Yield the clusters, node pools and topics of a deployment."""
    clusters = [resource for resource in resources if resource.kind == "Kafka"]
    pools = [resource for resource in resources if resource.kind == "KafkaNodePool"]
    facts: dict[int, _KafkaFacts] = {}
    for kafka in clusters:
        own = [pool for pool in pools if named_in(clusters, _cluster_name(pool), pool.namespace) is kafka]
        facts[id(kafka)] = _facts(kafka, own)
        yield _cluster(kafka, own, facts[id(kafka)].data)
    yield from map(_pool, pools)
    for topic in resources:
        if topic.kind == "KafkaTopic":
            cluster = named_in(clusters, _cluster_name(topic), topic.namespace)
            yield _topic(topic, facts[id(cluster)] if cluster else _KafkaFacts())


def _cluster_name(resource: CustomResource) -> str:
    return resource.added_labels.get(CLUSTER_LABEL) or text_at(resource.body, "metadata", "labels", CLUSTER_LABEL)


def _annotation(resource: CustomResource, name: str) -> str:
    return text_at(resource.body, "metadata", "annotations", f"strimzi.io/{name}")


def _uses_pools(kafka: CustomResource) -> bool:
    return _annotation(kafka, "node-pools") == "enabled" or "zookeeper" not in table_at(kafka.body, "spec")


def _roles(pool: CustomResource) -> frozenset[str]:
    return frozenset(role.value for _, role in walk(table_at(pool.body, "spec").get("roles")))


def _is_lasting(specs: Sequence[Table]) -> bool:
    types = {value.value for spec in specs for path, value in walk(spec.get("storage")) if path[-1:] == ("type",)}
    return types - {"jbod"} != {"ephemeral"}


def _facts(kafka: CustomResource, pools: Sequence[CustomResource]) -> _KafkaFacts:
    if not all(resource.is_exact for resource in (kafka, *pools)):
        return _KafkaFacts()
    specs = [table_at(kafka.body, "spec", "kafka")]
    if _uses_pools(kafka):
        specs = [table_at(pool.body, "spec") for pool in pools if "broker" in _roles(pool)]
    counts = [as_integer(text_at(spec, "replicas")) for spec in specs]
    brokers = sum(int(count or 0) for count in counts) if counts and all(counts) else None
    data = BrokerData(_is_lasting(specs), has_peers=brokers != 1)
    return _KafkaFacts(
        data,
        brokers,
        has_cruise_control=table_at(kafka.body, "spec").get("cruiseControl") is not None,
        retention=_retention(kafka),
    )


def _retention(kafka: CustomResource) -> dict[str, ManagedField]:
    """Return the retention of the topics that state none, by the keys of a topic."""
    config, retention = table_at(kafka.body, "spec", "kafka", "config"), dict(_RETENTION)
    for setting, (key, unit) in reversed(_BROKER_RETENTION.items()):
        stated = field_of(config.get(setting), normalise=as_integer)
        if stated.written and stated.value is not None:
            amount = str(max(int(stated.value) * unit, -1))
            retention[key] = ManagedField(amount, amount, stated.at)
        elif stated.written:
            retention[key] = stated
    return retention


def _cluster(kafka: CustomResource, pools: Sequence[CustomResource], data: BrokerData) -> ManagedResource:
    fields = _storage(table_at(kafka.body, "spec", "zookeeper", "storage"), "zookeeper.storage")
    fields |= {f"log.{key}": value for key, value in _retention(kafka).items()}
    spec = table_at(kafka.body, "spec", "kafka")
    fields[_DELETION] = field_of(table_at(spec, "config").get(_DELETION), "true", as_boolean)
    if not pools or not all(table_at(pool.body, "spec", "template", "pod") for pool in pools):
        fields["zone"] = _zones(spec)
    traits = {"broker"}
    if _uses_pools(kafka):
        fields["node pools"] = _names([pool.name for pool in pools], kafka)
        if controllers := [*_controller_pools(pools)]:
            fields["controller pools"] = _names(controllers, kafka)
        # The pods of a cluster without pools have the names that a pool called `kafka` gives them.
        traits = {"adopts-pods"} if any(pool.name.value == "kafka" for pool in pools) else set()
    else:
        fields = _nodes(spec) | fields | {"node pools": ManagedField("")}
    return ManagedResource(
        resource=kafka,
        name=kafka.name.value,
        fields=fields,
        data=data,
        traits=frozenset(traits),
        guards_stores=kafka.is_exact and fields[_DELETION].value == "false",
        skips_updates=_annotation(kafka, "pause-reconciliation") == "true",
        refused_parts={"storage": "kafka.storage", "zookeeper": "zookeeper.storage"},
    )


def _controller_pools(pools: Sequence[CustomResource]) -> Iterator[Scalar]:
    """Yield the name of each pool that has a controller, located at that role."""
    for pool in pools:
        roles = (role for _, role in walk(table_at(pool.body, "spec").get("roles")) if role.value == "controller")
        if role := next(roles, None):
            yield role.with_value(pool.name.value)


def _is_drained(pool: CustomResource) -> bool:
    """Return whether a pool of brokers has no nodes. The operator removes only the brokers that hold no replicas."""
    return pool.is_exact and _roles(pool) == {"broker"} and text_at(pool.body, "spec", "replicas") == "0"


def _names(pools: Sequence[Scalar], kafka: CustomResource) -> ManagedField:
    """Return the names of some pools as a field of their cluster. Without any, they are in other files."""
    names = ", ".join(sorted(pool.value for pool in pools))
    return field_of(kafka.name.with_value(names), None)._replace(items=tuple(pools))


def _zones(spec: Table) -> ManagedField:
    """Return the zones to which the pod template in `spec` pins its pods."""
    try:
        return field_of(pinned_zones(table_at(spec, "template", "pod")))
    except Invalid:
        return ManagedField(None)  # The reader of the placement rules reports the malformed field.


def _pool(pool: CustomResource) -> ManagedResource:
    spec = table_at(pool.body, "spec")
    return ManagedResource(
        resource=pool,
        name=pool.name.value,
        fields=_nodes(spec) | {"cluster": field_of(pool.name.with_value(_cluster_name(pool))), "zone": _zones(spec)},
        data=BrokerData(is_lasting=False) if _is_drained(pool) else BrokerData(_is_lasting([spec]), has_peers=True),
        broker=_cluster_name(pool),
        traits=_roles(pool),
        refused_parts={"storage": "storage"},
    )


def _nodes(spec: Table) -> dict[str, ManagedField]:
    replicas = field_of(spec.get("replicas"), None, as_integer)
    return {"replicas": replicas, **_storage(table_at(spec, "storage"), "storage")}


def _storage(storage: Table, prefix: str) -> dict[str, ManagedField]:
    """Return the fields that exist for a type of storage. The volumes of a JBOD are named by their ids."""
    storage_type = field_of(storage.get("type"))
    if storage_type.value not in (*_STORAGE_TYPES, None):
        return {}
    fields = {f"{prefix}.type": storage_type}
    if storage_type.value == "persistent-claim":
        fields[f"{prefix}.class"] = field_of(storage.get("class"))
        fields[f"{prefix}.size"] = field_of(storage.get("size"), None, as_bytes)
    for volume in tables_at(storage, "volumes"):
        fields |= _storage(volume, f"{prefix}.volumes.{text_at(volume, 'id')}")
    return fields


def _topic(topic: CustomResource, cluster: _KafkaFacts) -> ManagedResource:
    spec = table_at(topic.body, "spec")
    name = field_of(spec.get("topicName") or topic.name)
    replicas = spec_field(topic, "replicas", None, as_integer)
    fields = {
        "topicName": name,
        "partitions": spec_field(topic, "partitions", None, as_integer),
        "replicas": replicas._replace(value=None) if cluster.has_cruise_control is None else replicas,
    }
    for key, default in cluster.retention.items():
        value = table_at(spec, "config").get(key)
        fields[f"config.{key}"] = field_of(value, normalise=as_integer) if value else default._replace(at=None)
    lacks_brokers = cluster.brokers is not None and int(replicas.value or 1) > cluster.brokers
    has_valid_name = name.value is None or re.fullmatch(r"[a-zA-Z0-9._-]{1,249}", name.value) is not None
    return ManagedResource(
        resource=topic,
        name=name.value,
        fields=fields,
        broker=_cluster_name(topic),
        data=cluster.data,
        traits=frozenset({"cruise-control"} if cluster.has_cruise_control else ()),
        can_exist=has_valid_name and not lacks_brokers,
        is_unmanaged=_annotation(topic, "managed") == "false",
        skips_updates=_annotation(topic, "pause-reconciliation") == "true",
        refused_parts={"partitions": "partitions", "replicas": "replicas"},
    )
