"""Maps broker, colour and topic ids to the names used in specifications and models."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from momlint.model.topology.takeover import Role, Takeovers, targets_of

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


class TopicEnds(NamedTuple):
    """A topic's name and the ids of the brokers that publish and subscribe to it."""

    name: str
    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class SpecVocabulary:
    """The names in one topology, indexed by id.

    `colours` is empty if none are declared, and formulas then cannot use `colour`. `takeover` maps a broker to its
    failover targets in order of preference. `addresses` holds each broker's address or None. In a `bridged` topology,
    formulas compare `topic` with filters, and have neither `dest` nor a failover model. They cannot name the brokers in
    `internal`, which only model a step inside another broker.
    """

    brokers: tuple[str, ...]
    colours: tuple[str, ...] = ()
    topics: tuple[TopicEnds, ...] = ()
    takeover: Takeovers = field(default_factory=dict)
    addresses: tuple[str | None, ...] = ()
    title: str = ""
    bridged: bool = False
    internal: frozenset[int] = frozenset()

    def adopter(self, broker: int, role: Role) -> int:
        """Return the first other broker that takes over a role from a broker, or the broker itself if there is none."""
        return next((other for other in targets_of(self.takeover, broker, role) if other != broker), broker)


def names_of(topology: Topology) -> SpecVocabulary:
    """Collect the names in a topology."""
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
        internal=frozenset(number for number, broker in enumerate(topology.brokers) if broker.part_of is not None),
    )
