"""Counts the partitions of the topics that the files declare at a Kafka cluster."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.readers.products.kafka.model.declared import declared_topics
from momlint.readers.products.kafka.model.servers import KafkaServer, ServerSetting, stated


def default_partitions(server: KafkaServer) -> ServerSetting:
    """Return the partitions of a topic that states none."""
    setting = server.get("num.partitions")
    return setting._replace(text="1") if setting.text == "" else setting


def partitions_of(servers: Sequence[KafkaServer]) -> dict[str, ServerSetting]:
    """Return the partitions of each declared topic. Only a default of the brokers has the name of a setting."""
    counts = {}
    for name, topic in declared_topics([request for server in servers for request in server.requests]).items():
        if topic.replica_assignment is not None:
            assignment = stated(topic.replica_assignment.sourced(), "")
            counts[name] = assignment._replace(text=assignment.text and str(len(assignment.items)))
        elif topic.partitions is not None and topic.partitions.value != "-1":
            counts[name] = stated(topic.partitions.sourced(), "")
        else:
            default = default_partitions(min(servers, key=lambda server: server.is_controller_only))
            counts[name] = default.as_unknown() if topic.unread_config else default
    return counts
