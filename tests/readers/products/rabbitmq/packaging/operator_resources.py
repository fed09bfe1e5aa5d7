"""Builds the resources of the RabbitMQ operators."""


def custom(kind, name, /, **spec):
    return {"apiVersion": "rabbitmq.com/v1beta1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def rabbitmq_cluster(name, rabbitmq=(), **spec):
    return custom(
        "RabbitmqCluster", name, rabbitmq={"additionalPlugins": ["rabbitmq_shovel"], **dict(rabbitmq)}, **spec
    )


def topology(kind, cluster, **spec):
    named = {} if kind.endswith(("Binding", "Permission")) else {"name": "x"}
    return custom(kind, cluster, **{**named, "rabbitmqClusterReference": {"name": cluster}, **spec})
