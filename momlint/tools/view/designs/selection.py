"""Decide whether a diagram is drawn as a reference architecture, and which brokers then share a stack."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING

from momlint.tools.view.broker_sets import MAX_BOXES, MAX_VALUES
from momlint.tools.view.form import BrokerSet, Focus, Picture
from momlint.tools.view.grouping import framed_sites
from momlint.tools.view.overview import Overview

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

#: More lines leave no room between the boxes.
_MAX_LINES = 120
#: Without clusters, more boxes are clearer in layers that follow the links.
_MAX_PLAIN_BOXES = 12
_SMALLEST_STACK = 3


def has_clusters(loaded: LoadedTopology) -> bool:
    """Return whether a topology file declares clusters."""
    return loaded.topology is not None and any(cluster.is_designed for cluster in loaded.topology.clusters)


def choose_design(picture: Picture, loaded: LoadedTopology) -> None:
    """Replace the broker sets of a diagram with `Picture.stacks`, if it suits a reference architecture.

    That needs clusters, or else a product and a few brokers with sites, zones or client failover.
    """
    assert loaded.topology is not None
    clusters = {cluster.name for cluster in loaded.topology.clusters if cluster.is_designed}
    is_placed = bool(picture.failover) or any(broker.site or broker.zone for broker in picture.brokers)
    if not (clusters or (loaded.designed and is_placed and len(picture.brokers) <= MAX_BOXES)):
        return
    bands = {number for number, broker in enumerate(loaded.topology.brokers) if broker.id in clusters}
    stacks = [*_stacks(picture, bands)]
    overview = Overview(picture, (), Focus(), stacks)
    most_boxes = MAX_BOXES if clusters else _MAX_PLAIN_BOXES
    # Stacks that hide most links say less than a layout of all their brokers.
    if stacks and not clusters and not overview.is_useful():
        return
    if len(overview.boxes) <= most_boxes and len(overview.between) <= _MAX_LINES:
        picture.is_design, picture.stacks = True, stacks
        picture.broker_sets.clear()


def _stacks(picture: Picture, bands: set[int]) -> Iterator[BrokerSet]:
    """Yield the sets of alike brokers that run in the same place. A broker with its standby among them stays alone."""
    sites = framed_sites(picture)
    zones = {broker.zone for broker in picture.brokers}
    has_few_zones = len(zones) <= MAX_BOXES // 2
    sets = picture.broker_sets
    divided = set()
    for number, brokers in enumerate(sets):
        if brokers.parent < 0 and brokers.parts <= MAX_VALUES and brokers.parts < len(brokers.members):
            divided.add(number)
    for number, brokers in enumerate(sets):
        if number in divided or not (brokers.parent < 0 or brokers.parent in divided):
            continue
        alone = set(bands)
        members = set(brokers.members)
        for member in brokers.members:
            if targets := members.intersection(picture.failover.get(member, ())):
                alone.update(targets, [member])
        by_place: dict[tuple[str, str], list[int]] = defaultdict(list)
        for member in sorted(members - alone):
            broker = picture.brokers[member]
            by_place[broker.site if broker.site in sites else "", broker.zone if has_few_zones else ""].append(member)
        for stack in by_place.values():
            if len(stack) >= _SMALLEST_STACK:
                yield brokers._replace(members=stack, parent=-1)
