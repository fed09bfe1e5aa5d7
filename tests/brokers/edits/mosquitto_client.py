"""The test's own MQTT client. It has no thread, so each call returns after the broker's answer."""

from __future__ import annotations

import time
from collections.abc import Callable

import paho.mqtt.client as mqtt
from paho.mqtt.properties import Properties
from paho.mqtt.reasoncodes import ReasonCode

from tests.brokers.edits.observation import CLIENT_PASSWORD
from tests.support.timing import HANG_SECONDS

_CONTROL = b"control"


class MqttClient:
    """Connects with MQTT 5, so that it can adapt to the broker's limits on QoS and keep-alive."""

    def __init__(self, address: str, port: int, user: str | None) -> None:
        self.received: set[tuple[str, bytes]] = set()
        self._answers: set[int] = set()
        self._connack: ReasonCode | None = None
        self._qos = 1
        self._client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, "app-test", protocol=mqtt.MQTTv5)
        if user is not None:
            self._client.username_pw_set(user, CLIENT_PASSWORD)
        self._client.on_connect = self._on_connect
        self._client.on_message = lambda _, __, message: self.received.add((message.topic, message.payload))
        self._client.on_unsubscribe = lambda _, __, identifier, *___: self._answers.add(identifier)
        self._client.connect_timeout = HANG_SECONDS
        self._client.connect(address, port, keepalive=HANG_SECONDS)
        self._wait(lambda: self._connack is not None)

    def _on_connect(self, _: object, __: object, ___: object, reason: ReasonCode, properties: Properties) -> None:
        self._connack = reason
        self._qos = min(1, getattr(properties, "MaximumQoS", 1))

    @property
    def is_accepted(self) -> bool:
        """Return whether the broker accepted the login."""
        return self._connack is not None and not self._connack.is_failure

    def subscribe(self, topic: str) -> bool:
        """Subscribe to a topic, and return whether the client receives its own control message there."""
        self._client.subscribe(topic, self._qos)
        self.publish(topic, _CONTROL)
        # The broker may answer the first request before it sends the message.
        self.synchronise()
        self.synchronise()
        return (topic, _CONTROL) in self.received

    def may_publish(self, topic: str) -> bool:
        """Return whether the broker accepts a control message on a topic."""
        return self.subscribe(topic)

    def publish(self, topic: str, payload: bytes) -> None:
        """Send a message."""
        self._client.publish(topic, payload, self._qos)

    def synchronise(self) -> None:
        """Wait for the answer to a request that changes nothing."""
        _, identifier = self._client.unsubscribe("unused")
        self._wait(lambda: identifier in self._answers)

    def close(self) -> None:
        """Disconnect."""
        self._client.disconnect()

    def _wait(self, is_done: Callable[[], bool]) -> None:
        """Process packets until `is_done`, or until the broker closes the connection."""
        until = time.monotonic() + HANG_SECONDS
        while not is_done() and self._client.loop(1.0) == mqtt.MQTT_ERR_SUCCESS:
            assert time.monotonic() < until, "the broker does not answer"
