"""Judges whether the routes of one requirement deliver, and whether they meet its budgets.

For each topic class and subscriber, the judgement compares four sets of publishers. Suppose that ``max_hops`` is 1:

    publisher   path to the subscriber                 required   possible   certain   within_hops   result
    a           one link                               yes        yes        yes       yes           delivers
    b           two links                              yes        yes        yes       no            too far
    c           one of two links that compete for it   yes        yes        no        no            diverted
    d           none                                   yes        no         no        no            blocked

Each set contains the next, so ``^`` is the difference.
`number` is the position of a subscriber in its requirement.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache, partial
from typing import NamedTuple

from momlint.analysers.bridged.choices.certainty import Diversion, located
from momlint.analysers.bridged.choices.guarantees import Guarantees, may_divert
from momlint.analysers.bridged.deliveries.confirming import MAX_CONFIRMED, SolverShare
from momlint.analysers.bridged.deliveries.kept_copies import long_copies, may_keep_long_copy
from momlint.analysers.bridged.deliveries.stopped_clients import (
    StoppedClient,
    refused_names,
    refused_reader,
)
from momlint.analysers.bridged.deliveries.violations import MAX_EXAMPLES, DeliveryVerdict, Lost, Trip, subset_of
from momlint.analysers.bridged.matching.patterns import Tokens, TooLarge, TopicSets, whole
from momlint.analysers.bridged.model.delays import Time, time_limit
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.model.topic_subsets import TopicSubset
from momlint.analysers.bridged.search.arrivals import bit_set, members_of, origins_at
from momlint.analysers.bridged.search.following import Followed
from momlint.analysers.bridged.search.states import Path
from momlint.analysers.bridged.search.topic_class import BrokerTopic
from momlint.analysers.bridged.solver.cross_check import ArrivalClaim, CrossCheck
from momlint.findings.routes import DetailedRoutes
from momlint.findings.verdict import Property

#: Consecutive requirements often have the same thousands of publishers.
_publisher_set = lru_cache(maxsize=1)(bit_set)
#: For this many pairs of a class and a subscriber that has lost all its routes, a baseline learns the lost topics.
_MAX_DETAILS = 20_000


class _Publishers(NamedTuple):
    """How the publishers of one topic class fare on their way to one subscriber."""

    #: Those that must deliver.
    required: int
    #: Those that deliver under some of the choices that brokers make at run time.
    possible: int
    #: Those that deliver under all choices.
    certain: int
    #: Those that also meet ``max_hops``.
    within_hops: int


@dataclass
class _Claims:
    """The graph engine's results for one class, which the solver confirms."""

    #: For a set of publishers, the spots of each subscriber that it reaches within ``max_hops``.
    delivered: dict[int, list[list[BrokerTopic]]] = field(default_factory=dict)
    #: Examples of routes that lose the class.
    lost: list[ArrivalClaim] = field(default_factory=list)
    #: Examples of routes that deliver it only beyond ``max_hops``.
    too_far: list[ArrivalClaim] = field(default_factory=list)


class _ClassReach:
    """Answers which publishers of one class reach a subscriber, and over which path."""

    def __init__(self, net: BridgedNetwork, followed: Followed, max_hops: int | None) -> None:
        self._followed = followed
        self._max_hops = max_hops
        #: What arrives under every run-time choice, or None if no choice affects the class.
        self.guarantees: Guarantees | None = None
        #: A number of links that suffices for each delivery within ``max_hops``.
        self.sufficient_hops = max_hops
        if may_divert(net, followed.topic_class):
            self.guarantees = Guarantees(net, followed.arrivals, followed.accepted)
            self._certain = self.guarantees.origins()
            self._certain_within_hops = self.guarantees.origins(max_hops)
        elif max_hops is not None:
            self._spots_within_hops, self.sufficient_hops = followed.arrivals.within(max_hops)

    def publishers(self, number: int, required: int) -> _Publishers:
        """Return how the `required` publishers of a subscriber fare."""
        spots = self._followed.accepted.get(number, [])
        possible = required & origins_at(self._followed.arrivals.spots, spots)
        certain = within_hops = possible
        if self.guarantees is not None:
            certain = required & self._certain.get(number, 0)
            within_hops = required & self._certain_within_hops.get(number, 0)
        elif self._max_hops is not None:
            within_hops = required & origins_at(self._spots_within_hops, spots)
        return _Publishers(required, possible, certain, within_hops)

    def path(self, source: int, number: int) -> Path:
        """Return the shortest path from a publisher to a subscriber, under the worst choices."""
        if self.guarantees is not None:
            return self.guarantees.needed_path(source, number)
        return self._followed.arrivals.paths_from(source).to_nearest(self._followed.accepted[number])


class RequiredRoutes:
    """Adds the violated routes of one requirement to a verdict.

    `connected` takes the requirement's key and a broker, and returns the publishers that must reach that broker.
    """

    def __init__(
        self,
        requirement: Requirement,
        verdict: DeliveryVerdict,
        cross_check: CrossCheck | None,
        share: SolverShare,
        connected: Callable[[str, int], int] | None,
    ) -> None:
        self._requirement = requirement
        self._verdict = verdict
        self._cross_check = cross_check
        self._share = share
        self._name = requirement.topic.name
        self._has_late_example = False
        self._worst_time: Time = 0
        #: The topics of the class that is being judged. Saturation has no classes.
        self._subset: TopicSubset | None = None
        self._skipped_pairs = 0
        #: ``max_latency_ms`` in the topology's unit of time, if the requirement has it.
        self.latency_budget = time_limit(verdict.net, requirement.topic)
        #: Whether a budget is undecided for some class.
        self.is_unmeasured = False
        #: Whether the topic classes were too many or a name kept growing, so that `saturate` must decide a route.
        self.needs_saturation = False
        #: The number of exempt routes.
        self.exempt = 0
        publishers = _publisher_set(requirement.publishers)
        #: For each subscriber, the publishers that must reach it.
        self._required = [publishers] * len(requirement.subscribers)
        if connected:
            for number, subscriber in enumerate(requirement.subscribers):
                own_broker = 1 << subscriber.broker
                required = publishers & (connected(self._name, subscriber.broker) | own_broker)
                if required != publishers:
                    self._required[number] = required
                    self.exempt += (publishers ^ required).bit_count()
        #: The subscribers with a route that has delivered every class so far.
        self._open = {number for number, required in enumerate(self._required) if required}

    def judge(self, followed: Followed, *, is_final: bool) -> None:
        """Record the routes that lose a class or exceed a budget for it.

        The search stops at a topic that a loop keeps lengthening. Such a class counts as lost only if `is_final`.
        """
        self._subset = subset_of(self._verdict.net, followed)
        reach = _ClassReach(self._verdict.net, followed, self._requirement.topic.max_hops)
        may_arrive_later = bool(followed.arrivals.search.growth) and not is_final
        claims = _Claims()
        certain: dict[int, int] = {}
        within_hops: dict[int, int] = {}
        optional: dict[int, int] = {}
        for number in self._subscribers_to_judge(followed):
            spots = followed.accepted.get(number, [])
            publishers = reach.publishers(number, self._required[number] & followed.publishers)
            certain[number] = publishers.certain
            within_hops[number] = publishers.within_hops
            if publishers.within_hops:
                claims.delivered.setdefault(publishers.within_hops, []).append(spots)

            lost = publishers.required ^ publishers.certain
            if lost and may_arrive_later:
                self.needs_saturation = True
            elif lost:
                self._record_diverted(followed, number, publishers.possible ^ publishers.certain, reach.guarantees)
                self._record_blocked(followed, number, publishers.required ^ publishers.possible)
                source = next(members_of(lost))
                if len(claims.lost) < MAX_CONFIRMED and source in followed.arrivals.senders:
                    claims.lost.append(ArrivalClaim((source,), (spots,), arrives=False))

            too_far = publishers.certain ^ publishers.within_hops
            if too_far:
                source = next(members_of(too_far))
                if self._record_too_far(number, too_far):
                    broker, _ = spots[0]
                    path = reach.path(source, number)
                    self._verdict.late.append(Trip.of_class(self._requirement, followed, source, broker, path))
                if len(claims.too_far) < MAX_CONFIRMED:
                    claims.too_far.append(ArrivalClaim((source,), (spots,), arrives=False))
            optional[number] = self._judge_optional_hops(followed, number, publishers.possible ^ publishers.certain)
        self._judge_latency(followed, certain)
        self._judge_kept_copies(followed, within_hops)
        if self._verdict.net.publishes_anything and any(optional.values()):
            # No requirement reports these routes as lost, and a choice may also leave them only a longer path.
            self._record_long_copies(followed, optional, self._requirement.topic.max_hops or 0)
        self._confirm(followed, reach, claims)

    def _judge_optional_hops(self, followed: Followed, number: int, publishers: int) -> int:
        """Record the `publishers` that reach a subscription only under some choices, and never within ``max_hops``.

        A rule limits such a route although nothing requires it. A required route already fails as lost. Return the
        other publishers, whose shortest path meets the limit.
        """
        limit = self._requirement.topic.max_hops
        if not publishers or limit is None or self._requirement.subscription is None:
            return 0
        net = self._verdict.net
        if net.publishes_anything and net.forks.has_fallback:
            # The shortest path may take a fallback from a working link. The search for long copies omits those.
            return publishers
        spots = followed.accepted[number]
        too_far = publishers & ~origins_at(followed.arrivals.within(limit)[0], spots)
        if too_far and self._record_too_far(number, too_far):
            source = next(members_of(too_far))
            path = followed.arrivals.paths_from(source).to_nearest(spots)
            self._verdict.late.append(Trip.of_class(self._requirement, followed, source, spots[0][0], path))
        return publishers ^ too_far

    def _subscribers_to_judge(self, followed: Followed) -> Iterable[int]:
        """Return all subscribers. Once there are enough examples, omit those for which a class can change nothing."""
        if len(self._verdict.lost) < MAX_EXAMPLES:
            return range(len(self._required))
        judged = {*self._open, *followed.accepted}
        if self._skipped_pairs <= _MAX_DETAILS:
            self._skipped_pairs += len(self._required) - len(judged)
            is_last = self._skipped_pairs > _MAX_DETAILS
            for number, required in enumerate(self._required):
                subscriber = self._requirement.subscribers[number]
                if is_last:  # A baseline then accepts all topics of the lost routes.
                    self._verdict.add_detail("MOM803", self._requirement, subscriber, required, subset=None)
                elif number not in judged and required & followed.publishers:
                    self._add_detail("MOM803", number, required & followed.publishers)
        return sorted(judged)

    def _add_detail(self, code: str, number: int, publishers: int) -> DetailedRoutes:
        subscriber = self._requirement.subscribers[number]
        return self._verdict.add_detail(code, self._requirement, subscriber, publishers, self._subset)

    def _confirm(self, followed: Followed, reach: _ClassReach, claims: _Claims) -> None:
        """Let the solver confirm the results for a class. Raises `ReplayError` if it disagrees."""
        if self._cross_check is None:
            return
        deliveries = []
        for origins, targets in claims.delivered.items():
            deliveries.append(ArrivalClaim(self._share.publishers(followed, origins, targets), targets, arrives=True))
        max_hops = self._requirement.topic.max_hops
        confirm = partial(self._share.confirm, self._verdict.net, followed, every_choice=reach.guarantees is not None)
        if max_hops is None:
            confirm([*deliveries, *claims.lost])
            return
        if not claims.too_far and reach.sufficient_hops is not None:
            # Fewer links make the query smaller, but the graph engine must not raise the limit.
            max_hops = min(reach.sufficient_hops, max_hops)
        confirm([*deliveries, *claims.too_far], max_hops)
        arriving_without_limit = [claim._replace(arrives=True) for claim in claims.too_far]
        confirm([*claims.lost, *arriving_without_limit])

    def saturate(self, net: BridgedNetwork) -> None:
        """Record the violations that the topic classes do not show, because they are endless. Raises `TooLarge`."""
        from momlint.analysers.bridged.search.saturation import Saturation, SaturationGoal

        requirement, self._subset = self._requirement, None
        saturation = Saturation(net, requirement._replace(never=(), readers=()))
        for source, topic, reached_goals in saturation.outcomes():
            publisher = 1 << source
            for number, subscriber in enumerate(requirement.subscribers):
                if not self._required[number] & publisher:
                    continue
                arrives = SaturationGoal("arrives", number)
                if arrives not in reached_goals:
                    already_lost = self._verdict.undelivered.get((self._name, subscriber), 0)
                    if not publisher & already_lost:
                        nearly = publisher if SaturationGoal("nears", number) in reached_goals else 0
                        self._record_loss(number, publisher, topic, nearly)
                elif SaturationGoal("timely", number) not in reached_goals and self._record_too_far(number, publisher):
                    path = saturation.path(source, topic, arrives)
                    self._verdict.late.append(Trip.of_topic(requirement, topic, source, subscriber.broker, path))

    def _judge_latency(self, followed: Followed, arriving: Mapping[int, int]) -> None:
        """Record which of the publishers that reach each subscriber exceed ``max_latency_ms`` for a class."""
        if self.latency_budget is None or not any(arriving.values()):
            return
        from momlint.analysers.bridged.deliveries.slow_routes import SlowRoutes

        verdict = self._verdict
        subscribers = self._requirement.subscribers
        try:
            slow = SlowRoutes(verdict.net, followed, arriving, self.latency_budget)
        except TooLarge:
            self.is_unmeasured = True
            return
        for number, publishers in slow.publishers.items():
            route = self._name, subscribers[number]
            verdict.too_slow[route] = verdict.too_slow.get(route, 0) | publishers
            self._add_detail("MOM601", number, publishers)
        if slow.publishers and slow.worst_time > self._worst_time:
            source, number, path = slow.worst_route()
            verdict.slowest[self._name] = Trip.of_class(
                self._requirement, followed, source, subscribers[number].broker, path
            )
            self._worst_time = slow.worst_time
        if self._cross_check is not None:
            slow.confirm(self._cross_check, self._share)

    def _judge_kept_copies(self, followed: Followed, routes: Mapping[int, int]) -> None:
        """Record the routes on which deduplication may drop the short copy, and keep one beyond ``max_hops``."""
        net = self._verdict.net
        limit = self._requirement.topic.max_hops
        if limit is None or not may_keep_long_copy(
            net, followed, limit, has_time_limit=self.latency_budget is not None
        ):
            return
        self._record_long_copies(followed, routes, limit)

    def _record_long_copies(self, followed: Followed, routes: Mapping[int, int], limit: int) -> None:
        """Record the routes on which some choices and some order of arrival leave only copies beyond a hop limit."""
        net = self._verdict.net
        if self._cross_check is not None:
            self._cross_check.graph_alone(Property.BUDGETS)
        try:
            for source, number, path in long_copies(net, followed, routes, limit, self.latency_budget):
                if self._record_too_far(number, 1 << source):
                    broker = self._requirement.subscribers[number].broker
                    self._verdict.late.append(Trip.of_class(self._requirement, followed, source, broker, path))
        except TooLarge:
            self.is_unmeasured = True

    def _record_diverted(self, followed: Followed, number: int, publishers: int, guarantees: Guarantees | None) -> None:
        """Record publishers from which a class reaches a subscriber only under some choices."""
        if publishers and guarantees is not None:
            diversion = guarantees.diversion(next(members_of(publishers)), number)
            self._record_loss(number, publishers, followed.topic_class.example, diversion=diversion)

    def _record_blocked(self, followed: Followed, number: int, publishers: int) -> None:
        """Record publishers from which no link brings a class under a name that satisfies a subscriber."""
        subscriber = self._requirement.subscribers[number]
        topic_class = followed.topic_class
        spots = followed.arrivals.spots
        nearby = [(at, name) for at, name in spots if at == subscriber.broker] if subscriber.queue else []
        reader = subscriber.reader
        if publishers and reader is not None:
            net = self._verdict.net
            requirement = self._requirement
            for name, refused in refused_names(net, requirement, followed, reader.broker, publishers):
                refusal = refused_reader(net, requirement.topic, reader, net.language.text(name))
                self._record_loss(number, refused, topic_class.example, refusal=refusal)
                publishers ^= refused
        for spot in nearby:
            diversion = _inlet_diversion(self._verdict.net, self._requirement, subscriber, topic_class.called(spot[1]))
            diverted = publishers & spots[spot]
            if diversion is not None and diverted:
                self._record_loss(number, diverted, topic_class.example, diversion=diversion)
                publishers ^= diverted
        if publishers:
            self._record_loss(number, publishers, topic_class.example, origins_at(spots, nearby))

    def _record_loss(
        self,
        number: int,
        publishers: int,
        topic: Tokens,
        nearly: int = 0,
        diversion: Diversion | None = None,
        refusal: StoppedClient | None = None,
    ) -> None:
        """Record that a topic from some publishers misses a subscriber. See `Lost` for the other arguments."""
        verdict = self._verdict
        subscriber = self._requirement.subscribers[number]
        before = verdict.undelivered.get((self._name, subscriber), 0)
        after = verdict.undelivered[self._name, subscriber] = before | publishers
        if after == self._required[number]:
            self._open.discard(number)
        detail = self._add_detail("MOM803", number, publishers)
        if after != before or len(verdict.lost) < MAX_EXAMPLES:
            loss = Lost(self._requirement, subscriber, publishers, topic, nearly, diversion, refusal, detail)
            verdict.lost.append(loss)

    def _record_too_far(self, number: int, publishers: int) -> bool:
        """Record the publishers whose first copy needs too many links. Return whether an example is still needed."""
        verdict = self._verdict
        subscriber = self._requirement.subscribers[number]
        verdict.too_far[self._name, subscriber] = verdict.too_far.get((self._name, subscriber), 0) | publishers
        self._add_detail("MOM602", number, publishers)
        is_first = not self._has_late_example
        self._has_late_example = True
        return is_first


def _inlet_diversion(
    net: BridgedNetwork, requirement: Requirement, subscriber: Subscriber, name: Tokens
) -> Diversion | None:
    """Return the choice that may bring a message with this name from the subscriber's broker to its queue, or None.

    A queue's *inlet* lists the filters that select its messages. The ``conditional`` ones apply only if the broker
    chooses this queue.
    """
    queue = subscriber.queue
    if queue is None or not queue.inlet.conditional:
        return None
    sets, arriving = TopicSets(net.language), requirement.arriving(net, subscriber.broker)
    if arriving is not None and not sets.matches(whole(arriving), name):
        return None
    for filters in queue.inlet.conditional:
        for text, denies, cause in filters:
            if sets.matches(whole(net.language.filter(text, queue.inlet.syntax)), name):
                if not denies:
                    return located(cause, queue.place)
                break
    return None
