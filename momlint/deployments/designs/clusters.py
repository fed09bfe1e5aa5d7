"""Compares the clusters of a design with the deployed ones: their sizes, their zones and the copies of their topics.

A *voter* is a member of the quorum. `MissingStores` finds the topics and queues that an entry with ``replicas`` needs,
and that the brokers' files lack.

The sites and zones of a cluster must be those to which Kubernetes pins its pods. A proof about ``sites`` takes each
server's site from the file. If the manifests pin a standby cluster to a zone of the primary's site, the loss of that
site takes both.

A group or a scenario may name a designed server. It stands for the deployed server of that name, or else for the next
one, rack by rack. If ``among`` names only clusters that the design writes as one broker, and the design lists the
servers of others, each named cluster fails as a whole.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.answers.bridged.stores import stores_of_entries
from momlint.base.compound_names import misspells
from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, listed, phrase, reworded
from momlint.deployments.designs.context import DIFFERS, Difference, Sides, store_difference
from momlint.findings import Draft, Place, RelatedDraft
from momlint.findings.verdict import Limit
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.stores import published_name
from momlint.model.facts.stores import EXTERNAL_AS_DESIGNED, MANAGED_KAFKA, StoreSetting, replica_count
from momlint.model.topology.covering import TopicIndex, covers, is_filter, overlap
from momlint.model.topology.resolution.designed_members import namesakes_in
from momlint.model.written_files import KAFKA_JOB
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.prove.stores.domains import pinned_domains
from momlint.readers.products.kafka.clustering.mirrored_topics import REMOTE_TOPIC

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Location, Pin, Store
    from momlint.model.topology.resolved import Topic
    from momlint.model.topology.written_members import WrittenMember
    from momlint.prove.bridged.stores.routes import RouteEnds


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
            if cluster is not None and cluster.is_external:
                self.assumed.add(EXTERNAL_AS_DESIGNED)
                continue
            self._record_places(sides.loaded.origins.members[name], cluster)
            if cluster is not None and MANAGED_KAFKA in cluster.assumes:
                self.assumed.add(MANAGED_KAFKA)
            if cluster is None or not cluster.is_size_known or cluster.has_stand_ins:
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
            if self._topology.syntax_facts.has_topic_logs and MANAGED_KAFKA not in cluster.assumes:
                self.limits.add(Limit("unknown-cluster-size", (name,)))
        elif vote.copies > designed_voters or (vote.copies < designed_voters and not self._keeps_voters):
            yield self._other_size(name, members, vote.location, counted(vote.copies, "controller"), designed_voters)

    @cached_property
    def _keeps_voters(self) -> bool:
        """Whether ``render`` wrote the files. It adds a Kafka server as a broker only, and the proof uses the rest."""
        return self._sides.written_folder is not None or self._sides.runs_script(KAFKA_JOB)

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
                if not (cluster.is_external or self._serves_others(topic, store)):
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


class _PinnedCluster(NamedTuple):
    """A cluster with the number of its written servers at each site, and the zones that each pinned pod may use."""

    name: str
    place: Place
    sites: Counter[str]
    cluster: Cluster
    zones: dict[str, frozenset[str]]


def misplaced_clusters(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each cluster whose pods may run at another site than the file gives them."""
    if not (sides.topology.colours or any(group.noun == "site" for group in sides.topology.groups)):
        return
    clusters = [*_pinned_clusters(sides)]
    sites_of = _written_sites(sides)
    for pinned in clusters:
        zones = sorted(frozenset().union(*pinned.zones.values()))
        for zone in zones:
            if zone in sites_of and _is_misplaced(pinned, zone, sites_of):
                yield _difference(sides, pinned, zone, sorted(sites_of[zone]))
                break
        else:
            # A zone that the file does not name lies at the site of the first cluster that uses it.
            for zone in zones:
                sites_of.setdefault(zone, set(pinned.sites))


def empty_zones(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each cluster whose pods are pinned to only some of the zones that the design gives it."""
    if (tolerate := sides.topology.tolerate) is None or "zones" not in tolerate.domain_counts:
        return
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    clusters = {
        written.name: cluster_at.get(sides.topology.brokers[broker].id)
        for broker, written in sides.design.brokers.items()
    }
    for name, members in sides.loaded.origins.members.items():
        cluster = clusters.get(name)
        # A missing server is a difference of its own.
        if cluster is None or len(pinned := pinned_domains(cluster, "zone")) != len(members):
            continue
        designed = {member.entry.zone for member in members if member.entry.zone}
        used = frozenset().union(*pinned.values())
        if len(pinned) == len(cluster.members) and used < designed:
            zone = min(designed - used)
            draft = Draft(
                DIFFERS,
                sides.topology.place.at_setting(_pin_meant_for(cluster, zone).location),
                phrase("design-empty-zone", name=name, zone=zone),
                f"pin servers to `{zone}`, and first move any data that is on a zonal volume; or change the design",
                related=[RelatedDraft(members[0].place.below("zone"), "designed here")],
                label="differs from the design",
                data={"broker": name, "key": "zone"},
            )
            yield Difference(draft, keys=(("site", name),))


def foreign_zones(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each cluster that has pods which may run in none of its designed zones.

    A design may call its zones `a` and `b`, whatever the nodes' labels are. That shows if no pin has any of its names.
    A written folder has the design's names.
    """
    if not sides.design.is_whole:
        return
    pinned_clusters = []
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    for broker, written in sides.design.brokers.items():
        members = sides.loaded.origins.members.get(written.name)
        cluster = cluster_at.get(sides.topology.brokers[broker].id)
        if cluster is None or cluster.placement is None or cluster.is_external:
            continue
        if members and all(member.entry.zone for member in members):
            pins = [pin for pin in cluster.placement.pins if pin.domain == "zone" and pin.values]
            pinned_clusters.append((written.name, members, {member.entry.zone for member in members}, pins))
    has_own_names = all(zones.isdisjoint(pin.values) for _, _, zones, pins in pinned_clusters for pin in pins)
    if has_own_names and sides.written_folder is None:
        return
    for name, members, zones, pins in pinned_clusters:
        if pin := next((pin for pin in pins if zones.isdisjoint(pin.values)), None):
            designed = listed(sorted(map(str, zones)))
            draft = Draft(
                DIFFERS,
                sides.topology.place.at_setting(pin.location),
                phrase("design-foreign-zone", name=name, zone=pin.values[0], wanted=designed),
                "pin the pods to a zone of the design, and first move any data that is on a zonal volume; "
                "or change the design",
                related=[RelatedDraft(members[0].place.below("zone"), "designed here")],
                label="differs from the design",
                data={"broker": name, "key": "zone"},
            )
            yield Difference(draft, keys=(("site", name),))


def _pin_meant_for(cluster: Cluster, zone: str) -> Pin:
    """Return the pin of the members that are named after a zone, or else the last pin that repeats another."""
    assert cluster.placement is not None
    pins = [pin for pin in cluster.placement.pins if pin.domain == "zone"]
    uses = Counter(pin.values for pin in pins)
    return max(reversed(pins), key=lambda pin: (any(f"-{zone}-" in name for name in pin.members), uses[pin.values]))


def _pinned_clusters(sides: Sides) -> Iterator[_PinnedCluster]:
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    seen = set()
    for broker, (name, place, entry) in sides.design.brokers.items():
        cluster = cluster_at.get(sides.topology.brokers[broker].id)
        if cluster is None or cluster.name in seen or not (zones := pinned_domains(cluster, "zone")):
            continue
        seen.add(cluster.name)
        if members := sides.loaded.origins.members.get(name):
            sites = Counter(member.entry.site for member in members if member.entry.site)
        else:
            sites = Counter({entry.site: len(cluster.members)} if entry and entry.site else {})
        if sites:
            yield _PinnedCluster(name, members[0].place if members else place, sites, cluster, zones)


def _written_sites(sides: Sides) -> dict[str, set[str]]:
    """Return the sites of each zone that the file names."""
    entries = [written.entry for written in sides.design.brokers.values() if written.entry]
    entries += (member.entry for members in sides.loaded.origins.members.values() for member in members)
    sites = defaultdict(set)
    for entry in entries:
        if entry.zone and entry.site:
            sites[entry.zone].add(entry.site)
    return sites


def _is_misplaced(pinned: _PinnedCluster, zone: str, sites_of: dict[str, set[str]]) -> bool:
    """Return whether a zone lies at none of a cluster's sites, or at one that gets more pods than it should have."""
    sites = sites_of[zone]
    if sites.isdisjoint(pinned.sites):
        return True
    confined = sum(all(sites_of.get(other) == sites for other in zones) for zones in pinned.zones.values())
    return not sites.issuperset(pinned.sites) and confined > sum(pinned.sites[site] for site in sites)


def _difference(sides: Sides, pinned: _PinnedCluster, zone: str, sites: list[str]) -> Difference:
    assert pinned.cluster.placement is not None
    pin = next(pin for pin in pinned.cluster.placement.pins if pin.domain == "zone" and zone in pin.values)
    own = listed(sorted(pinned.sites))
    draft = Draft(
        DIFFERS,
        sides.topology.place.at_setting(pin.location),
        phrase("design-pinned-to-other-site", name=pinned.name, zone=zone, found=listed(sites), wanted=own),
        "pin each pod to a zone of its own site, and first move any data that is on a zonal volume; "
        f"or correct the `site` and `zone` of `{pinned.name}`",
        related=[RelatedDraft(pinned.place.below("site"), "designed here")],
        label="differs from the design",
        data={"broker": pinned.name, "key": "site"},
    )
    return Difference(draft, keys=(("site", pinned.name),))


class KafkaTopics:
    """Finds the store of a topic without a pass over all those of its cluster."""

    def __init__(self) -> None:
        self._by_cluster: dict[str, tuple[dict[str, Store], list[Store]]] = {}

    def store_of(self, cluster: Cluster, topic: str) -> Store | None:
        """Return the store with a topic's name, or else the first that covers it."""
        if cluster.name not in self._by_cluster:
            topics = [store for store in cluster.stores if store.is_topic]
            wildcards = [store for store in topics if is_filter(store.name, "kafka")]
            self._by_cluster[cluster.name] = {store.name: store for store in reversed(topics)}, wildcards
        named, wildcards = self._by_cluster[cluster.name]
        return named.get(topic) or next((store for store in wildcards if covers(store.name, topic, "kafka")), None)


class MissingStores:
    """Looks for them in the designed clusters of one topology."""

    def __init__(self, sides: Sides) -> None:
        self._topics = KafkaTopics()
        self._sides = sides
        self._topology = sides.topology

    def of(self, route: RouteEnds, found: Sequence[tuple[Cluster, Store]]) -> Iterator[Difference]:
        """Yield a difference for each cluster that needs a store for an entry, and has none among those `found`."""
        topic = route.requirement.topic
        if not (topic.replicas and self._sides.is_complete) or topic.incomplete or topic.clients or topic.queues:
            return
        if self._topology.syntax_facts.has_topic_logs:
            yield from self.topics(route)
        elif self._topology.syntax_facts.has_exchanges:
            for cluster in self._clusters(route.subscribers):
                # A subscriber may declare its own queue. Only a single node decides the replicas of that queue.
                own = cluster.subscriber_store
                if (own and own.copies) or not (self._has_no_clients(cluster) and self._has_declarations(cluster)):
                    continue
                queues = [store for holder, store in found if holder.name == cluster.name]
                if not queues:
                    yield self._difference(topic, cluster, "queue", "declare a quorum queue and bind it")
                elif len(queues) == 1:  # Several queues divide the topics that are in use among them.
                    yield from self._narrow_binding(topic, cluster, queues[0])

    def _narrow_binding(self, topic: Topic, cluster: Cluster, queue: Store) -> Iterator[Difference]:
        """Yield a difference if the only queue of an entry is bound to just a part of its topics."""
        inlet = self._sides.joined.inlets.get((queue.node, queue.name))
        if inlet is None or inlet.broker != queue.node or inlet.conditional or not inlet.locations or topic.arrives_as:
            return
        example = ".".join("x" if word in ("*", "#") else word for word in topic.filter.split("."))
        bindings = dict(zip((text for text, _ in inlet.filters), inlet.locations, strict=True))
        narrow = [at for text, at in bindings.items() if overlap(text, topic.filter, "amqp")]
        if not narrow or any(covers(text, example, "amqp") for text in bindings):
            return
        draft = Draft(
            DIFFERS,
            topic.place.at_setting(narrow[0]),
            phrase(
                "design-narrow-binding", queue=queue.name, cluster=cluster.name, topic=topic.filter, example=example
            ),
            "widen the binding, or narrow the entry in the design",
            related=[RelatedDraft(topic.place.key, "designed here")],
            label="differs from the design",
            data={"broker": cluster.name, "store": queue.name, "topic": example},
        )
        yield Difference(draft, keys=(("binding", narrow[0]),), topics=(topic.name,))

    def topics(self, route: RouteEnds) -> Iterator[Difference]:
        """Yield the Kafka clusters that neither declare nor create the topic of their publishers."""
        topic = route.requirement.topic
        if topic.is_filter or topic.incomplete or topic.clients or not self._sides.is_complete:
            return
        for broker in route.publishers:
            cluster = self._kafka_clusters.get(self._topology.brokers[broker].id)
            # Without any declared topic or any job that could declare one, they are all declared elsewhere.
            if cluster is None or cluster.creates_topics or (not cluster.stores and self._has_no_clients(cluster)):
                continue
            if self._topics.store_of(cluster, topic.filter) is None:
                yield self._difference(topic, cluster, "topic", "create the topic")

    @cached_property
    def _kafka_clusters(self) -> dict[str, Cluster]:
        return {node: cluster for cluster in self._topology.clusters if cluster.is_size_known for node in cluster.nodes}

    @cached_property
    def _cluster_at(self) -> dict[str, Cluster]:
        """Return the designed clusters by their names, and by those of their brokers."""
        clusters = [
            cluster for cluster in self._topology.clusters if cluster.name in self._sides.loaded.origins.members
        ]
        return {name: cluster for cluster in clusters for name in (cluster.name, *cluster.nodes)}

    def _clusters(self, brokers: Iterable[int]) -> list[Cluster]:
        """Return the designed clusters of some brokers."""
        clusters = filter(None, (self._cluster_at.get(self._topology.brokers[broker].id) for broker in brokers))
        return [*{cluster.name: cluster for cluster in clusters}.values()]

    def _has_declarations(self, cluster: Cluster) -> bool:
        """Return whether the files declare a queue or an exchange. Otherwise, they are all declared elsewhere."""
        brokers = self._topology.brokers
        owners = (owner for broker, (owner, _) in self._sides.nodes.items() if brokers[broker].id in cluster.nodes)
        return any(owner.settings.declares_objects for owner in owners)

    def _has_no_clients(self, cluster: Cluster) -> bool:
        """Return whether the deployment has no application that could create a store in a cluster."""
        return not any(hop.node in cluster.nodes and not hop.is_observer for hop in self._topology.client_hops)

    def _difference(self, topic: Topic, cluster: Cluster, noun: str, advice: str) -> Difference:
        stated = topic.place.below("replicas") if topic.replicas else topic.place.key
        instead = "remove `replicas`" if topic.replicas else "name its publisher"
        draft = Draft(
            DIFFERS,
            stated,
            phrase("design-missing-store", cluster=cluster.name, noun=noun, topic=topic.filter),
            f"{advice} in the brokers' files, or {instead} if an application creates it",
            related=[RelatedDraft(stated.at_setting(cluster.location), f"`{cluster.name}` is configured here")],
            label="designed here",
            data={"broker": cluster.name, "store": topic.filter, "key": "replicas"},
        )
        return Difference(draft, keys=(("missing store", self._sides.source(stated)),), topics=(topic.name,))
