"""Finds the messages of indirect deliveries that a failure stops.

A delivery is a pair of a publishing broker (an origin) and a subscription. It is indirect if the subscription receives
topics of a publication that its filter does not cover: a link renames them, or the filter matches only some of them.
The two filters then do not say which messages must survive a failure. Those that arrive in normal operation must.

A set of origins is an integer with one bit per broker. Subscriptions are numbered as in `Relay.wanted`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterator, Sequence
from functools import cache, cached_property, reduce
from operator import or_
from typing import NamedTuple

from momlint.analysers.bridged.choices.certainty import Diversion
from momlint.analysers.bridged.choices.guarantees import Guarantees, may_divert
from momlint.analysers.bridged.matching.patterns import Constrained, Constraint, Pattern, Tokens, TooLarge, whole
from momlint.analysers.bridged.model.form import Need, Relay
from momlint.analysers.bridged.model.scenarios import Scenario
from momlint.analysers.bridged.propagation.class_index import ClassIndex
from momlint.analysers.bridged.propagation.coverage import Deliveries
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.arrivals import Arrivals, bit_set, members_of
from momlint.analysers.bridged.search.classes import Classes, TopicClass
from momlint.analysers.bridged.search.scope import FilterIndex
from momlint.analysers.bridged.search.states import Spot


class StoppedMessage(NamedTuple):
    """A topic that the subscription `number` no longer gets from the clients of `origin`, which are now at `server`.

    With a `diversion`, it still arrives under some choices at run time.
    """

    number: int
    origin: int
    server: int
    topic: Tokens
    diversion: Diversion | None


class IndirectDeliveries:
    """The indirect deliveries of normal operation, in `pairs`. Raises `TooLarge`.

    A pair is left out if it misses a message of a covered publication, because MOM803 reports that.
    """

    def __init__(self, outcomes: Outcomes) -> None:
        self._relay = relay = outcomes.relay
        self._shares_classes = False
        self.pairs: Deliveries = {}
        if relay.publishes_anything or not outcomes.whole or not any(need.is_listed for need in relay.wanted):
            return
        if outcomes.coverage is None:
            self.pairs = _indirect_pairs(outcomes.unreduced)
        else:
            self.pairs = outcomes.coverage.indirect()
            self._shares_classes = True

    def stopped(self, scenario: Scenario, after: Relay) -> Iterator[StoppedMessage]:
        """Yield the messages that a failure stops, unless an end has failed without failover. Raises `TooLarge`.

        `after` is the scenario's `relay` or `working`.
        """
        if not self.pairs:
            return
        search = _Search(after, self.pairs)
        for topics, deliveries in self._normal:
            servers = _servers(scenario, reduce(or_, deliveries.values()))
            if not servers:
                continue
            staying = bit_set(origin for origin, server in servers.items() if origin == server)
            moved = bit_set(servers) & ~staying
            for followed in search.follow(topics, sorted(set(servers.values())), deliveries):
                for number, origins in deliveries.items():
                    if after.wanted[number].broker in scenario.down:
                        continue
                    arriving = followed.certain.get(number, 0)
                    for origin in members_of(origins & (moved | (staying & ~arriving))):
                        server = servers[origin]
                        if not arriving >> server & 1:
                            diversion = followed.diversion(server, number)
                            yield StoppedMessage(number, origin, server, followed.topic_class.example, diversion)

    @cached_property
    def _normal(self) -> list[tuple[Constrained, Deliveries]]:
        """Return sets of published topics, each with the `pairs` that are certain to deliver all of it."""
        search, normal = _Search(self._relay, self.pairs), []
        for pattern, origins in self._publications():
            for followed in search.follow_to_all(Constrained((whole(pattern),), ()), origins):
                deliveries: Deliveries = {}
                for number, arriving in followed.certain.items():
                    if indirect := arriving & self.pairs[number]:
                        deliveries[number] = indirect
                if deliveries:
                    normal.append((followed.topic_class.topics.rest(), deliveries))
        return normal

    def _publications(self) -> Iterator[tuple[Pattern, list[int]]]:
        """Yield each filter that the origins of `pairs` publish, with origins that can share a search."""
        origins = reduce(or_, self.pairs.values())
        publishers: dict[Pattern, set[int]] = defaultdict(set)
        for need in self._relay.published:
            if need.pattern is not None and origins >> need.broker & 1:
                publishers[need.pattern].add(need.broker)
        for pattern, brokers in publishers.items():
            if self._shares_classes:
                yield pattern, sorted(brokers)
            else:
                yield from ((pattern, [broker]) for broker in sorted(brokers))


def _indirect_pairs(outcomes: Outcomes) -> Deliveries:
    """Return the indirect deliveries of an unreduced search."""
    relay, index = outcomes.relay, ClassIndex(outcomes.analysed)

    @cache
    def covers(pattern: Pattern | None, publication: tuple[Constraint, ...]) -> bool:
        return pattern is None or outcomes.classes.sets.example(Constrained(publication, (whole(pattern),))) is None

    pairs: Deliveries = {}
    for number, need in enumerate(relay.wanted):
        if not need.is_listed:
            continue
        indirect = broken = 0
        for analysed in index.candidates(need):
            origin = analysed.topic_class.origin
            # The first constraint of a class is its publication.
            is_covered = covers(relay.as_called(need, origin).pattern, analysed.topic_class.topics.inside[:1])
            arrives = outcomes.arrives(analysed, need)
            if arrives and not is_covered:
                indirect |= 1 << origin
            elif is_covered and not arrives:
                broken |= 1 << origin
        if origins := indirect & ~broken & ~(1 << need.broker):
            pairs[number] = origins
    return pairs


def _servers(scenario: Scenario, origins: int) -> dict[int, int]:
    """Return the broker that serves the publishers of each origin, if any does. Raises `TooLarge`."""
    prefixes, servers = scenario.normal.prefixes, {}
    for origin in members_of(origins):
        server = scenario.moved.publishers.get(origin, origin)
        if server is None:
            continue
        if prefixes[server] != prefixes[origin]:
            raise TooLarge  # The topics of normal operation have other names at this broker.
        servers[origin] = server
    return servers


class _FollowedClass(NamedTuple):
    """A topic class, and the origins from which each subscription gets it under some and under all choices."""

    topic_class: TopicClass
    possible: Deliveries
    certain: Deliveries
    guarantees: Guarantees | None

    def diversion(self, origin: int, number: int) -> Diversion | None:
        """Return the choice that keeps the class from a subscription, or None if no path leads there."""
        if self.guarantees is None or not self.possible.get(number, 0) >> origin & 1:
            return None
        return self.guarantees.diversion(origin, number)


class _Search:
    """Follows topics to the subscriptions of some deliveries."""

    def __init__(self, relay: Relay, deliveries: Deliveries) -> None:
        scope = FilterIndex(relay)
        scope.skip_dead_ends(() if relay.asks else range(len(relay.arcs)))
        self._relay, self._deliveries = relay, deliveries
        self._classes = Classes(relay, scope, may_merge=True)
        self._numbers: dict[Need, list[int]] = defaultdict(list)
        for number in deliveries:
            self._numbers[relay.wanted[number]].append(number)

    def follow_to_all(self, topics: Constrained, origins: Sequence[int]) -> Iterator[_FollowedClass]:
        """Follow topics to every subscription. Many floating filters take turns, as their combinations are too many."""
        if not self._classes.merges:
            yield from self.follow(topics, origins, self._deliveries)
            return
        publishing = bit_set(origins)
        for number, delivering in self._deliveries.items():
            if delivering & publishing:
                yield from self.follow(topics, origins, [number])

    def follow(self, topics: Constrained, origins: Sequence[int], numbers: Container[int]) -> Iterator[_FollowedClass]:
        """Yield the classes of some topics that `origins` publish, for some subscriptions. Raises `TooLarge`."""
        for topic_class in self._classes.split(origins[0], [topics], lambda _: origins):
            arrivals = Arrivals(self._relay, topic_class, origins)
            targets: dict[int, list[Spot]] = defaultdict(list)
            possible: Deliveries = defaultdict(int)
            for spot, arriving in arrivals.spots.items():
                for number in self._subscriptions(topic_class, spot, numbers):
                    targets[number].append(spot)
                    possible[number] |= arriving
            if targets and may_divert(self._relay, topic_class):
                guarantees = Guarantees(self._relay, arrivals, targets)
                yield _FollowedClass(topic_class, possible, guarantees.origins(), guarantees)
            else:
                yield _FollowedClass(topic_class, possible, possible, None)

    def _subscriptions(self, topic_class: TopicClass, spot: Spot, numbers: Container[int]) -> Iterator[int]:
        """Yield those of `numbers` that match a class at a spot. A partial match becomes a class of its own."""
        broker, topic = spot
        for need in self._classes.subscriptions(topic_class, broker, topic):
            chosen = [number for number in self._numbers.get(need, ()) if number in numbers]
            if chosen and (need.pattern is None or self._classes.narrow(topic_class, topic, need.pattern)):
                yield from chosen
