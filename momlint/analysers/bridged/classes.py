"""Partitions the topics published at a broker into classes that every filter treats alike.

A class starts as all published topics. When a filter matches only part of a class, that part becomes a new class, so
classes are as coarse as possible. `TopicClass.steps` records which arcs forward the class and how they rename it. The
engines apply loop prevention to those steps.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from operator import le
from typing import NamedTuple

from momlint.analysers.bridged.form import Entry, Need, Relay
from momlint.analysers.bridged.patterns import (
    Constrained,
    Constraint,
    Pattern,
    Sets,
    Tokens,
    TooLarge,
    beginning,
    begins,
    exactly,
    whole,
)
from momlint.analysers.bridged.prefixes import PrefixIndex, is_subtree, prefix_of
from momlint.analysers.bridged.scope import Scope

#: The maximum number of topic classes for one origin broker, in addition to three per filter and subscription.
MAX_CLASSES = 20_000
#: Limits, per possible round of a loop, on the classes of an origin and on the names of a class at each broker that
#: only looping creates. Stripping or adding `a/` creates one per round. If paths branch and each renames differently,
#: the number doubles in every round.
_MAX_A_TURN, _MAX_NAMES_A_TURN = 6, 20
#: A new class inherits cached filter results only below this count, because few of them are relevant to it.
_MAX_INHERITED = 300
#: Limits on the subscription look-ups for one class, and on the copies counted for one arc.
_MAX_LOOKUPS, _MAX_COPIES = 20_000, 50
#: This many subscriptions of a broker are scanned without an index.
_FEW = 4
#: A `Rewritten.cut` that removes every token of any topic.
_EVERYTHING = 2**31 - 1


class Rewritten(NamedTuple):
    """A topic rewrite: remove the first `cut` tokens of the published topic, then prepend `add`.

    Within a class, two different rewrites never give one topic the same name at the same broker.
    """

    cut: int = 0
    add: Tokens = ()

    @staticmethod
    def fixed(name: Tokens) -> Rewritten:
        """Return the rewrite that gives every topic the same name."""
        return Rewritten(_EVERYTHING, name)

    @staticmethod
    def between(topic: Tokens, name: Tokens) -> Rewritten:
        """Return the smallest rewrite that turns one topic into `name`."""
        return _shortest(topic, len(topic), name)

    @property
    def is_fixed(self) -> bool:
        """Return whether the new name is `add`, whatever the published topic is."""
        return self.cut == _EVERYTHING


def coinciding(example: Tokens, places: Iterable[tuple[Hashable, Rewritten]]) -> list[Tokens]:
    """Return the topics to which a fixed rewrite and another rewrite give the same name at one broker.

    `places` pairs brokers with the rewrites of a set of topics, and `example` is one of those topics. The result may
    include topics outside the set.
    """
    fixed: dict[Hashable, list[Tokens]] = {}
    others = []
    for broker, rewrite in places:
        if rewrite.is_fixed:
            fixed.setdefault(broker, []).append(rewrite.add)
        else:
            others.append((broker, rewrite))
    topics = (
        example[:cut] + name[len(add) :]
        for broker, (cut, add) in (others if fixed else ())
        for name in fixed.get(broker, ())
        if name[: len(add)] == add
    )
    return [topic for topic in dict.fromkeys(topics) if topic not in ((), ("",))]


class Passed(NamedTuple):
    """A forwarding step: the link, its matching filter, and the topic after remapping.

    `nth` numbers the copies from 0 if the arc carries several.
    """

    arc: int
    entry: int
    topic: Rewritten
    nth: int = 0


class Shape:
    """A set of topics that is narrowed down as filters are applied.

    Its topics match all `inside` constraints and no `outside` constraint.
    """

    def __init__(self, inside: tuple[Constraint, ...], outside: Iterable[Constraint] = ()) -> None:
        self.inside = inside
        self.outside: list[Constraint] = []
        #: The prefix that all topics of the class share.
        self.beginning: Tokens = max((beginning(one) for one in inside), key=len, default=())
        self._index = PrefixIndex()
        for one in outside:
            self.exclude(one)

    def exclude(self, constraint: Constraint) -> None:
        """Remove the topics that match `constraint`."""
        self._index.add(beginning(constraint), len(self.outside))
        self.outside.append(constraint)

    def part(self, constraint: Constraint) -> Constrained:
        """Return the subset of these topics that matches a filter constraint.

        The result omits the exclusions whose prefix cannot overlap it.
        """
        longest = max(self.beginning, beginning(constraint), key=len)
        outside = tuple(self.outside[number] for number in self._index.along(longest))
        return Constrained((*self.inside, constraint), outside)

    def rest(self, constraint: Constraint | None = None) -> Constrained:
        """Return the topics that do not match `constraint`, or all topics if it is None."""
        outside = [self.outside[number] for number in self._index.along(self.beginning)]
        return Constrained(self.inside, (*outside, *([] if constraint is None else [constraint])))


@dataclass
class TopicClass:
    """Topics published at `origin` that every filter on their paths treats alike. `example` is one of them.

    `steps` maps (broker, topic) to the arcs that forward the class, before loop prevention. `deep` holds the (broker,
    topic) pairs where the topic has grown or shrunk more than a loop-free path allows. The search stops there.
    """

    origin: int
    topics: Shape
    example: Tokens
    steps: dict[tuple[int, Rewritten], tuple[Passed, ...]] = field(default_factory=dict)
    deep: set[tuple[int, Rewritten]] = field(default_factory=set)
    #: Steps that filters and hop limits allow, but that no subscription creates demand for.
    unasked: dict[tuple[int, Rewritten], tuple[Passed, ...]] = field(default_factory=dict)
    #: Cached results of constraints. They hold for the whole class, and so for any part of it.
    known: dict[Constraint, bool] = field(default_factory=dict)
    #: Whether the class is one topic that `coinciding` found. None of its rewrites is then fixed.
    is_isolated: bool = False

    def shrinkage(self, topic: Rewritten) -> int:
        """Return the number of tokens that a rewrite strips, or 0 if the class cannot shrink without end."""
        return 0 if self.is_isolated or topic.cut == _EVERYTHING else topic.cut

    def change(self, topic: Rewritten) -> int:
        """Return the number of tokens by which a rewrite lengthens or shortens the topics, at most."""
        return max(len(topic.add), self.shrinkage(topic)) if topic.cut else len(topic.add)

    def called(self, topic: Rewritten) -> Tokens:
        """Return an example of these topics after a topic rewrite."""
        return (*topic.add, *self.example[topic.cut :])

    def prefix(self, topic: Rewritten) -> Tokens:
        """Return the prefix that all these topics share after a topic rewrite."""
        return topic.add + self.topics.beginning[topic.cut :]


class _Limits(NamedTuple):
    """Search limits. A topic gains or loses at most `straight` tokens on a path that visits no broker twice."""

    longest: int
    straight: int
    classes: int
    looped_classes: int
    looped_names: int


class Classes:
    """Computes the topic classes of a topology, one origin broker at a time."""

    def __init__(self, relay: Relay, scope: Scope | None = None, sets: Sets | None = None) -> None:
        self.relay = relay
        self.scope = scope or Scope(relay)
        self.sets = sets or Sets(relay.language)
        self._waiting: list[tuple[Constrained, dict[Constraint, bool]]] = []
        self._subscriptions: dict[int, PrefixIndex] = {}

    @cached_property
    def _limits(self) -> _Limits:
        entries, brokers = [*self.scope.entries()], self.scope.brokers
        # A filter inspects at most as many tokens as it has items.
        width = max((len(entry.pattern.items) for entry in entries if entry.pattern is not None), default=0)
        change = max((max(len(entry.add), len(entry.strip)) for entry in entries), default=0)
        # If a topic grows for more hops than this, its path has crossed the same arc twice.
        turns = 2 * brokers + self.relay.most_hops + 2
        return _Limits(
            longest=width + turns * change,
            straight=brokers * change,
            classes=MAX_CLASSES + 3 * (len(entries) + len(self.relay.wanted)),
            looped_classes=_MAX_A_TURN * turns,
            looped_names=_MAX_NAMES_A_TURN * turns * brokers,
        )

    def of(self, origin: int) -> Iterator[TopicClass]:
        """Yield the topic classes of the topics published at `origin`. Raises `TooLarge`."""
        return self.split(origin, self._published(origin))

    def _published(self, origin: int) -> Iterator[Constrained]:
        """Yield the topics of each publication, without those of earlier ones."""
        left = Shape(())
        for need in self.relay.published_at.get(origin, ()):
            if need.pattern is None:
                yield left.rest()
            else:
                yield left.part(whole(need.pattern))
                left.exclude(whole(need.pattern))

    def split(
        self, origin: int, sets: Iterable[Constrained], sources: Callable[[Tokens], Iterable[int]] | None = None
    ) -> Iterator[TopicClass]:
        """Yield the topic classes of some topics published at `origin`. Raises `TooLarge`.

        `sources` replaces `origin`: it returns the brokers from which to follow the class with a given prefix.
        """
        count = looped = 0
        limits = self._limits
        for published in sets:
            self._waiting = [(published, {})]
            while self._waiting:
                topics, known = self._waiting.pop()
                shape = Shape(topics.inside, topics.outside)
                origins = [origin] if sources is None else sources(shape.beginning)
                example = self.sets.example(shape.rest())
                if example is None:
                    continue
                found = TopicClass(origin, shape, example, known=known)
                self._follow(found, origins)
                count += 1
                looped += any(found.shrinkage(topic) > limits.straight for _, topic in found.steps)
                if count > limits.classes or looped > limits.looped_classes:
                    raise TooLarge
                yield found

    def subscriptions(self, found: TopicClass, broker: int, topic: Rewritten) -> list[Need]:
        """Return the subscriptions at `broker` whose prefix can match the topic class."""
        return self.subscriptions_along(broker, found.prefix(topic))

    def subscriptions_along(self, broker: int, prefix: Tokens) -> list[Need]:
        """Return the subscriptions at `broker` that may match a topic with this prefix."""
        needs = self.relay.wanted_at.get(broker, [])
        if len(needs) <= _FEW:
            return needs
        if broker not in self._subscriptions:
            self._subscriptions[broker] = PrefixIndex(prefix_of(need.pattern) for need in needs)
        return [needs[number] for number in self._subscriptions[broker].along(prefix)]

    def is_subscribed(self, found: TopicClass, broker: int, topic: Rewritten) -> bool:
        """Return whether `broker` subscribes to the topic. Assume that it does if its subscriptions are undeclared."""
        return self.relay.subscriptions_unknown(broker) or any(
            self.meets(found, topic, need) for need in self.subscriptions(found, broker, topic)
        )

    def meets(self, found: TopicClass, topic: Rewritten, need: Need) -> bool:
        """Return whether a topic class matches a subscription after remapping.

        `_follow` has split the classes so that either all topics of a class match or none does.
        """
        if need.pattern is None:
            return True
        if topic.is_fixed:
            return self.sets.matches(whole(need.pattern), topic.add)
        decided = _by_prefix(found.prefix(topic), need.pattern)
        return bool(self._decided(found, self._carried(need.pattern, topic, found)) if decided is None else decided)

    def without(self, found: TopicClass, removed: Collection[tuple[int, int]], demand: Relay | None) -> TopicClass:
        """Return how a set of topics is forwarded once some link filters are removed.

        `removed` holds (directed link, filter) indices.

        Pass the changed topology as `demand` to propagate the subscriptions again.
        """

        def kept(
            steps: Mapping[tuple[int, Rewritten], Sequence[Passed]],
        ) -> dict[tuple[int, Rewritten], tuple[Passed, ...]]:
            return {
                place: tuple(one for one in several if one[:2] not in removed and not (demand and one.nth))
                for place, several in steps.items()
            }

        changed = replace(found, steps=kept(found.steps), unasked={})
        if demand is not None:
            self._keep_demanded(demand, changed, kept(self._unlimited(found)))
        return changed

    def _follow(self, found: TopicClass, origins: Iterable[int]) -> None:
        """Fill in the steps of a topic class, and split off the topics that behave differently. Raises `TooLarge`."""
        origins = [*origins]
        self._record_steps(found, origins)
        unlimited = self._unlimited(found) if self.relay.asks else {}
        if self._has_fixed_topics:
            # A topic that reaches a broker under one name in two ways has duplicates that the others lack.
            for topic in coinciding(found.example, {**found.steps, **unlimited}):
                if self._matches(found, Rewritten(), exactly(topic)):
                    found.steps, found.deep, found.is_isolated = {}, set(), True
                    self._follow(found, origins)
                    return
        if self.relay.asks:
            self._keep_demanded(self.relay, found, unlimited)

    @cached_property
    def _has_fixed_topics(self) -> bool:
        return any(entry.whole for entry in self.scope.entries())

    def _record_steps(self, found: TopicClass, origins: Iterable[int]) -> None:
        """Record every forwarding step of the topic class. Raises `TooLarge`.

        If a filter matches only part of the class, that part is queued as a new class. Earlier results hold for both
        parts, so the search continues with the remainder.
        """
        # Search breadth first, so that each (broker, topic) is reached with the fewest hops. Only hop limits apply
        # here. A link that resets the hop count may reach the same pair again with fewer hops.
        waiting = deque((origin, Rewritten(), 0) for origin in origins)
        looped = 0
        fewest: dict[tuple[int, Rewritten], list[int]] = {}
        while waiting:
            broker, topic, hops = waiting.popleft()
            before = fewest.setdefault((broker, topic), [])
            if before and any(self._hops_at_most(one, hops) for one in before):
                continue
            looped += found.change(topic) > self._limits.straight
            if looped > self._limits.looped_names:
                raise TooLarge
            before.append(hops)
            passed = []
            for number in self.scope.arcs(broker, found.prefix(topic)):
                arc = self.relay.arcs[number]
                # An earlier arrival with different hop counters may be within this arc's limit.
                in_time = [one for one in before if arc.max_hops is None or self.relay.counted(arc, one) < arc.max_hops]
                one = self._pass(found, number, topic) if in_time else None
                if one is None:
                    continue
                entry, after = one
                passed.append(Passed(number, entry, after))
                if found.change(after) > self._limits.longest:
                    found.deep.add((arc.head, after))
                elif arc.forgets:
                    waiting.appendleft((arc.head, after, 0))
                elif in_time[-1] != hops:
                    continue
                elif arc.unguarded:
                    waiting.appendleft((arc.head, after, hops))
                else:
                    waiting.append((arc.head, after, self.relay.raised(arc, hops)))
            found.steps[broker, topic] = tuple(passed)
            self._split_by_subscriptions(found, broker, topic)

    def _hops_at_most(self, one: int, other: int) -> bool:
        """Return whether no hop counter in `one` exceeds the same counter in `other`."""
        if self.relay.counters == 1:
            return one <= other
        return all(map(le, self.relay.hops_apart(one), self.relay.hops_apart(other)))

    def _unlimited(self, found: TopicClass) -> dict[tuple[int, Rewritten], tuple[Passed, ...]]:
        """Return every hop that the link filters allow for a set of topics.

        Hop limits are ignored, because subscriptions have separate limits.
        """
        steps: dict[tuple[int, Rewritten], tuple[Passed, ...]] = {}
        waiting = [(found.origin, Rewritten())]
        while waiting:
            broker, topic = place = waiting.pop()
            if place in steps:
                continue
            passed = []
            for number in self.scope.arcs(broker, found.prefix(topic)):
                one = self._pass(found, number, topic)
                if one is not None and found.change(one[1]) <= self._limits.longest:
                    passed.append(Passed(number, *one))
                    waiting.append((self.relay.arcs[number].head, one[1]))
            steps[place] = tuple(passed)
            self._split_by_subscriptions(found, broker, topic)
        return steps

    def _keep_demanded(
        self, relay: Relay, found: TopicClass, steps: Mapping[tuple[int, Rewritten], Sequence[Passed]]
    ) -> None:
        """Remove the hops over links that forward only on demand and that no matching subscription reaches.

        Subscriptions propagate against the message flow, over links that forward the class, and never through the
        broker that is to receive them. An outgoing arc that is not demand-driven counts as a subscription. So does an
        external broker, whose subscriptions are unknown. `steps` must ignore hop limits.
        """
        into: dict[tuple[int, Rewritten], list[tuple[tuple[int, Rewritten], int]]] = {}
        subscribed = []
        counter = SubscriptionCounter(relay, steps, lambda place, need: self.meets(found, place[1], need))
        for place, several in steps.items():
            broker, topic = place
            has_demand = relay.topology.brokers[broker].external or self.is_subscribed(found, broker, topic)
            for passed in several:
                limit = relay.arcs[passed.arc].demand_hops
                if limit is None:
                    has_demand = True
                else:
                    into.setdefault((relay.arcs[passed.arc].head, passed.topic), []).append((place, limit))
            if has_demand:
                subscribed.append(place)
        distances: dict[int, dict[tuple[int, Rewritten], int]] = {}
        for place, several in found.steps.items():
            if all(relay.arcs[passed.arc].demand_hops is None for passed in several):
                continue
            in_range = distances.get(place[0])
            if in_range is None:
                in_range = distances[place[0]] = _subscription_distances(subscribed, into, without=place[0])
            kept: list[Passed] = []
            unasked: list[Passed] = []
            for passed in several:
                arc = relay.arcs[passed.arc]
                away = in_range.get((arc.head, passed.topic))
                asked = arc.demand_hops is None or (away is not None and away + 1 <= arc.demand_hops)
                (kept if asked else unasked).append(passed)
                if asked and arc.per_subscription:
                    kept += [passed._replace(nth=nth) for nth in range(1, counter.by(place[0], passed))]
            if unasked:
                found.unasked[place] = tuple(unasked)
            found.steps[place] = tuple(kept)

    def _pass(self, found: TopicClass, arc: int, topic: Rewritten) -> tuple[int, Rewritten] | None:
        """Return the link filter that forwards a set of topics and the rewritten topic, or None if they are blocked."""
        entries = self.relay.arcs[arc].entries
        for number in self.scope.filters(arc, found.prefix(topic)):
            entry = entries[number]
            if self._matches(found, topic, entry.pattern):
                is_blocked = entry.deny or (arc, number) in self.scope.blocked
                return None if is_blocked else (number, self._rewrite(found, entry, topic))
        return None

    def _matches(self, found: TopicClass, topic: Rewritten, pattern: Pattern | None) -> bool:
        """Return whether a filter matches a class after a rewrite. If it matches a part, split that part off."""
        if pattern is None:
            return True
        if topic.is_fixed:
            return self.sets.matches(whole(pattern), topic.add)
        decided = _by_prefix(found.prefix(topic), pattern)
        return self._match_or_split(found, self._carried(pattern, topic, found)) if decided is None else decided

    def _rewrite(self, found: TopicClass, entry: Entry, topic: Rewritten) -> Rewritten:
        cut, add = topic
        strip = entry.strip
        if not strip and not entry.add:
            return topic
        if topic.is_fixed:
            return Rewritten.fixed(entry.renamed(add, glued=self.relay.language.glued))
        if entry.whole:
            is_one_topic = found.is_isolated or (entry.pattern is not None and entry.pattern.is_topic)
            return Rewritten.between(found.example, entry.add) if is_one_topic else Rewritten.fixed(entry.add)
        if strip:
            shared = min(len(strip), len(add))
            if strip[:shared] == add[:shared]:
                if len(strip) <= len(add):
                    add = add[len(strip) :]
                elif self._may_strip(found, cut, strip[shared:], empties=bool(entry.add)):
                    cut, add = cut + len(strip) - shared, ()
        return _shortest(found.example, cut, (*entry.add, *add))

    def _may_strip(self, found: TopicClass, cut: int, prefix: Tokens, *, empties: bool) -> bool:
        """Return whether `prefix` can be stripped from the topics after their first `cut` tokens.

        Stripping may leave an empty name only if `empties` is true, which means that a new prefix is added.
        """
        glued = self.relay.language.glued
        nothing = exactly(prefix if glued else (*prefix, ""))
        whole_prefix = Constraint(nothing, found.example[:cut], nothing.start())
        if (glued or not empties) and self._match_or_split(found, whole_prefix):
            return empties
        pattern = begins(prefix)
        return self._match_or_split(found, Constraint(pattern, found.example[:cut], pattern.start()))

    def _carried(self, pattern: Pattern, topic: Rewritten, found: TopicClass) -> Constraint:
        """Translate a filter on the rewritten topic into a constraint on the published topic.

        All topics of the class begin with the tokens that the rewrite removed.
        """
        places = pattern.start()
        for token in topic.add:
            places = pattern.step(places, token, self.relay.language.separator)
        return Constraint(pattern, found.example[: topic.cut], places)

    def _match_or_split(self, found: TopicClass, constraint: Constraint) -> bool:
        decided = self._decided(found, constraint)
        if decided is None:
            known = {**found.known, constraint: True} if len(found.known) < _MAX_INHERITED else {}
            self._waiting.append((found.topics.part(constraint), known))
            found.topics.exclude(constraint)
            found.known[constraint] = False
            if self.sets.matches(constraint, found.example):
                example = self.sets.example(found.topics.rest())
                assert example is not None
                found.example = example
            return False
        return decided

    def _decided(self, found: TopicClass, constraint: Constraint) -> bool | None:
        """Return True if all topics of the topic class match `constraint`, False if none does, and None if some do."""
        if not constraint.places:
            return False
        if constraint not in found.known:
            decided = self._ask(found, constraint)
            if decided is None:
                return None
            found.known[constraint] = decided
        return found.known[constraint]

    def _ask(self, found: TopicClass, constraint: Constraint) -> bool | None:
        topics = found.topics
        if self.sets.matches(constraint, found.example):
            return True if self.sets.example(topics.rest(constraint)) is None else None
        if any(self.sets.apart(constraint, one) for one in topics.inside):
            return False
        return False if self.sets.example(topics.part(constraint)) is None else None

    def _split_by_subscriptions(self, found: TopicClass, broker: int, topic: Rewritten) -> None:
        for need in self.subscriptions(found, broker, topic):
            self._matches(found, topic, need.pattern)


def _by_prefix(prefix: Tokens, pattern: Pattern) -> bool | None:
    """Return whether a filter matches all or none of the topics with a prefix, or None if that needs its automaton."""
    literal = prefix_of(pattern)
    if prefix[: len(literal)] != literal[: len(prefix)]:
        return False
    return True if len(prefix) >= len(literal) and is_subtree(pattern) else None


def _subscription_distances(
    subscribed: Sequence[tuple[int, Rewritten]],
    into: Mapping[tuple[int, Rewritten], Sequence[tuple[tuple[int, Rewritten], int]]],
    without: int,
) -> dict[tuple[int, Rewritten], int]:
    """Return the distance in links from each (broker, topic) to the nearest subscription that propagates to it.

    Subscriptions do not propagate through the broker `without`. `into` maps each (broker, topic) to its predecessors,
    each with the subscription range of the link.
    """
    found = {place: 0 for place in subscribed if place[0] != without}
    waiting = deque(found)
    while waiting:
        place = waiting.popleft()
        for before, limit in into.get(place, ()):
            if before not in found and before[0] != without and found[place] + 1 <= limit:
                found[before] = found[place] + 1
                waiting.append(before)
    return found


class SubscriptionCounter:
    """Counts the subscriptions that propagate over links which send one copy per subscription.

    `steps` holds every step that filters allow. `meets` tests a (broker, topic) against a subscription. A link that
    sends one copy for all subscribers counts as one subscription, as does a link that is not demand-driven.
    """

    def __init__(
        self,
        relay: Relay,
        steps: Mapping[tuple[int, Rewritten], Sequence[Passed]],
        meets: Callable[[tuple[int, Rewritten], Need], bool],
    ) -> None:
        self._relay = relay
        self._steps = steps
        self._meets = meets
        self._left = _MAX_LOOKUPS

    def by(self, tail: int, passed: Passed) -> int:
        """Return the number of subscriptions that reach the broker `tail` over a directed link. Raises `TooLarge`."""
        arc = self._relay.arcs[passed.arc]
        assert arc.demand_hops is not None
        near = [one for one in self._at((arc.head, passed.topic), frozenset((tail,))) if one < arc.demand_hops]
        return min(len(near), _MAX_COPIES)

    def _at(self, place: tuple[int, Rewritten], been: frozenset[int]) -> list[int]:
        """Return the distance to each matching subscription that propagates to a broker.

        `place` is the broker and topic. The search avoids the brokers in `been`.
        """
        self._left -= 1
        if self._left < 0:
            raise TooLarge
        relay, broker = self._relay, place[0]
        needs = [need for need in relay.wanted_at.get(broker, ()) if self._meets(place, need)]
        found = [0] * (1 if relay.topology.brokers[broker].external else len(needs))
        carried: set[tuple[int, Rewritten]] = set()
        for passed in self._steps[place]:
            arc = relay.arcs[passed.arc]
            there = arc.head, passed.topic
            if arc.head in been or there in carried:
                continue
            if relay.guards[broker].once:
                carried.add(there)
            if arc.demand_hops is None:
                found.append(0)
                continue
            in_range = [one + 1 for one in self._at(there, been | {broker}) if one < arc.demand_hops]
            found += in_range if arc.per_subscription else in_range[:1] and [min(in_range)]
        return found


def _shortest(example: Tokens, cut: int, add: Tokens) -> Rewritten:
    """Normalise a rewrite by cancelling the tokens that it removes and then adds back."""
    while cut and add and add[-1] == example[cut - 1]:
        cut, add = cut - 1, add[:-1]
    return Rewritten(cut, add)
