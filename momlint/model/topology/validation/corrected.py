"""Rewrites a value that has the wrong shape, such as a list of topics, in the shape that the format expects."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Any, Final, TypeGuard

from momlint.model.facts.forwarding import FORWARDING
from momlint.model.topology.validation.quick import is_null
from momlint.model.topology.validation.single_items import items_of
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode

#: The sections that map names to attributes.
_NAMED: Final = ("brokers", "topics", "sites", "clients")
#: The most entries, and the deepest nesting, that a correction shows.
_MAX_ENTRIES: Final = 5
_MAX_DEPTH: Final = 4
_SCALAR_ERRORS: Final = ("string_type", "momlint_number", "momlint_flag")
_PLAIN: Final = re.compile(r"\w[\w./+#-]*")
#: A two-way link as text: `a <-> b`, `a--b`, `a - b`, `a, b` or `a b`. The groups are the two brokers.
_TWO_WAY: Final = re.compile(r"(\S+?)(?:\s*(?:<->|--)\s*|\s+-\s+|\s*,\s*|\s+)([^\s>]\S*)")
#: A one-way link as text: `a -> b` or `a-->b`. The groups are the source and the target.
_ONE_WAY: Final = re.compile(r"(\S+?)\s*(?<!<)-?->\s*(\S+)")


def corrected(plain: dict[Any, Any], path: Sequence[str | int], node: Node, error_type: str) -> str | None:
    """Return the YAML that the `node` at `path` of `plain` probably stands for, or None if that is not clear."""
    match path:
        case (str(section),) if section in _NAMED and isinstance(node, SequenceNode):
            return _mapping(section, node)
        case ("routing",) if isinstance(node, ScalarNode) and node.text in FORWARDING:
            return f"routing: {{product: {node.text}}}"
        case ("brokers", str(name)) if isinstance(node, SequenceNode):
            return f"{_quoted(name)}: {{neighbours: {_flow(node)}}}"
        case ("failures", "colours" | "colors" | "scenarios", _, int()) | ("groups", _, int()) if isinstance(
            node, SequenceNode
        ):
            ends = [item.text for item in node.items if isinstance(item, ScalarNode)]
            return _quoted("--".join(ends)) if len(ends) == len(node.items) == 2 else None
        case _ if error_type in _SCALAR_ERRORS and is_unquoted_variable(node):
            return f'"{{{node.entries[0].key.text}}}"'
        case ("links", int()):
            return _link(node)
        case (_, *_, str(key)) if error_type == "list_type" and isinstance(node, ScalarNode) and not is_null(node):
            items = items_of(plain, path, node)
            return None if items is None else f"{_quoted(key)}: [{', '.join(map(_quoted, items))}]"
    return None


def is_unquoted_variable(node: Node) -> TypeGuard[MappingNode]:
    """Return whether a mapping is written like a variable, as in ``site: {r}``."""
    if not isinstance(node, MappingNode) or len(node.entries) != 1:
        return False
    name = node.entries[0].key.text
    return name.isidentifier() and (node.end_line, node.end_column) == (
        node.start_line,
        node.start_column + len(name) + 2,
    )


def _mapping(section: str, node: SequenceNode) -> str | None:
    entries = []
    for item in node.items[:_MAX_ENTRIES]:
        entry = _entry(item)
        if entry is None:
            return None
        entries.append(entry)
    if len(node.items) > _MAX_ENTRIES:
        entries.append("…")
    return f"{section}: {{{', '.join(entries)}}}"


def _entry(item: Node) -> str | None:
    """Rewrite ``a``, ``{id: a, …}``, ``{name: a, …}`` or ``{a: {…}}`` as an entry of a mapping."""
    if isinstance(item, ScalarNode):
        return None if is_null(item) else f"{_flow(item)}: {{}}"
    if isinstance(item, SequenceNode):
        return None
    name = item.get("id") or item.get("name") or item.get("topic") or item.get("subject")
    if name is not None and isinstance(name.value, ScalarNode):
        others = (entry for entry in item.entries if entry.key.text != name.key.text)
        attributes = ", ".join(f"{_flow(entry.key)}: {_flow(entry.value)}" for entry in others)
        return f"{_flow(name.value)}: {{{attributes}}}"
    if len(item.entries) != 1:
        return None
    key, value = item.entries[0].key, item.entries[0].value
    if is_null(value):
        return f"{_flow(key)}: {{}}"
    return f"{_flow(key)}: {_flow(value)}" if isinstance(value, MappingNode) else None


def _link(node: Node) -> str | None:
    """Rewrite ``[a, b, {cost: 2}]``, ``[a b]``, ``a--b`` or ``a -> b`` as a link."""
    if isinstance(node, SequenceNode):
        match node.items:
            case [ScalarNode() as text]:
                return _link(text)
            case [ScalarNode() as tail, ScalarNode() as head, MappingNode() as attributes]:
                return f"{{between: [{_flow(tail)}, {_flow(head)}], {_flow(attributes).removeprefix('{')}"
    if not isinstance(node, ScalarNode):
        return None
    if ends := _ONE_WAY.fullmatch(node.text):
        return f"{{from: {_quoted(ends[1])}, to: {_quoted(ends[2])}}}"
    if ends := _TWO_WAY.fullmatch(node.text):
        return f"{{between: [{_quoted(ends[1])}, {_quoted(ends[2])}]}}"
    return None


def _flow(node: Node, depth: int = 0) -> str:
    """Format a node in flow style, with an ellipsis for what is too long or too deep."""
    if isinstance(node, ScalarNode):
        return "null" if is_null(node) else _quoted(node.text)
    if depth >= _MAX_DEPTH:
        return "…"
    if isinstance(node, SequenceNode):
        items = [_flow(item, depth + 1) for item in node.items[:_MAX_ENTRIES]]
        return f"[{_joined(items, len(node.items))}]"
    items = [f"{_flow(entry.key)}: {_flow(entry.value, depth + 1)}" for entry in node.entries[:_MAX_ENTRIES]]
    return f"{{{_joined(items, len(node.entries))}}}"


def _joined(items: Sequence[str], total: int) -> str:
    return ", ".join([*items, "…"] if total > len(items) else items)


def _quoted(text: str) -> str:
    text = text.strip()
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)
