"""Tells the user what a Kafka plan needs: the settings for ``You must set``, and the parts that ``render`` refuses.

A setting is, for example, the replicas of a mirror. The list omits the defaults and what the design's keys state. It
also omits the replicas of a cluster without members, because the design does not state its size.

A refusal is a part that no file can hold, such as an invalid topic name.
"""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import phrase, reason_of
from momlint.base.regex import expression_in
from momlint.findings import Draft, Place
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import settings as facts
from momlint.model.facts.backlogs import OFFSETS_RETENTION, Amount
from momlint.model.facts.kafka_topics import RETENTION
from momlint.model.facts.settings import ProductSetting
from momlint.model.topology.rows import MAX_ALIKE, for_all_places
from momlint.plan.design import ASSUME_LINK, Design, Refusal, broker_refusals, is_host_name
from momlint.plan.kafka.plan import kafka_plan
from momlint.plan.kafka.records import PlannedCluster, PlannedFlow, PlannedTopic, Value
from momlint.plan.kafka.topics import TopicUses, prefixed
from momlint.prove.exemptions import BrokerLosses

_LONGEST_NAME: Final = 249
_NAME: Final = re.compile(rf"[A-Za-z0-9._-]{{1,{_LONGEST_NAME}}}")
_GLOB: Final = re.compile(r"[A-Za-z0-9._*?-]+")
#: A cluster's name is also that of a folder, and a part of the names of services.
_ALIAS: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")
_LIST_SERVERS: Final = "list its servers, each with the key `cluster`"
_USE_NAME_SIGNS: Final = "use letters, digits, `.`, `_` and `-`"
_ALWAYS_NEEDED: Final = (
    facts.MIRROR_SYNC_CONFIGS,
    facts.MIRROR_EXCLUDED_CONFIGS,
    facts.MIRROR_WITHHELD_CONFIGS,
    facts.MIRROR_REQUEST_SIZE,
    facts.MIRROR_BUFFER_SIZE,
)


def kafka_settings(design: Design) -> Iterator[Setting]:
    """Yield the settings of the clusters and the flows on the routes of a design. Raises `TooLarge`."""
    topology = design.topology
    if not (topology.clusters or topology.topic_configs or any(topic.max_outage for topic in topology.topics)):
        return  # No replicas and no settings depend on the routes, which are costly to follow.
    plan = kafka_plan(design)
    copied = _copied_retentions(plan.flows)
    for cluster in plan.clusters:
        if cluster.required:
            yield from _of_brokers(cluster)
            yield from _of_topics(cluster, copied[cluster.name])
    flows = [flow for flow in plan.flows if flow.is_on_route]
    yield from _of_flows(design, flows)
    yield from _of_workers(flows)


def config_faults(design: Design) -> list[Draft]:
    """Return the values of ``config`` that no plan can keep, with one finding for many rows. Raises `TooLarge`."""
    origins = design.loaded.origins
    by_entry: dict[tuple[Place, str], dict[object, Draft]] = defaultdict(dict)
    uses = TopicUses(design)
    for draft in (*uses.config_faults(), *_unused_configs(design, uses)):
        by_entry[origins.written(draft.place), reason_of(draft.message)].setdefault(origins.cell_of(draft.place), draft)
    drafts: list[Draft] = []
    for first, *others in (alike.values() for alike in by_entry.values()):
        if len(others) < MAX_ALIKE:
            drafts += first, *others
        else:
            drafts.append(replace(first, message=for_all_places(first.message, len(others) + 1)))
    return drafts


def _unused_configs(design: Design, uses: TopicUses) -> Iterator[Draft]:
    """Warn of each ``config`` for a topic that no cluster has. A design without any topic is only a draft."""
    names = {name for use in uses.clusters.values() for name in use.topics}
    if not names:
        return
    for entry in design.topology.definitions:
        if entry.config and not (entry.is_filter or entry.filter in names):
            message = phrase("idle-key", key="config", why=phrase("topic-in-no-cluster", topic=entry.filter))
            help_ = "give the entry its `publishers`, or correct its name"
            yield Draft("MOM102", entry.place.below("config").key, message, help_, warned=True)


def cluster_refusals(design: Design, clusters: Sequence[PlannedCluster]) -> Iterator[Refusal]:
    """Yield the refusals of the clusters, their servers and their topics."""
    yield from broker_refusals(design)
    folders: dict[str, str] = {}
    losses = BrokerLosses(design.topology)
    for number, cluster in enumerate(clusters):
        if not cluster.has_members and len(cluster.servers) > 1:
            yield from _size_refusals(cluster, number, losses)
        place = cluster.servers[0].written.place
        place = place.below("cluster") if cluster.has_members else place.key
        if not _ALIAS.fullmatch(cluster.name):
            yield Refusal(place, f"`{cluster.name}` cannot be the alias of a Kafka cluster", _USE_NAME_SIGNS)
        elif (other := folders.setdefault(cluster.name.lower(), cluster.name)) != cluster.name:
            yield Refusal(place, f"`{cluster.name}` and `{other}` would share a folder", "rename one of them")
        if not cluster.is_external:
            yield from _topic_refusals(cluster)
    yield from _chosen_host_refusals(clusters)


def _size_refusals(cluster: PlannedCluster, broker: int, losses: BrokerLosses) -> Iterator[Refusal]:
    """Yield a refusal if the proof lets a cluster fail only as a whole, although single servers can stop a topic."""
    for replication, tolerate in cluster.required:
        spare = replication.replicas - replication.minimum
        if tolerate is not None and spare < tolerate.brokers and losses.tolerated(tolerate, (broker,)):
            reason = f"`{cluster.name}` needs a server for each replica, and the loss of a few would stop its topics"
            yield Refusal(cluster.place.key, reason, _LIST_SERVERS)
            return


def _chosen_host_refusals(clusters: Sequence[PlannedCluster]) -> Iterator[Refusal]:
    """Yield a refusal for each cluster without members whose servers cannot have the names that the plan chose."""
    servers = [server for cluster in clusters if not cluster.is_external for server in cluster.servers]
    written = {server.host.lower() for server in servers if server.host == server.written.host}
    for server in servers:
        if server.host != server.written.host and (server.host.lower() in written or not is_host_name(server.host)):
            reason = f"`{server.written.name}` needs a server for each replica, and none can be called `{server.host}`"
            yield Refusal(server.written.place.key, reason, _LIST_SERVERS)


def _topic_refusals(cluster: PlannedCluster) -> Iterator[Refusal]:
    by_metric: dict[str, str] = {}
    for topic in cluster.topics.values():
        if not _is_topic_name(topic):
            advice = f"{_USE_NAME_SIGNS}, at most {_LONGEST_NAME} of them"
            yield Refusal(topic.entry.place.key, f"Kafka cannot have a topic called `{topic.name}`", advice)
        elif (other := by_metric.setdefault(topic.name.replace(".", "_"), topic.name)) != topic.name:
            reason = f"Kafka refuses `{topic.name}` beside `{other}`, because it takes `.` and `_` for the same sign"
            yield Refusal(topic.entry.place.key, reason, "rename one of them")
        elif topic.is_ambiguous:
            reason = f"several entries give the topic `{topic.name}` of `{cluster.name}` different numbers"
            advice = "give them the same `replicas` and `min_insync_replicas`, or add an entry for this topic alone"
            yield Refusal(topic.entry.place.key, reason, advice)
    for topic in cluster.created_wildcards:
        if topic.partitioned_by is not None and topic.partitions != cluster.default_partitions:
            reason = (
                f"the topics `{topic.name}` take the default partitions of `{cluster.name}`, which another entry raises"
            )
            advice = "name each topic, or give the wildcard entries of this cluster the same `partitions`"
            yield Refusal(topic.partitioned_by.place.below("partitions"), reason, advice)
    if (wildcard := cluster.unserved_wildcard) is not None:
        reason = (
            f"the topics `{wildcard.name}` take the default replicas of `{cluster.name}`, "
            "and other topics there need other defaults"
        )
        advice = "name each topic, or give the entries of this cluster the same `replicas` and `min_insync_replicas`"
        yield Refusal(wildcard.entry.place.key, reason, advice)


def _is_topic_name(topic: PlannedTopic) -> bool:
    if topic.is_wildcard:
        return expression_in(topic.name) is not None or _GLOB.fullmatch(topic.name) is not None
    return _NAME.fullmatch(topic.name) is not None and topic.name not in (".", "..")


def flow_refusals(flow: PlannedFlow, earlier: PlannedFlow | None) -> Iterator[Refusal]:
    """Yield the refusals of a flow. `earlier` is a written flow with the same source and target, if there is one."""
    if earlier is not None:
        reason = f"a second flow from `{flow.source.name}` to `{flow.target.name}` needs Kafka Connect"
        advice = f"give it the `kind` and the `deny` filters of `{earlier.links[0].id}`, and other topics"
        yield Refusal(flow.links[0].place, reason, f"{advice}; {ASSUME_LINK}")
    for each in (*flow.denied, *flow.allowed):
        if "," in each.expression:
            advice = "write the counts as alternatives, such as `a{1}|a{2}`"
            yield Refusal(each.place, "MirrorMaker splits a regular expression at each comma", advice)
        elif not (each.expression.isascii() and each.expression.isprintable()) or re.search(r" |\$\{", each.expression):
            yield Refusal(each.place, "no topic has a sign of this regular expression", _USE_NAME_SIGNS)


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
        if RETENTION in topic.config and not topic.is_retention_raised:
            pass  # The design states it.
        elif topic.retention is not None and not topic.is_wildcard:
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
        # A check may see only a slice of a table, and another slice may raise the limit of another flow.
        is_of_rows = design.loaded.has_tables and setting in (facts.MIRROR_REQUEST_SIZE, facts.MIRROR_BUFFER_SIZE)
        name = setting.name if len(values_of[setting]) == 1 and not is_of_rows else f"{flow.name}.{setting.name}"
        yield from setting._replace(name=name).needed(_scope(flow), value)


def _is_needed(design: Design, flow: PlannedFlow, value: Value) -> bool:
    """Return whether the proof needs a value of a flow. Records are mirrored without checkpoints and heartbeats."""
    if value.setting is facts.MIRROR_REPLICAS:
        return flow.target.has_members
    if value.setting is facts.MIRROR_OFFSET_SYNCS.replicas:
        return flow.source.has_members
    if value.setting is facts.MIRROR_REFRESH:
        return design.topology.may_lose_brokers
    return value.setting in _ALWAYS_NEEDED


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
