"""Proves by cases that routes keep a path in each tolerated failure, or finds the first smallest failure that cuts one.

If two more elements may fail, the search looks for three paths. No failure stops all three, unless it contains an
element that two of them share. The case therefore branches only on the shared elements, and on those that move an end
to its failover target. In a redundant network the paths share nothing, and one case covers every failure.

Suppose that one link may fail, and that a → b → c → e and a → b → d → e join the ends of a route. The first case lists
both paths, and branches on the link a–b, which they share. The case of a–b finds no path, so that link is a *cut*.

- An *element* is a link, a broker or a group, as `Elements` numbers them. A ``failure`` is a sorted tuple of elements,
  and ``failed`` holds the links and brokers that they take down.
- A `Case` covers all tolerated failures that contain one failure. A *case of* ``tolerate`` is something else: one of
  its alternative sets of limits.
- A *home* is the broker that clients use in normal operation. Their *server* is the first working broker among that
  one and its failover targets. A *mover* is an element that stops a server which has a further target.
- An end is *unprotected* if ``failures.unprotected`` lists its home and its server. A cut is *exempt* if such an end
  has no path to, or from, any protected transit broker.

The module has five main classes:

    CutFinder       decides many routes
    CaseSearch      decides one route. The solver checks the proof in `momlint.solvers.routed.cases`
    Room            says what may still fail in a case
    FailureSearch   says what may fail together, and selects the failures that can change a route's shortest paths
    PathFinder      finds one working path
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from functools import cached_property, partial
from heapq import heappop, heappush
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

import numpy as np

from momlint.base.steps import add_steps
from momlint.model.failures import Failure
from momlint.model.routed.arcs import is_two_way
from momlint.model.routed.queries import Backbone, Case, Cases, CutProof, Enclosure, FailedIndices, Moved, Path
from momlint.model.topology.takeover import Takeovers, targets_of

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.arcs import Elements
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import Route
    from momlint.model.topology.tolerated import Tolerate


#: The search grows a backbone if more routes than this remain for each transit broker.
ROUTES_PER_BROKER = 1
#: The choice among equally small cuts ends once its searches have reached this many brokers.
_CHOICE_VISITS: Final = 400_000
#: A route that needs more cases waits for the other routes, so that it does not use up their time.
_QUICK_CASES: Final = 2_000

#: Proves some routes on workers, and returns the proofs that they have found, or None if the routes are too few.
OnWorkers: TypeAlias = "Callable[[CutQuery, Sequence[Route]], dict[Route, Cases] | None]"

#: The place of a failure in the order of `Elements.failures`: its size, its split, and its elements.
Rank: TypeAlias = tuple[int, int, tuple[int, ...]]
NO_FAILURE: Final[Rank] = 0, 0, ()
#: Maps the number of each case of ``tolerate`` that lets an element fail to the position of that limit in the case.
_Kind: TypeAlias = dict[int, int]
#: The most failures whose ranks and effects stay in memory.
_KEPT_FAILURES: Final = 20_000

#: For each broker, its transit neighbours and the links to them.
_Neighbours: TypeAlias = list[list[tuple[int, int]]]
#: Some links, and some brokers.
Avoided: TypeAlias = "tuple[Set[int], Set[int]]"
NOTHING: Avoided = frozenset(), frozenset()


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

    def is_cut(self, cut: NoPath) -> bool:
        """Return whether a failure that leaves no path counts for this query."""
        return not (cut.unprotected if self.only_protected else cut.is_exempt)

    def decide(self, route: Route, size: int, *, is_quick: bool) -> Cases | FailedIndices | None:
        """Return the proof of a route, or a cut. Return None if the search `is_quick` and needs too many cases."""
        cases: Cases = {}
        visited = self.search.cases(self.ends(route), size, lambda _: not is_quick or len(cases) < _QUICK_CASES)
        for failure, case, cut in visited:
            if cut is not None and self.is_cut(cut):
                return cut.failure
            cases[failure] = case
        return None if is_quick and len(cases) >= _QUICK_CASES else cases


class CutFinder:
    """Answers a query. A mask (bool[P]) selects routes. No failure of fewer than `at_least` elements cuts any.

    If the routes outnumber the transit brokers, a *backbone* proves most of them at once. It grows from one broker. A
    neighbour joins if it reaches a working member in each failure, and back. The working members then always reach each
    other, so a route holds if each of its ends stays joined to any member. Those searches are short, and one for each
    end replaces one for each route.

    A *position* is the index of a route among the overlay's pairs. `proof` and `is_proved` grow with each call of
    `has_cut` or `first`, so read them afterwards.
    """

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
        """Set `best`. It is updated at each step, so that it holds a cut if a time limit interrupts the search."""
        # Find any cut, and then a smaller one, until there is none.
        self.best, size = None, self._largest
        while size >= self._at_least and (position := next(self._failing(asked, size), None)) is not None:
            self.best = self._cuts[position]
            size = len(self.best) - 1
        if self.best is None:
            return
        # Later calls ask for fewer routes, so their cuts cannot be smaller.
        size = self._at_least = len(self.best)
        if self._visits_left <= 0:
            return
        # Choose the first cut of this size by its `Rank`.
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
            # The route holds. Few routes remain, so they get no backbone, but workers may prove them.
            elif waiting.size - done <= many:
                self._ask_workers(waiting[done:], size)
            elif self._debt[size] > 0:
                self._debt[size] -= 1
            else:
                waiting, done = self._beyond_backbone(position, waiting[done:], size), 0
        yield from (position for position in slow if self._is_cut(position, size, is_quick=False))

    def _ask_workers(self, positions: NDArray[np.intp], size: int) -> None:
        """Let workers prove some routes for the full ``tolerate``. This happens at most once."""
        if self._on_workers is not None and size == self._largest:
            on_workers, self._on_workers = self._on_workers, None
            self._of_workers = on_workers(self._query, [*map(self._route, positions.tolist())]) or {}

    def _is_cut(self, position: int, size: int, *, is_quick: bool) -> bool | None:
        """Return whether at most `size` elements cut a route, or None if a quick search gives up. Record the result."""
        if position in self._cuts and len(self._cuts[position]) <= size:
            return True
        route = self._route(position)
        result = self._of_workers.get(route) or self._query.decide(route, size, is_quick=is_quick)
        if result is None:
            return None
        if isinstance(result, tuple):
            self._cuts[position] = result
            return True
        # A search with fewer elements than ``tolerate`` allows is no proof of the route.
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

        for _, _, cut in self._query.search.cases(self._query.ends(self._route(position)), size, is_wanted):
            if cut is not None and self._query.is_cut(cut):
                self._cuts[position] = cut.failure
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
        # Each broker that fails to join has wasted one search, and adds one to the debt.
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


class CaseSearch:
    """The search in the links of an overlay."""

    def __init__(self, overlay: Overlay, elements: Elements, tolerate: Tolerate) -> None:
        self.paths = PathFinder(overlay)
        self.failures = FailureSearch(elements, tolerate)
        self._unprotected = tolerate.unprotected
        self._core = {broker for broker, relays in enumerate(self.paths.is_transit) if relays} - tolerate.unprotected

    def cases(
        self, ends: Ends, size: int, is_wanted: Callable[[FailedIndices], bool] | None = None
    ) -> Iterator[tuple[FailedIndices, Case, NoPath | None]]:
        """Yield failures of at most `size` elements, each with its case, and with a cut if it leaves no path.

        The cuts include each minimal one. The search skips the failures that are not wanted, and their branches.
        """
        visited: set[FailedIndices] = set()
        waiting: list[FailedIndices] = [()]
        while waiting:
            failure = waiting.pop()
            if failure in visited or (is_wanted is not None and not is_wanted(failure)):
                continue
            case, cut = self._case(ends, failure, self.failures.room(failure, size))
            visited.add(failure)
            yield failure, case, cut
            waiting += reversed(larger_failures(failure, case))

    def prove(self, ends: Ends, size: int) -> Cases | NoPath:
        """Return the cases of a route, or a failure that cuts it and is not exempt."""
        cases: Cases = {}
        for failure, case, cut in self.cases(ends, size):
            if cut is not None and not cut.is_exempt:
                return cut
            cases[failure] = case
        return cases

    def _case(self, ends: Ends, failure: FailedIndices, room: Room) -> tuple[Case, NoPath | None]:
        """Return the case of a failure, and its cut if it leaves no path between two working ends."""
        failed = self.failures.failed(failure)
        # Only the failures that stop this home count, so branch on the elements that do.
        if ends.down is not None and ends.down not in failed.brokers:
            return Case(branches=sorted(room.stopping((), [ends.down]))), None
        # -1 stands for any member of the backbone. None means that no broker serves the end, which needs no path.
        source = first_working(ends.sources, failed) if ends.sources else -1
        dest = first_working(ends.dests, failed) if ends.dests else -1
        if source is None or dest is None or (ends.is_candidate and failed.brokers.issuperset(ends.members)):
            return Case(), None
        if min(source, dest) < 0:
            find = partial(self.paths.joining, max(source, dest), ends.members, failed, is_source=dest < 0)
        else:
            find = partial(self.paths.between, source, dest, failed)
        movers = moving(room, (ends.sources, source), (ends.dests, dest))
        first = find()
        if isinstance(first, Path):
            return covering_case(room, first, [end for end in (source, dest) if end >= 0], movers, find), None
        # No path works. The cut is exempt if an unprotected end has lost the protected transit brokers altogether.
        unprotected = []
        for brokers, server, is_source in ((ends.sources, source, True), (ends.dests, dest, False)):
            if brokers and not ends.is_candidate and self._unprotected.issuperset((brokers[0], server)):
                unprotected.append(server)
                to_core = self.paths.joining(server, self._core, failed, is_source=is_source)
                if isinstance(to_core, Enclosure):
                    # The end stays cut off if more fails, unless it moves.
                    case = Case(branches=sorted(moving(room, (brokers, server))), enclosure=to_core)
                    return case, NoPath(failure, (source, dest), unprotected, to_core, is_exempt=True)
        # Further failures restore no path, unless they move an end.
        return Case(branches=sorted(movers)), NoPath(failure, (source, dest), unprotected, first, is_exempt=False)


def _grow(search: CaseSearch, backbone: Backbone, seed: int, size: int) -> int:
    """Add a broker and each neighbour that may join, those with many links first. Return the number of refused ones."""
    paths, members = search.paths, backbone.members
    # The heap holds (minus the number of links, the order of discovery, the broker).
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
        # An earlier cut has separated this broker from the backbone too. Its routes remain for later searches.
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


class Ends(NamedTuple):
    """The brokers that may serve the publishers and the subscribers of a route, each in order of preference.

    An end without brokers stands for any working one of the `members`. Only the failures that stop `down` count.
    """

    sources: Sequence[int]
    dests: Sequence[int]
    down: int | None = None
    members: Collection[int] = ()
    #: Whether the other end is to become a member. It is never exempt, and needs no path while all members are down.
    is_candidate: bool = False

    @classmethod
    def of(cls, takeover: Takeovers, source: int, dest: int, moved: Moved) -> Ends:
        """Return the ends of the route between two homes."""
        if moved == "nobody":
            return cls((source,), (dest,))
        dests = dest, *targets_of(takeover, dest, "subscribers")
        if moved == "subscribers":
            return cls((source,), dests, dest)
        return cls((source, *targets_of(takeover, source, "publishers")), dests, source)


class NoPath(NamedTuple):
    """A failure that leaves no path between the brokers that serve a route. `unprotected` has its unprotected ends."""

    failure: FailedIndices
    servers: tuple[int, int]
    unprotected: Sequence[int]
    enclosure: Enclosure
    is_exempt: bool


def first_working(brokers: Sequence[int], failed: Failure) -> int | None:
    """Return the broker that serves an end."""
    for broker in brokers:
        if broker not in failed.brokers:
            return broker
    return None


def moving(room: Room, *ends: tuple[Sequence[int], int]) -> set[int]:
    """Return the elements that may move clients. Each end has its brokers, and the one that serves it."""
    return room.stopping((), [server for brokers, server in ends if server in brokers[:-1]])


def covering_case(
    room: Room,
    first: Path,
    servers: Sequence[int],
    movers: Set[int],
    find: Callable[[Avoided], Path | Enclosure | None],
) -> Case:
    """Return a case with the path `first`, and with further ones from `find` if they save branches.

    The case branches on the `movers`. It ignores the other elements that stop one of the `servers`, because they leave
    an end unserved.
    """
    at_ends = room.stopping((), servers)
    on_first = room.stopping(first.links, first.brokers) - at_ends
    # `stoppers` holds the elements that stop each path. An `unshared` one stops one path, and a `shared` one several.
    # Without a shared element, a failure stops at most ``room.most(unshared)`` paths, so one more is enough. Further
    # paths save no branch once all the stoppers of one path are shared.
    paths, stoppers = [first], [on_first]
    unshared, shared = set(on_first), set[int]()
    while len(paths) <= room.most(unshared) and not any(map(shared.issuperset, stoppers)):
        path = find(room.stopped_parts(paths, unshared))
        if not isinstance(path, Path):
            return Case([first], sorted(movers | on_first))
        paths.append(path)
        stoppers.append(room.stopping(path.links, path.brokers) - at_ends)
        shared |= unshared & stoppers[-1]
        unshared = (unshared | stoppers[-1]) - shared
    # One path is enough if the case branches on all its stoppers. That may need fewer branches.
    fewest = min(range(len(paths)), key=lambda number: len(stoppers[number]))
    if len(stoppers[fewest]) <= len(shared):
        return Case([first, paths[fewest]] if fewest else [first], sorted(movers | stoppers[fewest]))
    return Case(paths, sorted(movers | shared))


def larger_failures(failure: FailedIndices, case: Case) -> list[FailedIndices]:
    """Return the failures of the branches of a case."""
    return [tuple(sorted((*failure, element))) for element in case.branches]


class Room:
    """What may still fail after elements of some `kinds` have failed: at most `size` further elements.

    Elements have the same *kind* if the same limits of ``tolerate`` apply to them. `FailureSearch.room` caches one room
    for each combination of kinds and size.
    """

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
        #: The kinds of which a further element may fail.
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
    """Knows which elements may fail together, and branches on the elements of a route's shortest paths.

    Suppose that a → b → d is the only shortest path of a route. A failure that spares a, b, d and the two links leaves
    it so. The search therefore fails each of those five elements in turn, finds the new shortest paths, and repeats
    that as often as ``tolerate`` allows. Every tolerated failure then contains a selected one that gives the route the
    same paths. The selected one has fewer elements and comes first, so it is also the one that a finding would show.
    """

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
        """Yield the empty failure, and each tolerated one that adds a dependency to a yielded failure."""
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
    """The links of an overlay. A search returns an `Enclosure` if no path works.

    Paths cross only transit brokers, and a *leaf* is any other broker. A search takes an `avoided` link or broker only
    when it has no other step left.
    """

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
        """Return a path between two working brokers. A breadth-first search grows from each end until they meet."""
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
