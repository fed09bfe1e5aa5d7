"""Finds the parts of a Kafka plan that ``render`` cannot write, such as an invalid topic name."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.analysers.bridged.plan.design import Design, Refusal
from momlint.analysers.bridged.plan.foreign_keys import ASSUME_LINK, broker_refusals
from momlint.analysers.bridged.plan.kafka.records import PlannedCluster, PlannedFlow, PlannedTopic
from momlint.analysers.bridged.plan.servers import is_host_name
from momlint.analysers.broker_losses import BrokerLosses
from momlint.base.regex import expression_in

_LONGEST_NAME: Final = 249
_NAME: Final = re.compile(rf"[A-Za-z0-9._-]{{1,{_LONGEST_NAME}}}")
_GLOB: Final = re.compile(r"[A-Za-z0-9._*?-]+")
#: A cluster's name is also that of a folder, and a part of the names of services.
_ALIAS: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")
_LIST_SERVERS: Final = "list its servers, each with the key `cluster`"
_USE_NAME_SIGNS: Final = "use letters, digits, `.`, `_` and `-`"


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
