"""Finds what the topics need that the plan does not create itself: those of wildcards, and those of MirrorMaker.

Kafka and MirrorMaker apply their settings only to a new topic. After a change, the job must raise the existing ones.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from momlint.analysers.bridged.plan.kafka.records import PlannedCluster, PlannedFlow, PlannedTopic
from momlint.base.regex.globs import enclosing_glob
from momlint.model.facts import product_settings as facts
from momlint.model.facts.special_topics import HEARTBEATS
from momlint.model.topology.covering import as_expression


class Needs(NamedTuple):
    """The least numbers of some topics. An empty retention leaves theirs."""

    replicas: int
    partitions: int = 1
    retention_ms: str = ""
    #: Whether they need the ``min.insync.replicas`` of the brokers. An earlier design may have given one its own.
    takes_default_minimum: bool = False


def existing_topics(clusters: Iterable[PlannedCluster], flows: Iterable[PlannedFlow]) -> dict[str, dict[Needs, str]]:
    """Return, by the name of each cluster, a regular expression for the topics with the same needs."""
    expressions: dict[str, dict[Needs, list[str]]] = defaultdict(lambda: defaultdict(list))
    for cluster in clusters:
        for topic in cluster.wildcards:
            expressions[cluster.name][_of_wildcard(cluster, topic)].append(_expression(topic.name))
    for flow in flows:
        for cluster, replicas, expression in _of_flow(flow):
            expressions[cluster.name][Needs(replicas)].append(expression)
    joined: dict[str, dict[Needs, str]] = defaultdict(dict)
    for name, by_needs in expressions.items():
        joined[name] = {needs: "|".join(dict.fromkeys(each)) for needs, each in by_needs.items() if needs != Needs(1)}
    return joined


def _of_wildcard(cluster: PlannedCluster, topic: PlannedTopic) -> Needs:
    # A flow gives a mirror the partitions of its source.
    partitions = topic.partitions if topic.is_published or topic.is_taken_over else 1
    retention = max(topic.retention or 0, topic.outage)
    return Needs(
        topic.replication.replicas,
        partitions,
        facts.retention_ms(retention) if retention else "",
        takes_default_minimum=topic.is_stated and len(cluster.brokers) > 1,
    )


def _of_flow(flow: PlannedFlow) -> Iterator[tuple[PlannedCluster, int, str]]:
    """Yield the cluster, the replicas and an expression for each group of topics that a flow creates."""
    source, target = flow.source, flow.target
    yield source, source.mirror_maker_replicas, as_expression(flow.offset_syncs_topic)
    for name in (*flow.worker_topics, f"{flow.config_topics_prefix}*", flow.checkpoints_topic, HEARTBEATS):
        yield target, target.mirror_maker_replicas, as_expression(name)
    # A flow has one producer, so any stopped mirror can block it.
    replicas = next(int(value) for setting, value in flow.values if setting is facts.MIRROR_REPLICAS)
    yield target, replicas, as_expression(f"{source.name}.*")
    if flow.keeps_names:
        for text in [each.written for each in flow.allowed] or ["*"]:
            yield target, replicas, _expression(text)


def _expression(text: str) -> str:
    """Return an alternative of a longer expression. ``kafka-topics`` splits one at each comma, and drops spaces."""
    expression = as_expression(text)
    if "," in expression or not expression.isascii() or len(expression.split()) > 1:
        return as_expression(enclosing_glob(expression))
    return f"(?:{expression})" if "(?" in expression else expression
