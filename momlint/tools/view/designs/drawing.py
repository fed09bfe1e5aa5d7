"""Lay out a diagram as a reference architecture."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.tools.view.designs.bands import Band
from momlint.tools.view.designs.grid import Placement
from momlint.tools.view.designs.wiring import Wiring
from momlint.tools.view.form import Focus, Picture
from momlint.tools.view.overview import Overview
from momlint.tools.view.roles import brokers_with_roles
from momlint.tools.view.sheets import LegendEntry


def draw_design(picture: Picture) -> None:
    """Set the boxes, frames, lines and legend of a diagram."""
    overview = Overview(picture, (), Focus(), [stack.brokers for stack in picture.stacks])
    parts_at: dict[int, list[int]] = defaultdict(list)
    for number, part in enumerate(picture.parts):
        parts_at[part.broker].append(number)
    stacks = {stack.brokers.members[0]: stack for stack in picture.stacks}
    bands = []
    for members, _ in overview.boxes:
        parts = [part for member in members for part in parts_at[member]]
        bands.append(Band(picture, members, parts, stacks.get(members[0])))

    grid = Placement(bands, _tiers(picture, bands)).place()
    picture.width, picture.height, picture.sites = grid.width, grid.height, grid.frames
    for number, band in enumerate(bands):
        drawn, part_boxes = band.placed(grid.areas[number], grid.centres[number])
        picture.boxes.append(drawn)
        picture.part_boxes += part_boxes
    picture.legend = [*_part_entries(picture), *Wiring(picture, overview).draw()]


def _tiers(picture: Picture, bands: Sequence[Band]) -> list[int]:
    """Return 0 for a stack or a box that only publishes, 2 for one that only subscribes, and 1 for the others.

    A failover target without clients of its own has the tier of the broker that it backs up.
    """
    with_role = brokers_with_roles(picture)
    with_clients = with_role["publishers"] | with_role["subscribers"]
    for broker, targets in picture.failover.items():
        for brokers in with_role.values():
            if broker in brokers:
                brokers.update(set(targets) - with_clients)
    tiers = []
    for band in bands:
        publishes = not with_role["publishers"].isdisjoint(band.members)
        subscribes = not with_role["subscribers"].isdisjoint(band.members)
        tiers.append(0 if publishes and band.members[1:] else 1 + subscribes - publishes)
    return tiers


def _part_entries(picture: Picture) -> Iterator[LegendEntry]:
    """Explain the icons of the servers, and of the topics, queues or streams."""
    servers = dict.fromkeys(part.noun for part in picture.parts if part.shape == "member")
    stores = dict.fromkeys(part.noun for part in picture.parts if part.shape != "member")
    if servers:
        yield LegendEntry("server", f"{', '.join(servers)} of a cluster", "", is_icon=True)
    if stores:
        yield LegendEntry("store", f"{', '.join(stores)} × replicas", "", is_icon=True)
