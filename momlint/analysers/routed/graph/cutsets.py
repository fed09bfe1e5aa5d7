"""Find the failures that disconnect required broker pairs, using graph algorithms.

*Single failures.* With two-way links, Tarjan's lowpoints give all bridges and articulation points. Prefix sums over the
preorder count the pairs that each one separates, in O(N). With one-way links, dominators give candidates that are then
tested individually.

*Multiple failures.* A disconnecting failure must hit a link or inner broker of any tree that connects the required
brokers. The search fails each element of one such tree and recurses. It finds the last failure (or the last two links,
if links are two-way) for all candidates at once. Of the smallest sets, it returns the first in canonical order.

*Non-transit brokers.* The search branches only among the transit brokers. At the start, and whenever they split,
`gateways` completes the failure with the links and hubs next to the ends of a pair.

*Unprotected ends.* A failure that cuts an end off also does so with further failures. A cut that is not exempt
therefore contains a minimal one that is not. The search for non-transit brokers meets each minimal cut, and skips the
exempt ones.

Each element of the first tree starts a *branch*. Its result and its work do not depend on other branches, so workers
can search it in advance, and the search reaches its limit at the same point with and without them.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice
from math import comb
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.graph import stubs
from momlint.analysers.routed.graph.candidates import Candidates, Numbers, WorkLimitError, without_one
from momlint.analysers.routed.graph.gateways import GatewayCuts
from momlint.analysers.routed.graph.transit import TransitCore
from momlint.analysers.routed.overlay.cuts import AdjacencyLists, forest, suspects
from momlint.analysers.routed.overlay.dead_ends import with_all_dead_ends_as_leaves
from momlint.analysers.routed.overlay.elements import Elements, Split, connected_pairs, cut_pairs, failures_of
from momlint.analysers.routed.overlay.sizes import limit_search
from momlint.analysers.routed.overlay.unprotected import UnprotectedEnds, pairs_at
from momlint.analysers.routed.questions.failures import Branch, Cut, CutAnswer, Smallest, Survey, Tolerated
from momlint.analysers.routed.questions.question import QueryUndecided
from momlint.base.phrasing import phrase

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.spread import Distributor
    from momlint.model.topology.resolved import Tolerate
    from momlint.model.topology.tolerated import ElementKind

#: The search gives up after visiting this many brokers and arcs, about 20 seconds on one core. This is enough for any
#: three links, or a link and a broker, among 1,000 brokers and 3,000 links.
MAX_WORK = 60_000_000
#: The CPU seconds of a search for each unit of its estimated work.
_SECONDS_PER_WORK = 0.7e-6


def survey(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups."""
    if not len(overlay.pair_source) or not asked:
        return ()
    if overlay.transit is not None:
        return stubs.survey(overlay, elements, asked)
    graph = AdjacencyLists(overlay)
    singles = _Singles(overlay, graph) if graph.two_way else None
    cuts: list[Cut] = []
    wanted = frozenset(asked)
    if singles is not None:
        cuts += [cut for cut in singles.bridges() if cut.element in wanted]
        cuts += [cut for cut in singles.articulation_points() if cut.element in wanted]
        rest = [element for element in asked if elements.kind(element) == "group"]
        connected = singles.connected
    else:
        links, brokers = suspects(graph)
        candidates = {*links, *(elements.links + broker for broker in brokers), *elements.of_kind("group")}
        rest = [element for element in asked if element in candidates]
        connected = connected_pairs(overlay)
    for element in rest:
        cut = np.flatnonzero(cut_pairs(overlay, elements, (element,), connected))
        if cut.size:
            first = cut[0]
            cuts.append(Cut(element, cut.size, int(overlay.pair_source[first]), int(overlay.pair_dest[first])))
    return tuple(sorted(cuts, key=lambda cut: cut.element))


class _Singles:
    """Counts the required broker pairs that each single failure disconnects in a two-way overlay. Uses N² integers."""

    def __init__(self, overlay: Overlay, graph: AdjacencyLists) -> None:
        n = self.n = overlay.n
        limit_search(n)
        self.links = overlay.links
        self.forest = forest(graph)
        self.order = np.array(self.forest.order)
        root = np.array(self.forest.root)
        source, dest = overlay.pair_source, overlay.pair_dest
        self.connected: NDArray[np.bool_] = root[source] == root[dest]
        #: needed[source, dest] is true for required pairs that are connected.
        self.needed = np.zeros((n, n), dtype=np.bool_)
        self.needed[source[self.connected], dest[self.connected]] = True
        #: along[s, i]: how many of the first i brokers in preorder are destinations of s.
        self.along = np.zeros((n, n + 1), dtype=np.int32)
        np.cumsum(self.needed[:, self.order], axis=1, dtype=np.int32, out=self.along[:, 1:])

    def bridges(self) -> Iterator[Cut]:
        """Yield a `Cut` for each link whose failure disconnects required broker pairs."""
        for below in self.forest.bridges:
            first, last = self.forest.first[below], self.forest.last[below]
            within = self.order[first:last]
            count = self.along[:, last] - self.along[:, first]
            count[within] = self.along[within, -1] - count[within]
            label = np.zeros(self.n, dtype=np.int32)
            label[within] = 1
            yield from self._cut(self.forest.parent_link[below], count, label)

    def articulation_points(self) -> Iterator[Cut]:
        """Yield a `Cut` for each broker whose failure disconnects required broker pairs."""
        for broker, parts in self.forest.parts.items():
            first = np.array([self.forest.first[part] for part in parts])
            last = np.array([self.forest.last[part] for part in parts])
            sizes = last - first
            within = np.concatenate(
                [self.order[begin:end] for begin, end in zip(first.tolist(), last.tolist(), strict=True)]
            )
            own_first, own_last = np.repeat(first, sizes), np.repeat(last, sizes)
            # An outside source loses the destinations in the subtrees. An inside source loses all beyond its own
            # subtree, not counting the failed broker.
            count = (self.along[:, last] - self.along[:, first]).sum(axis=1, dtype=np.int64)
            count[within] = (
                self.along[within, -1]
                - (self.along[within, own_last] - self.along[within, own_first])
                - self.needed[within, broker]
            )
            count[broker] = 0
            label = np.zeros(self.n, dtype=np.int32)
            label[within] = np.repeat(np.arange(1, len(parts) + 1), sizes)
            yield from self._cut(self.links + broker, count, label, broker)

    def _cut(
        self, element: int, count: NDArray[np.integer], label: NDArray[np.int32], down: int | None = None
    ) -> Iterator[Cut]:
        """Yield the `Cut` of an element if it disconnects any pair.

        `count` holds the destinations that each source loses, and `label` each broker's component after the failure.
        `down` is the failed broker, if any.
        """
        total = int(count.sum())
        if not total:
            return
        source = int(np.argmax(count > 0))
        apart = self.needed[source] & (label != label[source])
        if down is not None:
            apart[down] = False
        yield Cut(element, total, source, int(np.argmax(apart)))


def smallest(
    overlay: Overlay,
    elements: Elements,
    promise: Tolerate,
    at_least: int = 1,
    most_work: int | None = None,
    spread: Distributor | None = None,
    ends: UnprotectedEnds | None = None,
) -> CutAnswer:
    """Return the smallest tolerated failure that disconnects a required broker pair; see `FailureEngine.smallest`.

    The search gives up after visiting `most_work` brokers and arcs, by default `MAX_WORK`. After a failover, `ends`
    replaces the unprotected brokers of the promise.
    """
    if not len(overlay.pair_source):
        return Tolerated()
    if ends is None and pairs_at(overlay, promise.unprotected).any():
        ends = UnprotectedEnds.of(overlay, promise.unprotected)
    search = _search_of(overlay, elements, MAX_WORK if most_work is None else most_work, ends)
    try:
        for size in range(at_least, elements.largest(promise) + 1):
            for split in elements.splits(promise, size):
                failure = search.first(split, spread)
                if failure is not None:
                    return Smallest(failure)
    except WorkLimitError:
        return QueryUndecided(phrase("too-many-failure-sets", size=size), is_too_large=True)
    return Tolerated()


_KINDS: tuple[ElementKind, ...] = ("link", "broker", "group")


@dataclass(frozen=True, slots=True)
class _Branching:
    """The branches of one split. Branch i fails ``candidates[i]``, and none of the earlier candidates.

    `to_beat` is a disconnecting failure that is already known, or None.
    """

    elements: Elements
    split: Split
    candidates: list[int]
    to_beat: tuple[int, ...] | None
    most_work: int
    ends: UnprotectedEnds | None

    @property
    def branches(self) -> int:
        return len(self.candidates)

    def search(self, overlay: Overlay, positions: range) -> list[Branch]:
        """Search some branches, until they reach the work limit."""
        searched: list[Branch] = []
        search = _search_of(overlay, self.elements, self.most_work, self.ends)
        search.start(self.split)
        with suppress(WorkLimitError):  # The whole search counts the work again, and reports the limit.
            for branch in search.follow(self, positions, {}):
                searched.append(branch)
        return searched


def _search_of(overlay: Overlay, elements: Elements, most_work: int, ends: UnprotectedEnds | None) -> _Search:
    if ends is not None:
        return _LeafSearch(with_all_dead_ends_as_leaves(overlay), elements, most_work, ends)
    if overlay.transit is None:
        return _TransitSearch(overlay, elements, Candidates(overlay, elements, most_work))
    return _LeafSearch(overlay, elements, most_work, None)


class _Search(ABC):
    """Searches for the smallest set of failures that disconnects a required broker pair."""

    def __init__(self, overlay: Overlay, elements: Elements, candidates: Candidates) -> None:
        self.overlay = overlay
        self.elements = elements
        self.candidates = candidates
        self.ends: UnprotectedEnds | None = None
        self.best: tuple[int, ...] | None = None
        self.numbers: Numbers = (0, 0, 0)
        #: The elements that the current split does not let fail.
        self.spared: set[int] = set()

    def start(self, split: Split) -> None:
        """Prepare the search of a split."""
        links, brokers, groups, sites = (draw.number for draw in split)
        self.best = None
        self.numbers = links, brokers, groups + sites
        self.spared = set(range(len(self.elements))).difference(*(draw.pool for draw in split))

    def first(self, split: Split, spread: Distributor | None) -> tuple[int, ...] | None:
        """Return the first disconnecting failure of a split. The caller must have ruled out smaller failures."""
        self.start(split)
        first_elements = self._visit((), self.numbers, self.spared)
        if not first_elements:
            return self.best
        size, work_left = sum(self.numbers), self.candidates.work_left
        depth = size - 2 if self.numbers[0] == size and self.candidates.graph.two_way else size - 1
        estimate = self.candidates.cost(comb(len(first_elements), max(depth, 1)))
        if estimate > work_left:
            raise WorkLimitError
        branching = _Branching(self.elements, split, first_elements, self.best, work_left, self.ends)
        searched = None if spread is None else spread.branches(self.overlay, branching, estimate * _SECONDS_PER_WORK)
        known = {branch.position: branch for branch in searched or ()}
        branches = self.follow(branching, range(len(first_elements)), known)
        return min((branch.failed for branch in branches if branch.failed), default=branching.to_beat)

    def follow(self, branching: _Branching, positions: range, known: Mapping[int, Branch]) -> Iterator[Branch]:
        """Yield the branches that may hold the first failure. The work of the `known` ones counts too."""
        first = branching.to_beat
        banned = set(self.spared)
        for position, element in enumerate(branching.candidates):
            remaining = without_one(self.numbers, self.elements.kind(element))
            if position in positions and (not first or self._bound((element,), remaining, banned) < first):
                if position in known:
                    branch = known[position]
                    self.candidates.charge(branch.work)
                else:
                    self.best, work_before = branching.to_beat, self.candidates.work_left
                    self._try((element,), remaining, banned)
                    branch = Branch(position, self.best or (), work_before - self.candidates.work_left)
                if branch.failed:
                    first = min(first or branch.failed, branch.failed)
                yield branch
            banned.add(element)

    @abstractmethod
    def _visit(self, chosen: tuple[int, ...], left: Numbers, banned: set[int]) -> list[int]:
        """Keep the first extension of `chosen` that needs no branch, and return the elements to branch on."""

    def _try(self, chosen: tuple[int, ...], left: Numbers, banned: set[int]) -> None:
        """Extend the `chosen` failures by the elements that `left` counts, and keep the best result in `best`.

        The elements in `banned` are not tried.
        """
        next_elements = self._visit(chosen, left, banned)
        for element in next_elements:
            extended = (*chosen, element)
            remaining = without_one(left, self.elements.kind(element))
            if self.best is None or self._bound(extended, remaining, banned) < self.best:
                self._try(extended, remaining, banned)
            banned.add(element)
        banned.difference_update(next_elements)

    def _bound(self, chosen: tuple[int, ...], left: Numbers, banned: set[int]) -> tuple[int, ...]:
        """Return a lower bound, in sort order, on the failure combinations that extend the chosen failures."""
        bound = list(chosen)
        for kind, number in zip(_KINDS, left, strict=True):
            free = (
                element for element in self.elements.of_kind(kind) if element not in banned and element not in chosen
            )
            bound += islice(free, number)
        return tuple(sorted(bound))

    def _keep(self, failure: tuple[int, ...]) -> None:
        failure = tuple(sorted(failure))
        if self.best is None or failure < self.best:
            self.best = failure


class _TransitSearch(_Search):
    """The search if every broker is a transit broker."""

    def first(self, split: Split, spread: Distributor | None) -> tuple[int, ...] | None:
        _, _, groups, sites = split
        if groups.number and sites.number:  # The search has only one count for both.
            return next(filter(self.candidates.cuts, failures_of(split)), None)
        return super().first(split, spread)

    def _visit(self, chosen: tuple[int, ...], left: Numbers, banned: set[int]) -> list[int]:
        if sum(left) == 1:
            if (last := self.candidates.first_single(chosen, left, banned)) is not None:
                self._keep((*chosen, last))
            return []
        if left == (2, 0, 0) and self.candidates.graph.two_way:
            if (pair := self.candidates.first_pair(chosen, banned)) is not None:
                self._keep((*chosen, *pair))
            return []
        return self.candidates.on_paths(chosen, left, banned)


class _LeafSearch(_Search):
    """The search with non-transit brokers. It continues after the core splits, because a leaf may reach both parts."""

    def __init__(self, overlay: Overlay, elements: Elements, most_work: int, ends: UnprotectedEnds | None) -> None:
        self._core = TransitCore(overlay, elements, most_work)
        super().__init__(overlay, elements, self._core.candidates)
        self.ends = ends
        self._gateways = GatewayCuts(overlay, elements, self._core, ends)

    def start(self, split: Split) -> None:
        super().start(split)
        self._gateways.start(split)

    def _visit(self, chosen: tuple[int, ...], left: Numbers, banned: set[int]) -> list[int]:
        self.best = self._gateways.first(chosen, left, self.best)
        return [element for element in self._core.splitting(chosen, left) if element not in banned]
