"""Builds a path of Mosquitto bridges for the tests of outages."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import paho.mqtt.client as mqtt

from tests.brokers import outages
from tests.brokers.outages import PATIENCE


@contextmanager
def client_of(port: int, topic: str, payloads: set[str]) -> Iterator[mqtt.Client]:
    """Connect a client that adds the payloads of `topic` to `payloads`."""
    client, ready = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2), threading.Event()
    client.on_connect = lambda *_: client.subscribe(topic, 1)
    client.on_subscribe = lambda *_: ready.set()
    client.on_message = lambda _, __, message: payloads.add(message.payload.decode())
    client.connect("127.0.0.1", port)
    client.loop_start()
    try:
        assert ready.wait(PATIENCE)
        yield client
    finally:
        client.disconnect()
        client.loop_stop()


def path_of(stack: ExitStack, source: int, target: int, topic: str) -> outages.Path:
    """Publish with QoS 1 at the port `source`, and subscribe at the port `target`."""
    payloads: set[str] = set()
    publisher = stack.enter_context(client_of(source, topic, set()))
    stack.enter_context(client_of(target, topic, payloads))
    return outages.Path(lambda text: publisher.publish(topic, text, 1).wait_for_publish(PATIENCE), payloads.copy)
