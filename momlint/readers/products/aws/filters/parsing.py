"""Parses event patterns and filter policies. Both follow the grammar of Amazon's Event Ruler library."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from ipaddress import ip_network
from typing import Any, TypeGuard

from momlint.base.phrasing import phrase
from momlint.readers.products.aws.filters.matching import Automaton
from momlint.readers.products.aws.filters.model import (
    AnythingBut,
    FieldAbsent,
    FilterCondition,
    FilterScope,
    KeyPath,
    Keyword,
    MessagePattern,
    Present,
    Range,
    Test,
    TextTest,
    UnknownTest,
    is_placeholder,
)

#: The limits of an SNS filter policy.
MAX_KEYS, MAX_COMBINATIONS = 5, 150
#: AWS does not publish this limit. EventBridge refuses ``*:*:*:*:*:event-bus/*``, which has a complexity of 11.
MAX_COMPLEXITY = 10
#: EventBridge documents numeric matching up to this magnitude.
MAX_NUMBER = 5e9
#: A larger pattern is unknown.
MAX_ALTERNATIVES, MAX_DEPTH = 1_000, 100

_TEXT_OPERATORS = ("prefix", "suffix", "equals-ignore-case", "wildcard")
_OPERATORS = (*_TEXT_OPERATORS, "exactly", "anything-but", "numeric", "cidr", "exists")
_COMPARISONS = [signs.split() for signs in ("=", "<", "<=", ">", ">=", "> <", "> <=", ">= <", ">= <=")]

#: The tests of each field in one alternative, and the depth of the field's key.
_Alternative = dict[str, tuple[tuple[Test, ...], int]]
_GENERATED_SYMBOL = re.compile(r"\$\{[^{}]*~")


class MalformedPattern(Exception):
    """AWS refuses the pattern because of the part at `path`."""

    def __init__(self, path: KeyPath, why: str) -> None:
        super().__init__(why)
        self.path, self.why = path, why


class _NotModelled(Exception):
    """The meaning of a test is unknown. The argument gives the reason."""


def parse_pattern(value: object, scope: FilterScope) -> MessagePattern:
    """Parse plain JSON values, with placeholders for unknown ones. Raise `MalformedPattern` if AWS refuses them."""
    if value == {} and scope is not FilterScope.EVENT:
        return MessagePattern(())
    root = "attributes" if scope is FilterScope.ATTRIBUTES else "body"
    try:
        alternatives = _Parser(scope).add([{}], value, (), root, 1)
    except _NotModelled as problem:
        alternatives = [{root: ((UnknownTest((), str(problem), repr(value)),), 1)}]
    if scope is not FilterScope.EVENT and isinstance(value, Mapping):
        if len(value.keys() - {"$or"}) > MAX_KEYS:
            raise MalformedPattern((), phrase("filter-key-limit", limit=MAX_KEYS))
        count = sum(math.prod(len(tests) * depth for tests, depth in fields.values()) for fields in alternatives)
        if count > MAX_COMBINATIONS:
            raise MalformedPattern((), phrase("filter-combination-limit", count=count, limit=MAX_COMBINATIONS))
    groups = (tuple(FilterCondition(name, tests) for name, (tests, _) in fields.items()) for fields in alternatives)
    return MessagePattern((tuple(groups),))


class _Parser:
    def __init__(self, scope: FilterScope) -> None:
        self._scope = scope

    def add(
        self, alternatives: list[_Alternative], value: object, path: KeyPath, field: str, depth: int
    ) -> list[_Alternative]:
        """Add the keys of an object to each alternative. As in AWS, a repeated field replaces the earlier one."""
        if len(path) > MAX_DEPTH:
            raise _NotModelled(phrase("filter-too-large"))
        if _is_symbol(value):
            return _with_unknown(alternatives, field, path, value, _why_unknown(value))
        if not isinstance(value, Mapping) or not value:
            raise MalformedPattern(path, phrase("filter-needs-object"))
        for key, member in value.items():
            at, name = (*path, key), f"{field}.{key}"
            if _is_symbol(key) or is_placeholder(member):
                why = _why_unknown(key if _is_symbol(key) else member)
                alternatives = _with_unknown(alternatives, field, at, {key: member}, why)
            elif key == "$or":
                alternatives = self._or(alternatives, member, at, field, depth)
            elif isinstance(member, Mapping):
                if self._scope is FilterScope.ATTRIBUTES:
                    raise MalformedPattern(at, phrase("filter-nested-attribute", key=key))
                alternatives = self.add(alternatives, member, at, name, depth + 1)
            elif isinstance(member, list | tuple) and member:
                tests = tuple(self._test_or_unknown(item, (*at, index)) for index, item in enumerate(member))
                alternatives = [{**fields, name: (tests, depth)} for fields in alternatives]
            elif self._scope is FilterScope.ATTRIBUTES and isinstance(member, str | int | float):
                # SNS refuses this in a body filter. Its behaviour in an attribute filter is not documented.
                alternatives = _with_unknown(
                    alternatives, field, at, {key: member}, phrase("filter-needs-array", key=key)
                )
            else:
                raise MalformedPattern(at, phrase("filter-needs-array", key=key))
        return alternatives

    def _or(
        self, alternatives: list[_Alternative], members: object, path: KeyPath, field: str, depth: int
    ) -> list[_Alternative]:
        # AWS reads any other `$or` as an ordinary key, or refuses it.
        if not isinstance(members, list | tuple) or len(members) < 2 or not all(map(_is_alternative, members)):
            return _with_unknown(alternatives, field, path, members, phrase("filter-unusual-or"))
        result: list[_Alternative] = []
        for index, member in enumerate(members):
            result += self.add(alternatives, member, (*path, index), field, depth)
            if len(result) > MAX_ALTERNATIVES:
                raise _NotModelled(phrase("filter-too-large"))
        return result

    def _test_or_unknown(self, value: object, path: KeyPath) -> Test:
        try:
            return self._test(value, path)
        except _NotModelled as problem:
            return UnknownTest(path, str(problem), repr(value))

    def _test(self, value: object, path: KeyPath) -> Test:
        """Parse one entry in the list of a field: a literal, or an operator such as ``{"prefix": "eu-"}``."""
        if value is None or isinstance(value, bool):
            return Keyword(value)
        if isinstance(value, str | int | float):
            return _equal_to(value)
        operator, operand = _operation(value, path, _OPERATORS)
        path = (*path, operator)
        if operator == "anything-but":
            return AnythingBut(self._excluded(operand, path))
        if operator == "numeric":
            return _range(operand, path)
        if operator == "cidr":
            return _network(operand, path)
        if operator == "exists":
            _require_known(operand)
            if not isinstance(operand, bool):
                raise MalformedPattern(path, phrase("filter-needs-boolean"))
            # The SNS guide excludes empty values from `exists`, but Event Ruler does not.
            return Present(doubts_empty=self._scope is not FilterScope.EVENT) if operand else FieldAbsent()
        if operator in ("prefix", "suffix") and isinstance(operand, Mapping):
            inner, operand = _operation(operand, path, ("equals-ignore-case",))
            self._require_event(operator, inner)
            return self._text(operator, operand, (*path, inner), ignore_case=True)
        return self._text(operator, operand, path)

    def _excluded(self, operand: object, path: KeyPath) -> tuple[TextTest | Range, ...]:
        """Return the tests for the values that ``anything-but`` excludes.

        The operand is a text operator, one value, or a list that holds only strings or only numbers.
        """
        operator = None
        if isinstance(operand, Mapping):
            operator, operand = _operation(operand, path, _TEXT_OPERATORS)
            path = (*path, operator)
            if operator == "equals-ignore-case":
                self._require_event("anything-but", operator)
        items = _as_list(operand)
        if operator is not None:
            if operator in ("prefix", "suffix") and "" in items:
                raise MalformedPattern(path, phrase("filter-empty-affix", operator=operator))
            return tuple(self._text(operator, item, path) for item in items)
        known = [item for item in items if not is_placeholder(item)]
        if not items or not (all(isinstance(item, str) for item in known) or all(map(_is_number, known))):
            raise MalformedPattern(path, phrase("filter-bad-exclusion"))
        return tuple(map(_equal_to, items))

    def _text(self, operator: str, text: object, path: KeyPath, *, ignore_case: bool = False) -> TextTest:
        if not isinstance(text, str):
            raise MalformedPattern(path, phrase("filter-needs-string", operator=operator))
        if operator == "wildcard":
            return self._wildcard(text, path)
        if ignore_case := ignore_case or operator == "equals-ignore-case":
            _require_known(text)
            if not text.isascii():
                raise _NotModelled(phrase("filter-non-ascii-case"))
            text = text.lower()
        return TextTest({"prefix": (text, ""), "suffix": ("", text)}.get(operator, (text,)), ignore_case)

    def _wildcard(self, text: str, path: KeyPath) -> TextTest:
        parts = [""]
        for token in re.findall(r"\$\{[^}]*\}|\\[*\\]|\*\*|.", text, re.DOTALL):
            if token in ("**", "\\"):
                raise MalformedPattern(path, phrase("filter-bad-wildcard"))
            if token == "*":
                parts.append("")
            else:
                parts[-1] += token.removeprefix("\\")
        test = TextTest(tuple(parts))
        checked = self._scope is FilterScope.EVENT and not test.is_symbolic
        if checked and Automaton([test]).complexity("".join(parts) * 2) > MAX_COMPLEXITY:
            raise MalformedPattern(path, phrase("filter-complex-wildcard"))
        return test

    def _require_event(self, outer: str, inner: str) -> None:
        if self._scope is not FilterScope.EVENT:
            raise _NotModelled(phrase("filter-undocumented", outer=outer, inner=inner))


def _with_unknown(
    alternatives: list[_Alternative], field: str, path: KeyPath, value: object, why: str
) -> list[_Alternative]:
    """Add an unknown part of the object `field`. Its name differs from that of every other part."""
    unknown = UnknownTest(path, why, repr(value))
    return [{**fields, f"{field}.{unknown.text}": ((unknown,), 1)} for fields in alternatives]


def _as_list(value: object) -> list[Any]:
    return list(value) if isinstance(value, list | tuple) else [value]


def _is_symbol(value: object) -> bool:
    return isinstance(value, str) and "${" in value


def _is_alternative(value: object) -> bool:
    return _is_symbol(value) or (isinstance(value, Mapping) and value.keys().isdisjoint(_OPERATORS))


def _is_number(value: object) -> TypeGuard[float]:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _why_unknown(value: object) -> str:
    """Name an unknown value, unless its symbol is a generated one, which means nothing to a user."""
    if _GENERATED_SYMBOL.search(str(value)):
        return phrase("filter-computed-value")
    return phrase("filter-unknown-value", value=value)


def _require_known(*values: object) -> None:
    for value in values:
        if _is_symbol(value):
            raise _NotModelled(_why_unknown(value))
        if _is_number(value) and not abs(value) <= MAX_NUMBER:
            raise _NotModelled(phrase("filter-large-number"))


def _operation(value: object, path: KeyPath, operators: tuple[str, ...]) -> tuple[str, object]:
    """Return the only key of an object, which must be one of `operators`, and its value."""
    if not isinstance(value, Mapping) or len(value) != 1:
        raise MalformedPattern(path, phrase("filter-needs-one-operator"))
    ((operator, operand),) = value.items()
    _require_known(operator)
    if operator not in operators:
        raise MalformedPattern((*path, operator), phrase("filter-unknown-operator", operator=operator))
    return operator, operand


def _equal_to(value: str | float) -> TextTest | Range:
    if isinstance(value, str):
        return TextTest((value,))
    _require_known(value)
    return Range(value, value)


def _range(operand: object, path: KeyPath) -> Range:
    terms = _as_list(operand)
    _require_known(*terms)
    signs, bounds = terms[::2], terms[1::2]
    valid = len(signs) == len(bounds) and all(map(_is_number, bounds))
    if not valid or signs not in _COMPARISONS:
        raise MalformedPattern(path, phrase("filter-bad-numeric"))
    low = -math.inf if "<" in signs[0] else bounds[0]
    high = math.inf if ">" in signs[-1] else bounds[-1]
    if len(bounds) == 2 and low >= high:
        raise MalformedPattern(path, phrase("filter-empty-range"))
    return Range(low, high, ">" not in signs, "<" not in signs)


def _network(operand: object, path: KeyPath) -> Test:
    _require_known(operand)
    if not isinstance(operand, str) or not re.fullmatch(r"[0-9a-fA-F.:]+/[0-9]+", operand):
        raise MalformedPattern(path, phrase("filter-bad-cidr"))
    try:
        network = ip_network(operand, strict=False)
    except ValueError:
        raise MalformedPattern(path, phrase("filter-bad-cidr")) from None
    if network.num_addresses == 1:
        raise _NotModelled(phrase("filter-single-address"))
    return network
