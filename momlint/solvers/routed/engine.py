"""The SMT engine, which runs the scripts of a routed query and combines their results into one verdict.

Asked whether a's messages reach c, `SmtEngine.decide` has the solver search for a *trap*: a set of brokers that a
message cannot leave. If there is none, the query is proved. `survey` finds the single failures that disconnect required
pairs, with ``cut.smt2.j2`` and one colour for each.

The ``expected_`` functions estimate running times. ``--engine smt`` divides a query among workers by them, and a
confirmation skips the searches that would be too slow.

An *overlay* is a routed topology as arrays, and a *colour* is a numbered failure scenario. A *delta* is a next hop that
one colour changes. A *section* is the data of one script. A *witness* is an answer of the graph engine that the solver
only checks, which is faster than a search. `witnesses.WitnessedEngine` decides when to use one, and `LeafAttachments`
serves it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Protocol, Self, TypeAlias

import numpy as np

from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.base.rendering import template
from momlint.model.routed.arcs import Elements, with_failures
from momlint.model.routed.arrays import distinct
from momlint.model.routed.queries import Cut, QueryProved, QueryUndecided, Refuted, RoutingQuery, Survey, WrongWitness
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.uplinks import hub_routed
from momlint.solvers.choose import DEFAULT, has_integers, open_session
from momlint.solvers.routed.script_data import CutScript
from momlint.solvers.routed.scripts import cuts, template_of
from momlint.solvers.routed.traps import disconnected_pairs, failing
from momlint.solvers.sessions import GaveUp, SolverLimits, StepBudget

if TYPE_CHECKING:
    from collections.abc import Collection

    from numpy.typing import NDArray

    from momlint.model.failures import Failure
    from momlint.model.routed.budgets import (
        Budget,
        BudgetModel,
        BudgetQuery,
        LengthWitness,
        UplinkGoal,
        WitnessedBudgets,
    )
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import CutClaim, InParts, PartSolver, Verdict
    from momlint.model.topology.resolved import Topology
    from momlint.solvers.routed.cases import CaseShapes
    from momlint.solvers.routed.delivery import Replays, Senders
    from momlint.solvers.routed.script_data import PathScript
    from momlint.solvers.routed.scripts import EntryGraph
    from momlint.solvers.sessions import SolverSession


#: z3 resource units that one call may use when the user sets no limit: about a minute of one core.
DEFAULT_RLIMIT = 300_000_000

#: z3 uses 4 to 7 million resource units per second on bench/engines/bench_smt.py. The low value makes the
#: machine-independent limit trigger before the clock does.
RLIMIT_PER_SECOND = 4_000_000

#: CPU seconds, measured with bench/engines/bench_smt.py on correct tables of 6 to 96 brokers and rounded up.
PER_DESTINATION = 0.5e-3
PER_HOP = 12e-6
PER_DIFFERENCE = 16e-6
PER_TRAP = 0.5e-3

#: CPU seconds of a check without any search: its start, each changed routing entry, and each pair of brokers.
_PER_RUN, _PER_DELTA, _PER_CELL = 0.6, 1e-6, 2e-7
#: CPU seconds per arc of a budget script with one failure (bench/engines/bench_backbones.py), up to `_EASY_ARCS` arcs.
_PER_ARC, _EASY_ARCS = 90e-6, 250
#: CPU seconds for each arc and route of the script of distances.
_PER_DISTANCE = 10e-6
#: CPU seconds of the scripts that derive delivery: each link, broker or client in the search for a separated route, and
#: each link or broker in the search for a lost message. Beyond the easy size, the time grows with the square.
_PER_SEPARATION, _EASY_SEPARATION = 200e-6, 1_000
_PER_LOSS, _EASY_LOSS = 600e-6, 150
_PER_CLIENT = 20e-6
#: The search of the uplinks takes longer beyond this many hubs.
_EASY_HUBS = 15
#: Each further simultaneous failure multiplies the time by about this factor.
_PER_FAILURE = 9

#: An estimate above this many seconds is already too slow, so counting stops.
_ENOUGH = 10.0


Opener: TypeAlias = "Callable[[CutScript], SolverSession]"


class SmtEngine:
    """An engine that decides routing queries by asking an SMT solver for a set of brokers that traps a message.

    - `timeout`: the CPU seconds per query, or None. It also sets a machine-independent resource limit per call.
    - `rlimit`: overrides that resource limit.
    - `solver`: the name of an installed solver.
    - `spread`: distributes the searches for exceeded budgets.
    """

    def __init__(
        self,
        timeout: float | None = None,
        rlimit: int | None = None,
        solver: str = "z3",
        spread: SolverWorkers | None = None,
    ) -> None:
        if rlimit is None:
            rlimit = DEFAULT_RLIMIT if timeout is None else rlimit_of(timeout)
        self.timeout = timeout
        #: The time that this engine has. A part of a query may have less than `timeout`, which the messages quote.
        self._seconds = timeout
        self._spread = spread
        # z3 treats 0 as unlimited and uses a 32-bit counter.
        self._rlimit = min(max(1, rlimit), 2**32 - 1)
        self._solver = solver
        #: The steps that this engine shares with others, if they are limited.
        self.budget: StepBudget | None = None
        #: Whether some answer so far rests on a witness of the graph engine.
        self.has_used_witness = False
        #: The name used in reports and by `named`: ``smt`` for z3, otherwise ``smt by cvc5`` or similar.
        self.name = "smt" if solver == DEFAULT else f"smt by {solver}"

    @classmethod
    def named(cls, name: str, timeout: float | None = None) -> SmtEngine:
        """Recreate an engine from its name, for a worker that decides part of a query."""
        return cls(timeout, solver=name.partition(" by ")[2] or DEFAULT)

    def for_part(self, seconds: float | None = None) -> Self:
        """Return a copy that distributes nothing, for one part of a query. It has `seconds`, or else the whole time."""
        engine = copy(self)
        engine._spread, engine._seconds = None, seconds or self._seconds
        return engine

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Return the verdict on a query: proved, refuted with all failed deliveries, or undecided.

        Raises `ValueError` if an ``arrive-within`` query has a missing or negative bound.
        """
        from momlint.solvers.routed.scripts import sections_of

        limits = self._limits()
        keys: list[NDArray[np.int64]] = []
        try:
            for section in sections_of(overlay, question):
                session = self._session(overlay.n, section, limits)
                keys += failing(overlay.n, section, session)
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        failed = distinct(np.concatenate(keys)) if keys else np.zeros(0, np.int64)
        return Refuted(failed) if len(failed) else QueryProved()

    def is_satisfiable(self, script: str) -> bool | QueryUndecided:
        """Return whether a script has a model."""
        try:
            return open_session(self._solver, script, self._limits()).find() is not None
        except GaveUp as reason:
            return QueryUndecided(str(reason))

    def delivery_fault(
        self, topology: Topology, overlay: Overlay, standbys: Sequence[Sequence[int]]
    ) -> str | QueryUndecided | None:
        """Search the topology itself for a lost message, unless that would double the run. See `first_fault`."""
        seconds, dests = expected_run_seconds(overlay), configured_destinations(topology)
        if expected_delivery_seconds(topology, dests) >= seconds or (dests and not has_integers(self._solver)):
            return QueryUndecided(phrase("search-too-large"))
        from momlint.model.routed.budgets import BudgetModel
        from momlint.solvers.routed.delivery import first_fault

        limits = replace(self._limits(), rlimit=min(self._rlimit, rlimit_of(seconds)))
        try:
            return first_fault(BudgetModel(topology, overlay), standbys, self._solver, limits)
        except WrongWitness as refusal:
            return str(refusal)
        except GaveUp as reason:
            return QueryUndecided(str(reason))

    def losing_failures(
        self, model: BudgetModel, dest: int, senders: Senders, replays: Replays, *, only_loops: bool
    ) -> Iterator[Failure]:
        """Yield failures that show each lost route to a destination. Raises `GaveUp` or `ReplayError`.

        If the iterator ends, no tolerated failure loses another route.
        """
        from momlint.solvers.routed.delivery import LostRoutesScript, losing_failures

        script = LostRoutesScript(model, dest, senders, only_loops=only_loops)
        yield from losing_failures(script, open_session(self._solver, script.text(), self._limits()), replays)

    def unsafe_uplinks(self, model: BudgetModel, goals: Sequence[UplinkGoal]) -> frozenset[UplinkGoal] | QueryUndecided:
        """Return the goals that fail over some working uplink in some scenario."""
        from momlint.solvers.routed.delivery import is_refuted, queries_of

        if not has_integers(self._solver):
            return QueryUndecided(phrase("uplinks-need-integers", solver=self._solver))
        queries, limits = queries_of(model, goals), self._limits()
        if not self._can_afford(model, len(queries) * expected_uplink_seconds(model.topology)):
            return QueryUndecided(phrase("search-too-large"))
        try:
            refuted = [query for query in queries if is_refuted(model, query, self._solver, limits)]
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        return frozenset(goal for query in refuted for goal in queries[query])

    def exceeded_budgets(self, paths: WitnessedBudgets) -> frozenset[Budget] | QueryUndecided:
        """Return the budgets that some path exceeds in some scenario, with ties broken in any way.

        If the solver has no integers, or a search would take too long, it checks the graph engine's witness instead.
        """
        limits = self._limits()
        try:
            if has_integers(self._solver) and (exceeded := self._search_budgets(paths, limits)) is not None:
                return exceeded
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        witness = self.check_lengths(paths.witness(self.for_part()), limits)
        if witness.refusal is not None:
            raise WrongWitness(witness.refusal)
        return frozenset(witness.exceeded) if witness.undecided is None else QueryUndecided(witness.undecided)

    def check_lengths(self, witness: LengthWitness, limits: SolverLimits | None = None) -> LengthWitness:
        """Let the solver check the rows and the claims of a witness. Return a witness with the outcome instead."""
        checked = replace(witness, rows=set(), claims=[], model=None)
        if witness.undecided is not None:
            return checked
        limits = limits or self._limits()
        rows = witness.rows
        try:
            if witness.model is not None and witness.claims:
                from momlint.solvers.routed.cases import CaseLengths

                lengths = CaseLengths(witness.model, witness.claims)
                rows = rows | lengths.rows
                self._check_cases(lengths.shapes, limits)
            self._check("path_lengths", limits, rows=sorted(rows), bits=max(map(max, rows), default=0).bit_length() + 1)
        except WrongWitness as refusal:
            return replace(checked, refusal=str(refusal))
        except GaveUp as reason:
            return replace(checked, undecided=str(reason))
        return checked

    def check_cuts(self, claim: CutClaim) -> QueryUndecided | None:
        """Raise `WrongWitness` if a tolerated failure escapes the proof of a claim."""
        from momlint.solvers.routed.cases import cut_shapes

        self.has_used_witness = True
        try:
            self._check_cases(cut_shapes(claim), self._limits())
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        return None

    def _check_cases(self, shapes: CaseShapes, limits: SolverLimits) -> None:
        for cases in shapes.scripts():
            self._check("cases", limits, cases=cases)

    def _search_budgets(self, paths: WitnessedBudgets, limits: SolverLimits) -> frozenset[Budget] | None:
        """Search for exceeded budgets, or return None to check a witness instead.

        The cheap scripts of distances come first. Only the budgets that they do not prove need a search of the paths.
        """
        from momlint.solvers.routed.budgets import check_stubs, distance_queries, path_queries

        model = paths.model
        check_stubs(model)
        unproved = set(model.budgets)
        seconds = expected_distance_seconds(model)
        if self._can_afford(model, seconds):
            queries = distance_queries(model)
            unproved.difference_update(*(query.budgets for query in queries))
            unproved |= self._refuted(model, queries, limits, seconds)
        seconds = expected_budget_seconds(model, unproved)
        if self._can_afford(model, seconds):
            return frozenset(self._refuted(model, path_queries(model, unproved), limits, seconds))
        return None

    def _refuted(
        self, model: BudgetModel, queries: Sequence[BudgetQuery], limits: SolverLimits, seconds: float
    ) -> set[Budget]:
        """Run some budget queries that are expected to take `seconds`, here or on workers. May raise `GaveUp`."""
        from momlint.solvers.routed.budgets import refuted

        parts = None if self._spread is None else self._spread.budgets(model, queries, self._solver, limits, seconds)
        if parts is None:
            return refuted(model, queries, self._solver, limits)
        if parts.undecided:
            raise GaveUp(parts.undecided[0])
        return parts.answer

    def _can_afford(self, model: BudgetModel, seconds: float) -> bool:
        """Return whether to start a search that is expected to take so long. Only `WitnessedEngine` declines."""
        return True

    def _check(self, name: str, limits: SolverLimits, **data: object) -> None:
        """Raise `WrongWitness` if the solver finds a wrong label with the template `name`."""
        self.has_used_witness = True
        if open_session(self._solver, template(f"smt/{name}.smt2.j2").render(**data), limits).find() is not None:
            raise WrongWitness(phrase("witness-refused", engine=self.name))

    def survey(
        self, overlay: Overlay, elements: Elements, asked: Sequence[int], guesses: Survey = ()
    ) -> Survey | QueryUndecided:
        """Return the single points of failure among the given links, brokers and groups.

        `guesses` are another engine's results. They are verified first and wrong ones are dropped. The solver then
        proves that the list is complete.
        """
        limits = self._limits()

        def open_cuts(section: CutScript) -> SolverSession:
            return self._session(overlay.n, section, limits)

        return survey(overlay, elements, asked, open_cuts, guesses)

    def _limits(self) -> SolverLimits:
        deadline = None if self._seconds is None else cpu_seconds() + self._seconds
        return SolverLimits(self._rlimit, deadline, self.timeout, self.budget)

    def _session(self, n: int, section: EntryGraph | PathScript | CutScript, limits: SolverLimits) -> SolverSession:
        from momlint.solvers.routed.scripts import bare

        # With the largest sets first, one model per colour is nearly always enough.
        return open_session(self._solver, bare(n, section), limits, most_true=True)


class SolverWorkers(Protocol):
    """The workers to which an engine hands the parts of a query. A method returns None if the query is too small."""

    def confirm(self, engine: PartSolver, overlay: Overlay, question: RoutingQuery) -> InParts[Verdict] | None:
        """Decide a query with an engine that checks witnesses. Raises `WrongWitness` if it refuses one."""
        ...

    def confirm_survey(
        self, engine: PartSolver, overlay: Overlay, elements: Elements, asked: Sequence[int]
    ) -> InParts[Survey] | None:
        """Like `confirm`, for the single points of failure."""
        ...

    def budgets(
        self, model: BudgetModel, queries: Sequence[BudgetQuery], solver: str, limits: SolverLimits, seconds: float
    ) -> InParts[set[Budget]] | None:
        """Run budget queries that are expected to take `seconds` of CPU time."""
        ...


def rlimit_of(seconds: float) -> int:
    """Convert seconds to z3 resource units."""
    return int(seconds * RLIMIT_PER_SECOND)


def expected_seconds(overlay: Overlay, question: RoutingQuery) -> float:
    """Estimate the CPU seconds of `SmtEngine.decide`, excluding the imports of z3 and jinja2.

    Each destination costs ``PER_DESTINATION``. Each hop (each arc, for ``connected``) costs ``PER_HOP``. Each delta and
    each dead hop in a colour costs ``PER_DIFFERENCE``. A bounded query pays the last two per layer.

    The estimate assumes correct tables. Each failing colour and destination adds about 0.5 ms. Above ten seconds the
    result is a lower bound. Raises `ValueError` for an invalid hop bound.
    """
    layers = max(1, question.bound or 0) if template_of(question, overlay.n) == "smt/bounded.smt2.j2" else 1
    dests = distinct(question.dests[question.sources != question.dests])
    hops = len(dests) * (len(overlay.arc_tail) if question.kind == "connected" else overlay.n)
    seconds = len(dests) * PER_DESTINATION + hops * layers * PER_HOP
    if seconds > _ENOUGH:
        return seconds
    return seconds + _differences(overlay, question, dests) * layers * PER_DIFFERENCE


def _differences(overlay: Overlay, question: RoutingQuery, dests: NDArray[np.int32]) -> int:
    """Count the routing entries that failures change or break. Each adds a literal or clause to the script."""
    n = overlay.n
    links = overlay.failed_link[question.colours].sum(axis=0)
    brokers = overlay.failed_broker[question.colours].sum(axis=0)
    failures = links[overlay.arc_link] + brokers[overlay.arc_tail] + brokers[overlay.arc_head]
    if question.kind == "connected":
        return int(failures.sum()) * len(dests)
    if overlay.routed is not None:
        dests = dests[overlay.routed[dests]]
    base = overlay.base[dests].astype(np.int64)
    keys = overlay.keys
    # `uses` counts the normal entries whose next hop crosses each arc.
    used, arcs = np.sort(keys.pair(np.arange(n), base)[base >= 0]), keys.pair(overlay.arc_tail, overlay.arc_head)
    uses = np.searchsorted(used, arcs, "right") - np.searchsorted(used, arcs)
    colour, dest, _ = keys.split(overlay.delta_key)
    asked_colour = np.zeros(overlay.colours, dtype=bool)
    asked_colour[question.colours] = True
    asked_dest = np.zeros(n, dtype=bool)
    asked_dest[dests] = True
    deltas = np.count_nonzero(asked_colour[colour] & asked_dest[dest])
    return int((failures * uses).sum()) + int(deltas)


def expected_survey_seconds(overlay: Overlay, elements: Elements, asked: Sequence[int], found: Survey) -> float:
    """Estimate the CPU seconds of `SmtEngine.survey`, given its expected result `found`."""
    seconds = PER_TRAP * sum(min(cut.pairs, overlay.n) for cut in found)
    seconds += PER_HOP * len(distinct(overlay.pair_dest)) * (len(overlay.arc_tail) + len(asked))
    if seconds > _ENOUGH:
        return seconds
    return seconds + expected_seconds(*singles(overlay, elements, asked))


def expected_run_seconds(overlay: Overlay) -> float:
    """Estimate the CPU seconds of a check in which the solver only checks witnesses."""
    return _PER_RUN + _PER_DELTA * len(overlay.delta_key) + _PER_CELL * overlay.base_entries


def expected_distance_seconds(model: BudgetModel) -> float:
    """Estimate the CPU seconds of the search for distances that may exceed a budget."""
    routes = sum(
        len(model.servers(budget, "publishers")) * len(model.servers(budget, "subscribers")) for budget in model.budgets
    )
    return (
        _PER_DISTANCE
        * (len(model.arcs) + len(model.topology.colours) + routes)
        * routes
        * _failure_factor(model.topology)
    )


def expected_budget_seconds(model: BudgetModel, asked: Collection[Budget]) -> float:
    """Estimate the CPU seconds of the search for paths that exceed the `asked` budgets."""
    transit_arcs = [arc for arc in model.arcs if not model.is_stub[arc.tail] and not model.is_stub[arc.head]]
    # Without configured routes, a script joins the arcs of a chain into one.
    branching_arcs = sum(len(model.hops[arc.tail]) > 2 for arc in transit_arcs)
    publishers = {budget: len(model.servers(budget, "publishers")) for budget in asked}
    size = 0.0
    for dest, served in model.by_destination.items():
        sources = sum(publishers.get(budget, 0) for budget, _ in served)
        arcs = 2 * len(transit_arcs) if model.leaves_shortest_paths(dest) else branching_arcs
        arcs += 2 * sources + len(model.topology.colours)
        size += arcs * max(1, arcs / _EASY_ARCS) * sources**0.5
    return _PER_ARC * size * _failure_factor(model.topology)


def configured_destinations(topology: Topology) -> int:
    """Count the required destinations whose messages may follow anything but the shortest working paths."""
    homes = {home for topic in topology.topics for home in topic.subscribers} or set(range(len(topology.brokers)))
    dests = homes.union(*(targets_of(topology.takeover, home, "subscribers") for home in homes))
    if topology.protocol == "shortest-path" and topology.heals and topology.recovery_rows is None:
        dests &= hub_routed(topology).union(dest for row in topology.table_rows for dest in row.destinations)
    return len(dests)


def expected_delivery_seconds(topology: Topology, dests: int) -> float:
    """Estimate the CPU seconds of `SmtEngine.delivery_fault`, with a number of `configured_destinations`."""
    size = len(topology.brokers) + len(topology.links) + len(topology.colours)
    clients = sum(len(topic.publishers) + len(topic.subscribers) for topic in topology.topics)
    searched = size * _failure_factor(topology)
    separation = _PER_SEPARATION * size * max(1, searched / _EASY_SEPARATION)
    loss = _PER_LOSS * size * max(1, searched / _EASY_LOSS)
    return _PER_CLIENT * clients + separation + dests * loss


def expected_uplink_seconds(topology: Topology) -> float:
    """Estimate the CPU seconds of one script of `SmtEngine.unsafe_uplinks`. Only the hubs make its search hard."""
    size = len(topology.brokers) + len(topology.links) + len(topology.colours)
    hubs = sum(broker.transit for broker in topology.brokers)
    seconds = _PER_SEPARATION * size * max(1, hubs * _failure_factor(topology) / _EASY_HUBS)
    if hub_routed(topology):
        subscribers = max((len(topic.subscribers) for topic in topology.topics), default=len(topology.brokers))
        seconds += expected_delivery_seconds(topology, min(subscribers, configured_destinations(topology)))
    return seconds


def _failure_factor(topology: Topology) -> int:
    """Return how much longer a search takes than it does with a single failure."""
    tolerate = topology.tolerate if topology.recovery_rows is None else None
    failures = max((case.size for case in tolerate.cases), default=1) if tolerate is not None else 1
    return int(_PER_FAILURE ** min(max(failures - 1, 0), 20))


def singles(overlay: Overlay, elements: Elements, asked: Sequence[int]) -> tuple[Overlay, RoutingQuery]:
    """Build a connectivity query with one colour for normal operation, then one for each single failure."""
    with_singles = with_failures(overlay, elements, [(), *((element,) for element in asked)])
    colours = np.arange(with_singles.colours, dtype=np.int32)
    return with_singles, RoutingQuery("connected", overlay.pair_source, overlay.pair_dest, colours)


def survey(
    overlay: Overlay,
    elements: Elements,
    asked: Sequence[int],
    open_session: Opener,
    guesses: Survey = (),
) -> Survey | QueryUndecided:
    """Return the single points of failure among the given links, brokers and groups.

    See `SmtEngine` for `guesses`.
    """
    # Colour 0 is normal operation, and colour n is the failure of `asked[n - 1]`.
    colour_of = {element: colour for colour, element in enumerate(asked, 1)}
    likely = [(colour_of[cut.element], cut.source) for cut in guesses if cut.element in colour_of]
    with_singles, question = singles(overlay, elements, asked)
    pair_counts: dict[int, int] = {}
    first_pair: dict[int, tuple[int, int]] = {}
    try:
        for section in cuts(with_singles, question):
            for answer in disconnected_pairs(section, open_session(section), by_failure=True, guesses=likely):
                for apart in answer:
                    pair = apart.sources[0], apart.dests[0]
                    for colour in apart.colours:
                        element = asked[colour - 1]
                        pair_counts[element] = pair_counts.get(element, 0) + len(apart.sources) * len(apart.dests)
                        first_pair[element] = min(first_pair.get(element, pair), pair)
    except GaveUp as reason:
        return QueryUndecided(str(reason))
    return tuple(Cut(element, pair_counts[element], *first_pair[element]) for element in sorted(pair_counts))


class LeafAttachments:
    """The links of the leaves, and some broker `pairs`. `normal` gives the core's parts without a failure.

    The solver checks the parts of the core, whose links are two-way. A leaf sends into each part to which it has a
    working link, and receives from each part that has one to it. A source is connected to a destination if it has a
    link to it, or sends into a part from which the destination receives. This module shares no code with the graph
    engine, whose answers it confirms.

    A *part* is a connected component of the core. An array of parts has a label for each broker.
    """

    def __init__(self, overlay: Overlay, pairs: Iterable[tuple[int, int]], normal: NDArray[np.int64]) -> None:
        assert overlay.transit is not None
        self._transit = overlay.transit
        self._is_core: list[bool] = overlay.transit.tolist()
        self._normal = normal
        #: The links with a leaf that leave each broker, and those that enter it, as (neighbour, link).
        self._leaving: dict[int, list[tuple[int, int]]] = defaultdict(list)
        self._entering: dict[int, list[tuple[int, int]]] = defaultdict(list)
        self._leaves_of_link: dict[int, list[int]] = defaultdict(list)
        arcs = zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), overlay.arc_link.tolist(), strict=True)
        for tail, head, link in arcs:
            if not (self._is_core[tail] and self._is_core[head]):
                self._leaving[tail].append((head, link))
                self._entering[head].append((tail, link))
                self._leaves_of_link[link] += [end for end in (tail, head) if not self._is_core[end]]
        self._pairs_of: dict[int, list[tuple[int, int]]] = defaultdict(list)
        #: The pairs that have no path even without a failure.
        self.never_connected: set[tuple[int, int]] = set()
        for pair in pairs:
            if self._is_connected(pair, normal, frozenset(), frozenset()):
                for end in pair:
                    self._pairs_of[end].append(pair)
            else:
                self.never_connected.add(pair)

    def touches_core(self, links: Set[int], brokers: Set[int]) -> bool:
        """Return whether a failure includes a broker or a link of the core."""
        return any(self._is_core[broker] for broker in brokers) or not links <= self._leaves_of_link.keys()

    def separated(self, links: Set[int], brokers: Set[int], part: NDArray[np.int64]) -> set[tuple[int, int]]:
        """Return the pairs of working brokers that a failure disconnects. `part` gives the core's parts after it."""
        moved = [] if part is self._normal else np.flatnonzero((part != self._normal) & self._transit).tolist()
        # Every other broker keeps all its parts and links, so two of those stay connected.
        affected = {*moved, *(leaf for link in links for leaf in self._leaves_of_link.get(link, ()))}
        for broker in (*moved, *brokers):
            neighbours = (*self._leaving[broker], *self._entering[broker])
            affected.update(other for other, _ in neighbours if not self._is_core[other])
        candidates = {pair for broker in affected for pair in self._pairs_of[broker] if brokers.isdisjoint(pair)}
        return {pair for pair in candidates if not self._is_connected(pair, part, links, brokers)}

    def _is_connected(self, pair: tuple[int, int], part: NDArray[np.int64], links: Set[int], brokers: Set[int]) -> bool:
        source, dest = pair
        parts: list[set[int]] = []
        for end, links_of in ((source, self._leaving), (dest, self._entering)):
            if self._is_core[end]:
                parts.append({part.item(end)})
                continue
            neighbours = [other for other, link in links_of[end] if link not in links and other not in brokers]
            if source in neighbours or dest in neighbours:
                return True
            parts.append({part.item(other) for other in neighbours if self._is_core[other]})
        return source == dest or not parts[0].isdisjoint(parts[1])
