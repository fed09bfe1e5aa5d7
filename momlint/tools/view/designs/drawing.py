"""Lay out a diagram as a reference architecture."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.tools.view.designs.bands import Band
from momlint.tools.view.designs.contents import ELSEWHERE
from momlint.tools.view.designs.grid import Placement
from momlint.tools.view.designs.wiring import Wiring
from momlint.tools.view.form import Focus, Picture, ServerRole
from momlint.tools.view.overview import Overview
from momlint.tools.view.roles import brokers_with_roles
from momlint.tools.view.sheets import LegendEntry

_SERVER_MEANINGS: Final[dict[ServerRole, str]] = {
    "server": "{noun} of a cluster",
    "controller": "{noun}, holds no messages",
    "combined": "{noun} that is also a controller",
}


def draw_design(picture: Picture, foci: Sequence[Focus]) -> None:
    """Set the boxes, frames, lines and legend of a diagram, and the missing links of the `foci`."""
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
        drawn, part_boxes = band.placed(grid.areas[number], grid.centres[number], grid.stretches[number])
        picture.boxes.append(drawn)
        picture.part_boxes += part_boxes
    wiring = Wiring(picture, overview)
    picture.legend = [*_part_entries(picture), *wiring.draw()]
    wiring.add_missing_links(focus.missing_link for focus in foci if focus.missing_link)


def _tiers(picture: Picture, bands: Sequence[Band]) -> list[int]:
    """Return 0 for a stack or a box that only publishes, 2 for one that only subscribes, and 1 for the others.

    Servers that routes join have 1. Without locations, a box that does both has 2 if others only forward.
    A failover target without clients of its own has the tier of the broker that it backs up.
    """
    with_role = brokers_with_roles(picture)
    with_clients = with_role["publishers"] | with_role["subscribers"]
    for broker, targets in picture.failover.items():
        for brokers in with_role.values():
            if broker in brokers:
                brokers.update(set(targets) - with_clients)
    served = with_role["publishers"] | with_role["subscribers"]
    is_placed = any(any(location) for band in bands for location in band.cells)
    has_middle = not is_placed and any(served.isdisjoint(band.members) for band in bands)
    tiers = []
    for band in bands:
        publishes = not with_role["publishers"].isdisjoint(band.members)
        subscribes = not with_role["subscribers"].isdisjoint(band.members)
        if band.is_routed:
            tiers.append(1)
        elif publishes and band.members[1:]:
            tiers.append(0)
        elif subscribes and has_middle:
            tiers.append(2)
        else:
            tiers.append(1 + subscribes - publishes)
    return tiers


def _part_entries(picture: Picture) -> Iterator[LegendEntry]:
    """Explain the icons of the servers, and of the topics, queues or streams."""
    servers = {part.role: part.noun for part in picture.parts if part.shape == "member"}
    stores = dict.fromkeys(part.noun for part in picture.parts if part.shape != "member")
    for role, noun in servers.items():
        yield LegendEntry(role, _SERVER_MEANINGS[role].format(noun=noun), "", is_icon=True)
    if stores:
        yield LegendEntry("store", f"{', '.join(stores)} × replicas", "", is_icon=True)
    if any(part.note.endswith(ELSEWHERE) for part in picture.parts):
        meaning = f"{ELSEWHERE}: without a placement, the stream may also lie in another cluster of its publishers"
        yield LegendEntry("store", meaning, "", is_icon=True)
