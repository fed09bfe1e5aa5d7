"""Converts YAML nodes into plain dictionaries, lists and strings for pydantic to validate.

Positions are dropped, and are looked up again only for errors. A scalar becomes its source text and a null becomes
None. The models use that text as an id or parse it as a number.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Any, Final

from momlint.source import MappingNode, Node, ScalarNode, SequenceNode


class NullKey:
    """A null mapping key. Every model rejects it, and pydantic uses its repr in the error location."""

    __slots__ = ()

    def __repr__(self) -> str:
        return NULL_SEGMENT


#: What a null key looks like in the location of a pydantic error.
NULL_SEGMENT: Final = "\0null"
NULL_KEY: Final = NullKey()
#: How YAML 1.2 core writes null without quotes.
NULL_TEXTS: Final = frozenset(("", "~", "null", "Null", "NULL"))


def is_null(node: Node) -> bool:
    """Return whether the node is a YAML null."""
    return isinstance(node, ScalarNode) and node.value is None


def to_plain(node: Node, known: Container[int] = ()) -> Any:
    """Convert a node into dictionaries, lists, strings and None. Collections whose `id` is in `known` become None.

    The result is a fresh tree that is safe to modify: each alias gets its own copy. The YAML reader limits the depth
    and the expanded size.
    """
    if isinstance(node, ScalarNode):
        return _scalar(node)
    if known and id(node) in known:
        return None
    if isinstance(node, SequenceNode):
        # This is the hot loop for large topologies, so the common case is inlined.
        return [
            item.text
            if isinstance(item, ScalarNode) and item.style == "" and item.text not in NULL_TEXTS
            else to_plain(item, known)
            for item in node.items
        ]
    plain: dict[Any, Any] = {}
    for key, value in node.pairs():
        plain[NULL_KEY if key.text in NULL_TEXTS and is_null(key) else key.text] = to_plain(value, known)
    return plain


def _scalar(node: ScalarNode) -> str | None:
    text = node.text
    if node.style == "":
        return None if text in NULL_TEXTS else text
    return None if node.value is None else text


def shape(node: Node) -> str:
    """Describe a node for an error message, such as "the string `abc`", "a list" or "nothing"."""
    if isinstance(node, MappingNode):
        return "a mapping" if node.entries else "an empty mapping"
    if isinstance(node, SequenceNode):
        return "a list" if node.items else "an empty list"
    value = node.value
    text = node.text if len(node.text) <= 40 else node.text[:39] + "…"
    text = " ".join(text.split())
    if value is None:
        return "nothing" if node.text == "" else f"`{text}` (nothing)"
    if isinstance(value, str):
        return f"the string `{text}`" if text else "an empty string"
    return f"`{text}`"
