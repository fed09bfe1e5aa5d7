"""Builds small federations of RabbitMQ brokers."""

import json


def rabbit(key="order.#", vhost="/", **more):
    """Route `orders` through the exchange `inner` to the queue `billing`."""
    where = {"vhost": vhost}

    def binding(source, destination, kind, routing_key):
        return where | {
            "source": source,
            "destination": destination,
            "destination_type": kind,
            "routing_key": routing_key,
        }

    definitions = {
        "rabbit_version": "4.1.0",
        "vhosts": [{"name": vhost}],
        "exchanges": [where | {"name": name, "type": "topic", "durable": True} for name in ("orders", "inner")],
        "queues": [where | {"name": "billing", "durable": True}],
        "bindings": [binding("orders", "inner", "exchange", "#"), binding("inner", "billing", "queue", key)],
    }
    return json.dumps(definitions | more, indent=1)


def federated(pattern):
    upstream = {"vhost": "/", "component": "federation-upstream", "name": "eu", "value": {"uri": "amqp://eu"}}
    policy = {"vhost": "/", "name": "p", "pattern": pattern, "definition": {"federation-upstream-set": "all"}}
    return rabbit(parameters=[upstream], policies=[policy | {"apply-to": "exchanges"}])
