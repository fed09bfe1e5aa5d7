"""Computes what each single failure interrupts. In a large topology, most need no search of their own.

A fleet has thousands of single failures, and nearly all concern one leaf. `branches` and `outages` decide those from
one search of normal operation. They know nothing of budgets, ``never``, clients, choices or a takeover.

A delivery is a pair of a publishing broker and a subscription. `Deliveries` maps the position of each subscription in
`BridgedNetwork.wanted` to its publishers, as an integer with one bit per broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import cached_property

from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, check_requirements
from momlint.analysers.bridged.failure_search.smt_failures import FailureModel
from momlint.analysers.bridged.failure_search.smt_graphs import BoundedScope, Graphs
from momlint.analysers.bridged.fault_tolerance.branches import Loss, TreeBranches
from momlint.analysers.bridged.fault_tolerance.exemptions import ScenarioExemptions
from momlint.analysers.bridged.fault_tolerance.interruptions import cut_beyond_uplink, interruption
from momlint.analysers.bridged.fault_tolerance.outages import Outages, Unit
from momlint.analysers.bridged.fault_tolerance.required_publishers import RequiredPublishers
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_after, prefix_of
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.model.scenarios import Scenario, movable_brokers, split_nodes
from momlint.analysers.bridged.propagation.coverage import Deliveries, PublicationCoverage
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.search.arrivals import bit_set, members_of
from momlint.analysers.bridged.search.classes import Classes
from momlint.analysers.bridged.search.races import meets_race
from momlint.findings import Affected, Draft
from momlint.model.topology.forbidden import NO_BROKERS

#: Above this product of topic classes and links, the failures of a small topology share one search, as in a large one.
SHARE_FROM = 5_000


class NormalDeliveries:
    """The deliveries of some requirements that lose no topic in `normal` operation. `sources` holds them."""

    def __init__(self, net: BridgedNetwork, requirements: Sequence[Requirement], normal: DeliveryVerdict) -> None:
        self.sources: Deliveries = defaultdict(int)
        self._requirements = [_only_delivery(entry) for entry in requirements if entry.subscribers]
        #: For each requirement, its subscribers with their positions in `BridgedNetwork.wanted` and their publishers.
        self._routes: dict[str, list[tuple[Subscriber, int, int]]] = defaultdict(list)
        #: The keys in `_routes` of each `Need.entry`.
        self._keys_by_entry: dict[str | None, set[str]] = defaultdict(set)
        numbers = {(need.name, need.place, need.broker): number for number, need in enumerate(net.wanted)}
        split = split_nodes(net)
        broken: Deliveries = defaultdict(int)
        for requirement in self._requirements:
            key, publishers = requirement.topic.name, bit_set(set(requirement.publishers))
            name = requirement.label if requirement.subscription is None else requirement.subscription.name
            for subscriber in requirement.subscribers:
                number = numbers.get((name, subscriber.place, subscriber.broker))
                remote = publishers if subscriber.broker in split else publishers & ~(1 << subscriber.broker)
                if number is not None and remote:
                    self._routes[key].append((subscriber, number, remote))
                    self._keys_by_entry[net.wanted[number].entry].add(key)
                    self.sources[number] |= remote
                    broken[number] |= normal.undelivered.get((key, subscriber), 0)
        for number, publishers in broken.items():
            self.sources[number] &= ~publishers

    def interrupted(self, scenario: Scenario, at_most: Loss | None = None) -> Deliveries:
        """Return the deliveries that a failure stops, unless an end has failed without failover. Raises `TooLarge`.

        `at_most` is a loss that includes them all. The search then follows only the topics of its entries.
        """
        moves = scenario.moved
        keys: Collection[str] = self._routes
        if at_most is not None:
            entries = {scenario.normal.wanted[number].entry for number in at_most.needs}
            keys = {key for entry in entries for key in self._keys_by_entry[entry]}
        requirements = [entry for entry in self._requirements if entry.topic.name in keys]
        undecided: list[str] = []
        verdict = check_requirements(scenario.working, moved=moves, requirements=requirements, undecided=undecided)
        missing = {(key, end.destination): servers for (key, end), servers in verdict.undelivered.items()}
        if undecided:
            # A loop that keeps renaming a topic has no end. A delivery without a chain of links is lost even so.
            linked = ScenarioExemptions(scenario).sources
            working = bit_set(range(len(scenario.normal.topology.brokers))) & ~bit_set(scenario.down)
            for key in undecided:
                for subscriber, _, _ in self._routes[key]:
                    if (successor := subscriber.moved(moves.subscribers)) is not None:
                        unlinked = working & ~linked[successor.broker]
                        missing[key, successor.destination] = missing.get((key, successor.destination), 0) | unlinked
        lost: Deliveries = defaultdict(int)
        for key in {key for key, _ in missing}:
            for subscriber, number, publishers in self._routes[key]:
                delivering = publishers & self.sources[number]
                if (successor := subscriber.moved(moves.subscribers)) is not None:
                    lost[number] |= delivering & moves.homes_of(missing.get((key, successor.destination), 0))
        return lost


def _only_delivery(requirement: Requirement) -> Requirement:
    """Return a requirement without its budgets and its ``never``."""
    topic = replace(requirement.topic, max_hops=None, max_latency_ms=None, normal_latency_ms=None, never=NO_BROKERS)
    return requirement._replace(topic=topic, never=(), readers=())


def _coverage(outcomes: Outcomes) -> PublicationCoverage | None:
    """Return the search that the failures share, or None if each needs its own."""
    net = outcomes.net
    if outcomes.reduction is not None:
        return outcomes.coverage
    if len(outcomes.analysed) * len(net.arcs) <= SHARE_FROM or net.asks or net.has_deduplication:
        return None
    try:
        return PublicationCoverage(net)
    except TooLarge:
        return None


class Shortcuts:
    """The single failures whose effect on some deliveries needs no search. Raises `TooLarge`."""

    def __init__(self, outcomes: Outcomes, deliveries: NormalDeliveries) -> None:
        net = outcomes.net
        self._outcomes, self._deliveries = outcomes, deliveries
        # The shortcuts assume that any remaining path delivers, and that a delivery joins two brokers.
        is_local = (sources >> net.wanted[number].broker & 1 for number, sources in deliveries.sources.items())
        self._coverage = None if net.has_choices or any(is_local) else _coverage(outcomes)
        self._branches = None if self._coverage is None else TreeBranches(net, self._coverage, deliveries.sources)

    @staticmethod
    def cover(net: BridgedNetwork, requirements: Sequence[Requirement]) -> bool:
        """Return whether the shortcuts suit some requirements, which must ask only that topics reach subscriptions."""
        if net.topology.has_address_choices or net.topology.partial_topics:
            return False
        for requirement in requirements:
            topic = requirement.topic
            is_derived = (
                requirement.subscription is not None and not topic.has_latency_budget and topic.max_hops is None
            )
            if not (is_derived or topic.is_plain):
                return False
        return True

    def is_cheap(self, scenario: Scenario) -> bool:
        """Return whether a shortcut `decides` a failure without following a widely forwarded topic."""
        unit = _single_unit(scenario)
        if self._branches is None or unit is None:
            return False
        return self._branches.decides(unit) or (self._outages is not None and self._outages.is_cheap(unit))

    def decides(self, scenario: Scenario) -> bool:
        """Return whether `loss` and `findings` apply to a failure."""
        unit = _single_unit(scenario)
        if self._branches is None or unit is None:
            return False
        return self._branches.decides(unit) or self._outages is not None

    def loss(self, scenario: Scenario, counted: Callable[[Deliveries], Deliveries] | None = None) -> Loss | None:
        """Return what a failure interrupts, or None if it interrupts nothing. `counted` selects among the losses."""
        unit = _single_unit(scenario)
        assert self._branches is not None
        assert unit is not None
        if self._branches.decides(unit):
            self._outcomes.applied["branch failures"] += 1
            return self._branches.loss(unit, counted)
        assert self._outages is not None
        self._outcomes.applied["shared failures"] += 1
        return self._branches.summarise(*self._outages.lost(unit), counted)

    def findings(self, scenario: Scenario) -> list[Draft] | None:
        """Return MOM502 and MOM510 for a tolerated failure, or None if it needs its own search."""
        if not self.decides(scenario):
            return None
        wanted, connected = scenario.normal.wanted, RequiredPublishers.of(scenario, ())
        cuts: list[tuple[int, int]] = []

        def counted(lost: Deliveries) -> Deliveries:
            assert connected is not None
            interrupted, cut = {}, {}
            for number, sources in lost.items():
                required = sources and sources & connected(None, wanted[number].broker)
                cut[number] = required and required & connected.beyond_uplinks(None, wanted[number].broker)
                interrupted[number] = required & ~cut[number]
            owners = {(wanted[number].entry, wanted[number].name) for number in interrupted if interrupted[number]}
            for number, sources in cut.items():
                if sources and (wanted[number].entry, wanted[number].name) not in owners:
                    cuts.append((next(members_of(sources)), wanted[number].broker))
            return interrupted

        lost = self.loss(scenario, None if connected is None else counted)
        if lost is not None and self.may_have_other_topics(scenario):
            return None
        drafts = [] if lost is None else [loss_finding("MOM502", scenario, lost)]
        return [*drafts, cut_beyond_uplink(scenario, *min(cuts))] if cuts else drafts

    def may_have_other_topics(self, scenario: Scenario) -> bool:
        """Return whether a failure may stop only renamed topics that reach a subscriber, but no required ones."""
        unit = _single_unit(scenario)
        assert self._branches is not None
        assert unit is not None
        if self._branches.decides(unit) or not self._renames_into_entries:
            return False
        # A leaf that loses its only connection loses every topic.
        return unit not in self._outcomes.pruner.sole_connections

    @cached_property
    def _renames_into_entries(self) -> bool:
        net = self._outcomes.net
        entries = (entry for arc in net.arcs for entry in arc.entries)
        renamed = PrefixIndex({prefix_after(entry) for entry in entries if entry.add or entry.strip})
        required = {prefix_of(need.pattern) for need in net.wanted if need.entry is not None}
        return any(map(renamed.along, required))

    @cached_property
    def _may_race(self) -> bool:
        """Return whether the order of arrival may decide a tolerated failure. A standby path may add a race."""
        net = self._outcomes.net
        assert self._coverage is not None
        if not net.has_deduplication or net.topology.tolerate is None:
            return False
        if not (net.topology.takeover or movable_brokers(net)):
            return any(meets_race(net, topic_class) for topic_class in self._coverage.classes)
        graphs = Graphs(FailureModel(net, is_spared=lambda _: False))
        union = graphs.model.union
        try:
            published = graphs.published(Classes(union, BoundedScope(union)))
            return any(graphs.has_race(union, topic_class) for topic_class, _ in published)
        except TooLarge:
            return True

    @cached_property
    def _outages(self) -> Outages | None:
        assert self._coverage is not None
        if self._may_race:
            return None  # a remaining path may not deliver in every order of arrival
        try:
            return Outages(self._outcomes.net, self._coverage, self._deliveries.sources)
        except TooLarge:
            return None  # each failure then gets its own search


def _single_unit(scenario: Scenario) -> Unit | None:
    """Return the connection or broker that fails, or None if several fail or if clients or streams move."""
    if scenario.homes:
        return None
    units = [*scenario.units]
    return units[0] if len(units) == 1 and not scenario.moved.has_takeover else None


def loss_finding(code: str, scenario: Scenario, lost: Loss) -> Draft:
    """Return MOM501 or MOM502 for what a failure interrupts."""
    net = scenario.normal
    source, number = lost.first
    entries = dict.fromkeys(net.wanted[need].entry for need in lost.needs)
    affected = Affected(tuple(key for key in entries if key is not None), lost.pairs)
    return interruption(
        code, scenario, source, net.wanted[number].broker, filter_=net.wanted[number].name, affected=affected
    )
