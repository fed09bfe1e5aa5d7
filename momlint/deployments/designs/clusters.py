"""Compares the sizes of a design's clusters, and the copies that its topics state, with the deployed ones.

A *voter* is a member of the quorum.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.answers.bridged.stores import stores_of_entries
from momlint.base.compound_names import misspells
from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, phrase, reworded
from momlint.deployments.designs.context import DIFFERS, Difference, Sides, store_difference
from momlint.deployments.designs.missing_stores import MissingStores
from momlint.findings import Draft, Place, RelatedDraft
from momlint.findings.verdict import Limit
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.stores import published_name
from momlint.model.facts.stores import StoreSetting, replica_count
from momlint.model.topology.covering import TopicIndex, covers
from momlint.model.topology.resolution.designed_members import namesakes_in
from momlint.model.written_files import KAFKA_JOB
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.readers.products.kafka.clustering.mirrored_topics import REMOTE_TOPIC

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Location, Store
    from momlint.model.topology.resolved import Topic
    from momlint.model.topology.written_members import WrittenMember


class ClusterComparison:
    """Compares the clusters of one topology. `differences` adds what it does not compare to `limits` and `assumed`."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._topology = sides.topology
        self.limits: set[Limit] = set()
        self.assumed: set[str] = set()
        self._missing = MissingStores(sides)

    def differences(self) -> Iterator[Difference]:
        """Yield the differences in the sizes of the clusters, and then those in their stores."""
        sides = self._sides
        cluster_at = {node: cluster for cluster in self._topology.clusters for node in cluster.nodes}
        deployed: dict[str, Cluster | None] = {}
        for broker, written in sides.design.brokers.items():
            if written.name in sides.loaded.origins.members:
                deployed[written.name] = cluster_at.get(self._topology.brokers[broker].id)
        for name, cluster in deployed.items():
            self._record_places(sides.loaded.origins.members[name], cluster)
            if cluster is None or not cluster.is_size_known:
                self.limits.add(Limit("unknown-cluster-size", (name,)))
            else:
                yield from self._sizes(name, sides.loaded.origins.members[name], cluster)
        if not self._topology.clustering.has_origins:  # Streams have a comparison of their own.
            yield from self._stores()

    def _record_places(self, members: Sequence[WrittenMember], cluster: Cluster | None) -> None:
        """Record whether a proof takes the zones and sites of a cluster's servers from the design."""
        counted_keys = {group.noun for group in self._topology.groups} & {"zone", "site"}
        if cluster is None or cluster.placement is not None:
            self.limits.add(Limit("designed-members"))
        else:
            if len(members) > 1 and len(namesakes_in(members, cluster)) < len(members):
                self.limits.add(Limit("designed-members"))
            self.assumed.update(f"designed-{key}s" for key in counted_keys if getattr(members[0].entry, key))

    def _sizes(self, name: str, members: Sequence[WrittenMember], cluster: Cluster) -> Iterator[Difference]:
        designed_holders = sum("broker" in member.roles for member in members)
        designed_voters = sum("controller" in member.roles for member in members)
        holders = sum(not member.holds_nothing for member in cluster.members)
        if not holders and all(member.broker for member in cluster.members):
            holders = len(cluster.members)  # Core NATS needs no JetStream.
        # Only Kafka has roles. In the other products, each holder votes.
        vote = next((store for store in cluster.own_stores if store.is_majority), None)
        if holders != designed_holders:
            found = counted(holders, "member that holds messages", "members that hold messages")
            shown = reworded(counted(holders, cluster.server_noun), found)
            difference = self._other_size(name, members, cluster.location, found, designed_holders, shown=shown)
            yield difference._replace(blame=self._size_setting(cluster))
        if vote is None or vote.copies is None:
            if self._topology.syntax_facts.has_topic_logs:
                self.limits.add(Limit("unknown-cluster-size", (name,)))
        elif vote.copies > designed_voters or (vote.copies < designed_voters and not self._keeps_voters):
            yield self._other_size(name, members, vote.location, counted(vote.copies, "controller"), designed_voters)

    @cached_property
    def _keeps_voters(self) -> bool:
        """Whether ``render`` wrote the files. It adds a Kafka server as a broker only, and the proof uses the rest."""
        return self._sides.runs_script(KAFKA_JOB)

    def _size_setting(self, cluster: Cluster) -> Location | None:
        """Return the value that decides a cluster's size. Of several releases, return the only one of another size."""
        services = self._sides.services_of(member.runner for member in cluster.members)
        sizes = Counter(service.size_setting for service in services)
        if len(sizes) == 1:
            return next(iter(sizes))
        frequency = Counter(sizes.values())
        odd = [setting for setting, size in sizes.items() if frequency[size] == 1]
        return odd[0] if len(odd) == 1 else None

    def _other_size(
        self,
        name: str,
        members: Sequence[WrittenMember],
        location: Location,
        found: str,
        wanted: int,
        *,
        shown: str = "",
    ) -> Difference:
        draft = Draft(
            DIFFERS,
            self._topology.place.at_setting(location),
            phrase("design-cluster-differs", name=name, found=shown or found, wanted=wanted),
            f"deploy {wanted}, or change the brokers in the design",
            related=[RelatedDraft(members[0].place.key, "designed here")],
            label="differs from the design",
            data={"broker": name, "found": found},
        )
        return Difference(draft, keys=(("cluster", name),))

    def _stores(self) -> Iterator[Difference]:
        topics = [topic for topic in self._topology.topics if topic.replicas or topic.min_insync_replicas]
        # The entry for an overlap only adds routes, unless it has replaced an entry without publishers.
        overlaps = {key for key, sharing in self._topology.sharing.items() if sharing.source is not None}
        written = {topic.place for topic in topics if topic.publishers and topic.name not in overlaps}
        stating = {topic.name: topic for topic in topics if topic.name not in overlaps or topic.place not in written}
        if not stating:
            return
        finder = RouteFinder(net_of(self._topology))
        routes = {route.requirement.topic.name: route for route in finder.ends(requirements_of(finder.net, topics))}
        try:
            stores_of = stores_of_entries(finder, stating, self._sides.joined.inlets)
        except TooLarge:
            stores_of = {}  # Each entry then gets a limit.
        for key, topic in stating.items():
            stores = [(self._topology.clusters[held.cluster], held.store) for held in stores_of.get(key, ())]
            missing = [*self._missing.of(routes[key], stores)] if key in stores_of and key in routes else []
            yield from missing
            if not (stores or missing):
                self.limits.add(Limit("unknown-copies", (key,)))
            for cluster, store in stores:
                if not self._serves_others(topic, store):
                    yield from self._numbers(topic, cluster, store)
                if _may_get_other_numbers(cluster, store):
                    self.assumed.add("topics-before-clients")

    def _serves_others(self, topic: Topic, store: Store) -> bool:
        """Return whether a RabbitMQ queue gets an entry's messages only for a link, or for another entry."""
        if not store.subscribed or topic.queues:
            return False
        if (topic.arrives_as or topic.filter) in store.subscribed:
            # A queue has the highest number of the entries that read it, or of all that its link's broker sends.
            copies = store.copies or 0
            is_shared = bool(store.links) or copies <= self._subscribed.get(topic.arrives_as or topic.filter, 0)
            return is_shared and copies > (topic.replicas or 0)
        return bool(store.links) or not self._subscribed.keys().isdisjoint(store.subscribed)

    @cached_property
    def _subscribed(self) -> dict[str, int]:
        """The filters of the subscribers, each with the highest ``replicas`` of its entries."""
        replicas: dict[str, int] = {}
        for topic in self._topology.topics:
            if topic.subscribers:
                subscribed = topic.arrives_as or topic.filter
                replicas[subscribed] = max(replicas.get(subscribed, 0), topic.replicas or 0)
        return replicas

    @cached_property
    def _filters(self) -> tuple[TopicIndex, dict[str, list[Topic]]]:
        by_filter: dict[str, list[Topic]] = defaultdict(list)
        for topic in self._topology.topics:
            by_filter[topic.filter].append(topic)
        return TopicIndex(by_filter, "kafka"), by_filter

    def _decides(self, topic: Topic, key: str, store: Store) -> bool:
        """Return False if another entry overrides a key of this one for a Kafka topic, as in `TopicNumbers`."""
        if not self._topology.syntax_facts.has_topic_logs or not store.is_topic:
            return True
        index, by_filter = self._filters
        # A mirror also takes the numbers of a narrower entry about its source.
        for name in dict.fromkeys((store.name, published_name(store.name, topic.filter))):
            is_mirror = not covers(topic.filter, name, "kafka")
            for text in index.overlapping(name):
                if covers(text, name, "kafka") and any(getattr(other, key) for other in by_filter[text]):
                    is_narrower = is_mirror or covers(topic.filter, text, "kafka")
                    if is_narrower and not covers(text, topic.filter, "kafka"):
                        return False
        return True

    def _numbers(self, topic: Topic, cluster: Cluster, store: Store) -> Iterator[Difference]:
        """Compare the numbers of one store. As in a design, a smaller cluster lowers them."""
        if store.copies is None or (topic.min_insync_replicas and store.needs is None):
            self.limits.add(Limit("unknown-copies", (topic.name,)))
            return
        if topic.replicas and self._decides(topic, "replicas", store):
            holders = sum(not member.holds_nothing for member in cluster.members)
            wanted = min(topic.replicas, holders) if cluster.is_size_known else topic.replicas
            if store.copies not in (wanted, topic.replicas):
                how = phrase("design-other-value", found=replica_count(store.copies), wanted=wanted)
                stated = topic.place.below("replicas")
                yield self._other_number(stated, cluster, store, store.copies_setting, how=how, wanted=wanted)
        if topic.min_insync_replicas and store.needs is not None and self._decides(topic, "min_insync_replicas", store):
            wanted = topic.min_insync_replicas
            if min(store.needs, store.copies) != min(wanted, store.copies):
                how = phrase("design-other-needs", found=replica_count(store.needs), wanted=wanted)
                stated = topic.place.below("min_insync_replicas")
                yield self._other_number(stated, cluster, store, store.needs_setting, how=how, wanted=wanted)

    def _other_number(
        self, stated: Place, cluster: Cluster, store: Store, setting: StoreSetting | None, *, how: str, wanted: int
    ) -> Difference:
        location = store.location if setting is None else setting.location
        advice = "correct the configuration" if setting is None else setting.help(wanted)
        misspelt = _misspelt_declaration(cluster, store)
        if misspelt is not None:
            advice = f"correct the name `{misspelt.name}` if it means this topic, or else {advice}"
        difference = store_difference(cluster, store, stated, location, how=how, advice=advice)
        return difference._replace(blame=misspelt and misspelt.location)


def _misspelt_declaration(cluster: Cluster, store: Store) -> Store | None:
    """Return a declared topic that no mirror uses, and whose name is a slip of one that a mirror must create."""
    if store.noun != REMOTE_TOPIC:
        return None
    unused = (other for other in cluster.stores if other.is_topic and not other.links)
    return next((other for other in unused if misspells(other.name, store.name)), None)


def _may_get_other_numbers(cluster: Cluster, store: Store) -> bool:
    """Return whether a client that finds no topic yet could create it with other numbers than the files give it."""
    default = cluster.default_topic
    if default is None or not (cluster.creates_topics and store.is_topic):
        return False
    return (default.copies, default.needs) != (store.copies, store.needs)
