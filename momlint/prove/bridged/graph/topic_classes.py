"""Partitions the topics published at a broker into classes that every filter treats alike.

    brokers: [shop, hub]
    links: [{from: shop, to: hub, topics: ["sales/eu/#"]}]

    >>> forwarded = [topic_class for topic_class in Classes(net).of(0) if any(topic_class.steps.values())]
    >>> [net.language.text(topic_class.example) for topic_class in forwarded]
    ['sales/eu']

A class starts as all published topics. When a filter matches only part of a class, that part becomes a new class. Here,
the link splits the topics of ``shop`` into ``sales/eu/#`` and the rest. `TopicClass.steps` records which arcs forward
the class and how they rename it. The engines apply loop prevention to those steps.

A *round* is one pass through a loop of links. Some loops add or strip the same tokens in every round. The *match
profile* of a topic holds, for each filter, the automaton positions from which the filter accepts that topic. Links
rewrite only the start of a topic. Filters therefore treat two topics with the same profile alike, whatever is prepended
to them. A round that changes a topic but keeps its profile can repeat any number of times.

Topics are tuples of *tokens*, usually one for each level. A variable called `topic` is often a `Rewritten`, which says
how links have renamed the class. A *spot* is a broker with such a name. The *scope* holds the links and filters that
the search follows, and a *floating* filter, such as ``#.error.#``, can match at any depth.

Read `Classes.split` first, and then `_record_steps` and `_match_or_split`. `MatchProfiles` and `repeats` serve only the
loops that rename topics. `certain_steps` is a separate approximation for tolerated failures.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, lru_cache
from itertools import filterfalse, product
from typing import NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.steps import add_steps
from momlint.model.bridged.filters import Pattern, Tokens, begins, exactly
from momlint.model.bridged.link_filters import ArcFilter, is_subtree, overlap, prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.subscriptions import FEW_NEEDS, Need
from momlint.model.bridged.topic_class import (
    BrokerTopic,
    NarrowingSet,
    Rewritten,
    Step,
    TopicClass,
    coinciding,
    shortest_rewrite,
)
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.prove.bridged.graph.copies import MAX_STATES, Copy, Guards, sends
from momlint.prove.bridged.graph.forwarding import FilterIndex, SubscriptionCounter, keep_demanded

#: The maximum number of topic classes for one origin broker, in addition to three per filter and subscription.
MAX_CLASSES = 20_000
#: A loop that renames topics creates new classes and new names. These limit both, per possible round of the loop.
#: Stripping or adding `a/` creates one per round. If paths branch and each renames differently, the number doubles in
#: every round.
_CLASSES_PER_ROUND, _NAMES_PER_ROUND = 6, 20
#: The limit on those classes if the search stops at loops, because no other search follows it.
_CLASSES_PER_FINAL_ROUND = 100
#: A new class inherits cached filter results only below this count, because few of them are relevant to it.
_MAX_INHERITED = 300

__all__ = ["MAX_CLASSES", "Classes", "NarrowingSet", "Rewritten", "Step", "SubscriptionCounter", "TopicClass"]

#: For each pattern, the positions from which it accepts a topic.
MatchProfile: TypeAlias = tuple[frozenset[int], ...]


class TooManyRounds(TooLarge):
    """A loop that renames topics creates too many classes or names."""


class _Limits(NamedTuple):
    """Search limits. A topic gains or loses at most `straight` tokens on a path that visits no broker twice."""

    #: A name that has gained or lost more tokens than this is in a loop, and the search stops there.
    longest: int
    straight: int
    classes: int
    #: The limits on the classes and the names that go beyond `straight`.
    looped_classes: int
    looped_names: int


class Classes:
    """Computes the topic classes of a topology, one origin broker at a time.

    With `stops_at_loops`, the search does not follow a copy beyond the first round that can repeat without limit.

    With `may_merge`, many floating subscriptions split a class only where they create demand. A subscription may then
    match a part of a class, and `merges` is true.

    An object runs one `split` at a time. Call `narrow` and `waiting` only while that generator is suspended.
    """

    def __init__(
        self,
        net: BridgedNetwork,
        scope: FilterIndex | None = None,
        sets: TopicSets | None = None,
        *,
        stops_at_loops: bool = False,
        may_merge: bool = False,
    ) -> None:
        self.merges = may_merge and bool(net.floating_subscriptions)
        if self.merges and net.asks:
            # Such a link sends one copy for each subscription, so each subscription must split the class.
            self.merges = not any(arc.per_subscription for arc in net.arcs)
        self._stops_at_loops = stops_at_loops
        self.net = net
        self.scope = scope or FilterIndex(net)
        self.sets = sets or TopicSets(net.language)
        #: The sets of topics that `split` has still to follow, each with the filter results that it inherits.
        self._waiting: list[tuple[Constrained, dict[Constraint, bool]]] = []
        #: The (arc, filter) pairs of each round that can repeat without limit, in every rotation.
        self._loops: set[tuple[tuple[int, int], ...]] = set()
        #: The number of classes of the latest `split` that only a loop tells apart.
        self.looped = 0

    @cached_property
    def _limits(self) -> _Limits:
        entries, brokers = [*self.scope.entries()], self.scope.brokers
        # A filter inspects at most as many tokens as it has items.
        width = max((len(entry.pattern.items) for entry in entries if entry.pattern is not None), default=0)
        change = max((max(len(entry.add), len(entry.strip)) for entry in entries), default=0)
        # If a topic grows for more hops than this, its path has crossed the same arc twice.
        rounds = 2 * brokers + self.net.most_hops + 2
        return _Limits(
            longest=width + rounds * change,
            straight=brokers * change,
            classes=MAX_CLASSES + 3 * (len(entries) + len(self.net.wanted)),
            looped_classes=(_CLASSES_PER_FINAL_ROUND if self._stops_at_loops else _CLASSES_PER_ROUND) * rounds,
            looped_names=_NAMES_PER_ROUND * rounds * brokers,
        )

    def of(self, origin: int) -> Iterator[TopicClass]:
        """Yield the topic classes of the topics published at `origin`. Raises `TooLarge`."""
        return filterfalse(self._is_empty_topic, self.split(origin, self.published(origin)))

    def published(self, origin: int) -> Iterator[Constrained]:
        """Yield the `published_topics` of a broker, as far as they concern the scope."""
        return published_topics(self.scope.publications(origin))

    def split(
        self, origin: int, sets: Iterable[Constrained], sources: Callable[[Tokens], Iterable[int]] | None = None
    ) -> Iterator[TopicClass]:
        """Yield the topic classes of some topics published at `origin`. Raises `TooLarge`.

        `sources` replaces `origin`: it returns the brokers from which to follow the class with a given prefix.
        """
        count = self.looped = 0
        self._loops.clear()
        limits = self._limits
        for published in sets:
            self._waiting = [(published, {})]
            while self._waiting:
                topics, known = self._waiting.pop()
                shape = NarrowingSet(topics.inside, topics.outside)
                origins = [origin] if sources is None else sources(shape.beginning)
                example = self.sets.example(shape.rest())
                if example is None:
                    continue
                topic_class = TopicClass(origin, shape, example, known=known)
                omissions = self.scope.omissions
                self._follow(topic_class, origins)
                topic_class.is_indexed = self.scope.omissions > omissions or self._indexes_demand
                count += 1
                self.looped += any(
                    topic.cut > limits.straight and topic_class.can_shrink(topic) for _, topic in topic_class.steps
                )
                self.require_few(count, self.looped)
                yield topic_class

    @cached_property
    def _indexes_demand(self) -> bool:
        """Return whether an index finds the subscriptions on which some links depend."""
        return self.net.asks and any(len(needs) > FEW_NEEDS for needs in self.net.wanted_at.values())

    def _is_empty_topic(self, topic_class: TopicClass) -> bool:
        """Return whether a class has only its broker's prefix, which a client would have to publish as an empty topic.

        MQTT forbids that topic, but the wildcard of ``site/+`` matches ``site/``.
        """
        language, origin = self.net.language, topic_class.origin
        prefix = self.net.topology.brokers[origin].prefix
        facts = language.facts
        may_match_refused_topic = facts.has_levels and facts.has_empty_levels and not facts.has_empty_topic
        if not (prefix and may_match_refused_topic) or topic_class.example != language.tokens(prefix):
            return False
        wildcards = [language.publication(prefix, wildcard) for wildcard in (facts.single, facts.rest)]
        for need in self.net.published_at.get(origin, ()):
            if need.pattern is None:
                return False
            if need.pattern not in wildcards and self.sets.matches(whole(need.pattern), topic_class.example):
                return False  # A filter with its own syntax gets no prefix.
        inside, outside = topic_class.topics.rest()
        return self.sets.example(Constrained(inside, (*outside, whole(exactly(topic_class.example))))) is None

    def require_few(self, count: int, looped: int) -> None:
        """Raise `TooLarge` if some topics have too many classes, or too many `looped` ones."""
        if count > self._limits.classes:
            raise TooLarge
        if looped > self._limits.looped_classes:
            raise TooManyRounds

    @property
    def waiting(self) -> list[Constrained]:
        """Return the sets of topics that a suspended `split` has cut off, in the order in which it would take them."""
        return [topics for topics, _ in reversed(self._waiting)]

    def subscriptions(self, topic_class: TopicClass, broker: int, topic: Rewritten) -> list[Need]:
        """Return the subscriptions at `broker` whose prefix can match the topic class."""
        return self.subscriptions_along(broker, topic_class.prefix(topic))

    def subscriptions_along(self, broker: int, prefix: Tokens) -> list[Need]:
        """Return the subscriptions at `broker` that may match a topic with this prefix."""
        return self.net.wanted_index.along(broker, prefix)

    def is_subscribed(self, topic_class: TopicClass, broker: int, topic: Rewritten) -> bool:
        """Return whether `broker` subscribes to the topic. Assume that it does if its subscriptions are undeclared."""
        if self.net.subscriptions_unknown(broker):
            return True
        return any(self.meets(topic_class, topic, need) for need in self.subscriptions(topic_class, broker, topic))

    def meets(self, topic_class: TopicClass, topic: Rewritten, need: Need) -> bool:
        """Return whether a topic class matches a subscription after remapping. With `merges`, a part is enough."""
        share = self.share(topic_class, topic, need.pattern)
        return self.merges if share is None else share

    def share(self, topic_class: TopicClass, topic: Rewritten, pattern: Pattern | None) -> bool | None:
        """Return True if a filter matches all topics of a class after remapping, None if some, and False if none."""
        if pattern is None:
            return True
        if topic.is_fixed or topic_class.topics.is_single:
            return self.sets.selects(pattern, topic_class.called(topic))
        decided = _by_prefix(topic_class.prefix(topic), pattern)
        return self._decided(topic_class, self.carried(pattern, topic, topic_class)) if decided is None else decided

    def narrow(self, topic_class: TopicClass, topic: Rewritten, pattern: Pattern) -> bool:
        """Return whether a filter matches the class that `split` has just yielded, after a rewrite.

        If it matches only a part, `split` yields that part later, and the class keeps the rest.
        """
        return self._matches(topic_class, topic, pattern)

    def without(
        self, topic_class: TopicClass, removed: Collection[tuple[int, int]], demand: BridgedNetwork | None
    ) -> TopicClass:
        """Return how a set of topics is forwarded once some link filters are removed.

        `removed` holds (directed link, filter) indices.

        Pass the changed topology as `demand` to propagate the subscriptions again.
        """

        def kept(
            steps: Mapping[BrokerTopic, Sequence[Step]],
        ) -> dict[BrokerTopic, tuple[Step, ...]]:
            return {
                spot: tuple(
                    step for step in outgoing if (step.arc, step.entry) not in removed and not (demand and step.nth)
                )
                for spot, outgoing in steps.items()
            }

        changed = replace(topic_class, steps=kept(topic_class.steps), unasked={})
        if demand is not None:
            keep_demanded(demand, changed, kept(self._unlimited(topic_class, [topic_class.origin])), self)
        return changed

    def _follow(self, topic_class: TopicClass, origins: Iterable[int]) -> None:
        """Fill in the steps of a topic class, and split off the topics that behave differently. Raises `TooLarge`."""
        origins = [*origins]
        if self._stops_at_loops:
            self._record_until_loops(topic_class, origins)
        else:
            self._record_steps(topic_class, origins)
        unlimited = self._unlimited(topic_class, origins) if self.net.asks else {}
        if self._has_fixed_topics:
            # A topic that reaches a broker under one name in two ways has duplicates that the others lack.
            for topic in coinciding(topic_class.example, {**topic_class.steps, **unlimited}):
                if self._matches(topic_class, Rewritten(), exactly(topic)):
                    topic_class.steps, topic_class.deep, topic_class.loop, topic_class.is_isolated = {}, set(), (), True
                    self._follow(topic_class, origins)
                    return
        if self.net.asks:
            keep_demanded(self.net, topic_class, unlimited, self)

    @cached_property
    def _has_fixed_topics(self) -> bool:
        return any(entry.whole for entry in self.scope.entries())

    def _record_steps(self, topic_class: TopicClass, origins: Iterable[int]) -> None:
        """Record every forwarding step of the topic class. Raises `TooLarge`.

        If a filter matches only part of the class, that part is queued as a new class. Earlier results hold for both
        parts, so the search continues with the remainder.
        """
        # Search breadth first, so that each (broker, topic) is reached with the fewest hops. Only hop limits apply
        # here. A link that resets the hop count may reach the same pair again with fewer hops.
        waiting = deque((origin, Rewritten(), 0) for origin in origins)
        looped = 0
        # The packed hop counters with which each spot was reached. One is added only if no earlier one is as low.
        fewest: dict[BrokerTopic, list[int]] = {}
        while waiting:
            broker, topic, hops = waiting.popleft()
            before = fewest.setdefault((broker, topic), [])
            if before and any(self.net.hops_at_most(earlier, hops) for earlier in before):
                continue
            looped += topic_class.exceeds(topic, self._limits.straight)
            if looped > self._limits.looped_names:
                raise TooManyRounds
            before.append(hops)
            passed = []
            for number in self.scope.arcs(broker, topic_class.prefix(topic)):
                arc = self.net.arcs[number]
                # An earlier arrival with different hop counters may be within this arc's limit.
                in_time = [count for count in before if self.net.is_within_limit(arc, count)]
                forwarded = self._forward(topic_class, number, topic) if in_time else None
                if forwarded is None:
                    continue
                entry, after = forwarded
                passed.append(Step(number, entry, after))
                if topic_class.exceeds(after, self._limits.longest):
                    topic_class.deep.add((arc.head, after))
                elif arc.forgets:
                    waiting.appendleft((arc.head, after, 0))
                elif in_time[-1] != hops:
                    continue
                elif arc.unguarded:
                    waiting.appendleft((arc.head, after, hops))
                else:
                    waiting.append((arc.head, after, self.net.raised(arc, hops)))
            topic_class.steps[broker, topic] = tuple(passed)
            self._split_by_subscriptions(topic_class, broker, topic)

    def _record_until_loops(self, topic_class: TopicClass, origins: Iterable[int]) -> None:
        """Like `_record_steps`, but follow only the copies that loop prevention allows, until they repeat a round."""
        trails: list[tuple[tuple[Copy, ...], tuple[Step, ...]]]
        trails = [((Copy.published_at(origin),), ()) for origin in origins]
        seen: set[Copy] = set()
        looped = 0
        for (*earlier, copy), path in trails:
            broker, topic = spot = copy.spot
            # A round begins at an earlier copy on the path that differs from this one only in its name.
            starts = (start for start, other in enumerate(earlier) if other._replace(topic=topic) == copy)
            start = next((start for start in starts if self._is_loop(topic_class, path, start)), None)
            if start is not None:
                topic_class.loop = topic_class.loop or path[start:]
                continue
            looped += topic_class.exceeds(topic, self._limits.straight)
            if looped > self._limits.looped_names or len(seen) > MAX_STATES:
                raise TooLarge
            if spot not in topic_class.steps:
                forwarded = (
                    (arc, self._forward(topic_class, arc, topic))
                    for arc in self.scope.arcs(broker, topic_class.prefix(topic))
                )
                topic_class.steps[spot] = tuple(Step(arc, *step) for arc, step in forwarded if step is not None)
                self._split_by_subscriptions(topic_class, broker, topic)
            for step, after in sends(self.net, topic_class, copy, Guards()):
                if after not in seen:
                    seen.add(after)
                    trails.append(((*earlier, copy, after), (*path, step)))
        entered = {(self.net.arcs[step.arc].head, step.topic) for steps in topic_class.steps.values() for step in steps}
        topic_class.deep = entered - topic_class.steps.keys()

    def _is_loop(self, topic_class: TopicClass, path: Sequence[Step], start: int) -> bool:
        """Return whether this class or an earlier one can repeat the round ``path[start:]`` without limit."""
        filters = tuple((step.arc, step.entry) for step in path[start:])
        if filters not in self._loops and repeats(self.net, topic_class, path, start):
            self._loops.update(filters[first:] + filters[:first] for first in range(len(filters)))
        return filters in self._loops

    def _unlimited(self, topic_class: TopicClass, origins: Iterable[int]) -> dict[BrokerTopic, tuple[Step, ...]]:
        """Return every hop that the link filters allow for a set of topics.

        Hop limits are ignored, because subscriptions have separate limits.
        """
        # The demand for a topic that keeps growing comes from beyond the last step of the class.
        longest = self._limits.longest + (self._limits.straight if topic_class.deep else 0)
        steps: dict[BrokerTopic, tuple[Step, ...]] = {}
        waiting = [(origin, Rewritten()) for origin in origins]
        while waiting:
            broker, topic = spot = waiting.pop()
            if spot in steps:
                continue
            passed = []
            for number in self.scope.arcs(broker, topic_class.prefix(topic)):
                forwarded = self._forward(topic_class, number, topic)
                if forwarded is not None and not topic_class.exceeds(forwarded[1], longest):
                    passed.append(Step(number, *forwarded))
                    waiting.append((self.net.arcs[number].head, forwarded[1]))
            steps[spot] = tuple(passed)
            self._split_by_subscriptions(topic_class, broker, topic)
        return steps

    def _forward(self, topic_class: TopicClass, arc: int, topic: Rewritten) -> tuple[int, Rewritten] | None:
        """Return the link filter that forwards a set of topics and the rewritten topic, or None if they are blocked."""
        add_steps(4)
        number = self._first_match(topic_class, arc, topic)
        if number is None:
            return None
        entry = self.net.arcs[arc].entries[number]
        if entry.deny or (arc, number) in self.scope.blocked:
            return None
        return number, self._rewrite(topic_class, entry, topic)

    def _first_match(self, topic_class: TopicClass, arc: int, topic: Rewritten) -> int | None:
        """Return the filter of an arc that applies to a class after a rewrite, or None if none matches."""
        if topic_class.topics.is_single:
            return self.scope.first_match(arc, topic_class.called(topic), self.sets)
        entries = self.net.arcs[arc].entries
        for number in self.scope.filters(arc, topic_class.prefix(topic)):
            if self._matches(topic_class, topic, entries[number].pattern):
                return number
        return None

    def _matches(self, topic_class: TopicClass, topic: Rewritten, pattern: Pattern | None) -> bool:
        """Return whether a filter matches a class after a rewrite. If it matches a part, split that part off."""
        if pattern is None:
            return True
        if topic.is_fixed or topic_class.topics.is_single:
            return self.sets.selects(pattern, topic_class.called(topic))
        decided = _by_prefix(topic_class.prefix(topic), pattern)
        return (
            self._match_or_split(topic_class, self.carried(pattern, topic, topic_class)) if decided is None else decided
        )

    def _rewrite(self, topic_class: TopicClass, entry: ArcFilter, topic: Rewritten) -> Rewritten:
        """Return the name of a class after the filter `entry` renames it. `topic` is the name before the filter."""
        cut, add = topic
        strip = entry.strip
        if not strip and not entry.add:
            return topic
        glued = self.net.language.glued
        if topic.is_fixed:
            return Rewritten.fixed(entry.renamed(add, glued=glued))
        if (
            topic_class.is_isolated
            or cut == len(topic_class.example)
            or (entry.whole and entry.pattern and entry.pattern.is_topic)
        ):
            # The class contains only this topic.
            return Rewritten.between(topic_class.example, entry.renamed(topic_class.called(topic), glued=glued))
        if entry.whole:
            return Rewritten.fixed(entry.add)
        if strip:
            # The prefix to strip must match the tokens that earlier links have added. Any rest of it comes off the
            # published topic.
            shared = min(len(strip), len(add))
            if strip[:shared] == add[:shared]:
                if len(strip) <= len(add):
                    add = add[len(strip) :]
                elif self._may_strip(topic_class, cut, strip[shared:], empties=bool(entry.add)):
                    cut, add = cut + len(strip) - shared, ()
        return shortest_rewrite(topic_class.example, cut, (*entry.add, *add))

    def _may_strip(self, topic_class: TopicClass, cut: int, prefix: Tokens, *, empties: bool) -> bool:
        """Return whether `prefix` can be stripped from the topics after their first `cut` tokens.

        Stripping may leave an empty name only if `empties` is true, which means that a new prefix is added.
        """
        glued = self.net.language.glued
        nothing = exactly(prefix if glued else (*prefix, ""))
        whole_prefix = Constraint(nothing, topic_class.example[:cut], nothing.start())
        if (glued or not empties) and self._match_or_split(topic_class, whole_prefix):
            return empties
        pattern = begins(prefix)
        return self._match_or_split(topic_class, Constraint(pattern, topic_class.example[:cut], pattern.start()))

    def carried(self, pattern: Pattern, topic: Rewritten, topic_class: TopicClass) -> Constraint:
        """Translate a filter on the rewritten topic into a constraint on the published topic.

        All topics of the class begin with the tokens that the rewrite removed.
        """
        add_steps(2 * len(topic.add))
        places = pattern.start()
        for token in topic.add:
            places = pattern.step(places, token, self.net.language.separator)
        return Constraint(pattern, topic_class.example[: topic.cut], places)

    def _match_or_split(self, topic_class: TopicClass, constraint: Constraint) -> bool:
        """If only a part of a class matches, split it off and queue it. Return whether the remaining class matches."""
        decided = self._decided(topic_class, constraint)
        if decided is None:
            known = {**topic_class.known, constraint: True} if len(topic_class.known) < _MAX_INHERITED else {}
            self._waiting.append((topic_class.topics.part(constraint), known))
            topic_class.topics.exclude(constraint)
            topic_class.known[constraint] = False
            if self.sets.matches(constraint, topic_class.example):
                example = self.sets.example(topic_class.topics.rest())
                assert example is not None
                topic_class.example = example
            return False
        return decided

    def _decided(self, topic_class: TopicClass, constraint: Constraint) -> bool | None:
        """Return True if all topics of the topic class match `constraint`, False if none does, and None if some do."""
        if not constraint.places:
            return False
        if constraint not in topic_class.known:
            decided = self._ask(topic_class, constraint)
            if decided is None:
                return None
            topic_class.known[constraint] = decided
        return topic_class.known[constraint]

    def _ask(self, topic_class: TopicClass, constraint: Constraint) -> bool | None:
        """Compute the result of `_decided` without its cache."""
        topics = topic_class.topics
        if constraint in topics.inside:
            return True
        if topics.is_single:
            return self.sets.matches(constraint, topic_class.example)
        # The example rules out one answer. One search for a topic that behaves otherwise decides the rest.
        if self.sets.matches(constraint, topic_class.example):
            return True if self.sets.example(topics.rest(constraint)) is None else None
        if any(self.sets.apart(constraint, inside) for inside in topics.inside):
            return False
        return False if self.sets.example(topics.part(constraint)) is None else None

    def _split_by_subscriptions(self, topic_class: TopicClass, broker: int, topic: Rewritten) -> None:
        if topic_class.topics.is_single or (self.merges and not self.net.asks):
            return
        for need in self.subscriptions(topic_class, broker, topic):
            if self._matches(topic_class, topic, need.pattern) and self.merges:
                return  # One subscription is enough to create demand.


def published_topics(publications: Iterable[Need]) -> Iterator[Constrained]:
    """Yield the topics of each publication, without those of earlier ones."""
    left = NarrowingSet(())
    for need in publications:
        if need.pattern is None:
            yield left.rest()
        else:
            yield left.part(whole(need.pattern))
            left.exclude(whole(need.pattern))


def certain_steps(
    net: BridgedNetwork, scope: FilterIndex, starts: Iterable[tuple[int, Tokens]], width: int
) -> TopicClass:
    """Return the steps that every topic with some prefixes takes from some brokers.

    The tolerance query uses this when links add so many different prefixes that a topic gets too many names. It follows
    topics by their first few levels only, so names that start alike share one state. The result holds only the steps
    that every topic with a given prefix takes, so it can prove a delivery but cannot refute one.

    The topic of a spot is `Rewritten.fixed` for a prefix of at most `width` tokens.
    """
    steps: dict[BrokerTopic, tuple[Step, ...]] = {}
    waiting = [*starts]
    for broker, prefix in waiting:
        if (broker, Rewritten.fixed(prefix)) in steps:
            continue
        passed = []
        for number in scope.arcs(broker, prefix):
            arc = net.arcs[number]
            filters = scope.filters(number, prefix)
            first = next((index for index in filters if overlap(prefix, prefix_of(arc.entries[index].pattern))), None)
            if first is not None and not arc.entries[first].deny and covers(arc.entries[first].pattern, prefix):
                after = _renamed(arc.entries[first], prefix)[:width]
                passed.append(Step(number, first, Rewritten.fixed(after)))
                waiting.append((arc.head, after))
        steps[broker, Rewritten.fixed(prefix)] = tuple(passed)
    return TopicClass(-1, NarrowingSet(()), (), steps)


def covers(pattern: Pattern | None, prefix: Tokens) -> bool:
    """Return True if a filter plainly matches every topic with a prefix."""
    if pattern is None:
        return True
    literal = prefix_of(pattern)
    return is_subtree(pattern) and prefix[: len(literal)] == literal


def _renamed(entry: ArcFilter, prefix: Tokens) -> Tokens:
    """Return a prefix that all the topics with `prefix` have after a filter has remapped them."""
    if entry.whole:
        return entry.add
    if not entry.strip or not overlap(prefix, entry.strip):
        return (*entry.add, *prefix)
    # The filter strips nothing from a topic that would become empty.
    rest = prefix[len(entry.strip) :]
    return entry.add if rest == ("",) else (*entry.add, *rest)


def _by_prefix(prefix: Tokens, pattern: Pattern) -> bool | None:
    """Return whether a filter matches all or none of the topics with a prefix, or None if that needs its automaton."""
    literal = prefix_of(pattern)
    if prefix[: len(literal)] != literal[: len(prefix)]:
        return False
    return True if len(prefix) >= len(literal) and not pattern.is_topic and is_subtree(pattern) else None


class MatchProfiles:
    """Computes profiles for `patterns` and for everything that decides how `arcs` forward a topic."""

    def __init__(self, net: BridgedNetwork, arcs: Iterable[int], patterns: Iterable[Pattern | None]) -> None:
        tests = [*patterns]
        entries = [(net.arcs[number], entry) for number in arcs for entry in net.arcs[number].entries]
        for _, entry in entries:
            tests.append(entry.pattern)
            if entry.strip:
                tests += begins(entry.strip), exactly(entry.strip), exactly((*entry.strip, ""))
        # A broker that forwards only once compares a fixed topic with the names on the parallel links.
        fixed = {entry.add for arc, entry in entries if entry.whole and net.guards[arc.tail].once}
        for name, (_, entry) in product(fixed, entries):
            tests += exactly(name[len(entry.add) :]), exactly((*entry.strip, *name[len(entry.add) :]))
        self.patterns = [pattern for pattern in dict.fromkeys(tests) if pattern is not None]
        self._separator = net.language.separator

    def of(self, topic: Tokens, rest: MatchProfile | None = None) -> MatchProfile:
        """Return the profile of a topic, or of `topic` followed by one with the profile `rest`."""
        profile = tuple(pattern.ends for pattern in self.patterns) if rest is None else rest
        for token in reversed(topic):
            pairs = zip(self.patterns, profile, strict=True)
            profile = tuple(_before(pattern, places, token, self._separator) for pattern, places in pairs)
        return profile


@lru_cache(maxsize=100_000)
def _before(pattern: Pattern, places: frozenset[int], token: str, separator: str) -> frozenset[int]:
    """Return the positions from which reading `token` leads to one of `places`."""
    positions = range(len(pattern.items))
    return frozenset(place for place in positions if places & pattern.step(frozenset({place}), token, separator))


def repeats(net: BridgedNetwork, topic_class: TopicClass, path: Sequence[Step], start: int) -> bool:
    """Return whether published topics can repeat the round ``path[start:]`` without limit, renamed each time.

    Loop prevention must be in the same state before and after the round.
    """
    names = [topic_class.example, *(topic_class.called(step.topic) for step in path)]
    entries = (net.arcs[step.arc].entries[step.entry] for step in path)
    # The number of final tokens that each step leaves untouched.
    unchanged_counts = [len(name) - len(entry.add) for name, entry in zip(names[1:], entries, strict=True)]
    untouched = min(unchanged_counts[start:])
    shorter, longer = sorted((names[start], names[-1]), key=len)
    changed = len(shorter) - untouched
    # The round must only insert or remove tokens, between an unchanged start and an unchanged end.
    if len(shorter) == len(longer) or shorter[:changed] != longer[:changed]:
        return False
    if any(net.arcs[step.arc].entries[step.entry].whole for step in path[start:]):
        return False
    if longer is names[start] and len(longer) - changed > min(unchanged_counts[:start], default=len(longer)):
        return False  # The round strips what a link has added, so a longer topic makes no more rounds.
    ends = {(net.arcs[step.arc].tail, net.arcs[step.arc].head) for step in path}
    arcs = (number for tail, head in ends for number in net.outs[tail] if net.arcs[number].head == head)
    profiles = MatchProfiles(net, arcs, (need.pattern for need in net.published_at.get(topic_class.origin, ())))
    return profiles.of(shorter[changed:]) == profiles.of(longer[changed:])
