"""Computes the next hops for every failure that a topology must tolerate, and shortens their tables. Start with `plan`.

`short_tables` adds default and wildcard routes, which expand to the same next hops. The patterns are prefixes of broker
names, so they form a tree: ``*`` contains ``store-*``, which contains ``store-n*``. In each colour, a pattern takes the
next hop that most of its destinations use. Narrower patterns and exact routes then correct the rest. For example,
``hq`` reaches each northern store through ``north``, unless that store's own link has failed::

    - {to: "store-n*", via: north, except: []}
    - {to: store-n1, via: standby, scenarios: [store-n1--north]}

A leaf may already have default routes (see `momlint.model.recovery.defaults`). It keeps them unless narrower patterns
are shorter. Sets of colours are integers with one bit for each colour.

`look_up` builds the array that finds a broker's route by destination and colour in constant time. `sizes` measures the
tables with and without condensing.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, partial, reduce
from operator import or_
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.progress import announce_step
from momlint.model.recovery.columns import DEFAULT
from momlint.model.recovery.defaults import LEAST_SAVING, condense, table_with_defaults
from momlint.model.routed.overlay import NO_HOP, Keys, Overlay
from momlint.model.routed.recovery_tables import RecoveryTable
from momlint.model.topology.resolution.recovery_patterns import ColourMasks
from momlint.model.topology.resolved import Colour, Link, Topology
from momlint.model.topology.uplinks import has_client_edges
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.recovery.colours import MAX_COLOURS, PlannedColour, planned_colours

#: The fewest brokers that a pattern must match.
_LEAST_MATCHES = 3
#: The most patterns that may lie inside one another. Each level doubles the search.
_MOST_LEVELS = 4
#: The next hop of a route that reaches each of its destinations directly.
_DIRECT = -1
#: A prefix ends after a separator, or between a letter and a digit.
_PREFIX_END = re.compile(r"(?<=[-_./:])|(?<=[A-Za-z])(?=[0-9])")

#: The colours in which each next hop is used.
_Hops = Mapping[int, int]


@dataclass(frozen=True, slots=True)
class RecoveryPlan:
    """The planned colours and the shortest paths in each.

    `colours` has the same order as the overlay. `home` is the first colour without failures. `overlay` holds the arcs,
    the failed elements, the next hops without failures (``base``) and the changes per colour (``delta_key``,
    ``delta_next``).
    """

    colours: tuple[PlannedColour, ...]
    home: int
    overlay: Overlay

    def table(self) -> RecoveryTable:
        """Return the condensed recovery tables of all brokers."""
        overlay = self.overlay
        return condense(overlay.n, overlay.colours, overlay.base, overlay.delta_key, overlay.delta_next)

    def short_table(self) -> RecoveryTable:
        """Return `table` with default routes for the non-transit brokers (see `defaults`)."""
        return self.table() if self.overlay.transit is None else table_with_defaults(self.overlay)

    def sizes(self, table: RecoveryTable) -> Sizes:
        """Return the sizes of this plan's tables before and after condensing them into `table`."""
        overlay = self.overlay
        return sizes(table, overlay.n, neighbour_counts(overlay.n, overlay.arc_tail, overlay.arc_head))


def plan(topology: Topology, most: int = MAX_COLOURS, *, named: bool = False) -> RecoveryPlan:
    """Plan the recovery tables of a topology: the shortest remaining paths in each of `planned_colours`.

    Ties go to the next hop that is listed first in ``brokers``. For each failure, only the affected part of a
    destination's shortest-path tree is recomputed. Recovery tables replace ``routing.tables`` and ``after_failure``.

    See `planned_colours` for `most`, `named` and the errors.
    """
    colours = tuple(planned_colours(topology, most, named=named))
    healing = replace(
        topology,
        topics=(),
        links=planned_links(topology),
        uplinks="best",
        after_failure="heal",
        protocol="shortest-path",
        table_rows=(),
        recovery_rows=None,
        recovery_file=None,
        colours_declared=True,
        colours=[
            Colour(
                colour.name,
                colour.place or topology.place,
                colour.failure.links,
                colour.failure.brokers,
            )
            for colour in colours
        ],
    )
    home = next(index for index, colour in enumerate(colours) if not any(colour.failure))
    return RecoveryPlan(colours, home, build_overlay(healing))


@dataclass(frozen=True, slots=True)
class LookUp:
    """One broker's look-up arrays, with a row per destination and a column per colour.

    `address` (uint[N, C]) is the 1-based row in the broker's super routing table. It is 0 if no row applies, and for
    the broker itself. `next_hop` (int[N, C]) is that row's next hop, `NO_HOP` if no row applies, or the broker itself
    for local delivery. Both arrays are contiguous and use the smallest dtype, so that more fits into the CPU cache.
    """

    broker: int
    address: NDArray[np.unsignedinteger[Any]]
    next_hop: NDArray[np.signedinteger[Any]]


def look_up(table: RecoveryTable, broker: int, n: int) -> LookUp:
    """Build the look-up arrays of `broker` in a network of `n` brokers. If rows overlap, the first wins."""
    rows = np.flatnonzero(table.broker == broker)
    address = np.zeros((n, table.colours), np.min_scalar_type(rows.size))
    # The smallest dtype that holds -1 (no hop) and the last broker.
    next_hop = np.full((n, table.colours), NO_HOP, np.min_scalar_type(-max(n, 2)))
    for number in range(rows.size, 0, -1):  # backwards, so that the first row wins
        row = int(rows[number - 1])
        to, colours = table.to[row], table.colours_of(row)
        address[to, colours] = number
        next_hop[to, colours] = table.via[row]
    address[broker] = 0
    next_hop[broker] = broker
    return LookUp(broker, address, next_hop)


def planned_links(topology: Topology) -> Sequence[Link]:
    """Return the links, in order. With ``uplinks: one``, those of the edges carry nothing, so they get no routes."""
    if not has_client_edges(topology):
        return topology.links
    is_hub = [broker.transit for broker in topology.brokers]
    return [
        link if is_hub[link.tail] and is_hub[link.head] else replace(link, head=link.tail) for link in topology.links
    ]


class ShortRoute(NamedTuple):
    """A route as it is written. `to` and `via` are names or patterns, and `colours` is a mask."""

    to: str
    via: str
    colours: int


@dataclass(slots=True)
class _Prefix:
    """A pattern with all its `members`. `loose` holds those that are in none of the `narrower` patterns."""

    pattern: str
    members: list[int]
    loose: list[int] = field(default_factory=list)
    narrower: list[_Prefix] = field(default_factory=list)


def short_tables(
    table: RecoveryTable, brokers: Sequence[str], colours: Sequence[PlannedColour], least_saving: int = LEAST_SAVING
) -> dict[str, list[ShortRoute]] | None:
    """Return the routes for each broker or pattern of brokers, or None if patterns shorten no table."""
    if any("*" in name for name in brokers):
        return None  # a pattern could be the name of a broker
    masks = ColourMasks(table.colours)
    down = [0] * len(brokers)
    for number, colour in enumerate(colours):
        for broker in colour.failure.brokers:
            down[broker] |= 1 << number
    root = _prefix_tree("", list(range(len(brokers))), brokers, _MOST_LEVELS)
    routes_at: dict[int, list[ShortRoute]] = {}
    shortened: set[int] = set()
    with_defaults: set[int] = set()
    destinations, branches = [*brokers, DEFAULT], list(_branches(root))
    reached_by = cache(partial(_reached_by, table, masks))
    for location in np.unique(table.broker).tolist():
        rows = _rows_of(table, masks, location)
        announce_step("shortening table", location, len(brokers))
        hops_to: defaultdict[int, dict[int, int]] = defaultdict(dict)
        for to, via, mask in rows:
            hops_to[to][via] = mask
        routes = None
        if defaults := hops_to.pop(len(brokers), None):
            shortened.add(location)
            with_defaults.add(location)
            if _has_common_exception(rows, branches, least_saving):
                _add_defaults(hops_to, defaults, location, reached_by)
                routes = _BrokerTable(location, hops_to, brokers, down, masks).routes(root, {})
        else:
            routes = _BrokerTable(location, hops_to, brokers, down, masks).routes(root, {})
        if routes is not None and len(routes) + least_saving <= len(rows):
            shortened.add(location)
        else:
            routes = [ShortRoute(destinations[to], brokers[via], mask) for to, via, mask in rows]
        routes_at[location] = routes
    if not shortened:
        return None
    tables = dict(_shared_tables(root, routes_at, shortened, {leaf: brokers[leaf] for leaf in with_defaults}))
    tables.update((brokers[location], routes) for location, routes in routes_at.items() if routes)
    return tables


def _branches(prefix: _Prefix) -> Iterator[frozenset[int]]:
    """Yield the members of each pattern inside `prefix`."""
    for narrower in prefix.narrower:
        yield frozenset(narrower.members)
        yield from _branches(narrower)


def _has_common_exception(rows: Sequence[tuple[int, int, int]], branches: Sequence[frozenset[int]], least: int) -> bool:
    """Return whether the exact routes of a leaf agree in some colour for most members of a pattern, and over `least`.

    This tries only the first colour of each route.
    """
    alike: defaultdict[tuple[int, int], set[int]] = defaultdict(set)
    for to, via, mask in rows:
        alike[via, (mask & -mask).bit_length()].add(to)
    for destinations in alike.values():
        if len(destinations) > least:
            covered = [members for members in branches if 2 * len(members & destinations) > len(members)]
            if sum(map(len, covered)) > least:
                return True
    return False


def _add_defaults(
    hops_to: defaultdict[int, dict[int, int]],
    defaults: _Hops,
    location: int,
    reached_by: Callable[[int], Mapping[int, int]],
) -> None:
    """Restore the exact routes that the default routes of the broker `location` have replaced."""
    for via, colours in defaults.items():
        for to, reachable in reached_by(via).items():
            hops = hops_to[to]
            if to != location and (provided := colours & reachable & ~reduce(or_, hops.values(), 0)):
                hops[via] = hops.get(via, 0) | provided


def _reached_by(table: RecoveryTable, masks: ColourMasks, hub: int) -> dict[int, int]:
    """Return the colours in which a transit broker reaches each destination."""
    reached = {hub: masks.every}
    for to, _, colours in _rows_of(table, masks, hub):
        reached[to] = reached.get(to, 0) | colours
    return reached


def _rows_of(table: RecoveryTable, masks: ColourMasks, location: int) -> list[tuple[int, int, int]]:
    """Return the destination, next hop and colours of each row of a broker. `table` is sorted by broker."""
    first, last = np.searchsorted(table.broker, np.array((location, location + 1), np.int32))
    bounds = (table.start[first : last + 1] - table.start[first]).tolist()
    listed = table.listed[table.start[first] : table.start[last]].tolist()
    columns = (column[first:last].tolist() for column in (table.to, table.via, table.inverted))
    rows = []
    for index, (to, via, inverted) in enumerate(zip(*columns, strict=True)):
        rows.append((to, via, masks.mask(listed[bounds[index] : bounds[index + 1]], inverted)))
    return rows


def _prefix_tree(prefix: str, members: list[int], names: Sequence[str], levels: int) -> _Prefix:
    """Return the pattern for the `members`, which are all the brokers that start with `prefix`."""
    node = _Prefix(f"{prefix}*", members)
    node.loose = members
    if levels == 1:
        return node
    candidates = set()
    for member in members:
        if end := _PREFIX_END.search(names[member], len(prefix) + 1):
            candidates.add(names[member][: end.end()])
    # A shorter prefix sorts first, and takes the brokers of the longer ones that start with it.
    for longer in sorted(candidates):
        matches = [member for member in node.loose if names[member].startswith(longer)]
        if len(matches) == len(members):
            node = _prefix_tree(longer, members, names, levels)
            node.pattern = node.pattern if prefix else "*"
            break
        if len(matches) >= _LEAST_MATCHES:
            node.narrower.append(_prefix_tree(longer, matches, names, levels - 1))
            node.loose = [member for member in node.loose if not names[member].startswith(longer)]
    return node


class _BrokerTable:
    """Chooses the routes of the broker `location`. `down` holds the colours in which each broker has failed."""

    def __init__(
        self, location: int, hops_to: Mapping[int, _Hops], names: Sequence[str], down: Sequence[int], masks: ColourMasks
    ) -> None:
        self._location = location
        self._hops_to = hops_to
        self._names = names
        self._down = down
        self._masks = masks
        self._majorities: dict[str, _Hops] = {}

    def routes(self, prefix: _Prefix, inherited: _Hops) -> list[ShortRoute]:
        """Return the routes to the members of a prefix, given the next hops that broader patterns provide."""
        without_pattern = self._routes_inside(prefix, inherited)
        if prefix.pattern not in self._majorities:
            self._majorities[prefix.pattern] = self._majority(prefix.members)
        own: list[ShortRoute] = []
        hops = dict(inherited)
        for via, colours in self._majorities[prefix.pattern].items():
            if changed := colours & ~inherited.get(via, 0):
                own.append(ShortRoute(prefix.pattern, prefix.pattern if via == _DIRECT else self._names[via], changed))
                hops = {other: mask & ~changed for other, mask in hops.items()}
                hops[via] = hops.get(via, 0) | changed
        if not own:
            return without_pattern
        return min(without_pattern, own + self._routes_inside(prefix, hops), key=len)

    def _routes_inside(self, prefix: _Prefix, hops: _Hops) -> list[ShortRoute]:
        """Return the narrower routes that correct `hops` for the members of a prefix."""
        routes = [route for narrower in prefix.narrower for route in self.routes(narrower, hops)]
        for to in prefix.loose:
            for via, colours in self._hops_to.get(to, {}).items():
                provided = hops.get(via, 0) | (hops.get(_DIRECT, 0) if via == to else 0)
                if missing := colours & ~provided:
                    routes.append(ShortRoute(self._names[to], self._names[via], missing))
        return routes

    def _majority(self, members: Sequence[int]) -> _Hops:
        """Return the next hop that most `members` use in each colour, with the most widely used next hop first.

        A colour gets none if a live member is unreachable in it, because no route can withdraw a pattern.
        """
        usable = self._masks.every
        uses: Counter[tuple[int, int]] = Counter()
        for to in members:
            if to == self._location:
                continue
            covered = self._down[to]
            for via, colours in self._hops_to.get(to, {}).items():
                covered |= colours
                uses[via, colours] += 1
                if via == to:
                    uses[_DIRECT, colours] += 1
            usable &= covered
        most_votes = np.zeros(self._masks.count, np.int64)
        votes: defaultdict[int, NDArray[np.int64]] = defaultdict(most_votes.copy)
        for (via, colours), count in uses.items():
            votes[via] += self._bits(colours & usable) * count
        winner = np.zeros(self._masks.count, np.int64)
        # A named next hop wins a tie with the direct route.
        for via in sorted(votes, key=lambda via: (via == _DIRECT, via)):
            winner[votes[via] > most_votes] = via
            most_votes = np.maximum(most_votes, votes[via])
        majority = {}
        for via, _ in Counter(winner[most_votes > 0].tolist()).most_common():
            bits = np.packbits((winner == via) & (most_votes > 0), bitorder="little")
            majority[via] = int.from_bytes(bits.tobytes(), "little")
        return majority

    def _bits(self, mask: int) -> NDArray[np.int64]:
        count = self._masks.count
        packed = np.frombuffer(mask.to_bytes(count // 8 + 1, "little"), np.uint8)
        return np.unpackbits(packed, count=count, bitorder="little").astype(np.int64)


def _shared_tables(
    prefix: _Prefix, routes_at: dict[int, list[ShortRoute]], shortened: set[int], leaves: Mapping[int, str]
) -> Iterator[tuple[str, list[ShortRoute]]]:
    """Move the routes that all members of a pattern have out of `routes_at`, and yield them as that pattern's table.

    The routes of one broker to one pattern have no colour in common, so the move changes no precedence. `leaves`
    names the brokers with default routes. They also share their routes to each other, because none applies to itself.
    """
    if len(prefix.members) >= _LEAST_MATCHES and shortened.issuperset(prefix.members):
        holders = Counter(route for member in prefix.members for route in routes_at[member])
        siblings = {leaves[member] for member in prefix.members if member in leaves}
        common = {route for route, count in holders.items() if count + (route.to in siblings) == len(prefix.members)}
        if common:
            yield prefix.pattern, [route for route in holders if route in common]
            for member in prefix.members:
                routes_at[member] = [route for route in routes_at[member] if route not in common]
    for narrower in prefix.narrower:
        yield from _shared_tables(narrower, routes_at, shortened, leaves)


@dataclass(frozen=True, slots=True)
class Sizes:
    """The sizes of a topology's recovery tables. Each array is int64[N], with one element per broker.

    `rows` counts the rows of the super routing table, and `bound` is their upper bound. `listed` counts the colour
    names in those rows if ``except`` is not used. Without condensing, a broker needs `plain_tables` tables (one per
    colour) with a total of `plain_entries` entries.
    """

    rows: NDArray[np.int64]
    bound: NDArray[np.int64]
    listed: NDArray[np.int64]
    plain_tables: int
    plain_entries: int


def neighbour_counts(n: int, arc_tail: NDArray[np.int32], arc_head: NDArray[np.int32]) -> NDArray[np.int64]:
    """Count the neighbours that each broker has a link to (int64[N]). Parallel links count once."""
    apart = arc_tail != arc_head
    pairs = np.unique(Keys(n).pair(arc_tail[apart], arc_head[apart]))
    return np.bincount(Keys(n).split_pair(pairs)[0], minlength=n)


def row_bound(n: int, neighbours: NDArray[np.integer]) -> NDArray[np.int64]:
    """Return the maximum number of rows in each broker's condensed recovery table: (N − 1) × neighbours.

    Each row pairs a destination with a next hop, and every next hop is a neighbour.
    """
    return np.asarray(neighbours, np.int64) * (n - 1)


def sizes(table: RecoveryTable, n: int, neighbours: NDArray[np.integer]) -> Sizes:
    """Return the actual sizes of `table` and their theoretical bounds."""
    return Sizes(
        rows=np.bincount(table.broker, minlength=n),
        bound=row_bound(n, neighbours),
        listed=np.bincount(table.broker, weights=table.set_sizes, minlength=n).astype(np.int64),
        plain_tables=table.colours,
        plain_entries=table.colours * (n - 1),
    )
