"""Finds the JetStream streams that one route of a design needs, and the legs between them.

A message goes from its publisher to an origin, and from there through a source at the end of each ``durable`` link to
its subscriber. With ``placement: xr``, the route from ``us`` to ``eu`` has the legs ``us -> xr`` and ``xr -> eu``.

Here, an *origin* is a stream that listens to the subject. It stores every message that reaches it. So a ``durable``
leaf link between two origins must deny the subject, or its source would store each message again. The brokers between
such links form a *region*. All origins of a region hold the same messages, and a subscriber reads only the nearest.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import product
from typing import NamedTuple

from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import Scenario
from momlint.model.facts.designed_stores import EntryStore, stored_subject
from momlint.model.facts.streams import Origin, StoredSubject
from momlint.model.topology.membership import declared_members
from momlint.model.topology.nats_paths import Hop, NatsPaths, hop_of, samples_of
from momlint.model.topology.takeover import ROLES


class HeldStream(NamedTuple):
    """A stream at a `broker` that has the replicas of `entry`, and the messages of `origin`."""

    broker: int
    entry: EntryStore
    origin: Origin
    is_source: bool = False


class Leg(NamedTuple):
    """A part of a route that ends or starts at the stream `held`. It has no `hops` if no path leads to its `goal`."""

    start: int
    goal: int
    held: HeldStream
    hops: tuple[Hop, ...] | None
    #: Whether it carries a publisher's message, as opposed to the deliveries of a consumer.
    is_write: bool


class StreamRoute(NamedTuple):
    """The streams and legs of a route, for each broker that may hold its origin. It may have none."""

    streams: Sequence[HeldStream] = ()
    legs: Sequence[Leg] = ()
    #: Each place of the origin that acknowledges the publisher.
    written: Sequence[HeldStream] = ()
    #: For each place of the origin that the subscriber reads, that origin and then the sources that copy it in turn.
    chains: Sequence[Sequence[HeldStream]] = ()


class Regions(NamedTuple):
    """The number of each broker's region, and the origins of one subject by region and by supercluster."""

    numbers: Sequence[int]
    origins: dict[int, list[Origin]]
    by_supercluster: dict[int, Origin]

    def denies(self, hop: Hop) -> bool:
        """Return whether the link of a hop must deny the subject."""
        return self.numbers[hop.tail] != self.numbers[hop.head]


class StreamRoutes:
    """The routes through the streams of one topology, in normal operation or in a `scenario`."""

    def __init__(self, net: BridgedNetwork, scenario: Scenario | None = None) -> None:
        self._net = net
        self._changed = {} if scenario is None else scenario.changed
        self._regions: dict[StoredSubject, Regions] = {}
        self._routes: dict[Hashable, StreamRoute] = {}

    @cached_property
    def working(self) -> NatsPaths:
        """Return the paths over the links that work."""
        arcs = (self._changed.get(number, arc) for number, arc in enumerate(self._net.arcs))
        return self._paths(filter(None, arcs))

    @cached_property
    def _layout(self) -> NatsPaths:
        """Return the paths over all links, because a failure does not change which stream a client uses."""
        if all(self._changed.values()):
            return self.working
        return self._paths(self._changed.get(number) or arc for number, arc in enumerate(self._net.arcs))

    def _paths(self, arcs: Iterable[Arc]) -> NatsPaths:
        links = self._net.topology.links
        return NatsPaths(len(self._net.names), [hop_of(links, arc.link, arc.tail, arc.head) for arc in arcs])

    @cached_property
    def superclusters(self) -> Sequence[int]:
        """Return the number of each broker's supercluster. A broker without gateways and routes has its own."""
        return self._layout.components(lambda hop: bool(hop.mesh))

    @cached_property
    def members(self) -> dict[int, list[int]]:
        """Return the brokers of each supercluster, in the order of their names."""
        members: dict[int, list[int]] = defaultdict(list)
        for broker in sorted(range(len(self.superclusters)), key=self._net.names.__getitem__):
            members[self.superclusters[broker]].append(broker)
        return members

    def brokers_of(self, origin: Origin) -> list[int]:
        """Return the brokers at which an origin may lie."""
        return [self._net.numbers[name] for name in origin.brokers]

    def regions(self, stored: StoredSubject) -> Regions:
        """Return the regions of a subject."""
        if stored not in self._regions:
            homes = [self.brokers_of(origin)[0] for origin in stored.origins]
            numbers = _region_numbers(self._layout, homes)
            regions = self._regions[stored] = Regions(numbers, defaultdict(list), {})
            for home, origin in zip(homes, stored.origins, strict=True):
                regions.origins[numbers[home]].append(origin)
                regions.by_supercluster[self.superclusters[home]] = origin
        return self._regions[stored]

    def of(self, entries: Sequence[EntryStore], publisher: int, subscriber: int) -> StreamRoute:
        """Return the route of a requirement with some stores, between the brokers at which its clients are."""
        key = publisher, subscriber, *(entry.name for entry in entries)
        if key not in self._routes:
            self._routes[key] = self._route(entries, publisher, subscriber)
        return self._routes[key]

    def _route(self, entries: Sequence[EntryStore], publisher: int, subscriber: int) -> StreamRoute:
        stored = stored_subject(entries)
        if stored is None:
            return StreamRoute()
        regions = self.regions(stored)
        storing = regions.origins[regions.numbers[publisher]]
        if not storing:
            return StreamRoute()
        by_name = {entry.name: entry for entry in entries}

        def places(origin: Origin) -> list[HeldStream]:
            return [HeldStream(broker, by_name[origin.entry], origin) for broker in self.brokers_of(origin)]

        nearest = min(storing, key=lambda origin: self._distance(origin, subscriber))
        written = places(regions.by_supercluster.get(self.superclusters[publisher], nearest))
        streams = [*written, *places(nearest)]
        legs = []
        for held in dict.fromkeys(streams):
            legs.append(Leg(publisher, held.broker, held, self.working.path(publisher, held.broker), is_write=True))
        # An entry without publishers may state the replicas of a source for its own subscribers.
        own_source = next((entry for entry in entries if entry.stream is None), None)
        chains = []
        for held in places(nearest):
            chain = [held]
            legs += self._reading(chain, own_source, subscriber)
            streams += chain
            chains.append(chain)
        # A subscriber also reads the origin in its own supercluster.
        if self.superclusters[subscriber] in regions.by_supercluster:
            streams += places(regions.by_supercluster[self.superclusters[subscriber]])
        return StreamRoute([*dict.fromkeys(streams)], legs, written, chains)

    def _reading(self, chain: list[HeldStream], own_source: EntryStore | None, subscriber: int) -> list[Leg]:
        """Extend a `chain` that has only an origin with the sources up to a subscriber, and return the legs."""
        origin = chain[0]
        goal = subscriber
        if own_source is not None and own_source.placement:
            goal = self._net.numbers[own_source.placement]
        hops = self.working.path(origin.broker, goal)
        legs = [Leg(origin.broker, goal, origin, hops, is_write=False)]
        for hop in hops or ():
            if hop.is_durable and hop.mesh != "route":
                chain.append(origin._replace(broker=hop.head, is_source=True))
        if own_source is not None:
            chain.append(HeldStream(goal, own_source, origin.origin, is_source=True))
            legs.append(Leg(goal, subscriber, chain[-1], self.working.path(goal, subscriber), is_write=False))
        return legs

    def _distance(self, origin: Origin, subscriber: int) -> tuple[int, str]:
        """Count the leaf links to a subscriber. The first name in the supercluster decides between equal counts."""
        home = self.brokers_of(origin)[0]
        path = self._layout.path(home, subscriber)
        count = len(self._layout.hops) if path is None else sum(not hop.mesh for hop in path)
        return count, self._net.names[self.members[self.superclusters[home]][0]]

    def sample_pairs(self, requirement: Requirement, stored: StoredSubject | None) -> Iterator[tuple[int, int]]:
        """Yield a requirement's pairs of a publisher and a subscriber, but only a few of those that are alike."""
        origins = {name for origin in stored.origins for name in origin.brokers} if stored else set()
        publishers = set(requirement.publishers)
        subscribers = dict.fromkeys(subscriber.broker for subscriber in requirement.subscribers)

        def likeness(broker: int) -> Hashable:
            roles = broker in publishers, broker in subscribers, self._net.names[broker] in origins
            return self.fleets.get(broker, broker), roles

        return product(samples_of(requirement.publishers, likeness), samples_of(subscribers, likeness))

    @cached_property
    def fleets(self) -> dict[int, Hashable]:
        """Return a key for each plain spoke without ``takeover``. Spokes with the same links and failures share one."""
        topology, paths = self._net.topology, self._layout
        special = {*declared_members(topology), *topology.takeover}
        for targets in topology.takeover.values():
            special.update(*(targets.of(role) for role in ROLES))
        for link in topology.links:
            special.update(*(standbys for _, standbys in link.alternatives))
        traits: dict[int, list[Hashable]] = {}
        for broker in range(len(topology.brokers)):
            if broker not in special and paths.is_spoke(broker):
                traits[broker] = [paths.shape_of(broker), broker in topology.unprotected]
        for link in topology.links:
            filters = None if link.filters is None else tuple(entry[1:] for entry in link.filters)
            for end in {link.tail, link.head} & traits.keys():
                traits[end].append((link.alternatives, filters))
        failing = [(colour.failed_brokers, colour.failed_links, True) for colour in topology.colours]
        failing += ((group.brokers, group.links, bool(group.members)) for group in topology.groups)
        for number, (brokers, links, has_others) in enumerate(failing):
            # A site with only spokes, such as that of one shop, changes no route of another broker.
            if has_others or links or not traits.keys() >= set(brokers):
                ends = {end for link in links for end in (topology.links[link].tail, topology.links[link].head)}
                for broker in traits.keys() & {*brokers, *ends}:
                    traits[broker].append((number, broker in brokers))
        return {broker: tuple(of_broker) for broker, of_broker in traits.items()}


def _region_numbers(paths: NatsPaths, homes: Sequence[int]) -> list[int]:
    """Divide the brokers at each ``durable`` leaf link that has some of the `homes` of origins on both sides."""
    parts = paths.components(lambda hop: not hop.is_durable_leaf)
    neighbours: dict[int, set[int]] = defaultdict(set)
    for hop in paths.hops:
        if parts[hop.tail] != parts[hop.head]:
            neighbours[parts[hop.tail]].add(parts[hop.head])
            neighbours[parts[hop.head]].add(parts[hop.tail])
    # Prune the branches without an origin. The links that remain lie between origins.
    with_origin = {parts[home] for home in homes}
    pending = [*neighbours]
    while pending:
        part = pending.pop()
        if part not in with_origin and len(neighbours[part]) == 1:
            neighbour = neighbours[part].pop()
            neighbours[neighbour].discard(part)
            pending.append(neighbour)
    return paths.components(lambda hop: parts[hop.head] not in neighbours[parts[hop.tail]])
