"""Computes which subscriptions the declared publications reach, with one state graph per topic class.

An origin is a publishing broker, and a set of origins is an integer with one bit per broker. The senders of a class are
the origins that forward it or subscribe to it. A `Need` is a subscription or a publication.

The first class cuts off the topics of each publication. Workers can follow those independently, and the caller joins
their results in order.
"""

from __future__ import annotations

import copy
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field
from functools import partial, reduce
from operator import or_
from typing import NamedTuple, Protocol, TypeAlias

from momlint.analysers.bridged.matching.patterns import Constrained, Pattern, Tokens, whole
from momlint.analysers.bridged.model.form import Need, Relay
from momlint.analysers.bridged.model.prefixes import PrefixIndex, is_subtree, overlap, prefix_of
from momlint.analysers.bridged.search.arrivals import Arrivals, Leaves, bit_set, members_of
from momlint.analysers.bridged.search.classes import Classes, Rewritten, TopicClass
from momlint.analysers.bridged.search.scope import FilterIndex
from momlint.analysers.bridged.solver.cross_check import CrossCheck, Queries
from momlint.base.clock import with_timer_paused

__all__ = ["CoverageGap", "Deliveries", "Expectation", "PublicationCoverage", "bit_set", "members_of"]

#: The CPU seconds of a topic class, for the decision to use workers.
_SECONDS_PER_CLASS = 0.0005
#: Maps the index of a subscription to a set of publishing brokers.
Deliveries: TypeAlias = dict[int, int]


class CoverageGap(NamedTuple):
    """The origins whose messages of one class miss a subscription. `examples` pairs origins with a topic."""

    origins: int
    examples: Sequence[tuple[int, Tokens]]


class Expectation(NamedTuple):
    """A class and the brokers that send it. `groups` pairs subscriptions with the origins that must reach them."""

    found: TopicClass
    senders: Sequence[int]
    groups: Sequence[tuple[list[int], int]]


class _Publication(NamedTuple):
    """A filter and the brokers with one topic prefix that publish it. `broker` is one of them."""

    pattern: Pattern
    origins: int
    broker: int


@dataclass
class _Origins:
    """The sets of origins that decide which deliveries to one subscription are indirect."""

    #: Some of their messages arrive.
    reaching: int = 0
    #: The subscription receives or expects topics of a publication that its filter does not cover.
    uncovered: int = 0
    #: The subscription misses topics of a publication that its filter covers.
    broken: int = 0

    def update(self, other: _Origins) -> None:
        """Add the origins for further topics."""
        self.reaching |= other.reaching
        self.uncovered |= other.uncovered
        self.broken |= other.broken


@dataclass
class _Expecting:
    """The subscriptions with one filter, and the origins that owe them a class. `examples` is as in `CoverageGap`."""

    numbers: list[int]
    examples: list[tuple[int, Tokens]] = field(default_factory=list)
    origins: int = 0
    #: The origins with a publication that the filter covers.
    covered: int = 0


class CoveragePart(NamedTuple):
    """The results for some topics. A pickled pattern has a new identity, so `served` and `heard` use indices."""

    expected: dict[int, int]
    gaps: dict[int, list[CoverageGap]]
    origins: dict[int, _Origins]
    served: list[int]
    heard: dict[int, int]
    classes: list[TopicClass]
    expectations: list[Expectation]
    has_aliases: bool
    shortened: set[int]
    looped: int
    queries: Queries | None


class CoverageSpread(Protocol):
    """Distributes the topics of the declared publications over workers."""

    def publications(
        self, coverage: PublicationCoverage, topics: Sequence[Constrained], seconds: float
    ) -> Sequence[CoveragePart] | None:
        """Return `PublicationCoverage.part` for consecutive blocks of `topics`, or None to follow them locally."""
        ...


class PublicationCoverage:
    """Where the declared publications arrive. Subscriptions are indices into `Relay.wanted`. Raises `TooLarge`.

    - `expected`: for each subscription, the other brokers that publish matching topics.
    - `gaps`: the messages of those brokers that do not arrive.
    - `served`: the subscriptions that receive any message.
    - `heard`: for each published filter, the origins from which a subscription receives any of its messages.
    - `has_aliases`: whether a broker has one message under two topics.
    - `classes`: the shared classes, with the steps that published topics reach.
    - `expectations`: the classes that must reach a subscription.
    """

    def __init__(
        self, relay: Relay, cross_check: CrossCheck | None = None, spread: CoverageSpread | None = None
    ) -> None:
        self._clear()
        self.scope = FilterIndex(relay)
        self.scope.skip_dead_ends(range(len(relay.arcs)))
        self._relay = relay
        self._cross_check = cross_check
        self._leaves = Leaves(relay)
        self._splitter = Classes(relay, self.scope)
        self._sets = self._splitter.sets
        self._filters: dict[Tokens, tuple[list[tuple[Pattern, list[int]]], PrefixIndex]] = {}
        self._listed: dict[Need, list[int]] = defaultdict(list)
        for number, need in enumerate(relay.wanted):
            if need.is_listed:
                self._listed[need].append(number)
        self._senders = PrefixIndex()
        self._publications = self._index_publications()
        self._published = PrefixIndex(prefix_of(publication.pattern) for publication in self._publications)
        classes = self._splitter.split(-1, [Constrained((), ())], self._senders.along)
        first, parts = next(classes), None
        if spread is not None:
            topics, looped = self._splitter.waiting, self._splitter.looped
            parts = with_timer_paused(partial(spread.publications, self, topics, len(topics) * _SECONDS_PER_CLASS))
        self._add(first)
        if parts is None:
            for topic_class in classes:
                self._add(topic_class)
            return
        for part in parts:
            looped += self._join(part)
            self._splitter.require_few(len(self.classes), looped)

    def __getstate__(self) -> dict[str, object]:
        """Omit the caches of the first class, which a `part` does not need."""
        splitter = Classes(self._relay, self.scope)
        return {**vars(self), "_splitter": splitter, "_sets": splitter.sets}

    def _clear(self) -> None:
        self.expected: dict[int, int] = defaultdict(int)
        self.gaps: dict[int, list[CoverageGap]] = defaultdict(list)
        self._origins: dict[int, _Origins] = defaultdict(_Origins)
        self.served: set[Need] = set()
        self.heard: dict[Pattern, int] = defaultdict(int)
        self.classes: list[TopicClass] = []
        self.expectations: list[Expectation] = []
        self.has_aliases = False

    def part(self, topics: Sequence[Constrained]) -> CoveragePart:
        """Follow some topics, and return the results. Raises `TooLarge` or `ReplayError`."""
        part = copy.copy(self)  # It has its own caches, see `__getstate__`.
        part._clear()
        with nullcontext() if self._cross_check is None else self._cross_check.counting_apart() as queries:
            for topic_class in part._splitter.split(-1, topics, self._senders.along):
                part._add(topic_class)
                topic_class.known = {}
        heard = {number: part.heard.get(entry.pattern, 0) for number, entry in enumerate(self._publications)}
        return CoveragePart(
            part.expected,
            part.gaps,
            part._origins,
            [number for number, need in enumerate(self._relay.wanted) if need in part.served],
            {number: origins for number, origins in heard.items() if origins},
            part.classes,
            part.expectations,
            part.has_aliases,
            self.scope.shortened,
            part._splitter.looped,
            queries,
        )

    def _join(self, part: CoveragePart) -> int:
        """Add the results for further topics, and return the number of their classes that only a loop tells apart."""
        for number, origins in part.expected.items():
            self.expected[number] |= origins
        for number, gaps in part.gaps.items():
            self.gaps[number] += gaps
        for number, further in part.origins.items():
            self._origins[number].update(further)
        for number, origins in part.heard.items():
            self.heard[self._publications[number].pattern] |= origins
        self.served.update(self._relay.wanted[number] for number in part.served)
        self.classes += part.classes
        self.expectations += part.expectations
        self.has_aliases |= part.has_aliases
        self.scope.shortened |= part.shortened
        if self._cross_check is not None and part.queries is not None:
            self._cross_check.queries.add(part.queries)
        return part.looped

    def delivered(self) -> Deliveries:
        """Return the other brokers whose matching messages all reach each subscription."""
        delivered = dict(self.expected)
        for number, gaps in self.gaps.items():
            for gap in gaps:
                delivered[number] &= ~gap.origins
        return delivered

    def indirect(self) -> Deliveries:
        """Return the deliveries that `momlint.analysers.bridged.fault_tolerance.indirect` checks."""
        deliveries: Deliveries = {}
        for number, origins in sorted(self._origins.items()):
            own = 1 << self._relay.wanted[number].broker
            if indirect := origins.reaching & origins.uncovered & ~origins.broken & ~own:
                deliveries[number] = indirect
        return deliveries

    def meets(self, found: TopicClass, topic: Rewritten, need: Need) -> bool:
        """Return whether one of `classes` matches a subscription after remapping."""
        return self._splitter.meets(found, topic, need)

    def _index_publications(self) -> list[_Publication]:
        """Group equal publications, and index each broker under the prefixes that it publishes and uses."""
        relay, scope = self._relay, FilterIndex(self._relay)
        groups: dict[tuple[Pattern, Tokens], set[int]] = defaultdict(set)
        for need in relay.published:
            if need.pattern is None or relay.topology.brokers[need.broker].external:
                continue
            groups[need.pattern, relay.prefixes[need.broker]].add(need.broker)
            prefix = prefix_of(need.pattern)
            for narrowed in {
                tokens for arc in scope.arcs(need.broker, prefix) for tokens in scope.narrowed(arc, prefix)
            }:
                self._senders.add(narrowed, need.broker)
            for local in self._splitter.subscriptions_along(need.broker, prefix):
                if overlap(prefix, prefix_of(local.pattern)):
                    self._senders.add(max(prefix, prefix_of(local.pattern)), need.broker)
        return [_Publication(pattern, bit_set(brokers), min(brokers)) for (pattern, _), brokers in groups.items()]

    def _add(self, topic_class: TopicClass) -> None:
        """Follow one class from its publishers, and record which subscriptions expect it and which miss it."""
        parts = [*self._published_parts(topic_class)]
        publishing = 0
        for publication, _ in parts:
            publishing |= publication.origins
        senders = [sender for sender in self._senders.along(topic_class.topics.beginning) if publishing >> sender & 1]
        received = self._receptions(topic_class, senders)
        self.served.update(received)
        heard = reduce(or_, received.values(), 0)
        for publication, _ in parts:
            self.heard[publication.pattern] |= heard & publication.origins
        using = bit_set(sender for sender in senders if self._is_used_at(topic_class, sender))
        groups = self._add_uncovered([publication for publication, _ in parts], received)
        for expecting in self._expectations(topic_class, parts, using):
            groups.append((expecting.numbers, expecting.origins))
            for number in expecting.numbers:
                need = self._relay.wanted[number]
                others = expecting.origins & ~(1 << need.broker)
                self.expected[number] |= others
                if absent := others & ~received.get(need, 0):
                    self.gaps[number].append(CoverageGap(absent, expecting.examples))
                    self._origins[number].broken |= absent & expecting.covered
                    self._origins[number].uncovered |= absent & ~expecting.covered
        self._keep_reachable(topic_class, senders)
        if groups:
            self.expectations.append(Expectation(topic_class, senders, groups))

    def _add_uncovered(
        self, publications: Sequence[_Publication], received: dict[Need, int]
    ) -> list[tuple[list[int], int]]:
        """Record and return the subscriptions that receive a class from uncovered publications, with the origins."""
        by_filter: dict[Hashable, int] = {}
        groups: dict[int, list[int]] = defaultdict(list)
        for need, origins in received.items():
            for number in self._listed.get(need, ()):
                spellings = need.pattern, need.elsewhere
                if spellings not in by_filter:
                    by_filter[spellings] = self._uncovered_origins(need, publications)
                self._origins[number].reaching |= origins
                if uncovered := origins & by_filter[spellings]:
                    self._origins[number].uncovered |= uncovered
                    groups[uncovered].append(number)
        return [(numbers, origins) for origins, numbers in groups.items()]

    def _uncovered_origins(self, need: Need, publications: Sequence[_Publication]) -> int:
        """Return the origins of the publications that have a topic outside a subscription's filter."""
        uncovered = 0
        for published, origins, broker in publications:
            pattern, prefix = self._relay.as_called(need, broker).pattern, prefix_of(published)
            if pattern is None or pattern is published:
                continue
            topics = Constrained((whole(published),), ())
            if not (overlap(prefix, prefix_of(pattern)) and self._covers(pattern, topics, prefix)):
                uncovered |= origins
        return uncovered

    def _is_used_at(self, topic_class: TopicClass, origin: int) -> bool:
        """Return whether a broker forwards a class or subscribes to it."""
        is_forwarded = bool(topic_class.steps[origin, Rewritten()])
        return is_forwarded or self._splitter.is_subscribed(topic_class, origin, Rewritten())

    def _published_parts(self, topic_class: TopicClass) -> Iterator[tuple[_Publication, Tokens]]:
        """Yield each publication that overlaps a class, with a topic of both."""
        for number in self._published.along(topic_class.topics.beginning):
            publication = self._publications[number]
            if self._sets.matches(whole(publication.pattern), topic_class.example):
                yield publication, topic_class.example
            elif (example := self._sets.example(topic_class.topics.part(whole(publication.pattern)))) is not None:
                yield publication, example

    def _receptions(self, topic_class: TopicClass, senders: Sequence[int]) -> dict[Need, int]:
        """Return the origins from which each subscription receives a class."""
        received: dict[Need, int] = {}
        claims: dict[int, list[tuple[int, Rewritten]]] = defaultdict(list)
        present: dict[int, int] = defaultdict(int)
        for (broker, topic), origins in Arrivals(self._relay, topic_class, senders).spots.items():
            self.has_aliases |= bool(present[broker] & origins)
            present[broker] |= origins
            if origins == 1 << broker:
                continue  # Only the broker's own messages are here.
            for need in self._splitter.subscriptions(topic_class, broker, topic):
                if self._splitter.meets(topic_class, topic, need):
                    received[need] = received[need] | origins if need in received else origins
                    claims[origins].append((broker, topic))
        if claims and self._cross_check is not None:
            listed = (
                (self._leaves.distinct(topic_class, origins, places), places) for origins, places in claims.items()
            )
            self._cross_check.deliveries(self._relay, topic_class, senders, listed)
        return received

    def _expectations(
        self, topic_class: TopicClass, parts: Sequence[tuple[_Publication, Tokens]], using: int
    ) -> Iterable[_Expecting]:
        """Pair the subscriptions of each filter with the origins that must deliver a class to them.

        An origin must if the filter covers its whole publication, or the part of it that the origin uses.
        """
        expected: dict[int, _Expecting] = {}
        for (published, origins, broker), example in parts:
            for pattern, numbers in self._subscribed(broker, example):
                covered = self._covers(pattern, Constrained((whole(published),), ()), prefix_of(published))
                if covered or self._covers(
                    pattern, topic_class.topics.part(whole(published)), topic_class.topics.beginning
                ):
                    owing = origins if covered else origins & using
                    expecting = expected.setdefault(id(numbers), _Expecting(numbers))
                    expecting.examples.append((owing, example))
                    expecting.origins |= owing
                    if covered:
                        expecting.covered |= origins
        return expected.values()

    def _covers(self, pattern: Pattern, topics: Constrained, prefix: Tokens) -> bool:
        """Return whether a filter matches all `topics`. They begin with `prefix`, which overlaps the filter's."""
        if is_subtree(pattern) and len(prefix_of(pattern)) <= len(prefix):
            return True
        return self._sets.example(Constrained(topics.inside, (*topics.outside, whole(pattern)))) is None

    def _subscribed(self, origin: int, topic: Tokens) -> Iterator[tuple[Pattern, list[int]]]:
        """Yield the subscription filters that match a topic as `origin` calls it, each with its subscriptions."""
        relay, key = self._relay, self._relay.prefixes[origin]
        if key not in self._filters:
            groups: dict[Pattern, list[int]] = defaultdict(list)
            for number, need in enumerate(relay.wanted):
                if (pattern := relay.as_called(need, origin).pattern) is not None:
                    groups[pattern].append(number)
            self._filters[key] = [*groups.items()], PrefixIndex(map(prefix_of, groups))
        filters, index = self._filters[key]
        return (
            filters[number] for number in index.along(topic) if self._sets.matches(whole(filters[number][0]), topic)
        )

    def _keep_reachable(self, topic_class: TopicClass, senders: Sequence[int]) -> None:
        """Store a class with only the steps that the messages of `senders` reach."""
        steps, topic_class.steps = topic_class.steps, {}
        places = [(sender, Rewritten()) for sender in senders]
        for place in places:
            if place not in topic_class.steps and place in steps:
                topic_class.steps[place] = steps[place]
                places += [(self._relay.arcs[step.arc].head, step.topic) for step in steps[place]]
        self.classes.append(topic_class)
