"""Reads the fields of Strimzi's resources. A value of the wrong type, such as a template tag, is unknown."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, unknown
from momlint.source.values import Scalar, Table, table_at, text_at

GROUP: Final = "kafka.strimzi.io/"
CATALOGUE: Final = "strimzi"
ACCESS_GROUP: Final = "access.strimzi.io/"
CLUSTER_LABEL: Final = "strimzi.io/cluster"
#: The endings of the Secrets whose authorities sign the certificates of a cluster's brokers, and those of its users.
CLUSTER_AUTHORITY: Final = "-cluster-ca-cert"
CLIENTS_AUTHORITY: Final = "-clients-ca-cert"


def cluster_name(resource: KubernetesObject) -> str:
    """Return the name of the ``Kafka`` that a resource belongs to, or an empty string."""
    if resource.kind == "KafkaAccess":
        return text_at(resource.body, "spec", "kafka", "name")
    return resource.added_labels.get(CLUSTER_LABEL) or text_at(resource.body, "metadata", "labels", CLUSTER_LABEL)


def references(resource: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the cluster of a node pool, a topic or a user."""
    if resource.kind != "Kafka" and (name := cluster_name(resource)):
        yield "Kafka", name


def annotation(resource: KubernetesObject, name: str) -> str:
    """Return one of Strimzi's annotations, or an empty string."""
    return text_at(resource.body, "metadata", "annotations", f"strimzi.io/{name}")


def paused_by(resource: KubernetesObject) -> Scalar | None:
    """Return the annotation with which the operators neither create nor update a resource."""
    value = stated(table_at(resource.body, "metadata", "annotations"), "strimzi.io/pause-reconciliation")
    return value if value and value.value.lower() == "true" else None


def tables_at(table: Table, key: str) -> list[Table]:
    """Return the mappings in a list."""
    items = table.get(key)
    return [item for item in items if isinstance(item, Table)] if isinstance(items, list) else []


def stated(table: Table, key: str) -> Scalar | None:
    """Return the scalar under `key`, or a placeholder for a value of another type."""
    value = table.get(key)
    return value if value is None or isinstance(value, Scalar) else unknown(table.at[key], key)


def settings_in(table: Table) -> dict[str, Scalar] | None:
    """Return the settings under ``config``, or None if a placeholder may stand for some of them."""
    config = table.get("config") or Table()
    if not isinstance(config, Table) or any("{" in key or "$" in key for key in config):
        return None
    return {key: value for key in config if (value := stated(config, key))}
