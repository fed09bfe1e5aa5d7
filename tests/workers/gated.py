"""A job that shows which cluster workers run it, and holds their results back until the test is ready."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import Any

from momlint.workers.topics import Searched
from momlint.workers.work import Common, Fault, Work


class Gated(Work[Searched]):
    """Runs a unit, creates a file named after the Spark worker in `gate`, and waits for the file `open`."""

    result_type = Searched

    def __init__(self, work: Work[Searched], gate: Path) -> None:
        self.work, self.gate = work, gate

    @property
    def units(self) -> int:
        return self.work.units

    @property
    def common(self) -> Common | None:
        return self.work.common

    def bind(self, common: Any) -> None:
        self.work.bind(common)

    def run(self, unit: int) -> Searched:
        result = self.work.run(unit)
        # The parent process runs in <worker folder>/<application>/<executor>.
        (self.gate / Path(f"/proc/{os.getppid()}/cwd").readlink().parts[-3]).touch()
        while not (self.gate / "open").exists():
            time.sleep(0.1)
        return result

    def undecided(self, unit: int, fault: Fault) -> Searched:
        return self.work.undecided(unit, fault)
