"""Find a path with few hops that avoids earlier paths where it can. The search grows from both ends."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import replace
from typing import TYPE_CHECKING, TypeAlias

import numpy as np

from momlint.analysers.answers import Failure
from momlint.analysers.routed.cases.proofs import Enclosure, Path
from momlint.analysers.routed.overlay.arcs import is_two_way
from momlint.base.steps import add_steps

if TYPE_CHECKING:
    from collections.abc import Set

    from momlint.analysers.routed.overlay.form import Overlay

#: For each broker, its transit neighbours and the links to them.
_Neighbours: TypeAlias = list[list[tuple[int, int]]]
#: Some links, and some brokers.
Avoided: TypeAlias = "tuple[Set[int], Set[int]]"
NOTHING: Avoided = frozenset(), frozenset()


class _Tree:
    """The brokers that one end has reached, each with the broker and the link before it."""

    __slots__ = ("before", "deferred", "frontier", "neighbours")

    def __init__(self, root: int, neighbours: _Neighbours) -> None:
        self.neighbours = neighbours
        self.before: dict[int, tuple[int, int] | None] = {root: None}
        self.frontier = [root]
        #: The steps onto avoided links and brokers, as (broker, neighbour, link).
        self.deferred: list[tuple[int, int, int]] = []

    def grow(self, goals: Container[int], failed: Failure, avoided: Avoided) -> int | None:
        """Add one level, and return the first of the `goals` in it."""
        before, neighbours, level = self.before, self.neighbours, []
        (failed_links, failed_brokers), (avoided_links, avoided_brokers) = failed, avoided
        for broker in self.frontier:
            for neighbour, link in neighbours[broker]:
                if neighbour in before or link in failed_links or neighbour in failed_brokers:
                    continue
                if link in avoided_links or neighbour in avoided_brokers:
                    self.deferred.append((broker, neighbour, link))
                    continue
                before[neighbour] = broker, link
                if neighbour in goals:
                    return neighbour
                level.append(neighbour)
        self.frontier = level
        return None

    def take_deferred(self, goals: Container[int]) -> int | None:
        """Like `grow`, over the avoided links and brokers."""
        steps, self.deferred = self.deferred, []
        for broker, neighbour, link in steps:
            if neighbour not in self.before:
                self.before[neighbour] = broker, link
                if neighbour in goals:
                    return neighbour
                self.frontier.append(neighbour)
        return None

    def to_root(self, broker: int) -> Path:
        """Return the way from a reached broker to the root."""
        brokers, links = [broker], []
        while (step := self.before[brokers[-1]]) is not None:
            brokers.append(step[0])
            links.append(step[1])
        return Path(tuple(brokers), tuple(links))


class PathFinder:
    """The links of an overlay. A search returns an `Enclosure` if no path works."""

    def __init__(self, overlay: Overlay) -> None:
        self.is_transit: list[bool] = [True] * overlay.n if overlay.transit is None else overlay.transit.tolist()
        self.is_two_way = is_two_way(replace(overlay, transit=None))
        self.heads: _Neighbours = [[] for _ in range(overlay.n)]
        self.tails: _Neighbours = [[] for _ in range(overlay.n)]
        self._between_leaves: dict[tuple[int, int], list[int]] = {}
        #: The brokers that all searches have reached.
        self.visits = 0
        for tail, head, link in np.column_stack((overlay.arc_tail, overlay.arc_head, overlay.arc_link)).tolist():
            if self.is_transit[head]:
                self.heads[tail].append((head, link))
            if self.is_transit[tail]:
                self.tails[head].append((tail, link))
            elif not self.is_transit[head]:
                self._between_leaves.setdefault((tail, head), []).append(link)

    def between(self, source: int, dest: int, failed: Failure, avoided: Avoided = NOTHING) -> Path | Enclosure:
        """Return a path between two working brokers."""
        if source == dest:
            return Path((source,), ())
        direct = [link for link in self._between_leaves.get((source, dest), ()) if link not in failed.links]
        for link in direct:
            if link not in avoided[0]:
                return Path((source, dest), (link,))
        forward, backward = _Tree(source, self.heads), _Tree(dest, self.tails)
        # No step leads to a leaf, so each end takes its own first step.
        meeting = forward.grow(backward.before, failed, avoided)
        if meeting is None:
            meeting = backward.grow(forward.before, failed, avoided)
        while meeting is None:
            tree, other = (backward, forward) if len(backward.frontier) < len(forward.frontier) else (forward, backward)
            if tree.frontier:
                meeting = tree.grow(other.before, failed, avoided)
            elif tree.deferred:
                meeting = tree.take_deferred(other.before)
            elif other.deferred:
                meeting = other.take_deferred(tree.before)
            else:
                self._count(forward, backward)
                return Path((source, dest), (direct[0],)) if direct else Enclosure(tree is forward, [*tree.before])
        self._count(forward, backward)
        first, last = forward.to_root(meeting), backward.to_root(meeting)
        return Path(first.brokers[::-1] + last.brokers[1:], first.links[::-1] + last.links)

    def joining(
        self, end: int, goals: Container[int], failed: Failure, avoided: Avoided = NOTHING, *, is_source: bool
    ) -> Path | Enclosure:
        """Return a path from a working broker to one of some transit brokers. Without `is_source`, it leads back."""
        tree = _Tree(end, self.heads if is_source else self.tails)
        goal = end if end in goals else None
        while goal is None and (tree.frontier or tree.deferred):
            goal = tree.grow(goals, failed, avoided) if tree.frontier else tree.take_deferred(goals)
        self._count(tree)
        if goal is None:
            return Enclosure(is_source, [*tree.before])
        path = tree.to_root(goal)
        return Path(path.brokers[::-1], path.links[::-1]) if is_source else path

    def _count(self, *trees: _Tree) -> None:
        visits = sum(len(tree.before) for tree in trees)
        self.visits += visits
        add_steps(visits // 4)
