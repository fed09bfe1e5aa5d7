"""Writes Compose projects with a RabbitMQ node and its clients, and returns their judged hops."""

import json

from momlint.cli.topologies import load
from momlint.run.options import ReadingOptions


def compose_files(definitions, settings="", **applications):
    """Return a project whose node `mq` loads `definitions`. Each application is a mapping of variables."""
    volumes = [f"./{name}:/etc/rabbitmq/{name}" for name in ("definitions.json", "rabbitmq.conf", "enabled_plugins")]
    services = {"mq": {"image": "rabbitmq:4.2.5", "volumes": volumes}}
    services |= {
        name: {"image": f"example/{name}", "environment": variables} for name, variables in applications.items()
    }
    return {
        "compose.yaml": json.dumps({"services": services}, indent=1),
        "rabbitmq.conf": f"load_definitions = /etc/rabbitmq/definitions.json\n{settings}",
        "enabled_plugins": "[rabbitmq_mqtt].",
        "definitions.json": definitions,
    }


def client_hops():
    return load(".", None, ReadingOptions()).topology.client_hops
