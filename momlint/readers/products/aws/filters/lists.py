"""Treats the list of values in a condition as one test, so that the cost of a query is not quadratic in its length."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import accumulate

from momlint.readers.products.aws.filters.model import (
    AnythingBut,
    FieldAbsent,
    FilterCondition,
    MessagePattern,
    OneOf,
    Range,
    Test,
    TextTest,
    UnknownTest,
    Value,
    lower_case,
)


def with_lists(pattern: MessagePattern) -> MessagePattern:
    """Return an equivalent pattern in which each condition has at most one test of values."""
    return MessagePattern(
        tuple(tuple(tuple(map(_with_list, group)) for group in alternatives) for alternatives in pattern.filters)
    )


def _with_list(condition: FilterCondition) -> FilterCondition:
    of_values = tuple(test for test in condition.tests if not isinstance(test, FieldAbsent | UnknownTest))
    if len(of_values) < 2 and not any(isinstance(test, AnythingBut) for test in of_values):
        return condition
    others = (test for test in condition.tests if isinstance(test, FieldAbsent | UnknownTest))
    return condition._replace(tests=(OneOf(of_values), *others))


class Lookup:
    """Selects from a list the tests that may accept a value. All the others certainly refuse it."""

    def __init__(self, tests: Sequence[Test]) -> None:
        self._all = tests
        self._others: list[Test] = []
        self._ranges = sorted((test for test in tests if isinstance(test, Range)), key=lambda test: test.low)
        #: The running maximum of the upper bounds of `_ranges`.
        self._highest = [*accumulate((test.high for test in self._ranges), max)]
        #: The text tests by their first part, or else by their last one. The text is in lower case.
        self._starts: dict[str, list[Test]] = defaultdict(list)
        self._ends: dict[str, list[Test]] = defaultdict(list)
        for test in tests:
            if not isinstance(test, Range):
                self._list_for(test).append(test)
        self._start_lengths, self._end_lengths = set(map(len, self._starts)), set(map(len, self._ends))

    def _list_for(self, test: Test) -> list[Test]:
        if not isinstance(test, TextTest) or test.is_symbolic:
            return self._others
        if test.parts[0]:
            return self._starts[lower_case(test.parts[0])]
        return self._ends[lower_case(test.parts[-1])] if test.parts[-1] else self._others

    def candidates(self, value: Value) -> Sequence[Test]:
        """Return the tests that may accept a value."""
        if value is None:
            return self._others
        if not isinstance(value, str):
            first, end = bisect_left(self._highest, value), bisect_right(self._ranges, value, key=lambda test: test.low)
            return [*self._ranges[first:end], *self._others]
        if "${" in value:
            return self._all
        text = lower_case(value)
        starts = _tests_under(self._starts, {text[:length] for length in self._start_lengths})
        ends = _tests_under(self._ends, {text[-length:] for length in self._end_lengths})
        return [*starts, *ends, *self._others]


def _tests_under(tests: dict[str, list[Test]], keys: Iterable[str]) -> list[Test]:
    return [test for key in keys for test in tests.get(key, ())]
