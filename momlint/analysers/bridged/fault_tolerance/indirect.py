"""Finds the messages of indirect deliveries that a failure stops.

A delivery is a pair of a publishing broker (an origin) and a subscription. It is indirect if the subscription receives
topics of a publication that its filter does not cover: a link renames them, or the filter matches only some of them.
The two filters then do not say which messages must survive a failure. Those that arrive in normal operation must.
A delivery within one broker gets the same check if a takeover may separate its publishers from its subscribers.

A set of origins is an integer with one bit per broker. Subscriptions are numbered as in `Relay.wanted`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Hashable, Iterator, Sequence
from functools import cached_property, reduce
from operator import or_
from typing import NamedTuple

from momlint.analysers.bridged.choices.certainty import Diversion
from momlint.analysers.bridged.choices.guarantees import Guarantees, may_divert
from momlint.analysers.bridged.matching.patterns import (
    Constrained,
    Constraint,
    Pattern,
    Tokens,
    TopicSets,
    exactly,
    whole,
)
from momlint.analysers.bridged.model.form import Need, Relay
from momlint.analysers.bridged.model.prefixes import overlap
from momlint.analysers.bridged.model.scenarios import Scenario, split_nodes
from momlint.analysers.bridged.propagation.class_index import ClassIndex
from momlint.analysers.bridged.propagation.coverage import Deliveries
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.propagation.owed_topics import OwedTopics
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

    def __init__(self, outcomes: Outcomes, pairs: Deliveries | None = None) -> None:
        self._outcomes, self._relay = outcomes, outcomes.relay
        self.pairs = _indirect_pairs(outcomes) if pairs is None else pairs

    def with_pairs(self, pairs: Deliveries) -> IndirectDeliveries:
        """Return the same check for other deliveries of normal operation, which may be direct."""
        return IndirectDeliveries(self._outcomes, pairs)

    def stopped(self, scenario: Scenario, after: Relay) -> Iterator[StoppedMessage]:
        """Yield the messages that a failure stops, unless an end has failed without failover. Raises `TooLarge`.

        `after` is the scenario's `relay` or `working`.
        """
        if not self.pairs:
            return
        search = _Search(after, self.pairs)
        for topics, deliveries, servers in self._after_failover(scenario):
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

    def _after_failover(self, scenario: Scenario) -> Iterator[tuple[Constrained, Deliveries, dict[int, int]]]:
        """Yield the sets of `_normal` with the broker that now serves each origin, once for each broker prefix."""
        relay = self._relay
        for publication, topics, deliveries in self._normal:
            by_name: dict[Pattern | None, dict[int, int]] = defaultdict(dict)
            for origin in members_of(reduce(or_, deliveries.values())):
                server = scenario.moved.publishers.get(origin, origin)
                if server is not None:
                    moved = publication if server == origin else relay.as_called(publication, server)
                    by_name[moved.pattern][origin] = server
            for servers in by_name.values():
                yield _published_at(relay, publication, topics, min(servers.values())), deliveries, servers

    @cached_property
    def _normal(self) -> list[tuple[Need, Constrained, Deliveries]]:
        """Return publications with a set of their topics, and the `pairs` that are certain to deliver all of it."""
        search, normal = _Search(self._relay, self.pairs), []
        for publication, origins in self._publications():
            assert publication.pattern is not None
            for followed in search.follow_to_all(Constrained((whole(publication.pattern),), ()), origins):
                deliveries: Deliveries = {}
                for number, arriving in followed.certain.items():
                    if indirect := arriving & self.pairs[number]:
                        deliveries[number] = indirect
                if deliveries:
                    normal.append((publication, followed.topic_class.topics.rest(), deliveries))
        return normal

    def _publications(self) -> Iterator[tuple[Need, list[int]]]:
        """Yield the publications of the origins of `pairs`, each with the origins that can share its search."""
        origins = reduce(or_, self.pairs.values())
        shares_classes = self._outcomes.coverage is not None
        alike: dict[Hashable, list[Need]] = defaultdict(list)
        for need in self._relay.published:
            if need.pattern is not None and origins >> need.broker & 1:
                alike[need.pattern, need.elsewhere, None if shares_classes else need.broker].append(need)
        for needs in alike.values():
            yield needs[0], sorted({need.broker for need in needs})


def separable(relay: Relay) -> Iterator[tuple[int, int]]:
    """Yield the number and broker of each subscription that matches a publication at its own split broker."""
    split, sets = split_nodes(relay), TopicSets(relay.language)
    published = [(need.broker, need.pattern) for need in relay.published if need.broker in split]
    for number, need in enumerate(relay.wanted):
        if need.broker not in split or need.local or need.pattern is None:
            continue
        local = (pattern for broker, pattern in published if broker == need.broker and pattern is not None)
        common = (Constrained((whole(pattern), whole(need.pattern)), ()) for pattern in local)
        if any(sets.example(topics) is not None for topics in common):
            yield number, need.broker


def _indirect_pairs(outcomes: Outcomes) -> Deliveries:
    """Return the indirect deliveries of normal operation."""
    relay = outcomes.relay
    if relay.publishes_anything or not outcomes.whole or not any(need.is_listed for need in relay.wanted):
        return {}
    pairs = _unreduced_pairs(outcomes.unreduced) if outcomes.coverage is None else outcomes.coverage.indirect()
    for number, broker in separable(relay):
        if relay.wanted[number].is_listed:
            pairs[number] = pairs.get(number, 0) | 1 << broker
    return pairs


def _unreduced_pairs(outcomes: Outcomes) -> Deliveries:
    """Return the indirect deliveries between different brokers, from an unreduced search."""
    relay, index, owed = outcomes.relay, ClassIndex(outcomes.analysed), OwedTopics(outcomes)
    pairs: Deliveries = {}
    for number, need in enumerate(relay.wanted):
        if not need.is_listed:
            continue
        indirect = broken = 0
        for analysed in index.candidates(need):
            origin = analysed.topic_class.origin
            # The first constraint of a class is its publication.
            publication = analysed.topic_class.topics.inside[:1]
            if outcomes.arrives(analysed, need) and not owed.covers(need, origin, publication):
                indirect |= 1 << origin
            if owed.missed(analysed, need, only_covered=True) is not None:
                broken |= 1 << origin
        if origins := indirect & ~broken & ~(1 << need.broker):
            pairs[number] = origins
    return pairs


def _published_at(relay: Relay, publication: Need, topics: Constrained, server: int) -> Constrained:
    """Return some topics of a publication under the names that they have if its clients use the broker `server`."""
    pattern = relay.as_called(publication, server).pattern
    if pattern is None or pattern is publication.pattern:
        return topics
    old, new = relay.prefixes[publication.broker], relay.prefixes[server]

    def with_new_prefix(constraint: Constraint) -> Constraint:
        places = constraint.places if overlap(constraint.strip, old) else frozenset()
        for token in old[len(constraint.strip) :]:
            places = constraint.pattern.step(places, token, relay.language.separator)
        return Constraint(constraint.pattern, (*new, *constraint.strip[len(old) :]), places)

    # No client can publish the prefix alone.
    empty_topics = whole(exactly(new)), whole(exactly((*new, "")))
    return Constrained(
        (whole(pattern), *map(with_new_prefix, topics.inside)), (*empty_topics, *map(with_new_prefix, topics.outside))
    )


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
