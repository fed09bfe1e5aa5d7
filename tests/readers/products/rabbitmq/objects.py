"""Builds deployments that declare all their RabbitMQ objects."""

from tests.readers.products.rabbitmq.packaging.operator_resources import custom, rabbitmq_cluster

COMPLETE = [("orders", "packing"), ("orders", "billing")]
QUEUES = ("packing", "billing", "thumbnails")


def member(kind, title, cluster="hutch", **spec):
    return custom(kind, title, **spec, **({"rabbitmqClusterReference": {"name": cluster}} if cluster else {}))


def operator_objects(bindings):
    return [
        rabbitmq_cluster("hutch", {"additionalPlugins": []}),
        member("Exchange", "orders", name="orders", type="topic"),
        *(member("Queue", queue, name=queue) for queue in QUEUES),
        *(member("Binding", f"{x}-{q}", source=x, destination=q, routingKey="#") for x, q in bindings),
    ]
