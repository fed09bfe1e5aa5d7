"""Number the elements that can fail (links, brokers and shared-risk groups), and apply failures to overlays.

With 3 links and 2 brokers, elements 0 to 2 are the links, 3 and 4 are the brokers, and 5 is the first group. An
argument named ``promise`` is the topology's ``tolerate`` requirement: how many of each kind may fail at once.
A site is a group here.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from itertools import combinations, product
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np

from momlint.analysers.routed.overlay.arcs import unconnected
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.overlay.sizes import limit_scenarios
from momlint.model.topology.covered_failures import covers_colour
from momlint.model.topology.tolerated import ElementKind, ElementNoun, FailureLimit, ToleratedCase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Tolerate, Topology

#: The number of single failures in one connectivity query.
_TOGETHER = 512


class Draw(NamedTuple):
    """Exactly `number` of the elements in `pool` fail."""

    noun: ElementNoun
    number: int
    pool: Sequence[int]


#: The links, brokers, groups and sites that fail together, in this order.
Split: TypeAlias = tuple[Draw, ...]


@dataclass(frozen=True, slots=True)
class Elements:
    """The elements that can fail, numbered consecutively: links, then brokers, then shared-risk groups.

    `groups` holds the sorted link and broker ids of each group. A group counts as one failure.
    """

    links: int
    brokers: int
    groups: tuple[tuple[tuple[int, ...], tuple[int, ...]], ...] = ()

    @classmethod
    def of(cls, topology: Topology) -> Elements:
        """Return the links, brokers and shared-risk groups of a topology."""
        groups = tuple((tuple(group.links), tuple(group.brokers)) for group in topology.groups)
        return cls(len(topology.links), len(topology.brokers), groups)

    def __len__(self) -> int:
        return self.links + self.brokers + len(self.groups)

    def kind(self, element: int) -> ElementKind:
        """Return the element's kind: link, broker or group."""
        if element < self.links:
            return "link"
        return "broker" if element < self.links + self.brokers else "group"

    def index(self, element: int) -> int:
        """Return the element's index among the elements of its kind."""
        if element < self.links:
            return element
        element -= self.links
        return element if element < self.brokers else element - self.brokers

    def kills(self, elements: Iterable[int]) -> tuple[set[int], set[int]]:
        """Return the links and the brokers that are down when all of `elements` have failed."""
        links: set[int] = set()
        brokers: set[int] = set()
        for element in elements:
            index = self.index(element)
            match self.kind(element):
                case "link":
                    links.add(index)
                case "broker":
                    brokers.add(index)
                case "group":
                    links.update(self.groups[index][0])
                    brokers.update(self.groups[index][1])
        return links, brokers

    def of_kind(self, kind: ElementKind) -> range:
        """Return the ids of all links, all brokers or all groups."""
        brokers = self.links + self.brokers
        match kind:
            case "link":
                return range(self.links)
            case "broker":
                return range(self.links, brokers)
            case "group":
                return range(brokers, brokers + len(self.groups))

    def pool(self, limit: FailureLimit) -> Sequence[int]:
        """Return the elements that a limit lets fail, ascending."""
        of_kind = self.of_kind(limit.kind)
        if limit.most and limit.among is None:
            return of_kind
        return tuple(of_kind[index] for index in limit.pool(len(of_kind)))

    def within(self, promise: Tolerate) -> list[int]:
        """Return the links, brokers and groups whose individual failure must be tolerated, ascending."""
        return sorted({element for case in promise.cases for limit in case for element in self.pool(limit)})

    def promises(self, promise: Tolerate, links: Iterable[int], brokers: Iterable[int]) -> bool:
        """Return whether the fault-tolerance requirement covers the failure of exactly these links and brokers."""
        groups = [self.numbered(*group) for group in self.groups] if promise.groups else []
        return covers_colour(promise, self.numbered(links, brokers), groups, self._covers_singly)

    def numbered(self, links: Iterable[int], brokers: Iterable[int]) -> set[int]:
        """Return the elements of some links and brokers."""
        return {*links, *(self.links + broker for broker in brokers)}

    def _covers_singly(self, case: ToleratedCase, elements: Set[int]) -> bool:
        links, brokers = self.kills(elements)
        return case.links.covers(links) and case.brokers.covers(brokers)

    def splits(self, promise: Tolerate, size: int) -> list[Split]:
        """Return each tolerated way to fail `size` elements. The splits of different cases may share failures.

        The order matches colour numbering: most links first, then most brokers, then most groups.
        """
        splits: dict[Split, None] = {}
        for case in promise.cases:
            pools = [self.pool(limit) for limit in case]
            most = [min(size, limit.most, len(pool)) for limit, pool in zip(case, pools, strict=True)]
            for others in product(*(range(number + 1) for number in most[1:])):
                numbers = (size - sum(others), *others)
                if 0 <= numbers[0] <= most[0]:
                    draws = zip(case, numbers, pools, strict=True)
                    split = tuple(Draw(limit.noun, number, pool if number else ()) for limit, number, pool in draws)
                    splits[split] = None
        return sorted(splits, key=lambda split: [-draw.number for draw in split])

    def largest(self, promise: Tolerate) -> int:
        """Return the number of elements in the largest tolerated failure."""
        return max(sum(min(limit.most, len(self.pool(limit))) for limit in case) for case in promise.cases)

    def failures(self, promise: Tolerate, size: int) -> Iterator[tuple[int, ...]]:
        """Yield every tolerated failure of `size` elements once, in canonical order."""
        seen: set[tuple[int, ...]] = set()
        may_repeat = len(promise.cases) > 1
        for split in self.splits(promise, size):
            for failure in failures_of(split):
                if failure not in seen:
                    yield failure
                if may_repeat:
                    seen.add(failure)


def failures_of(split: Split) -> Iterator[tuple[int, ...]]:
    """Yield the failures of a split in lexicographic order. Unlike `itertools.product`, this is lazy."""
    draws = [draw for draw in split if draw.number]
    if not draws:
        yield ()
        return
    for first in combinations(draws[0].pool, draws[0].number):
        for rest in failures_of(tuple(draws[1:])):
            yield *first, *rest


def with_failures(overlay: Overlay, elements: Elements, failures: Sequence[Iterable[int]]) -> Overlay:
    """Return a copy of the routing model that has one colour for each set of elements in `failures`.

    All colours use the base next hops. Each colour takes one byte per link and broker.
    """
    limit_scenarios(len(failures), overlay.links + overlay.n)
    failed_link = np.zeros((len(failures), overlay.links), dtype=np.bool_)
    failed_broker = np.zeros((len(failures), overlay.n), dtype=np.bool_)
    for colour, failed in enumerate(failures):
        links, brokers = elements.kills(failed)
        failed_link[colour, list(links)] = True
        failed_broker[colour, list(brokers)] = True
    return replace(
        overlay,
        delta_key=np.empty(0, dtype=np.int64),
        delta_next=np.empty(0, dtype=np.int32),
        delta_row=np.empty(0, dtype=np.int32),
        failed_link=failed_link,
        failed_broker=failed_broker,
    )


def first_colours(overlay: Overlay, count: int) -> Overlay:
    """Return the routing model restricted to its first `count` colours."""
    if count >= overlay.colours:
        return overlay
    end = int(np.searchsorted(overlay.delta_key, count * overlay.keys.cells))
    return replace(
        overlay.with_deltas(slice(end)),
        failed_link=overlay.failed_link[:count],
        failed_broker=overlay.failed_broker[:count],
    )


def connected_pairs(overlay: Overlay) -> NDArray[np.bool_]:
    """Return a mask (bool[P]) of the required broker pairs that are connected in normal operation."""
    intact = with_failures(overlay, Elements(overlay.links, overlay.n), [()])
    _, cut = next(unconnected(intact, np.zeros(1, np.int32), overlay.pair_source, overlay.pair_dest))
    return np.logical_not(cut)


def cut_pairs(
    overlay: Overlay, elements: Elements, failed: Iterable[int], connected: NDArray[np.bool_]
) -> NDArray[np.bool_]:
    """Mark the required broker pairs that a failure disconnects while both brokers stay up (bool[P]).

    `connected` comes from `connected_pairs`. Pairs that were already disconnected are excluded.
    """
    chosen = list(failed)
    after = with_failures(overlay, elements, [chosen])
    _, cut = next(unconnected(after, np.zeros(1, np.int32), overlay.pair_source, overlay.pair_dest))
    cut = cut & connected
    for broker in elements.kills(chosen)[1]:
        cut &= (overlay.pair_source != broker) & (overlay.pair_dest != broker)
    return cut


def cut_alone(
    overlay: Overlay, elements: Elements, asked: Sequence[int], connected: NDArray[np.bool_]
) -> Iterator[NDArray[np.bool_]]:
    """Yield the `cut_pairs` of each element alone. This is faster than one call for each."""
    sources, dests = overlay.pair_source, overlay.pair_dest
    for first in range(0, len(asked), _TOGETHER):
        after = with_failures(overlay, elements, [(element,) for element in asked[first : first + _TOGETHER]])
        for colour, cut in unconnected(after, np.arange(after.colours), sources, dests):
            down = after.failed_broker[colour]
            yield cut & connected & ~down[sources] & ~down[dests] if down.any() else cut & connected
