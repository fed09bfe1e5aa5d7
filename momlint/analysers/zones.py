"""Says what the ``zone`` of brokers means for a result, in routed and bridged topologies alike."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from momlint.base.phrasing import listed
from momlint.findings import Draft, Proof
from momlint.findings.verdict import AssumedDetail
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Group, Topology


def outside_zones(topology: Topology) -> list[int]:
    """Return the brokers that stay up in each tolerated loss of zones, because they have no ``zone``."""
    zones = [group for group in topology.groups if group.noun == "zone"]
    if not zones:
        return []
    inside = set(declared_members(topology)).union(*(zone.brokers for zone in zones), _with_servers_in(topology, zones))
    processes = (number for number, broker in enumerate(topology.brokers) if broker.host in (None, broker.id))
    return [number for number in processes if number not in inside]


def outside_sites(topology: Topology) -> list[str]:
    """Name the brokers and members that stay up in each tolerated loss of sites, because they have no ``site``."""
    sites = [group for group in topology.groups if group.noun == "site"]
    if not sites:
        return []
    inside = set(topology.with_hosted(broker for site in sites for broker in site.brokers))
    inside.update(_with_servers_in(topology, sites))
    members = declared_members(topology)
    names: list[str] = []
    for number, broker in enumerate(topology.brokers):
        if number in members:
            names += (member.name for member in members[number] if member.site is None)
        elif number not in inside and broker.host in (None, broker.id):
            names.append(broker.id)
    return names


def _with_servers_in(topology: Topology, groups: Sequence[Group]) -> set[int]:
    """Return the brokers of each cluster all of whose servers are in some of the `groups`."""
    placed = {member for group in groups for member in group.members}
    nodes: set[str] = set()
    for cluster in topology.clusters:
        if all(member.name in placed for member in cluster.members):
            nodes.update(cluster.nodes)
    return {number for number, broker in enumerate(topology.brokers) if broker.id in nodes}


def assumed_of_places(topology: Topology) -> Proof:
    """Return the part of a proof that names the brokers `outside_zones` and `outside_sites`."""
    details = [AssumedDetail("outside-zones", topology.brokers[broker].id) for broker in outside_zones(topology)]
    details += (AssumedDetail("outside-sites", name) for name in outside_sites(topology))
    return Proof(assumed={detail.condition: 0 for detail in details}, assumed_details=frozenset(details))


def with_zone_advice(topology: Topology, drafts: Iterable[Draft]) -> Iterator[Draft]:
    """Add advice to the findings about a zone that spans several sites."""
    sites = _sites_by_zone(topology)
    for draft in drafts:
        spanning = [zone for zone in _failed(draft) if len(sites.get(zone, ())) > 1]
        if spanning:
            yield _with_names_for_sites(draft, spanning[0], [*sites[spanning[0]]])
        else:
            yield draft


def _failed(draft: Draft) -> Sequence[str]:
    """Return some names among which are the failed zones of a finding. Its witness may list their members instead."""
    zones = draft.data.get("zones")
    if isinstance(zones, tuple):
        return zones
    return draft.witness.cut if draft.witness and draft.witness.colour is None else ()


def _sites_by_zone(topology: Topology) -> dict[str, dict[str, None]]:
    labels = [(broker.zone, broker.site) for broker in topology.brokers]
    labels += ((member.zone, member.site) for cluster in topology.clusters for member in cluster.members)
    sites: dict[str, dict[str, None]] = defaultdict(dict)
    for zone, site in labels:
        if zone and site:
            sites[zone][site] = None
    return sites


def _with_names_for_sites(draft: Draft, zone: str, sites: list[str]) -> Draft:
    label = f"zone `{zone}` spans the sites {listed(sites)}"
    names = listed([f"{site}-{zone}" for site in sites[:2]])
    return replace(
        draft,
        label="; ".join(filter(None, (label, draft.label))),
        help=f"give the zones of each site their own names, such as {names}, because equal names fail together; "
        f"if the finding remains, {draft.help}",
    )
