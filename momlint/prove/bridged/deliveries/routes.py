"""Judges whether the routes of one requirement deliver, and whether they meet its budgets.

For each topic class and subscriber, `RequiredRoutes` compares four sets of publishers. Suppose that ``max_hops`` is 1:

    publisher   path to the subscriber                 required   possible   certain   within_hops   result
    a           one link                               yes        yes        yes       yes           delivers
    b           two links                              yes        yes        yes       no            too far
    c           one of two links that compete for it   yes        yes        no        no            diverted
    d           none                                   yes        no         no        no            blocked

Each set contains the next, so ``^`` is the difference. `long_copies` then finds the routes on which no single copy
meets all budgets, and `SlowRoutes` those that exceed ``max_latency_ms``. `SolverShare` selects what the solver
confirms. A subscriber is its position in the requirement, which the code calls `number`.

A set of publishers is an `int` with one bit for each broker, and `source` is the number of one broker. A mapping from
`int` to `int`, such as `routes`, gives that set for each subscriber. *Twins* are edge brokers that differ only in their
names.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache, partial
from itertools import islice, product
from math import inf
from typing import NamedTuple

from momlint.base.components import strong_components
from momlint.base.errors import TooLarge
from momlint.findings.routes import DetailedRoutes
from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.leaves import Leaves
from momlint.model.bridged.network import BridgedNetwork, Time, time_limit
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.topic_class import BrokerTopic, Path, Rewritten, TopicClass
from momlint.model.bridged.topic_sets import TopicSets, whole
from momlint.model.bridged.topic_subsets import TopicSubset
from momlint.prove.bridged.choices.certainty import (
    Diversion,
    Guarantees,
    RouteTimes,
    located,
    may_divert,
    unpicked_arcs,
)
from momlint.prove.bridged.confirm import OF_REQUIREMENTS, ArrivalClaim, CrossCheck
from momlint.prove.bridged.deliveries.violations import (
    MAX_EXAMPLES,
    DeliveryVerdict,
    Lost,
    StoppedClient,
    Trip,
    refused_names,
    refused_reader,
    subset_of,
)
from momlint.prove.bridged.graph.arrival_orders import components, meets_deduplication
from momlint.prove.bridged.graph.arrivals import Arrivals, Followed, LongPaths, bit_set, members_of, origins_at
from momlint.prove.bridged.graph.copies import Copy
from momlint.solvers.bridged.flow import Border, is_covered

#: Consecutive requirements often have the same thousands of publishers.
_publisher_set = lru_cache(maxsize=1)(bit_set)
#: For this many pairs of a class and a subscriber that has lost all its routes, a baseline learns the lost topics.
_MAX_DETAILS = 20_000

#: The solver confirms this many violations of each kind in one class, and everything that holds.
MAX_CONFIRMED = 3
#: The solver follows this many publishers, even if they are alike.
FEW_PUBLISHERS = 32
#: The solver checks the filters of this many arcs in total, and of more for each arc of the topology.
_MAX_BORDER, _MAX_BORDER_PER_ARC = 10_000, 3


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

    Call `judge` for each topic class, and then `saturate` if it `needs_saturation`.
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
        #: The pairs of a class and a subscriber that `_subscribers_to_judge` has omitted, for `_MAX_DETAILS`.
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
        # The publishers of each subscriber, for the budgets. `optional` has those from `_judge_optional_hops`.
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
        # A route that is too far must not arrive within the limit, but must arrive without one.
        confirm([*deliveries, *claims.too_far], max_hops)
        arriving_without_limit = [claim._replace(arrives=True) for claim in claims.too_far]
        confirm([*claims.lost, *arriving_without_limit])

    def saturate(self, net: BridgedNetwork) -> None:
        """Record the violations that the topic classes do not show, because they are endless. Raises `TooLarge`."""
        from momlint.prove.bridged.graph.renaming_loops import Saturation, SaturationGoal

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
        """Record publishers from which no link brings a class under a name that satisfies a subscriber.

        Each publisher gets the first cause that applies: the client may not read the name, a choice keeps the message
        from the queue, or the message does not arrive.
        """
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


def may_keep_long_copy(net: BridgedNetwork, followed: Followed, max_hops: int, *, has_time_limit: bool) -> bool:
    """Return whether a subscriber may get only one of several copies, of which one has more than `max_hops`."""
    has_two_names = has_time_limit and any(len(spots) > 1 for spots in followed.accepted.values())
    if not (has_two_names or meets_deduplication(net, followed.topic_class)):
        return False
    return bool(_far_targets(net, followed, max_hops))


def long_copies(
    net: BridgedNetwork, followed: Followed, routes: Mapping[int, int], max_hops: int, time_limit: Time | None
) -> Iterator[tuple[int, int, Path]]:
    """Yield the publisher, the subscriber and the path of each of some `routes` whose copy has too many hops.

    For example, a plant reaches the cloud directly and through a network. If both links to the cloud are
    ``deduplicated``, the cloud may keep the copy with two hops, which exceeds ``max_hops: 1``. Stated latencies do not
    rule that out, because any copy can be delayed. With a latency budget, the copies that arrive in time must also
    include a short one.

    `routes` has the publishers of each subscriber. A route that is only too slow is left out. Raises `TooLarge`.
    """
    arrivals = followed.arrivals
    targets = {number: spots for number, spots in _far_targets(net, followed, max_hops).items() if routes.get(number)}
    if not targets:
        return
    # Like delivery, a budget assumes that no fallback takes the message from a working link.
    fallbacks = {arc for group in net.forks.groups.values() for arcs in group.depriving for arc in arcs}
    all_picks = dict.fromkeys(unpicked | fallbacks for unpicked in unpicked_arcs(net, followed.topic_class))
    time_limits = [None] if time_limit is None else [time_limit, None]
    for source in arrivals.senders:
        waiting = {number: spots for number, spots in targets.items() if routes[number] >> source & 1}
        for limit, unpicked in product(time_limits, all_picks):
            if not waiting:
                break
            search = LongPaths(net, arrivals.orders_from(source), unpicked, max_hops, limit)
            for number, path in search.to({**waiting}, has_race=arrivals.has_race):
                del waiting[number]
                yield source, number, path


def _far_targets(net: BridgedNetwork, followed: Followed, max_hops: int) -> dict[int, list[BrokerTopic]]:
    """Return the spots of each subscriber that may get a copy after more than `max_hops` hops."""
    # Both are upper bounds, so the lower one holds.
    bounds = _hops_by_spots(net, followed), _hops_by_states(followed.arrivals)
    targets = {}
    for number, spots in followed.accepted.items():
        if any(min(bound[spot] for bound in bounds) > max_hops for spot in spots):
            targets[number] = spots
    return targets


def _hops_by_spots(net: BridgedNetwork, followed: Followed) -> dict[BrokerTopic, float]:
    """Bound the hops to each spot. No kept copy passes a spot twice, unless a plain link brings it back."""
    steps = followed.topic_class.steps
    numbers = {spot: number for number, spot in enumerate(steps)}
    senders: dict[int, list[int]] = {number: [] for number in numbers.values()}
    plain: set[tuple[int, int]] = set()
    for spot, outgoing in steps.items():
        for step in outgoing:
            if (receiver := numbers.get((net.arcs[step.arc].head, step.topic))) is not None:
                senders[receiver].append(numbers[spot])
                if not net.arcs[step.arc].deduplicated:
                    plain.add((numbers[spot], receiver))
    most_hops: dict[int, float] = {}
    for component in strong_components(senders, senders):
        hops_on_entry, hops_within = 0.0, len(component) - 1.0
        for number in component:
            for sender in senders[number]:
                if sender in most_hops:
                    hops_on_entry = max(hops_on_entry, most_hops[sender] + 1)
                elif (sender, number) in plain:
                    hops_within = inf
        most_hops.update(dict.fromkeys(component, hops_on_entry + hops_within))
    return {spot: most_hops[number] for spot, number in numbers.items()}


def _hops_by_states(arrivals: Arrivals) -> dict[BrokerTopic, float]:
    """Bound the hops to each spot by the states on the way, which also reflect the loop prevention."""
    search, most_hops = arrivals.search, defaultdict[BrokerTopic, float](int)
    ordered, successors = components(search.graph, range(len(search.copies)))
    states_before: dict[int, int] = defaultdict(int)
    for component in reversed(ordered):
        # A negative node only bundles moves.
        states = [node for node in component if node >= 0]
        passed = max(states_before[node] for node in component) + len(states)
        for node in component:
            for after in successors[node]:
                states_before[after] = max(states_before[after], passed)
        for spot in (search.copies[state].spot for state in states):
            most_hops[spot] = max(most_hops[spot], passed - 1)
    return most_hops


class SlowRoutes:
    """Compares the routes of a class with a time `limit`. Raises `TooLarge`.

    `arriving` has the publishers that are certain to reach each subscriber, and `publishers` those that are too slow.
    """

    def __init__(self, net: BridgedNetwork, followed: Followed, arriving: Mapping[int, int], limit: Time) -> None:
        self.publishers: dict[int, int] = {}
        #: The latency of the slowest route, if that exceeds the limit.
        self.worst_time = limit
        self._net, self._followed, self._arriving, self._limit = net, followed, arriving, limit
        self._times = RouteTimes(net, followed.topic_class, followed.arrivals, followed.accepted)
        #: The publisher's broker and the subscriber's position.
        self._worst_route = 0, 0
        for time, subscriber, origins in self._times.latencies():
            slow = origins & arriving.get(subscriber, 0) if time > limit else 0
            if not slow:
                continue
            self.publishers[subscriber] = self.publishers.get(subscriber, 0) | slow
            if time > self.worst_time:
                self.worst_time, self._worst_route = time, (next(members_of(slow)), subscriber)

    def worst_route(self) -> tuple[int, int, Path]:
        """Return the publisher, the subscriber and the path of the slowest route. One must exceed the limit."""
        path = self._times.path(*self._worst_route)
        assert path is not None
        return *self._worst_route, path

    def confirm(self, cross_check: CrossCheck, share: SolverShare) -> None:
        """Let the solver check the routes that meet the limit, and some that do not. Raises `ReplayError`."""
        followed = self._followed
        targets_of: dict[int, list[list[BrokerTopic]]] = defaultdict(list)
        for subscriber, publishers in self._arriving.items():
            if timely := publishers & ~self.publishers.get(subscriber, 0):
                targets_of[timely].append(followed.accepted[subscriber])
        claims = []
        for publishers, targets in targets_of.items():
            origins = share.publishers(followed, publishers, targets, is_timed=True)
            claims.append(ArrivalClaim(origins, targets, arrives=True))
        for subscriber, slow in islice(self.publishers.items(), MAX_CONFIRMED):
            claims.append(ArrivalClaim((next(members_of(slow)),), (followed.accepted[subscriber],), arrives=False))
        cross_check.requirement(
            self._net, followed.topic_class, claims, None, every_choice=self._times.has_fork, time_limit=self._limit
        )


class SolverShare:
    """Passes claims about one topology's requirements to the solver. It checks filters only `with_filters`.

    The solver gets a sample of a fleet that is small enough for it. For example, of 1,000 twin shops it checks two. The
    verdict records that it relied on this reduction.
    """

    def __init__(self, net: BridgedNetwork, cross_check: CrossCheck | None, *, with_filters: bool = True) -> None:
        self._net, self._cross_check, self._leaves = net, cross_check, Leaves(net)
        self._with_filters = with_filters
        self._arcs_left = _MAX_BORDER + _MAX_BORDER_PER_ARC * len(net.arcs)

    def publishers(
        self, followed: Followed, origins: int, targets: Sequence[Sequence[BrokerTopic]], *, is_timed: bool = False
    ) -> tuple[int, ...]:
        """Return the publishers that the solver must check. Among many, two edges stand for all that are alike."""
        if self._cross_check is None or origins.bit_count() <= FEW_PUBLISHERS:
            return tuple(members_of(origins))
        distinct = tuple(self._distinct(followed.topic_class, origins, targets, is_timed=is_timed))
        if len(distinct) < origins.bit_count():
            self._cross_check.relies_on(Trusted.REDUCED_NETWORK, OF_REQUIREMENTS)
        return distinct

    def _distinct(
        self, topic_class: TopicClass, origins: int, targets: Sequence[Sequence[BrokerTopic]], *, is_timed: bool
    ) -> Iterator[int]:
        """Yield the origins of a claim, but only two of the twins that forward a class under the same names.

        Their messages are in the same states at the hubs, except that each cannot return to its own edge.
        """
        net, leaves, seen = self._net, self._leaves, Counter[Hashable]()
        returning: set[int] = set()
        for spots in targets:
            returning.update(broker for broker, topic in spots if topic != Rewritten())
        for origin in members_of(origins):
            steps = topic_class.steps[origin, Rewritten()]
            key: Hashable = origin
            if steps and origin not in returning and leaves.is_edge(origin) and net.identity[origin] is None:
                sent = tuple([(net.arcs[step.arc].head, step.topic) for step in steps])
                key = leaves.role(origin, lambda arc: ()), sent, is_timed and leaves.times(origin)
            seen[key] += 1
            if seen[key] <= 2:
                yield origin

    def confirm(
        self,
        net: BridgedNetwork,
        followed: Followed,
        claims: Sequence[ArrivalClaim],
        hops: int | None = None,
        *,
        every_choice: bool = False,
    ) -> None:
        """Let the solver confirm claims about arrivals within `hops` links. Raises `ReplayError` if it disagrees."""
        if claims and self._cross_check is not None:
            self._cross_check.requirement(net, followed.topic_class, claims, hops, every_choice=every_choice)

    def confirm_filters(self, followed: Followed) -> None:
        """Confirm that link filters keep a class from the brokers that it does not reach. Raises `ReplayError`."""
        cross_check, net = self._cross_check, self._net
        if cross_check is None or not self._with_filters:
            return
        borders = self._borders(followed)
        if borders is None or not is_covered(net, followed.topic_class, borders):
            cross_check.graph_alone(Property.FORBIDDEN_DELIVERY)
        elif borders:
            cross_check.filters(net, followed.topic_class, borders)

    def _borders(self, followed: Followed) -> list[Border] | None:
        """Return the arcs that a class could cross if their filters matched, or None if there are too many.

        A `Border` holds the arcs that leave a spot of the class, but that the class does not cross. `_arcs_left` limits
        the arcs of all calls together.
        """
        net = self._net
        if self._arcs_left < 0:
            return None
        hop_counts: dict[BrokerTopic, set[int]] = defaultdict(set)
        # The search omits the publishers that do not forward the class.
        for copy in (*map(Copy.published_at, members_of(followed.publishers)), *followed.arrivals.search.copies):
            hop_counts[copy.spot].add(copy.hops)
        # A hub may have the class under another name for each leaf. Those names share one border.
        borders: dict[Hashable, Border] = {}
        for (broker, name), counts in hop_counts.items():
            crossed = frozenset(step.arc for step in followed.topic_class.steps.get((broker, name), ()))
            key = broker, name.cut, len(name.add), crossed, frozenset(counts)
            if key not in borders:
                self._arcs_left -= len(net.outs[broker])
                if self._arcs_left < 0:
                    return None
                others = (arc for arc in net.outs[broker] if arc not in crossed and arc not in followed.dead_ends)
                borders[key] = Border([arc for arc in others if self._is_in_range(arc, counts)], [])
            borders[key].names.append(name)
        return [border for border in borders.values() if border.arcs]

    def _is_in_range(self, number: int, hop_counts: set[int]) -> bool:
        """Return whether the hop limit of an arc admits a copy with one of some hop counts."""
        arc = self._net.arcs[number]
        return arc.max_hops is None or any(self._net.counted(arc, hops) < arc.max_hops for hops in hop_counts)
