"""Checks requirements against a bridged topology, in normal operation or after failures.

A requirement can be violated in three ways: a topic does not arrive, it exceeds ``max_hops`` or ``max_latency_ms``, or
it reaches a broker or client that ``never`` forbids. `check_requirements` follows each topic class of a requirement and
records the violations in a `DeliveryVerdict`.

A requirement with clients is decided between their end nodes. If it fails, it is checked again between their brokers.
That separates the faults of the clients' links from the others, which all clients of a broker share.

A route is a pair of a publisher and a subscriber. A spot is a broker together with the topic name there. A set of
publishers is an integer with one bit per broker, and `number` is the position of a subscriber in its requirement.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache, partial
from itertools import islice
from typing import NamedTuple

from momlint.analysers.bridged.choices.certainty import Diversion
from momlint.analysers.bridged.choices.guarantees import Guarantees, may_divert
from momlint.analysers.bridged.choices.inlet_choices import inlet_diversion
from momlint.analysers.bridged.deliveries.confirming import MAX_CONFIRMED, SolverShare
from momlint.analysers.bridged.deliveries.kept_copies import long_copies, may_keep_long_copy
from momlint.analysers.bridged.deliveries.stopped_clients import (
    StoppedClient,
    refused_names,
    refused_reader,
    stopped_clients,
)
from momlint.analysers.bridged.matching.patterns import Tokens, TooLarge
from momlint.analysers.bridged.model.delays import Time, time_limit
from momlint.analysers.bridged.model.end_nodes import EndNodes, EndToEnd
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.moves import NO_MOVES, Moves
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber, requirements_of
from momlint.analysers.bridged.model.time_limits import RequirementLimits
from momlint.analysers.bridged.search.arrivals import FewestLinkPaths, bit_set, members_of
from momlint.analysers.bridged.search.classes import Rewritten
from momlint.analysers.bridged.search.following import Followed, Follower, with_demand
from momlint.analysers.bridged.search.states import Path, Spot
from momlint.analysers.bridged.solver.cross_check import ArrivalClaim, CrossCheck
from momlint.base.errors import ReplayError
from momlint.findings.verdict import Property, Trusted
from momlint.model.topology.resolved_clients import ClientEnd

#: The number of examples of each kind. Beyond it, `DeliveryVerdict.lost` grows only for routes without an example.
MAX_EXAMPLES = 200
#: Consecutive requirements often have the same thousands of publishers.
_publisher_set = lru_cache(maxsize=1)(bit_set)


class Lost(NamedTuple):
    """A topic that does not get from a set of `publishers` to a subscriber.

    - `nearly`: the publishers whose message reaches the subscriber's broker, but not its queue.
    - `diversion`: the run-time choice to blame, if the topic arrives under other choices.
    - `refusal`: the subscribing client, if the topic arrives under a name that it may not read.
    """

    requirement: Requirement
    subscriber: Subscriber
    publishers: int
    topic: Tokens
    nearly: int
    diversion: Diversion | None = None
    refusal: StoppedClient | None = None


class Trip(NamedTuple):
    """A copy that violates a requirement. It is published as `topic` at `source` and arrives as `name` at `broker`.

    `relay` is the topology of `path`, if that differs from the verdict's because an address has another pick.
    `reader` is the forbidden client at `broker`, if it is not the broker itself that is forbidden.
    """

    requirement: Requirement
    source: int
    broker: int
    topic: Tokens
    name: Tokens
    path: Path
    relay: Relay | None = None
    reader: ClientEnd | None = None

    @property
    def route(self) -> tuple[str, int | ClientEnd]:
        """Return the key of a forbidden copy in `DeliveryVerdict.leaked`."""
        return self.requirement.topic.name, self.reader or self.broker


@dataclass
class DeliveryVerdict:
    """The result of `check_requirements`. `relay` is the topology with the subscribers as demand.

    `routes` counts the pairs of a publisher and a subscriber that must deliver, and `disconnected` the exempt ones.
    `undelivered`, `too_far` and `leaked` hold the set of publishers for each violated route, by topic name and
    subscriber or forbidden broker or client. `lost`, `late` and `forbidden` hold examples of them. A client whose
    rights are unknown is in `leaked` if a copy reaches its broker. `stopped` has the clients with a faulty link.
    `too_slow` is like `too_far` for ``max_latency_ms``, and `slowest` has the worst such copy of each requirement.
    `cut_beyond` is like `undelivered` for the routes that get MOM510.
    """

    relay: Relay
    routes: int = 0
    disconnected: int = 0
    undelivered: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    too_far: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    leaked: dict[tuple[str, int | ClientEnd], int] = field(default_factory=dict)
    lost: list[Lost] = field(default_factory=list)
    late: list[Trip] = field(default_factory=list)
    forbidden: list[Trip] = field(default_factory=list)
    stopped: dict[tuple[str, str, str], StoppedClient] = field(default_factory=dict)
    too_slow: dict[tuple[str, Subscriber], int] = field(default_factory=dict)
    slowest: dict[str, Trip] = field(default_factory=dict)
    cut_beyond: dict[tuple[str, Subscriber], int] = field(default_factory=dict)

    def stops(self, key: str, client: ClientEnd | None) -> bool:
        """Return whether the link of a client loses messages of a requirement. None stands for a broker."""
        return client is not None and (key, client.role, client.name) in self.stopped

    @property
    def violated(self) -> set[str]:
        """Return the keys of the requirements with any violation."""
        kinds = self.undelivered, self.too_far, self.too_slow, self.leaked, self.stopped, self.cut_beyond
        return {route[0] for routes in kinds for route in routes}


def check_requirements(
    relay: Relay,
    cross_check: CrossCheck | None = None,
    *,
    moved: Moves = NO_MOVES,
    connected: Callable[[str, int], int] | None = None,
    requirements: Sequence[Requirement] | None = None,
    undecided: list[str] | None = None,
    follower: Follower | None = None,
    into: DeliveryVerdict | None = None,
    with_filters: bool = True,
    limits: RequirementLimits | None = None,
) -> DeliveryVerdict:
    """Check delivery, the budgets and ``never``. Raises `TooLarge`, or `ReplayError` if the engines disagree.

    - `moved` says where the clients of the failed brokers are.
    - `connected` returns the set of publishers that must reach a broker, given a requirement's key and the broker.
    - `requirements` defaults to the entries of ``topics``.
    - `undecided` collects the keys of the requirements that are too large, so that the others are still checked.
    - `follower` is an existing index of the topology for the same subscribers.
    - `into` is an empty verdict to fill, so that the caller keeps the violations found before a time limit.
    - `with_filters` lets the solver check the link filters that ``never`` depends on.
    - `limits` gives each requirement its own time limit. Overdue ones are left out.
    """
    everything = requirements_of(relay) if requirements is None or relay.has_demand_links else requirements
    chosen = everything if requirements is None else requirements
    if moved:
        chosen = [requirement.moved(moved) for requirement in chosen]
        everything = [requirement.moved(moved) for requirement in everything] if relay.has_demand_links else chosen
    chosen = [requirement.with_picks() for requirement in chosen]
    verdict = into or DeliveryVerdict(relay)
    verdict.relay = with_demand(relay, everything)
    share, limits = SolverShare(relay, cross_check, with_filters=with_filters), limits or RequirementLimits()

    def indexes(follower: Follower) -> tuple[Follower, Follower, _ClientRoutes]:
        # If the subscriptions are not all known, a client of a forbidden broker may create demand.
        is_eager = relay.topology.partial_topics and follower.relay.asks
        eager = Follower(replace(relay, wanted=()), chosen) if is_eager else follower
        return follower, eager, _ClientRoutes(verdict.relay, chosen, cross_check, connected)

    def run(requirement: Requirement, follower: Follower, eager: Follower, clients: _ClientRoutes) -> bool:
        check = _Check(requirement, verdict, cross_check, share, connected)
        if requirement.has_clients:
            check.run_with_clients(follower, eager, *clients.check(requirement))
        else:
            check.run(follower, eager)
        return True

    shared = indexes(follower or Follower(verdict.relay, chosen))
    for requirement in chosen:
        key = requirement.topic.name
        try:
            if key not in limits.overdue and not limits.attempt(partial(run, requirement, *shared), key):
                shared = indexes(Follower(verdict.relay, chosen))  # The timeout may have left them half filled.
        except TooLarge:
            if undecided is None:
                raise
            undecided.append(key)
    return verdict


class _ClientRoutes:
    """Checks delivery between the end nodes of some requirements. The arguments are those of `check_requirements`."""

    def __init__(
        self,
        relay: Relay,
        requirements: Sequence[Requirement],
        cross_check: CrossCheck | None,
        connected: Callable[[str, int], int] | None,
    ) -> None:
        self._ends = EndNodes(relay, requirements)
        self._cross_check, self._connected = cross_check, connected
        self._share = SolverShare(self._ends.relay, cross_check)

    @cached_property
    def _follower(self) -> Follower:
        return Follower(self._ends.relay, [routes.requirement for routes in self._ends.routes.values()])

    def check(self, requirement: Requirement) -> tuple[EndToEnd, DeliveryVerdict]:
        """Return the end nodes of a requirement, and the verdict between them. Raises `TooLarge`."""
        routes, verdict = self._ends.routes[requirement.topic.name], DeliveryVerdict(self._ends.relay)
        connected = None if self._connected is None else routes.connected(self._connected)
        check = _Check(routes.requirement, verdict, self._cross_check, self._share, connected)
        check.run(self._follower, self._follower)
        return routes, verdict


class _Check:
    """Adds the results for one requirement to a verdict, one class at a time."""

    def __init__(
        self,
        requirement: Requirement,
        verdict: DeliveryVerdict,
        cross_check: CrossCheck | None,
        share: SolverShare,
        connected: Callable[[str, int], int] | None,
    ) -> None:
        self._requirement, self._verdict, self._cross_check, self._share = requirement, verdict, cross_check, share
        self._name = requirement.topic.name
        self._never = requirement.never
        self._has_late_example = False
        self._time_limit = time_limit(verdict.relay, requirement.topic)
        self._worst_time: Time = 0
        #: Set if the latency of a class is undecided. The other checks still finish.
        self._is_unmeasured = False
        #: Set if the search stopped at a topic that a loop keeps remapping. `_saturate` then decides the rest.
        self._may_arrive_later = self._may_leak_later = False
        publishers = _publisher_set(requirement.publishers)
        #: For each subscriber, the publishers that must reach it.
        self._required = [publishers] * len(requirement.subscribers)
        exempt = 0
        if connected:
            for number, subscriber in enumerate(requirement.subscribers):
                required = publishers & (connected(self._name, subscriber.broker) | 1 << subscriber.broker)
                if required != publishers:
                    self._required[number] = required
                    exempt += (publishers ^ required).bit_count()
        self._routes = requirement.routes - exempt
        verdict.disconnected += exempt
        #: The subscribers with a route that has delivered every class so far.
        self._open = {number for number, required in enumerate(self._required) if required}

    def run(self, follower: Follower, eager: Follower) -> None:
        """Check the requirement. `eager` follows it for ``never``. Raises `TooLarge`, and keeps what it has found."""
        requirement = self._requirement
        shares_classes = eager is follower and bool(requirement.subscribers)
        if requirement.subscribers:
            try:
                for followed in follower.follow(requirement):
                    self.delivery(followed, is_final=follower.relay.asks)
                    if shares_classes:
                        self.never(followed)
            except TooLarge:
                self._may_arrive_later, self._may_leak_later = True, shares_classes
        if self._may_arrive_later:
            self._saturate(follower.relay, requirement._replace(never=(), readers=()))
        self._verdict.routes += self._routes
        if requirement.forbids and not shares_classes:
            try:
                for followed in eager.follow(requirement):
                    self.never(followed)
            except TooLarge:
                self._may_leak_later = True
        if requirement.forbids and self._may_leak_later:
            self._saturate(eager.relay, requirement._replace(subscribers=()))
        if self._is_unmeasured:
            raise TooLarge
        if self._may_arrive_later and (follower.relay.has_choices or self._time_limit is not None):
            raise TooLarge  # Saturation shows that a message may arrive, but not that it must, or when.

    def run_with_clients(self, follower: Follower, eager: Follower, routes: EndToEnd, ends: DeliveryVerdict) -> None:
        """Like `run`, given the verdict between the end nodes. Only a violation there needs a second search."""
        # The subscribers split the classes whose examples identify the findings about ``never``.
        if not (ends.violated or self._requirement.forbids):
            self._requirement = self._requirement._replace(subscribers=())
        self.run(follower, eager)
        if ends.undelivered:
            verdict = self._verdict
            stopped = [*stopped_clients(routes, follower.relay)]
            for client in stopped:
                verdict.stopped.setdefault(client.key, client)
            if not stopped and self._name not in verdict.violated:
                raise ReplayError(f"`{self._name}` misses a client, but no link loses it on replay")

    def _saturate(self, relay: Relay, requirement: Requirement) -> None:
        """Record the violations that the topic classes do not show, because they are endless. Raises `TooLarge`."""
        from momlint.analysers.bridged.search.saturation import Saturation, SaturationGoal

        verdict, saturation = self._verdict, Saturation(relay, requirement)

        def trip(source: int, topic: Tokens, broker: int, goal: SaturationGoal) -> Trip:
            path = saturation.path(source, topic, goal)
            cut, add = path[-1].topic if path else Rewritten()
            return Trip(self._requirement, source, broker, topic, name=(*add, *topic[cut:]), path=path)

        for source, topic, goals in saturation.outcomes():
            publisher = 1 << source
            for number, subscriber in enumerate(requirement.subscribers):
                key, arrives = (self._name, subscriber), SaturationGoal("arrives", number)
                if not self._required[number] & publisher or {arrives, SaturationGoal("timely", number)} <= goals:
                    continue
                if arrives in goals and self._delay(number, publisher):
                    verdict.late.append(trip(source, topic, subscriber.broker, arrives))
                elif arrives not in goals and publisher & ~verdict.undelivered.get(key, 0):
                    nearly = publisher if SaturationGoal("nears", number) in goals else 0
                    self._lose(number, publisher, topic, nearly)
            for goal in sorted(goal for goal in goals if goal.kind == "leaks"):
                leaked = verdict.leaked.get((self._name, goal.target), 0)
                if publisher & ~(leaked | self._exempt(goal.target)):
                    verdict.leaked[self._name, goal.target] = leaked | publisher
                    verdict.forbidden.append(trip(source, topic, goal.target, goal))
            for goal in sorted(goal for goal in goals if goal.kind == "read"):
                reader = requirement.readers[goal.target]
                if self._expose(reader, publisher):
                    verdict.forbidden.append(trip(source, topic, reader.broker, goal)._replace(reader=reader))
        if self._cross_check is not None:
            self._cross_check.skip(f"the delivery of `{self._requirement.topic.name}` through a loop that remaps it")

    def delivery(self, followed: Followed, *, is_final: bool) -> None:
        """Record the routes that lose a class or exceed a budget for it.

        The search stops at a topic that keeps growing. Such a class counts as lost only if the search `is_final`.
        """
        arrivals, limit = followed.arrivals, self._requirement.topic.max_hops
        relay = self._verdict.relay
        guarantees = Guarantees(relay, arrivals, followed.accepted) if may_divert(relay, followed.found) else None
        if guarantees is None:
            near, hops = (arrivals.spots, None) if limit is None else arrivals.within(limit)
        else:
            certain, certainly_near, hops = guarantees.origins(), guarantees.origins(limit), limit
        needs_examples = len(self._verdict.lost) < MAX_EXAMPLES
        # The results that the solver cross-checks. `delivered` maps a set of publishers to the targets that it reaches.
        delivered: dict[int, list[list[Spot]]] = {}
        absences: list[ArrivalClaim] = []
        delays: list[ArrivalClaim] = []
        arriving: dict[int, int] = {}
        within_hops: dict[int, int] = {}
        numbers = range(len(self._required)) if needs_examples else sorted({*self._open, *followed.accepted})
        for number in numbers:
            # Each set of publishers contains the next: `required` must deliver, `possible` deliver under some run-time
            # choices, `arrived` under all choices, and `timely` also within `max_hops`.
            required, spots = self._required[number] & followed.publishers, followed.accepted.get(number, [])
            possible = required & _origins(arrivals.spots, spots)
            if guarantees is None:
                arrived = possible
                timely = possible if limit is None else required & _origins(near, spots)
            else:
                arrived, timely = required & certain.get(number, 0), required & certainly_near.get(number, 0)
            arriving[number], within_hops[number] = arrived, timely
            if timely:
                delivered.setdefault(timely, []).append(spots)
            if arrived != required and arrivals.search.growth and not is_final:
                self._may_arrive_later = True
            elif arrived != required:
                self._divert(followed, number, possible ^ arrived, guarantees)
                self._miss(followed, number, required ^ possible)
                source = next(members_of(required ^ arrived))
                if len(absences) < MAX_CONFIRMED and source in arrivals.senders:
                    absences.append(ArrivalClaim((source,), (spots,), arrives=False))
            if timely != arrived:
                source = next(members_of(arrived ^ timely))
                if self._delay(number, arrived ^ timely):
                    if guarantees is None:
                        path = arrivals.paths_from(source).to_nearest(spots)
                    else:
                        path = guarantees.needed_path(source, number)
                    self._verdict.late.append(self._trip(followed, source, spots[0][0], path))
                if len(delays) < MAX_CONFIRMED:
                    delays.append(ArrivalClaim((source,), (spots,), arrives=False))
        self._latency(followed, arriving)
        self._kept_copies(followed, within_hops)
        if self._cross_check is None:
            return
        deliveries = [
            ArrivalClaim(self._share.publishers(followed, origins, targets), targets, arrives=True)
            for origins, targets in delivered.items()
        ]
        confirm = partial(self._confirm, followed, every_choice=guarantees is not None)
        if limit is None:
            confirm([*deliveries, *absences])
        else:
            # Fewer links make the query smaller, but the graph engine must not raise the limit.
            confirm([*deliveries, *delays], limit if delays or hops is None else min(hops, limit))
            confirm([*absences, *(claim._replace(arrives=True) for claim in delays)])

    def _latency(self, followed: Followed, arriving: Mapping[int, int]) -> None:
        """Record which of the publishers that reach each subscriber exceed ``max_latency_ms`` for a class."""
        if self._time_limit is None or not any(arriving.values()):
            return
        from momlint.analysers.bridged.deliveries.slow_routes import SlowRoutes

        verdict, subscribers = self._verdict, self._requirement.subscribers
        try:
            slow = SlowRoutes(verdict.relay, followed, arriving, self._time_limit)
        except TooLarge:
            self._is_unmeasured = True
            return
        for number, publishers in slow.publishers.items():
            route = self._name, subscribers[number]
            verdict.too_slow[route] = verdict.too_slow.get(route, 0) | publishers
        if slow.publishers and slow.worst_time > self._worst_time:
            source, number, path = slow.worst_route()
            verdict.slowest[self._name] = self._trip(followed, source, subscribers[number].broker, path)
            self._worst_time = slow.worst_time
        if self._cross_check is not None:
            slow.confirm(self._cross_check, self._share)

    def _kept_copies(self, followed: Followed, routes: Mapping[int, int]) -> None:
        """Record those of some routes with a short path whose subscriber may keep a copy that exceeds ``max_hops``."""
        relay, limit = self._verdict.relay, self._requirement.topic.max_hops
        if limit is None or not may_keep_long_copy(relay, followed, limit, has_time_limit=self._time_limit is not None):
            return
        if self._cross_check is not None:
            self._cross_check.graph_alone(Property.BUDGETS)
        try:
            for source, number, path in long_copies(relay, followed, routes, limit, self._time_limit):
                if self._delay(number, 1 << source):
                    broker = self._requirement.subscribers[number].broker
                    self._verdict.late.append(self._trip(followed, source, broker, path))
        except TooLarge:
            self._is_unmeasured = True

    def _divert(self, followed: Followed, number: int, publishers: int, guarantees: Guarantees | None) -> None:
        """Record publishers from which a class reaches a subscriber only under some choices."""
        if publishers and guarantees is not None:
            diversion = guarantees.diversion(next(members_of(publishers)), number)
            self._lose(number, publishers, followed.found.example, 0, diversion)

    def _miss(self, followed: Followed, number: int, publishers: int) -> None:
        """Record publishers from which no link brings a class under a name that satisfies a subscriber."""
        subscriber, topic_class, spots = self._requirement.subscribers[number], followed.found, followed.arrivals.spots
        nearby = [spot for spot in spots if spot[0] == subscriber.broker] if subscriber.queue else []
        if publishers and (reader := subscriber.reader) is not None:
            relay, requirement = self._verdict.relay, self._requirement
            for name, refused in refused_names(relay, requirement, followed, reader.broker, publishers):
                refusal = refused_reader(relay, requirement.topic, reader, relay.language.text(name))
                self._lose(number, refused, topic_class.example, 0, refusal=refusal)
                publishers ^= refused
        for spot in nearby:
            diversion = inlet_diversion(self._verdict.relay, self._requirement, subscriber, topic_class.called(spot[1]))
            if diversion is not None and (diverted := publishers & spots[spot]):
                self._lose(number, diverted, topic_class.example, 0, diversion)
                publishers ^= diverted
        if publishers:
            self._lose(number, publishers, topic_class.example, _origins(spots, nearby))

    def _lose(
        self,
        number: int,
        publishers: int,
        topic: Tokens,
        nearly: int,
        diversion: Diversion | None = None,
        refusal: StoppedClient | None = None,
    ) -> None:
        """Record that a topic from some publishers misses a subscriber. See `Lost` for the other arguments."""
        verdict, subscriber = self._verdict, self._requirement.subscribers[number]
        before = verdict.undelivered.get((self._name, subscriber), 0)
        after = verdict.undelivered[self._name, subscriber] = before | publishers
        if after == self._required[number]:
            self._open.discard(number)
        if after != before or len(verdict.lost) < MAX_EXAMPLES:
            verdict.lost.append(Lost(self._requirement, subscriber, publishers, topic, nearly, diversion, refusal))

    def _delay(self, number: int, publishers: int) -> bool:
        """Record the publishers whose first copy needs too many links. Return whether an example is still needed."""
        verdict, subscriber = self._verdict, self._requirement.subscribers[number]
        verdict.too_far[self._name, subscriber] = verdict.too_far.get((self._name, subscriber), 0) | publishers
        is_first, self._has_late_example = not self._has_late_example, True
        return is_first

    def never(self, followed: Followed) -> None:
        """Record the copies of a class that ``never`` forbids."""
        if followed.dead_ends and self._cross_check is not None:
            self._cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.FORBIDDEN_DELIVERY])
        if self._requirement.readers:
            self._never_read(followed)
        if self._never:
            self._never_reached(followed)

    def _never_read(self, followed: Followed) -> None:
        """Record the copies of a class that a forbidden client may read, also at the publisher's own broker."""
        arrivals = followed.arrivals
        # The search stopped at a topic that keeps growing, so a later name may be readable.
        self._may_leak_later |= bool(arrivals.search.growth)
        claims: list[ArrivalClaim] = []
        for reader, spots in followed.readable.items():
            sources = arrivals.undropped(_origins(arrivals.spots, spots), spots)
            if sources:
                claims.append(ArrivalClaim((next(members_of(sources)),), (spots,), arrives=True))
                # A failure scenario reports only new publishers, so each of the first ones needs an example.
                for source in islice(members_of(self._expose(reader, sources)), MAX_EXAMPLES):
                    path = arrivals.shortest_path(source, spots)
                    trip = self._trip(followed, source, reader.broker, path)
                    self._verdict.forbidden.append(trip._replace(reader=reader))
            elif not arrivals.search.growth:
                claims.append(
                    ArrivalClaim(
                        self._share.publishers(followed, bit_set(arrivals.senders), [spots]), (spots,), arrives=False
                    )
                )
        self._confirm(followed, claims)

    def _expose(self, reader: ClientEnd, publishers: int) -> int:
        """Record the publishers whose messages a forbidden client may read, and return those that are new."""
        before = self._verdict.leaked.get((self._name, reader), 0)
        self._verdict.leaked[self._name, reader] = before | publishers
        return publishers & ~before

    def _exempt(self, forbidden: int) -> int:
        """Return the publishers that may reach a forbidden broker."""
        return bit_set(self._requirement.topic.exempt_publishers(forbidden))

    def _never_reached(self, followed: Followed) -> None:
        """Record the copies of a class that reach a forbidden broker from another one."""
        verdict, arrivals, owners = self._verdict, followed.arrivals, self._verdict.relay.owners
        leaking, paths = 0, dict[int, FewestLinkPaths]()
        claims: list[ArrivalClaim] = []
        for state, copy in enumerate(arrivals.search.copies):
            broker = owners[copy.broker]
            if broker not in self._never:
                continue
            sources = arrivals.undropped(arrivals.origins[state] & ~self._exempt(broker), [copy.spot])
            if not sources:
                continue
            leaking |= sources
            verdict.leaked[self._name, broker] = verdict.leaked.get((self._name, broker), 0) | sources
            source = next(members_of(sources))
            if len(claims) < MAX_CONFIRMED:
                claims.append(ArrivalClaim((source,), ([copy.spot],), arrives=True))
            if len(verdict.forbidden) < MAX_EXAMPLES:
                if source not in paths:
                    paths[source] = arrivals.paths_from(source)
                path = (
                    arrivals.shortest_path(source, [copy.spot]) if arrivals.has_race else paths[source].to_state(state)
                )
                # End the example where it first enters the forbidden broker.
                brokers_on_path = [owners[verdict.relay.arcs[step.arc].head] for step in path]
                length = brokers_on_path.index(broker) + 1
                verdict.forbidden.append(self._trip(followed, source, broker, path[:length]))
        if arrivals.search.growth and not leaking:
            # The search stopped at a topic that keeps growing, so a later name may leak.
            self._may_leak_later = True
        elif self._cross_check is not None:
            self._confirm(followed, [*claims, *self._contained(followed, bit_set(arrivals.senders) & ~leaking)])

    def _contained(self, followed: Followed, origins: int) -> Iterable[ArrivalClaim]:
        """Yield the claims that some origins reach no forbidden broker other than their own."""
        relay = self._verdict.relay
        owners, steps = relay.owners, followed.found.steps.values()
        entered = dict.fromkeys((relay.arcs[step.arc].head, step.topic) for outgoing in steps for step in outgoing)
        spots = [spot for spot in entered if owners[spot[0]] in self._never]
        if not spots:
            self._share.confirm_filters(followed)  # The link filters alone keep the class away.
            return
        inside = 0
        for broker, _ in spots:
            inside |= origins & self._exempt(owners[broker])
        if origins != inside:
            yield ArrivalClaim(self._share.publishers(followed, origins ^ inside, [spots]), (spots,), arrives=False)
        for origin in self._share.publishers(followed, inside, [spots]):
            if followed.found.steps[origin, Rewritten()]:
                others = [spot for spot in spots if not self._exempt(owners[spot[0]]) >> origin & 1]
                yield ArrivalClaim((origin,), (others,), arrives=False)

    def _trip(self, followed: Followed, source: int, broker: int, path: Path) -> Trip:
        topic_class = followed.found
        name = topic_class.called(path[-1].topic) if path else topic_class.example
        return Trip(self._requirement, source, broker, topic=topic_class.example, name=name, path=path)

    def _confirm(
        self, followed: Followed, claims: Sequence[ArrivalClaim], hops: int | None = None, *, every_choice: bool = False
    ) -> None:
        """Let the solver cross-check some claims. Raises `ReplayError` if it disagrees."""
        if claims and self._cross_check is not None:
            self._cross_check.requirement(self._verdict.relay, followed.found, claims, hops, every_choice=every_choice)


def _origins(reached: Mapping[Spot, int], spots: Iterable[Spot]) -> int:
    """Return the set of publishers that reach any of some spots."""
    origins = 0
    for spot in spots:
        origins |= reached.get(spot, 0)
    return origins
