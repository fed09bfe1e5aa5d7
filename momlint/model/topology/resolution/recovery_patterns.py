"""Expands the recovery routes that have a pattern for their table or their destination.

    recovery:
      "store-*":
        - {to: "*", via: hub, except: [hub-down]}
        - {to: "*", via: standby, scenarios: [hub-down]}
      store-7:
        - {to: "*", via: standby, scenarios: [store-7--hub]}    # overrides the first route in this scenario only

Each colour ranks the routes that apply in it by `Precedence`. If neither of two routes wins, both keep the colour, and
MOM404 reports them. Such a route does not apply while its broker or its destination has failed.

Two default routes on each of 2,000 brokers stand for eight million rows. `RouteArrays` therefore holds default and
wildcard routes as arrays, with one row for each broker and destination.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache, cached_property
from itertools import chain
from typing import NamedTuple, overload

import numpy as np
from numpy.typing import NDArray

from momlint.base.progress import announce_step
from momlint.findings import Place
from momlint.model.topology.resolution.route_patterns import Precedence
from momlint.model.topology.resolved import Colour, RecoveryRow

#: The ``to`` of a route: a pattern, or the brokers of an exact name.
_Target = str | tuple[int, ...]

#: The next hop of a `Share` that reaches each of its destinations directly.
DIRECT = -1


class PatternRoute(NamedTuple):
    """A route as it is written, with the brokers that it stands for.

    `position` identifies it in the expanded rows. `via` is None if each destination is its own next hop. `colours` and
    `inverted` are as in `RecoveryRow`.
    """

    position: int
    precedence: Precedence
    locations: Sequence[int]
    destinations: Sequence[int]
    via: int | None
    colours: tuple[int, ...]
    inverted: bool


class ColourMasks:
    """Converts between lists of colours and integers that have one bit for each colour."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.every = (1 << count) - 1
        self._lists: dict[int, tuple[tuple[int, ...], bool]] = {}

    def mask(self, colours: Iterable[int], inverted: bool = False) -> int:
        """Return the mask of `colours`, or of all other colours if `inverted`."""
        mask = 0
        for colour in colours:
            mask |= 1 << colour
        return self.every & ~mask if inverted else mask

    def listed(self, mask: int) -> tuple[tuple[int, ...], bool]:
        """Return the shorter list of colours for a mask, and whether that list is inverted."""
        if mask not in self._lists:
            inverted = 2 * mask.bit_count() > self.count
            left = self.every & ~mask if inverted else mask
            colours = []
            while left:
                lowest = left & -left
                colours.append(lowest.bit_length() - 1)
                left ^= lowest
            self._lists[mask] = tuple(colours), inverted
        return self._lists[mask]


@dataclass(frozen=True)
class PatternRows(Sequence[RecoveryRow]):
    """The `exact` rows of inline tables, followed by those of `routes`, whose positions are indices into `places`.

    The routes are expanded on first use.
    """

    exact: Sequence[RecoveryRow]
    routes: Sequence[PatternRoute]
    places: Sequence[Place]
    brokers: int
    colours: Sequence[Colour]

    @cached_property
    def arrays(self) -> RouteArrays:
        """Return all rows as arrays."""
        return expanded_routes(self.routes, RouteArrays.of(self.exact), self.brokers, self.colours)

    def __len__(self) -> int:
        return self.arrays.to.size

    @overload
    def __getitem__(self, index: int) -> RecoveryRow: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[RecoveryRow]: ...
    def __getitem__(self, index: int | slice) -> RecoveryRow | Sequence[RecoveryRow]:
        if isinstance(index, slice):
            return [self[row] for row in range(len(self))[index]]
        row = range(len(self))[index]
        if row < len(self.exact):
            return self.exact[row]
        arrays, sets = self.arrays, self.arrays.colours
        return RecoveryRow(
            place=self.places[arrays.position[row]],
            location=int(arrays.broker[row]),
            destination=int(arrays.to[row]),
            via=int(arrays.via[row]),
            colours=tuple(sets.listed[sets.start[row] : sets.start[row + 1]].tolist()),
            inverted=bool(sets.inverted[row]),
            is_shared=True,
        )


def expanded_routes(
    routes: Sequence[PatternRoute], exact: RouteArrays, brokers: int, colours: Sequence[Colour]
) -> RouteArrays:
    """Add a row for each broker and destination of `routes` to `exact`, without the colours that other routes win.

    `exact` holds the routes without patterns, which override all of `routes`.
    """
    return with_shares(exact, _Ranking(routes, len(colours)).shares_by_broker(), brokers, colours)


class _Ranking:
    """Divides the colours of each broker and destination among the routes, which it knows by their index."""

    def __init__(self, routes: Sequence[PatternRoute], colours: int) -> None:
        self._routes = routes
        self._masks = ColourMasks(colours)
        self._applies = [self._masks.mask(route.colours, route.inverted) for route in routes]
        self._breadths = [route.precedence.breadth() for route in routes]
        self._overrides = cache(Precedence.overrides)
        self._targets: list[_Target] = [route.precedence.destination or tuple(route.destinations) for route in routes]
        self._matches = {target: route.destinations for target, route in zip(self._targets, routes, strict=True)}

    def shares_by_broker(self) -> Iterator[tuple[int, list[Share]]]:
        """Yield each broker with its shares. Those for one destination are in file order."""
        numbers_at: defaultdict[int, list[int]] = defaultdict(list)
        for number, route in enumerate(self._routes):
            for location in route.locations:
                # In a table for "*", the hub does not forward to itself.
                if not (route.precedence.table and route.via == location):
                    numbers_at[location].append(number)
        groups_of = cache(self._groups)
        for index, (location, numbers) in enumerate(numbers_at.items()):
            announce_step("expanding table", index, len(numbers_at))
            numbers_for: defaultdict[_Target, list[int]] = defaultdict(list)
            for number in numbers:
                numbers_for[self._targets[number]].append(number)
            hops = {self._routes[number].via for number in numbers}
            # A named next hop agrees with a direct route for one destination, which therefore gets its own group.
            alone = frozenset(hops if None in hops else ())
            shares: list[Share] = []
            for targets, destinations in groups_of(frozenset(numbers_for), alone):
                rivals = [number for target in targets for number in numbers_for[target]]
                shares += self._won(sorted(rivals, key=self._breadths.__getitem__), destinations)
            yield location, shares

    def _groups(
        self, targets: frozenset[_Target], alone: frozenset[int | None]
    ) -> list[tuple[tuple[_Target, ...], NDArray[np.int32]]]:
        """Group the destinations by the targets that match them. Those in `alone` share no group."""
        matching: defaultdict[int, list[_Target]] = defaultdict(list)
        for target in targets:
            for destination in self._matches[target]:
                matching[destination].append(target)
        groups: defaultdict[tuple[tuple[_Target, ...], int | None], list[int]] = defaultdict(list)
        for destination, matched in matching.items():
            groups[tuple(matched), destination if destination in alone else None].append(destination)
        return [(matched, np.array(members, np.int32)) for (matched, _), members in groups.items()]

    def _won(self, rivals: Sequence[int], destinations: NDArray[np.int32]) -> Iterator[Share]:
        """Yield the shares of the `rivals` for one group of destinations."""
        served: defaultdict[int, int] = defaultdict(int)
        for number, share in self._shares(rivals):
            route = self._routes[number]
            hop = int(destinations[0]) if route.via is None else route.via
            # Two patterns that agree on the next hop do not conflict.
            if won := share & ~served[hop]:
                served[hop] |= won
                via = DIRECT if route.via is None else route.via
                yield Share(route.position, destinations, via, *self._masks.listed(won))

    def _shares(self, rivals: Sequence[int]) -> list[tuple[int, int]]:
        """Return each of the `rivals`, which are sorted by breadth, with the colours in which none overrides it."""
        shares = []
        earlier: defaultdict[Precedence, int] = defaultdict(int)
        for number in rivals:
            precedence, share = self._routes[number].precedence, self._applies[number]
            for other, colours in earlier.items():
                if self._overrides(other, precedence):
                    share &= ~colours
            earlier[precedence] |= self._applies[number]
            shares.append((number, share))
        return sorted(shares)


class Share(NamedTuple):
    """The colours in which no other pattern overrides the route at `position`, for some destinations of one broker."""

    position: int
    destinations: NDArray[np.int32]
    via: int
    colours: tuple[int, ...]
    inverted: bool


class ColourSets(NamedTuple):
    """Sets of colours. Set r holds the ascending ``listed[start[r]:start[r + 1]]``, or all others if it is inverted."""

    inverted: NDArray[np.bool_]
    start: NDArray[np.int64]
    listed: NDArray[np.int32]

    @classmethod
    def of(cls, lists: Sequence[Sequence[int]], inverted: Sequence[bool]) -> ColourSets:
        """Store some ascending lists."""
        start = np.cumsum([0, *map(len, lists)], dtype=np.int64)
        return cls(np.array(inverted, np.bool_), start, np.fromiter(chain.from_iterable(lists), np.int32))


class RouteArrays(NamedTuple):
    """Recovery routes, with one element for each row. `position` identifies the written route."""

    broker: NDArray[np.int32]
    to: NDArray[np.int32]
    via: NDArray[np.int32]
    colours: ColourSets
    position: NDArray[np.int32]

    @classmethod
    def of(cls, rows: Sequence[RecoveryRow]) -> RouteArrays:
        """Convert rows, whose positions become their indices."""
        return cls(
            broker=np.array([row.location for row in rows], np.int32),
            to=np.array([row.destination for row in rows], np.int32),
            via=np.array([row.via for row in rows], np.int32),
            colours=ColourSets.of([sorted(row.colours) for row in rows], [row.inverted for row in rows]),
            position=np.arange(len(rows), dtype=np.int32),
        )


def with_shares(
    exact: RouteArrays, shares: Iterable[tuple[int, Sequence[Share]]], brokers: int, colours: Sequence[Colour]
) -> RouteArrays:
    """Return the `exact` rows, followed by the rows for the shares of each broker."""
    expander = _Expander(exact, brokers, colours)
    parts = [exact, *(expander.rows_at(location, own) for location, own in shares if own)]
    start = np.concatenate([[0], *(np.diff(part.colours.start).astype(np.int32) for part in parts)], dtype=np.int64)
    return RouteArrays(
        broker=np.concatenate([part.broker for part in parts]),
        to=np.concatenate([part.to for part in parts]),
        via=np.concatenate([part.via for part in parts]),
        colours=ColourSets(
            np.concatenate([part.colours.inverted for part in parts]),
            np.cumsum(start, out=start),
            np.concatenate([part.colours.listed for part in parts]),
        ),
        position=np.concatenate([part.position for part in parts]),
    )


class _Exclusion(NamedTuple):
    """States that row ``rows[i]`` does not apply in the set ``chosen[i]`` of `sets`."""

    sets: ColourSets
    rows: NDArray[np.intp]
    chosen: NDArray[np.integer]


class _Expander:
    """Takes from each share the colours in which an exact route applies, or its broker or destination has failed."""

    def __init__(self, exact: RouteArrays, brokers: int, colours: Sequence[Colour]) -> None:
        self._exact = exact
        self._colours = len(colours)
        self._by_broker = np.argsort(exact.broker, kind="stable")
        self._first_of = np.searchsorted(exact.broker[self._by_broker], np.arange(brokers + 1))
        down: list[list[int]] = [[] for _ in range(brokers)]
        for number, colour in enumerate(colours):
            for broker in colour.failed_brokers:
                down[broker].append(number)
        self._down = ColourSets.of(down, [False] * brokers)

    def rows_at(self, location: int, shares: Sequence[Share]) -> RouteArrays:
        """Return the rows of one broker, by destination and then in the order of `shares`."""
        to = np.concatenate([share.destinations for share in shares])
        share_of = np.repeat(np.arange(len(shares)), [share.destinations.size for share in shares])
        order = np.argsort(to, kind="stable")
        order = order[to[order] != location]
        to, share_of, rows = to[order], share_of[order], np.arange(order.size)

        outside = ColourSets.of([share.colours for share in shares], [not share.inverted for share in shares])
        exact = self._by_broker[self._first_of[location] : self._first_of[location + 1]]
        exact_to = self._exact.to[exact]
        overriding, overridden = _ranges(np.searchsorted(to, exact_to), np.searchsorted(to, exact_to, "right"))
        exclusions = [
            _Exclusion(outside, rows, share_of),
            _Exclusion(self._exact.colours, overridden, exact[overriding]),
            _Exclusion(self._down, rows, to),
            _Exclusion(self._down, rows, np.full(rows.size, location)),
        ]
        kept, sets = _remaining(rows.size, exclusions, self._colours)

        to, share_of = to[kept], share_of[kept]
        via = np.array([share.via for share in shares], np.int32)[share_of]
        position = np.array([share.position for share in shares], np.int32)[share_of]
        return RouteArrays(np.full(to.size, location, np.int32), to, np.where(via == DIRECT, to, via), sets, position)


def _remaining(rows: int, exclusions: Sequence[_Exclusion], colours: int) -> tuple[NDArray[np.bool_], ColourSets]:
    """Return a mask of the rows that keep a colour after all `exclusions`, and the sets of those rows.

    If no inverted set excludes a row, the row keeps every colour that no set lists. Otherwise it keeps the colours that
    all of its inverted sets list, and no other set does.
    """
    inverted_sets = np.zeros(rows, np.int64)
    mentions = []
    for sets, excluded, chosen in exclusions:
        is_inverted = sets.inverted[chosen]
        inverted_sets += np.bincount(excluded[is_inverted], minlength=rows)
        which, index = _ranges(sets.start[chosen], sets.start[chosen + 1])
        # The lowest bit sorts the mentions of one row and colour, with those by inverted sets last.
        mentions.append((excluded[which] * colours + sets.listed[index]) * 2 + is_inverted[which])
    ordered = np.sort(np.concatenate(mentions))
    first = np.flatnonzero(np.diff(ordered >> 1, prepend=-1))
    row, colour = np.divmod(ordered[first] >> 1, colours)
    is_spared = (ordered[first] & 1 == 1) & (np.diff(first, append=ordered.size) == inverted_sets[row])
    inverted = inverted_sets == 0
    is_listed = inverted[row] | is_spared
    lengths = np.bincount(row[is_listed], minlength=rows)
    kept = np.where(inverted, lengths < colours, lengths > 0)
    start = np.append(0, np.cumsum(lengths[kept]))
    return kept, ColourSets(inverted[kept], start, colour[is_listed & kept[row]].astype(np.int32))


def _ranges(begin: NDArray[np.int64], end: NDArray[np.int64]) -> tuple[NDArray[np.intp], NDArray[np.intp]]:
    """Return the pairs (i, index) with ``begin[i] <= index < end[i]``."""
    lengths = end - begin
    which = np.repeat(np.arange(lengths.size), lengths)
    return which, (end - np.cumsum(lengths))[which] + np.arange(which.size)
