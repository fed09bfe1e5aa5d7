"""Builds RabbitMQ deployments with competing consumers and dead letters. Each broker has a virtual host of its name."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

Json = dict[str, Any]


def broker(name: str, queues: Mapping[str, tuple[str, Json]], *shovels: Json, **policies: Json) -> Json:
    """Return definitions with the exchanges `x` and `spill`. `queues` holds each queue's exchange and arguments.

    The keywords are ``policies`` and ``operator_policies``, each with a definition for the queue `work`.
    """
    owned = {"vhost": name, "durable": True, "auto_delete": False}
    bound = {"vhost": name, "destination_type": "queue", "routing_key": "#", "arguments": {}}
    applied = {"pattern": "^work$", "apply-to": "queues", "priority": 0}
    parameters = [{"vhost": name, **shovel} for shovel in shovels]
    if "operator_policies" in policies:
        value = {**applied, "definition": policies["operator_policies"]}
        parameters.append({"vhost": name, "component": "operator_policy", "name": "cap", "value": value})
    policy = (
        [{"vhost": name, "name": "p", **applied, "definition": policies["policies"]}] if "policies" in policies else []
    )
    return {
        "vhosts": [{"name": name}],
        "exchanges": [{**owned, "name": exchange, "type": "topic", "arguments": {}} for exchange in ("x", "spill")],
        "queues": [{**owned, "name": queue, "arguments": arguments} for queue, (_, arguments) in queues.items()],
        "bindings": [{**bound, "source": exchange, "destination": queue} for queue, (exchange, _) in queues.items()],
        "policies": policy,
        "parameters": parameters,
    }


def shovel(source: str, queue: str, target: str, **settings: object) -> Json:
    """Return a shovel from a queue to the exchange `x`."""
    uris = {"src-uri": f"amqp://{source}.example/{source}", "dest-uri": f"amqp://{target}.example/{target}"}
    value = {**uris, "src-queue": queue, "src-predeclared": True, "dest-exchange": "x", **settings}
    return {"component": "shovel", "name": f"{queue}-to-{target}", "value": value}


def receiver(name: str, *shovels: Json) -> Json:
    """Return a broker whose queue `audit` gets everything from `x`."""
    return broker(name, {"audit": ("x", {})}, *shovels)


def relaying(name: str, target: str) -> Json:
    """Return a broker that shovels everything from `x` to another."""
    return broker(name, {"out": ("x", {})}, shovel(name, "out", target))


def write(folder: Path, brokers: Sequence[Json], requirements: str) -> Path:
    """Write the brokers and a topology file for them."""
    lines = ""
    for definitions in brokers:
        name = definitions["vhosts"][0]["name"]
        (folder / f"{name}.json").write_text(json.dumps(definitions, indent=1))
        lines += f"  {name}: {{config: {name}.json, kind: rabbitmq, hosts: [{name}.example]}}\n"
    (folder / "topology.yaml").write_text(f"momlint: 1\nbrokers:\n{lines}{requirements}")
    return folder / "topology.yaml"


def audited(source: str, target: str) -> str:
    """Return the requirement that the messages to `x` reach the queue `audit`."""
    return f'topics: {{"x.k.#": {{publishers: [{source}], subscribers: [{{broker: {target}, queue: audit}}]}}}}\n'
