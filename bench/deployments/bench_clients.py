"""Measure how the time of a check grows with the number of clients and grants.

    python -m bench.deployments.bench_clients [--clients 5000] [--runs 3] [--case NAME]

Each client has its own user, topic or queue, and grant. In a faulty case, each client names one that its user may not
use. Each case runs with a tenth of the clients and with all of them. Times are the lowest CPU seconds of
`momlint check`, with its start-up.
"""

from __future__ import annotations

import argparse
import json
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

KAFKA = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: bus, namespace: streams}
spec:
  kafka:
    version: 3.9.0
    replicas: 3
    listeners: [{name: sasl, port: 9092, type: internal, tls: false, authentication: {type: scram-sha-512}}]
    authorization: {type: simple}
    config: {default.replication.factor: 3, min.insync.replicas: 2}
    storage: {type: persistent-claim, size: 10Gi}
  zookeeper:
    replicas: 3
    storage: {type: persistent-claim, size: 1Gi}
  entityOperator: {topicOperator: {}, userOperator: {}}
"""
GRANT = """\
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {{name: events-{number}, namespace: streams, labels: {{strimzi.io/cluster: bus}}}}
spec: {{partitions: 3, replicas: 3}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {{name: app-{number}, namespace: streams, labels: {{strimzi.io/cluster: bus}}}}
spec:
  authentication: {{type: scram-sha-512}}
  authorization:
    type: simple
    acls: [{{resource: {{type: topic, name: events-{number}}}, operations: [Write]}}]
"""
WORKLOAD = """\
---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: app-{number}, namespace: shop}}
spec:
  template:
    spec:
      containers:
        - name: app
          image: app
          env:
            - {{name: KAFKA_BOOTSTRAP_SERVERS, value: "bus-kafka-bootstrap.streams.svc:9092"}}
            - {{name: KAFKA_SASL_USERNAME, value: app-{number}}}
            - {{name: KAFKA_OUTPUT_TOPIC, value: events-{used}}}
"""
COMPOSE = """\
services:
  mosquitto:
    image: eclipse-mosquitto:2
    volumes: [./mosquitto:/mosquitto/config]
"""
SERVICE = """\
  app-{number}:
    image: app
    environment: {{MQTT_URL: "mqtt://app-{number}:secret@mosquitto:1883", MQTT_PUBLISH_TOPIC: events/{used}}}
"""
Files = dict[str, str]


def kafka_in_one_file(clients: int, shift: int) -> Files:
    """Return Strimzi's resources, and one manifest with all workloads. Client N names the topic N + `shift`."""
    return {
        "kafka/kafka.yaml": KAFKA + "".join(GRANT.format(number=number) for number in range(clients)),
        "apps/apps.yaml": "".join(WORKLOAD.format(number=n, used=(n + shift) % clients) for n in range(clients)),
    }


def kafka_in_folders(clients: int, shift: int) -> Files:
    """Return a file for each user, and a folder for each workload."""
    return {
        "kafka/kafka.yaml": KAFKA,
        **{f"kafka/user-{number}.yaml": GRANT.format(number=number) for number in range(clients)},
        **{f"apps/app-{n}/app.yaml": WORKLOAD.format(number=n, used=(n + shift) % clients) for n in range(clients)},
    }


def kafka_in_overlay(clients: int, shift: int) -> Files:
    """Return one kustomization with all resources."""
    files = kafka_in_one_file(clients, shift)
    return {**files, "kustomization.yaml": json.dumps({"resources": [*files]})}


def mosquitto_in_compose(clients: int, shift: int) -> Files:
    """Return a Compose project whose broker has an ACL file."""
    services = (SERVICE.format(number=n, used=(n + shift) % clients) for n in range(clients))
    return {
        "compose.yaml": COMPOSE + "".join(services),
        "mosquitto/mosquitto.conf": "listener 1883\nallow_anonymous true\nacl_file /mosquitto/config/acl\n",
        "mosquitto/acl": "".join(f"user app-{n}\ntopic write events/{n}\n" for n in range(clients)),
    }


def rabbitmq_in_compose(clients: int, shift: int) -> Files:
    """Return a Compose project whose broker loads definitions."""
    users = [f"app-{number}" for number in range(clients)]
    definitions = {
        "vhosts": [{"name": "/"}],
        "users": [{"name": user, "password": "secret", "tags": ""} for user in users],
        "permissions": [
            {"user": user, "vhost": "/", "configure": "", "write": "", "read": f"^{user}$"} for user in users
        ],
        "queues": [{"name": user, "vhost": "/", "durable": True, "arguments": {}} for user in users],
    }
    services = (
        f"  {user}:\n    image: app\n    environment:\n      AMQP_URL: amqp://{user}:secret@rabbitmq:5672\n"
        f"      AMQP_CONSUME_QUEUE: {users[(number + shift) % clients]}\n"
        for number, user in enumerate(users)
    )
    broker = "services:\n  rabbitmq:\n    image: rabbitmq:4\n    volumes: [./rabbitmq:/etc/rabbitmq]\n"
    return {
        "compose.yaml": broker + "".join(services),
        "rabbitmq/rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
        "rabbitmq/definitions.json": json.dumps(definitions, indent=1),
    }


def nats_in_compose(clients: int, shift: int) -> Files:
    """Return a Compose project whose server lists its users."""
    users = "".join(
        f'  {{user: app-{n}, password: secret, permissions: {{publish: "events.{n}"}}}}\n' for n in range(clients)
    )
    services = (
        f"  app-{n}:\n    image: app\n    environment:\n      NATS_URL: nats://app-{n}:secret@nats:4222\n"
        f"      NATS_PUBLISH_TOPIC: events.{(n + shift) % clients}\n"
        for n in range(clients)
    )
    server = (
        "services:\n  nats:\n    image: nats:2\n    command: -c /nats.conf\n    volumes: [./nats.conf:/nats.conf]\n"
    )
    return {
        "compose.yaml": server + "".join(services),
        "nats.conf": f"port: 4222\nauthorization {{ users = [\n{users}] }}\n",
    }


CASES: dict[str, Callable[[int, int], Files]] = {
    "Kafka, one manifest": kafka_in_one_file,
    "Kafka, a folder for each client": kafka_in_folders,
    "Kafka, Kustomize": kafka_in_overlay,
    "RabbitMQ, Compose": rabbitmq_in_compose,
    "Mosquitto, Compose": mosquitto_in_compose,
    "NATS, Compose": nats_in_compose,
}


def write(folder: Path, files: Files) -> None:
    """Write some files below a folder."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def timed_check(files: Files, runs: int) -> tuple[float, int]:
    """Return the lowest CPU seconds of a check of some files, and its number of MOM830 findings."""
    seconds = []
    with tempfile.TemporaryDirectory() as folder:
        write(Path(folder), files)
        for _ in range(runs):
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            command = [
                sys.executable,
                "-m",
                "momlint",
                "check",
                "--no-cache",
                "--jobs",
                "1",
                "--timeout",
                "600",
                folder,
            ]
            result = subprocess.run(command, capture_output=True, text=True, check=False)
            after = resource.getrusage(resource.RUSAGE_CHILDREN)
            if result.returncode > 1:
                raise SystemExit(result.stdout + result.stderr)
            seconds.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
    return min(seconds), result.stdout.count("warning[MOM830]")


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=int, default=5_000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--case", default="", help="run only the cases whose name contains this text")
    arguments = parser.parse_args()
    sizes = arguments.clients // 10, arguments.clients
    print(f"| Case | Clients | {sizes[0]:,} | {sizes[1]:,} | Ratio | Findings |\n|---|---|--:|--:|--:|--:|")
    for name in (name for name in CASES if arguments.case in name):
        for state, shift in (("sound", 0), ("faulty", 1)):
            (small, _), (large, findings) = (timed_check(CASES[name](size, shift), arguments.runs) for size in sizes)
            print(f"| {name} | {state} | {small:.2f} | {large:.2f} | {large / small:.1f} | {findings:,} |", flush=True)


if __name__ == "__main__":
    main()
