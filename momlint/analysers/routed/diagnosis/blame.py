"""Locate the routing entry responsible for each failed delivery.

If a message does not arrive, some broker either dropped it or forwarded it to a broker that is no closer to the
destination. This module finds that broker's entry. `causes` then groups the entries by route, hop or broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import astuple, dataclass, field
from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

import numpy as np

from momlint.analysers.routed.diagnosis.repeats import NormalRoutes, repeating
from momlint.analysers.routed.overlay.arcs import NeighbourHops, live_arcs
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay
from momlint.analysers.routed.overlay.paths import towards
from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.overlay.routing import with_routes
from momlint.analysers.routed.overlay.tables import hops_towards
from momlint.analysers.routed.overlay.towards import Towards

if TYPE_CHECKING:
    from numpy.typing import NDArray

#: How the path of an undelivered message ends.
End = Literal["loop", "stop"]
#: The fault in an entry: its next hop is not a neighbour, has failed, is no closer to the destination, or is missing.
Fault = Literal["not-neighbour", "failed-hop", "wrong-hop", "missing"]
#: With at least this many brokers for each destination, solving the destinations one by one is faster.
_BROKERS_PER_DESTINATION = 16


@dataclass(frozen=True, slots=True)
class TableEntry:
    """A faulty routing entry at broker `location` for `dest` in `colour`.

    A missing entry covers all colours that have the same correct hop, and `colour` is the first of them.

    `hop` is the next hop. For a missing entry it is the shortest-path hop, or `NO_HOP` if no path exists. `row` is the
    configured route, or `NO_ROW` for a computed or missing entry. `stop` is the broker that drops the message, or the
    lowest-numbered broker of a loop. `rivals` lists (location, row) for other entries of the loop that also make no
    progress.
    """

    colour: int
    dest: int
    location: int
    hop: int
    row: int
    fault: Fault
    end: End
    stop: int
    rivals: tuple[tuple[int, int], ...] = ()


@dataclass(slots=True)
class Blamed:
    """A faulty routing entry and the deliveries that it breaks, encoded as in `Refuted.failing`."""

    entry: TableEntry
    keys: list[int] = field(default_factory=list)


class Columns:
    """Computes next hops, live hops and distances on demand, for one colour at a time.

    It keeps the paths of only one colour, so callers should iterate colour by colour. Solving all
    destinations together is cheaper than solving each alone. For a few destinations, it uses `Towards`.
    """

    def __init__(self, overlay: Overlay) -> None:
        self.overlay = overlay
        self.hops = NeighbourHops.of(overlay)
        self._towards = Towards(overlay)
        self._colour = -1
        #: Whether each of `hops` works. The last value is for brokers that are not neighbours.
        self._is_live = np.zeros(self.hops.tail.size + 1, np.bool_)
        #: The cache of `towards`: the destinations, their distances and their next hops.
        self._some: tuple[NDArray[np.int64], NDArray[Any], NDArray[np.int32]] | None = None

    def enter(self, colour: int) -> None:
        """Switch to `colour` and discard the previous colour's cached paths."""
        if colour == self._colour:
            return
        overlay = self.overlay
        self._colour = colour
        self._some = None
        self._is_live[:-1] = np.logical_or.reduceat(live_arcs(overlay, colour), self.hops.start[:-1])

    def towards(self, dests: NDArray[np.int64]) -> tuple[NDArray[Any], NDArray[np.int32]]:
        """Return distances and next hops ([D, N] each) towards the sorted `dests` in the current colour.

        The first call's result is cached, so that call must include every destination needed later.
        """
        overlay = self.overlay
        if self._some is None and overlay.transit is None and dests.size * _BROKERS_PER_DESTINATION <= overlay.n:
            solved_alone = [self._towards.solve(self._colour, dest) for dest in dests.tolist()]
            distances = [[inf if cost is None else cost for cost in paths.distance] for paths in solved_alone]
            nearest = np.array([paths.nearest for paths in solved_alone], np.int32)
            self._some = dests, np.array(distances, object), nearest
        elif self._some is None:
            keep = live_arcs(overlay, self._colour)
            solved = towards(
                overlay.n,
                arc_tail=overlay.arc_tail[keep],
                arc_head=overlay.arc_head[keep],
                arc_cost=overlay.arc_cost[keep],
                transit=overlay.transit,
                dests=dests,
            )
            self._some = dests, *solved
        known, whole, hop = self._some
        place = np.searchsorted(known, dests)
        return whole[place], hop[place]

    def of(self, dests: NDArray[np.int64]) -> tuple[NDArray[np.int32], NDArray[np.int32], NDArray[np.bool_]]:
        """Return the next hops, route indices and live flags ([D, N] each) for the sorted `dests`.

        A hop from a broker to itself counts as live.
        """
        overlay = self.overlay
        next_hops, rows = hops_towards(overlay, self._colour, dests)
        at = np.arange(overlay.n)
        live = (next_hops != NO_HOP) & ((next_hops == at) | self._is_live[self.hops.index[at, next_hops]])
        return next_hops, rows, live


def blame(overlay: Overlay, failing: NDArray[np.int64]) -> list[Blamed]:
    """Return the routing entries that cause the failed deliveries, sorted by colour, destination and broker.

    `failing` holds the sorted int64 keys ``(colour * n + dest) * n + source`` of failed deliveries.

    If a message stops at an unusable entry (no link, or a failed hop), that entry is at fault.

    If it stops at a missing entry, the last entry that moved it no closer to the destination is at fault. Distance is
    measured over live links. If every hop made progress, the missing entry is at fault.

    If it loops, the cycle's first entry in broker order that makes no progress is at fault. Any others are its rivals.
    """
    keys = overlay.keys
    if overlay.routed is not None:
        overlay = with_routes(overlay, keys.dest_of(failing), keys.loc_of(failing), keys.colour_of(failing))
    columns = Columns(overlay)
    normal, is_repeat = _repeats_of_normal(columns, failing)
    repeating_colours: defaultdict[int, list[int]] = defaultdict(list)
    for column in distinct(keys.column_of(failing[is_repeat])).tolist():
        colour, dest = keys.split_column(column)
        repeating_colours[dest].append(colour)
    failing = failing[~is_repeat]
    result: list[Blamed] = []
    missing_parts: list[_MissingEntries] = []
    for colour in distinct(keys.colour_of(failing)).tolist():
        columns.enter(colour)
        first, last = np.searchsorted(failing, (keys.pack(colour, 0, 0), keys.pack(colour + 1, 0, 0)))
        in_colour = failing[first:last]
        at_missing, missing = _at_missing(columns, in_colour)
        missing_parts.append(missing)
        if colour == normal:
            missing_parts += _repeated_missing(overlay, missing, colour, repeating_colours)
        rest = in_colour[~at_missing]
        groups, starts = np.unique(keys.column_of(rest), return_index=True)
        for group, (start, end) in zip(groups.tolist(), pairwise([*starts.tolist(), rest.size]), strict=True):
            _, dest = keys.split_column(group)
            sources = keys.loc_of(rest[start:end]).tolist()
            in_column = _blame_column(columns, colour, dest, sources)
            for blamed in in_column:
                blamed.keys = [keys.in_column(group, source) for source in blamed.keys]
            result.extend(in_column)
            if colour == normal:
                result.extend(_repeated(overlay, in_column, repeating_colours[dest]))
    result += _missing(overlay, missing_parts)
    return sorted(result, key=lambda faulty: (faulty.entry.colour, faulty.entry.dest, faulty.entry.location))


def _repeats_of_normal(columns: Columns, failing: NDArray[np.int64]) -> tuple[int | None, NDArray[np.bool_]]:
    """Return the colour without failures, and mark the deliveries that fail as they do there. See `repeating`."""
    overlay = columns.overlay
    has_failure = np.logical_or(overlay.failed_link.any(axis=1), overlay.failed_broker.any(axis=1))
    normal = int(np.argmin(has_failure))
    colour, dest, _ = overlay.keys.split(failing)
    dests = distinct(dest[colour == normal])
    if has_failure[normal] or not dests.size or colour[0] == colour[-1]:
        return None, np.zeros(failing.size, np.bool_)
    columns.enter(normal)
    next_hops, _, live = columns.of(dests)
    routes = NormalRoutes(normal, dests, np.where(live, next_hops, np.int32(NO_HOP)), columns.towards(dests)[1])
    return normal, repeating(overlay, failing, routes)


def _repeated(overlay: Overlay, in_column: Sequence[Blamed], colours: Sequence[int]) -> Iterator[Blamed]:
    """Yield a copy of the faults of one colour and destination for each of the `colours`."""
    for blamed in in_column:
        first, *same = astuple(blamed.entry)
        for colour in colours:
            shift = (colour - first) * overlay.keys.cells
            yield Blamed(TableEntry(colour, *same), [key + shift for key in blamed.keys])


class _MissingEntries(NamedTuple):
    """Messages that stop for lack of a route, each with its last broker and the correct next hop."""

    key: NDArray[np.int64]
    location: NDArray[np.int32]
    hop: NDArray[np.int32]


def _repeated_missing(
    overlay: Overlay, missing: _MissingEntries, normal: int, colours_of: Mapping[int, Sequence[int]]
) -> Iterator[_MissingEntries]:
    """Yield copies of the messages that stop in the `normal` colour, for the colours of each destination."""
    dests = overlay.keys.split(missing.key)[1]
    groups, starts = np.unique(dests, return_index=True)  # The keys are sorted.
    for dest, (start, end) in zip(groups.tolist(), pairwise([*starts.tolist(), dests.size]), strict=True):
        key, location, hop = (part[start:end] for part in missing)
        shifts = (np.array(colours_of.get(dest, ()), np.int64) - normal) * overlay.keys.cells
        yield _MissingEntries(
            (shifts[:, None] + key).ravel(), np.tile(location, shifts.size), np.tile(hop, shifts.size)
        )


def _at_missing(columns: Columns, failing: NDArray[np.int64]) -> tuple[NDArray[np.bool_], _MissingEntries]:
    """Mark the failed deliveries that a missing route explains, and return the details of those routes.

    Thousands of routes can be missing, so all messages of the current colour are followed at once by pointer doubling.
    """
    overlay, keys = columns.overlay, columns.overlay.keys
    n = overlay.n
    _, dest, source = keys.split(failing)
    dests = distinct(dest)
    next_hops, rows, live = columns.of(dests)
    at = np.broadcast_to(np.arange(n), next_hops.shape)
    distance, shortest = columns.towards(dests)
    if not ((next_hops == NO_HOP) & (at != dests[:, None])).any():
        none = np.zeros(0, np.int32)
        return np.zeros(failing.size, np.bool_), _MissingEntries(failing[:0], none, none)
    dest_index = np.arange(dests.size)[:, None]
    to = np.where(live, next_hops, at)
    #: True if an entry on the path so far makes no progress. Every loop contains such an entry.
    makes_no_progress = live & ~(distance[dest_index, to] < distance)
    # Each round doubles the number of hops that `to` has followed, until it holds the end of every path.
    span = 1
    while span < n:
        makes_no_progress = makes_no_progress | makes_no_progress[dest_index, to]
        to = to[dest_index, to]
        span *= 2
    place = np.searchsorted(dests, dest)
    end = to[place, source]
    lacks = (next_hops[place, end] == NO_HOP) & (rows[place, end] == NO_ROW) & ~makes_no_progress[place, source]
    place, end = place[lacks], end[lacks]
    return lacks, _MissingEntries(failing[lacks], end.astype(np.int32), shortest[place, end])


def _missing(overlay: Overlay, lacking: list[_MissingEntries]) -> list[Blamed]:
    """Group failed deliveries by missing entry, merging the colours that have the same correct hop."""
    if not lacking:
        return []
    key, location, hop = (np.concatenate(part) for part in zip(*lacking, strict=True))
    dest = overlay.keys.split(key)[1]
    order = np.lexsort((key, hop, dest, location))
    key, location, hop, dest = key[order], location[order], hop[order], dest[order]
    starts = np.flatnonzero(np.any([part[1:] != part[:-1] for part in (location, dest, hop)], axis=0)) + 1
    bounds = [0, *starts.tolist(), key.size] if key.size else [0]
    return [
        Blamed(
            TableEntry(
                colour=int(overlay.keys.colour_of(key[first])),
                dest=int(dest[first]),
                location=int(location[first]),
                hop=int(hop[first]),
                row=NO_ROW,
                fault="missing",
                end="stop",
                stop=int(location[first]),
            ),
            key[first:last].tolist(),
        )
        for first, last in pairwise(bounds)
    ]


def _blame_column(columns: Columns, colour: int, dest: int, sources: Iterable[int]) -> list[Blamed]:
    """Follow each source's message to `dest`, and group the sources by the entry at fault. See `blame`."""
    dests = np.array([dest], np.int64)
    hops_array, rows_array, live_array = columns.of(dests)
    next_hops, rows, live = hops_array[0].tolist(), rows_array[0].tolist(), live_array[0].tolist()
    distance, shortest = (part[0].tolist() for part in columns.towards(dests))

    def wrong_way(at: int) -> bool:
        return not distance[next_hops[at]] < distance[at]

    def entry(location: int, fault: Fault, end: End, stop: int, rivals: Iterable[int] = ()) -> TableEntry:
        missing = fault == "missing"
        return TableEntry(
            colour=colour,
            dest=dest,
            location=location,
            hop=shortest[location] if missing else next_hops[location],
            row=NO_ROW if missing else int(rows[location]),
            fault=fault,
            end=end,
            stop=stop,
            rivals=tuple((other, int(rows[other])) for other in rivals),
        )

    # The faulty entry depends only on the starting broker, so follow shared path segments once.
    culprit_of: dict[int, TableEntry] = {}
    blamed: dict[int, Blamed] = {}
    for source in sources:
        path: list[int] = []
        at = source
        position: dict[int, int] = {}
        while at not in culprit_of and at not in position and live[at]:
            position[at] = len(path)
            path.append(at)
            at = next_hops[at]
        # The path has closed a loop, has stopped at an unusable entry, or has joined a path that is already known.
        if at in position:
            cycle = path[position[at] :]
            # Costs are positive, so some hop of a cycle does not bring the message nearer.
            culprits = sorted(filter(wrong_way, cycle))
            culprit = entry(culprits[0], "wrong-hop", "loop", min(cycle), culprits[1:])
            culprit_of.update(dict.fromkeys(cycle, culprit))
            del path[position[at] :]
        elif at not in culprit_of:
            if next_hops[at] == NO_HOP and rows[at] != NO_ROW:
                culprit_of[at] = entry(at, "not-neighbour", "stop", at)
            elif next_hops[at] == NO_HOP:
                culprit_of[at] = entry(at, "missing", "stop", at)
            else:
                usable_without_failure = columns.hops.index[at, next_hops[at]] >= 0
                culprit_of[at] = entry(at, "failed-hop" if usable_without_failure else "not-neighbour", "stop", at)
        # Go back along the path. The last hop in the wrong direction takes the blame from a missing entry.
        culprit = culprit_of[at]
        for at in reversed(path):
            if culprit.fault == "missing" and wrong_way(at):
                culprit = entry(at, "wrong-hop", "stop", culprit.stop)
            culprit_of[at] = culprit
        culprit = culprit_of[source]
        blamed.setdefault(culprit.location, Blamed(culprit)).keys.append(source)
    return [blamed[at] for at in sorted(blamed)]
