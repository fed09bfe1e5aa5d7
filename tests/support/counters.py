"""Counts how often the checks of a block apply each reduction."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module

import pytest

from momlint.analysers.bridged.propagation.outcomes import Outcomes
from tests.support.reductions import THRESHOLDS

#: The counts of the current block.
_COUNTS: Counter[str] = Counter()


def short_name(threshold: str) -> str:
    """Return the name of a threshold with that of its module, as the table of reductions writes it."""
    return ".".join(threshold.split(".")[-2:])


class _Reporting(Counter):
    """The value of `Outcomes.applied`. Each search has its own, and they all add to the counts of the block."""

    def __setitem__(self, name, count):
        _COUNTS[name] += count - self[name]
        super().__setitem__(name, count)


class _Lowered(int):
    """A lowered threshold. It counts each comparison that the usual threshold would have decided the other way."""

    name: str
    usual: int

    def _compared(self, method, other):
        result = method(int(self), other)
        if result != method(self.usual, other):
            _COUNTS[self.name] += 1
        return result

    def __lt__(self, other):
        return self._compared(int.__lt__, other)

    def __le__(self, other):
        return self._compared(int.__le__, other)

    def __gt__(self, other):
        return self._compared(int.__gt__, other)

    def __ge__(self, other):
        return self._compared(int.__ge__, other)


@contextmanager
def counted_reductions() -> Iterator[Counter[str]]:
    """Yield the counts of `Outcomes.applied`, and for each threshold the decisions that `forced_reductions` changes."""
    _COUNTS.clear()
    initialise = Outcomes.__post_init__

    def with_reporting(outcomes):
        outcomes.applied = _Reporting()
        initialise(outcomes)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Outcomes, "__post_init__", with_reporting)
        for threshold, value in [*THRESHOLDS.items()]:
            module, _, constant = threshold.rpartition(".")
            usual = getattr(import_module(module), constant)
            if isinstance(usual, int):
                lowered = _Lowered(value)
                lowered.name = short_name(threshold)
                lowered.usual = usual
                patch.setitem(THRESHOLDS, threshold, lowered)
        yield _COUNTS
