"""Find transient loops that can occur while brokers switch from one colour's tables to another's.

Brokers switch at different times. A destination can loop exactly when the union of its old and new next hops has a
cycle. A simple cycle visits each broker once, so some mix of old and new tables produces it. Mixes need not be
enumerated.

Suppose that a normally sends the messages for d to b. After the link b–d fails, b sends them to a, and a to c. If b
switches first, a message circles between a and b until a switches too.

Only changed entries have two next hops. Both are followed through the base to the next changed entry, for all colours
and destinations at once. Entries without a successor or predecessor are then removed repeatedly (*peeling*). The
remaining *core* contains the cycles.

A *colour* is a failure scenario. An *entry* is a broker's next hop for a destination, and the *base* holds those of
normal operation. A *group* is a colour with a destination, packed as ``colour * n + dest``. `before` and `after` are an
entry's successors under the old and the new next hop.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from typing import TYPE_CHECKING, Literal, NamedTuple

import numpy as np

from momlint.model.routed.arcs import NeighbourHops
from momlint.model.routed.arrays import distinct, ramp, run_numbers, segment_starts
from momlint.model.routed.blocks import DestinationBlock, LinkData, blocks, towards
from momlint.model.routed.overlay import NO_HOP, Keys, Overlay
from momlint.model.routed.subtrees import Subtrees, Upstream
from momlint.prove.routed.next_hops.routing import entry, live_arc

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: The number of entries per batch.
_RUN = 1 << 15
#: Marks a path that reaches the destination or is dropped before the next changed entry.
_OUT = -1

#: In phase ``failed``, the failed elements drop messages. In phase ``back``, they have recovered but some brokers still
#: use the colour's entries.
Phase = Literal["failed", "back"]


class Core(NamedTuple):
    """The brokers that may form a transient loop for one colour and destination.

    `before` and `after` map each broker to the next core broker under its normal entry and its colour entry. A broker
    is absent if that path leaves the core. Intermediate brokers use their normal entries.
    """

    colour: int
    dest: int
    before: dict[int, int]
    after: dict[int, int]


@dataclass(frozen=True)
class MixedLoops:
    """The colours and destinations that can have transient loops, either on failure or on recovery.

    ``colour`` and ``dest`` are int32[K], sorted and unique. Core k occupies ``start[k]:start[k + 1]`` of the int32[M]
    arrays ``loc``, ``before`` and ``after``. ``loc`` is the broker. The other two index its successor under the normal
    entry and the colour entry, or are -1.

    Destinations that loop within a single table are excluded, because MOM302 and MOM306 report them.
    """

    overlay: Overlay
    phase: Phase
    colour: NDArray[np.int32]
    dest: NDArray[np.int32]
    start: NDArray[np.intp]
    loc: NDArray[np.int32]
    before: NDArray[np.int32]
    after: NDArray[np.int32]

    @property
    def size(self) -> int:
        """Return the number of (colour, destination) combinations that can loop."""
        return int(self.colour.size)

    @cached_property
    def columns(self) -> NDArray[np.int64]:
        """Return the colours and destinations that can have a transient loop, as ``colour * n + dest`` (int64[K])."""
        return self.overlay.keys.column(self.colour, self.dest)

    def core(self, index: int) -> Core:
        """Return the brokers and hops that may form transient loop `index`."""
        part = slice(int(self.start[index]), int(self.start[index + 1]))
        loc = self.loc[part].tolist()
        broker = self.loc
        successors: list[dict[int, int]] = []
        for following in (self.before[part].tolist(), self.after[part].tolist()):
            successors.append({at: int(broker[to]) for at, to in zip(loc, following, strict=True) if to != _OUT})
        return Core(int(self.colour[index]), int(self.dest[index]), successors[0], successors[1])

    def cores(self, colour: int) -> Iterator[Core]:
        """Yield the potential transient loops of one colour, ordered by destination."""
        first, last = np.searchsorted(self.colour, (colour, colour + 1))
        for index in range(int(first), int(last)):
            yield self.core(index)

    def cycle(self, index: int) -> tuple[int, ...]:
        """Return a cycle of loop `index`, such as ``(1, 3, 1)``, starting at its lowest broker id.

        The search starts at the core's lowest broker and prefers normal entries. It rereads every hop from the overlay.
        """
        core = self.core(index)
        at = min({*core.before, *core.after})
        order: dict[int, tuple[int, bool]] = {}  # broker → (position, uses its normal entry)
        while at not in order:
            by_normal = at in core.before
            order[at] = (len(order), by_normal)
            at = core.before[at] if by_normal else core.after[at]
        first = order[at][0]
        brokers: list[int] = []
        for broker, (place, by_normal) in order.items():
            if place >= first:
                brokers += self._loop_section(core, broker, by_normal)
        least = brokers.index(min(brokers))
        return (*brokers[least:], *brokers[: least + 1])

    def _loop_section(self, core: Core, at: int, by_normal: bool) -> list[int]:
        """Return one section of a transient loop, starting at a broker.

        The section ends just before the next broker whose route change may cause the loop.
        """
        overlay = self.overlay
        goal = core.before[at] if by_normal else core.after[at]
        section = [at]
        hop = int(overlay.base[core.dest, at]) if by_normal else entry(overlay, core.colour, core.dest, at)[0]
        while hop != goal:
            assert hop not in {NO_HOP, core.dest}
            assert len(section) <= overlay.n
            section.append(hop)
            hop = int(overlay.base[core.dest, hop])
        return section


def mixed_loops(overlay: Overlay, phase: Phase = "back", within: MixedLoops | None = None) -> MixedLoops:
    """Find the loops that can occur while some brokers use the normal tables and others use a colour's.

    Failed elements drop messages in phase ``failed`` but not in ``back``, so every ``failed`` loop is also a ``back``
    loop. Pass a ``back`` result as `within` to search only its colours and destinations.
    """
    network = LinkData(overlay)
    return joined(
        overlay, [loop_entries_in(overlay, block, network, phase, within) for block in blocks(overlay)], phase
    )


def loop_entries_in(
    overlay: Overlay,
    block: DestinationBlock,
    network: LinkData,
    phase: Phase = "back",
    within: MixedLoops | None = None,
) -> LoopEntries:
    """Return the entries that may form transient loops for the destinations in `block`."""
    part = towards(overlay, block)
    if overlay.transit is not None:
        # No next hop leads through a non-transit broker, so its entry is on a cycle only if it names the broker itself.
        loc = part.keys.loc_of(part.delta_key)
        part = part.with_deltas(overlay.transit[loc] | (part.delta_next == loc))
    # A message that has arrived uses no entry.
    part = part.with_deltas(part.keys.dest_of(part.delta_key) != part.keys.loc_of(part.delta_key))
    if not part.delta_key.size:
        return _concatenate([])
    column = _base_column(overlay, block, network.hops)
    already_loops = _looping_columns(column)
    group = part.keys.column_of(part.delta_key)
    chosen = np.flatnonzero(~already_loops[part.keys.split_column(group)[1] - block.first])
    if within is not None:
        chosen = chosen[np.isin(group[chosen], within.columns)]
    # Split batches only between (colour, destination) groups, so that no cycle is divided.
    subtrees, parts = Subtrees(column), []
    for first, last in _batches(group[chosen]):
        union = _Union(part, block, network, column=column, subtrees=subtrees, chosen=chosen[first:last], phase=phase)
        parts.append(union.looping())
    return _concatenate(parts)


class LoopEntries(NamedTuple):
    """The routing entries that may form transient loops, with the indices of their old and new successors.

    Entries are grouped by ``colour * n + dest``.
    """

    group: NDArray[np.int64]
    loc: NDArray[np.int32]
    before: NDArray[np.int32]
    after: NDArray[np.int32]


def _concatenate(parts: Sequence[LoopEntries]) -> LoopEntries:
    """Concatenate the parts, and shift their successor indices to match."""
    none = np.zeros(0, np.int32)
    sizes = np.cumsum([0, *(part.loc.size for part in parts)])

    def shifted(index: NDArray[np.int32], by: int) -> NDArray[np.int32]:
        return np.where(index == _OUT, np.int32(_OUT), index + np.int32(by))

    pairs = list(zip(parts, sizes.tolist(), strict=False))
    return LoopEntries(
        np.concatenate([np.zeros(0, np.int64), *(part.group for part in parts)]),
        np.concatenate([none, *(part.loc for part in parts)]),
        np.concatenate([none, *(shifted(part.before, by) for part, by in pairs)]),
        np.concatenate([none, *(shifted(part.after, by) for part, by in pairs)]),
    )


def joined(overlay: Overlay, parts: Sequence[LoopEntries], phase: Phase = "back") -> MixedLoops:
    """Merge the transient loops found in several blocks of destinations."""
    group, loc, before, after = _concatenate(parts)
    if len(parts) > 1:
        order = np.argsort(group, kind="stable")
        # Map old indices to new ones. The extra element serves _OUT.
        place = np.full(order.size + 1, _OUT, np.int32)
        place[order] = np.arange(order.size, dtype=np.int32)
        group, loc, before, after = group[order], loc[order], place[before[order]], place[after[order]]
    starts = segment_starts(group)
    colour, dest = overlay.keys.split_column(group[starts])
    return MixedLoops(
        overlay,
        phase,
        colour=colour.astype(np.int32),
        dest=dest.astype(np.int32),
        start=np.append(starts, group.size),
        loc=loc,
        before=before,
        after=after,
    )


def _batches(group: NDArray[np.int64]) -> Iterator[tuple[int, int]]:
    """Split the sorted groups into ranges of about `_RUN` entries, without dividing a group."""
    first = 0
    while first < group.size:
        last = first + _RUN
        if last < group.size:
            last = int(np.searchsorted(group, group[last], "left"))
            if last <= first:  # one group is larger than a block; it stays whole
                last = int(np.searchsorted(group, group[first], "right"))
        yield first, min(last, group.size)
        first = last


def _base_column(overlay: Overlay, block: DestinationBlock, network: NeighbourHops) -> NDArray[np.int32]:
    """Return the normal next hops (int32[dest, loc]), with `NO_HOP` at the destination and for dropped messages."""
    n = overlay.n
    at = np.arange(n, dtype=np.int32)[None, :]
    base = overlay.base[block.first : block.last]
    declared = (base != NO_HOP) & (network.index[at, base] >= 0)
    # Unlike `usable_hops`, keep hops from a broker to itself, because they are loops.
    column = np.where(declared | (base == at), base, np.int32(NO_HOP))
    column[np.arange(column.shape[0]), np.arange(*block)] = NO_HOP
    return column


def _looping_columns(column: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Return a mask (bool[dest]) of the destinations whose normal routes already loop, by pointer doubling."""
    rows, n = column.shape
    if not n:
        return np.zeros(0, np.bool_)
    end = column == NO_HOP
    pointer = Keys(n).cell(np.arange(rows)[:, None], np.where(end, np.arange(n), column)).ravel()
    span = 1
    while span < n:
        onward = pointer[pointer]
        if np.array_equal(onward, pointer):
            break
        pointer = onward
        span *= 2
    arrived: NDArray[np.bool_] = end.ravel()[pointer].reshape(rows, n)
    return np.logical_not(arrived.all(axis=1))


class _Union:
    """The combined graph of normal and failure next hops for a batch of changed entries."""

    def __init__(
        self,
        overlay: Overlay,
        block: DestinationBlock,
        network: LinkData,
        column: NDArray[np.int32],
        subtrees: Subtrees,
        chosen: NDArray[np.intp],
        phase: Phase,
    ) -> None:
        """Build the graph for the chosen route changes, which must be complete for each colour and destination.

        `overlay` holds only the deltas of `block`, and `column` and `subtrees` hold the block's normal next hops.
        """
        self.overlay = overlay
        self.network = network.hops
        self.key = overlay.delta_key[chosen]
        self.group, self.loc = overlay.keys.column_and_loc(self.key)
        self.colour, self.dest = overlay.keys.split_column(self.group)
        self.dead = network.dead_mask if phase == "failed" else None
        starts = segment_starts(self.group)
        #: The group of each changed entry, numbered from 0.
        self._number = run_numbers(starts, self.key.size)
        #: Adding a broker gives its index in the flattened `column`, for the destination of each changed entry.
        self._row_start = overlay.keys.cell(self.dest - block.first, 0)
        self._upstream = Upstream(subtrees, starts.size, self._number, self._row_start + self.loc)
        self._next_change = self._next_changes(column, self.colour[starts])
        self.before = self._follow(column.ravel()[self._row_start + self.loc])
        hop = overlay.delta_next[chosen]
        known = hop != NO_HOP
        declared = known & (self.network.index[self.loc, np.maximum(hop, 0)] >= 0)
        self.after = self._follow(np.where(declared | (known & (hop == self.loc)), hop, np.int32(NO_HOP)))

    def _next_changes(self, column: NDArray[np.int32], colours: NDArray[np.int64]) -> NDArray[np.int32]:
        """Return the first changed entry on the path from each upstream entry. An extra element serves index -1."""
        upstream = self._upstream
        if self.dead is None:
            change, _ = upstream.next_marks()
        else:
            hop = column.ravel()[upstream.cell]
            is_dropped = self._alive(colours[upstream.group], self.overlay.keys.loc_of(upstream.cell), hop) != hop
            # Count the failed hops on the way to that entry. A message that meets one never gets there.
            change, drops = upstream.next_marks(is_dropped.astype(np.int64))
            change[drops > 0] = _OUT
        return np.append(change, _OUT).astype(np.int32)

    def _alive(self, colour: NDArray[np.int64], loc: NDArray[np.int64], hop: NDArray[np.int32]) -> NDArray[np.int32]:
        """Return each next hop, or `NO_HOP` if that hop is down while brokers switch tables."""
        if self.dead is None:
            return hop
        # A missing hop stays missing. A hop to the broker itself fails only if that broker fails.
        dead = self.dead[colour, self.network.index[loc, np.maximum(hop, 0)]]
        dead |= (hop == loc) & self.overlay.failed_broker[colour, loc]
        return np.where(dead, np.int32(NO_HOP), hop)

    def _follow(self, hop: NDArray[np.int32]) -> NDArray[np.int32]:
        """Follow the normal routes from a hop of each changed entry to the next changed entry.

        Return the index of that entry, or `_OUT` if there is none.
        """
        hop = self._alive(self.colour, self.loc, hop)
        reached = self._next_change[self._upstream.find(self._number, self._row_start + np.maximum(hop, 0))]
        reached[hop == NO_HOP] = _OUT
        return reached

    def looping(self) -> LoopEntries:
        """Return the routing entries that may loop only while brokers switch tables.

        Destinations that loop within the colour's own table are excluded.
        """
        in_core = _peeled(self.before, self.after)
        by_itself = _peeled(np.full_like(self.after, _OUT), np.where(in_core, self.after, np.int32(_OUT)))
        in_core &= ~np.isin(self.group, self.group[by_itself])
        index = np.flatnonzero(in_core)
        place = np.full(self.key.size + 1, _OUT, np.int32)  # the extra element serves _OUT
        place[index] = np.arange(index.size, dtype=np.int32)
        return LoopEntries(
            self.group[index],
            self.loc[index].astype(np.int32),
            place[self.before[index]],
            place[self.after[index]],
        )


def _peeled(before: NDArray[np.int32], after: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Mark the routing entries that lie on a forwarding loop or between two loops (bool[M]).

    This repeatedly removes entries without successors, then entries without predecessors, in linear time.
    """
    size = before.size
    tail = np.concatenate((np.arange(size), np.arange(size)))
    head = np.concatenate((before, after))
    inside = head != _OUT
    tail, head = tail[inside], head[inside].astype(np.intp)
    left = _without_ends(tail, head, np.ones(size, np.bool_))
    if left.any():
        kept = left[tail] & left[head]
        left = _without_ends(head[kept], tail[kept], left)
    return left


def _without_ends(tail: NDArray[np.intp], head: NDArray[np.intp], left: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Repeatedly discard the routing entries that lead to no remaining entry, and return a mask of the rest."""
    left = left.copy()
    out_degree = np.bincount(tail, minlength=left.size)
    order = np.argsort(head, kind="stable")
    into = tail[order]
    start = np.searchsorted(head[order], np.arange(left.size + 1))
    ends = np.flatnonzero(left & (out_degree == 0))
    while ends.size:
        left[ends] = False
        times = start[ends + 1] - start[ends]
        sources = into[np.repeat(start[ends], times) + ramp(times)]
        np.subtract.at(out_degree, sources, 1)
        sources = distinct(sources)
        ends = sources[(out_degree[sources] == 0) & left[sources]]
    return left


def closes(overlay: Overlay, loops: MixedLoops, index: int, cycle: tuple[int, ...]) -> bool:
    """Return whether a path is a loop in which each hop follows an old or new route over a usable link."""
    colour, dest = int(loops.colour[index]), int(loops.dest[index])
    for at, to in pairwise(cycle):
        if at == dest or to not in {int(overlay.base[dest, at]), entry(overlay, colour, dest, at)[0]}:
            return False
        declared = bool(((overlay.arc_tail == at) & (overlay.arc_head == to)).any())
        if at != to and not (declared if loops.phase == "back" else live_arc(overlay, colour, at, to) is not None):
            return False
    return len(cycle) > 1 and cycle[0] == cycle[-1]
