"""Writes deployments in which RabbitMQ shovels messages to and from brokers of another product."""

import json

from tests.brokers.activemq import broker
from tests.support.repositories import check, codes, verdict, write

#: The Compose settings of a RabbitMQ node that can run shovels and federation links.
RABBIT = {"image": "rabbitmq:4.2", "environment": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_shovel,rabbitmq_federation"}}


def shovel(source, target):
    """Return a shovel between two ends. An end is a queue of RabbitMQ, or ``HOST[:PORT] ADDRESS`` for AMQP 1.0."""
    value = {}
    for side, end in (("src", source), ("dest", target)):
        host, _, name = end.rpartition(" ")
        uri = f"amqp://{host}" if ":" in host or not host else f"amqp://{host}:5672"
        kind, protocol = ("address", "amqp10") if host else ("queue", "amqp091")
        value |= {f"{side}-protocol": protocol, f"{side}-uri": uri, f"{side}-{kind}": name}
    return value


def round_trip(target, source):
    """Return the shovels that send the queue `orders` to `target`, and fill it from `source`."""
    return shovel("orders", target), shovel(source, "orders")


def deploy(image, path, configs, shovels=(), manifest=""):
    """Write a Compose project with the service `rabbit` and one service for each config. None is a stock broker."""
    services = {"rabbit": {**RABBIT, "volumes": ["./definitions.json:/etc/rabbitmq/definitions.json"]}}
    services["rabbit"]["volumes"].append("./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf")
    for name, config in configs.items():
        services[name] = {"image": image, "hostname": name, "volumes": [f"./{name}.xml:{path}"] if config else []}
    parameters = [
        {"component": "shovel", "vhost": "/", "name": f"s{number}", "value": value}
        for number, value in enumerate(shovels, 1)
    ]
    queues = [{"name": name, "vhost": "/", "durable": True} for name in ("orders", "done", "audit")]
    definitions = {"rabbit_version": "4.2.0", "vhosts": [{"name": "/"}], "queues": queues, "parameters": parameters}
    write({f"{name}.xml": config for name, config in configs.items() if config})
    write({"definitions.json": json.dumps(definitions, indent=1)})
    if manifest:
        brokers = "".join(f"  {name}: {{config: {name}.xml, hosts: [{name}]}}\n" for name in configs)
        rabbit = "  rabbit: {config: definitions.json, hosts: [rabbit]}\n"
        write({"site.mom.yaml": f"momlint: 1\nbrokers:\n{rabbit}{brokers}{manifest}\n"})
    else:
        write({"compose.yaml": json.dumps({"services": services})})
        write({"rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n"})


def outcome():
    """Return ``loop``, ``proved`` or ``unknown`` for the current folder, or else the codes of the findings."""
    report = check()
    found = sorted({code.split()[0] for code in codes(report)})
    if not found and verdict(report).startswith("Proved"):
        return "proved"
    return {("MOM801",): "loop", ("MOM816",): "unknown"}.get(tuple(found), found)


def activemq(name, *connectors, uri="amqp://0.0.0.0:5672", **more):
    listener = f'<transportConnector uri="{uri}"/></transportConnectors>'
    return broker(name, *connectors, **more).replace("</transportConnectors>", listener)
