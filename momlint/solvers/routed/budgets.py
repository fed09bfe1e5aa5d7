"""Decides latency and hop budgets with an SMT solver.

`refuted` lets the solver search two kinds of script. A `DistanceScript` proves the budgets of many routes from
distances alone (``distances.smt2.j2``). A `BudgetScript` derives the paths to one destination (``budgets.smt2.j2``).

A *budget* is a limit on the latency or the hops of one topic, and an *overrun* is a route that exceeds it. A *term* is
SMT-LIB text. The *server* of a client is its home broker, or the broker that takes over from it. An *edge* is a broker
without transit, and its *uplinks* lead to its *hubs*. A *stub* is a broker that no path leads through.

`RouteScript` describes the next hops towards one destination. The scripts of `delivery` extend it too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Container, Iterator, Sequence
from fractions import Fraction
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.decimals import written
from momlint.base.errors import InternalError
from momlint.base.rendering import template
from momlint.model.routed.budgets import Arc, Budget, BudgetModel, BudgetQuery, PathTree, Server
from momlint.model.routed.queries import WrongWitness
from momlint.solvers.choose import open_session
from momlint.solvers.routed.script_data import ScenarioChoice, UplinkChoice, conjunction, disjunction
from momlint.solvers.sessions import Some

if TYPE_CHECKING:
    from momlint.solvers.routed.scripts import CommentNames
    from momlint.solvers.sessions import SolverLimits, SolverSession


#: The most budgets in one script of distances.
_PER_SCRIPT = 32


def refuted(model: BudgetModel, queries: Sequence[BudgetQuery], solver: str, limits: SolverLimits) -> set[Budget]:
    """Return the budgets that a path exceeds, or that the distances do not prove. May raise `GaveUp`.

    No script depends on the answer to another, so that workers reach the same resource limits as a single process.
    """
    found: set[Budget] = set()
    open_script = partial(open_session, solver, limits=limits)
    for budgets, dest in queries:
        if dest is None:
            found |= too_far(model, budgets, open_script)
            continue
        script = BudgetScript(model, dest, [served for served in model.by_destination[dest] if served[0] in budgets])
        session, overruns = open_script(script.text()), script.overruns
        # One model may exceed several budgets. Ask again for the others, until none can be exceeded.
        while overruns and (solution := session.find()) is not None:
            exceeded = {overruns[index].budget for index in solution.true([over.symbol for over in overruns])}
            found |= exceeded
            overruns = [over for over in overruns if over.budget not in exceeded]
            if overruns:
                session.require(Some([over.symbol for over in overruns]))
    return found


class ScriptArc(NamedTuple):
    """One arc or a chain of them, with the terms that it is `down` and that the brokers' computation knows so.

    An uplink that its edge does not use is down, but has not `failed`.
    """

    tail: int
    head: int
    cost: int
    delay: int
    hops: int
    down: str
    known_down: str
    failed: str


class NextHop(NamedTuple):
    """The terms that a `configured` route selects a hop, and that its broker uses a `computed` one instead.

    `arcs` holds the number of each parallel arc, with the term that all cheaper ones are down.
    """

    configured: str
    computed: str
    arcs: list[tuple[int, str]]


class LimitedRoute(NamedTuple):
    """If `condition` holds, the arcs of a path from `source` may add up to `room`, which is a term."""

    condition: str
    source: int
    room: str


class Overrun(NamedTuple):
    """The symbol for "a budget is exceeded". One of `subscribed` holds if the destination serves its subscribers."""

    symbol: str
    budget: Budget
    subscribed: list[str]
    routes: list[LimitedRoute]


class RouteScript:
    """The data from which ``budgets.smt2.j2`` derives the paths to `dest`. It omits the brokers that make no choice.

    With `any_uplink`, the solver chooses the uplinks of `BudgetModel.follows_hubs`. Otherwise an edge uses the hub of
    its cheapest working uplink.
    """

    #: Whether the script measures the latency and the hops of a path.
    has_time = has_hops = False

    def __init__(
        self,
        model: BudgetModel,
        dest: int,
        publishers: Sequence[Server],
        subscribers: Sequence[Server],
        *,
        any_uplink: bool,
    ) -> None:
        self._model = model
        self.dest = dest
        servers = [*publishers, *subscribers]
        sources = sorted({server.broker for server in publishers})
        self._arcs = model.arcs_towards(dest, sources)

        self.computes = model.computes_routes
        # Configured routes may name any broker, so only a script without them can join arcs into chains.
        self.has_routes = model.leaves_shortest_paths(dest)
        if self.has_routes:
            chains: list[tuple[Arc, ...]] = [(arc,) for arc in self._arcs]
            self.scenarios = ScenarioChoice(model, range(len(model.topology.links)), range(len(model.hops)))
        else:
            chains = _chains(self._arcs, {dest, *sources})
            used = [arc for chain in chains for arc in chain]
            brokers = {broker for server in servers for broker in (server.broker, *server.after)}
            brokers.update(end for arc in used for end in (arc.tail, arc.head))
            self.scenarios = ScenarioChoice(model, {arc.link for arc in used}, brokers)
        self.uplinks = UplinkChoice(model, self.scenarios, any_uplink=any_uplink)
        if dest in model.hub_routed:
            self.uplinks.add(dest, "subscribers")
            for source in sources:
                if source != dest:
                    self.uplinks.add(source, "publishers")
        self.arcs = [self._script_arc(chain) for chain in chains]
        self.brokers = sorted({dest, *sources, *(end for arc in self.arcs for end in (arc.tail, arc.head))})
        #: The numbers of the arcs that leave each broker.
        self.leaving: dict[int, list[int]] = {broker: [] for broker in self.brokers if broker != dest}
        for number, arc in enumerate(self.arcs):
            self.leaving[arc.tail].append(number)

    def _script_arc(self, chain: Sequence[Arc]) -> ScriptArc:
        failed = self.scenarios.any_down([arc.link for arc in chain], [chain[0].tail, *(arc.head for arc in chain)])
        unused = self.uplinks.unused(chain[0])
        down = failed if unused == "false" else disjunction([failed, unused])
        return ScriptArc(
            tail=chain[0].tail,
            head=chain[-1].head,
            cost=sum(arc.cost for arc in chain),
            delay=sum(arc.delay for arc in chain),
            hops=len(chain),
            down=down,
            known_down=down if self._model.topology.heals else unused,
            failed=failed,
        )

    @property
    def least_distances(self) -> list[tuple[int, int]]:
        """Return lower bounds on the distances, which spare the solver from following each detour to its end."""
        if not self.computes:
            return []
        tree = PathTree(self._model, self.dest, is_outward=False)
        distance = {broker: least for broker, (least, _) in tree.normal.items()}
        for arc in self._arcs:
            # The bounds are valid if no arc undercuts them, so they need no trust in the search that found them.
            is_bounded = arc.tail in distance and arc.head in distance
            if distance[self.dest] or (is_bounded and distance[arc.tail] > distance[arc.head] + arc.cost):
                raise InternalError("a distance is not the least one; please report it with the topology file")
        return [(broker, least) for broker, least in distance.items() if broker in self.leaving]

    @property
    def next_hops(self) -> Iterator[NextHop]:
        """Yield the conditions on each pair of neighbours.

        It needs `has_routes`. Each chain is then a single arc, so `arcs` and `_arcs` have the same numbers.
        """
        for broker, numbers in self.leaving.items():
            routes, computed = self.configured[broker], self.computed(broker)
            parallel: dict[int, dict[int, Arc]] = {}
            for number in numbers:
                parallel.setdefault(self._arcs[number].head, {})[number] = self._arcs[number]
            for head, arcs in parallel.items():
                guarded = []
                for number, arc in arcs.items():
                    cheaper = [self.arcs[other].down for other in arcs if arcs[other].cost < arc.cost]
                    guarded.append((number, conjunction(cheaper)))
                yield NextHop(routes.get(head, "false"), computed, guarded)

    @cached_property
    def configured(self) -> dict[int, dict[int, str]]:
        """Return the configured next hops of each broker, with the term that each applies."""
        model, dest = self._model, self.dest
        is_client = dest in model.hub_routed and model.is_edge[dest]
        routes = self._routes_to_edge() if is_client else self._routes_for(dest)
        for broker in self.leaving:
            if model.follows_hubs(broker, dest) and model.is_edge[broker]:
                routes[broker] = self._routes_of_edge(broker)
        return routes

    def computed(self, broker: int) -> str:
        """Return the term that a broker uses a computed next hop, provided that brokers compute any."""
        if self.dest in self._model.hub_routed and self._model.is_edge[broker]:
            return "false"
        return "failure" if self._model.replaces_tables else f"(not {disjunction(self.configured[broker].values())})"

    def _routes_for(self, dest: int) -> dict[int, dict[int, str]]:
        """Return the next hops that the tables of each broker give for a destination."""
        if self._model.has_recovery:
            return self._recovery_routes(dest)
        return {broker: self._static_routes(broker, self._model.static_hops(broker, dest)) for broker in self.leaving}

    def _routes_of_edge(self, edge: int) -> dict[int, str]:
        """Return the next hops of an edge: the destination while a link between two edges works, or else its hub."""
        model = self._model
        direct = model.hops[edge].get(self.dest, []) if model.is_edge[self.dest] else []
        is_apart = conjunction([self.scenarios.arc_down(arc) for arc in direct])
        routes = {hub: conjunction([is_apart, used]) for hub, used in self.uplinks.hubs(edge, "publishers").items()}
        return routes | {self.dest: f"(not {is_apart})"} if direct else routes

    def _routes_to_edge(self) -> dict[int, dict[int, str]]:
        """Return the next hops for an edge: those of the static routes that name it, or else those for its hub."""
        model, edge = self._model, self.dest
        if model.has_recovery and len(model.uplinks(edge, "subscribers")) == 1:
            return self._recovery_routes(edge)
        hubs = self.uplinks.hubs(edge, "subscribers")
        routes_for = {hub: self._routes_for(hub) for hub in hubs}
        routes = {}
        for broker in self.leaving:
            own = self._static_routes(broker, model.edge_hops(broker, edge), name_edge=True)
            conditions = {via: [applies] for via, applies in own.items()}
            for hub, is_used in hubs.items():
                onward = {edge: "true"} if broker == hub else routes_for[hub][broker]
                for via, applies in onward.items():
                    conditions.setdefault(via, []).append(
                        conjunction([f"(not {disjunction(own.values())})", is_used, applies])
                    )
            routes[broker] = {via: disjunction(terms) for via, terms in conditions.items()}
        return routes

    def _static_routes(self, broker: int, next_hops: Sequence[int], *, name_edge: bool = False) -> dict[int, str]:
        """Return the term that each of some static routes applies. A broker takes the first that is in force.

        An uplink that an edge does not use withdraws only the routes that `name_edge`, and not those for its hub.
        """
        model = self._model
        if not next_hops:
            return {}
        if model.replaces_tables:
            return {next_hops[0]: "(not failure)"}
        if not model.withdraws_routes:
            return {next_hops[0]: "true"}
        routes: dict[int, str] = {}
        narrower_withdrawn: list[str] = []
        for via in dict.fromkeys(next_hops):
            links_down = []
            for arc in model.hops[broker].get(via, ()):
                failed = self.scenarios.any_down([arc.link])
                unused = self.uplinks.unused(arc) if name_edge else "false"
                links_down.append(failed if unused == "false" else disjunction([failed, unused]))
            is_down = disjunction(
                [self.scenarios.any_down(brokers=[via]), conjunction(links_down) if links_down else "false"]
            )
            routes[via] = conjunction([*narrower_withdrawn, f"(not {is_down})"])
            narrower_withdrawn.append(is_down)
        return routes

    def _recovery_routes(self, towards: int) -> dict[int, dict[int, str]]:
        """Return the next hops of each broker in the recovery tables, with the term that each applies."""
        overlay = self._model.overlay
        # A delta is a next hop that one colour changes. The normal next hop applies in all other colours.
        colour, dest, location = overlay.keys.split(overlay.delta_key)
        changed: dict[int, dict[int, list[str]]] = {broker: {} for broker in range(overlay.n)}
        for delta in np.flatnonzero(dest == towards).tolist():
            colours = changed[int(location[delta])].setdefault(int(overlay.delta_next[delta]), [])
            colours.append(f"colour_{colour[delta]}")
        routes = {}
        for broker in self.leaving:
            terms = changed[broker]
            is_changed = disjunction([symbol for colours in terms.values() for symbol in colours])
            terms.setdefault(int(overlay.base[towards, broker]), []).append(f"(not {is_changed})")
            routes[broker] = {via: disjunction(conditions) for via, conditions in terms.items()}
        return routes


class BudgetScript(RouteScript):
    """The data of ``budgets.smt2.j2`` for the budgets of one destination."""

    def __init__(
        self,
        model: BudgetModel,
        dest: int,
        served: Sequence[tuple[Budget, Server]],
        *,
        any_uplink: bool = False,
        sources: Container[int] | None = None,
    ) -> None:
        """Take the budgets of some subscribers. `sources` limits the brokers that serve their publishers."""
        subscribers: dict[Budget, list[Server]] = {}
        for budget, server in served:
            subscribers.setdefault(budget, []).append(server)
        publishers = {}
        for budget in subscribers:
            servers = model.servers(budget, "publishers")
            publishers[budget] = [server for server in servers if sources is None or server.broker in sources]
        all_publishers = [server for servers in publishers.values() for server in servers]
        super().__init__(model, dest, all_publishers, [server for _, server in served], any_uplink=any_uplink)
        self.unit = written(model.unit)
        self.has_time = any(budget.measure == "latency" for budget in subscribers)
        # The hop counts also keep configured routes from closing a cycle.
        self.has_hops = self.has_routes or any(budget.measure == "hops" for budget in subscribers)
        self.overruns = [
            Overrun(
                f"over_{budget.measure}_{budget.topic}",
                budget,
                subscribed=[self.scenarios.serves(server) for server in ends],
                routes=list(self._limited_routes(budget, publishers[budget])),
            )
            for budget, ends in subscribers.items()
        ]

    def _limited_routes(self, budget: Budget, publishers: Sequence[Server]) -> Iterator[LimitedRoute]:
        for server in publishers:
            for condition, limit in self.scenarios.limits(budget, server).items():
                room = limit - self._model.start(budget.measure, server.broker)
                # SMT-LIB has no negative literals.
                yield LimitedRoute(condition, server.broker, str(room) if room >= 0 else f"(- {-room})")

    def topic_name(self, budget: Budget) -> str:
        """Return the name of a budget's topic, in a form that is safe in a comment."""
        return ascii(self._model.topology.topics[budget.topic].name)

    def text(self, names: CommentNames | None = None) -> str:
        """Render the script, with comments if `names` is given."""
        return template("smt/budgets.smt2.j2").render(s=self, names=names)


def check_stubs(model: BudgetModel) -> None:
    """Raise `WrongWitness` if a path could lead through a broker that the scripts omit as a stub."""
    for index, broker in enumerate(model.topology.brokers):
        if model.is_stub[index] and broker.transit:
            neighbours = {*model.hops[index], *(arc.tail for arc in model.arcs_into[index])}
            if len(neighbours) > 1:
                raise WrongWitness(f"graph alone takes broker index {index} for a leaf")


def _chains(arcs: Sequence[Arc], ends: Collection[int]) -> list[tuple[Arc, ...]]:
    """Join the arcs that lead through a broker without a choice, and drop those that lead only to a dead end.

    Such a broker has at most two neighbours and no parallel links. It is not one of the `ends` of a route.
    """
    leaving: dict[int, list[Arc]] = defaultdict(list)
    neighbours: dict[int, set[int]] = defaultdict(set)
    for arc in arcs:
        leaving[arc.tail].append(arc)
        neighbours[arc.tail].add(arc.head)
        neighbours[arc.head].add(arc.tail)
    passed = {
        broker
        for broker, adjacent in neighbours.items()
        if broker not in ends
        and len(adjacent) <= 2
        and len({arc.head for arc in leaving[broker]}) == len(leaving[broker])
    }
    chains = []
    for first in arcs:
        if first.tail in passed:
            continue
        chain = [first]
        while chain[-1].head in passed:
            onward = [arc for arc in leaving[chain[-1].head] if arc.head != chain[-1].tail]
            if not onward:
                break
            chain += onward
        if chain[-1].head not in passed and chain[-1].head != first.tail:
            chains.append(tuple(chain))
    return chains


def distance_queries(model: BudgetModel) -> list[BudgetQuery]:
    """Return the queries about the distances of the budgets whose messages always follow shortest paths."""
    budgets = []
    for budget in model.budgets:
        if not any(model.leaves_shortest_paths(server.broker) for server in model.servers(budget, "subscribers")):
            budgets.append(budget)
    return [BudgetQuery(budgets[first : first + _PER_SCRIPT]) for first in range(0, len(budgets), _PER_SCRIPT)]


def path_queries(model: BudgetModel, asked: Collection[Budget]) -> list[BudgetQuery]:
    """Return one query for each destination of the `asked` budgets."""
    queries = []
    for dest, served in model.by_destination.items():
        if budgets := {budget for budget, _ in served if budget in asked}:
            queries.append(BudgetQuery(budgets, dest))
    return queries


class DistanceScript:
    """The data of ``distances.smt2.j2``. The messages of its `budgets` must always follow shortest paths.

    If no arc adds more than 2 ms for each unit of cost, a path of cost 10 takes at most 20 ms. Where a message follows
    a shortest path, a budget of 20 ms therefore holds if no failure raises the distance above 10. The solver need not
    follow any path for that. The test is exact if routing minimises the budget's own measure, and the route stays
    connected.
    """

    def __init__(self, model: BudgetModel, budgets: Collection[Budget]) -> None:
        self._model = model
        self.scenarios = ScenarioChoice(model, range(len(model.topology.links)), range(len(model.hops)))
        self.budgets = budgets
        #: The most that one unit of cost adds to each measure.
        self._rate = {measure: Fraction(*arc) for measure, arc in model.steepest.items()}

    def _arrival(self, broker: int) -> str:
        """Name the distance at which arcs enter a broker. A stub has a second one, so that no path leads through it."""
        return f"into_{broker}" if self._model.is_stub[broker] else f"dist_{broker}"

    @property
    def distances(self) -> list[str]:
        """Return the names of the integers."""
        return sorted(
            {name for broker in range(len(self._model.hops)) for name in (f"dist_{broker}", self._arrival(broker))}
        )

    @property
    def arcs(self) -> Iterator[tuple[str, str, str, int]]:
        """Yield the term that each arc is down, the distances at its ends, and its cost."""
        for arc in self._model.arcs:
            yield self.scenarios.arc_down(arc), f"dist_{arc.tail}", self._arrival(arc.head), arc.cost

    def overruns(self, budget: Budget) -> Iterator[str]:
        """Yield a term for each way in which a route may be too far for a budget."""
        model, rate = self._model, self._rate[budget.measure]
        subscribers = [
            (server.broker, self.scenarios.serves(server)) for server in model.servers(budget, "subscribers")
        ]
        for publisher in model.servers(budget, "publishers"):
            for condition, limit in self.scenarios.limits(budget, publisher).items():
                room = limit - model.start(budget.measure, publisher.broker)
                for dest, serves in subscribers:
                    if room < 0:
                        yield f"(and {condition} {serves})"
                    elif rate and dest != publisher.broker:
                        distance = f"(- dist_{publisher.broker} {self._arrival(dest)})"
                        yield f"(and {condition} {serves} (> {distance} {room // rate}))"


def too_far(
    model: BudgetModel, budgets: Collection[Budget], open_script: Callable[[str], SolverSession]
) -> set[Budget]:
    """Return those of the `budgets` that the distances of their routes do not prove. May raise `GaveUp`."""
    session = open_script(template("smt/distances.smt2.j2").render(s=DistanceScript(model, budgets)))
    return {budget for number, budget in enumerate(budgets) if session.find(f"over_{number}") is not None}
