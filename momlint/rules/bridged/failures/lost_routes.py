"""Turns the routes that a tolerated failure loses into findings: MOM502, or MOM510 beyond an unprotected uplink.

One failure gets one finding, which names the first route and counts the others. A route that is already broken in
normal operation has its own finding, so it does not count here, even if ``takeover`` has moved its ends.

Builds the findings about a failure that stops a delivery: MOM501, MOM502 and MOM510.

MOM501: notes the single points of failure that ``tolerate`` does not cover. This is advice, and decides no verdict.

See `single_failures` for the method.

Counts the required routes that each failure exempts, and reports a failure that leaves none (MOM503).

If ``shop`` fails and nothing takes over its clients, the route from ``shop`` to ``hq`` has no messages to deliver. It
is *exempt*, and the verdict counts it apart. If it is the only route, the scenario proves nothing.

MOM205: reports the items of ``failures.unprotected`` that exempt no route.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, lru_cache
from typing import TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import fields_of, phrase, reason_of
from momlint.findings import Affected, Draft, Witness
from momlint.model.bridged.form import BridgedNetwork
from momlint.model.bridged.requirements import Binding, Requirement, Subscriber, requirements_of
from momlint.model.bridged.scenarios import (
    MAX_FAILURES,
    Scenario,
    changing_network,
    elements,
    failover_targets_of,
    is_tolerated,
    may_fail,
    split_nodes,
    tolerance_of,
    tolerated,
)
from momlint.model.bridged.stores import has_topic_stores
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.service_levels import has_service_levels
from momlint.model.topology.takeover import ROLES
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict, route_sets
from momlint.prove.bridged.failures.exemptions import (
    Exempt,
    RequiredPublishers,
    RouteGroup,
    ScenarioExemptions,
    cut_routes,
    exempt_when_tolerated,
    named_when_tolerated,
)
from momlint.prove.bridged.failures.single_failures import Loss, NormalDeliveries, Shortcuts, loss_of
from momlint.prove.bridged.graph.arrivals import bit_set, members_of
from momlint.prove.bridged.graph.coverage import Deliveries
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.conclusions import Ledger
from momlint.prove.exemptions import core_cut, idle_entry, separate_entries, with_uplink_advice
from momlint.rules.bridged.deliveries.clients import with_refusal
from momlint.rules.bridged.deliveries.obstacles import UnreadName, name_after_failover
from momlint.rules.bridged.failures.failover import has_failed_targets, lost_clients
from momlint.rules.failures import cut_colour, empty_colour, empty_tolerance, exempting_tolerance

#: The publishers of some routes, by the key of the requirement and the subscriber.
_Routes: TypeAlias = dict[tuple[str, Subscriber], int]

#: The search for idle items visits at most this many brokers and arcs.
_MAX_WORK = 300_000


class LostRoutes:
    """Reports the losses of some `requirements`. `normal` has their violations in normal operation."""

    def __init__(self, requirements: Sequence[Requirement], normal: DeliveryVerdict) -> None:
        self._requirements = requirements
        self._normal = normal

    def findings(self, scenario: Scenario, verdict: DeliveryVerdict) -> list[Draft]:
        """Return at most one finding of each rule for the undelivered routes of a tolerated failure."""
        drafts = []
        interrupted = self._interrupted(scenario, verdict.undelivered)
        if interrupted:
            drafts.append(self._interruption(scenario, verdict, interrupted))
        interrupted_owners = {self._owner_of(key) for key, _ in interrupted}
        cut: _Routes = {}
        covered: _Routes = {}
        for (key, subscriber), publishers in self._interrupted(scenario, verdict.cut_beyond).items():
            if self._owner_of(key) not in interrupted_owners:
                cut[key, subscriber] = publishers
            else:
                covered[key, subscriber] = publishers
        if covered:  # MOM502 stands for these routes too.
            drafts[0] = replace(drafts[0], faults=[*drafts[0].faults, *verdict.details_of("MOM803", covered)])
        if cut:
            (_, subscriber), publishers = next(iter(cut.items()))
            draft = cut_beyond_uplink(scenario, next(members_of(publishers)), scenario.net.owners[subscriber.broker])
            drafts.append(replace(draft, faults=route_sets(scenario.net, self._by_label(cut))))
        return drafts

    def _by_label(self, routes: _Routes) -> _Routes:
        """Join the routes of the derived requirements that have one label."""
        joined: _Routes = defaultdict(int)
        for (key, subscriber), publishers in routes.items():
            joined[self._by_key[key].label, subscriber] |= publishers
        return joined

    def _interruption(self, scenario: Scenario, verdict: DeliveryVerdict, interrupted: _Routes) -> Draft:
        """Return MOM502 for the first of some `interrupted` routes."""
        (key, subscriber), publishers = next(iter(interrupted.items()))
        routes = self._by_label(interrupted)
        topics = dict.fromkeys(filter(None, (self._by_key[other_key].entry for other_key, _ in interrupted)))
        draft = interruption(
            code="MOM502",
            scenario=scenario,
            source=next(members_of(publishers)),
            broker=scenario.net.owners[subscriber.broker],
            filter_=self._by_key[key].label,
            affected=Affected(
                tuple(topics), sum(map(int.bit_count, routes.values())), route_sets(scenario.net, routes)
            ),
        )
        draft = replace(draft, faults=verdict.details_of("MOM803", interrupted))
        unread = name_after_failover(scenario, verdict.lost, key, next(members_of(publishers)), subscriber)
        if unread is not None:
            return with_unread_name(draft, unread)
        refusal = next((loss.refusal for loss in verdict.lost if loss.subscriber == subscriber), None)
        return draft if refusal is None else with_refusal(draft, refusal)

    @cached_property
    def _by_key(self) -> dict[str, Requirement]:
        return {requirement.topic.name: requirement for requirement in self._requirements}

    def _owner_of(self, key: str) -> tuple[str | None, str]:
        """Identify the entry or subscription of a requirement. The filter of a subscription may equal a key."""
        return self._by_key[key].entry, self._by_key[key].label

    def _interrupted(self, scenario: Scenario, undelivered: _Routes) -> _Routes:
        """Return the undelivered routes of a failure, without those that were broken before their ends moved."""
        broken_keys = {key for key, _ in self._normal.undelivered}
        if not (undelivered and broken_keys):
            return undelivered
        if not scenario.moved.has_takeover:
            return self._without_broken_subscriptions(undelivered)
        # For these requirements, `working` has the publishers that each subscriber had, with both at their new brokers.
        working: dict[str, dict[object, int]] = {}
        for requirement in self._requirements:
            key = requirement.topic.name
            # A client can move to an address of its own, which `Moves` does not list.
            if key not in broken_keys or requirement.topic.clients:
                continue
            working[key] = defaultdict(int)
            publishers = bit_set(set(requirement.publishers))
            for subscriber in requirement.subscribers:
                if moved := subscriber.moved(scenario.moved.subscribers):
                    delivering = publishers & ~self._normal.undelivered.get((key, subscriber), 0)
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
        for (key, subscriber), publishers in self._normal.undelivered.items():
            if key in self._by_key and self._by_key[key].subscription is not None:
                broken[self._by_key[key].label, subscriber] |= publishers
        remaining = {}
        for (key, subscriber), publishers in undelivered.items():
            if new := publishers & ~broken.get((self._by_key[key].label, subscriber), 0):
                remaining[key, subscriber] = new
        return remaining


def _after_moves(publishers: int, moves: Mapping[int, int | None]) -> int:
    """Return a set of publishers with each failed broker replaced by its standby."""
    standbys = {standby for failed, standby in moves.items() if standby is not None and publishers >> failed & 1}
    return publishers & ~bit_set(moves) | bit_set(standbys)


def cut_beyond_uplink(scenario: Scenario, source: int, broker: int) -> Draft:
    """Return MOM510 for a failure that leaves no chain of links from `source` to `broker`."""
    topology = scenario.normal.topology
    return core_cut(topology, scenario.failed[0].place, scenario.words, scenario.names, (source, broker))


def interruption(code: str, scenario: Scenario, source: int, broker: int, filter_: str, affected: Affected) -> Draft:
    """Return the MOM501 or MOM502 finding for a failure after which `broker` misses messages from `source`."""
    isolated = _isolated_ends(scenario, source, broker) if code == "MOM502" else []
    return _interruption(code, scenario, (source, broker), filter_, affected, isolated)


def with_unread_name(draft: Draft, unread: UnreadName) -> Draft:
    """Reword an `interruption` whose message arrives after a failover, but under another name."""
    message = phrase("failover-changes-name", **fields_of(draft.message), name=unread.name, read=unread.read)
    return replace(draft, message=message, help=unread.advice, related=(unread.stated,))


def of_twins(
    draft: Draft, scenario: Scenario, twins: Iterable[tuple[Scenario, Mapping[int, int]]]
) -> Iterator[tuple[Scenario, Draft]]:
    """Return a failure's MOM502 or MOM510 for each of its twins, with the twin's brokers swapped in."""
    assert draft.witness is not None
    numbers = scenario.normal.numbers
    route = numbers[str(draft.witness.source)], numbers[str(draft.witness.destination)]
    isolated = _isolated_ends(scenario, *route)
    for twin, exchange in twins:
        source, broker, *twin_isolated = (exchange.get(end, end) for end in (*route, *isolated))
        if draft.code == "MOM510":
            yield twin, cut_beyond_uplink(twin, source, broker)
        else:
            assert draft.affected is not None
            fields = fields_of(draft.message)
            of_twin = _interruption(draft.code, twin, (source, broker), fields["filter"], draft.affected, twin_isolated)
            if reason_of(draft.message) == "failover-changes-name":
                unread = UnreadName(fields["name"], fields["read"], draft.related[0], draft.help)
                of_twin = with_unread_name(of_twin, unread)
            yield twin, of_twin


def _interruption(
    code: str, scenario: Scenario, route: tuple[int, int], filter_: str, affected: Affected, isolated: Sequence[int]
) -> Draft:
    source, broker = route
    net, failed = scenario.normal, scenario.failed
    place = failed[0].place
    tolerance = net.topology.tolerate
    if code == "MOM502" and tolerance is not None and tolerance.place is not None:
        place = tolerance.place
    broker_name = net.names[broker]
    if code == "MOM502":
        key = "tolerate" if has_service_levels(net.topology) else "failures.tolerate"
        help_ = with_uplink_advice(f"add a redundant path, or lower `{key}`", [net.names[end] for end in isolated])
        if isolated and any(unit.connections for unit in failed):
            help_ += ", and use `durable` to require that the messages arrive after the repair"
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
            source=net.names[source],
        ),
        label="single point of failure" if code == "MOM501" else "",
        help=help_,
        witness=Witness(source=net.names[source], destination=broker_name, cut=scenario.names),
        affected=affected,
        data={"kind": failed[0].kind, "element": failed[0].name},
    )


def _isolated_ends(scenario: Scenario, source: int, dest: int) -> list[int]:
    """Return the ends of a route that a failure leaves without a link in its direction.

    If an end has moved to a failover target, that target lacks a link, and the other end is not meant to be cut off.
    """
    net, moved = scenario.net, scenario.moved
    heads = (net.arcs[number].head for numbers in net.outs for number in numbers)
    has_link = {source: bool(net.outs[source]), dest: dest in heads}
    in_failover = {*scenario.down, *moved.publishers.values(), *moved.subscribers.values()}
    if not in_failover.isdisjoint(has_link):
        return []
    return [end for end in has_link if not has_link[end]]


def single_points(outcomes: Outcomes, normal: DeliveryVerdict) -> Iterator[Draft]:
    """Yield MOM501, given the verdict of `normal` operation. Raises `TooLarge` if there are too many failures."""
    net = outcomes.net
    cases = (net.topology.tolerate or Tolerate()).cases
    deliveries = NormalDeliveries(net, _advised(outcomes), normal)
    if not any(deliveries.sources.values()):
        return
    if not outcomes.whole:
        raise TooLarge
    singles = [Scenario(net, (unit,)) for unit in elements(net) if unit.size == 1 and not may_fail(unit, cases)]
    shortcuts = Shortcuts(outcomes, deliveries)
    if sum(not shortcuts.is_cheap(scenario) for scenario in singles) > MAX_FAILURES:
        raise TooLarge
    for scenario in map(replace, singles):  # The copy caches the topology, which is then freed.
        counted = _unless_unprotected(scenario)
        is_decided = shortcuts.decides(scenario)
        lost = shortcuts.loss(scenario, counted) if is_decided else None
        if not is_decided or (lost is not None and shortcuts.may_have_other_topics(scenario)):
            interrupted = deliveries.interrupted(scenario, at_most=lost)
            lost = loss_of((interrupted if counted is None else counted(interrupted)).items())
        if lost is not None:
            yield loss_finding("MOM501", scenario, lost)


def _advised(outcomes: Outcomes) -> list[Requirement]:
    """Return the deliveries that get advice. A file with richer entries of ``topics`` states its own failures."""
    topology = outcomes.net.topology
    is_plain = all(topic.is_plain and not topic.allows_duplicates for topic in topology.topics)
    # The servers of a pool are interchangeable only in the failures that the file declares.
    has_choices = topology.has_choices or any(
        link.address_choices for link in topology.links_without_pools or topology.links
    )
    advises_entries = is_plain and not (topology.partial_topics or has_choices)
    advised = []
    for entry in outcomes.listed.required:
        # An external broker may have links that the file does not show.
        publishers = tuple(broker for broker in entry.publishers if not topology.brokers[broker].external)
        if publishers and (entry.subscription is not None or advises_entries):
            advised.append(entry if publishers == entry.publishers else entry._replace(publishers=publishers))
    return advised


def interrupted_deliveries(deliveries: NormalDeliveries, scenario: Scenario) -> list[tuple[int, int]]:
    """Return the publishing broker and the subscription of each delivery that a failure stops. Raises `TooLarge`."""
    lost = deliveries.interrupted(scenario)
    return sorted((source, number) for number, sources in lost.items() for source in members_of(sources))


def _unless_unprotected(scenario: Scenario) -> Callable[[Deliveries], Deliveries] | None:
    """Return a function that removes the lost deliveries which have an unprotected end and no chain of links."""
    if not scenario.normal.topology.unprotected:
        return None
    exemptions, wanted = ScenarioExemptions(scenario), scenario.normal.wanted

    def counted(lost: Deliveries) -> Deliveries:
        return {
            number: sources & ~exemptions.cut_off(sources, wanted[number].broker) for number, sources in lost.items()
        }

    return counted


class RouteCensus:
    """The routes of some `requirements`, and those of the subscriptions."""

    def __init__(self, outcomes: Outcomes, requirements: Sequence[Requirement]) -> None:
        self._outcomes = outcomes
        self._net = outcomes.net
        self._requirements = requirements

    @cached_property
    def all_routes(self) -> list[RouteGroup]:
        """Return the routes of the entries of ``topics``, and then those of the subscriptions."""
        return [*self.entry_routes, *self.subscription_routes]

    @cached_property
    def entry_routes(self) -> list[RouteGroup]:
        """Return the routes of the entries of ``topics``."""
        publisher_set = lru_cache(maxsize=1)(bit_set)  # consecutive entries often have the same publishers
        routes = []
        topics = [topic for topic in self._net.topology.topics if self._outcomes.has_entry(topic.name)]
        for topic, _, subscribers, *_ in requirements_of(self._net, topics):
            routes.append(RouteGroup(topic.name, publisher_set(tuple(topic.named_publishers)), subscribers))
            for client in topic.clients_in("publishers"):
                routes.append(RouteGroup(topic.name, 1 << client.broker, subscribers, from_client=True))
        return routes

    @cached_property
    def subscription_routes(self) -> list[RouteGroup]:
        """Return the routes from the publishers that no entry lists for a subscription.

        A subscription without such a publisher counts as one local route, unless it is a binding or part of an entry.
        """
        net, sources, split = self._net, self._outcomes.listed.sources, split_nodes(self._net)
        routes = []
        for number, need in enumerate(net.wanted):
            if not self._outcomes.has_entry(need.entry):
                continue
            local = 1 << need.broker
            publishers = sources.get(number, 0) & (-1 if need.broker in split else ~local)
            if publishers or not (need.local or need.required):
                subscriber = (Binding if need.local else Subscriber)(need.broker, need.place)
                routes.append(RouteGroup(number, publishers or local, (subscriber,)))
        return routes

    def colour_findings(self, scenario: Scenario, exemptions: ScenarioExemptions, exempt: Exempt) -> list[Draft]:
        """Return MOM503 if a colour leaves no route, and MOM506 if it cuts some."""
        colour = scenario.colour
        if colour is None:
            return []
        drafts = []
        if self._leaves_no_route(exempt) and self._local_clusters <= scenario.down:
            stranded = exemptions.stranded_ends(self.all_routes)
            if not has_failed_targets(self._net.topology, colour, stranded):
                drafts.append(empty_colour(colour, stranded))
        # MOM502 or MOM510 reports a tolerated failure that cuts a route.
        if exempt.cut and not is_tolerated(scenario):
            cuts = cut_routes(scenario, exempt, self._normal_exemptions)
            if cuts:
                drafts.append(cut_colour(colour, cuts))
        return drafts

    def _leaves_no_route(self, exempt: Exempt) -> bool:
        """Return whether a colour exempts every route, although some have links in normal operation."""
        count = exempt.routes.total()
        if not count or count < self._route_count:
            return False
        return self._normal_exemptions.count(self.all_routes).routes.total() < count

    def count_tolerated(self, routes: Sequence[RouteGroup], ledger: Ledger) -> list[Draft]:
        """Record the `routes` that tolerated failures exempt. Return MOM503 if none is left. Raises `TooLarge`."""
        topology = self._net.topology
        tolerance = tolerance_of(self._net)
        is_empty = False
        if tolerance.stops_brokers:
            exempt = exempt_when_tolerated(routes, tolerance)
            ledger.exempt.update(exempt)
            if exempt.total():
                ledger.name_exempt(named_when_tolerated(self._net, routes, tolerance))
            is_empty = 0 < exempt.total() == tolerance.failures * sum(part.size for part in routes)
        if not (is_empty or self._cuts_off_every_route()) or lost_clients(topology, self._requirements):
            return []
        if any(tolerance.exempting(cluster, cluster) < tolerance.failures for cluster in self._local_clusters):
            return []
        return [empty_tolerance(topology) if is_empty else exempting_tolerance(topology)]

    def _cuts_off_every_route(self) -> bool:
        """Return whether each tolerated failure stops an end of every route, or cuts an unprotected end off."""
        topology = self._net.topology
        # The failure of a member of a cluster leaves the routes in place.
        if not topology.unprotected or topology.clusters or self._net.publishes_anything:
            return False
        if not self._has_required_route(Scenario(self._net, ())):
            return False
        has_failures = False
        for scenario in changing_network(self._net):
            has_failures = True
            if self._has_required_route(scenario):
                return False
        return has_failures

    def _has_required_route(self, scenario: Scenario) -> bool:
        """Return whether a scenario requires a delivery, other than one that begins and ends at its home broker."""
        connected = RequiredPublishers(scenario, self._requirements)
        for requirement in self._requirements:
            moved = requirement.moved(scenario.moved)
            publishers = bit_set(set(moved.publishers))
            for subscriber in moved.subscribers:
                required = publishers & connected(requirement.topic.name, subscriber.broker)
                if not scenario.moved.has_takeover:
                    required &= ~(1 << subscriber.broker)
                if required:
                    return True
        return False

    @cached_property
    def _normal_exemptions(self) -> ScenarioExemptions:
        return ScenarioExemptions(Scenario(self._net, ()))

    @cached_property
    def _local_clusters(self) -> set[int]:
        """Return the clusters with both ends of a route. It needs their stores, although no count has it."""
        numbers = self._net.numbers
        clusters: set[int] = set()
        for cluster in filter(has_topic_stores, self._net.topology.clusters):
            clusters.update(numbers[node] for node in cluster.nodes if node in numbers)
        local: set[int] = set()
        for requirement in self._requirements:
            local |= clusters.intersection(requirement.publishers, (end.broker for end in requirement.subscribers))
        return local

    @cached_property
    def _route_count(self) -> int:
        return sum(routes.size for routes in self.all_routes)


def idle_entries(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[Draft]:
    """Yield MOM205 for each item that exempts no route. If the failures are too many, any route counts as exempt."""
    topology, tolerate = net.topology, net.topology.tolerate
    if tolerate is None or topology.incomplete:
        return
    idle = {place: bit_set(topology.with_hosted(brokers)) for place, brokers in separate_entries(topology).items()}
    for ends in _exempt_ends(net, requirements):
        idle = {place: brokers for place, brokers in idle.items() if not brokers & ends}
        if not idle:
            return
    for place in idle:
        yield idle_entry(topology, place, tolerate.unprotected_entries[place])


def _exempt_ends(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[int]:
    """Yield sets of brokers at which an exempt route may have an end, or its stream."""
    topology, publishers_of = net.topology, _publishers_by_subscriber(net, requirements)
    assert topology.tolerate is not None
    placements = {topic.placement for topic in topology.topics}
    holders = (node for cluster in topology.clusters if cluster.name in placements for node in cluster.nodes)
    yield bit_set(net.numbers[node] for node in holders if node in net.numbers)
    is_large = tolerance_of(net).failures * (len(net.outs) + len(net.arcs)) > _MAX_WORK
    has_choices = topology.has_address_choices or any(topic.clients for topic in topology.topics)
    if is_large or has_choices or topology.tolerate.domain_counts:
        ends = bit_set(publishers_of)
        for publishers in publishers_of.values():
            ends |= publishers
        yield _with_targets(net, ends)
        return
    for scenario in tolerated(net):
        exemptions, ends = ScenarioExemptions(scenario), 0
        for subscriber, publishers in publishers_of.items():
            if exempt := exemptions.cut_off(publishers, subscriber):
                ends |= exempt | 1 << subscriber
        yield ends | _with_targets(net, ends & bit_set(scenario.down))


def _with_targets(net: BridgedNetwork, brokers: int) -> int:
    """Add their failover targets to a set of brokers."""
    targets: set[int] = set()
    for broker in members_of(brokers):
        for role in ROLES:
            targets.update(failover_targets_of(net, broker, role))
    return brokers | bit_set(targets)


def _publishers_by_subscriber(net: BridgedNetwork, requirements: Sequence[Requirement]) -> dict[int, int]:
    """Return the publishers that each broker may need. Without publications, a subscription may need any."""
    publishers_of: dict[int, int] = defaultdict(int)
    for requirement in map(Requirement.with_picks, requirements):
        publishers = bit_set(set(requirement.publishers))
        for subscriber in requirement.subscribers:
            publishers_of[subscriber.broker] |= publishers
    if net.publishes_anything:
        everyone = bit_set(net.published_at)
        publishers_of.update((need.broker, everyone) for need in net.wanted if not need.required)
    return publishers_of


def loss_finding(code: str, scenario: Scenario, lost: Loss) -> Draft:
    """Return MOM501 or MOM502 for what a failure interrupts."""
    net = scenario.normal
    source, number = lost.first
    entries = dict.fromkeys(net.wanted[need].entry for need in lost.needs)
    affected = Affected(tuple(key for key in entries if key is not None), lost.pairs)
    return interruption(
        code, scenario, source, net.wanted[number].broker, filter_=net.wanted[number].name, affected=affected
    )
