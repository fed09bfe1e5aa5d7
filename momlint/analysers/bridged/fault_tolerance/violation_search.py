"""Finds the violated requirements of one scenario, and does less work in a large topology.

A small topology needs one step: remove what has failed, and check each requirement (see `deliveries.delivery`). If a
link picks its address at run time, that step repeats for each *way* to pick.

Take instead 5,000 shops that each send ``sales/{n}`` through a hub to the cloud. Three reductions apply:

1. The entries differ only in their names, so they have one *signature*, and the first stands for all.
2. An entry with thousands of clients is checked for a *sample* of their twins (see `sampling`).
3. A failure can break only the entries whose messages pass near it, so the others are skipped (see `pruning`).

These only ever show that a requirement holds. One that fails is checked again in the whole topology, because its
finding counts the routes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from momlint.analysers.bridged.deliveries.batches import check_in_batches
from momlint.analysers.bridged.deliveries.delivery import DeliveryQuery, DeliveryVerdict, Judge, Trip
from momlint.analysers.bridged.deliveries.picked_results import combined
from momlint.analysers.bridged.fault_tolerance.required_publishers import RequiredPublishers
from momlint.analysers.bridged.fault_tolerance.sampling import Sampler
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement
from momlint.analysers.bridged.model.scenarios import (
    Scenario,
)
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.propagation.pruning import Pruner
from momlint.analysers.bridged.solver.cross_check import OF_REQUIREMENTS
from momlint.findings.verdict import Trusted

Key = TypeVar("Key")
#: A topology whose `Outcomes.size` exceeds this is pruned for each scenario.
PRUNE_FROM = 10_000
#: Normal operation samples a requirement with more clients than this, if the sample has at most this share of them.
SAMPLE_FROM, SAMPLE_SHARE = 1_000, 0.5


class ViolationSearch:
    """Checks some `requirements`. `normal` has their violations in normal operation, which a scenario does not repeat.

    Methods raise `TooLarge` or `ReplayError`. `undecided` collects the keys of the requirements that were too large.
    """

    def __init__(
        self, outcomes: Outcomes, pruner: Pruner, requirements: Sequence[Requirement], normal: DeliveryVerdict
    ) -> None:
        self.undecided: list[str] = []
        self._outcomes = outcomes
        self._net = outcomes.net
        self._pruner = pruner.for_delivery
        self._requirements = requirements
        self._normal = normal
        self._sampler = Sampler(outcomes.net, self._pruner, requirements)

    @property
    def prunes(self) -> bool:
        """Return whether the topology is so large that each scenario is pruned."""
        return self._outcomes.size > PRUNE_FROM and not self._net.has_demand_links

    # Normal operation

    def normally(self, into: DeliveryVerdict | None = None) -> DeliveryVerdict:
        """Return the verdict of normal operation. The empty verdict `into` keeps what was found before a limit."""
        outcomes = self._outcomes
        intact = Scenario(self._net, ())
        groups: list[Sequence[Requirement]] = []
        holding: set[str] = set()
        if self.prunes:
            outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK, OF_REQUIREMENTS)
            outcomes.signatures.trace_all(self._requirements, outcomes.spread)
            groups += (group for group in outcomes.signatures.groups(self._requirements, intact) if len(group) > 1)
            holding = self._represented(groups)

        remaining = []
        holding_routes = 0
        for number, requirement in enumerate(self._requirements):
            if requirement.topic.name in holding or self._holds_for_sample(number, intact):
                holding_routes += requirement.routes
            else:
                remaining.append(requirement)

        verdict = self._judged(DeliveryQuery.of(self._net, remaining), into)
        self._extend_overdue(groups)
        verdict.routes += holding_routes
        return self._in_every_way(intact, verdict, self._requirements, None)

    def _represented(self, groups: Sequence[Sequence[Requirement]]) -> set[str]:
        """Return the keys of the requirements that hold because the first of their group does."""
        if not groups:
            return set()
        undecided: list[str] = []
        query = DeliveryQuery.of(self._net, [group[0] for group in groups])
        violated = Judge(query, None, undecided=undecided, limits=self._outcomes.limits).check_all().violated
        self._extend_overdue(groups)
        in_doubt = violated.union(undecided)
        represented: set[str] = set()
        for first, *others in groups:
            if first.topic.name not in in_doubt:
                represented.update(other.topic.name for other in others)
        return represented

    def _holds_for_sample(self, number: int, intact: Scenario) -> bool:
        """Return whether a requirement has many clients, and holds for a much smaller sample of them."""
        clients = _count_clients(self._requirements[number])
        if clients <= SAMPLE_FROM or not self.prunes:
            return False
        sample = self._sampler.sampled(number, intact, None)
        if sample is None or _count_clients(sample) > clients * SAMPLE_SHARE:
            return False
        self._outcomes.applied["sampled clients"] += 1
        undecided: list[str] = []
        query = DeliveryQuery.of(self._sampler.keeping(intact, [sample]), [sample])
        judge = Judge(query, self._outcomes.cross_check, undecided=undecided, limits=self._outcomes.limits)
        return not (judge.check_all().violated or undecided)

    # A failure

    def in_scenario(
        self,
        scenario: Scenario,
        requirements: Sequence[Requirement],
        connected: RequiredPublishers | None,
        unsampled: Collection[str] = (),
    ) -> DeliveryVerdict:
        """Return the violations of a scenario that normal operation lacks.

        Without `connected`, no route is exempt. The requirements with a key in `unsampled` are checked in full.
        """
        first = self.in_one_way(scenario, requirements, connected, unsampled)
        return self._in_every_way(scenario, first, requirements, connected)

    def _in_every_way(
        self,
        scenario: Scenario,
        first: DeliveryVerdict,
        requirements: Sequence[Requirement],
        connected: RequiredPublishers | None,
    ) -> DeliveryVerdict:
        """Add to the `first` verdict of a scenario the violations under other picks for its address choices."""
        ways = self._outcomes.ways
        if not ways.choices:
            return first
        keys = {requirement.topic.name for requirement in requirements}
        numbers = [number for number, requirement in enumerate(self._requirements) if requirement.topic.name in keys]
        try:
            others = ways.covering(self._sampler.traffic(number, scenario) for number in numbers)
            if connected is not None and scenario.colour is None:
                others = ways.with_ways_to_core(others)
        except TooLarge:
            self.undecided += sorted(keys.difference(self.undecided))
            return first
        if not ways.are_all(others):
            self._outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK, OF_REQUIREMENTS)
        lost = {key for key, _ in (*first.undelivered, *first.cut_beyond)}
        verdicts = []
        for way in others:
            # The picks decide which unprotected brokers a tolerated failure cuts off.
            required = None if connected is None else connected.under(way)
            verdicts.append((way, self.in_one_way(replace(scenario, way=way), requirements, required, lost)))
        self.undecided[:] = dict.fromkeys(self.undecided)
        return combined(ways, [({}, first), *verdicts])

    def in_one_way(
        self,
        scenario: Scenario,
        requirements: Sequence[Requirement],
        connected: RequiredPublishers | None,
        unsampled: Collection[str],
    ) -> DeliveryVerdict:
        """Like `in_scenario`, under the scenario's own picks."""
        if requirements and self.prunes:
            suspects = self._suspects(scenario, connected).union(unsampled)
            requirements = [requirement for requirement in requirements if requirement.topic.name in suspects]
        if not requirements:
            return DeliveryVerdict(self._net)
        return self._new_violations(scenario.working, requirements, scenario, connected)

    def _suspects(self, scenario: Scenario, connected: RequiredPublishers | None) -> set[str]:
        """Return the keys of the requirements that the three reductions cannot clear."""
        outcomes = self._outcomes
        outcomes.applied["pruned scenarios"] += 1
        affected = self._pruner.affected(scenario)
        near = [entry for entry in self._sampler.near(affected) if entry.topic.name not in outcomes.limits.overdue]

        groups = {}
        for group in outcomes.signatures.groups(near, scenario, connected):
            groups[group[0].topic.name] = group
            outcomes.applied["equal signatures"] += len(group) - 1

        suspects: set[str] = set()
        for part, samples in self._sampler.batches(scenario, groups, affected):
            for key in self._new_violations(part, samples, scenario, connected).violated:
                suspects.update(requirement.topic.name for requirement in groups[key])
        self._extend_overdue(groups.values())
        # A first requirement that is too large says nothing about the others.
        for key in groups.keys() & self.undecided:
            suspects.update(requirement.topic.name for requirement in groups[key][1:])
        return suspects

    def _new_violations(
        self,
        net: BridgedNetwork,
        requirements: Sequence[Requirement],
        scenario: Scenario,
        connected: RequiredPublishers | None,
    ) -> DeliveryVerdict:
        """Check some requirements in `net`, which is all that a scenario leaves, or a part of that."""
        query = DeliveryQuery.of(net, requirements, scenario.moved)
        verdict = self._judged(query._replace(connected=connected, with_filters=not self.prunes))
        verdict = _without(verdict, self._normal)
        return verdict if connected is None else _with_cuts_apart(verdict, connected)

    # Both

    def _judged(self, query: DeliveryQuery, into: DeliveryVerdict | None = None) -> DeliveryVerdict:
        judge = Judge(query, self._outcomes.cross_check, undecided=self.undecided, limits=self._outcomes.limits)
        return check_in_batches(judge, self._outcomes.spread, into)

    def _extend_overdue(self, groups: Iterable[Sequence[Requirement]]) -> None:
        """Make each group of alike requirements overdue if its first is."""
        for group in groups:
            self._outcomes.limits.extend(group[0].topic.name, (other.topic.name for other in group))


def _count_clients(requirement: Requirement) -> int:
    return len(requirement.publishers) + len(requirement.subscribers)


def _with_cuts_apart(verdict: DeliveryVerdict, connected: RequiredPublishers) -> DeliveryVerdict:
    """Move the undelivered routes that get MOM510 to `cut_beyond`."""
    undelivered, cut_beyond = {}, {}
    for route, publishers in verdict.undelivered.items():
        cut = publishers & connected.beyond_uplinks(route[0], route[1].broker)
        if cut:
            cut_beyond[route] = cut
        if publishers != cut:
            undelivered[route] = publishers ^ cut
    if not cut_beyond:
        return verdict
    lost = []
    for loss in verdict.lost:
        if publishers := loss.publishers & undelivered.get((loss.requirement.topic.name, loss.subscriber), 0):
            lost.append(loss._replace(publishers=publishers))
    return replace(verdict, undelivered=undelivered, cut_beyond=cut_beyond, lost=lost)


def _without(verdict: DeliveryVerdict, normal: DeliveryVerdict) -> DeliveryVerdict:
    """Remove the violations of `normal` from a verdict."""

    def new(routes: Mapping[Key, int], known: Mapping[Key, int]) -> dict[Key, int]:
        return {key: rest for key, publishers in routes.items() if (rest := publishers & ~known.get(key, 0))}

    missed, leaked = new(verdict.undelivered, normal.undelivered), new(verdict.leaked, normal.leaked)
    # A route that leaks some topics in normal operation may leak further ones now.
    for route in (route for route in verdict.leaked if route in normal.leaked):
        for routes, subset, _ in verdict.details.get(("MOM819", route), ()):
            if further := routes.publishers & ~normal.leaking_all(route, routes.publishers, subset):
                leaked[route] = leaked.get(route, 0) | further

    def is_new_leak(trip: Trip) -> bool:
        publisher = leaked.get(trip.route, 0) & 1 << trip.source
        return bool(publisher) and not normal.leaking_all(trip.route, publisher, trip.detail and trip.detail.subset)

    lost = (
        loss._replace(publishers=loss.publishers & missed.get((loss.requirement.topic.name, loss.subscriber), 0))
        for loss in verdict.lost
    )
    too_far = new(verdict.too_far, normal.too_far)
    too_slow = new(verdict.too_slow, normal.too_slow)
    return replace(
        verdict,
        undelivered=missed,
        too_far=too_far,
        too_slow=too_slow,
        slowest={key: verdict.slowest[key] for key, _ in too_slow},
        leaked=leaked,
        stopped={key: client for key, client in verdict.stopped.items() if key not in normal.stopped},
        lost=[loss for loss in lost if loss.publishers],
        late=verdict.late if too_far else [],
        forbidden=[*filter(is_new_leak, verdict.forbidden)],
    )
