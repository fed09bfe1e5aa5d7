"""Lists the declared topics, queues and streams of a topology, each with the record that a policy judges.

If the topology has broker files, they declare the stores and decide their values. Otherwise the entries of ``topics``
do. The owner, the description and the tags always come from the entries:

    "shop.*": {publishers: [east], replicas: 3, owner: shop}
    shop.orders: {replicas: 5}
    "logs.*": {publishers: [east]}

In a Kafka design, ``shop.orders`` is one topic at ``east``, with five replicas and the owner ``shop``. No entry names a
topic of ``logs.*``, so that wildcard gets a record whose name is unknown.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted
from momlint.base.versions import Version
from momlint.findings import Place
from momlint.model.custom_rules.judging import CLEANUP_POLICY, FIELD_TYPES, RETENTIONS, UNKNOWN, FieldValue, has_config
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.model.facts.kafka_topics import MINIMUM, RETENTION
from momlint.model.facts.syntaxes import HEARTBEATS
from momlint.model.facts.topic_defaults import INTERNAL_TOPIC, default_of, typed_value
from momlint.model.network.declared_facts import DeclaredStore, Definition, definitions_of
from momlint.model.network.network import Network
from momlint.model.network.protocols import translated
from momlint.model.topology.covering import TopicIndex, covers, is_filter, is_narrower
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Link, LinkFilter, Topic, Topology
from momlint.model.topology.takeover import targets_of
from momlint.source.placeholders import PLACEHOLDER, unknown_names

#: The fields that only a topology file can state.
ENTRY_FIELDS: Final = ("owner", "description", "tags")
_COUNTS: Final = ("replicas", "min_insync_replicas", "partitions")


@dataclass(slots=True)
class DeclaredRecord:
    """A topic, queue or stream at one cluster. `name` may have wildcards or placeholders, which `glob` then matches."""

    noun: str
    name: str
    cluster: str
    place: Place
    glob: str = ""
    values: dict[str, FieldValue] = field(default_factory=dict)
    #: The place of each value that some line states.
    places: dict[str, Place] = field(default_factory=dict)
    #: Explains a number that differs from the stated one.
    remark: str = ""
    #: The settings whose stated values Kafka refuses.
    refused: tuple[str, ...] = ()

    def capped(self, count: int, servers: int) -> int:
        """Return the part of a stated count that the servers of its cluster allow."""
        if count > servers:
            self.remark = f"`{self.cluster}` has only {counted(servers, 'server')}"
        return min(count, servers)

    def set(self, name: str, value: FieldValue, place: Place | None = None) -> None:
        """Add a value."""
        self.values[name] = value
        if place is not None:
            self.places[name] = place


def declared_records(loaded: LoadedTopology, fields: Collection[str]) -> list[DeclaredRecord]:
    """Return the records with some `fields`. Mirrors and Kafka's internal topics have none."""
    assert loaded.topology is not None
    entries = _Entries(loaded.topology)
    if loaded.configuration is None:
        records = [*_Design(loaded, entries, fields).records()]
    else:
        records = [*_of_files(loaded.topology, loaded.configuration.network, entries, fields)]
    mirrors = _Mirrors(loaded.topology, entries, records)
    return [record for record in records if not mirrors.includes(record)]


class _Entries:
    """Finds the written entries of ``topics`` that concern a topic."""

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self._syntax = topology.key_syntax
        self.by_filter: dict[str, list[Topic]] = defaultdict(list)
        self.by_queue: dict[str, list[Topic]] = defaultdict(list)
        for entry in topology.entries:
            if entry.name not in topology.sharing or topology.sharing[entry.name].source is None:
                self.by_filter[entry.filter].append(entry)
                for queue in (*entry.queues, *entry.undeclared_queues):
                    self.by_queue[queue.name].append(entry)
        self._wildcards = TopicIndex((text for text in self.by_filter if self.is_wildcard(text)), self._syntax)
        self._prefixes = tuple({rule.add for link in topology.links for rule in link.filters or () if rule.add})

    @cached_property
    def _index(self) -> TopicIndex:
        return TopicIndex(self.by_filter, self._syntax)

    def is_wildcard(self, text: str) -> bool:
        return is_filter(text, self._syntax)

    def is_topic(self, text: str) -> bool:
        """Return whether a filter needs a record. The named topics of a Kafka wildcard have one in its place."""
        is_kafka = not self._topology.syntax_facts.has_levels
        if not self.is_wildcard(text):
            return not (is_kafka and INTERNAL_TOPIC.fullmatch(text))
        return any(entry.publishers for entry in self.by_filter[text]) and not (is_kafka and text in self._with_names)

    @cached_property
    def _with_names(self) -> set[str]:
        names = (text for text in self.by_filter if not (self.is_wildcard(text) or self.is_renamed(text)))
        return {entry.filter for name in names for entry in self.covering(name)}

    def covering(self, text: str) -> list[Topic]:
        """Return the entries that match all topics of a name or a filter. Its own come first."""
        wider = (other for other in self._wildcards.overlapping(text) if other != text)
        filters = [text, *(other for other in wider if covers(other, text, self._syntax))]
        return [entry for each in filters for entry in self.by_filter.get(each, ())]

    def overlapping(self, text: str) -> list[Topic]:
        return [entry for other in self._index.overlapping(text) for entry in self.by_filter[other]]

    def deciding(self, entries: Sequence[Topic], key: str, cluster: str) -> Topic | None:
        """Return the narrowest entry that states a key. One that publishes at the cluster wins a tie."""
        stating = [entry for entry in entries if getattr(entry, key)]
        if len(stating) < 2:
            return next(iter(stating), None)
        filters = {entry.filter for entry in stating}
        wider = {text for text in filters if any(is_narrower(other, text, self._syntax) for other in filters)}
        narrowest = [entry for entry in stating if entry.filter not in wider]
        if key in _COUNTS:  # The plan takes the highest number.
            return max(narrowest, key=lambda entry: getattr(entry, key))
        local = (entry for entry in narrowest if cluster in self.names_of(entry.publishers))
        return next(local, narrowest[0])

    def names_of(self, brokers: Iterable[int]) -> list[str]:
        return [self._topology.brokers[broker].id for broker in brokers]

    def publishers(self, text: str) -> list[int]:
        """Return the brokers at which a topic is published. The name of a mirror has only its own publishers."""
        entries = self.by_filter.get(text, []) if self.is_renamed(text) else self.covering(text)
        brokers = [broker for entry in entries for broker in entry.publishers]
        if not (brokers or self.is_renamed(text)):
            publications = self._topology.publications or ()
            brokers = [interest.broker for interest in publications if covers(interest.filter, text, self._syntax)]
        return [*dict.fromkeys(brokers)]

    def is_renamed(self, text: str) -> bool:
        """Return whether a name has a prefix that some link adds."""
        return text.startswith(self._prefixes)

    def describe(self, record: DeclaredRecord, entries: Sequence[Topic]) -> None:
        """Give a record the fields that only entries state. It has the tags of all of them."""
        for key in ("owner", "description"):
            if entry := self.deciding(entries, key, record.cluster):
                record.set(key, getattr(entry, key), entry.place.below(key))
        tagged = self.deciding(entries, "tags", record.cluster)
        tags = tuple(dict.fromkeys(tag for entry in entries for tag in entry.tags))
        record.set("tags", tags, tagged.place.below("tags") if tagged else None)


def _record(noun: str, name: str, product: str, cluster: str, place: Place, glob: str = "") -> DeclaredRecord:
    values: dict[str, FieldValue] = {"name": UNKNOWN if glob else name, "product": product, "cluster": cluster}
    return DeclaredRecord(noun, name, cluster, place, glob, values)


class _Design:
    """Makes the records of a topology without broker files."""

    def __init__(self, loaded: LoadedTopology, entries: _Entries, fields: Collection[str]) -> None:
        assert loaded.topology is not None
        self._loaded, self._topology, self._entries, self._fields = loaded, loaded.topology, entries, fields
        self._product = self._topology.product or ""
        self._sizes = {
            cluster.name: sum(not member.holds_nothing for member in cluster.members)
            for cluster in self._topology.clusters
        }

    def records(self) -> Iterator[DeclaredRecord]:
        return self._kafka_topics() if has_config(self._product) else self._other_records()

    def _kafka_topics(self) -> Iterator[DeclaredRecord]:
        entries, topology = self._entries, self._topology
        for text, own in entries.by_filter.items():
            if not entries.is_topic(text):
                continue
            homes = entries.publishers(text)
            if not homes and not entries.is_renamed(text):
                homes = [broker for entry in own for broker in entry.subscribers]
                homes = homes or [number for number, broker in enumerate(topology.brokers) if not broker.external][:1]
            standbys = (target for home in homes for target in targets_of(topology.takeover, home, "publishers"))
            for broker in dict.fromkeys((*homes, *standbys)):
                place = next((entry for entry in own if broker in entry.publishers), own[0]).place.key
                cluster = topology.brokers[broker].id
                record = _record(
                    "topic", text, self._product, cluster, place, text if entries.is_wildcard(text) else ""
                )
                covering = entries.covering(text)
                entries.describe(record, covering)
                self._add_counts(record, covering, broker, is_standby=broker not in homes)
                self._add_config(record, broker if broker in homes else homes[0])
                yield record

    def _add_counts(self, record: DeclaredRecord, covering: Sequence[Topic], broker: int, *, is_standby: bool) -> None:
        is_external = self._topology.brokers[broker].external
        for key in _COUNTS:
            if entry := self._entries.deciding(covering, key, record.cluster):
                count = getattr(entry, key)
                if is_standby and key != "partitions":
                    count = record.capped(count, self._sizes.get(record.cluster, count))
                record.set(key, count, entry.place.below(key))
            else:
                record.set(key, UNKNOWN if is_external else 1)
        record.set(MINIMUM, record.values["min_insync_replicas"], record.places.get("min_insync_replicas"))

    def _add_config(self, record: DeclaredRecord, home: int) -> None:
        configs = self._topology.topic_configs
        config = configs.of(record.name, home) if configs else {}
        version = Version(self._topology.releases.get(home) or ())
        for name in self._fields:
            if name in FIELD_TYPES or name == MINIMUM:
                continue
            text, place = config.get(name, (None, None))
            if text is None and not self._topology.brokers[home].external:
                text = self._default_retention(record) if name == RETENTION else default_of(name, version)
            record.set(name, UNKNOWN if text is None else typed_value(name, text), place)
            if text is not None and typed_value(name, text) is None:
                record.refused += (name,)

    def _default_retention(self, record: DeclaredRecord) -> str | None:
        """Return the retention of a topic that states none. ``max_outage`` and ``backlog`` may raise it."""
        retentions = self._planned_retentions
        if retentions is None:
            return None
        for entry in self._entries.covering(record.name):
            if (record.cluster, entry.filter) in retentions:
                return str(retentions[record.cluster, entry.filter])
        return default_of(RETENTION, Version())

    @cached_property
    def _planned_retentions(self) -> Mapping[tuple[str, str], int] | None:
        """Return the milliseconds by cluster and topic, or None if the plan is too large."""
        topology = self._topology
        if not (any(topic.max_outage for topic in topology.topics) or any(link.backlogs for link in topology.links)):
            return {}
        from momlint.model.bridged.requirements import MirroredNames
        from momlint.plan.design import design_of
        from momlint.plan.kafka.plan import kafka_plan
        from momlint.plan.kafka.records import History
        from momlint.plan.kafka.topics import planned_retentions

        design = design_of(self._loaded)
        try:
            plan = kafka_plan(design)
        except TooLarge:
            return None
        retentions = planned_retentions(plan.clusters, plan.flows, MirroredNames(design.net), History({}))
        return {key: retention.milliseconds for key, retention in retentions.items()}

    def _other_records(self) -> Iterator[DeclaredRecord]:
        """Yield a record for each entry with clients. It stands for the queue or the stream that the entry needs."""
        rules = CLUSTERING.get(self._product)
        has_queues = rules is not None and not rules.has_origins
        for text, own in self._entries.by_filter.items():
            covering = self._entries.covering(text)
            # Without publishers, such an entry only refers to the topics of others.
            is_derived = self._entries.is_wildcard(text) or self._entries.is_renamed(text)
            for entry in own:
                is_queue = has_queues and bool(entry.subscribers)
                is_stream = rules is not None and rules.has_origins and bool(entry.replicas or entry.durable)
                if is_derived and not (entry.publishers or is_queue or is_stream):
                    continue
                noun = "queue" if is_queue else "topic"
                for cluster in self._clusters_of(entry, is_queue=is_queue):
                    record = _record("stream" if is_stream else noun, text, self._product, cluster, entry.place.key)
                    self._entries.describe(record, [entry, *(other for other in covering if other.filter != text)])
                    if is_queue or is_stream:
                        replicas = entry.replicas or 1
                        if is_queue:  # A node holds at most one replica.
                            replicas = record.capped(replicas, self._sizes.get(cluster, 1))
                        record.set("replicas", replicas, entry.place.below("replicas") if entry.replicas else None)
                    yield record

    def _clusters_of(self, entry: Topic, *, is_queue: bool) -> list[str]:
        if entry.placement:
            return [entry.placement]
        brokers = entry.subscribers if is_queue else entry.publishers or entry.subscribers
        # Thousands of brokers may have the same record.
        is_alike = "cluster" not in self._fields and not self._sizes
        return self._entries.names_of(brokers[:1] if is_alike else brokers) or [""]


def _of_files(
    topology: Topology, network: Network, entries: _Entries, fields: Collection[str]
) -> Iterator[DeclaredRecord]:
    """Yield the records of the declared stores, and of the published topics that no file declares."""
    declared: set[str] = set()
    automatic: dict[str, DeclaredStore] = {}
    for definition in definitions_of(network, fields):
        store = definition.store
        if not store.name:
            automatic[definition.cluster] = store
            continue
        place = topology.place.at_setting(store.location)
        record = _record(store.noun, store.name, definition.product, definition.cluster, place, _glob_of(store.name))
        _add_settings(record, store)
        concerned = _entries_of(definition, entries, topology)
        entries.describe(record, concerned)
        if record.glob:
            record.values |= dict.fromkeys(_doubtful_fields(record.glob, entries), UNKNOWN)
        declared.update(entry.filter for entry in concerned)
        yield record
    for record in _undeclared(network, entries, declared):
        if record.cluster in automatic:
            _add_settings(record, automatic[record.cluster])
        elif has_config(str(record.values["product"])):  # An application creates it.
            record.values |= {name: UNKNOWN for name in fields if name in _COUNTS or name not in FIELD_TYPES}
        yield record


def _undeclared(network: Network, entries: _Entries, declared: Collection[str]) -> Iterator[DeclaredRecord]:
    """Yield a record for each published topic outside the `declared` filters. It has no numbers yet."""
    brokers = {network.peers.name(broker.id): broker for broker in network.brokers.values()}
    for text in entries.by_filter:
        if text in declared or not entries.is_topic(text):
            continue
        for cluster in entries.names_of(entries.publishers(text)):
            family = brokers[cluster].family if cluster in brokers else None
            # The entries of the other products are about subjects or routing keys, and not about stores.
            if family is None or family.content or (family.has_queues and not family.definitions):
                continue
            product = family.name if family.definitions else brokers[cluster].kind
            glob = text if family.definitions and entries.is_wildcard(text) else ""
            record = _record("topic", text, product, cluster, entries.by_filter[text][0].place.key, glob)
            entries.describe(record, entries.covering(text))
            yield record


def _add_settings(record: DeclaredRecord, store: DeclaredStore) -> None:
    for name, (text, location) in store.settings.items():
        value = UNKNOWN if text is None else typed_value(name, text)
        if name in _COUNTS and (type(value) is not int or value < 1):
            value = UNKNOWN
        record.set(name, value, None if location == store.location else record.place.at_setting(location))
    if record.values.get(CLEANUP_POLICY, "") is UNKNOWN and CLEANUP_POLICY in record.places:
        for name in RETENTIONS.keys() & record.values.keys():
            record.set(name, UNKNOWN, record.places[CLEANUP_POLICY])


def _glob_of(name: str) -> str:
    """Return a name with ``*`` for each placeholder, or an empty string if it has none."""
    return PLACEHOLDER.sub("*", name) if unknown_names(name) else ""


def _entries_of(definition: Definition, entries: _Entries, topology: Topology) -> list[Topic]:
    """Return the entries that name a store. Without any, return those about the topics that enter it."""
    name = definition.store.name
    concerned = [*entries.by_queue.get(name, ()), *entries.covering(_glob_of(name) or name)]
    if entries.by_queue.get(name):
        return concerned
    for syntax, pattern in definition.inlets:
        concerned += entries.overlapping(translated(pattern, syntax, topology.syntax))
    return concerned


def _doubtful_fields(glob: str, entries: _Entries) -> list[str]:
    """Return each field that a further entry may give to a store whose name is unknown."""
    covering = {entry.name for entry in entries.covering(glob)}
    further = [entry for entry in entries.overlapping(glob) if entry.name not in covering]
    return [key for key in ENTRY_FIELDS if any(getattr(entry, key) for entry in further)]


class _Mirrors:
    """Recognises the Kafka topics that a link fills.

    A prefix shows that. Without one, the link must name the topic, or its source must declare it. If links carry such
    a topic in both directions, neither end is a mirror.
    """

    def __init__(self, topology: Topology, entries: _Entries, records: Iterable[DeclaredRecord]) -> None:
        self._entries = entries
        self._declared = {(record.cluster, record.name) for record in records}
        self._links_into: dict[str, list[tuple[str, Link]]] = defaultdict(list)
        if topology.syntax_facts.has_levels:
            return
        for link in topology.links:
            tail, head = entries.names_of((link.tail, link.head))
            self._links_into[head].append((tail, link))
            if not link.one_way:
                self._links_into[tail].append((head, link))

    def includes(self, record: DeclaredRecord) -> bool:
        name, links = record.glob or record.name, self._links_into.get(record.cluster)
        if not links or not has_config(str(record.values["product"])):
            return False
        if record.cluster in self._entries.names_of(self._entries.publishers(name)):
            return False
        if name.rpartition(".")[2] == HEARTBEATS:
            return True
        for source, link in links:
            rule = _filling_filter(link, name)
            if rule is None:
                continue
            is_named = rule.filter == name or (source, record.name) in self._declared
            if rule.add or (is_named and not self._fills(record.cluster, source, name)):
                return True
        return False

    def _fills(self, source: str, target: str, name: str) -> bool:
        if target in self._entries.names_of(self._entries.publishers(name)):
            return False
        return any(tail == source and _filling_filter(link, name) for tail, link in self._links_into.get(target, ()))


def _filling_filter(link: Link, name: str) -> LinkFilter | None:
    """Return the filter by which a link writes the topic with a name at its target."""
    filters = (LinkFilter(link.place, "*"),) if link.filters is None else link.filters
    for prefix in dict.fromkeys(rule.add for rule in filters if not rule.deny and name.startswith(rule.add)):
        first = next((rule for rule in filters if covers(rule.filter, name.removeprefix(prefix), "kafka")), None)
        if first is not None and not first.deny and first.add == prefix and first.to is None:
            return first
    return None
