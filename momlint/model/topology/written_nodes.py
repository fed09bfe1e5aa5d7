"""Finds the YAML node of each entry that the user wrote, for the code that edits or quotes it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple

from momlint.base.name_patterns import substitute
from momlint.findings import Place
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.rows import Row


class WrittenNode(NamedTuple):
    """The value of an entry in a `file`, with its `key` unless it is an item of a list. `path` leads to it.

    `members` holds the indices of the brokers, links or topics that the entry makes, and `rows` its ``for_each``.
    """

    file: str
    path: tuple[str | int, ...]
    node: Node
    key: ScalarNode | None = None
    members: Sequence[int] = ()
    rows: Sequence[Row] = ()

    def value(self, key: str) -> Node | None:
        """Return the value of one of the entry's keys."""
        entry = self.node.get(key) if isinstance(self.node, MappingNode) else None
        return None if entry is None else entry.value


def written_nodes(loaded: LoadedTopology, section: Literal["brokers", "links", "topics"]) -> list[WrittenNode]:
    """Return the entries of a section in reading order, including those that make nothing."""
    members: dict[tuple[object, ...], list[int]] = defaultdict(list)
    for index, made in enumerate(getattr(loaded.topology, section)):
        written = loaded.origins.written(made.place)
        members[written.document, *written.path[:2]].append(index)
    nodes = []
    for number, (source, document) in enumerate(loaded.documents):
        rows = loaded.checked[number].rows
        for segment, key, node in _children(document.find((section,))):
            own = members.get((number, section, segment), ())
            nodes.append(WrittenNode(source.file, (section, segment), node, key, own, rows.get((section, segment), ())))
    return nodes


def written_values(loaded: LoadedTopology, *keys: str) -> Iterator[WrittenNode]:
    """Yield the value at a path of keys, such as ``failures``, ``takeover``, in each document that has it."""
    for source, document in loaded.documents:
        if (node := document.find(keys)) is not None:
            yield WrittenNode(source.file, keys, node)


def value_place(entry: Place, key: str) -> Place:
    """Return the location of the value of a key in an entry."""
    return Place(entry.document, (*entry.path, key), "value")


def label_place(loaded: LoadedTopology, key: Place, label: str) -> Place:
    """Return the location of a label in the ``site`` or ``tags`` at `key`. For a tag, that is its item in the list."""
    written, match = loaded.origins.written(key), loaded.origins.match_of(key)
    values = match.row.values if match and match.row else {}
    for index, _, item in _children(loaded.documents[written.document][1].find(written.path)):
        if isinstance(item, ScalarNode) and substitute(item.text, values) == label:
            return Place(key.document, (*key.path, index), "value")
    return Place(key.document, key.path, "value")


def written_path(loaded: LoadedTopology, place: Place) -> tuple[str | int, ...]:
    """Return the keys and positions that lead to a value in its file."""
    return loaded.origins.written(place).path


def requirement_path(place: Place) -> tuple[str | int, ...]:
    """Return what identifies a subscription after an edit, which can change its position in the list of its topic."""
    return place.path[:2] if place.path[:1] == ("topics",) else place.path


def _children(node: Node | None) -> Iterable[tuple[str | int, ScalarNode | None, Node]]:
    if isinstance(node, MappingNode):
        return [(key.text, key, value) for key, value in node.pairs()]
    if isinstance(node, SequenceNode):
        return [(index, None, item) for index, item in enumerate(node.items)]
    return ()
