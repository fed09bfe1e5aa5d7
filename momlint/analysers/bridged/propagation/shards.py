"""Runs the exact search in independent shards, which workers can share.

A shard holds the topic classes that one broker (the origin) publishes in one family. A family is a part of the topology
that shares no topics with the rest. It consists of a cyclic core and the trees around it (see `model.ports`).
"""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import chain
from typing import NamedTuple, Protocol

from momlint.analysers.bridged.matching.patterns import Tokens, TooLarge, TopicSets
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.ports import TopicFamily, renames
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.propagation.coverage import CoverageSpread
from momlint.analysers.bridged.propagation.renamed_copies import renamed_copies
from momlint.analysers.bridged.propagation.topic_blocks import BlockSpread
from momlint.analysers.bridged.search.classes import Classes, Rewritten, TooManyRounds, TopicClass
from momlint.analysers.bridged.search.graph import MAX_STATES, ClassOutcome, Guards, compute_outcome
from momlint.analysers.bridged.search.scope import FilterIndex
from momlint.analysers.bridged.search.subscribers import repeated_example, subscribers_in
from momlint.analysers.bridged.search.topic_class import BrokerTopic
from momlint.analysers.bridged.solver.cross_check import CrossCheck, Engines, Queries
from momlint.base.clock import with_timer_paused
from momlint.base.phrasing import phrase
from momlint.base.progress import counting_in_step

#: The reason given when a broker has too many topic classes.
TOO_MANY = phrase("too-many-patterns")
#: The remaining time is estimated again after this many classes.
_ESTIMATE_EVERY = 16


class AnalysedClass(NamedTuple):
    """A set of topics that all filters treat alike, with its deliveries and loops."""

    topic_class: TopicClass
    class_outcome: ClassOutcome


class Shard(NamedTuple):
    """The topics that `origin` publishes in one of the searcher's families, or all its topics if `family` is None."""

    origin: int
    family: int | None = None


@dataclass
class ShardResult:
    """The classes of a shard. In a family, only the classes with a fault are kept.

    `unfinished` says why classes are missing. `widened` counts the classes that were followed into the trees.
    `stopped_at_loops` says that the search followed no copy beyond a loop that renames it (see `Classes`).
    """

    analysed: list[AnalysedClass] = field(default_factory=list)
    queries: Queries = field(default_factory=Queries)
    unfinished: str | None = None
    widened: int = 0
    stopped_at_loops: bool = False


class ShardSpread(CoverageSpread, BlockSpread, Protocol):
    """Distributes shards over workers."""

    def search(self, searcher: Searcher, shards: Sequence[Shard], seconds: float) -> Sequence[ShardResult] | None:
        """Return the results of shards that need about `seconds` in total, or None if they should run locally."""
        ...


class Searcher:
    """Searches the shards of one topology. A result does not depend on the shards that were searched before."""

    def __init__(self, net: BridgedNetwork, engines: Engines, families: Sequence[TopicFamily] = ()) -> None:
        self.net = net
        self.engines = engines
        self.classes = Classes(net, may_merge=True)
        self.families = families
        self._cross_check = CrossCheck(engines, Queries())
        self._current: dict[tuple[int, bool], _FamilySearch] = {}

    def __reduce__(self) -> tuple[type[Searcher], tuple[BridgedNetwork, Engines, Sequence[TopicFamily]]]:
        return Searcher, (self.net, self.engines, self.families)

    def run_all(self, shards: Sequence[Shard], spread: ShardSpread | None) -> Iterator[ShardResult]:
        """Yield the results in order. The search starts here, until its speed shows that workers are worthwhile."""
        started, classes = time.process_time(), 0
        for done, shard in enumerate(counting_in_step("source", shards)):
            result = ShardResult()
            # Estimate within a shard too, because one shard can be a large part of the work.
            for _ in chain([None], self._fill(shard, result)):
                classes += 1
                if spread is not None and classes % _ESTIMATE_EVERY == 1:
                    seconds = (time.process_time() - started) / (done + 1) * (len(shards) - done)
                    results = with_timer_paused(partial(spread.search, self, shards[done:], seconds))
                    if results is not None:
                        yield from results
                        return
            yield result

    def run(self, shard: Shard) -> ShardResult:
        """Search one shard. Raises `ReplayError` if the engines disagree."""
        return next(self.run_all([shard], None))

    def _fill(self, shard: Shard, result: ShardResult) -> Iterator[None]:
        """Add the classes of a shard to `result`, and yield after each one."""
        self._cross_check.queries = result.queries
        try:
            if shard.family is None:
                stops = result.stopped_at_loops
                classes = Classes(self.net, stops_at_loops=True, may_merge=True) if stops else self.classes
                for topic_class in classes.of(shard.origin):
                    result.analysed.append(self._analyse(topic_class, classes, {}))
                    yield
            else:
                yield from self._find_faults(shard.origin, shard.family, result)
        except TooLarge as error:
            if isinstance(error, TooManyRounds) and not (result.stopped_at_loops or self.net.asks):
                result.analysed, result.queries, result.stopped_at_loops = [], Queries(), True
                yield from self._fill(shard, result)
            else:
                result.unfinished = TOO_MANY

    def _analyse(self, topic_class: TopicClass, classes: Classes, known: dict[Hashable, ClassOutcome]) -> AnalysedClass:
        """Compute and confirm the outcome of a class. `known` has those of its origin's earlier classes, by steps."""
        steps = (tuple(topic_class.steps.items()), frozenset(topic_class.deep), topic_class.loop)
        outcome = known.get(steps)
        if outcome is None:
            outcome = compute_outcome(self.net, topic_class, Guards(), MAX_STATES + len(self.net.arcs))
            unconfirmed = len(self._cross_check.queries.left_out)
            self._cross_check.outcome(self.net, topic_class, outcome)
            # The report names each class that the solver has not confirmed.
            if len(self._cross_check.queries.left_out) == unconfirmed:
                known[steps] = outcome
        if self.net.joined_prefixes:
            renamed = renamed_copies(classes, topic_class, outcome, self._cross_check)
            outcome = replace(outcome, renamed_copies=[*renamed])
        return AnalysedClass(topic_class, outcome)

    def _find_faults(self, origin: int, family: int, result: ShardResult) -> Iterator[None]:
        key = family, result.stopped_at_loops
        if key not in self._current:
            self._current = {key: _FamilySearch(self.net, self.families[family], result.stopped_at_loops)}
        search = self._current[key]
        outcomes: dict[Hashable, ClassOutcome] = {}
        for topic_class in search.narrow.of(origin):
            if not topic_class.steps[origin, Rewritten()]:
                continue
            analysed = [self._analyse(topic_class, search.narrow, outcomes)]
            if (wider := search.wider_classes(analysed[0])) is not None:
                result.widened += 1
                parts = wider.split(origin, [topic_class.topics.rest()])
                analysed = [self._analyse(part, wider, outcomes) for part in parts]
            result.analysed += filter(_has_fault, analysed)
            yield


def _copies(analysed: AnalysedClass) -> Counter[BrokerTopic]:
    """Count the copies at each spot, including the published message itself."""
    copies = Counter(analysed.class_outcome.arrivals)
    copies[analysed.topic_class.origin, Rewritten()] += 1
    return copies


def _has_fault(analysed: AnalysedClass) -> bool:
    outcome = analysed.class_outcome
    has_cycle = bool(outcome.cycles or outcome.ended_cycles or outcome.growth)
    return has_cycle or bool(outcome.renamed_copies) or max(_copies(analysed).values()) > 1


class _FamilySearch:
    """The classes of a family. `narrow` stops where messages leave the core, and `wide` follows them into the trees."""

    def __init__(self, net: BridgedNetwork, family: TopicFamily, stops_at_loops: bool) -> None:
        self._stops_at_loops = stops_at_loops
        self._net = net
        self._family = family
        self._sets = TopicSets(net.language)
        self._exits = {net.arcs[channel.arc].tail for channel in family.outward}
        self._trees_rename = renames(net, family.outward)
        self._towards_subscribers: dict[tuple[int, ...], Classes | None] = {}

    @cached_property
    def wide(self) -> Classes:
        return self._classes(FilterIndex.of(self._net, self._family.channels, self._family.longest_path))

    @cached_property
    def narrow(self) -> Classes:
        family = self._family
        # Subscriptions in the trees create the demand in the core.
        if self._net.asks:
            return self.wide
        scope = FilterIndex.of(self._net, [*family.core, *family.inward], family.longest_path)
        # A channel is needed if a core channel feeds its tail, or if another one also feeds its head. Any other
        # channel delivers one copy, so it matters only if its receiver forwards that copy.
        fed = Counter(channel.head for channel in family.core)
        needed = {channel.arc for channel in family.core if fed[channel.tail] or fed[channel.head] > 1}
        scope.skip_dead_ends({channel.arc for channel in family.core} - needed)
        return self._classes(scope)

    def _classes(self, scope: FilterIndex) -> Classes:
        return Classes(self._net, scope, self._sets, stops_at_loops=self._stops_at_loops, may_merge=True)

    def wider_classes(self, analysed: AnalysedClass) -> Classes | None:
        """Return the classes that follow the copies of a narrow class into the trees, or None if they show no more."""
        if self._net.asks or not self._exits:
            return None
        if self._may_duplicate_in_trees(analysed):
            return self.wide
        outcome = analysed.class_outcome
        repeated = [*outcome.endless, *(spot for spot, count in _copies(analysed).items() if count > 1)]
        if outcome.growth or any(broker in self._exits for broker, _ in repeated):
            return self._towards_readers(analysed.topic_class.topics.beginning)
        return None

    @cached_property
    def _subscribers(self) -> tuple[list[set[int]], PrefixIndex]:
        """Return the brokers that subscribe to each prefix, and an index of those prefixes."""
        keeps_names = not renames(self._net, self._family.channels)
        brokers: dict[Tokens, set[int]] = defaultdict(set)
        for need in subscribers_in(self._net, self._family):
            brokers[prefix_of(need.pattern) if keeps_names else ()].add(need.broker)
        return [*brokers.values()], PrefixIndex(brokers)

    def _towards_readers(self, prefix: Tokens) -> Classes | None:
        """Return the classes that enter only the trees with a stated subscriber of a prefix, if there are any."""
        brokers, index = self._subscribers
        key = tuple(index.along(prefix))
        if key not in self._towards_subscribers:
            family, readers = self._family, set[int]().union(*(brokers[number] for number in key))
            ports, outward = set(), []
            for channel in family.outward:  # The leaves come first.
                if channel.head in ports or self._net.arcs[channel.arc].head in readers:
                    ports.add(channel.tail)
                    outward.append(channel)
            scope = FilterIndex.of(self._net, [*family.core, *family.inward, *outward], family.longest_path)
            self._towards_subscribers[key] = self._classes(scope) if outward else None
        return self._towards_subscribers[key]

    def _may_duplicate_in_trees(self, analysed: AnalysedClass) -> bool:
        """Return whether the trees may have a duplicate that the narrow search does not report.

        That needs two copies at a tree's root, which either has no duplicate or has them under different topics.
        """
        names: dict[int, int] = defaultdict(int)
        for (broker, topic), count in _copies(analysed).items():
            if broker in self._exits:
                names[broker] += 1
                if count > 1 and not self._has_duplicate(analysed.topic_class, broker, topic):
                    return True
        may_merge_names = self._trees_rename or bool(self._net.joined_prefixes)
        return may_merge_names and any(count > 1 for count in names.values())

    def _has_duplicate(self, topic_class: TopicClass, broker: int, topic: Rewritten) -> bool:
        """Return whether a second copy under one name is certainly reported for a class at a broker."""
        return not self.narrow.merges and repeated_example(self.narrow, topic_class, broker, topic) is not None
