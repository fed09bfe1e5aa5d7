"""Finds the connected and strongly connected components of a graph of names or numbers."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Generic, TypeVar

Node = TypeVar("Node", str, int)
_T = TypeVar("_T", bound=Hashable)


def connected(nodes: Iterable[Node], edges: Iterable[tuple[Node, Node]]) -> Iterator[list[Node]]:
    """Yield the sorted connected components of a graph. Importing a graph library would take longer than a check."""
    neighbours: dict[Node, list[Node]] = {node: [] for node in nodes}
    for first, second in edges:
        neighbours[first].append(second)
        neighbours[second].append(first)
    for start in sorted(neighbours):
        component, pending = [], [start]
        while pending:
            node = pending.pop()
            if node in neighbours:
                component.append(node)
                pending += neighbours.pop(node)
        if component:
            yield sorted(component)


def strong_components(successors: Mapping[int, Sequence[int]], starts: Iterable[int]) -> list[list[int]]:
    """Return the strongly connected components that `starts` reach, successors first."""
    result: list[list[int]] = []
    # This is Tarjan's algorithm. A node is numbered by its position on the stack.
    low: dict[int, int] = {}
    stack: list[int] = []
    done = len(successors)  # Higher than any position. It marks the nodes whose component is complete.
    # The recursion is explicit: a call has the position of its node, and the successors that it has not visited.
    calls: list[tuple[int, Iterator[int]]] = [(-1, iter(starts))]
    while calls:
        position, pending = calls[-1]
        for node in pending:
            if node in low:
                continue
            if not successors[node]:  # Most nodes are leaves.
                low[node] = done
                result.append([node])
                continue
            low[node] = len(stack)
            calls.append((len(stack), iter(successors[node])))
            stack.append(node)
            break
        else:
            calls.pop()
            if position >= 0:
                node = stack[position]
                low[node] = min(position, *map(low.__getitem__, successors[node]))
                if low[node] == position:
                    result.append(stack[position:])
                    low.update(dict.fromkeys(result[-1], done))
                    del stack[position:]
    return result


class DisjointSets(Generic[_T]):
    """Disjoint sets of items."""

    def __init__(self) -> None:
        self._parent: dict[_T, _T] = {}

    def root(self, item: _T) -> _T:
        """Return the item that represents the set of `item`."""
        while self._parent.setdefault(item, item) != item:
            self._parent[item] = self._parent[self._parent[item]]
            item = self._parent[item]
        return item

    def join(self, item: _T, other: _T) -> None:
        """Merge the sets of two items."""
        self._parent[self.root(other)] = self.root(item)
