"""Place the members of clusters below the flow of messages, with a row for each cluster and a frame for each zone.

Members have no links, so they need no graph layout. All lengths are in pixels.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from momlint.findings.masking import mask
from momlint.tools.view.form import Picture, Zone
from momlint.tools.view.labels import Label, shortened
from momlint.tools.view.shapes import outline
from momlint.tools.view.sheets import DrawnBox, DrawnZone, Sheet

_MARGIN, _GAP, _CAPTION, _BOX_HEIGHT = 24.0, 8.0, 24.0, 26.0
_PADDING = (28, 0)
#: A row continues on a new line before it gets wider than this.
_MAX_WIDTH = 1_000
#: The number of members that stand side by side before those of a zone are stacked.
_SIDE_BY_SIDE = 4


class MemberBox(NamedTuple):
    """The box of one member, or of the surplus members of a large cluster. `parts` has their indices."""

    parts: list[int]
    label: Label


def add_member_rows(picture: Picture, sheet: Sheet, boxes: Sequence[MemberBox]) -> None:
    """Add the boxes and their zones at the bottom of `sheet`, and enlarge it."""
    if not boxes:
        return
    rows: dict[int, dict[Zone | None, list[MemberBox]]] = defaultdict(lambda: defaultdict(list))
    for box in boxes:
        first = picture.parts[box.parts[0]]
        rows[first.broker][first.zone if len(box.parts) == 1 else None].append(box)
    headings = {broker: Label(["members of", shortened(mask(picture.brokers[broker].id))]) for broker in rows}
    heading_width = max(heading.size(_PADDING)[0] for heading in headings.values())
    box_width = max(box.label.size(_PADDING)[0] for box in boxes)
    for broker in sorted(rows, key=lambda broker: picture.brokers[broker].id):
        top = sheet.height
        _add_row(sheet, rows[broker], start=_MARGIN + heading_width, box_width=box_width)
        sheet.headings += headings[broker].placed((round(_MARGIN + heading_width / 2, 1), (top + sheet.height) / 2))
        sheet.height = round(sheet.height + 2 * _GAP, 1)


def _add_row(sheet: Sheet, zones: dict[Zone | None, list[MemberBox]], *, start: float, box_width: float) -> None:
    """Add the members of one cluster. `start` is the left edge of the first zone."""
    most_lines = math.ceil(sum(map(len, zones.values())) / _SIDE_BY_SIDE)
    inset = _CAPTION if any(zones) else _GAP
    left, top = start, sheet.height
    for zone in sorted(zones, key=lambda zone: (zone is None, zone.caption if zone else "")):
        boxes, caption = zones[zone], Label([shortened(zone.caption) if zone else ""])
        columns = math.ceil(len(boxes) / most_lines)
        width = round(max(columns * (box_width + _GAP) + _GAP, caption.size(_PADDING)[0]), 1)
        height = inset + math.ceil(len(boxes) / columns) * (_BOX_HEIGHT + _GAP)
        if left > start and left + width > _MAX_WIDTH:
            left, top = start, sheet.height + _GAP
        for position, box in enumerate(boxes):
            line, column = divmod(position, columns)
            x = round(left + _GAP + column * (box_width + _GAP) + box_width / 2, 1)
            y = round(top + inset + line * (_BOX_HEIGHT + _GAP) + _BOX_HEIGHT / 2, 1)
            path = outline("member", (x, y), (box_width, _BOX_HEIGHT))
            sheet.part_boxes.append(DrawnBox(box.parts, x, y, box_width, _BOX_HEIGHT, box.label.placed((x, y)), path))
        if zone is not None:
            members = [part for box in boxes for part in box.parts]
            label = caption.placed((round(left + width / 2, 1), top + _CAPTION / 2))
            sheet.zones.append(DrawnZone(members, (round(left, 1), top, width, height), label, zone.is_fixed))
        sheet.width = max(sheet.width, round(left + width + _MARGIN, 1))
        sheet.height = max(sheet.height, top + height)
        left += width + 2 * _GAP
