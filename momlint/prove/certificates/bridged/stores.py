"""Checks a proof that the stores at the ends of required routes stay writable when cluster members fail.

For each store, the record lists its number of copies, the number that a write needs, and the most that a declared
failure removes. The checker computes all three from the files again, without the code that searches for failures.

`check_domains` checks the claim that the stores survive ``machines``, ``zones`` or ``drains``. For each of these keys,
the record lists the stores, the members of their clusters, and the assumptions. The checker reads the placement rules
from the files, and searches the permitted placements again.

A *store* is a replicated queue, stream or topic. A store with 3 copies, of which a write needs 2, survives if no
failure removes more than 1. A *record* is one topology's part of a certificate. An argument named `keys` lists the
requirements that the record covers, and are not keys of ``tolerate``.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, product
from typing import Any, NamedTuple

from momlint.base.errors import TooLarge
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.resolved import Topology
from momlint.model.topology.service_levels import service_levels
from momlint.model.topology.tolerated import FailureLimit, Tolerate
from momlint.prove.certificates.bridged.loops import Unproved
from momlint.prove.stores.domains import DomainOutage, DomainResult, domain_outages, judge_store


def check_stores(net: BridgedNetwork, record: Mapping[str, Any]) -> None:
    """Raise `Unproved` unless the files give each store of a record the stated members and enough copies."""
    stores = record.get("stores", [])
    if not isinstance(stores, list):
        raise Unproved("the record has no valid `stores`")
    counts = _counts(net, record.get("deliveries", {})) if stores else {}
    clusters = set()
    for name, stated in map(_entry, stores):
        subject = f"the {name.noun} `{name.name}` of `{name.cluster}`"
        count = counts.pop(name, None)
        if count is None:
            raise Unproved(f"the files do not show that a covered requirement needs {subject}, or how it is copied")
        if not count.is_enough:
            left = max(count.copies - count.lost, 0)
            raise Unproved(f"{subject} may keep {left} of {count.copies} copies, and a write needs {count.needs}")
        # A record may overstate the loss, as one does that was written without regard to racks.
        if count != stated._replace(lost=min(stated.lost, count.lost)) or not stated.is_enough:
            raise Unproved(f"the record's numbers for {subject} differ from those in the files")
        clusters.add(name.cluster)
    if record.get("members", {}) != members_by_cluster(net.topology, clusters):
        raise Unproved("the record's `members` differ from those in the files")


def check_domains(net: BridgedNetwork, record: Mapping[str, Any]) -> None:
    """Raise `Unproved` unless the files give each claim in the ``domains`` of a record."""
    stated = record.get("domains", {})
    if not isinstance(stated, dict) or not all(isinstance(claim, dict) for claim in stated.values()):
        raise Unproved("the record has no valid `domains`")
    proved = proved_domains(net, record.get("deliveries", {})) if stated else {}
    for key, claim in stated.items():
        if key not in proved:
            raise Unproved(f"the files do not show that a store of a covered requirement survives `{key}`")
        for field in {**proved[key], **claim}:
            if claim.get(field) != proved[key].get(field):
                raise Unproved(f"the files do not give the `{field}` that the record states for `{key}`")


def proved_domains(net: BridgedNetwork, keys: Collection[str]) -> dict[str, dict[str, object]]:
    """Return the claim for each key of ``tolerate`` that a store of some requirements survives. Raises `Unproved`."""
    outages = domain_outages(net.topology.tolerate)
    stores = required_stores(net, keys) if outages else []
    claims = {outage.key: _claim(net.topology, stores, outage) for outage in outages}
    return {key: claim for key, claim in claims.items() if claim["stores"]}


def _claim(topology: Topology, stores: Sequence[ClusterStore], outage: DomainOutage) -> dict[str, object]:
    """List the stores that survive an outage. Any other one is lost with a cluster whose clients move."""
    results: dict[Hashable, DomainResult] = {}
    entries: dict[tuple[object, ...], None] = {}
    clusters, assumed = set[str](), set[str]()
    for held in stores:
        cluster, store = topology.clusters[held.cluster], held.store
        if held.kind not in results:
            results[held.kind] = judge_store(cluster, store, outage)
        if (result := results[held.kind]).holds:
            entries[cluster.name, store.noun, store.node, store.name, store.copies, store.needs] = None
            clusters.add(cluster.name)
            assumed.update(result.assumed, cluster.assumes)
    return {
        "failures": outage.failures,
        "members": members_by_cluster(topology, clusters),
        "stores": [*map(list, entries)],
        "assumes": sorted(assumed),
    }


class _Name(NamedTuple):
    """Identifies a store. `noun` is its kind, such as ``queue``, and `node` is the broker that it belongs to."""

    cluster: str
    noun: str
    node: str
    name: str


class _Count(NamedTuple):
    """The `copies` that a store has, the number that a write `needs`, and the most that are `lost` in one failure."""

    copies: int
    needs: int
    lost: int

    @property
    def is_enough(self) -> bool:
        """Return whether the store exists, and keeps the copies that a write needs."""
        return self.copies > 0 and self.copies - self.lost >= self.needs


def proved_stores(net: BridgedNetwork, keys: Collection[str]) -> dict[str, object]:
    """Return the ``members`` and ``stores`` of a record that covers some requirements. Raises `Unproved`."""
    counts = {name: count for name, count in _counts(net, keys).items() if count.is_enough}
    if not counts:
        return {}
    members = members_by_cluster(net.topology, {name.cluster for name in counts})
    return {"members": members, "stores": [[*name, *count] for name, count in counts.items()]}


def _entry(entry: object) -> tuple[_Name, _Count]:
    match entry:
        case [str(cluster), str(noun), str(node), str(name), int(copies), int(needs), int(lost)]:
            return _Name(cluster, noun, node, name), _Count(copies, needs, lost)
    raise Unproved("the record has no valid `stores`")


def members_by_cluster(topology: Topology, names: Collection[str]) -> dict[str, list[str]]:
    """Return the names of the members of some clusters."""
    clusters = (cluster for cluster in topology.clusters if cluster.name in names)
    return {cluster.name: [member.name for member in cluster.members] for cluster in clusters}


def required_stores(net: BridgedNetwork, keys: Collection[str]) -> list[ClusterStore]:
    """Return the stores at the ends of some requirements, some of them more than once. Raises `Unproved`."""
    topology, required = net.topology, RequiredStores(net)
    requirements = (entry for entry in requirements_of(net) if topology.clusters and entry.topic.name in keys)
    try:
        return [
            held for requirement in requirements for held in required.of(requirement) if not held.store.holds_nothing
        ]
    except TooLarge as error:
        raise Unproved("the filters that select its stores are too complex") from error


def _counts(net: BridgedNetwork, keys: Collection[str]) -> dict[_Name, _Count]:
    """Count the copies of each store that some requirements need, in the worst failure of their service levels."""
    counts: dict[_Name, _Count] = {}
    for level in service_levels(net.topology):
        own = {topic.name for topic in level.topics if topic.name in keys}
        stores = required_stores(net, own)
        for name, count in _counts_in_level(replace(net.topology, tolerate=level.tolerate), stores).items():
            known = counts.get(name)
            # Keep the worst count: one that is not enough, or else the one that loses most.
            if known is None or not count.is_enough or (known.is_enough and count.lost > known.lost):
                counts[name] = count
    return counts


def _counts_in_level(topology: Topology, stores: Sequence[ClusterStore]) -> dict[_Name, _Count]:
    """Count the copies of each of some stores, if its cluster has several members that can fail."""
    counts: dict[_Name, _Count] = {}
    by_kind: dict[Hashable, _Count | None] = {}
    for held in stores:
        cluster, store = topology.clusters[held.cluster], held.store
        # A count needs the store's copies, the copies that a write needs, and a known cluster size of at least two.
        if store.copies is None or not store.needs or not cluster.is_size_known or len(cluster.members) < 2:
            continue
        if held.kind not in by_kind:
            by_kind[held.kind] = _count(topology, cluster, store)
        name, count = _Name(cluster.name, store.noun, store.node, store.name), by_kind[held.kind]
        if count is not None and (name not in counts or not count.is_enough):
            counts[name] = count
    return counts


def _count(topology: Topology, cluster: Cluster, store: Store) -> _Count | None:
    """Count the copies of a store, or return None if no declared failure concerns its cluster."""
    assert store.copies is not None
    assert store.needs is not None
    holders = [member.name for member in cluster.holders_of(store)]
    if cluster.is_designed and store.holders is not None:
        holders = [*store.holders]  # The voters of a supercluster belong to several clusters.
    zones = store.zones or [(name,) for name in holders]
    # A store that asks for more copies than it has places counts as having none.
    copies = store.copies if store.copies <= len(holders if store.racks else zones) else 0
    losses = []
    for failed, further in _failures(topology, {member.name for member in cluster.members}, holders):
        assigned = [len(failed.intersection(partition)) for partition in store.partitions]
        losses.append(further + (max(assigned) if assigned else _dealt_to_failed(copies, zones, failed)))
    return _Count(copies, store.needs, min(max(losses), copies)) if losses else None


def _dealt_to_failed(copies: int, zones: Sequence[Sequence[str]], failed: Collection[str]) -> int:
    """Deal copies to zones in turn, always to a failed member if possible, and count those on failed members."""
    # A turn is (round, whether the member works). Sorting deals round by round, and to failed members first.
    turns = (turn for zone in zones for turn in enumerate(sorted(name not in failed for name in zone)))
    return sum(not is_working for _, is_working in sorted(turns)[:copies])


def _failures(topology: Topology, own: set[str], holders: Sequence[str]) -> Iterator[tuple[set[str], int]]:
    """Yield the members that each declared failure names, and how many others may fail with them.

    The failures are the named scenarios (colours), and each tolerated choice of groups together with the tolerated
    single brokers. A failure of all the cluster's `own` members does not count.
    """
    members = own.union(holders)
    for colour in topology.colours:
        if not members.isdisjoint(colour.failed_members) and not own.issubset(colour.failed_members):
            yield set(colour.failed_members), 0
    for case in (topology.tolerate or Tolerate()).cases:
        for groups, sites in product(_choices(topology, case.groups, members), _choices(topology, case.sites, members)):
            working = members.difference(*groups, *sites)
            if working & own and (groups or sites or case.members):
                yield members - working, min(case.members, len(working) - 1)


def _choices(topology: Topology, limit: FailureLimit, members: set[str]) -> Iterator[tuple[frozenset[str], ...]]:
    """Yield each choice of the groups, sites or zones that a limit lets fail, as their shares of some members."""
    shares = set()
    for number in limit.pool(len(topology.groups)):
        shares.add(frozenset(members.intersection(topology.groups[number].members)))
    shares.discard(frozenset())
    for size in range(min(limit.most, len(shares)) + 1):
        yield from combinations(shares, size)
