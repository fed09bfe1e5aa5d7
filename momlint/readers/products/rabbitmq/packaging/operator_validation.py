"""Reports what the RabbitMQ operators refuse when a resource is created.

A manifest does not state the operator's release, so the rules that only some releases have are left out.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, lacks, missing, switch_at
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number
from momlint.readers.products.catalogues.resources import resource_problems
from momlint.readers.products.rabbitmq.packaging.cluster_references import GROUP
from momlint.readers.products.rabbitmq.packaging.topology_operator import misspelt_uri_keys
from momlint.source.values import Table, Value, text_at

_DEFAULT_PARTITIONS: Final = 3


def operator_problems(resource: KubernetesObject, cluster: KubernetesCluster) -> list[Problem]:
    """Return the problems of a resource with its schema, or else with the operator's rules."""
    return resource_problems("rabbitmq-operators", GROUP, resource, cluster, _refusals(resource, cluster))


def _refusals(resource: KubernetesObject, cluster: KubernetesCluster) -> Iterator[Refusal]:
    spec = resource.body.get("spec")
    if not isinstance(spec, Table):
        return
    yield from _exclusive(spec.get("rabbitmqClusterReference"), "name", "connectionSecret")
    yield from misspelt_uri_keys(resource, cluster)
    match resource.kind:
        case "Permission" | "TopicPermission":
            yield from _exclusive(spec, "user", "userReference")
            if lacks(spec, "user") and lacks(spec, "userReference"):
                yield missing(resource.name, "user", "add `user` or `userReference`")
        case "Queue" if text_at(spec, "type") == "quorum" and switch_at(spec, "durable") is False:
            why = phrase("field-needs", field="type: quorum", other="durable: true")
            yield Refusal(spec.at["durable"], why, "set `durable: true`")
        case "Shovel":
            for end in ("src", "dest"):
                if text_at(spec, f"{end}Protocol") == "amqp10" and lacks(spec, f"{end}Address"):
                    yield missing(spec.at[f"{end}Protocol"], f"{end}Address")
        case "SuperStream":
            yield from _routing_keys(spec)
        case "RabbitmqCluster" if switch_at(spec, "tls", "disableNonTLSListeners"):
            if lacks(spec, "tls", "secretName") and lacks(spec, "secretBackend", "vault", "tls"):
                yield missing(spec.table("tls").at["disableNonTLSListeners"], "tls.secretName")


def _exclusive(table: Value, name: str, reference: str) -> Iterator[Refusal]:
    if isinstance(table, Table) and text_at(table, name) and isinstance(table.get(reference), Table):
        why = phrase("fields-exclusive", field=name, other=reference)
        yield Refusal(table.at[reference], why, "remove one of them")


def _routing_keys(spec: Table) -> Iterator[Refusal]:
    keys = spec.get("routingKeys")
    partitions = _DEFAULT_PARTITIONS if lacks(spec, "partitions") else number(text_at(spec, "partitions"))
    if isinstance(keys, list) and keys and partitions not in (None, len(keys)):
        yield Refusal(spec.at["routingKeys"], phrase("keys-differ-from-partitions"), f"set `partitions: {len(keys)}`")
