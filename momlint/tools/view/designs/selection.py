"""Decide whether a diagram is drawn as a reference architecture, and which brokers then share a stack."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.components import connected
from momlint.findings.masking import mask
from momlint.tools.view.designs.contents import add_design_parts, location_of
from momlint.tools.view.diagram import BrokerSet, Focus, Picture, SiteZone, Stack
from momlint.tools.view.grouping import common_text
from momlint.tools.view.overview import MAX_BOXES, MAX_VALUES, Overview
from momlint.tools.view.roles import brokers_with_roles

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology

#: More lines leave no room between the boxes.
_MAX_LINES = 120
_SMALLEST_STACK = 3


def choose_design(picture: Picture, loaded: LoadedTopology) -> None:
    """Replace the broker sets of a diagram with `Picture.stacks`, if it suits a reference architecture.

    That needs a product, and not too many boxes and lines.
    """
    topology = loaded.topology
    assert topology is not None
    if not topology.product:
        return
    locations = [[SiteZone(broker.site, broker.zone)] for broker in picture.brokers]
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    clusters = set()
    for cluster in topology.clusters:
        if cluster.is_designed:
            clusters.add(numbers[cluster.name])
            locations[numbers[cluster.name]] = [location_of(member) for member in cluster.members]
    routed = [*_routed_stacks(picture, topology, locations)]
    in_routed = {member for stack in routed for member in stack.brokers.members}
    stacks = _rejoined(picture, [*routed, *_stacks(picture, locations, clusters, in_routed)])
    overview = Overview(picture, (), Focus(), [stack.brokers for stack in stacks])
    # Stacks that hide most links say less than a layout of all their brokers.
    if stacks and not (clusters or routed) and not overview.is_useful():
        unstacked = Overview(picture, (), Focus(), [])
        if _fits(unstacked):
            stacks, overview = [], unstacked
    if _fits(overview):
        picture.is_design, picture.stacks = True, stacks
        picture.broker_sets.clear()
        add_design_parts(picture, loaded)


def _fits(overview: Overview) -> bool:
    return len(overview.boxes) <= MAX_BOXES and len(overview.between) <= _MAX_LINES


def _routed_stacks(picture: Picture, topology: Topology, locations: Sequence[Sequence[SiteZone]]) -> Iterator[Stack]:
    """Yield the servers in one location that routes join to a cluster. Their own lines would hide all others."""
    routes = [(link.tail, link.head) for link in topology.links if link.kind == "route"]
    for members in connected(sorted({end for route in routes for end in route}), routes):
        places = {location for member in members for location in locations[member]}
        if len(members) >= _SMALLEST_STACK and len(places) == 1:
            brokers = BrokerSet(_pattern_of(picture, members), "server", sorted(members), -1, parts=len(members))
            yield Stack(brokers, frozenset(places), own_sites=0, is_routed=True)


def _pattern_of(picture: Picture, members: Sequence[int]) -> str:
    """Return the pattern of the names of some brokers, or the names themselves if they have nothing in common."""
    names = [mask(picture.brokers[member].id) for member in sorted(members)]
    pattern = common_text(names).replace("…", "*")
    return ", ".join(names) if pattern == "*" else pattern


def _stacks(
    picture: Picture, locations: Sequence[Sequence[SiteZone]], clusters: Collection[int], stacked: Collection[int]
) -> Iterator[Stack]:
    """Yield the sets of alike brokers with the same roles and places. `locations` has those of each broker's servers.

    A few clusters keep a band each. In a larger set, a site or zone of only one broker is no place worth a frame.
    The brokers in `stacked` already have a stack.
    """
    site_users: Counter[str] = Counter()
    zone_users: Counter[str] = Counter()
    for own in locations:
        site_users.update({location.site for location in own})
        zone_users.update({location.zone for location in own})
    with_role = brokers_with_roles(picture)
    for brokers in _outer_sets(picture):
        is_large = len(brokers.members) > MAX_VALUES
        alike: dict[tuple[bool, tuple[SiteZone, ...], tuple[bool, ...]], list[int]] = defaultdict(list)
        for member in _without_standby_pairs(picture, [free for free in brokers.members if free not in stacked]):
            roles = tuple(member in having for having in with_role.values())
            if is_large:
                shared = [_shared(location, site_users, zone_users) for location in locations[member]]
                alike[member in clusters, tuple(sorted(shared)), roles].append(member)
            elif member not in clusters:
                alike[False, tuple(locations[member]), roles].append(member)
        for (is_cluster, places, _), members in alike.items():
            if len(members) < _SMALLEST_STACK:
                continue
            name = brokers.name
            if is_cluster:  # The name of the set is the pattern of their servers.
                name = _pattern_of(picture, members)
            sites = {location.site for member in members for location in locations[member]}
            sites.difference_update(place.site for place in places)
            yield Stack(brokers._replace(name=name, members=members, parent=-1), frozenset(places), len(sites))


def _rejoined(picture: Picture, stacks: Sequence[Stack]) -> list[Stack]:
    """Replace the subsets of a set with that set, if they have the same roles, locations and neighbouring boxes."""
    overview = Overview(picture, (), Focus(), [stack.brokers for stack in stacks])
    box_of = {member: number for number, box in enumerate(overview.boxes) for member in box.members}
    neighbours: dict[int, set[tuple[int, bool]]] = defaultdict(set)
    for link in picture.links:
        neighbours[box_of[link.tail]].add((box_of[link.head], True))
        neighbours[box_of[link.head]].add((box_of[link.tail], not link.one_way))
    with_role = brokers_with_roles(picture).values()
    alike: dict[Hashable, list[Stack]] = defaultdict(list)
    for stack in stacks:
        first = stack.brokers.members[0]
        roles = tuple(first in having for having in with_role)
        alike[stack.locations, roles, frozenset(neighbours[box_of[first]])].append(stack)
    sets = {frozenset(brokers.members): brokers for brokers in picture.broker_sets if brokers.parent < 0}
    rejoined = []
    for group in alike.values():
        whole = sets.get(frozenset(member for stack in group for member in stack.brokers.members))
        if group[1:] and whole is not None and not any(stack.own_sites or stack.is_routed for stack in group):
            rejoined.append(group[0]._replace(brokers=whole))
        else:
            rejoined += group
    return rejoined


def _outer_sets(picture: Picture) -> Iterator[BrokerSet]:
    """Yield the outermost sets. One that has a few subsets, such as the shops of each region, gives way to those."""
    divided = set()
    for number, brokers in enumerate(picture.broker_sets):
        if brokers.parent < 0 and brokers.parts <= MAX_VALUES and brokers.parts < len(brokers.members):
            divided.add(number)
        elif brokers.parent < 0 or brokers.parent in divided:
            yield brokers


def _without_standby_pairs(picture: Picture, members: Sequence[int]) -> list[int]:
    """Return the members that neither fail over to another member nor take over from one."""
    in_set = set(members)
    paired: set[int] = set()
    for member in members:
        if targets := in_set.intersection(picture.failover.get(member, ())):
            paired.update(targets, [member])
    return [member for member in members if member not in paired]


def _shared(location: SiteZone, site_users: Mapping[str, int], zone_users: Mapping[str, int]) -> SiteZone:
    """Return a location without the site and the zone that no other broker uses."""
    site = location.site if site_users[location.site] > 1 else ""
    return SiteZone(site, location.zone if zone_users[location.zone] > 1 else "")
