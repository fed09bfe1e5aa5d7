"""Builds Kafka clusters with racks. A *layout* has a letter for each broker's rack, or a hyphen if it has none."""

import yaml

from tests.brokers.kafka import KAFKA_3, KAFKA_4, cluster, compose_file


def hosts_of(layout):
    return [f"kafka-{number}" for number in range(1, len(layout) + 1)]


def groups_of(layout):
    """Return the brokers of each rack."""
    groups = {}
    for host, rack in zip(hosts_of(layout), layout, strict=True):
        groups.setdefault(f"zone{rack}", []).append(host)
    return groups


def servers(layout, mode="kraft"):
    """Return the Compose services of a cluster. A question mark stands for a rack that a variable decides."""
    services = cluster(*hosts_of(layout), image=KAFKA_4 if mode == "kraft" else "confluentinc/cp-kafka:7.6.1")
    for service, rack in zip(services.values(), layout, strict=True):
        variables = service["environment"]
        if rack != "-":
            variables["KAFKA_BROKER_RACK"] = "${RACK}" if rack == "?" else rack
        if mode == "zookeeper":
            for name in ("PROCESS_ROLES", "CONTROLLER_LISTENER_NAMES", "CONTROLLER_QUORUM_VOTERS", "LISTENERS"):
                del variables[f"KAFKA_{name}"]
            variables.update(KAFKA_BROKER_ID=variables.pop("KAFKA_NODE_ID"), KAFKA_ZOOKEEPER_CONNECT="zk:2181")
    if mode == "zookeeper":
        services["zk"] = {"image": "zookeeper:3.9"}
    return services


def with_topics(services, options_by_topic):
    """Return a Compose file that also creates some topics."""
    tool = "/opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka-1:9092 --create"
    script = "\n".join(f"{tool} --topic {topic} {options}" for topic, options in options_by_topic.items())
    return compose_file({**services, "setup": {"image": KAFKA_3, "command": ["sh", "-c", script]}})


def tolerating(failures, **sections):
    """Return a topology file that requires the topic ``orders`` of the cluster ``kafka``."""
    topics = {"orders": {"publishers": ["kafka"], "subscribers": ["kafka"]}}
    document = {"momlint": 1, "deployment": ".", "topics": topics, "failures": failures, **sections}
    return {"topology.yaml": yaml.safe_dump(document, sort_keys=False)}


def strimzi(pools, **settings):
    """Return the Strimzi cluster ``kafka`` with the topic ``orders``. `pools` has each pool's size and pod template."""

    def resource(kind, name, spec):
        metadata = {"name": name, "labels": {"strimzi.io/cluster": "kafka"}}
        return {"apiVersion": "kafka.strimzi.io/v1", "kind": kind, "metadata": metadata, "spec": spec}

    listener = {"name": "plain", "port": 9092, "type": "internal", "tls": False}
    config = {"default.replication.factor": 3, "min.insync.replicas": 2}
    kafka = {"version": "4.1.0", "listeners": [listener], "config": config, **settings}
    resources = [
        resource("Kafka", "kafka", {"kafka": kafka, "entityOperator": {"topicOperator": {}}}),
        resource("KafkaTopic", "orders", {"partitions": 6, "replicas": 3}),
    ]
    for name, (replicas, pod) in pools.items():
        storage = {"type": "persistent-claim", "size": "1Gi"}
        spec = {"replicas": replicas, "roles": ["broker", "controller"], "storage": storage, "template": {"pod": pod}}
        resources.append(resource("KafkaNodePool", name, spec))
    return {"kafka.yaml": yaml.safe_dump_all(resources, sort_keys=False)}
