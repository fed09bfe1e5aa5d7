"""Asks a solver for the first tolerated failure under which a goal holds, such as the loss of a message.

`ToleranceQuery` holds the graphs that `momlint.prove.bridged.failures` builds, and renders them as a script.
`FailureSearch` then lists the failures that satisfy it. A budget is the limit that ``tolerate`` sets for one kind of
unit: connections (0), brokers (1) or groups (2).

The solver also makes the `Picks` of each ``choice``. Suppose that ``desk`` gives each job to ``left`` or ``right``. The
graph of the job has a hop for each of the two links. A *decision* node precedes them, and a *gate* between that node
and each hop passes the job only if the solver has picked that link:

    desk ──▶ decision ──▶ gate ──▶ hop to left
                      └─▶ gate ──▶ hop to right

The solver must pick a link that works. It may pick one whose filters or loop prevention then stop the job, as a broker
does. Further picks only deliver more, so the query need not forbid them. Copies that can take the same hops share a
decision, because the worst pick for one of them is also the worst for the others.

A *unit* is a connection, a broker or a group that can fail. A *condition* is an SMT-LIB literal over the failed units
(see `momlint.solvers.bridged.failures`). A *witness* is a failure that satisfies the query.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain, product
from typing import NamedTuple, TypeAlias

from momlint.base.components import strong_components
from momlint.base.errors import TooLarge
from momlint.base.rendering import template
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.scenarios import FailureUnit, Scenario, may_fail
from momlint.model.topology.tolerated import ToleratedCase
from momlint.solvers.bridged.failures import ALWAYS, Condition, FailureModel, negated
from momlint.solvers.bridged.flow import Nodes, TimeBudget, UnrolledHop
from momlint.solvers.sessions import Every, Formula, No, SolverModel, SolverSession, Some

#: The most pairs of a copy and a link of a choice in one graph.
_MAX_PAIRS = 100_000

#: The most nodes of one graph that the query keeps off the cycles of a path, and the candidates tried for each.
_MAX_FEEDBACK, _MAX_CANDIDATES = 8, 128
#: The numbers of failed connections, brokers that count once, groups, and members of the other brokers.
_Counts: TypeAlias = tuple[int, int, int, int]
#: The nodes that pass a message on only if a broker picks them, each with the condition that it does.
Gates: TypeAlias = tuple[tuple[int, Condition], ...]


@dataclass(frozen=True)
class ConditionalGraph:
    """The hops of a message in all failures. A node passes the message on under its condition in `enabled`.

    `sources` lists the predecessors of each node. The first `origins` nodes have none.
    """

    sources: tuple[Nodes, ...]
    enabled: tuple[Condition, ...]
    origins: int

    @cached_property
    def successors(self) -> dict[int, list[int]]:
        """Return the nodes that follow each node."""
        successors: dict[int, list[int]] = {node: [] for node in range(len(self.sources))}
        for node, sources in enumerate(self.sources):
            for source in sources:
                successors[source].append(node)
        return successors

    @cached_property
    def cyclic(self) -> dict[int, list[int]]:
        """Return the part of `successors` that is on cycles."""
        return _cyclic(self.successors)

    @cached_property
    def feedback(self) -> list[int]:
        """Return few nodes that are on all the cycles, or on as many as possible.

        A separate cycle could join the encoding of a path, because each of its nodes has a predecessor. The script
        rules out the cycles through these nodes.
        """
        chosen: list[int] = []
        left = self.cyclic
        while left and len(chosen) < _MAX_FEEDBACK:
            remainders = {node: _cyclic(left, without=node) for node in _short_cycle(left)[:_MAX_CANDIDATES]}
            chosen.append(min(remainders, key=lambda node: len(remainders[node])))
            left = remainders[chosen[-1]]
        return chosen


class GoalRoutes(NamedTuple):
    """The routes that decide a goal. The field of `DeliveryQuery` that holds them specifies how: lost, reached or late.

    A route leads from one of the `origins` to one of the `targets`. A target has the condition that a client is there,
    and the nodes that deliver to it.
    """

    goal: str
    origins: Nodes
    targets: tuple[tuple[Condition, Nodes], ...]


class DeliveryQuery(NamedTuple):
    """The routes in a graph that can be `lost`, `reached` or `late`. Late ones cross more than `hops` of `counted`.

    Each of the `stations` has the nodes of one broker. A goal in `detours` holds if its path visits one twice.
    `races` has the nodes at each place where copies race, and `droppable` those that must come first to be accepted.
    The earliest copy on a `slow` route exceeds the time `budget`. A message is sure to pass only the `gates` that the
    solver picks, but it may pass any (see `Picks`).
    """

    graph: ConditionalGraph
    lost: tuple[GoalRoutes, ...] = ()
    reached: tuple[GoalRoutes, ...] = ()
    late: tuple[GoalRoutes, ...] = ()
    #: The nodes that may cross links, each with their number.
    counted: frozenset[tuple[int, int]] = frozenset()
    hops: int = 0
    detours: tuple[GoalRoutes, ...] = ()
    stations: tuple[Nodes, ...] = ()
    races: tuple[Nodes, ...] = ()
    droppable: frozenset[int] = frozenset()
    slow: tuple[GoalRoutes, ...] = ()
    budget: TimeBudget | None = None
    gates: Gates = ()


class Readers(NamedTuple):
    """Some nodes, and the keys of the entries whose subscribers may get the copies there."""

    nodes: Nodes
    entries: frozenset[str]


class DuplicateGraph(NamedTuple):
    """A graph in which to find loops and duplicates. `sinks` are the nodes at which a second copy counts.

    `connections` pairs the number of a connection with its nodes.
    """

    graph: ConditionalGraph
    sinks: Nodes
    connections: tuple[tuple[int, Nodes], ...]
    #: The edges to a sink from a node after which a copy can return to that sink only in a loop, which does not count.
    stops: tuple[tuple[int, int], ...] = ()
    #: The entries that refuse a second copy at the sinks, and those that a loop floods if it leads to their nodes.
    refusing: tuple[Readers, ...] = ()
    reading: tuple[Readers, ...] = ()

    def parting(self) -> list[tuple[int, int]]:
        """Return the edges after which a path shares no sink with one that leaves the node over another edge."""
        return sorted({*_exclusive_edges(self.graph.successors, self.sinks), *self.stops})

    def meeting(self) -> list[tuple[int, int]]:
        """Return the same as `parting` for the reversed graph and its origins."""
        return _exclusive_edges(dict(enumerate(self.graph.sources)), range(self.graph.origins))


@dataclass
class ToleranceQuery:
    """Asks whether a tolerated failure meets one of the `goals` in `deliveries`, or has a new fault in `copies`."""

    model: FailureModel
    deliveries: list[DeliveryQuery] = field(default_factory=list)
    copies: list[DuplicateGraph] = field(default_factory=list)
    #: The condition that a goal needs, by its name. A goal without routes needs nothing else.
    goals: dict[str, Condition] = field(default_factory=dict)
    #: The condition that loops and duplicates need.
    faults_need: Condition = ALWAYS
    #: The number of each connection.
    connections: dict[str, int] = field(default_factory=dict)

    def entry_groups(self) -> dict[frozenset[str], int]:
        """Number each set of entries that some nodes of `copies` have."""
        groups = (readers.entries for graph in self.copies for readers in (*graph.refusing, *graph.reading))
        return {entries: number for number, entries in enumerate(dict.fromkeys(groups))}

    def facts_of(self, known: Faults) -> Iterator[str]:
        """Yield the names of the variables that mark some known faults, so that the solver finds only new ones."""
        for connection, number in self.connections.items():
            if connection in known.looping:
                yield f"looping{number}"
            if connection in known.looping or connection in known.duplicating:
                yield f"known{number}"
        for entries, number in self.entry_groups().items():
            if entries <= known.endless_entries:
                yield f"flooded{number}"
            if entries <= known.duplicated_entries:
                yield f"duplicated{number}"

    def script(self) -> str:
        """Return the SMT-LIB script.

        ``lost2_0`` is the Boolean of the first lost route in `deliveries[2]`. A goal needs one of its routes.
        """
        reasons: dict[str, list[str]] = {}
        for number, delivery in enumerate(self.deliveries):
            kinds = {
                "lost": delivery.lost,
                "reached": delivery.reached,
                "late": delivery.late,
                "slow": delivery.slow,
                "detour": delivery.detours,
            }
            for kind, routes in kinds.items():
                for position, route in enumerate(routes):
                    reasons.setdefault(route.goal, []).append(f"{kind}{number}_{position}")
        variables = self.model.variables
        budgets = [([variables[unit] for unit in budget.units], budget.limit) for budget in self.model.budgets]
        alternatives = [_limits_of(self.model, case) for case in self.model.alternatives]
        return template("smt/relay_tolerance.smt2.j2").render(
            vars(self),
            conditions=self.model.conditions,
            budgets=budgets,
            ways=reasons,
            alternatives=alternatives,
            entry_groups=self.entry_groups(),
        )


class FailureWitness(NamedTuple):
    """A tolerated failure, and the names of some goals that hold under it. See `goals_under` if there are none."""

    scenario: Scenario
    goals: list[str]


class FailureSearch:
    """Finds the failures that satisfy a query, in the order of `momlint.model.bridged.scenarios.tolerated`.

    The caller may add constraints to `session` between two witnesses. Methods raise `GaveUp`.
    """

    def __init__(self, query: ToleranceQuery, open_session: Callable[[str], SolverSession]) -> None:
        self.session = open_session(query.script())
        self._model = query.model
        self._goals = [*query.goals]
        #: The number of brokers that count as one failure. They come first in the budget of the brokers.
        self._singles = sum(unit.size == 1 for unit in query.model.budgets[1].units)
        #: The variables of each budget's units. A unit appears once for each failure that it counts as.
        self._names = [[query.model.variables[unit] for unit in budget.units] for budget in query.model.budgets]

    def witnesses(self) -> Iterator[FailureWitness]:
        """Yield each failure that still satisfies the query when its turn comes."""
        if self.session.find() is None:
            return
        for counts in self._all_counts():
            witness = self._first(counts)
            while witness is not None:
                yield witness
                self.exclude(witness.scenario)
                witness = self._neighbour(witness, counts)
                if witness is None:
                    if self.session.find() is None:
                        return
                    witness = self._first(counts)

    def exclude(self, scenario: Scenario) -> None:
        """Rule out one failure. Those that include it remain."""
        failed = {self._model.variables[unit] for unit in scenario.failed}
        others = [name for name in self._model.variables.values() if name not in failed]
        self.session.require(Some([*map(No, sorted(failed)), *others]))

    def _neighbour(self, witness: FailureWitness, counts: _Counts) -> FailureWitness | None:
        """Return the failure of the next unit after a single failure, if it is a witness too.

        One mistake in an entry for many leaves gives a long run of such witnesses, which then need no binary search.
        """
        *singles, members = counts
        if sum(singles) != 1 or members:
            return None
        budget = singles.index(1)
        position = self._names[budget].index(self._model.variables[witness.scenario.failed[0]]) + 1
        if position == len(self._names[budget]):
            return None
        # Reading the goals from the model would take several times as long as this query.
        if self.session.find(Every([*self._with_counts(counts), self._names[budget][position]])) is None:
            return None
        return FailureWitness(Scenario(self._model.net, (self._model.budgets[budget].units[position],)), [])

    def holds(self, goal: str, scenario: Scenario) -> bool:
        """Return whether a goal can hold under a failure."""
        return self.session.find(Every([goal, *self._literals(scenario)])) is not None

    def goals_under(self, scenario: Scenario) -> list[str]:
        """Return the names of some goals that hold under a failure."""
        model = self.session.find(Every(self._literals(scenario)))
        return [] if model is None else [self._goals[number] for number in model.true(self._goals)]

    def _literals(self, scenario: Scenario) -> list[Formula]:
        return [name if unit in scenario.failed else No(name) for unit, name in self._model.variables.items()]

    def _all_counts(self) -> Iterator[_Counts]:
        """Yield the tolerated numbers of failures, fewest first."""
        limits = (range(budget.limit + 1) for budget in self._model.budgets)
        merged = len(self._names[1]) - self._singles
        for links, brokers, groups in sorted(filter(any, product(*limits)), key=sum):
            for members in range(min(brokers, merged) + 1):
                yield links, brokers - members, groups, members

    def _first(self, counts: _Counts) -> FailureWitness | None:
        """Return the first witness with the given numbers of failures.

        A binary search finds the earliest unit that can be the first to fail, then the second, and so on.
        """
        links, singles, groups, members = counts
        # `fixed` holds the constraints so far. It starts with the number of failures in each budget.
        fixed = self._with_counts(counts)
        model = self.session.find(Every(fixed))
        if model is None:
            return None
        positions, goals = self._read(model)
        # The failures to fix in turn, as a budget and their ranks among the failures of that budget.
        ranks = [(0, range(links)), (1, range(singles)), (2, range(groups)), (1, range(singles, singles + members))]
        failed: dict[FailureUnit, None] = {}
        for budget, rank in ((budget, rank) for budget, budget_ranks in ranks for rank in budget_ranks):
            # `positions` comes from the latest model, so it is an upper bound. `lowest` is the lower one.
            lowest = positions[budget][rank - 1] + 1 if rank else 0
            while lowest < positions[budget][rank]:
                middle = (lowest + positions[budget][rank] - 1) // 2
                model = self.session.find(Every([*fixed, _at_least(budget, middle + 1, rank + 1)]))
                if model is None:
                    lowest = middle + 1
                else:
                    positions, goals = self._read(model)
            fixed += [self._names[budget][lowest], No(_at_least(budget, lowest, rank + 1))]
            failed[self._model.budgets[budget].units[lowest]] = None
        return FailureWitness(Scenario(self._model.net, tuple(failed)), goals)

    def _with_counts(self, counts: _Counts) -> list[Formula]:
        """Return the constraints that fix the numbers of failures."""
        links, singles, groups, members = counts
        fixed = [*self._exactly(1, self._singles, singles)]
        for budget, count in enumerate((links, singles + members, groups)):
            fixed += self._exactly(budget, len(self._names[budget]), count)
        return fixed

    def _read(self, model: SolverModel) -> tuple[list[list[int]], list[str]]:
        """Return the positions of the failed units in each budget, and the goals that hold."""
        return [model.true(names) for names in self._names], [self._goals[number] for number in model.true(self._goals)]

    def _exactly(self, budget: int, length: int, count: int) -> Iterable[Formula]:
        return _at_least(budget, length, count), No(_at_least(budget, length, count + 1))


class _Group(NamedTuple):
    """A choice: the broker that makes it, and the name of its group."""

    broker: int
    name: str


class Picks:
    """Adds the choices to the graphs of one model.

    A model of the query needs only one goal, so all graphs can share their variables.
    """

    def __init__(self, model: FailureModel) -> None:
        self._model = model
        self._picked: dict[tuple[_Group, Nodes, int], dict[int, Condition]] = {}

    def gated(
        self, union: BridgedNetwork, graph: ConditionalGraph, hops: Mapping[int, UnrolledHop]
    ) -> tuple[ConditionalGraph, Gates]:
        """Return a graph with its decisions and gates after the other nodes, and the gates. Raises `TooLarge`."""
        hops_by_group: dict[_Group, list[int]] = defaultdict(list)
        for node, hop in hops.items():
            arc = union.arcs[hop.step.arc]
            if arc.choice is not None:
                hops_by_group[_Group(arc.tail, arc.choice.group)].append(node)
        if not hops_by_group:
            return graph, ()
        sources = list(graph.sources)
        gates = []
        for group, nodes in hops_by_group.items():
            for node in nodes:
                sources[node] = ()
            for number, (onward, senders) in enumerate(_decisions(graph, hops, nodes).items()):
                picked = self._picked_arcs(union, group, number)
                decision = len(sources)
                sources.append(tuple(senders))
                for node in onward:
                    gate = len(sources)
                    sources.append((decision,))
                    sources[node] += (gate,)
                    gates.append((gate, picked[hops[node].step.arc]))
        enabled = graph.enabled + (ALWAYS,) * (len(sources) - len(graph.sources))
        return ConditionalGraph(tuple(sources), enabled, graph.origins), tuple(gates)

    def _picked_arcs(self, union: BridgedNetwork, group: _Group, decision: int) -> dict[int, Condition]:
        """Return the condition that one decision of a group picks each of its arcs.

        One clause makes the solver pick a working arc, unless none works or an optional one lets the broker drop the
        message.
        """
        choices = {}
        for arc in union.outs[group.broker]:
            choice = union.arcs[arc].choice
            if choice is not None and choice.group == group.name:
                choices[arc] = choice
        key = group, tuple(choices), decision
        if key in self._picked:
            return self._picked[key]

        # The proof of delivery assumes that a fallback takes no message from a working link.
        conditions, in_use = self._model.conditions, self._model.in_use
        has_ordinary = conditions.some(in_use(arc) for arc in choices if not choices[arc].fallback)
        is_candidate = {}
        arcs_by_alternative = defaultdict(list)
        for arc, choice in choices.items():
            is_candidate[arc] = conditions.every((in_use(arc), negated(has_ordinary) if choice.fallback else ALWAYS))
            arcs_by_alternative[choice.alternative].append(arc)

        picked = {}
        for arcs in arcs_by_alternative.values():
            is_chosen = conditions.variable()
            for arc in arcs:
                picked[arc] = conditions.every((is_chosen, is_candidate[arc]))
        may_drop = conditions.some(is_candidate[arc] for arc in choices if choices[arc].optional)
        conditions.clauses.append((negated(conditions.some(is_candidate.values())), may_drop, *picked.values()))
        self._picked[key] = picked
        return picked


def _decisions(graph: ConditionalGraph, hops: Mapping[int, UnrolledHop], nodes: list[int]) -> dict[Nodes, list[int]]:
    """Group the origins and hops that precede some `nodes` by the nodes that they precede. Raises `TooLarge`."""
    onward: dict[int, list[int]] = defaultdict(list)
    pairs = 0
    for node in nodes:
        for sender in _senders(graph, hops, node):
            onward[sender].append(node)
            pairs += 1
        if pairs > _MAX_PAIRS:
            raise TooLarge
    decisions: dict[Nodes, list[int]] = defaultdict(list)
    for sender, following in onward.items():
        decisions[tuple(following)].append(sender)
    return decisions


def _senders(graph: ConditionalGraph, hops: Mapping[int, UnrolledHop], node: int) -> Iterator[int]:
    """Yield the origins and hops that precede a node. Any other node only bundles several of them."""
    for source in graph.sources[node]:
        if source < graph.origins or source in hops:
            yield source
        else:
            yield from _senders(graph, hops, source)


def _cyclic(successors: Mapping[int, Sequence[int]], without: int | None = None) -> dict[int, list[int]]:
    """Return the edges that are on cycles, without those of one node."""
    edges = {**successors, without: ()} if without is not None else successors
    cyclic = {}
    for component in map(set, strong_components(edges, edges)):
        for node in sorted(component):
            if inside := [after for after in edges[node] if after in component]:
                cyclic[node] = inside
    return cyclic


def _short_cycle(cyclic: Mapping[int, Sequence[int]]) -> list[int]:
    """Return the nodes of a shortest cycle through the first node."""
    first = next(iter(cyclic))
    before = {first: first}
    waiting = [first]
    for node in waiting:
        if first in cyclic[node]:
            break
        waiting += [after for after in cyclic[node] if after not in before]
        before.update((after, node) for after in cyclic[node] if after not in before)
    cycle = [node]
    while cycle[-1] != first:
        cycle.append(before[cycle[-1]])
    return cycle


def merged(deliveries: Iterable[DeliveryQuery]) -> list[DeliveryQuery]:
    """Join the routes of the topics that flow alike, so that the query has each graph once."""
    groups: dict[DeliveryQuery, list[DeliveryQuery]] = defaultdict(list)
    for delivery in deliveries:
        groups[delivery._replace(lost=(), reached=(), late=(), slow=(), detours=())].append(delivery)
    return [
        shared._replace(
            lost=_distinct(delivery.lost for delivery in group),
            reached=_distinct(delivery.reached for delivery in group),
            late=_distinct(delivery.late for delivery in group),
            slow=_distinct(delivery.slow for delivery in group),
            detours=_distinct(delivery.detours for delivery in group),
        )
        for shared, group in groups.items()
    ]


def _distinct(routes: Iterable[Iterable[GoalRoutes]]) -> tuple[GoalRoutes, ...]:
    return tuple(dict.fromkeys(chain.from_iterable(routes)))


def distinct_copies(copies: Iterable[DuplicateGraph]) -> list[DuplicateGraph]:
    """Join the entries of the topics that flow alike, so that the query has each graph once."""
    groups: dict[DuplicateGraph, list[DuplicateGraph]] = defaultdict(list)
    for graph in copies:
        groups[graph._replace(refusing=(), reading=())].append(graph)
    return [
        shared._replace(
            refusing=_by_entries(readers for graph in group for readers in graph.refusing),
            reading=_by_entries(readers for graph in group for readers in graph.reading),
        )
        for shared, group in groups.items()
    ]


def _by_entries(all_readers: Iterable[Readers]) -> tuple[Readers, ...]:
    """Join the entries that read the same nodes, and then the nodes that have the same entries."""
    entries_at: dict[Nodes, set[str]] = defaultdict(set)
    for nodes, entries in all_readers:
        entries_at[nodes] |= entries
    nodes_of: dict[frozenset[str], list[int]] = defaultdict(list)
    for nodes, joined in entries_at.items():
        if joined:
            nodes_of[frozenset(joined)] += nodes
    return tuple(Readers(tuple(joined), entries) for entries, joined in nodes_of.items())


def _exclusive_edges(successors: Mapping[int, Sequence[int]], ends: Iterable[int]) -> list[tuple[int, int]]:
    """Return each edge that leads to none of the `ends` that another edge from the same node leads to."""
    # The ends that each node leads to, with one bit for each. `twice` has those that two successors lead to.
    reached = {end: 1 << number for number, end in enumerate(ends)}
    for component in strong_components(successors, successors):
        together = 0
        for node in component:
            together |= reached.get(node, 0)
            for after in successors[node]:
                together |= reached.get(after, 0)
        reached.update(dict.fromkeys(component, together))
    edges = []
    for node, following in successors.items():
        once = twice = 0
        for after in following:
            twice |= once & reached[after]
            once |= reached[after]
        if len(following) > 1:
            edges += [(node, after) for after in following if not reached[after] & twice]
    return edges


def _limits_of(model: FailureModel, case: ToleratedCase) -> list[tuple[list[str], int]]:
    """Return the variables that each limit of a case counts, with the most that may be true. The rest are false."""
    units = [unit for budget in model.budgets for unit in budget.units]
    limits = [([model.variables[unit] for unit in units if not may_fail(unit, [case])], 0)]
    for limit in case:
        counted = [model.variables[unit] for unit in units if unit.counts_against(limit)]
        if len(counted) > limit.most:
            limits.append((counted, limit.most))
    return limits


def _at_least(budget: int, length: int, count: int) -> str:
    """Name the Boolean that says that at least `count` of the first `length` units of a budget fail."""
    return f"n{budget}_{length}_{count}"
