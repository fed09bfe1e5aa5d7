"""Let the lines that have the same label and share an end also share that label.

Such lines form a *fork*: one stroke leads from their common box, the *hub*, to the label. From there, one leads to
each other end.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence

from momlint.tools.view.layout import Edge


def with_forks(edges: Sequence[Edge], keys: Sequence[Hashable | None], one_way: Sequence[bool]) -> list[Edge]:
    """Return `edges` with their forks. Edges with equal `keys` may share a label, unless the key is None."""
    forked = [*edges]
    alike: dict[Hashable, list[int]] = defaultdict(list)
    for number, key in enumerate(keys):
        if key is not None:
            alike[key, one_way[number]].append(number)
    for numbers in alike.values():
        while len(numbers) > 1:
            hub, branches = _widest(edges, numbers, is_one_way=one_way[numbers[0]])
            if len(branches) < 2:
                break
            for number in branches:
                forked[number] = edges[number]._replace(fork=branches[0], hub=hub)
            numbers[:] = [number for number in numbers if number not in branches]
    return forked


def _widest(edges: Sequence[Edge], numbers: Sequence[int], *, is_one_way: bool) -> tuple[int, list[int]]:
    """Return the hub with the most branches. They lead to different boxes, and one-way ones all leave or all enter."""
    branches: dict[tuple[int, bool], dict[int, int]] = defaultdict(dict)
    for number in numbers:
        tail, head = edges[number].tail, edges[number].head
        branches[tail, False].setdefault(head, number)
        branches[head, is_one_way].setdefault(tail, number)
    (hub, _), widest = max(branches.items(), key=lambda item: len(item[1]))
    return hub, [*widest.values()]
