"""Work out what a scenario changes in a reference architecture. The SVG and the page draw the same marks."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from momlint.tools.view.damage import Harm, Tag, harms_of, tag_texts, tag_width
from momlint.tools.view.designs.bands import TAG_ROOM
from momlint.tools.view.form import DrawnScenario, Picture


class DesignMarks(NamedTuple):
    """The `tags` of the boxes, and indices into the lists of the diagram.

    `frames` are the sites and zones that are down. `parts` are the topics, queues and streams that stop. `failovers`
    has each arrow that clients take, and the end at which they arrive.
    """

    tags: tuple[Tag, ...] = ()
    frames: tuple[int, ...] = ()
    parts: tuple[int, ...] = ()
    failovers: tuple[tuple[int, str], ...] = ()


def marks_of(picture: Picture, scenario: DrawnScenario) -> DesignMarks:
    """Return the marks of a scenario. Other kinds of diagram have none."""
    if not picture.is_design:
        return DesignMarks()
    stopped = {(store.broker, store.name) for store in scenario.damage.stopped_stores}
    parts = []
    for number, part in enumerate(picture.parts):
        if part.shape != "member" and (part.broker, part.id) in stopped:
            parts.append(number)
    return DesignMarks(
        tuple(_tags(picture, scenario)),
        tuple(_frames(picture, scenario)),
        tuple(parts),
        tuple(_failovers(picture, scenario)),
    )


def _tags(picture: Picture, scenario: DrawnScenario) -> Iterator[Tag]:
    """Yield one tag beside the name of each box that is affected, is down or takes over clients."""
    harms = harms_of(picture, scenario.damage)
    down = [Harm("down", scenario.brokers)]
    targets = [Harm("takes over", tuple(target for _, target, _ in scenario.takeover))]
    affected = [Harm("affected", tuple(broker for harm in harms for broker in harm.brokers))]
    candidates = [(kind, tag_texts(picture.boxes, own)) for kind, own in (("", harms), ("", affected))]
    candidates += [("down", tag_texts(picture.boxes, down)), ("target", tag_texts(picture.boxes, targets))]
    for number, box in enumerate(picture.boxes):
        for kind, texts in candidates:
            if texts[number] and (width := tag_width(texts[number])) <= TAG_ROOM + 4:
                x, y = box.x + box.width / 2 - 8 - width / 2, box.y - box.height / 2 + 16
                yield Tag(texts[number], round(x, 1), round(y, 1), width, kind)
                break


def _frames(picture: Picture, scenario: DrawnScenario) -> Iterator[int]:
    """Yield the frames in which nothing runs. The failure of a zone's only server is not that of the zone."""
    named = {*(f"zone {name}" for name in scenario.zones), *(f"site {name}" for name in scenario.sites)}
    brokers, members = set(scenario.brokers), set(scenario.members)
    in_lost_site: set[tuple[bool, int]] = set()
    # Each site precedes its zones.
    for number, frame in enumerate(picture.sites):
        if not (brokers.issuperset(frame.members) and all(picture.parts[part].id in members for part in frame.servers)):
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
