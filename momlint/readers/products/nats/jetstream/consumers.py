"""Finds the streams that the subscribers of a design read and what may stop them, and adds their nodes and routes.

Such subscribers name only their broker. They get a publisher's messages from the nearest stream on the way from the
stream that stores them first, its *origin*. For example, subscribers at a hub read its sources of the depots' streams.
Where no source lies on the way, they read the origin itself, which needs permissions on each leaf node connection.

A stream sends its messages to a source or consumer on a *delivery subject*. Any client that this subject reaches can
subscribe to it, whatever the permissions say about the messages' own subjects. `StreamReaders` therefore also records
the facts of each stream.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT
from momlint.model.facts.links import LinkSelector, Wiring
from momlint.model.facts.stores import Location
from momlint.model.facts.streams import Consumer, CopiedStream, Exposure, StreamFacts, StreamSubscriber
from momlint.model.network.model import End, Filter, Node, NodeId, Route
from momlint.readers.products.linker import Linker
from momlint.readers.products.nats.jetstream.limits import expiry_of
from momlint.readers.products.nats.jetstream.passages import Obstacle, Passages, quoted
from momlint.readers.products.nats.jetstream.placement import Homes, Origin, PlacedStream, delivery_of, reply_forms
from momlint.readers.products.nats.jetstream.subject_index import SubjectIndex
from momlint.readers.products.nats.permissions import reachable
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.streams import Stream, StreamSource
from momlint.readers.products.nats.subjects import collide, covers

NOT_EDITED: Final = "is part of a JetStream stream, which momlint does not edit"

#: The reply subjects that client libraries generate by default.
DEFAULT_INBOX: Final = "_INBOX.*.*"
_FAR: Final = 1_000_000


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


class StreamClients:
    """Finds what the clients of some `placed` streams need. `copies` has the streams that copy each."""

    def __init__(self, homes: Homes, placed: Sequence[PlacedStream], copies: Mapping[Stream, Sequence[Copy]]) -> None:
        self._homes = homes
        self._copies = copies
        self._origins: dict[str, list[PlacedStream]] = defaultdict(list)
        for origin in placed:
            for subject in origin.stream.subjects:
                self._origins[subject.value].append(origin)
        self._subjects = [*self._origins]
        self._index = SubjectIndex(self._subjects)

    def hearing(self, publisher: NodeId, subject: str) -> list[PlacedStream]:
        """Return the origins that store a publisher's messages. If a fault hides all, return those that should."""
        origins = [
            origin for number in self._index.colliding(subject) for origin in self._origins[self._subjects[number]]
        ]
        origins = [*{origin.stream: origin for origin in origins}.values()]
        if len(origins) < 2:
            return origins
        reached = self._homes.passages.reach(publisher, subject)
        return [origin for origin in origins if self._homes.holder(origin) in reached] or origins

    def readings(self, subscriber: StreamSubscriber, nodes: Mapping[str, NodeId]) -> list[Reading]:
        """Return the streams that some subscribers read. `nodes` has the account of each server by its name."""
        readings = self._readings(subscriber, nodes, frozenset())
        if readings is None:
            # Only the written links can decide, unless a deployed link stops the subject before an assumed one.
            neighbours = {nodes[name] for name in self._homes.assumed_neighbours(subscriber.servers[0])}
            stops = (self._is_stopped(nodes[name], subject, neighbours) for name, subject in subscriber.publishers)
            readings = self._readings(subscriber, nodes, neighbours) if any(stops) else None
        return readings or []

    def _is_stopped(self, publisher: NodeId, subject: str, goals: Set[NodeId]) -> bool:
        """Return whether links join a publisher to one of some `goals`, but core NATS brings its subject to none."""
        passages = self._homes.passages
        is_joined = any(passages.path(publisher, goal) is not None for goal in goals)
        return is_joined and goals.isdisjoint(passages.reach(publisher, subject))

    def _readings(
        self, subscriber: StreamSubscriber, nodes: Mapping[str, NodeId], neighbours: Set[NodeId]
    ) -> list[Reading] | None:
        """Return None if no link leads to a needed stream. Assumed links lead to the `neighbours`."""
        reader = nodes[subscriber.servers[0]]
        stated = {nodes[name] for name in subscriber.placement}
        chosen: dict[tuple[Stream, str], Reading] = {}
        for publisher, subject in subscriber.publishers:
            origins = self.hearing(nodes[publisher], subject)
            if neighbours and not neighbours.isdisjoint(self._homes.passages.reach(nodes[publisher], subject)):
                origins += self.hearing(reader, subject)
            options = sorted(
                (self._nearest(origin, reader, subscriber.filter, subject, stated, neighbours) for origin in origins),
                key=lambda option: option.rank,
            )
            holders = (self._homes.holder(option.reading.placed) for option in options)
            if options and all(self._distance(holder, reader, neighbours) == _FAR for holder in holders):
                return None
            # Origins that store the same message stand in for each other. A source of one is there to be read.
            nearest = [option for option in options if option.rank[:2] == options[0].rank[:2]]
            uncopied = [option for option in nearest if option.reading.placed is option.origin]
            for option in nearest:
                if option.reading.placed is not option.origin or option is uncopied[0]:
                    chosen.setdefault((option.reading.placed.stream, subject), option.reading)
        return [*chosen.values()]

    def _nearest(
        self,
        origin: PlacedStream,
        reader: NodeId,
        subject_filter: str,
        subject: str,
        stated: set[NodeId],
        neighbours: Set[NodeId],
    ) -> _Option:
        """Return the stream that a subscriber reads for one origin. It prefers one at the `stated` servers."""
        whole = self._distance(self._homes.holder(origin), reader, neighbours)
        with_filter = {placed.stream for _, placed, has_all in self._holding(origin, subject_filter) if has_all}
        options = []
        for depth, placed, has_all in self._holding(origin, subject):
            holder = self._homes.holder(placed)
            rest = self._distance(holder, reader, neighbours)
            is_stated = depth > 0 and holder in stated
            is_on_the_way = (
                rest == 0 or whole == _FAR or self._distance(self._homes.holder(origin), holder) + rest <= whole
            )
            if depth == 0 or is_stated or is_on_the_way:
                reading = self._reading(placed, reader, subject_filter, subject)
                # A copy beside its origin serves another purpose, such as an archive, unless the design states it.
                order = -depth if is_stated else depth
                lacks = not has_all, placed.stream not in with_filter
                rank = not is_stated, rest, *lacks, reading.refusal is not None, order, whole
                options.append(_Option(rank, reading, origin))
        return min(options, key=lambda option: option.rank)

    def _holding(self, origin: PlacedStream, subject: str) -> list[tuple[int, PlacedStream, bool]]:
        """Return an origin and its copies of a subject, each with its number of sources and whether it has all."""
        holding, seen = [(0, origin, True)], {origin.stream}
        for depth, placed, has_all in holding:
            subjects: dict[Stream, list[str]] = defaultdict(list)
            copies = self._copies.get(placed.stream, ())
            for copy in copies:
                subjects[copy.placed.stream] += copy.subjects
            for copy in copies:
                if copy.placed.stream not in seen and any(collide(text, subject) for text in copy.subjects):
                    seen.add(copy.placed.stream)
                    is_whole = has_all and any(covers(text, subject) for text in subjects[copy.placed.stream])
                    holding.append((depth + 1, copy.placed, is_whole))
        return holding

    def _distance(self, start: NodeId, goal: NodeId, neighbours: Set[NodeId] = frozenset()) -> int:
        """Count the connections between two accounts. An assumed link joins each of the `neighbours` to `goal`."""
        distance = self._homes.passages_between(start, goal).distance(start, goal)
        if distance is None:
            return 1 if start in neighbours else _FAR
        return distance

    def _reading(self, placed: PlacedStream, reader: NodeId, subject_filter: str, subject: str) -> Reading:
        if self._homes.home(reader) == placed.home:
            return Reading(placed, subject, DEFAULT_INBOX, None)
        holder = self._homes.holder(placed)
        passages = self._homes.passages_between(holder, reader)
        inbox, obstacle = inbox_between(passages, holder, reader)
        refusal = self._refused_request(placed, reader, [subject, subject_filter], passages)
        if refusal is None and obstacle is not None:
            refusal = Refusal(phrase("consumer-inbox-blocked", stream=placed.name), obstacle)
        return Reading(placed, subject, inbox, refusal)

    def _refused_request(
        self, placed: PlacedStream, reader: NodeId, filters: Sequence[str], passages: Passages
    ) -> Refusal | None:
        """Check the requests and the acknowledgements of a pull consumer with any one of some `filters`."""
        holder, name, server = self._homes.holder(placed), placed.name, server_of(placed.broker)
        own_server = server_of(self._homes.server(reader))
        # A server with JetStream answers the requests of its own domain itself.
        is_answered = server.domain == own_server.domain and own_server.has_jetstream
        # Only a domain leads a request across an assumed link.
        if is_answered or (not server.domain and passages.path(reader, holder) is None):
            setting = server.settings.get("jetstream")
            at = setting.key_at if setting else placed.broker.nodes[0].at
            advice = f"set `domain: {passages.name_of(holder)}` in the `jetstream` block of each server of this cluster"
            return Refusal(phrase("stream-without-domain", stream=name), Obstacle(placed.broker, at, advice))
        api = f"$JS.{server.domain}.API.CONSUMER" if server.domain else "$JS.API.CONSUMER"
        requests = {
            f"{api}.CREATE.{name}.*.{filters[0]}": [f"{api}.CREATE.{name}.*.{quoted(text)}" for text in filters],
            f"{api}.MSG.NEXT.{name}.*": [f"{api}.MSG.NEXT.{name}.*"],
            f"$JS.ACK.{name}.>": [f"$JS.ACK.{part}{name}.*.*.*.*.*.*" for part in reply_forms(placed.broker)],
        }
        for needed, subjects in requests.items():
            if obstacle := passages.obstacle(reader, holder, subjects, needed):
                return Refusal(phrase("consumer-request-blocked", stream=name, subject=needed), obstacle)
        if obstacle := passages.hidden_api(reader, holder):
            return Refusal(phrase("stream-api-hidden", stream=name), obstacle)
        return None

    def unacknowledged(self, publisher: NodeId, subject: str) -> Refusal | None:
        """Return why no origin can acknowledge the messages of a publisher."""
        refusals = []
        for origin in self.hearing(publisher, subject):
            _, obstacle = inbox_between(self._homes.passages, self._homes.holder(origin), publisher)
            if obstacle is None:
                return None
            refusals.append(Refusal(phrase("publisher-inbox-blocked", stream=origin.name), obstacle))
        return next(iter(refusals), None)


def stopped(route: Route, reason: str, obstacle: Obstacle | None) -> Route:
    """Return the route of a source or consumer that carries nothing, and that blames the setting."""
    if obstacle is None:
        return route._replace(filters=(), selector=LinkSelector(reason, "correct the source", None))
    return route._replace(filters=(), selector=LinkSelector(reason, obstacle.advice, obstacle.location))


def _as_written(source: StreamSource) -> CopiedStream:
    subject = source.filter.value if source.filter else ">"
    location, api = (source.filter or source.name).location, source.api.value if source.api else ""
    return CopiedStream(source.name.value, (subject,), location, delivery_of(source), api=api)


class Refusal(NamedTuple):
    """Why a client cannot use a stream. `reason` is a clause."""

    reason: str
    obstacle: Obstacle


class Reading(NamedTuple):
    """A stream from which subscribers get a `subject`, the reply subject of its deliveries, and what stops them."""

    placed: PlacedStream
    subject: str
    inbox: str
    refusal: Refusal | None


class Copy(NamedTuple):
    """A stream that copies some `subjects` from another, through its `source`."""

    placed: PlacedStream
    subjects: Sequence[str]
    source: StreamSource
    origin: Origin


class _Option(NamedTuple):
    """A stream that holds the messages of `origin`. A lower `rank` is nearer to the subscribers."""

    rank: tuple[int, ...]
    reading: Reading
    origin: PlacedStream


def inbox_between(passages: Passages, start: NodeId, client: NodeId) -> tuple[str, Obstacle | None]:
    """Return a reply subject that reaches a client, or else the default one and what stops it.

    A client can choose its inbox prefix. An allowed subject counts as one if it is ``_INBOX...`` with a wildcard.
    """
    obstacle = passages.obstacle(start, client, [DEFAULT_INBOX], "_INBOX.>")
    if obstacle is None:
        return DEFAULT_INBOX, None
    for allowed in passages.allowed_between(start, client):
        inbox = allowed.replace(">", "*.*")
        is_inbox = allowed.startswith("_INBOX") and allowed.endswith((".>", ".*"))
        if is_inbox and passages.obstacle(start, client, [inbox], allowed) is None:
            return inbox, None
    if any(
        collide(entry.text, DEFAULT_INBOX) for gate in passages.gates_between(start, client) for entry in gate.rule.deny
    ):
        return DEFAULT_INBOX, obstacle
    # The default prefix would also show the deliveries of all other consumers.
    own = passages.obstacle(start, client, [DEFAULT_INBOX], f"_INBOX_{passages.name_of(client)}.>")
    assert own is not None
    return DEFAULT_INBOX, own._replace(advice=f"{own.advice}, and give its clients that inbox prefix")
