"""Reports the subscriptions that lose messages when connections or brokers fail.

MOM502 reports a failure that ``tolerate`` covers, and MOM501 any other single point of failure. A delivery is a pair of
a publishing broker and a subscription. `Deliveries` maps each subscription to its publishers, as an integer with one
bit per broker.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property

from momlint.analysers.bridged.deliveries.diverted import diverted
from momlint.analysers.bridged.failure_search.queries import SuspectCriteria
from momlint.analysers.bridged.failure_search.screening import ScreeningSpread
from momlint.analysers.bridged.failure_search.smt_failures import FailureModel
from momlint.analysers.bridged.failure_search.smt_graphs import BoundedScope, Graphs
from momlint.analysers.bridged.failure_search.suspects import Suspects, are_few
from momlint.analysers.bridged.fault_tolerance.branches import Loss, TreeBranches, loss_of, without_cut_off
from momlint.analysers.bridged.fault_tolerance.exemptions import ScenarioExemptions
from momlint.analysers.bridged.fault_tolerance.indirect import IndirectDeliveries, separable
from momlint.analysers.bridged.fault_tolerance.outages import Outages, Unit
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.prefixes import PrefixIndex, is_subtree, prefix_of
from momlint.analysers.bridged.model.scenarios import (
    FailureUnit,
    Scenario,
    elements,
    may_fail,
    movable_brokers,
    tolerance_of,
)
from momlint.analysers.bridged.propagation.class_index import ClassIndex
from momlint.analysers.bridged.propagation.coverage import Deliveries, PublicationCoverage, bit_set, members_of
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.propagation.owed_topics import OwedTopics
from momlint.analysers.bridged.search.classes import Classes, Rewritten
from momlint.analysers.unprotected import with_uplink_advice
from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, Witness
from momlint.findings.verdict import Property
from momlint.model.topology.resolved import Tolerate

#: The maximum number of failure scenarios to enumerate.
MAX_FAILURES = 500
#: With more topic classes than this, the failures of a small topology share one search, like those of a large one.
SHARE_FROM = 500

#: The rewrite that leaves a topic as it was published.
_SAME = Rewritten()
#: Maps (publishing broker, subscription index) to whether all matching messages arrive.
Served = dict[tuple[int, int], bool]


def served(outcomes: Outcomes) -> Served:
    """Return, for each publishing broker and matching remote subscription, whether all messages arrive."""
    complete: Served = {}
    index, owed = ClassIndex(outcomes.analysed), OwedTopics(outcomes)
    for number, need in enumerate(outcomes.relay.wanted):
        for analysed in index.candidates(need):
            called = outcomes.relay.as_called(need, analysed.topic_class.origin)
            if analysed.topic_class.origin == need.broker:
                continue
            share = outcomes.classes.share(analysed.topic_class, _SAME, called.pattern)
            if share is False:
                continue
            key = analysed.topic_class.origin, number
            if owed.missed(analysed, need) is not None:
                complete[key] = False
            elif share or analysed.arrives_unchanged(outcomes.relay, need):
                # Only a merged class can arrive unchanged and match in part.
                complete.setdefault(key, True)
    return complete


def cuts(outcomes: Outcomes, spread: ScreeningSpread | None = None) -> Iterator[Draft]:
    """Yield the MOM501 and MOM502 findings. Raises `TooLarge` if there are too many failure scenarios."""
    relay = outcomes.relay
    if all(need.required for need in relay.wanted) or not any(need.pattern is not None for need in relay.published):
        return
    losses = _Losses(outcomes)
    if not any(losses.delivered.values()):
        return
    cases = (relay.topology.tolerate or Tolerate()).cases
    singles = [Scenario(relay, (element,)) for element in elements(relay) if element.size == 1]
    if sum(not losses.is_cheap(scenario) for scenario in singles) > MAX_FAILURES:
        raise TooLarge
    broken: set[FailureUnit] = set()
    for scenario in singles:
        if (lost := losses.of(scenario)) is not None:
            if may_fail(scenario.failed[0], cases):
                broken.update(scenario.failed)
                yield _draft("MOM502", scenario, lost)
            else:
                yield _draft("MOM501", scenario, lost)
    question = SuspectCriteria(delivered=losses.delivered, spared=frozenset(broken))
    has_combinations = any(case.size > 1 for case in cases)
    if has_combinations:
        # Of the combinations that lose a delivery only when combined, report the smallest.
        suspects = Suspects(outcomes, question, spread)
        combinations = (scenario for scenario in suspects if scenario.size > 1 and broken.isdisjoint(scenario.failed))
        for tried, scenario in enumerate(combinations):
            if tried == MAX_FAILURES:
                raise TooLarge
            if (lost := losses.of(scenario)) is not None:
                yield _draft("MOM502", scenario, lost)
                return
        if suspects.is_complete:
            return
    if tolerance_of(relay).failures:
        # The shortcuts of a large topology decide thousands of single failures far faster than the solver.
        is_affordable = are_few(outcomes) or (outcomes.reduction is None and not has_combinations)
        if not (is_affordable and Suspects(outcomes, question).are_ruled_out()):
            outcomes.cross_check.graph_alone(Property.FAULT_TOLERANCE)


def interrupted_deliveries(
    outcomes: Outcomes, left: Outcomes, scenario: Scenario, indirect: IndirectDeliveries | None = None
) -> list[tuple[int, int]]:
    """Return the deliveries that a failure interrupts, as keys of `served`.

    `left` holds the outcomes after the failure. Raises `TooLarge` if they are incomplete. Several failures can share
    `indirect`.
    """
    indirect = indirect or IndirectDeliveries(outcomes)
    lost = _interrupted(scenario, delivered(outcomes, indirect), delivered(left), indirect)
    return sorted((source, number) for number, sources in lost.items() for source in members_of(sources))


def delivered(outcomes: Outcomes, indirect: IndirectDeliveries | None = None) -> Deliveries:
    """Return the other brokers whose matching messages all reach each subscription. Raises `TooLarge`.

    The subscription's own broker counts too if a split failover may separate it from the publishers there. So do the
    origins of `indirect` deliveries.
    """
    if not outcomes.whole:
        raise TooLarge
    if outcomes.coverage is not None:
        deliveries = {**outcomes.coverage.delivered()}
    else:
        deliveries = {}
        for (source, number), is_complete in served(outcomes.unreduced).items():
            deliveries[number] = deliveries.get(number, 0) | is_complete << source
    if indirect is not None:
        for number, sources in indirect.pairs.items():
            deliveries[number] = deliveries.get(number, 0) | sources
    for message in diverted(outcomes):
        if message.is_owed:
            deliveries[message.number] = deliveries.get(message.number, 0) & ~(1 << message.source)
    for number, broker in separable(outcomes.relay):
        deliveries[number] = deliveries.get(number, 0) | 1 << broker
    return deliveries


def _interrupted(scenario: Scenario, before: Deliveries, after: Deliveries, indirect: IndirectDeliveries) -> Deliveries:
    """Return the lost deliveries. The clients of a failed broker are exempt unless another broker takes them over."""
    lost: Deliveries = {}
    uncertain: Deliveries = {}
    down, to_confirm = bit_set(scenario.down), _origins_to_confirm(scenario)
    for number, sources in before.items():
        broker = scenario.relay.wanted[number].broker
        if broker not in scenario.down:
            arriving = after.get(number, 0) | 1 << broker
            cut_off = (
                publisher
                for publisher, target in scenario.moved.publishers.items()
                if target is not None and not arriving >> target & 1
            )
            direct = sources & ~indirect.pairs.get(number, 0)
            lost[number] = direct & ((~down & ~arriving) | bit_set(cut_off))
            if lost[number] & to_confirm and scenario.normal.wanted[number].is_listed:
                uncertain[number] = lost[number] & to_confirm
                lost[number] &= ~to_confirm
    for check in (indirect, indirect.with_pairs(uncertain)):
        for message in check.stopped(scenario, scenario.relay):
            lost[message.number] |= before[message.number] & 1 << message.origin
    return lost


def _origins_to_confirm(scenario: Scenario) -> int:
    """Return the origins whose lost deliveries count only if one of their messages is stopped.

    A takeover changes what each broker publishes. A delivery may then be incomplete because of the messages of other
    publishers, or of messages that never arrived. The messages of an external broker are not followed.
    """
    relay = scenario.normal
    if relay.publishes_anything or not scenario.moved.has_takeover:
        return 0
    origins = 0
    for origin in relay.published_at:
        server = scenario.moved.publishers.get(origin, origin)
        if server is not None and not relay.topology.brokers[server].external:
            origins |= 1 << origin
    return origins


def _coverage(outcomes: Outcomes) -> PublicationCoverage | None:
    """Return the search that the failures share, or None if each needs its own."""
    relay = outcomes.relay
    if outcomes.reduction is not None:
        return outcomes.coverage
    if len(outcomes.analysed) <= SHARE_FROM or relay.asks or relay.has_deduplication or _may_divide(relay):
        return None
    try:
        return PublicationCoverage(relay)
    except TooLarge:
        return None


def _may_divide(relay: Relay) -> bool:
    """Return whether a subscription may match only part of a publication. The shared search can expect more of it."""
    filters = [need.pattern for need in relay.wanted]
    filters += [pattern for need in relay.wanted for _, pattern in need.elsewhere]
    index = PrefixIndex(map(prefix_of, filters))
    for published in {need.pattern for need in relay.published}:
        if published is not None and published.is_topic:
            continue
        for number in index.along(prefix_of(published)):
            subscribed = filters[number]
            if subscribed is None or subscribed is published:
                continue
            if not is_subtree(subscribed) or len(prefix_of(subscribed)) > len(prefix_of(published)):
                return True
    return False


class _Losses:
    """Computes the deliveries that failures interrupt."""

    def __init__(self, outcomes: Outcomes) -> None:
        wanted = outcomes.relay.wanted
        self._indirect = IndirectDeliveries(outcomes)
        deliveries = delivered(outcomes, self._indirect)
        self.delivered = {number: sources for number, sources in deliveries.items() if not wanted[number].required}
        self._outcomes = outcomes
        # The shortcuts assume that any remaining path delivers, and that a delivery joins two brokers.
        coverage = None if outcomes.relay.has_choices or any(separable(outcomes.relay)) else _coverage(outcomes)
        self._coverage = coverage
        self._branches = None if coverage is None else TreeBranches(outcomes.relay, coverage, self.delivered)

    @cached_property
    def _may_race(self) -> bool:
        """Return whether the order of arrival may decide a tolerated failure. A standby path may add a race."""
        relay = self._outcomes.relay
        if not relay.has_deduplication or relay.topology.tolerate is None:
            return False
        if not (relay.topology.takeover or movable_brokers(relay)):
            return bool(self._outcomes.racing_origins)
        graphs = Graphs(FailureModel(relay, is_spared=lambda _: False))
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
            return Outages(self._outcomes.relay, self._coverage, self.delivered)
        except TooLarge:
            return None  # each failure then gets its own search

    def is_cheap(self, scenario: Scenario) -> bool:
        """Return whether the effect of a failure needs no search of the whole topology."""
        unit = _single_unit(scenario)
        if self._branches is None or unit is None:
            return False
        return self._branches.decides(unit) or (self._outages is not None and self._outages.is_cheap(unit))

    def of(self, scenario: Scenario) -> Loss | None:
        """Return what some failures interrupt, or None if they interrupt nothing. Raises `TooLarge`."""
        exemptions = ScenarioExemptions(scenario) if scenario.normal.topology.unprotected else None
        if self._branches is not None and (unit := _single_unit(scenario)) is not None:
            if self._branches.decides(unit):
                self._outcomes.applied["branch failures"] += 1
                return self._branches.loss(unit, exemptions)
            if self._outages is not None:
                self._outcomes.applied["shared failures"] += 1
                return self._branches.summarise(*self._outages.lost(unit), exemptions)
        if self._branches is not None and not self._may_race:
            after = PublicationCoverage(scenario.relay).delivered()
        else:
            after_failure = Outcomes(scenario.relay, engine="graph")
            after_failure.compute()
            after = delivered(after_failure)
        lost = _interrupted(scenario, self.delivered, after, self._indirect)
        if exemptions is not None:
            lost = without_cut_off(scenario.normal, lost, exemptions)
        return loss_of(lost.items())


def _single_unit(scenario: Scenario) -> Unit | None:
    """Return the connection or broker that fails, or None if several fail or if clients or streams move."""
    if scenario.homes:
        return None
    units = [*scenario.units]
    return units[0] if len(units) == 1 and not scenario.moved.has_takeover else None


def _draft(code: str, scenario: Scenario, lost: Loss) -> Draft:
    relay = scenario.normal
    source, number = lost.first
    names = dict.fromkeys(relay.wanted[need].name for need in lost.needs)
    affected = Affected(tuple(name for name in names if name in relay.topic_names), lost.pairs)
    return interruption(
        code, scenario, source, relay.wanted[number].broker, filter_=relay.wanted[number].name, affected=affected
    )


def _isolated_ends(scenario: Scenario, source: int, dest: int) -> list[str]:
    """Name the ends of a route that a failure leaves without a link in its direction, except those in a failover."""
    relay, moved = scenario.relay, scenario.moved
    heads = (relay.arcs[number].head for numbers in relay.outs for number in numbers)
    has_link = {source: bool(relay.outs[source]), dest: dest in heads}
    in_failover = {*scenario.down, *moved.publishers.values(), *moved.subscribers.values()}
    return [relay.names[end] for end in has_link if not has_link[end] and end not in in_failover]


def interruption(code: str, scenario: Scenario, source: int, broker: int, filter_: str, affected: Affected) -> Draft:
    """Return the MOM501 or MOM502 finding for a failure after which `broker` misses messages from `source`."""
    relay, failed = scenario.normal, scenario.failed
    place = failed[0].place
    tolerance = relay.topology.tolerate
    if code == "MOM502" and tolerance is not None and tolerance.place is not None:
        place = tolerance.place
    broker_name = relay.names[broker]
    if code == "MOM502":
        help_ = with_uplink_advice(
            "add a redundant path, or lower `failures.tolerate`", _isolated_ends(scenario, source, broker)
        )
    else:
        help_ = "add a redundant path if this delivery must survive the failure"
    return Draft(
        code,
        place,
        phrase(
            "failure-stops-delivery",
            failed=scenario.words,
            verb=scenario.verb,
            broker=broker_name,
            filter=filter_,
            source=relay.names[source],
        ),
        label="single point of failure" if code == "MOM501" else "",
        help=help_,
        witness=Witness(source=relay.names[source], destination=broker_name, cut=scenario.names),
        affected=affected,
        data={"kind": failed[0].kind, "element": failed[0].name},
    )
