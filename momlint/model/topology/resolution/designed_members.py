"""Lets the groups and colours of a file with ``design: true`` name its designed members.

The deployment has other names, and seldom shows zones. So each designed member stands for a deployed one with the same
roles: its namesake if it has one, and otherwise the next in order. Members that share a rack stay together.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster
    from momlint.model.topology.written_members import WrittenMember


class DesignedMembers:
    """Pairs the `written` members of each cluster with those of the deployed `clusters`."""

    def __init__(self, written: Mapping[str, Sequence[WrittenMember]], clusters: Sequence[Cluster]) -> None:
        by_name = {name: cluster for cluster in clusters for name in (*cluster.nodes, cluster.name)}
        #: The deployed cluster of each designed member.
        self.cluster_of: dict[str, Cluster] = {}
        self._designed: dict[str, set[str]] = {}
        self._counterparts: dict[str, str] = {}
        for name, members in written.items():
            cluster = by_name.get(name)
            if cluster is not None:
                self._designed[cluster.name] = {member.name for member in members}
                self.cluster_of.update(dict.fromkeys(self._designed[cluster.name], cluster))
                self._counterparts.update(_paired(members, cluster))

    def whole_clusters(self, names: Collection[str]) -> list[Cluster]:
        """Return the clusters all of whose designed members are among some `names`."""
        clusters = {self.cluster_of[name].name: self.cluster_of[name] for name in names}
        return [cluster for name, cluster in clusters.items() if self._designed[name].issubset(names)]

    def counterpart(self, name: str) -> str | None:
        """Return the deployed member for a designed one, or None if the deployment has too few."""
        return self._counterparts.get(name)


def _paired(members: Sequence[WrittenMember], cluster: Cluster) -> dict[str, str]:
    deployed = {member.name: member for member in cluster.members}
    pairs = {member.name: member.name for member in members if member.name in deployed}
    quorum = next((store for store in cluster.own_stores if store.is_majority), None)
    voters = {member.name for member in cluster.holders_of(quorum)} if quorum else set()
    racks = cluster.default_topic.zones if cluster.default_topic else ()
    rack_of = {name: number for number, rack in enumerate(racks) for name in rack}
    free = _by_rack((name, rack_of.get(name)) for name in deployed if name not in pairs)
    unpaired = {member.name: member for member in members if member.name not in pairs}
    for name in _by_rack((name, member.entry.rack or member.entry.zone) for name, member in unpaired.items()):
        holds, votes = "broker" in unpaired[name].roles, "controller" in unpaired[name].roles
        suitable = [other for other in free if deployed[other].holds_nothing != holds]
        if suitable:
            pairs[name] = next((other for other in suitable if (other in voters) == votes), suitable[0])
            free.remove(pairs[name])
    return pairs


def _by_rack(members: Iterable[tuple[str, Hashable]]) -> list[str]:
    """Return the names of some members rack by rack, with the largest rack first."""
    racks: dict[Hashable, list[str]] = defaultdict(list)
    for name, rack in members:
        racks[rack].append(name)
    return [name for rack in sorted(racks.values(), key=len, reverse=True) for name in rack]
