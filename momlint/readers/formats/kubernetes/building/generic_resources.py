"""Passes the custom resources that have an adapter to it as generic resources."""

from __future__ import annotations

from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.readers.formats.resource_sets import ResourceSet
from momlint.readers.formats.resources import Attribute, Attributes, Resource
from momlint.readers.formats.strings import LocatedString
from momlint.source.values import Table, Value


def run_adapters(cluster: KubernetesCluster) -> None:
    """Let each adapter read the objects of its types."""
    for adapter in cluster.products.kubernetes.adapters:
        if objects := [item for item in cluster.resources if _type(item) in adapter.types]:
            with cluster.reading(objects[0]):
                ResourceSet([*map(_resource, objects)], cluster.project, cluster.access).pass_to(adapter)


def _type(item: KubernetesObject) -> str:
    return f"{item.api_version.partition('/')[0]}/{item.kind}"


def _resource(item: KubernetesObject) -> Resource:
    named = tuple(name for _, name in references(item))
    return Resource(_type(item), item.name.value, item.name, _attributes(item.body), named=named)


def _attributes(table: Table) -> Attributes:
    return Attributes(table.at, lambda name: _attribute(table[name]))


def _attribute(value: Value) -> Attribute:
    if isinstance(value, Table):
        return _attributes(value)
    if isinstance(value, list):
        return tuple(map(_attribute, value))
    return None if value is None else LocatedString([value], value.unset or "")
