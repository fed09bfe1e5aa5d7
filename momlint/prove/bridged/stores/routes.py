"""Finds the replicated topics that hold a requirement's messages between two links.

For example, if Kafka cluster A mirrors ``orders`` to B and B mirrors it to C, the messages wait in ``A.orders`` at B.
That topic must stay writable too. `store_trials` checks the topics that this module finds.

Finds the mirrors of other entries that can stop the flows of a requirement, in a Kafka design.

    orders: {publishers: [plant], subscribers: [core], replicas: 3, tolerate: {zones: 1}}
    logs: {publishers: [plant], subscribers: [core], replicas: 1}

A flow writes all its mirrors through one producer. While the broker with the mirror of ``logs`` is down, its records
fill that producer's buffer. The flow from ``plant`` to ``core`` then copies ``orders`` no longer.

Only a mirror with fixed numbers counts: an entry states them, or publishes the topic at the target too. The plan gives
each other mirror enough replicas. Nor does an entry count if its own ``tolerate`` stops it. It has its own finding,
which needs the same edit, and the rows of a large table then stay independent.

Finds the brokers at which the clients of a requirement may be, and the failures that it must survive.

Finds the declared clusters that a route may pass through, such as ``hub`` in ``east → hub → west``.

The search ignores filters, so it may find too many. `store_detours` decides whether a route needs one of them.

Lists the outages that the stores of a bridged topology must survive, and decides whether each store does.

An `Outage` is a set of possible failures of cluster members, such as "any one broker" or "the zone ``a``".
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator
from dataclasses import replace
from functools import cache, cached_property
from itertools import chain, product
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.form import BridgedNetwork
from momlint.model.bridged.requirements import Flow, MirroredNames, Requirement, Subscriber
from momlint.model.bridged.scenarios import NO_MOVES, Moves, Scenario, scenario_of
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.bridged.topic_sets import Constraint, whole
from momlint.model.facts.designed_stores import different_numbers, store_at
from momlint.model.facts.stores import Cluster
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolution.racks import racks_like
from momlint.model.topology.resolved import Colour, Tolerate, Topic, Topology
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.takeover import Role, targets_of
from momlint.model.topology.tolerated import FailureLimit
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.graph.arrivals import Follower, members_of
from momlint.prove.bridged.requirements.listing import list_requirements
from momlint.prove.exemptions import BrokerLosses
from momlint.prove.stores.outages import (
    CopyPlacement,
    MemberFailure,
    Outage,
    declared_outages,
    most_copies_lost,
    most_failed,
    outage_of,
    placement_of,
    processes_of,
    stopping_failure,
)
from momlint.prove.stores.outages import exactly as exact_outage
from momlint.rules.bridged.stores.remedies import HolderCounts
from momlint.solvers.stores import StoreQuery, shape_of

#: The entries of a catalogue have few clients each, and share the search from each of them.
_FEW_HOMES = 8


def passed_topics(
    requirement: Requirement, follower: Follower, stores: RequiredStores, ends: Collection[int] = ()
) -> Iterator[tuple[int, ClusterStore]]:
    """Yield each broker that forwards a requirement's messages, with their store there. Raises `TooLarge`.

    The `ends` count even if they forward nothing.
    """
    net = follower.net
    seen: set[tuple[int, Constraint]] = set()
    for followed in follower.follow(requirement):
        topic_class = followed.topic_class
        published = requirement.published(net, next(members_of(followed.publishers)))
        for (broker, name), steps in topic_class.steps.items():
            is_published = name == Rewritten() and followed.publishers >> broker & 1
            if broker in stores.with_topics and (steps or broker in ends) and not is_published:
                topics = renamed_topics(published, topic_class.example, name, net.language.separator)
                if (broker, topics) not in seen:
                    seen.add((broker, topics))
                    yield from ((broker, held) for held in stores.matching(broker, topics))


def renamed_topics(published: Pattern, example: Tokens, name: Rewritten, separator: str) -> Constraint:
    """Return the names of the `published` topics after a rewrite, which removes the beginning of `example`."""
    if name.is_fixed or published.is_topic:
        return whole(exactly((*name.add, *example[name.cut :])))
    places = published.start()
    for token in example[: name.cut]:
        places = published.step(places, token, separator)
    return Constraint(published, name.add, places)


class FlowUse(NamedTuple):
    """The `flow` that writes a mirror. With a `failover`, it does so only once publishers have made that move."""

    flow: Flow
    failover: tuple[int, int] | None = None

    def applies_in(self, scenario: Scenario) -> bool:
        """Return whether the flow has records for the mirror in a scenario."""
        if self.failover is None:
            return True
        home, standby = self.failover
        return scenario.moved.publishers.get(home) == standby


class SharedFlows:
    """The flows of one design. `may_stop` decides whether a failure can stop a store."""

    def __init__(self, net: BridgedNetwork, may_stop: Callable[[ClusterStore], bool]) -> None:
        self._net, self._may_stop = net, may_stop
        self._finder = RouteFinder(net)
        self._names = MirroredNames(net)

    def weaker_mirrors(self, requirement: Requirement) -> Iterator[tuple[FlowUse, ClusterStore]]:
        """Yield the mirrors that may stop, in the flows that a requirement may use. Raises `TooLarge`.

        It omits those with the numbers of the requirement's own topic, which stops with them.
        """
        if not (requirement.publishers and requirement.subscribers and self._stopping):
            return
        ends = self._finder.ends_of(requirement)
        own: dict[Flow, set[Hashable]] = defaultdict(set)
        for flow, _, held in self._mirrors(ends, ends.publishers):
            own[flow].add(held.numbers)
        for flow, numbers in own.items():
            for use, held in self._stopping.get(flow, {}).values():
                if held.numbers not in numbers:
                    yield use, held

    @cached_property
    def _stopping(self) -> dict[Flow, dict[Hashable, tuple[FlowUse, ClusterStore]]]:
        """Return the fixed mirrors of each flow that may stop. One stands for all with its numbers."""
        stopping: dict[Flow, dict[Hashable, tuple[FlowUse, ClusterStore]]] = defaultdict(dict)
        if not self._may_differ():
            return stopping
        # A service level lists only its own requirements, but shares the flows with all others.
        for ends in self._finder.ends(list_requirements(self._net).required):
            for failover, publishers in self._origins(ends):
                for flow, prefix, held in self._mirrors(ends, publishers):
                    if self._is_fixed(held, prefix) and self._may_stop(held) and not self._fails_alone(ends):
                        stopping[flow].setdefault((held.numbers, failover), (FlowUse(flow, failover), held))
        return stopping

    def _fails_alone(self, ends: RouteEnds) -> bool:
        """Return whether a failure that an entry must tolerate stops its topic at one of its own ends."""
        for held in self._finder.stores.written(ends.requirement):
            cluster, store = self._net.topology.clusters[held.cluster], held.store
            if cluster.is_unprotected or store.copies is None or store.needs is None:
                continue
            placement = placement_of(cluster, store)
            for outage in self._finder.outages(ends.tolerate):
                if stopping_failure(placement, store.copies, store.needs, outage) is not None:
                    return True
        return False

    def _may_differ(self) -> bool:
        """Return whether the entries have different numbers, of which some may stop at a cluster."""
        topology = self._net.topology
        examples = different_numbers(topology.entry_stores)
        if len(examples) < 2:
            return False
        for number, cluster in enumerate(topology.clusters):
            if any(self._may_stop(ClusterStore(number, store_at(cluster, entry), entry)) for entry in examples):
                return True
        return False

    def _origins(self, ends: RouteEnds) -> Iterator[tuple[tuple[int, int] | None, tuple[int, ...]]]:
        """Yield the brokers of a requirement's publishers, and then each failover with its standby."""
        yield None, ends.requirement.publishers
        for home in ends.requirement.publishers:
            for standby in targets_of(self._net.topology.takeover, home, "publishers"):
                if standby in ends.publisher_standbys:
                    yield (home, standby), (standby,)

    def _mirrors(self, ends: RouteEnds, publishers: tuple[int, ...]) -> Iterator[tuple[Flow, str, ClusterStore]]:
        """Yield the flow, the prefix and the store of each mirror in a declared cluster on some publishers' routes."""
        for flow, prefix in self._names.flows(ends.filter, publishers, ends.subscribers, ends.subscribed_filter):
            for held in self._finder.stores.of_entry(ends.requirement, flow.target, prefix):
                yield flow, prefix, held

    def _is_fixed(self, held: ClusterStore, prefix: str) -> bool:
        entry = held.entry
        assert entry is not None
        is_published = not prefix and held.store.node in entry.publishers
        return entry.is_stated or entry.min_insync_replicas > 1 or is_published


class RouteEnds(NamedTuple):
    """A requirement, its ``tolerate``, and the failover targets to which a declared failure moves its clients."""

    requirement: Requirement
    tolerate: Tolerate | None
    publisher_standbys: tuple[int, ...]
    subscriber_standbys: tuple[int, ...]

    @property
    def filter(self) -> str:
        """Return the topic or filter under which the messages are published."""
        publication = self.requirement.publication
        return self.requirement.topic.filter if publication is None else publication.name

    @property
    def subscribed_filter(self) -> str:
        """Return the topic or filter that the subscribers read."""
        subscription = self.requirement.subscription
        return self.requirement.topic.arrives_as or self.filter if subscription is None else subscription.name

    @property
    def publishers(self) -> tuple[int, ...]:
        """Return the brokers of the publishers, and then their standbys."""
        return *self.requirement.publishers, *self.publisher_standbys

    @property
    def subscribers(self) -> tuple[int, ...]:
        """Return the brokers of the subscribers, and then their standbys."""
        return *(subscriber.broker for subscriber in self.requirement.subscribers), *self.subscriber_standbys

    def everywhere(self) -> Requirement:
        """Return the requirement with its clients at their standbys too."""
        requirement = self.requirement
        moved = [Subscriber(standby, requirement.topic.place) for standby in self.subscriber_standbys]
        return requirement._replace(publishers=self.publishers, subscribers=(*requirement.subscribers, *moved))


class RouteFinder:
    """Looks up the ends, the stores and the failures of the requirements of one topology."""

    def __init__(self, net: BridgedNetwork) -> None:
        self.net = net
        self.stores = RequiredStores(net)
        self._topology = net.topology
        self._default_tolerate = default_tolerate(net.topology)
        #: Returns the targets to which a ``tolerate`` or a scenario moves the clients of a broker.
        self.standbys_of = cache(self._find_standbys)
        #: Returns the failures of members that a ``tolerate`` and the scenarios cover.
        self.outages = cache(self._find_outages)

    def ends(self, requirements: Iterable[Requirement]) -> Iterator[RouteEnds]:
        """Yield the ends of those requirements that have a route."""
        for requirement in requirements:
            if requirement.publishers and requirement.subscribers:
                yield self.ends_of(requirement)

    def ends_of(self, requirement: Requirement) -> RouteEnds:
        """Return the ends of a requirement, which may lack publishers or subscribers."""
        tolerate = self.tolerate_of(requirement.topic)
        if not self._topology.takeover:
            return RouteEnds(requirement, tolerate, (), ())
        subscribers = [subscriber.broker for subscriber in requirement.subscribers]
        return RouteEnds(
            requirement,
            tolerate,
            self.standbys(requirement.publishers, "publishers", tolerate),
            self.standbys(subscribers, "subscribers", tolerate),
        )

    def between(self, ends: RouteEnds) -> list[int]:
        """Return the declared clusters that may lie between a requirement's publishers and subscribers."""
        return self._relaying.of(ends.requirement)

    def share_stores(self, broker: int, other: int) -> bool:
        """Return whether two brokers are the same, or are parts of one broker or servers of one cluster."""
        owners = self.net.owners
        if owners[broker] == owners[other]:
            return True
        return broker in self.cluster_at and self.cluster_at[broker] is self.cluster_at.get(other)

    @cached_property
    def cluster_at(self) -> dict[int, Cluster]:
        """Return the cluster of each broker that is in one."""
        numbers = self.net.numbers
        nodes = ((node, cluster) for cluster in self._topology.clusters for node in cluster.nodes)
        return {numbers[node]: cluster for node, cluster in nodes if node in numbers}

    def replication_key(self, ends: RouteEnds) -> Hashable:
        """Return a key that is equal for the Kafka entries with the same replicas, minimum and ``tolerate``.

        It is None if a requirement has several topics, or if its mirrors may have their own replication.
        """
        topology, requirement = self._topology, ends.requirement
        if topology.topic_numbers is None or topology.topic_numbers.names_mirrors or requirement.declared_as:
            return None
        stores = topology.entry_stores.get(requirement.topic.name, ())
        if len(stores) != 1 or stores[0].name != requirement.topic.name:
            return None
        return stores[0].replicas, stores[0].min_insync_replicas, id(ends.tolerate)

    def all_stores(self, ends: RouteEnds) -> Iterator[ClusterStore]:
        """Yield the queues and topics at the ends. A design and Kafka also have them at standbys and on the way."""
        yield from self.stores.written(ends.requirement)
        if self.stores.are_designed:
            for broker in (*ends.publisher_standbys, *ends.subscriber_standbys, *self.between(ends)):
                yield from self.stores.of_entry(ends.requirement, broker)
        elif self.net.streams:
            yield from self.stores.behind_consumers(ends.requirement)
        elif self.stores.with_topics:
            for broker, names in self.stores.names_on_route(ends.everywhere()).items():
                yield from self.stores.named(broker, names)

    @cached_property
    def _relaying(self) -> RelayingClusters:
        return RelayingClusters(self.net)

    @cached_property
    def _losses(self) -> BrokerLosses:
        return BrokerLosses(self._topology)

    def _find_outages(self, tolerate: Tolerate | None) -> tuple[Outage, ...]:
        return tuple(declared_outages(replace(self._topology, tolerate=tolerate)))

    def tolerate_of(self, topic: Topic) -> Tolerate | None:
        """Return the failures that an entry must survive."""
        return topic.tolerate or self._default_tolerate

    def standbys(self, homes: Iterable[int], role: Role, tolerate: Tolerate | None) -> tuple[int, ...]:
        """Return the other brokers to which a declared failure moves the clients of some `homes`."""
        own = {*homes}
        standbys: set[int] = set()
        for home in own.intersection(self._topology.takeover):
            standbys.update(self.standbys_of(home, role, tolerate))
        return tuple(sorted(standbys - own))

    def _find_standbys(self, home: int, role: Role, tolerate: Tolerate | None) -> list[int]:
        """Return each target that is the first working one in some declared failure."""
        targets = targets_of(self._topology.takeover, home, role)
        standbys = []
        for position, target in enumerate(targets):
            down = (home, *targets[:position])
            if self._losses.tolerated(tolerate, down, up=target) or self._losses.colour(down, up=target):
                standbys.append(target)
        return standbys


def possible_steps(net: BridgedNetwork) -> Iterator[tuple[int, int, int]]:
    """Yield the tail, the head and the link of each arc, also at each standby address of its ends."""
    for arc in net.arcs:
        standbys = dict(net.topology.links[arc.link].alternatives)
        tails = (arc.tail, *standbys.get(arc.tail, ()))
        heads = (arc.head, *standbys.get(arc.head, ()))
        for tail, head in product(tails, heads):
            yield tail, head, arc.link


class RelayingClusters:
    """The clusters of one topology that can pass on what they receive."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._takeover = net.topology.takeover
        self._reached_from = cache(self._find_reached)
        self._heads: dict[int, set[int]] = defaultdict(set)
        self._tails: dict[int, set[int]] = defaultdict(set)
        for tail, head, _ in possible_steps(net):
            self._heads[tail].add(head)
            self._tails[head].add(tail)
        self._relaying = {
            broker for broker in declared_members(net.topology) if self._heads[broker] and self._tails[broker]
        }
        # A message that returns from a dead end is new only under another name, and MirrorMaker returns none.
        may_rename = any(
            entry.add or entry.strip or entry.to for link in net.topology.links for entry in link.filters or ()
        )
        if not may_rename or net.topology.forwarding.prefixes_copies:
            self._relaying = {broker for broker in self._relaying if len(self._heads[broker] | self._tails[broker]) > 1}

    def of(self, requirement: Requirement, *, with_ends: bool = False) -> list[int]:
        """Return the clusters between the ends of a requirement. Those of its own clients count as ends.

        `with_ends` adds an end that may lie on the route of another publisher or subscriber.
        """
        subscribers = [subscriber.broker for subscriber in requirement.subscribers]
        between = set(self._relaying)
        for ends in (set(requirement.publishers), set(subscribers)):
            if len(ends) == 1 or not with_ends:
                between -= ends
        if between:
            between &= self._reachable(requirement.publishers, "publishers")
            between &= self._reachable(subscribers, "subscribers")
        return sorted(between)

    def _reachable(self, homes: Iterable[int], role: Role) -> set[int]:
        """Return the relaying clusters that some publishers reach, or that reach some subscribers."""
        own = [*homes]
        if len(own) > _FEW_HOMES:
            return self._find_reached(role, *own)
        return set[int]().union(*(self._reached_from(role, home) for home in own))

    def _find_reached(self, role: Role, *homes: int) -> set[int]:
        neighbours = self._heads if role == "publishers" else self._tails
        servers = {server for home in homes for server in (home, *targets_of(self._takeover, home, role))}
        return self._relaying.intersection(reachable(servers, neighbours.__getitem__))


class Situation(NamedTuple):
    """An outage, and the colour that declares it.

    With `moves`, it applies only to the stores that clients use once ``takeover`` has moved them.
    """

    outage: Outage
    colour: Colour | None = None
    moves: Moves = NO_MOVES


NORMAL = Situation(Outage())


def situations_of(net: BridgedNetwork) -> list[Situation]:
    """Return normal operation, the colours in which a member or broker fails, and then the tolerated failures."""
    topology = net.topology
    situations = [NORMAL]
    for colour in topology.colours:
        if not colour.incomplete and (colour.failed_members or colour.failed_brokers):
            outage = exact_outage(frozenset(colour.failed_members))
            if colour.failed_members:
                situations.append(Situation(outage, colour))
            if moves := _moves(net, colour.failed_brokers):
                situations.append(Situation(outage, colour, moves))
    for case in (topology.tolerate or Tolerate()).cases:
        outage = outage_of(topology, case)
        if case.brokers.most or outage.groups:
            situations.append(Situation(outage))
            situations += _tolerated_takeovers(net, outage, case.brokers)
    return situations


def _moves(net: BridgedNetwork, failed: tuple[int, ...]) -> Moves:
    """Return the broker that takes over the clients of each failed one. Clients without any stay where they are."""
    if not net.topology.takeover:
        return NO_MOVES
    return scenario_of(net, brokers=failed).moved.without_exempt()


def _tolerated_takeovers(net: BridgedNetwork, outage: Outage, brokers: FailureLimit) -> Iterator[Situation]:
    """Yield a situation for each tolerated failure that moves clients. The rest of `outage` may follow it."""
    topology, membership = net.topology, net.membership
    for home, entry in topology.takeover.items():
        # Clients move to a target once the targets before it have failed too.
        preferred = (targets[:position] for _, targets in entry.by_noun() for position in range(len(targets)))
        for skipped in dict.fromkeys(preferred):
            failed = tuple(topology.with_hosted((home, *skipped)))
            _, members = membership.failing(failed, ())
            run = {broker for member in members for broker in membership.set_of[member].brokers}
            standalone = tuple(broker for broker in failed if broker not in run)
            already_failed = processes_of(topology, standalone).union(members)
            are_tolerated = len(already_failed) <= brokers.most and all(map(brokers.allows, failed))
            if (outage.groups or are_tolerated) and (moves := _moves(net, failed)):
                yield Situation(outage._replace(brokers=brokers.most, given=already_failed), None, moves)


class StoreAvailability(CrossCheck):
    """Decides each distinct store once, and has the solver confirm it. Methods raise `ReplayError` if it disagrees."""

    def __init__(self, topology: Topology, engines: Engines, queries: Queries) -> None:
        super().__init__(engines, queries)
        self._clusters = topology.clusters
        self._declared = declared_outages(topology)
        self._depending: dict[Hashable, bool] = {}
        self._placements: dict[Hashable, CopyPlacement] = {}
        self._failures: dict[tuple[CopyPlacement, int, int, Outage], MemberFailure | None] = {}
        self._confirmed: set[tuple[StoreQuery, bool]] = set()

    def placement(self, held: ClusterStore) -> CopyPlacement:
        """Return where the copies of a store may lie."""
        key = held.placement_key
        if key not in self._placements:
            self._placements[key] = placement_of(self._clusters[held.cluster], held.store)
        return self._placements[key]

    def unknown(self, held: ClusterStore) -> str:
        """Return which fact about a store the input does not show, or an empty string."""
        if held.store.copies is None:
            return phrase("store-copies-unknown")
        if held.store.needs is None:
            return phrase("store-needs-unknown")
        if not self._clusters[held.cluster].is_size_known:
            return phrase("cluster-size-unknown")
        racks = held.store.racks
        has_unknown_racks = racks is not None and not held.store.zones and (bool(racks.label) or not racks.is_known)
        return phrase("store-racks-unknown") if has_unknown_racks and self._depends_on_racks(held) else ""

    def _depends_on_racks(self, held: ClusterStore) -> bool:
        """Return whether a declared failure stops a store, but would not if its racks matched the failure groups."""
        if held.kind not in self._depending:
            placement = self.placement(held)
            self._depending[held.kind] = self._stops(held, placement) and not self._stops(held, self._best(placement))
        return self._depending[held.kind]

    def _best(self, placement: CopyPlacement) -> CopyPlacement:
        """Return the placement whose racks are the members that fail together."""
        together = [group.names for outage in self._declared for group in outage.groups]
        together += (outage.given for outage in self._declared)
        holders = [name for zone in placement.zones for name in zone]
        return CopyPlacement(placement.members, racks_like(together, holders), are_racks=True)

    def _stops(self, held: ClusterStore, placement: CopyPlacement) -> bool:
        copies, needs = held.store.copies or 0, held.store.needs or 0
        return any(stopping_failure(placement, copies, needs, outage) is not None for outage in self._declared)

    def may_stop(self, held: ClusterStore, outage: Outage) -> bool:
        """Return whether an outage could stop a store about which something is `unknown`."""
        placement = self.placement(held)
        if held.store.needs == 0:
            return False
        if self._clusters[held.cluster].is_size_known:
            return most_failed(placement, outage) > 0
        return most_failed(placement, outage, can_grow=True) > 0 or bool(not placement.members and outage.brokers)

    def failure(self, held: ClusterStore, outage: Outage) -> MemberFailure | None:
        """Return a failure that stops a store about which nothing is `unknown`, or None if it stays writable."""
        placement, copies, needs = self.placement(held), held.store.copies, held.store.needs
        assert copies is not None
        assert needs is not None
        key = placement, copies, needs, outage
        if key not in self._failures:
            failure = stopping_failure(placement, copies, needs, outage)
            # A store that loses no copy and has enough needs no cross-check.
            if failure is not None or most_failed(placement, outage):
                self._confirm(held, shape_of(placement, copies, needs, outage), stops=failure is not None)
            self._failures[key] = failure
        return self._failures[key]

    def exposure(self, held: ClusterStore, outages: list[Outage]) -> HolderCounts:
        """Count the holders of a store that the worst of some outages fails."""
        store, placement = held.store, self.placement(held)
        plain = placement.of_holders(chain.from_iterable(placement.zones)) if placement.are_racks else placement
        failed = max(most_failed(plain, outage, can_grow=False) for outage in outages)
        grown = max(most_failed(plain, outage, can_grow=True) for outage in outages)
        if placement.are_racks:
            # More copies put more into each rack, so count the loss of the fewest copies that are enough.
            for copies in range(store.copies or placement.room, placement.room + 1):
                failed = max(most_copies_lost(placement, copies, outage) for outage in outages)
                if copies - failed >= (store.requested_needs or store.needs or 0):
                    break
        holders = frozenset(chain.from_iterable(placement.zones))
        parts = {group.names & holders for outage in outages for group in outage.groups} - {holders}
        return HolderCounts(
            holders=placement.room,
            failed=failed,
            failed_if_grown=grown,
            lacks_racks=store.racks is not None and self._depends_on_racks(held),
            has_two_groups=any(holders - part in parts for part in parts),
            noun=self._clusters[held.cluster].server_noun,
        )

    def _confirm(self, held: ClusterStore, shape: StoreQuery, *, stops: bool) -> None:
        if (shape, stops) not in self._confirmed:
            subject = phrase("in-stores-of", cluster=self._clusters[held.cluster].name)
            reduced = shape.reduced()
            if reduced != shape:
                self.relies_on(Trusted.REDUCED_NETWORK, [Property.FAULT_TOLERANCE])
            self._ask(subject, lambda: (self._open(reduced.script()).find() is not None) == stops)
            self._confirmed.add((shape, stops))
