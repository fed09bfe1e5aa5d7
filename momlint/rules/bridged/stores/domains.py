"""Checks the requirements of a topology under ``machines``, ``zones`` and ``drains``, each key on its own.

This module checks the clusters at the ends of the required routes. `domain_routes` checks what lies between them.

Checks the required routes while a failed machine, a failed zone or a drain stops brokers and stores on their way.

The clusters of a topology may share their machines, so one failure can hit them all. A *casualty* is a set of members
of one cluster that may fail together and that stops a broker. The check tries each combination of casualties, and in
each it also stops every store on the way that the outage can stop.

Reports the clusters and stores that do not survive ``machines``, ``zones`` and ``drains``.

MOM504 reports the placement of a cluster once for each key, and a store with too few copies at its setting. MOM507
reports a drain that cannot end, and MOM816 a missing fact.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import combinations, islice, product
from typing import TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.model.bridged.form import BridgedNetwork
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import MAX_FAILURES, Scenario, scenario_of
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.facts.stores import Location, Store, replica_count
from momlint.model.topology.resolved import Topic
from momlint.prove.bridged.confirm import Engines, Queries
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.stores.detours import StalledRouteSearch, Stopper, Stoppers
from momlint.prove.bridged.stores.domains import DomainAvailability
from momlint.prove.bridged.stores.routes import StoreAvailability
from momlint.prove.conclusions import Ledger
from momlint.prove.stores.domains import OUTSIDE_KUBERNETES, DomainFailure, DomainOutage, DomainResult, domain_outages
from momlint.rules.bridged.stores.clusters import MAX_RELATED, also_applies, described_store
from momlint.rules.bridged.stores.remedies import (
    DomainRemedy,
    HolderCounts,
    domain_remedy,
    endless_drains,
    remedy_for,
    replicas_of,
)

#: A store, and the requirements that need it.
NeededStore: TypeAlias = tuple[ClusterStore, Collection[Topic]]

#: After this many findings, the remaining stores of a cluster that lack copies share one.
MAX_FINDINGS = 200


class DomainCheck:
    """The check of one topology. It fills the `ledger`."""

    def __init__(
        self, outcomes: Outcomes, ledger: Ledger, requirements: Sequence[Requirement], required: RequiredStores
    ) -> None:
        self.assumed: set[str] = set()
        #: Describes each outage that was checked.
        self.checked: list[str] = []
        self.drafts: list[Draft] = []
        self._outcomes, self._ledger, self._required = outcomes, ledger, required
        self._net = net = outcomes.net
        self._requirements = requirements
        self._findings = DomainFindings(net, ledger)
        self._cluster_at = clusters_by_broker(net)
        #: The requirements that have an end at each broker.
        self._at: dict[int, list[Requirement]] = defaultdict(list)
        for requirement in requirements:
            for broker in ends_of(requirement):
                self._at[broker].append(requirement)

    def run(self, stores: Iterable[NeededStore]) -> None:
        """Check every key, given the `stores` at the ends of the routes. Raises `TooLarge` or `ReplayError`."""
        outcomes, topology = self._outcomes, self._net.topology
        engines = Engines(outcomes.engine, outcomes.solver, outcomes.timeout)
        kinds = _by_kind(stores)
        by_cluster: dict[int, dict[str, Requirement]] = defaultdict(dict)
        for broker, requirements in self._at.items():
            if broker in self._cluster_at:
                by_cluster[self._cluster_at[broker]].update((entry.topic.name, entry) for entry in requirements)
        for outage in domain_outages(topology.tolerate):
            judge = DomainAvailability(topology, outage, engines, outcomes.queries)
            self._check_unplaced_ends(judge)
            for number, named in by_cluster.items():
                self._check_cluster(judge, number, named.values(), kinds.get(number, {}).values())
            if outage.key == "drains":
                for number in sorted({*self._cluster_at.values()}):
                    self._findings.check_budgets(
                        outage, number, [entry.topic for entry in by_cluster.get(number, {}).values()]
                    )
            self.drafts = self._findings.drafts()  # They outlast a limit in the search of the routes.
            if self._net.arcs or topology.takeover:
                DomainRoutes(outcomes, self._ledger, judge, self._findings).run(self._requirements, self._required)
                self.drafts = self._findings.drafts()
            self.assumed |= judge.assumed
            self.checked.append(str(described_outage(outage)))
        if any(broker.external for broker in topology.brokers):
            self.assumed.add("external-brokers-stay-up")
        if self._net.arcs or any(topic.clients for topic in topology.topics):
            self.assumed.add("clients-rescheduled")

    def _check_unplaced_ends(self, judge: DomainAvailability) -> None:
        """Leave the requirements unchecked that have an end outside Kubernetes."""
        advice = OUTSIDE_KUBERNETES
        if judge.outage.key == "zones" and not self._net.topology.partial_topics:
            advice = "give each broker a `zone`, and also its `cluster` if it has one"
        for number, requirements in self._at.items():
            broker = self._net.topology.brokers[self._net.owners[number]]
            if number not in self._cluster_at and not (broker.external and self._cluster_at):
                keys, why = (entry.topic.name for entry in requirements), phrase("not-on-kubernetes")
                self._findings.doubt(judge.outage, broker.host or broker.id, keys, why=why, advice=advice)

    def _check_cluster(
        self,
        judge: DomainAvailability,
        number: int,
        requirements: Collection[Requirement],
        kinds: Iterable[list[NeededStore]],
    ) -> None:
        """Check the stores of a cluster, and that it keeps a working member or that its clients move."""
        outage, whole = judge.outage, judge.members_store(number)
        size, lost = len(self._net.topology.clusters[number].members), judge.result(whole)
        moved = set() if lost.holds else {*self._taken_over(number, requirements)}
        is_in_one_zone = outage.key == "zones" and len(judge.pinned_to(number, "zone") or ()) == 1
        for stores in kinds:
            result = judge.result(stores[0][0])
            stops_with_cluster = is_in_one_zone or (result.failure is not None and len(result.failure.members) == size)
            if result.holds or (lost.failure and (stops_with_cluster or size == 1)):
                continue
            self._findings.add(outage, stores, result)
        stranded = [entry.topic for entry in requirements if entry.topic.name not in moved]
        if lost.unknown:
            stranded = [topic for topic in stranded if not self._ledger.violates(topic.name, "MOM504")]
        if stranded:
            self._findings.add(outage, [(whole, stranded)], lost)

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
    """The check of one topology under one outage. It adds to the `findings` and fills the `ledger`."""

    def __init__(self, outcomes: Outcomes, ledger: Ledger, judge: DomainAvailability, findings: DomainFindings) -> None:
        self._outcomes, self._ledger, self._judge, self._findings = outcomes, ledger, judge, findings
        self._net, self._clusters = outcomes.net, outcomes.net.topology.clusters
        self._cluster_at = clusters_by_broker(outcomes.net)
        #: The requirements that have no finding yet, by their key.
        self._open: dict[str, Requirement] = {}

    def run(self, requirements: Sequence[Requirement], required: RequiredStores) -> None:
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
                self._check_brokers(scenario, casualties)
                self._check_new_stores(scenario, hit, required)
            self._check_stoppers(
                scenario, [entry for entry in stopped if self._judge.may_hit_all({*hit, entry.held.cluster})]
            )
            self._check_unplaced(members, stopped)

    def _combinations(self) -> Iterator[tuple[ClusterStore, ...]]:
        """Yield each choice of at most one casualty for each cluster, the smallest first."""
        yield ()
        options = {number: [*self._casualties(number)] for number in sorted({*self._cluster_at.values()})}
        exposed = [number for number in options if options[number]]
        for size in range(1, len(exposed) + 1):
            for numbers in filter(self._judge.may_hit_all, combinations(exposed, size)):
                yield from product(*(options[number] for number in numbers))

    def _casualties(self, number: int) -> Iterator[ClusterStore]:
        """Yield the casualties of a cluster, each as a store that stops with its members."""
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
        return Survival(self._outcomes, self._outcomes.pruner, DeliveryVerdict(self._net), ()).normally()

    @cached_property
    def _stalled(self) -> StalledRouteSearch:
        return StalledRouteSearch(self._outcomes)

    def _check_scenario(self, scenario: Scenario) -> tuple[Survival, DeliveryVerdict, set[str]]:
        """Return the search of a scenario, its verdict, and the keys of the open requirements that fail in it."""
        survival = Survival(self._outcomes, self._outcomes.pruner, self._normal, ())
        verdict = survival.after_tolerated(scenario, [*self._open.values()])
        if survival.undecided:
            raise TooLarge
        # The clients of one failed server are exempt only while their cluster has a working member.
        working = {number for broker, number in self._cluster_at.items() if broker not in scenario.down}
        gone = {broker for broker in scenario.down if self._cluster_at.get(broker) not in working}
        moves = scenario.moved.without_exempt()
        stranded = {key for key, entry in self._open.items() if gone.intersection(ends_of(entry.moved(moves)))}
        return survival, verdict, stranded | (survival.ledger.violated.keys() & self._open.keys())

    def _check_brokers(self, scenario: Scenario, casualties: Sequence[ClusterStore]) -> None:
        survival, verdict, failing = self._check_scenario(scenario)
        if not failing:
            return
        held, result = casualties[0], self._judge.result(casualties[0])
        # Placement is at fault if it lets a cluster fail that has more members than domains fail.
        is_misplaced = self._judge.outage.failures < len(scenario.members) == len(self._clusters[held.cluster].members)
        if len(casualties) > 1:
            self._doubt_together([casualty.cluster for casualty in casualties], failing)
        elif result.unknown or is_misplaced or not (drafts := survival.tolerating(scenario, verdict)):
            self._blame(held, result, failing)
        else:
            domain = self._judge.outage.key
            self._findings.finished += (replace(draft, data={**draft.data, "domain": domain}) for draft in drafts)
            for key in self._pop_open(failing):
                for code in survival.ledger.violated.get(key, ("MOM502",)):
                    self._ledger.violate(code, [key])

    def _check_new_stores(self, scenario: Scenario, hit: Collection[int], required: RequiredStores) -> None:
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
                    self._findings.doubt(self._judge.outage, name, [key], why=why, advice=advice, location=location)
                elif len(self._clusters[held.cluster].members) > 1 and self._judge.may_hit_all({*hit, held.cluster}):
                    self._findings.add(self._judge.outage, [(held, [requirement.topic])], result)
                    self._open.pop(key, None)

    def _check_stoppers(self, scenario: Scenario, stopped: Sequence[Stopper]) -> None:
        """Blame the first store with which each requirement loses a route."""
        while stopped and self._open and (failing := self._stalled.lost(scenario, stopped, self._open)):
            holding, losing = 0, len(stopped)
            while losing - holding > 1:
                middle = (holding + losing) // 2
                if keys := self._stalled.lost(scenario, stopped[:middle], failing):
                    losing, failing = middle, keys
                else:
                    holding = middle
            stopper = stopped[holding]
            of_cluster = [other for other in stopped[:losing] if other.held.cluster == stopper.held.cluster]
            if len(of_cluster) < losing and not self._stalled.lost(scenario, of_cluster, failing):
                self._doubt_together([other.held.cluster for other in stopped[:losing]], failing)
            else:
                link = self._net.topology.links[stopper.links[0]].id
                self._blame(stopper.held, self._judge.result(stopper.held), failing, link)

    def _check_unplaced(self, members: Sequence[str], stopped: Sequence[Stopper]) -> None:
        """Leave the requirements unchecked that need a broker outside Kubernetes while some members are down."""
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
            self._findings.doubt(self._judge.outage, name, self._pop_open(failing), why=why, advice=OUTSIDE_KUBERNETES)

    def _doubt_together(self, numbers: Iterable[int], keys: Collection[str]) -> None:
        first, *others = (self._clusters[number] for number in dict.fromkeys(numbers))
        why = phrase("clusters-may-fail-together", others=listed([cluster.name for cluster in others]))
        advice = "make one of them survive by itself"
        if self._judge.outage.key != "drains":
            advice += ", or pin them to different zones with `nodeSelector`"
        self._findings.doubt(
            self._judge.outage, first.name, self._pop_open(keys), why=why, advice=advice, location=first.location
        )

    def _blame(self, held: ClusterStore, result: DomainResult, keys: Collection[str], link: str = "") -> None:
        topics = [entry.topic for entry in self._pop_open(keys).values()]
        if result.failure is not None and not result.failure.members:
            self._ledger.leave_unchecked(
                "it needs a topic, queue or stream that is never writable after a failure", keys
            )
        self._findings.add(self._judge.outage, [(held, topics)], result, link)

    def _pop_open(self, keys: Collection[str]) -> dict[str, Requirement]:
        """Remove some requirements from the open ones, and return them in file order."""
        return {key: self._open.pop(key) for key in [*self._open] if key in keys}


def described_outage(outage: DomainOutage) -> str:
    """Return an outage as the object of "survives"."""
    if outage.key == "drains":
        return phrase("node-drains")
    domains = outage.key.removesuffix("s") if outage.failures == 1 else f"{outage.failures} {outage.key}"
    return phrase("loss-of-domains", domains=domains)


@dataclass
class _Fault:
    """The stores that stop for one reason. `held` is the example. `remedy` is None if the placement is the reason."""

    outage: DomainOutage
    held: ClusterStore
    failure: DomainFailure
    remedy: DomainRemedy | None
    link: str
    kinds: dict[Hashable, Store] = field(default_factory=dict)
    stores: set[tuple[str, str]] = field(default_factory=set)
    topics: dict[str, Topic] = field(default_factory=dict)


class DomainFindings:
    """Collects the findings of one topology. It fills the `ledger`."""

    def __init__(self, net: BridgedNetwork, ledger: Ledger) -> None:
        #: The findings that need no merging.
        self.finished: list[Draft] = []
        self._net, self._clusters, self._ledger = net, net.topology.clusters, ledger
        self._faults: dict[Hashable, _Fault] = {}
        self._doubted: set[tuple[str, str]] = set()

    def add(
        self,
        outage: DomainOutage,
        stores: Sequence[tuple[ClusterStore, Collection[Topic]]],
        result: DomainResult,
        link: str = "",
    ) -> None:
        """Record the result for stores of one kind, each with the requirements that need it, unless they survive."""
        example, failure = stores[0][0], result.failure
        if result.setting is not None:
            name, (location, advice, *_) = self._clusters[example.cluster].name, result.setting
            keys = [topic.name for _, topics in stores for topic in topics]
            self.doubt(outage, name, keys, why=result.unknown, advice=advice, location=location)
        if failure is None or not failure.members:
            return  # The check of normal operation reports a store that is never writable.
        kind, lacks_copies = example.kind, len(failure.members) <= outage.failures
        for held, topics in stores:
            remedy: DomainRemedy | None = None
            cause: Hashable = held.cluster, outage.key
            if lacks_copies:
                is_durable = any(topic.durable for topic in topics)
                remedy, lacks_members = self._more_copies(held, outage, failure, is_durable=is_durable)
                cause = held.cluster if lacks_members else remedy.location
                if len(self._faults) >= MAX_FINDINGS and cause not in self._faults:
                    cause = held.cluster, None
            if cause not in self._faults:
                self._faults[cause] = _Fault(outage, held, failure, remedy, link)
            if not _is_cluster(held.store):
                self._faults[cause].stores.add((held.store.node, held.store.name))
            self._faults[cause].kinds.setdefault(kind, held.store)
            self._faults[cause].topics.update((topic.name, topic) for topic in topics)
        self._ledger.violate("MOM504", {topic.name for _, topics in stores for topic in topics})

    def doubt(
        self,
        outage: DomainOutage,
        name: str,
        keys: Iterable[str],
        *,
        why: str,
        advice: str,
        location: Location | None = None,
    ) -> None:
        """Record that the requirements with some `keys` depend on an unknown fact about a cluster or broker."""
        event = described_outage(outage)
        self._ledger.leave_unchecked(f"it is unknown whether `{name}` survives {event}", keys)
        # Brokers without a location would all repeat one finding at the key.
        cause = name if location else "", why
        if cause not in self._doubted:
            self._doubted.add(cause)
            key = self.place_of(outage)
            message = phrase("domain-unknown", name=name, event=event, why=why)
            if location is None:
                self.finished.append(Draft("MOM816", key, message, advice))
            else:
                related = (RelatedDraft(key, "required here"),)
                self.finished.append(Draft("MOM816", key.at_setting(location), message, advice, related=related))

    def check_budgets(self, outage: DomainOutage, number: int, topics: Collection[Topic]) -> None:
        """Report each budget of a cluster that keeps a drain from ending."""
        cluster, key = self._clusters[number], self.place_of(outage)
        if cluster.placement is None or not cluster.is_size_known:
            return
        for budget, other in endless_drains(cluster.placement):
            related = [RelatedDraft(key, "required here")]
            if other is None:
                message = phrase("budget-allows-no-eviction", budget=budget.name, member=budget.members[0])
                advice = budget.setting.help(1)
                if len(cluster.members) == 1:
                    advice = f"add brokers, so that the cluster can spare one; then {advice}"
            else:
                member = next(name for name in budget.members if name in other.members)
                message = phrase("two-budgets", budget=budget.name, other=other.name, member=member)
                advice = f"remove the budget `{budget.name}`, or make it select other pods"
                verb = "generated from this" if other.is_generated else "declared here"
                related.insert(0, RelatedDraft(key.at_setting(other.setting.location), f"`{other.name}` is {verb}"))
            self._ledger.violate("MOM507", (topic.name for topic in topics))
            draft = Draft(
                code="MOM507",
                place=key.at_setting(budget.setting.location),
                message=message,
                help=advice,
                affected=_affected(topics),
                related=related,
                data={"cluster": cluster.name, "budget": budget.name, "domain": outage.key},
            )
            self.finished.append(draft)

    def place_of(self, outage: DomainOutage) -> Place:
        """Return the place of an outage's key in ``tolerate``."""
        topology = self._net.topology
        place = topology.tolerate.place_of(outage.key) if topology.tolerate else None
        return place or topology.place

    def drafts(self) -> list[Draft]:
        """Return the findings."""
        return [*map(self._draft, self._faults.values()), *self.finished]

    def _more_copies(
        self, held: ClusterStore, outage: DomainOutage, failure: DomainFailure, *, is_durable: bool
    ) -> tuple[DomainRemedy, bool]:
        """Return the remedy for a store that no placement can save, and whether its cluster is too small."""
        cluster = self._clusters[held.cluster]
        assert cluster.placement is not None
        if _is_cluster(held.store):
            advice = (
                f"run a cluster of {2 * outage.failures + 1} brokers that replicate its messages, "
                "or name the broker that serves its clients under `failures.takeover`"
            )
            return DomainRemedy(replicas_of(cluster.placement, failure.members).location, "", advice), True
        counts = HolderCounts(len(cluster.holders_of(held.store)), outage.failures, outage.failures)
        remedy = remedy_for(held.store, counts._replace(noun=cluster.server_noun), is_durable=is_durable)
        return DomainRemedy(remedy.location, "", remedy.help), remedy.strength[0] and not held.store.holds_nothing

    def _draft(self, fault: _Fault) -> Draft:
        cluster, store, topics = self._clusters[fault.held.cluster], fault.held.store, fault.topics.values()
        remedy = fault.remedy or domain_remedy(cluster, [*fault.kinds.values()], fault.outage, fault.failure)
        failed = tuple(map(self._net.membership.spelling, fault.failure.members))
        if _is_cluster(store):
            effect = phrase("no-member-left", cluster=cluster.name)
        elif store.holds_nothing and not fault.link:
            effect = phrase("client-has-no-member", client=store.name)
        else:
            effect = phrase(
                "store-may-stop",
                store=described_store(store, cluster),
                effect=phrase("store-stops-link", link=fault.link) if fault.link else "",
                why=phrase("store-lacks-copies", copies=replica_count(store.copies or 0), needs=store.needs),
            )
        also = also_applies(len(fault.stores) - 1, store)
        return Draft(
            code="MOM504",
            place=self.place_of(fault.outage).at_setting(remedy.location),
            message=_message(fault.failure, effect),
            help=remedy.help,
            witness=Witness(cut=failed),
            affected=_affected(topics),
            related=[RelatedDraft(topic.place.key, "required here") for topic in islice(topics, MAX_RELATED)],
            label=remedy.label or also,
            data={"cluster": cluster.name, "store": store.name, "failed": failed, "domain": fault.outage.key},
        )


def _is_cluster(store: Store) -> bool:
    """Return whether a store is the stand-in for a whole cluster, from `any_member`."""
    return store.holds_nothing and store.noun == "cluster"


def _affected(topics: Collection[Topic]) -> Affected:
    return Affected(tuple(topic.name for topic in topics), sum(topic.routes for topic in topics))


def _message(failure: DomainFailure, effect: str) -> str:
    members, kind = listed(failure.members, len(failure.members)), failure.key.removesuffix("s")
    if failure.key == "drains":
        if len(failure.members) == 1:
            return phrase("member-evicted", member=members, effect=effect)
        return phrase("members-evicted", members=members, effect=effect)
    if len(failure.members) == 1:
        return phrase("domain-of-member-fails", kind=kind, member=members, effect=effect)
    if len(failure.layout) == len(failure.members):
        return phrase("domains-of-members-fail", domains=failure.key, members=members, effect=effect)
    if len(failure.layout) == 1:
        return phrase("members-share-domain", members=members, kind=kind, effect=effect)
    return phrase("members-share-domains", members=members, domains=counted(len(failure.layout), kind), effect=effect)
