"""Define the interface for distributing queries to workers.

`momlint.run.workers` implements it. The checks depend only on this interface.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Generic, NamedTuple, Protocol, TypeVar

from momlint.analysers.routed.questions.question import Engine
from momlint.model.topology.takeover import Takeovers

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.analysers.interface import Request
    from momlint.analysers.routed.budgets.lengths import LengthQuery, MeasuredRoutes
    from momlint.analysers.routed.budgets.model import Budget, BudgetModel, BudgetQuery, Route
    from momlint.analysers.routed.budgets.paths import FoundPaths, PathQuery
    from momlint.analysers.routed.cases.cuts import CutQuery
    from momlint.analysers.routed.cases.proofs import Cases
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.excerpt import BlockReport
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.overlay.latency import Timings
    from momlint.analysers.routed.overlay.super_tables import RecoveryTable
    from momlint.analysers.routed.overlay.sweeps import SweepKind, SweepResult
    from momlint.analysers.routed.questions.destinations import DestinationQuery, DestinationReport
    from momlint.analysers.routed.questions.failures import Survey
    from momlint.analysers.routed.questions.question import QueryUndecided, RoutingQuery, Verdict
    from momlint.analysers.solving.limits import SolverLimits
    from momlint.model.topology.resolved import Topology


Answer = TypeVar("Answer")


class InParts(NamedTuple, Generic[Answer]):
    """The merged answer to a distributed query, with a reason for each undecided part."""

    answer: Answer
    undecided: tuple[str, ...] = ()


class PartSolver(Engine, Protocol):
    """An SMT engine that travels to the workers. It has `timeout` seconds for each part."""

    timeout: float | None

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey | QueryUndecided:
        """Return the single points of failure among the given links, brokers and groups, which must be sorted."""
        ...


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
        """Compute message latencies on the workers; see `momlint.analysers.routed.overlay.latency.timings`.

        The pairs in undecided parts count as undelivered. For `slowest_only`, see `Timings.slowest_only`.
        """
        ...

    def sweep(self, kind: SweepKind, timeout: float | None, overlay: Overlay) -> Sequence[SweepResult] | None:
        """Scan all blocks of destinations on the workers; see `momlint.analysers.routed.overlay.sweeps.sweep`."""
        ...

    def table_blocks(self, topology: Topology, table: RecoveryTable, request: Request) -> BlockReport | None:
        """Check recovery tables in blocks on the workers; see `momlint.analysers.routed.stages.check_routes`."""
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
        """Run a solver's budget queries on the workers; see `momlint.analysers.routed.smt.budgets.refuted`."""
        ...
