"""Writes a generated deployment as configuration files. Each filter, binding and list of addresses has its own line."""

from __future__ import annotations

import json
from collections.abc import Callable

from tests.cli.drafting.model import Bridge, Deployment


def files_of(deployment: Deployment) -> dict[str, str]:
    """Return the text of each file by name."""
    if deployment.product == "MirrorMaker 2":
        return {"mm2.properties": _mirrormaker(deployment)}
    image, target, configure = _CONTAINERS[deployment.product]
    files, services = {}, ""
    if deployment.product == "RabbitMQ":
        files["rabbitmq.conf"] = "load_definitions = /etc/rabbitmq/definitions.json\n"
        files["enabled_plugins"] = "[rabbitmq_federation].\n"
    shared = "".join(f', "./{name}:/etc/rabbitmq/{name}"' for name in files)
    for broker in deployment.brokers:
        file = f"{broker}/{target.rpartition('/')[2]}"
        files[file] = configure(deployment, broker, [bridge for bridge in deployment.bridges if bridge.owner == broker])
        services += f'  {broker}:\n    image: {image}\n    volumes: ["./{file}:{target}"{shared}]\n'
    return {**files, "compose.yaml": f"services:\n{services}"}


def _dotted(pattern: str, rest: str) -> str:
    return pattern.replace("/", ".").replace("+", "*").replace("#", rest)


def _mosquitto(_: Deployment, broker: str, bridges: list[Bridge]) -> str:
    text = "listener 1883\nallow_anonymous true\n"
    for bridge in bridges:
        text += f"connection {broker}-up\naddress {' '.join(f'{host}:1883' for host in bridge.addresses)}\n"
        for rule in bridge.rules:
            prefixes = f' "" {rule.remote_prefix}' if rule.remote_prefix else ""
            text += f"topic {rule.pattern} {rule.direction} 1{prefixes}\n"
    return text


def _subjects(bridge: Bridge, direction: str) -> str:
    return "".join(f'"{_dotted(rule.pattern, ">")}",\n' for rule in bridge.rules if rule.direction == direction)


def _nats(deployment: Deployment, broker: str, bridges: list[Bridge]) -> str:
    """Write the exclusions of an open bridge at the leaf, and the filters of another as the rights of its user."""
    remotes = users = ""
    for bridge in bridges:
        remotes += f'remotes: [{{\nurl: "nats://{broker}:example@{bridge.addresses[0]}:7422"\n'
        if bridge.is_open:
            for key, direction in (("deny_exports", "out"), ("deny_imports", "in")):
                remotes += f'{key}: [\n{_subjects(bridge, direction)}"private.>"]\n'
        remotes += "}]\n"
    for bridge in (bridge for bridge in deployment.bridges if bridge.parent == broker):
        users += f"{{user: {bridge.owner}, password: example\n"
        if not bridge.is_open:
            users += f'permissions: {{publish: [\n{_subjects(bridge, "out")}"_INBOX.>"]\n'
            users += f'subscribe: [\n{_subjects(bridge, "in")}"_INBOX.>"]}}\n'
        users += "}\n"
    leafnodes = f"leafnodes {{\nport: 7422\n{remotes}}}\n"
    authorisation = f"authorization {{users: [\n{users}]}}\n" if users else ""
    return f"server_name: {broker}\nport: 4222\n{leafnodes}{authorisation}"


def _rabbitmq(deployment: Deployment, broker: str, bridges: list[Bridge]) -> str:
    exchanges = dict.fromkeys(topic.partition("/")[0] for topic in deployment.topics)
    sections: dict[str, list[dict[str, object]]] = {
        "permissions": [{"user": "link", "configure": ".*", "write": ".*", "read": ".*"}],
        "exchanges": [{"name": name, "type": "topic", "durable": True} for name in exchanges],
        "queues": [{"name": f"{name}-inbox", "durable": True} for name in exchanges],
        "bindings": [],
        "parameters": [],
        "policies": [],
    }
    for binding in (binding for binding in deployment.bindings if binding.broker == broker):
        exchange, _, key = binding.pattern.partition("/")
        ends = {"source": exchange, "destination": binding.queue, "destination_type": "queue"}
        sections["bindings"].append({**ends, "routing_key": _dotted(key, "#")})
    for bridge in bridges:
        value = {"uri": f"amqp://link:example@{bridge.addresses[0]}", "max-hops": bridge.max_hops}
        sections["parameters"].append({"component": "federation-upstream", "name": "up", "value": value})
        for exchange in (rule.pattern.partition("/")[0] for rule in bridge.rules):
            policy = {"name": f"federate-{exchange}", "pattern": f"^{exchange}$", "apply-to": "exchanges"}
            sections["policies"].append({**policy, "definition": {"federation-upstream": "up"}})
    # A broker that loads definitions at its first start creates no default user.
    text = '{"vhosts": [{"name": "/"}],\n"users": [{"name": "link", "password": "example", "tags": []}]'
    for name, items in sections.items():
        text += f',\n"{name}": [\n' + "\n,\n".join(json.dumps({"vhost": "/", **item}) for item in items) + "\n]"
    return text + "}\n"


def _activemq(_: Deployment, broker: str, bridges: list[Bridge]) -> str:
    connectors = ""
    for bridge in bridges:
        uri = f"static:(tcp://{bridge.addresses[0]}:61616)"
        connectors += f'<networkConnector name="up" uri="{uri}" networkTTL="{bridge.max_hops}">\n'
        names = "".join(f'<{rule.kind} physicalName="{_dotted(rule.pattern, ">")}"/>\n' for rule in bridge.rules)
        connectors += f"<dynamicallyIncludedDestinations>\n{names}</dynamicallyIncludedDestinations>\n"
        connectors += "</networkConnector>\n"
    return (
        f'<beans>\n<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{broker}">\n'
        f"<networkConnectors>\n{connectors}</networkConnectors>\n<transportConnectors>\n"
        '<transportConnector uri="tcp://0.0.0.0:61616"/>\n</transportConnectors>\n</broker>\n</beans>\n'
    )


def _mirrormaker(deployment: Deployment) -> str:
    text = f"clusters = {', '.join(deployment.brokers)}\n"
    text += "".join(f"{name}.bootstrap.servers = {name}:9092\n" for name in deployment.brokers)
    if not deployment.renames:
        text += "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"
    for bridge in deployment.bridges:
        flow = f"{bridge.owner}->{bridge.addresses[0]}"
        text += f"{flow}.enabled = true\n{flow}.topics = {', '.join(rule.pattern for rule in bridge.rules)}\n"
    return text


_MOSQUITTO = ("eclipse-mosquitto:2.0.20", "/mosquitto/config/mosquitto.conf", _mosquitto)
#: The image of each product, the path of its configuration, and the function that writes that.
_CONTAINERS: dict[str, tuple[str, str, Callable[[Deployment, str, list[Bridge]], str]]] = {
    "Mosquitto": _MOSQUITTO,
    "Mosquitto fleet": _MOSQUITTO,
    "NATS": ("nats:2.10", "/nats-server.conf", _nats),
    "RabbitMQ": ("rabbitmq:4.1", "/etc/rabbitmq/definitions.json", _rabbitmq),
    "ActiveMQ": ("apache/activemq-classic:6.1.4", "/opt/apache-activemq/conf/activemq.xml", _activemq),
}
