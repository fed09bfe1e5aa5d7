"""Selects the tolerated failures that the graph engine must search. These are the suspects.

A solver first screens the requirements (see `screening`), and then decides all failures in one query about those at
risk. It names the first failure that may give a new result, the graph engine replays that failure, and the query is
narrowed to what is still unknown. If there is no query, every failure is a suspect.

A *goal* is one possible violation of a requirement, as a variable of the query. A *witness* is a failure that satisfies
the query. A *unit* is a connection, a broker or a group that can fail, and a *fault* is a loop or a duplicate.

If the failures are few, the graph engine searches them all, and `Suspects.are_ruled_out` asks for a second opinion.

Two shortcuts suit fleets. `listed_failures` replaces a query that is hard for the solver, and `TwinFailures` skips the
failures that differ only in the names of their brokers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property, partial
from itertools import islice, takewhile

from momlint.base.errors import ReplayError, TooLarge
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.leaves import Numbering, TwinEdges
from momlint.model.bridged.limits import TIMED_OUT
from momlint.model.bridged.requirements import Requirement
from momlint.model.bridged.scenarios import (
    MAX_FAILURES,
    FailureUnit,
    Scenario,
    changing_network,
    tolerance_of,
    tolerated,
)
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.failures.screening import (
    Risks,
    Screening,
    ScreeningSpread,
    SuspectCriteria,
    add_port_faults,
    moves_anything,
    refine_faults,
)
from momlint.prove.bridged.failures.solver_goals import Goals, ViolationGoal, Violations, violations_of
from momlint.prove.bridged.failures.solver_graphs import Graphs
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.reductions.regions import Pruner
from momlint.prove.conclusions import ALL_ENTRIES, AllEntries
from momlint.prove.options import size_of
from momlint.solvers.bridged.failures import ALWAYS, NEVER, FailureModel
from momlint.solvers.bridged.tolerance import FailureSearch, ToleranceQuery, merged
from momlint.solvers.sessions import Every, Formula, GaveUp, No, Some

#: By default, the graph engine searches each failure if there are at most this many.
FEW_FAILURES = 12
#: Loops make the solver's queries hard. Once one has failed the run, the graph engine also searches each failure if
#: their number times the size of the topology is at most this.
_MAX_LOOPING_SIZE = 50_000
#: The solver gives a second opinion on a topology with at most this many address choices and arcs with a ``choice``.
#: Each is a free variable.
MAX_CONFIRMED_CHOICES = 500
#: The same for the arcs that forward on demand. The solver must rule out a detour through each of their brokers.
_MAX_CONFIRMED_DEMAND = 200
#: The rules whose finding about a failure also covers its combinations.
LOSS_CODES = "MOM502", "MOM510"

#: With more address choices than this, or more unprotected brokers, `listed_failures` may replace the solver.
LIST_FROM = 16

#: Failures stand for each other in a topology whose `Outcomes.size` exceeds this.
TWINS_FROM = 10_000
#: A solver needs more than linear time for more failures than this. They are listed if few are left without twins.
_MANY_FAILURES, _FEW_SHAPES = 5_000, 48


class Suspects:
    """The failures that may answer a question, in the order of `tolerated`.

    `open_keys` holds the keys of the requirements that stay undecided if the search ends early. It is
    `ALL_ENTRIES` if there is no screening, or if a failure may add a loop or duplicate.

    Iterate once, and replay each suspect before you take the next. In between, call `confirm` with the result, and
    narrow the query with `settle`, `know` and `stop_reporting`. Without these calls, the solver also lists the failures
    that only repeat a known result. Call `list_all` before the iteration, or `are_ruled_out` in its place.
    """

    def __init__(self, outcomes: Outcomes, question: SuspectCriteria, spread: ScreeningSpread | None = None) -> None:
        self.open_keys: set[str] | AllEntries = ALL_ENTRIES
        #: Whether the solver has ruled out all the failures that were not suspects.
        self.is_complete = False
        #: Whether the latest suspect may have a new loop or duplicate.
        self.may_have_faults = True
        self._outcomes = outcomes
        self._question = question
        self._spread = spread
        self._asks_solver = True
        #: The names of the goals that the solver claims for the latest suspect.
        self._claimed: list[str] = []
        self._names: dict[ViolationGoal, str] = {}
        self._settled: set[ViolationGoal] = set()
        #: The constraints that have narrowed the query, in order. `upcoming` adds them to its own search.
        self._required: dict[Formula, None] = {}
        self._yielded: list[Scenario] = []
        self._query: ToleranceQuery | None = None
        self._search: FailureSearch | None = None
        #: For MOM502 and MOM510, the variable that says that such a finding may name the failure.
        self._is_reportable = dict.fromkeys(LOSS_CODES, "")

    @property
    def is_deciding(self) -> bool:
        """Return whether the solver selects the suspects."""
        return self._search is not None

    def list_all(self) -> None:
        """Make every failure a suspect, because the caller skips most of them faster than a solver can."""
        self._asks_solver = False

    def __iter__(self) -> Iterator[Scenario]:
        """Yield the suspects. If the solver gives up, all the remaining failures follow."""
        if (listed := listed_failures(self._outcomes, self._question)) is not None:
            self._outcomes.applied["listed failures"] += 1
            yield from listed
            return
        try:
            self._query = self._open() if self._asks_solver and not are_few(self._outcomes) else None
            if self._query is not None:
                yield from self._witnesses(self._query)
                self._outcomes.cross_check.solver_alone(phrase("failures-ruled-out"))
                self.is_complete = True
                return
        except (TooLarge, GaveUp):
            self._outcomes.applied["abandoned tolerance queries"] += 1
        self._search, self._claimed, self.may_have_faults = None, [], True
        remaining = changing_network(self._outcomes.net)
        if self._yielded:
            # Skip the failures that the solver has already covered.
            next(scenario for scenario in remaining if scenario.failed == self._yielded[-1].failed)
        yield from remaining

    def are_ruled_out(self) -> bool:
        """Return whether the solver confirms that no failure is a suspect, after the graph engine has found none.

        Raises `ReplayError` if the solver finds a violation in an exact graph.
        """
        if len(self._outcomes.ways.choices) + len(self._outcomes.net.forks.groups) > MAX_CONFIRMED_CHOICES:
            return False
        if sum(arc.demand_hops is not None for arc in self._outcomes.net.arcs) > _MAX_CONFIRMED_DEMAND:
            return False
        try:
            self._query = self._open()
            if self._query is None:
                return False
            for scenario in islice(self._witnesses(self._query), FEW_FAILURES + 1):
                self.confirm(scenario, Violations(), undecided=())
        except (TooLarge, GaveUp):
            return False
        return not self._yielded

    def _witnesses(self, query: ToleranceQuery) -> Iterator[Scenario]:
        """Yield the failures that the solver selects. Raises `GaveUp`."""
        # Nothing is at risk, so no failure is a suspect.
        if not (query.goals or query.copies):
            return
        self._search = FailureSearch(query, self._outcomes.cross_check.open_search)
        if self._question.known is not None:
            self.know(self._question.known)
        for scenario, claimed in self._search.witnesses():
            self._claimed = claimed
            self.may_have_faults = bool(query.copies) and self._search.holds("fault", scenario)
            self._yielded.append(scenario)
            yield scenario

    def upcoming(self) -> Iterator[Scenario]:
        """Yield the suspects that follow if no replay narrows the query. This does not advance the search."""
        assert self._query is not None
        try:
            search = FailureSearch(self._query, self._outcomes.cross_check.open_search)
            if self._required:
                search.session.require(Every([*self._required]))
            for scenario in self._yielded:
                search.exclude(scenario)
            yield from (witness.scenario for witness in search.witnesses())
        except GaveUp:
            return  # The caller checks the remaining suspects when they come.

    def confirm(self, scenario: Scenario, violations: Violations, undecided: Collection[str]) -> None:
        """Raise `ReplayError` unless the latest suspect has the violations that the solver claims."""
        overdue = self._outcomes.limits.overdue
        claimed = set(self._claimed)
        if self._search is not None and self._names and not (claimed or violations):
            with suppress(GaveUp):  # The search meets the same limit next, and handles it.
                claimed.update(self._search.goals_under(scenario))
        for goal in (goal for goal, name in self._names.items() if name in claimed):
            is_decided = goal.key not in undecided and goal.key not in overdue
            # An inexact goal may hold without a violation, so only an exact one can show a disagreement.
            if goal.is_exact and is_decided and not goal.is_among(violations):
                failure = f"{scenario.words} {scenario.verb}"
                raise ReplayError(f"the graph and SMT engines disagree about `{goal.key}` when {failure}")

    def is_shown(self, goal: ViolationGoal, violations: Violations) -> bool:
        """Return whether the latest suspect has a goal's violation, both in its `violations` and for the solver."""
        if self._search is None or not goal.is_among(violations):
            return False
        try:
            return goal.subject is None or self._search.holds(self._names[goal], self._yielded[-1])
        except GaveUp:
            return False

    def settle(self, is_settled: Callable[[ViolationGoal], bool]) -> None:
        """Stop looking for some goals, and for those of the overdue requirements."""
        overdue = self._outcomes.limits.overdue
        goals = [
            goal for goal in self._names if goal not in self._settled and (goal.key in overdue or is_settled(goal))
        ]
        self._settled.update(goals)
        self._require(No(self._names[goal]) for goal in goals)

    def know(self, faults: Faults) -> None:
        """Stop looking for the loops and duplicates that some known ones cover."""
        if self._query is not None:
            self._require(self._query.facts_of(faults))

    def stop_reporting(self, code: str, failed: Iterable[FailureUnit] | None) -> None:
        """Stop looking for one of `LOSS_CODES` in the failures that include one of some units. None stands for all."""
        if failed is None:
            self._require([No(self._is_reportable[code])])
        elif self._query is not None:
            variables = self._query.model.variables
            self._require(Some((No(self._is_reportable[code]), No(variables[unit]))) for unit in failed)

    def _require(self, formulas: Iterable[Formula]) -> None:
        if self._search is not None and (new := [formula for formula in formulas if formula not in self._required]):
            self._required.update(dict.fromkeys(new))
            self._search.session.require(Every(new))

    def _open(self) -> ToleranceQuery | None:
        """Return the query about the subjects at risk, or None without a solver. Raises `TooLarge` or `GaveUp`."""
        outcomes, net, question = self._outcomes, self._outcomes.net, self._question
        if outcomes.engine not in ("auto", "smt") or not FailureModel.covers(net):
            return None
        overdue = outcomes.limits.overdue
        requirements = [entry for entry in question.requirements if entry.topic.name not in overdue]
        model = FailureModel(net, partial(question.is_spared, outcomes))
        risks = Screening(outcomes, question._replace(requirements=requirements), model).risks(self._spread)
        at_risk = [requirements[position] for position in sorted(risks.requirements)]
        at_risk = [entry for entry in at_risk if entry.topic.name not in overdue]
        goals = Goals(Graphs(model), with_cuts=question.with_cuts)
        goals.add_takeovers(requirements)
        if "faults" not in risks.kinds:
            self.open_keys = {entry.topic.name for entry in at_risk} | {goal.key for goal in goals.names}
        if risks.has_given_up:
            raise TooLarge
        # The query follows each requirement through the whole network, and a replay only those that it must.
        if outcomes.engine == "auto" and not are_few(outcomes) and tolerance_of(net).failures < len(at_risk):
            return None
        if at_risk and question.normal is not None:
            goals.add_requirements(at_risk, question.normal)
        query = self._with_goals(model, goals, has_faults="faults" in risks.kinds)
        outcomes.applied["tolerance queries"] += 1
        return query

    def _with_goals(self, model: FailureModel, goals: Goals, *, has_faults: bool) -> ToleranceQuery:
        """Return the query for some goals, and for new loops and duplicates if a failure may have them."""
        conditions = model.conditions
        self._names, self._is_reportable = goals.names, {code: conditions.variable() for code in LOSS_CODES}
        # `stop_reporting` makes these variables false for some failures. A goal other than a loss then still counts if
        # the failure moves a link or a client.
        may_lose = self._is_reportable["MOM502"]
        is_searched = {"MOM502": may_lose, "MOM510": conditions.every(self._is_reportable.values())}
        query = ToleranceQuery(model, merged(goals.deliveries), faults_need=NEVER)
        moves = moves_anything(model) if self._question.known is not None and (goals.names or has_faults) else NEVER
        if has_faults:
            add_port_faults(query)
            query.faults_need = conditions.every((moves, model.first_picks))
            is_refined = self._question.refines_faults and refine_faults(query)
            self._outcomes.applied["failures between ports"] += not is_refined
        for goal, name in goals.names.items():
            needs = is_searched.get(goal.code) or conditions.some((may_lose, moves))
            query.goals[name] = conditions.every((needs, goals.needs.get(name, ALWAYS)))
        return query


def screen_ahead(
    outcomes: Outcomes, criteria: SuspectCriteria, spread: ScreeningSpread | None, *, by_group: bool = False
) -> Risks | None:
    """Return the subjects at risk, or None if the solver does not suit the topology or exceeds the time limit.

    `outcomes` must be a copy with time limits of its own, so that a timeout here makes no requirement overdue.

    This only saves work. If the query is impossible or reaches a limit, each check runs in full.
    """
    net = outcomes.net
    if outcomes.engine != "auto" or not FailureModel.covers(net):
        return None
    if are_few(outcomes) or is_hard_for_solver(outcomes) or outcomes.fails_with_loop or outcomes.limits.overdue:
        return None

    def screen() -> Risks:
        model = FailureModel(net, partial(criteria.is_spared, outcomes))
        return Screening(outcomes, criteria, model, by_group=by_group).risks(spread)

    risks = outcomes.limits.attempt(screen)
    return None if risks is TIMED_OUT or outcomes.limits.overdue else risks


def are_few(outcomes: Outcomes) -> bool:
    """Return whether the graph engine searches all tolerated failures before the solver does."""
    if outcomes.engine != "auto":
        return False
    failures = tolerance_of(outcomes.net).failures
    if failures <= FEW_FAILURES:
        return True
    return outcomes.fails_with_loop and failures * size_of(outcomes.net.topology) <= _MAX_LOOPING_SIZE


def is_hard_for_solver(outcomes: Outcomes) -> bool:
    """Return whether a topology has so many picks or unprotected brokers that a query about its failures is slow."""
    return max(len(outcomes.ways.choices), len(outcomes.net.topology.unprotected)) > LIST_FROM


def listed_failures(outcomes: Outcomes, criteria: SuspectCriteria) -> Iterator[Scenario] | None:
    """Return the failures that can meet some criteria, or None if a solver should select among them.

    Each pick is a free variable of the solver's query, and so is each link of a chain to an unprotected broker. A fleet
    therefore makes that query hard. Its failures that matter are few, however. A failed leaf only exempts its own
    routes, and so does the failed connection of an unprotected leaf.
    """
    net, topology = outcomes.net, outcomes.net.topology
    if outcomes.engine == "smt" or not is_hard_for_solver(outcomes):
        return None
    # A client may move to a leaf, and its routes are then no longer those of the leaf.
    has_clients = any(topic.clients for topic in topology.topics)
    sole_connections = {} if has_clients else outcomes.pruner.sole_connections
    protected_ends: set[int] = set()
    for requirement in criteria.requirements:
        protected_ends.update(requirement.publishers, (subscriber.broker for subscriber in requirement.subscribers))
    protected_ends -= topology.unprotected

    def isolated_by(unit: FailureUnit) -> set[int] | None:
        return sole_connections.get(unit.connections[0]) if unit.kind == "connection" else None

    def is_harmless(unit: FailureUnit) -> bool:
        leaves = isolated_by(unit)
        return criteria.is_spared(outcomes, unit) if leaves is None else leaves.isdisjoint(protected_ends)

    def is_quick(unit: FailureUnit) -> bool:
        """Return whether a unit adds no search, or one that ends with a finding. The findings have their own limit."""
        is_single = all(case.size <= 1 for case in (topology.tolerate or Tolerate()).cases)
        return is_harmless(unit) or (is_single and isolated_by(unit) is not None)

    if next(islice(tolerated(net, is_quick), MAX_FAILURES, None), None) is not None:
        return None
    return tolerated(net, is_harmless)


class TwinFailures:
    """The failures of one search whose effect on some `requirements` is known.

    An *edge* is a broker that forwards nothing for others, such as a shop. Two edges are *twins* if they have the same
    links and clients, so that exchanging their names leaves the topology as it is.

    With 1,000 twin shops, the loss of the first uplink of ``shop-1`` has the same effect as that of ``shop-2``, with
    the names exchanged. Both failures have one *shape*: the first link of an edge of that kind. The caller searches the
    first failure, and records its shape. It then skips the other 999, or gets their findings by exchanging the names.

    No client or link moves to another broker when an edge or its link fails. So such a failure adds no loop or
    duplicate.
    """

    def __init__(self, outcomes: Outcomes, requirements: Sequence[Requirement]) -> None:
        self._outcomes, self._net, self._requirements = outcomes, outcomes.net, requirements
        #: Knows the edges of the topology, and their links.
        self._leaves = outcomes.pruner.rim
        self._edges = TwinEdges(self._net, self._leaves, requirements)
        self._known: set[Hashable] = set()

    def add(self, scenario: Scenario) -> None:
        """Record a failure that has left no requirement undecided, and whose twins need no further finding."""
        if (shape := self._shape(scenario)) is not None:
            self._known.add(shape)

    def try_to_skip(self, scenario: Scenario) -> bool:
        """Skip a failure if a recorded one stands for it. Note that the proof then relies on twins, and return True."""
        if not self._known or self._shape(scenario) not in self._known:
            return False
        self._outcomes.applied["twin failures"] += 1
        self._outcomes.cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.FAULT_TOLERANCE])
        return True

    def are_few(self) -> bool:
        """Return whether the tolerated failures are many, but a few of them stand for all."""
        cases = (self._net.topology.tolerate or Tolerate()).cases
        if any(case.size > 1 for case in cases) or tolerance_of(self._net).failures <= _MANY_FAILURES:
            return False
        by_shape = self._single_failures
        return len(by_shape) + len(by_shape.get(None, ())) <= _FEW_SHAPES

    def others(self, scenario: Scenario) -> Iterator[tuple[Scenario, dict[int, int]]]:
        """Yield the twins of a single failure, each with the exchange of two edges that leads to it."""
        shape = self._shape(scenario) if len(scenario.failed) == 1 else None
        if shape is None:
            return
        edge, _ = self._owner(scenario.failed[0])
        # A finding names the first lost route. If twins send to each other, the renamed route may not be the first.
        if edge is None or self._has_routes_to_twins(edge):
            return
        for twin in self._single_failures[shape]:
            other, _ = self._owner(twin.failed[0])
            if other is not None and other != edge:
                yield twin, {edge: other, other: edge}

    def _has_routes_to_twins(self, edge: int) -> bool:
        published = (requirement for requirement in self._requirements if edge in requirement.publishers)
        return any(subscriber.broker == edge for requirement in published for subscriber in requirement.subscribers)

    @cached_property
    def _single_failures(self) -> dict[Hashable, list[Scenario]]:
        by_shape = defaultdict(list)
        for scenario in takewhile(lambda scenario: len(scenario.failed) == 1, tolerated(self._net)):
            by_shape[self._shape(scenario)].append(scenario)
        return by_shape

    @property
    def _applies(self) -> bool:
        return self._outcomes.size > TWINS_FROM and self._edges.are_comparable

    def _shape(self, scenario: Scenario) -> Hashable | None:
        """Return a key that failures share if they differ only in twins, or None if this one stands for no other."""
        # A failure group may contain only one of two twins, and an exchange would then change the group.
        if any(unit.kind == "group" for unit in scenario.failed) or not self._applies:
            return None
        # Edges are numbered as they appear, so the key shows whether two failed units belong to the same edge.
        edges, parts = Numbering[int](), list[Hashable]()
        for unit in scenario.failed:
            edge, position = self._owner(unit)
            if edge is None or self._edges.kind(edge) is None:
                parts.append((unit.connections, unit.brokers))
            else:
                parts.append((edges[edge], self._edges.kind(edge), position))
        return tuple(parts) if edges else None

    def _owner(self, unit: FailureUnit) -> tuple[int | None, int | None]:
        """Return the edge that a unit is or belongs to, and the position of a connection among its arcs."""
        if unit.kind == "broker":
            return unit.brokers[0], None
        return self._connections.get(unit.connections[0], (None, None))

    @cached_property
    def _connections(self) -> dict[str, tuple[int, int]]:
        """Return the edge of each connection that may have twins, and the position of its first arc at that edge."""
        connections: dict[str, tuple[int, int]] = {}
        for edge in filter(self._edges.may_have_twins, sorted(self._leaves.edges)):
            for position, arc in enumerate(self._leaves.arcs_of(edge)):
                connections.setdefault(arc.wire, (edge, position))
        return connections


def record_tolerated(
    outcomes: Outcomes,
    survival: Survival,
    is_known: Callable[[Scenario], bool] | None = None,
    spread: ScreeningSpread | None = None,
) -> None:
    """Record in the ledger which entries of ``topics`` the tolerated failures violate. This produces no findings.

    A requirement is skipped once it loses a message. `is_known` selects the failures that an earlier search with
    findings has recorded. After such a search, a large topology is searched again only if a solver is available.
    """
    ledger = survival.ledger
    limit = 0 if is_known and survival.prunes else MAX_FAILURES

    def surviving() -> list[Requirement]:
        of_entries = (requirement for requirement in survival.requirements if requirement.entry is not None)
        return [requirement for requirement in of_entries if not ledger.violates(requirement.topic.name, "MOM502")]

    def is_settled(goal: ViolationGoal) -> bool:
        return ledger.violates(goal.key, "MOM502") or ledger.violates(goal.key, goal.code)

    if not surviving():
        return
    suspects = Suspects(outcomes, SuspectCriteria(surviving(), survival.normal, with_cuts=False), spread)
    relevant = (scenario for scenario in suspects if not only_exempts_leaf(scenario, outcomes.pruner))
    unknown = (scenario for scenario in relevant if is_known is None or not is_known(scenario))
    for number, scenario in enumerate(unknown):
        if number >= (MAX_FAILURES if suspects.is_deciding else limit):
            keys = {requirement.topic.name for requirement in surviving()}
            if suspects.open_keys is not ALL_ENTRIES:
                keys &= suspects.open_keys
            ledger.leave_undecided("the search ended before it had tried every tolerated failure", keys)
            break
        verdict = survival.after_tolerated(scenario, surviving())
        suspects.confirm(scenario, violations_of(verdict), survival.undecided)
        if not surviving():
            break
        suspects.settle(is_settled)
    ledger.leave_undecided(phrase("search-too-large"), survival.undecided)


def only_exempts_leaf(scenario: Scenario, pruner: Pruner) -> bool:
    """Return whether a failed broker only exempts its own clients, so that a smaller scenario covers this one."""
    brokers = (element.brokers for element in scenario.failed if element.kind == "broker")
    return any(
        all(broker in pruner.leaves and not scenario.moved.is_taken_over(broker) for broker in group)
        for group in brokers
    )
