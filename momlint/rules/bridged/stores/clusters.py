"""Reports the stores of a cluster that stop accepting writes: what fails, what remains, and what a write needs.

There is one MOM504 finding for each setting to change. MOM816 reports a store about which the input lacks a fact.
`StoreFindings` covers the clusters in brokers' files, and `DesignFindings` those that a topology file declares.

A ``stop`` is a `StoppedStore`: a store with one failure after which it accepts no write. ``held.cluster`` is an index
of ``topology.clusters``. A *flow* is the source and the target of a mirror.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from momlint.base.phrasing import counted, joined, listed, phrase, reworded
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.findings.verdict import AssumedDetail
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Flow
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.facts.designed_stores import CLUSTERING, WITHOUT_ENTRY
from momlint.model.facts.stores import Cluster, Location, Store, replica_count, server_count
from momlint.model.topology.resolved import Group, Topic, Topology
from momlint.prove.bridged.stores.availability import (
    MustSurvive,
    StoppedStore,
    StoreResult,
    StoreViolation,
)
from momlint.prove.conclusions import Ledger
from momlint.prove.stores.outages import Outage, placement_of
from momlint.rules.bridged.stores.remedies import EntryRemedies, ExposedCluster, Remedy, quorum_remedy, remedy_for

#: The number of requirements that a finding locates.
MAX_RELATED = 5


class StoreFindings:
    """Collects the stores that stop, and those that cannot be checked. The `ledger` gets the unchecked entries.

    Pass every result to `record`, and then call `drafts`.
    """

    def __init__(self, net: BridgedNetwork, ledger: Ledger) -> None:
        self._topology, self._ledger = net.topology, ledger
        self._membership, self._stores = net.membership, RequiredStores(net)
        #: The stopped stores, by the setting that their remedy changes.
        self._faults: dict[Location, StoreFault] = {}
        #: MOM816, by the index of the cluster and the reason.
        self._gaps: dict[tuple[int, str], Draft] = {}

    def record(self, result: StoreResult) -> None:
        """Record one result of a search."""
        if isinstance(result, MustSurvive):
            self.require(result.held, result.outages)
        elif isinstance(result, StoreViolation):
            self.add(result.stop, result.topics)
        else:
            self.doubt(result.held, result.why, result.topics)

    def require(self, held: ClusterStore, outages: Sequence[Outage]) -> None:
        """Record the outages that a store must survive. The remedy of a deployed store needs only its `exposure`."""

    def add(self, stop: StoppedStore, topics: Collection[Topic]) -> None:
        """Record that some requirements fail because of a store."""
        store = stop.held.store
        remedy = remedy_for(store, stop.exposure, is_durable=any(topic.durable for topic in topics))
        fault = self._faults.get(remedy.location)
        if fault is None:
            fault = self._faults[remedy.location] = StoreFault(stop, remedy)
        if remedy.strength > fault.remedy.strength:
            fault.remedy = remedy
        # A store that is never writable is the better example.
        if fault.stop.needs_failure and not stop.needs_failure:
            fault.stop = stop
        fault.stores.add((stop.held.cluster, store.node, store.name))
        fault.topics.update((topic.name, topic) for topic in topics)

    def doubt(self, held: ClusterStore, why: str, topics: Collection[Topic]) -> None:
        """Record that some requirements need a store that cannot be checked. One store of a cluster gets a finding."""
        store, cluster = held.store, self._topology.clusters[held.cluster]
        is_undeclared = store._replace(name="") == cluster.default_topic
        if is_undeclared and all(self._stores.cluster_without(topic) is cluster for topic in topics):
            # MOM839 reports that the topic is missing.
            self._ledger.leave_unchecked(f"nothing declares `{store.name}`", (topic.name for topic in topics))
            return
        name = described_store(store, cluster)
        self._ledger.leave_unchecked(f"it is unknown whether {name} stays writable", (topic.name for topic in topics))
        if (held.cluster, why) not in self._gaps:
            topic = next(iter(topics))
            setting = store.copies_setting if store.copies is None else store.needs_setting
            location = setting.location if setting is not None and cluster.is_size_known else store.location
            self._gaps[held.cluster, why] = Draft(
                "MOM816",
                _at(topic, location),
                phrase("store-unknown", store=name, why=why),
                f"declare the cluster and the {store.noun}, with its replicas, in the files that momlint checks",
                related=(RelatedDraft(topic.place.key, "required here"),),
            )

    def drafts(self) -> list[Draft]:
        """Return the findings."""
        return [*map(self._draft, self._faults.values()), *self._gaps.values()]

    def _message(self, stop: StoppedStore) -> str:
        return _stop_message(stop, self._topology.clusters[stop.held.cluster])

    def _draft(self, fault: StoreFault) -> Draft:
        stop, topics = fault.stop, [*fault.topics.values()]
        store, cluster = stop.held.store, self._topology.clusters[stop.held.cluster]
        failed = (*map(self._membership.spelling, stop.failure.members), *stop.others)
        related = [RelatedDraft(topic.place.key, "required here") for topic in topics[:MAX_RELATED]]
        others = len(fault.stores) - 1
        draft = Draft(
            code="MOM504",
            place=_at(topics[0], fault.remedy.location),
            message=self._message(stop),
            help=fault.remedy.help,
            witness=Witness(cut=failed) if failed else None,
            affected=Affected(tuple(fault.topics), sum(topic.routes for topic in topics)),
            related=related,
            label=also_applies(others, store),
            data={"cluster": cluster.name, "store": store.name, "failed": failed},
        )
        if stop.colour is None:
            return draft
        name = stop.colour.name
        return replace(
            draft,
            message=phrase("only-in-colour", colour=name, message=draft.message),
            witness=Witness(colour=name, cut=failed),
            related=(*related, RelatedDraft(stop.colour.place, f"scenario `{name}` is declared here")),
            data={**draft.data, "colour": name},
        )


class DesignFindings(StoreFindings):
    """Collects the stores of a design that stop. A remedy needs all of them, so `drafts` chooses it.

    The stores of one entry share a finding, and so do all stores that need the same edit.
    """

    def __init__(self, net: BridgedNetwork, ledger: Ledger) -> None:
        super().__init__(net, ledger)
        self._stops: dict[Hashable, list[tuple[StoppedStore, Collection[Topic]]]] = defaultdict(list)
        #: The outages that each entry's store or each quorum must survive, by cluster.
        self._outages: dict[Hashable, dict[int, list[Outage]]] = defaultdict(dict)
        self._exposures: dict[Hashable, ExposedCluster] = {}
        self._remedies = EntryRemedies()

    def require(self, held: ClusterStore, outages: Sequence[Outage]) -> None:
        """Record the outages that a store must survive."""
        self._outages[_owner(held)].setdefault(held.cluster, []).extend(outages)

    def add(self, stop: StoppedStore, topics: Collection[Topic]) -> None:
        """Record that some requirements fail because of a store."""
        self._stops[_owner(stop.held)].append((stop, topics))
        if stop.flow is not None and stop.held.entry is not None:
            # The mirror's entry may belong to another service level. Its publishers' clusters must accept the advice.
            for number, cluster in enumerate(self._topology.clusters):
                if cluster.name in stop.held.entry.publishers:
                    self._outages[_owner(stop.held)].setdefault(number, [Outage()])

    def drafts(self) -> list[Draft]:
        """Return the findings."""
        faults: dict[Hashable, StoreFault] = {}
        stopped_flows: dict[Hashable, tuple[Flow, Topic]] = {}
        for stops in self._stops.values():
            example = next((stop for stop, _ in stops if not stop.needs_failure), stops[0][0])
            is_durable = any(topic.durable for stop, topics in stops if stop.flow is None for topic in topics)
            remedy = Remedy(*self._remedy(example.held, is_durable=is_durable), strength=(False, 0))
            first = example.held.store
            # One entry of `brokers` may declare many clusters of the same size.
            edit = remedy if first.is_topic else (remedy.location, first.copies, len(example.failure.members))
            fault = faults.setdefault(edit, StoreFault(example, remedy))
            for stop, topics in stops:
                store = stop.held.store
                cluster = stop.held.cluster if store.is_topic else example.held.cluster
                fault.stores.add((cluster, store.node, store.name))
                fault.topics.update((topic.name, topic) for topic in topics)
                if stop.flow is not None:
                    stopped_flows.setdefault(edit, (stop.flow, next(iter(topics))))
        drafts = []
        for key, fault in faults.items():
            draft = self._with_placement(self._draft(fault), fault.stop)
            drafts.append(self._with_flow(draft, *stopped_flows[key]) if key in stopped_flows else draft)
        return drafts

    def _with_flow(self, draft: Draft, flow: Flow, topic: Topic) -> Draft:
        """Add why the entry of a `topic` needs the mirror of another entry."""
        source, target = (self._topology.brokers[broker].id for broker in flow)
        message = phrase("mirror-stops-flow", message=draft.message, source=source, target=target, topic=topic.name)
        return replace(draft, message=message, data={**draft.data, "flow": (source, target)})

    def _remedy(self, held: ClusterStore, *, is_durable: bool) -> tuple[Location, str]:
        store = held.store
        outages = self._outages[_owner(held)]
        clusters = self._topology.clusters
        exposed = [self._exposure(number, outages[number]) for number in sorted(outages)]
        entry = held.entry
        if entry is None:
            return store.location, quorum_remedy(exposed)
        remedy = self._remedies.of(entry, exposed, is_durable=is_durable)
        if entry.name == WITHOUT_ENTRY:
            return entry.location, f"declare the topic under `topics`, and {remedy.help}"
        locations = {"replicas": entry.replicas_location, "min_insync_replicas": entry.min_insync_location}
        return locations.get(remedy.key, clusters[held.cluster].holders_of(store)[0].location), remedy.help

    def _exposure(self, number: int, outages: Sequence[Outage]) -> ExposedCluster:
        key = number, *outages
        if key not in self._exposures:
            self._exposures[key] = exposed_cluster(self._topology.clusters[number], outages)
        return self._exposures[key]

    def _with_placement(self, draft: Draft, stop: StoppedStore) -> Draft:
        placement = self._placement(stop)
        zones = [name for name, noun in zip(stop.failure.groups, stop.failure.nouns, strict=True) if noun == "zone"]
        data = {**draft.data, "placement": placement, "needs": stop.held.store.needs or 0}
        if zones:
            data["zones"] = tuple(zones)
        label = (
            f"its replicas may lie on {listed(placement)}" if len(placement) > 1 and stop.held.store.is_topic else ""
        )
        witness = draft.witness
        if witness is not None and stop.failure.groups:
            others = map(self._membership.spelling, self._outside_groups(stop, stop.failure.members))
            whole_cut = (*stop.failure.groups, *others, *self._outside_groups(stop, stop.others))
            witness = replace(witness, whole_cut=whole_cut)
        return replace(draft, witness=witness, data=data, label="; ".join(filter(None, (label, draft.label))))

    def _placement(self, stop: StoppedStore) -> tuple[str, ...]:
        """Return the members with a copy in the worst placement. There are none if the cluster refuses the store."""
        store = stop.held.store
        placement = placement_of(self._topology.clusters[stop.held.cluster], store)
        return placement.worst(store.copies or 0, frozenset(stop.failure.members))

    def _message(self, stop: StoppedStore) -> str:
        store = stop.held.store
        cluster = self._topology.clusters[stop.held.cluster]
        name = described_store(store, cluster)
        placement = self._placement(stop)
        if not placement:
            return phrase("store-never-writable", store=name, effect="", why=_refusal(cluster, store))
        left = [member for member in placement if member not in stop.failure.members]
        remaining = _remaining(left, len(placement), CLUSTERING[cluster.product].voter_noun)
        if store.is_topic:
            released = _remaining(left, len(placement), "copy", "copies")
            remaining = reworded(_remaining(left, len(placement), "replica"), released)
        failed = self._failed(stop)
        fields = {"failed": joined(failed), "verb": "fails" if len(failed) == 1 else "fail", "store": name}
        if store.is_topic:
            return phrase("too-few-copies-left", **fields, left=remaining, needs=store.needs)
        return phrase("too-few-voters-left", **fields, left=remaining, needs=store.needs)

    def _failed(self, stop: StoppedStore) -> list[str]:
        """Name the failed groups, and then what has failed outside them."""
        names = [f"{group.noun} `{group.name}`" for group in self._failed_groups(stop)]
        return names + [f"`{name}`" for name in self._outside_groups(stop, (*stop.failure.members, *stop.others))]

    def _failed_groups(self, stop: StoppedStore) -> list[Group]:
        failed = set(zip(stop.failure.groups, stop.failure.nouns, strict=True))
        return [group for group in self._topology.groups if (group.name, group.noun) in failed]

    def _outside_groups(self, stop: StoppedStore, names: Iterable[str]) -> list[str]:
        """Return those of some members and brokers that no failed group holds."""
        in_groups: set[str] = set()
        for group in self._failed_groups(stop):
            in_groups.update(group.members, (self._topology.brokers[broker].id for broker in group.brokers))
        return [name for name in names if name not in in_groups]


def _remaining(left: Sequence[str], total: int, noun: str, plural: str | None = None) -> str:
    """Word how many of some replicas or voters are `left`."""
    if total == 1:
        return f"no {noun}"
    all_of_them = counted(total, noun, plural)
    return f"{len(left)} of its {all_of_them} ({listed(left)})" if left else f"none of its {all_of_them}"


def _owner(held: ClusterStore) -> Hashable:
    """Return the key under which stores share a remedy: their entry, or the voters of a quorum."""
    return held.entry or held.store.holders


def exposed_cluster(cluster: Cluster, outages: Iterable[Outage]) -> ExposedCluster:
    """Return a cluster with its outages. They keep only the groups that concern it, for speed."""
    members = frozenset(placement_of(cluster, cluster.own_stores[0]).concerned)
    narrowed = []
    for outage in outages:
        names = members | outage.given
        groups = tuple(group for group in outage.groups if not names.isdisjoint(group.names))
        narrowed.append(outage._replace(groups=groups))
    return ExposedCluster(cluster, tuple(dict.fromkeys(narrowed)))


def _refusal(cluster: Cluster, store: Store) -> str:
    copies = replica_count(store.copies or store.requested_copies or 0)
    if not store.copies:
        return phrase("too-many-copies-for-product", copies=copies, most=store.max_copies)
    room = placement_of(cluster, store).room
    places = counted(room, "rack") if store.zones and not store.racks else server_count(room, cluster.server_noun)
    return phrase("store-refused", copies=copies, members=places)


@dataclass
class StoreFault:
    """The stores that one setting makes unavailable. `stop` is the example, and `remedy` covers them all."""

    stop: StoppedStore
    remedy: Remedy
    #: The index of the cluster, the node and the name of each store.
    stores: set[tuple[int, str, str]] = field(default_factory=set)
    topics: dict[str, Topic] = field(default_factory=dict)


def _at(topic: Topic, location: Location) -> Place:
    return topic.place.key.at_setting(location)


def described_store(store: Store, cluster: Cluster) -> str:
    """Return the name of a store for a message."""
    if not store.name:
        return phrase("unnamed-store", noun=store.noun, cluster=cluster.name)
    return phrase("named-store", noun=store.noun, name=store.name, cluster=cluster.name)


def also_applies(others: int, store: Store) -> str:
    """Return the label of a finding that stands for some `others` besides a store."""
    noun = store.noun if store.name else "cluster"
    return f"also applies to {counted(others, f'other {noun}')}" if others > 0 else ""


def _named(noun: str, names: Sequence[str]) -> str:
    return f"{noun if len(names) == 1 else noun + 's'} {listed(names, len(names))}"


def _failed(stop: StoppedStore, noun: str) -> str:
    """Name the failed members with a `noun`, and then what has failed outside their cluster."""
    members, groups, _ = stop.failure
    parts = []
    if members:
        with_groups = f" (with {_named('group', groups)})" if groups else ""
        parts.append(_named(noun, members) + with_groups)
    return joined([*parts, *(f"`{name}`" for name in stop.others)])


def _stop_message(stop: StoppedStore, cluster: Cluster) -> str:
    """Return the message for a stopped store: the failure that stops it, the link that stalls, and the reason."""
    store, holders = stop.held.store, stop.exposure.holders
    name = described_store(store, cluster)
    assert store.copies is not None
    if not 0 < store.copies <= holders:
        copies = replica_count(store.requested_copies or store.copies)
        has_zones = store.zones and not store.racks
        places = counted(holders, "zone") if has_zones else server_count(holders, cluster.server_noun)
        why = phrase("store-refused", copies=copies, members=places)
    else:
        why = phrase("store-lacks-copies", copies=replica_count(store.copies), needs=store.needs)
    effect = phrase("store-stops-link", link=stop.link) if stop.link else ""
    if not stop.needs_failure:
        return phrase("store-never-writable", store=name, effect=effect, why=why)
    members = stop.failure.members
    if not (members or stop.others):
        return phrase("store-not-writable", store=name, effect=effect, why=why)
    failed = reworded(_failed(stop, cluster.server_noun), _failed(stop, "member"))
    verb = "fails" if len(members) + len(stop.others) == 1 else "fail"
    if store.holds_nothing and stop.link:
        return phrase("link-needs-members", failed=failed, verb=verb, link=stop.link, store=name)
    if store.holds_nothing:
        return phrase("client-needs-members", failed=failed, verb=verb, client=store.name)
    return phrase("store-stops", failed=failed, verb=verb, store=name, effect=effect, why=why)


def assumed_of_stores(topology: Topology, stores: Mapping[int, Sequence[Store]]) -> Iterator[AssumedDetail]:
    """Yield the assumptions about the required `stores` of each cluster, which has its index in the topology.

    The proof gives mirrored topics, internal topics and the queues of links the numbers of their entry. `momlint.plan`
    lists the settings that this needs.
    """
    linked = {topology.brokers[end].id for link in topology.links for end in (link.tail, link.head)}
    for number, of_cluster in sorted(stores.items()):
        cluster = topology.clusters[number]
        if cluster.name in linked:
            yield from map(AssumedDetail, CLUSTERING[cluster.product].links_assume)
        for store in of_cluster:
            if store.copies and store.requested_copies:
                yield AssumedDetail("fewer-copies", f"`{cluster.name}` to {store.copies}")
            if store.requested_needs:
                yield AssumedDetail("fewer-insync-replicas", cluster.name)
