"""Choose how much detail a diagram shows, and lay it out.

A diagram shows every broker if that is clear. Otherwise it is an overview, at the finest *level* that is clear. A level
lists the broker sets that are opened.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from momlint.tools.view.arranging import MAX_PARTS, Arrangement, CaseArrangement, OverviewArrangement
from momlint.tools.view.connectors import crossings
from momlint.tools.view.designs.grid import draw_design
from momlint.tools.view.diagram import Focus, Picture
from momlint.tools.view.grouping import groups
from momlint.tools.view.layout import CASE_HEIGHT, HEIGHT, MAX_ROUTED, DiagramLayout
from momlint.tools.view.overview import MAX_BOXES, MAX_VALUES, Overview
from momlint.tools.view.sheets import Sheet

#: A diagram opens with all brokers expanded if it then has at most this many boxes, apart from cluster members.
_FEW_BOXES = 40
#: The layouts that expand one broker each have this many boxes and links in total.
_MAX_EXPANDED = 2_000
#: A diagram with at most this many boxes keeps its layers and labels, even if it then needs more than one screen.
_NEVER_COMPACT = 8
#: A diagram with more boxes has no room for their roles.
_MAX_WITH_ROLES = 24
#: An entry that is divided among more stacks than this is drawn as one line instead.
_MAX_LABELS_OF_ENTRY = 3


class _Limits(NamedTuple):
    """The most lines, different labels of lines and crossings in a clear layout."""

    lines: int
    labels: int
    crossings: int


_OF_BROKERS = _Limits(lines=16, labels=10, crossings=1)
_OF_OVERVIEW = _Limits(lines=24, labels=10, crossings=4)
#: The frames of sites order the picture, so it can have more lines.
_OF_SITES = _Limits(lines=40, labels=10, crossings=4)


def arrange(picture: Picture, foci: Sequence[Focus]) -> None:
    """Lay out `picture`. Add a layout for each way to expand its brokers, or in an overview for each of the `foci`."""
    if not picture.brokers:
        return
    if picture.is_design:
        draw_design(picture, foci)
        return
    brokers, links = groups(picture)
    height = CASE_HEIGHT if foci else HEIGHT
    if picture.broker_sets and not _shows_brokers(picture, brokers, links, height):
        _add_notes(picture, _fill_overview(picture, height))
        picture.case_sheets = {focus: case_sheet(picture, focus) for focus in dict.fromkeys(foci)}
        return
    picture.broker_sets.clear()
    may_compact = len(brokers) > _NEVER_COMPACT and not picture.clients and not picture.parts
    for shows_roles in _role_choices(picture, len(brokers)):
        picture.shows_roles = shows_roles
        arrangement = Arrangement(picture, brokers, links, ())
        layout = arrangement.fill(picture, height, may_compact=may_compact and not shows_roles)
        if layout.fits(height):
            break
    _add_notes(picture, layout)
    if layout.routed:
        _add_expansions(picture, brokers, links, layout)


def _role_choices(picture: Picture, boxes: int) -> tuple[bool, ...]:
    """Return the values of `Picture.shows_roles` to try until a layout fits. Drawn clients show the roles already."""
    has_roles = bool(picture.roles or picture.failover) and not picture.clients
    return (True, False) if has_roles and boxes <= _MAX_WITH_ROLES else (False,)


def case_sheet(picture: Picture, focus: Focus) -> Sheet:
    """Return the layout of an overview in which the brokers of a `focus` have a box each."""
    if focus in picture.case_sheets:
        return picture.case_sheets[focus]
    sheet = Sheet(opened_sets=picture.opened_sets)
    CaseArrangement(picture, Overview(picture, picture.opened_sets, focus)).fill(sheet, CASE_HEIGHT)
    return sheet


def _shows_brokers(picture: Picture, brokers: list[list[int]], links: list[list[int]], height: float) -> bool:
    """Return whether a diagram does without an overview: it is clear as it is, or any stack would hide its links."""
    if len(links) <= _OF_BROKERS.lines and len(brokers) == len(picture.brokers) <= MAX_BOXES:
        sheet = Sheet()
        layout = Arrangement(picture, brokers, links, ()).fill(sheet, height)
        if not layout.routed or _is_clear(sheet, layout, _OF_BROKERS, height):
            return True
    return not _levels(picture)


def _levels(picture: Picture) -> list[tuple[int, ...]]:
    """Return the useful levels, from fine to coarse. Each opens some outermost sets that have few parts."""
    sets = picture.broker_sets
    few = [number for number, brokers in enumerate(sets) if brokers.parent < 0 and brokers.parts <= MAX_VALUES]
    sites = [number for number, brokers in enumerate(sets) if brokers.is_site]
    if sites:
        return [tuple(sites), ()]
    of_stacks = [number for number in few if sets[number].parts < len(sets[number].members)]
    of_brokers = [number for number in few if number not in of_stacks]
    levels = [*dict.fromkeys(map(tuple, (few, of_stacks, of_brokers, ())))]
    if len(picture.brokers) > MAX_BOXES:
        return levels
    return [level for level in levels if Overview(picture, level, Focus()).is_useful()]


def _fill_overview(picture: Picture, height: float) -> DiagramLayout:
    """Lay out the first level that is clear. If none is, the last one gives up labels until it fits."""
    levels = _levels(picture)
    for level in levels:
        picture.opened_sets = level
        overview = Overview(picture, level, Focus())
        limits = _OF_SITES if level and picture.broker_sets[level[0]].is_site else _OF_OVERVIEW
        if level != levels[-1] and len(overview.between) > limits.lines:
            continue
        for shows_roles in _role_choices(picture, len(overview.boxes)):
            picture.shows_roles = shows_roles
            layout = OverviewArrangement(picture, overview, is_brief=False).fill(picture, height)
            if layout.fits(height):
                break
        if _is_clear(picture, layout, limits, height) and not _repeats_entry(picture):
            return layout
    if layout.fits(height):
        return layout
    picture.is_brief = True
    return OverviewArrangement(picture, overview, is_brief=True).fill(picture, height, may_compact=True)


def _is_clear(sheet: Sheet, layout: DiagramLayout, limits: _Limits, height: float) -> bool:
    # Equal labels are read only once.
    labels = {tuple(line.text for line in connector.label) for connector in sheet.connectors if connector.label}
    return layout.fits(height) and len(labels) <= limits.labels and crossings(layout.paths) <= limits.crossings


def _repeats_entry(picture: Picture) -> bool:
    """Return whether one entry of a large estate has so many labels that a coarser level is clearer."""
    if len(picture.brokers) <= MAX_BOXES:
        return False
    labelled = (picture.links[connector.members[0]] for connector in picture.connectors if connector.label)
    labels = Counter(link.entry for link in labelled if link.kind != "standby")
    return any(count > _MAX_LABELS_OF_ENTRY for count in labels.values())


def _add_expansions(picture: Picture, brokers: list[list[int]], links: list[list[int]], layout: DiagramLayout) -> None:
    """Add the layouts that show the parts of brokers, and choose the one that the diagram opens with."""
    sizes = Counter(part.broker for part in picture.parts)
    expandable = [members[0] for members in brokers if len(members) == 1 and members[0] in sizes]
    parts = sum(sizes[broker] for broker in expandable)
    # One layout expands all brokers if their parts fit. Each of the others expands one broker.
    choices: list[tuple[int, ...]] = []
    if len(expandable) > 1 and parts <= MAX_PARTS:
        choices.append(tuple(expandable))
    size = len(layout.centres) + len(layout.paths)
    max_layouts = max(1, _MAX_EXPANDED // (size + MAX_PARTS))
    choices += [(broker,) for broker in expandable[:max_layouts]]
    for expanded in choices:
        sheet = Sheet(expanded=expanded)
        if Arrangement(picture, brokers, links, expanded).fill(sheet, HEIGHT).routed:
            picture.expansions.append(sheet)
    cluster_members = sum(part.shape == "member" and part.broker in expandable for part in picture.parts)
    if picture.expansions and len(layout.centres) + parts - cluster_members <= _FEW_BOXES:
        picture.first_expansion = 0
    else:
        at_fault = {part.broker for part in picture.parts if part.fault == "fault"}
        showing = (number for number, drawn in enumerate(picture.expansions) if at_fault.intersection(drawn.expanded))
        picture.first_expansion = next(showing, None)


def _add_notes(picture: Picture, layout: DiagramLayout) -> None:
    if picture.warning:
        picture.notes.append(picture.warning)
    elif not layout.routed:
        picture.notes.append(
            f"The diagram has more than {MAX_ROUTED} brokers or links, so its links are straight and have no labels."
        )
    elif layout.lacks_labels:
        picture.notes.append("Some links have no room for a label. Select a link to see its filters and latency.")
