"""Provides helpers that parse YAML and format spans in tests."""

from __future__ import annotations

from momlint.findings import Problem, Span
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode, Source, read_source
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar


def read(text: str | bytes) -> Source:
    return read_source(text if isinstance(text, bytes) else text.encode(), "a.yaml")


def root_of(text: str | bytes) -> Node:
    """Parse a valid single-document text and return its root."""
    source = read(text)
    assert source.problems == []
    (document,) = source.documents
    assert document.root is not None
    return document.root


def only_problem(text: str | bytes) -> Problem:
    source = read(text)
    (problem,) = source.problems
    return problem


def at(span: Span) -> str:
    """Format a span as ``line:column-line:column``."""
    return f"{span.start.line}:{span.start.column}-{span.end.line}:{span.end.column}"


def keys(node: Node) -> list[str]:
    assert isinstance(node, MappingNode)
    return [entry.key.text for entry in node.entries]


def child(node: Node, *path: str | int) -> Node:
    for segment in path:
        if isinstance(segment, int):
            assert isinstance(node, SequenceNode)
            node = node.items[segment]
        else:
            assert isinstance(node, MappingNode)
            entry = node.get(segment)
            assert entry is not None
            node = entry.value
    return node


def plain(node: Node) -> object:
    """Convert a node to plain values. Mappings become lists of pairs, so that order is compared."""
    if isinstance(node, ScalarNode):
        return node.value
    if isinstance(node, SequenceNode):
        return [plain(item) for item in node.items]
    return [(entry.key.text, plain(entry.value)) for entry in node.entries]


def whole(text):
    return Scalar(text, PackagingFile("a.json", Text(text), "."), 0, len(text), text)
