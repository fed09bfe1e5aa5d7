"""Defines one class for each kind of request to an engine, and the interface that distributes requests to workers.

`momlint.prove.routed.confirm.QueryRunner.decide` handles engine choice, distribution, cross-checking and statistics for
all kinds. A new kind of request needs only a new class here.

`momlint.run.workers` implements `Distributor`. The searches depend only on that interface.

An `engine` is the graph engine, an SMT engine or NuSMV. Each offers only the methods that its requests call. A
*witness* is a result of the graph engine that a solver checks instead of searching itself.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Container, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Generic, Literal, Protocol, TypeAlias

import numpy as np

from momlint.findings.verdict import Property, Trusted
from momlint.model.routed.queries import (
    Answer,
    InParts,
    PartSolver,
    QueryProved,
    QueryUndecided,
    Refuted,
    RoutingQuery,
    Survey,
    Verdict,
)
from momlint.model.routed.tables import for_pairs
from momlint.model.topology.takeover import Takeovers
from momlint.prove.options import EngineChoice
from momlint.prove.routed.next_hops.routing import with_routes

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.formulas.syntax import Formula
    from momlint.model.formulas.systems import SpecResult
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.arcs import Elements
    from momlint.model.routed.budgets import Budget, BudgetModel, BudgetQuery, Route, UplinkGoal
    from momlint.model.routed.excerpt import BlockReport
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.queries import Cases, CutClaim, DestinationQuery, DestinationReport
    from momlint.model.routed.recovery_tables import RecoveryTable
    from momlint.model.routed.tables import Moves
    from momlint.model.topology.resolved import Spec, Topology
    from momlint.prove.routed.budgets.lengths import LengthQuery, MeasuredRoutes
    from momlint.prove.routed.budgets.paths import FoundPaths, LongestPaths, PathQuery
    from momlint.prove.routed.cases import CutQuery
    from momlint.prove.routed.graph.latency import Timings
    from momlint.prove.routed.table_scans import SweepKind, SweepResult
    from momlint.prove.routed.uplinks.walks import WalkSearch
    from momlint.solvers.sessions import SolverLimits


#: The name of an engine. Specifications always use ``ctl``.
Decider: TypeAlias = Literal["graph", "smt", "nusmv", "ctl"]


class EngineRequest(ABC, Generic[Answer]):
    """A query about an overlay, with the methods to run, distribute and cross-check it."""

    #: The description of the query for reports.
    subject: str

    @property
    def properties(self) -> tuple[Property, ...]:
        """Return the properties whose proofs need the answer."""
        return (Property.FAULT_TOLERANCE,)

    @property
    def trusted(self) -> tuple[Trusted, ...]:
        """Return what the solver takes as given if it only checks a witness."""
        return (Trusted.PATHS,)

    def decider(self, choice: EngineChoice) -> Decider:
        """Return the name of the primary engine for this request. The NuSMV model has no links."""
        return "smt" if choice == "smt" else "graph"

    @abstractmethod
    def decided_by(self, engine: Any, guess: Answer | None = None) -> Answer | QueryUndecided:
        """Run the request on `engine`. `guess` is another engine's answer, to be tried first."""

    def spread_over(self, spread: Distributor, engine: str, timeout: float | None) -> InParts[Answer] | None:
        """Run the request on workers, or return None if distribution is not worthwhile."""
        return None

    def difference(self, found: Answer, second: Answer) -> str | None:
        """Describe how two answers differ, using numeric ids, or return None if they agree."""
        return None if found == second else f"graph says {found}, smt says {second}"

    def follows_from(self, proved: Decide) -> bool:
        """Return whether an already proved delivery query also answers this request."""
        return False

    def is_confirmable(self, engine: str) -> bool:
        """Return whether ``auto`` cross-checks the answer of an engine with the SMT engine."""
        return engine == "graph"

    def is_decidable(self, found: Answer) -> bool:
        """Return whether the request was valid. Invalid requests are not counted as queries."""
        return True

    @abstractmethod
    def unanswered(self, undecided: QueryUndecided) -> Answer:
        """Return the placeholder answer for an undecided request."""


def decide_routing(engine: Any, overlay: Overlay, question: RoutingQuery) -> Verdict:
    """Run a query on `engine`. A message that takes only shortest working paths arrives if a path exists."""
    if overlay.routed is None and question.kind != "connected":
        overlay = for_pairs(overlay, question.sources, question.dests)
    if overlay.routed is None or question.kind == "connected":
        verdict: Verdict = engine.decide(overlay, question)
        return verdict
    # The overlay is partial. The engine must follow the next hops if the destination has some, if they ignore failures,
    # or if the query counts hops. For all other pairs, it only looks for a path.
    may_meet_failure = not overlay.heals and overlay.changes
    is_followed = overlay.routed[question.dests] | (may_meet_failure or question.kind != "arrive")
    verdicts = []
    if is_followed.any():
        part = replace(question, sources=question.sources[is_followed], dests=question.dests[is_followed])
        verdicts.append(engine.decide(with_routes(overlay, part.dests, part.sources, part.colours), part))
    if not is_followed.all():
        part = RoutingQuery("connected", question.sources[~is_followed], question.dests[~is_followed], question.colours)
        verdicts.append(engine.decide(overlay, part))
    return _merged_verdict(verdicts)


def _merged_verdict(verdicts: Sequence[Verdict]) -> Verdict:
    """Combine the verdicts of queries about different pairs."""
    for verdict in verdicts:
        if isinstance(verdict, QueryUndecided):
            return verdict
    failing = [verdict.failing for verdict in verdicts if isinstance(verdict, Refuted)]
    return Refuted(np.sort(np.concatenate(failing))) if failing else QueryProved()


@dataclass(frozen=True, slots=True)
class Decide(EngineRequest[Verdict]):
    """A request to decide a delivery or connectivity query."""

    overlay: Overlay
    question: RoutingQuery
    subject: str

    @property
    def properties(self) -> tuple[Property, ...]:
        """Return delivery and fault tolerance. `BudgetsRequest` covers a hop limit in full."""
        return () if self.question.kind == "arrive-within" else (Property.DELIVERY, Property.FAULT_TOLERANCE)

    def decider(self, choice: EngineChoice) -> Decider:
        """Return the engine to use. NuSMV handles only delivery queries."""
        return "nusmv" if choice == "nusmv" and self.question.kind == "arrive" else EngineRequest.decider(self, choice)

    def decided_by(self, engine: Any, guess: Verdict | None = None) -> Verdict | QueryUndecided:
        """Run the query on `engine` and return its verdict."""
        return decide_routing(engine, self.overlay, self.question)

    def spread_over(self, spread: Distributor, engine: str, timeout: float | None) -> InParts[Verdict] | None:
        """Distribute the query to workers by destination and colour."""
        return spread.decide(engine, timeout, self.overlay, self.question)

    def difference(self, found: Verdict, second: Verdict) -> str | None:
        """Describe the first delivery that only one engine refutes, or return None if they agree."""
        if type(found) is type(second) is QueryProved:
            return None
        if isinstance(found, Refuted) and isinstance(second, Refuted) and np.array_equal(found.failing, second.failing):
            return None
        graph, smt = _failing_keys(found), _failing_keys(second)
        differences: list[str] = []
        for name, keys, other_keys in (("graph", graph, smt), ("smt", smt, graph)):
            extra = sorted(keys - other_keys)
            if extra:
                colour, dest, source = self.overlay.keys.split(extra[0])
                differences.append(
                    f"{name} alone refutes {len(extra)} of them, the first in scenario {colour} from broker index "
                    f"{source} to {dest}"
                )
        return "; ".join(differences)

    def follows_from(self, proved: Decide) -> bool:
        """Return whether this is a connectivity query for pairs and colours whose delivery is already proved."""
        question, other = self.question, proved.question
        if self.overlay is not proved.overlay or question.kind != "connected" or other.kind != "arrive":
            return False
        if not np.isin(question.colours, other.colours).all():
            return False
        keys = self.overlay.keys
        if question.sources is other.sources and question.dests is other.dests:
            return True
        pairs, proved_pairs = keys.pair(question.sources, question.dests), keys.pair(other.sources, other.dests)
        return bool(np.isin(pairs, proved_pairs).all())

    def of_parts(self, verdicts: Sequence[Verdict]) -> Verdict:
        """Combine the verdicts of the queries that were merged into this one."""
        return _merged_verdict(verdicts)

    def unanswered(self, undecided: QueryUndecided) -> Verdict:
        """Return the undecided result unchanged."""
        return undecided


@dataclass(frozen=True, slots=True)
class SinglePointsRequest(EngineRequest[Survey]):
    """A request for the single points of failure among the elements `asked`."""

    overlay: Overlay
    elements: Elements
    asked: Sequence[int]
    subject: str

    def decided_by(self, engine: Any, guess: Survey | None = None) -> Survey | QueryUndecided:
        """Find the single points of failure with `engine`."""
        # Only the SMT engine runs cross-checks and accepts a guess.
        guess_argument = () if guess is None else (guess,)
        survey: Survey | QueryUndecided = engine.survey(self.overlay, self.elements, self.asked, *guess_argument)
        return survey

    def spread_over(self, spread: Distributor, engine: str, timeout: float | None) -> InParts[Survey] | None:
        """Distribute the request to workers by link, broker or group."""
        return spread.survey(engine, timeout, self.overlay, self.elements, self.asked)

    def unanswered(self, undecided: QueryUndecided) -> Survey:
        """Return an empty result, because no single point of failure is known."""
        return ()


@dataclass(frozen=True, slots=True)
class CasesRequest(EngineRequest[bool]):
    """A request to check the proof of a `claim`. The search gives the first answer, so only a solver runs it."""

    claim: CutClaim
    subject: str

    @property
    def trusted(self) -> tuple[Trusted, ...]:
        """Return nothing, because the solver reads the links and the failover targets from the topology."""
        return ()

    def decided_by(self, engine: Any, guess: bool | None = None) -> bool | QueryUndecided:
        """Return True if an SMT engine accepts the proof. Raises `WrongWitness`."""
        undecided: QueryUndecided | None = engine.check_cuts(self.claim)
        return undecided or True

    def unanswered(self, undecided: QueryUndecided) -> bool:
        """Return False, because the proof is unchecked."""
        return False


@dataclass(frozen=True, slots=True)
class BudgetsRequest(EngineRequest["frozenset[Budget]"]):
    """A request for the budgets that some path exceeds. The rules give the first answer, so only a solver runs it."""

    paths: LongestPaths
    subject: str

    @property
    def properties(self) -> tuple[Property, ...]:
        """Return the property of the budgets."""
        return (Property.BUDGETS,)

    @property
    def trusted(self) -> tuple[Trusted, ...]:
        """Return the paths, unless each route has a proof by cases."""
        return () if self.paths.is_proved_by_cases else (Trusted.PATHS,)

    def decided_by(self, engine: Any, guess: frozenset[Budget] | None = None) -> frozenset[Budget] | QueryUndecided:
        """Find the exceeded budgets with an SMT engine."""
        exceeded: frozenset[Budget] | QueryUndecided = engine.exceeded_budgets(self.paths)
        return exceeded

    def difference(self, found: frozenset[Budget], second: frozenset[Budget]) -> str | None:
        """Describe the first budget that only one engine refutes, or return None if they agree."""
        if found == second:
            return None
        budget = min(found ^ second, key=lambda budget: (budget.topic, budget.measure))
        engine = "graph" if budget in found else "smt"
        return f"{engine} alone refutes the {budget.measure} budget of topic index {budget.topic}"

    def unanswered(self, undecided: QueryUndecided) -> frozenset[Budget]:
        """Return an empty result, because no budget is known to be exceeded."""
        return frozenset()


@dataclass(frozen=True, slots=True)
class UplinksRequest(EngineRequest["frozenset[UplinkGoal]"]):
    """A request for the `goals` that fail over some uplink. MOM308 gives the first answer, so only a solver runs it."""

    model: BudgetModel
    goals: Sequence[UplinkGoal]
    subject: str

    @property
    def properties(self) -> tuple[Property, ...]:
        """Return the properties of the goals, which are all of one kind."""
        return (Property.BUDGETS,) if self.goals[0].budget else (Property.DELIVERY, Property.FAULT_TOLERANCE)

    def decided_by(
        self, engine: Any, guess: frozenset[UplinkGoal] | None = None
    ) -> frozenset[UplinkGoal] | QueryUndecided:
        """Find the failing goals with an SMT engine."""
        failing: frozenset[UplinkGoal] | QueryUndecided = engine.unsafe_uplinks(self.model, self.goals)
        return failing

    def difference(self, found: frozenset[UplinkGoal], second: frozenset[UplinkGoal]) -> str | None:
        """Describe the first goal that only one engine refutes, or return None if they agree."""
        for goal in self.goals:
            if (goal in found) != (goal in second):
                return f"{'graph' if goal in found else 'smt'} alone finds an unsafe uplink of topic index {goal.topic}"
        return None

    def unanswered(self, undecided: QueryUndecided) -> frozenset[UplinkGoal]:
        """Return an empty result, because no goal is known to fail."""
        return frozenset()


@dataclass(frozen=True, slots=True)
class Specification(EngineRequest["SpecResult"]):
    """A request to check a temporal specification. `moves` is an optional precomputed transition function."""

    overlay: Overlay
    names: SpecVocabulary
    spec: Spec
    moves: Moves | None
    walks: WalkSearch
    timeout: float | None
    subject: str
    dests: Container[int] | None = None

    @property
    def properties(self) -> tuple[Property, ...]:
        """Return the property of the specifications."""
        return (Property.SPECIFICATIONS,)

    def decider(self, choice: EngineChoice) -> Decider:
        """Choose the CTL engine, regardless of ``--engine``."""
        return "ctl"

    def decided_by(self, engine: Any, guess: SpecResult | None = None) -> SpecResult | QueryUndecided:
        """Check the specification with the CTL engine, or confirm that engine's `guess` with an SMT engine."""
        from momlint.model.formulas.systems import SpecUndecided
        from momlint.prove.routed.specifications.checking import decide_spec

        if guess is not None:
            return self._solved_by(engine)
        result = decide_spec(
            self.overlay, self.names, self.spec.text, self.spec.logic, self.timeout, self.moves, self.walks, self.dests
        )
        return QueryUndecided(result.reason) if isinstance(result, SpecUndecided) else result

    def is_confirmable(self, engine: str) -> bool:
        """Return whether the specification is about a message's path in a small network."""
        from momlint.solvers.routed.specifications import is_small

        return self.overlay.routed is None and is_small(self.overlay) and self._path_formula() is not None

    def _path_formula(self) -> Formula | None:
        from momlint.model.formulas.reading import read_spec

        match read_spec(self.names, self.spec.text, self.spec.logic):
            case (formula, "overlay"):
                return formula
        return None

    def _solved_by(self, engine: Any) -> SpecResult | QueryUndecided:
        from momlint.model.formulas.systems import SpecFalse, SpecTrace, SpecTrue
        from momlint.model.routed.tables import moves
        from momlint.prove.routed.forwarding_rules import forwarding_rules
        from momlint.solvers.routed.specifications import violation_script

        formula = self._path_formula()
        assert formula is not None
        steps = self.moves or moves(self.overlay)
        script = violation_script(self.overlay, self.names, steps, forwarding_rules(self.walks), formula)
        is_violated = engine.is_satisfiable(script)
        if isinstance(is_violated, QueryUndecided):
            return is_violated
        return SpecFalse(SpecTrace(())) if is_violated else SpecTrue()

    def difference(self, found: SpecResult, second: SpecResult) -> str | None:
        """Compare the truth values. The solver gives no trace."""
        return None if type(found) is type(second) else f"ctl says {found}, smt says {second}"

    def is_decidable(self, found: SpecResult) -> bool:
        """Return whether the specification is a valid formula."""
        from momlint.model.formulas.systems import SpecError

        return not isinstance(found, SpecError)

    def unanswered(self, undecided: QueryUndecided) -> SpecResult:
        """Return an undecided specification result with the same reason."""
        from momlint.model.formulas.systems import SpecUndecided

        return SpecUndecided(undecided.reason)


def joined(
    requests: Sequence[EngineRequest[Any]],
) -> tuple[list[tuple[Decide, list[Decide]]], list[EngineRequest[Any]]]:
    """Merge the delivery queries that share an overlay and colours and have disjoint pairs.

    Returns each merged query with its parts, and then all other requests in their original order.
    """
    groups: list[tuple[Decide, list[Decide]]] = []
    rest: list[EngineRequest[Any]] = []
    for request in requests:
        if not isinstance(request, Decide) or request.question.kind != "arrive":
            rest.append(request)
            continue
        for index, (merged, parts) in enumerate(groups):
            together = _merge_queries(merged, request)
            if together is not None:
                groups[index] = together, [*parts, request]
                break
        else:
            groups.append((request, [request]))
    return groups, rest


def _failing_keys(verdict: Verdict) -> set[int]:
    return set(verdict.failing.tolist()) if isinstance(verdict, Refuted) else set()


def _merge_queries(first: Decide, other: Decide) -> Decide | None:
    """Merge two delivery queries, or return None if their overlays or colours differ or their pairs overlap."""
    first_query, second_query, keys = first.question, other.question, first.overlay.keys
    if first.overlay is not other.overlay or not np.array_equal(first_query.colours, second_query.colours):
        return None
    first_pairs = keys.pair(first_query.sources, first_query.dests)
    second_pairs = keys.pair(second_query.sources, second_query.dests)
    if np.isin(first_pairs, second_pairs).any():
        return None
    sources = np.concatenate((first_query.sources, second_query.sources))
    dests = np.concatenate((first_query.dests, second_query.dests))
    return Decide(first.overlay, RoutingQuery("arrive", sources, dests, first_query.colours), first.subject)


class Distributor(Protocol):
    """Distributes queries to workers and merges the results. Methods return None if a query is too small.

    If `engine` is a name, each worker creates its own engine. `timeout` is in seconds per part. `seconds` is the
    expected CPU time of a whole query.
    """

    def decide(
        self, engine: str, timeout: float | None, overlay: Overlay, question: RoutingQuery
    ) -> InParts[Verdict] | None:
        """Decide a delivery or connectivity query on the workers."""
        ...

    def survey(
        self, engine: str, timeout: float | None, overlay: Overlay, elements: Elements, asked: Sequence[int]
    ) -> InParts[Survey] | None:
        """Find the single points of failure on the workers."""
        ...

    def confirm(self, engine: PartSolver, overlay: Overlay, question: RoutingQuery) -> InParts[Verdict] | None:
        """Like `decide`, with an engine that checks witnesses. Raises `WrongWitness` if it refuses one."""
        ...

    def confirm_survey(
        self, engine: PartSolver, overlay: Overlay, elements: Elements, asked: Sequence[int]
    ) -> InParts[Survey] | None:
        """Like `survey`, with an engine that checks witnesses. Raises `WrongWitness` if it refuses one."""
        ...

    def timings(
        self,
        overlay: Overlay,
        processing: Sequence[float],
        sources: NDArray[np.integer],
        dests: NDArray[np.integer],
        takeover: Takeovers,
        unknown: NDArray[np.integer],
        *,
        slowest_only: bool = False,
    ) -> InParts[Timings] | None:
        """Compute message latencies on the workers; see `momlint.prove.routed.graph.latency.timings`.

        The pairs in undecided parts count as undelivered. For `slowest_only`, see `Timings.slowest_only`.
        """
        ...

    def sweep(self, kind: SweepKind, timeout: float | None, overlay: Overlay) -> Sequence[SweepResult] | None:
        """Scan all blocks of destinations on the workers; see `momlint.prove.routed.table_scans.sweep`."""
        ...

    def table_blocks(self, topology: Topology, table: RecoveryTable, request: Any) -> BlockReport | None:
        """Check recovery tables in blocks on the workers; see `momlint.rules.routed.blocks.check_routes`."""
        ...

    def destinations(self, query: DestinationQuery) -> DestinationReport | None:
        """Heal and check blocks of destinations on the workers. A lost block leaves all to the caller."""
        ...

    def route_proofs(self, query: CutQuery, routes: Sequence[Route]) -> dict[Route, Cases] | None:
        """Prove the routes of some topics on the workers. The caller searches those that get no proof."""
        ...

    def route_lengths(self, model: BudgetModel, query: LengthQuery) -> MeasuredRoutes | None:
        """Measure budgeted routes on the workers, whose solvers check the witness at once."""
        ...

    def longest_paths(self, model: BudgetModel, overlay: Overlay, query: PathQuery) -> FoundPaths | None:
        """Search the longest paths of budgets on the workers, whose solvers check the witness at once."""
        ...

    def budgets(
        self, model: BudgetModel, queries: Sequence[BudgetQuery], solver: str, limits: SolverLimits, seconds: float
    ) -> InParts[set[Budget]] | None:
        """Run a solver's budget queries on the workers; see `momlint.solvers.routed.budgets.refuted`."""
        ...
