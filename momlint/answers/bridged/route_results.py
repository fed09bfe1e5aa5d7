"""Computes the result of each required and forbidden route in one failure scenario, for the other commands.

It uses the checks that decide the verdict. Those report each cause once and stop early, whereas a command needs every
route of a few scenarios.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, reduce
from itertools import islice, product
from operator import or_
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias, TypeVar

from momlint.base.errors import TooLarge
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.scenarios import Moves, Scenario, is_tolerated, split_nodes
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.bridged.topic_sets import TopicSets
from momlint.model.facts.stores import Store
from momlint.model.topology.resolved import Topology
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.confirm import Engines
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.exemptions import RequiredPublishers, RouteGroup, ScenarioExemptions
from momlint.prove.bridged.graph.arrivals import bit_set, members_of
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.requirements.listing import RequirementList
from momlint.prove.bridged.stores.availability import Situation, StoreAvailability, situations_of
from momlint.prove.bridged.stores.domains import clusters_by_broker, ends_of
from momlint.prove.bridged.stores.stalled_routes import StalledRouteSearch, Stopper, Stoppers
from momlint.prove.exemptions import ClientLosses
from momlint.prove.stores.domains import any_member, domain_outages, judge_store
from momlint.prove.stores.outages import Outage, exactly
from momlint.rules.bridged.deliveries.clients import stopped_client

if TYPE_CHECKING:
    from momlint.prove.bridged.stores.streams import ScenarioStreams, StreamFault

Key = TypeVar("Key")
#: A route delivers, is exempt, loses messages, has a client that cannot work, needs a store that accepts no writes, or
#: exceeds a budget. A forbidden route is blocked, leaks, or reaches the broker of a client with unknown rights.
Result: TypeAlias = Literal["ok", "exempt", "lost", "refused", "stalled", "late", "blocked", "leaks", "unknown"]
#: The results that fail a requirement.
VIOLATIONS = frozenset[Result]({"lost", "refused", "stalled", "late", "leaks"})


class RouteSet(NamedTuple):
    """The routes of one requirement from a set of brokers, or from one `client`, to one subscriber.

    If `is_forbidden`, the subscriber is a broker or client in ``never``.
    """

    requirement: Requirement
    publishers: int
    client: ClientEnd | None
    subscriber: Subscriber
    is_forbidden: bool = False

    @property
    def uncounted_publisher(self) -> int:
        """Return the set with the subscriber's own broker, if the verdict does not count the route within it."""
        if self.is_forbidden or self.client is not None or not self.publishers >> self.subscriber.broker & 1:
            return 0
        topic = self.requirement.topic
        required = RouteGroup(topic.name, self.publishers, self.requirement.subscribers, from_client=False)
        return 1 << self.subscriber.broker if required.omits_local(self.subscriber) else 0

    def route_from(self, publisher: int) -> Requirement:
        """Return the requirement with only the route from one of the `publishers`."""
        writers = () if self.client is None else (self.client,)
        return self.requirement._replace(publishers=(publisher,), subscribers=(self.subscriber,), writers=writers)


@dataclass
class ScenarioResults:
    """The results of all routes in one scenario."""

    verdict: DeliveryVerdict
    #: For each `RouteSet`, the publishers that have each result. A moved publisher counts at its original broker.
    publishers: list[dict[Result, int]] = field(default_factory=list)
    #: A stopped store of each requirement that has one.
    stores: dict[str, Store] = field(default_factory=dict)
    #: The stopped stores on the way of each requirement that has no path without them.
    on_the_way: dict[str, list[ClusterStore]] = field(default_factory=dict)
    #: The failed brokers whose clients need a failover target (MOM409).
    without_exemption: set[int] = field(default_factory=set)

    @cached_property
    def refusals(self) -> dict[tuple[str, str], str]:
        """Return why the link of a client loses messages, by the key of the requirement and the client's name."""
        return {(key, name): stopped_client(client).message for (key, _, name), client in self.verdict.stopped.items()}


class _Violations(NamedTuple):
    """The publishers of the violated routes, by the key of the requirement and by `receiver_of`."""

    lost: Mapping[tuple[str, Hashable], int]
    stalled: Mapping[tuple[str, Hashable], int]
    late: Mapping[tuple[str, Hashable], int]
    slow: Mapping[tuple[str, Hashable], int]
    cut_beyond: Mapping[tuple[str, Hashable], int]


class RouteResults(StalledRouteSearch):
    """The routes of one topology, or of some of its `requirements`. All methods raise `TooLarge` or `ReplayError`.

    If the topology lacks its broken links, `declared` has them. They count for ``never``, because they can be repaired.

    With `most_blocked`, `sets` starts with only that many brokers of each ``never``. `of` appends any other that a
    message reaches, and `unlisted` counts the forbidden routes that remain, by key.
    """

    def __init__(
        self,
        outcomes: Outcomes,
        requirements: Sequence[Requirement] | None = None,
        declared: Topology | None = None,
        most_blocked: int | None = None,
    ) -> None:
        if requirements is not None:
            outcomes.listed = RequirementList([*requirements])
        super().__init__(outcomes)
        split, names = split_nodes(outcomes.net), TopicSets(outcomes.net.language)
        self.sets = [
            routes for requirement in self.requirements for routes in _sets_of(requirement, split, names, most_blocked)
        ]
        self.unlisted: Counter[str] = Counter()
        #: The requirements that have unlisted routes, each with the brokers of ``never`` that are listed.
        self._shortened: dict[str, tuple[Requirement, set[int]]] = {}
        if most_blocked is not None:
            self._count_unlisted(most_blocked)
        self._required = RequiredStores(outcomes.net)
        self._judge = StoreAvailability(outcomes.net.topology, Engines(outcomes.engine), outcomes.queries)
        self._client_losses = ClientLosses(outcomes.net.topology)
        self._outages = domain_outages(outcomes.net.topology.tolerate)
        self._default_tolerate = default_tolerate(outcomes.net.topology)
        self._losable: dict[Tolerate | None, dict[int, Store]] = {}
        self._streams: ScenarioStreams | None = None
        self._repaired: RouteResults | None = None
        has_broken_links = declared is not None and declared.links is not outcomes.net.topology.links
        if declared is not None and has_broken_links and any(routes.is_forbidden for routes in self.sets):
            self._repaired = RouteResults(
                Outcomes(net_of(declared), outcomes.engine), self.requirements, most_blocked=0
            )

    def _count_unlisted(self, most_blocked: int) -> None:
        for requirement in self.requirements:
            topic = requirement.topic
            if len(topic.never) > most_blocked:
                self._shortened[topic.name] = requirement, set(islice(topic.never, most_blocked))
                self.unlisted[topic.name] = topic.forbidden_routes
        for routes in self.sets:
            if routes.is_forbidden and routes.requirement.topic.name in self._shortened:
                self.unlisted[routes.requirement.topic.name] -= routes.publishers.bit_count()

    def _list_leaks(self, scenario: Scenario, verdict: DeliveryVerdict) -> None:
        """Append the unlisted routes to the brokers that a message or a moved publisher reaches."""
        targets = sorted({target for target in scenario.moved.publishers.values() if target is not None})
        for key, broker in (*verdict.leaked, *product(self._shortened, targets)):
            if key not in self._shortened or not isinstance(broker, int):
                continue
            requirement, listed = self._shortened[key]
            if broker not in listed and broker in requirement.topic.never:
                listed.add(broker)
                for publishers, client in _senders_of(requirement):
                    for routes in _forbidden_sets(requirement, publishers, client, [broker]):
                        self.sets.append(routes)
                        self.unlisted[key] -= routes.publishers.bit_count()

    @cached_property
    def refusals(self) -> dict[tuple[str, str], str]:
        """Return the `ScenarioResults.refusals` of normal operation."""
        return ScenarioResults(self._usual).refusals

    def of(self, scenario: Scenario) -> ScenarioResults:
        """Return the results of a scenario. A colour or ``unprotected`` exempts the routes that it disconnects."""
        results = ScenarioResults(self._verdict_of(scenario))
        results.without_exemption = self._client_losses.without_exemption(scenario.down, scenario.members)
        if self._repaired is not None:
            repaired = self._repaired._verdict_of(replace(scenario, normal=self._repaired._net))
            self.undecided += self._repaired.undecided
            self._repaired.undecided.clear()
            leaks = [trip._replace(net=trip.net or repaired.net) for trip in repaired.forbidden]
            results.verdict = replace(results.verdict, leaked=repaired.leaked, forbidden=leaks)
        may_cut_off = self._net.topology.unprotected and scenario.failed and is_tolerated(scenario)
        exemptions = ScenarioExemptions(scenario) if scenario.colour is not None or may_cut_off else None
        stalled, stopped_stores = self._stalled_on_the_way(scenario)
        results.on_the_way.update(stopped_stores)
        results.stores.update((key, stores[0].store) for key, stores in stopped_stores.items())
        if self._net.topology.clusters:
            for requirement in self.requirements:
                if (store := self.stopped_store(requirement, scenario)) is not None:
                    results.stores[requirement.topic.name] = store
        if self.undecided:
            self.undecided.clear()
            raise TooLarge
        verdict = results.verdict
        violated = verdict.undelivered, stalled, verdict.too_far, verdict.too_slow, verdict.cut_beyond
        violations = _Violations(*map(_by_receiver, violated))
        self._list_leaks(scenario, results.verdict)
        connected = self.connected_in(scenario)
        for routes in self.sets:
            if routes.is_forbidden:
                parts = self._forbidden(routes, scenario, results.verdict)
            else:
                parts = self._delivery(routes, scenario, exemptions, connected, results, violations)
            results.publishers.append(_divided(routes.publishers, parts))
        return results

    @cached_property
    def _usual(self) -> DeliveryVerdict:
        return _with_refusals(self.normally())

    @cached_property
    def _usual_sources(self) -> Mapping[int, int] | Sequence[int]:
        return ScenarioExemptions(Scenario(self._net, ())).sources

    def _verdict_of(self, scenario: Scenario) -> DeliveryVerdict:
        if not scenario.failed:
            return self._usual
        verdict = _with_refusals(self._violations(scenario, self.requirements, self.connected_in(scenario)))
        verdict.stopped = self._usual.stopped | verdict.stopped
        if self.prunes:  # The search skips the requirements that the scenario does not affect.
            verdict.undelivered = _completed(verdict.undelivered, self._usual.undelivered)
            verdict.too_far = _completed(verdict.too_far, self._usual.too_far)
            verdict.leaked = _completed(verdict.leaked, self._usual.leaked)
            # A failure may have a higher latency budget, so the slow routes of normal operation need a new check.
            slow = [entry for entry in self.requirements if entry.topic.name in self._usual.slowest]
            again = self._search.in_one_way(scenario, slow, self.connected_in(scenario), self._usual.slowest)
            verdict.too_slow = _completed(verdict.too_slow, again.too_slow)
        return verdict

    def _delivery(
        self,
        routes: RouteSet,
        scenario: Scenario,
        exemptions: ScenarioExemptions | None,
        connected: RequiredPublishers | None,
        results: ScenarioResults,
        violations: _Violations,
    ) -> Iterator[tuple[Result, int]]:
        """Yield the publishers that have each result. The first result of a publisher applies."""
        key, everyone, moved = routes.requirement.topic.name, routes.publishers, scenario.moved.publishers
        successor = routes.subscriber.moved(scenario.moved.subscribers)
        if key in results.stores and self._outages:
            for publisher in members_of(everyone):
                if self._lost_cluster(routes.route_from(publisher), scenario) is not None:
                    yield "stalled", 1 << publisher
        if successor is None and routes.subscriber.broker in results.without_exemption:
            yield "lost", everyone
        yield "lost", bit_set(broker for broker in results.without_exemption if moved[broker] is None)
        if successor is None:
            yield "exempt", everyone
            return

        def senders(violated: Mapping[tuple[str, Hashable], int]) -> int:
            ends = (successor, *successor.picks())
            publishers = reduce(or_, (violated.get((key, receiver_of(end)), 0) for end in ends))
            return _senders(routes, publishers, moved)

        if exemptions is not None:
            yield "exempt", exemptions.without_stream(successor)
        if exemptions is not None and scenario.colour is None:
            yield "lost", senders(violations.cut_beyond)
            cut_off = exemptions.cut_off(everyone, routes.subscriber.broker)
            # `cut_beyond` omits the routes that have no links in normal operation either.
            if connected is not None and (always_cut := cut_off & ~self._usual_sources[routes.subscriber.broker]):
                yield "lost", always_cut & _senders(routes, connected(key, successor.broker), moved)
            yield "exempt", cut_off
        elif exemptions is not None:
            yield "exempt", exemptions.split(everyone, routes.subscriber)[0]
        yield "exempt", bit_set(broker for broker, target in moved.items() if target is None)
        if results.verdict.stops(key, routes.client) or results.verdict.stops(key, successor.client):
            yield "refused", everyone
        yield "lost", senders(violations.lost)
        yield "stalled", senders(violations.stalled)
        if self._required.are_streams and scenario.failed:
            for publisher in members_of(everyone):
                fault = self.stream_fault(routes.route_from(publisher), scenario)
                if fault is not None and fault.is_accepted:
                    yield "exempt", 1 << publisher
        if key in results.stores:
            for publisher in members_of(everyone):
                if self.stopped_store(routes.route_from(publisher), scenario) is not None:
                    yield "stalled", 1 << publisher
        yield "late", senders(violations.late) | senders(violations.slow)
        yield "ok", everyone

    def _forbidden(
        self, routes: RouteSet, scenario: Scenario, verdict: DeliveryVerdict
    ) -> Iterator[tuple[Result, int]]:
        """Yield the publishers that have each result on a forbidden route. The first result of a publisher applies."""
        key, reader, moved = routes.requirement.topic.name, routes.subscriber.client, scenario.moved.publishers
        if reader is None:
            forbidden = routes.subscriber.broker
            yield "leaks", _senders(routes, verdict.leaked.get((key, forbidden), 0), moved)
            yield "leaks", bit_set(broker for broker, target in moved.items() if target == forbidden)
        else:
            for (name, target), publishers in verdict.leaked.items():
                if name == key and isinstance(target, ClientEnd) and target.name == reader.name:
                    yield "unknown" if target.hop.readable is None else "leaks", _senders(routes, publishers, moved)
        yield "blocked", routes.publishers

    def stopped_store(self, requirement: Requirement, scenario: Scenario) -> Store | None:
        """Return a store at an end of a requirement that accepts no writes in a scenario, or is out of reach."""
        fault = self.stream_fault(requirement, scenario)
        if fault is not None and not fault.is_accepted:
            return fault.store
        held = next(self.unwritable(requirement, scenario), None)
        return self._lost_cluster(requirement, scenario) if held is None else held.store

    def unwritable(self, requirement: Requirement, scenario: Scenario) -> Iterator[ClusterStore]:
        """Yield the stores at the ends of a requirement that accept no writes in a scenario."""
        outage = exactly(frozenset(scenario.members))
        for held in self._required.of(requirement.moved(scenario.moved.without_exempt())):
            if not self._judge.unknown(held) and self._judge.failure(held, outage) is not None:
                yield held

    def stream_fault(self, requirement: Requirement, scenario: Scenario) -> StreamFault | None:
        """Return why a route of a requirement cannot use its JetStream streams. An accepted fault comes last."""
        if not self._required.are_streams:
            return None
        from momlint.prove.bridged.stores.streams import ScenarioStreams, stored_routes

        if self._streams is None or self._streams.scenario is not scenario:
            self._streams = ScenarioStreams(scenario)
        moved = (route.moved(scenario) for route in stored_routes(requirement, self._required))
        faults = filter(None, map(self._streams.fault, filter(None, moved)))
        return min(faults, key=lambda fault: fault.is_accepted, default=None)

    def _lost_cluster(self, requirement: Requirement, scenario: Scenario) -> Store | None:
        """Return a store for a failed cluster at an end, if a tolerated outage may take all its members."""
        if not self._outages:
            return None
        tolerate = requirement.topic.tolerate or self._default_tolerate
        if tolerate not in self._losable:
            self._losable[tolerate] = self._losable_under(tolerate)
        for broker in ends_of(requirement.moved(scenario.moved.without_exempt())):
            whole = self._losable[tolerate].get(broker)
            if whole is not None and {*scenario.members}.issuperset(whole.holders or ()):
                return whole
        return None

    def _losable_under(self, tolerate: Tolerate | None) -> dict[int, Store]:
        """Return the brokers whose cluster is not exempt when it fails, each with a store that stands for it."""
        stores = {}
        for number, cluster in enumerate(self._net.topology.clusters):
            whole = any_member(cluster, [member.name for member in cluster.members])
            if any(judge_store(cluster, whole, outage).failure for outage in domain_outages(tolerate)):
                stores[number] = whole._replace(name=cluster.name)
        cluster_at = clusters_by_broker(self._net)
        return {broker: stores[number] for broker, number in cluster_at.items() if number in stores}

    @cached_property
    def _stoppers(self) -> Stoppers:
        situations = situations_of(self._net)
        if self._outages:
            # A machine, a zone or a drain may take any number of members.
            largest = max(len(cluster.members) for cluster in self._net.topology.clusters)
            situations.append(Situation(Outage(brokers=largest)))
        stoppers = Stoppers(self._net, self._judge, situations, with_ends=True)
        stoppers.collect(self.requirements, self._required)
        return stoppers

    def _stalled_on_the_way(
        self, scenario: Scenario
    ) -> tuple[dict[tuple[str, Subscriber], int], dict[str, list[ClusterStore]]]:
        """Return the routes that fail without the links of the stopped stores, and those stores for each entry."""
        if not self._net.topology.clusters or self._required.are_streams or not self._stoppers.may_stop:
            return {}, {}
        kinds = self._stoppers.stopped(scenario.members, scenario.members)
        stopped: list[Stopper] = [stopper for stopper in self._stoppers.of_kinds(kinds) if not stopper.unknown]
        undelivered: dict[tuple[str, Subscriber], int] = {}
        for stalled, requirements in self.stalled_batches(scenario, stopped):
            undelivered |= self._violations(stalled, requirements, self.connected_in(scenario)).undelivered
        keys = {key for key, _ in undelivered}
        return undelivered, {key: [stopper.held for stopper in stopped if stopper.key in (None, key)] for key in keys}


def _with_refusals(verdict: DeliveryVerdict) -> DeliveryVerdict:
    """Count the subscribers that may not read a name on arrival among the stopped clients."""
    refusals = {loss.refusal.key: loss.refusal for loss in reversed(verdict.lost) if loss.refusal is not None}
    return replace(verdict, stopped=refusals | verdict.stopped)


def receiver_of(subscriber: Subscriber) -> Hashable:
    """Return a value that is equal for the subscribers that `Requirement.moved` merges."""
    return subscriber.broker, subscriber.queue and subscriber.queue.name, subscriber.client


def _by_receiver(routes: Mapping[tuple[str, Subscriber], int]) -> dict[tuple[str, Hashable], int]:
    return {(key, receiver_of(subscriber)): publishers for (key, subscriber), publishers in routes.items()}


def _needs_new_name(requirement: Requirement, names: TopicSets) -> bool:
    """Return whether the subscribers may want a message only under a name that a link gives it."""
    publication, subscription = requirement.publication, requirement.subscription
    if requirement.topic.arrives_as is not None:
        return True
    if publication is None or subscription is None or publication.pattern is None or subscription.pattern is None:
        return False
    return not names.overlap(publication.pattern, subscription.pattern)


def _sets_of(
    requirement: Requirement, split: set[int], names: TopicSets, most_blocked: int | None
) -> Iterator[RouteSet]:
    """Yield the required and forbidden routes of a requirement, in sets that share a subscriber.

    The brokers that are named as publishers share a set. Each publishing client has its own sets. A broker in
    `split` has a route to itself, because a split failover separates its ends. So has one that needs its own
    messages back under a new name.
    """
    topic = requirement.topic
    readers = {client.name: client for client in topic.clients_in("never")}
    for publishers, client in _senders_of(requirement):
        counted = RouteGroup(topic.name, publishers, requirement.subscribers, from_client=client is not None)
        for subscriber in requirement.subscribers:
            is_omitted = counted.omits_local(subscriber) and subscriber.broker not in split
            local = 1 << subscriber.broker if is_omitted and not _needs_new_name(requirement, names) else 0
            if publishers & ~local:
                yield RouteSet(requirement, publishers & ~local, client, subscriber)
        yield from _forbidden_sets(requirement, publishers, client, islice(topic.never, most_blocked))
        if not publishers:
            continue
        for reader in readers.values():
            subscriber = Subscriber(reader.broker, reader.place, client=reader)
            yield RouteSet(requirement, publishers, client, subscriber, is_forbidden=True)


def _senders_of(requirement: Requirement) -> Iterator[tuple[int, ClientEnd | None]]:
    """Yield the set of the brokers that are named as publishers, and then each publishing client with its broker."""
    yield bit_set(requirement.topic.named_publishers), None
    yield from ((1 << client.broker, client) for client in requirement.topic.clients_in("publishers"))


def _forbidden_sets(
    requirement: Requirement, publishers: int, client: ClientEnd | None, brokers: Iterable[int]
) -> Iterator[RouteSet]:
    topic = requirement.topic
    for broker in brokers:
        if others := publishers & ~bit_set(topic.exempt_publishers(broker)):
            yield RouteSet(requirement, others, client, Subscriber(broker, topic.place), is_forbidden=True)


def _senders(routes: RouteSet, publishers: int, moved: Mapping[int, int | None]) -> int:
    """Return the brokers of some routes whose clients may publish at some `publishers` after they have moved."""
    if routes.client is not None and (client := routes.client.after(moved)) is not None:
        return routes.publishers if any(publishers >> pick.broker & 1 for pick in (client, *client.picks())) else 0
    return Moves(moved, {}).homes_of(publishers)


def _divided(publishers: int, parts: Iterator[tuple[Result, int]]) -> dict[Result, int]:
    """Give each publisher the result of the first part that has it."""
    divided: dict[Result, int] = {}
    for result, members in parts:
        if members & publishers:
            divided[result] = divided.get(result, 0) | (members & publishers)
            publishers &= ~members
    return divided


def _completed(
    violations: dict[tuple[str, Key], int], usual: Mapping[tuple[str, Key], int]
) -> dict[tuple[str, Key], int]:
    """Add the `usual` violations of the requirements that have none in `violations`."""
    keys = {key for key, _ in violations}
    return violations | {route: publishers for route, publishers in usual.items() if route[0] not in keys}
