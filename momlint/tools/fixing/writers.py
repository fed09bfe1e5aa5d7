"""Turns a fix into text patches, with the writer of the file's format. Start with `writer_for`.

`TopologyWriter` edits the links, filters and hop limits of a bridged topology file, and `CsvRows` edits recovery routes
and preserves the unchanged cells. Each product has its own writer in `momlint.readers.products`.

An `EditSite` locates an edit by its key path: ``("links", 2)`` is the third link, and ``("links", 2, "topics", 0)`` is
its first filter. The `children` of a mapping alternate between keys and values. The methods raise `Unpatchable` if the
text cannot be edited safely. A *short* link is written as ``[a, b]``, or only in ``neighbours``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from momlint.base.loading import load
from momlint.model.recovery.csv import column_names
from momlint.model.topology.resolved import Link
from momlint.model.topology.rewriting import NewRow, Rewriting, parallel_links, route_of
from momlint.readers.products.registry import PRODUCTS
from momlint.source.csv_text import cell_ranges, find_header
from momlint.source.patching import Patches, Unpatchable, has_comment
from momlint.source.quoting import cell_name, split_names, yaml_name
from momlint.source.writer import EditSite, Writer
from momlint.source.yaml_nodes import Document, MappingNode, Node, ScalarNode, SequenceNode

__all__ = ["Writer", "kind_in", "writer_for"]

_COLUMNS = ("broker", "to", "via", "colours")
#: The separator between names in a cell.
_BETWEEN = re.compile(r"[\s;,|]+")


def writer_for(rewriting: Rewriting, file: str) -> Writer:
    """Return the writer for a file, or raise `Unpatchable` if its format has none."""
    kind = kind_in(rewriting, file)
    if kind is None:
        return TopologyWriter(rewriting.patches(file), rewriting)
    reference = PRODUCTS[kind].writer if kind in PRODUCTS else None  # An embedded text has the kind of its packaging.
    if kind in ("compose", "kubernetes"):
        raise Unpatchable(f"momlint cannot edit {kind} files, except to correct a host, a port or a name")
    if reference is None:
        raise Unpatchable(f"momlint cannot edit {kind} files")
    writer: Writer = load(reference)(rewriting.patches(file))
    return writer


def kind_in(rewriting: Rewriting, file: str) -> str | None:
    """Return the broker product of a file or its includer, or None for a topology file."""
    return rewriting.loaded.kinds.get(file)


class _Cell(NamedTuple):
    """A cell's range in its line, including quotes, and its unquoted text."""

    start: int
    end: int
    text: str


class CsvRows:
    """Edits the routes of one CSV file. Lines count from 1. Methods raise `Unpatchable` if an edit is impossible."""

    def __init__(self, patches: Patches) -> None:
        self.patches = patches
        header, self.delimiter = find_header(patches.text.lines, ("broker",))
        self.columns = column_names(cell.text for cell in self._cells(patches.text.line(header)))
        if not set(_COLUMNS[:3]) <= set(self.columns):
            raise Unpatchable("the CSV file has no header with `broker`, `to` and `via`")

    def change(self, line: int, via: str | None, colours: Mapping[str, bool], order: Sequence[str]) -> None:
        """Change the next hop (unless `via` is None) and the colours of a route.

        `colours` maps each colour to True to add it or False to remove it. `order` lists all colours in order.
        """
        cells = self._row(line)
        if via is not None:
            self._put(line, cells[self.columns.index("via")], cell_name(via))
        if not colours:
            return
        # A route lists either its colours or its exceptions. Adding a colour removes an exception.
        inverted = "except" in self.columns and bool(cells[self.columns.index("except")].text.strip())
        cell = cells[self.columns.index("except" if inverted else "colours")]
        added = [name for name, holds in colours.items() if holds != inverted]
        taken = {name for name, holds in colours.items() if holds == inverted}
        rank = {name: number for number, name in enumerate(order)}
        names = [name for name in split_names(cell.text) if name not in taken]
        for name in sorted(added, key=rank.__getitem__):
            before = [index for index, other in enumerate(names) if rank.get(other, -1) < rank[name]]
            names.insert(max(before, default=-1) + 1, name)
        # Keep the separator and the brackets of the cell.
        between = _BETWEEN.search(cell.text.strip(" []"))
        text = (between[0] if between and '"' not in cell.text else " ").join(map(cell_name, names))
        self._put(line, cell, f"[{text}]" if cell.text.strip().startswith("[") else text)

    def remove(self, line: int) -> None:
        """Remove the route on a line."""
        self._row(line)
        self.patches.put(self.patches.index(line - 1, 0), self.patches.index(line, 0), "")

    def add(self, row: NewRow, after: int) -> None:
        """Insert a route after line `after`."""
        names = {"broker": row.location, "to": row.to, "via": row.via}
        cells = {name: cell_name(text) for name, text in names.items()}
        cells["colours"] = " ".join(map(cell_name, row.colours))
        if "colours" not in self.columns:
            raise Unpatchable("the CSV file has no `colours` column")
        text = self.delimiter.join(self._quoted(cells.get(name, "")) for name in self.columns)
        self.patches.insert_line(after - 1, text)

    def _put(self, line: int, cell: _Cell, text: str) -> None:
        self.patches.put(
            self.patches.index(line - 1, cell.start), self.patches.index(line - 1, cell.end), self._quoted(text)
        )

    def _quoted(self, text: str) -> str:
        if self.delimiter in text or '"' in text:
            doubled = text.replace('"', '""')
            return f'"{doubled}"'
        return text

    def _row(self, line: int) -> list[_Cell]:
        cells = self._cells(self.patches.text.line(line - 1))
        if len(cells) != len(self.columns):
            raise Unpatchable("the CSV row spans several lines or has the wrong number of cells")
        return cells

    def _cells(self, line: str) -> list[_Cell]:
        cells = []
        for start, end in cell_ranges(line, 0, self.delimiter):
            text = line[start:end]
            if text.startswith('"'):
                if text.count('"') % 2:
                    raise Unpatchable("the CSV row spans several lines")
                text = text[1:-1].replace('""', '"')
            cells.append(_Cell(start, end, text))
        return cells


class TopologyWriter(Writer):
    """Edits a topology file. `rewriting` takes the edits of ``neighbours``, which may be in other files."""

    def __init__(self, patches: Patches, rewriting: Rewriting) -> None:
        super().__init__(patches)
        self.rewriting = rewriting
        self.loaded = rewriting.loaded

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove one direction or filter of a link, or the link if nothing else remains."""
        if self.is_short(site):
            if site.outward is None:
                self.disconnect(site)
                return
            ends = self._short_ends(site)
            tail, head = reversed(ends) if site.outward else ends
            self._write_out(site, f"{{from: {tail}, to: {head}}}")
            self._unlist(site)
            return
        link = self.link(site)
        filters = link.get("topics")
        is_all = filters is None or not isinstance(filters.value, SequenceNode) or len(filters.value.children) == 1
        # To remove all forwarding in one direction of a two-way link, keep only the opposite direction.
        if site.outward is not None and link.get("between") is not None and (len(site.path) < 4 or is_all):
            self.turn(link, outward=not site.outward)
            self._unlist(site)
            return
        if len(site.path) >= 4 and filters is not None and isinstance(filters.value, SequenceNode):
            if link.get("between") is not None and site.outward is not None:
                raise Unpatchable("the filter applies to both directions")
            if len(filters.value.children) > 1:
                index = site.path[3]
                assert isinstance(index, int)
                self.patches.change_items(filters.value, [index])
                return
        self.patches.change_items(self.links(site), [self.index(site)])
        self._unlist(site)

    def disconnect(self, site: EditSite) -> None:
        """Remove all links of the connection from this document."""
        self._require_own(site)
        self._unlist(site)
        if self.document(site.document).find(site.path[:2]) is None:
            return  # Only `neighbours` declares the link.
        name = None if self.is_short(site) else _scalar_text(self.link(site), "connection")
        links = self.links(site)
        gone = [
            index
            for index, item in enumerate(links.items)
            if name is not None and isinstance(item, MappingNode) and _scalar_text(item, "connection") == name
        ]
        self.patches.change_items(links, gone or [self.index(site)])

    def limit(self, site: EditSite, hops: int, counter: str = "") -> None:
        """Set `max_hops` on a link, and its `counter` if one is given."""
        values = {"max_hops": str(hops)}
        if counter:
            values["counter"] = yaml_name(counter)
        self._set_keys(site, values)

    def _set_keys(self, site: EditSite, values: dict[str, str]) -> None:
        """Set some keys of a link, and append those that are missing."""
        if self.is_short(site):
            tail, head = self._short_ends(site)
            settings = ", ".join(f"{key}: {value}" for key, value in values.items())
            self._write_out(site, f"{{between: [{tail}, {head}], {settings}}}")
            return
        link = self.link(site)
        missing = []
        for key, value in values.items():
            setting = link.get(key)
            if setting is None:
                missing.append(f"{key}: {value}")
            elif setting.via or setting.alias is not None:
                raise Unpatchable("the limit comes from an anchor or a merge key")
            elif "{" in (_scalar_text(link, key) or ""):
                raise Unpatchable("the limit comes from a row; edit its cell")
            else:
                self.patches.replace_scalar(setting.value, value)
        if missing:
            self.patches.change_items(link, (), {len(link.children) // 2 - 1: missing})

    def move_before(self, site: EditSite, other: EditSite) -> None:
        """Move a single-line filter above another filter of the same link."""
        filters = self.link(site).get("topics")
        old_index, new_index = (location.path[3] if len(location.path) >= 4 else None for location in (site, other))
        if site.path[:2] != other.path[:2] or filters is None or not isinstance(filters.value, SequenceNode):
            raise self.unsupported(site)
        if not isinstance(old_index, int) or not isinstance(new_index, int) or old_index <= new_index:
            raise self.unsupported(site)
        start, end = self.patches.place_of(filters.value.items[old_index])
        text = self.patches.text.text[start:end]
        if "\n" in text or "&" in text:
            raise Unpatchable("the filter spans several lines or has an anchor")
        self.patches.change_items(filters.value, [old_index], {new_index - 1: [text]})

    def end_prefix(self, site: EditSite, separator: str) -> None:
        """Append the separator to the `strip` and `add` prefixes."""
        self._require_own(site)
        document = self.document(site.document)
        entry = document.find(site.path)
        if not isinstance(entry, MappingNode) or document.locate(site.path).via:
            raise self.unsupported(site)
        for key in ("strip", "add"):
            setting = entry.get(key)
            if (
                setting is not None
                and isinstance(setting.value, ScalarNode)
                and not setting.value.text.endswith(separator)
            ):
                self.patches.replace_scalar(setting.value, yaml_name(f"{setting.value.text}{separator}"))

    def turn(self, link: MappingNode, *, outward: bool) -> None:
        """Make a two-way link one-way: from its first broker if `outward`, otherwise from its second."""
        entry = link.get("between")
        if entry is None or entry.via or entry.alias is not None or not isinstance(entry.value, SequenceNode):
            raise Unpatchable("the link comes from an anchor")
        ends = [self.source(item) for item in entry.value.items]
        tail, head = ends if outward else reversed(ends)
        start = self.patches.place_of(link)[0]
        margin = entry.key.start_column
        gap = ", " if self.patches.text.text[start : start + 1] == "{" else f"{self.patches.line_break}{' ' * margin}"
        self._replace(entry.key, entry.value, f"from: {tail}{gap}to: {head}")

    def _replace(self, first: Node, last: Node, text: str) -> None:
        start, end = self.patches.place_of(first)[0], self.patches.place_of(last)[1]
        if has_comment(self.patches.text.text[start:end]):
            raise Unpatchable("a comment would be lost")
        self.patches.put(start, end, text)

    def _write_out(self, site: EditSite, text: str) -> None:
        """Write a short link as the mapping `text`."""
        document = self.document(site.document)
        pair = document.find(site.path[:2])
        if pair is None:
            self.rewriting.add_link(site.document, text)
        elif document.locate(site.path[:2], "value").via:
            raise Unpatchable("the link comes from an anchor")
        else:
            self.patches.replace_value(pair, text)

    def _unlist(self, site: EditSite) -> None:
        """Remove the ends of a link from each other's ``neighbours``, unless another two-way link joins them."""
        link = self.resolved(site)
        if link is not None and not parallel_links(self.loaded, link):
            self.rewriting.set_neighbours(*self.ends(link), are_linked=False)

    def _require_own(self, site: EditSite) -> None:
        self.rewriting.require_own_entry_at(site.document, site.path)

    # Look-ups

    def document(self, number: int) -> Document:
        """Return a document as it is written."""
        return self.loaded.documents[number][1]

    def is_short(self, site: EditSite) -> bool:
        """Return whether the link at the given source location has no mapping of its own."""
        self._require_own(site)
        return not isinstance(self.document(site.document).find(site.path[:2]), MappingNode)

    def resolved(self, site: EditSite) -> Link | None:
        """Return the record of the link at the given source location, or None for a shared entry."""
        assert self.loaded.topology is not None
        for link in self.loaded.topology.links:
            if route_of(link.place) == (site.document, site.path[:2]):
                return link
        return None

    def _short_ends(self, site: EditSite) -> list[str]:
        """Return the two brokers or selectors of a short link as YAML."""
        if link := self.resolved(site):
            return [*map(yaml_name, self.ends(link))]
        pair = self.document(site.document).find(site.path[:2])
        if not isinstance(pair, SequenceNode):
            raise self.unsupported(site)
        return [*map(self.source, pair.items)]

    def ends(self, link: Link) -> tuple[str, str]:
        """Return the names of a link's brokers."""
        assert self.loaded.topology is not None
        brokers = self.loaded.topology.brokers
        return brokers[link.tail].id, brokers[link.head].id

    def links(self, site: EditSite) -> SequenceNode:
        """Return the document's list of links."""
        node = self.document(site.document).find(("links",))
        if not isinstance(node, SequenceNode):
            raise self.unsupported(site)
        return node

    def link(self, site: EditSite) -> MappingNode:
        """Return the link at the given source location."""
        if site.path[:1] != ("links",) or len(site.path) < 2 or self.is_short(site):
            raise self.unsupported(site)
        document = self.document(site.document)
        node = document.find(site.path[:2])
        if not isinstance(node, MappingNode) or document.locate(site.path[:2]).via:
            raise Unpatchable("the link comes from an anchor")
        return node

    def index(self, site: EditSite) -> int:
        """Return the index of the link at the given source location."""
        index = site.path[1]
        assert isinstance(index, int)
        return index

    def source(self, node: Node) -> str:
        """Return the source text of a broker name or a selector."""
        start, end = self.patches.place_of(node)
        text = self.patches.text.text[start:end]
        if not isinstance(node, ScalarNode) and not text.startswith(("[", "{")):
            raise Unpatchable("the selector is not written in brackets or braces")
        return text


def _scalar_text(link: MappingNode, key: str) -> str | None:
    entry = link.get(key)
    return entry.value.text if entry is not None and isinstance(entry.value, ScalarNode) else None
