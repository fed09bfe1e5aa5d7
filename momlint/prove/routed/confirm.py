"""Chooses the engine for each query of a routed check, and lets a second engine confirm its answer.

    brokers: [a, b, c]
    links: [[a, b], [b, c]]
    topics:
      orders: {publishers: [a], subscribers: [c]}
    failures:
      colours: {normal: [], red: [b--c]}

    >>> ask = QueryRunner()
    >>> verdict = ask(overlay, query, "whether the messages arrive")  # The graph engine answers at once.
    >>> [overlay.keys.colour_of(key) for key in verdict.failing.tolist()]  # The message is lost in `red`.
    [1]
    >>> ask.settle()  # z3 repeats the query, and agrees.
    >>> ask.decided_twice, ask.unconfirmed, ask.disagreements
    (1, [], [])

A rule reports its finding from the first answer. After the last rule, `settle` asks the solver, with three outcomes:

- It also finds exactly colour 1. The answer is confirmed.
- It reaches a limit. The answer stands, and the report lists it as unconfirmed.
- It finds anything else. Neither engine wins: the run reports a bug in momlint (MOM902), and proves nothing.

The option ``--engine`` selects the engines:

    --engine   answers at once                                 repeats the query in `settle`
    auto       the graph engine                                the solver
    graph      the graph engine                                nothing
    smt        the solver                                      nothing
    nusmv      NuSMV for delivery, else the graph engine       nothing

There are four exceptions:

- Specifications always go to momlint's own CTL checker. With ``auto``, the solver repeats them in a small network.
- The rules measure the budgets themselves, and queue their results with `confirm`, also with ``smt``.
- A search by cases decides combined failures and failover. `confirm_cases` queues its proofs, also with ``smt``.
- The solver alone selects the failures that break static routes, if they are too many to list (`losing_failures`).

`decide_routing` may replace a delivery query for both engines. If a destination has no next hops in the overlay,
because its messages take shortest working paths, the engines only ask whether a path exists.

A query that no engine answers is undecided (MOM901). If its own search would be slow, the solver only checks a
*witness*: numbers from the graph engine that imply the answer, such as the hops that remain from each broker. A
`EngineUse` records which engines answered, and whether the solver searched or checked a witness, for the verdict.

A query is an `EngineRequest`, which knows how to run on each engine and how to compare two answers. Its `subject` names
it in reports. `Decide` is the request about delivery or connectivity. An `Overlay` holds the links and next hops as
arrays, and a *pair* is a route.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeVar

from momlint.base.clock import cpu_seconds, limited
from momlint.base.errors import InputTooLarge, ReplayError
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.findings.verdict import EngineUse, Property, SolverCheck, add_engine_use
from momlint.model.routed.queries import (
    Answer,
    QueryProved,
    QueryUndecided,
    RoutingQuery,
    Survey,
    Verdict,
    Witnesses,
    WrongWitness,
)
from momlint.prove.conclusions import ALL_ENTRIES, Keys
from momlint.prove.options import EngineChoice
from momlint.prove.routed.requests import (
    CasesRequest,
    Decide,
    EngineRequest,
    SinglePointsRequest,
    Specification,
    joined,
)
from momlint.solvers.sessions import QUICK_RLIMIT, QUICK_STEPS, StepBudget

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.model.failures import Failure
    from momlint.model.formulas.systems import SpecResult
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.arcs import Elements
    from momlint.model.routed.budgets import BudgetModel
    from momlint.model.routed.excerpt import Deliveries
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import CutClaim, FailedIndices
    from momlint.model.routed.tables import Moves
    from momlint.model.topology.resolved import Spec, Topology
    from momlint.prove.bounded import BoundedCheck
    from momlint.prove.routed.cases import CutFinder, CutQuery
    from momlint.prove.routed.graph.engine import GraphEngine
    from momlint.prove.routed.requests import Distributor
    from momlint.prove.routed.uplinks.walks import WalkSearch
    from momlint.solvers.routed import SmtEngine
    from momlint.solvers.routed.delivery import Senders
    from momlint.solvers.routed.smv import SmvEngine


#: The default time limit per query, in seconds.
QUESTION_SECONDS = 60.0
#: The advice for a query that ran out of time.
MORE_TIME = "increase `--timeout`"
TIME_OR_FEWER_FAILURES = f"{MORE_TIME}, or {phrase('tolerate-fewer-failures')}"

T = TypeVar("T")

#: Solvers give better messages when their own timeouts expire, so our fallback timeout is longer by this factor.
_GRACE = 1.5


@dataclass(frozen=True, slots=True)
class Disagreement:
    """Conflicting answers from two engines to one query. This is a momlint bug, reported as MOM902."""

    subject: str
    details: str


class UndecidedScope(NamedTuple):
    """The `topics` that an undecided query concerns. `advice` replaces the usual help."""

    topics: Keys = ALL_ENTRIES
    advice: str | None = None


class _PendingCheck(NamedTuple):
    """An answer queued for cross-checking, with its time limit in seconds and the engine that found it."""

    request: EngineRequest[Any]
    found: Any
    seconds: float
    engine: str


@dataclass(slots=True)
class QueryRunner:
    """Runs the queries of one topology, and records how each ended. The rules reach it as ``context.ask``."""

    engine: EngineChoice = "auto"
    #: The seconds for each attempt of an engine at a query. None means `QUESTION_SECONDS`.
    timeout: float | None = None
    #: The NuSMV executable, or None to search for it.
    nusmv: str | None = None
    solver: str = "z3"
    engines_used: set[str] = field(default_factory=set)
    #: The number of queries.
    questions: int = 0
    #: The number of queries that both engines answered.
    decided_twice: int = 0
    #: The subjects of the queries that only one engine answered, although `engine` is ``auto``.
    unconfirmed: list[str] = field(default_factory=list)
    #: The numbers of decided and of violated specifications.
    specifications: int = 0
    false_specifications: int = 0
    #: The subject and the reason of each query without an answer.
    undecided: list[tuple[str, str]] = field(default_factory=list)
    disagreements: list[Disagreement] = field(default_factory=list)
    #: Distributes queries over workers. With None, they run in this process.
    spread: Distributor | None = None
    #: The engines behind each property of the verdict, such as delivery.
    engine_uses: dict[Property, EngineUse] = field(default_factory=dict)
    #: What the query with each subject leaves undecided if it gives up. By default, that is every topic.
    scopes: dict[str, UndecidedScope] = field(default_factory=dict)
    #: The claims whose proofs by cases the solver has accepted.
    checked_claims: list[CutClaim] = field(default_factory=list)
    #: The answers that `settle` must confirm.
    _waiting: list[_PendingCheck] = field(default_factory=list)
    #: The delivery and connectivity queries that the first engine has proved since the last `settle`.
    _proved: list[Decide] = field(default_factory=list)
    #: The `cpu_seconds` at which the cross-checks must end.
    _deadline: float = 0.0
    #: The steps that are left for the cross-checks of a run that has failed.
    _budget: StepBudget | None = None

    @property
    def _seconds(self) -> float:
        return self.timeout or QUESTION_SECONDS

    # What the rules ask

    def __call__(self, overlay: Overlay, question: RoutingQuery, subject: str) -> Verdict:
        """Decide a delivery or connectivity query. `subject` describes the query in reports."""
        return self.decide(Decide(overlay, question, subject))

    def leave_too_many(self, subject: str, topics: Sequence[str]) -> None:
        """Record that some topics need more failures than can be checked. The other topics stay decided."""
        scope = UndecidedScope(topics, phrase("tolerate-fewer-failures"))
        self.leave_undecided(subject, phrase("too-many-to-check"), scope)

    def leave_undecided(self, subject: str, reason: str, scope: UndecidedScope) -> None:
        """Record a query that is undecided for some topics. Service levels may ask it again, for other topics."""
        self.undecided.append((subject, reason))
        earlier = self.scopes.get(subject, UndecidedScope()).topics
        if earlier is not ALL_ENTRIES and scope.topics is not ALL_ENTRIES:
            scope = scope._replace(topics=[*earlier, *scope.topics])
        self.scopes[subject] = scope

    def record_unanswered(self, subject: str, reasons: Iterable[str]) -> None:
        """Record why some work outside this runner has no answer. The scope of its `subject` stays as it is."""
        self.undecided += [(subject, reason) for reason in reasons]

    def record_disagreement(self, subject: str, details: str) -> None:
        """Record that two engines, or an engine and a replay, differ."""
        self.disagreements.append(Disagreement(subject, details))

    def record_unconfirmed_specification(self, subject: str) -> None:
        """Count a search about a specification that no solver repeats."""
        self.questions += 1
        add_engine_use(self.engine_uses, [Property.SPECIFICATIONS], EngineUse(("ctl",)))
        if self.engine == "auto":
            self.unconfirmed.append(subject)

    def record_scope(self, subject: str, topics: Sequence[str]) -> None:
        """Record that only some `topics` need the coming query about `subject`."""
        self.scopes[subject] = UndecidedScope(topics)

    def adopt(self, request: Decide, answer: Deliveries) -> None:
        """Record a delivery query that workers have decided and cross-checked."""
        self.questions += 1
        if answer.confirmed:
            self.decided_twice += 1
        elif self.engine == "auto" and not answer.undecided:
            self.unconfirmed.append(request.subject)
        self.engines_used |= answer.engines
        self.undecided += [(request.subject, reason) for reason in answer.undecided]
        self.disagreements += [Disagreement(request.subject, details) for details in answer.disagreements]
        add_engine_use(self.engine_uses, request.properties, answer.engine_use or EngineUse())
        if not answer.undecided and not answer.failing.size:
            self._proved.append(request)

    def adopt_convergence(self, convergence: BoundedCheck) -> None:
        """Record the queries of the search of the recovery protocol."""
        self.undecided += convergence.undecided
        self.disagreements += [Disagreement(*disagreement) for disagreement in convergence.disagreements]
        self.questions += convergence.questions
        self.decided_twice += convergence.decided_twice
        if self.engine == "auto" and convergence.decided_twice < convergence.questions:
            self.unconfirmed.append(convergence.subject())
        self.engines_used |= convergence.engines

    def confirm(self, request: EngineRequest[Answer], answer: Answer) -> None:
        """Record an answer that the rules found by graph search, and queue it for `settle`."""
        self.questions += 1
        if self.engine in ("auto", "smt"):
            self._waiting.append(_PendingCheck(request, answer, self._seconds, "graph"))
        else:
            self.engines_used.add("graph")
            add_engine_use(self.engine_uses, request.properties, EngineUse(("graph",)))

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int], subject: str) -> Survey:
        """Return the single points of failure among the given links, brokers and groups; empty if undecided."""
        if not asked or not len(overlay.pair_source):
            return ()
        return self.decide(SinglePointsRequest(overlay, elements, asked, subject))

    def cut_finder(self, query: CutQuery, at_least: int = 0) -> CutFinder:
        """Return a search by cases, which may use the workers."""
        from momlint.prove.routed.cases import CutFinder

        return CutFinder(query, at_least, None if self.spread is None else self.spread.route_proofs)

    def first_cuts(self, finder: CutFinder, remaining: NDArray[np.bool_]) -> Iterator[FailedIndices]:
        """Yield the first smallest cut of the `remaining` routes, as long as there is one and time is left.

        The caller must clear the routes of each cut. If the time ends, the last cut may not be the smallest.
        """
        self.engines_used.add("graph")
        deadline = cpu_seconds() + self._seconds
        while remaining.any() and (seconds := deadline - cpu_seconds()) > 0:
            limited(seconds, lambda: [finder.first(remaining)])
            if finder.best is None:
                return
            yield finder.best

    def confirm_cases(self, claim: CutClaim, subject: str) -> None:
        """Queue a proof by cases for `settle`."""
        self.confirm(CasesRequest(claim, subject), answer=True)

    def leave_unfinished(self, subject: str, topics: Keys) -> None:
        """Record that `first_cuts` has had no time for some topics."""
        reason = phrase("engine-timeout", engine="graph", limit=self._seconds)
        self.leave_undecided(subject, reason, UndecidedScope(topics, TIME_OR_FEWER_FAILURES))

    def losing_failures(
        self, model: BudgetModel, senders: Mapping[int, Senders], subject: str, *, only_loops: bool
    ) -> tuple[list[Failure], dict[int, str]]:
        """Let the solver alone select the failures that lose the routes to some destinations.

        Also return why it has given up on a destination. They share one time limit, and each gets half of what is left.
        """
        from momlint.prove.routed.ties import LossReplay
        from momlint.solvers.routed.delivery import Replays
        from momlint.solvers.sessions import GaveUp

        failures: list[Failure] = []

        def search(engine: SmtEngine, dest: int) -> QueryProved | QueryUndecided:
            replay = partial(LossReplay, model, dest, only_loops=only_loops)
            replays = Replays(replay(has_own_ties=True), replay(has_own_ties=False))
            try:
                # The failures that the solver has found before a limit stops it remain in the list.
                failures.extend(engine.losing_failures(model, dest, senders[dest], replays, only_loops=only_loops))
            except GaveUp as reason:
                return QueryUndecided(str(reason))
            return QueryProved()

        reasons: dict[int, str] = {}
        deadline = cpu_seconds() + self._seconds
        name = self._smt(self._seconds).name
        for number, dest in enumerate(senders):
            announce_step("searching the failures of the routes to broker", number, len(senders))
            seconds = max(deadline - cpu_seconds(), 0) / (2 if number + 1 < len(senders) else 1)
            try:
                answer = in_time(name, seconds, partial(search, self._smt(seconds), dest), self._seconds)
            except ReplayError as error:
                self.disagreements.append(Disagreement(subject, str(error)))
                break
            if isinstance(answer, QueryUndecided):
                reasons[dest] = answer.reason
        if len(reasons) < len(senders):
            self.questions += 1
            self.engines_used.add(name)
            self._record_alone(subject, [Property.FAULT_TOLERANCE], name)
        return failures, reasons

    def specification(
        self,
        overlay: Overlay,
        names: SpecVocabulary,
        spec: Spec,
        subject: str,
        moves: Moves | None,
        walks: WalkSearch,
        dests: Container[int] | None = None,
    ) -> SpecResult:
        """Check a temporal specification. `decide_spec` describes `moves`, `walks` and `dests`."""
        from momlint.model.formulas.systems import SpecError, SpecFalse, SpecUndecided

        result = self.decide(Specification(overlay, names, spec, moves, walks, self._seconds, subject, dests=dests))
        if not isinstance(result, SpecError | SpecUndecided):
            self.specifications += 1
            # A violation that needs one of several equally short paths is possible, but not certain.
            if isinstance(result, SpecFalse) and not result.trace.needs_tie:
                self.false_specifications += 1
        return result

    # The first answer

    def decide(self, request: EngineRequest[Answer]) -> Answer:
        """Choose an engine, run the request locally or on workers, and record the outcome.

        With ``auto``, a complete answer from the graph engine is queued for `settle`.
        """
        began = cpu_seconds()
        seconds = self._seconds
        engine = self._first_engine(request)
        answer, undecided_parts = self._run(request, engine, seconds)
        if not isinstance(answer, QueryUndecided) and not request.is_decidable(answer):
            return answer  # An invalid request, such as a specification with a syntax error, counts as no query.
        self.questions += 1
        self.engines_used.add(engine.name)

        if undecided_parts:
            # The faults that the other workers found still count.
            self._record_undecided(request, engine.name, undecided_parts)
            return request.unanswered(answer) if isinstance(answer, QueryUndecided) else answer
        if isinstance(request, Decide) and isinstance(answer, QueryProved):
            self._proved.append(request)

        if isinstance(answer, QueryUndecided):
            return self._give_up(request, engine.name, answer)
        if self.engine == "auto" and request.is_confirmable(engine.name):
            solver_seconds = max(seconds - (cpu_seconds() - began), seconds / 2)
            self._waiting.append(_PendingCheck(request, answer, solver_seconds, engine.name))
        else:
            self._record_alone(request.subject, request.properties, engine.name)
        return answer

    def _first_engine(self, request: EngineRequest[Any]) -> NamedEngine:
        """Return the engine that answers a request at once."""
        name = request.decider(self.engine)
        if name == "graph":
            return self._graph()
        if name == "smt":
            return self._smt(self._seconds)
        if name == "ctl":
            return Ctl()
        return self._smv()

    def _run(
        self, request: EngineRequest[Answer], engine: NamedEngine, seconds: float
    ) -> tuple[Answer | QueryUndecided, Sequence[str]]:
        """Run a request, on workers if that pays. Return its answer, and why any worker left its part undecided."""
        if self.spread is not None:
            parts = request.spread_over(self.spread, engine.name, self.timeout)
            if parts is not None:
                return parts.answer, parts.undecided
        return in_time(engine.name, seconds, partial(request.decided_by, engine), self._seconds), ()

    def _give_up(self, request: EngineRequest[Answer], engine: str, why: QueryUndecided) -> Answer:
        """Record that no engine has answered. Return a placeholder, from which the rules derive no finding."""
        if why.advice is not None:
            scope = self.scopes.get(request.subject, UndecidedScope())
            self.scopes[request.subject] = scope._replace(advice=why.advice)
        self._record_undecided(request, engine, [why.reason])
        return request.unanswered(why)

    def _record_undecided(self, request: EngineRequest[Any], engine: str, reasons: Sequence[str]) -> None:
        for reason in reasons:
            self.undecided.append((request.subject, reason))
        add_engine_use(self.engine_uses, request.properties, EngineUse((engine,)))

    def _record_alone(self, subject: str, properties: Iterable[Property], engine: str) -> None:
        """Record that only one engine has answered a query about some properties."""
        solver = SolverCheck.SEARCH if engine.startswith("smt") else SolverCheck.NONE
        engine_use = EngineUse((engine,), solver, is_decided_by_solver=solver is SolverCheck.SEARCH)
        add_engine_use(self.engine_uses, properties, engine_use)
        if self.engine == "auto":
            self.unconfirmed.append(subject)

    # The second answer

    def settle(self, *, has_failed: bool = False) -> None:
        """Run the queued cross-checks. They share one time limit, after which the rest stay unconfirmed.

        If a finding `has_failed` the run, ``auto`` also gives them only `QUICK_STEPS`, and no workers.
        Delivery queries about disjoint pairs are merged, because solver start-up dominates small queries.
        """
        if has_failed and self.engine == "auto":
            self._budget = StepBudget(QUICK_STEPS)
        self._drop_implied()
        waiting = self._waiting
        self._waiting = []
        self._deadline = cpu_seconds() + (self._seconds)
        merged_queries, rest = joined([pending.request for pending in waiting])
        pending_of = {id(pending.request): pending for pending in waiting}
        for merged, parts in merged_queries:
            answer = merged.of_parts([pending_of[id(part)].found for part in parts])
            seconds = min(pending_of[id(part)].seconds for part in parts)
            second = self._cross_check(merged, answer, seconds)
            if second.difference is not None and len(parts) > 1:
                # Rerun the merged queries separately to find the one that differs or is too large.
                rest = [*parts, *rest]
                continue
            for part in parts:
                self._record(pending_of[id(part)], second)
        for request in rest:
            pending = pending_of[id(request)]
            self._record(pending, self._cross_check(request, pending.found, pending.seconds))

    def _drop_implied(self) -> None:
        """Forget each proved connectivity query that follows from a proof of delivery, so that no count includes it."""
        proved = self._proved
        self._proved = []
        for request in proved:
            if any(map(request.follows_from, proved)):
                self.questions -= 1
                self._waiting = [pending for pending in self._waiting if pending.request is not request]

    def delivery_fault(
        self, topology: Topology, overlay: Overlay, standbys: Sequence[Sequence[int]]
    ) -> str | QueryUndecided | None:
        """Let the solver prove delivery without the computed next hops, in the time that `settle` has left.

        Return None for a proof, a description of a fault, or `QueryUndecided` if the search would be too costly. Each
        of `standbys` lists brokers that must not all fail together.
        """
        return self._smt(max(self._deadline - cpu_seconds(), 0)).delivery_fault(topology, overlay, standbys)

    def _record(self, pending: _PendingCheck, second: _SecondAnswer) -> None:
        """Record a queued answer as confirmed, unconfirmed or contradicted. With ``smt``, it needs confirmation."""
        request = pending.request
        engines = (pending.engine, *second.engine_use.engines)
        if self.engine == "smt" and second.engine_use.solver is SolverCheck.SEARCH:
            engines = second.engine_use.engines
        self.engines_used.update(engines)
        add_engine_use(self.engine_uses, request.properties, second.engine_use._replace(engines=engines))
        if isinstance(second.difference, QueryUndecided):
            if self.engine == "smt":
                self.undecided.append((request.subject, second.difference.reason))
            else:
                self.unconfirmed.append(request.subject)
            return
        # With ``smt``, the solver is the engine of the result and not a second opinion.
        if self.engine == "auto":
            self.decided_twice += 1
        if second.difference is not None:
            self.disagreements.append(Disagreement(request.subject, second.difference))
        elif isinstance(request, CasesRequest):
            self.checked_claims.append(request.claim)

    def _cross_check(self, request: EngineRequest[Answer], answer: Answer, seconds: float) -> _SecondAnswer:
        """Let the SMT engine repeat a request, and compare its answer."""
        seconds = max(min(seconds, self._deadline - cpu_seconds()), 0)
        engine = self._smt(seconds, self._witnesses() if self.engine == "auto" else None)
        self.engines_used.add(engine.name)
        if self._budget is not None and self._budget.left < 0:
            return _SecondAnswer(QueryUndecided(phrase("search-too-large")), EngineUse())
        by_witness = EngineUse((engine.name,), SolverCheck.WITNESS).trusting(*request.trusted)
        try:
            second = in_time(engine.name, seconds, lambda: request.decided_by(engine, answer))
        except WrongWitness as refusal:
            return _SecondAnswer(str(refusal), by_witness)
        if isinstance(second, QueryUndecided):
            return _SecondAnswer(second, EngineUse())
        engine_use = by_witness if engine.has_used_witness else EngineUse((engine.name,), SolverCheck.SEARCH)
        return _SecondAnswer(request.difference(answer, second), engine_use)

    # The engines

    def witness_solver(self) -> SmtEngine | None:
        """Return an engine for the witness of the budgets, or None if `settle` will not ask for one."""
        from momlint.solvers.choose import has_integers

        if self.engine == "auto" or (self.engine == "smt" and not has_integers(self.solver)):
            return self._smt(self._seconds).for_part()
        return None

    def _graph(self) -> GraphEngine:
        from momlint.prove.routed.graph.engine import GraphEngine

        return GraphEngine()

    def _smv(self) -> SmvEngine:
        from momlint.prove.routed.next_hops.routing import walk
        from momlint.solvers.routed.smv import SmvEngine

        return SmvEngine(walk, self.nusmv, self._seconds)

    def _witnesses(self) -> Witnesses:
        from momlint.prove.routed.graph.engine import GraphWitnesses

        return GraphWitnesses()

    def _smt(self, seconds: float, witnesses: Witnesses | None = None) -> SmtEngine:
        from momlint.solvers.routed.engine import DEFAULT_RLIMIT, SmtEngine, rlimit_of
        from momlint.solvers.routed.witnesses import WitnessedEngine

        # This limit counts the solver's own steps, so it gives the same result on all but very slow machines.
        rlimit = DEFAULT_RLIMIT if self.timeout is None else rlimit_of(self.timeout)
        spread = self.spread
        if self._budget is not None:
            rlimit = min(rlimit, QUICK_RLIMIT)
            spread = None
        if witnesses is None:
            engine = SmtEngine(seconds, rlimit, self.solver, spread)
        else:
            engine = WitnessedEngine(witnesses, seconds, rlimit, self.solver, spread)
        engine.budget = self._budget
        return engine


class NamedEngine(Protocol):
    """An engine with a name that appears in the report."""

    @property
    def name(self) -> str: ...


@dataclass(frozen=True, slots=True)
class Ctl:
    """The engine that checks temporal specifications (`momlint.prove.routed.specifications.checking`)."""

    name: str = "ctl"


class _SecondAnswer(NamedTuple):
    """The result of a cross-check. `difference` is None if the solver agrees, or else how it differs or gave up."""

    difference: str | QueryUndecided | None
    engine_use: EngineUse


def in_time(
    engine: str, seconds: float, ask: Callable[[], T | QueryUndecided], limit: float | None = None
) -> T | QueryUndecided:
    """Call `ask` with a time limit, and return its result or `QueryUndecided`.

    `limit` is the time allowed for the whole query, of which `seconds` remain. `ask` is skipped if no time remains.
    """
    answer: T | QueryUndecided | None = None
    if seconds:
        try:
            answer = limited(seconds if engine == "graph" else _GRACE * seconds, ask)
        except InputTooLarge as refusal:
            return QueryUndecided(refusal.reason, advice=refusal.advice)
    if answer is None:
        return QueryUndecided(phrase("engine-timeout", engine=engine, limit=limit or seconds))
    return answer
