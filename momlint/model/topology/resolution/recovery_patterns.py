"""Expands the recovery routes that have a pattern for their table or their destination.

    recovery:
      "store-*":
        - {to: "*", via: hub, except: [hub-down]}
        - {to: "*", via: standby, scenarios: [hub-down]}
      store-7:
        - {to: "*", via: standby, scenarios: [store-7--hub]}    # overrides the first route in this scenario only

Each *colour* (failure scenario) ranks the routes that apply in it by `Precedence`. If neither of two routes wins, both
keep the colour, and MOM404 reports them. Such a route does not apply while its broker or its destination has failed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from momlint.findings import Place
from momlint.model.topology.resolution.route_patterns import Precedence
from momlint.model.topology.resolved import Colour, RecoveryRow


class PatternRoute(NamedTuple):
    """A route as it is written, with the brokers that it stands for.

    `via` is None if each destination is its own next hop. `colours` and `inverted` are as in `RecoveryRow`.
    """

    place: Place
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


def expanded_rows(
    routes: Sequence[PatternRoute], exact: Sequence[RecoveryRow], colours: Sequence[Colour]
) -> list[RecoveryRow]:
    """Return a row for each broker and destination of `routes`, without the colours that other routes win.

    `exact` holds the routes without patterns, which override all of `routes`.
    """
    expansion = _Expansion(routes, exact, colours)
    numbers_at: defaultdict[int, list[int]] = defaultdict(list)
    for number, route in enumerate(routes):
        for location in route.locations:
            # In a table for "*", the hub does not forward to itself.
            if not (route.precedence.table and route.via == location):
                numbers_at[location].append(number)
    return [row for location, numbers in numbers_at.items() for row in expansion.rows_at(location, numbers)]


class _Expansion:
    """Divides the colours of each broker and destination among the routes, which it knows by their index."""

    def __init__(self, routes: Sequence[PatternRoute], exact: Sequence[RecoveryRow], colours: Sequence[Colour]) -> None:
        self._routes = routes
        self._masks = ColourMasks(len(colours))
        self._applies = [self._masks.mask(route.colours, route.inverted) for route in routes]
        self._overrides = cache(Precedence.overrides)
        self._down: defaultdict[int, int] = defaultdict(int)
        for number, colour in enumerate(colours):
            for broker in colour.failed_brokers:
                self._down[broker] |= 1 << number
        self._taken: defaultdict[tuple[int, int], int] = defaultdict(int)
        for row in exact:
            self._taken[row.location, row.destination] |= self._masks.mask(row.colours, row.inverted)

    def rows_at(self, location: int, numbers: Sequence[int]) -> Iterator[RecoveryRow]:
        """Yield the rows of one broker. The rows for each destination are in file order."""
        rivals_for: defaultdict[int, list[int]] = defaultdict(list)
        for number in sorted(numbers, key=lambda number: self._routes[number].precedence.breadth()):
            for destination in self._routes[number].destinations:
                rivals_for[destination].append(number)
        rivals_for.pop(location, None)
        # Most destinations have the same rivals as many others.
        shares_of = cache(self._shares)
        for destination, rivals in sorted(rivals_for.items()):
            closed = self._down[location] | self._down[destination] | self._taken.get((location, destination), 0)
            served: defaultdict[int, int] = defaultdict(int)
            for number, share in shares_of(tuple(rivals)):
                route = self._routes[number]
                via = destination if route.via is None else route.via
                # Two patterns that agree on the next hop do not conflict.
                if won := share & ~closed & ~served[via]:
                    served[via] |= won
                    listed, inverted = self._masks.listed(won)
                    yield RecoveryRow(route.place, location, destination, via, listed, inverted, is_shared=True)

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
