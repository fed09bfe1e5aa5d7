"""Generates repositories of any size, each with a change that breaks every service."""

from __future__ import annotations

from typing import NamedTuple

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
