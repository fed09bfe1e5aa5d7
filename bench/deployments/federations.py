"""Writes the definitions of federated RabbitMQ clusters."""

from __future__ import annotations

import json

CLUSTERS = 20


def definitions(exchanges: int, *, mesh: bool) -> dict[str, bytes]:
    """Return RabbitMQ definitions for a chain or one-hop mesh of clusters, with one queue per exchange."""
    files = {}
    for i in range(CLUSTERS):
        others = [j for j in range(CLUSTERS) if (j != i if mesh else abs(i - j) == 1)]
        hops = 1 if mesh else CLUSTERS - 1
        value = {
            "rabbitmq_version": "3.13.7",
            "vhosts": [{"name": "/"}],
            "global_parameters": [{"name": "cluster_name", "value": f"c{i}"}],
            "exchanges": [
                {"name": f"x{j}", "vhost": "/", "type": "topic", "internal": False} for j in range(exchanges)
            ],
            "queues": [{"name": f"q{j}", "vhost": "/", "arguments": {}} for j in range(exchanges)],
            "bindings": [
                {
                    "source": f"x{j}",
                    "vhost": "/",
                    "destination": f"q{j}",
                    "destination_type": "queue",
                    "routing_key": "site.#",
                }
                for j in range(exchanges)
            ],
            "parameters": [
                {
                    "component": "federation-upstream",
                    "vhost": "/",
                    "name": f"c{j}",
                    "value": {"uri": f"amqp://c{j}.example", "max-hops": hops},
                }
                for j in others
            ],
            "policies": [
                {
                    "vhost": "/",
                    "name": "all",
                    "pattern": "^x",
                    "apply-to": "exchanges",
                    "definition": {"federation-upstream-set": "all"},
                    "priority": 1,
                }
            ],
        }
        files[f"c{i}.json"] = json.dumps(value, indent=1).encode()
    return files
