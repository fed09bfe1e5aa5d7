"""Adds, removes and replaces items and top-level sections in YAML text, while preserving every other byte.

Patches work on source offsets and do not serialise a tree, so comments, layout, quotes and line endings stay. A change
that would damage a comment or anchor raises `Unpatchable`.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from momlint.base.errors import UsageError
from momlint.findings import Span
from momlint.source.decoding import LINE_BREAK, decode
from momlint.source.yaml_nodes import (
    AliasUse,
    Document,
    MappingEntry,
    MappingNode,
    Node,
    Positioned,
    ScalarNode,
    SequenceNode,
)

_MARK = b"\xef\xbb\xbf"

#: Patterns for quoted strings, comments and anchors.
_IN_QUOTES = re.compile(r"\"(?:[^\"\\]|\\.)*\"|'[^']*'", re.DOTALL)
_WHOLE_COMMENT = re.compile(r"(?:^|(?<=\s))#.*", re.MULTILINE)
_COMMENT = re.compile(r"(?:^|\s)#", re.MULTILINE)
_ANCHOR = re.compile(r"(?:^|[\s\[{,])&\S", re.MULTILINE)


class Unpatchable(Exception):
    """A change cannot be made without disturbing the surrounding text. The message gives the reason."""


class Patch(NamedTuple):
    """Replaces the characters from offset `start` up to offset `end` with `text`."""

    start: int
    end: int
    text: str


class _Item(NamedTuple):
    """The start and end offsets of a list item or mapping entry."""

    start: int
    end: int


class Patches:
    """Collects the patches for one file and applies them together. Raises `Unpatchable` if the file is not UTF-8."""

    def __init__(self, data: bytes) -> None:
        self.text, problems, is_text = decode(data)
        self._mark = _MARK if data.startswith(_MARK) else b""
        if problems or not is_text or self._mark + self.text.text.encode() != data:
            raise Unpatchable("only UTF-8 files can be changed")
        self._patches: list[Patch] = []
        #: The line ending that this file uses.
        self.line_break: str = match[0] if (match := LINE_BREAK.search(self.text.text)) else "\n"

    def __len__(self) -> int:
        return len(self._patches)

    def made(self) -> bytes:
        """Return the patched file content. Raises `Unpatchable` if two patches overlap."""
        source, out, done = self.text.text, [], 0
        for patch in sorted(self._patches, key=lambda patch: (patch.start, patch.end)):
            if patch.start < done:
                raise Unpatchable("two changes touch the same text")
            out += [source[done : patch.start], patch.text]
            done = patch.end
        out.append(source[done:])
        return self._mark + "".join(out).encode()

    def replace(self, span: Span, text: str) -> None:
        """Replace the text at `span` with `text`."""
        self._patches.append(Patch(*self.range(span), text))

    def put(self, start: int, end: int, text: str) -> None:
        """Replace the characters from offset `start` up to offset `end` with `text`."""
        patch = Patch(start, end, text)
        if start == end or patch not in self._patches:
            self._patches.append(patch)

    def withdraw(self, start: int, end: int, pattern: str) -> re.Match[str] | None:
        """Remove the earlier patch of this range whose text matches a regular expression, and return the match."""
        for patch in self._patches:
            if (patch.start, patch.end) == (start, end) and (match := re.fullmatch(pattern, patch.text)):
                self._patches.remove(patch)
                return match
        return None

    def insert_line(self, row: int, text: str) -> None:
        """Insert a line after the 0-based line `row`, using the file's line ending."""
        at = self.index(row + 1)
        is_last = at == len(self.text.text) and not self.text.text.endswith(("\r", "\n"))
        self._insert(at, f"{self.line_break}{text}" if is_last else f"{text}{self.line_break}")

    def index(self, row: int, column: int = 0) -> int:
        """Convert a 0-based line and column to a character offset. Past the last line, return the end of the text."""
        return self.text.starts[row] + column if row < len(self.text.starts) else len(self.text.text)

    def range(self, span: Span) -> tuple[int, int]:
        """Return the start offset and exclusive end offset of a span."""
        start = self.index(span.start.line - 1, span.start.column - 1)
        end = self.index(span.end.line - 1, span.end.column - 1)
        return start, end

    def place_of(self, node: Positioned) -> tuple[int, int]:
        """Return the start offset and exclusive end offset of a node."""
        return self.index(node.start_line, node.start_column), self.index(node.end_line, node.end_column)

    def replace_scalar(self, node: Node, text: str) -> None:
        """Replace a scalar, including its quotes, with `text`."""
        if not isinstance(node, ScalarNode) or node.style not in ("", "'", '"') or node.start_line != node.end_line:
            raise Unpatchable("the value is not a single-line scalar")
        self._patches.append(Patch(*self.place_of(node), text))

    def remove_comment(self, span: Span) -> None:
        """Remove a line comment or XML comment. Remove its line too if nothing else is on it."""
        line = span.start.line - 1
        start, end = self.index(line), self.index(line + 1)
        at = self.index(line, span.start.column - 1)
        before = self.text.text[start:at]
        stop = start + len(self.text.line(line))
        if self.text.text.startswith("<!--", at):
            # An XML comment may be followed by more content on the same line.
            close = self.index(span.end.line - 1, span.end.column - 1)
            last = self.index(span.end.line)
            if before.strip() or self.text.text[close:last].strip():
                self._patches.append(Patch(at, close, ""))
            else:
                self._patches.append(Patch(start, last, ""))
            return
        if not before.strip():
            self._patches.append(Patch(start, end, ""))
            return
        self._patches.append(Patch(start + len(before.rstrip()), stop, ""))

    def change_items(
        self,
        node: Node,
        removed: Iterable[int] = (),
        added: Mapping[int, Sequence[str]] | None = None,
        *,
        hollow: bool = False,
    ) -> None:
        """Remove and add items in a list or mapping.

        `removed` holds item indices. `added` maps an index to the texts to insert after it, and -1 inserts at the
        front. Write mapping entries as ``key: value``. A block collection may become empty only with `hollow`.
        """
        if not isinstance(node, (SequenceNode, MappingNode)):
            raise Unpatchable("the value is neither a list nor a mapping")
        items, gone = self._items(node), set(removed)
        new = {index: list(texts) for index, texts in (added or {}).items() if texts}
        at = self.index(node.start_line, node.start_column)
        if self.text.text[at : at + 1] in ("[", "{"):
            self._in_flow(at, items, gone, new)
        else:
            if len(gone) == len(items) and not new and not hollow:
                raise Unpatchable("the section would become empty")
            self._in_block(node, items, gone, new)

    def replace_value(self, node: Node, text: str) -> None:
        """Replace any value with `text`, adding a leading space if the value was empty."""
        if isinstance(node, ScalarNode) and not node.text and not node.style:
            self.fill(node, text)
            return
        start, end = self.place_of(node)
        self._cut(start, end, text)

    def fill(self, node: Node, text: str) -> None:
        """Set an empty value to `text`."""
        if not isinstance(node, ScalarNode) or node.text or node.style:
            raise Unpatchable("the key already has a value")
        at = self.index(node.start_line, node.start_column)
        self._patches.append(Patch(at, at, f" {text}"))

    # -- lists in brackets and mappings in braces --------------------------------------------------------------------

    def _in_flow(self, at: int, items: list[_Item], gone: set[int], new: dict[int, list[str]]) -> None:
        """Remove the items at the indices `gone` from a flow collection, and insert `new` as in `change_items`.

        `at` is the offset of the opening bracket.
        """
        kept = [index for index in range(len(items)) if index not in gone]
        for index in sorted(gone):
            if any(other < index for other in kept):
                self._cut(items[index - 1].end, items[index].end)
            elif kept and index < kept[0]:
                self._cut(items[index].start, items[index + 1].start)
        if not kept:
            joined = ", ".join(text for index in sorted(new) for text in new[index])
            if items:
                self._cut(items[0].start, items[-1].end, joined)
            else:
                self._patches.append(Patch(at + 1, at + 1, joined))
            return
        for index in sorted(new):
            before = [other for other in kept if other <= index]
            if before:
                end = items[before[-1]].end
                # A colon directly before a comma would become part of the key.
                lead = " " if self.text.text[end - 1 : end] == ":" else ""
                self._insert(end, lead + "".join(f", {text}" for text in new[index]))
            else:
                start = items[kept[0]].start
                self._insert(start, "".join(f"{text}, " for text in new[index]))

    def _cut(self, start: int, end: int, text: str = "") -> None:
        if has_comment(self.text.text[start:end]) or has_anchor(self.text.text[start:end]):
            raise Unpatchable("a comment or an anchor would be lost")
        self._patches.append(Patch(start, end, text))

    def _insert(self, at: int, text: str) -> None:
        """Insert `text` at an offset. Insertions at the same offset keep their order."""
        for number, patch in enumerate(self._patches):
            if patch.start == patch.end == at:
                self._patches[number] = Patch(at, at, patch.text + text)
                return
        self._patches.append(Patch(at, at, text))

    # -- block collections --------------------------------------------------------------------------------------------

    def _in_block(
        self, node: SequenceNode | MappingNode, items: list[_Item], gone: set[int], new: dict[int, list[str]]
    ) -> None:
        """Remove the items at the indices `gone` from a block collection, and insert `new` as in `change_items`."""
        is_list = isinstance(node, SequenceNode)
        # The first key of a mapping in a list follows the dash.
        dashed = not is_list and self._is_dashed(items[0])
        lines = [self._lines(item, is_list=is_list, dashed=dashed and not index) for index, item in enumerate(items)]
        for (_, end), (start, _) in pairwise(lines):
            if start < end:
                raise Unpatchable("two entries share a line")
        if dashed and 0 in gone:
            kept = next((index for index in range(len(items)) if index not in gone), None)
            if kept is None:
                raise Unpatchable("the list item would become empty")
            self._cut(items[0].start, items[kept].start)
            gone = {index for index in gone if index > kept}
        for index in sorted(gone):
            begin, end = self.index(lines[index][0]), self.index(lines[index][1])
            if has_anchor(self.text.text[begin:end]):
                raise Unpatchable("an anchor would be lost")
            self._patches.append(Patch(begin, end, ""))
        first = self.index(lines[0][0])
        margin = self.text.text[first : self._first_sign(items[0], is_list=is_list)]
        margin = " " * len(margin) if dashed else margin
        sign = "- " if is_list else ""
        for index in sorted(new):
            at = self.index(lines[index][1]) if index >= 0 else first
            lead = "" if at == 0 or self.text.text[at - 1] in "\r\n" else self.line_break
            tail = self.line_break if not lead else ""
            body = [f"{margin}{sign}{line}" for line in new[index]]
            self._insert(at, lead + self.line_break.join(body) + tail)

    def _first_sign(self, item: _Item, *, is_list: bool) -> int:
        """Return the offset of the first character of an entry. For a list item, that is its dash."""
        if not is_list:
            return item.start
        line = self.index(self.text.place(item.start)[0])
        before = self.text.text[line : item.start]
        dash = before.find("-")
        if dash < 0 or before[:dash].strip() or before[dash + 1 :].strip():
            raise Unpatchable("a list item does not directly follow its dash")
        return line + dash

    def _is_dashed(self, item: _Item) -> bool:
        before = self.text.text[self.index(self.text.place(item.start)[0]) : item.start]
        return bool(before.strip()) and set(before.split()) == {"-"}

    def _lines(self, item: _Item, *, is_list: bool, dashed: bool = False) -> tuple[int, int]:
        """Return the line range of an item (end exclusive). Only comments and a dash may share those lines."""
        sign = self._first_sign(item, is_list=is_list)
        line = self.text.place(sign)[0]
        if self.text.text[self.index(line) : sign].strip() and not dashed:
            raise Unpatchable("the entry shares its line with other content")
        last = self.text.place(max(item.start, item.end - 1))[0]
        rest = self.text.text[item.end : self.index(last + 1)].strip() if item.end <= self.index(last + 1) else ""
        if rest and not rest.startswith("#"):
            raise Unpatchable("the entry shares its line with other content")
        return line, last + 1

    # -- places -------------------------------------------------------------------------------------------------------

    def _items(self, node: SequenceNode | MappingNode) -> list[_Item]:
        flat: list[Positioned] = []
        for child in node.children:
            if isinstance(child, AliasUse):
                raise Unpatchable("there is an alias among the entries")
            flat.append(child)
        if isinstance(node, SequenceNode):
            return [_Item(*self.place_of(item)) for item in flat]
        return [
            _Item(self.place_of(key)[0], self.place_of(value)[1])
            for key, value in zip(flat[::2], flat[1::2], strict=True)
        ]


def put_section(patches: Patches, document: Document, key: str, section: str) -> None:
    """Put `section` in place of the top-level entry `key`, or append it to `document`.

    `section` consists of whole lines and starts with an unindented ``key:``. It adopts the document's indentation and
    line endings. Raises `UsageError` if the document is not a block mapping, or the entry comes from a merge key or
    alias.
    """
    root, text, line_break = document.root, patches.text.text, patches.line_break
    if not isinstance(root, MappingNode) or not root.entries or text.startswith("{", patches.place_of(root)[0]):
        raise UsageError("only a document in block style, with one key per line, can be changed in place")
    margin = " " * min(entry.key.start_column for entry in root.entries)
    lines = [(margin + line if line else line) for line in section.splitlines()]
    entry = root.get(key)
    if entry is None:
        start = end = patches.index(_last_entry(root).span.end.line)
        before = "" if not start or text[start - 1] in "\r\n" else line_break
        body = before + line_break.join(lines) + line_break
    else:
        if entry.via or entry.alias is not None:
            raise UsageError(f"`{key}` comes from an anchor or a merge key; write it out first")
        start, end = patches.index(entry.key.start_line), patches.range(entry.span)[1]
        body = line_break.join(lines)
    patches.put(start, end, body)


def _last_entry(root: MappingNode) -> MappingEntry:
    """Return the last entry in the document, ignoring merged entries."""
    written = [entry for entry in root.entries if not entry.via]
    return max(written or root.entries, key=lambda entry: entry.span.end)


def has_comment(text: str) -> bool:
    """Return whether a YAML fragment contains a comment."""
    return "#" in text and _COMMENT.search(_IN_QUOTES.sub("_", text)) is not None


def has_anchor(text: str) -> bool:
    """Return whether a YAML fragment defines an anchor. An ``&`` in quotes or between spaces does not count."""
    return "&" in text and _ANCHOR.search(_IN_QUOTES.sub("_", text)) is not None


def comments(text: str) -> list[str]:
    """Return the comments in a YAML fragment, without surrounding whitespace."""
    plain = _IN_QUOTES.sub(lambda match: re.sub(r"[^\n]", "_", match[0]), text)
    return [text[match.start() : match.end()].strip() for match in _WHOLE_COMMENT.finditer(plain)]


def item_at(node: SequenceNode, span: Span) -> int | None:
    """Return the index of the list item that contains `span`, or None."""
    for index, child in enumerate(node.children):
        if child.span.start <= span.start and span.end <= child.span.end:
            return index
    return None
