"""Turns changes to a topology's routes into patches for its source files, including included files.

Names are quoted where YAML requires it. All other bytes are preserved.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.findings import Place, Span
from momlint.model.topology.short_forms.broker_lists import broker_lists
from momlint.model.topology.spellings import SCENARIO_KEYS, scenario_key
from momlint.source.patching import Patches, Unpatchable, item_at
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link, RecoveryRow, TableRow


def route_of(place: Place) -> tuple[int, tuple[str | int, ...]]:
    """Return the document number and node path of a topology entry, for code that edits the source."""
    return place.document, place.path


def require_own_entry(loaded: LoadedTopology, place: Place) -> None:
    """Raise `Unpatchable` if a place has no entry of its own: it is a cluster, or one match of a shared entry."""
    if place.path[:1] == ("brokers",) and place.path[1:] and place.path[1] in loaded.origins.members:
        file, span, _ = loaded.locate(place.key)
        raise Unpatchable(
            f"`{place.path[1]}` is a cluster; edit its brokers in the source, at {file}:{span.start.line}"
        )
    match = loaded.origins.match_of(place)
    if match is not None:
        file, span, _ = loaded.locate(match.entry)
        raise Unpatchable(
            f"`{match.name}` is a match of the shared entry at {file}:{span.start.line}; edit that entry in the source"
        )


def written_match(loaded: LoadedTopology, document: int, path: tuple[str | int, ...]) -> Place | None:
    """Return where a node path is written, if it lies in a match of a shared entry."""
    place = Place(document, path)
    return loaded.origins.written(place) if loaded.origins.match_of(place) else None


def parallel_links(loaded: LoadedTopology, link: Link) -> list[Link]:
    """Return the other two-way links between the ends of a link."""
    assert loaded.topology is not None
    ends = {link.tail, link.head}
    two_way = (other for other in loaded.topology.links if not other.one_way)
    return [other for other in two_way if other is not link and {other.tail, other.head} == ends]


#: A document number and a node path in that document.
_Route: TypeAlias = tuple[int, tuple[str | int, ...]]
#: The value for a new key: YAML text or nested entries.
_Entries: TypeAlias = "str | dict[str, _Entries]"
#: Never remove this section, because different routing tables would then apply.
_STAYS = ("failures", "recovery")


class NewRow(NamedTuple):
    """A recovery route to add, with brokers and colours given by name."""

    location: str
    to: str
    via: str
    colours: Sequence[str]


class Rewriting:
    """Collects the patches for one topology. If a method raises `Unpatchable`, discard the whole instance."""

    def __init__(self, loaded: LoadedTopology, read: Callable[[str], bytes], quote: Callable[[str], str]) -> None:
        """Start with no patches. `read` returns a file's content, and `quote` formats a name as YAML."""
        self.loaded = loaded
        self._read = read
        self._quote = quote
        self._files: dict[str, Patches] = {}
        # The indices of the recovery routes and destinations to remove from each list.
        self._gone: defaultdict[_Route, set[int]] = defaultdict(set)
        # The items to add to each list, with the index that they follow (None to append).
        self._new: defaultdict[_Route, list[tuple[int | None, str]]] = defaultdict(list)
        # The entries to add to each mapping. New tables are nested entries.
        self._entries: defaultdict[_Route, dict[str, _Entries]] = defaultdict(dict)

    def made(self) -> dict[str, bytes]:
        """Apply the collected changes and return the new content of each changed file."""
        emptied = self._emptied()
        for key in [*self._gone, *(key for key in self._new if key not in self._gone)]:
            if key not in emptied:
                self._change_list(*key, self._gone.get(key, set()), self._new.get(key, []))
        parents = dict.fromkeys((document, path[:-1]) for document, path in self._outermost(emptied))
        for document, path in parents:
            self._change_entries(document, path, emptied)
        for (document, path), entries in self._entries.items():
            self._add_entries(document, path, entries)
        for gathered in (self._gone, self._new, self._entries):
            gathered.clear()
        return {file: patches.made() for file, patches in self._files.items() if len(patches)}

    def require_own_entry_at(self, document: int, path: tuple[str | int, ...]) -> None:
        """Like `require_own_entry`, for a document number and a node path."""
        require_own_entry(self.loaded, Place(document, path))

    def patches(self, file: str) -> Patches:
        """Return the patch collection for `file`."""
        if file not in self._files:
            self._files[file] = Patches(self._read(file))
        return self._files[file]

    # -- recovery routes ----------------------------------------------------------------------------------------------

    def change_row(self, row: RecoveryRow, via: str | None, colours: Mapping[str, bool], order: Sequence[str]) -> None:
        """Change the next hop (unless `via` is None) and the colours of a recovery route.

        `colours` maps each changed colour to whether the route now applies in it. `order` lists all colours in order.
        """
        file, node = self._node(row.place)
        if not isinstance(node, MappingNode):
            raise Unpatchable("the route is not a mapping")
        field = next((key for key in SCENARIO_KEYS if node.get(key) is not None), "except")
        entries = {name: node.get(name) for name in ("via", field)}
        for entry in entries.values():
            if entry is None or entry.via or entry.alias is not None:
                raise Unpatchable("part of the route comes from an anchor or a merge key")
        hop, listed = entries["via"], entries[field]
        assert hop is not None
        assert listed is not None
        if via is not None:
            self.patches(file).replace_scalar(hop.value, self._quote(via))
        if colours:
            added = [name for name, holds in colours.items() if holds != row.inverted]
            taken = {name for name, holds in colours.items() if holds == row.inverted}
            self._change_names(file, listed.value, added, taken, order)

    def remove_row(self, row: RecoveryRow) -> None:
        """Remove a recovery route."""
        *path, index = row.place.path
        assert isinstance(index, int)
        self._gone[row.place.document, tuple(path)].add(index)

    def add_row(self, row: NewRow, after: RecoveryRow | None) -> None:
        """Add a recovery route to its broker's table, after the route `after` or at the end."""
        if after is not None:
            *path, index = after.place.path
            assert isinstance(index, int)
            key: _Route = after.place.document, tuple(path)
        else:
            key, index = self._table_of(("failures", "recovery"), row.location), None
        colours = ", ".join(map(self._quote, row.colours))
        text = f"{{to: {self._quote(row.to)}, via: {self._quote(row.via)}, {_route_key(self.loaded)}: [{colours}]}}"
        self._new[key].append((index, text))

    # -- static routes ------------------------------------------------------------------------------------------------

    def remove_destination(self, row: TableRow, dest: int) -> None:
        """Remove a destination from a routing entry."""
        for destination, index in zip(row.destinations, row.destination_index, strict=True):
            if destination == dest:
                self._gone[row.place.document, row.place.path].add(index)

    def rename_row(self, row: TableRow, via: str) -> None:
        """Change the next hop of a routing entry. The table must not already have an entry for `via`."""
        source, document = self.loaded.documents[row.place.document]
        parent = document.find(row.place.path[:-1])
        entry = parent.get(str(row.place.path[-1])) if isinstance(parent, MappingNode) else None
        if entry is None or entry.via:
            raise Unpatchable("the routing entry comes from a merge key")
        self.patches(source.file).replace_scalar(entry.key, self._quote(via))

    def add_destination(self, location: str, via: str, row: TableRow | None, name: str) -> None:
        """Add a destination to the routing entry `row`, or to a new entry if `row` is None."""
        if row is not None:
            self._new[row.place.document, row.place.path].append((None, self._quote(name)))
            return
        document, path = self._table_of(("routing", "tables"), location)
        self._new[document, (*path, via)].append((None, self._quote(name)))

    # -- links and comments -------------------------------------------------------------------------------------------

    def remove_double(self, file: str, span: Span) -> bool:
        """Remove the link at `span` if an identical link precedes it, and return whether it was removed."""
        for source, document in self.loaded.documents:
            links = document.find(("links",)) if source.file == file else None
            index = item_at(links, span) if isinstance(links, SequenceNode) else None
            if index is None or not isinstance(links, SequenceNode):
                continue
            texts = [_comparable_link(item) for item in links.items]
            if texts[index] is None or texts[index] not in texts[:index]:
                return False
            self.patches(file).change_items(links, [index])
            return True
        for neighbours in broker_lists(self.loaded.checked, "neighbours").values():
            for _, *repeats in neighbours.items.values():
                for repeat in repeats:
                    if self.loaded.locate(repeat)[:2] == (file, span):
                        self._gone[route_of(neighbours.place)].add(int(repeat.path[-1]))
                        return True
        return False

    def set_neighbours(self, tail: str, head: str, *, are_linked: bool) -> None:
        """Add two brokers to each other's ``neighbours``, or remove them. A broker without that list gets none."""
        lists = broker_lists(self.loaded.checked, "neighbours")
        for broker, neighbour in ((tail, head), (head, tail)):
            listed = lists.get(broker)
            if listed is None or (neighbour in listed.items) == are_linked:
                continue
            for place in listed.items.get(neighbour, [listed.place]):
                require_own_entry(self.loaded, place)
            if are_linked:
                self._new[route_of(listed.place)].append((None, self._quote(neighbour)))
            else:
                self._gone[route_of(listed.place)].update(int(place.path[-1]) for place in listed.items[neighbour])

    def add_link(self, document: int, text: str) -> None:
        """Append a link, given as YAML, to the ``links`` of a document."""
        self._new[document, ("links",)].append((None, text))

    # -- lists --------------------------------------------------------------------------------------------------------

    def _node(self, place: Place) -> tuple[str, Node]:
        source, document = self.loaded.documents[place.document]
        located = document.locate(place.path)
        node = document.find(place.path)
        if node is None or located.via:
            raise Unpatchable("the entry comes from an anchor or a merge key")
        return source.file, node

    def _table_of(self, section: tuple[str, str], location: str) -> _Route:
        """Return the document number and path of a broker's table, even if the table does not exist yet."""
        first = None
        for number, (_, document) in enumerate(self.loaded.documents):
            if document.find((*section, location)) is not None:
                return number, (*section, location)
            if first is None and document.find(section) is not None:
                first = number
        if first is None:
            raise Unpatchable("there is no section to add the route to")
        return first, (*section, location)

    def _change_list(
        self, document: int, path: tuple[str | int, ...], gone: set[int], new: list[tuple[int | None, str]]
    ) -> None:
        source, tree = self.loaded.documents[document]
        node = tree.find(path)
        text = f"[{', '.join(text for _, text in new)}]"
        if node is None:
            self._enter(document, path, text)
            return
        if tree.locate(path).via:
            raise Unpatchable("the list comes from an anchor or a merge key")
        patches = self.patches(source.file)
        if isinstance(node, ScalarNode):
            patches.fill(node, text)
            return
        if not isinstance(node, SequenceNode):
            raise Unpatchable("the value is not a list")
        added: defaultdict[int, list[str]] = defaultdict(list)
        for after, text in new:
            added[len(node.children) - 1 if after is None else after].append(text)
        patches.change_items(node, gone, added, hollow=path[0] == "brokers")

    # -- entries ------------------------------------------------------------------------------------------------------

    def _emptied(self) -> set[_Route]:
        """Return the lists, tables and sections that the removals leave empty."""
        emptied: set[_Route] = set()
        for key, gone in self._gone.items():
            document, path = key
            if path[0] == "brokers":
                continue  # A broker stays declared without neighbours.
            node = self.loaded.documents[document][1].find(path)
            if isinstance(node, SequenceNode) and len(gone) == len(node.children) and not self._new.get(key):
                emptied.add(key)
        # A mapping is empty too if all its entries are, unless something is added below it.
        grown = {(document, path[:size]) for document, path in self._new for size in range(len(path) + 1)}
        around = {(document, path[:-1]) for document, path in emptied}
        while around:
            document, path = key = around.pop()
            node = self.loaded.documents[document][1].find(path)
            # Never remove a mapping that gains an entry, the document's root or the `_STAYS` section.
            if key in grown or not path or path == _STAYS or not isinstance(node, MappingNode):
                continue
            keys = [entry.key.text for entry in node.entries]
            if len(keys) * 2 == len(node.children) and all((document, (*path, name)) in emptied for name in keys):
                emptied.add(key)
                around.add((document, path[:-1]))
        return emptied

    @staticmethod
    def _outermost(emptied: Collection[_Route]) -> list[_Route]:
        return [(document, path) for document, path in emptied if (document, path[:-1]) not in emptied]

    def _enter(self, document: int, path: tuple[str | int, ...], text: str) -> None:
        """Queue a new entry at `path` with the value `text`, creating any missing parent mappings."""
        depth = len(path) - 1
        while depth and self.loaded.documents[document][1].find(path[:depth]) is None:
            depth -= 1
        entries = self._entries[document, path[:depth]]
        for key in path[depth:-1]:
            inner = entries.setdefault(str(key), {})
            assert isinstance(inner, dict)
            entries = inner
        entries[str(path[-1])] = text

    def _change_entries(self, document: int, path: tuple[str | int, ...], emptied: Collection[_Route]) -> None:
        """Remove the emptied entries from a mapping and add the queued ones."""
        source, tree = self.loaded.documents[document]
        parent = tree.find(path)
        if not isinstance(parent, MappingNode):
            raise Unpatchable("the value is not a mapping")
        if tree.locate(path).via:
            raise Unpatchable("the mapping comes from an anchor or a merge key")
        keys = [entry.key.text for entry in parent.entries]
        if len(keys) * 2 != len(parent.children):
            raise Unpatchable("some entries come from a merge key")
        gone = [index for index, key in enumerate(keys) if (document, (*path, key)) in emptied]
        new = self._entries.pop((document, path), {})
        if len(gone) == len(keys) and not new:
            raise Unpatchable("the section would become empty")
        self.patches(source.file).change_items(parent, gone, {len(keys) - 1: self._written(new)})

    def _add_entries(self, document: int, path: tuple[str | int, ...], entries: dict[str, _Entries]) -> None:
        source, tree = self.loaded.documents[document]
        parent = tree.find(path)
        patches = self.patches(source.file)
        if isinstance(parent, ScalarNode):
            patches.fill(parent, f"{{{', '.join(self._written(entries))}}}")
        elif isinstance(parent, MappingNode):
            patches.change_items(parent, (), {len(parent.children) // 2 - 1: self._written(entries)})
        else:
            raise Unpatchable("the value is not a mapping")

    def _written(self, entries: dict[str, _Entries]) -> list[str]:
        """Format each entry as ``key: value``."""
        return [
            f"{self._quote(key)}: " + (value if isinstance(value, str) else f"{{{', '.join(self._written(value))}}}")
            for key, value in entries.items()
        ]

    def _change_names(
        self, file: str, node: Node, added: Collection[str], taken: Collection[str], order: Sequence[str]
    ) -> None:
        """Insert the names `added` into a list according to `order`, and remove the names `taken`."""
        if not isinstance(node, SequenceNode):
            raise Unpatchable("the scenarios of the route are not a list")
        names = [item.text if isinstance(item, ScalarNode) else "" for item in node.items]
        rank = {name: number for number, name in enumerate(order)}
        new: defaultdict[int, list[str]] = defaultdict(list)
        for name in sorted(added, key=rank.__getitem__):
            before = [index for index, other in enumerate(names) if rank.get(other, -1) < rank[name]]
            new[max(before, default=-1)].append(self._quote(name))
        self.patches(file).change_items(node, [index for index, name in enumerate(names) if name in taken], new)


def _route_key(loaded: LoadedTopology) -> str:
    """Return the key for the scenarios of a new recovery route: that of the other routes, or else of the section."""
    topology = loaded.topology
    assert topology is not None
    for row in topology.recovery_rows or ():
        if not row.inverted:
            document = loaded.documents[row.place.document][1]
            return "colours" if document.find((*row.place.path, "scenarios")) is None else "scenarios"
    return scenario_key(topology)


def _comparable_link(node: Node) -> object:
    """Like `_comparable`, but ``[a, b]`` equals ``{between: [a, b]}``."""
    if isinstance(node, SequenceNode):
        return (("between", tuple(sorted(map(_comparable, node.items), key=str))),)
    return _comparable(node)


def _comparable(node: Node) -> object:
    """Return a comparable value for a node that ignores layout and the order of a link's endpoints."""
    if isinstance(node, ScalarNode):
        return node.text
    if isinstance(node, SequenceNode):
        return tuple(_comparable(item) for item in node.items)
    fields = {entry.key.text: _comparable(entry.value) for entry in node.entries}
    between = fields.get("between")
    if isinstance(between, tuple):
        fields["between"] = tuple(sorted(between, key=str))
    return tuple(sorted(fields.items(), key=lambda item: item[0]))
