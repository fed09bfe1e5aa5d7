"""Decides whether one message matches a pattern, without a solver.

`Automaton` runs a text test, such as a wildcard, one character at a time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from ipaddress import IPv4Network, IPv6Network, ip_address
from typing import Any, NamedTuple

from momlint.readers.formats.conditions import Verdict, all_of, any_of, negated
from momlint.readers.products.aws.filters.model import (
    AnythingBut,
    FieldAbsent,
    FilterCondition,
    FilteredMessage,
    Keyword,
    MessagePattern,
    Present,
    Range,
    Test,
    TextTest,
    UnknownTest,
    Value,
    is_placeholder,
    lower_case,
)

#: The array elements that contain a value, from the outside in, each as the array's field and an index.
_Elements = tuple[tuple[str, int], ...]

#: The positions that the text so far has reached.
State = frozenset[int]


def matches(pattern: MessagePattern, message: FilteredMessage) -> Verdict:
    """Return whether the message matches, or None if that depends on something unknown."""
    leaves = _leaves(message)
    # SNS matches `exists: false` only if the body, or the attributes, have some other field.
    filled = {root for root, value in message._asdict().items() if isinstance(value, Mapping) and value}

    def alternative(conditions: tuple[FilterCondition, ...]) -> Verdict:
        verdicts, hits = [], []
        for field, tests in conditions:
            accepted = [(any_of(accepts(test, leaf.value) for test in tests), leaf) for leaf in leaves[field]]
            absent = FieldAbsent() in tests and not accepted and field.partition(".")[0] in filled
            unknown = None if any(isinstance(test, UnknownTest) for test in tests) else False
            verdicts.append(any_of([absent, unknown, *(verdict for verdict, _ in accepted)]))
            hits.append([leaf.elements for verdict, leaf in accepted if verdict])
        # Event Ruler can allow or refuse a match across the elements of an array. AWS does not say which it does.
        return all_of(verdicts) and (_share_elements(hits) or None)

    return all_of(any_of(map(alternative, filter_)) for filter_ in pattern.filters)


class _Leaf(NamedTuple):
    value: Value
    elements: _Elements


def values_of(message: FilteredMessage) -> dict[str, list[Value]]:
    """Return the values of each field that has any."""
    return {field: [leaf.value for leaf in leaves] for field, leaves in _leaves(message).items()}


def accepts(test: Test, value: Value) -> Verdict:
    """Return whether a test accepts one value of a field."""
    match test:
        case AnythingBut(tests):
            return negated(any_of(accepts(excluded, value) for excluded in tests))
        case Present(doubts_empty):
            return None if doubts_empty and value in (None, "") else True
        case TextTest() if isinstance(value, str):
            text = lower_case(value) if test.ignore_case else value
            return _accepts_symbol(test, text) if test.is_symbolic or "${" in text else _has_parts(test.parts, text)
        case TextTest(parts):
            return None if len(parts) == 1 and is_placeholder(parts[0]) else False
        case Range() | Keyword() if is_placeholder(value):
            return None
        case Range(low, high, includes_low, includes_high) if type(value) is int or type(value) is float:
            return low < value < high or (value == low and includes_low) or (value == high and includes_high)
        case Keyword(keyword):
            return value is keyword
        case IPv4Network() | IPv6Network() if isinstance(value, str):
            try:
                return ip_address(value) in test
            except ValueError:
                return None if "${" in value else False
    return False


def _has_parts(parts: tuple[str, ...], text: str) -> bool:
    """Return whether a text consists of `parts` in order, with any text between them."""
    if len(parts) == 1:
        return text == parts[0]
    position = len(parts[0])
    for part in parts[1:-1]:
        if (position := text.find(part, position)) < 0:
            return False
        position += len(part)
    return text.startswith(parts[0]) and text[position:].endswith(parts[-1])


def _accepts_symbol(test: TextTest, text: str) -> Verdict:
    """Compare a test with a string if either has a placeholder."""
    head, placeholder, _ = text.partition("${")
    if text == "".join(test.parts):
        return True
    if head.startswith(test.head):
        return True if test.parts == (test.head, "") else None
    return None if placeholder and test.head.startswith(head) else False


def _leaves(message: FilteredMessage) -> dict[str, list[_Leaf]]:
    """Return the values of each field. An empty array or object has none."""
    leaves = defaultdict(list)
    pending: list[tuple[str, Any, _Elements]] = [(root, value, ()) for root, value in message._asdict().items()]
    for field, value, elements in pending:
        if isinstance(value, Mapping):
            pending += [(f"{field}.{key}", member, elements) for key, member in value.items()]
        elif isinstance(value, list | tuple):
            pending += [(field, item, (*elements, (field, index))) for index, item in enumerate(value)]
        else:
            leaves[field].append(_Leaf(value, elements))
    return leaves


def _share_elements(hits: list[list[_Elements]]) -> bool:
    """Return whether the conditions can hold within one element of each array. `hits` lists where each one holds."""
    by_array = defaultdict(list)
    for places in hits:
        # A condition that holds outside every array needs no element.
        if places and () not in places:
            outermost_array, _ = places[0][0]
            by_array[outermost_array].append(places)
    return all(_share_one_element(group) for group in by_array.values() if len(group) > 1)


def _share_one_element(hits: list[list[_Elements]]) -> bool:
    """Return whether conditions on the same outermost array can all hold within one of its elements."""
    common = set.intersection(*({place[0] for place in places} for places in hits))
    for element in common:
        inside = [[place[1:] for place in places if place[0] == element] for places in hits]
        if _share_elements(inside):
            return True
    return False


class Automaton:
    """A nondeterministic automaton that runs several tests at once."""

    def __init__(self, tests: Sequence[TextTest]) -> None:
        #: The characters that each position reads. A wildcard is None, and the end of a test reads nothing.
        self._reads: list[str | None] = []
        self._ends: dict[int, TextTest] = {}
        starts = []
        for test in tests:
            starts.append(len(self._reads))
            for part in test.parts:
                self._reads += [*(char + char.upper() if test.ignore_case else char for char in part), None]
            self._reads[-1] = ""
            self._ends[len(self._reads) - 1] = test
        self.start = self._closed(starts)

    def step(self, state: State, char: str) -> State:
        """Return the state after reading a character."""
        reads = ((position, self._reads[position]) for position in state)
        # A wildcard keeps its position, and a matching character advances by one.
        return self._closed([at if chars is None else at + 1 for at, chars in reads if chars is None or char in chars])

    def expected(self, state: State) -> str:
        """Return the characters that a state distinguishes from all others, with lower case first."""
        return "".join(sorted({char for position in state for char in self._reads[position] or ""}, reverse=True))

    def accepted(self, state: State) -> frozenset[TextTest]:
        """Return the tests that accept the text that led to a state."""
        return frozenset(self._ends[position] for position in state if position in self._ends)

    def complexity(self, text: str) -> int:
        """Return the largest number of prefixes of the tests that match one prefix of `text`."""
        state, most = self.start, 0
        for char in text:
            advanced = sum(char in (self._reads[position] or "") for position in state)
            state = self.step(state, char)
            most = max(most, advanced + sum(self._reads[position] is None for position in state))
        return most

    def _closed(self, starts: list[int]) -> State:
        """Return some positions together with those that follow a wildcard, which may match no text."""
        positions = [*starts]
        for position in positions:
            if self._reads[position] is None:
                positions.append(position + 1)
        return frozenset(positions)
