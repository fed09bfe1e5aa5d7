"""Build the models for the recovery check: the whole network if it is small, otherwise its small subnetworks."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, permutations
from typing import TYPE_CHECKING, Any

from momlint.analysers.routed.flooding.world import ProtocolElement, ProtocolOptions, RecoveryBound, RecoveryWorld, Tick
from momlint.base.components import connected

if TYPE_CHECKING:
    from momlint.analysers.routed.recovery.colours import FailedElements
    from momlint.model.topology.resolved import Link


@dataclass(frozen=True, slots=True)
class Subnetwork:
    """The model of a subnetwork, with the topology's ids of its brokers, links and colours."""

    world: RecoveryWorld
    brokers: tuple[int, ...]
    links: tuple[int, ...]
    colours: tuple[int, ...]


def parts(
    n: int,
    links: Sequence[Link],
    failures: Sequence[FailedElements],
    options: ProtocolOptions,
    bound: RecoveryBound,
    tick: Tick,
) -> Iterator[Subnetwork]:
    """Yield the whole network if it fits the bound, otherwise each connected subnetwork of the bound's size.

    Isomorphic subnetworks are yielded once. `failures` holds each colour's failure. A subnetwork gets the colours whose
    dead links all lie inside it.
    """
    ends = [(link.tail, link.head) for link in links]
    links_of: list[list[int]] = [[] for _ in range(n)]
    for link, link_ends in enumerate(ends):
        for broker in link_ends:
            links_of[broker].append(link)
    downs = []
    elements: list[ProtocolElement] = []
    for failure in failures:
        tick()
        elements += [ProtocolElement(is_link=True, number=link) for link in failure.links]
        elements += [ProtocolElement(is_link=False, number=broker) for broker in failure.brokers]
        downs.append(frozenset(failure.links).union(*(links_of[broker] for broker in failure.brokers)))
    whole = _Whole(ends, tuple(dict.fromkeys(elements)), downs, options, bound)
    if n <= bound.brokers:
        yield whole.part(tuple(range(n)))
        return
    seen: set[Any] = set()
    for brokers in chain(_small(n, ends, bound.brokers), _connected(n, ends, bound.brokers)):
        tick()
        part = whole.part(brokers)
        shape = _shape(part.world)
        if shape not in seen:
            seen.add(shape)
            yield part


@dataclass(frozen=True, slots=True)
class _Whole:
    """The whole network, from which subnetworks are cut."""

    ends: list[tuple[int, int]]
    elements: tuple[ProtocolElement, ...]
    downs: list[frozenset[int]]
    options: ProtocolOptions
    bound: RecoveryBound

    def part(self, brokers: tuple[int, ...]) -> Subnetwork:
        """Return the subnetwork of the given brokers, with its brokers and links renumbered from 0."""
        local_id = {broker: number for number, broker in enumerate(brokers)}
        links = tuple(link for link, (tail, head) in enumerate(self.ends) if tail in local_id and head in local_id)
        number = {link: index for index, link in enumerate(links)}
        colours = tuple(colour for colour, down in enumerate(self.downs) if down <= number.keys())
        elements = []
        for element in self.elements:
            renumbered = number if element.is_link else local_id
            if element.number in renumbered:
                elements.append(ProtocolElement(element.is_link, renumbered[element.number]))
        world = RecoveryWorld(
            n=len(brokers),
            links=tuple((local_id[self.ends[link][0]], local_id[self.ends[link][1]]) for link in links),
            elements=tuple(elements),
            downs=tuple(frozenset(number[link] for link in self.downs[colour]) for colour in colours),
            options=self.options,
            bound=self.bound,
        )
        return Subnetwork(world, brokers, links, colours)


def _small(n: int, ends: Sequence[tuple[int, int]], size: int) -> Iterator[tuple[int, ...]]:
    """Yield the connected components with fewer than `size` brokers."""
    return (tuple(component) for component in connected(range(n), ends) if len(component) < size)


def _connected(n: int, ends: Sequence[tuple[int, int]], size: int) -> Iterator[tuple[int, ...]]:
    """Yield each connected set of `size` brokers once, grown from its lowest member (ESU, Wernicke 2006)."""
    neighbours: list[set[int]] = [set() for _ in range(n)]
    for tail, other in ends:
        neighbours[tail].add(other)
        neighbours[other].add(tail)

    def grow(members: tuple[int, ...], open_: frozenset[int], around: frozenset[int]) -> Iterator[tuple[int, ...]]:
        # `open_` holds the brokers that may still be added. `around` holds all that this branch has considered.
        if len(members) == size:
            yield tuple(sorted(members))
            return
        remaining = set(open_)
        while remaining:
            broker = remaining.pop()
            new = {other for other in neighbours[broker] if other > members[0]} - around
            yield from grow((*members, broker), frozenset(remaining | new), around | new)

    for first in range(n):
        above = frozenset(other for other in neighbours[first] if other > first)
        yield from grow((first,), above, above | {first})


def _shape(world: RecoveryWorld) -> tuple[object, ...]:
    """Return a value that is equal for subnetworks that differ only in their numbering.

    It is the minimum over all numberings of the brokers and links.
    """
    numberings = []
    for order in permutations(range(world.n)):
        drawn = [tuple(sorted((order[tail], order[head]))) for tail, head in world.links]
        by_ends = sorted(range(len(drawn)), key=lambda link: drawn[link])
        number = {link: index for index, link in enumerate(by_ends)}
        elements = [
            (element.is_link, number[element.number] if element.is_link else order[element.number])
            for element in world.elements
        ]
        downs = tuple(tuple(sorted(number[link] for link in down)) for down in world.downs)
        numberings.append((tuple(sorted(drawn)), tuple(sorted(elements)), downs))
    return min(numberings)
