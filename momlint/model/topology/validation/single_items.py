"""Words the help for a single value where a list belongs. It puts the value in a list only if that can be right."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from pydantic import ValidationError

from momlint.model.topology.model import TopologyFile
from momlint.source import Node, ScalarNode

#: The words that answer "which?" without naming anything.
_NOTHING: Final = frozenset({"false", "no", "off", "none"})
_NO_NAMES: Final = _NOTHING | {"true", "yes", "on", "all", "any", "everyone"}


def means_nothing(node: Node) -> bool:
    """Return whether a value is meant to switch its key off."""
    return isinstance(node, ScalarNode) and node.text.lower() in _NOTHING


def items_of(plain: dict[Any, Any], path: Sequence[str | int], node: ScalarNode) -> list[str] | None:
    """Return the items that the scalar at `path` of a document stands for, or None if no such list can work."""
    brokers = plain.get("brokers")
    declared = {name for name in brokers if isinstance(name, str)} if isinstance(brokers, dict | list) else set()
    words = node.text.split()
    items = words if declared.issuperset(words) else [item.strip() for item in node.text.split(",")]
    is_count_or_flag = not isinstance(node.value, str) or node.text.lower() in _NO_NAMES
    if not items or (is_count_or_flag and node.text not in declared):
        return None
    return items if _is_valid(plain, path, items) else None


def _is_valid(plain: dict[Any, Any], path: Sequence[str | int], items: list[str]) -> bool:
    """Return whether the model accepts `items` at `path`. The trial has only the mapping that holds the key."""
    parent: Any = plain
    try:
        for segment in path[:-1]:
            parent = parent[segment]
    except KeyError:
        return False  # A null key has another segment in the path.
    trial: Any = {**parent, path[-1]: items}
    for segment in reversed(path[:-1]):
        trial = [trial] if isinstance(segment, int) else {segment: trial}
    try:
        TopologyFile.model_validate(trial)
    except ValidationError as error:
        return not any(path[-1] in detail["loc"][len(path) - 1 :] for detail in error.errors())
    return True
