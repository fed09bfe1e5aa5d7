"""Generates inputs with many topic filters, whose wildcards are in any position."""

from __future__ import annotations

import json
from collections.abc import Callable


def _filters(count: int, *forms: str) -> list[str]:
    return [forms[number % len(forms)].format(f"app{number}") for number in range(count)]


def _definitions(keys: list[str], component: str, value: dict[str, str]) -> str:
    """Return RabbitMQ definitions that bind one queue for each key to the exchange `events`."""
    declared = {"vhost": "/", "durable": True, "auto_delete": False, "arguments": {}}
    bound = {"vhost": "/", "source": "events", "destination_type": "queue", "arguments": {}}
    policy = {"vhost": "/", "name": "federate", "pattern": "^events$", "apply-to": "exchanges"}
    document = {
        "rabbit_version": "4.0.0",
        "vhosts": [{"name": "/"}],
        "exchanges": [{"name": "events", "type": "topic", **declared}],
        "queues": [{"name": f"q{number}", **declared} for number in range(len(keys))],
        "bindings": [{"destination": f"q{number}", "routing_key": key, **bound} for number, key in enumerate(keys)],
        "parameters": [{"vhost": "/", "name": "link", "component": component, "value": value}],
        "policies": [{**policy, "definition": {"federation-upstream-set": "all"}}] * (component != "shovel"),
    }
    return json.dumps(document, indent=1)


def _bindings(count: int) -> list[str]:
    return _filters(count, "{}.#", "*.{}.*", "#.{}")


def _shovel(count: int, peer: str) -> str:
    ends = {"src-uri": f"amqp://{peer}", "src-exchange": "events", "dest-uri": "amqp://", "dest-exchange": "events"}
    return _definitions(_bindings(count), "shovel", {**ends, "src-exchange-key": "#"})


def _pair(write: Callable[[str], str]) -> dict[str, str]:
    return {"east/definitions.json": write("west"), "west/definitions.json": write("east")}


def _federation(keys: list[str]) -> dict[str, str]:
    return _pair(lambda peer: _definitions(keys, "federation-upstream", {"uri": f"amqp://{peer}"}))


def _mosquitto(count: int) -> dict[str, str]:
    listener = "allow_duplicate_messages false\nlistener 1883\nallow_anonymous false\n"
    topics = "".join(f"topic {text} both 1\n" for text in _filters(count, "{}/#", "+/{}/+", "+/+/{}/#"))
    return {"hub.conf": listener, "edge.conf": f"{listener}connection up\naddress hub:1883\n{topics}"}


def _nats(count: int) -> dict[str, str]:
    denied = json.dumps(_filters(count, "{}.>", "*.{}.*", "*.*.{}.>"))
    remote = f'{{url: "nats://hub:7422", deny_exports: {denied}, deny_imports: {denied}}}'
    return {
        "hub.conf": "port: 4222\nleafnodes {port: 7422}\n",
        "edge.conf": f"port: 4222\nleafnodes {{remotes: [{remote}]}}\n",
    }


def _subscriptions(count: int, syntax: str, everything: str, *forms: str) -> dict[str, str]:
    """Return a topology whose broker `b` subscribes to parts of what `a` publishes."""
    document = {
        "momlint": 1,
        "routing": {"protocol": "relay", "syntax": syntax},
        "brokers": {"a": None, "b": None},
        "links": [{"from": "a", "to": "b", "topics": [{"filter": everything}]}],
        "publications": [{"at": "a", "filter": everything}],
        "subscriptions": [{"at": "b", "filter": text} for text in _filters(count, *forms)],
    }
    return {"topology.yaml": "".join(f"{key}: {json.dumps(value)}\n" for key, value in document.items())}


#: The files of each shape for a number of filters, and the errors and warnings that they have.
SHAPES: dict[str, tuple[Callable[[int], dict[str, str]], list[str]]] = {
    "shovel": (lambda count: {"definitions.json": _shovel(count, "west")}, []),
    "shovel-loop": (lambda count: _pair(lambda peer: _shovel(count, peer)), ["MOM801"]),
    "federation-prefixes": (lambda count: _federation(_filters(count, "{}.#")), []),
    "federation": (lambda count: _federation(_bindings(count)), []),
    "mosquitto-bridge": (_mosquitto, []),
    "nats-leaf": (_nats, []),
    "mqtt-subscriptions": (lambda count: _subscriptions(count, "mqtt", "#", "{}/#", "+/{}/+", "+/+/{}/#"), []),
    "nats-subscriptions": (lambda count: _subscriptions(count, "nats", ">", "{}.>", "*.{}.*", "*.*.{}.>"), []),
}
