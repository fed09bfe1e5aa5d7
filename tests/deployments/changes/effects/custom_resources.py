"""Builds the custom resources of Strimzi and the RabbitMQ operators."""

from tests.deployments.changes.effects.revisions import resource

STRIMZI, RABBITMQ = "kafka.strimzi.io/v1beta2", "rabbitmq.com/v1beta1"
MEMBER = {"strimzi.io/cluster": "main"}
CLAIM, EPHEMERAL = {"type": "persistent-claim", "size": "10Gi"}, {"type": "ephemeral"}


def kafka(storage=CLAIM, replicas=3, zookeeper=CLAIM, config=None, **spec):
    listeners = [{"name": "plain", "port": 9092, "type": "internal", "tls": False}]
    spec["kafka"] = {"replicas": replicas, "storage": {**storage}, "listeners": listeners}
    spec["kafka"] |= {"config": config} if config else {}
    spec["zookeeper"] = {"replicas": 3, "storage": zookeeper}
    return resource(STRIMZI, "Kafka", "main", {**spec, "entityOperator": {"topicOperator": {}}})


def topic(name="orders", annotations=None, **spec):
    spec = {"partitions": 6, "replicas": 1, **spec}
    return resource(STRIMZI, "KafkaTopic", name, spec, labels=MEMBER, annotations=annotations or {})


def cluster(**spec):
    return resource(RABBITMQ, "RabbitmqCluster", "pottery", {"replicas": 3, **spec})


def member(kind, resource_name, **spec):
    return resource(RABBITMQ, kind, resource_name, {"rabbitmqClusterReference": {"name": "pottery"}, **spec})


def queue(resource_name="firings", **spec):
    return member("Queue", resource_name, **{"name": "firings", "durable": True, **spec})


def exchange(**spec):
    return member("Exchange", "kiln", name="kiln", **spec)


def binding(key, name="firings"):
    return member("Binding", name, source="kiln", destination="firings", destinationType="queue", routingKey=key)
