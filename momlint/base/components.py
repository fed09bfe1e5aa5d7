"""Finds the connected components of a graph of names."""

from __future__ import annotations

from collections.abc import Iterable, Iterator


def connected(nodes: Iterable[str], edges: Iterable[tuple[str, str]]) -> Iterator[list[str]]:
    """Yield the sorted connected components of a graph. Importing a graph library would take longer than a check."""
    neighbours: dict[str, list[str]] = {node: [] for node in nodes}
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
