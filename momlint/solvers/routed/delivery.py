"""Lets an SMT solver derive delivery from the topology, without the graph engine's next hops, failover or reductions.

    first_fault       searches for a lost message, to confirm a proof of delivery
    losing_failures   selects the tolerated failures that break static routes, if they are too many to list
    is_refuted        searches for an uplink that loses a topic's messages or exceeds its budget
    derived_scripts   gives ``momlint render --to smt2`` the scripts for budgets, ties and the other uplinks

For `first_fault`, one script shows that each required route has a path. That settles the destinations whose messages
always take shortest working paths. Each other destination gets a script that derives its next hops, as the scripts of
the budgets do.

The search of the uplinks divides the destinations in the same way. The solver chooses the failure, the route and both
uplinks. Its scripts read only the model's arcs, and share no code with `momlint.prove.routed.uplinks`.

A *route* is a pair of homes: the brokers of a publisher and a subscriber before any failover.

A `Server` is a broker that serves the clients of a home, at once or after a failover. A *term* is SMT-LIB text.
``on_3`` says that the lost message passes broker 3, and ``joined_3`` that a working path leads from there to the
destination.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, Protocol, TypeAlias

from momlint.base.rendering import template
from momlint.model.failures import Failure
from momlint.model.routed.arcs import Elements
from momlint.model.routed.budgets import Budget, BudgetModel, Server, UplinkGoal
from momlint.model.topology.uplinks import needs_each_uplink, required_topics, topics_with_several_uplinks
from momlint.solvers.choose import open_session
from momlint.solvers.routed.budgets import BudgetScript, RouteScript, check_stubs
from momlint.solvers.routed.script_data import CorePaths, ScenarioChoice, conjunction, core_paths, disjunction
from momlint.solvers.routed.scripts import CommentNames
from momlint.solvers.sessions import Every, Some

if TYPE_CHECKING:
    from momlint.model.routed.budgets import Route
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.takeover import Role
    from momlint.solvers.sessions import SolverLimits, SolverSession


#: The home brokers of some publishers, and those of the subscribers that need all their messages.
Demand: TypeAlias = tuple[Sequence[int], Sequence[int]]
#: The homes of the publishers of each subscriber that one destination may serve.
Senders: TypeAlias = Mapping[Server, Set[int]]


def first_fault(model: BudgetModel, standbys: Iterable[Sequence[int]], solver: str, limits: SolverLimits) -> str | None:
    """Describe a counterexample to delivery, or return None if there is none. May raise `GaveUp`.

    The scripts share the resource limit equally.
    """
    check_stubs(model)
    demands = demands_of(model.topology)
    scripts: list[SeparationScript | LossScript] = [SeparationScript(model, demands, standbys)]
    scripts += loss_scripts(model, demands)
    limits = replace(limits, rlimit=max(limits.rlimit // len(scripts), 1))
    for script in scripts:
        session = open_session(solver, script.text(), limits)
        if (solution := session.find()) is not None:
            causes = script.scenarios.failing
            chosen = ", ".join(causes[index] for index in solution.true(causes))
            return f"smt alone finds {script.subject}, with {chosen or 'no failure'}"
    return None


def losing_failures(script: LostRoutesScript, session: SolverSession, replays: Replays) -> Iterator[Failure]:
    """Yield failures until each route that some tolerated failure loses is lost in one of them.

    Raises `GaveUp`, or `ReplayError` if the graph engine does not lose a route that the solver names.

    For one destination, the solver names a failure and a route that it loses although a path works. The graph engine
    replays that route, removes the parts of the failure that the loss does not need, and finds the other routes that
    the rest loses. The solver is then asked about the remaining routes, until it proves that no failure loses one.
    """
    causes = script.scenarios.failing
    remaining = list(script.routes)
    if session.find(Some([script.symbol(route) for route in remaining])) is None:
        return
    # A loss on momlint's own next hops is an error, so it goes before one that needs another tie.
    for replay, assumed in ((replays.own_ties, ["own_ties"]), (replays.any_tie, [])):
        while remaining:
            symbols = [script.symbol(route) for route in remaining]
            solution = session.find(Every([Some(symbols), *assumed]))
            if solution is None:
                break
            route = remaining[solution.true(symbols)[0]]
            failure = replay.smallest(route, [script.scenarios.stops[causes[index]] for index in solution.true(causes)])
            yield failure
            lost = replay.lost(remaining, failure)
            remaining = [other for other in remaining if other not in lost]


def is_refuted(model: BudgetModel, query: UplinkQuery, solver: str, limits: SolverLimits) -> bool:
    """Return whether the solver finds a counterexample. May raise `GaveUp`."""
    return any(open_session(solver, script, limits).find() is not None for script in _scripts(model, query))


def derived_scripts(model: BudgetModel, dests: Container[int]) -> Iterator[str]:
    """Yield the scripts for the messages to some brokers. Each is satisfiable only if a requirement does not hold."""
    topology = model.topology
    names = CommentNames([broker.id for broker in topology.brokers])
    has_uplink_choice = needs_each_uplink(topology)
    if has_uplink_choice or (model.computes_routes and not model.replaces_tables):
        yield from (script.text(names) for script in loss_scripts(model, demands_of(topology)) if script.dest in dests)
    for dest, served in model.by_destination.items():
        if dest in dests:
            yield BudgetScript(model, dest, served, any_uplink=True).text(names)
    if not has_uplink_choice:
        return
    topics = topics_with_several_uplinks(topology)
    goals = [UplinkGoal(topic) for topic in topics]
    goals += (UplinkGoal(budget.topic, budget) for budget in model.budgets if budget.topic in topics)
    for query, (goal, *_) in queries_of(model, goals).items():
        script = UplinkScript(model, query, dests)
        if script.ends:
            yield script.text(names, required_topics(topology)[goal.topic].name)


class LossScript(RouteScript):
    """The data of ``losses.smt2.j2``."""

    def __init__(self, model: BudgetModel, dest: int, senders: Senders, sources: Container[int] | None = None) -> None:
        """Take the routes to some subscribers. `sources` limits the brokers that serve their publishers."""
        publishers = {}
        for subscriber, homes in senders.items():
            servers = model.servers_of(sorted(homes), "publishers")
            publishers[subscriber] = [server for server in servers if sources is None or server.broker in sources]
        all_publishers = [server for servers in publishers.values() for server in servers]
        super().__init__(model, dest, all_publishers, list(senders), any_uplink=True)
        self.subject = f"a lost message for broker index {dest}"
        #: Whether a failure may exempt a route that has no path. `SeparationScript` decides all such routes.
        self.may_exempt = model.topology.colours_declared or bool(model.topology.unprotected) or sources is not None
        serves = self.scenarios.serves
        losses = []
        for subscriber, servers in publishers.items():
            starts = [
                conjunction([serves(server), f"on_{server.broker}", f"joined_{server.broker}"]) for server in servers
            ]
            losses.append(conjunction([serves(subscriber), disjunction(starts)]))
        self.lost = disjunction(losses)

    def drops(self, broker: int) -> str:
        """Return the term that a broker has no next hop, or chooses one that no working link leads to."""
        routes = self.configured[broker]
        computed = self.computed(broker) if self.computes else "false"
        terms = [f"(not {disjunction([*routes.values(), computed])})", conjunction([computed, f"apart_{broker}"])]
        for via, applies in routes.items():
            terms.append(conjunction([applies, self._hop_down(broker, via)]))
        if self.computes and not self._model.topology.heals:
            for number in self.leaving[broker]:
                terms.append(conjunction([computed, f"short_{number}", self._hop_down(broker, self.arcs[number].head)]))
        return disjunction(terms)

    def _hop_down(self, broker: int, next_hop: int) -> str:
        return conjunction(
            [self.arcs[number].down for number in self.leaving[broker] if self.arcs[number].head == next_hop]
        )

    def text(self, names: CommentNames | None = None) -> str:
        """Render the script, with comments if `names` is given."""
        return template("smt/losses.smt2.j2").render(s=self, names=names)


class LostRoutesScript(LossScript):
    """The data of ``lost_routes.smt2.j2``. With `only_loops`, only a loop is a loss, and it needs no path."""

    def __init__(self, model: BudgetModel, dest: int, senders: Senders, *, only_loops: bool) -> None:
        super().__init__(model, dest, senders)
        self.only_loops = only_loops
        self.may_exempt = not only_loops
        serves = self.scenarios.serves
        terms: dict[Route, list[str]] = defaultdict(list)
        for subscriber, homes in senders.items():
            for publisher in model.servers_of(sorted(homes), "publishers"):
                parts = [serves(subscriber), serves(publisher), f"on_{publisher.broker}", f"joined_{publisher.broker}"]
                terms[publisher.home, subscriber.home].append(conjunction(parts))
        #: The term that each route is lost.
        self.routes = {route: disjunction(alternatives) for route, alternatives in terms.items()}

    @staticmethod
    def symbol(route: Route) -> str:
        """Name the Boolean that says that a route is lost."""
        return f"lost_{route[0]}_{route[1]}"

    @property
    def in_order_of_ties(self) -> list[list[int]]:
        """Return the numbers of the arcs that leave each broker, with the preferred next hops first."""
        return [sorted(numbers, key=lambda number: self.arcs[number].head) for numbers in self.leaving.values()]

    def drops(self, broker: int) -> str:
        """Return the term that a path ends at a broker. A route to the broker itself is a loop that has no arc."""
        if self.only_loops:
            return self.configured[broker].get(broker, "false")
        return super().drops(broker)

    def text(self, names: CommentNames | None = None) -> str:
        """Render the script."""
        return template("smt/lost_routes.smt2.j2").render(s=self, names=names)


class RouteReplay(Protocol):
    """The graph engine's replay of the routes to one destination."""

    def smallest(self, route: Route, parts: Sequence[Failure]) -> Failure:
        """Return the failure of those `parts` that the loss of a route needs. Raises `ReplayError` if it arrives."""
        ...

    def lost(self, routes: Iterable[Route], failure: Failure) -> set[Route]:
        """Return those of some routes that a failure loses."""
        ...


class Replays(NamedTuple):
    """The replay on momlint's own next hops, and the one on all equally short paths."""

    own_ties: RouteReplay
    any_tie: RouteReplay


class ScriptEnd(NamedTuple):
    """A broker at a hub, with the term that it serves clients there. The step between the two adds `length`."""

    broker: int
    hub: int
    works: str
    length: int
    has_choice: bool


class UplinkQuery(NamedTuple):
    """The homes of a topic's clients, and a budget under the first topic with those homes. None asks for a loss."""

    publishers: tuple[int, ...]
    subscribers: tuple[int, ...]
    budget: Budget | None


class UplinkScript:
    """The data of ``uplinks.smt2.j2``, for the destinations among `dests` whose messages take shortest paths."""

    def __init__(self, model: BudgetModel, query: UplinkQuery, dests: Container[int] | None = None) -> None:
        self._model = model
        self.budget = query.budget
        self._is_hub = is_hub = [broker.transit for broker in model.topology.brokers]
        self.scenarios = ScenarioChoice(model, range(len(model.topology.links)), range(len(is_hub)))
        self.hubs = [broker for broker in range(len(is_hub)) if is_hub[broker]]
        self.leaving = {
            hub: [arc for head, arcs in model.hops[hub].items() if is_hub[head] for arc in arcs] for hub in self.hubs
        }
        self.direct = [arc for arc in model.arcs if not is_hub[arc.tail] and not is_hub[arc.head]]
        self.starts = list(self._ends(query.publishers, "publishers"))
        self.ends = [end for end in self._ends(query.subscribers, "subscribers") if end.broker not in model.hub_routed]
        if dests is not None:
            self.ends = [end for end in self.ends if end.broker in dests]

    def _ends(self, homes: Sequence[int], role: Role) -> Iterator[ScriptEnd]:
        model = self._model
        measure = "hops" if self.budget is None else self.budget.measure
        for server in model.servers_of(homes, role):
            broker, serves = server.broker, self.scenarios.serves(server)
            if role == "publishers":
                start = model.start(measure, broker)
                steps = [(arc.head, arc) for arcs in model.hops[broker].values() for arc in arcs]
            else:
                start, steps = 0, [(arc.tail, arc) for arc in model.arcs_into[broker]]
            if self._is_hub[broker]:
                yield ScriptEnd(broker, broker, serves, start, has_choice=False)
                continue
            uplinks = [(hub, arc) for hub, arc in steps if self._is_hub[hub]]
            for hub, arc in uplinks:
                works = conjunction([serves, f"(not {self.scenarios.arc_down(arc)})"])
                yield ScriptEnd(broker, hub, works, start + arc.length(measure), has_choice=len(uplinks) > 1)

    def text(self, names: CommentNames | None = None, topic: str = "") -> str:
        """Render the script, with comments about a `topic` if `names` is given."""
        return template("smt/uplinks.smt2.j2").render(
            s=self, names=names, topic=ascii(topic), brokers=range(len(self._is_hub))
        )


def queries_of(model: BudgetModel, goals: Sequence[UplinkGoal]) -> dict[UplinkQuery, list[UplinkGoal]]:
    """Return the distinct queries, each with the goals that it decides."""
    topics = required_topics(model.topology)
    queries: dict[UplinkQuery, list[UplinkGoal]] = {}
    first_topics: dict[tuple[Sequence[int], Sequence[int]], int] = {}
    for goal in goals:
        topic = topics[goal.topic]
        first = first_topics.setdefault((topic.publishers, topic.subscribers), goal.topic)
        budget = None if goal.budget is None else goal.budget._replace(topic=first)
        queries.setdefault(UplinkQuery(topic.publishers, topic.subscribers, budget), []).append(goal)
    return queries


def _scripts(model: BudgetModel, query: UplinkQuery) -> Iterator[str]:
    """Yield one script for the destinations on shortest paths, and one for each other that has a choice of uplinks."""
    subscribers_at: dict[int, list[Server]] = {}
    for server in model.servers_of(query.subscribers, "subscribers"):
        subscribers_at.setdefault(server.broker, []).append(server)
    if not subscribers_at.keys() <= model.hub_routed:
        yield UplinkScript(model, query).text()
    publishers = {server.broker for server in model.servers_of(query.publishers, "publishers")}
    for dest in sorted(model.hub_routed.intersection(subscribers_at)):
        sources = {source for source in publishers if model.has_uplink_choice(source, dest)}
        if not sources:
            continue
        if query.budget is None:
            yield LossScript(
                model, dest, dict.fromkeys(subscribers_at[dest], frozenset(query.publishers)), sources
            ).text()
        else:
            served = [(query.budget, server) for server in subscribers_at[dest]]
            yield BudgetScript(model, dest, served, any_uplink=True, sources=sources).text()


def demands_of(topology: Topology) -> list[Demand]:
    """Return the distinct demands of the topics. Without topics, each broker must reach all others."""
    if not topology.topics:
        brokers = range(len(topology.brokers))
        return [(brokers, brokers)]
    return list(dict.fromkeys((tuple(topic.publishers), tuple(topic.subscribers)) for topic in topology.topics))


class SeparationScript:
    """The data of ``separations.smt2.j2``. Each of the `standbys` lists brokers that must not all fail together."""

    subject = "a route without a path or a failover target"

    def __init__(self, model: BudgetModel, demands: Iterable[Demand], standbys: Iterable[Sequence[int]]) -> None:
        topology = model.topology
        self.brokers = range(len(topology.brokers))
        self.scenarios = scenarios = ScenarioChoice(model, range(len(topology.links)), self.brokers)
        #: For each arc: the term that its tail may send the message, the term that it is down, and its head.
        self.arcs: list[tuple[str, str, int]] = []
        for arc in model.arcs:
            sends = f"reached_{arc.tail}" if topology.brokers[arc.tail].transit else f"from_{arc.tail}"
            self.arcs.append((sends, scenarios.arc_down(arc), arc.head))
        self._untolerated = _untolerated_colours(topology) if topology.unprotected else []
        arcs = [(arc.tail, arc.head, scenarios.arc_down(arc)) for arc in model.arcs] if topology.unprotected else []
        self.core_paths = core_paths(arcs, [broker.transit for broker in topology.brokers], topology.unprotected)
        self.faults = [self._separated(model, demand) for demand in demands]
        for brokers in standbys:
            self.faults.append(conjunction([scenarios.any_down(brokers=[broker]) for broker in brokers]))

    def _separated(self, model: BudgetModel, demand: Demand) -> str:
        """Return the term that a route lacks a path and is not exempt. A colour exempts no route that has moved."""
        publishers, subscribers = demand
        starts, misses = {}, {}
        for server in model.servers_of(publishers, "publishers"):
            starts[server] = conjunction([self.scenarios.serves(server), f"from_{server.broker}"])
        for server in model.servers_of(subscribers, "subscribers"):
            misses[server] = conjunction([self.scenarios.serves(server), f"(not reached_{server.broker})"])
        moved = [term for server, term in (*starts.items(), *misses.items()) if server.after]
        needs_path = disjunction(["(not failure)", *self.scenarios.cases, *moved])
        is_separated = conjunction([disjunction(starts.values()), disjunction(misses.values()), needs_path])
        unprotected = model.topology.unprotected
        if not unprotected:
            return is_separated
        outward, inward = self.core_paths
        is_joined = conjunction([_any_joined(starts, outward, unprotected), _any_joined(misses, inward, unprotected)])
        return conjunction([is_separated, disjunction([is_joined, "(not failure)", *self._untolerated])])

    def text(self) -> str:
        """Render the script."""
        return template("smt/separations.smt2.j2").render(s=self)


def _any_joined(terms: Mapping[Server, str], paths: CorePaths, unprotected: frozenset[int]) -> str:
    """Return the disjunction of the terms of some ends. An unprotected end counts only if it reaches the core."""
    joined = []
    for server, term in terms.items():
        joined.append(conjunction([term, paths.joined(server.broker)]) if server.home in unprotected else term)
    return disjunction(joined)


def _untolerated_colours(topology: Topology) -> list[str]:
    """Return the selectors of the colours that ``tolerate`` does not cover."""
    assert topology.tolerate is not None
    elements, selectors = Elements.of(topology), []
    for index, colour in enumerate(topology.colours):
        if not elements.promises(topology.tolerate, colour.failed_links, colour.failed_brokers):
            selectors.append(f"colour_{index}")
    return selectors


def senders_by_destination(model: BudgetModel, demands: Iterable[Demand]) -> dict[int, Senders]:
    """Return the routes to each destination whose messages may leave the shortest working paths, in order."""
    senders: dict[int, dict[Server, set[int]]] = defaultdict(dict)
    for publishers, subscribers in demands:
        for server in model.servers_of(subscribers, "subscribers"):
            if publishers and model.leaves_shortest_paths(server.broker):
                senders[server.broker].setdefault(server, set()).update(publishers)
    return {dest: senders[dest] for dest in sorted(senders)}


def loss_scripts(model: BudgetModel, demands: Iterable[Demand]) -> Iterator[LossScript]:
    """Yield a script for each of `senders_by_destination`."""
    for dest, senders in senders_by_destination(model, demands).items():
        yield LossScript(model, dest, senders)
