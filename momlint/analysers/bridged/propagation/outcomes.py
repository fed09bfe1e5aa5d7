"""Runs the search of a bridged topology, and stores the outcome of each topic class.

An outcome records where the messages of a class arrive and whether they loop. An origin is a publishing broker, and a
shard is the part of the search for one origin. A large topology is first reduced to the regions that may have a loop or
duplicate.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.analysers.bridged.choices.ways import Ways
from momlint.analysers.bridged.lowering.listing import RequirementList, list_requirements
from momlint.analysers.bridged.matching.automata import FEW_FLOATING, floating
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Arc, Need, Relay
from momlint.analysers.bridged.model.leaves import Leaves
from momlint.analysers.bridged.model.time_limits import RequirementLimits
from momlint.analysers.bridged.propagation.coverage import PublicationCoverage
from momlint.analysers.bridged.propagation.outlines import Outlines
from momlint.analysers.bridged.propagation.probing import OriginProbe
from momlint.analysers.bridged.propagation.pruning import Pruner
from momlint.analysers.bridged.propagation.reduction import Reduction, SuspectRegion
from momlint.analysers.bridged.propagation.shards import AnalysedClass, Searcher, Shard, ShardResult, ShardSpread
from momlint.analysers.bridged.search.classes import Classes, Rewritten, TopicClass
from momlint.analysers.bridged.search.graph import Guards, compute_outcome
from momlint.analysers.bridged.search.races import meets_race
from momlint.analysers.bridged.solver.cross_check import DEFAULT_RLIMIT, CrossCheck, Engines, Queries
from momlint.analysers.solving.limits import QUICK_RLIMIT
from momlint.analysers.stopping import is_long_search
from momlint.base.phrasing import joined, phrase
from momlint.findings.verdict import Trusted

if TYPE_CHECKING:
    from momlint.analysers.interface import EngineChoice

__all__ = ["AnalysedClass", "Outcomes"]

#: A topology is reduced before the search if its `Outcomes.size` exceeds this.
REDUCE_FROM = 10_000
#: The maximum number of undecided origin brokers named in a message.
_MAX_NAMED = 5


def _comparisons(arc: Arc) -> int:
    """Estimate the number of filters of an arc with which each of its filters is compared."""
    if len(arc.entries) <= FEW_FLOATING:
        return 1
    return floating(entry.pattern for entry in arc.entries) or 1


@dataclass
class Outcomes:
    """The outcomes of topic classes, in broker order. `timeout` is in seconds per solver query."""

    relay: Relay
    engine: EngineChoice = "auto"
    solver: str = "z3"
    timeout: float | None = None
    spread: ShardSpread | None = None
    classes: Classes = field(init=False)
    analysed: list[AnalysedClass] = field(default_factory=list)
    queries: Queries = field(default_factory=Queries)
    #: Whether the search finished.
    finished: bool = False
    #: Whether it followed some copies only up to a loop that renames them. They may then reach more places.
    stopped_at_loops: bool = False
    #: If set, `analysed` holds only classes with a loop or duplicate, without their deliveries far from the fault.
    reduction: Reduction | None = None
    #: How often each reduction was applied.
    applied: Counter[str] = field(default_factory=Counter)
    #: The time limits that all checks of requirements and failures share.
    limits: RequirementLimits = field(default_factory=RequirementLimits)
    #: The keys of the requirements whose messages the checks of delivery do not follow.
    skipped_keys: frozenset[str] = frozenset()
    #: If the searches concern one service level, the keys of its entries. None among them stands for ``subscriptions``.
    entries: frozenset[str | None] | None = None
    #: The resource units for each confirmation by the solver.
    rlimit: int = DEFAULT_RLIMIT

    def __post_init__(self) -> None:
        self.classes = Classes(self.relay, may_merge=True)
        self.cross_check = CrossCheck(self._engines, self.queries)

    @property
    def _engines(self) -> Engines:
        return Engines(self.engine, self.solver, self.timeout, self.rlimit)

    def limit_confirmations(self) -> None:
        """Let the solver confirm only what is quick, because the run has failed. A long search gets no confirmation."""
        if self.engine == "auto":
            self.rlimit = 0 if is_long_search(self.relay.topology) else QUICK_RLIMIT
            self.cross_check.engines = self._engines

    def __getstate__(self) -> dict[str, object]:
        """Omit `spread`, because a worker cannot distribute work, and `coverage`, which is large and seldom needed."""
        state = {**vars(self), "spread": None}
        state.pop("coverage", None)
        return state

    def of(self, relay: Relay) -> Outcomes:
        """Return the outcomes of another topology, not yet computed, with the same engines and query counts."""
        engines = self.engine, self.solver, self.timeout
        return Outcomes(relay, *engines, self.spread, queries=self.queries, rlimit=self.rlimit)

    @property
    def whole(self) -> bool:
        """Return whether every delivery is known. Findings about missing ones and unused filters require this."""
        return self.finished and not self.stopped_at_loops

    @property
    def fails_with_loop(self) -> bool:
        """Return whether the run has failed, and some message loops."""
        return self.rlimit < DEFAULT_RLIMIT and any(outcome.cycles for _, outcome in self.analysed)

    @cached_property
    def origins(self) -> list[int]:
        """Return the brokers whose messages are checked."""
        return [*self.relay.origins]

    @cached_property
    def rank(self) -> dict[int, int]:
        """Return the position of each broker in `origins`."""
        return {origin: number for number, origin in enumerate(self.origins)}

    @cached_property
    def listed(self) -> RequirementList:
        """Return the requirements, which every check of delivery reads. The topology must have no failure."""
        return list_requirements(self.relay)

    def has_entry(self, key: str | None) -> bool:
        """Return whether the searches concern the routes of an entry, or with None those of ``subscriptions``."""
        return self.entries is None or key in self.entries

    @cached_property
    def pruner(self) -> Pruner:
        """Return the leaves of the topology, which all checks of requirements and failures share."""
        return Pruner(self.relay)

    @cached_property
    def outlines(self) -> Outlines:
        """Return the outlines of the requirements, which all checks of requirements and failures share."""
        return Outlines(self.relay, self.pruner.leaves)

    @cached_property
    def ways(self) -> Ways:
        """Return the ways in which the system may pick addresses."""
        return Ways(self.relay)

    @cached_property
    def size(self) -> int:
        """Estimate the steps of an unreduced search: the number of brokers times the number of filters.

        Floating filters are compared in pairs, and so are floating subscriptions that create demand.
        """
        relay = self.relay
        filters = (len(arc.entries) * _comparisons(arc) for arc in relay.arcs)
        return len(relay.outs) * (sum(filters) + (relay.floating_subscriptions**2 if relay.asks else 0))

    def compute(self) -> None:
        """Compute the outcome of every topic class of every origin. Raises `ReplayError` if the engines disagree.

        A broker with too many classes is recorded as undecided, and the other brokers are still analysed.
        """
        searcher, shards = Searcher(self.relay, self._engines), [*map(Shard, self.origins)]
        self.classes = searcher.classes
        self._collect(zip(shards, searcher.run_all(shards, self.spread), strict=True))

    def find_faults(self) -> None:
        """Like `compute`, but reduce a large topology to the parts that may have a loop or duplicate."""
        if self.size <= REDUCE_FROM:
            self.compute()
            return
        self.cross_check.relies_on(Trusted.REDUCED_NETWORK)
        self.reduction = Reduction(self.relay, self.cross_check, self.applied)
        self._collect(self._search(self.relay, self._engines, self.reduction.regions()))

    def _search(
        self, relay: Relay, engines: Engines, regions: Sequence[SuspectRegion]
    ) -> list[tuple[Shard, ShardResult]]:
        # Probe loops first, and then broadcasts, which have few origins and show many faulty connections at once.
        regions = sorted(regions, key=lambda region: (not region.may_loop, len(region.origins)))
        searcher = Searcher(relay, engines, [region.family for region in regions])
        probe = OriginProbe(searcher)
        shards = [shard for number, region in enumerate(regions) for shard in probe.remaining(number, region)]
        self.applied["skipped origins"] += probe.skipped
        return self._in_order((probe.results | self._run_unless_twins(searcher, shards)).items())

    def _run_unless_twins(self, searcher: Searcher, shards: Sequence[Shard]) -> dict[Shard, ShardResult]:
        """Search some shards. Skip those from the twins of an origin whose messages have no fault in the family."""
        leaves, twins = Leaves(searcher.relay), defaultdict[Hashable, list[Shard]](list)
        for shard in shards:
            twins[shard.family, leaves.role_with_clients(shard.origin)].append(shard)
        firsts = [group[0] for group in twins.values()]
        results = dict(zip(firsts, searcher.run_all(firsts, self.spread), strict=True))
        others = []
        for first, *rest in twins.values():
            if results[first].analysed or results[first].unfinished:
                others += rest
            else:
                self.applied["twin origins"] += len(rest)
        results.update(zip(others, searcher.run_all(others, self.spread), strict=True))
        return {shard: results[shard] for shard in shards if shard in results}

    def _in_order(self, results: Iterable[tuple[Shard, ShardResult]]) -> list[tuple[Shard, ShardResult]]:
        """Sort shards as an unreduced search finds their classes: by origin, and then from its last filter."""

        def key(item: tuple[Shard, ShardResult]) -> tuple[int, int, int]:
            (origin, _), result = item
            steps = (
                step[:2] for analysed in result.analysed for step in analysed.topic_class.steps[origin, Rewritten()]
            )
            arc, entry = min(steps, default=(0, 0))
            return self.rank[origin], -arc, -entry

        return sorted(results, key=key)

    def _collect(self, results: Iterable[tuple[Shard, ShardResult]]) -> None:
        unfinished: dict[str, dict[str, None]] = {}
        for shard, result in results:
            self.analysed += result.analysed
            self.queries.add(result.queries)
            self.applied["widened classes"] += result.widened
            self.stopped_at_loops |= result.stopped_at_loops
            if result.unfinished is not None:
                unfinished.setdefault(result.unfinished, {})[f"`{self.relay.names[shard.origin]}`"] = None
        for reason, names in unfinished.items():
            more = [f"{len(names) - _MAX_NAMED:,} more"] if len(names) > _MAX_NAMED else []
            subject = phrase("where-published-delivered", brokers=joined([*names][:_MAX_NAMED] + more))
            self.queries.undecided.append((subject, reason))
        self.finished = not unfinished

    @property
    def unreduced(self) -> Outcomes:
        """Return the outcomes of all classes, which may take quadratic time. Raises `TooLarge`."""
        return self if self.reduction is None else self._recomputed

    @cached_property
    def _recomputed(self) -> Outcomes:
        outcomes = Outcomes(self.relay, self.engine, self.solver, self.timeout, self.spread, rlimit=self.rlimit)
        outcomes.compute()
        if not outcomes.whole:
            raise TooLarge
        self.queries.add(outcomes.queries)
        return outcomes

    @cached_property
    def coverage(self) -> PublicationCoverage | None:
        """Return where the declared publications of a reduced topology arrive, or None if that needs `unreduced`."""
        if self.reduction is None or self.relay.publishes_anything or self.relay.asks:
            return None
        try:
            coverage = PublicationCoverage(self.relay, self.spread)
        except TooLarge:
            return None  # origins share no states if messages record the brokers that they visit
        self.applied["shared classes"] += 1
        self.applied["dead ends"] += len(coverage.scope.shortened)
        return coverage

    @cached_property
    def racing_origins(self) -> set[int]:
        """Return the origins of the analysed classes whose copies may race."""
        return {topic_class.origin for topic_class, _ in self.analysed if meets_race(self.relay, topic_class)}

    def name(self, found: TopicClass, topic: Rewritten = Rewritten()) -> str:  # noqa: B008 - it is a tuple
        """Return the example topic of a topic class as text, after the rewrite `topic`."""
        return self.relay.language.text(found.called(topic))

    def unguarded(self, *, hops: bool, visited: bool) -> Iterator[AnalysedClass]:
        """Yield at least the classes that loop with only the selected loop prevention. Raises `TooLarge`.

        Topic classes depend only on hop limits, so they are recomputed only if hop limits are disabled.
        """
        relay = self.relay
        if not hops:
            relay = replace(relay, arcs=tuple(arc._replace(max_hops=None) for arc in relay.arcs), most_hops=0)
        if self.reduction is not None:
            # Trees that a visited set protects stay pruned, because their cycles only retrace their hops.
            reduction = self.reduction if hops else Reduction(relay, CrossCheck(Engines(), Queries()), self.applied)
            relay = relay if visited else replace(relay, identity=(None,) * len(relay.identity))
            for _, result in self._search(relay, Engines(timeout=self.timeout), reduction.looping_regions(relay)):
                if result.unfinished is not None:
                    raise TooLarge
                yield from result.analysed
        elif hops or not self.relay.most_hops:
            for analysed in self.analysed:
                yield AnalysedClass(
                    analysed.topic_class, compute_outcome(self.relay, analysed.topic_class, Guards(hops, visited))
                )
        else:
            classes = Classes(relay, may_merge=True)
            for origin in relay.published_at:
                for topic_class in classes.of(origin):
                    yield AnalysedClass(topic_class, compute_outcome(relay, topic_class, Guards(hops, visited)))

    def is_subscribed(self, found: TopicClass, broker: int, topic: Rewritten) -> bool:
        """Return whether `broker` subscribes to the topic. Assume that it does if its subscriptions are undeclared."""
        return self.classes.is_subscribed(found, broker, topic)

    def arrives(self, analysed: AnalysedClass, need: Need) -> bool:
        """Return whether links lead a topic class to a subscription under a matching topic. Local delivery counts.

        `momlint.analysers.bridged.deliveries.diverted` finds the messages that a fork or deduplication stops.
        """
        topics = self.names_at(analysed, need.broker)
        return any(self.classes.meets(analysed.topic_class, topic, need) for topic in topics)

    @staticmethod
    def names_at(analysed: AnalysedClass, broker: int) -> Sequence[Rewritten]:
        """Return the rewrites with which a class is published at a broker or reaches it."""
        outcome = analysed.class_outcome
        topics = outcome.topics_at.get(broker, [])
        if outcome.cut_off:
            topics = [*topics, *(topic for receiver, topic in outcome.cut_off if receiver == broker)]
        if broker == analysed.topic_class.origin:
            topics = [*topics, Rewritten()]
        return topics
