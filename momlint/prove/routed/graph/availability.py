"""Computes the exact probability of each colour: its elements fail and all others stay up.

Links and brokers fail independently, each with probability 1 - ``availability``. Floating-point products of that many
factors would lose precision, so probabilities are integer multiples of one unit. Each colour's weight follows from the
no-failure weight by a few multiplications and exact divisions.

A *colour* is a failure scenario. With two links of availability 0.9, the unit is 1/100. Normal operation then has the
weight 81, and the failure of either link alone has the weight 9.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property

from momlint.base.decimals import decimal_of


def weights(availability: Sequence[float | None], failed: Sequence[Sequence[int]]) -> Weights:
    """Return the probability of each colour c, in which exactly the distinct elements ``failed[c]`` fail.

    `availability` gives a value from 0 to 1 per element. None counts as 1.
    """
    up: list[int] = []
    down: list[int] = []
    whole = 1
    for value in availability:
        up_probability = decimal_of(1.0 if value is None else value)
        up.append(up_probability.numerator)
        down.append(up_probability.denominator - up_probability.numerator)
        whole *= up_probability.denominator
    never = {index for index, value in enumerate(up) if not value}
    others_up = math.prod(value for value in up if value)
    seen: set[frozenset[int]] = set()
    colour_weights = []
    for elements in failed:
        event = frozenset(elements)
        # An element with availability 0 fails in every possible event.
        if event in seen or not never <= event:
            colour_weights.append(0)
        else:
            rest = others_up // math.prod(up[index] for index in event - never)
            colour_weights.append(rest * math.prod(down[index] for index in event))
        seen.add(event)
    return Weights(tuple(colour_weights), whole)


@dataclass(frozen=True)
class Weights:
    """Exact colour probabilities: colour c has ``weight[c] / whole``, and their sum is ``covered / whole``.

    Two colours that name the same failure are one event: the later has weight 0.
    """

    weight: tuple[int, ...]
    whole: int

    @cached_property
    def covered(self) -> int:
        """Return the sum of all weights."""
        return sum(self.weight)

    def probability(self, weight: int) -> Fraction:
        """Convert a weight to an exact probability."""
        return Fraction(weight, self.whole)
