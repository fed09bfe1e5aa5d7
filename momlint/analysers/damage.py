"""Sums up the violated routes of one scenario: how many they are, and which brokers they affect.

A lost route is *cut* if no working links lead from its publisher's broker to its subscriber's. One side of the cut has
the brokers that the publisher still reaches, and the other has those that still reach the subscriber. The end on the
smaller side is *cut off*. If both sides are equally large, both ends are.

A set of brokers is an integer with one bit per broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.answers import Damage, Status
from momlint.base.components import strong_components

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


class ViolatedRoutes(NamedTuple):
    """The routes with one status from a set of `sources` to the broker `dest`, which serves the subscriber."""

    status: Status
    sources: int
    dest: int

    def served(self, servers: Mapping[int, int | None]) -> Iterator[ViolatedRoutes]:
        """Yield the routes from the brokers that serve the sources. `servers` has the target of each failed broker."""
        staying = self.sources
        for home, server in servers.items():
            if server is not None and staying >> home & 1:
                staying ^= 1 << home
                yield self._replace(sources=1 << server)
        yield self._replace(sources=staying)


def damage_of(
    topology: Topology, violated: Sequence[ViolatedRoutes], arcs: Iterable[tuple[int, int]], down: Iterable[int]
) -> Damage:
    """Sum up some routes. `arcs` has the tail and head of each working direction, and `down` the failed brokers."""
    if not violated:
        return Damage()
    working = ~sum(1 << broker for broker in down)
    forward, backward = _Sides(topology), _Sides(topology)
    for tail, head in arcs:
        forward.add(tail, head)
        backward.add(head, tail)

    cuts: list[ViolatedRoutes] = []
    ends: dict[Status, int] = defaultdict(int)
    for status, sources, dest in violated:
        cut = 0
        if status == "lost" and working >> dest & 1:
            cut = sources & working & ~backward.of(dest)
        if cut:
            cuts.append(ViolatedRoutes(status, cut, dest))
        if status == "leaks" and sources:
            ends[status] |= 1 << dest
        elif sources != cut:
            ends[status] |= (sources ^ cut) | 1 << dest
    return Damage(
        cut_routes=sum(routes.sources.bit_count() for routes in cuts),
        cut_off=_members(_on_smaller_sides(cuts, forward, backward)),
        losing=_members(ends["lost"] & working),
        late=_members(ends["late"] & working),
        leaked_to=_members(ends["leaks"] & working),
    )


def _on_smaller_sides(cuts: Sequence[ViolatedRoutes], forward: _Sides, backward: _Sides) -> int:
    """Return the ends that some cut routes leave cut off."""
    all_sources = 0
    for routes in cuts:
        all_sources |= routes.sources
    by_size: dict[int, int] = defaultdict(int)
    for source in _members(all_sources):
        by_size[forward.of(source).bit_count()] |= 1 << source

    @cache
    def with_side_below(limit: int) -> int:
        return sum(sources for size, sources in by_size.items() if size < limit)

    cut_off = 0
    for _, sources, dest in cuts:
        dest_size = backward.of(dest).bit_count()
        cut_off |= sources & with_side_below(dest_size + 1)
        if sources & ~with_side_below(dest_size):
            cut_off |= 1 << dest
    return cut_off


class _Sides:
    """The brokers that some arcs lead to from each broker. A path ends at a broker without transit."""

    def __init__(self, topology: Topology) -> None:
        self._brokers = topology.brokers
        self._heads: dict[int, list[int]] = {broker: [] for broker in range(len(topology.brokers))}
        #: For each broker, itself and the brokers to which it can relay a message.
        self._relayed: dict[int, int] = {}

    def add(self, tail: int, head: int) -> None:
        self._heads[tail].append(head)

    def of(self, broker: int) -> int:
        """Return a broker and those that it reaches. All arcs must have been added."""
        if not self._relayed:
            self._close()
        side = self._relayed[broker]
        if not self._brokers[broker].transit:
            for head in self._heads[broker]:
                side |= self._relayed[head]
        return side

    def _close(self) -> None:
        successors = {tail: heads if self._brokers[tail].transit else [] for tail, heads in self._heads.items()}
        for component in strong_components(successors, successors):
            side = 0
            for broker in component:
                side |= 1 << broker
                for head in successors[broker]:
                    side |= self._relayed.get(head, 0)
            self._relayed.update(dict.fromkeys(component, side))


def _members(brokers: int) -> tuple[int, ...]:
    return tuple(broker for broker, bit in enumerate(reversed(f"{brokers:b}")) if bit == "1")
