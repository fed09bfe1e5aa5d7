"""Define the records from which a worker repeats a divided check. See `divided` for the protocol."""

from __future__ import annotations

from dataclasses import dataclass

from momlint.lint import FileResult, Tables
from momlint.run.workers.work import JobInputs


@dataclass(frozen=True, slots=True)
class Stage:
    """A job that a check has reached.

    `key` is unique, and `signature` is equal on all workers that reach the same job. `seconds` holds the expected time
    of each unit. The number of `workers` and the `measurements` since the previous stage have led to this job.
    """

    key: str
    name: str
    sharded_by: str
    signature: str
    seconds: tuple[float, ...]
    workers: int
    measurements: tuple[float, ...]


@dataclass(frozen=True, slots=True)
class ShareResult:
    """The `packed` result or `UnitFault` of one unit of a stage. It is None if the worker did not reach that stage."""

    data: bytes | None = None


@dataclass(frozen=True, slots=True)
class Advance:
    """The next stage of a check, or else its result. `undivided` counts the jobs that the worker had to run alone."""

    stage: Stage | None = None
    result: FileResult | None = None
    undivided: int = 0


@dataclass(frozen=True, slots=True)
class Journal:
    """The check of the one topology or deployment in `inputs`, with its `stages` so far and their `results`.

    A query becomes a stage if it needs `least` CPU seconds. For `is_eager`, see `EagerParts`, and for `tables`, see
    `FleetServices`. The next stage is divided for so many `workers`. A stage that is still running has no results.
    """

    key: str
    inputs: JobInputs
    least: float
    is_eager: bool = False
    tables: Tables | None = None
    workers: int = 1
    stages: tuple[Stage, ...] = ()
    results: tuple[tuple[ShareResult, ...], ...] = ()
