"""Answers which topics, queues and streams the plan of a design has at each broker, under the names of its files."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.analysers.bridged.plan.design import Design, design_of
from momlint.analysers.bridged.plan.foreign_keys import is_left_out
from momlint.analysers.bridged.plan.kafka.building import kafka_plan
from momlint.analysers.bridged.plan.nats.plan import NatsPlan
from momlint.analysers.bridged.plan.rabbitmq.definitions import Plan
from momlint.analysers.bridged.plan.rabbitmq.links import planned_links
from momlint.analysers.bridged.plan.rabbitmq.refusals import link_refusals
from momlint.model.facts.stores import majority
from momlint.model.topology.exchanges import exchanges_of

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.topology.load import LoadedTopology


class PlannedStore(NamedTuple):
    """A topic, queue or stream at a `broker`, which the entry at `place` needs. A write `needs` some `replicas`."""

    broker: int
    name: str
    noun: str
    replicas: int
    needs: int
    place: Place
    #: The keys of the entries of ``topics`` whose messages it holds.
    keys: tuple[str, ...]
    #: The subjects of a stream.
    subjects: tuple[str, ...] = ()
    #: The broker of the stream that it copies.
    source: int | None = None
    #: Whether the proof also allows it to lie in another cluster.
    may_move: bool = False
    #: Whether its name is a filter, so that it stands for all topics that match.
    is_pattern: bool = False


def planned_stores(loaded: LoadedTopology) -> list[PlannedStore]:
    """Return the topics, queues or streams of a valid design. Raises `TooLarge`."""
    assert loaded.topology is not None
    stores_of = _STORES_BY_PRODUCT.get(loaded.topology.product or "")
    return [*stores_of(design_of(loaded))] if stores_of and loaded.topology.topics else []


def _kafka_topics(design: Design) -> Iterator[PlannedStore]:
    for broker, cluster in enumerate(kafka_plan(design).clusters):
        for topic in cluster.topics.values():
            yield PlannedStore(
                broker,
                topic.name,
                noun="topic",
                replicas=topic.replication.replicas,
                needs=topic.replication.minimum,
                place=topic.entry.place,
                keys=(topic.entry.name,),
                is_pattern=topic.is_wildcard,
            )


def _rabbitmq_queues(design: Design) -> Iterator[PlannedStore]:
    """Yield the queues of the subscribers and of the links, including those that federation declares by itself."""
    exchanges = exchanges_of(design.topology)
    links = [
        planned
        for planned in planned_links(design, exchanges)
        if not (link_refusals(design, planned) or is_left_out(design, planned.link))
    ]
    plan = Plan(design, exchanges, links)
    key_at = {topic.place: topic.name for topic in design.topology.topics}
    key_of = {topic.filter: topic.name for topic in design.topology.topics}
    for broker, definitions in enumerate(plan.brokers):
        sent = tuple(key_of.get(name, name) for name in plan.queues.sent.get(broker, ()))
        for name, (place, replicas, _) in (definitions.queues | definitions.federation_queues).items():
            keys = (key_at[place],) if place in key_at else sent
            yield PlannedStore(broker, name, "queue", replicas, majority(replicas), place, keys)


def _nats_streams(design: Design) -> Iterator[PlannedStore]:
    places = {topic.name: topic.place for topic in design.topology.topics}
    for stream in NatsPlan(design).layout.streams:
        home = design.net.names[stream.broker]
        is_movable = any(origin.brokers[0] == home and origin.brokers[1:] for origin in stream.stored.origins)
        yield PlannedStore(
            stream.broker,
            stream.name,
            noun="stream",
            replicas=stream.replicas,
            needs=majority(stream.replicas),
            place=places.get(stream.entry.name, design.topology.place),
            keys=(stream.entry.name,),
            subjects=tuple(stream.filters),
            source=stream.sources[0].stream.broker if stream.sources else None,
            may_move=is_movable and not stream.sources,
        )


_STORES_BY_PRODUCT: Final[dict[str, Callable[[Design], Iterator[PlannedStore]]]] = {
    "kafka": _kafka_topics,
    "rabbitmq": _rabbitmq_queues,
    "nats": _nats_streams,
}
