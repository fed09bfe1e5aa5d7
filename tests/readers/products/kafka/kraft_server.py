"""The settings of a working Kafka server in KRaft mode."""

from __future__ import annotations

APACHE, CONFLUENT, BITNAMI = "apache/kafka:4.1.0", "confluentinc/cp-kafka:7.6.0", "bitnami/kafka:3.7"
MAP, VOTERS, ADVERTISED = "LISTENER_SECURITY_PROTOCOL_MAP", "CONTROLLER_QUORUM_VOTERS", "ADVERTISED_LISTENERS"
KRAFT = {
    "CLUSTER_ID": "q1Sh9ISiaRzwGINzRvyQ2A",
    "NODE_ID": 1,
    "PROCESS_ROLES": "broker,controller",
    "LISTENERS": "IN://:29092,OUT://:9092,VOTE://:9093",
    ADVERTISED: "IN://bus:29092,OUT://localhost:9092",
    MAP: "IN:PLAINTEXT,OUT:PLAINTEXT,VOTE:PLAINTEXT",
    "CONTROLLER_LISTENER_NAMES": "VOTE",
    VOTERS: "1@localhost:9093",
    "INTER_BROKER_LISTENER_NAME": "IN",
    "OFFSETS_TOPIC_REPLICATION_FACTOR": 1,
}
