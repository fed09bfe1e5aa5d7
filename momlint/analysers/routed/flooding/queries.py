"""Run the bounded check of a topology's recovery protocol and record how each query was decided."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.analysers.bounded import CROSS_CHECK_RLIMIT, EXPLORER, SOLVER, BoundedCheck, BoundedCheckTimeout
from momlint.analysers.routed.flooding.explore import explore
from momlint.analysers.routed.flooding.parts import Subnetwork, parts
from momlint.analysers.routed.flooding.replay import FinalState, ReplayedRecoveryStep, replay
from momlint.analysers.routed.flooding.world import (
    FAULTS,
    Fault,
    ProtocolOptions,
    RecoveryBound,
    RecoveryCounterexample,
    RecoveryWorld,
)
from momlint.analysers.solving.limits import SolverLimits
from momlint.base.clock import with_timer_paused
from momlint.base.errors import ReplayError, UsageError
from momlint.base.phrasing import phrase
from momlint.findings import Place

if TYPE_CHECKING:
    from momlint.analysers.interface import Request
    from momlint.analysers.routed.recovery.colours import FailedElements
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology
    from momlint.model.topology.sections.simulation_model import SimulationEntry

#: z3 resource units for a query.
RLIMIT: Final = 1_000_000_000
#: A model is cross-checked only if it has at most this many sequences of failures and recoveries.
FEW: Final = 20
#: Cross-checks stop after this fraction of the time limit, so that the main search can finish.
SPARE: Final = 1 / 3


class WrapSetting(NamedTuple):
    """The `wrap` setting of the `simulation` section. `place` is its location if it is `naive`."""

    naive: bool
    place: Place | None


def setting_of(loaded: LoadedTopology) -> WrapSetting:
    """Read how the topology compares sequence numbers. The default is `serial`."""
    from momlint.model.topology.places import simulation_places

    for document, checked in enumerate(loaded.checked):
        section: SimulationEntry | None = None if checked.model is None else checked.model.simulation
        if section is not None and section.pcrt is not None:
            naive = section.pcrt.wrap == "naive"
            return WrapSetting(naive, simulation_places.wrap(document) if naive else None)
    return WrapSetting(naive=False, place=None)


class ProtocolViolation(NamedTuple):
    """A violation in a subnetwork, with its counterexample, replayed steps and final state."""

    part: Subnetwork
    trace: RecoveryCounterexample
    replayed: tuple[ReplayedRecoveryStep, ...]
    ending: FinalState


class ConvergenceCheck(BoundedCheck):
    """The check of a topology's recovery protocol."""

    def __init__(self, topology: Topology, setting: WrapSetting, request: Request) -> None:
        super().__init__(request)
        self.topology = topology
        self.setting = setting
        self._violations: list[ProtocolViolation] | None = None
        self._colours: tuple[list[str], list[FailedElements]] | None = None

    @property
    def bound(self) -> RecoveryBound:
        """Return the search bound."""
        limits = {name: limit for name, limit in self.request.bound if name in RecoveryBound._fields}
        return RecoveryBound(**limits)

    @property
    def is_whole(self) -> bool:
        """Return whether the whole network fits the bound and need not be split into subnetworks."""
        return len(self.topology.brokers) <= self.bound.brokers

    def colours(self) -> tuple[list[str], list[FailedElements]]:
        """Return the names and failures of the colours.

        Use the declared colours if there are recovery tables, otherwise the planned ones. Raises `UsageError` if a plan
        would have too many colours.
        """
        if self._colours is None:
            self._colours = self._read_colours()
        return self._colours

    def _read_colours(self) -> tuple[list[str], list[FailedElements]]:
        from momlint.analysers.routed.recovery.colours import FailedElements, planned_colours

        topology = self.topology
        if topology.recovery_rows is not None or topology.recovery_file is not None:
            failures = [
                FailedElements(tuple(colour.failed_links), tuple(colour.failed_brokers)) for colour in topology.colours
            ]
            return [colour.name for colour in topology.colours], failures
        planned = planned_colours(topology, named=True)
        return [colour.name for colour in planned], [colour.failure for colour in planned]

    def skip_reason(self) -> str | None:
        """Return the reason why the check is skipped, or None if it applies."""
        if any(link.one_way for link in self.topology.links):
            return "a link is one-way, so its sender cannot detect that it has failed"
        if self.topology.incomplete:
            return "part of the topology could not be read"
        if not self.topology.colours_declared and self.topology.tolerate is None:
            return "there are no failure scenarios; declare some, or add `tolerate`"
        try:
            _, failures = self.colours()
        except UsageError:
            return None  # The check itself reports this error as undecided.
        if not any(failure.links or failure.brokers for failure in failures):
            return "no failure scenario contains a failure"
        return None

    def within(self) -> str:
        """Describe the search bound."""
        brokers, failures, losses = self.bound
        where = "" if self.is_whole else phrase("in-subnetworks", brokers=brokers)
        several = "1 failure or recovery" if failures == 1 else f"{failures:,} failures or recoveries"
        if not losses:
            lost: str = phrase("no-lost-message")
        elif losses == 1:
            lost = "1 lost message"
        else:
            lost = f"{losses:,} lost messages"
        return phrase("recovery-bound", where=where, several=several, lost=lost)

    def subject(self) -> str:
        """Describe the query and its bound for MOM901 and MOM902."""
        return phrase("whether-recovery-converges", within=self.within())

    def violations(self) -> list[ProtocolViolation]:
        """Return the violations in the first failing subnetwork. The check runs on the first call."""
        if self._violations is None:
            self._violations = []
            if self.skip_reason() is None:
                with_timer_paused(self._ask)
        return self._violations

    def _ask(self) -> None:
        assert self._violations is not None
        options = ProtocolOptions(wrap="naive" if self.setting.naive else "serial")
        with self._timed():
            try:
                _, failures = self.colours()
                brokers, links = len(self.topology.brokers), self.topology.links
                for part in parts(
                    n=brokers, links=links, failures=failures, options=options, bound=self.bound, tick=self._tick
                ):
                    self._violations += self._replay_all(part, self._decide(part.world))
                    if self._violations:
                        break
            except UsageError as error:
                self.undecided.append((self.subject(), str(error)))

    def _decide(self, world: RecoveryWorld) -> dict[Fault, RecoveryCounterexample]:
        """Find counterexamples with the selected engines. The reported traces do not depend on the engine."""
        self.questions += 1
        if self.request.engine == SOLVER:
            self.engines.add(SOLVER)
            return self._shorten(world, self._solve(world, RLIMIT, self._deadline))
        self.engines.add(EXPLORER)
        counterexamples = explore(world, FAULTS, self._tick, first=True)
        if self.request.engine == "auto" and len(world.sequences()) <= FEW:
            solve = partial(self._solve, world, CROSS_CHECK_RLIMIT, self._deadline - self.seconds * (1 - SPARE))
            # Each engine stops at its first fault, so compare only whether there is one.
            self._cross_check(counterexamples, solve, partial(replay, world), bool)
        return counterexamples

    def _shorten(
        self, world: RecoveryWorld, solved: dict[Fault, RecoveryCounterexample]
    ) -> dict[Fault, RecoveryCounterexample]:
        """Replace the solver's counterexamples with the shorter one of the explicit search, if time allows."""
        if not solved:
            return {}
        try:
            shorter = explore(world, FAULTS, self._tick, first=True)
        except BoundedCheckTimeout:
            return solved
        if not shorter:
            faults = " and ".join(sorted(solved))
            self._disagree(phrase("explorer-finds-nothing", explorer=EXPLORER, solver=SOLVER, found=faults))
        return shorter or solved

    def _solve(self, world: RecoveryWorld, rlimit: int, deadline: float) -> dict[Fault, RecoveryCounterexample]:
        from momlint.analysers.routed.flooding.smt import decide

        limits = SolverLimits(rlimit, deadline, self.seconds)
        return decide(world, FAULTS, limits, self.request.solver, first=True)

    def _replay_all(self, part: Subnetwork, found: dict[Fault, RecoveryCounterexample]) -> list[ProtocolViolation]:
        violations = []
        for trace in found.values():
            try:
                replayed, ending = replay(part.world, trace)
            except ReplayError as error:
                self._disagree(phrase("trace-not-replayed", why=error))
                continue
            violations.append(ProtocolViolation(part, trace, tuple(replayed), ending))
        return violations
