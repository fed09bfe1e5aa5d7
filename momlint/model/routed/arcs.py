"""Applies failures to the links of an overlay, and tells which brokers stay connected in each colour.

An *arc* is one direction of a link. An *element* is a link, broker or shared-risk group that can fail. With 3 links and
2 brokers, elements 0 to 2 are the links, 3 and 4 are the brokers, and 5 is the first group. An argument named
``promise`` is the topology's ``tolerate`` requirement: how many of each kind may fail at once. A site is a group here.

`with_failures` turns sets of elements into colours. `separated` and `unconnected` then find the pairs without a path.
In array shapes, N counts the brokers, A the arcs and K the given colours.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from itertools import combinations, product
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arrays import Finder, ValueIndex, distinct, runs, segment_starts
from momlint.model.routed.overlay import Keys, Numbers, Overlay, Packing, limit_scenarios, limit_search, marked
from momlint.model.topology.covered_failures import covers_colour
from momlint.model.topology.tolerated import ElementKind, ElementNoun, FailureLimit, ToleratedCase

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.tolerated import Tolerate


#: The number of single failures in one connectivity query.
_TOGETHER = 512

#: The maximum number of elements in a temporary array.
_BLOCK = 1 << 21
#: The maximum number of spanning trees to find.
_TREES = 4
#: Up to this many arcs across all colours, plain searches are faster than numpy.
_FEW_ARCS = 1 << 11
#: The most colours that share one search for the components of the arcs that work in all of them.
_COLOURS = 64
#: Up to this many pairs of brokers, a matrix finds their hops faster than a binary search.
_DENSE_CELLS = 1 << 22

#: One bit set of core brokers in each row.
_BitSets: TypeAlias = NDArray[np.uint64]
#: Returns what each node reaches, given the number of nodes and the tails and heads of their sorted arcs.
Closure: TypeAlias = Callable[[int, NDArray[np.int32], NDArray[np.int32]], _BitSets]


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


class Draw(NamedTuple):
    """Exactly `number` of the elements in `pool` fail."""

    noun: ElementNoun
    number: int
    pool: Sequence[int]


#: The links, brokers, groups and sites that fail together, in this order.
Split: TypeAlias = tuple[Draw, ...]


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


def live_arcs(overlay: Overlay, colour: int) -> NDArray[np.bool_]:
    """Return a mask (bool[A]) of the directed links that work in a colour, with both brokers up."""
    live: NDArray[np.bool_] = ~dead_arcs(overlay, np.array([colour]))[0]
    return live


def with_arcs(overlay: Overlay, kept: NDArray[np.bool_]) -> Overlay:
    """Return a shallow copy that has only some arcs. Its next hops do not change."""
    names = ("arc_tail", "arc_head", "arc_cost", "arc_latency", "arc_link")
    return replace(overlay, **{name: getattr(overlay, name)[kept] for name in names})


def dead_arcs(overlay: Overlay, colours: NDArray[np.integer]) -> NDArray[np.bool_]:
    """Mark the directed links that are down or have a failed broker, for each colour (bool[K, A])."""
    dead: NDArray[np.bool_] = overlay.failed_link[np.ix_(colours, overlay.arc_link)]
    brokers = overlay.failed_broker[colours]
    if brokers.any():
        dead |= brokers[:, overlay.arc_tail]
        dead |= brokers[:, overlay.arc_head]
    return dead


def failed_arcs(
    link: NDArray[np.int32],
    tail: NDArray[np.int32],
    head: NDArray[np.int32],
    failed_link: NDArray[np.bool_],
    failed_broker: NDArray[np.bool_],
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the arcs that are down in each colour, as sorted (colour, arc) pairs. The arguments are as in `Overlay`.

    Unlike `dead_arcs`, this starts from the failed elements and builds no array of colours × arcs.
    """
    in_colour, packed = Packing(link.size), [np.zeros(0, np.int64)]
    for failed, owners in ((failed_link, [link]), (failed_broker, [tail, head])):
        colour, element = marked(failed)
        if not colour.size:
            continue
        for owner in owners:
            which, arc = ValueIndex(owner, failed.shape[1]).members(element)
            packed.append(in_colour.pack(colour[which], arc))
    return in_colour.split(distinct(np.concatenate(packed)))


def failed_hops(
    colour: NDArray[np.int64], arc: NDArray[np.int64], hop_of_arc: NDArray[np.intp]
) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the sorted (colour, hop) pairs whose arcs are all in `failed_arcs`. Arcs with hop -1 do not count."""
    arcs_per_hop = np.bincount(hop_of_arc + 1)[1:]
    hop = hop_of_arc[arc]
    in_colour = Packing(arcs_per_hop.size)
    hit = in_colour.pack(colour, hop)[hop >= 0]
    runs = segment_starts(hit)
    candidates, failed_count = hit[runs], np.diff(runs, append=hit.size)
    return in_colour.split(candidates[failed_count == arcs_per_hop[in_colour.second(candidates)]])


class _SparseIndex:
    """Replaces the matrix `NeighbourHops.index` in a large overlay, given the sorted `Keys.pair` of its hops."""

    def __init__(self, keys: Keys, pairs: NDArray[np.int64]) -> None:
        self._keys = keys
        self._finder = Finder(pairs)

    def __getitem__(self, ends: tuple[Numbers, Numbers]) -> NDArray[np.int32]:
        pairs = np.asarray(self._keys.pair(*ends))
        return self._finder.find(pairs.ravel()).astype(np.int32).reshape(pairs.shape)


@dataclass(frozen=True, slots=True)
class NeighbourHops:
    """The pairs of directly linked brokers, in each direction. Parallel links count as one hop.

    `tail`, `head`: int32[H], sorted by (tail, head). `start`: intp[H + 1], the arcs of hop h are
    ``start[h]:start[h + 1]``, cheapest first. `index`: int32[N, N], ``index[u, v]`` is the hop or -1.
    """

    tail: NDArray[np.int32]
    head: NDArray[np.int32]
    start: NDArray[np.intp]
    index: NDArray[np.int32] | _SparseIndex

    @classmethod
    def of(cls, overlay: Overlay) -> NeighbourHops:
        """Return the distinct hops of the routing model, ignoring failures."""
        n = overlay.n
        pair = overlay.keys.pair(overlay.arc_tail, overlay.arc_head)
        starts = segment_starts(pair)
        tail, head = overlay.arc_tail[starts], overlay.arc_head[starts]
        return cls(tail, head, np.append(starts, pair.size), hop_index(n, tail, head))


def hop_index(n: int, tail: NDArray[np.int32], head: NDArray[np.int32]) -> NDArray[np.int32] | _SparseIndex:
    """Return a table [tail, head] of the position of an arc between two brokers, or -1. The arcs must be sorted."""
    if n * n > _DENSE_CELLS:
        return _SparseIndex(Keys(n), Keys(n).pair(tail, head))
    index = np.full((n, n), -1, np.int32)
    index[tail, head] = np.arange(tail.size, dtype=np.int32)
    return index


def reach(overlay: Overlay, colour: int) -> NDArray[np.bool_]:
    """Return the reachability matrix bool[dest, source] over the working links of `colour`.

    A broker reaches itself, even a failed one.
    """
    n = overlay.n
    bits = _closure(n, overlay.arc_tail, overlay.arc_head, live_arcs(overlay, colour), overlay.transit)
    return np.ascontiguousarray(np.unpackbits(bits.view(np.uint8), axis=1, count=n, bitorder="little").astype(bool).T)


def _closure(
    n: int,
    tail: NDArray[np.int32],
    head: NDArray[np.int32],
    live: NDArray[np.bool_],
    transit: NDArray[np.bool_] | None,
) -> NDArray[np.uint64]:
    """Return the brokers that each broker can reach, as bit sets (uint64[N, words]).

    The directed links must be sorted by sending broker.
    """
    limit_search(n)
    # Start with each broker reaching only itself, then add its neighbours' sets until nothing changes.
    words = -(-n // 64)
    identity = np.zeros((n, words * 8), np.uint8)
    ids = np.arange(n)
    identity[ids, ids >> 3] = 1 << (ids & 7)
    bits = identity.view(np.uint64)
    itself = bits.copy()
    tail, head = tail[live], head[live]
    stubs = np.flatnonzero(~transit[head]) if transit is not None else np.zeros(0, np.intp)
    starts = segment_starts(tail)
    if not starts.size:
        return bits
    movers = tail[starts]
    while True:
        before = bits[movers]
        onward = bits[head]
        onward[stubs] = itself[head[stubs]]  # non-transit brokers do not extend paths
        after = before | np.bitwise_or.reduceat(onward, starts, axis=0)
        if np.array_equal(before, after):
            return bits
        bits[movers] = after


def _closure_of_all(n: int, tail: NDArray[np.int32], head: NDArray[np.int32]) -> NDArray[np.uint64]:
    """Return the `_closure` of arcs that all work and join transit brokers."""
    return _closure(n, tail, head, np.ones(tail.size, np.bool_), None)


def _has_many_leaves(overlay: Overlay, pairs: int) -> bool:
    """Return whether the bit sets of `LeafPairs`, one for each pair, are smaller than those of `_closure`."""
    core = 0 if overlay.transit is None else int(np.count_nonzero(overlay.transit))
    return 0 < pairs * core < overlay.arc_tail.size * overlay.n


def components(overlay: Overlay, colours: NDArray[np.integer]) -> NDArray[np.int32]:
    """Label each broker with the lowest id in its weakly connected component, per colour (int32[K, N]).

    If all links are two-way, equal labels mean reachability. A failed broker is its own component.
    """
    n = overlay.n
    if colours.size * overlay.arc_tail.size <= _FEW_ARCS:
        return _searched(overlay, colours)
    labels = np.empty((colours.size, n), np.int32)
    step = min(_COLOURS, max(1, _BLOCK // max(overlay.arc_tail.size, n, 1)))
    for first in range(0, colours.size, step):
        dead = dead_arcs(overlay, colours[first : first + step])
        # The arcs that work in all these colours join most brokers. Each colour adds only the arcs between those parts.
        is_lasting = ~dead.any(axis=0)
        common = _lowest_connected(n, overlay.arc_tail[is_lasting], overlay.arc_head[is_lasting])
        lowest, part = np.unique(common, return_inverse=True)
        tail, head = part[overlay.arc_tail], part[overlay.arc_head]
        between = np.flatnonzero(tail != head)
        row, live = marked(~dead[:, between])
        nodes, arc = Packing(lowest.size), between[live]
        joined = _lowest_connected(len(dead) * lowest.size, nodes.pack(row, tail[arc]), nodes.pack(row, head[arc]))
        labels[first : first + step] = lowest[nodes.second(joined)].reshape(len(dead), -1)[:, part]
    return labels


def _lowest_connected(size: int, tail: NDArray[np.integer], head: NDArray[np.integer]) -> NDArray[np.int64]:
    """Label each of `size` nodes with the lowest node in its weakly connected component."""
    label = np.arange(size)
    while (is_apart := tail != head).any():
        tail, head = tail[is_apart], head[is_apart]
        # Attach each label to its lowest neighbour, and then replace each label by its root.
        np.minimum.at(label, np.maximum(tail, head), np.minimum(tail, head))
        while not np.array_equal(root := label[label], label):
            label = root
        tail, head = label[tail], label[head]
    return label


def _searched(overlay: Overlay, colours: NDArray[np.integer]) -> NDArray[np.int32]:
    """Compute the component labels by depth-first search, which is faster for small inputs."""
    n = overlay.n
    neighbours: list[list[tuple[int, int]]] = [[] for _ in range(n)]
    for arc, (tail, head) in enumerate(zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), strict=True)):
        neighbours[tail].append((head, arc))
        neighbours[head].append((tail, arc))
    all_labels = []
    for dead in dead_arcs(overlay, colours).tolist():
        labels = [-1] * n
        for start in range(n):
            if labels[start] >= 0:
                continue
            labels[start] = start
            stack = [start]
            while stack:
                for to, arc in neighbours[stack.pop()]:
                    if labels[to] < 0 and not dead[arc]:
                        labels[to] = start
                        stack.append(to)
        all_labels.append(labels)
    return np.array(all_labels, np.int32).reshape(colours.size, n)


def is_two_way(overlay: Overlay) -> bool:
    """Return whether all links are two-way and all brokers are transit brokers."""
    if overlay.transit is not None:
        return False
    keys, link = overlay.keys, overlay.arc_link.astype(np.int64)
    forth = keys.pack(link, overlay.arc_tail, overlay.arc_head)
    back = keys.pack(link, overlay.arc_head, overlay.arc_tail)
    return bool((np.sort(forth) == np.sort(back)).all())


def known_connected(overlay: Overlay, colours: NDArray[np.integer]) -> NDArray[np.bool_]:
    """Return a mask (bool[K]) of the colours known to leave all brokers connected. False means unknown.

    A colour qualifies if no broker fails and a spanning tree stays intact. A few link failures rarely hit all of
    several disjoint trees. The overlay must satisfy `is_two_way`.
    """
    is_connected = np.zeros(overlay.colours, np.bool_)
    colour, link = marked(overlay.failed_link)
    for links in _spanning_trees(overlay):
        is_connected |= np.bincount(colour[np.isin(link, links)], minlength=is_connected.size) == 0
    is_connected &= ~overlay.failed_broker.any(axis=1)
    return is_connected.take(colours)


def _spanning_trees(overlay: Overlay) -> list[list[int]]:
    """Return the links of up to `_TREES` link-disjoint spanning trees, found greedily.

    Depth-first trees resemble long paths, so they leave each broker spare links for the next tree.
    """
    neighbours: list[list[tuple[int, int]]] = [[] for _ in range(overlay.n)]
    for tail, head, link in zip(
        overlay.arc_tail.tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True
    ):
        neighbours[tail].append((head, link))
    used: set[int] = set()
    trees: list[list[int]] = []
    while overlay.n and len(trees) < _TREES:
        tree: list[int] = []
        seen = {0}
        stack = [iter(neighbours[0])]
        while stack:
            for head, link in stack[-1]:
                if head not in seen and link not in used:
                    seen.add(head)
                    tree.append(link)
                    stack.append(iter(neighbours[head]))
                    break
            else:
                stack.pop()
        if len(seen) < overlay.n:
            break
        used.update(tree)
        trees.append(tree)
    return trees


def separated(
    overlay: Overlay,
    colours: NDArray[np.integer],
    sources: NDArray[np.integer],
    dests: NDArray[np.integer],
) -> Iterator[tuple[int, NDArray[np.bool_]]]:
    """Yield (colour, mask of disconnected pairs) for the colours that disconnect at least one pair.

    Most failures leave the overlay connected. Testing that first avoids scanning millions of pairs per colour.
    """
    if not is_two_way(overlay):
        yield from ((colour, apart) for colour, apart in unconnected(overlay, colours, sources, dests) if apart.any())
        return
    if colours.size * overlay.arc_tail.size > _BLOCK // 16:
        colours = colours[~known_connected(overlay, colours)]
    step = max(1, _BLOCK // max(overlay.n, 1))
    for first in range(0, colours.size, step):
        block = colours[first : first + step]
        labels = components(overlay, block)
        for place in np.flatnonzero(labels.any(axis=1)).tolist():
            apart = labels[place][sources] != labels[place][dests]
            if apart.any():
                yield int(block[place]), apart


def unconnected(
    overlay: Overlay,
    colours: NDArray[np.integer],
    sources: NDArray[np.integer],
    dests: NDArray[np.integer],
) -> Iterator[tuple[int, NDArray[np.bool_]]]:
    """Yield (colour, mask of disconnected pairs) for every colour in `colours`.

    Pairs with a failed end count as unconnected (unless source and dest are the same broker).
    """
    if is_two_way(overlay):
        for colour, labels in zip(colours.tolist(), components(overlay, colours), strict=True):
            # Most colours leave the overlay connected, so no pair needs testing.
            is_connected = not labels.any()
            yield (
                colour,
                np.zeros(sources.size, bool) if is_connected else labels[sources] != labels[dests],
            )
        return
    if _has_many_leaves(overlay, sources.size):
        pairs = LeafPairs(overlay, sources, dests, _closure_of_all)
        colour_of, arcs = failed_arcs(
            overlay.arc_link, overlay.arc_tail, overlay.arc_head, overlay.failed_link, overlay.failed_broker
        )
        starts = np.searchsorted(colour_of, np.arange(overlay.colours + 1))
        for colour in colours.tolist():
            yield colour, pairs.apart(arcs[starts[colour] : starts[colour + 1]], overlay.failed_broker[colour])
        return
    # Destination d is bit ``d % 64`` of word ``d // 64`` in the source's bit set.
    place = dests.astype(np.int64) >> 6
    shift = (dests.astype(np.uint64)) & np.uint64(63)
    for colour in colours.tolist():
        bits = _closure(overlay.n, overlay.arc_tail, overlay.arc_head, live_arcs(overlay, colour), overlay.transit)
        yield colour, (bits[sources, place] >> shift) & np.uint64(1) == 0


class Exits:
    """Indexes arcs by their tail. `transit` is bool[N], or None if there are no leaves.

    A leaf is a next hop only if it is the destination.
    """

    def __init__(
        self, n: int, tail: NDArray[np.int32], head: NDArray[np.int32], transit: NDArray[np.bool_] | None
    ) -> None:
        into_leaf = np.zeros(head.size, np.bool_) if transit is None else ~transit[head]
        # A group is a tail with a leaf, or with `n` for all transit brokers.
        self._packing = Packing(n + 1)
        group = self._packing.pack(tail, np.where(into_leaf, head, n))
        self._order = np.argsort(group, kind="stable")
        self._group = group[self._order]
        self._first_onward = np.searchsorted(self._group, self._packing.pack(np.arange(n), n))
        self._onward_count = np.bincount(tail[~into_leaf], minlength=n)
        self._has_leaves = np.bincount(tail[into_leaf], minlength=n) > 0

    def of(self, loc: NDArray[np.int64], dest: NDArray[np.int64]) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
        """Return the pairs (i, arc) for the arcs that a message for ``dest[i]`` may take from ``loc[i]``, by i."""
        first, count, owner = self._first_onward[loc], self._onward_count[loc], None
        at_hub = np.flatnonzero(self._has_leaves[loc])
        if at_hub.size:
            group = self._packing.pack(loc[at_hub], dest[at_hub])
            begin, end = np.searchsorted(self._group, (group, group + 1))
            is_linked = begin < end
            direct = at_hub[is_linked]
            first = np.insert(first, direct, begin[is_linked])
            count = np.insert(count, direct, (end - begin)[is_linked])
            owner = np.insert(np.arange(loc.size), direct, direct)
        which, position = runs(first, count)
        return which if owner is None else owner[which], self._order[position]


class _Gateways:
    """The core brokers next to each broker in one direction. A core broker is its own gateway."""

    def __init__(self, is_core: NDArray[np.bool_], near: NDArray[np.int32], far: NDArray[np.int32]) -> None:
        core, arcs = np.flatnonzero(is_core), np.flatnonzero(~is_core[near] & is_core[far])
        self._by_broker = ValueIndex(np.concatenate((core, near[arcs])), is_core.size)
        self._core_index = np.searchsorted(core, np.concatenate((core, far[arcs])))
        self._arc = np.concatenate((np.full(core.size, near.size), arcs))

    def union(self, brokers: NDArray[np.integer], sets: _BitSets, is_live: NDArray[np.bool_]) -> _BitSets:
        """Unite the `sets` of the gateways of each broker. `is_live` marks the arcs, and has one more true value."""
        which, gateway = self._by_broker.members(brokers)
        works = is_live[self._arc[gateway]]
        united = np.zeros((brokers.size, sets.shape[1]), np.uint64)
        np.bitwise_or.at(united, which[works], sets[self._core_index[gateway[works]]])
        return united


class LeafPairs:
    """Finds the pairs among `sources` and `dests` that have no path after a failure.

    A path from one leaf to another takes a link into the core, crosses it, and takes a link out of it, unless a link
    joins the two leaves directly. Only the core therefore needs a search. A failure that leaves the rest of the core as
    connected as before affects only the leaves next to it.
    """

    def __init__(
        self, overlay: Overlay, sources: NDArray[np.integer], dests: NDArray[np.integer], closure: Closure
    ) -> None:
        assert overlay.transit is not None
        self._overlay, self._sources, self._dests, self._closure = overlay, sources, dests, closure
        self._is_core = is_core = overlay.transit
        tail, head = overlay.arc_tail, overlay.arc_head
        self._core = np.flatnonzero(is_core)
        self._is_inner = is_core[tail] & is_core[head]
        self._direct = np.flatnonzero(~is_core[tail] & ~is_core[head])
        self._uplinks, self._downlinks = _Gateways(is_core, tail, head), _Gateways(is_core, head, tail)
        self._by_end = ValueIndex(np.concatenate((sources, dests)), overlay.n)
        self._is_live = np.ones(tail.size + 1, np.bool_)
        self._itself = closure(self._core.size, tail[:0], head[:0])
        self._normal_reach = self._reach()
        self._normally_apart = self._apart(np.arange(sources.size), self._normal_reach)

    def apart(self, dead_arcs: NDArray[np.int64], down: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Mark the pairs without a path while some arcs and the brokers in the mask `down` have failed."""
        self._is_live[:] = True
        self._is_live[dead_arcs] = False
        reach = self._reach() if self._is_inner[dead_arcs].any() else self._normal_reach
        if reach is not self._normal_reach and self._splits_core(reach, down[self._core]):
            return self._apart(np.arange(self._sources.size), reach)
        ends = np.concatenate((self._overlay.arc_tail[dead_arcs], self._overlay.arc_head[dead_arcs]))
        affected = distinct(ends[down[ends] | ~self._is_core[ends]])
        pairs = Packing(self._sources.size).second(self._by_end.members(affected)[1])
        apart = self._normally_apart.copy()
        apart[pairs] = self._apart(pairs, reach)
        return apart

    def _reach(self) -> _BitSets:
        """Return what each core broker reaches over the live arcs."""
        overlay, arcs = self._overlay, self._is_inner & self._is_live[:-1]
        tail, head = (np.searchsorted(self._core, ends[arcs]) for ends in (overlay.arc_tail, overlay.arc_head))
        return self._closure(self._core.size, tail.astype(np.int32), head.astype(np.int32))

    def _splits_core(self, reach: _BitSets, is_down: NDArray[np.bool_]) -> bool:
        """Return whether one working core broker has lost its path to another."""
        working = np.bitwise_or.reduce(self._itself[~is_down], axis=0)
        return bool(((reach ^ self._normal_reach) & working)[~is_down].any())

    def _apart(self, pairs: NDArray[np.intp], reach: _BitSets) -> NDArray[np.bool_]:
        overlay, sources, dests = self._overlay, self._sources[pairs], self._dests[pairs]
        reached = self._uplinks.union(sources, reach, self._is_live)
        delivering = self._downlinks.union(dests, self._itself, self._is_live)
        is_joined: NDArray[np.bool_] = (sources == dests) | (reached & delivering).any(axis=1)
        if self._direct.size:
            arcs = self._direct[self._is_live[self._direct]]
            linked = overlay.keys.pair(overlay.arc_tail[arcs], overlay.arc_head[arcs])
            is_joined |= np.isin(overlay.keys.pair(sources, dests), linked)
        return ~is_joined
