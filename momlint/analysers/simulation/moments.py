"""Compensate for floating-point error in the clock, so that events at 0.3 and at 0.1 + 0.2 are simultaneous."""

from __future__ import annotations

from math import inf, nextafter


def wait_until(now: float, moment: float) -> float:
    """Return the delay from `now` until `moment`, or 0 if it has passed.

    With floats, ``now + (moment - now)`` can differ from `moment`. Moving the delay by one unit in the last place
    corrects this, except when the sum is a rounding tie.
    """
    delay = max(moment - now, 0.0)
    if now + delay != moment and moment > now:
        nudged = nextafter(delay, inf if now + delay < moment else -inf)
        delay = nudged if now + nudged == moment else delay
    return delay
