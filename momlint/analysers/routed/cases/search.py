"""Decide whether one route keeps a path in each tolerated failure.

If two more elements may fail, the search looks for three paths. No failure stops all three, unless it contains an
element that two of them share. The case therefore branches only on the shared elements, and on those that move an end
to its failover target. In a redundant network the paths share nothing, and one case covers every failure.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence, Set
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.answers import Failure
from momlint.analysers.routed.cases.failures import FailureSearch, Room
from momlint.analysers.routed.cases.paths import Avoided, PathFinder
from momlint.analysers.routed.cases.proofs import Case, Cases, Enclosure, FailedIndices, Moved, Path
from momlint.model.topology.takeover import Takeovers, targets_of

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Tolerate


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
    fewest = min(range(len(paths)), key=lambda number: len(stoppers[number]))
    if len(stoppers[fewest]) <= len(shared):
        return Case([first, paths[fewest]] if fewest else [first], sorted(movers | stoppers[fewest]))
    return Case(paths, sorted(movers | shared))


def larger_failures(failure: FailedIndices, case: Case) -> list[FailedIndices]:
    """Return the failures of the branches of a case."""
    return [tuple(sorted((*failure, element))) for element in case.branches]


class CaseSearch:
    """The search in the links of an overlay."""

    def __init__(self, overlay: Overlay, elements: Elements, tolerate: Tolerate) -> None:
        self.paths = PathFinder(overlay)
        self.failures = FailureSearch(elements, tolerate)
        self._unprotected = tolerate.unprotected
        self._core = {broker for broker, relays in enumerate(self.paths.is_transit) if relays} - tolerate.unprotected

    def cuts(
        self, ends: Ends, size: int, cases: Cases, is_wanted: Callable[[FailedIndices], bool] | None = None
    ) -> Iterator[NoPath]:
        """Yield failures of at most `size` elements that leave no path. They include each minimal one.

        The search adds its `cases`. It skips the failures that are not wanted, and their branches.
        """
        waiting: list[FailedIndices] = [()]
        while waiting:
            failure = waiting.pop()
            if failure in cases or (is_wanted is not None and not is_wanted(failure)):
                continue
            case, cut = self._case(ends, failure, self.failures.room(failure, size))
            cases[failure] = case
            if cut is not None:
                yield cut
            waiting += reversed(larger_failures(failure, case))

    def prove(self, ends: Ends, size: int) -> Cases | NoPath:
        """Return the cases of a route, or a failure that cuts it and is not exempt."""
        cases: Cases = {}
        return next((cut for cut in self.cuts(ends, size, cases) if not cut.is_exempt), cases)

    def _case(self, ends: Ends, failure: FailedIndices, room: Room) -> tuple[Case, NoPath | None]:
        failed = self.failures.failed(failure)
        if ends.down is not None and ends.down not in failed.brokers:
            return Case(branches=sorted(room.stopping((), [ends.down]))), None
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
        unprotected = []
        for brokers, server, is_source in ((ends.sources, source, True), (ends.dests, dest, False)):
            if brokers and not ends.is_candidate and self._unprotected.issuperset((brokers[0], server)):
                unprotected.append(server)
                to_core = self.paths.joining(server, self._core, failed, is_source=is_source)
                if isinstance(to_core, Enclosure):
                    # The end stays cut off if more fails, unless it moves.
                    case = Case(branches=sorted(moving(room, (brokers, server))), enclosure=to_core)
                    return case, NoPath(failure, (source, dest), unprotected, to_core, is_exempt=True)
        return Case(branches=sorted(movers)), NoPath(failure, (source, dest), unprotected, first, is_exempt=False)
