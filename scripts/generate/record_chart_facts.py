"""Records what ``helm template`` makes of random values for Bitnami's charts.

Usage: scripts/generate/record_chart_facts.py FOLDER

Each subfolder of FOLDER holds one version of the chart ``kafka`` or ``rabbitmq``, with its dependencies. Remove its
``NOTES.txt``, which fails for some valid values in old versions.

The record holds only our values and the names, listeners, users and replicas that result.
`tests/readers/formats/kubernetes/test_chart_facts.py` compares the adapters with it.
"""

from __future__ import annotations

import base64
import json
import re
import subprocess
import sys
from pathlib import Path
from random import Random
from typing import Any

import yaml

RECORD = Path(__file__).parents[2] / "tests/readers/formats/kubernetes/chart_facts.jsonl"
RELEASES_PER_VERSION = 6
PROTOCOLS = ["PLAINTEXT", "SASL_PLAINTEXT", "SASL_SSL", "SSL"]
SHARED: dict[str, list[Any]] = {
    "nameOverride": ["bus", "shop"],
    "fullnameOverride": ["events"],
    "namespaceOverride": ["other"],
}
CHOICES: dict[str, dict[str, list[Any]]] = {
    "kafka": {
        "controller.replicaCount": [1, 5],
        "controller.persistence.enabled": [False],
        "broker.replicaCount": [1, 2],
        "listeners.client.protocol": PROTOCOLS,
        "listeners.client.containerPort": [19092],
        "listeners.client.name": ["apps"],
        "listeners.interbroker.protocol": PROTOCOLS,
        "listeners.external.protocol": PROTOCOLS,
        "listeners.extraListeners": [[{"name": "MORE", "containerPort": 9097, "protocol": "SASL_PLAINTEXT"}]],
        "listeners.advertisedListeners": ["CLIENT://bus:9092,INTERNAL://advertised-address-placeholder:9094"],
        "service.ports.client": [9000],
        "sasl.enabledMechanisms": ["PLAIN", "plain,scram-sha-512"],
        "sasl.client": [{"users": ["a", "b"], "passwords": ["pw-a", "pw-b"]}, {"passwords": "pw-c"}, {"users": ["d"]}],
        "externalAccess": [{"enabled": True, "autoDiscovery": {"enabled": True}}],
        "extraConfig": ["num.partitions=2"],
        "controller.extraConfig": ["num.partitions=3"],
        "overrideConfiguration": [{"num.partitions": 4}],
    },
    "rabbitmq": {
        "replicaCount": [2, 3],
        "persistence.enabled": [False],
        "servicenameOverride": ["nodes"],
        "auth.username": ["shop", "guest"],
        "auth.password": ["pw-a"],
        "auth.tls": [{"enabled": True, "existingSecret": "tls", "failIfNoPeerCert": flag} for flag in (True, False)],
        "service.portEnabled": [False],
        "service.ports.amqp": [5000],
        "service.ports.amqpTls": [5001],
        "service.extraPorts": [[{"name": "mqtt", "port": 1883, "targetPort": 1883}]],
        "containerPorts.amqp": [5673],
        "extraConfiguration": ["listeners.tcp.default = {{ .Values.containerPorts.amqp }}"],
        "loadDefinition": [{"enabled": True, "existingSecret": "boot"}],
    },
}
#: The Kafka chart demands these for TLS and external access.
REQUIRED = {"tls.existingSecret": "tls", "rbac.create": True, "defaultInitContainers.autoDiscovery.enabled": True}
REQUIRED |= {f"{pool}.automountServiceAccountToken": True for pool in ("controller", "broker")}
WITH_ZOOKEEPER = {"kraft.enabled": False, "controller.replicaCount": 0, "externalZookeeper.servers": ["zk"]}
RECORDED_SETTINGS = re.compile(
    r"(?:advertised\.)?listeners.*|listener\.security.*|process\.roles|num\.partitions|sasl\.enabled\.mechanisms"
    r"|default_user|load_definitions|ssl_options\.(?:verify|fail.*)"
)


def random_values(chart: str, major: int, random: Random) -> dict[str, Any]:
    """Return valid values, by their dotted path."""
    choices = SHARED | CHOICES[chart]
    values = {path: random.choice(options) for path, options in choices.items() if random.random() < 0.35}
    if "broker.replicaCount" in values:
        values |= random.choice([{}, {"controller.controllerOnly": True}, WITH_ZOOKEEPER if major < 32 else {}])
    return values | REQUIRED if chart == "kafka" else values


def nested(values: dict[str, Any]) -> dict[str, Any]:
    """Convert dotted paths to mappings."""
    root: dict[str, Any] = {}
    for path, value in values.items():
        *parents, key = path.split(".")
        table = root
        for parent in parents:
            table = table.setdefault(parent, {})
        table[key] = value
    return root


def contents(store: dict[str, Any]) -> dict[str, str]:
    """Return the decoded values of a ConfigMap or Secret."""
    data = store.get("data") or {}
    if store["kind"] == "Secret":
        data = {key: base64.b64decode(value).decode() for key, value in data.items()}
    return {**data, **store.get("stringData", {})}


def workload_facts(workload: dict[str, Any], objects: list[dict[str, Any]]) -> dict[str, Any]:
    """Describe a StatefulSet, with the container port behind each port of its Services."""
    name, spec = workload["metadata"]["name"], workload["spec"]
    stores = {
        entry["metadata"]["name"]: contents(entry) for entry in objects if entry["kind"] in ("Secret", "ConfigMap")
    }
    files = stores.get(f"{name}-configuration") or stores[f"{name}-config"]
    settings = dict(re.findall(r"(?m)^([\w.-]+) *= *(.*)", files.get("server.properties") or files["rabbitmq.conf"]))
    ports = {port["name"]: port["containerPort"] for port in spec["template"]["spec"]["containers"][0]["ports"]}
    labels = spec["template"]["metadata"]["labels"] | {"statefulset.kubernetes.io/pod-name": f"{name}-0"}
    services = {}
    for service in (entry for entry in objects if entry["kind"] == "Service"):
        if service["spec"]["selector"].items() <= labels.items():
            entries = [] if service["spec"].get("clusterIP") == "None" else service["spec"]["ports"]
            targets = {entry["port"]: entry["targetPort"] for entry in entries if entry["name"] not in ("epmd", "dist")}
            services[service["metadata"]["name"]] = {port: ports.get(to, to) for port, to in targets.items()}
    logins = {key.split(".")[2]: text for key, text in settings.items() if key.endswith(".plain.sasl.jaas.config")}
    return {
        "namespace": workload["metadata"]["namespace"],
        "replicas": spec["replicas"],
        "subdomain": spec["serviceName"],
        "is_persistent": bool(spec.get("volumeClaimTemplates")),
        "services": services,
        "settings": {key: value for key, value in settings.items() if RECORDED_SETTINGS.fullmatch(key)},
        "users": {listener: sorted(re.findall(r" user_(\w+)=", text)) for listener, text in logins.items()},
        "passwords": sorted({word for data in stores.values() for word in re.findall(r"pw-\w", str(data))}),
    }


def main(folder: Path) -> None:
    """Render each chart, and write the record."""
    lines = []
    for file in sorted(folder.glob("*/Chart.yaml")):
        metadata = yaml.safe_load(file.read_text())
        chart, version = metadata["name"], metadata["version"]
        random = Random(f"{chart} {version}")
        for _ in range(RELEASES_PER_VERSION):
            values = nested(random_values(chart, int(version.partition(".")[0]), random))
            release = random.choice(["shop", chart, f"my-{chart}-1"])
            command = ["helm", "template", release, str(file.parent), "--namespace=mq", "--values=-"]
            output = subprocess.run(command, input=json.dumps(values), stdout=subprocess.PIPE, text=True, check=True)
            objects = [*filter(None, yaml.load_all(output.stdout, yaml.CSafeLoader))]
            sets = (entry for entry in objects if entry["kind"] == "StatefulSet")
            facts = {entry["metadata"]["name"]: workload_facts(entry, objects) for entry in sets}
            record = {"chart": chart, "version": version, "release": release, "values": values, "workloads": facts}
            lines.append(json.dumps(record, separators=(",", ":")) + "\n")
    RECORD.write_text("".join(lines))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
