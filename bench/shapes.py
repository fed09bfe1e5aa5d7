"""Generates repositories that are large, or that hold one mistake. Each function returns the text of each file."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

_LISTENER = "listener 1883\nallow_anonymous true\n"

_BRIDGE_TEMPLATE = """\
{% if 'edge' in group_names %}
connection {{ inventory_hostname }}
address core:1883
topic {{ uplink }}/# out 1 "" sites/{{ inventory_hostname }}/
topic cmd/# in 1 "" sites/{{ inventory_hostname }}/
{% endif %}
"""
_COMPOSE_BROKER = """\
  bus:
    image: acme/rabbitmq:4.1
    environment: {RABBITMQ_DEFAULT_USER: app, RABBITMQ_DEFAULT_PASS: fern-moss-71}
"""
_WORKLOAD = """\
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      containers:
        - name: {name}
          image: {image}
          env:
"""
_VARIABLE = "            - name: {}\n              value: {}\n"
_SERVICE = """\
---
apiVersion: v1
kind: Service
metadata: {{name: bus, namespace: {namespace}}}
spec:
  selector: {{app: bus}}
  ports: [{{port: 5672}}]
"""
_URL = "amqp://app:fern-moss-71@bus:5672"
_PLAYBOOK = """\
- hosts: all
  tasks:
    - template: {src: mosquitto.conf.j2, dest: /etc/mosquitto/mosquitto.conf}
"""
_FLEET_REQUIREMENTS = """\
momlint: 1
deployment: .
topics:
  "telemetry/#": {publishers: ["site*"], subscribers: [core], arrives_as: "sites/+/telemetry/#"}
"""
_CHAIN_REQUIREMENTS = """\
momlint: 1
deployment: .
topics:
  "t/#": {publishers: ["b*"], subscribers: [b0]}
"""
_NATS_SERVICES = """\
services:
  nats:
    image: nats:2.11.4
    command: [-c, /nats.conf]
    volumes: [./nats.conf:/nats.conf]
  init:
    image: natsio/nats-box
    command: [sh, /init.sh]
    volumes: [./init.sh:/init.sh]
"""
_TOPIC = """\
resource "aws_sns_topic" "events" {
  name = "TEAM"
}
"""
_QUEUE = """\
resource "aws_sqs_queue" "QUEUE" {
  name = "TEAM-QUEUE"
}
resource "aws_sqs_queue_policy" "QUEUE" {
  queue_url = aws_sqs_queue.QUEUE.id
  policy = jsonencode({
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "sns.amazonaws.com" }
      Action    = "sqs:SendMessage"
      Resource  = aws_sqs_queue.QUEUE.arn
    }]
  })
}
resource "aws_sns_topic_subscription" "QUEUE" {
  topic_arn     = aws_sns_topic.events.arn
  protocol      = "sqs"
  endpoint      = aws_sqs_queue.QUEUE.arn
  filter_policy = jsonencode({ kind = ["TEAM.QUEUE"] })
}
"""


def write(folder: Path, files: dict[str, str]) -> Path:
    """Write files below a folder, and return the folder."""
    for name, text in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    return folder


def clean_fleet(sites: int) -> dict[str, str]:
    """Return an Ansible fleet whose sites must deliver their telemetry to one core broker."""
    return {
        "hosts": f"[hub]\ncore\n[edge]\nsite[1:{sites}]\n",
        "site.yml": _PLAYBOOK,
        "mosquitto.conf.j2": _LISTENER + _BRIDGE_TEMPLATE,
        "group_vars/edge.yml": "uplink: telemetry\n",
        "topology.yaml": _FLEET_REQUIREMENTS,
    }


def typo_fleet(sites: int) -> dict[str, str]:
    """Return `clean_fleet` with a typo in the filter that all sites share."""
    return {**clean_fleet(sites), "group_vars/edge.yml": "uplink: telemtry\n"}


def standby_chain(failures: int, brokers: int = 50) -> dict[str, str]:
    """Return brokers that each fall back on the four before them, and must tolerate some failed brokers."""
    configs = {"b0": _LISTENER}
    for number in range(1, brokers):
        addresses = " ".join(f"b{earlier}:1883" for earlier in reversed(range(max(0, number - 4), number)))
        configs[f"b{number}"] = f"{_LISTENER}connection up\naddresses {addresses}\ntopic t/# out 1\n"
    requirements = _CHAIN_REQUIREMENTS
    if failures:
        requirements += f"failures:\n  tolerate: {{brokers: {failures}}}\n"
    return {**_compose_project(configs), "topology.yaml": requirements}


def bridged_pair() -> dict[str, str]:
    """Return a Compose project with two Mosquitto brokers and one bridge."""
    bridge = "connection up\naddress hub:1883\ntopic site/# out 1\n"
    return _compose_project({"hub": _LISTENER, "edge": _LISTENER + bridge})


def streams(count: int) -> dict[str, str]:
    """Return a NATS server and a script that creates JetStream streams."""
    commands = (f'nats -s nats:4222 stream add S{n} --subjects "s{n}.>" --defaults\n' for n in range(count))
    return {
        "compose.yaml": _NATS_SERVICES,
        "nats.conf": "port: 4222\njetstream {}\n",
        "init.sh": "#!/bin/sh\n" + "".join(commands),
    }


def terraform_roots(count: int) -> dict[str, str]:
    """Return independent root modules, each with an SNS topic and three filtered queues."""
    module = _TOPIC + "".join(_QUEUE.replace("QUEUE", name) for name in "abc")
    return {f"teams/t{number}/main.tf": module.replace("TEAM", f"team{number}") for number in range(count)}


def _compose_project(configs: dict[str, str]) -> dict[str, str]:
    services = (
        f"  {name}:\n    image: eclipse-mosquitto:2\n    volumes: [./{name}.conf:/mosquitto/config/mosquitto.conf]\n"
        for name in configs
    )
    files = {f"{name}.conf": text for name, text in configs.items()}
    return {"compose.yaml": "services:\n" + "".join(services), **files}


class Change(NamedTuple):
    """The files of a base revision, and the new text of those that a change edits."""

    base: dict[str, str]
    edits: dict[str, str]


def compose_projects(services: int) -> Change:
    """Return one Compose project for each client. The change gives each client a wrong port."""
    text = f"services:\n{_COMPOSE_BROKER}  app:\n    image: acme/app:1\n    environment:\n      AMQP_URL: {_URL}\n"
    return _replacing({f"shop{number}/compose.yaml": text for number in range(services)}, "bus:5672", "bus:5699")


def compose_clients(services: int) -> Change:
    """Return one Compose project whose clients each have a file of variables. The change gives them a wrong port."""
    files = {f"app{number}/app.env": f"AMQP_URL={_URL}\n" for number in range(services)}
    clients = (f"  app{number}: {{image: acme/app:1, env_file: app{number}/app.env}}\n" for number in range(services))
    files["compose.yaml"] = f"services:\n{_COMPOSE_BROKER}{''.join(clients)}"
    return _replacing(files, "bus:5672", "bus:5699")


def kubernetes_clients(services: int) -> Change:
    """Return one broker, and a manifest for each client. The change gives each client an unknown host."""
    files = {f"k8s/app{number}.yaml": _client_manifest(f"app{number}", "shop") for number in range(services)}
    return _replacing(files | {"k8s/bus.yaml": _broker_manifest("shop")}, "@bus:", "@queue:")


def kubernetes_namespaces(services: int) -> Change:
    """Return a namespace with a broker for each client. The change deletes the brokers."""
    clients = {f"shop{number}/all.yaml": _client_manifest("app", f"shop{number}") for number in range(services)}
    base = {file: f"{text}---\n{_broker_manifest(file.partition('/')[0])}" for file, text in clients.items()}
    return Change(base, clients)


def renamed_queues(services: int) -> Change:
    """Return clients that each read the queue of the next one. The change renames each queue at its writer."""
    files = {"k8s/bus.yaml": _broker_manifest("shop")}
    for number in range(services):
        reads = _VARIABLE.format("INPUT_QUEUE", f"jobs.stage{(number + 1) % services}.ready")
        writes = _VARIABLE.format("OUTPUT_QUEUE", f"jobs.stage{number}.ready")
        files[f"k8s/app{number}.yaml"] = _client_manifest(f"app{number}", "shop") + reads + writes
    edits = {file: text.removesuffix("ready\n") + "done\n" for file, text in files.items() if text.endswith("ready\n")}
    return Change(files, edits)


#: The changes that give a finding in every edited file.
BROKEN_EVERYWHERE = (compose_projects, compose_clients, kubernetes_clients, kubernetes_namespaces, renamed_queues)


def _client_manifest(name: str, namespace: str) -> str:
    return _WORKLOAD.format(name=name, namespace=namespace, image="acme/app:1") + _VARIABLE.format("AMQP_URL", _URL)


def _broker_manifest(namespace: str) -> str:
    login = _VARIABLE.format("RABBITMQ_DEFAULT_USER", "app") + _VARIABLE.format("RABBITMQ_DEFAULT_PASS", "fern-moss-71")
    workload = _WORKLOAD.format(name="bus", namespace=namespace, image="rabbitmq:4.1")
    return workload + login + _SERVICE.format(namespace=namespace)


def _replacing(files: dict[str, str], old: str, new: str) -> Change:
    return Change(files, {file: text.replace(old, new) for file, text in files.items() if old in text})
