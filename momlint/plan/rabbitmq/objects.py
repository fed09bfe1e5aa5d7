"""Defines the objects of one RabbitMQ broker. Their keys are those of a definitions file.

`earlier_brokers` looks up the objects in the record of a folder, so that each queue keeps its name and its messages.
The name of an item there is a path that starts with its broker, such as ``shop/to-hub`` for a queue.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import count
from typing import Final, Literal, NamedTuple
from urllib.parse import unquote

from momlint.findings import Place
from momlint.model.network.topics import may_meet, words_of
from momlint.model.written_files import RecordedPlan, is_retired
from momlint.plan.design import Login

#: The nouns of the kinds that a plan reads back.
QUEUE: Final = "queue"
EXCHANGE: Final = "exchange"
PLUGIN: Final = "plugin"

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


def item_name(*parts: str) -> str:
    """Return the name of an item. Its first part is the broker."""
    return "/".join(part.replace("%", "%25").replace("/", "%2F") for part in parts)


def name_parts(name: str) -> list[str]:
    """Return the parts of an item's name."""
    return [*map(unquote, name.split("/"))]


def topics_overlap(topics: Iterable[str], others: Iterable[str]) -> bool:
    """Return whether some message may match a topic or filter of each collection."""
    return may_meet(map(words_of, topics), [*map(words_of, others)])


class EarlierQueue(NamedTuple):
    """A queue that a broker may have. It is retired if the last run's design no longer had it."""

    name: str
    use: QueueUse
    is_quorum: bool
    is_retired: bool


@dataclass
class EarlierBroker:
    """What earlier runs have planned for one broker."""

    queues: dict[str, EarlierQueue] = field(default_factory=dict)
    #: The alternate exchange of each internal exchange, and the names of the other exchanges.
    internal_exchanges: dict[str, str | None] = field(default_factory=dict)
    public_exchanges: set[str] = field(default_factory=set)
    plugins: set[str] = field(default_factory=set)

    def link_objects(self) -> set[str]:
        """Return the names of the shovels' queues and of the internal exchanges."""
        queues = (queue.name for queue in self.queues.values() if queue.use.reader == "shovel")
        return {*queues, *self.internal_exchanges}

    def has_classic_queue(self, name: str) -> bool:
        """Return whether a queue exists, and cannot get further replicas."""
        return name in self.queues and not self.queues[name].is_quorum

    @cached_property
    def has_classic_links(self) -> bool:
        """Return whether links use classic queues here. They keep that type when their cluster grows."""
        own = [queue for queue in self.queues.values() if queue.use.is_for_link]
        named = [queue for queue in self.queues.values() if queue.use.reader == "named"]
        return any(not queue.is_quorum for queue in own or named)

    def admits_internal_exchange(self, name: str, alternate: str | None) -> bool:
        """Return whether a new internal exchange can have a name. That of a federation link leads to its queue."""
        is_alike = self.internal_exchanges.get(name, alternate) == alternate
        return is_alike and name not in self.public_exchanges and name not in self._upstream_exchanges

    def subscribers_queues(self, labels: Sequence[str], topics: Sequence[Sequence[str]]) -> list[str | None]:
        """Return the earlier name, if any, of each queue with some `topics`. `labels` has the names of new queues.

        A queue also keeps its name if its filter becomes wider or narrower, but not if it is split or merged.
        """
        by_topics: dict[tuple[str, ...], list[EarlierQueue]] = defaultdict(list)
        for queue in self.queues.values():
            if queue.use.reader == "subscribers":
                by_topics[tuple(queue.use.topics)].append(queue)
        names: list[str | None] = []
        for label, own in zip(labels, topics, strict=True):
            same = by_topics[tuple(own)]
            same.sort(key=lambda queue: (queue.is_retired, queue.name != label))
            names.append(same.pop(0).name if same else None)
        vacant = [queue for queues in by_topics.values() for queue in queues if not queue.is_retired]
        unnamed = [position for position, name in enumerate(names) if name is None]
        pairs = [(new, old.name) for old in vacant for new in unnamed if topics_overlap(topics[new], old.use.topics)]
        partners = Counter(end for pair in pairs for end in pair)
        for position, name in pairs:
            if partners[position] == partners[name] == 1:
                names[position] = name
        return names

    def shovel_queue(
        self, use: QueueUse, group_label: str | None, link_ids: Container[str], taken: Container[str]
    ) -> str | None:
        """Return the earlier name of a shovel's queue. `group_label` is the usual one of a choice of shovels."""
        target = use.targets[0]
        if group_label is None:
            queues = [queue for queue in self._by_target[target] if queue.use.targets[0] == target]
        else:
            queues = [*self._by_target[target], *filter(None, [self.queues.get(group_label)])]
            link_ids = ()  # The queue of a choice has the id of any of its links.
        chosen = _successor(use, queues, link_ids, taken)
        return chosen.name if chosen else None

    def upstream_exchange(self, use: QueueUse, link_ids: Container[str], taken: Container[str]) -> str | None:
        """Return the exchange that a federation link has read."""
        queues = (queue for queue in self._by_target[use.targets[0]] if queue.use.exchanges == use.exchanges)
        chosen = _successor(use, queues, link_ids, taken)
        return chosen.use.upstream_exchange if chosen else None

    @cached_property
    def _by_target(self) -> dict[str, list[EarlierQueue]]:
        queues = defaultdict(list)
        for queue in self.queues.values():
            for target in queue.use.targets:
                queues[target].append(queue)
        return queues

    @cached_property
    def _upstream_exchanges(self) -> set[str]:
        return {queue.use.upstream_exchange for queue in self.queues.values()}


def _successor(
    use: QueueUse, queues: Iterable[EarlierQueue], link_ids: Container[str], taken: Container[str]
) -> EarlierQueue | None:
    """Return the queue that a link takes over: its own, or else one whose link has left `link_ids`."""
    free = [
        queue
        for queue in queues
        if (queue.use.reader, *queue.use.destination) == (use.reader, *use.destination)
        and queue.name not in taken
        and (queue.use.link == use.link or queue.use.link not in link_ids)
    ]
    # A shorter name has a lower number, and so belongs to an earlier link.
    free.sort(key=lambda queue: (queue.is_retired, queue.use.link != use.link, len(queue.name), queue.name))
    return free[0] if free else None


def earlier_brokers(earlier: RecordedPlan) -> dict[str, EarlierBroker]:
    """Return the recorded objects by the name of their broker. Any other name has none."""
    brokers: dict[str, EarlierBroker] = defaultdict(EarlierBroker)
    for path, values in earlier.get(QUEUE, {}).items():
        broker, name = name_parts(path)
        use = QueueUse(**{key: values[key] for key in QueueUse._fields if key in values})
        brokers[broker].queues[name] = EarlierQueue(name, use, values["type"] == "quorum", is_retired(values))
    for path, values in earlier.get(EXCHANGE, {}).items():
        broker, name = name_parts(path)
        if values["internal"]:
            brokers[broker].internal_exchanges[name] = values.get("alternate")
        else:
            brokers[broker].public_exchanges.add(name)
    for broker, name in map(name_parts, earlier.get(PLUGIN, {})):
        brokers[broker].plugins.add(name)
    return brokers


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
