"""Work out what a scenario changes in a reference architecture. The SVG and the page draw the same marks."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.tools.view.affected_brokers import Harm, Tag, harms_of, tag_texts
from momlint.tools.view.connectors import contains
from momlint.tools.view.designs.lettering import width_of
from momlint.tools.view.diagram import DrawnScenario, Picture

if TYPE_CHECKING:
    from momlint.tools.view.connectors import Point

#: The space around the text of a tag, and that between a tag and the border or the name of its box.
_TAG_PADDING, _TAG_MARGIN = 14, 8
#: The distance between the badge of a zone and the upper right corner of its frame.
_BADGE_INSET = 13


class DesignMarks(NamedTuple):
    """The `tags` of the boxes, and indices into the lists of the diagram.

    `frames` are the sites and zones that are down. `parts` are the topics, queues and streams that stop. `failovers`
    has each arrow that clients take, and the end at which they arrive. `badges` has the centre of the sign of each
    failed server, site and zone.
    """

    tags: tuple[Tag, ...] = ()
    frames: tuple[int, ...] = ()
    parts: tuple[int, ...] = ()
    failovers: tuple[tuple[int, str], ...] = ()
    badges: tuple[Point, ...] = ()


def marks_of(picture: Picture, scenario: DrawnScenario) -> DesignMarks:
    """Return the marks of a scenario. Other kinds of diagram have none."""
    if not picture.is_design:
        return DesignMarks()
    stopped = {(store.broker, store.name) for store in scenario.damage.stopped_stores}
    parts = []
    for number, keys in picture.store_keys.items():
        part = picture.parts[number]
        if any((part.broker, name) in stopped for name in (part.id, *keys)):
            parts.append(number)
    frames = tuple(_frames(picture, scenario))
    return DesignMarks(
        tags=(*_box_tags(picture, scenario), *_server_tags(picture, scenario)),
        frames=frames,
        parts=tuple(parts),
        failovers=tuple(_failovers(picture, scenario)),
        badges=tuple(_badges(picture, scenario, frames)),
    )


def _box_tags(picture: Picture, scenario: DrawnScenario) -> Iterator[Tag]:
    """Yield one tag beside the name of each box: the first that applies and has room."""
    harms = harms_of(picture, scenario.damage)
    affected = tuple(broker for harm in harms for broker in harm.brokers)
    candidates = [
        ("", harms),
        ("", [Harm("affected", affected)]),
        ("down", [Harm("down", scenario.brokers)]),
        ("waiting", [Harm("kept waiting", scenario.damage.waiting)]),
        ("target", [Harm("takes over", tuple(target for _, target, _ in scenario.takeover))]),
    ]
    texts = [(kind, tag_texts(picture.boxes, own, counts_all=False)) for kind, own in candidates]
    for number, box in enumerate(picture.boxes):
        name, right = box.label[0], box.x + box.width / 2 - _TAG_MARGIN
        for kind, of_boxes in texts:
            width = _tag_width(of_boxes[number])
            if of_boxes[number] and right - width >= name.x + name.width / 2 + _TAG_MARGIN:
                yield Tag(of_boxes[number], round(right - width / 2, 1), name.y, width, kind)
                break


def _server_tags(picture: Picture, scenario: DrawnScenario) -> Iterator[Tag]:
    """Yield a count on the lower border of each stack of servers that is partly down."""
    for box in picture.part_boxes:
        down = _servers_down(picture, scenario, box.members)
        if 0 < down < len(box.members):
            text = f"{down:,} down"
            yield Tag(text, box.x, box.y + box.height / 2 + 5, _tag_width(text), "down")


def _tag_width(text: str) -> float:
    return round(width_of(text, "note") + _TAG_PADDING, 1)


def _servers_down(picture: Picture, scenario: DrawnScenario, parts: Sequence[int]) -> int:
    servers = (picture.parts[part] for part in parts if picture.parts[part].shape == "member")
    return sum(server.id in scenario.members or server.broker in scenario.brokers for server in servers)


def _badges(picture: Picture, scenario: DrawnScenario, frames: Sequence[int]) -> Iterator[Point]:
    """Yield the signs of failure. That of a site stands for its zones, and that of a cluster for its servers."""
    in_lost_site = []
    for frame in (picture.sites[number] for number in frames):
        left, top, width, _ = frame.frame
        if frame.kind == "site":
            in_lost_site.append(frame.frame)
            yield frame.icons[0].x, frame.icons[0].y
        elif not any(contains(site, frame.frame) for site in in_lost_site):
            yield left + width - _BADGE_INSET, top + _BADGE_INSET
    for box in picture.part_boxes:
        is_down = _servers_down(picture, scenario, box.members) == len(box.members)
        if is_down and picture.parts[box.members[0]].broker not in scenario.brokers:
            yield box.icons[0].x, box.y


def _frames(picture: Picture, scenario: DrawnScenario) -> Iterator[int]:
    """Yield the frames in which nothing runs. The failure of a zone's only server is not that of the zone."""
    named = {*(f"zone {name}" for name in scenario.zones), *(f"site {name}" for name in scenario.sites)}
    brokers = set(scenario.brokers)
    in_lost_site: set[tuple[bool, int]] = set()
    # Each site precedes its zones.
    for number, frame in enumerate(picture.sites):
        has_working_server = _servers_down(picture, scenario, frame.servers) < len(frame.servers)
        if has_working_server or not brokers.issuperset(frame.members):
            continue
        content = {*((False, broker) for broker in frame.members), *((True, part) for part in frame.servers)}
        if frame.name in named or len(content) > 1 or content <= in_lost_site:
            if frame.kind == "site":
                in_lost_site |= content
            yield number


def _failovers(picture: Picture, scenario: DrawnScenario) -> Iterator[tuple[int, str]]:
    for number, arrow in enumerate(picture.failovers):
        tails, heads = picture.boxes[arrow.tail].members, picture.boxes[arrow.head].members
        if any(home in tails and target in heads for home, target, _ in scenario.takeover):
            yield number, "end"
        elif any(home in heads and target in tails for home, target, _ in scenario.takeover):
            yield number, "start"
