"""Builds the definitions of RabbitMQ brokers that exchange messages over one topic exchange."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

Json = dict[str, Any]


def broker(
    vhost: str, queues: Mapping[str, str], *links: Json, queue: Json | None = None, policy: Json | None = None
) -> Json:
    """Return the definitions of a topic exchange `x`, and of `queues` with their binding keys."""
    owned = {"vhost": vhost, "durable": True, "auto_delete": False, "arguments": {}}
    policies = [{"name": "limits", "pattern": ".*", "apply-to": "queues", "definition": policy}] if policy else []
    if any(link["component"] == "federation-upstream" for link in links):
        definition = {"federation-upstream-set": "all"}
        policies.append({"name": "federate", "pattern": "^x$", "apply-to": "exchanges", "definition": definition})
    binding = {"vhost": vhost, "source": "x", "destination_type": "queue", "arguments": {}}
    return {
        "vhosts": [{"name": vhost}],
        "exchanges": [{**owned, "name": "x", "type": "topic"}],
        "queues": [{**owned, "name": name, **(queue or {})} for name in queues],
        "bindings": [{**binding, "destination": name, "routing_key": key} for name, key in queues.items()],
        "policies": [{**entry, "vhost": vhost, "priority": 0} for entry in policies],
        "parameters": [{**link, "vhost": vhost} for link in links],
    }


def upstream(uri: str | list[str], settings: Json) -> Json:
    return {"component": "federation-upstream", "name": "up", "value": {"uri": uri, "reconnect-delay": 1, **settings}}


def shovel(name: str, source: str, target: str | list[str], settings: Json) -> Json:
    value = {"src-uri": source, "dest-uri": target, "dest-exchange": "x", "reconnect-delay": 1, **settings}
    return {"component": "shovel", "name": name, "value": value}
