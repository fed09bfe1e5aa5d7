"""Find the failures that disconnect required broker pairs, using graph algorithms.

*Single failures.* With two-way links, Tarjan's lowpoints give all bridges and articulation points. Prefix sums over the
preorder count the pairs that each one separates, in O(N). With one-way links, dominators give candidates that are then
tested individually.

*Multiple failures.* A disconnecting failure must hit a link or inner broker of any tree that connects the required
brokers. The search fails each element of one such tree and recurses. It finds the last failure (or the last two links,
if links are two-way) for all candidates at once. Of the smallest sets, it returns the first in canonical order.

Each element of the first tree starts a *branch*. Its result and its work do not depend on other branches, so workers
can search it in advance, and the search reaches its limit at the same point with and without them.
"""

from __future__ import annotations

import random
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice
from math import comb
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.cuts import AdjacencyLists, Forest, forest, strong_parts, suspects
from momlint.analysers.routed.overlay.elements import Elements, Split, connected_pairs, cut_pairs, failures_of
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
#: The relative cost of a pass over a graph that has one-way links.
ONE_WAY_COST = 25
#: The CPU seconds of a search for each unit of its estimated work.
_SECONDS_PER_WORK = 0.7e-6


def survey(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey:
    """Return the single points of failure among the given links, brokers and groups."""
    if not len(overlay.pair_source) or not asked:
        return ()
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
) -> CutAnswer:
    """Return the smallest tolerated failure that disconnects a required broker pair; see `FailureEngine.smallest`.

    The search gives up after visiting `most_work` brokers and arcs, by default `MAX_WORK`.
    """
    if not len(overlay.pair_source):
        return Tolerated()
    search = _Search(overlay, elements, MAX_WORK if most_work is None else most_work)
    try:
        for size in range(at_least, elements.largest(promise) + 1):
            for split in elements.splits(promise, size):
                failure = search.first(split, spread)
                if failure is not None:
                    return Smallest(failure)
    except _WorkLimitError:
        return QueryUndecided(phrase("too-many-failure-sets", size=size), is_too_large=True)
    return Tolerated()


class _WorkLimitError(Exception):
    """The search would exceed its work limit."""


#: The numbers of links, brokers and groups that fail together.
_Split = tuple[int, int, int]
_KINDS: tuple[ElementKind, ...] = ("link", "broker", "group")


@dataclass(frozen=True, slots=True)
class _Branching:
    """The branches of one split. Branch i fails ``candidates[i]``, and none of `spared` or the earlier candidates."""

    elements: Elements
    split: _Split
    spared: frozenset[int]
    candidates: list[int]
    most_work: int

    @property
    def branches(self) -> int:
        return len(self.candidates)

    def search(self, overlay: Overlay, positions: range) -> list[Branch]:
        """Search some branches, until they reach the work limit."""
        searched: list[Branch] = []
        with suppress(_WorkLimitError):  # The whole search counts the work again, and reports the limit.
            for branch in _Search(overlay, self.elements, self.most_work).follow(self, positions, {}):
                searched.append(branch)
        return searched


class _Search:
    """Searches for the smallest set of failures that disconnects a required broker pair."""

    def __init__(self, overlay: Overlay, elements: Elements, most_work: int) -> None:
        self.overlay = overlay
        self.elements = elements
        self.graph = AdjacencyLists(overlay)
        self.work_left = most_work
        self.connected = connected_pairs(overlay)
        n = overlay.n
        source, dest = overlay.pair_source[self.connected], overlay.pair_dest[self.connected]
        #: sources_of[dest, source]: the required pairs. need[a, b]: either of a and b needs the other.
        self.sources_of: NDArray[np.bool_] = np.zeros((n, n), dtype=np.bool_)
        self.sources_of[dest, source] = True
        self.need: NDArray[np.bool_] = np.logical_or(self.sources_of, self.sources_of.T)
        self._need_trees: dict[frozenset[int], tuple[NDArray[np.intp], NDArray[np.intp]]] = {}
        self._labels: list[int] | None = None
        self.best: tuple[int, ...] | None = None

    def first(self, split: Split, spread: Distributor | None) -> tuple[int, ...] | None:
        """Return the first disconnecting failure of a split. The caller must have ruled out smaller failures."""
        links, brokers, groups, sites = (draw.number for draw in split)
        if groups and sites:  # The search has only one count for both.
            return next(filter(self._cuts, failures_of(split)), None)
        self.best = None
        numbers, size = (links, brokers, groups + sites), links + brokers + groups + sites
        spared = set(range(len(self.elements))).difference(*(draw.pool for draw in split))
        depth = size - 2 if links == size and self.graph.two_way else size - 1
        if depth <= 0:
            self._try((), numbers, spared)
            return self.best
        candidates = self._candidate_elements((), numbers, spared)
        estimate = self._cost(comb(len(candidates), depth))
        if estimate > self.work_left:
            raise _WorkLimitError
        branching = _Branching(self.elements, numbers, frozenset(spared), candidates, self.work_left)
        searched = None if spread is None else spread.branches(self.overlay, branching, estimate * _SECONDS_PER_WORK)
        known = {branch.position: branch for branch in searched or ()}
        branches = self.follow(branching, range(len(candidates)), known)
        return min((branch.failed for branch in branches if branch.failed), default=None)

    def follow(self, branching: _Branching, positions: range, known: Mapping[int, Branch]) -> Iterator[Branch]:
        """Yield the branches that may hold the first failure. The work of the `known` ones counts too."""
        first: tuple[int, ...] = ()
        banned = set(branching.spared)
        for position, element in enumerate(branching.candidates):
            remaining = _without_one(branching.split, self.elements.kind(element))
            if position in positions and (not first or self._bound((element,), remaining, banned) < first):
                if position in known:
                    branch = known[position]
                    self._charge(branch.work)
                else:
                    self.best, work_before = None, self.work_left
                    self._try((element,), remaining, banned)
                    branch = Branch(position, self.best or (), work_before - self.work_left)
                if branch.failed:
                    first = min(first or branch.failed, branch.failed)
                yield branch
            banned.add(element)

    def _try(self, chosen: tuple[int, ...], split: _Split, banned: set[int]) -> None:
        """Extend the `chosen` failures by the elements that `split` counts, and keep the best result in `best`.

        The elements in `banned` are not tried.
        """
        size = sum(split)
        if size == 1:
            last = self._first_single(chosen, split, banned)
            if last is not None:
                self._keep((*chosen, last))
            return
        if split == (2, 0, 0) and self.graph.two_way:
            pair = self._first_pair(chosen, banned)
            if pair is not None:
                self._keep((*chosen, *pair))
            return
        excluded = set(banned)
        for element in self._candidate_elements(chosen, split, banned):
            extended = (*chosen, element)
            remaining = _without_one(split, self.elements.kind(element))
            if self.best is None or self._bound(extended, remaining, excluded) < self.best:
                self._try(extended, remaining, excluded)
            excluded.add(element)

    def _bound(self, chosen: tuple[int, ...], left: _Split, banned: set[int]) -> tuple[int, ...]:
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

    def _cost(self, passes: int) -> int:
        """Return the work of some passes over the graph."""
        return passes * (self.graph.n + self.graph.arcs) * (1 if self.graph.two_way else ONE_WAY_COST)

    def _spend(self, passes: int = 1) -> None:
        self._charge(self._cost(passes))

    def _charge(self, work: int) -> None:
        if work > self.work_left:
            raise _WorkLimitError
        self.work_left -= work

    # -- candidate elements ------------------------------------------------------------------------------------------

    def _candidate_elements(self, chosen: tuple[int, ...], split: _Split, banned: Iterable[int]) -> list[int]:
        """Return the links, brokers and groups of which at least one must also fail to disconnect a pair.

        `chosen` have already failed. The result is sorted and excludes `banned`.
        """
        down_links, down_brokers = self.elements.kills(chosen)
        self._spend()
        if self.graph.two_way:
            links, inner = self._tree(down_links, down_brokers)
        else:
            links, inner = self._directed_paths(down_links, down_brokers)
        excluded = frozenset((*banned, *chosen))
        candidates: list[int] = []
        if split[0]:
            candidates += sorted(links)
        if split[1]:
            candidates += sorted(self.elements.links + broker for broker in inner)
        if split[2]:
            first = self.elements.links + self.elements.brokers
            for index, (group_links, group_brokers) in enumerate(self.elements.groups):
                if not links.isdisjoint(group_links) or not inner.isdisjoint(group_brokers):
                    candidates.append(first + index)
        return [element for element in candidates if element not in excluded]

    def _tree(self, down_links: set[int], down_brokers: set[int]) -> tuple[set[int], set[int]]:
        """Return links and intermediate brokers that suffice to keep the required brokers connected.

        They form a pruned breadth-first forest.
        """
        out = self.graph.out
        n = self.graph.n
        wanted: list[bool] = np.asarray(self.need.any(axis=1)).tolist()
        # The parent of each broker: -1 for a root, -2 if it is not visited yet, and -3 if it has failed.
        parent = [-2] * n
        parent_link = [-1] * n  # the link to that parent
        for broker in down_brokers:
            parent[broker] = -3
            wanted[broker] = False
        branches = [0] * n
        links: set[int] = set()
        inner: set[int] = set()
        # Start at the brokers with the most links, so that the tree is shallow and has many leaves.
        for start in sorted(range(n), key=lambda broker: -len(out[broker])):
            if parent[start] != -2 or not wanted[start]:
                continue
            parent[start] = -1
            order = [start]
            for at in order:
                for to, link in out[at]:
                    if parent[to] == -2 and link not in down_links:
                        parent[to], parent_link[to] = at, link
                        order.append(to)
            for at in reversed(order):
                if at != start and (wanted[at] or branches[at]):
                    links.add(parent_link[at])
                    branches[parent[at]] += 1
                if branches[at] + (at != start) > 1 and branches[at]:
                    inner.add(at)
        return links, inner

    def _directed_paths(self, down_links: set[int], down_brokers: set[int]) -> tuple[set[int], set[int]]:
        """Return the links and intermediate brokers of directed paths that connect every required broker pair.

        Paths within a strongly connected component go through one root. Other paths come from a backward search from
        the destination.
        """
        graph = self.graph
        part, parts = strong_parts(graph, down_links, down_brokers)
        part_of = np.array(part)
        links: set[int] = set()
        inner: set[int] = set()
        for number, members in enumerate(parts):
            if len(members) < 2 or not self.need[np.ix_(members, members)].any():
                continue
            root = max(members, key=lambda broker: len(graph.out[broker]))
            inner.add(root)
            for arcs in (graph.out, graph.into):
                seen = {root}
                order = [root]
                for at in order:
                    for to, link in arcs[at]:
                        if to not in seen and part[to] == number and link not in down_links:
                            seen.add(to)
                            order.append(to)
                            links.add(link)
                            inner.add(at)
        for dest in np.flatnonzero(self.sources_of.any(axis=1)).tolist():
            if dest in down_brokers:
                continue
            sources = [
                source
                for source in np.flatnonzero(self.sources_of[dest] & (part_of != part[dest])).tolist()
                if source not in down_brokers
            ]
            if not sources:
                continue
            toward = {dest: (-1, -1)}
            order = [dest]
            for at in order:
                for tail, link in graph.into[at]:
                    if tail not in toward and tail not in down_brokers and link not in down_links:
                        toward[tail] = (at, link)
                        order.append(tail)
            for source in sources:
                at, link = toward[source]
                while link != -1:
                    links.add(link)
                    if at != dest:
                        inner.add(at)
                    at, link = toward[at]
        return links, inner

    # -- the last failures ------------------------------------------------------------------------------------------

    def _first_single(self, chosen: tuple[int, ...], split: _Split, banned: set[int]) -> int | None:
        """Return the first further failure that disconnects a required broker pair.

        `chosen` have already failed, and `banned` are not tried.
        """
        for element in self._single_candidates(chosen, split):
            if element not in banned and element not in chosen and self._cuts((*chosen, element)):
                return element
        return None

    def _single_candidates(self, chosen: tuple[int, ...], split: _Split) -> list[int]:
        """Return the links, brokers and groups whose additional failure might disconnect a broker pair."""
        if split[2]:
            return list(self.elements.of_kind("group"))
        down_links, down_brokers = self.elements.kills(chosen)
        self._spend()
        if not self.graph.two_way:
            links, brokers = suspects(self.graph, down_links, down_brokers)
            return links if split[0] else [self.elements.links + broker for broker in brokers]
        trees = forest(self.graph, down_links, down_brokers)
        if split[1]:
            return sorted(self.elements.links + broker for broker in trees.parts)
        # A bridge matters only if it separates a required pair, which is cheap to test here.
        left_end, right_end = self._need_tree(frozenset(down_brokers))
        first = np.array(trees.first)
        left_end, right_end = first[left_end], first[right_end]
        candidates = []
        for below in trees.bridges:
            begin, end = trees.first[below], trees.last[below]
            if (((left_end >= begin) & (left_end < end)) != ((right_end >= begin) & (right_end < end))).any():
                candidates.append(trees.parent_link[below])
        return sorted(candidates)

    def _cuts(self, failed: tuple[int, ...]) -> bool:
        """Return whether these simultaneous failures disconnect a required broker pair."""
        self._spend()
        if not self.graph.two_way:
            return bool(cut_pairs(self.overlay, self.elements, failed, self.connected).any())
        down_links, down_brokers = self.elements.kills(failed)
        root = np.array(forest(self.graph, down_links, down_brokers).root)
        left_end, right_end = self._need_tree(frozenset(down_brokers))
        return bool((root[left_end] != root[right_end]).any())

    def _need_tree(self, down: frozenset[int]) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Return a subset of the required broker pairs that suffices to detect any disconnection.

        The subset is a spanning forest of the pairs of live brokers. All links must be two-way.

        Connectivity is an equivalence relation, so a failure disconnects a required pair exactly when it disconnects a
        pair in this forest.
        """
        known = self._need_trees.get(down)
        if known is not None:
            return known
        up = np.ones(self.graph.n, dtype=np.bool_)
        up[list(down)] = False
        unseen: NDArray[np.bool_] = np.logical_and(self.need.any(axis=1), up)
        left_end: list[NDArray[np.intp]] = [np.empty(0, dtype=np.intp)]
        right_end: list[NDArray[np.intp]] = [np.empty(0, dtype=np.intp)]
        while unseen.any():
            stack = [int(np.argmax(unseen))]
            unseen[stack[0]] = False
            while stack:
                at = stack.pop()
                partners = np.flatnonzero(self.need[at] & unseen)
                if partners.size:
                    unseen[partners] = False
                    stack.extend(partners.tolist())
                    left_end.append(np.full(partners.size, at))
                    right_end.append(partners)
        if len(self._need_trees) > 4096:
            self._need_trees.clear()
        tree = self._need_trees[down] = (np.concatenate(left_end), np.concatenate(right_end))
        return tree

    def _first_pair(self, chosen: tuple[int, ...], banned: set[int]) -> tuple[int, int] | None:
        """Return the first two further link failures that disconnect a required broker pair. All links must be two-way.

        Each non-tree link gets a random label. Each tree link gets the XOR of the labels of the links that bypass it.
        The labels of a cut always XOR to zero, so two links that form a cut have equal labels. The converse is only
        very likely, so each candidate is verified. (D. Pritchard, R. Thurimella, Fast computation of small cuts via
        cycle space sampling, 2011.)
        """
        down_links, down_brokers = self.elements.kills(chosen)
        self._spend(2)
        trees = forest(self.graph, down_links, down_brokers)
        numbers = self._circulation(trees, down_links, down_brokers)
        classes: dict[int, list[int]] = {}
        for link, number in numbers.items():
            # Label zero marks a bridge. No single failure disconnects a pair here, so no smallest set has a bridge.
            if number and link not in banned:
                classes.setdefault(number, []).append(link)
        touching, _ = self._tree(down_links, down_brokers)
        below = {trees.parent_link[at]: at for at in trees.order if trees.parent_link[at] != -1}
        first = np.array(trees.first)
        left_end, right_end = self._need_tree(frozenset(down_brokers))
        left_end, right_end = first[left_end], first[right_end]

        def crossing(link: int) -> NDArray[np.bool_]:
            """Return a mask of the required broker pairs whose path in the search tree crosses `link`."""
            at = below.get(link)
            if at is None:
                return np.zeros(left_end.size, dtype=np.bool_)
            begin, end = trees.first[at], trees.last[at]
            left_is_below = (left_end >= begin) & (left_end < end)
            right_is_below = (right_end >= begin) & (right_end < end)
            crosses: NDArray[np.bool_] = left_is_below != right_is_below
            return crosses

        members = {link: sorted(group) for group in classes.values() if len(group) > 1 for link in group}
        for link in sorted(members):
            crossed: NDArray[np.bool_] | None = None
            for partner in members[link]:
                if partner <= link or (link not in touching and partner not in touching):
                    continue
                if crossed is None:
                    crossed = crossing(link)
                if (crossed != crossing(partner)).any() and self._cuts((*chosen, link, partner)):
                    return link, partner
        return None

    def _circulation(self, trees: Forest, down_links: set[int], down_brokers: set[int]) -> dict[int, int]:
        """Label the working links at random, so that two links that together split the network get equal labels."""
        if self._labels is None:
            draw = random.Random(1)  # a fixed seed keeps the search deterministic
            self._labels = [draw.getrandbits(64) | 1 << 64 for _ in range(self.graph.links)]
        through = [0] * self.graph.n
        numbers: dict[int, int] = {}
        for at in trees.order:
            for to, link in self.graph.out[at]:
                # Label each working link once, from its end with the lower number.
                if link in down_links or to in down_brokers or at > to or link in numbers:
                    continue
                if link in (trees.parent_link[at], trees.parent_link[to]):
                    continue
                number = self._labels[link]
                numbers[link] = number
                through[at] ^= number
                through[to] ^= number
        for at in reversed(trees.order):
            if trees.parent[at] != -1:
                numbers[trees.parent_link[at]] = through[at]
                through[trees.parent[at]] ^= through[at]
        return numbers


def _without_one(split: _Split, kind: str) -> _Split:
    """Return `split` with one element of the given kind fewer."""
    links, brokers, groups = split
    return links - (kind == "link"), brokers - (kind == "broker"), groups - (kind == "group")
