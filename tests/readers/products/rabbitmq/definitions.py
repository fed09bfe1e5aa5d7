"""Builds RabbitMQ definitions."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

Definitions = dict[str, Any]


def exchange(name: str, kind: str = "topic", vhost: str = "/", **arguments: object) -> Definitions:
    return {"name": name, "vhost": vhost, "type": kind, "internal": False, "arguments": arguments}


def queue(name: str, vhost: str = "/", **arguments: object) -> Definitions:
    return {"name": name, "vhost": vhost, "arguments": arguments}


def binding(source: str, to: str, key: str = "#", kind: str = "queue", vhost: str = "/") -> Definitions:
    return {"source": source, "vhost": vhost, "destination": to, "destination_type": kind, "routing_key": key}


def upstream(name: str, uri: object, vhost: str = "/", **value: object) -> Definitions:
    value = {key.replace("_", "-"): setting for key, setting in value.items()}
    return {"component": "federation-upstream", "vhost": vhost, "name": name, "value": {"uri": uri, **value}}


def shovel(name: str, vhost: str = "/", **value: object) -> Definitions:
    value = {key.replace("_", "-"): setting for key, setting in value.items()}
    return {"component": "shovel", "vhost": vhost, "name": name, "value": value}


def policy(definition: Mapping[str, object], pattern: str = "^evt$", priority: int = 1, **more: object) -> Definitions:
    fields = {"vhost": "/", "name": f"p{priority}", "apply-to": "exchanges", **more}
    return {**fields, "pattern": pattern, "definition": dict(definition), "priority": priority}


ALL = policy({"federation-upstream-set": "all"})


def definitions(cluster: str | None = None, **sections: object) -> str:
    names = [{"name": "cluster_name", "value": cluster}] if cluster is not None else []
    everything = {"rabbitmq_version": "3.10.8", "vhosts": [{"name": "/"}], "global_parameters": names, **sections}
    return json.dumps(everything, indent=1)


def evt(cluster: str, *parameters: Definitions, **sections: object) -> str:
    """Return definitions with an exchange `evt` that is federated from all upstreams and bound to a queue."""
    given: dict[str, object] = {
        "exchanges": [exchange("evt")],
        "queues": [queue("q")],
        "bindings": [binding("evt", "q")],
        "policies": [ALL],
        "parameters": list(parameters),
    }
    return definitions(cluster, **(given | sections))


def mesh(names: str, hops: int) -> dict[str, str]:
    return {
        f"{name}.json": evt(
            name, *(upstream(other, f"amqp://{other}.example", max_hops=hops) for other in names if other != name)
        )
        for name in names
    }
