"""Builds Compose projects with one broker, whose image and settings a test can vary."""

import yaml

KAFKA = {
    "CLUSTER_ID": "q1Sh-9_ISia_zwGINzRvyQ",
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@bus:9093",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://bus:9092",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
}


def compose(**services):
    return yaml.safe_dump({"services": services}, sort_keys=False)


def kafka(image="apache/kafka:3.9.0", **variables):
    return {"image": image, "environment": KAFKA | variables}


def client(address="bus:9092", key="KAFKA_BOOTSTRAP_SERVERS", image="acme/orders:1"):
    return {"image": image, "environment": {key: address}}
