"""Writes a generated deployment as broker configuration and a topology file."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from tests.prove.bridged.requirements.model import Connection, Deployment, Entry, Line, Queue

#: The names of the federated exchange and of each broker's queue.
EXCHANGE, QUEUE = "events", "work"


def write(deployment: Deployment, folder: Path) -> Path:
    """Write the files of a deployment into a folder, and return the topology file."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in files_of(deployment).items():
        (folder / name).write_text(text, encoding="utf-8")
    return folder / "topology.yaml"


def files_of(deployment: Deployment) -> dict[str, str]:
    """Return the text of each file by name. More top-level keys may be appended to ``topology.yaml``."""
    files: dict[str, str] = {}
    if deployment.kind == "yaml":
        network = _network(deployment)
    elif deployment.kind == "rabbitmq":
        network = {"deployment": "."}
        files = {f"{broker}.json": _definitions(deployment, broker) for broker in deployment.brokers}
    else:
        network = {"deployment": "."}
        files = {f"{broker}.conf": _mosquitto(deployment, broker) for broker in deployment.brokers}
    if deployment.kind == "loose":
        network["brokers"] = {broker: {"version": "2.0"} for broker in deployment.brokers}
    if deployment.kind == "compose":
        services = {
            broker: {
                "image": "eclipse-mosquitto:2.0.20",
                "volumes": [f"./{broker}.conf:/mosquitto/config/mosquitto.conf"],
            }
            for broker in deployment.brokers
        }
        files["compose.yaml"] = _yaml({"services": services})
    return {**files, "topology.yaml": _yaml({"momlint": 1, **network, **_requirements(deployment)})}


def _yaml(sections: dict[str, Any]) -> str:
    """Write each item of a section on its own line, and omit empty sections."""
    lines = []
    for key, section in _stated(sections).items():
        if isinstance(section, dict):
            lines += [f"{key}:", *(f"  {json.dumps(name)}: {json.dumps(value)}" for name, value in section.items())]
        elif isinstance(section, list):
            lines += [f"{key}:", *(f"  - {json.dumps(value)}" for value in section)]
        else:
            lines.append(f"{key}: {json.dumps(section)}")
    return "\n".join(lines) + "\n"


def _stated(settings: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in settings.items() if value}


def _mosquitto(deployment: Deployment, broker: str) -> str:
    lines = ["listener 1883", "allow_anonymous true"]
    for connection in deployment.connections:
        if connection.owner == broker:
            addresses = " ".join(f"{address}:1883" for address in connection.addresses)
            lines += [f"connection {connection.name}", f"address {addresses}"]
            lines += ["try_private false"] * connection.echoes
            for line in connection.lines:
                prefixes = [prefix or '""' for prefix in (line.local_prefix, line.remote_prefix)]
                remapping = prefixes if line.local_prefix or line.remote_prefix else []
                lines.append(" ".join(["topic", line.pattern, line.direction, "1", *remapping]))
    return "\n".join(lines) + "\n"


def _routing_key(pattern: str) -> str:
    return pattern.replace("/", ".").replace("+", "*")


def _definitions(deployment: Deployment, broker: str) -> str:
    upstreams = [
        {
            "component": "federation-upstream",
            "name": connection.name,
            "value": {"uri": f"amqp://{connection.addresses[0]}", "max-hops": connection.max_hops},
        }
        for connection in deployment.connections
        if connection.owner == broker
    ]
    policy = {"name": "federate", "pattern": f"^{EXCHANGE}$", "apply-to": "exchanges"}
    binding = {"source": EXCHANGE, "destination": QUEUE, "destination_type": "queue"}
    keys = [_routing_key(queue.binding) for queue in deployment.queues if queue.broker == broker]
    sections: dict[str, list[dict[str, Any]]] = {
        "exchanges": [{"name": EXCHANGE, "type": "topic", "durable": True}],
        "queues": [{"name": QUEUE, "durable": True} for _ in keys],
        "bindings": [{**binding, "routing_key": key} for key in keys],
        "parameters": upstreams,
        "policies": [{**policy, "definition": {"federation-upstream-set": "all"}}] if upstreams else [],
    }
    definitions = {name: [{"vhost": "/", **item} for item in items] for name, items in sections.items()}
    return json.dumps({"vhosts": [{"name": "/"}], **definitions}, indent=1) + "\n"


def _network(deployment: Deployment) -> dict[str, Any]:
    guard = {"split_horizon": "connection", "visited": "broker" if deployment.visited else "none"}
    links = [_link(connection, direction) for connection in deployment.connections for direction in ("out", "in")]
    return {
        "brokers": {broker: {"transit": broker not in deployment.no_transit} for broker in deployment.brokers},
        "routing": {"protocol": "relay", "syntax": "mqtt", "guard": guard},
        "links": [link for link in links if "topics" in link],
    }


def _link(connection: Connection, direction: str) -> dict[str, Any]:
    remote, *standbys = connection.addresses
    source, target = (connection.owner, remote) if direction == "out" else (remote, connection.owner)
    return _stated(
        {
            "id": f"{connection.name}-{direction}",
            "from": source,
            "to": target,
            "connection": connection.name,
            "alternatives": standbys and {remote: standbys},
            "max_hops": connection.max_hops,
            "topics": [_filter(line, direction) for line in connection.lines if line.direction in (direction, "both")],
        }
    )


def _filter(line: Line, direction: str) -> dict[str, Any]:
    prefixes = (line.local_prefix, line.remote_prefix)
    strip, add = prefixes if direction == "out" else prefixes[::-1]
    return _stated(
        {"filter": strip + line.pattern, "strip": strip, "add": add, "to": line.fixed_topic, "deny": line.deny}
    )


def _requirements(deployment: Deployment) -> dict[str, Any]:
    # Mosquitto's connections go by their own names in loose files, and by their qualified names in Compose projects.
    is_qualified = deployment.kind in ("compose", "rabbitmq")
    qualified = {link.name: f"{link.owner}.{link.name}" for link in deployment.connections if is_qualified}
    groups, colours = (
        {name: [qualified.get(member, member) for member in members] for name, members in section.items()}
        for section in (deployment.groups, deployment.colours)
    )
    split = {
        broker: {"publishers": targets, "subscribers": deployment.takeover[broker]}
        for broker, targets in deployment.publisher_takeover.items()
    }
    failures = {"colours": colours, "takeover": deployment.takeover | split, "tolerate": deployment.tolerate}
    return {
        "groups": groups,
        "topics": {_key(deployment, entry): _entry(entry) for entry in deployment.entries},
        "failures": _stated(failures),
    }


def _key(deployment: Deployment, entry: Entry) -> str:
    return f"{EXCHANGE}.{_routing_key(entry.key)}" if deployment.kind == "rabbitmq" else entry.key


def _entry(entry: Entry) -> dict[str, Any]:
    return _stated(
        {
            "publishers": entry.publishers,
            "subscribers": [
                {"broker": subscriber.broker, "queue": QUEUE} if isinstance(subscriber, Queue) else subscriber
                for subscriber in entry.subscribers
            ],
            "never": entry.never,
            "arrives_as": entry.arrives_as,
            "max_hops": entry.max_hops,
        }
    )
