"""Records which link filters the published topics use, for the findings about unused filters and wrong prefixes.

A filter is *shadowed* if earlier filters of the same link match all its topics.

For example, a link has the filters ``a/#``, ``a/b`` and ``c/#``, and only ``a/b`` is published. The first filter is
used, the second is shadowed, and the third is unused.

`FilterUsage.unused` has three sources, and uses the first that applies:

- If a reduced topology may carry any topic, or its search is incomplete, only the shadowed filters count as unused.
- In another reduced topology, `_taken` follows each published topic by name. That may decide a whole link.
- Otherwise `_used` reads the steps of the topic classes.

A *shared* class comes from `Outcomes.coverage`. It is followed from all its publishers at once, and has the origin -1.
It may omit the *shortened* arcs, whose receivers have no use for it (see `FilterIndex.skip_dead_ends`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.base.word_index import WordIndex
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, overlap, prefix_of
from momlint.model.bridged.network import Arc
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import Constrained, beginning, whole
from momlint.prove.bridged.graph.forwarding import FilterIndex
from momlint.prove.bridged.loops.search import Outcomes

#: The search from the single topics ends after this many steps for each filter, and for each of those topics.
STEPS_PER_FILTER, STEPS_PER_TOPIC = 2, 16


class _Taken(NamedTuple):
    """The (arc, position) of some filters that forward a message. If it `is_complete`, no other filter does."""

    filters: set[tuple[int, int]]
    is_complete: bool


class _Arrival(NamedTuple):
    """The messages of a class that reach a broker under one name."""

    topic_class: TopicClass
    topic: Rewritten
    #: The lowest hop counters of those messages, each packed as in `Copy.hops`.
    hop_counts: Sequence[int]


class FilterUsage:
    """Answers questions about the use of filters. A filter is an arc and a position in its entries."""

    def __init__(self, outcomes: Outcomes) -> None:
        self._outcomes = outcomes
        self._net = outcomes.net
        self._sets = outcomes.classes.sets
        #: Whether every filter that is not shadowed is used, so that no class is needed.
        self._is_open = outcomes.reduction is not None and (outcomes.net.publishes_anything or not outcomes.whole)
        self._shadows: dict[tuple[Pattern | None, ...], dict[int, int]] = {}

    @cached_property
    def _classes(self) -> list[TopicClass]:
        if self._is_open:
            return []
        coverage = self._outcomes.coverage
        if coverage is not None:
            return coverage.classes
        return [analysed.topic_class for analysed in self._outcomes.unreduced.analysed]

    @cached_property
    def _arrivals(self) -> dict[int, list[_Arrival]]:
        arrivals = defaultdict(list)
        for topic_class in self._classes:
            for (broker, topic), hop_counts in self._spots_of(topic_class).items():
                arrivals[broker].append(_Arrival(topic_class, topic, hop_counts))
        return arrivals

    def _spots_of(self, topic_class: TopicClass) -> Mapping[BrokerTopic, Sequence[int]]:
        """Return the spots that the messages of a class reach, each with their lowest hop counters.

        The steps of a class also lead through brokers without transit. Those of a shared class count the hops from
        brokers that may not publish it.
        """
        net, steps = self._net, topic_class.steps
        has_exact_hops = topic_class.origin >= 0 or not net.most_hops
        if has_exact_hops and all(net.guards[broker].passes_on or broker == topic_class.origin for broker, _ in steps):
            # The steps already respect the hop limits, so a count of 0 excludes nothing more.
            return dict.fromkeys(steps, (0,))
        senders = [(spot, 0) for spot in steps if self._is_published_at(topic_class, spot)]
        reached = {spot: [hops] for spot, hops in senders}
        for sender, hops in senders:
            for step in (*steps[sender], *topic_class.unasked.get(sender, ())):
                arc = net.arcs[step.arc]
                spot = arc.head, step.topic
                if spot not in steps or not net.is_within_limit(arc, hops):
                    continue
                after = self._hops_after(arc, hops)
                earlier = reached.setdefault(spot, [])
                if not any(net.hops_at_most(count, after) for count in earlier):
                    earlier.append(after)
                    if net.guards[arc.head].passes_on:
                        senders.append((spot, after))
        return reached

    def _hops_after(self, arc: Arc, hops: int) -> int:
        if arc.forgets:
            return 0
        return hops if arc.unguarded else self._net.raised(arc, hops)

    def _may_cross(self, arrival: _Arrival, path: Sequence[Arc]) -> bool:
        """Return whether the hop limits let a message of an arrival cross some further arcs."""
        counts = arrival.hop_counts
        for arc in path:
            counts = [self._hops_after(arc, hops) for hops in counts if self._net.is_within_limit(arc, hops)]
        return bool(counts)

    def _steps(self) -> Iterator[tuple[_Arrival, Step]]:
        """Yield the steps that published messages take."""
        for broker, arrivals in self._arrivals.items():
            for arrival in arrivals:
                for step in arrival.topic_class.steps[broker, arrival.topic]:
                    if not self._net.most_hops or self._may_cross(arrival, [self._net.arcs[step.arc]]):
                        yield arrival, step

    def _is_published_at(self, topic_class: TopicClass, spot: BrokerTopic) -> bool:
        broker, topic = spot
        if topic != Rewritten() or topic_class.origin >= 0:
            return spot == (topic_class.origin, Rewritten())
        share, needs = self._outcomes.classes.share, self._net.published_at.get(broker, ())
        return any(share(topic_class, topic, need.pattern) is not False for need in needs)

    @cached_property
    def _used(self) -> set[tuple[int, int]]:
        """Return the (arc, position) of each filter that matches a class, even if there is no demand for it."""
        used = {(step.arc, step.entry) for _, step in self._steps()}
        for topic_class in self._classes:
            for outgoing in topic_class.unasked.values():
                used.update((step.arc, step.entry) for step in outgoing)
        return used

    @cached_property
    def _taken(self) -> _Taken:
        """Follow the publications of single topics by name, which needs no classes.

        That decides all filters of a catalogue. It ends early in a fleet, where each topic may reach every broker.
        """
        net = self._net
        scope = FilterIndex(net)
        forwarding = sum(not entry.deny for entry in scope.entries())
        topics = {need.pattern for need in net.published}
        steps_left = STEPS_PER_FILTER * forwarding + STEPS_PER_TOPIC * len(topics)
        taken: set[tuple[int, int]] = set()
        is_complete = True
        for need in net.published:
            if need.pattern is None or not need.pattern.is_topic:
                is_complete = False
            elif self._sets.is_valid(need.pattern.prefix):
                for step in self._steps_of_topic(scope, need.broker, need.pattern.prefix):
                    taken.add(step)
                    steps_left -= 1
                    if len(taken) == forwarding or steps_left < 0:
                        return _Taken(taken, is_complete=len(taken) == forwarding)
        return _Taken(taken, is_complete)

    def _steps_of_topic(self, scope: FilterIndex, origin: int, topic: Tokens) -> Iterator[tuple[int, int]]:
        """Yield the (arc, position) of each filter that forwards a topic. A loop that renames it makes them endless."""
        net = self._net
        copies = [(origin, topic, 0)]
        seen = set(copies)
        for broker, name, hops in copies:
            for number in scope.arcs(broker, name):
                arc = net.arcs[number]
                position = scope.first_match(number, name, self._sets)
                if position is None or arc.entries[position].deny or not net.is_within_limit(arc, hops):
                    continue
                yield number, position
                renamed = arc.entries[position].renamed(name, glued=net.language.glued)
                copy = arc.head, renamed, self._hops_after(arc, hops)
                if net.guards[arc.head].passes_on and copy not in seen:
                    seen.add(copy)
                    copies.append(copy)

    def unused(self, arc: int) -> list[int]:
        """Return the filters of an arc that forward nothing. Deny entries may be among them."""
        if self._is_open:
            return [*self.shadows(arc)]
        entries = self._net.arcs[arc].entries
        unused = [*range(len(entries))]
        if self._outcomes.reduction is not None:
            taken, is_complete = self._taken
            unused = [position for position in unused if (arc, position) not in taken]
            # The demand of a subscription can make a step count that a hop limit blocks.
            if (is_complete and not self._net.asks) or all(entries[position].deny for position in unused):
                return unused
        unused = [position for position in unused if (arc, position) not in self._used]
        if unused and self._is_unfollowed(arc):
            return [
                position for position in unused if position in self.shadows(arc) or not self._may_take(arc, position)
            ]
        return unused

    def _is_unfollowed(self, arc: int) -> bool:
        """Return whether the search may have skipped an arc. It does not follow the topics that end at a receiver."""
        coverage = self._outcomes.coverage
        if coverage is None:
            return False
        return arc in coverage.scope.shortened or self._net.arcs[arc].tail in self._shortened_into

    def _may_take(self, arc: int, position: int) -> bool:
        """Return whether a filter may be the first to match a topic of a shared class."""
        tail, entries = self._net.arcs[arc].tail, self._net.arcs[arc].entries
        pattern = entries[position].pattern
        if pattern is None:
            return bool(self._arrivals[tail])
        return self._matches_published(tail, pattern, _earlier(entries, position), [self._net.arcs[arc]])

    @cached_property
    def _shortened_into(self) -> dict[int, list[Arc]]:
        """Return the arcs into each broker on which the search has omitted the topics that end there."""
        coverage, arcs = self._outcomes.coverage, defaultdict(list)
        for number in sorted(coverage.scope.shortened if coverage else ()):
            arcs[self._net.arcs[number].head].append(self._net.arcs[number])
        return arcs

    def _matches_published(
        self, broker: int, pattern: Pattern, earlier: Sequence[Pattern] = (), onward: Sequence[Arc] = ()
    ) -> bool:
        """Return whether a published topic of a shared class matches a filter at a broker, and no `earlier` one.

        The message must stay within the hop limits of the arcs `onward`.
        """
        if self._has_topic(broker, [pattern], earlier, onward):
            return True
        for arc in self._shortened_into.get(broker, ()):  # These arcs rename nothing.
            for position, entry in enumerate(arc.entries):
                if entry.deny or not overlap(prefix_of(entry.pattern), prefix_of(pattern)):
                    continue
                both = [pattern] if entry.pattern is None else [pattern, entry.pattern]
                if self._has_topic(arc.tail, both, [*earlier, *_earlier(arc.entries, position)], [arc, *onward]):
                    return True
        return False

    def _has_topic(
        self, broker: int, matching: Sequence[Pattern], excluded: Sequence[Pattern], onward: Sequence[Arc]
    ) -> bool:
        """Return whether the search has brought a published topic to a broker that fits some filters and not others.

        A shared class may hold more topics than are published, and a filter may match only a part of it.
        """
        carried, (published, index) = self._outcomes.classes.carried, self._published
        for arrival in self._arrivals[broker]:
            topic_class, name, _ = arrival
            if not overlap(prefix_of(matching[0]), topic_class.prefix(name)) or not self._may_cross(arrival, onward):
                continue
            if name.is_fixed:
                if self._sets.contains(Constrained((*map(whole, matching),), (*map(whole, excluded),)), name.add):
                    return True
                continue
            first, *others = (carried(pattern, name, topic_class) for pattern in matching)
            inside, outside = topic_class.topics.part(first)
            outside += tuple(carried(pattern, name, topic_class) for pattern in excluded)
            for number in index.along(max(topic_class.topics.beginning, beginning(first), key=len)):
                if self._sets.example(Constrained((*inside, *others, whole(published[number])), outside)) is not None:
                    return True
        return False

    @cached_property
    def _published(self) -> tuple[list[Pattern], PrefixIndex]:
        patterns = [*dict.fromkeys(need.pattern for need in self._net.published if need.pattern is not None)]
        return patterns, PrefixIndex(map(prefix_of, patterns))

    def has_messages(self, broker: int) -> bool:
        """Return whether any message is published at a broker or reaches it."""
        return broker in self._net.origins or bool(self._arrivals[broker])

    def matches_any(self, broker: int, pattern: Pattern | None) -> bool:
        """Return whether a filter matches a published topic at a broker."""
        is_shared = self._outcomes.coverage is not None
        if pattern is None:
            return not is_shared or bool(self._arrivals[broker])
        if is_shared:
            return self._matches_published(broker, pattern)
        share = self._outcomes.classes.share
        return any(share(topic_class, topic, pattern) is not False for topic_class, topic, _ in self._arrivals[broker])

    def shadows(self, arc: int) -> dict[int, int]:
        """Map each filter that earlier ones cover completely to the first of them."""
        patterns = tuple([entry.pattern for entry in self._net.arcs[arc].entries])
        if patterns not in self._shadows:
            self._shadows[patterns] = self._find_shadows(self._net.arcs[arc].entries)
        return self._shadows[patterns]

    def _find_shadows(self, entries: Sequence[ArcFilter]) -> dict[int, int]:
        """Compute `shadows`. Two indexes select the earlier filters that could cover each one."""
        patterns = [entry.pattern for entry in entries if entry.pattern is not None]
        prefixes = sorted(map(prefix_of, patterns))
        # In sorted order, a prefix that begins another one also begins the next.
        if not any(map(overlap, prefixes, prefixes[1:])):
            return {}
        shadows = {}
        by_prefix, by_levels = PrefixIndex(), WordIndex()
        glued = self._net.language.glued
        for position, pattern in enumerate(patterns):
            levels = [item.token for item in pattern.items if item.kind == "is"]
            # One topic usually shows that a filter is not covered, and costs less than the exact search.
            topic = tuple([item.token or "x" for item in pattern.items])
            if not topic or self._net.filter_lists.first_match(entries, topic, self._sets) != position:
                covering = by_prefix.along(prefix_of(pattern)) if glued else by_levels.within(levels)
                uncovered = Constrained((whole(pattern),), tuple(whole(patterns[other]) for other in covering))
                if covering and self._sets.example(uncovered) is None:
                    for other in by_prefix.along(prefix_of(pattern)):
                        if self._sets.overlap(pattern, patterns[other]):
                            shadows[position] = other
                            break
            by_prefix.add(prefix_of(pattern), position)
            # A `$` level is no fresh level, because leading wildcards reject it.
            by_levels.add([] if glued else [level for level in levels if not level.startswith("$")], position)
        return shadows

    @cached_property
    def _stripped(self) -> dict[tuple[int, int, Tokens], list[TopicClass]]:
        """Map each filter that strips a prefix, with an incoming example topic, to the classes that pass it."""
        passing = defaultdict(list)
        for (topic_class, topic, _), step in self._steps():
            if self._net.arcs[step.arc].entries[step.entry].strip:
                passing[step.arc, step.entry, topic_class.called(topic)].append(topic_class)
        return passing

    def publications(self, arc: int, position: int, topic: Tokens) -> list[Need] | None:
        """Return the declared topics that pass a prefix-stripping filter as `topic`, or None if nothing does."""
        if self._is_open:
            return [] if self._outcomes.classes.scope.first_match(arc, topic, self._sets) == position else None
        passing = self._stripped.get((arc, position, topic))
        if passing is None:
            onward = self._net.arcs[arc]
            earlier = _earlier(onward.entries, position)
            may_pass = self._is_unfollowed(arc) and self._matches_published(
                onward.tail, exactly(topic), earlier, [onward]
            )
            return [] if may_pass else None
        needs = ((topic_class, need) for topic_class in passing for need in self._declared.get(topic_class.example, ()))
        return [
            need
            for topic_class, need in needs
            if need.broker == topic_class.origin
            or (topic_class.origin < 0 and topic_class.steps.get((need.broker, Rewritten())))
        ]

    @cached_property
    def _declared(self) -> dict[Tokens, list[Need]]:
        topics = defaultdict(list)
        for need in self._net.published:
            if need.pattern is not None and need.pattern.is_topic:
                topics[prefix_of(need.pattern)].append(need)
        return topics


def _earlier(entries: Sequence[ArcFilter], position: int) -> list[Pattern]:
    """Return the filters before a position that may take some of its topics."""
    prefix = prefix_of(entries[position].pattern)
    before = (entry.pattern for entry in entries[:position] if entry.pattern is not None)
    return [pattern for pattern in before if overlap(prefix_of(pattern), prefix)]
