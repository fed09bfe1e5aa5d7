"""Builds links between Qpid routers and brokers."""

from __future__ import annotations

import json

from tests.readers.products.qpid.routers import section


def container(name: str, host: str = "", port: int = 5672) -> str:
    return section("connector", name=name, host=host or f"{name}.example.org", port=port, role="route-container")


def auto(direction: str, connection: str = "store", address: str = "jobs", **more: object) -> str:
    return section("autoLink", address=address, direction=direction, connection=connection, **more)


def link_route(direction: str, connection: str = "store", **more: object) -> str:
    return section("linkRoute", direction=direction, connection=connection, **more)


def rabbitmq(*shovels: dict[str, str]) -> str:
    """Return the definitions of a broker with the queues `jobs` and `done`."""
    return json.dumps(
        {
            "rabbit_version": "4.2.0",
            "vhosts": [{"name": "/"}],
            "queues": [{"name": name, "vhost": "/", "durable": True} for name in ("jobs", "done")],
            "parameters": [
                {"component": "shovel", "vhost": "/", "name": f"s{number}", "value": value}
                for number, value in enumerate(shovels)
            ],
        },
        indent=1,
    )


def push(address: str, queue: str = "jobs", uri: str = "amqp://hub:5672") -> dict[str, str]:
    target = {"dest-protocol": "amqp10", "dest-uri": uri, "dest-address": address}
    return {"src-uri": "amqp://", "src-queue": queue, **target}


def pull(address: str, queue: str = "jobs", uri: str = "amqp://hub:5672") -> dict[str, str]:
    source = {"src-protocol": "amqp10", "src-uri": uri, "src-address": address}
    return {**source, "dest-uri": "amqp://", "dest-queue": queue}
