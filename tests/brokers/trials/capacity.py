"""Limits how many Kafka and RabbitMQ servers the trials of all processes run at once.

Such a server uses the processor even while it waits. Too many of them leave no time for the trials' own work, and each
trial then takes several times as long.
"""

from __future__ import annotations

import fcntl
import os
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

#: An idle Kafka server with the timeouts of a test fills one slot.
SLOTS = 12 * (os.cpu_count() or 1)
#: The largest project leaves room for a small one.
_MOST = SLOTS * 2 // 3
_POLL_SECONDS = 1


@contextmanager
def reserved(slots: int) -> Iterator[None]:
    """Wait until some slots are free, and hold them. Each is a file lock, so a killed process releases its own."""
    folder = Path(tempfile.gettempdir(), f"momlint-trial-slots-{os.getuid()}")
    folder.mkdir(exist_ok=True)
    while (locks := take(folder, min(slots, _MOST))) is None:
        time.sleep(_POLL_SECONDS)
    with locks:
        yield


def take(folder: Path, count: int) -> ExitStack | None:
    """Lock `count` of the slots in a folder, or none if fewer are free."""
    with (folder / "turn").open("w") as turn, ExitStack() as locks:
        fcntl.flock(turn, fcntl.LOCK_EX)
        for number in range(SLOTS):
            if count == 0:
                break
            slot = locks.enter_context((folder / str(number)).open("w"))
            try:
                fcntl.flock(slot, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                continue
            count -= 1
        return None if count else locks.pop_all()
