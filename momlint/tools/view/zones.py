"""Find out where the members of a cluster run, as far as the files or a finding show it.

A *zone* is a caption for some members: a group, a pinned zone or machine, a rack, the placement that a finding
reports, or a rule for the scheduler. Each member gets the first that applies, and none if its placement is unknown.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.findings.masking import mask
from momlint.model.topology.membership import MEMBER_PREFIX
from momlint.tools.view.form import Zone

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.facts.stores import Cluster, DomainKind, Placement
    from momlint.model.topology.resolved import Topology

_DOMAINS: tuple[DomainKind, ...] = ("zone", "machine")


def zones_of(cluster: Cluster, topology: Topology, findings: Sequence[Finding]) -> dict[str, Zone]:
    """Return the zone of each member that has one, by the member's name."""
    candidates = [Zone(mask(group.name), group.members) for group in topology.groups]
    if cluster.placement is not None:
        candidates += _pinned(cluster.placement)
    candidates += _racks(cluster)
    candidates += _reported(cluster, topology, findings)
    if cluster.placement is not None:
        candidates += _scheduled(cluster.placement)
    zones: dict[str, Zone] = {}
    for zone in candidates:
        # A frame around only some of the members would misstate the zone.
        if zones.keys().isdisjoint(zone.members):
            zones.update(dict.fromkeys(zone.members, zone))
    return zones


def _pinned(placement: Placement) -> Iterator[Zone]:
    """Yield the zones and machines that are the only choice of some members."""
    for domain in _DOMAINS:
        choices: dict[str, set[str]] = {}
        for pin in placement.pins:
            if pin.domain == domain:
                for member in pin.members:
                    choices.setdefault(member, set(pin.values)).intersection_update(pin.values)
        members_in: dict[str, list[str]] = defaultdict(list)
        for member, values in choices.items():
            if len(values) == 1:
                members_in[min(values)].append(member)
        yield from (Zone(f"{domain} {mask(name)}", tuple(members)) for name, members in members_in.items())


def _racks(cluster: Cluster) -> list[Zone]:
    for store in (*cluster.stores, cluster.default_topic):
        if store is not None and store.zones and store.racks is not None and store.racks.is_known:
            return [Zone("rack", members) for members in store.zones]
    return []


def _reported(cluster: Cluster, topology: Topology, findings: Sequence[Finding]) -> Iterator[Zone]:
    """Yield the members that fail together in each finding about ``machines``, ``zones`` or ``drains``."""
    counts = topology.tolerate.domain_counts if topology.tolerate else {}
    for finding in findings:
        key = str(finding.data.get("domain"))
        if key not in counts or finding.witness is None or finding.data.get("cluster") != cluster.name:
            continue
        members = tuple(name.removeprefix(MEMBER_PREFIX) for name in finding.witness.cut)
        if len(members) <= counts[key]:
            continue  # The store has too few copies for any placement.
        if key == "drains":
            yield Zone("may be evicted together", members, is_fixed=False)
        else:
            domains = f"a {key.removesuffix('s')}" if counts[key] == 1 else f"{counts[key]} {key}"
            yield Zone(f"may share {domains}", members, is_fixed=False)


def _scheduled(placement: Placement) -> Iterator[Zone]:
    """Yield the members that a required rule keeps apart."""
    for domain in _DOMAINS:
        for rule in placement.anti_affinities:
            if rule.domain == domain and len(rule.owners) > 1 and set(rule.owners) <= set(rule.matched):
                yield Zone(f"one per {domain}", rule.owners, is_fixed=False)
        for spread in placement.spreads:
            if spread.domain == domain and len(spread.owners) > 1 and set(spread.owners) <= set(spread.matched):
                yield Zone(f"spread by {domain}, maxSkew {spread.max_skew}", spread.owners, is_fixed=False)
