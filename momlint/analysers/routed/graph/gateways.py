"""Complete a failure in the core with the failures next to the ends of a pair. See `transit` for the terms.

While the parts of the core stay as they are, a pair has few *ways*: each direct link, and each two attachments whose
gateways are connected. A failure disconnects the pair if it stops every way, and spares both ends.

The failures that stop all attachments of one leaf are listed once. Any other failure leaves each end an attachment.
An end whose gateways share one part then always reaches that part, so all such ends are alike.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence, Set
from itertools import pairwise, product
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np

from momlint.analysers.routed.graph.candidates import Numbers, without_one
from momlint.analysers.routed.overlay.elements import Elements, Split, connected_pairs, with_failures
from momlint.analysers.routed.overlay.keys import Packing
from momlint.analysers.routed.overlay.ragged import ValueIndex, distinct, segment_starts

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.graph.transit import Parts, TransitCore
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.overlay.unprotected import UnprotectedEnds

#: The work of reading one end or trying one failure, in the unit of `cutsets.MAX_WORK`.
_STEP = 10

#: The elements that may fail, and each of which stops a way or an attachment.
_Stoppers: TypeAlias = frozenset[int]
#: The working attachments of an end, each with the part of its gateway.
_Access: TypeAlias = tuple[tuple[int, _Stoppers], ...]


class _Ways(NamedTuple):
    """The ways that some pairs share, and the positions of those `pairs`."""

    stoppers: Sequence[_Stoppers]
    pairs: NDArray[np.intp]


class _Side:
    """The sources or the destinations of the pairs. Their links lead from `near` to `far`."""

    def __init__(
        self, overlay: Overlay, ends: NDArray[np.int32], near: NDArray[np.int32], far: NDArray[np.int32]
    ) -> None:
        assert overlay.transit is not None
        self.ends = ends
        self._by_end = ValueIndex(ends, overlay.n)
        #: The (gateway, link) of each attachment of a leaf.
        self.uplinks: dict[int, list[tuple[int, int]]] = {}
        self._leaves_at: dict[int, list[int]] = defaultdict(list)
        arcs = np.isin(near, ends) & ~overlay.transit[near] & overlay.transit[far]
        for leaf, gateway, link in np.column_stack((near, far, overlay.arc_link))[arcs].tolist():
            self.uplinks.setdefault(leaf, []).append((gateway, link))
            self._leaves_at[gateway].append(leaf)

    def pairs_of(self, ends: Sequence[int]) -> NDArray[np.intp]:
        """Return the positions of the pairs of some ends."""
        return self._by_end.members(np.array(ends, np.intp))[1]

    def pairs_behind(self, gateways: Sequence[int]) -> NDArray[np.intp]:
        """Return the positions of the pairs whose end has one of some gateways."""
        return self.pairs_of([*set(gateways).union(*(self._leaves_at[gateway] for gateway in gateways))])


class GatewayCuts:
    """Finds the failures that disconnect a required pair without a further split of the core.

    A pair does not count if the failure cuts off one of its unprotected `ends`.
    """

    def __init__(self, overlay: Overlay, elements: Elements, core: TransitCore, ends: UnprotectedEnds | None) -> None:
        assert overlay.transit is not None
        self._overlay = overlay
        self._ends = ends
        self._elements = elements
        self._core = core
        self._charge = core.candidates.charge
        tail, head, connected = overlay.arc_tail, overlay.arc_head, connected_pairs(overlay)
        self._sources = _Side(overlay, overlay.pair_source[connected], tail, head)
        self._dests = _Side(overlay, overlay.pair_dest[connected], head, tail)
        arcs = ~overlay.transit[tail] & ~overlay.transit[head]
        #: The links between two leaves, by their tail and head.
        self._direct: dict[tuple[int, int], list[int]] = defaultdict(list)
        for source, dest, link in np.column_stack((tail, head, overlay.arc_link))[arcs].tolist():
            self._direct[source, dest].append(link)
        pairs = overlay.keys.pair(self._sources.ends, self._dests.ends)
        self._is_direct = np.isin(pairs, overlay.keys.pair(tail[arcs], head[arcs]))
        self._split: Split = ()
        self._of_link: dict[int, _Stoppers] = {}
        self._of_broker: dict[int, _Stoppers] = {}

    def start(self, split: Split) -> None:
        """Let only the elements of a split fail from now on."""
        self._split = split
        self._of_link, self._of_broker = defaultdict(frozenset), defaultdict(frozenset)
        for draw in split:
            for element in draw.pool:
                links, brokers = self._elements.kills((element,))
                for link in links:
                    self._of_link[link] |= {element}
                for broker in brokers:
                    self._of_broker[broker] |= {element}

    def first(self, chosen: tuple[int, ...], left: Numbers, best: tuple[int, ...] | None) -> tuple[int, ...] | None:
        """Return the first of `best` and the disconnecting failures that add at most `left` elements to `chosen`.

        The call without `chosen` elements covers all pairs whose gateways stay connected, so other calls omit them.
        """
        for ways in self._ways(chosen):
            for added in self._stopping_all(ways.stoppers, left):
                failure = tuple(sorted((*chosen, *added)))
                if (best is None or failure < best) and self._counts(failure, ways.pairs):
                    best = failure
        return best

    def _ways(self, chosen: tuple[int, ...]) -> Iterator[_Ways]:
        """Yield the ways of the pairs that need a search after the `chosen` failures."""
        parts, failed = self._core.parts(chosen), frozenset(chosen)
        if not chosen:
            yield from self._of_single_leaves(parts)
            pairs = np.arange(self._is_direct.size)
        elif detached := self._core.detached(parts):
            pairs = distinct(np.concatenate((self._sources.pairs_behind(detached), self._dests.pairs_behind(detached))))
        else:
            return
        self._charge(pairs.size)
        yield from self._of_alike_pairs(pairs[~self._is_direct[pairs]], parts, failed)
        for pair in pairs[self._is_direct[pairs]].tolist():
            source, dest = self._sources.ends.item(pair), self._dests.ends.item(pair)
            direct = [self._of_link[link] for link in self._direct[source, dest]]
            first = self._access(self._sources, source, parts, failed)
            last = self._access(self._dests, dest, parts, failed)
            yield _Ways([*filter(failed.isdisjoint, direct), *_through_core(first, last, parts)], np.array([pair]))

    def _of_single_leaves(self, parts: Parts) -> Iterator[_Ways]:
        """Yield the attachments of each leaf, with its pairs that depend on them. Omit those whose loss is exempt."""
        for side, is_exempt in zip((self._sources, self._dests), self._exempt_leaves(), strict=True):
            for leaf in side.uplinks:
                if is_exempt[leaf]:
                    continue
                access, pairs = self._access(side, leaf, parts, frozenset()), side.pairs_of([leaf])
                yield _Ways([stoppers for _, stoppers in access], pairs[~self._is_direct[pairs]])

    def _exempt_leaves(self) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """Mark the unprotected sources and destinations that the loss of all their attachments cuts off.

        A link to a dead end of the core is no attachment, but it still joins a leaf to the core.
        """
        overlay = self._overlay
        assert overlay.transit is not None
        if self._ends is None:
            return np.zeros(overlay.n, np.bool_), np.zeros(overlay.n, np.bool_)
        is_dead_end = self._ends.core & ~overlay.transit
        sources, dests = self._ends.sources.copy(), self._ends.dests.copy()
        sources[overlay.arc_tail[is_dead_end[overlay.arc_head]]] = False
        dests[overlay.arc_head[is_dead_end[overlay.arc_tail]]] = False
        return sources, dests

    def _of_alike_pairs(self, pairs: NDArray[np.intp], parts: Parts, failed: Set[int]) -> Iterator[_Ways]:
        """Yield the ways of some pairs without a direct link, once for all pairs whose ends are alike."""
        if not pairs.size:
            return
        firsts, first_of = self._distinct_access(self._sources, pairs, parts, failed)
        lasts, last_of = self._distinct_access(self._dests, pairs, parts, failed)
        kinds = Packing(len(lasts)).pack(first_of, last_of)
        order = np.argsort(kinds, kind="stable")
        starts = segment_starts(kinds[order])
        self._charge(_STEP * starts.size)
        for start, end in pairwise((*starts.tolist(), order.size)):
            first, last = firsts[first_of[order[start]]], lasts[last_of[order[start]]]
            yield _Ways(_through_core(first, last, parts), pairs[order[start:end]])

    def _distinct_access(
        self, side: _Side, pairs: NDArray[np.intp], parts: Parts, failed: Set[int]
    ) -> tuple[list[_Access], NDArray[np.int64]]:
        """Return the distinct attachments of one end of some pairs, and the index of each pair among them."""
        ends = side.ends[pairs]
        known: dict[_Access, int] = {}
        index_of = np.zeros(self._elements.brokers, np.int64)
        for end in distinct(ends).tolist():
            access = self._access(side, end, parts, failed)
            if len(reached := {part for part, _ in access}) == 1:
                access = ((reached.pop(), frozenset()),)
            index_of[end] = known.setdefault(access, len(known))
        return list(known), index_of[ends]

    def _access(self, side: _Side, end: int, parts: Parts, failed: Set[int]) -> _Access:
        self._charge(_STEP)
        if parts.of.get(end, -1) >= 0:
            return ((parts.of[end], frozenset()),)
        attachments = []
        for gateway, link in side.uplinks.get(end, ()):
            stoppers = self._of_link[link] | self._of_broker[gateway]
            if stoppers.isdisjoint(failed):
                attachments.append((parts.of[gateway], stoppers))
        return tuple(attachments)

    def _stopping_all(self, ways: Sequence[_Stoppers], left: Numbers) -> Iterator[tuple[int, ...]]:
        """Yield sets of at most `left` elements that stop all ways. They include each minimal one."""
        self._charge(_STEP + len(ways))
        if not ways:
            yield ()
        elif any(left):
            for element in min(ways, key=len):
                remaining = without_one(left, self._elements.kind(element))
                if min(remaining) >= 0:
                    for others in self._stopping_all([way for way in ways if element not in way], remaining):
                        yield element, *others

    def _counts(self, failure: tuple[int, ...], pairs: NDArray[np.intp]) -> bool:
        """Return whether a failure fits the split, and neither stops nor cuts off an end of one of some pairs."""
        if any(sum(element in draw.pool for element in failure) > draw.number for draw in self._split):
            return False
        for broker in self._elements.kills(failure)[1]:
            pairs = pairs[(self._sources.ends[pairs] != broker) & (self._dests.ends[pairs] != broker)]
        if self._ends is not None and pairs.size:
            self._charge(_STEP + self._overlay.arc_tail.size // _STEP + pairs.size // _STEP)
            sources, dests = self._ends.cut_off(with_failures(self._overlay, self._elements, [failure]), 0)
            pairs = pairs[~sources[self._sources.ends[pairs]] & ~dests[self._dests.ends[pairs]]]
        return bool(pairs.size)


def _through_core(first: _Access, last: _Access, parts: Parts) -> list[_Stoppers]:
    """Return the ways that enter the core by an attachment of `first`, and leave it by one of `last`."""
    ways = []
    for (start, entering), (end, leaving) in product(first, last):
        if end in parts.reaches[start]:
            ways.append(entering | leaving)
    return ways
