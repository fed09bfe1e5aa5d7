"""Cancel work at a chosen point, as the language server's signal or Ctrl-C does."""

from __future__ import annotations

import sys
from collections.abc import Callable

from momlint.base.clock import listening


class _Cancelled(BaseException):
    """Simulates the cancellation of a job."""


def cancel_after(work: Callable[[], object], after: int) -> bool:
    """Cancel `work` after `after` profiler events. Return whether it was cancelled."""
    left = after

    def count(*_: object) -> None:
        nonlocal left
        left -= 1
        if left == 0:
            raise _Cancelled

    # The profiler can end a generator without running its `finally`, so the alarm's handler is installed out here.
    with listening():
        try:
            try:
                sys.setprofile(count)
                work()
            finally:
                sys.setprofile(None)
        except _Cancelled:
            return True
    return False
