"""Lists the settings of a Kafka plan for ``You must set``, such as the replicas of a mirror.

It omits the defaults and what the design's keys state. It also omits the replicas of a cluster without members, because
the design does not state its size.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.kafka.building import kafka_plan
from momlint.analysers.bridged.plan.kafka.records import PlannedCluster, PlannedFlow, Value
from momlint.analysers.bridged.plan.kafka.topics import prefixed
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import product_settings as facts
from momlint.model.facts.queue_limits import OFFSETS_RETENTION, Amount
from momlint.model.facts.settings import ProductSetting


def kafka_settings(design: Design) -> Iterator[Setting]:
    """Yield the settings of the clusters and the flows on the routes of a design. Raises `TooLarge`."""
    if not (design.topology.clusters or any(topic.max_outage for topic in design.topology.topics)):
        return  # No replicas and no retention depend on the routes, which are costly to follow.
    plan = kafka_plan(design)
    copied = _copied_retentions(plan.flows)
    for cluster in plan.clusters:
        if cluster.required:
            yield from _of_brokers(cluster)
            yield from _of_topics(cluster, copied[cluster.name])
    flows = [flow for flow in plan.flows if flow.is_on_route]
    yield from _of_flows(design, flows)
    yield from _of_workers(flows)


def _copied_retentions(flows: Sequence[PlannedFlow]) -> dict[str, dict[str, Amount]]:
    """Return the retention with which MirrorMaker creates a mirror, by cluster and topic, if its source has one."""
    copied: dict[str, dict[str, Amount]] = defaultdict(dict)
    for flow in flows:
        at_target = copied[flow.target.name]
        for topic in flow.source.topics.values():
            if topic.retention is not None:
                mirror = prefixed(flow.prefix, topic.name)
                at_target[mirror] = min(topic.retention, at_target.get(mirror, math.inf))
    return copied


def _of_brokers(cluster: PlannedCluster) -> Iterator[Setting]:
    brokers = SettingScope("broker", (cluster.name,))
    is_used = {"transactions": cluster.has_producers, "share groups": cluster.has_consumers}
    for setting, value in cluster.values:
        is_about_size = setting.condition == facts.TOPICS_AS_DESIGNED
        if is_used.get(setting.only_with, True) and (cluster.has_members or not is_about_size):
            yield from _listed(setting, brokers, value)
    if 0 < cluster.consumer_outage <= facts.KAFKA_DEFAULT_RETENTION:
        yield from _listed(facts.KAFKA_OFFSETS_RETENTION, brokers, OFFSETS_RETENTION.text(cluster.consumer_outage))


def _of_topics(cluster: PlannedCluster, copied: Mapping[str, Amount]) -> Iterator[Setting]:
    """Yield the retention, replicas and minimum of each topic. `copied` has the retentions that mirrors start with."""
    names_of: dict[tuple[ProductSetting, str | int], list[str]] = defaultdict(list)
    # Without these, a topic has the brokers' values.
    replicas_setting = facts.KAFKA_TOPIC_REPLICAS._replace(default=cluster.defaults.replicas)
    minimum_setting = facts.KAFKA_TOPIC_MINIMUM._replace(default=cluster.defaults.minimum)
    for topic in cluster.topics.values():
        retention_setting = facts.KAFKA_TOPIC_RETENTION
        if copied.get(topic.name, math.inf) < facts.KAFKA_DEFAULT_RETENTION:
            retention_setting = retention_setting._replace(default=facts.retention_ms(copied[topic.name]))
        if topic.retention is not None and not topic.is_wildcard:
            names_of[retention_setting, facts.retention_ms(topic.retention)].append(topic.name)
        elif topic.waits_for_subscriber and topic.outage <= facts.KAFKA_DEFAULT_RETENTION:
            names_of[retention_setting, facts.retention_ms(topic.outage)].append(topic.name)
        if not cluster.has_members or (topic.is_wildcard and cluster.unserved_wildcard is None):
            continue
        replicas, minimum = topic.replication
        if not topic.is_published:
            names_of[replicas_setting, replicas].append(topic.name)
        if not topic.is_published or minimum < cluster.defaults.minimum:
            names_of[minimum_setting, minimum].append(topic.name)
    for (setting, value), names in names_of.items():
        yield from _listed(setting, SettingScope("topic", tuple(names), (cluster.name,)), value)


def _listed(setting: ProductSetting, where: SettingScope, value: str | int) -> list[Setting]:
    """Return a setting unless it equals its default. The files of a deployment must also meet a lower minimum."""
    if setting.accepts == "higher" and value == facts.retention_ms(math.inf):
        return setting._replace(accepts="value").needed(where, value)
    return setting.needed(where, str(value))


def _of_flows(design: Design, flows: Sequence[PlannedFlow]) -> Iterator[Setting]:
    """Yield the settings of single flows. One that differs between them has its flow's prefix."""
    needed = [(flow, value) for flow in flows for value in flow.values if _is_needed(design, flow, value)]
    values_of: dict[ProductSetting, set[str | int]] = defaultdict(set)
    for _, (setting, value) in needed:
        values_of[setting].add(value)
    for flow, (setting, value) in needed:
        name = setting.name if len(values_of[setting]) == 1 else f"{flow.name}.{setting.name}"
        yield from setting._replace(name=name).needed(_scope(flow), value)


def _is_needed(design: Design, flow: PlannedFlow, value: Value) -> bool:
    """Return whether the proof needs a value of a flow. Records are mirrored without checkpoints and heartbeats."""
    if value.setting is facts.MIRROR_REPLICAS:
        return flow.target.has_members
    if value.setting is facts.MIRROR_OFFSET_SYNCS.replicas:
        return flow.source.has_members
    if value.setting is facts.MIRROR_REFRESH:
        return design.topology.may_lose_brokers
    return value.setting in (facts.MIRROR_SYNC_CONFIGS, facts.MIRROR_EXCLUDED_CONFIGS)


def _of_workers(flows: Sequence[PlannedFlow]) -> Iterator[Setting]:
    """Yield the settings of the MirrorMaker workers, whose internal topics lie at both ends of a flow.

    In one file, a key without a cluster's alias overrides those with one. So all keys get an alias, unless all clusters
    need the same value.
    """
    ends = [(flow, cluster) for flow in flows for cluster in (flow.source, flow.target)]
    numbers = {cluster.mirror_maker_replicas if cluster.has_members else None for _, cluster in ends}
    for flow, cluster in ends:
        if not cluster.has_members:
            continue
        if flow.workers > 1:
            yield from facts.MIRROR_INTERNAL_REST.needed(_scope(flow), "true")
        for storage in facts.MIRROR_STORAGE:
            setting = storage.replicas
            if len(numbers) > 1:
                setting = setting._replace(name=f"{cluster.name}.{setting.name}")
            yield from setting.needed(_scope(flow), cluster.mirror_maker_replicas)


def _scope(flow: PlannedFlow) -> SettingScope:
    return SettingScope("mirror", tuple(link.id for link in flow.links))
