"""Dispatch queries to the graph and SMT engines, and cross-check their answers.

The checks reach `QueryRunner` as ``context.ask``. By default, the graph engine answers each query at once.
`QueryRunner.settle` later repeats the queries with the SMT engine and records any disagreement.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeVar

from momlint.analysers.interface import EngineChoice
from momlint.analysers.routed.questions.failures import CutAnswer, CutSearch, FailureEngine, Survey
from momlint.analysers.routed.questions.question import QueryProved, QueryUndecided, RoutingQuery, Verdict
from momlint.analysers.routed.questions.witness import Witnesses, WrongWitness
from momlint.analysers.routed.requests import (
    Answer,
    Decide,
    Decider,
    EngineRequest,
    SinglePointsRequest,
    SmallestCutRequest,
    Specification,
    joined,
)
from momlint.analysers.solving.limits import QUICK_RLIMIT, QUICK_STEPS, StepBudget
from momlint.base.clock import cpu_seconds, limited
from momlint.base.errors import InputTooLarge
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Credit, Property, SolverCheck, Trusted, add_credit

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.analysers.routed.graph import GraphEngine
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.excerpt import Deliveries
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.overlay.moves import Moves
    from momlint.analysers.routed.questions.spread import Distributor
    from momlint.analysers.routed.smt import SmtEngine
    from momlint.analysers.routed.smv.engine import SmvEngine
    from momlint.analysers.routed.uplinks.walks import WalkSearch
    from momlint.analysers.temporal.result import SpecResult
    from momlint.analysers.temporal.vocabulary import SpecVocabulary
    from momlint.model.topology.resolved import Spec, Topology

T = TypeVar("T")

#: The default time limit per query, in seconds.
QUESTION_SECONDS = 60.0
#: The advice for a query that ran out of time.
MORE_TIME = "increase `--timeout`"

#: Solvers give better messages when their own timeouts expire, so our fallback timeout is longer by this factor.
_GRACE = 1.5


@dataclass(frozen=True, slots=True)
class Disagreement:
    """Conflicting answers from two engines to one query. This is a momlint bug, reported as MOM902."""

    subject: str
    details: str


class NamedEngine(Protocol):
    """An engine with a name that appears in the report."""

    @property
    def name(self) -> str: ...


@dataclass(frozen=True, slots=True)
class Ctl:
    """The engine that checks temporal specifications (`momlint.analysers.routed.specs`)."""

    name: str = "ctl"


class UndecidedScope(NamedTuple):
    """The `topics` that an undecided query concerns, or None for all. `advice` replaces the usual help."""

    topics: Sequence[str] | None = None
    advice: str | None = None


class _PendingCheck(NamedTuple):
    """An answer queued for cross-checking, with its time limit in seconds and the engine that found it."""

    request: EngineRequest[Any]
    found: Any
    seconds: float
    engine: str


class _SecondAnswer(NamedTuple):
    """The result of a cross-check. `difference` is None if the solver agrees, or else how it differs or gave up."""

    difference: str | QueryUndecided | None
    credit: Credit


@dataclass(slots=True)
class QueryRunner:
    """Runs queries and records the engines used, the undecided queries and any disagreements.

    `engine`: ``graph`` or ``smt`` runs only that engine, except that the rules always measure the budgets.
    ``auto`` runs the graph engine and cross-checks every query
    with SMT. ``nusmv`` uses NuSMV for delivery queries and the graph engine for the rest. Specifications always use the
    CTL engine.

    `timeout`: seconds per query; all engines together take at most twice as long. None selects `QUESTION_SECONDS` and
    the engines' default resource limits. `nusmv`: the executable, or None to search for it. `solver`: the SMT solver.
    `spread`: distributes graph and SMT queries to workers; None runs them locally.

    `decided_twice` counts the cross-checked queries. `unconfirmed` holds the subjects of those that ``auto`` left out.
    `credits` holds the engines that answered the queries of each property.
    """

    engine: EngineChoice = "auto"
    timeout: float | None = None
    nusmv: str | None = None
    solver: str = "z3"
    engines_used: set[str] = field(default_factory=set)
    questions: int = 0
    decided_twice: int = 0
    unconfirmed: list[str] = field(default_factory=list)
    specifications: int = 0
    false_specifications: int = 0
    undecided: list[tuple[str, str]] = field(default_factory=list)
    disagreements: list[Disagreement] = field(default_factory=list)
    spread: Distributor | None = None
    credits: dict[Property, Credit] = field(default_factory=dict)
    #: What the query with each subject leaves undecided if it gives up. By default, that is every topic.
    scopes: dict[str, UndecidedScope] = field(default_factory=dict)
    _waiting: list[_PendingCheck] = field(default_factory=list)
    #: The delivery and connectivity queries that the first engine has proved since the last `settle`.
    _proved: list[Decide] = field(default_factory=list)
    #: The `cpu_seconds` at which the cross-checks must end.
    _deadline: float = 0.0
    _graph_gave_up: bool = False
    #: The steps that are left for the cross-checks of a run that has failed.
    _budget: StepBudget | None = None

    def __call__(self, overlay: Overlay, question: RoutingQuery, subject: str) -> Verdict:
        """Decide a delivery or connectivity query. `subject` describes the query in reports."""
        return self.decide(Decide(overlay, question, subject))

    def leave_too_many(self, subject: str, topics: Sequence[str]) -> None:
        """Record that some topics need more failures than can be checked. The other topics stay decided."""
        scope = UndecidedScope(topics, phrase("tolerate-fewer-failures"))
        self.leave_undecided(subject, phrase("too-many-to-check"), scope)

    def leave_undecided(self, subject: str, reason: str, scope: UndecidedScope) -> None:
        """Record a query that is undecided for some topics."""
        self.undecided.append((subject, reason))
        self.scopes[subject] = scope

    def adopt(self, request: Decide, answer: Deliveries) -> None:
        """Record a delivery query that workers have decided and cross-checked."""
        self.questions += 1
        self.decided_twice += answer.confirmed
        if self.engine == "auto" and not (answer.confirmed or answer.undecided):
            self.unconfirmed.append(request.subject)
        self.engines_used |= answer.engines
        self.undecided += [(request.subject, reason) for reason in answer.undecided]
        self.disagreements += [Disagreement(request.subject, details) for details in answer.disagreements]
        add_credit(self.credits, request.properties, answer.credit or Credit())
        if not answer.undecided and not answer.failing.size:
            self._proved.append(request)

    def confirm(self, request: EngineRequest[Answer], answer: Answer) -> None:
        """Record an answer that the rules found by graph search, and queue it for `settle`."""
        self.questions += 1
        if self.engine in ("auto", "smt"):
            self._waiting.append(_PendingCheck(request, answer, self.timeout or QUESTION_SECONDS, "graph"))
        else:
            self.engines_used.add("graph")
            add_credit(self.credits, request.properties, Credit(("graph",)))

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int], subject: str) -> Survey:
        """Return the single points of failure among the given links, brokers and groups; empty if undecided."""
        if not asked or not len(overlay.pair_source):
            return ()
        return self.decide(SinglePointsRequest(overlay, elements, asked, subject))

    def smallest(self, request: SmallestCutRequest, passed: float = 0.0) -> CutAnswer:
        """Return the smallest tolerated failure that disconnects a pair. The caller records an undecided search.

        With ``auto``, the SMT engine takes over searches that are too large for the graph engine. `passed` is the
        number of seconds that earlier searches for this query have used.
        """
        return self.decide(request, passed, is_final=False)

    def smallest_by_topic(
        self, request: SmallestCutRequest, topics: Sequence[NDArray[np.int64]], whole: QueryUndecided
    ) -> list[CutAnswer]:
        """Repeat a search for each topic alone, after it gave up with `whole`. `topics` holds positions of pairs.

        Each engine has one more time limit. With ``auto``, the SMT engine takes the topics that the graph engine
        leaves, and cross-checks none.
        """
        limit = self.timeout or QUESTION_SECONDS
        answers: list[CutAnswer] = [whole] * len(topics)
        engines: list[FailureEngine] = [] if self.engine == "smt" else [self._graph()]
        engines += [self._smt(limit)] if self.engine in ("auto", "smt") else []
        for engine in engines:
            waiting = [index for index, answer in enumerate(answers) if isinstance(answer, QueryUndecided)]
            # The smallest topics come first, so that a large one cannot use up their time.
            waiting.sort(key=lambda index: len(topics[index]))
            arguments = engine.for_part(), request, [topics[index] for index in waiting], limit
            found = None if self.spread is None else self.spread.smallest_by_topic(*arguments)
            for index, answer in zip(waiting, found or search_each(*arguments), strict=True):
                answers[index] = answer
            if not all(isinstance(answers[index], QueryUndecided) for index in waiting):
                self.engines_used.add(engine.name)
                self._credit_alone(request, engine.name)
        return answers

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
        from momlint.analysers.temporal.result import SpecError, SpecFalse, SpecUndecided

        result = self.decide(
            Specification(overlay, names, spec, moves, walks, self.timeout or QUESTION_SECONDS, subject, dests=dests)
        )
        if not isinstance(result, SpecError | SpecUndecided):
            self.specifications += 1
            self.false_specifications += isinstance(result, SpecFalse) and not result.trace.needs_tie
        return result

    def decide(self, request: EngineRequest[Answer], passed: float = 0.0, *, is_final: bool = True) -> Answer:
        """Choose an engine, run the request locally or on workers, and record the outcome.

        With ``auto``, a complete answer from the graph engine is queued for `settle`.
        `passed` is the number of seconds already used. Without `is_final`, the caller records an undecided request.
        """
        limit, began = self.timeout or QUESTION_SECONDS, cpu_seconds()
        seconds = max(limit - passed, 0)
        # If the graph engine gave up once, it will give up on the remaining pairs too, so go straight to SMT.
        to_smt = self._graph_gave_up and request.falls_to_smt
        engine = self._smt(seconds) if to_smt else self._engine(request.decider(self.engine))
        parts = None if self.spread is None else request.spread_over(self.spread, engine.name, self.timeout)
        answer: Answer | QueryUndecided
        if parts is None:
            answer = in_time(engine.name, seconds, partial(request.decided_by, engine), limit)
        else:
            answer = parts.answer
        if not isinstance(answer, QueryUndecided) and not request.is_decidable(answer):
            return answer
        self.questions += 1
        self.engines_used.add(engine.name)
        if parts is not None and parts.undecided:
            self.undecided += [(request.subject, reason) for reason in parts.undecided]
            add_credit(self.credits, request.properties, Credit((engine.name,)))
            return answer if not isinstance(answer, QueryUndecided) else request.unanswered(answer)
        if isinstance(request, Decide) and isinstance(answer, QueryProved):
            self._proved.append(request)
        # Queue the first engine's answer for a cross-check, or let the SMT engine take over if there is no answer.
        if self.engine == "auto" and request.is_confirmable(engine.name):
            passed = cpu_seconds() - began
            remaining = max(seconds - passed, seconds / 2)
            if not isinstance(answer, QueryUndecided):
                self._waiting.append(_PendingCheck(request, answer, remaining, engine.name))
                return answer
            if request.falls_to_smt and passed < seconds:
                self._graph_gave_up = True
                engine = self._smt(remaining)
                self.engines_used.add(engine.name)
                answer = in_time(engine.name, remaining, partial(request.decided_by, engine))
        if isinstance(answer, QueryUndecided):
            if answer.advice is not None:
                scope = self.scopes.get(request.subject, UndecidedScope())
                self.scopes[request.subject] = scope._replace(advice=answer.advice)
            if is_final:
                self.undecided.append((request.subject, answer.reason))
                add_credit(self.credits, request.properties, Credit((engine.name,)))
            return request.unanswered(answer)
        self._credit_alone(request, engine.name)
        return answer

    def _credit_alone(self, request: EngineRequest[Any], engine: str) -> None:
        """Record that only one engine has answered a request."""
        solver = SolverCheck.SEARCH if engine.startswith("smt") else SolverCheck.NONE
        add_credit(self.credits, request.properties, Credit((engine,), solver))
        if self.engine == "auto":
            self.unconfirmed.append(request.subject)

    def settle(self, *, has_failed: bool = False) -> None:
        """Run the queued cross-checks. They share one time limit, and the original answer stands if it expires.

        If a finding `has_failed` the run, ``auto`` also gives them only `QUICK_STEPS`, and no workers.
        Delivery queries about disjoint pairs are merged, because solver start-up dominates small queries.
        """
        if has_failed and self.engine == "auto":
            self._budget = StepBudget(QUICK_STEPS)
        self._drop_implied()
        waiting, self._waiting = self._waiting, []
        self._deadline = cpu_seconds() + (self.timeout or QUESTION_SECONDS)
        merged_queries, rest = joined([pending.request for pending in waiting])
        pending_of = {id(pending.request): pending for pending in waiting}
        for merged, parts in merged_queries:
            answer = merged.of_parts([pending_of[id(part)].found for part in parts])
            seconds = min(pending_of[id(part)].seconds for part in parts)
            second = self._cross_check(merged, answer, seconds)
            if second.difference is not None and len(parts) > 1:
                # Rerun the merged queries separately to find the one at fault.
                rest = [*parts, *rest]
                continue
            for part in parts:
                self._record(pending_of[id(part)], second)
        for request in rest:
            pending = pending_of[id(request)]
            self._record(pending, self._cross_check(request, pending.found, pending.seconds))

    def _drop_implied(self) -> None:
        """Forget each proved connectivity query that follows from a proof of delivery, so that no count includes it."""
        proved, self._proved = self._proved, []
        for request in proved:
            if any(map(request.follows_from, proved)):
                self.questions -= 1
                self._waiting = [pending for pending in self._waiting if pending.request is not request]

    def delivery_fault(
        self, topology: Topology, overlay: Overlay, standbys: Sequence[Sequence[int]]
    ) -> str | QueryUndecided | None:
        """Run `SmtEngine.delivery_fault` in the time that `settle` has left."""
        return self._smt(max(self._deadline - cpu_seconds(), 0)).delivery_fault(topology, overlay, standbys)

    def _record(self, pending: _PendingCheck, second: _SecondAnswer) -> None:
        """Record a result of `_cross_check`."""
        request = pending.request
        engines = (pending.engine, *second.credit.engines)
        if self.engine == "smt" and second.credit.solver is SolverCheck.SEARCH:
            engines = second.credit.engines
        self.engines_used.update(engines)
        add_credit(self.credits, request.properties, second.credit._replace(engines=engines))
        if isinstance(second.difference, QueryUndecided):
            if self.engine == "smt":
                self.undecided.append((request.subject, second.difference.reason))
            else:
                self.unconfirmed.append(request.subject)
            return
        # With ``smt``, the solver is the engine of the result and not a second opinion.
        self.decided_twice += self.engine == "auto"
        if second.difference is not None:
            self.disagreements.append(Disagreement(request.subject, second.difference))

    def _cross_check(self, request: EngineRequest[Answer], answer: Answer, seconds: float) -> _SecondAnswer:
        """Let the SMT engine repeat a request, and compare its answer."""
        seconds = max(min(seconds, self._deadline - cpu_seconds()), 0)
        engine = self._smt(seconds, self._witnesses() if self.engine == "auto" else None)
        self.engines_used.add(engine.name)
        if self._budget is not None and self._budget.left < 0:
            return _SecondAnswer(QueryUndecided(phrase("search-too-large")), Credit())
        by_witness = Credit((engine.name,), SolverCheck.WITNESS).trusting(Trusted.PATHS)
        try:
            second = in_time(engine.name, seconds, lambda: request.decided_by(engine, answer))
        except WrongWitness as refusal:
            return _SecondAnswer(str(refusal), by_witness)
        if isinstance(second, QueryUndecided):
            return _SecondAnswer(second, Credit())
        credit = by_witness if engine.has_used_witness else Credit((engine.name,), SolverCheck.SEARCH)
        return _SecondAnswer(request.difference(answer, second), credit)

    def witness_solver(self) -> SmtEngine | None:
        """Return an engine for the witness of the budgets, or None if `settle` will not ask for one."""
        from momlint.analysers.solving.choose import has_integers

        if self.engine == "auto" or (self.engine == "smt" and not has_integers(self.solver)):
            return self._smt(self.timeout or QUESTION_SECONDS).for_part()
        return None

    def _engine(self, decider: Decider) -> NamedEngine:
        if decider == "graph":
            return self._graph()
        if decider == "smt":
            return self._smt(self.timeout or QUESTION_SECONDS)
        return Ctl() if decider == "ctl" else self._smv()

    def _graph(self) -> GraphEngine:
        from momlint.analysers.routed.graph import GraphEngine

        return GraphEngine(self.spread)

    def _smv(self) -> SmvEngine:
        from momlint.analysers.routed.smv.engine import SmvEngine

        return SmvEngine(self.nusmv, self.timeout or QUESTION_SECONDS)

    def _witnesses(self) -> Witnesses:
        from momlint.analysers.routed.graph.witnesses import GraphWitnesses

        return GraphWitnesses()

    def _smt(self, seconds: float, witnesses: Witnesses | None = None) -> SmtEngine:
        from momlint.analysers.routed.smt.engine import DEFAULT_RLIMIT, SmtEngine, rlimit_of
        from momlint.analysers.routed.smt.witnessed import WitnessedEngine

        # The default resource limit gives the same result on all but very slow machines.
        rlimit = DEFAULT_RLIMIT if self.timeout is None else rlimit_of(self.timeout)
        options = seconds, rlimit, self.solver, self.spread
        if self._budget is not None:
            options = seconds, min(rlimit, QUICK_RLIMIT), self.solver, None
        engine = SmtEngine(*options) if witnesses is None else WitnessedEngine(witnesses, *options)
        engine.budget = self._budget
        return engine


def search_each(
    engine: FailureEngine, search: CutSearch, topics: Sequence[NDArray[np.int64]], limit: float
) -> list[CutAnswer]:
    """Run a search for the pairs of each topic. They share `limit` seconds, and each gets half of what is left."""
    deadline = cpu_seconds() + limit
    answers: list[CutAnswer] = []
    for number, pairs in enumerate(topics, 1):
        seconds = max(deadline - cpu_seconds(), 0) / (2 if number < len(topics) else 1)
        arguments = search.overlay_of(pairs), search.elements, search.promise, search.at_least
        answers.append(in_time(engine.name, seconds, partial(engine.for_part(seconds).smallest, *arguments), limit))
    return answers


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
