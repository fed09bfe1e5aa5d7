"""Builds the plan of a Kafka design."""

from __future__ import annotations

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.kafka.clusters import planned_cluster
from momlint.analysers.bridged.plan.kafka.flows import planned_flows
from momlint.analysers.bridged.plan.kafka.history import History
from momlint.analysers.bridged.plan.kafka.records import KafkaPlan
from momlint.analysers.bridged.plan.kafka.topics import TopicUses


def kafka_plan(design: Design) -> KafkaPlan:
    """Return the clusters and the flows of a design. Raises `TooLarge`."""
    uses, history = TopicUses(design), History(design.earlier)
    declared = {cluster.name: cluster for cluster in design.topology.clusters}
    clusters = []
    for number, broker in enumerate(design.topology.brokers):
        clusters.append(planned_cluster(design, number, declared.get(broker.id), uses.clusters[number], history))
    return KafkaPlan(clusters, [*planned_flows(design, uses, clusters)])
