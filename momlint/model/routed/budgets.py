"""Defines `BudgetModel`: the routing rules and the budgets of a topology, in exact integers.

It reads the topology and not the computed next hops of `Overlay`, so that its users check those too. Only recovery
tables come from the overlay.

`PathTree` keeps the shortest paths between one broker and all transit brokers. A failure changes only the paths that
used it, so a repair searches only the brokers beyond it. A `LengthWitness` takes the lengths that a search has found to
the solver, which checks them.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from fractions import Fraction
from functools import cached_property
from heapq import heapify, heappop, heappush
from typing import TYPE_CHECKING, Literal, NamedTuple, Protocol, TypeAlias

from momlint.base.decimals import decimal_of
from momlint.model.failures import NOTHING_FAILED, Failure
from momlint.model.topology.static_rows import hidden_rows, rows_naming
from momlint.model.topology.takeover import Role, server_of, targets_of
from momlint.model.topology.uplinks import hub_routed

if TYPE_CHECKING:
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import Cases
    from momlint.model.topology.resolved import Topology


Measure: TypeAlias = Literal["latency", "hops"]
MEASURES: tuple[Measure, ...] = ("latency", "hops")
#: The brokers of a publisher and a subscriber.
Route: TypeAlias = tuple[int, int]


#: A line of ``path_lengths.smt2.j2``. The first number must cover the sum of the other two.
BoundRow: TypeAlias = tuple[int, int, int]
#: The brokers that a failure affects. None means that it leaves no path.
Repair: TypeAlias = "dict[int, Reach | None]"


class BudgetModel:
    """The arcs, configured routes and budgets of a routed topology. A delay of 1 is `unit` milliseconds.

    A static route can lead to a transit broker that has one neighbour. With `skips_dead_ends`, the message stops before
    that broker, which is enough to know that it is lost.
    """

    def __init__(self, topology: Topology, overlay: Overlay, *, skips_dead_ends: bool = True) -> None:
        self.topology = topology
        self.overlay = overlay
        self.has_recovery = topology.recovery_rows is not None
        directions = []
        for index, link in enumerate(topology.links):
            directions.append((link.tail, link.head, index, link.cost, link.latency_ms))
            if not link.one_way:
                cost = link.cost if link.cost_back is None else link.cost_back
                latency = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
                directions.append((link.head, link.tail, index, cost, latency))
        processing = [broker.processing_ms for broker in topology.brokers]
        _, whole_cost = _whole_numbers(cost for *_, cost, _ in directions)
        self.unit, whole_delay = _whole_numbers([*processing, *(latency for *_, latency in directions)])
        self.processing = [whole_delay[delay] for delay in processing]
        self.arcs = [
            Arc(tail, head, link, whole_cost[cost], whole_delay[latency] + self.processing[head])
            for tail, head, link, cost, latency in directions
        ]
        #: The parallel arcs of each hop, by tail and then by head.
        self.hops: list[dict[int, list[Arc]]] = [{} for _ in topology.brokers]
        self.arcs_into: list[list[Arc]] = [[] for _ in topology.brokers]
        self.arcs_of_link: list[list[Arc]] = [[] for _ in topology.links]
        for arc in self.arcs:
            self.arcs_of_link[arc.link].append(arc)
            self.hops[arc.tail].setdefault(arc.head, []).append(arc)
            self.arcs_into[arc.head].append(arc)
        self.is_edge = [not broker.transit for broker in topology.brokers]
        self.is_stub = stubs_of(topology) if skips_dead_ends else self.is_edge
        self.hub_routed = hub_routed(topology)
        self._uplinks: dict[tuple[int, Role], list[tuple[int, Arc]]] = {}
        #: The transit brokers that each broker has an arc to, and those that have an arc to it, each with that arc.
        self.transit_heads: list[list[tuple[int, Arc]]] = [[] for _ in topology.brokers]
        self.transit_tails: list[list[tuple[int, Arc]]] = [[] for _ in topology.brokers]
        for arc in self.arcs:
            if not self.is_stub[arc.head]:
                self.transit_heads[arc.tail].append((arc.head, arc))
            if not self.is_stub[arc.tail]:
                self.transit_tails[arc.head].append((arc.tail, arc))
        self.budgets = list(self._budgets())
        self._servers: dict[tuple[int, Role], list[Server]] = {}

    def _budgets(self) -> Iterable[Budget]:
        for index, topic in enumerate(self.topology.topics):
            if topic.has_latency_budget:
                normal, failure = topic.latency_budget(has_failure=False), topic.latency_budget(has_failure=True)
                yield Budget(index, "latency", self.in_units(normal), self.in_units(failure))
            if topic.max_hops is not None:
                yield Budget(index, "hops", topic.max_hops, topic.max_hops)

    def in_units(self, milliseconds: float | None) -> int | None:
        """Convert a limit to whole delays, rounding down."""
        return None if milliseconds is None else decimal_of(milliseconds) // self.unit

    def start(self, measure: Measure, source: int) -> int:
        """Return the length of a path before its first arc."""
        return self.processing[source] if measure == "latency" else 0

    @cached_property
    def steepest(self) -> dict[Measure, tuple[int, int]]:
        """Return the length and the cost of the arc that adds the most to each measure for a unit of cost."""
        steepest = {}
        for measure in MEASURES:
            arcs = {(arc.length(measure), arc.cost) for arc in self.arcs}
            steepest[measure] = max(arcs, key=lambda arc: Fraction(*arc), default=(0, 1))
        return steepest

    def servers(self, budget: Budget, role: Role) -> list[Server]:
        """Return each broker that may serve the publishers or the subscribers of a budget's topic."""
        topic = self.topology.topics[budget.topic]
        return self.servers_of(topic.publishers if role == "publishers" else topic.subscribers, role)

    def servers_of(self, homes: Iterable[int], role: Role) -> list[Server]:
        """Return each broker that may serve the publishers or the subscribers of some brokers."""
        servers: list[Server] = []
        for home in homes:
            if (home, role) not in self._servers:
                candidates = (home, *targets_of(self.topology.takeover, home, role))
                self._servers[home, role] = [
                    Server(broker, home, candidates[:turn]) for turn, broker in enumerate(candidates)
                ]
            servers += self._servers[home, role]
        return servers

    def served(self, route: Route, failed: Failure) -> Route | None:
        """Return the ends of a route after failover, or None if one has no working broker."""
        if failed.brokers.isdisjoint(route):
            return route
        source = server_of(self.topology.takeover, route[0], "publishers", failed.brokers.__contains__)
        dest = server_of(self.topology.takeover, route[1], "subscribers", failed.brokers.__contains__)
        return None if source is None or dest is None else (source, dest)

    @cached_property
    def by_destination(self) -> dict[int, list[tuple[Budget, Server]]]:
        """Map each broker that may serve subscribers to their budgets, in the order of the brokers."""
        served: dict[int, list[tuple[Budget, Server]]] = defaultdict(list)
        for budget in self.budgets:
            if self.topology.topics[budget.topic].publishers:
                for server in self.servers(budget, "subscribers"):
                    served[server.broker].append((budget, server))
        return dict(sorted(served.items()))

    @cached_property
    def static_routes(self) -> dict[int, dict[int, int]]:
        """Return the index of each row of ``routing.tables``, by destination and then by broker. The first row wins."""
        routes: dict[int, dict[int, int]] = {}
        if self.has_recovery:
            return routes
        for index, row in enumerate(self.topology.table_rows):
            for dest in row.destinations:
                if dest != row.location:
                    routes.setdefault(dest, {}).setdefault(row.location, index)
        return routes

    def static_rows(self, broker: int, dest: int) -> list[int]:
        """Return the rows of a broker for a destination. It takes the first that is not withdrawn."""
        first = self.static_routes.get(dest, {}).get(broker)
        return [] if first is None else [first, *self._hidden_rows.get((dest, broker), ())]

    def static_hops(self, broker: int, dest: int) -> list[int]:
        """Return the next hops of `static_rows`."""
        return [self.topology.table_rows[row].via for row in self.static_rows(broker, dest)]

    @cached_property
    def _hidden_rows(self) -> dict[tuple[int, int], list[int]]:
        return hidden_rows(self.topology)

    @cached_property
    def edge_rows(self) -> dict[int, dict[int, list[int]]]:
        """Return the static routes that name an edge itself, and so precede those for its hub. See `rows_naming`."""
        edges = {dest for dest in self.hub_routed if self.is_edge[dest]}
        return {} if self.has_recovery or not edges else rows_naming(self.topology, edges)

    def edge_hops(self, broker: int, edge: int) -> list[int]:
        """Return the next hops of a broker's `edge_rows` for one edge."""
        return [self.topology.table_rows[row].via for row in self.edge_rows.get(edge, {}).get(broker, ())]

    def uplinks(self, edge: int, role: Role) -> list[tuple[int, Arc]]:
        """Return the hub and the arc of each uplink that serves an edge's publishers or subscribers, cheapest first."""
        if (edge, role) not in self._uplinks:
            if role == "publishers":
                links = [(head, arc) for head, parallel in self.hops[edge].items() for arc in parallel]
            else:
                links = [(arc.tail, arc) for arc in self.arcs_into[edge]]
            uplinks = [(hub, arc) for hub, arc in links if not self.is_edge[hub]]
            self._uplinks[edge, role] = sorted(uplinks, key=lambda uplink: (uplink[1].cost, uplink[0]))
        return self._uplinks[edge, role]

    def follows_hubs(self, source: int, dest: int) -> bool:
        """Return whether a message enters or leaves at the hub of an edge, and follows the routes between hubs."""
        return dest in self.hub_routed and source != dest and (self.is_edge[source] or self.is_edge[dest])

    def has_uplink_choice(self, source: int, dest: int) -> bool:
        """Return whether several pairs of uplinks could carry a message."""
        first = len(self.uplinks(source, "publishers")) if self.is_edge[source] else 1
        last = len(self.uplinks(dest, "subscribers")) if self.is_edge[dest] else 1
        return source != dest and first * last > 1

    @property
    def computes_routes(self) -> bool:
        """Return whether brokers compute shortest paths in some colour."""
        return not self.has_recovery and (self.topology.protocol == "shortest-path" or self.topology.heals)

    @property
    def replaces_tables(self) -> bool:
        """Return whether any failure replaces all configured routes with shortest paths."""
        return self.computes_routes and self.topology.protocol != "shortest-path"

    @property
    def withdraws_routes(self) -> bool:
        """Return whether a static route gives way to a shortest path while its next hop is down."""
        return self.topology.withdraws_rows and self.topology.protocol == "shortest-path"

    def leaves_shortest_paths(self, dest: int) -> bool:
        """Return whether a message for `dest` may follow anything but the shortest working paths."""
        always_computes = self.computes_routes and self.topology.heals and not self.replaces_tables
        return not always_computes or dest in self.static_routes or dest in self.hub_routed

    def may_tie(self, measure: Measure) -> bool:
        """Return whether two equally cheap paths may differ in a measure."""
        if self.computes_routes and not self.hub_routed.union(self.static_routes).isdisjoint(self.by_destination):
            return True
        # A route between failover targets may lose momlint's own path in every failure that needs it.
        if self.computes_routes and self.topology.takeover and not self.topology.heals:
            return True
        if self.computes_routes:
            return any(
                arc.length(measure) * self.arcs[0].cost != self.arcs[0].length(measure) * arc.cost for arc in self.arcs
            )
        hops = {(arc.tail, arc.head, arc.cost) for arc in self.arcs}
        return len({(arc.tail, arc.head, arc.cost, arc.length(measure)) for arc in self.arcs}) > len(hops)

    def arcs_towards(self, dest: int, sources: Collection[int]) -> list[Arc]:
        """Return the arcs that a path from one of `sources` to `dest` could use."""
        heads = [broker for broker, is_stub in enumerate(self.is_stub) if broker == dest or not is_stub]
        arcs = [arc for head in heads for _, arc in self.transit_tails[head]]
        for source in sources:
            if self.is_stub[source]:
                for head, parallel in self.hops[source].items():
                    arcs += parallel if head == dest or not self.is_stub[head] else ()
        return [arc for arc in arcs if arc.tail != dest]


class Arc(NamedTuple):
    """One direction of a link. `delay` includes the processing time of `head`."""

    tail: int
    head: int
    link: int
    cost: int
    delay: int

    def length(self, measure: Measure) -> int:
        """Return what the arc adds to a path."""
        return self.delay if measure == "latency" else 1


class Budget(NamedTuple):
    """The limits of one measure of a topic, without and with a failure. None means no limit."""

    topic: int
    measure: Measure
    normal: int | None
    failure: int | None


class BudgetQuery(NamedTuple):
    """A solver's script: for the paths of some `budgets` towards `dest`, or for their distances if `dest` is None."""

    budgets: Collection[Budget]
    dest: int | None = None


class UplinkGoal(NamedTuple):
    """What must hold over each uplink of a topic: one `budget`, or delivery if that is None."""

    topic: int
    budget: Budget | None = None


class Server(NamedTuple):
    """A broker that serves the clients of `home` if it is up and all brokers in `after` are down."""

    broker: int
    home: int
    after: tuple[int, ...]


def stubs_of(topology: Topology) -> list[bool]:
    """Return whether each broker is a stub: it carries no transit, or has fewer than two neighbours."""
    neighbours: list[set[int]] = [set() for _ in topology.brokers]
    for link in topology.links:
        neighbours[link.tail].add(link.head)
        neighbours[link.head].add(link.tail)
    return [len(others) < 2 or not broker.transit for broker, others in zip(topology.brokers, neighbours, strict=True)]


def _whole_numbers(values: Iterable[float]) -> tuple[Fraction, dict[float, int]]:
    """Return a unit that divides all values exactly, and each value in that unit."""
    exact = {value: decimal_of(value) for value in set(values)}
    scale = math.lcm(*(fraction.denominator for fraction in exact.values()))
    return Fraction(1, scale), {value: int(fraction * scale) for value, fraction in exact.items()}


#: The distance of a broker from the root, and the arc at that broker of each shortest path.
Reach: TypeAlias = tuple[int, list[Arc]]


class PathTree:
    """All shortest paths from `root` if the tree `is_outward`, and otherwise to it. Only the root may be a stub."""

    def __init__(self, model: BudgetModel, root: int, *, is_outward: bool) -> None:
        self._model = model
        self.root = root
        self._is_outward = is_outward
        #: The transit neighbours of each broker and the arcs to them, for a step away from the root and a step back.
        self._away, self._back = model.transit_heads, model.transit_tails
        if not is_outward:
            self._away, self._back = self._back, self._away
        reached: Repair = {root: (0, [])}
        self._settle(reached, [(arc.cost, broker, arc) for broker, arc in self._away[root]], NOTHING_FAILED)
        #: The brokers that have a path in normal operation.
        self.normal = {broker: reach for broker, reach in reached.items() if reach is not None}
        self._repairs: dict[Failure, Repair] = {}
        #: The number of stored distances and repairs.
        self.size = len(self.normal)

    def reach(self, broker: int, failed: Failure) -> Reach | None:
        """Return the distance and the arcs of a transit broker after a failure that spares the root."""
        return self._repair(failed).get(broker, self.normal.get(broker))

    def arcs(self, broker: int, failed: Failure) -> list[Arc]:
        """Return the arcs of all shortest paths between the root and a transit broker."""
        repair, normal = self._repair(failed), self.normal
        arcs: list[Arc] = []
        visited, waiting = {broker}, [broker]
        while waiting:
            broker = waiting.pop()
            reach = repair.get(broker, normal.get(broker))
            if reach is None:
                continue
            for arc in reach[1]:
                arcs.append(arc)
                nearer = arc.tail if self._is_outward else arc.head
                if nearer not in visited:
                    visited.add(nearer)
                    waiting.append(nearer)
        return arcs

    def _repair(self, failed: Failure) -> Repair:
        if failed not in self._repairs:
            repair: Repair = dict.fromkeys(self._affected(failed))
            if repair:
                self._settle(repair, list(self._offers(repair, failed)), failed)
            self._repairs[failed] = repair
            self.size += len(repair) + 1
        return self._repairs[failed]

    def _affected(self, failed: Failure) -> set[int]:
        """Return the brokers that lose one of their shortest paths."""
        normal = self.normal
        waiting = [broker for broker in failed.brokers if broker in normal]
        for link in failed.links:
            for arc in self._model.arcs_of_link[link]:
                farther = arc.head if self._is_outward else arc.tail
                if farther in normal and arc in normal[farther][1]:
                    waiting.append(farther)
        affected = set(waiting)
        while waiting:
            broker = waiting.pop()
            distance = normal[broker][0]
            for farther, arc in self._away[broker]:
                if farther not in affected and normal[farther][0] == distance + arc.cost:
                    affected.add(farther)
                    waiting.append(farther)
        return affected

    def _offers(self, affected: Repair, failed: Failure) -> Iterable[tuple[int, int, Arc]]:
        """Yield the distance of each affected broker over each working arc to an unaffected one."""
        for broker in affected:
            for nearer, arc in self._back[broker]:
                if nearer not in affected and nearer in self.normal and not failed.stops(arc):
                    yield self.normal[nearer][0] + arc.cost, broker, arc
        if self._model.is_stub[self.root]:
            for broker, arc in self._away[self.root]:
                if broker in affected and not failed.stops(arc):
                    yield arc.cost, broker, arc

    def _settle(self, reached: Repair, offers: list[tuple[int, int, Arc]], failed: Failure) -> None:
        """Run Dijkstra's algorithm from some offers. After a failure, it visits only the brokers in `reached`."""
        visits_all = not any(failed)
        heapify(offers)
        while offers:
            distance, broker, last = heappop(offers)
            known = reached.get(broker)
            if known is not None:
                if known[0] == distance:
                    known[1].append(last)
                continue
            reached[broker] = distance, [last]
            for farther, arc in self._away[broker]:
                is_open = (visits_all or farther in reached) and reached.get(farther) is None
                if is_open and arc.link not in failed.links and farther not in failed.brokers:
                    heappush(offers, (distance + arc.cost, farther, arc))


class LengthClaim(NamedTuple):
    """No path that routers may take exceeds the limits of a route, in `normal` operation or after a `failure`."""

    route: Route
    normal: Mapping[Measure, int]
    failure: Mapping[Measure, int]
    cases: Cases


@dataclass(slots=True)
class LengthWitness:
    """The budgets that the bounds on the paths exceed, and the `rows` that a solver has yet to check.

    Workers check their own rows. `refusal` says why the solver refused some, and `undecided` why some stay unchecked.
    """

    exceeded: set[Budget] = field(default_factory=set)
    rows: set[BoundRow] = field(default_factory=set)
    refusal: str | None = None
    undecided: str | None = None
    #: The proofs by cases that the solver has yet to check, and the model that they concern.
    claims: list[LengthClaim] = field(default_factory=list)
    model: BudgetModel | None = None

    def add(self, other: LengthWitness) -> None:
        """Include the witness of other subscriptions."""
        self.exceeded |= other.exceeded
        self.rows |= other.rows
        self.claims += other.claims
        self.model = self.model or other.model
        self.refusal = self.refusal or other.refusal
        self.undecided = self.undecided or other.undecided


class LengthChecker(Protocol):
    """A solver that checks a witness."""

    def check_lengths(self, witness: LengthWitness) -> LengthWitness:
        """Check the rows and the claims of a witness. Return a witness with the outcome instead."""
        ...


class WitnessedBudgets(Protocol):
    """The budgets of a `model`, with a search that can witness the lengths of their paths."""

    model: BudgetModel

    def witness(self, solver: LengthChecker) -> LengthWitness:
        """Return the witness of all budgets."""
        ...
