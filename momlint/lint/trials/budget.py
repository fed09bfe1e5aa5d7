"""Counts the trials of a search, and their steps."""

from __future__ import annotations

import math
from dataclasses import dataclass


@dataclass(slots=True)
class Budget:
    """What a search may still spend. Several searches can share one budget.

    No trial starts once the `trials` or the `steps` are used up. The first `assured` trials need no steps, so that a
    large input gets a few too.
    """

    trials: float = math.inf
    steps: float = math.inf
    assured: int = 0

    @property
    def is_spent(self) -> bool:
        """Return whether the budget allows no further trial."""
        return self.trials <= 0 or (self.steps <= 0 and self.assured <= 0)

    def start_trial(self) -> bool:
        """Count a trial and return True, or return False if the budget is spent."""
        if self.is_spent:
            return False
        self.trials -= 1
        self.assured -= 1
        return True

    def spend(self, steps: int) -> None:
        """Count the steps that a trial has taken."""
        self.steps -= steps

    def end(self) -> None:
        """Allow no further trial."""
        self.trials = 0
