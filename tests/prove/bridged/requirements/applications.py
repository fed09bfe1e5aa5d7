"""Compose projects in which the client `shop` publishes and `books` subscribes, one for each protocol."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from momlint.findings import Report
from tests.support.repositories import write


class Product(NamedTuple):
    """The required `key`, and the variables with which a client connects, writes and reads."""

    key: str
    address: tuple[str, str]
    writes: tuple[str, str]
    reads: tuple[str, str]


PRODUCTS = {
    "kafka": Product(
        "orders.new",
        ("KAFKA_BROKERS", "{}:9092"),
        ("KAFKA_OUTPUT_TOPIC", "orders.new"),
        ("KAFKA_INPUT_TOPIC", "orders.new"),
    ),
    "amqp": Product(
        "orders.new",
        ("RABBITMQ_ADDRESSES", "{}:5672"),
        ("AMQP_PUBLISH_EXCHANGE", "orders"),
        ("AMQP_INPUT_QUEUE", "orders"),
    ),
    "nats": Product(
        "orders.new",
        ("NATS_URL", "nats://{}:4222"),
        ("NATS_PUB_SUBJECT", "orders.new"),
        ("NATS_SUB_SUBJECT", "orders.new"),
    ),
    "mqtt": Product(
        "orders/new",
        ("MQTT_SERVERS", "mqtt://{}:1883"),
        ("MQTT_PUB_TOPIC", "orders/new"),
        ("MQTT_SUB_TOPIC", "orders/new"),
    ),
}


class Project:
    """Brokers with the names `b1`, `b2` and so on, which form a cluster unless they use MQTT. Clients list them all."""

    def __init__(self, protocol: str, size: int = 1) -> None:
        self.product = product = PRODUCTS[protocol]
        self.hosts = [f"b{number}" for number in range(1, size + 1)]
        self.files: dict[str, str] = {}
        self.services = {host: getattr(self, f"_{protocol}")(host) for host in self.hosts}
        self.shop = self.add_client("shop", product.writes)
        self.books = self.add_client("books", product.reads)
        self.entry: dict[str, Any] = {"publishers": [{"client": "shop"}], "subscribers": [{"client": "books"}]}
        self.topology: dict[str, Any] = {"momlint": 1, "deployment": ".", "topics": {product.key: self.entry}}

    def add_client(self, name: str, *variables: tuple[str, str]) -> dict[str, str]:
        """Add a client, and return its variables."""
        environment = dict(variables)
        self.dial(environment, *self.hosts)
        self.services[name] = {"image": "example/service", "environment": environment}
        return environment

    def dial(self, environment: dict[str, str], *hosts: str) -> None:
        key, template = self.product.address
        environment[key] = ",".join(map(template.format, hosts))

    def write(self) -> None:
        compose = {"services": self.services, "volumes": dict.fromkeys(self.hosts)}
        write({**self.files, "compose.yaml": yaml.safe_dump(compose), "topology.yaml": yaml.safe_dump(self.topology)})

    def _kafka(self, host: str) -> dict[str, Any]:
        environment = {
            "CLUSTER_ID": "q1Sh9_ISia_zwGINzRvyQg",
            "KAFKA_NODE_ID": host[1:],
            "KAFKA_PROCESS_ROLES": "broker,controller",
            "KAFKA_CONTROLLER_QUORUM_VOTERS": ",".join(f"{other[1:]}@{other}:9093" for other in self.hosts),
            "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093",
            "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://{host}:9092",
            "KAFKA_DEFAULT_REPLICATION_FACTOR": len(self.hosts),
            "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": len(self.hosts),
            "KAFKA_LOG_DIRS": "/var/lib/kafka/data",
        }
        return {"image": "apache/kafka:3.9.0", "environment": environment, "volumes": [f"{host}:/var/lib/kafka/data"]}

    def _amqp(self, host: str) -> dict[str, Any]:
        sections = {
            "exchanges": [{"name": "orders", "type": "topic", "durable": True}],
            "queues": [{"name": "orders", "durable": True, "arguments": {"x-queue-type": "quorum"}}],
            "bindings": [
                {"source": "orders", "destination": "orders", "destination_type": "queue", "routing_key": "#"}
            ],
            "permissions": [{"user": "app", "configure": ".*", "write": ".*", "read": ".*"}],
        }
        definitions = {key: [{"vhost": "/", **item} for item in items] for key, items in sections.items()}
        users = [{"name": "app", "password": "example-only", "tags": []}]
        self.files["definitions.json"] = json.dumps({"vhosts": [{"name": "/"}], "users": users, **definitions})
        lines = ["load_definitions = /etc/rabbitmq/definitions.json"]
        lines += (f"cluster_formation.classic_config.nodes.{other[1:]} = rabbit@{other}" for other in self.hosts)
        self.files["rabbitmq.conf"] = "\n".join(lines) + "\n"
        volumes = [f"{host}:/var/lib/rabbitmq", *(f"./{file}:/etc/rabbitmq/{file}" for file in self.files)]
        cookie = {"RABBITMQ_ERLANG_COOKIE": "example-only"}
        return {"image": "rabbitmq:4.2", "hostname": host, "environment": cookie, "volumes": volumes}

    def _nats(self, host: str) -> dict[str, Any]:
        routes = ", ".join(f'"nats://{other}:6222"' for other in self.hosts if other != host)
        cluster = f"cluster {{name: bus, port: 6222, routes: [{routes}]}}\n" if routes else ""
        self.files[f"{host}.conf"] = f"port: 4222\n{cluster}"
        return {"image": "nats:2.10", "command": "-c /nats.conf", "volumes": [f"./{host}.conf:/nats.conf"]}

    def _mqtt(self, host: str) -> dict[str, Any]:
        self.files[f"{host}/mosquitto.conf"] = "listener 1883\nallow_anonymous true\n"
        return {"image": "eclipse-mosquitto:2.0", "volumes": [f"./{host}:/mosquitto/config"]}


def faults(report: Report) -> list[tuple[str, str]]:
    """Return the code of each warning and error, and the key on its line."""
    return [
        (finding.code, Path(finding.file).read_text().splitlines()[finding.span.start.line - 1].split(":")[0].strip())
        for finding in report.findings
        if finding.severity != "note"
    ]
