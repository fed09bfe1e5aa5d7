"""A small deployment and its requirements, as the generator makes it and the walker reads it."""

from __future__ import annotations

from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Literal

#: Mosquitto in a Compose project, Mosquitto in loose files, momlint's own YAML, or RabbitMQ definitions.
Kind = Literal["compose", "loose", "yaml", "rabbitmq"]

#: The levels that filters, prefixes and fixed topics use. They also write ``+`` and ``#``, whatever the product.
WORDS = ("a", "b", "p", "q")


@dataclass(frozen=True)
class Line:
    """A Mosquitto ``topic`` line, or an entry in the ``topics`` of a link. A prefix is empty or ends with a slash."""

    pattern: str
    direction: Literal["out", "in", "both"]
    local_prefix: str = ""
    remote_prefix: str = ""
    fixed_topic: str = ""
    deny: bool = False


@dataclass(frozen=True)
class Connection:
    """A bridge or federation link that `owner` opens to the first of `addresses` that is up."""

    name: str
    owner: str
    addresses: tuple[str, ...]
    lines: tuple[Line, ...]
    max_hops: int | None = None
    #: True for ``try_private false``: the remote broker sends the bridge's own messages back.
    echoes: bool = False


@dataclass(frozen=True)
class Queue:
    """A RabbitMQ queue with one binding. Each broker has at most one, and all have the same name."""

    broker: str
    binding: str


@dataclass(frozen=True)
class Entry:
    """An entry of ``topics``. The lists hold broker names and patterns."""

    key: str
    publishers: tuple[str, ...]
    subscribers: tuple[str | Queue, ...] = ()
    never: tuple[str, ...] = ()
    arrives_as: str = ""
    max_hops: int | None = None


@dataclass(frozen=True)
class Deployment:
    """Brokers, connections and the content of the topology file."""

    kind: Kind
    brokers: tuple[str, ...]
    connections: tuple[Connection, ...]
    #: True if a broker rejects a message that has visited it.
    visited: bool = False
    no_transit: tuple[str, ...] = ()
    queues: tuple[Queue, ...] = ()
    entries: tuple[Entry, ...] = ()
    #: The brokers and connections of each group.
    groups: dict[str, tuple[str, ...]] = field(default_factory=dict)
    #: The brokers, connections and groups that fail in each colour.
    colours: dict[str, tuple[str, ...]] = field(default_factory=dict)
    takeover: dict[str, tuple[str, ...]] = field(default_factory=dict)
    #: The brokers of `takeover` whose publishers have their own targets.
    publisher_takeover: dict[str, tuple[str, ...]] = field(default_factory=dict)
    #: The number of ``links``, ``brokers`` and ``groups`` that may fail together.
    tolerate: dict[str, int] = field(default_factory=dict)

    def named(self, patterns: tuple[str | Queue, ...]) -> list[str]:
        """Return the brokers that a list of names and patterns selects."""
        names = [pattern for pattern in patterns if isinstance(pattern, str)]
        return [broker for broker in self.brokers if any(fnmatchcase(broker, name) for name in names)]
