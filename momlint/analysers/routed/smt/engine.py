"""Run the SMT scripts of a routing query and combine their results into one verdict."""

from __future__ import annotations

from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Self

import numpy as np

from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.questions.question import QueryProved, QueryUndecided, Refuted
from momlint.analysers.routed.questions.witness import WrongWitness
from momlint.analysers.routed.smt.expected import (
    configured_destinations,
    expected_budget_seconds,
    expected_delivery_seconds,
    expected_distance_seconds,
    expected_run_seconds,
    expected_uplink_seconds,
)
from momlint.analysers.routed.smt.solve import failing
from momlint.analysers.solving.choose import DEFAULT, has_integers, open_session
from momlint.analysers.solving.limits import GaveUp, SolverLimits, StepBudget
from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import phrase
from momlint.base.rendering import template

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

    from momlint.analysers.answers import Failure
    from momlint.analysers.routed.budgets.model import Budget, BudgetModel, BudgetQuery, UplinkGoal
    from momlint.analysers.routed.budgets.paths import LengthWitness, LongestPaths
    from momlint.analysers.routed.cases.proofs import CutClaim
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.failures import Survey
    from momlint.analysers.routed.questions.question import RoutingQuery, Verdict
    from momlint.analysers.routed.questions.spread import Distributor
    from momlint.analysers.routed.smt.cases import CaseShapes
    from momlint.analysers.routed.smt.delivery import Senders
    from momlint.analysers.routed.smt.entries import EntryGraph
    from momlint.analysers.routed.smt.script_data import CutScript, PathScript
    from momlint.analysers.solving.session import SolverSession
    from momlint.model.topology.resolved import Topology

#: z3 resource units that one call may use when the user sets no limit: about a minute of one core.
DEFAULT_RLIMIT = 300_000_000

#: z3 uses 4 to 7 million resource units per second on bench/engines/bench_smt.py. The low value makes the
#: machine-independent limit trigger before the clock does.
RLIMIT_PER_SECOND = 4_000_000


def rlimit_of(seconds: float) -> int:
    """Convert seconds to z3 resource units."""
    return int(seconds * RLIMIT_PER_SECOND)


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
        spread: Distributor | None = None,
    ) -> None:
        if rlimit is None:
            rlimit = DEFAULT_RLIMIT if timeout is None else rlimit_of(timeout)
        self.timeout = timeout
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
        from momlint.analysers.routed.smt.scripts import sections_of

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
        from momlint.analysers.routed.budgets.model import BudgetModel
        from momlint.analysers.routed.smt.delivery import first_fault

        limits = replace(self._limits(), rlimit=min(self._rlimit, rlimit_of(seconds)))
        try:
            return first_fault(BudgetModel(topology, overlay), standbys, self._solver, limits)
        except WrongWitness as refusal:
            return str(refusal)
        except GaveUp as reason:
            return QueryUndecided(str(reason))

    def losing_failures(
        self, model: BudgetModel, dest: int, senders: Senders, found: list[Failure], *, only_loops: bool
    ) -> QueryProved | QueryUndecided:
        """Add to `found` failures that show each lost route to a destination. Raises `ReplayError`.

        `QueryProved` means that no tolerated failure loses another route.
        """
        from momlint.analysers.routed.smt.lost_routes import LostRoutesScript, losing_failures

        script = LostRoutesScript(model, dest, senders, only_loops=only_loops)
        try:
            for failure in losing_failures(model, script, open_session(self._solver, script.text(), self._limits())):
                found.append(failure)
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        return QueryProved()

    def unsafe_uplinks(self, model: BudgetModel, goals: Sequence[UplinkGoal]) -> frozenset[UplinkGoal] | QueryUndecided:
        """Return the goals that fail over some working uplink in some scenario."""
        from momlint.analysers.routed.smt.uplinks import is_refuted, queries_of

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

    def exceeded_budgets(self, paths: LongestPaths) -> frozenset[Budget] | QueryUndecided:
        """Return the budgets that some path exceeds in some scenario, with ties broken in any way."""
        limits = self._limits()
        try:
            if has_integers(self._solver) and (exceeded := self._search_budgets(paths, limits)) is not None:
                return exceeded
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        witness = paths.witness(self.for_part())
        self.check_lengths(witness, limits)
        if witness.refusal is not None:
            raise WrongWitness(witness.refusal)
        return frozenset(witness.exceeded) if witness.undecided is None else QueryUndecided(witness.undecided)

    def check_lengths(self, witness: LengthWitness, limits: SolverLimits | None = None) -> None:
        """Let the solver check the rows and the claims of a witness, and replace them with the outcome."""
        rows, claims, model = witness.rows, witness.claims, witness.model
        witness.rows, witness.claims, witness.model = set(), [], None
        if witness.undecided is not None:
            return
        limits = limits or self._limits()
        try:
            if model is not None and claims:
                from momlint.analysers.routed.smt.case_lengths import CaseLengths

                lengths = CaseLengths(model, claims)
                rows |= lengths.rows
                self._check_cases(lengths.shapes, limits)
            self._check("path_lengths", limits, rows=sorted(rows), bits=max(map(max, rows), default=0).bit_length() + 1)
        except WrongWitness as refusal:
            witness.refusal = str(refusal)
        except GaveUp as reason:
            witness.undecided = str(reason)

    def check_cuts(self, claim: CutClaim) -> QueryUndecided | None:
        """Raise `WrongWitness` if a tolerated failure escapes the proof of a claim."""
        from momlint.analysers.routed.smt.cases import cut_shapes

        self.has_used_witness = True
        try:
            self._check_cases(cut_shapes(claim), self._limits())
        except GaveUp as reason:
            return QueryUndecided(str(reason))
        return None

    def _check_cases(self, shapes: CaseShapes, limits: SolverLimits) -> None:
        for cases in shapes.scripts():
            self._check("cases", limits, cases=cases)

    def _search_budgets(self, paths: LongestPaths, limits: SolverLimits) -> frozenset[Budget] | None:
        """Search for exceeded budgets, or return None to check a witness instead."""
        from momlint.analysers.routed.smt.budgets import check_stubs, distance_queries, path_queries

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
        from momlint.analysers.routed.smt.budgets import refuted

        parts = None if self._spread is None else self._spread.budgets(model, queries, self._solver, limits, seconds)
        if parts is None:
            return refuted(model, queries, self._solver, limits)
        if parts.undecided:
            raise GaveUp(parts.undecided[0])
        return parts.answer

    def _can_afford(self, model: BudgetModel, seconds: float) -> bool:
        """Return whether to start a search that is expected to take so long."""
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
        from momlint.analysers.routed.smt import cutsets

        limits = self._limits()

        def open_cuts(section: CutScript) -> SolverSession:
            return self._session(overlay.n, section, limits)

        return cutsets.survey(overlay, elements, asked, open_cuts, guesses)

    def _limits(self) -> SolverLimits:
        deadline = None if self._seconds is None else cpu_seconds() + self._seconds
        return SolverLimits(self._rlimit, deadline, self.timeout, self.budget)

    def _session(self, n: int, section: EntryGraph | PathScript | CutScript, limits: SolverLimits) -> SolverSession:
        from momlint.analysers.routed.smt.scripts import bare

        # With the largest sets first, one model per colour is nearly always enough.
        return open_session(self._solver, bare(n, section), limits, most_true=True)
