"""Describes an edit to the YAML or CSV files of a topology, applies it in memory, and writes it as a text patch.

A `DataEdit` names a value by its path. For example, ``("links", 0, "to")`` is the ``to`` of the first link. For a
trial, `Files` applies the edit to the parsed data, so merge keys, aliases, comments and quotes do not matter.

`as_text` writes the same edit as a patch that keeps the layout, for ``fix`` and the JSON report. There is no patch if
it would lose a comment or an anchor, or change other uses of an anchor.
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
from momlint.source.patching import has_anchor, has_comment
from momlint.source.reader import read_any
from momlint.source.yaml_nodes import AliasUse, MappingNode, Node, ScalarNode, SequenceNode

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


def as_text(files: Files, edits: Edits) -> tuple[TextEdit, ...]:
    """Return the patches that make all the edits, or none if the layout does not allow one of them."""
    patches = []
    for edit in edits:
        patch = edit if isinstance(edit, TextEdit) else _Patcher(files, edit).patch()
        if patch is None:
            return ()
        patches.append(patch)
    return tuple(patches) if files.contents(tuple(patches)) is not None else ()


class _Patcher:
    """Writes one `DataEdit` as a text patch. Each method that makes a patch returns None if the layout forbids it."""

    def __init__(self, files: Files, edit: DataEdit) -> None:
        self._files, self._file, self._edit = files, edit.file, edit

    def patch(self) -> TextEdit | None:
        edit, document = self._edit, self._files.documents[self._file]
        node, parent, step = document.find(edit.path), document.find(edit.path[:-1]), edit.path[-1]
        if edit.act is Act.APPEND:
            is_editable = isinstance(node, SequenceNode) and (edit.is_shared or self._is_own(node))
            return self._with_item(node, edit.text) if is_editable else None
        if edit.is_shared and edit.act is Act.PUT:
            return self._replaced(node.span, edit.text) if isinstance(node, ScalarNode) else None
        if parent is None or not (edit.is_shared or self._is_own(parent)):
            return None
        if isinstance(step, str):
            return self._at_key(parent, step) if isinstance(parent, MappingNode) else self._as_mapping(parent, step)
        assert isinstance(parent, SequenceNode)
        spans = [child.span for child in parent.children]
        if edit.act is Act.REMOVE:
            return self._without(spans, step)
        is_alias = parent.alias(step) is not None
        return self._replaced(spans[step], edit.text) if is_alias or self._is_own(node) else None

    def _is_own(self, node: Node | None) -> bool:
        """Return whether no alias or merge key uses a value elsewhere."""
        return len(self._files.paths_of(node)) == 1

    def _as_mapping(self, node: ScalarNode | SequenceNode, key: str) -> TextEdit | None:
        """Give a key to an empty value, or to a link such as ``[a, b]``."""
        pair = f"{key}: {self._edit.text}"
        if isinstance(node, ScalarNode):
            return None if node.text else TextEdit(self._file, node.span, f" {{{pair}}}")
        mapping = f"{{between: {self._files.text_at(self._file, node.span)}, {pair}}}"
        return TextEdit(self._file, node.span, mapping) if self._is_flow(node) else None

    def _at_key(self, node: MappingNode, key: str) -> TextEdit | None:
        edit, entry = self._edit, node.get(key)
        if entry is None or entry.via:
            return self._with_item(node, f"{key}: {edit.text}") if edit.act is Act.PUT else None
        if entry.alias is None and not self._is_own(entry.value):
            return None
        if edit.act is Act.PUT:
            if entry.alias is None and isinstance(entry.value, ScalarNode) and entry.value.text:
                return self._replaced(entry.value.span, edit.text)
            return self._replaced(entry.span, f"{key}: {edit.text}")
        # The children of a mapping are its keys and values in turn.
        keys, values = node.children[::2], node.children[1::2]
        merged = (value.target for value in values if isinstance(value, AliasUse))
        if any(isinstance(other, MappingNode) and other.get(key) for other in merged):
            return None  # The merged value would take its place.
        if edit.act is Act.REKEY:
            separator = ", " if self._is_flow(node) else self._files.line_break(self._file) + " " * node.start_column
            return self._replaced(entry.span, separator.join(edit.text.splitlines()))
        spans = [Span(first.span.start, last.span.end) for first, last in zip(keys, values, strict=True)]
        return self._without(spans, spans.index(entry.span))

    def _with_item(self, node: Node | None, item: str) -> TextEdit | None:
        """Append an item to a list, or an entry to a mapping."""
        if not isinstance(node, MappingNode | SequenceNode) or not node.children:
            return None
        last = node.children[-1].span
        if self._is_flow(node):
            return TextEdit(self._file, Span(last.end, last.end), f", {item}")
        margin = " " * node.start_column + ("- " if isinstance(node, SequenceNode) else "")
        end = self._end_of(last.end.line)
        return TextEdit(self._file, Span(end, end), f"{self._files.line_break(self._file)}{margin}{item}")

    def _without(self, spans: Sequence[Span], index: int) -> TextEdit | None:
        """Remove one of several items or entries."""
        if len(spans) < 2:
            return None
        if not index:
            return self._replaced(Span(spans[0].start, spans[1].start), "")
        start, (first, end) = spans[index - 1].end, spans[index]
        if start.line < first.line and end == self._end_of(end.line) and self._is_in_block(start):
            start = self._end_of(first.line - 1)  # The comments above stay.
        return self._replaced(Span(start, end), "")

    def _is_in_block(self, end_of_value: Position) -> bool:
        rest = self._files.lines(self._file)[end_of_value.line - 1][end_of_value.column - 1 :]
        return not rest.lstrip().startswith(",")

    def _replaced(self, span: Span, text: str) -> TextEdit | None:
        old = self._files.text_at(self._file, span)
        return None if has_comment(old) or has_anchor(old) else TextEdit(self._file, span, text)

    def _end_of(self, line: int) -> Position:
        return Position(line, len(self._files.lines(self._file)[line - 1]) + 1)

    def _is_flow(self, node: Node) -> bool:
        return self._files.lines(self._file)[node.start_line][node.start_column : node.start_column + 1] in ("[", "{")


#: A cell and a single word are edited as text, because no layout can hide them.
Edits: TypeAlias = tuple[DataEdit | TextEdit, ...]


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
    """Return the keys and values of a node. The short link ``[a, b]`` counts as ``{between: [a, b]}``."""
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
