"""Finds the requirements that do not survive ``machines``, ``zones`` or ``drains``, each key on its own.

A *domain* is a Kubernetes node or zone. For example, three replicas survive ``machines: 1`` if anti-affinity keeps
their pods on separate nodes.

`DomainSearch` checks the clusters at the ends of the required routes, and `DomainRoutes` what lies between them.
`DomainAvailability` decides one store, and has the solver confirm it. Stores of one `ClusterStore.kind` share a result.

A `judge` is the `DomainAvailability` of one key. A store is *on the way* if a link between the ends of a route needs
it. Clusters are numbered by their position in `Topology.clusters`.

The solver searches with up to two more domains than the rules need. momlint reads no affinity between clusters, so a
route that is lost only if several clusters fail together is uncertain.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from functools import cached_property
from itertools import combinations, product
from typing import NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import listed, phrase
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import MAX_FAILURES, Scenario, scenario_of
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.facts.stores import DisruptionBudget, DomainKind, Location
from momlint.model.topology.resolved import Topic, Topology
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.stores.availability import StoreAvailability
from momlint.prove.bridged.stores.stalled_routes import StalledRouteSearch, Stopper, Stoppers
from momlint.prove.conclusions import Ledger
from momlint.prove.stores.domains import (
    OUTSIDE_KUBERNETES,
    DomainOutage,
    DomainQuery,
    DomainResult,
    any_member,
    domain_outages,
    domains_for,
    endless_drains,
    judge_store,
    layout_for,
    pinned_domains,
)

#: The solver confirms a proof for this many more domains than the rules need. The search covers every number.
_SPARE_DOMAINS = 2

#: A store, and the requirements that need it.
NeededStore: TypeAlias = tuple[ClusterStore, Collection[Topic]]
#: Returns whether the verdict of a failure has a finding of its own, such as MOM502.
HasFinding: TypeAlias = Callable[[Survival, Scenario, DeliveryVerdict], bool]


class ExposedStores(NamedTuple):
    """Stores of one kind that an outage stops or may stop. If they are on the way, `link` then forwards nothing."""

    stores: Sequence[NeededStore]
    result: DomainResult
    link: str = ""


class UnknownFact(NamedTuple):
    """The requirements with some `keys` depend on an unknown fact about the cluster or broker with a `name`."""

    name: str
    keys: Collection[str]
    why: str
    advice: str
    location: Location | None = None


class EndlessDrain(NamedTuple):
    """A `budget` that blocks an eviction in a cluster. `other` selects the same pod, if that is the cause."""

    cluster: int
    budget: DisruptionBudget
    other: DisruptionBudget | None
    topics: Collection[Topic]


class BrokenRoutes(NamedTuple):
    """A failure of brokers that an outage allows, with the violations that the `survival` has found in it."""

    survival: Survival
    scenario: Scenario
    verdict: DeliveryVerdict


#: What the search finds under one outage.
OutageResult: TypeAlias = ExposedStores | UnknownFact | EndlessDrain | BrokenRoutes


class DomainSearch:
    """Searches one topology, given the `stores` at the ends of its routes. It records violations in the `ledger`.

    Methods raise `TooLarge` or `ReplayError`.

    For each of the `judges`, call `at_ends` and then `on_the_way`, which skips what has failed at its ends.
    """

    def __init__(
        self,
        outcomes: Outcomes,
        ledger: Ledger,
        requirements: Sequence[Requirement],
        required: RequiredStores,
        stores: Iterable[NeededStore],
    ) -> None:
        self._outcomes, self._ledger, self._required = outcomes, ledger, required
        self._net = net = outcomes.net
        self._requirements = requirements
        self._kinds = _by_kind(stores)
        self._cluster_at = clusters_by_broker(net)
        #: The requirements that have an end at each broker.
        self._at: dict[int, list[Requirement]] = defaultdict(list)
        for requirement in requirements:
            for broker in ends_of(requirement):
                self._at[broker].append(requirement)
        #: The same for each cluster, by their keys.
        self._by_cluster: dict[int, dict[str, Requirement]] = defaultdict(dict)
        for broker, entries in self._at.items():
            if broker in self._cluster_at:
                self._by_cluster[self._cluster_at[broker]].update((entry.topic.name, entry) for entry in entries)

    def judges(self) -> Iterator[DomainAvailability]:
        """Yield a judge for each key of ``tolerate``."""
        outcomes, topology = self._outcomes, self._net.topology
        engines = Engines(outcomes.engine, outcomes.solver, outcomes.timeout)
        for outage in domain_outages(topology.tolerate):
            yield DomainAvailability(topology, outage, engines, outcomes.queries)

    def at_ends(self, judge: DomainAvailability) -> Iterator[OutageResult]:
        """Check the clusters at the ends of the routes, and the budgets of all clusters."""
        yield from self._check_unplaced_ends(judge)
        for number, named in self._by_cluster.items():
            yield from self._check_cluster(judge, number, named.values(), self._kinds.get(number, {}).values())
        if judge.outage.key == "drains":
            for number in sorted({*self._cluster_at.values()}):
                yield from self._check_budgets(number)

    @property
    def has_ways(self) -> bool:
        """Return whether anything lies between the ends of a route, so that `on_the_way` applies."""
        return bool(self._net.arcs or self._net.topology.takeover)

    def on_the_way(self, judge: DomainAvailability, has_finding: HasFinding) -> Iterator[OutageResult]:
        """Check the brokers and stores between the ends of the routes."""
        routes = DomainRoutes(self._outcomes, self._ledger, judge, has_finding)
        return routes.run(self._requirements, self._required)

    def assumed(self) -> Iterator[str]:
        """Yield the conditions that the result assumes under every key."""
        topology = self._net.topology
        if any(broker.external and number not in self._cluster_at for number, broker in enumerate(topology.brokers)):
            yield "external-brokers-stay-up"
        if self._net.arcs or any(topic.clients for topic in topology.topics):
            yield "clients-rescheduled"

    def _check_budgets(self, number: int) -> Iterator[EndlessDrain]:
        cluster = self._net.topology.clusters[number]
        if cluster.placement is None or not cluster.is_size_known:
            return
        topics = [entry.topic for entry in self._by_cluster.get(number, {}).values()]
        for budget, other in endless_drains(cluster.placement):
            self._ledger.violate("MOM507", (topic.name for topic in topics))
            yield EndlessDrain(number, budget, other, topics)

    def _check_unplaced_ends(self, judge: DomainAvailability) -> Iterator[UnknownFact]:
        """Yield the requirements that have an end outside Kubernetes."""
        advice = OUTSIDE_KUBERNETES
        if judge.outage.key == "zones" and not self._net.topology.partial_topics:
            advice = "give each broker a `zone`, and also its `cluster` if it has one"
        for number, requirements in self._at.items():
            broker = self._net.topology.brokers[self._net.owners[number]]
            if number not in self._cluster_at and not (broker.external and self._cluster_at):
                keys, why = [entry.topic.name for entry in requirements], phrase("not-on-kubernetes")
                yield UnknownFact(broker.host or broker.id, keys, why=why, advice=advice)

    def _check_cluster(
        self,
        judge: DomainAvailability,
        number: int,
        requirements: Collection[Requirement],
        kinds: Iterable[list[NeededStore]],
    ) -> Iterator[ExposedStores]:
        """Check the stores of a cluster, and that it keeps a working member or that its clients move."""
        outage, whole = judge.outage, judge.members_store(number)
        size, lost = len(self._net.topology.clusters[number].members), judge.result(whole)
        moved = set() if lost.holds else {*self._taken_over(number, requirements)}
        is_in_one_zone = outage.key == "zones" and len(judge.pinned_to(number, "zone") or ()) == 1
        for stores in kinds:
            result = judge.result(stores[0][0])
            stops_with_cluster = is_in_one_zone or (result.failure is not None and len(result.failure.members) == size)
            # A store that stops only with its whole cluster needs no result of its own. That of `whole` follows.
            if result.holds or (lost.failure and (stops_with_cluster or size == 1)):
                continue
            yield _recorded(self._ledger, ExposedStores(stores, result))
        stranded = [entry.topic for entry in requirements if entry.topic.name not in moved]
        if lost.unknown:
            stranded = [topic for topic in stranded if not self._ledger.violates(topic.name, "MOM504")]
        if stranded:
            yield _recorded(self._ledger, ExposedStores([(whole, stranded)], lost))

    def _taken_over(self, number: int, requirements: Iterable[Requirement]) -> Iterator[str]:
        """Yield the keys of the requirements whose clients all leave a failed cluster."""
        net = self._net
        if not net.topology.takeover:
            return
        scenario = scenario_of(net, members=[member.name for member in net.topology.clusters[number].members])
        for requirement in requirements:
            moved = requirement.moved(scenario.moved.without_exempt())
            if scenario.down.isdisjoint(ends_of(moved)):
                yield requirement.topic.name


class DomainAvailability(CrossCheck):
    """Judges the stores of one topology under one `outage`. Methods raise `ReplayError` if the solver disagrees."""

    def __init__(self, topology: Topology, outage: DomainOutage, engines: Engines, queries: Queries) -> None:
        super().__init__(engines, queries)
        self.outage = outage
        #: The conditions under which the stores so far survive.
        self.assumed: set[str] = set()
        self._clusters = topology.clusters
        self._results: dict[Hashable, DomainResult] = {}
        self._confirmed: set[DomainQuery] = set()

    def result(self, held: ClusterStore) -> DomainResult:
        """Return whether a store survives."""
        kind, cluster = held.kind, self._clusters[held.cluster]
        if kind not in self._results:
            result = self._results[kind] = judge_store(cluster, held.store, self.outage)
            self.assumed.update(result.assumed)
            if (query := result.query) is not None and query not in self._confirmed:
                self._confirmed.add(query)
                self._ask(phrase("in-stores-of", cluster=cluster.name), lambda: self._solver_agrees(query))
        return self._results[kind]

    def members_store(self, number: int, members: Collection[str] = ()) -> ClusterStore:
        """Return a stand-in store that stops when all `members` of a cluster fail. The default is every member."""
        cluster = self._clusters[number]
        return ClusterStore(number, any_member(cluster, members or [member.name for member in cluster.members]))

    def pinned_to(self, number: int, kind: DomainKind) -> frozenset[str] | None:
        """Return the domains that a cluster may use, or None if some member may use any."""
        cluster = self._clusters[number]
        allowed = pinned_domains(cluster, kind)
        return frozenset[str]().union(*allowed.values()) if len(allowed) == len(cluster.members) else None

    def may_hit_all(self, numbers: Collection[int]) -> bool:
        """Return False if some clusters are pinned to so many separate domains that one outage cannot hit all."""
        kinds: dict[str, tuple[DomainKind, ...]] = {"machines": ("machine", "zone"), "zones": ("zone",)}
        for kind in kinds.get(self.outage.key, ()):
            separate: list[frozenset[str]] = []
            for domains in (self.pinned_to(number, kind) for number in numbers):
                if domains and all(map(domains.isdisjoint, separate)):
                    separate.append(domains)
            if len(separate) > self.outage.failures:
                return False
        return True

    def _solver_agrees(self, query: DomainQuery) -> bool:
        if (layout := layout_for(query)) is not None:
            return self._open(query.script(layout.domains)).find() is not None
        needed = domains_for(query.sizes, query.outer) or query.outer.fewest
        return self._open(query.script(needed + _SPARE_DOMAINS)).find() is None


def _by_kind(stores: Iterable[NeededStore]) -> dict[int, dict[Hashable, list[NeededStore]]]:
    """Group stores by their cluster, and by all that decides whether they stop."""
    kinds: dict[int, dict[Hashable, list[NeededStore]]] = defaultdict(lambda: defaultdict(list))
    for held, topics in stores:
        kinds[held.cluster][held.kind].append((held, topics))
    return kinds


def clusters_by_broker(net: BridgedNetwork) -> dict[int, int]:
    """Return the cluster of each broker that runs on Kubernetes, and of its virtual hosts and queues."""
    cluster_at: dict[int, int] = {}
    for number, cluster in enumerate(net.topology.clusters):
        if cluster.placement is not None:
            brokers = [net.numbers[node] for node in cluster.nodes if node in net.numbers]
            brokers += (broker for member in cluster.members for broker in net.membership.set_of[member.name].brokers)
            cluster_at.update(dict.fromkeys(brokers, number))
    return {node: cluster_at[owner] for node, owner in enumerate(net.owners) if owner in cluster_at} | cluster_at


def ends_of(requirement: Requirement) -> list[int]:
    """Return the brokers of a requirement's publishers and subscribers, or none if it has no route."""
    if not requirement.publishers or not requirement.subscribers:
        return []
    return sorted({*requirement.publishers, *(subscriber.broker for subscriber in requirement.subscribers)})


class _DomainStoppers(Stoppers):
    """The stores on the way that one outage may stop."""

    def __init__(self, net: BridgedNetwork, judge: DomainAvailability) -> None:
        super().__init__(net, StoreAvailability(net.topology, Engines(), Queries()), ())
        self._domains = judge

    def certain_first(self) -> list[Stopper]:
        """Return the collected stores. Those whose result is unknown come last."""
        return sorted(
            self.of_kinds(self._by_kind), key=lambda stopper: bool(self._domains.result(stopper.held).unknown)
        )

    def _may_stop(self, held: ClusterStore) -> bool:
        cluster = self._net.topology.clusters[held.cluster]
        # The other stores stop only with their brokers, which the scenarios cover.
        return cluster.placement is not None and len(cluster.members) > 1 and not self._domains.result(held).holds


class DomainRoutes:
    """Checks the required routes while one outage stops brokers and stores on their way. It fills the `ledger`.

    The clusters of a topology may share their machines, so one failure can hit them all. A *casualty* is a set of
    members of one cluster that may fail together and that stops a broker. The search tries each combination of
    casualties. In each, it also stops every store on the way that the outage can stop.
    """

    def __init__(self, outcomes: Outcomes, ledger: Ledger, judge: DomainAvailability, has_finding: HasFinding) -> None:
        self._outcomes, self._ledger, self._judge, self._has_finding = outcomes, ledger, judge, has_finding
        self._net, self._clusters = outcomes.net, outcomes.net.topology.clusters
        self._cluster_at = clusters_by_broker(outcomes.net)
        #: The requirements that have no finding yet, by their key.
        self._open: dict[str, Requirement] = {}

    def run(self, requirements: Sequence[Requirement], required: RequiredStores) -> Iterator[OutageResult]:
        """Check the requirements that hold at their ends. Raises `TooLarge` or `ReplayError`."""
        self._open = {
            entry.topic.name: entry for entry in requirements if entry.topic.name not in self._ledger.violated
        }
        stoppers = _DomainStoppers(self._net, self._judge)
        stoppers.collect([*self._open.values()], required)
        stopped = stoppers.certain_first()
        for number, casualties in enumerate(self._combinations()):
            if not self._open:
                return
            if number > MAX_FAILURES:
                raise TooLarge
            members = [name for held in casualties for name in held.store.holders or ()]
            scenario, hit = scenario_of(self._net, members=members), {held.cluster for held in casualties}
            if casualties:
                yield from self._check_brokers(scenario, casualties)
                yield from self._check_new_stores(scenario, hit, required)
            yield from self._check_stoppers(
                scenario, [entry for entry in stopped if self._judge.may_hit_all({*hit, entry.held.cluster})]
            )
            yield from self._check_unplaced(members, stopped)

    def _combinations(self) -> Iterator[tuple[ClusterStore, ...]]:
        """Yield each choice of at most one casualty for each cluster, the smallest first."""
        yield ()
        options = {number: [*self._casualties(number)] for number in sorted({*self._cluster_at.values()})}
        exposed = [number for number in options if options[number]]
        for size in range(1, len(exposed) + 1):
            for numbers in filter(self._judge.may_hit_all, combinations(exposed, size)):
                yield from product(*(options[number] for number in numbers))

    def _casualties(self, number: int) -> Iterator[ClusterStore]:
        """Yield the casualties of a cluster, each as a store that stops with its members.

        A set of members grows only while the outage may take it, because no larger set can fail if it cannot.
        """
        member_sets = dict.fromkeys(
            self._net.membership.set_of[member.name] for member in self._clusters[number].members
        )
        processes = [member_set.members for member_set in member_sets if member_set.brokers]
        growing: list[tuple[tuple[str, ...], int]] = [((), 0)]
        for members, start in growing:
            if len(growing) > MAX_FAILURES:
                raise TooLarge
            for position in range(start, len(processes)):
                larger = (*members, *processes[position])
                held = self._judge.members_store(number, larger)
                if not self._judge.result(held).holds:
                    growing.append((larger, position + 1))
                    yield held

    @cached_property
    def _normal(self) -> DeliveryVerdict:
        return Survival(self._outcomes, self._outcomes.pruner, DeliveryVerdict(self._net)).normally()

    @cached_property
    def _stalled(self) -> StalledRouteSearch:
        return StalledRouteSearch(self._outcomes)

    def _check_scenario(self, scenario: Scenario) -> tuple[Survival, DeliveryVerdict, set[str]]:
        """Return the search of a scenario, its verdict, and the keys of the open requirements that fail in it."""
        survival = Survival(self._outcomes, self._outcomes.pruner, self._normal)
        verdict = survival.after_tolerated(scenario, [*self._open.values()])
        if survival.undecided:
            raise TooLarge
        # The clients of one failed server are exempt only while their cluster has a working member.
        working = {number for broker, number in self._cluster_at.items() if broker not in scenario.down}
        gone = {broker for broker in scenario.down if self._cluster_at.get(broker) not in working}
        moves = scenario.moved.without_exempt()
        stranded = {key for key, entry in self._open.items() if gone.intersection(ends_of(entry.moved(moves)))}
        return survival, verdict, stranded | (survival.ledger.violated.keys() & self._open.keys())

    def _check_brokers(self, scenario: Scenario, casualties: Sequence[ClusterStore]) -> Iterator[OutageResult]:
        """Check the routes without the brokers that some casualties stop, and choose what to blame for a loss."""
        survival, verdict, failing = self._check_scenario(scenario)
        if not failing:
            return
        held, result = casualties[0], self._judge.result(casualties[0])
        # Placement is at fault if it lets a cluster fail that has more members than domains fail.
        is_misplaced = self._judge.outage.failures < len(scenario.members) == len(self._clusters[held.cluster].members)
        if len(casualties) > 1:
            yield from self._doubt_together([casualty.cluster for casualty in casualties], failing)
        elif result.unknown or is_misplaced or not self._has_finding(survival, scenario, verdict):
            yield from self._blame(held, result, failing)
        else:
            yield BrokenRoutes(survival, scenario, verdict)
            for key in self._pop_open(failing):
                for code in survival.ledger.violated.get(key, ("MOM502",)):
                    self._ledger.violate(code, [key])

    def _check_new_stores(
        self, scenario: Scenario, hit: Collection[int], required: RequiredStores
    ) -> Iterator[OutageResult]:
        """Check the stores that clients use after a takeover. The same failure may hit their clusters too."""
        moves = scenario.moved.without_exempt()
        if not moves or not self._net.topology.takeover:
            return
        for key, requirement in [*self._open.items()]:
            usual = {*required.of(requirement)}
            for held in required.of(requirement.moved(moves)):
                result = self._judge.result(held)
                if held in usual or result.holds:
                    continue
                if result.failure is not None and not result.failure.members:
                    why, advice = phrase("standby-store-refused"), "give it as many replicas as a write needs"
                    name, location = self._clusters[held.cluster].name, held.store.location
                    yield UnknownFact(name, [key], why=why, advice=advice, location=location)
                elif len(self._clusters[held.cluster].members) > 1 and self._judge.may_hit_all({*hit, held.cluster}):
                    yield _recorded(self._ledger, ExposedStores([(held, [requirement.topic])], result))
                    self._open.pop(key, None)

    def _check_stoppers(self, scenario: Scenario, stopped: Sequence[Stopper]) -> Iterator[OutageResult]:
        """Blame the first store with which each requirement loses a route."""
        while stopped and self._open and (failing := self._stalled.lost(scenario, stopped, self._open)):
            # Binary search: the routes survive the first `holding` stores, and some fail with the first `losing`.
            holding, losing = 0, len(stopped)
            while losing - holding > 1:
                middle = (holding + losing) // 2
                if keys := self._stalled.lost(scenario, stopped[:middle], failing):
                    losing, failing = middle, keys
                else:
                    holding = middle
            stopper = stopped[holding]
            of_cluster = [other for other in stopped[:losing] if other.held.cluster == stopper.held.cluster]
            # The loss needs stores of several clusters, and the files do not show whether those fail together.
            if len(of_cluster) < losing and not self._stalled.lost(scenario, of_cluster, failing):
                yield from self._doubt_together([other.held.cluster for other in stopped[:losing]], failing)
            else:
                link = self._net.topology.links[stopper.links[0]].id
                yield from self._blame(stopper.held, self._judge.result(stopper.held), failing, link)

    def _check_unplaced(self, members: Sequence[str], stopped: Sequence[Stopper]) -> Iterator[OutageResult]:
        """Yield the requirements that need a broker outside Kubernetes while some members are down."""
        brokers, owners = self._net.topology.brokers, self._net.owners
        unplaced = [
            node for node, owner in enumerate(owners) if node not in self._cluster_at and not brokers[owner].external
        ]
        if not unplaced or not self._open:
            return
        scenario = scenario_of(self._net, brokers=unplaced, members=members)
        _, _, failing = self._check_scenario(scenario)
        if failing := failing | self._stalled.lost(scenario, stopped, self._open):
            name, why = brokers[unplaced[0]].host or brokers[unplaced[0]].id, phrase("not-on-kubernetes")
            yield UnknownFact(name, self._pop_open(failing), why=why, advice=OUTSIDE_KUBERNETES)

    def _doubt_together(self, numbers: Iterable[int], keys: Collection[str]) -> Iterator[OutageResult]:
        first, *others = (self._clusters[number] for number in dict.fromkeys(numbers))
        why = phrase("clusters-may-fail-together", others=listed([cluster.name for cluster in others]))
        advice = "make one of them survive by itself"
        if self._judge.outage.key != "drains":
            advice += ", or pin them to different zones with `nodeSelector`"
        yield UnknownFact(first.name, self._pop_open(keys), why=why, advice=advice, location=first.location)

    def _blame(
        self, held: ClusterStore, result: DomainResult, keys: Collection[str], link: str = ""
    ) -> Iterator[OutageResult]:
        topics = [entry.topic for entry in self._pop_open(keys).values()]
        if result.failure is not None and not result.failure.members:
            self._ledger.leave_unchecked(
                "it needs a topic, queue or stream that is never writable after a failure", keys
            )
        yield _recorded(self._ledger, ExposedStores([(held, topics)], result, link))

    def _pop_open(self, keys: Collection[str]) -> dict[str, Requirement]:
        """Remove some requirements from the open ones, and return them in file order."""
        return {key: self._open.pop(key) for key in [*self._open] if key in keys}


def _recorded(ledger: Ledger, exposed: ExposedStores) -> ExposedStores:
    """Record the requirements that fail. The check of normal operation covers a store that is never writable."""
    failure = exposed.result.failure
    if failure is not None and failure.members:
        ledger.violate("MOM504", {topic.name for _, topics in exposed.stores for topic in topics})
    return exposed
