"""Defines the objects of one RabbitMQ broker. Their keys are those of a definitions file."""

from __future__ import annotations

import re
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Final, Literal, NamedTuple

from momlint.analysers.bridged.plan.logins import Login
from momlint.findings import Place

#: Erlang compiles a regular expression to at most 64 kB, and a character may take three bytes of them.
ERLANG_PATTERN_BYTES: Final = 20_000
_REGEX_SIGNS: Final = re.compile(r"[\\^$.|?*+()\[\]{}]")


class Exchange(NamedTuple):
    """A durable topic exchange. Only bindings lead to an internal one. The entry at `place` needs it."""

    place: Place
    is_internal: bool = False
    #: The exchange that gets the messages which match no binding.
    alternate: str | None = None


class Queue(NamedTuple):
    """A durable queue. A classic one has one replica."""

    place: Place
    replicas: int
    is_quorum: bool


class QueueUse(NamedTuple):
    """What a queue is for. A later run finds the queue by these fields, so that it keeps its name."""

    #: ``named`` is a queue that the design itself names, as in ``amq.default.jobs``.
    reader: Literal["subscribers", "named", "shovel", "federation"]
    #: The topics or filters of the subscribers, and whether one of their entries is ``durable``.
    topics: Sequence[str] = ()
    durable: bool = False
    #: The id of its link, and the brokers to which that leads.
    link: str = ""
    targets: Sequence[str] = ()
    #: Where its link publishes: an exchange, or an exchange and a routing key. Without them, a message keeps its own.
    destination: Sequence[str] = ()
    #: The exchanges whose messages may wait in it for its link.
    exchanges: Sequence[str] = ()
    #: The exchange that its federation link reads.
    upstream_exchange: str = ""

    @property
    def is_for_link(self) -> bool:
        """Return whether the plan has added it for a link."""
        return self.reader in ("shovel", "federation")


class Binding(NamedTuple):
    """A binding from an exchange to a queue or to another exchange."""

    source: str
    destination_type: Literal["queue", "exchange"]
    destination: str
    routing_key: str


class Policy(NamedTuple):
    """A policy for the one exchange or queue that is called `target`."""

    apply_to: Literal["exchanges", "queues"]
    target: str
    definition: Mapping[str, object]

    @property
    def pattern(self) -> str:
        """Return the regular expression that matches only the target."""
        return f"^{escaped(self.target)}$"


class Uris(NamedTuple):
    """A placeholder for the URIs of all nodes of `brokers`. If that is empty, it means the local broker."""

    brokers: Sequence[int] = ()


class Parameter(NamedTuple):
    """The keys of a shovel or an upstream, with the id and the login of its link."""

    link: str
    login: Login
    value: Mapping[str, object]


@dataclass(slots=True)
class LinkRights:
    """The names on which a link's login has each permission, at a broker that it dials."""

    place: Place
    #: Whether the link runs at an external broker, whose owner needs its certificate.
    is_handed_over: bool
    configure: set[str] = field(default_factory=set)
    write: set[str] = field(default_factory=set)
    read: set[str] = field(default_factory=set)


@dataclass(slots=True)
class Definitions:
    """The objects of one broker's virtual host, by name. `name` is its ``cluster_name``."""

    name: str
    #: The most bytes that all its nodes allow in a permission.
    longest_permission: int = ERLANG_PATTERN_BYTES
    plugins: set[str] = field(default_factory=set)
    #: The links of other brokers that log in here.
    link_rights: dict[Login, LinkRights] = field(default_factory=dict)
    #: The use of each of `queues` and `federation_queues`.
    uses: dict[str, QueueUse] = field(default_factory=dict)
    #: The names of the queues and internal exchanges that links have had here. They stay on the broker.
    earlier_link_objects: set[str] = field(default_factory=set)
    #: The queues that federation links declare here, and the replicas of all.
    federation_queues: dict[str, Queue] = field(default_factory=dict)
    federation_replicas: int = 1
    exchanges: dict[str, Exchange] = field(default_factory=dict)
    queues: dict[str, Queue] = field(default_factory=dict)
    bindings: dict[Binding, None] = field(default_factory=dict)
    policies: dict[str, Policy] = field(default_factory=dict)
    upstreams: dict[str, Parameter] = field(default_factory=dict)
    upstream_sets: dict[str, list[str]] = field(default_factory=dict)
    shovels: dict[str, Parameter] = field(default_factory=dict)

    @property
    def shovel_queues(self) -> set[str]:
        """Return the queues that the plan adds for shovels. No topic names them."""
        return {name for name, use in self.uses.items() if use.reader == "shovel"}

    def add_queue(self, name: str, queue: Queue) -> None:
        """Declare a queue. Of several declarations, the one with the most replicas counts."""
        known = self.queues.get(name, queue)
        self.queues[name] = Queue(known.place, max(known.replicas, queue.replicas), known.is_quorum or queue.is_quorum)
        self.uses.setdefault(name, QueueUse("named"))


def escaped(name: str) -> str:
    """Return a regular expression that matches a name literally."""
    return _REGEX_SIGNS.sub(r"\\\g<0>", name)


def unescaped(pattern: str) -> str:
    """Return the name that `escaped` has turned into a regular expression."""
    return re.sub(r"\\(.)", r"\1", pattern)


def numbered(name: str) -> Iterator[str]:
    """Yield a name, and then its variants for when that is taken: ``to-hub-2``, ``to-hub-3``."""
    yield name
    yield from (f"{name}-{number}" for number in count(2))


def free_name(name: str, *taken: Container[str]) -> str:
    """Return the first variant of a name that nothing has yet."""
    return next(variant for variant in numbered(name) if not any(variant in names for names in taken))
