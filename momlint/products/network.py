"""The view of a deployment that a product needs to link its brokers to each other."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple, Protocol

from momlint.network.addresses import Address
from momlint.products.endpoints import Resolution
from momlint.products.form import Link, NativeFile, Pass


class MqttBridge(NamedTuple):
    """An MQTT bridge to a non-MQTT broker (`target`) that stores the topics under `prefix`."""

    native: NativeFile
    link: Link
    target: NativeFile
    prefix: str


class Queue(NamedTuple):
    """A queue that a manifest declares, with the names of the brokers that its clients use."""

    name: str
    producers: tuple[str, ...]
    consumers: tuple[str, ...]


class Network(Protocol):
    """The brokers of one deployment, with their addresses resolved."""

    mqtt_bridges: list[MqttBridge]
    queues: tuple[Queue, ...]
    checked_queues: set[Queue]
    #: Whether a manifest declares topics or subscriptions.
    declares_interest: bool
    #: The names of a manifest's topics, whether it has a ``failures`` section, and whether it forbids external brokers.
    topics: tuple[str, ...]
    declares_failures: bool
    closed: bool
    #: Whether a manifest has ``links`` of its own.
    declares_links: bool

    def name(self, id_: str, key: str = "") -> str:
        """Return the name of a broker, or of its virtual host or account `key`."""

    def resolution(self, native: NativeFile, address: Address) -> Resolution:
        """Return what an address leads to."""

    def file_at(self, native: NativeFile, address: Address) -> NativeFile | None:
        """Return the broker with the same link protocol at `address`, or None if it is external or unknown."""

    def port_at(self, native: NativeFile, address: Address) -> int | None:
        """Return the port on which the broker at `address` gets the connection, or None if it is unknown."""

    def name_of(self, native: NativeFile) -> str:
        """Return the broker's name in reports."""

    def subscribed(self, native: NativeFile, key: str) -> Sequence[str]:
        """Return the filters that a manifest subscribes to at a broker, in the product's topic syntax."""

    def rename(self, names: Mapping[tuple[str, str], str]) -> None:
        """Name brokers, given as (id, key). Brokers that get the same name are the same broker."""

    def set_guard(self, family: str, guard: Mapping[str, object]) -> None:
        """Replace the loop prevention of all brokers that share a link protocol in this deployment."""

    def may_block(self, link: Link, certain: Sequence[Pass] = ()) -> None:
        """Record that unevaluated access control or a condition may block all of a link except `certain`."""
