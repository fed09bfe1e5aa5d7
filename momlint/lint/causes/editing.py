"""Describes edits to the YAML and CSV files of one topology, and applies them in memory.

An edit of YAML names a value by its path, and a trial applies it to the parsed data. So merge keys, aliases, comments
and quotes do not matter. Only `momlint.lint.causes.patches` needs the layout, to write the edit as text.
"""

from __future__ import annotations

import enum
import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.findings import Position, Span
from momlint.findings.root_causes import TextEdit
from momlint.source import Document, Source, Tree, read_source
from momlint.source.decoding import LINE_BREAK, Text
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.readers import read_any

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

#: The keys and positions that lead to a value.
Path: TypeAlias = tuple[str | int, ...]
#: A text that YAML reads as a string without quotes, also between brackets.
_PLAIN: Final = re.compile(r"[^\W\d][\w./-]*")


class Act(enum.Enum):
    """What an edit does at its path."""

    #: Sets a value. A new key turns an empty value into a mapping, and a link such as ``[a, b]`` too.
    PUT = enum.auto()
    APPEND = enum.auto()
    REMOVE = enum.auto()
    #: Puts other keys in place of one. The text is those keys with their values, a line for each.
    REKEY = enum.auto()


class DataEdit(NamedTuple):
    """An edit to the parsed data of a YAML `file`. `text` is the new value, as YAML.

    With `is_shared`, it edits the anchor that defines the value, and so every alias of it.
    """

    file: str
    act: Act
    path: Path
    text: str = ""
    is_shared: bool = False


#: A cell and a single word are edited as text, because no layout can hide them.
Edits: TypeAlias = tuple[DataEdit | TextEdit, ...]


def as_yaml(text: str) -> str:
    """Return a string as a YAML scalar."""
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)


def in_flow(node: Node) -> str:
    """Return a value as YAML on one line, without its aliases and comments."""
    if isinstance(node, SequenceNode):
        return "[" + ", ".join(map(in_flow, node.items)) + "]"
    if isinstance(node, MappingNode):
        return "{" + ", ".join(f"{in_flow(key)}: {in_flow(value)}" for key, value in node.pairs()) + "}"
    if not node.plain:
        return json.dumps(node.text, ensure_ascii=False)
    return as_yaml(node.text) if isinstance(node.value, str) else node.text or "null"


def scalars_in(node: Node | None) -> Iterator[ScalarNode]:
    """Yield a scalar, or the scalars of a list."""
    if isinstance(node, ScalarNode):
        yield node
    elif isinstance(node, SequenceNode):
        for item in node.items:
            yield from scalars_in(item)


class Files:
    """The texts and the parsed data of a topology."""

    def __init__(self, loaded: LoadedTopology) -> None:
        self._texts = {source.file: Text(source.text) for source in loaded.sources}
        self._sources = {source.file: source for source, _ in loaded.documents}
        self.documents = {source.file: document for source, document in loaded.documents}

    def lines(self, file: str) -> Sequence[str]:
        """Return the lines of a file."""
        return self._texts[file].lines

    def text_at(self, file: str, span: Span) -> str:
        """Return the text as it is written."""
        text = self._texts[file]
        return text.text[_offset(text, span.start) : _offset(text, span.end)]

    def line_break(self, file: str) -> str:
        """Return the line ending of a file."""
        match = LINE_BREAK.search(self._texts[file].text)
        return match[0] if match else "\n"

    def paths_of(self, node: Node | None) -> Sequence[Path]:
        """Return the paths that lead to a value. Aliases and merge keys make several."""
        return self._paths.get(id(node), ())

    @cached_property
    def _paths(self) -> dict[int, list[Path]]:
        paths: dict[int, list[Path]] = defaultdict(list)
        for document in self.documents.values():
            for path, node in _walk((), document.root):
                paths[id(node)].append(path)
        return paths

    def contents(self, edits: Edits) -> dict[str, bytes] | None:
        """Return the content of every file after the edits of its text, or None if two of them overlap."""
        pieces: dict[str, list[str]] = {file: [] for file in self._texts}
        done = dict.fromkeys(self._texts, 0)
        for file, span, new in sorted(edit for edit in edits if isinstance(edit, TextEdit)):
            text = self._texts[file]
            if _offset(text, span.start) < done[file]:
                return None
            pieces[file] += [text.text[done[file] : _offset(text, span.start)], new]
            done[file] = _offset(text, span.end)
        contents = {}
        for file, text in self._texts.items():
            contents[file] = "".join([*pieces[file], text.text[done[file] :]]).encode(errors="replace")
        return contents

    def parsed(self, edits: Edits, data: bytes, file: str) -> Source:
        """Parse the content of a file, and make the edits of its data. With `edits` bound, this is a `Reader`."""
        if file not in self._sources:
            return read_any(data, file)
        has_new_text = any(isinstance(edit, TextEdit) and edit.file == file for edit in edits)
        source = read_any(data, file) if has_new_text else self._sources[file]
        own = [edit for edit in edits if isinstance(edit, DataEdit) and edit.file == file]
        return replace(source, documents=[self._edited(file, document, own) for document in source.documents])

    def _edited(self, file: str, document: Document, edits: Sequence[DataEdit]) -> Document:
        original, root = self.documents[file], document.root
        if root is None or not edits or document.index != original.index:
            return document
        for edit in edits:
            paths = self.paths_of(original.find(edit.path)) if edit.is_shared else [edit.path]
            for path in paths:
                root = _edited(root, path, edit)
        return Tree(root, document.index, document.span)


def _walk(path: Path, node: Node | None) -> Iterator[tuple[Path, Node | None]]:
    yield path, node
    if isinstance(node, MappingNode):
        for key, value in node.pairs():
            yield from _walk((*path, key.text), value)
    elif isinstance(node, SequenceNode):
        for index, item in enumerate(node.items):
            yield from _walk((*path, index), item)


def _edited(node: Node, path: Path, edit: DataEdit) -> Node:
    """Return a copy of a value after an edit at a path within it. The copy shares all that the edit leaves alone."""
    if not path:
        new = _parsed(edit.text, node)
        return _sequence([*node.items, new], node) if edit.act is Act.APPEND and isinstance(node, SequenceNode) else new
    step, rest = path[0], path[1:]
    is_removed = not rest and edit.act is Act.REMOVE
    if isinstance(step, int):
        if not isinstance(node, SequenceNode) or step >= len(node.items):
            return node  # An edit of the text has removed the value.
        items = list(node.items)
        items[step : step + 1] = [] if is_removed else [_edited(items[step], rest, edit)]
        return _sequence(items, node)
    pairs: list[tuple[ScalarNode, Node]] = []
    for key, value in _pairs_of(node):
        if key.text != step:
            pairs.append((key, value))
        elif not rest and edit.act is Act.REKEY:
            pairs += _pairs_of(_parsed(edit.text, value))
        elif not is_removed:
            pairs.append((key, _edited(value, rest, edit)))
    if not rest and edit.act is Act.PUT and all(key.text != step for key, _ in pairs):
        pairs.append((_scalar(step, "", node), _parsed(edit.text, node)))
    return _mapping(pairs, node)


def _pairs_of(node: Node) -> Iterable[tuple[ScalarNode, Node]]:
    if isinstance(node, SequenceNode):
        return [(_scalar("between", "", node), node)]
    return node.pairs() if isinstance(node, MappingNode) else ()


def _parsed(text: str, place: Node) -> Node:
    """Parse a value, and give all its parts the location of another."""
    root = read_source(text.encode()).documents[0].root
    assert root is not None
    return _relocated(root, place)


def _relocated(node: Node, place: Node) -> Node:
    if isinstance(node, ScalarNode):
        return _scalar(node.text, node.style, place)
    if isinstance(node, SequenceNode):
        return _sequence([_relocated(item, place) for item in node.items], place)
    pairs = [(_scalar(key.text, key.style, place), _relocated(value, place)) for key, value in node.pairs()]
    return _mapping(pairs, place)


def _scalar(text: str, style: str, place: Node) -> ScalarNode:
    return ScalarNode(
        text,
        style,
        start_line=place.start_line,
        start_column=place.start_column,
        end_line=place.end_line,
        end_column=place.end_column,
    )


def _sequence(items: Sequence[Node], place: Node) -> SequenceNode:
    node = SequenceNode(place.start_line, place.start_column)
    node.end_line, node.end_column = place.end_line, place.end_column
    node.children += items
    return node


def _mapping(pairs: Iterable[tuple[ScalarNode, Node]], place: Node) -> MappingNode:
    node = MappingNode(place.start_line, place.start_column)
    node.end_line, node.end_column = place.end_line, place.end_column
    for pair in pairs:
        node.children += pair
    return node


def _offset(text: Text, position: Position) -> int:
    if position.line > len(text.starts):
        return len(text.text)
    return text.starts[position.line - 1] + position.column - 1
