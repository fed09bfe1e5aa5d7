"""Writes deployments of RabbitMQ clusters, and returns the facts that momlint states about them."""

import json

import yaml

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from tests.support.repositories import write

LOAD = "load_definitions = /etc/rabbitmq/definitions.json\n"
HINT = "cluster_formation.target_cluster_size_hint = 3\n"
COOKIE = {"RABBITMQ_ERLANG_COOKIE": "example-only"}
NODES = ("r1", "r2", "r3")
QUORUM, STREAM = {"x-queue-type": "quorum"}, {"x-queue-type": "stream"}


def formation(nodes=NODES):
    return "".join(f"cluster_formation.classic_config.nodes.{node} = rabbit@{node}\n" for node in nodes)


def queue(name, arguments=(), **fields):
    return {"vhost": "/", "name": name, "durable": True, "auto_delete": False, "arguments": dict(arguments), **fields}


def policy(definition, pattern=".*", **fields):
    return {"vhost": "/", "name": "p", "pattern": pattern, "apply-to": "queues", "definition": definition, **fields}


def parameter(component, name, value):
    return {"vhost": "/", "component": component, "name": name, "value": value}


def definitions(*queues, **sections):
    """Return definitions in which `amq.topic` routes the key NAME to each queue."""
    binding = {"vhost": "/", "source": "amq.topic", "destination_type": "queue", "arguments": {}}
    content = {
        "vhosts": [{"name": "/"}],
        "users": [{"name": "guest", "password": "guest", "tags": ["administrator"]}],
        "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}],
        "queues": queues,
        "bindings": [{**binding, "destination": own["name"], "routing_key": own["name"]} for own in queues],
    }
    return json.dumps(content | sections, indent=1)


def service(name, folder="cluster", *, image="rabbitmq:4.2", data="/var/lib/rabbitmq", **fields):
    """Return a Compose service that mounts the configuration in `folder`, and a volume at `data`."""
    volumes = [f"./{folder}/{file}:/etc/rabbitmq/{file}" for file in ("rabbitmq.conf", "definitions.json")]
    plugins = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_shovel,rabbitmq_federation"}
    volumes += [f"{name}-data:{data}"] if data else []
    content = {"image": image, "hostname": name, "volumes": volumes, "environment": plugins, **fields}
    content["environment"] = {**COOKIE, **(content["environment"] or {})}
    return {key: value for key, value in content.items() if value is not None}


def members(node, names):
    """Return a Compose service for each name, with the host name and the cookie that it needs in a cluster."""
    return {
        name: {**node, "hostname": name, "environment": {**node.get("environment", {}), **COOKIE}} for name in names
    }


def compose(services):
    volumes = {f"{name}-data": {} for name in services}
    write({"compose.yaml": yaml.safe_dump({"services": services, "volumes": volumes})})


def deploy(declared, settings=HINT, *, nodes=NODES, edge=None, **fields):
    """Write a cluster in Compose. `edge` holds the definitions of a further, single broker."""
    listed = formation(nodes) if len(nodes) > 1 else ""
    write({"cluster/rabbitmq.conf": LOAD + listed + settings, "cluster/definitions.json": declared})
    services = {name: service(name, **fields) for name in nodes}
    if edge is not None:
        write({"edge/rabbitmq.conf": LOAD, "edge/definitions.json": edge})
        services["edge"] = service("edge", "edge")
    compose(services)


def require(topics, failures=None):
    content = {"momlint": 1, "deployment": ".", "topics": topics} | ({"failures": failures} if failures else {})
    write({"topology.yaml": yaml.safe_dump(content)})


def clusters(topology="momlint: 1\ndeployment: .\n"):
    """Return the clusters of the current folder by name."""
    write({"facts.yaml": topology})
    loaded = open_bytes(topology.encode(), "facts.yaml", Access.of("facts.yaml")).topologies
    return {cluster.name: cluster for part in loaded if part.topology for cluster in part.topology.clusters}


def stores(cluster):
    return {store.name: store for store in cluster.stores}
