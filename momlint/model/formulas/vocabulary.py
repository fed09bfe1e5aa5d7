"""Maps the brokers, colours, topics and clients of a topology to the names that specifications and models use.

`ends_of` derives the clients of the failover model, with their home brokers and failover targets.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Literal, NamedTuple

from momlint.model.facts.syntaxes import Syntax
from momlint.model.topology.resolved import Colour, Topology
from momlint.model.topology.takeover import Role, Takeovers, targets_of

#: In a formula, this value of `colour` means normal operation, unless a declared colour has that name.
NORMAL = "normal"


def names_of(topology: Topology) -> SpecVocabulary:
    """Collect the names in a topology. To read its specifications, pass it through `with_normal_operation` first."""
    return SpecVocabulary(
        brokers=tuple(broker.id for broker in topology.brokers),
        colours=tuple(colour.name for colour in topology.colours) if topology.colours_declared else (),
        topics=tuple(
            TopicEnds(topic.name, topic.publishers, topic.subscribers + topic.wildcard_subscribers)
            for topic in topology.topics
        ),
        takeover=dict(topology.takeover),
        addresses=tuple(broker.address for broker in topology.brokers),
        title=topology.name,
        bridged=topology.protocol == "relay",
        syntax=topology.syntax,
        internal=frozenset(number for number, broker in enumerate(topology.brokers) if broker.part_of is not None),
        intact=_intact_colours(topology),
    )


class TopicEnds(NamedTuple):
    """A topic's name and the ids of the brokers that publish and subscribe to it."""

    name: str
    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]


class ExemptMessages(NamedTuple):
    """The messages from some `sources` to some `dests` in some `colours`. None stands for all brokers."""

    colours: frozenset[int]
    sources: frozenset[int] | None = None
    dests: frozenset[int] | None = None

    def conditions(self) -> dict[str, list[int]]:
        """Return the values of each variable of the path model that selects the messages."""
        values = {"colour": self.colours, "src": self.sources, "dest": self.dests}
        return {variable: sorted(among) for variable, among in values.items() if among is not None}


@dataclass(frozen=True, slots=True)
class SpecVocabulary:
    """The names in one topology, indexed by id.

    `colours` is empty if none are declared, and `intact` has those in which nothing fails. `takeover` maps a broker to
    its failover targets in order of preference. `addresses` holds each broker's address or None. In a `bridged`
    topology, formulas compare `topic` with filters, and have neither `dest` nor a failover model. They cannot name the
    brokers in `internal`, which only model a step inside another broker.
    """

    brokers: tuple[str, ...]
    colours: tuple[str, ...] = ()
    topics: tuple[TopicEnds, ...] = ()
    takeover: Takeovers = field(default_factory=dict)
    addresses: tuple[str | None, ...] = ()
    title: str = ""
    bridged: bool = False
    syntax: Syntax = "mqtt"
    internal: frozenset[int] = frozenset()
    intact: frozenset[int] = frozenset()
    #: The messages that the formulas of the path model do not cover.
    exempt: tuple[ExemptMessages, ...] = ()

    def adopter(self, broker: int, role: Role) -> int:
        """Return the first other broker that takes over a role from a broker, or the broker itself if there is none."""
        return next((other for other in targets_of(self.takeover, broker, role) if other != broker), broker)


class FailoverClient(NamedTuple):
    """A publisher or subscriber in the failover model.

    `home` and `adopter` (the failover target) are broker ids, equal if there is no failover. `topic` indexes
    `FailoverClients.topics`. `label` is the broker's name plus `further`, which is ``_2``, ``_3`` … for a broker's
    additional topics.
    """

    role: Literal["publisher", "subscriber"]
    label: str
    home: int
    adopter: int
    topic: int
    further: str

    @property
    def name(self) -> str:
        """Return the client's name, such as ``publisher1``."""
        return self.role + self.label


@dataclass(frozen=True, slots=True)
class FailoverClients:
    """All clients of the failover model, publishers first, ordered by broker and then by topic."""

    nodes: tuple[FailoverClient, ...]
    topics: tuple[str, ...]


def ends_of(names: SpecVocabulary) -> FailoverClients:
    """Create one client for each topic that a broker publishes or subscribes to.

    If the topology has no topics, each broker gets one publisher and one subscriber on a topic of their own.
    """
    topics = tuple(topic.name for topic in names.topics)
    publishes: list[list[int]] = [[] for _ in names.brokers]
    subscribes: list[list[int]] = [[] for _ in names.brokers]
    for index, topic in enumerate(names.topics):
        for broker in topic.publishers:
            publishes[broker].append(index)
        for broker in topic.subscribers:
            subscribes[broker].append(index)
    if not topics:
        topics = names.brokers
        publishes = [[index] for index in range(len(names.brokers))]
        subscribes = publishes
    nodes: list[FailoverClient] = []
    roles: tuple[tuple[Literal["publisher", "subscriber"], list[list[int]]], ...] = (
        ("publisher", publishes),
        ("subscriber", subscribes),
    )
    for role, table in roles:
        # A suffixed label can clash with another broker's name. That broker keeps the name.
        taken = set(names.brokers)
        for broker, topic_indices in enumerate(table):
            for number, topic_index in enumerate(topic_indices, 1):
                further = f"_{number}" if number > 1 else ""
                while number > 1 and names.brokers[broker] + further in taken:
                    further += "_"
                label = names.brokers[broker] + further
                taken.add(label)
                failover_target = names.adopter(broker, "publishers" if role == "publisher" else "subscribers")
                nodes.append(
                    FailoverClient(
                        role, label, home=broker, adopter=failover_target, topic=topic_index, further=further
                    )
                )
    return FailoverClients(tuple(nodes), topics)


def with_normal_operation(topology: Topology) -> Topology:
    """Return a topology whose colours are the states that its specifications cover.

    If something fails in every declared colour, this appends one for normal operation.
    """
    if not topology.colours_declared or _intact_colours(topology):
        return topology
    name, taken = NORMAL, {colour.name for colour in topology.colours}
    while name in taken:
        name += "-operation"
    return replace(topology, colours=[*topology.colours, Colour(name, topology.place)])


def _intact_colours(topology: Topology) -> frozenset[int]:
    colours = topology.colours if topology.colours_declared else ()
    return frozenset(number for number, colour in enumerate(colours) if not (colour.has_failures or colour.incomplete))
