"""Divides all JSON values into the classes that the tests of one field distinguish, so the solver needs only Booleans.

For example, the tests ``"a"`` and ``{"prefix": "b"}`` give three classes, represented by ``"a"``, ``"bexample"`` and
``"example"``. `classes_of` generates candidate values, and keeps the first for each combination of verdicts.

The list of values in a condition counts as one test (`with_lists`), so that the cost of a query is not quadratic in its
length.
"""

from __future__ import annotations

import itertools
import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import lru_cache, partial
from ipaddress import IPv4Network, IPv6Network
from itertools import accumulate
from typing import NamedTuple

from momlint.readers.formats.conditions import Verdict, any_of, negated
from momlint.readers.products.aws.filters.matching import Automaton, accepts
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

#: The search for strings stops after this many states.
MAX_STATES = 10_000
#: It also stops after it has advanced this many automaton positions in total.
MAX_POSITIONS = 1_000_000
#: No further value of a field is classified after this many comparisons of a value with a test.
MAX_COMPARISONS = 100_000


@lru_cache(maxsize=10_000)
def classes_of(tests: tuple[Test, ...], usual: str, *, only_strings: bool) -> ValueClasses:
    """Return the classes of all values. `usual` represents its own class."""
    simple = [*_simple_tests(tests)]
    texts = [test for test in simple if isinstance(test, TextTest)]
    networks = [test for test in simple if isinstance(test, IPv4Network | IPv6Network)]
    bounds = sorted({bound for test in simple if isinstance(test, Range) for bound in (test.low, test.high)})
    strings, complete = _strings(texts)
    # List the candidates, the most readable first, because the first one represents its class.
    natural = [("" if test.is_symbolic else "example").join(test.parts) for test in texts]
    values: list[Value] = [*filter(None, natural), *_addresses(networks)]
    if not only_strings:
        values += _numbers([bound for bound in bounds if math.isfinite(bound)])
    values += [usual, *strings, ""]
    if not only_strings:
        values += [1, True, False, None]
    by_verdicts: dict[tuple[Verdict, ...], ValueClass] = {}
    classifier = Classifier(tests)
    # The type keeps `1` and `True` apart, which Python treats as equal.
    for _, value in dict.fromkeys((type(value), value) for value in values):
        if classifier.comparisons > MAX_COMPARISONS and value != usual:
            complete = False
            continue
        value_class = classifier.classify(value)
        by_verdicts.setdefault(tuple(value_class.verdicts.values()), value_class)
    # The addresses cover the ranges, but not their combinations with text tests.
    return ValueClasses(tuple(by_verdicts.values()), complete and not (networks and texts))


class ValueClass(NamedTuple):
    """A representative `value` for all the values on which every test gives the same verdict."""

    value: Value
    verdicts: dict[Test, Verdict]


class ValueClasses(NamedTuple):
    """The classes of a field, the most natural value first. Unless they are `complete`, some may be missing."""

    classes: tuple[ValueClass, ...]
    complete: bool = True


class Classifier:
    """Finds the class of each value, and counts the `comparisons` that this takes."""

    def __init__(self, tests: Sequence[Test]) -> None:
        self.comparisons = 0
        self._verdicts = [(test, self._verdict_of(test)) for test in tests]

    def classify(self, value: Value) -> ValueClass:
        """Return the class of one value."""
        self.comparisons += len(self._verdicts)
        return ValueClass(value, {test: verdict(value) for test, verdict in self._verdicts})

    def _verdict_of(self, test: Test) -> Callable[[Value], Verdict]:
        """Return a function that applies a test to a value. It indexes a list of tests, to keep long lists fast."""
        if not isinstance(test, OneOf | AnythingBut):
            return partial(accepts, test)
        exclusions = [self._verdict_of(part) for part in test.tests if isinstance(part, AnythingBut)]
        lookup = Lookup([part for part in test.tests if not isinstance(part, AnythingBut)])

        def verdict(value: Value) -> Verdict:
            candidates = lookup.candidates(value)
            self.comparisons += len(candidates) + len(exclusions)
            is_listed = any_of(
                [*(accepts(part, value) for part in candidates), *(other(value) for other in exclusions)]
            )
            return negated(is_listed) if isinstance(test, AnythingBut) else is_listed

        return verdict


def classify(value: Value, tests: Sequence[Test]) -> ValueClass:
    """Return the class of one value."""
    return Classifier(tests).classify(value)


def _simple_tests(tests: Sequence[Test]) -> Iterator[Test]:
    for test in tests:
        if isinstance(test, OneOf | AnythingBut):
            yield from _simple_tests(test.tests)
        else:
            yield test


def _strings(tests: list[TextTest]) -> tuple[list[str], bool]:
    """Return a shortest non-empty string for each set of tests that accept one, and whether the search finished."""
    # Only the known beginning of a symbolic test decides anything.
    known = dict.fromkeys(TextTest((test.head, "")) if test.is_symbolic else test for test in tests)
    if all(len(test.parts) == 1 and not test.ignore_case for test in known):
        listed = {test.parts[0]: None for test in known if test.parts[0]}
        unlisted = "x"
        while unlisted in listed:
            unlisted += "x"
        return [*listed, unlisted], True
    # Search the automaton breadth first. One `other` character represents all that no test expects.
    automaton = Automaton([*known])
    shortest: dict[frozenset[TextTest], str] = {}
    seen: set[Hashable] = set()
    pending = [(automaton.start, "")]
    positions = 0
    for state, text in pending:
        expected = automaton.expected(state)
        other = next(char for char in map(chr, itertools.count(ord("x"))) if char not in expected)
        for char in expected + other:
            positions += len(state)
            if len(seen) > MAX_STATES or positions > MAX_POSITIONS:
                return [*shortest.values()], False
            if (following := automaton.step(state, char)) not in seen:
                seen.add(following)
                pending.append((following, text + char))
                shortest.setdefault(automaton.accepted(following), text + char)
    return [*shortest.values()], True


def _numbers(bounds: list[float]) -> Iterator[float]:
    """Yield each bound, and a number from each interval around them."""
    yield from bounds
    for low, high in itertools.pairwise(bounds):
        yield math.floor(low) + 1 if math.floor(low) + 1 < high else (low + high) / 2
    if bounds:
        yield from (math.floor(bounds[-1]) + 1, math.ceil(bounds[0]) - 1)


def _addresses(networks: list[IPv4Network | IPv6Network]) -> Iterator[str]:
    """Yield the addresses at and next to the ends of each range."""
    for network in networks:
        first, last = int(network.network_address), int(network.broadcast_address)
        for number in (first + 1, first, last, first - 1, last + 1):
            if 0 <= number < 2**network.max_prefixlen:
                yield str(type(network.network_address)(number))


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
