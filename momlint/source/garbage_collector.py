"""Keeps garbage collection out of parsing, and frees what parsing leaves behind."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

#: Whether the program has frozen objects of its own. Counting them takes linear time, so a positive answer is kept.
_saw_frozen_objects = False


def _has_frozen_objects() -> bool:
    global _saw_frozen_objects
    _saw_frozen_objects = _saw_frozen_objects or gc.get_freeze_count() > 0
    return _saw_frozen_objects


@contextmanager
def collector_paused() -> Iterator[None]:
    """Pause the cyclic garbage collector, which would repeatedly scan the long-lived objects that a parser creates."""
    if not gc.isenabled():
        yield
        return
    gc.disable()
    try:
        yield
    finally:
        if not _has_frozen_objects():
            # Move the new objects to the oldest generation, so that the next collection skips them.
            gc.freeze()
            gc.unfreeze()
        gc.enable()


@contextmanager
def collecting_afterwards() -> Iterator[None]:
    """Pause the collector, and then free the cycles that the block has left. This scans only the new objects."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        gc.collect(0)
        if was_enabled:
            gc.enable()
