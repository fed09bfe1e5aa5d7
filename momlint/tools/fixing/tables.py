"""Find the fewest route changes that deliver messages to one destination on shortest paths.

Each route serves one destination, so destinations are independent. ``fix_routes.smt2.j2`` defines the valid tables with
one Boolean per possible next hop. The z3 optimiser finds the valid tables with provably the fewest changed routes.
Removing one route and adding another to the same table counts as one change.

A row tells the broker `location` to forward to `via`. The first letter of a solver
variable gives its meaning:

- ``h``: a broker uses this next hop in this colour.
- ``k``: an existing route is kept.
- ``n``: a new or changed route has this next hop.
- ``s``: a slot that counts one changed route of a broker.
- ``d``: a broker's distance to the destination.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.base.rendering import template
from momlint.model.routed.overlay import NO_HOP
from momlint.prove.routed.next_hops.routing import DestinationPaths
from momlint.solvers.sessions import SolverLimits


class ExistingRoute(NamedTuple):
    """An existing route: broker `location` forwards to `via` in `colours` (indices, ascending).

    `number` is the caller's index. A `fixed` route must not change. `is_blamed` is true if a finding points to the
    route.
    """

    number: int
    location: int
    via: int
    colours: tuple[int, ...]
    fixed: bool = False
    is_blamed: bool = False


class RouteChange(NamedTuple):
    """The new next hop and colours of a route. `number` is None to add a route, and `via` is None to remove it."""

    location: int
    number: int | None
    via: int | None
    colours: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Tables:
    """The routes to `dest` and the requirements on them.

    - `columns`: the paths to `dest` in each colour to check.
    - `sources`: the brokers whose messages must arrive. Messages that already arrive from others must still do so.
    - `only_shortest`: next hops must be on shortest paths.
    - `computed`: brokers compute missing routes, and static routes must also be valid under the failures in `besides`.
    - `withdrawn`: a static route is withdrawn while its link is down.
    """

    dest: int
    rows: Sequence[ExistingRoute]
    columns: dict[int, DestinationPaths]
    down: dict[int, frozenset[int]]
    sources: frozenset[int]
    only_shortest: bool = True
    computed: bool = False
    besides: Sequence[DestinationPaths] = ()
    withdrawn: bool = False


@dataclass(slots=True)
class _Hop:
    """The solver variable for one next hop of one broker in one colour."""

    symbol: str
    #: The variables of the next broker's hops, one of which must also be chosen. None if no further hop is needed.
    onward: list[str] | None = None
    #: The distance variables of this broker and the next one. The distance must fall, which rules out loops.
    falls: tuple[str, str] | None = None
    #: The variables of the existing and new routes that can supply this hop.
    givers: list[str] = field(default_factory=list)
    #: Whether an existing route already has this hop.
    stands: bool = False
    #: The cost of this hop, which breaks ties between equally small fixes.
    extra: int = 0


@dataclass(slots=True)
class _Entry:
    """The possible next hops of a routing entry. `stands` is true if the entry exists with an invalid next hop."""

    hops: list[_Hop]
    needed: bool
    stands: bool = False


@dataclass(slots=True)
class _Given:
    """An existing route and its solver variable."""

    symbol: str
    row: ExistingRoute
    may_stay: bool = True
    fixed: bool = False
    #: The variables of the hops that the route supplies if it stays.
    says: list[str] = field(default_factory=list)
    #: The variables of the routes that cannot stay together with this one.
    clashes: list[str] = field(default_factory=list)


class _New(NamedTuple):
    """The solver variable for a new or changed route with the next hop `via`."""

    symbol: str
    via: int


@dataclass(slots=True)
class _Table:
    """The variables of one broker's routes. `slots` count its changed routes."""

    rows: list[_Given]
    new: list[_New]
    slots: list[str]


@dataclass(slots=True)
class _Problem:
    """The input of the SMT template."""

    entries: list[_Entry]
    tables: list[_Table]
    levels: list[str]


class RouteSolver:
    """Builds and solves the optimisation query for one destination."""

    def __init__(self, tables: Tables) -> None:
        self.tables = tables
        #: The possible next hops, by colour and broker, and then by the next broker.
        self._hops: dict[tuple[int, int], dict[int, _Hop]] = {}
        #: The (colour, broker, next broker) of each existing hop that may stay although it is not valid.
        self._stuck: set[tuple[int, int, int]] = set()
        self._by_location: defaultdict[int, list[ExistingRoute]] = defaultdict(list)
        for row in tables.rows:
            self._by_location[row.location].append(row)
        #: The brokers whose messages arrive before the fix, by colour.
        self._delivering = {colour: self._delivering_locations(colour) for colour in tables.columns}
        for colour in tables.columns:
            self._collect_hops(colour)
        self._sound = self._sound_locations() if tables.only_shortest else frozenset()
        for colour, location in [entry for entry in self._hops if entry[1] in self._sound]:
            del self._hops[colour, location]
        for (colour, location), hops in self._hops.items():
            self._require_progress(colour, location, hops)

    def script(self) -> str:
        """Return the optimisation query as SMT-LIB text."""
        tables = [self._table(location) for location in sorted(self._locations())]
        entries = [
            _Entry(list(hops.values()), self._is_needed(colour, location), self._is_wrong(colour, location))
            for (colour, location), hops in self._hops.items()
        ]
        levels = sorted({level for entry in entries for hop in entry.hops if hop.falls for level in hop.falls})
        text: str = template("smt/fix_routes.smt2.j2").render(
            p=_Problem(entries, tables, levels), title="which rows have to change?"
        )
        return text

    def changes(self, limits: SolverLimits) -> list[RouteChange] | None:
        """Return the fewest route changes, or None if no change works. Raise `GaveUp` at a solver limit."""
        from momlint.solvers.with_z3 import optimum

        text = self.script()
        names = [hop.symbol for hops in self._hops.values() for hop in hops.values()]
        names += [f"k{row.number}" for row in self.tables.rows]
        solution = optimum(text, names, limits)
        if solution is None:
            return None
        true_symbols = frozenset(solution)
        return [change for location in sorted(self._locations()) for change in self._changes(location, true_symbols)]

    # Valid next hops

    def _locations(self) -> set[int]:
        return ({location for _, location in self._hops} | set(self._by_location)) - self._sound

    def _sound_locations(self) -> frozenset[int]:
        """Return the brokers whose routes are valid regardless of other changes, so the query can omit them.

        Such a broker has exactly one valid entry wherever a path exists. Each of its next hops either must have an
        entry or is also such a broker. Any solution therefore stays valid with these routes unchanged.
        """
        tables = self.tables
        hops: dict[int, set[tuple[int, int]]] = {}
        for location in range(len(next(iter(tables.columns.values())).distance)):
            current = [(colour, row.via) for row in self._by_location[location] for colour in row.colours]
            routed_colours = {colour for colour, _ in current}
            is_valid = len(routed_colours) == len(current) and all(
                via in self._hops.get((colour, location), {}) for colour, via in current
            )
            complete = tables.computed or all(
                colour in routed_colours or column.distance[location] is None or location in tables.down[colour]
                for colour, column in tables.columns.items()
            )
            if location != tables.dest and is_valid and complete:
                hops[location] = {
                    (colour, via)
                    for colour, via in current
                    if not tables.computed
                    and via != tables.dest
                    and (colour, location, via) not in self._stuck
                    and not self._is_needed(colour, via)
                }
        while True:
            unsound = {location for location, onward in hops.items() if any(via not in hops for _, via in onward)}
            if not unsound:
                return frozenset(hops)
            for location in unsound:
                del hops[location]

    def _is_needed(self, colour: int, location: int) -> bool:
        """Return whether a broker must have a route in a colour, because it publishes or its route works today."""
        tables = self.tables
        if tables.computed or location in tables.down[colour] or tables.columns[colour].distance[location] is None:
            return False
        return location in tables.sources or location in self._delivering[colour]

    def _delivering_locations(self, colour: int) -> set[int]:
        """Return the brokers from which the existing routes lead to the destination, with one next hop at each step."""
        column = self.tables.columns[colour]
        senders: defaultdict[int, list[int]] = defaultdict(list)
        for location, rows in self._by_location.items():
            next_hops = {row.via for row in rows if colour in row.colours}
            if len(next_hops) == 1 and (via := next_hops.pop()) in column.cost[location]:
                senders[via].append(location)
        delivering: set[int] = set()
        waiting = [self.tables.dest]
        while waiting:
            found = senders.pop(waiting.pop(), [])
            delivering.update(found)
            waiting += found
        return delivering

    def _is_wrong(self, colour: int, location: int) -> bool:
        """Return whether the routing entry exists but has no valid next hop."""
        is_given = any(colour in row.colours for row in self._by_location[location])
        return is_given and not any(hop.stands for hop in self._hops[colour, location].values())

    def _collect_hops(self, colour: int) -> None:
        """Collect the possible next hops of all brokers in a colour."""
        tables, column = self.tables, self.tables.columns[colour]
        down = tables.down[colour]
        for location in range(len(column.distance)):
            if location == tables.dest:
                continue
            existing_by_hop = {row.via: row for row in self._by_location[location] if colour in row.colours}
            is_down = location in down or tables.dest in down
            has_path = not is_down and column.distance[location] is not None
            hops: dict[int, _Hop] = {}
            if has_path:
                for via in column.cost[location]:
                    if self._is_valid_hop(column, location, via):
                        hops[via] = self._hop(colour, location, via, column)
            for via, row in existing_by_hop.items():
                if via in hops:
                    hops[via].stands, hops[via].extra = True, 0
                elif row.fixed or (not has_path and not row.is_blamed and (is_down or via in column.cost[location])):
                    # Keep a route that is unused but harmless, or that must not change.
                    hops[via] = _Hop(self._name(colour, location, via), stands=True)
                    self._stuck.add((colour, location, via))
            if hops or self._is_needed(colour, location):
                self._hops[colour, location] = hops

    def _is_valid_hop(self, column: DestinationPaths, location: int, via: int) -> bool:
        if not self.tables.only_shortest:
            return column.distance[via] is not None
        return column.is_shortest(location, via) and all(
            other.distance[location] is None
            or other.is_shortest(location, via)
            or (self.tables.withdrawn and via not in other.cost[location])
            for other in self.tables.besides
        )

    def _hop(self, colour: int, location: int, via: int, column: DestinationPaths) -> _Hop:
        # A new entry that no message needs costs most. Break ties as `plan` does.
        is_given = any(colour in row.colours for row in self._by_location[location])
        extra = 0 if is_given or self._is_needed(colour, location) else 4
        if not column.is_shortest(location, via):
            extra += 2
        elif column.nearest[location] not in (via, NO_HOP):
            extra += 1
        return _Hop(self._name(colour, location, via), extra=extra)

    @staticmethod
    def _name(colour: int, location: int, via: int) -> str:
        return f"h{colour}_{location}_{via}"

    def _require_progress(self, colour: int, location: int, hops: dict[int, _Hop]) -> None:
        """Require the next broker of each hop to have a routing entry too, and to be closer to the destination."""
        tables = self.tables
        for via, hop in hops.items():
            # A hop needs no constraint if it ends at the destination or at a broker with valid routes, if brokers
            # compute missing routes, or if the hop may stay although it is not valid.
            if via == tables.dest or via in self._sound or tables.computed or (colour, location, via) in self._stuck:
                continue
            hop.onward = [next_hop.symbol for next_hop in self._hops.get((colour, via), {}).values()]
            if not tables.only_shortest:
                hop.falls = f"d{colour}_{location}", f"d{colour}_{via}"

    # Existing routes

    def _table(self, location: int) -> _Table:
        """Build the variables for the existing and new routes of one broker, and link them to its hops."""
        current = [_Given(f"k{row.number}", row, fixed=row.fixed) for row in self._by_location[location]]
        new: dict[int, _New] = {}
        for existing in current:
            row = existing.row
            for colour in row.colours:
                if colour not in self.tables.columns:
                    continue
                hop = self._hops.get((colour, location), {}).get(row.via)
                if hop is None:
                    existing.may_stay = False
                else:
                    existing.says.append(hop.symbol)
                    hop.givers.append(existing.symbol)
            # Ignore a conflict between two routes that must both stay unchanged.
            existing.clashes = [
                other.symbol
                for other in current
                if other.row.number < row.number
                and not (other.fixed and existing.fixed)
                and not set(other.row.colours).isdisjoint(row.colours)
            ]
        for (colour, broker), hops in self._hops.items():
            if broker != location:
                continue
            for via, hop in hops.items():
                if (colour, broker, via) not in self._stuck:
                    new_route = new.setdefault(via, _New(f"n{location}_{via}", via))
                    hop.givers.append(new_route.symbol)
        most = max(len(current), len(new))
        return _Table(current, list(new.values()), [f"s{location}_{slot}" for slot in range(1, most + 1)])

    # Reading the solution

    def _changes(self, location: int, true_symbols: frozenset[str]) -> list[RouteChange]:
        """Convert the solution to the route changes of one broker."""
        rows = self._by_location[location]
        kept = [row for row in rows if f"k{row.number}" in true_symbols]
        removed = [row for row in rows if f"k{row.number}" not in true_symbols]
        new: defaultdict[int, list[int]] = defaultdict(list)
        for colour in self.tables.columns:
            for via, hop in self._hops.get((colour, location), {}).items():
                if hop.symbol in true_symbols and not any(colour in row.colours and row.via == via for row in kept):
                    new[via].append(colour)
        return list(_matched(location, kept, removed, new))


def _matched(
    location: int, kept: list[ExistingRoute], removed: list[ExistingRoute], new: dict[int, list[int]]
) -> Iterable[RouteChange]:
    """Pair removed routes with new routes: first by next hop, then by the most shared colours."""
    unpaired_hops = dict(new)
    unpaired_rows = list(removed)

    def likeness(row: ExistingRoute, via: int) -> tuple[bool, int]:
        return row.via == via, len(set(row.colours).intersection(unpaired_hops[via]))

    while unpaired_hops and unpaired_rows:
        row, via = max(
            ((row, via) for row in unpaired_rows for via in unpaired_hops),
            key=lambda pair: (*likeness(*pair), -pair[0].number, -pair[1]),
        )
        unpaired_rows.remove(row)
        yield RouteChange(location, row.number, via, tuple(unpaired_hops.pop(via)))
    for row in unpaired_rows:
        yield RouteChange(location, row.number, None)
    for via, colours in unpaired_hops.items():
        # Extend an existing route with this next hop instead of adding a second one.
        same = next((row for row in kept if row.via == via and not row.fixed), None)
        if same is None:
            yield RouteChange(location, None, via, tuple(colours))
        else:
            yield RouteChange(location, same.number, via, tuple(sorted({*same.colours, *colours})))
