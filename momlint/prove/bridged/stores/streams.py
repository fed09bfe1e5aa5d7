"""Lays out the JetStream streams of a NATS design, and checks that its routes can reach them.

    links: [{between: [shop, hub], kind: leaf, durable: true, topics: [orders.paid]}]
    topics:
      "orders.>":  {publishers: [hub], subscribers: [hub], replicas: 3}
      orders.paid: {publishers: [hub], subscribers: [shop], durable: true}

gives the origin ``ORDERS_hub``, which listens to ``orders.>``, and the source ``ORDERS_hub_shop``, which copies
``orders.paid`` from it. A source asks for its messages through JetStream's API, which the filters of a link do not
restrict. So it has filters of its own.

`StreamLayout` says what each stream holds, and which of them each subscriber reads. The checks of ``max_outage`` and
the plan both read it. `StreamCheck` follows the routes to their streams, in normal operation and after failures.

An *origin* is here a stream that listens to a subject, and a *source* copies another stream. A *region* is a set of
brokers whose origins hold the same messages (see `momlint.model.bridged.streams`). A *leg* is the path from a client or
a stream to the next. `home` is the broker of an origin, and `only_with` names the failure in which a route applies.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain, pairwise, product
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from momlint.base.errors import TooLarge
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import (
    MAX_FAILURES,
    FailureUnit,
    Scenario,
    colours_of,
    covers,
    is_tolerated,
    tolerated,
)
from momlint.model.bridged.stores import RequiredStores
from momlint.model.bridged.streams import HeldStream, Leg, StreamRoute, StreamRoutes
from momlint.model.facts.designed_stores import CLUSTERING, EntryStore, store_at, stored_subject
from momlint.model.facts.stores import Cluster, Store
from momlint.model.facts.streams import Origin, StoredSubject, UniqueNames, token_of
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.covering import covers as filter_covers
from momlint.model.topology.nats_paths import Hop, common_subject, forwards_all
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.stores.availability import Situation
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder
from momlint.prove.stores.outages import exactly, outage_of, processes_of

if TYPE_CHECKING:
    from momlint.prove.bridged.loops.search import Outcomes


#: A scenario costs far less here than in the search for lost messages.
_MAX_SCENARIOS: Final = 40 * MAX_FAILURES


class StreamLayout:
    """The streams of one design with some `routes`. Brokers are numbers in the `BridgedNetwork`. Raises `TooLarge`.

    `renamed` gets the streams and the names of the brokers, and returns the streams that have another name.

    The constructor does all the work. It adds the origins, follows each route to collect a `_Copy` at each broker that
    needs one, turns each copy into streams, and then chooses what each subscriber reads.
    """

    def __init__(
        self,
        finder: RouteFinder,
        routes: Sequence[RouteEnds],
        renamed: Callable[[Sequence[Stream], Sequence[str]], Mapping[Stream, str]] = lambda *_: {},
    ) -> None:
        self._stores = finder.stores
        self.net = finder.net
        self._topology = finder.net.topology
        self._clusters = {self.net.numbers[cluster.name]: cluster for cluster in self._topology.clusters}
        self._names = UniqueNames()
        self._origins: dict[tuple[StoredSubject, Origin], _Copy] = {}
        #: Each copy, by the copy that it reads, its broker and the name of its entry.
        self._copies: dict[tuple[_Copy, int, str], _Copy] = {}
        #: What the subscribers at a broker with a subscription could read of one origin.
        self._offers: dict[tuple[int, str, _Copy], dict[_Copy, _Offer]] = defaultdict(dict)
        self._denied: set[tuple[StoredSubject, StreamRoutes]] = set()
        #: Each durable route of normal operation, still without its streams, and the copy that its subscriber reads.
        self._durable: list[tuple[StoredRoute, _Copy]] = []
        self.normal = finder.stores.stream_routes
        #: Each source comes after the stream that it copies.
        self.streams: list[Stream] = []
        self.writings: list[Writing] = []
        #: The subjects that a link must deny because it lies between two of their origins, with the link's index.
        self.denials: dict[tuple[str, int], None] = {}
        if finder.stores.are_streams:
            self._add_origins()
            self._add_routes([ends for ends in routes if self._stores.subject_of(ends.requirement)])
        for copy in self._copies.values():
            copy.streams = [*self._add_sources(copy)]
        for stream, name in renamed(self.streams, self.net.names).items():
            stream.name = name
        self.readings = [reading for key in self._offers for reading in self._readings(*key)]

    def consumers(self) -> Iterator[Source | Reading]:
        """Yield all that reads a stream."""
        for stream in self.streams:
            yield from stream.sources
        yield from self.readings

    def durable_routes(self) -> Iterator[StoredRoute]:
        """Yield the route of each ``durable`` requirement from each of its publishers."""
        for route, copy in self._durable:
            read = copy.stream_with(route.filter)
            streams = [read, *(source.stream for source in read.sources_of(route.filter))][::-1]
            regions = self.normal.regions(read.stored).numbers
            for publisher in route.requirement.publishers:
                if regions[publisher] == regions[route.publisher]:
                    yield route._replace(publisher=publisher, streams=streams)

    def rereads(self, key: str, home: int, target: int) -> bool:
        """Return whether the subscribers of a requirement find its earlier messages in a stream at their `target`."""
        usual, moved = self._by_requirement[key, home], self._by_requirement[key, target]
        return not {stream.home for stream in usual}.isdisjoint(stream.home for stream in moved)

    def replayed_subjects(self) -> tuple[str, ...]:
        """Return the subscriptions that change to another stream of the same origin in some failover."""
        replayed: dict[str, None] = {}
        for (broker, subscription), readings in self.by_subscriber.items():
            usual = {reading.stream for reading in readings if not reading.only_with}
            later = [reading.stream for reading in readings if reading.only_with]
            for target in targets_of(self._topology.takeover, broker, "subscribers"):
                later += (reading.stream for reading in self.by_subscriber.get((target, subscription), ()))
            homes = {stream.home for stream in usual}
            if any(stream not in usual and stream.home in homes for stream in later):
                replayed[subscription] = None
        return tuple(replayed)

    @cached_property
    def by_subscriber(self) -> dict[tuple[int, str], list[Reading]]:
        """Return the readings of each broker and subscription."""
        readings: dict[tuple[int, str], list[Reading]] = defaultdict(list)
        for reading in self.readings:
            readings[reading.broker, reading.subscription].append(reading)
        return {**readings}

    @cached_property
    def _by_requirement(self) -> dict[tuple[str, int], list[Stream]]:
        streams: dict[tuple[str, int], list[Stream]] = defaultdict(list)
        for reading in self.readings:
            for requirement in reading.requirements:
                streams[requirement.topic.name, reading.broker].append(reading.stream)
        return streams

    def _add_origins(self) -> None:
        """Add each origin, in the first of the clusters for which the proof holds."""
        known: set[StoredSubject] = set()
        for entries in self._topology.entry_stores.values():
            stored = stored_subject(entries)
            if stored is None or stored in known:
                continue
            known.add(stored)
            by_name = {entry.name: entry for entry in entries}
            for origin in stored.origins:
                home = self.net.numbers[origin.brokers[0]]
                copy = self._origins[stored, origin] = _Copy(HeldStream(home, by_name[origin.entry], origin), None)
                copy.streams.append(self._add_stream(copy, stored, home))
            self._add_denials(stored, self.normal)

    def _add_stream(self, copy: _Copy, stored: StoredSubject, home: int) -> Stream:
        broker, entry = copy.held.broker, copy.held.entry
        places = [home] if copy.upstream is None else [home, broker]
        parts = [token_of(stored.subject).upper(), *(token_of(self.net.names[place]) for place in places)]
        replicas = _replicas_at(self._clusters.get(broker), entry)
        stream = Stream(self._names.take("_".join(parts)), broker, home, stored, entry, replicas)
        self.streams.append(stream)
        return stream

    def _add_denials(self, stored: StoredSubject, routes: StreamRoutes) -> None:
        if len(stored.origins) > 1 and (stored, routes) not in self._denied:
            self._denied.add((stored, routes))
            for hop in filter(routes.regions(stored).denies, routes.working.hops):
                self.denials[stored.subject, hop.link] = None

    def _add_routes(self, routes: Sequence[RouteEnds]) -> None:
        """Add the routes of normal operation, and then those of each failure that moves a link to its standby."""
        for ends in routes:
            self._add_route(ends, self.normal, "")
        if not any(link.alternatives for link in self._topology.links):
            return
        check = StreamCheck(self.net, [ends.requirement for ends in routes], self._stores)
        for scenario, streams, _ in check.failures():
            if not scenario.gained:
                continue
            only_with = self._failed_hubs(scenario)
            for ends in routes:
                moved = RouteEnds(ends.requirement.moved(scenario.moved), ends.tolerate, (), ())
                self._add_route(moved, streams.routes, only_with)

    def _failed_hubs(self, scenario: Scenario) -> str:
        links = self._topology.links
        addresses = {broker for link in links for end, standbys in link.alternatives for broker in (end, *standbys)}
        names = sorted(f"`{self.net.names[broker]}`" for broker in scenario.down & addresses)
        return f"{' and '.join(names)} down" if names else "a link at its standby"

    def _add_route(self, ends: RouteEnds, routes: StreamRoutes, only_with: str) -> None:
        """Record the copies on the routes of one requirement, and offer the last one to each subscriber."""
        entries = self._stores.entries_of(ends.requirement)
        stored = stored_subject(entries)
        assert stored is not None
        self._add_denials(stored, routes)
        sharing = self._topology.sharing.get(ends.requirement.topic.name)
        is_entry = sharing is not None and ends.requirement.subscription is None
        subscribed = sharing.subscribed if sharing is not None and is_entry else ends.subscribed_filter
        subscription = common_subject(subscribed, stored.subject) or stored.subject
        topics = common_subject(subscription, ends.filter) or subscription
        for publisher, subscriber in self._client_pairs(ends, routes, stored):
            for streams in routes.of(entries, publisher, subscriber).chains[:1]:
                stops = [*(held.broker for held in streams), subscriber]
                legs = [routes.working.path(*leg) for leg in pairwise(stops)]
                if None in legs:
                    continue  # The subscriber is a standby, which the route reaches only after a link has moved.
                hops = [hop for leg in legs for hop in leg or ()]
                passes = all(forwards_all(self._topology.links[hop.link], subscription) for hop in hops)
                # Copy the whole subscription if every link forwards it, and otherwise only this entry's subjects.
                wanted = subscription if passes else topics
                copy = origin = self._origins[stored, streams[0].origin]
                for held, leg in zip(streams[1:], legs, strict=False):
                    new = _Copy(held, copy, is_usual=not only_with)
                    copy = self._copies.setdefault((copy, held.broker, held.entry.name), new)
                    copy.filters[wanted] = None
                    copy.hops.update(self._with_detours(leg or (), wanted, routes))
                offer = self._offers[subscriber, subscription, origin].setdefault(copy, _Offer(only_with))
                offer.filters[wanted] = None
                offer.hops.update(self._with_detours(legs[-1] or (), wanted, routes))
                offer.requirements[ends.requirement.topic.name] = ends.requirement
                if ends.requirement.topic.durable and not only_with:
                    self._durable.append((StoredRoute(ends.requirement, publisher, subscriber, topics, ()), copy))
        self._add_writings(ends, routes, entries, stored)

    def _with_detours(self, hops: Sequence[Hop], subject: str | None, routes: StreamRoutes) -> dict[Hop, None]:
        """Return a path, and those that replace it while one of its links stays at a standby after a repair.

        A detour counts only if it forwards all of `subject`.
        """
        links, all_hops = self._topology.links, dict.fromkeys(hops)
        for hop in hops:
            standbys = dict(links[hop.link].alternatives)
            detours = [
                (hop._replace(head=standby), routes.working.path(standby, hops[-1].head))
                for standby in standbys.get(hop.head, ())
            ]
            for standby in standbys.get(hop.tail, ()):
                detours.append((hop._replace(tail=standby), routes.working.path(hops[0].tail, standby)))
            for moved, rest in detours:
                if rest is not None and all(not subject or forwards_all(links[each.link], subject) for each in rest):
                    all_hops.update(dict.fromkeys((moved, *rest)))
        return all_hops

    def _client_pairs(self, ends: RouteEnds, routes: StreamRoutes, stored: StoredSubject) -> Iterator[tuple[int, int]]:
        """Yield each subscriber with one publisher of each region. A standby serves no subscriber that is down."""
        regions = routes.regions(stored).numbers
        publishers = ends.requirement.publishers
        yield from product({regions[broker]: broker for broker in publishers}.values(), ends.subscribers)
        takeover = self._topology.takeover
        for standby in ends.publisher_standbys:
            homes = [home for home in publishers if home in takeover and standby in takeover[home].of("publishers")]
            yield from ((standby, subscriber) for subscriber in ends.subscribers if [subscriber] != homes)

    def _add_writings(
        self, ends: RouteEnds, routes: StreamRoutes, entries: Sequence[EntryStore], stored: StoredSubject
    ) -> None:
        with_origin = routes.regions(stored).by_supercluster
        for publisher in ends.publishers:
            if routes.superclusters[publisher] in with_origin:
                continue
            for held in routes.of(entries, publisher, publisher).written[:1]:
                if hops := routes.working.path(held.broker, publisher):
                    origin = self._origins[stored, held.origin].streams[0]
                    self.writings.append(
                        Writing(publisher, ends.filter, origin, self._with_detours(hops, None, routes))
                    )

    def _add_sources(self, copy: _Copy) -> Iterator[Stream]:
        """Yield the streams of a copy. One stream would store a message once for each of its filters that matches."""
        assert copy.upstream is not None
        for filters in _disjoint_groups(widest(copy.filters)):
            first = copy.upstream.streams[0]
            stream = self._add_stream(copy, first.stored, first.home)
            for text in filters:
                stream.sources.append(Source(copy.upstream.stream_with(text), text, copy.hops, copy.is_usual))
            yield stream

    def _readings(self, broker: int, subscription: str, origin: _Copy) -> Iterator[Reading]:
        """Yield the consumers for the messages of one origin.

        A standby hub has a source for the time after a failover. Its subscribers then always read that source, because
        they would get each message twice if they read the first hub's too.
        """
        offers = self._offers[broker, subscription, origin]
        usual = next((copy for copy, offer in offers.items() if not offer.only_with), None)
        local = next((copy for copy in offers if copy.held.broker == broker), None)
        if local is not None and local is not usual and (usual is None or usual.held.broker != broker):
            offers[local].only_with = ""
            if usual is not None:
                replaced = offers.pop(usual)
                offers[local].requirements.update(replaced.requirements)
        for copy, offer in offers.items():
            requirements = [*offer.requirements.values()]
            for text in widest(offer.filters):
                yield Reading(
                    broker, subscription, copy.stream_with(text), text, offer.hops, requirements, offer.only_with
                )


def layout_of(outcomes: Outcomes) -> StreamLayout:
    """Return the streams that the requirements of a design need. Raises `TooLarge`."""
    finder = RouteFinder(outcomes.net)
    return StreamLayout(finder, [*finder.ends(outcomes.listed.required)])


@dataclass(eq=False, slots=True)
class Stream:
    """A stream at a `broker`, with messages of the origin at `home`. It is that origin if it has no `sources`."""

    #: It is unique in the whole design, because the subject of an ack need not name a domain.
    name: str
    broker: int
    home: int
    stored: StoredSubject
    #: The entry of ``topics`` that states its `replicas`.
    entry: EntryStore
    replicas: int
    #: They all copy with different filters, which do not overlap.
    sources: list[Source] = field(default_factory=list)

    @property
    def subject(self) -> str:
        """Return the subject to which its origin listens."""
        return self.stored.subject

    @property
    def filters(self) -> list[str]:
        """Return the subjects that it holds."""
        return [source.filter for source in self.sources] or [self.subject]

    def sources_of(self, subject: str) -> Iterator[Source]:
        """Yield the sources through which it gets a subject that it holds, from its own back to the origin."""
        stream = self
        while stream.sources:
            source = next(source for source in stream.sources if filter_covers(source.filter, subject, "nats"))
            yield source
            stream = source.stream


class Source(NamedTuple):
    """An item of a stream's ``sources``. The messages of `stream` that match `filter` come over some `hops`."""

    stream: Stream
    filter: str
    hops: Collection[Hop]
    #: Whether it can copy in normal operation, and not only after a link has moved to its standby.
    is_usual: bool


class Reading(NamedTuple):
    """A consumer that the subscribers of `subscription` at a `broker` need. Its deliveries come over some `hops`."""

    broker: int
    #: The part of their filter that the origin stores.
    subscription: str
    stream: Stream
    filter: str
    hops: Collection[Hop]
    requirements: Sequence[Requirement]
    #: The failure in which they read it, such as "`main` down". It is empty if they always do.
    only_with: str = ""


class Writing(NamedTuple):
    """The publishers of a `filter` at a `broker`, whose origin acknowledges each message over some leaf links."""

    broker: int
    filter: str
    stream: Stream
    hops: Collection[Hop]


class StoredRoute(NamedTuple):
    """The `streams` that the messages of a `filter` pass in normal operation. The `subscriber` reads the last."""

    requirement: Requirement
    publisher: int
    subscriber: int
    filter: str
    streams: Sequence[Stream]


@dataclass(eq=False, slots=True)
class _Copy:
    """The messages of one origin at a broker. Partly overlapping filters need several `streams` there."""

    held: HeldStream
    upstream: _Copy | None
    is_usual: bool = True
    filters: dict[str, None] = field(default_factory=dict)
    hops: dict[Hop, None] = field(default_factory=dict)
    streams: list[Stream] = field(default_factory=list)

    def stream_with(self, subject: str) -> Stream:
        """Return the stream that holds all of a subject."""
        if len(self.streams) == 1:
            return self.streams[0]
        return next(each for each in self.streams if any(filter_covers(own, subject, "nats") for own in each.filters))


@dataclass(slots=True)
class _Offer:
    """What some subscribers could read from one `_Copy`."""

    only_with: str
    filters: dict[str, None] = field(default_factory=dict)
    hops: dict[Hop, None] = field(default_factory=dict)
    requirements: dict[str, Requirement] = field(default_factory=dict)


def _replicas_at(cluster: Cluster | None, entry: EntryStore) -> int:
    """Return the replicas that a cluster has room for. MOM504 reports too few, unless no route needs the stream."""
    if cluster is None:
        return 1
    store = store_at(cluster, entry)
    return min(entry.replicas, len(store.zones or cluster.members), store.max_copies or entry.replicas)


def widest(filters: Collection[str]) -> list[str]:
    """Return the subjects among `filters` that no other one covers."""
    if len(filters) == 1:
        return [*filters]
    index = TopicIndex(filters, "nats")
    return [
        text
        for text in filters
        if not any(other != text and filter_covers(other, text, "nats") for other in index.overlapping(text))
    ]


def _disjoint_groups(filters: Sequence[str]) -> Iterable[list[str]]:
    """Divide some subjects into groups, in each of which no two overlap."""
    if len(filters) == 1:
        return [[*filters]]
    index = TopicIndex(filters, "nats")
    group_of: dict[str, int] = {}
    groups: dict[int, list[str]] = defaultdict(list)
    for text in filters:
        taken = {group_of.get(other) for other in index.overlapping(text)}
        group_of[text] = next(number for number in range(len(filters)) if number not in taken)
        groups[group_of[text]].append(text)
    return groups.values()


class RequiredRoute(NamedTuple):
    """A route of a requirement with some stores, between the brokers at which its clients are."""

    requirement: Requirement
    entries: Sequence[EntryStore]
    publisher: int
    subscriber: int

    @property
    def subject(self) -> str:
        """Return the subject to which its origins listen."""
        stored = stored_subject(self.entries)
        return self.requirement.topic.filter if stored is None else stored.subject

    def moved(self, scenario: Scenario) -> RequiredRoute | None:
        """Return the route after a failover, or None if its publishers or subscribers have nowhere to go."""
        publisher = scenario.moved.publishers.get(self.publisher, self.publisher)
        subscriber = scenario.moved.subscribers.get(self.subscriber, self.subscriber)
        if publisher is None or subscriber is None:
            return None
        return self._replace(publisher=publisher, subscriber=subscriber)


def stored_routes(requirement: Requirement, required: RequiredStores) -> Iterator[RequiredRoute]:
    """Yield a sample of a requirement's routes, unless it uses only core NATS."""
    entries = required.entries_of(requirement)
    if entries:
        for pair in required.stream_routes.sample_pairs(requirement, stored_subject(entries)):
            yield RequiredRoute(requirement, entries, *pair)


class StreamFault(NamedTuple):
    """A route that cannot use its streams in a scenario.

    | `kind`        | Meaning                                                   |
    |---------------|-----------------------------------------------------------|
    | ``lost``      | The broker of the stream `held` has failed                |
    | ``cut``       | No working link leads along `leg`                         |
    | ``filtered``  | The link of `hop` does not forward the subject on `leg`   |
    | ``no-origin`` | No origin stores the messages of the publisher            |
    """

    kind: Literal["lost", "cut", "filtered", "no-origin"]
    route: RequiredRoute
    scenario: Scenario
    held: HeldStream | None = None
    leg: Leg | None = None
    hop: Hop | None = None
    #: Whether ``unprotected`` accepts it.
    is_accepted: bool = False

    @property
    def store(self) -> Store:
        """Return the stream as the commands name it."""
        entry = self.route.entries[0] if self.held is None else self.held.entry
        node = "" if self.held is None else self.scenario.normal.names[self.held.broker]
        location = entry.placement_location or entry.location
        return Store(entry.name, CLUSTERING["nats"].store_noun, location, node, is_topic=True)

    @property
    def clause(self) -> str:
        """Say why the route fails, for ``trace`` and ``why``."""
        names, subject = self.scenario.normal.names, self.route.subject
        if self.held is None:
            return f"no stream that `{names[self.route.publisher]}` reaches listens to `{subject}`"
        lies = "lies" if len(self.held.origin.brokers) == 1 else "may lie"
        stream = f"the stream `{subject}` {lies} in `{names[self.held.broker]}`"
        if self.leg is None:
            return f"{stream}, which is down"
        return f"{stream}, which `{names[self.leg.start if self.leg.is_write else self.leg.goal]}` cannot reach"


class StreamDetour(NamedTuple):
    """A route whose messages take more `hops` through the stream at a `broker` than on the direct path."""

    route: RequiredRoute
    broker: int
    hops: int


class ScenarioStreams:
    """Judges routes in one scenario."""

    def __init__(self, scenario: Scenario) -> None:
        self.scenario = scenario
        self._net = net = scenario.normal
        self.routes = StreamRoutes(net, scenario)
        names = (cluster.name for cluster in net.topology.clusters if cluster.is_unprotected)
        self._unprotected_clusters = {net.numbers[name] for name in names}

    def needs(self, route: RequiredRoute) -> StreamRoute:
        """Return what a route needs."""
        return self.routes.of(route.entries, route.publisher, route.subscriber)

    def fault(self, route: RequiredRoute) -> StreamFault | None:
        """Return a fault of a moved route. One that ``unprotected`` accepts comes last.

        A route without a direct path has none, because the search for lost messages decides it.
        """
        direct = self.routes.working.path(route.publisher, route.subscriber)
        if direct is None:
            return None
        return min(self._faults(route, direct), key=lambda fault: fault.is_accepted, default=None)

    def detours(self, route: RequiredRoute) -> Iterator[StreamDetour]:
        """Yield a detour for each place of the origin at which a route needs a stream off its direct path."""
        paths = self.routes.working
        direct = paths.path(route.publisher, route.subscriber)
        if direct is None:
            return
        on_the_way = {route.publisher, *(hop.head for hop in direct)}
        for streams in self.needs(route).chains:
            stops = [held.broker for held in streams]
            elsewhere = [broker for broker in stops if broker not in on_the_way]
            legs = [paths.path(*ends) for ends in pairwise([route.publisher, *stops, route.subscriber])]
            if elsewhere and None not in legs:
                yield StreamDetour(route, elsewhere[0], sum(len(leg or ()) for leg in legs))

    def _faults(self, route: RequiredRoute, direct: Sequence[Hop]) -> Iterator[StreamFault]:
        scenario, needs = self.scenario, self.needs(route)
        if not needs.streams:
            yield StreamFault("no-origin", route, scenario)
        for held in needs.streams:
            if held.broker in scenario.down:
                is_accepted = held.broker in self._unprotected_clusters or self._may_be_cut_off(held.broker)
                yield StreamFault("lost", route, scenario, held, is_accepted=is_accepted)
        for leg in needs.legs:
            if leg.held.broker in scenario.down or leg.goal in scenario.down:
                continue
            if leg.hops is None:
                is_accepted = self._may_be_cut_off(leg.start) or self._may_be_cut_off(leg.goal)
                yield StreamFault("cut", route, scenario, leg.held, leg, is_accepted=is_accepted)
            elif leg.is_write:
                for hop in leg.hops:
                    link = self._net.topology.links[hop.link]
                    if hop not in direct and not forwards_all(link, route.requirement.topic.filter):
                        yield StreamFault("filtered", route, scenario, leg.held, leg, hop)

    def _may_be_cut_off(self, broker: int) -> bool:
        scenario = self.scenario
        return broker in self._net.topology.unprotected and bool(scenario.failed) and is_tolerated(scenario)


class StreamCheck:
    """Follows a sample of the routes of some requirements through each failure that touches them.

    The search for lost messages follows the direct path from a publisher to a subscriber. This class adds what that
    search does not see: a stream that is lost with its whole cluster, and a leg to a stream that lies off the path.
    `StoreSearch` decides whether the streams of the working clusters keep enough replicas.
    """

    def __init__(self, net: BridgedNetwork, requirements: Sequence[Requirement], required: RequiredStores) -> None:
        self._net = net
        self.normal = ScenarioStreams(Scenario(net, ()))
        self.sample = [route for requirement in requirements for route in stored_routes(requirement, required)]
        #: The positions in `sample` of the routes that use each broker, and each link.
        self._by_broker: dict[int, set[int]] = defaultdict(set)
        self._by_link: dict[int, set[int]] = defaultdict(set)
        for position, route in enumerate(self.sample):
            needs = self.normal.needs(route)
            if not needs.streams:
                continue  # It has a finding in normal operation.
            hops = [hop for leg in needs.legs for hop in leg.hops or ()]
            for hop in hops:
                self._by_link[hop.link].add(position)
            brokers = [route.publisher, route.subscriber, *(held.broker for held in needs.streams)]
            for broker in (*brokers, *(hop.head for hop in hops)):
                self._by_broker[broker].add(position)

    def failures(self) -> Iterator[tuple[Scenario, ScenarioStreams, list[RequiredRoute]]]:
        """Yield each colour and tolerated failure that touches some routes, with those routes. Raises `TooLarge`."""
        if not self._by_broker:
            return
        net = self._net
        for count, scenario in enumerate(chain(colours_of(net), tolerated(net, self._is_spared))):
            if count == _MAX_SCENARIOS:
                raise TooLarge
            touched: set[int] = set()
            for broker in scenario.down:
                touched.update(self._by_broker.get(broker, ()))
            for arc in scenario.changed:
                touched.update(self._by_link.get(net.arcs[arc].link, ()))
            moved = (self.sample[position].moved(scenario) for position in sorted(touched))
            if routes := [route for route in moved if route is not None]:
                yield scenario, ScenarioStreams(scenario), routes

    def detours(self) -> Iterator[StreamDetour]:
        """Yield the detours of normal operation, and then those of each failure. Raises `TooLarge`."""
        for route in self.sample:
            yield from self.normal.detours(route)
        for _, streams, routes in self.failures():
            for route in routes:
                yield from streams.detours(route)

    def _is_spared(self, unit: FailureUnit) -> bool:
        """Return whether a failure can be skipped: it changes no route, or only those of spokes outside the sample."""
        if unit.group in self._net.partial_losses.idle:
            return True
        if unit.members:
            return False
        spokes = [*unit.brokers, *(self._spoke_of.get(wire) for wire in unit.connections)]
        return all(spoke in self.normal.routes.fleets and spoke not in self._by_broker for spoke in spokes)

    @cached_property
    def _spoke_of(self) -> dict[str, int]:
        """Return the spoke of a fleet at each connection that has one."""
        fleets = self.normal.routes.fleets
        return {arc.wire: end for arc in self._net.arcs for end in (arc.tail, arc.head) if end in fleets}


def stream_detours(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[StreamDetour]:
    """Yield the detours of some requirements, which no search of the links follows. Raises `TooLarge`."""
    required = RequiredStores(net)
    if required.are_streams:
        yield from StreamCheck(net, requirements, required).detours()


def situations_during(scenario: Scenario) -> list[Situation]:
    """Return the failures of members in a colour, or those that ``tolerate`` covers together with a scenario."""
    if scenario.colour is not None:
        return [Situation(exactly(frozenset(scenario.members)), scenario.colour, scenario.moved)]
    topology = scenario.normal.topology
    plain = tuple(broker for broker in scenario.down if broker not in scenario.normal.membership.runners)
    failed = processes_of(topology, plain).union(scenario.members)
    cases = [case for case in (topology.tolerate or Tolerate()).cases if covers(case, scenario.failed)]
    return [Situation(outage_of(topology, case)._replace(given=failed), None, scenario.moved) for case in cases]
