"""Resolves ``routing.tables``, and expands its patterns to the brokers that they stand for.

    tables:
      "edge-*": {hub: ["*"]}                      # one table for every edge, with a default route
      hub: {"edge-*": ["edge-*"], core: ["*"]}    # each edge is the next hop for itself

The narrowest destination wins, and then the narrowest table. If neither of two routes wins, both rows get the
destination, and MOM404 reports them. Later steps see only the expanded rows. If rows can be withdrawn, a row also
keeps the destinations that it has lost.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolution.route_patterns import BrokerPatterns, Precedence
from momlint.model.topology.resolved import HiddenDestination, TableRow


class _Destinations(NamedTuple):
    """The brokers of one pattern in a route, or all its exact names, with their positions in the route's list."""

    pattern: str | None
    brokers: Sequence[int]
    positions: Sequence[int]


class _Route(NamedTuple):
    """A route as it is written. `via` is None if each destination is its own next hop."""

    place: Place
    table_pattern: str | None
    via: int | None
    exact: _Destinations
    patterns: Sequence[_Destinations]


class _Claim(NamedTuple):
    """Some destinations of a route. `number` is the route's position among those of one broker."""

    number: int
    route: _Route
    destinations: _Destinations

    @property
    def precedence(self) -> Precedence:
        """Return the patterns that rank this claim."""
        return Precedence(self.destinations.pattern, self.route.table_pattern)

    def hop_to(self, destination: int) -> int:
        """Return the next hop for one of the destinations."""
        return destination if self.route.via is None else self.route.via


class _Share(NamedTuple):
    """The destinations that a route has `won`, with their positions in its list, and those that others have won."""

    won: dict[int, int]
    hidden: list[HiddenDestination]


def resolve_tables(context: ResolutionContext, brokers: BrokerResolver, *, withdraws: bool) -> list[TableRow]:
    """Return the entries of the routing tables, grouped by broker. With `withdraws`, they have hidden destinations."""
    routes_at = _TableReader(context, brokers).routes_by_broker()
    return [row for location, routes in routes_at.items() for row in _rows(location, routes, withdraws=withdraws)]


class _TableReader:
    """Looks up the names and patterns of the tables."""

    def __init__(self, context: ResolutionContext, brokers: BrokerResolver) -> None:
        self._context = context
        self._brokers = brokers
        self._patterns = BrokerPatterns(context, brokers)

    def routes_by_broker(self) -> dict[int, list[_Route]]:
        """Return the valid routes of each broker, in file order."""
        routes_at: dict[int, list[_Route]] = {}
        declared: dict[str, Place] = {}
        for number, model in self._context.models:
            tables = model.routing.tables if model.routing else None
            for name, table in (tables or {}).items():
                place = Place(number, ("routing", "tables", name), "key")
                first = declared.setdefault(name, place)
                if first is not place:
                    self._context.report_duplicate(f"the table of broker `{name}`", place, first)
                    self._context.incomplete.add("routing.tables")
                    continue
                locations = self._locations(name, place, has_routes=bool(table))
                for hop, names in (table or {}).items():
                    if route := self._route(
                        Place(number, (*place.path, hop)), self._patterns.pattern(name), hop, names
                    ):
                        for location in locations:
                            routes_at.setdefault(location, []).append(route)
        return routes_at

    def _locations(self, name: str, place: Place, *, has_routes: bool) -> list[int]:
        if self._patterns.pattern(name):
            return self._patterns.matching(name, place)
        location = self._brokers.look_up(name, place.document, place.path, "key")
        if location is None and has_routes:
            self._context.incomplete.add("routing.tables")
        return [] if location is None else [location]

    def _route(self, place: Place, table_pattern: str | None, hop: str, names: Sequence[str]) -> _Route | None:
        via = None
        if not self._patterns.pattern(hop):
            via = self._brokers.look_up(hop, place.document, place.path, "key")
            is_valid = via is not None
        elif not (is_valid := list(names) == [hop]):
            help_ = f'name one broker, or write `"{hop}": ["{hop}"]` to reach each of these brokers directly'
            self._context.drafts.append(Draft("MOM102", place.key, phrase("next-hop-pattern", pattern=hop), help_))
        exact, *patterns = self._destinations(place, names)
        if not is_valid:
            self._context.incomplete.add("routing.tables")
            return None
        return _Route(place, table_pattern, via, exact, patterns)

    def _destinations(self, route: Place, names: Sequence[str]) -> list[_Destinations]:
        """Return the exact names of a route, followed by each of its patterns."""
        index = self._brokers.index
        exact = [index[name] for name in names if name in index]
        if len(exact) == len(names) and route.path not in self._context.documents[route.document].kept:
            return [_Destinations(None, tuple(exact), range(len(exact)))]
        exact, positions, patterns = [], [], []
        for position, name in self._context.indexed(route.document, route.path, names):
            path = (*route.path, position)
            if pattern := self._patterns.pattern(name):
                matches = self._patterns.matching(name, Place(route.document, path))
                patterns.append(_Destinations(pattern, matches, [position] * len(matches)))
            elif (broker := self._brokers.look_up(name, route.document, path)) is not None:
                exact.append(broker)
                positions.append(position)
            else:
                self._context.incomplete.add("routing.tables")
        return [_Destinations(None, exact, positions), *patterns]


def _rows(location: int, routes: Sequence[_Route], *, withdraws: bool) -> Iterator[TableRow]:
    """Yield the rows of one broker."""
    if not any(route.table_pattern or route.patterns for route in routes):
        for place, _, via, exact, _ in routes:
            assert via is not None
            yield TableRow(place, location, via, tuple(exact.brokers), tuple(exact.positions))
        return
    # In `"*": {hub: ["*"]}`, the hub does not forward to itself.
    routes = [route for route in routes if not (route.table_pattern and route.via == location)]
    for route, share in zip(routes, _assigned(location, routes), strict=True):
        hidden = tuple(share.hidden) if withdraws else ()
        used = [pattern for pattern in route.patterns if pattern.positions]
        is_shared = route.table_pattern is not None or route.via is None
        row = partial(
            TableRow,
            route.place,
            location,
            pattern_index=frozenset(pattern.positions[0] for pattern in used),
            is_shared=is_shared,
            default_index=frozenset(pattern.positions[0] for pattern in used if pattern.pattern == "*"),
        )
        if route.via is None:
            yield from (row(broker, (broker,), (position,)) for broker, position in share.won.items())
            yield from (row(destination.broker, (), (), hidden=(destination,)) for destination in hidden)
        elif share.won or hidden or not is_shared:
            yield row(route.via, tuple(share.won), tuple(share.won.values()), hidden=hidden)


def _assigned(location: int, routes: Sequence[_Route]) -> list[_Share]:
    """Divide the destinations among the routes of a broker."""
    claims = [
        _Claim(number, route, destinations)
        for number, route in enumerate(routes)
        for destinations in (route.exact, *route.patterns)
    ]
    assigned = [_Share({}, []) for _ in routes]
    claimed: dict[int, tuple[_Claim, ...]] = {}
    for claim in sorted(claims, key=lambda claim: claim.precedence.breadth()):
        won = dict(zip(claim.destinations.brokers, claim.destinations.positions, strict=True))
        won.pop(location, None)
        contested = {broker: claimed[broker] for broker in won.keys() & claimed.keys()}
        claimed.update(dict.fromkeys(won, (claim,)))
        for broker, rivals in contested.items():
            claimed[broker] = (*rivals, claim)
            winners = (rival for rival in rivals if broker in assigned[rival.number].won)
            is_repeat = any(winner.hop_to(broker) == claim.hop_to(broker) for winner in winners)
            if is_repeat or any(rival.precedence.overrides(claim.precedence) for rival in rivals):
                assigned[claim.number].hidden.append(HiddenDestination(broker, len(rivals), won.pop(broker)))
        assigned[claim.number].won.update(won)
    return assigned
