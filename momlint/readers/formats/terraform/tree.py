"""Runs the HCL parser and converts its byte offsets to source locations."""

from __future__ import annotations

import re
from bisect import bisect_left
from itertools import accumulate
from typing import Any, NamedTuple

import tree_sitter_hcl
from tree_sitter import Language, Node, Parser

from momlint.base.phrasing import phrase
from momlint.source.values import Invalid, PackagingFile, Scalar

#: Limits of one file.
MAX_CHARACTERS = 2_000_000
MAX_LINES = 50_000
MAX_NODES = 500_000
MAX_NESTING = 64

_LANGUAGE = Language(tree_sitter_hcl.language())
#: The grammar ignores line breaks, so it mistakes a name before the key ``(key) = value`` for a function.
_BEFORE_COMPUTED_KEY = re.compile(rb"(?<=\w)(\r?\n\s{0,200})[ \t](?=\([^\n]{1,200}\) *=[^=])")


class Expression(NamedTuple):
    """A node of an expression. `momlint.readers.formats.terraform.evaluation` has a method for each `kind`."""

    kind: str
    at: Scalar
    operands: tuple[Any, ...]


class HclTree:
    """The syntax tree of a file between an ASCII `prefix` and `suffix`. Raises `Invalid` for a syntax error."""

    def __init__(self, source: PackagingFile, prefix: str = "", suffix: str = "") -> None:
        self.source = source
        text = source.text.text
        if len(text) > MAX_CHARACTERS or text.count("\n") > MAX_LINES:
            raise Invalid(Scalar("", source), phrase("hcl-too-large", characters=MAX_CHARACTERS, lines=MAX_LINES))
        self._text, self._skipped = text, len(prefix)
        self._bytes = (
            None if text.isascii() else [0, *accumulate(len(character.encode(errors="replace")) for character in text)]
        )
        data = f"{prefix}{text}{suffix}\n".encode(errors="replace")
        self.root = Parser(_LANGUAGE).parse(data).root_node
        if self.root.has_error and _BEFORE_COMPUTED_KEY.search(data):
            self.root = Parser(_LANGUAGE).parse(_BEFORE_COMPUTED_KEY.sub(rb"\1,", data)).root_node
        if self.root.descendant_count > MAX_NODES:
            raise Invalid(Scalar("", source), phrase("too-many-nodes", limit=MAX_NODES))
        if self.root.has_error:
            start = self.offset(_first_error(self.root).start_byte)
            raise Invalid(self.between(start, min(start + 1, len(text))), phrase("invalid-hcl"))

    def offset(self, byte: int) -> int:
        """Convert a byte offset of the parser to a character offset of the file."""
        byte = max(byte - self._skipped, 0)
        return min(byte if self._bytes is None else bisect_left(self._bytes, byte), len(self._text))

    def at(self, node: Node) -> Scalar:
        """Return the text and location of a node."""
        start, end = node.start_byte, node.end_byte
        if self._bytes is not None or self._skipped or end > len(self._text):
            start, end = self.offset(start), self.offset(end)
        return self.between(start, end)

    def between(self, start: int, end: int) -> Scalar:
        """Return the text between two character offsets."""
        text = self._text[start:end]
        return Scalar(text, self.source, start, end, text)

    def check_depth(self, node: Node, depth: int) -> None:
        """Raise `Invalid` if a node is nested too deeply."""
        if depth > MAX_NESTING:
            start = self.offset(node.start_byte)
            raise Invalid(self.between(start, start + 1), phrase("too-deep", limit=MAX_NESTING))


def children(node: Node, *types: str) -> list[Node]:
    """Return the children that have one of `types`, or all children except comments."""
    if types:
        return [child for child in node.children if child.type in types]
    return [child for child in node.children if child.type != "comment"]


def _first_error(node: Node) -> Node:
    while inner := next((child for child in node.children if child.has_error), None):
        node = inner
    complete = ("block", "attribute", "body", "comment")
    return next((child for child in node.children if child.type not in complete), node) if node.is_error else node
