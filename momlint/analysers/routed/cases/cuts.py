"""Find the first smallest failure that cuts one of many routes, and keep the proofs of the routes that none cuts.

If the routes outnumber the transit brokers, a *backbone* proves most of them at once. It grows from one broker. A
neighbour joins if it reaches a working member in each failure, and back. The working members then always reach each
other, so a route holds if each of its ends stays joined to any member. Those searches are short, and one for each end
replaces one for each route.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from heapq import heappop, heappush
from typing import TYPE_CHECKING, Final, TypeAlias

import numpy as np

from momlint.analysers.routed.cases.proofs import Backbone, Cases, CutProof, FailedIndices, Moved
from momlint.analysers.routed.cases.search import CaseSearch, Ends, NoPath

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.cases.proofs import Route
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Tolerate
    from momlint.model.topology.takeover import Takeovers

#: The search grows a backbone if more routes than this remain for each transit broker.
ROUTES_PER_BROKER = 1
#: The choice among equally small cuts ends once its searches have reached this many brokers.
_CHOICE_VISITS: Final = 400_000
#: A route that needs more cases waits for the other routes, so that it does not use up their time.
_QUICK_CASES: Final = 2_000


@dataclass(frozen=True)
class CutQuery:
    """Asks for the tolerated failures that `moved` selects, and that cut a route. The routes are the overlay's pairs.

    With `only_protected`, a cut counts only if the route then has no unprotected end.
    """

    overlay: Overlay
    elements: Elements
    tolerate: Tolerate
    takeover: Takeovers
    moved: Moved = "nobody"
    only_protected: bool = False

    @cached_property
    def search(self) -> CaseSearch:
        """Return the search of the links."""
        return CaseSearch(self.overlay, self.elements, self.tolerate)

    def ends(self, route: Route) -> Ends:
        """Return the ends of a route."""
        return Ends.of(self.takeover, *route, self.moved)

    def cuts(
        self, route: Route, size: int, cases: Cases, is_wanted: Callable[[FailedIndices], bool]
    ) -> Iterator[FailedIndices]:
        """Yield the cuts of a route that count. See `CaseSearch.cuts`."""
        for cut in self.search.cuts(self.ends(route), size, cases, is_wanted):
            if not (cut.unprotected if self.only_protected else cut.is_exempt):
                yield cut.failure

    def decide(self, route: Route, size: int, *, is_quick: bool) -> Cases | FailedIndices | None:
        """Return the proof of a route, or a cut. Return None if the search `is_quick` and needs too many cases."""
        cases: Cases = {}
        cut = next(self.cuts(route, size, cases, lambda _: not is_quick or len(cases) < _QUICK_CASES), None)
        if cut is not None:
            return cut
        return None if is_quick and len(cases) >= _QUICK_CASES else cases


#: Proves some routes on workers, and returns the proofs that they have found, or None if the routes are too few.
OnWorkers: TypeAlias = "Callable[[CutQuery, Sequence[Route]], dict[Route, Cases] | None]"


class CutFinder:
    """Answers a query. A mask (bool[P]) selects routes. No failure of fewer than `at_least` elements cuts any."""

    def __init__(self, query: CutQuery, at_least: int = 0, on_workers: OnWorkers | None = None) -> None:
        self._query = query
        self._at_least = at_least
        self._on_workers = on_workers
        self._sources, self._dests = query.overlay.pair_source, query.overlay.pair_dest
        self._largest = query.elements.largest(query.tolerate)
        self.proof = CutProof()
        #: The smallest cut that the latest call of `first` has found so far.
        self.best: FailedIndices | None = None
        #: Whether that call has returned. A time limit may interrupt it.
        self.is_finished = True
        #: The most elements whose failure each route is known to survive.
        self._survives = np.full(self._sources.size, -1, np.int32)
        #: The best cut that is known for some routes, and the routes for which it is the first.
        self._cuts: dict[int, FailedIndices] = {}
        self._settled: set[int] = set()
        self._of_workers: dict[Route, Cases] = {}
        self._visits_left = _CHOICE_VISITS
        #: For each size, the routes to prove one by one before the next backbone. They pay for the waste of the last.
        self._debt = Counter[int]()

    @property
    def is_proved(self) -> NDArray[np.bool_]:
        """Mark the routes that `proof` covers."""
        return self._survives >= self._largest

    def has_cut(self, asked: NDArray[np.bool_]) -> bool:
        """Return whether any failure cuts an `asked` route."""
        return next(self._failing(asked, self._largest), None) is not None

    def first(self, asked: NDArray[np.bool_]) -> FailedIndices | None:
        """Return the first smallest failure that cuts an `asked` route. Later calls may ask only for fewer routes."""
        self.is_finished = False
        self._search(asked)
        self.is_finished = True
        return self.best

    def _search(self, asked: NDArray[np.bool_]) -> None:
        self.best, size = None, self._largest
        while size >= self._at_least and (position := next(self._failing(asked, size), None)) is not None:
            self.best = self._cuts[position]
            size = len(self.best) - 1
        if self.best is None:
            return
        size = self._at_least = len(self.best)
        if self._visits_left <= 0:
            return
        for position in self._failing(asked, size):
            self._settle(position, size)
            self.best = min(self.best, self._cuts[position], key=self._query.search.failures.known_rank)
            if self._visits_left <= 0:
                break

    def _route(self, position: int) -> Route:
        return self._sources.item(position), self._dests.item(position)

    def _failing(self, asked: NDArray[np.bool_], size: int) -> Iterator[int]:
        """Yield the `asked` routes that a failure of at most `size` elements cuts, and prove the others on the way."""
        waiting, done, slow = np.flatnonzero(asked & (self._survives < size)), 0, []
        many = ROUTES_PER_BROKER * sum(self._query.search.paths.is_transit)
        while done < waiting.size:
            position, done = waiting.item(done), done + 1
            is_cut = self._is_cut(position, size, is_quick=True)
            if is_cut is None:
                slow.append(position)
            elif is_cut:
                yield position
            elif waiting.size - done <= many:
                self._ask_workers(waiting[done:], size)
            elif self._debt[size] > 0:
                self._debt[size] -= 1
            else:
                waiting, done = self._beyond_backbone(position, waiting[done:], size), 0
        yield from (position for position in slow if self._is_cut(position, size, is_quick=False))

    def _ask_workers(self, positions: NDArray[np.intp], size: int) -> None:
        if self._on_workers is not None and size == self._largest:
            on_workers, self._on_workers = self._on_workers, None
            self._of_workers = on_workers(self._query, [*map(self._route, positions.tolist())]) or {}

    def _is_cut(self, position: int, size: int, *, is_quick: bool) -> bool | None:
        if position in self._cuts and len(self._cuts[position]) <= size:
            return True
        route = self._route(position)
        result = self._of_workers.get(route) or self._query.decide(route, size, is_quick=is_quick)
        if result is None:
            return None
        if isinstance(result, tuple):
            self._cuts[position] = result
            return True
        if size == self._largest:
            self.proof.routes[route] = result
        self._survives[position] = size
        return False

    def _settle(self, position: int, size: int) -> None:
        """Replace the cut of a route with the first one of its size, as far as the remaining visits allow."""
        if position in self._settled:
            return
        paths, rank = self._query.search.paths, self._query.search.failures.known_rank
        last_visit = paths.visits + self._visits_left

        def is_wanted(failure: FailedIndices) -> bool:
            return paths.visits < last_visit and (len(failure) < size or rank(failure) < rank(self._cuts[position]))

        for cut in self._query.cuts(self._route(position), size, {}, is_wanted):
            self._cuts[position] = cut
        self._settled.add(position)
        self._visits_left = last_visit - paths.visits

    def _beyond_backbone(self, proved: int, waiting: NDArray[np.intp], size: int) -> NDArray[np.intp]:
        """Grow a backbone beside a `proved` route. Return the `waiting` routes that it does not prove."""
        query, paths = self._query, self._query.search.paths
        source, dest = self._route(proved)
        near = [source, *(head for head, _ in paths.heads[source]), *(tail for tail, _ in paths.tails[dest])]
        near = [broker for broker in near if paths.is_transit[broker]]
        if not near:
            return waiting
        backbone = Backbone()
        self._debt[size] = _grow(query.search, backbone, max(near, key=lambda broker: len(paths.heads[broker])), size)
        is_joined = np.ones(waiting.size, np.bool_)
        for homes, joined in ((self._sources[waiting], backbone.senders), (self._dests[waiting], backbone.receivers)):
            wanted = np.flatnonzero(np.bincount(homes[is_joined])).tolist()
            joined.update(_attached(query, backbone, wanted, size, is_source=joined is backbone.senders))
            self._debt[size] += len(wanted) - len(joined)
            is_joined &= np.isin(homes, [*joined])
        if size == self._largest and is_joined.any():
            self.proof.backbones.append(backbone)
        self._survives[waiting[is_joined]] = size
        remaining: NDArray[np.intp] = waiting[~is_joined]
        return remaining


def _grow(search: CaseSearch, backbone: Backbone, seed: int, size: int) -> int:
    """Add a broker and each neighbour that may join, those with many links first. Return the number of refused ones."""
    paths, members = search.paths, backbone.members
    waiting, seen = [(0, 0, seed)], {seed}
    while waiting:
        *_, broker = heappop(waiting)
        outward = search.prove(Ends((broker,), (), members=members, is_candidate=True), size)
        inward = None
        if not isinstance(outward, NoPath) and not paths.is_two_way:
            inward = search.prove(Ends((), (broker,), members=members, is_candidate=True), size)
        if isinstance(outward, NoPath) or isinstance(inward, NoPath):
            continue
        members[broker] = outward, inward
        for neighbour, _ in paths.heads[broker]:
            if neighbour not in seen:
                seen.add(neighbour)
                heappush(waiting, (-len(paths.heads[neighbour]), len(seen), neighbour))
    return len(seen) - len(members)


def _attached(
    query: CutQuery, backbone: Backbone, homes: Sequence[int], size: int, *, is_source: bool
) -> Iterator[tuple[int, Cases]]:
    """Yield the homes whose publishers, or else whose subscribers, stay joined to a backbone."""
    enclosed: set[int] = set()
    for home in homes:
        if home in enclosed:
            continue
        sources, dests, down, *_ = query.ends((home, home))
        if is_source:
            ends = Ends(sources, (), down if query.moved == "publishers" else None, backbone.members)
        else:
            ends = Ends((), dests, down if query.moved == "subscribers" else None, backbone.members)
        result = query.search.prove(ends, size)
        if isinstance(result, NoPath):
            enclosed.update(result.enclosure.brokers)
        else:
            yield home, result
