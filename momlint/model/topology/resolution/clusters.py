"""Describes the clusters that a topology file declares, with the records that the readers make for a deployment.

`declared_clusters` needs only the members. `add_stores` runs once the topics are resolved.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.components import connected
from momlint.base.versions import parse_version
from momlint.findings import Place
from momlint.model.facts.designed_stores import CLUSTERING, WITHOUT_ENTRY, EntryStore, quorum_of, store_at
from momlint.model.facts.stores import Cluster, ClusterMember
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.sections.protocol_keys import COPY_KEYS
from momlint.model.topology.takeover import ROLES, targets_of
from momlint.model.topology.topic_numbers import StatedNumbers, TopicNumbers
from momlint.model.topology.written_members import WrittenMember

if TYPE_CHECKING:
    from momlint.model.topology.resolution.link_kinds import Locate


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
    rules = CLUSTERING[product]
    unprotected: set[str] = set()
    for _, model in context.models:
        if model.failures:
            unprotected.update(model.failures.unprotected or ())
    return [
        cluster._replace(
            product=product,
            server_noun="broker" if "roles" in rules.keys else rules.voter_noun,
            is_unprotected=cluster.name in unprotected,
            own_stores=(quorums[cluster.name],),
            has_shared_address=True,
            assumes=rules.assumes,
            moving_links_assume=rules.moving_links_assume,
        )
        for cluster in clusters
    ]


def _member(written: WrittenMember, locate: Locate) -> ClusterMember:
    entry = written.entry
    return ClusterMember(
        written.name,
        locate(written.place.key)[:2],
        holds_nothing="broker" not in written.roles,
        release=parse_version(entry.version or "", "the topology file").numbers,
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
    entries = _entry_stores(topology, written, rules.default_copies, locate)
    if rules.has_origins:
        _add_streams(context, topology, written, entries)
        return
    without_entry = None if rules.default_copies is None else _without_entry(topology, rules.default_copies, locate)
    if rules.shares_topics and without_entry is not None:
        topology.topic_numbers = _topic_numbers(context, topology, written, entries, without_entry)
        needed = _shared_stores(topology, topology.topic_numbers, entries)
    else:
        # An entry without subscribers has no route of its own, so the routes that read its messages need its store.
        shared = [topic for topic in written if topic.replicas and not topic.subscribers]
        needed = _needed_stores(context, topology, entries, shared)
    if topology.publications and without_entry is not None:
        needed[WITHOUT_ENTRY] = (without_entry,)
    topology.entry_stores = needed
    clusters = {cluster.name: cluster for cluster in topology.clusters}
    served: dict[str, dict[EntryStore, None]] = defaultdict(dict)
    for topic in written:
        if topic.place in entries:
            own = needed.get(topic.name, ()) if rules.shares_topics else (entries[topic.place],)
            for name in clusters.keys() & _serving(topology, topic):
                served[name].update(dict.fromkeys(own))
    topology.clusters = [
        cluster._replace(stores=tuple(store_at(cluster, entry) for entry in served[name]))
        for name, cluster in clusters.items()
    ]


def kafka_numbers(
    context: ResolutionContext, topology: Topology, written: Sequence[Topic], locate: Locate
) -> TopicNumbers:
    """Return what the `written` entries state about the replicas of Kafka topics."""
    copies = CLUSTERING["kafka"].default_copies
    assert copies is not None
    entries = _entry_stores(topology, written, copies, locate)
    return _topic_numbers(context, topology, written, entries, _without_entry(topology, copies, locate))


def _entry_stores(
    topology: Topology, written: Sequence[Topic], default_copies: int | None, locate: Locate
) -> dict[Place, EntryStore]:
    entries: dict[Place, EntryStore] = {}
    for topic in written:
        replicas = topic.replicas or default_copies
        if replicas is not None and not topic.incomplete:
            entries[topic.place] = EntryStore(
                name=topic.name,
                location=locate(topic.place.key)[:2],
                replicas=replicas,
                min_insync_replicas=topic.min_insync_replicas or 1,
                replicas_location=locate(topic.place.below("replicas"))[:2],
                min_insync_location=locate(topic.place.below("min_insync_replicas"))[:2],
                publishers=frozenset(topology.brokers[broker].id for broker in topic.publishers),
                is_stated=topic.replicas is not None,
                placement=topic.placement or "",
                placement_location=locate(topic.place.below("placement"))[:2] if topic.placement else None,
            )
    return entries


def _without_entry(topology: Topology, copies: int, locate: Locate) -> EntryStore:
    location = locate(topology.publications[0].place if topology.publications else topology.place)[:2]
    return EntryStore(WITHOUT_ENTRY, location, copies, 1, location, location)


def _add_streams(
    context: ResolutionContext, topology: Topology, written: Sequence[Topic], entries: Mapping[Place, EntryStore]
) -> None:
    """Like `add_stores`, for NATS. A cluster gets the origins that may lie in it."""
    from momlint.model.topology.resolution.streams import StreamResolver, narrowed_links

    streams = StreamResolver(context, topology, written, entries)
    topology.entry_stores = streams.entry_stores()
    if not context.incomplete:  # A dropped entry may have needed a link.
        topology.links = narrowed_links(topology)
    topology.clusters = [
        cluster._replace(stores=tuple(store_at(cluster, entry) for entry in streams.stores_at[cluster.name]))
        for cluster in topology.clusters
    ]


def _topic_numbers(
    context: ResolutionContext,
    topology: Topology,
    written: Sequence[Topic],
    entries: Mapping[Place, EntryStore],
    without_entry: EntryStore,
) -> TopicNumbers:
    stated = [StatedNumbers(without_entry, "", topology.place)]
    for topic in written:
        if topic.place in entries:
            keys = tuple(key for key in COPY_KEYS if getattr(topic, key) is not None)
            stated.append(StatedNumbers(entries[topic.place], topic.filter, context.origins.written(topic.place), keys))
    prefixes = {entry.add for link in topology.links for entry in link.filters or () if entry.add}
    return TopicNumbers(stated, prefixes)


def _shared_stores(
    topology: Topology, numbers: TopicNumbers, entries: Mapping[Place, EntryStore]
) -> dict[str, tuple[EntryStore, ...]]:
    """Return the Kafka topics of each entry. Only the analyser can find those of one that only subscribes."""
    needed = {}
    for topic in topology.topics:
        own = numbers.entry(entries[topic.place].name) if topic.place in entries else None
        if own is not None and (topic.publishers or topic.replicas):
            needed[topic.name] = tuple(numbers.stores_of(own, topic.filter))
    return needed


def _needed_stores(
    context: ResolutionContext, topology: Topology, entries: Mapping[Place, EntryStore], shared: Sequence[Topic]
) -> dict[str, tuple[EntryStore, ...]]:
    """Return the store of each entry, followed by those of the `shared` entries that overlap it."""
    # The matches of one written entry stay apart.
    by_filter: dict[str, dict[Place, list[EntryStore]]] = defaultdict(dict)
    for topic in shared:
        if topic.place in entries:
            by_filter[topic.filter].setdefault(context.origins.written(topic.place), []).append(entries[topic.place])
    index = TopicIndex(by_filter, topology.syntax)
    needed = {}
    for topic in topology.topics:
        place = topic.place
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
