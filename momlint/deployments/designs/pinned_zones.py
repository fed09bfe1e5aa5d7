"""Compares the sites and zones of a topology file's clusters with the zones to which Kubernetes pins their pods.

A proof about ``sites`` takes each server's site from the file. If the manifests pin a standby cluster to a zone of the
primary's site, the loss of that site takes both.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.deployments.designs.context import DIFFERS, Difference, Sides
from momlint.findings import Draft, Place, RelatedDraft
from momlint.prove.stores.domains import pinned_domains

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster, Pin


class _PinnedCluster(NamedTuple):
    """A cluster with the number of its written servers at each site, and the zones that each pinned pod may use."""

    name: str
    place: Place
    sites: Counter[str]
    cluster: Cluster
    zones: dict[str, frozenset[str]]


def misplaced_clusters(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each cluster whose pods may run at another site than the file gives them."""
    if not (sides.topology.colours or any(group.noun == "site" for group in sides.topology.groups)):
        return
    clusters = [*_pinned_clusters(sides)]
    sites_of = _written_sites(sides)
    for pinned in clusters:
        zones = sorted(frozenset().union(*pinned.zones.values()))
        for zone in zones:
            if zone in sites_of and _is_misplaced(pinned, zone, sites_of):
                yield _difference(sides, pinned, zone, sorted(sites_of[zone]))
                break
        else:
            # A zone that the file does not name lies at the site of the first cluster that uses it.
            for zone in zones:
                sites_of.setdefault(zone, set(pinned.sites))


def empty_zones(sides: Sides) -> Iterator[Difference]:
    """Yield a difference for each cluster whose pods are pinned to only some of the zones that the design gives it."""
    if (tolerate := sides.topology.tolerate) is None or "zones" not in tolerate.domain_counts:
        return
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    clusters = {
        written.name: cluster_at.get(sides.topology.brokers[broker].id)
        for broker, written in sides.design.brokers.items()
    }
    for name, members in sides.loaded.origins.members.items():
        cluster = clusters.get(name)
        # A missing server is a difference of its own.
        if cluster is None or len(pinned := pinned_domains(cluster, "zone")) != len(members):
            continue
        designed = {member.entry.zone for member in members if member.entry.zone}
        used = frozenset().union(*pinned.values())
        if len(pinned) == len(cluster.members) and used < designed:
            zone = min(designed - used)
            draft = Draft(
                DIFFERS,
                sides.topology.place.at_setting(_pin_meant_for(cluster, zone).location),
                phrase("design-empty-zone", name=name, zone=zone),
                f"pin servers to `{zone}`, and first move any data that is on a zonal volume; or change the design",
                related=[RelatedDraft(members[0].place.below("zone"), "designed here")],
                label="differs from the design",
                data={"broker": name, "key": "zone"},
            )
            yield Difference(draft, keys=(("site", name),))


def _pin_meant_for(cluster: Cluster, zone: str) -> Pin:
    """Return the pin of the members that are named after a zone, or else the last pin that repeats another."""
    assert cluster.placement is not None
    pins = [pin for pin in cluster.placement.pins if pin.domain == "zone"]
    uses = Counter(pin.values for pin in pins)
    return max(reversed(pins), key=lambda pin: (any(f"-{zone}-" in name for name in pin.members), uses[pin.values]))


def _pinned_clusters(sides: Sides) -> Iterator[_PinnedCluster]:
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    seen = set()
    for broker, (name, place, entry) in sides.design.brokers.items():
        cluster = cluster_at.get(sides.topology.brokers[broker].id)
        if cluster is None or cluster.name in seen or not (zones := pinned_domains(cluster, "zone")):
            continue
        seen.add(cluster.name)
        if members := sides.loaded.origins.members.get(name):
            sites = Counter(member.entry.site for member in members if member.entry.site)
        else:
            sites = Counter({entry.site: len(cluster.members)} if entry and entry.site else {})
        if sites:
            yield _PinnedCluster(name, members[0].place if members else place, sites, cluster, zones)


def _written_sites(sides: Sides) -> dict[str, set[str]]:
    """Return the sites of each zone that the file names."""
    entries = [written.entry for written in sides.design.brokers.values() if written.entry]
    entries += (member.entry for members in sides.loaded.origins.members.values() for member in members)
    sites = defaultdict(set)
    for entry in entries:
        if entry.zone and entry.site:
            sites[entry.zone].add(entry.site)
    return sites


def _is_misplaced(pinned: _PinnedCluster, zone: str, sites_of: dict[str, set[str]]) -> bool:
    """Return whether a zone lies at none of a cluster's sites, or at one that gets more pods than it should have."""
    sites = sites_of[zone]
    if sites.isdisjoint(pinned.sites):
        return True
    confined = sum(all(sites_of.get(other) == sites for other in zones) for zones in pinned.zones.values())
    return not sites.issuperset(pinned.sites) and confined > sum(pinned.sites[site] for site in sites)


def _difference(sides: Sides, pinned: _PinnedCluster, zone: str, sites: list[str]) -> Difference:
    assert pinned.cluster.placement is not None
    pin = next(pin for pin in pinned.cluster.placement.pins if pin.domain == "zone" and zone in pin.values)
    own = listed(sorted(pinned.sites))
    draft = Draft(
        DIFFERS,
        sides.topology.place.at_setting(pin.location),
        phrase("design-pinned-to-other-site", name=pinned.name, zone=zone, found=listed(sites), wanted=own),
        "pin each pod to a zone of its own site, and first move any data that is on a zonal volume; "
        f"or correct the `site` and `zone` of `{pinned.name}`",
        related=[RelatedDraft(pinned.place.below("site"), "designed here")],
        label="differs from the design",
        data={"broker": pinned.name, "key": "site"},
    )
    return Difference(draft, keys=(("site", pinned.name),))
