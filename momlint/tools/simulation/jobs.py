"""Run simulations in parallel, with one policy and seed per work unit."""

from __future__ import annotations

import base64
import pickle
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar, Generic, TypeVar

from momlint.base.errors import UsageError
from momlint.base.jobs import parse_jobs
from momlint.run.workers.work import UnitFault, Work

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    from momlint.run.workers.work import Runner
    from momlint.tools.simulation.recovery import RecoveryOutcome
    from momlint.tools.simulation.routers import SimulatedTopology
    from momlint.tools.simulation.scripts import Incident, Step
    from momlint.tools.simulation.sites import DeliveryOutcome, DeliveryPolicy, SimulatedDesign

O = TypeVar("O")  # noqa: E741 - an outcome
#: Seconds that a unit is expected to take, for the size of shards.
RUN_SECONDS = 0.2


@dataclass(frozen=True, slots=True)
class Packed:
    """A simulation outcome pickled as text, or the reason why the run failed."""

    outcome: str = ""
    fault: str = ""


@dataclass
class Simulate(Work[Packed], Generic[O]):
    """Runs each variant of a simulation with several random seeds.

    It calls `simulate` for every argument and `runs` seeds from `first`. Units are ordered by argument, then seed.
    """

    result_type: ClassVar[type[Any]] = Packed
    sharded_by: ClassVar[str] = "seed"
    requirements: ClassVar[Mapping[str, str]] = {"simpy": "simpy>=4.1"}

    simulate: Callable[[Any, int], O]
    arguments: Sequence[Any]
    first: int
    runs: int

    @property
    def units(self) -> int:
        """Return the number of simulation runs: one for each variant and seed."""
        return len(self.arguments) * self.runs

    def run(self, unit: int) -> Packed:
        argument, seed = divmod(unit, self.runs)
        outcome = self.simulate(self.arguments[argument], self.first + seed)
        return Packed(base64.b85encode(pickle.dumps(outcome)).decode())

    def undecided(self, unit: int, fault: UnitFault) -> Packed:
        """Return the reason why the simulation hung or crashed."""
        return Packed(fault=fault.reason)


def spread(
    simulate: Callable[[Any, int], O],
    arguments: Sequence[Any],
    first: int,
    runs: int,
    jobs: str | None,
    spark: str | None,
    progress: Callable[[str], None],
) -> list[list[O]]:
    """Run simulations in parallel and return each variant's results by seed. `simulate` must be picklable.

    Use `jobs` processes, the master `spark`, or else this process. Raise `UsageError` if a run fails.
    """
    work = Simulate(simulate, arguments, first, runs)
    outcomes: list[O] = []
    with _runner(jobs, spark, progress) as runner:
        for unit, packed in enumerate(runner.run(work, [RUN_SECONDS] * work.units)):
            if packed.fault:
                raise UsageError(f"the run with seed {first + unit % runs} has no result: {packed.fault}")
            outcomes.append(pickle.loads(base64.b85decode(packed.outcome)))
    return [outcomes[start : start + runs] for start in range(0, len(outcomes), runs)]


def _runner(jobs: str | None, spark: str | None, progress: Callable[[str], None]) -> AbstractContextManager[Runner]:
    from momlint.run.workers.pool import ShardLimits

    if jobs is not None and spark is not None:
        raise UsageError("--spark and --jobs cannot be combined; choose one")
    if spark is not None:
        from momlint.run.workers.choose import on_spark

        return on_spark(spark, ShardLimits(), progress)
    count = parse_jobs("--jobs", jobs) if jobs is not None else 1
    if count == 1:
        from momlint.run.workers.pool import Serial

        return Serial(progress)
    from momlint.run.workers.pool import Processes

    return Processes(count, ShardLimits(), progress)


@dataclass(frozen=True, slots=True)
class Scripted:
    """Simulates a script for a given policy and seed. The event log is kept only if `logged` is true."""

    setting: SimulatedDesign
    steps: tuple[Step, ...]
    logged: bool

    def __call__(self, policy: DeliveryPolicy, seed: int) -> DeliveryOutcome:
        from momlint.tools.simulation.delivery import run

        outcome = run(self.setting, policy, self.steps, seed)
        return outcome if self.logged else replace(outcome, log=())


def many_runs(
    setting: SimulatedDesign,
    policies: Mapping[str, DeliveryPolicy],
    steps: Sequence[Step],
    first: int,
    runs: int,
    jobs: str | None,
    spark: str | None,
    progress: Callable[[str], None] = lambda _: None,
) -> dict[str, list[DeliveryOutcome]]:
    """Simulate the script under each policy with `runs` seeds from `first`. Raise `UsageError` if a run fails."""
    simulate = Scripted(setting, tuple(steps), logged=runs == 1)
    variants = list(policies.values())
    outcomes = spread(
        simulate=simulate, arguments=variants, first=first, runs=runs, jobs=jobs, spark=spark, progress=progress
    )
    return dict(zip(policies, outcomes, strict=True))


@dataclass(frozen=True, slots=True)
class Failing:
    """Simulates failures in a topology for a given recovery protocol and seed."""

    topology: SimulatedTopology
    faults: tuple[Incident, ...]
    until: float

    def __call__(self, protocol: str, seed: int) -> RecoveryOutcome:
        from momlint.tools.simulation.recovery import recover

        return recover(self.topology, protocol, self.faults, self.until, seed)


def many_recoveries(
    topology: SimulatedTopology,
    protocols: Sequence[str],
    faults: Sequence[Incident],
    until: float,
    first: int,
    runs: int,
    jobs: str | None,
    spark: str | None,
    progress: Callable[[str], None] = lambda _: None,
) -> dict[str, list[RecoveryOutcome]]:
    """Simulate the failures under each protocol with `runs` seeds from `first`. Raise `UsageError` if a run fails."""
    simulate = Failing(topology, tuple(faults), until)
    outcomes = spread(
        simulate=simulate, arguments=protocols, first=first, runs=runs, jobs=jobs, spark=spark, progress=progress
    )
    return dict(zip(protocols, outcomes, strict=True))
