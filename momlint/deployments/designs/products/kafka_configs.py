"""Compares the ``config`` of a Kafka design with the values in effect at the deployed topics.

    orders: {publishers: [east], subscribers: [west], arrives_as: east.orders, config: {compression.type: zstd}}

``orders`` must have ``zstd``, from its own settings or from those of its brokers. Its mirror may leave the value to
MirrorMaker, which copies it to a topic that it creates, and to any other while it syncs the configs. An entry without
clients applies to each declared topic of its name.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, Difference, Sides, store_difference
from momlint.findings import Draft, Place
from momlint.model.facts.kafka_topics import RETENTION
from momlint.model.facts.stores import Cluster, Store
from momlint.model.facts.topic_defaults import typed_value
from momlint.model.network.declared_facts import DeclaredStore, definitions_of, facts_of
from momlint.model.topology.topic_configs import Config, ConfigValue, TopicConfigs
from momlint.plan.kafka.settings import config_faults
from momlint.plan.kafka.topics import TopicKey, TopicUses
from momlint.readers.products.kafka.mirrors.flows import SYNC_CONFIGS, flow_of


class _Wanted(NamedTuple):
    """The values that a topic must have. A flow can copy those of the `inherited` keys to it."""

    config: Config
    inherited: frozenset[str] = frozenset()


def config_differences(sides: Sides) -> Iterator[Difference]:
    """Yield the stated values that the deployed topics lack, and those that the design itself cannot keep."""
    configs = sides.topology.topic_configs
    if configs is None or sides.planned is None:
        return
    for draft in config_faults(sides.planned):
        if not draft.warned:
            related = [replace(other, place=_located(sides, other.place)) for other in draft.related]
            yield Difference(replace(draft, place=_located(sides, draft.place), related=related))
    network = sides.joined.network
    keys = {key for entry in sides.topology.entries for key in entry.config}
    in_effect = {(each.cluster, each.store.name): each.store for each in definitions_of(network, keys)}
    declared = {(fact.node, fact.name): fact for fact in facts_of(network) if isinstance(fact, DeclaredStore)}
    clusters = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    wanted = _planned(sides)
    planned_names = {name for _, name in wanted}
    for node, name in in_effect:
        if name not in planned_names:
            wanted[node, name] = _Wanted(configs.of(name))
    for (node, name), (config, inherited) in wanted.items():
        cluster = clusters.get(node)
        if cluster is None or cluster.default_topic is None:
            continue
        if (node, name) not in in_effect:
            yield from _undeclared(sides, cluster, name, [config[key] for key in config if key not in inherited])
            continue
        is_synced = bool(inherited) and _is_synced(sides, cluster, name)
        for key, value in config.items():
            if not (is_synced and key in inherited and key not in declared[node, name].settings):
                yield from _compared(cluster, in_effect[node, name], key, value)
    yield from _undeployed(sides, configs, {name for _, name in (*wanted, *declared)})


def _located(sides: Sides, place: Place) -> Place:
    """Return a place of the design alone as one that the deployed topology can locate."""
    assert sides.alone is not None
    written = sides.alone.origins.written(place)
    return written.at_setting(sides.alone.locate(place)[:2])


def _planned(sides: Sides) -> dict[TopicKey, _Wanted]:
    """Return the stated values of the planned topics, by the deployed names of their clusters."""
    assert sides.planned is not None
    read = {broker: own for broker, own in sides.design.brokers.items() if broker in sides.design.read}
    deployed = {own.name: sides.topology.brokers[broker].id for broker, own in read.items()}
    clusters = TopicUses(sides.planned).clusters
    topics = [topic for use in clusters.values() for topic in use.topics.values()]
    published = {value for topic in topics if topic.is_published for value in topic.config.values()}
    wanted = {}
    for broker, use in clusters.items():
        node = deployed.get(sides.planned.net.names[broker], "")
        for name, topic in use.topics.items():
            # The check of `max_outage` judges a retention that no entry states.
            stated = {
                key: value
                for key, value in topic.config.items()
                if not (key == RETENTION and topic.is_retention_raised)
            }
            is_copy = topic.is_mirror and not topic.is_published
            inherited = frozenset(key for key, value in stated.items() if is_copy and value in published)
            config = {key: value._replace(place=_located(sides, value.place)) for key, value in stated.items()}
            wanted[node, name] = _Wanted(config, inherited)
    return wanted


def _is_synced(sides: Sides, cluster: Cluster, name: str) -> bool:
    """Return whether a flow keeps copying the configs of its source to a topic."""
    ids = (link_id for store in cluster.stores if store.name == name for link_id in store.links)
    for link in filter(None, map(sides.routes.get, ids)):
        flow = flow_of(link.owner, link.route.id) if link.head in cluster.nodes else None
        if flow is not None and not flow.is_legacy:
            setting = flow.settings.get(SYNC_CONFIGS)
            if setting is None or setting.text.lower() != "false":
                return True
    return False


def _compared(cluster: Cluster, topic: DeclaredStore, key: str, wanted: ConfigValue) -> Iterator[Difference]:
    text, location = topic.settings.get(key) or (None, topic.location)
    if text is None:
        message = phrase("design-value-unknown", key=key, name=topic.name, cluster=cluster.name)
        help_ = f"give the topic a literal `{key}`"
        yield Difference(Draft("MOM816", wanted.place.at_setting(location), message, help_))
    elif typed_value(key, text) != typed_value(key, wanted.text):
        how = phrase("design-other-value", found=f"`{key}={text}`", wanted=f"`{wanted.text}`")
        store, advice = Store(topic.name, "topic", topic.location), f"give the topic `{key}={wanted.text}`"
        yield store_difference(cluster, store, wanted.place, location, how=how, advice=advice)


def _undeclared(sides: Sides, cluster: Cluster, name: str, values: list[ConfigValue]) -> Iterator[Difference]:
    """Yield a topic that the brokers would create with their defaults. Another check finds one that they would not."""
    if values and cluster.creates_topics and sides.is_complete:
        yield _missing(values[0].place, name, cluster.name)


def _undeployed(sides: Sides, configs: TopicConfigs, names: Collection[str]) -> Iterator[Difference]:
    """Yield the entries without clients whose topic is not among the `names` of all clusters."""
    if not sides.is_complete:
        return
    for entry in sides.topology.definitions:
        if entry.config and entry.filter in configs.names and entry.filter not in names:
            yield _missing(entry.place.below("config").key, entry.filter)


def _missing(place: Place, name: str, cluster: str = "") -> Difference:
    where = f"`{cluster}`" if cluster else "any cluster"
    message = phrase("design-config-without-topic", name=name, where=where)
    help_ = "create the topic with these settings, or change the design"
    return Difference(
        Draft(DIFFERS, place, message, help_, label="designed here", data={"broker": cluster, "store": name})
    )
