"""Finds the topics of a Kafka design that the brokers' files lack, and which of its listed settings they have."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache, cached_property, partial

from momlint.base.phrasing import counted, phrase
from momlint.deployments.designs.clusters import KafkaTopics, MissingStores
from momlint.deployments.designs.context import DIFFERS, Difference, Sides, store_difference
from momlint.deployments.designs.required_settings import (
    DeployedLinks,
    FindStated,
    StatedValue,
    without_shown,
    without_shown_at,
)
from momlint.findings import Draft
from momlint.findings.settings import Setting
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.model.facts import settings as facts
from momlint.model.facts.backlogs import ConfiguredLimit
from momlint.model.facts.stores import Cluster, Store
from momlint.model.network.clusters import location_of
from momlint.model.topology.partitions import StatedPartitions
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.readers.products.kafka.clustering.mirrored_topics import REMOTE_TOPIC
from momlint.readers.products.kafka.clustering.topics import retention_of
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.mirrors.flows import OFFSET_SYNCS_LOCATION, MirrorFlow, flow_of
from momlint.readers.products.kafka.model.partitions import default_partitions, partitions_of
from momlint.readers.products.kafka.model.servers import KafkaServer


def differences(sides: Sides) -> Iterator[Difference]:
    """Yield the topics that are missing or have other values, and the brokers that clients cannot reach."""
    yield from _missing_topics(sides)
    yield from _other_partitions(sides)
    if sides.topology.topic_configs is not None:
        from momlint.deployments.designs.products.kafka_configs import config_differences

        yield from config_differences(sides)
    yield from _unreachable_brokers(sides)


def _unreachable_brokers(sides: Sides) -> Iterator[Difference]:
    """Yield the brokers that publish ports, and there advertise only the random host name of their container."""
    topology, peers = sides.topology, sides.joined.network.peers
    ends = {broker for topic in topology.topics for broker in (*topic.publishers, *topic.subscribers)}
    # A deployed client has a check of its own. A job that declares topics reads and writes none.
    with_deployed_clients = {hop.node for hop in topology.client_hops if hop.names}
    with_clients = {topology.brokers[broker].id for broker in ends} - with_deployed_clients
    for broker in filter(is_server, peers.brokers.values()):
        if peers.name(broker.id) not in with_clients or not broker.settings_as(KafkaServer).has_random_host_name:
            continue
        published = [listener for listener in broker.listeners if listener.port in broker.published_ports]
        addresses = [listener.advertised for listener in published]
        if not addresses or not all(address and address.text and not address.host for address in addresses):
            continue
        if broker.doubt or any(address and address.unknown for address in addresses):
            continue
        name, listener = peers.name_of(broker), published[0]
        place = topology.place.at_setting(location_of(broker, (listener.advertised or listener).at))
        how = phrase("design-advertises-container", port=listener.port)
        help_ = f"give the listener `{listener.name}` the address of the Docker host in `advertised.listeners`"
        message = phrase("design-broker-differs", name=name, how=how)
        draft = Draft(DIFFERS, place, message, help_, label="has no host", data={"broker": name})
        yield Difference(draft, keys=(("advertised", sides.source(place)),))


def _missing_topics(sides: Sides) -> Iterator[Difference]:
    """Yield the missing topics of the entries without ``replicas``. The comparison of clusters finds the others."""
    if all(cluster.creates_topics for cluster in sides.topology.clusters):
        return
    finder, missing = RouteFinder(net_of(sides.topology)), MissingStores(sides)
    unstated = [topic for topic in sides.topology.topics if not topic.replicas]
    for route in finder.ends(requirements_of(finder.net, unstated)):
        yield from missing.topics(route)


def _other_partitions(sides: Sides) -> Iterator[Difference]:
    """Yield the published topics with another number of partitions than their entries state."""
    topology = sides.topology
    if not any(topic.partitions for topic in topology.topics):
        return
    designed, servers_of = StatedPartitions(topology.topics), _servers_by_cluster(sides)
    clusters = {node: cluster for cluster in topology.clusters for node in cluster.nodes}
    published = {
        (topology.brokers[broker].id, topic.filter) for topic in topology.topics for broker in topic.publishers
    }
    stores = KafkaTopics()
    counts = cache(lambda name: partitions_of(servers_of[name]))
    for name, topic in sorted(published):
        entry, cluster = designed.entry_for(topic), clusters.get(name)
        if (
            entry is None
            or cluster is None
            or not servers_of[name]
            or (store := _store_of(stores, cluster, topic)) is None
        ):
            continue
        count = counts(name).get(topic) or default_partitions(servers_of[name][0])
        found = count.number
        if found not in (None, entry.partitions) and (store.name == topic or cluster.creates_topics):
            how = phrase("design-other-value", found=counted(found or 0, "partition"), wanted=entry.partitions)
            advice = f"set {f'`{count.name}`' if count.name else 'the partitions'} to {entry.partitions}"
            place, store = entry.place.below("partitions"), store._replace(name=topic)
            yield store_difference(cluster, store, place, count.location, how=how, advice=advice)


def _servers_by_cluster(sides: Sides) -> dict[str, list[KafkaServer]]:
    """Return the servers that are brokers, by the deployed name of their cluster."""
    network = sides.joined.network
    servers: dict[str, list[KafkaServer]] = defaultdict(list)
    for broker in filter(is_server, network.brokers.values()):
        server = broker.settings_as(KafkaServer)
        if any(process.is_broker for process in server.processes):
            servers[network.peers.name(broker.id)].append(server)
    return servers


def unconfirmed(sides: Sides, settings: Iterable[Setting]) -> Iterator[Setting]:
    """Yield those of the design's `settings` that the files do not show."""
    files = _Files(sides)
    for setting in settings:
        if setting.where.kind == "broker":
            yield from without_shown(setting, partial(files.servers_have, setting))
        elif setting.where.kind == "mirror":
            yield from without_shown(setting, partial(files.flows_have, setting))
        elif setting.where.kind == "topic":
            yield from without_shown_at(setting, partial(files.topic_has, setting))
        else:
            yield setting


def other_values(sides: Sides) -> FindStated:
    """Return the function that finds the other values of a setting of the servers or of the flows."""
    return _Files(sides).other_values


class _Files:
    """Looks up settings by the names that the design gives to its clusters and links."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._links = DeployedLinks(sides)
        self._topics = KafkaTopics()
        #: The deployed name of each designed cluster.
        self._names = {own.name: sides.topology.brokers[broker].id for broker, own in sides.design.brokers.items()}
        self._clusters = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}

    @cached_property
    def _servers(self) -> dict[str, list[KafkaServer]]:
        return _servers_by_cluster(self._sides)

    def servers_have(self, setting: Setting, cluster: str) -> bool:
        """Return whether all brokers of a cluster have a setting."""
        servers = self._servers.get(self._names.get(cluster, ""), ())
        if setting.name == facts.KAFKA_BROKER_RETENTION.name:
            return bool(servers) and all(_lasts(retention_of({}, each.get).max_age, setting) for each in servers)
        return bool(servers) and all(_suffices(server.get(setting.name).text, setting) for server in servers)

    def other_values(self, setting: Setting, name: str) -> Iterator[StatedValue]:
        """Yield the values that contradict a setting, at the servers of a cluster or in the flows of a link."""
        if setting.where.kind == "broker":
            for server in self._servers.get(self._names.get(name, ""), ()):
                value = server.values.get(setting.name)
                if value is not None and value.text and not _suffices(value.text, setting):
                    yield StatedValue(value.text, value.location)
        elif setting.where.kind == "mirror":
            for link in filter(None, (self._sides.routes.get(link.id) for link in self._links.of(name))):
                flow = flow_of(link.owner, link.route.id)
                if flow is not None and not _flow_has(flow, setting) and (key := _key_in(flow, setting)):
                    yield StatedValue(flow.settings[key].text, location_of(link.owner, flow.settings[key].at))

    def topic_has(self, setting: Setting, cluster_name: str, topic: str) -> bool:
        """Return whether a topic has a setting from the moment at which it exists."""
        cluster = self._clusters.get(self._names.get(cluster_name, ""))
        store = None if cluster is None else _store_of(self._topics, cluster, topic)
        if cluster is None or store is None or cluster.is_external:
            return False
        stores = [store]
        if store.noun == REMOTE_TOPIC and cluster.creates_topics and cluster.default_topic is not None:
            stores.append(cluster.default_topic)  # A consumer may create it before the flow does.
        if setting.name == facts.KAFKA_TOPIC_RETENTION.name:
            return _lasts(store.limits and store.limits.max_age, setting)
        if setting.name == facts.KAFKA_TOPIC_REPLICAS.name:
            return all(str(each.copies) == setting.value for each in stores)
        return str(store.needs) == setting.value

    def flows_have(self, setting: Setting, link_id: str) -> bool:
        """Return whether the flows of a designed link have a setting."""
        configured = [self._sides.routes.get(link.id) for link in self._links.of(link_id)]
        flows = [link and flow_of(link.owner, link.route.id) for link in configured]
        return bool(flows) and all(flow is not None and _flow_has(flow, setting) for flow in flows)


def _store_of(topics: KafkaTopics, cluster: Cluster, topic: str) -> Store | None:
    return topics.store_of(cluster, topic) or (cluster.default_topic if cluster.creates_topics else None)


def _is_about(setting: Setting, key: str) -> bool:
    """Return whether a setting has a key. Its name may have the prefix of a flow or of a cluster."""
    return setting.name == key or setting.name.endswith(f".{key}")


def _key_in(flow: MirrorFlow, setting: Setting) -> str | None:
    """Return the key under which a flow states a setting."""
    if (storage := _storage_key(setting)) is not None:
        return storage if storage in flow.settings else None
    return max(filter(partial(_is_about, setting), flow.settings), key=len, default=None)


def _storage_key(setting: Setting) -> str | None:
    """Return the key of a setting about the replicas of the workers' own topics, or None for any other setting."""
    return next(filter(partial(_is_about, setting), (topic.replicas.name for topic in facts.MIRROR_STORAGE)), None)


def _flow_has(flow: MirrorFlow, setting: Setting) -> bool:
    is_about = partial(_is_about, setting)
    if is_about(facts.MIRROR_TOPICS.name) or is_about(facts.MIRROR_EXCLUDED_TOPICS.name):
        return True  # The comparison of the filters reports each difference.
    storage = _storage_key(setting)
    if storage is not None and flow.connector is not None:
        # Kafka Connect keeps those topics only at its target. A prefix is the name of a cluster.
        if setting.name == f"{flow.source}.{storage}":
            return True
    elif storage is not None:
        # The workers' topics are stores, and the checks judge those whose replicas the files show.
        own_topics = [created for created in flow.creates if created.name]
        return bool(own_topics) and all(created.factor is not None for created in own_topics)
    if is_about(facts.MIRROR_INTERNAL_REST.name) and flow.connector is not None:
        return True  # Kafka Connect has no such setting.
    location = flow.settings.get(OFFSET_SYNCS_LOCATION)
    if is_about(facts.MIRROR_OFFSET_SYNCS.replicas.name) and location is not None and location.text == "target":
        return True  # The design's number fits the source, which then has no such topic.
    key = _key_in(flow, setting)
    if key is None:
        return False
    text = flow.settings[key].text
    if key == facts.MIRROR_REFRESH.name:
        return text.isdecimal() and 0 < int(text[:10]) <= int(setting.value)
    if key == facts.MIRROR_EXCLUDED_CONFIGS.name:
        return True  # The reader applies the list, and the check of `max_outage` reads the result.
    return _suffices(text, setting)


def _suffices(text: str | None, setting: Setting) -> bool:
    if text is not None and setting.is_minimum and text.isdecimal():
        return int(text[:20]) >= int(setting.value)
    return text is not None and text.lower() == setting.value


def _lasts(limit: ConfiguredLimit | None, setting: Setting) -> bool:
    """Return whether a retention is at least the milliseconds of a setting."""
    if limit is None or limit.amount is None:
        return False
    milliseconds = facts.retention_ms(limit.amount)
    return milliseconds == "-1" or _suffices(milliseconds, setting)
