"""Holds a whole number for each of thousands of queues, and adds or compares them all at once.

The numbers are stored by binary digit. `QueueCounts.digits[k]` is a bit set of the queues whose number has digit k set.
For example, the numbers 1, 0 and 3 for the queues 0, 1 and 2 are ``(0b101, 0b100)``.
"""

from __future__ import annotations

from itertools import zip_longest
from typing import NamedTuple


class QueueCounts(NamedTuple):
    """A number for each queue. The last of the `digits` is never 0."""

    digits: tuple[int, ...] = ()

    @staticmethod
    def ones(queues: int) -> QueueCounts:
        """Return 1 for each queue in a bit set."""
        return _trimmed([queues])

    def at(self, queue: int) -> int:
        """Return the number of one queue."""
        return sum((digit >> queue & 1) << position for position, digit in enumerate(self.digits))

    @property
    def queues(self) -> int:
        """Return the bit set of the queues whose number is not 0."""
        queues = 0
        for digit in self.digits:
            queues |= digit
        return queues

    def plus(self, other: QueueCounts) -> QueueCounts:
        """Return the sum for each queue."""
        if not (self.digits and other.digits):
            return self if self.digits else other
        digits = []
        carry = 0
        for own, added in zip_longest(self.digits, other.digits, fillvalue=0):
            odd = own ^ added
            digits.append(odd ^ carry)
            carry = (own & added) | (odd & carry)
        return _trimmed([*digits, carry])

    def times(self, factor: int) -> QueueCounts:
        """Return the product for each queue."""
        product = QueueCounts()
        for position in range(factor.bit_length()):
            if factor >> position & 1:
                product = product.plus(_trimmed([*[0] * position, *self.digits]))
        return product

    def at_least(self, other: QueueCounts) -> QueueCounts:
        """Return the higher of the two numbers for each queue."""
        if not (self.digits and other.digits):
            return self if self.digits else other
        pairs = [*zip_longest(self.digits, other.digits, fillvalue=0)]
        # The highest digit in which two numbers differ decides.
        is_lower = 0
        for own, rival in pairs:
            differs = own ^ rival
            is_lower = (is_lower & ~differs) | (rival & differs)
        return QueueCounts(tuple(own ^ ((own ^ rival) & is_lower) for own, rival in pairs))

    def without(self, queues: int) -> QueueCounts:
        """Return 0 for each queue in a bit set, and the same number for the others."""
        return _trimmed([digit ^ (digit & queues) for digit in self.digits])


def _trimmed(digits: list[int]) -> QueueCounts:
    while digits and not digits[-1]:
        digits.pop()
    return QueueCounts(tuple(digits))
