"""Select the tolerated failures that can change a budgeted route, if brokers compute shortest paths after each failure.

Suppose that a → b → d is the only shortest path of a route. A failure that spares a, b, d and the two links leaves it
so. The search therefore fails each of those five elements in turn, finds the new shortest paths, and repeats that as
often as ``tolerate`` allows. Every tolerated failure then contains a selected one that gives the route the same paths.
The selected one has fewer elements and comes first, so it is also the one that a finding would show.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Iterator, Set
from itertools import islice
from typing import TYPE_CHECKING, Final, TypeAlias

from momlint.analysers.answers import Failure
from momlint.analysers.routed.cases.proofs import FailedIndices, Path

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.model.topology.resolved import Tolerate

#: The place of a failure in the order of `Elements.failures`: its size, its split, and its elements.
Rank: TypeAlias = tuple[int, int, tuple[int, ...]]
NO_FAILURE: Final[Rank] = 0, 0, ()
#: Maps the number of each case of ``tolerate`` that lets an element fail to the position of that limit in the case.
_Kind: TypeAlias = dict[int, int]
#: The most failures whose ranks and effects stay in memory.
_KEPT_FAILURES: Final = 20_000


class Room:
    """What may still fail after elements of some `kinds` have failed: at most `size` further elements."""

    def __init__(self, search: FailureSearch, kinds: Iterable[int], size: int) -> None:
        self._search = search
        self._size = size
        #: The remaining number of each limit, for each case of ``tolerate`` that covers the failed elements.
        self._left = dict(enumerate([limit.most for limit in case] for case in search.tolerate.cases))
        for kind in map(search.kinds.__getitem__, kinds):
            self._left = {case: left for case, left in self._left.items() if case in kind and left[kind[case]]}
            for case, left in self._left.items():
                left[kind[case]] -= 1
        self._most: dict[frozenset[int], int] = {}
        self._open = {kind for kind in range(len(search.kinds)) if self._most_of(frozenset([kind]))}

    def stopping(self, links: Iterable[int], brokers: Iterable[int]) -> set[int]:
        """Return the elements that may still fail, and that take down one of some working links and brokers."""
        if not self._open:
            return set()
        kind_of, is_open = self._search.kind_of, self._open
        return {element for element in self._search.stopping(links, brokers) if kind_of[element] in is_open}

    def stopped_parts(self, paths: Collection[Path], elements: Set[int]) -> tuple[set[int], set[int]]:
        """Return the links and the brokers of some paths that one of the `elements` takes down."""
        of_link, of_broker = self._search.stopping_link, self._search.stopping_broker
        links = {link for path in paths for link in path.links if not elements.isdisjoint(of_link[link])}
        brokers = {broker for path in paths for broker in path.brokers if not elements.isdisjoint(of_broker[broker])}
        return links, brokers

    def most(self, elements: Iterable[int]) -> int:
        """Return an upper bound on how many of some elements may still fail together."""
        return self._most_of(frozenset(map(self._search.kind_of.__getitem__, elements)))

    def _most_of(self, kinds: frozenset[int]) -> int:
        if kinds not in self._most:
            most = 0
            for case, left in self._left.items():
                limits = {self._search.kinds[kind].get(case) for kind in kinds}
                most = max(most, sum(left[limit] for limit in limits if limit is not None))
            self._most[kinds] = min(most, self._size)
        return self._most[kinds]


class FailureSearch:
    """Knows which elements may fail together, and branches on the elements of a route's shortest paths."""

    def __init__(self, elements: Elements, tolerate: Tolerate) -> None:
        self.tolerate = tolerate
        self._elements = elements
        self._largest = elements.largest(tolerate)
        limits_of: dict[int, list[tuple[int, int]]] = defaultdict(list)
        for number, case in enumerate(tolerate.cases):
            for position, limit in enumerate(case):
                for element in elements.pool(limit):
                    limits_of[element].append((number, position))
        numbers: dict[tuple[tuple[int, int], ...], int] = {}
        #: The position in `kinds` of each element that may fail.
        self.kind_of = {each: numbers.setdefault(tuple(limits), len(numbers)) for each, limits in limits_of.items()}
        self.kinds: list[_Kind] = [dict(limits) for limits in numbers]
        #: The elements that take down each link and each broker.
        self.stopping_link = [[link] if link in limits_of else [] for link in elements.of_kind("link")]
        self.stopping_broker = [[broker] if broker in limits_of else [] for broker in elements.of_kind("broker")]
        for group, (links, brokers) in zip(elements.of_kind("group"), elements.groups, strict=True):
            if group not in limits_of:
                continue
            for link in links:
                self.stopping_link[link].append(group)
            for broker in brokers:
                self.stopping_broker[broker].append(group)
        self._splits: dict[int, list[list[tuple[int, frozenset[int]]]]] = {}
        self._ranks: dict[FailedIndices, Rank | None] = {}
        self._failed: dict[tuple[int, ...], Failure] = {}
        self._rooms: dict[tuple[tuple[int, ...], int], Room] = {}

    def failed(self, elements: tuple[int, ...]) -> Failure:
        """Return the links and brokers that some elements take down."""
        if elements not in self._failed:
            if len(self._failed) > _KEPT_FAILURES:
                self._failed.clear()
                self._ranks.clear()
            links, brokers = self._elements.kills(elements)
            self._failed[elements] = Failure(frozenset(links), frozenset(brokers))
        return self._failed[elements]

    def room(self, failure: FailedIndices, size: int | None = None) -> Room:
        """Return what may fail together with a tolerated failure. With `size`, at most so many fail in total."""
        kinds = tuple(sorted(map(self.kind_of.__getitem__, failure)))
        key = kinds, (self._largest if size is None else size) - len(failure)
        if key not in self._rooms:
            self._rooms[key] = Room(self, *key)
        return self._rooms[key]

    def stopping(self, links: Iterable[int], brokers: Iterable[int]) -> list[int]:
        """Return the elements that take down one of some links and brokers. A group may occur several times."""
        elements: list[int] = []
        for link in links:
            elements += self.stopping_link[link]
        for broker in brokers:
            elements += self.stopping_broker[broker]
        return elements

    def known_rank(self, failure: FailedIndices) -> Rank:
        """Return the place of a tolerated failure."""
        rank = self._rank(failure)
        assert rank is not None
        return rank

    def changing(self, dependencies: Callable[[Failure], Failure]) -> list[Failure]:
        """Return the failures that can change a result, in order. `dependencies` says what it needs after a failure."""
        ranks = sorted(filter(None, map(self._rank, self._branch(dependencies))))
        return list(dict.fromkeys(self.failed(elements) for _, _, elements in ranks))

    def ranks(self, dependencies: Callable[[Failure], Failure], most: int) -> list[Rank] | None:
        """Like `changing`, but return the ranks, or None if there are more than `most`."""
        failures = list(islice(self._branch(dependencies), most + 1))
        return None if len(failures) > most else sorted(filter(None, map(self._rank, failures)))

    def by_size(self, dependencies: Callable[[Failure], Failure]) -> Iterator[Failure]:
        """Yield the failures of `changing` lazily, smallest first. Each comes before its `dependencies` are needed."""
        return map(self.failed, self._branch(dependencies, is_by_size=True))

    def _branch(
        self, dependencies: Callable[[Failure], Failure], *, is_by_size: bool = False
    ) -> Iterator[FailedIndices]:
        found: set[FailedIndices] = {()}
        waiting: deque[FailedIndices] = deque([()])
        while waiting:
            failure = waiting.popleft() if is_by_size else waiting.pop()
            yield failure
            if len(failure) == self._largest:
                continue
            needed = dependencies(self.failed(failure))
            for element in sorted(set(self.stopping(*needed)).difference(failure)):
                larger = tuple(sorted((*failure, element)))
                if larger not in found and self._rank(larger) is not None:
                    found.add(larger)
                    waiting.append(larger)

    def _rank(self, failure: FailedIndices) -> Rank | None:
        """Return the place of a failure among the tolerated ones, or None if it is not tolerated."""
        if failure not in self._ranks:
            self._ranks[failure] = None
            for position, split in enumerate(self._splits_of(len(failure))):
                drawn = [sorted(pool.intersection(failure)) for _, pool in split]
                if [len(chosen) for chosen in drawn] == [number for number, _ in split]:
                    elements = tuple(element for chosen in drawn for element in chosen)
                    self._ranks[failure] = len(failure), position, elements
                    break
        return self._ranks[failure]

    def _splits_of(self, size: int) -> list[list[tuple[int, frozenset[int]]]]:
        """Return each tolerated way to fail `size` elements, as the number that it draws from each pool."""
        if size not in self._splits:
            self._splits[size] = []
            for split in self._elements.splits(self.tolerate, size):
                self._splits[size].append([(draw.number, frozenset(draw.pool)) for draw in split if draw.number])
        return self._splits[size]
