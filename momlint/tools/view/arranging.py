"""Turn the brokers, links, clients and parts of a diagram into labelled shapes with positions.

A *part* is an exchange, queue, topic or cluster member inside a broker. An *expanded* broker shows its parts.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.tools.view.clients import client_groups
from momlint.tools.view.compact import lay_out_compactly
from momlint.tools.view.form import (
    ClientConnector,
    ClientLink,
    DrawnBox,
    DrawnConnector,
    DrawnZone,
    Focus,
    Picture,
    Shape,
    Sheet,
)
from momlint.tools.view.grouping import FEW_BROKERS, common_text, framed_sites, groups
from momlint.tools.view.labels import MAX_LINES, Label, fitting_characters, label_of, shortened
from momlint.tools.view.layout import FRAME_MARGIN, MAX_ROUTED, DiagramLayout, Edge, Point, lay_out, on_circle
from momlint.tools.view.member_rows import MemberBox, add_member_rows
from momlint.tools.view.overview import Overview, first_values
from momlint.tools.view.shapes import extra_width, legend_of, outline

_BOX_PADDING, _LINK_PADDING = (22, 12), (8, 4)
#: The space between the frame of a site and its boxes. The caption stands in it.
_SITE_MARGIN = 26
#: A diagram opens with all brokers expanded if it then has at most this many boxes, apart from cluster members.
_FEW_BOXES = 40
#: A layout shows this many parts at most. The others of each shape share a box.
_MAX_PARTS = 60
#: The layouts that expand one broker each have this many boxes and links in total.
_MAX_EXPANDED = 2_000


class _Node(NamedTuple):
    """A box before layout. `members` are the indices of the brokers, clients or parts that it stands for."""

    members: list[int]
    label: Label
    shape: Shape
    noun: str


class _Line(NamedTuple):
    """A connector between the nodes with two indices. The last two fields are as in `Edge`."""

    members: list[int]
    tail: int
    head: int
    label: Label
    is_directed: bool = False
    is_reversed: bool = False


def arrange(picture: Picture, focus: Focus) -> None:
    """Lay out `picture`, and add a layout for each way to expand its brokers. Only an overview uses `focus`."""
    if not picture.brokers:
        return
    if picture.broker_sets:
        _add_notes(picture, arrange_overview(picture, picture, focus))
        return
    brokers, links = groups(picture)
    is_large = len(picture.brokers) > FEW_BROKERS and not picture.clients and not picture.parts
    layout = _Arrangement(picture, brokers, links, ()).fill(picture, may_compact=is_large)
    _add_notes(picture, layout)
    sizes = Counter(part.broker for part in picture.parts)
    expandable = [members[0] for members in brokers if len(members) == 1 and members[0] in sizes and layout.routed]
    parts = sum(sizes[broker] for broker in expandable)
    # One layout expands all brokers if their parts fit. Each of the others expands one broker.
    choices: list[tuple[int, ...]] = []
    if len(expandable) > 1 and parts <= _MAX_PARTS:
        choices.append(tuple(expandable))
    size = len(layout.centres) + len(layout.paths)
    max_layouts = max(1, _MAX_EXPANDED // (size + _MAX_PARTS))
    choices += [(broker,) for broker in expandable[:max_layouts]]
    for expanded in choices:
        sheet = Sheet(expanded=expanded)
        if _Arrangement(picture, brokers, links, expanded).fill(sheet).routed:
            picture.expansions.append(sheet)
    cluster_members = sum(part.shape == "member" and part.broker in expandable for part in picture.parts)
    if picture.expansions and len(layout.centres) + parts - cluster_members <= _FEW_BOXES:
        picture.first_expansion = 0
    else:
        at_fault = {part.broker for part in picture.parts if part.fault == "fault"}
        showing = (number for number, drawn in enumerate(picture.expansions) if at_fault.intersection(drawn.expanded))
        picture.first_expansion = next(showing, None)


def arrange_overview(picture: Picture, sheet: Sheet, focus: Focus) -> DiagramLayout:
    """Fill `sheet` with the most detailed overview that is readable."""
    by_entry = Overview(picture, (), focus)
    choices = [(by_entry, False), (by_entry, True)]
    if opened := first_values(picture):
        choices.insert(0, (Overview(picture, opened, focus), False))
    for overview, is_brief in choices:
        layout = _OverviewArrangement(picture, overview, is_brief=is_brief).fill(sheet, may_compact=is_brief)
        if layout.is_readable:
            break
    sheet.opened_sets = () if overview is by_entry else opened
    for line in filter(overview.is_inside, overview.lines):
        box = next(box for box in sheet.boxes if picture.links[line[0]].tail in box.members)
        loop = f"M{box.x + box.width / 2 - 12:.1f} {box.y - box.height / 2:.1f}a12 12 0 1 1 12 12"
        sheet.connectors.append(DrawnConnector(line, loop))
    return layout


def _add_notes(picture: Picture, layout: DiagramLayout) -> None:
    if picture.warning:
        picture.notes.append(picture.warning)
    elif not layout.routed:
        picture.notes.append(
            f"The diagram has more than {MAX_ROUTED} brokers or links, so its links are straight and have no labels."
        )
    elif layout.lacks_labels:
        picture.notes.append("Some links have no room for a label. Select a link to see its filters and latency.")


class _Arrangement:
    """The nodes and lines of one layout. The nodes of brokers come first, and then those of clients and parts."""

    def __init__(
        self, picture: Picture, brokers: list[list[int]], links: list[list[int]], expanded: Sequence[int]
    ) -> None:
        self._picture, self._expanded = picture, expanded
        self._box_of = {member: box for box, members in enumerate(brokers) for member in members}
        self._parts_at: dict[int, list[int]] = defaultdict(list)
        for number, part in enumerate(picture.parts):
            self._parts_at[part.broker].append(number)
        self._brokers = [*map(self._broker_node, brokers)]
        self._clients = [*map(self._client_node, client_groups(picture, self._box_of))]
        inner = [node for broker in expanded for node in self._part_nodes(broker)]
        self._parts = [node for node in inner if node.shape != "member"]
        self._members = [node for node in inner if node.shape == "member"]
        numbered = enumerate(self._parts, len(self._brokers) + len(self._clients))
        self._part_box = {member: box for box, node in numbered for member in node.members}
        self._broker_at = {box: picture.parts[part].broker for part, box in self._part_box.items()}
        self._links = [*map(self._link_line, links)]
        #: The boxes in each site. Frames cannot overlap, so a layout with expanded brokers shows no sites.
        self._sites: dict[str, list[int]] = defaultdict(list)
        framed = set() if expanded else framed_sites(picture)
        for box, members in enumerate(brokers):
            site, *other_sites = {picture.brokers[member].site for member in members}
            if site in framed and not other_sites:
                self._sites[site].append(box)

    def fill(self, sheet: Sheet, *, may_compact: bool = False) -> DiagramLayout:
        """Set the shapes and the size of `sheet`. With `may_compact`, give up frames and labels to stay readable."""
        picture, uses, bindings = self._picture, self._uses(), self._bindings()
        nodes = [*self._brokers, *self._clients, *self._parts]
        lines = [*self._links, *(line for line, _ in uses), *bindings]
        sizes = tuple(node.label.size((_BOX_PADDING[0] + extra_width(node.shape), _BOX_PADDING[1])) for node in nodes)
        edges = (*map(_edge, lines), *self._ties([line for line, _ in uses]))
        layout = self._lay_out(sizes, edges)
        if may_compact and layout.routed and not layout.is_readable:
            layout = lay_out_compactly(sizes, edges) or layout
        boxes = (
            DrawnBox(node.members, *centre, *size, node.label.placed(centre), outline(node.shape, centre, size))
            for node, centre, size in zip(nodes, layout.centres, sizes, strict=True)
        )
        connectors = map(_connector, lines, layout.paths, layout.labels)
        sheet.width, sheet.height = layout.width, layout.height
        sheet.sites = [*map(self._site_frame, self._sites, layout.frames)]
        sheet.frames = () if self._sites else layout.frames
        # Each list takes its share from the two iterators, in the order of `nodes` and `lines`.
        sheet.boxes = [*islice(boxes, len(self._brokers))]
        sheet.client_boxes = [*islice(boxes, len(self._clients))]
        sheet.part_boxes = [*boxes]
        sheet.connectors = [*islice(connectors, len(self._links))]
        sheet.client_connectors = [_client_connector(next(connectors), client_links) for _, client_links in uses]
        sheet.part_connectors = [*connectors]
        add_member_rows(picture, sheet, [MemberBox(node.members, node.label) for node in self._members])
        kinds = [picture.links[line.members[0]].kind for line in self._links]
        kinds += (picture.part_links[line.members[0]].kind for line in bindings)
        kinds += ("standby" for shape in sheet.client_connectors if shape.is_standby)
        sheet.legend = legend_of(((node.shape, node.noun) for node in (*nodes, *self._members)), kinds)
        return layout

    def _lay_out(self, sizes: tuple[Point, ...], edges: tuple[Edge, ...]) -> DiagramLayout:
        inside: dict[int, list[int]] = defaultdict(list)
        for box, broker in self._broker_at.items():
            inside[broker].append(box)
        frames = tuple((self._box_of[broker], *boxes) for broker, boxes in inside.items())
        if self._sites:
            frames = tuple(map(tuple, self._sites.values()))
        try:
            return lay_out(sizes, edges, frames, _SITE_MARGIN if self._sites else FRAME_MARGIN)
        except ImportError as error:
            # The Linux wheels link to system libraries that minimal container images lack.
            self._picture.warning = (
                f"Graphviz cannot be loaded ({error}), so links have no labels and can overlap. "
                "On Debian or Ubuntu, install libexpat1, libglib2.0-0, libxext6 and libxrender1."
            )
            return on_circle(sizes, edges)

    def _site_frame(self, site: str, frame: tuple[float, float, float, float]) -> DrawnZone:
        left, top, width, _ = frame
        caption = Label([shortened(site, fitting_characters(width - _BOX_PADDING[0]))])
        # Links mostly enter a frame at its middle, so the caption stands in the corner.
        centre = round(left + caption.size(_BOX_PADDING)[0] / 2, 1), round(top + _SITE_MARGIN / 2, 1)
        members = [member for box in self._sites[site] for member in self._brokers[box].members]
        return DrawnZone(members, frame, caption.placed(centre), is_fixed=True)

    def _broker_node(self, members: list[int]) -> _Node:
        """Return the node for one broker, or for a group of `members`.

        The label counts the brokers of a group, or the parts of a single broker that is not expanded.
        """
        picture, first = self._picture, self._picture.brokers[members[0]]
        lines = [shortened(common_text([mask(picture.brokers[member].id) for member in members]))]
        if len(members) > 1:
            plural = picture.noun.plural if first.noun == picture.noun.singular else f"× {first.noun}"
            lines.append(f"{len(members):,} {'sites' if picture.kind == 'sites' else plural}")
        elif members[0] not in self._expanded and members[0] in self._parts_at:
            shapes = Counter(picture.parts[part].shape for part in self._parts_at[members[0]])
            lines.append(", ".join(counted(count, shape) for shape, count in shapes.items()))
        elif members[0] in self._expanded and first.product.lower() not in ("", first.id.lower()):
            lines.append(f"({first.product})")
        if first.zone and len(members) == 1:
            lines.append(shortened(f"({first.zone})"))
        if first.external:
            lines.append("(external)")
        return _Node(members, Label(lines), first.shape, "cluster member" if first.shape == "member" else first.noun)

    def _client_node(self, members: list[int]) -> _Node:
        clients = self._picture.clients
        lines = [shortened(clients[member].id) for member in members[: MAX_LINES - 1]]
        if len(members) > 1:
            more = ["…"] if len(members) > len(lines) else []
            lines = [f"{len(members):,} {clients[members[0]].state} clients", *lines, *more]
        return _Node(members, Label(lines), "client", "client")

    def _part_nodes(self, broker: int) -> Iterator[_Node]:
        """Yield a node for each part of a broker. If they are many, those at fault and the exchanges come first."""
        parts, prefix = self._picture.parts, f"{self._picture.brokers[broker].id}/"
        ordered = sorted(
            self._parts_at[broker], key=lambda part: (not parts[part].fault, parts[part].shape != "exchange")
        )
        boxes = [[number] for number in sorted(ordered[:_MAX_PARTS])]
        others: dict[Shape, list[int]] = defaultdict(list)
        for number in ordered[_MAX_PARTS:]:
            others[parts[number].shape].append(number)
        for members in (*boxes, *others.values()):
            first = parts[members[0]]
            text = f"{len(members):,} more {first.shape}s" if members[1:] else shortened(first.id.removeprefix(prefix))
            lines = [text, first.note] if first.note and len(members) == 1 else [text]
            noun = "cluster member" if first.shape == "member" else first.shape
            yield _Node(members, Label(lines), first.shape, noun)

    def _link_line(self, members: list[int]) -> _Line:
        links = [self._picture.links[member] for member in members]
        texts = [*map(common_text, zip(*(link.filters for link in links), strict=False))]
        faulty = {texts[row] for link in links for row in link.faulty if row < len(texts)}
        if all(link.latency for link in links):
            texts.append(common_text([link.latency for link in links]))
        first = links[0]
        # Messages pass through managed resources in one direction, which the layout can follow.
        is_directed = self._picture.brokers[first.tail].shape not in ("broker", "member")
        return _Line(members, self._box_of[first.tail], self._box_of[first.head], label_of(texts, faulty), is_directed)

    def _uses(self) -> list[tuple[_Line, list[ClientLink]]]:
        """Group the connections of clients by the boxes at their ends."""
        numbered = enumerate(self._clients, len(self._brokers))
        client_box = {member: box for box, node in numbered for member in node.members}
        parts = self._picture.parts
        named = {(parts[part].broker, parts[part].shape, parts[part].id): box for part, box in self._part_box.items()}
        grouped: dict[tuple[int, int], list[ClientLink]] = defaultdict(list)
        for link in self._picture.client_links:
            for box, part_link in _by_part(link, named):
                grouped[client_box[link.client], self._box_of[link.broker] if box is None else box].append(part_link)
        uses = []
        for (tail, head), links in grouped.items():
            names = [name for link in links for name in link.names]
            label = label_of(names, {name for link in links for name in link.faulty})
            line = _Line([link.client for link in links], tail, head, label)
            # Around expanded brokers, a subscriber is drawn after the box that it reads, and any other client before.
            is_subscriber = any(link.gets for link in links) and not any(link.sends for link in links)
            is_known = any(link.sends or link.gets for link in links)
            if links[0].broker in self._expanded and (is_known or head not in self._broker_at):
                line = line._replace(is_directed=True, is_reversed=is_subscriber)
            uses.append((line, links))
        return uses

    def _bindings(self) -> list[_Line]:
        """Group the links between visible parts by the boxes at their ends, and by their kind."""
        links = self._picture.part_links
        grouped: dict[tuple[int, int, str], list[int]] = defaultdict(list)
        # A line takes the colour of its first member.
        for number, link in sorted(enumerate(links), key=lambda numbered: not numbered[1].fault):
            if link.tail in self._part_box and self._part_box[link.tail] != self._part_box[link.head]:
                grouped[self._part_box[link.tail], self._part_box[link.head], link.kind].append(number)
        return [
            _Line(
                members,
                tail,
                head,
                label_of([key for member in members for key in links[member].keys]),
                is_directed=True,
            )
            for (tail, head, _), members in grouped.items()
        ]

    def _ties(self, uses: Sequence[_Line]) -> Iterator[Edge]:
        """Yield undrawn edges that leave a layer for each client between two parts of one broker.

        Graphviz assigns the layers inside a frame without regard to the links that leave it.
        """
        directed = [line for line in uses if line.is_directed and line.head in self._broker_at]
        read_by = {line.tail: line.head for line in directed if line.is_reversed}
        written_by = {line.tail: line.head for line in directed if not line.is_reversed}
        steps = {(read, written_by[client]) for client, read in read_by.items() if client in written_by}
        for read, written in sorted(steps):
            if self._broker_at[read] == self._broker_at[written] and (written, read) not in steps:
                yield Edge(read, written, is_directed=True, layers=2)


class _OverviewArrangement(_Arrangement):
    """The nodes and lines of an overview, without the links inside its boxes."""

    def __init__(self, picture: Picture, overview: Overview, *, is_brief: bool) -> None:
        self._overview, self._is_brief = overview, is_brief
        between = [line for line in overview.lines if not overview.is_inside(line)]
        super().__init__(picture, [box.members for box in overview.boxes], between, ())
        # A frame must hold all the brokers of its site.
        sizes = Counter(broker.site for broker in picture.brokers)
        for site, boxes in [*self._sites.items()]:
            if sum(len(overview.boxes[box].members) for box in boxes) < sizes[site]:
                del self._sites[site]

    def _broker_node(self, members: list[int]) -> _Node:
        node = super()._broker_node(members[:1])
        if len(members) == 1:
            return node
        return node._replace(members=members, label=self._overview.box_label(self._box_of[members[0]]))

    def _link_line(self, members: list[int]) -> _Line:
        label = self._overview.line_label(members, is_brief=self._is_brief)
        return super()._link_line(members[:1])._replace(members=members, label=label)


def _by_part(link: ClientLink, boxes: dict[tuple[int, Shape, str], int]) -> Iterator[tuple[int | None, ClientLink]]:
    """Divide the connection of a client among the boxes of the parts that it uses. None stands for the broker."""
    by_name: dict[tuple[str, str], int] = {
        (kind, name): box for (broker, kind, name), box in boxes.items() if broker == link.broker
    }
    drawn = [use for use in link.uses if (use.kind, use.name) in by_name]
    for use in drawn:
        faulty = tuple(name for name in link.faulty if name == use.label)
        part_link = link._replace(
            sends=use.direction == "writes", gets=use.direction == "reads", names=faulty, faulty=faulty
        )
        yield by_name[use.kind, use.name], part_link
    rest = [use for use in link.uses if use not in drawn and (use.kind != "group" or use.label in link.faulty)]
    if not drawn:
        yield None, link
    elif rest:
        directions = {use.direction for use in rest}
        names = tuple(use.label for use in rest)
        yield None, link._replace(sends="writes" in directions, gets="reads" in directions, names=names)


def _edge(line: _Line) -> Edge:
    size = line.label.size(_LINK_PADDING) if line.label.lines else None
    return Edge(line.tail, line.head, size, is_directed=line.is_directed, is_reversed=line.is_reversed)


def _connector(line: _Line, path: str, centre: Point | None) -> DrawnConnector:
    if centre is None:
        return DrawnConnector(line.members, path)
    width, height = line.label.size(_LINK_PADDING)
    frame = round(centre[0] - width / 2, 1), round(centre[1] - height / 2, 1), width, height
    return DrawnConnector(line.members, path, line.label.placed(centre), frame)


def _client_connector(connector: DrawnConnector, links: Sequence[ClientLink]) -> ClientConnector:
    state = next((link.state for link in links if link.state == "broken"), links[0].state)
    return ClientConnector(
        connector,
        sends=any(link.sends for link in links),
        gets=any(link.gets for link in links),
        state=state,
        brokers=tuple(sorted({link.broker for link in links})),
        is_standby=all(link.is_standby for link in links),
    )
