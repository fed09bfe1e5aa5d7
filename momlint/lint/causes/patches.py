"""Writes an edit of the parsed data as an edit of the text, for ``fix`` and the JSON report.

A patch keeps the layout. There is none if it would lose a comment or an anchor, or change other uses of an anchor.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.findings import Position, Span
from momlint.findings.root_causes import TextEdit
from momlint.lint.causes.editing import Act, DataEdit, Edits, Files
from momlint.source.nodes import AliasUse, MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.patching import has_anchor, has_comment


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
