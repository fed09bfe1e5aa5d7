"""Builds two Kafka clusters, `east` and `west`, with one client of `east`: an application, or a mirror in any form."""

from __future__ import annotations

import json
from dataclasses import dataclass

import yaml

IMAGE = "apache/kafka:3.9.1"
LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
STORES = ("offset-syncs.topic", "offset.storage", "status.storage", "config.storage")
REQUIREMENT = "momlint: 1\ndeployment: .\ntopics:\n  orders: {{publishers: [{}], subscribers: [{}], arrives_as: '*'}}\n"


@dataclass(frozen=True)
class Dialling:
    """How a client connects to `east`, and where it runs."""

    servers: str = "east:9092"
    protocol: str = "PLAINTEXT"
    mechanism: str = "PLAIN"
    user: str = "copier"
    password: str = "tulip-42"
    network: str = "default"
    namespace: str = "data"

    def settings(self) -> dict[str, str]:
        settings = {"bootstrap.servers": self.servers, "security.protocol": self.protocol}
        if self.protocol.startswith("SASL"):
            entry = f'{LOGIN_MODULE} required username="{self.user}" password="{self.password}";'
            settings |= {"sasl.mechanism": self.mechanism, "sasl.jaas.config": entry}
        return settings


def properties(settings: dict[str, object]) -> str:
    return "".join(f"{key} = {value}\n" for key, value in settings.items())


def prefixed(prefix: str, settings: dict[str, str]) -> dict[str, str]:
    return {prefix + key: value for key, value in settings.items()}


def variables(prefix: str, settings: dict[str, str]) -> dict[str, str]:
    return {prefix + key.upper().replace(".", "_"): value for key, value in settings.items()}


def server(name: str, **more: str) -> dict[str, object]:
    """Return a server with a plain listener on 9092, SASL on 9094, and a listener for the host on 9095."""
    settings = {
        "node.id": "1",
        "process.roles": "broker,controller",
        "controller.quorum.voters": f"1@{name}:9093",
        "controller.listener.names": "VOTE",
        "inter.broker.listener.name": "OPEN",
        "listeners": "OPEN://:9092,VOTE://:9093,LOGIN://:9094,HOST://:9095",
        "advertised.listeners": f"OPEN://{name}:9092,LOGIN://{name}:9094,HOST://localhost:9095",
        "listener.security.protocol.map": "OPEN:PLAINTEXT,VOTE:PLAINTEXT,LOGIN:SASL_PLAINTEXT,HOST:PLAINTEXT",
        "offsets.topic.replication.factor": "1",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.login.plain.sasl.jaas.config": f'{LOGIN_MODULE} required user_copier="tulip-42";',
    }
    return {"image": IMAGE, "environment": variables("KAFKA_", settings) | more, "networks": ["default", name]}


def compose(services: dict[str, dict[str, object]], dialling: Dialling) -> dict[str, str]:
    networks = {"networks": ["west" if dialling.network != "default" else "default"]}
    services = {"east": server("east"), "west": server("west")} | {
        name: service | networks for name, service in services.items()
    }
    return {"compose.yaml": yaml.safe_dump({"services": services, "networks": {"east": {}, "west": {}}}, width=999)}


def compose_application(dialling: Dialling) -> dict[str, str]:
    client = {"image": "shop/copier", "environment": variables("KAFKA_", dialling.settings())}
    return compose({"copier": client}, dialling)


def mirror_settings(dialling: Dialling) -> dict[str, object]:
    settings = {"clusters": "east, west", "west.bootstrap.servers": "west:9092", "east->west.enabled": "true"}
    factors = {f"{store}.replication.factor": 1 for store in STORES} | {"replication.factor": 1}
    return settings | prefixed("east.", dialling.settings()) | factors


def dedicated_mirror(dialling: Dialling, more: dict[str, str] | None = None) -> dict[str, str]:
    mirror = {
        "image": IMAGE,
        "command": "/opt/kafka/bin/connect-mirror-maker.sh /mm2.properties",
        "volumes": ["./mm2.properties:/mm2.properties"],
    }
    files = {"mm2.properties": properties(mirror_settings(dialling) | (more or {}))}
    return compose({"copier": mirror}, dialling) | files | {"topology.yaml": REQUIREMENT.format("east", "west")}


def legacy_mirror(dialling: Dialling) -> dict[str, str]:
    options = "--consumer.config /in.properties --producer.config /out.properties --include orders"
    mirror = {
        "image": IMAGE,
        "command": f"/opt/kafka/bin/kafka-mirror-maker.sh {options}",
        "volumes": ["./in.properties:/in.properties", "./out.properties:/out.properties"],
    }
    files = {
        "in.properties": properties(dialling.settings() | {"group.id": "copier"}),
        "out.properties": properties({"bootstrap.servers": "west:9092"}),
    }
    return compose({"copier": mirror}, dialling) | files


def connect_worker(
    dialling: Dialling, worker: dict[str, str] | None = None, more: dict[str, str] | None = None
) -> dict[str, str]:
    config = {
        "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
        "source.cluster.alias": "east",
        "target.cluster.alias": "west",
        "target.cluster.bootstrap.servers": "west:9092",
        "replication.factor": "1",
        **prefixed("source.cluster.", dialling.settings()),
        **(more or {}),
    }
    environment = variables("CONNECT_", {"bootstrap.servers": "west:9092"} | (worker or {}))
    call = "curl -X PUT -H Content-Type:application/json -d @/orders.json http://copier:8083/connectors/orders/config"
    services = {
        "copier": {"image": "confluentinc/cp-kafka-connect:7.6.0", "environment": environment},
        "setup": {"image": "curlimages/curl", "command": call, "volumes": ["./orders.json:/orders.json"]},
    }
    files = {"orders.json": json.dumps(config, indent=1), "topology.yaml": REQUIREMENT.format("east", "west")}
    return compose(services, dialling) | files


def resource(kind: str, name: str, spec: dict[str, object], namespace: str = "data") -> dict[str, object]:
    metadata = {"name": name, "namespace": namespace, "labels": {"strimzi.io/cluster": "copier"}}
    return {"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec}


def strimzi_cluster(name: str) -> dict[str, object]:
    listeners = [
        {"name": "open", "port": 9092, "type": "internal", "tls": False},
        {"name": "tls", "port": 9093, "type": "internal", "tls": True},
        {"name": "login", "port": 9094, "type": "internal", "tls": False, "authentication": {"type": "scram-sha-512"}},
        {"name": "mutual", "port": 9095, "type": "internal", "tls": True, "authentication": {"type": "tls"}},
    ]
    storage = {"replicas": 3, "storage": {"type": "persistent-claim", "size": "1Gi"}}
    return resource("Kafka", name, {"kafka": {"listeners": listeners, **storage}, "zookeeper": storage})


def manifests(*clients: dict[str, object]) -> dict[str, str]:
    files = {f"{name}.yaml": yaml.safe_dump(strimzi_cluster(name)) for name in ("east", "west")}
    return files | {"copier.yaml": yaml.safe_dump_all(clients, width=999)}


def pod_application(dialling: Dialling) -> dict[str, str]:
    environment = [{"name": name, "value": value} for name, value in variables("KAFKA_", dialling.settings()).items()]
    template = {
        "metadata": {"labels": {"app": "copier"}},
        "spec": {"containers": [{"name": "copier", "image": "shop/copier", "env": environment}]},
    }
    spec = {"selector": {"matchLabels": {"app": "copier"}}, "template": template}
    return manifests(resource("Deployment", "copier", spec, dialling.namespace) | {"apiVersion": "apps/v1"})


def strimzi_client(dialling: Dialling) -> dict[str, object]:
    client: dict[str, object] = {"bootstrapServers": dialling.servers}
    if dialling.protocol.endswith("SSL"):
        client["tls"] = {"trustedCertificates": []}
    if dialling.protocol.startswith("SASL"):
        secret = {"secretName": dialling.user, "password": "password"}
        login = {"type": dialling.mechanism.lower(), "username": dialling.user, "passwordSecret": secret}
        client["authentication"] = login
    return client


WEST = {"bootstrapServers": "west-kafka-bootstrap.data.svc:9092"}


def strimzi_mirror(dialling: Dialling, **fields: object) -> dict[str, str]:
    clusters = [{"alias": "east", **strimzi_client(dialling), **fields}, {"alias": "west", **WEST}]
    mirror = {"sourceCluster": "east", "targetCluster": "west", "sourceConnector": {}, "topicsPattern": "orders"}
    spec = {"connectCluster": "west", "clusters": clusters, "mirrors": [mirror]}
    files = manifests(resource("KafkaMirrorMaker2", "copier", spec, dialling.namespace))
    return files | {"topology.yaml": REQUIREMENT.format("east", "west")}


def strimzi_target(dialling: Dialling) -> dict[str, str]:
    """Return a mirror that writes to `east`."""
    clusters = [{"alias": "east", **strimzi_client(dialling)}, {"alias": "west", **WEST}]
    mirror = {"sourceCluster": "west", "targetCluster": "east", "sourceConnector": {}, "topicsPattern": "orders"}
    spec = {"connectCluster": "east", "clusters": clusters, "mirrors": [mirror]}
    files = manifests(resource("KafkaMirrorMaker2", "copier", spec, dialling.namespace))
    return files | {"topology.yaml": REQUIREMENT.format("west", "east")}


def strimzi_connector(dialling: Dialling) -> dict[str, str]:
    config = prefixed("source.cluster.", dialling.settings() | {"alias": "east"}) | {"target.cluster.alias": "west"}
    connector = {"class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "config": config}
    files = manifests(
        resource("KafkaConnect", "copier", WEST, dialling.namespace),
        resource("KafkaConnector", "orders", connector, dialling.namespace),
    )
    return files | {"topology.yaml": REQUIREMENT.format("east", "west")}


def strimzi_legacy(dialling: Dialling) -> dict[str, str]:
    consumer = {"groupId": "copier", **strimzi_client(dialling)}
    spec = {"replicas": 1, "include": "orders", "consumer": consumer, "producer": WEST}
    return manifests(resource("KafkaMirrorMaker", "copier", spec, dialling.namespace))
