"""Describes the external Kafka clusters of a design that is compared with its deployment.

    "core-{z}": {for_each: {z: [a, b, c]}, cluster: core, zone: "{z}", external: true}

No file shows these servers or their topics. The proof takes both from the design, and the verdict names that
assumption. The records have the form of a deployed cluster, so the same checks judge all clusters of the topology.

The external cluster of a product without `Clustering.has_external_members` counts as one broker.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.base.regex import expression_in
from momlint.model.facts.designed_stores import clustering_of, store_at
from momlint.model.facts.stores import (
    AffinityRule,
    Cluster,
    DataFolder,
    MemberTemplate,
    Pin,
    Placement,
    Store,
    StoreSetting,
)
from momlint.model.topology.covering import is_filter
from momlint.model.topology.resolution.clusters import declared_clusters, kafka_numbers
from momlint.model.topology.resolution.designed_members import deployed_clusters
from momlint.model.topology.topic_numbers import TopicNumbers, with_prefix

if TYPE_CHECKING:
    from momlint.model.topology.resolution.context import ResolutionContext
    from momlint.model.topology.resolution.link_kinds import Locate
    from momlint.model.topology.resolved import Topic, Topology


def external_clusters(context: ResolutionContext, deployed: Sequence[Cluster], locate: Locate) -> list[Cluster]:
    """Return the external clusters that are not among the `deployed` ones. They have no topics yet."""
    if not clustering_of(context.product).has_external_members:
        return []
    names: set[str] = set()
    for number, model in context.models:
        if number < context.written:
            names.update(name for name, entry in (model.brokers or {}).items() if entry and entry.external)
    names -= deployed_clusters(names, deployed).keys()
    if names.isdisjoint(context.origins.members):
        return []
    is_placed = any(cluster.placement is not None for cluster in deployed)
    declared = declared_clusters(context, locate)
    return [_as_deployed(cluster, is_placed=is_placed) for cluster in declared if cluster.name in names]


def unprotected_external(context: ResolutionContext, topology: Topology) -> tuple[str, ...]:
    """Return the ``unprotected`` external clusters that count as one broker, so that no `Cluster` has that mark."""
    failures = [model.failures for _, model in context.models if model.failures]
    unprotected = {name for section in failures for name in section.unprotected or ()}
    described = {cluster.name for cluster in topology.clusters}
    names = unprotected.intersection(context.origins.members) - described
    return tuple(broker.id for broker in topology.brokers if broker.external and broker.id in names)


def _as_deployed(cluster: Cluster, *, is_placed: bool) -> Cluster:
    """Remove what only a declared cluster has. Beside clusters on Kubernetes, a placement states its zones."""
    members = (
        member._replace(site=None, zone=None, data=DataFolder("", StoreSetting(member.location), is_lasting=True))
        for member in cluster.members
    )
    return cluster._replace(
        members=tuple(members),
        product="",
        assumes=("acks-all",),
        advertises_to="kafka",
        placement=_placement(cluster) if is_placed else None,
        has_stand_ins=True,
        is_external=True,
    )


def _placement(cluster: Cluster) -> Placement:
    """Give each server its own machine, in its designed zone."""
    names = tuple(member.name for member in cluster.members)
    pins = (Pin("zone", (member.name,), (member.zone,), member.location) for member in cluster.members if member.zone)
    return Placement(
        templates=(MemberTemplate(names, cluster.location),),
        anti_affinities=(AffinityRule("machine", names, names, cluster.location),),
        pins=tuple(pins),
    )


def add_external_topics(
    context: ResolutionContext, topology: Topology, written: Sequence[Topic], locate: Locate
) -> None:
    """Give each external cluster the topics of the `written` entries and their mirrors, with the designed numbers."""
    numbers = kafka_numbers(context, topology, written, locate)
    declared = {cluster.name: cluster for cluster in declared_clusters(context, locate)}
    clusters = []
    for cluster in topology.clusters:
        if cluster.is_external and declared[cluster.name].is_designed:
            prefixes = _prefixes_at(topology, cluster.name)
            stores = sorted(_stores(declared[cluster.name], written, numbers, prefixes), key=_precedence)
            clusters.append(cluster._replace(stores=tuple(stores)))
        else:
            clusters.append(cluster)
    topology.clusters = clusters


def _prefixes_at(topology: Topology, cluster: str) -> list[str]:
    """Return the prefixes of a cluster's topics. ``hub.*.`` stands for the mirrors that have passed further flows."""
    prefixes = {""}
    for link in topology.links:
        if topology.brokers[link.head].id != cluster:
            continue
        added = {entry.add for entry in link.filters or () if not entry.deny}
        prefixes |= added
        if any(earlier.head == link.tail and earlier.tail != link.head for earlier in topology.links):
            prefixes.update(f"{prefix}*." for prefix in added)
    return sorted(prefixes)


def _stores(
    cluster: Cluster, written: Sequence[Topic], numbers: TopicNumbers, prefixes: Collection[str]
) -> Iterator[Store]:
    """Yield a store for the filter of each entry, under each prefix. Any narrower entry has stores of its own."""
    for topic in written:
        own = numbers.entry(topic.name)
        if own is None or not (topic.publishers or topic.replicas):
            continue
        text = topic.filter if expression_in(topic.filter) is None else "*"
        for prefix in prefixes:
            entry = numbers.stores_of(own, topic.filter, "" if "*" in prefix else prefix)[0]
            yield store_at(cluster, entry)._replace(name=with_prefix(prefix, text), node="")


def _precedence(store: Store) -> tuple[bool, int]:
    """Put the narrower filters first, because the first that matches a topic decides."""
    return is_filter(store.name, "kafka"), -len(store.name.replace("*", ""))
