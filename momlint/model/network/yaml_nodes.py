"""Creates nodes of the topology language at positions in a broker's configuration file."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from typing import Any

from momlint.model.network.locations import TOP, At
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.yaml_nodes import GeneratedMapping


class PositionedValue:
    """A value whose nodes have a position of their own."""

    __slots__ = ("at", "value")

    def __init__(self, value: object, at: At) -> None:
        self.value = value
        self.at = at


def document_node(sections: dict[str, object]) -> MappingNode:
    """Create the root of a document. Values that are not `PositionedValue` are at the top of the file."""
    return GeneratedMapping(partial(_root, sections), partial(_plain, sections))


def _root(sections: dict[str, object]) -> MappingNode:
    return mapping_node({key: value_node(value, TOP) for key, value in sections.items()}, TOP)


def _plain(value: Any) -> object:
    """Convert a value to what `to_plain` would make of its nodes. Numbers and booleans become their YAML text."""
    if type(value) is PositionedValue:
        value = value.value
    if isinstance(value, dict):
        return {key: item if type(item) is str else _plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [*map(_plain, value)]
    if isinstance(value, int):
        return str(value).lower()
    if isinstance(value, Mapping):
        return _plain({**value})
    return None if value is None else str(value)


def text_node(text: str, at: At) -> ScalarNode:
    """Create a string node."""
    return ScalarNode(
        text, style='"', start_line=at.line, start_column=at.column, end_line=at.end_line, end_column=at.end_column
    )


def plain_node(text: str, at: At) -> ScalarNode:
    """Create an unquoted scalar node: an integer, true, false or null."""
    return ScalarNode(
        text, style="", start_line=at.line, start_column=at.column, end_line=at.end_line, end_column=at.end_column
    )


def mapping_node(entries: Mapping[str, Node], at: At) -> MappingNode:
    """Create a mapping node. Each key gets the position of its value."""
    node = MappingNode(at.line, at.column)
    for key, value in entries.items():
        name = ScalarNode(
            text=key,
            style='"',
            start_line=value.start_line,
            start_column=value.start_column,
            end_line=value.end_line,
            end_column=value.end_column,
        )
        node.children += [name, value]
    node.end_line, node.end_column = at.end_line, at.end_column
    return node


def sequence_node(items: Iterable[Node], at: At) -> SequenceNode:
    """Create a list node."""
    node = SequenceNode(at.line, at.column)
    node.children += items
    node.end_line, node.end_column = at.end_line, at.end_column
    return node


def value_node(value: object, at: At) -> Node:
    """Convert a Python value to nodes at one position, apart from its `PositionedValue` parts."""
    if isinstance(value, PositionedValue):
        return value_node(value.value, value.at)
    if isinstance(value, str):
        return text_node(value, at)
    if isinstance(value, bool):
        return plain_node("true" if value else "false", at)
    if value is None:
        return plain_node("", at)
    if isinstance(value, int):
        return plain_node(str(value), at)
    if isinstance(value, Mapping):
        return mapping_node({str(key): value_node(item, at) for key, item in value.items()}, at)
    if isinstance(value, list | tuple):
        return sequence_node((value_node(item, at) for item in value), at)
    return text_node(str(value), at)
