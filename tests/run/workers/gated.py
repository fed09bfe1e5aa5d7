"""A job that shows which cluster workers run it, and holds their results back until the test is ready."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from momlint.run.workers.work import Common, Runner, UnitFault, Work


class Gated(Work[Any]):
    """Runs a unit, creates a file named after the Spark worker in `gate`, and waits for the file `open`."""

    def __init__(self, work: Work[Any], gate: Path) -> None:
        self.work, self.gate, self.result_type = work, gate, work.result_type

    @property
    def units(self) -> int:
        return self.work.units

    @property
    def common(self) -> Common | None:
        return self.work.common

    def bind(self, common: Any) -> None:
        self.work.bind(common)

    def run(self, unit: int) -> Any:
        result = self.work.run(unit)
        # The parent process runs in <worker folder>/<application>/<executor>.
        (self.gate / Path(f"/proc/{os.getppid()}/cwd").readlink().parts[-3]).touch()
        while not (self.gate / "open").exists():
            time.sleep(0.1)
        return result

    def undecided(self, unit: int, fault: UnitFault) -> Any:
        return self.work.undecided(unit, fault)


class Watching:
    """A runner that records its jobs. Those of the type `gated` wait in `gate` (see `Gated`)."""

    workers = 2

    def __init__(self, runner: Runner, gated: type | None = None, gate: Path = Path()) -> None:
        self.runner, self.gated, self.gate = runner, gated, gate
        self.is_remote = runner.is_remote
        self.jobs: list[Work[Any]] = []

    def run(self, work: Work[Any], seconds: Sequence[float]) -> Iterator[Any]:
        self.jobs.append(work)
        return self.runner.run(Gated(work, self.gate) if type(work) is self.gated else work, seconds)
