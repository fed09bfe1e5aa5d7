"""Checks the required deliveries of a bridged topology in normal operation and after failures.

A scenario is a colour (a named failure scenario) or a failure that ``tolerate`` covers. A colour exempts the routes
that it disconnects, whereas a tolerated failure may disconnect only those with an unprotected end.

In a large topology, each requirement is first checked for a sample of its clients (see `sampling`), and one requirement
stands for those that differ only in their names (see `outlines`). A set of publishers is an integer with one bit per
broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, lru_cache
from typing import TypeAlias, TypeVar

from momlint.analysers.bridged.deliveries import reach
from momlint.analysers.bridged.deliveries.client_findings import stopped_client, with_refusal
from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict, check_requirements
from momlint.analysers.bridged.deliveries.picked_results import combined
from momlint.analysers.bridged.deliveries.requirement_findings import forbidden_takeover, requirement_drafts
from momlint.analysers.bridged.deliveries.unread_names import name_after_failover
from momlint.analysers.bridged.deliveries.violations import route_sets
from momlint.analysers.bridged.fault_tolerance.exemptions import (
    Exempt,
    RequiredRoutes,
    ScenarioExemptions,
    cut_routes,
    exempt_when_tolerated,
    explain_takeover,
    named_in_colour,
    named_when_tolerated,
)
from momlint.analysers.bridged.fault_tolerance.failed_targets import has_failed_targets, lost_clients
from momlint.analysers.bridged.fault_tolerance.interruptions import cut_beyond_uplink, interruption, with_unread_name
from momlint.analysers.bridged.fault_tolerance.open_subscriptions import OpenSubscriptions
from momlint.analysers.bridged.fault_tolerance.required_publishers import RequiredPublishers
from momlint.analysers.bridged.fault_tolerance.sampling import Sampler
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.form import Need, Relay
from momlint.analysers.bridged.model.requirements import Binding, Requirement, Subscriber, requirements_of
from momlint.analysers.bridged.model.scenarios import Scenario, is_tolerated, named, split_nodes, tolerance_of
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.analysers.bridged.propagation.pruning import Pruner
from momlint.analysers.bridged.search.arrivals import bit_set, members_of
from momlint.analysers.bridged.solver.cross_check import OF_REQUIREMENTS
from momlint.analysers.cut_scenarios import cut_colour
from momlint.analysers.empty_scenarios import empty_colour, empty_tolerance
from momlint.analysers.ledger import Ledger
from momlint.findings import Affected, Draft
from momlint.findings.verdict import Trusted
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved_clients import ClientEnd

Key = TypeVar("Key")
#: The publishers of some routes, by the key of the requirement and the subscriber.
_Routes: TypeAlias = dict[tuple[str, Subscriber], int]
#: A topology whose `Outcomes.size` exceeds this is pruned for each scenario.
PRUNE_FROM = 10_000
#: Normal operation samples a requirement with more clients than this, if the sample has at most this share of them.
SAMPLE_FROM, SAMPLE_SHARE = 1_000, 0.5


class Survival:
    """Finds the deliveries that only a failure breaks, once for each cause.

    `verdict` and `reported` hold the results for normal operation. `ledger` records every violation and exempt route.
    `undecided` collects the keys of the requirements that were too large in a scenario.
    """

    def __init__(
        self,
        outcomes: Outcomes,
        pruner: Pruner,
        verdict: DeliveryVerdict | None,
        reported: Iterable[Draft],
        ledger: Ledger | None = None,
    ) -> None:
        self.ledger = ledger or Ledger()
        #: Whether the last colour left no links between two brokers that serve a route. ``tolerate`` forbids that.
        self.has_disconnected = False
        self.undecided: list[str] = []
        listed = [] if verdict is None else outcomes.listed.required
        self.requirements = [required for required in listed if required.entry not in outcomes.skipped_keys]
        self._open_subscriptions = OpenSubscriptions(outcomes)
        self._outcomes = outcomes
        self._relay = outcomes.relay
        self._pruner = pruner.for_delivery
        #: The violations of normal operation.
        self.normal = verdict or DeliveryVerdict(outcomes.relay)
        #: The causes of the findings that are already reported.
        self.causes = frozenset(_cause(draft) for draft in reported if not draft.warned)
        self._sampler = Sampler(outcomes.relay, self._pruner, self.requirements)

    def normally(self, into: DeliveryVerdict | None = None) -> DeliveryVerdict:
        """Return the verdict of normal operation. Raises `TooLarge` or `ReplayError`.

        In a large topology, a requirement with many clients holds if it holds for a sample of their twins.
        The empty verdict `into` keeps the violations that were found before a limit.
        """
        intact, remaining, routes = Scenario(self._relay, ()), [], 0
        cross_check, limits = self._outcomes.cross_check, self._outcomes.limits
        if self.prunes:
            self._outcomes.outlines.trace_all(self.requirements, self._outcomes.spread)
        groups = self._outcomes.outlines.groups(self.requirements, intact) if self.prunes else []
        groups = [group for group in groups if len(group) > 1]
        represented = self._represented(groups)
        if self.prunes:
            cross_check.relies_on(Trusted.REDUCED_NETWORK, OF_REQUIREMENTS)
        for number, requirement in enumerate(self.requirements):
            if requirement.topic.name in represented:
                routes += requirement.routes
                continue
            clients = len(requirement.publishers) + len(requirement.subscribers)
            sample = self._sampler.sampled(number, intact, None) if clients > SAMPLE_FROM and self.prunes else None
            if sample and len(sample.publishers) + len(sample.subscribers) <= clients * SAMPLE_SHARE:
                unknown: list[str] = []
                part = self._sampler.keeping(intact, [sample])
                sampled = check_requirements(part, cross_check, requirements=[sample], undecided=unknown, limits=limits)
                # Only a sample that is decided and has no violation replaces the check of all clients.
                if not (unknown or sampled.violated):
                    routes += requirement.routes
                    continue
            remaining.append(requirement)
        verdict = check_requirements(
            self._relay,
            cross_check,
            requirements=remaining,
            undecided=self.undecided,
            into=into,
            limits=limits,
            spread=self._outcomes.spread,
        )
        self._extend_overdue(groups)
        verdict.routes += routes
        verdict = self._in_every_way(intact, verdict, self.requirements, None)
        self._record(verdict, "MOM803")
        return verdict

    def _represented(self, groups: Sequence[Sequence[Requirement]]) -> set[str]:
        """Return the keys of the requirements that hold because the first of their group does."""
        if not groups:
            return set()
        failing: list[str] = []
        firsts = [group[0] for group in groups]
        limits = self._outcomes.limits
        failing += check_requirements(self._relay, requirements=firsts, undecided=failing, limits=limits).violated
        self._extend_overdue(groups)
        holding = (group for group in groups if group[0].topic.name not in failing)
        return {requirement.topic.name for group in holding for requirement in group[1:]}

    def _extend_overdue(self, groups: Iterable[Sequence[Requirement]]) -> None:
        """Make each group of alike requirements overdue if its first is."""
        for group in groups:
            self._outcomes.limits.extend(group[0].topic.name, (other.topic.name for other in group))

    def in_colour(self, scenario: Scenario, at_risk: Sequence[Requirement] | None = None) -> list[Draft]:
        """Return the findings of a colour. It can violate only those `at_risk`. Raises `TooLarge` or `ReplayError`."""
        if not self.requirements and not self._subscription_routes:
            return []
        connected = RequiredPublishers(scenario, self.requirements)
        exempt = connected.exemptions.count(self.all_routes)
        requirements = self.requirements if at_risk is None else at_risk
        drafts = requirement_drafts(self._violations(scenario, requirements, connected))
        return self._colour_findings(scenario, drafts, connected.exemptions, exempt)

    def may_violate(self, connected: RequiredPublishers) -> bool:
        """Return False if each requirement is known to gain no violation in a colour. This records nothing."""
        scenario, requirements = connected.scenario, self.requirements
        earlier, self.undecided = self.undecided, []
        try:
            first = self._check(scenario, requirements, connected)
            verdict = self._in_every_way(scenario, first, requirements, connected)
            return bool(verdict.violated or self.undecided or self.moves_to_forbidden(scenario))
        finally:
            self.undecided = earlier

    def in_harmless_colour(self, scenario: Scenario, exemptions: ScenarioExemptions, exempt: Exempt) -> list[Draft]:
        """Like `in_colour`, for a colour that is known to violate no requirement."""
        if not self.requirements and not self._subscription_routes:
            return []
        return self._colour_findings(scenario, [], exemptions, exempt)

    def _colour_findings(
        self, scenario: Scenario, violations: Iterable[Draft], exemptions: ScenarioExemptions, exempt: Exempt
    ) -> list[Draft]:
        """Record the exempt routes of a colour, and return its new `violations` with its other findings."""
        routes, drafts = self.all_routes, [*violations, *self._forbidden_takeovers(scenario)]
        if self._subscription_routes and self._relay.publishes_anything:
            after = self._outcomes.of(scenario.working)
            after.find_faults()
            missed = [*self._open_subscriptions.missed(scenario, after, exemptions, exempt)]
            self.ledger.violate("MOM803", entry_keys(message.need for message in missed))
            drafts += reach.report(after, missed)
        self._record_exempt(scenario, exempt)
        drafts = self._new((explain_takeover(draft, scenario, exempt) for draft in drafts), scenario)
        if (
            scenario.colour is not None
            and self._leaves_no_route(routes, exempt)
            and self._local_clusters <= scenario.down
        ):
            stranded = exemptions.stranded_ends(routes)
            if not has_failed_targets(self._relay.topology, scenario.colour, stranded):
                drafts.append(empty_colour(scenario.colour, stranded))
        # MOM502 or MOM510 reports a tolerated failure that cuts a route.
        cuts = cut_routes(scenario, exempt, self._normal_exemptions) if exempt.cut else []
        if cuts and scenario.colour is not None and not is_tolerated(scenario):
            drafts.append(cut_colour(scenario.colour, cuts))
        return drafts

    @cached_property
    def _normal_exemptions(self) -> ScenarioExemptions:
        return ScenarioExemptions(Scenario(self._relay, ()))

    def _leaves_no_route(self, routes: Sequence[RequiredRoutes], exempt: Exempt) -> bool:
        """Return whether a colour exempts every route, although some have links in normal operation."""
        count = exempt.routes.total()
        if not count or count < self._route_count:
            return False
        return self._normal_exemptions.count(routes).routes.total() < count

    @cached_property
    def _local_clusters(self) -> set[int]:
        """Return the declared clusters with both ends of a route. It needs their stores, although no count has it."""
        clusters = declared_members(self._relay.topology).keys()
        local: set[int] = set()
        for requirement in self.requirements:
            local |= clusters & requirement.publishers & {end.broker for end in requirement.subscribers}
        return local

    @cached_property
    def _route_count(self) -> int:
        return sum(routes.size for routes in self.all_routes)

    @cached_property
    def all_routes(self) -> list[RequiredRoutes]:
        """Return the routes of the entries of ``topics``, and then those of the subscriptions."""
        return [*self._entry_routes, *self._subscription_routes]

    def record_colour(self, scenario: Scenario) -> None:
        """Like `in_colour`, but only fill the ledger, and only for the requirements."""
        connected = RequiredPublishers(scenario, self.requirements)
        self._violations(scenario, self.requirements, connected)
        self._record_exempt(scenario, connected.exemptions.count(self._entry_routes))

    def _record_exempt(self, scenario: Scenario, exempt: Exempt) -> None:
        self.has_disconnected = exempt.routes.total() > exempt.stranded or bool(exempt.moved)
        if exempt.routes and not is_tolerated(scenario):
            self.ledger.exempt.update(exempt.routes)
            self.ledger.name_exempt(named_in_colour(scenario, exempt))

    def count_tolerated(self, *, with_subscriptions: bool) -> list[Draft]:
        """Record the routes that tolerated failures exempt. Return MOM503 if none is left. Raises `TooLarge`."""
        tolerance = tolerance_of(self._relay)
        if not tolerance.stops_brokers:
            return []
        all_routes = self.all_routes if with_subscriptions else self._entry_routes
        exempt = exempt_when_tolerated(all_routes, tolerance)
        self.ledger.exempt.update(exempt)
        if exempt.total():
            self.ledger.name_exempt(named_when_tolerated(self._relay, all_routes, tolerance))
        is_empty = 0 < exempt.total() == tolerance.failures * sum(routes.size for routes in all_routes)
        if not is_empty or lost_clients(self._relay.topology, self.requirements):
            return []
        if any(tolerance.exempting(cluster, cluster) < tolerance.failures for cluster in self._local_clusters):
            return []
        return [empty_tolerance(self._relay.topology)]

    def after_tolerated(self, scenario: Scenario, requirements: Sequence[Requirement]) -> DeliveryVerdict:
        """Record and return the new violations of some requirements after a tolerated failure."""
        return self._violations(scenario, requirements, RequiredPublishers.of(scenario, self.requirements))

    def tolerating(self, scenario: Scenario, verdict: DeliveryVerdict) -> list[Draft]:
        """Return the findings of `after_tolerated`."""
        others = requirement_drafts(replace(verdict, lost=[], stopped={}))
        clients = (replace(stopped_client(client), code="MOM502") for client in verdict.stopped.values())
        drafts = self._new([*others, *clients, *self._forbidden_takeovers(scenario)], scenario)
        interrupted = self._interrupted(scenario, verdict.undelivered)
        if interrupted:
            drafts.append(self._interruption(scenario, verdict, interrupted))
        interrupted_owners = {self._owner_of(key) for key, _ in interrupted}
        for (key, subscriber), publishers in self._interrupted(scenario, verdict.cut_beyond).items():
            if self._owner_of(key) not in interrupted_owners:
                broker = scenario.relay.owners[subscriber.broker]
                drafts.append(cut_beyond_uplink(scenario, next(members_of(publishers)), broker))
                break
        return drafts

    def _interruption(self, scenario: Scenario, verdict: DeliveryVerdict, interrupted: _Routes) -> Draft:
        """Return MOM502 for the first of some `interrupted` routes."""
        (key, subscriber), publishers = next(iter(interrupted.items()))
        # Several derived requirements may have the same route.
        routes: dict[tuple[str, Subscriber], int] = defaultdict(int)
        for (other_key, other_subscriber), others in interrupted.items():
            routes[self._by_key[other_key].label, other_subscriber] |= others
        topics = dict.fromkeys(filter(None, (self._by_key[other_key].entry for other_key, _ in interrupted)))
        draft = interruption(
            code="MOM502",
            scenario=scenario,
            source=next(members_of(publishers)),
            broker=scenario.relay.owners[subscriber.broker],
            filter_=self._by_key[key].label,
            affected=Affected(
                tuple(topics), sum(map(int.bit_count, routes.values())), route_sets(scenario.relay, routes)
            ),
        )
        unread = name_after_failover(scenario, verdict.lost, key, next(members_of(publishers)), subscriber)
        if unread is not None:
            return with_unread_name(draft, unread)
        refusal = next((loss.refusal for loss in verdict.lost if loss.subscriber == subscriber), None)
        return draft if refusal is None else with_refusal(draft, refusal)

    @cached_property
    def _by_key(self) -> dict[str, Requirement]:
        return {requirement.topic.name: requirement for requirement in self.requirements}

    def _owner_of(self, key: str) -> tuple[str | None, str]:
        """Identify the entry or subscription of a requirement. The filter of a subscription may equal a key."""
        return self._by_key[key].entry, self._by_key[key].label

    def _interrupted(self, scenario: Scenario, undelivered: _Routes) -> _Routes:
        """Return the undelivered routes of a failure, without those that were broken before their ends moved."""
        broken_keys = {key for key, _ in self.normal.undelivered}
        if not (undelivered and broken_keys):
            return undelivered
        if not scenario.moved.has_takeover:
            return self._without_broken_subscriptions(undelivered)
        # For these requirements, `working` has the publishers that each subscriber had, with both at their new brokers.
        working: dict[str, dict[object, int]] = {}
        for requirement in self.requirements:
            key = requirement.topic.name
            # A client can move to an address of its own, which `Moves` does not list.
            if key not in broken_keys or requirement.topic.clients:
                continue
            working[key] = defaultdict(int)
            publishers = bit_set(set(requirement.publishers))
            for subscriber in requirement.subscribers:
                if moved := subscriber.moved(scenario.moved.subscribers):
                    delivering = publishers & ~self.normal.undelivered.get((key, subscriber), 0)
                    working[key][moved.destination] |= _after_moves(delivering, scenario.moved.publishers)
        interrupted = {}
        for (key, subscriber), publishers in undelivered.items():
            new = publishers & working[key][subscriber.destination] if key in working else publishers
            if new:
                interrupted[key, subscriber] = new
        return interrupted

    def _without_broken_subscriptions(self, undelivered: _Routes) -> _Routes:
        """Remove the publishers of which a subscription already misses another topic in normal operation."""
        broken: dict[tuple[str, Subscriber], int] = defaultdict(int)
        for (key, subscriber), publishers in self.normal.undelivered.items():
            if key in self._by_key and self._by_key[key].subscription is not None:
                broken[self._by_key[key].label, subscriber] |= publishers
        remaining = {}
        for (key, subscriber), publishers in undelivered.items():
            if new := publishers & ~broken.get((self._by_key[key].label, subscriber), 0):
                remaining[key, subscriber] = new
        return remaining

    def moves_to_forbidden(self, scenario: Scenario) -> bool:
        """Return whether ``takeover`` moves a publisher to a forbidden broker."""
        return any(self._forbidden_moves(scenario))

    def _forbidden_takeovers(self, scenario: Scenario) -> Iterator[Draft]:
        """Yield MOM819 for each publisher that ``takeover`` moves to a forbidden broker."""
        return (forbidden_takeover(self._relay, *move) for move in self._forbidden_moves(scenario))

    def _forbidden_moves(self, scenario: Scenario) -> Iterator[tuple[Requirement, int, int]]:
        for failed, target in scenario.moved.publishers.items():
            if target is not None:
                for requirement in self._forbidding_from.get(failed, ()):
                    if target in requirement.never:
                        yield requirement, failed, target

    @cached_property
    def _forbidding_from(self) -> dict[int, list[Requirement]]:
        """Return the requirements with ``never`` that each broker publishes."""
        forbidding = defaultdict(list)
        for requirement in self.requirements:
            if not requirement.never:
                continue
            for publisher in dict.fromkeys(requirement.publishers):
                forbidding[publisher].append(requirement)
        return forbidding

    def _record(self, verdict: DeliveryVerdict, undelivered_code: str) -> None:
        self.ledger.violate(undelivered_code, {key for key, _ in verdict.undelivered})
        self.ledger.violate(undelivered_code, {key for key, _, _ in verdict.stopped})
        self.ledger.violate("MOM601", {key for key, _ in verdict.too_slow})
        self.ledger.violate("MOM602", {key for key, _ in verdict.too_far})
        for key, target in verdict.leaked:
            if isinstance(target, ClientEnd) and target.hop.readable is None:
                self.ledger.leave_unchecked(f"the rights of the service `{target.name}` are unknown", [key])
            else:
                self.ledger.violate("MOM819", [key])

    def _new(self, drafts: Iterable[Draft], scenario: Scenario) -> list[Draft]:
        """Name the scenario in the findings whose cause is new."""
        new = [draft for draft in drafts if _cause(draft) not in self.causes]
        self.causes |= {*map(_cause, new)}
        return [named(draft, scenario) for draft in new]

    def still_new(self, drafts: Iterable[Draft], causes: frozenset[tuple[object, ...]]) -> list[Draft]:
        """Record the `causes` of a worker's findings, and drop the findings whose cause has been reported since."""
        repeated = causes & self.causes
        self.causes |= causes
        return [draft for draft in drafts if _cause(draft) not in repeated]

    @property
    def shared(self) -> set[str]:
        """Return the names of the cached results that needed queries, and that all scenarios share."""
        return {"missed_normally", "_recomputed"} & {*vars(self._open_subscriptions), *vars(self._outcomes)}

    def _violations(
        self,
        scenario: Scenario,
        requirements: Sequence[Requirement],
        connected: RequiredPublishers | None,
        unsampled: Collection[str] = (),
    ) -> DeliveryVerdict:
        """Record and return the verdict of a scenario, without the routes that fail alike in normal operation.

        `connected` is as in `check_requirements`. The keys in `unsampled` are checked in full.
        """
        first = self._check(scenario, requirements, connected, unsampled)
        verdict = self._in_every_way(scenario, first, requirements, connected)
        self._record(verdict, "MOM502" if scenario.colour is None else "MOM803")
        self.ledger.violate("MOM819", (requirement.topic.name for requirement, _, _ in self._forbidden_moves(scenario)))
        return verdict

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
        numbers = [number for number, requirement in enumerate(self.requirements) if requirement.topic.name in keys]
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
            verdicts.append((way, self._check(replace(scenario, way=way), requirements, required, lost)))
        self.undecided[:] = dict.fromkeys(self.undecided)
        return combined(ways, [({}, first), *verdicts])

    def _check(
        self,
        scenario: Scenario,
        requirements: Sequence[Requirement],
        connected: RequiredPublishers | None,
        unsampled: Collection[str] = (),
    ) -> DeliveryVerdict:
        """Return the new violations of a scenario under its own picks. The keys in `unsampled` are checked in full."""

        def check(relay: Relay, requirements: Sequence[Requirement]) -> DeliveryVerdict:
            cross_check, moved = self._outcomes.cross_check, scenario.moved
            verdict = check_requirements(
                relay,
                cross_check,
                moved=moved,
                connected=connected,
                requirements=requirements,
                undecided=self.undecided,
                with_filters=not self.prunes,
                limits=self._outcomes.limits,
                spread=self._outcomes.spread,
            )
            verdict = _without(verdict, self.normal)
            return verdict if connected is None else _with_cuts_apart(verdict, connected)

        if requirements and self.prunes:
            self._outcomes.applied["pruned scenarios"] += 1
            # A sample decides which requirements hold. The findings and counts need the whole topology.
            affected = self._pruner.affected(scenario)
            overdue = self._outcomes.limits.overdue
            near = (entry for entry in self._sampler.near(affected) if entry.topic.name not in overdue)
            groups = {group[0].topic.name: group for group in self._outcomes.outlines.groups(near, scenario, connected)}
            self._outcomes.applied["equal outlines"] += sum(len(group) - 1 for group in groups.values())
            samples = [check(*batch) for batch in self._sampler.batches(scenario, groups, affected)]
            self._extend_overdue(groups.values())
            violated = set(unsampled)
            for key in set().union(*(sample.violated for sample in samples)):
                violated.update(requirement.topic.name for requirement in groups[key])
            for key in groups.keys() & self.undecided:
                violated.update(requirement.topic.name for requirement in groups[key][1:])
            requirements = [requirement for requirement in requirements if requirement.topic.name in violated]
        return check(scenario.working, requirements) if requirements else DeliveryVerdict(self._relay)

    @property
    def prunes(self) -> bool:
        """Return whether the topology is so large that each scenario is pruned."""
        return self._outcomes.size > PRUNE_FROM and not self._relay.has_demand_links

    @cached_property
    def _entry_routes(self) -> list[RequiredRoutes]:
        """Return the routes of the entries of ``topics``."""
        publisher_set = lru_cache(maxsize=1)(bit_set)  # consecutive entries often have the same publishers
        routes = []
        topics = [topic for topic in self._relay.topology.topics if self._outcomes.has_entry(topic.name)]
        for topic, _, subscribers, *_ in requirements_of(self._relay, topics):
            routes.append(RequiredRoutes(topic.name, publisher_set(tuple(topic.named_publishers)), subscribers))
            for client in topic.clients_in("publishers"):
                routes.append(RequiredRoutes(topic.name, 1 << client.broker, subscribers, from_client=True))
        return routes

    @cached_property
    def _subscription_routes(self) -> list[RequiredRoutes]:
        """Return the routes from the publishers that no entry lists for a subscription.

        A subscription without such a publisher counts as one local route, unless it is a binding or part of an entry.
        """
        relay, sources, split = self._relay, self._outcomes.listed.sources, split_nodes(self._relay)
        routes = []
        for number, need in enumerate(relay.wanted):
            if not self._outcomes.has_entry(need.entry):
                continue
            local = 1 << need.broker
            publishers = sources.get(number, 0) & (-1 if need.broker in split else ~local)
            if publishers or not (need.local or need.required):
                subscriber = (Binding if need.local else Subscriber)(need.broker, need.place)
                routes.append(RequiredRoutes(number, publishers or local, (subscriber,)))
        return routes


def entry_keys(needs: Iterable[Need]) -> set[str]:
    """Return the keys of the entries of ``topics`` that declare any of some subscriptions."""
    return {need.entry for need in needs if need.entry is not None}


def _after_moves(publishers: int, moves: Mapping[int, int | None]) -> int:
    """Return a set of publishers with each failed broker replaced by its standby."""
    standbys = {standby for failed, standby in moves.items() if standby is not None and publishers >> failed & 1}
    return publishers & ~bit_set(moves) | bit_set(standbys)


def _cause(draft: Draft) -> tuple[object, ...]:
    """Identify the cause of a finding. A pattern gives many subscribers one location."""
    return draft.code, draft.place, draft.data.get("filter"), draft.data.get("client")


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
        forbidden=[trip for trip in verdict.forbidden if leaked.get(trip.route, 0) >> trip.source & 1],
    )
