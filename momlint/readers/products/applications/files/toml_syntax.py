"""Parses TOML into located values. tree-sitter finds the locations, and `tomllib` decodes the strings."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Sequence
from typing import Final

import tree_sitter_toml
from tree_sitter import Language, Node, Parser

from momlint.source.values import PackagingFile, Scalar, Table, Value
from momlint.source.yaml_values import MAX_DEPTH

_LANGUAGE: Final = Language(tree_sitter_toml.language())
#: An unquoted variable, as in ``port = ${PORT}``. Telegraf fills it in before it parses the file.
_VARIABLE: Final = re.compile(r"""\$\{[^{}"'\n]{1,200}\}|\$[A-Z_][A-Z0-9_]*""")


class _TooDeep(Exception):
    """The keys or values are nested beyond the limit."""


def parse_toml(source: PackagingFile) -> Table | None:
    """Return the root table, or None if the file is not TOML."""
    outline = _VARIABLE.sub(lambda match: "1" * len(match[0]), source.text.text)
    # One byte for each character makes the offsets of the tree those of the text.
    data = re.sub(r"\r(?!\n)", "\n", outline).encode("ascii", "replace") + b"\n"
    try:
        # The error recovery of tree-sitter is slow, so it gets only valid text.
        tomllib.loads(data.decode())
        document = Parser(_LANGUAGE).parse(data).root_node
        return None if document.has_error else _Reader(source).root(document)
    except (ValueError, RecursionError, _TooDeep):
        return None


class _Reader:
    def __init__(self, source: PackagingFile) -> None:
        self._source = source

    def root(self, document: Node) -> Table:
        root = Table()
        for node in _children(document):
            if node.type == "pair":
                self._add_pairs(root, [node], 0)
                continue
            header, *pairs = _children(node)
            keys = self._keys(header, 0)
            if node.type == "table_array_element":
                parent = _table_at(root, keys[:-1])
                earlier = parent.get(keys[-1].value)
                if isinstance(earlier, list):
                    earlier.append(Table())
                else:
                    parent.put(keys[-1], [Table()])
            self._add_pairs(_table_at(root, keys), pairs, len(keys))
        return root

    def _add_pairs(self, table: Table, pairs: Sequence[Node], depth: int) -> None:
        for key, value in map(_children, pairs):
            keys = self._keys(key, depth)
            _table_at(table, keys[:-1]).put(keys[-1], self._value(value, depth + len(keys)))

    def _keys(self, node: Node, depth: int) -> list[Scalar]:
        if depth > MAX_DEPTH:
            raise _TooDeep
        if node.type == "dotted_key":
            return [key for child in _children(node) for key in self._keys(child, depth + 1)]
        return [self._scalar(node)]

    def _value(self, node: Node, depth: int) -> Value:
        if depth > MAX_DEPTH:
            raise _TooDeep
        if node.type == "array":
            return [self._value(child, depth + 1) for child in _children(node)]
        if node.type == "inline_table":
            table = Table()
            self._add_pairs(table, _children(node), depth)
            return table
        return self._scalar(node)

    def _scalar(self, node: Node) -> Scalar:
        text = self._source.text.text[node.start_byte : node.end_byte]
        if node.type in ("string", "quoted_key") or (node.type == "integer" and "$" not in text):
            text = str(tomllib.loads(f"value = {text}")["value"])
        return Scalar(text, self._source, node.start_byte, node.end_byte)


def _children(node: Node) -> list[Node]:
    return [child for child in node.named_children if child.type != "comment"]


def _table_at(table: Table, keys: Sequence[Scalar]) -> Table:
    """Return the table at a path, and create it if it is missing. An array of tables stands for its last one."""
    for key in keys:
        entry = table.get(key.value)
        if isinstance(entry, list) and entry:
            entry = entry[-1]
        if not isinstance(entry, Table):
            entry = Table()
            table.put(key, entry)
        table = entry
    return table
