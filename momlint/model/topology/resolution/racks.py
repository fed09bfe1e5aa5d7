"""Works out the racks that the scheduler gives a cluster's members, as far as the files show them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from typing import Final, TypeAlias

from momlint.model.facts.stores import Cluster, Store

#: The names of the members in each rack.
RackMembers: TypeAlias = tuple[tuple[str, ...], ...]
_MACHINE_LABEL: Final = "kubernetes.io/hostname"
_DOMAINS: Final = {_MACHINE_LABEL: "machine", "topology.kubernetes.io/zone": "zone"}


def with_racks(cluster: Cluster, groups: Sequence[Collection[str]]) -> Cluster:
    """Fill in the racks of the stores that follow a node label, and add the assumptions that racks need.

    The members' pins decide. Otherwise the risk `groups` are taken for the racks, if each holder is in one.
    """
    stores = (*cluster.own_stores, *cluster.stores)
    racks = next((store.racks for store in stores if store.racks and (store.zones or store.racks.label)), None)
    if racks is None:
        return cluster
    cluster = cluster._replace(assumes=(*cluster.assumes, "racks-before-topics"))
    if not racks.label:
        return cluster
    holders = [member.name for member in cluster.members if not member.holds_nothing]
    if pinned := _pinned(cluster, holders, racks.label):
        return _with_zones(cluster, pinned)
    zones = racks_like(groups, holders)
    listed = {frozenset(holders).intersection(group) for group in groups}
    if racks.label == _MACHINE_LABEL or len(zones) == len(holders) or not listed.issuperset(map(frozenset, zones)):
        return cluster
    return _with_zones(cluster._replace(assumes=(*cluster.assumes, "groups-are-racks")), zones)


def racks_like(groups: Iterable[Collection[str]], holders: Sequence[str]) -> RackMembers:
    """Divide holders into the racks that suit some groups: the largest that do not overlap, and then single holders."""
    parts = (tuple(name for name in holders if name in group) for group in groups)
    racks: list[tuple[str, ...]] = []
    taken: set[str] = set()
    for part in sorted(parts, key=len, reverse=True):
        if 0 < len(part) < len(holders) and taken.isdisjoint(part):
            racks.append(part)
            taken.update(part)
    return (*racks, *((name,) for name in holders if name not in taken))


def _pinned(cluster: Cluster, holders: Sequence[str], label: str) -> RackMembers:
    """Group the holders by the value of a label, or return nothing unless each is pinned to a single value."""
    pins = [pin for pin in cluster.placement.pins if pin.domain == _DOMAINS.get(label)] if cluster.placement else []
    racks: dict[str, list[str]] = defaultdict(list)
    for name in holders:
        allowed = [set(pin.values) for pin in pins if name in pin.members]
        values = set.intersection(*allowed) if allowed else set()
        if len(values) != 1:
            return ()
        racks[values.pop()].append(name)
    return tuple(map(tuple, racks.values()))


def _with_zones(cluster: Cluster, zones: RackMembers) -> Cluster:
    def placed(store: Store) -> Store:
        return store._replace(zones=zones) if store.racks and store.racks.label else store

    return cluster._replace(
        stores=tuple(map(placed, cluster.stores)),
        own_stores=tuple(map(placed, cluster.own_stores)),
        default_topic=cluster.default_topic and placed(cluster.default_topic),
        group_store=cluster.group_store and placed(cluster.group_store),
        transaction_store=cluster.transaction_store and placed(cluster.transaction_store),
    )
