"""Compute shortest paths to one destination in one colour, for diagnosing individual faulty routes."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import cached_property
from heapq import heappop, heappush
from typing import Any, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.arcs import dead_arcs
from momlint.analysers.routed.overlay.costs import exact_costs
from momlint.analysers.routed.overlay.following import live_arc
from momlint.analysers.routed.overlay.form import NO_HOP, Overlay


class _LiveCosts(NamedTuple):
    """The costs of the cheapest live links out of and into each broker, and the ends of the `dead` directed links."""

    out: list[dict[int, Any]]
    into: list[dict[int, Any]]
    dead: Sequence[tuple[int, int]] = ()


@dataclass(frozen=True, slots=True)
class DestinationPaths:
    """The shortest paths to one destination.

    `distance[loc]` is in exact units, or None if unreachable. `nearest[loc]` is the best next hop with the lowest id,
    or `NO_HOP` at the destination and if unreachable. `cost[loc]` maps each neighbour to the cost of the cheapest live
    arc.
    """

    distance: list[Any]
    nearest: list[int]
    cost: list[dict[int, Any]]

    def is_shortest(self, loc: int, hop: int) -> bool:
        """Return whether the hop is live and on a shortest path."""
        cost = self.cost[loc].get(hop)
        if cost is None or self.distance[loc] is None or self.distance[hop] is None:
            return False
        return bool(cost + self.distance[hop] == self.distance[loc])


class Towards:
    """Computes and caches exact shortest paths per colour and destination, using Dijkstra's algorithm."""

    def __init__(self, overlay: Overlay) -> None:
        self.overlay = overlay
        self._kept: dict[tuple[int, int], DestinationPaths] = {}
        self._arcs: dict[int, _LiveCosts] = {}
        self._normal: dict[int, DestinationPaths] = {}

    @cached_property
    def _whole(self) -> list[Any]:
        whole: list[Any] = exact_costs(self.overlay.n, self.overlay.arc_cost).whole.tolist()
        return whole

    @cached_property
    def _intact(self) -> _LiveCosts:
        overlay = self.overlay
        out: list[dict[int, Any]] = [{} for _ in range(overlay.n)]
        into: list[dict[int, Any]] = [{} for _ in range(overlay.n)]
        for tail, head, cost in zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), self._whole, strict=True):
            if head not in out[tail] or cost < out[tail][head]:
                out[tail][head] = into[head][tail] = cost
        return _LiveCosts(out, into)

    def _live(self, colour: int) -> _LiveCosts:
        """Return the costs in a colour. Only the brokers at a failed link get dictionaries of their own."""
        if colour not in self._arcs:
            if len(self._arcs) > 8:  # callers go colour by colour
                self._arcs.clear()
            overlay = self.overlay
            out, into = list(self._intact.out), list(self._intact.into)
            is_dead = dead_arcs(overlay, np.array([colour]))[0]
            dead = [*zip(overlay.arc_tail[is_dead].tolist(), overlay.arc_head[is_dead].tolist(), strict=True)]
            for tail, head in dead:
                out[tail], into[head] = dict(out[tail]), dict(into[head])
                if (arc := live_arc(overlay, colour, tail, head)) is None:
                    out[tail].pop(head, None)
                    into[head].pop(tail, None)
                else:
                    out[tail][head] = into[head][tail] = self._whole[arc]
            self._arcs[colour] = _LiveCosts(out, into, dead)
        return self._arcs[colour]

    def column(self, colour: int, dest: int) -> DestinationPaths:
        """Return the shortest paths to `dest` in `colour`."""
        key = (colour, dest)
        if key not in self._kept:
            self._kept[key] = self.solve(colour, dest)
        return self._kept[key]

    def solve(self, colour: int, dest: int) -> DestinationPaths:
        """Like `column`, but keep no result. Only the paths that a failure cuts are searched again."""
        costs, normal = self._live(colour), self._without_failures(dest)
        paths = DestinationPaths(list(normal.distance), list(normal.nearest), list(normal.cost))
        for tail in {tail for tail, _ in costs.dead}:
            paths.cost[tail] = self._usable(costs.out[tail], dest)
        cut_off = [*{tail for tail, head in costs.dead if normal.nearest[tail] == head}]
        for at in cut_off:
            paths.distance[at], paths.nearest[at] = None, NO_HOP
        for at in cut_off:  # the list grows by the brokers whose path leads through `at`
            for tail in self._intact.into[at]:
                if paths.nearest[tail] == at:
                    paths.distance[tail], paths.nearest[tail] = None, NO_HOP
                    cut_off.append(tail)
        border = {hop for at in cut_off for hop in costs.out[at] if paths.distance[hop] is not None}
        self._search(paths, costs, dest, border)
        return paths

    def _without_failures(self, dest: int) -> DestinationPaths:
        if dest not in self._normal:
            usable = [self._usable(neighbours, dest) for neighbours in self._intact.out]
            paths = DestinationPaths([None] * self.overlay.n, [NO_HOP] * self.overlay.n, usable)
            paths.distance[dest] = 0
            self._search(paths, self._intact, dest, [dest])
            self._normal[dest] = paths
        return self._normal[dest]

    def _search(self, paths: DestinationPaths, costs: _LiveCosts, dest: int, settled: Iterable[int]) -> None:
        """Extend `paths` backwards from the `settled` brokers by Dijkstra's algorithm. The lowest id wins a tie."""
        distance, nearest = paths.distance, paths.nearest
        heap = sorted((distance[at], at) for at in settled)
        while heap:
            path_cost, at = heappop(heap)
            if path_cost > distance[at] or not self._onward(at, dest):
                continue
            for tail, cost in costs.into[at].items():
                known, through = distance[tail], path_cost + cost
                if known is None or through < known:
                    distance[tail], nearest[tail] = through, at
                    heappush(heap, (through, tail))
                elif through == known and at < nearest[tail]:
                    nearest[tail] = at

    def _onward(self, hop: int, dest: int) -> bool:
        """Return whether `hop` is the destination or a transit broker."""
        return hop == dest or self.overlay.transit is None or bool(self.overlay.transit[hop])

    def _usable(self, neighbours: dict[int, Any], dest: int) -> dict[int, Any]:
        """Keep the costs of those neighbours that accept a message for `dest`."""
        if self.overlay.transit is None:
            return neighbours
        return {hop: cost for hop, cost in neighbours.items() if self._onward(hop, dest)}
