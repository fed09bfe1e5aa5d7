"""Define a test job whose units can hang, crash or exhaust memory on request."""

from __future__ import annotations

import mmap
import operator
import os
import signal
import subprocess
import time
from dataclasses import dataclass
from typing import Any, ClassVar

from momlint.run.workers.work import UnitFault, Work


@dataclass(frozen=True, slots=True)
class UnitResult:
    """A unit's result: its number, and its command or failure reason."""

    number: int
    text: str


class Unreadable(str):
    """A text that can be pickled but not unpickled."""

    __slots__ = ()

    def __reduce__(self) -> tuple[Any, ...]:
        return operator.getitem, ({}, "absent")


_done = 0


@dataclass(frozen=True, slots=True)
class ScriptedWork(Work[UnitResult]):
    """A job whose unit i runs the command ``orders[i]``."""

    orders: tuple[str, ...]
    result_type: ClassVar[type[Any]] = UnitResult

    @property
    def units(self) -> int:
        return len(self.orders)

    def run(self, unit: int) -> UnitResult:
        global _done
        order = self.orders[unit]
        if order == "hang":
            time.sleep(10_000)
        elif order == "spin":
            while True:
                pass
        elif order == "die":
            os.kill(os.getpid(), signal.SIGKILL)
        elif order == "exit":
            os._exit(7)
        elif order == "memory":
            bytearray(1 << 40)
        elif order == "error":
            raise ValueError("no")
        elif order == "hungry error":
            kept = mmap.mmap(-1, 3 << 30)  # reserved, not filled
            raise ValueError(f"no, after {len(kept)} bytes")
        elif order == "die unless first" and _done:
            os._exit(9)
        elif order == "print":
            print("to standard output")
            os.write(1, b"and to its descriptor\n")
        elif order.startswith("sleep "):
            time.sleep(float(order.removeprefix("sleep ")))
        elif order.startswith("spawn "):
            with open(order.removeprefix("spawn "), "w") as stream:
                stream.write(str(subprocess.Popen(["sleep", "1000"]).pid))
            time.sleep(10_000)
        elif order == "unreadable":
            order = Unreadable()
        elif order == "input":
            order = "null device" if os.path.samestat(os.fstat(0), os.stat(os.devnull)) else "pipe"
        elif order == "pid":
            order = str(os.getpid())
        _done += 1
        return UnitResult(unit, order)

    def undecided(self, unit: int, fault: UnitFault) -> UnitResult:
        return UnitResult(unit, f"{fault.kind}: {fault.reason}")
