"""Reports the clusters and stores that do not survive ``machines``, ``zones`` and ``drains``.

MOM504 reports the placement of a cluster once for each key, and a store with too few copies at its setting. MOM507
reports a drain that cannot end, and MOM816 a missing fact.

A *domain* is a machine or a zone, and a *key* is one of those three keys of ``tolerate``. A `DomainOutage` is one key
with its count, such as ``zones: 1``. A *budget* is a PodDisruptionBudget of Kubernetes.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice

from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.scenarios import Scenario
from momlint.model.bridged.stores import ClusterStore
from momlint.model.facts.stores import Location, Store, replica_count
from momlint.model.topology.resolved import Topic
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.stores.availability import HolderCounts
from momlint.prove.bridged.stores.domains import (
    BrokenRoutes,
    DomainSearch,
    EndlessDrain,
    ExposedStores,
    OutageResult,
    UnknownFact,
)
from momlint.prove.conclusions import Ledger
from momlint.prove.stores.domains import (
    DomainFailure,
    DomainOutage,
    DomainResult,
)
from momlint.rules.bridged.failures.survival import SurvivalFindings
from momlint.rules.bridged.stores.clusters import MAX_RELATED, also_applies, described_store
from momlint.rules.bridged.stores.remedies import DomainRemedy, domain_remedy, remedy_for, replicas_of

#: After this many findings, the remaining stores of a cluster that lack copies share one.
MAX_FINDINGS = 200


class DomainCheck:
    """Runs the search of one topology under each key, and collects the findings."""

    def __init__(self, net: BridgedNetwork, ledger: Ledger) -> None:
        self.assumed: set[str] = set()
        #: Describes each outage that was checked.
        self.checked: list[str] = []
        self.drafts: list[Draft] = []
        self._findings = DomainFindings(net, ledger)

    def run(self, search: DomainSearch) -> None:
        """Check every key. Raises `TooLarge` or `ReplayError`."""
        for judge in search.judges():
            self._collect(judge.outage, search.at_ends(judge))  # These findings outlast a limit in the next search.
            if search.has_ways:
                self._collect(judge.outage, search.on_the_way(judge, _has_finding))
            self.assumed |= judge.assumed
            self.checked.append(str(described_outage(judge.outage)))
        self.assumed.update(search.assumed())

    def _collect(self, outage: DomainOutage, results: Iterable[OutageResult]) -> None:
        for result in results:
            self._findings.record(outage, result)
        self.drafts = self._findings.drafts()


def _has_finding(survival: Survival, scenario: Scenario, verdict: DeliveryVerdict) -> bool:
    return bool(SurvivalFindings(survival).of_tolerated(scenario, verdict))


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
    """Collects the findings of one topology. The `ledger` gets the unchecked entries."""

    def __init__(self, net: BridgedNetwork, ledger: Ledger) -> None:
        #: The findings that need no merging.
        self.finished: list[Draft] = []
        self._net, self._clusters, self._ledger = net, net.topology.clusters, ledger
        self._faults: dict[Hashable, _Fault] = {}
        self._doubted: set[tuple[str, str]] = set()

    def record(self, outage: DomainOutage, result: OutageResult) -> None:
        """Record one result of the search under an outage."""
        match result:
            case ExposedStores(stores, judged, link):
                self.add(outage, stores, judged, link)
            case UnknownFact(name, keys, why, advice, location):
                self.doubt(outage, name, keys, why=why, advice=advice, location=location)
            case EndlessDrain():
                self.finished.append(self._drain_draft(outage, result))
            case BrokenRoutes(survival, scenario, verdict):
                drafts = SurvivalFindings(survival).of_tolerated(scenario, verdict)
                self.finished += (replace(draft, data={**draft.data, "domain": outage.key}) for draft in drafts)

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
        # If the store stops even when each failed domain takes only one member, no placement can save it.
        kind, lacks_copies = example.kind, len(failure.members) <= outage.failures
        for held, topics in stores:
            remedy: DomainRemedy | None = None
            # The stores with one cause share a finding. The cause is the placement of the cluster under this key, the
            # size of the cluster, or the setting for the copies. Beyond the limit, it is `(cluster, None)`.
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

    def _drain_draft(self, outage: DomainOutage, drain: EndlessDrain) -> Draft:
        number, budget, other, topics = drain
        cluster, key = self._clusters[number], self.place_of(outage)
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
        return Draft(
            code="MOM507",
            place=key.at_setting(budget.setting.location),
            message=message,
            help=advice,
            affected=_affected(topics),
            related=related,
            data={"cluster": cluster.name, "budget": budget.name, "domain": outage.key},
        )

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
