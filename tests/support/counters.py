"""Counts how often the checks of a block apply each reduction."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from pkgutil import resolve_name

import pytest

from momlint.prove.bridged.loops.search import Outcomes
from tests.support.reductions import THRESHOLDS, short_name

#: The functions that apply a reduction, unless they return None. Passing its threshold is not enough.
FUNCTIONS = [
    "momlint.prove.routed.cases:_grow",
    "momlint.rules.routed.proof:_derives_together",
    "momlint.prove.routed.specifications.tolerated:ToleratedSearch._cut_routes",
    "momlint.checking.advice.trials:Narrowing.outcome",
]
#: The counts of the current block.
_COUNTS: Counter[str] = Counter()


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


def _counting(function):
    def counted(*arguments, **keywords):
        result = function(*arguments, **keywords)
        _COUNTS[function.__qualname__] += result is not None
        return result

    return counted


@contextmanager
def counted_reductions() -> Iterator[Counter[str]]:
    """Yield the counts of `Outcomes.applied` and `FUNCTIONS`, and the decisions that each lowered threshold changes."""
    _COUNTS.clear()
    initialise = Outcomes.__post_init__

    def with_reporting(outcomes):
        outcomes.applied = _Reporting()
        initialise(outcomes)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Outcomes, "__post_init__", with_reporting)
        for function in FUNCTIONS:
            patch.setattr(function.replace(":", "."), _counting(resolve_name(function)))
        for threshold, value in [*THRESHOLDS.items()]:
            module, _, constant = threshold.rpartition(".")
            usual = getattr(import_module(module), constant)
            if isinstance(usual, int):
                lowered = _Lowered(value)
                lowered.name = short_name(threshold)
                lowered.usual = usual
                patch.setitem(THRESHOLDS, threshold, lowered)
        yield _COUNTS
