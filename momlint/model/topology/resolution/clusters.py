"""Describes the clusters that a topology file declares, with the records that the readers make for a deployment.

`declared_clusters` needs only the members. `add_stores` runs once the topics are resolved.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import TYPE_CHECKING

from momlint.base.components import connected
from momlint.findings import Place
from momlint.model.facts.designed_stores import CLUSTERING, WITHOUT_ENTRY, EntryStore, quorum_of, store_at
from momlint.model.facts.stores import Cluster, ClusterMember, Store
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.takeover import ROLES, targets_of
from momlint.model.topology.written_members import WrittenMember

if TYPE_CHECKING:
    from momlint.model.topology.resolution.kind_lowering import Locate


def declared_clusters(context: ResolutionContext, locate: Locate) -> list[Cluster]:
    """Return the clusters with their members and their quorum. After a mistake, they have only members."""
    members_of = {}
    for name, written in context.origins.members.items():
        members_of[name] = tuple(_member(member, locate) for member in written)
    clusters = [Cluster(name, members[0].location, (name,), members) for name, members in members_of.items()]
    product = context.product
    if product is None or product not in CLUSTERING or "brokers" in context.incomplete:
        return clusters
    quorums = {}
    for joined in connected(members_of, [*_gateways(context)]):
        voters = [member for name in joined for member in members_of[name] if member.votes]
        quorums.update(dict.fromkeys(joined, quorum_of(product, voters)))
    assumes = CLUSTERING[product].assumes
    unprotected: set[str] = set()
    for _, model in context.models:
        if model.failures:
            unprotected.update(model.failures.unprotected or ())
    return [
        cluster._replace(
            product=product,
            is_unprotected=cluster.name in unprotected,
            own_stores=(quorums[cluster.name],),
            has_shared_address=True,
            assumes=assumes,
        )
        for cluster in clusters
    ]


def _member(written: WrittenMember, locate: Locate) -> ClusterMember:
    entry = written.entry
    return ClusterMember(
        written.name,
        locate(written.place.key)[:2],
        holds_nothing="broker" not in written.roles,
        votes="controller" in written.roles,
        site=entry.site or None,
        zone=entry.zone or None,
        rack=entry.rack or None,
        tags=tuple(entry.tags or ()),
    )


def _gateways(context: ResolutionContext) -> Iterator[tuple[str, str]]:
    """Yield the pairs of clusters that a gateway joins."""
    for _, model in context.models:
        for link in model.links or ():
            if link.kind == "gateway" and link.between and all(end in context.origins.members for end in link.between):
                yield link.between[0], link.between[1]


def add_stores(context: ResolutionContext, topology: Topology, written: Sequence[Topic], locate: Locate) -> None:
    """Set `Topology.entry_stores`, and give each cluster the stores of the entries whose clients it may serve.

    `written` has the entries before their overlaps were added.
    """
    rules = CLUSTERING[topology.clusters[0].product]
    entries: dict[Place, EntryStore] = {}
    # The entries that create no topic, and only read those of others.
    readers: set[Place] = set()
    for topic in written:
        replicas = topic.replicas or rules.default_copies
        if rules.shares_topics and not (topic.publishers or topic.replicas):
            readers.add(topic.place)
        elif replicas is not None and not topic.incomplete:
            entries[topic.place] = EntryStore(
                name=topic.name,
                location=locate(topic.place.key)[:2],
                replicas=replicas,
                min_insync_replicas=topic.min_insync_replicas or 1,
                replicas_location=locate(topic.place.below("replicas"))[:2],
                min_insync_location=locate(topic.place.below("min_insync_replicas"))[:2],
                publishers=frozenset(topology.brokers[broker].id for broker in topic.publishers),
                is_stated=topic.replicas is not None,
            )
    # An entry without subscribers has no route of its own, so the routes that read its messages need its store.
    shared = [topic for topic in written if topic.replicas and (rules.shares_topics or not topic.subscribers)]
    needed = _needed_stores(context, topology, entries, shared, readers)
    if topology.publications and rules.default_copies is not None:
        location = locate(topology.publications[0].place)[:2]
        needed[WITHOUT_ENTRY] = (EntryStore(WITHOUT_ENTRY, location, rules.default_copies, 1, location, location),)
    topology.entry_stores = needed
    clusters = {cluster.name: cluster for cluster in topology.clusters}
    stores: dict[str, list[Store]] = defaultdict(list)
    for topic in written:
        if topic.place in entries:
            for name in clusters.keys() & _serving(topology, topic):
                stores[name].append(store_at(clusters[name], entries[topic.place]))
    topology.clusters = [cluster._replace(stores=tuple(stores[name])) for name, cluster in clusters.items()]


def _needed_stores(
    context: ResolutionContext,
    topology: Topology,
    entries: Mapping[Place, EntryStore],
    shared: Sequence[Topic],
    readers: Set[Place],
) -> dict[str, tuple[EntryStore, ...]]:
    """Return the store of each entry, followed by those of the `shared` entries that overlap it.

    One of the `readers` has the store of its source. It is omitted if only the analyser can find that source.
    """
    # The matches of one written entry stay apart.
    by_filter: dict[str, dict[Place, list[EntryStore]]] = defaultdict(dict)
    for topic in shared:
        if topic.place in entries:
            by_filter[topic.filter].setdefault(context.origins.written(topic.place), []).append(entries[topic.place])
    index = TopicIndex(by_filter, topology.syntax)
    needed = {}
    places = {topic.name: topic.place for topic in topology.topics}
    for topic in topology.topics:
        place = topic.place
        if place in readers:
            sharing = topology.sharing.get(topic.name)
            if sharing is None or sharing.source is None:
                continue
            place = places[sharing.source]
        stores = [entries[place]] if place in entries else []
        own_entry = context.origins.written(place)
        for text in index.overlapping(topic.filter):
            for written, matches in by_filter[text].items():
                if written != own_entry:
                    stores += matches
        needed[topic.name] = tuple(stores)
    return needed


def _serving(topology: Topology, topic: Topic) -> set[str]:
    """Return the names of the brokers of an entry's clients, and of their failover targets."""
    brokers: set[int] = set()
    for role in ROLES:
        for home in getattr(topic, role):
            brokers.update((home, *targets_of(topology.takeover, home, role)))
    return {topology.brokers[broker].id for broker in brokers}
