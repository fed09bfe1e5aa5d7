"""Describes the clusters and objects that RabbitMQ's operators manage, with the defaults of their resources."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.model.network.broker import Broker
from momlint.readers.formats.model import CustomResource
from momlint.readers.products.managed import (
    BrokerData,
    ManagedResource,
    argument_fields,
    as_boolean,
    as_bytes,
    as_integer,
    named_in,
    spec_field,
    value_at,
)

_REFERENCE: Final = "rabbitmqClusterReference"
_NAMED: Final = {"name": "", "vhost": "/"}
_GRANTED: Final = {"vhost": "", "user": "", "userReference.name": ""}
#: The strings that the webhook of each kind compares. It treats an omitted queue type and ``classic`` as different.
_DEFAULTS: Final = {
    "Queue": {**_NAMED, "type": ""},
    "Exchange": {**_NAMED, "type": "direct"},
    "Binding": {"vhost": "/", "source": "", "destination": "", "destinationType": "", "routingKey": ""},
    "Vhost": {"name": ""},
    "SuperStream": _NAMED,
    "Policy": _NAMED,
    "Shovel": _NAMED,
    "Federation": _NAMED,
    "OperatorPolicy": _NAMED,
    "Permission": _GRANTED,
    "TopicPermission": {**_GRANTED, "permissions.exchange": ""},
    "User": {},
}


def describe(resources: Sequence[CustomResource], _brokers: Sequence[Broker]) -> Iterator[ManagedResource]:
    """Yield the clusters of a deployment, and the objects of the Messaging Topology Operator."""
    clusters = [resource for resource in resources if resource.kind == "RabbitmqCluster"]
    yield from map(_cluster, clusters)
    yield from (_object(resource, clusters) for resource in resources if resource.kind in _DEFAULTS)


def _cluster(cluster: CustomResource) -> ManagedResource:
    fields = {
        "replicas": spec_field(cluster, "replicas", "1", as_integer),
        "persistence.storage": spec_field(cluster, "persistence.storage", "10Gi", as_bytes),
    }
    parts = {"replicas": "replicas", "persistence": "persistence"}
    data = BrokerData(is_lasting=fields["persistence.storage"].value != "0", has_peers=fields["replicas"].value != "1")
    return ManagedResource(resource=cluster, name=cluster.name.value, fields=fields, data=data, refused_parts=parts)


def _data(cluster: CustomResource | None) -> BrokerData:
    if cluster is None or not cluster.is_exact:
        return BrokerData()
    return _cluster(cluster).data


def _object(resource: CustomResource, clusters: Sequence[CustomResource]) -> ManagedResource:
    fields = {key: spec_field(resource, key, default) for key, default in _DEFAULTS[resource.kind].items()}
    fields[_REFERENCE] = spec_field(resource, _REFERENCE)
    if resource.kind in ("Queue", "Exchange"):
        fields |= {key: spec_field(resource, key, "false", as_boolean) for key in ("durable", "autoDelete")}
    if resource.kind in ("Queue", "Binding"):
        fields |= argument_fields(value_at(resource.body, "spec.arguments"))
    if resource.kind == "SuperStream":
        fields["partitions"] = spec_field(resource, "partitions", "3", as_integer)
    has_one_user = "user" not in fields or bool(fields["user"].written) != bool(fields["userReference.name"].written)
    name = fields["name"].value if "name" in fields else resource.name.value
    cluster = spec_field(resource, f"{_REFERENCE}.name").written
    secret = spec_field(resource, f"{_REFERENCE}.connectionSecret.name").written
    namespace = spec_field(resource, f"{_REFERENCE}.namespace").written or resource.namespace
    vhost = spec_field(resource, "name" if resource.kind == "Vhost" else "vhost", "/")
    is_quorum = resource.kind == "Queue" and fields["type"].value == "quorum"
    is_transient_quorum = is_quorum and fields["durable"].value == "false"
    return ManagedResource(
        resource=resource,
        name=name,
        fields=fields,
        broker=f"{cluster or secret} {vhost.written}",
        data=_data(named_in(clusters, cluster, namespace)),
        can_exist=name != "" and bool(cluster) != bool(secret) and has_one_user and not is_transient_quorum,
        is_retained=spec_field(resource, "deletionPolicy").value in ("retain", None),
        has_webhook=True,
    )
