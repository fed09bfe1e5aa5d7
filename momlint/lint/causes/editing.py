"""Describes edits to the YAML and CSV files of one topology, and applies them in memory."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final, TypeAlias

from momlint.findings import Position, Span
from momlint.findings.root_causes import TextEdit
from momlint.source.decoding import LINE_BREAK, Text
from momlint.source.nodes import MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.patching import has_anchor, has_comment

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

Edits: TypeAlias = tuple[TextEdit, ...]
#: A text that YAML reads as a string without quotes, also between brackets.
_PLAIN: Final = re.compile(r"[^\W\d][\w./-]*")


def as_yaml(text: str) -> str:
    """Return a string as a YAML scalar."""
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)


def scalars_in(node: Node | None) -> Iterator[ScalarNode]:
    """Yield a scalar, or the scalars of a list."""
    if isinstance(node, ScalarNode):
        yield node
    elif isinstance(node, SequenceNode):
        for item in node.items:
            yield from scalars_in(item)


class Files:
    """The texts of a topology. A method that describes an edit returns none if the layout does not allow it."""

    def __init__(self, loaded: LoadedTopology) -> None:
        self._texts = {source.file: Text(source.text) for source in loaded.sources}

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

    def contents(self, edits: Iterable[TextEdit]) -> dict[str, bytes] | None:
        """Return the content of every file after some edits, or None if two of them overlap."""
        pieces: dict[str, list[str]] = {file: [] for file in self._texts}
        done = dict.fromkeys(self._texts, 0)
        for file, span, new in sorted(edits):
            text = self._texts[file]
            if _offset(text, span.start) < done[file]:
                return None
            pieces[file] += [text.text[done[file] : _offset(text, span.start)], new]
            done[file] = _offset(text, span.end)
        contents = {}
        for file, text in self._texts.items():
            contents[file] = "".join([*pieces[file], text.text[done[file] :]]).encode(errors="replace")
        return contents

    def with_key(self, file: str, node: Node, key: str, value: str) -> Edits:
        """Set a key of a mapping. An empty value becomes a mapping, and so does a link such as ``[a, b]``."""
        if isinstance(node, ScalarNode):
            return () if node.text else (TextEdit(file, node.span, f" {{{key}: {value}}}"),)
        if isinstance(node, SequenceNode):
            mapping = f"{{between: {self.text_at(file, node.span)}, {key}: {value}}}"
            return (TextEdit(file, node.span, mapping),) if self._is_flow(file, node) else ()
        entry = node.get(key)
        if entry is None or entry.via or entry.alias:
            return self.with_item(file, node, f"{key}: {value}") if entry is None or entry.via else ()
        return (TextEdit(file, entry.span, f"{key}: {value}"),)

    def with_item(self, file: str, node: MappingNode | SequenceNode, item: str) -> Edits:
        """Append an item to a list, or an entry to a mapping."""
        if not node.children:
            return ()
        last = node.children[-1].span
        if self._is_flow(file, node):
            return (TextEdit(file, Span(last.end, last.end), f", {item}"),)
        margin = " " * node.start_column + ("- " if isinstance(node, SequenceNode) else "")
        end = Position(last.end.line, len(self.lines(file)[last.end.line - 1]) + 1)
        return (TextEdit(file, Span(end, end), f"{self.line_break(file)}{margin}{item}"),)

    def without_key(self, file: str, node: Node, key: str) -> Edits:
        """Remove a key from a mapping that has others."""
        if not isinstance(node, MappingNode):
            return ()
        entries = [entry for entry in node.entries if not entry.via]
        if len(entries) * 2 != len(node.children):
            return ()
        keys = [entry.key.text for entry in entries]
        return self._without(file, [entry.span for entry in entries], keys.index(key)) if key in keys else ()

    def without_item(self, file: str, node: SequenceNode, index: int) -> Edits:
        """Remove an item from a list that has others."""
        return self._without(file, [child.span for child in node.children], index)

    def _without(self, file: str, spans: Sequence[Span], index: int) -> Edits:
        if len(spans) < 2:
            return ()
        span = Span(spans[index - 1].end, spans[index].end) if index else Span(spans[0].start, spans[1].start)
        removed = self.text_at(file, span)
        return () if has_comment(removed) or has_anchor(removed) else (TextEdit(file, span, ""),)

    def _is_flow(self, file: str, node: Node) -> bool:
        return self.lines(file)[node.start_line][node.start_column : node.start_column + 1] in ("[", "{")


def _offset(text: Text, position: Position) -> int:
    if position.line > len(text.starts):
        return len(text.text)
    return text.starts[position.line - 1] + position.column - 1
