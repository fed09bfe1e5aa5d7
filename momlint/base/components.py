"""Finds the connected components of a graph of names or numbers."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TypeVar

Node = TypeVar("Node", str, int)


def connected(nodes: Iterable[Node], edges: Iterable[tuple[Node, Node]]) -> Iterator[list[Node]]:
    """Yield the sorted connected components of a graph. Importing a graph library would take longer than a check."""
    neighbours: dict[Node, list[Node]] = {node: [] for node in nodes}
    for one, other in edges:
        neighbours[one].append(other)
        neighbours[other].append(one)
    for start in sorted(neighbours):
        component, pending = [], [start]
        while pending:
            node = pending.pop()
            if node in neighbours:
                component.append(node)
                pending += neighbours.pop(node)
        if component:
            yield sorted(component)
