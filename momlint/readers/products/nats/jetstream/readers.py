"""Adds the nodes and routes of the subscribers that `consumers` finds, and records the facts of each stream.

A stream sends its messages to a source or consumer on a *delivery subject*. Any client that this subject reaches can
subscribe to it, whatever the permissions say about the messages' own subjects.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import KEPT
from momlint.model.facts.selectors import LinkSelector
from momlint.model.facts.stores import Location
from momlint.model.facts.streams import Consumer, CopiedStream, Exposure, StreamFacts, StreamSubscriber
from momlint.model.facts.wiring import Wiring
from momlint.model.network.model import End, Filter, Node, NodeId, Route
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.jetstream.consumers import DEFAULT_INBOX, Copy, Reading, StreamClients
from momlint.readers.products.nats.jetstream.limits import expiry_of
from momlint.readers.products.nats.jetstream.passages import Obstacle
from momlint.readers.products.nats.jetstream.placement import Homes, PlacedStream, delivery_of
from momlint.readers.products.nats.permissions import reachable
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import Stream, StreamSource

NOT_EDITED: Final = "is part of a JetStream stream, which momlint does not edit"


def stopped(route: Route, reason: str, obstacle: Obstacle | None) -> Route:
    """Return the route of a source or consumer that carries nothing, and that blames the setting."""
    if obstacle is None:
        return route._replace(filters=(), selector=LinkSelector(reason, "correct the source", None))
    return route._replace(filters=(), selector=LinkSelector(reason, obstacle.advice, obstacle.location))


def _as_written(source: StreamSource) -> CopiedStream:
    subject = source.filter.value if source.filter else ">"
    location, api = (source.filter or source.name).location, source.api.value if source.api else ""
    return CopiedStream(source.name.value, (subject,), location, delivery_of(source), api=api)


class StreamReaders:
    """The readers of the `placed` streams. `consumers` has the nodes that it adds."""

    def __init__(
        self, linker: Linker, homes: Homes, placed: Sequence[PlacedStream], copies: Mapping[Stream, Sequence[Copy]]
    ) -> None:
        self._linker = linker
        self._homes = homes
        self._placed = placed
        self._copies = copies
        self.consumers: dict[NodeId, Consumer] = {}
        #: The filters of the consumers with their own inbox prefix, by their stream and reply subject.
        self._private: dict[Stream, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
        if linker.manifest.stream_subscribers:
            self._add_subscribers(linker.manifest.stream_subscribers)

    def _add_subscribers(self, subscribers: Sequence[StreamSubscriber]) -> None:
        linker, clients = self._linker, StreamClients(self._homes, self._placed, self._copies)
        nodes = {
            linker.peers.name(broker.id, node.key): NodeId(broker.id, node.key)
            for broker in linker.brokers
            for node in broker.nodes
        }
        publishers: dict[tuple[str, str], None] = {}
        # The clients of a broker share their inbox prefix, so one entry repairs its consumers and its publishers.
        reported: set[Location] = set()
        for subscriber in subscribers:
            if subscriber.servers[0] not in nodes:
                continue
            known = tuple(publisher for publisher in subscriber.publishers if publisher[0] in nodes)
            publishers.update(dict.fromkeys(known))
            if readings := clients.readings(subscriber._replace(publishers=known), nodes):
                self._add_consumer(subscriber, nodes[subscriber.servers[0]], readings)
                reported.update(reading.refusal.obstacle.location for reading in readings if reading.refusal)
        for name, subject in publishers:
            refusal = clients.unacknowledged(nodes[name], subject)
            if refusal is not None and refusal.obstacle.location not in reported:
                reported.add(refusal.obstacle.location)
                message = phrase("publisher-unacknowledged", broker=name, why=refusal.reason)
                refusal.obstacle.owner.report("MOM808", refusal.obstacle.at, message, refusal.obstacle.advice)

    def _add_consumer(self, subscriber: StreamSubscriber, account: NodeId, readings: Sequence[Reading]) -> None:
        broker = self._homes.server(account)
        key = f"{account.key}/consumer:{subscriber.filter}".removeprefix("/")
        broker.nodes.append(Node(key, broker.nodes[0].at, part_of=account.key))
        by_stream: dict[Stream, list[Reading]] = defaultdict(list)
        for reading in readings:
            by_stream[reading.placed.stream].append(reading)
        streams = []
        for number, of_stream in enumerate(by_stream.values(), 1):
            broker.routes.append(self._route(NodeId(broker.id, key), account, number, of_stream))
            streams.append((self._name(of_stream[0].placed), of_stream[0].placed.name))
        for placed, subject, inbox, _ in readings:
            if inbox != DEFAULT_INBOX:
                self._private[placed.stream][inbox].append(subject)
        subjects = tuple(dict.fromkeys(reading.subject for reading in readings))
        is_own = all(self._is_local(each.placed, account) and not each.placed.stream.sources for each in readings)
        consumer = Consumer(subscriber.servers, subscriber.filter, subjects, tuple(streams), reads_own_origins=is_own)
        self.consumers[NodeId(broker.id, key)] = consumer

    def _route(self, node: NodeId, account: NodeId, number: int, readings: Sequence[Reading]) -> Route:
        """Return the route from one stream to the `node` of its readers."""
        broker, placed = self._homes.server(account), readings[0].placed
        at = broker.at(placed.stream.name.sourced())
        filters = [Filter(reading.subject, "", "", at) for reading in readings if reading.refusal is None]
        route = Route(
            id=f"{node.key}.{number}",
            at=at,
            outward=False,
            filters=tuple(reachable([*filters, Filter(">", "", "", at, denied=True)])),
            remote=End(placed.broker.id, placed.key),
            local=End(key=node.key),
            republishes=True,
            durability=KEPT if self._is_local(placed, account) else expiry_of(broker, placed.stream),
            removable=False,
            unmodelled=NOT_EDITED,
        )
        holder = self._homes.holder(placed)
        if self._homes.passages_between(holder, account).path(holder, account) is None:
            route = route._replace(wiring=Wiring(spans=(), crosses_assumed=True, is_consumer=True))
        else:
            route = self._homes.across(broker, route, holder, account)
        refusal = next(filter(None, (reading.refusal for reading in readings)), None)
        return route if refusal is None else stopped(route, *refusal)._replace(filters=route.filters[: len(filters)])

    def _is_local(self, placed: PlacedStream, account: NodeId) -> bool:
        return self._homes.passages.distance(self._homes.holder(placed), account) == 0

    def facts(self) -> dict[Stream, StreamFacts]:
        """Return the facts of each stream."""
        sources: dict[Stream, list[CopiedStream]] = defaultdict(list)
        for origin in self._placed:
            for placed, subjects, source, found in self._copies.get(origin.stream, ()):
                copied = CopiedStream(
                    node=self._name(origin),
                    subjects=tuple(subjects),
                    location=(source.filter or source.name).location,
                    delivery=delivery_of(source),
                    needs_failover=found.needs_failover,
                    fault=(found.at or source.name).location if found.fault else None,
                )
                sources[placed.stream].append(copied)
        reaching = {id(copy.source) for copies in self._copies.values() for copy in copies}
        facts = {}
        for placed in self._placed:
            stream = placed.stream
            unreached = [source for source in stream.sources if id(source) not in reaching]
            facts[stream] = StreamFacts(
                subjects=tuple(subject.value for subject in stream.subjects),
                subjects_location=next(iter(stream.subjects), stream.name).location,
                sources=tuple(sources[stream]),
                exposures=tuple(self._exposures(placed)) if self._linker.manifest.forbids else (),
                domain=server_of(placed.broker).domain,
                unreached=tuple(source.name.value for source in unreached),
                unreached_subjects=tuple(source.filter.value if source.filter else ">" for source in unreached),
                is_certain=not stream.doubts,
                external_sources=tuple(
                    _as_written(each) for each in unreached if self._homes.is_external(stream, each)
                ),
            )
        return facts

    def _exposures(self, placed: PlacedStream) -> Iterator[Exposure]:
        """Yield where the deliveries of a stream can be seen. Its unknown consumers use the default inbox prefix."""
        deliveries = [(DEFAULT_INBOX, [">"]), *self._private[placed.stream].items()]
        deliveries += ((delivery_of(copy.source), [*copy.subjects]) for copy in self._copies.get(placed.stream, ()))
        passages, holder = self._homes.passages, self._homes.holder(placed)
        for delivery, subjects in deliveries:
            nodes = []
            doubts: list[tuple[str, str, str]] = []
            for node in filter(None, passages.reach(holder, delivery)):
                if location := passages.admission(holder, node, delivery):
                    nodes.append((name := self._linker.peers.name(*node), location))
                    steps = (step for step in passages.path(holder, node) or () if step.route.certain is not None)
                    doubts += ((name, step.owner.id, step.route.id) for step in steps)
            if nodes:
                yield Exposure(tuple(subjects), delivery, tuple(nodes), tuple(doubts))

    def _name(self, placed: PlacedStream) -> str:
        return self._linker.peers.name(placed.broker.id, placed.key)
