"""Terraform's functions for collections and numbers, and its operators.

Each one raises `NotKnown` if it needs an unknown value, or if momlint cannot reproduce Terraform's result exactly. The
evaluator turns Python's own errors, such as `IndexError`, into Terraform errors.

These values are unknown, and are gaps only if routing depends on them:

- the results of hash, time and network functions, of ``yamlencode`` and of provider functions;
- arithmetic with fractions, the case and length of non-ASCII text, and regular expressions that could be slow;
- results that depend on an exact type, such as the comparison of a list with a tuple.

momlint assumes that an operation on an unknown input is not an error. If it is one, ``try`` can give another result.
"""

from __future__ import annotations

import math
import operator
import re
from collections.abc import Callable, Iterator, Mapping
from functools import reduce
from itertools import product
from typing import Any

from momlint.base.phrasing import phrase
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.choices import cases_in
from momlint.readers.formats.terraform.values import (
    CONVERSION,
    MAX_STEPS,
    EvaluationFailure,
    Lazy,
    NotKnown,
    Object,
    TerraformSet,
    Tuple,
    Untyped,
    are_equal,
    ascii_string,
    boolean,
    distinct,
    entries,
    kind_of,
    known,
    mapping,
    number,
    present,
    sequence,
    string,
    unified,
    whole,
)

#: Terraform's own limit for ``range``.
_MAX_RANGE = 1024


def _equal(left: Any, right: Any) -> bool:
    if present(left) is None or present(right) is None:
        return present(left) is present(right)
    return are_equal(known(left), known(right))


def _ordered(items: Any) -> list[Any]:
    if isinstance(items, TerraformSet):
        raise EvaluationFailure(phrase("list-required"))
    return sequence(items)


def _as_list(items: Any) -> list[Any]:
    return unified(sequence(items))


def _decided(items: Any) -> Any:
    """Return a list that has no choice in it. Such an element may repeat another."""
    return known(items) if cases_in(items) else items


def _typed(value: Any) -> Any:
    """Return a value that shows its type. Null and an empty list have a type that a function may reject."""
    if value is None or (value == [] and not isinstance(value, Tuple)):
        raise NotKnown(CONVERSION)
    return value


def _truths(items: Any) -> list[bool]:
    return [item is not None and boolean(item) for item in sequence(_typed(items))]


def _concat(*lists: Any) -> list[Any]:
    items = [item for members in lists for item in _ordered(members)]
    if any(isinstance(members, Tuple) for members in lists):
        return Tuple(items)
    return [item for members in unified(lists, is_certain=False) for item in members]


def _coalesce(*items: Any) -> Any:
    index = next(index for index, item in enumerate(items) if _is_filled(item))
    return items[index] if isinstance(items[index], LocatedString) else unified(items)[index]


def _merge(*tables: Any) -> dict[str, Any]:
    kind = Object if any(isinstance(table, Object) for table in tables) else dict
    return kind({key: item for table in tables if table is not None for key, item in mapping(table).items()})


def _slice(items: Any, start: Any, end: Any) -> list[Any]:
    if not 0 <= whole(start) <= whole(end) <= len(_ordered(items)):
        raise IndexError(end)
    return (Tuple if isinstance(items, Tuple) else list)(items[whole(start) : whole(end)])


def _chunklist(items: Any, size: Any) -> list[Any]:
    items = _as_list(items)
    if whole(size) <= 0:
        raise NotKnown("chunklist()")
    return [items[start : start + whole(size)] for start in range(0, len(items), whole(size))]


def _divide(left: int, right: int) -> float:
    if right == 0:
        raise NotKnown("a division by zero")
    return left / right if left % right else left // right


def _remainder(left: int, right: int) -> int:
    _divide(left, right)
    return abs(left) % abs(right) * (-1 if left < 0 else 1)


def _is_filled(value: Any) -> bool:
    if isinstance(value, LocatedString) and value == f"${{{value.unknown}}}":
        raise NotKnown(value.unknown, is_operand=True, operand=value)
    return present(value) is not None and value != ""


def _flatten(items: Any) -> Iterator[Any]:
    for item in sequence(items):
        if isinstance(present(item), list):
            yield from _flatten(item)
        else:
            yield item


def _lookup(table: Any, key: Any, *default: Any) -> Any:
    """Return the element at `key`, or else the default. A map converts the default, and an object does not."""
    if isinstance(table, Lazy) or string(key) in mapping(table) or not default:
        return table[string(key)]
    (value,) = default
    if isinstance(table, Object) or value is None:
        return value
    # A map converts the default to the type of its elements.
    kinds = {kind_of(item) for item in table.values()} - {type(None)}
    if kinds == {kind_of(value)} and not isinstance(value, list | dict):
        return value
    if isinstance(value, str | int | float):
        if kinds & {bool, float}:
            raise NotKnown(CONVERSION)
        is_ambiguous = str not in kinds and re.fullmatch("true|false|-?[0-9]+", str(value))
        return Untyped(string(value)) if is_ambiguous or not isinstance(value, str) else value
    return unified([value, *table.values()] if table else [value, None], is_certain=False)[0]


def _parseint(digits: Any, base: Any) -> int:
    if not (isinstance(digits, str) and re.fullmatch("-?[0-9a-fA-F]{1,30}", digits) and 2 <= whole(base) <= 16):
        raise NotKnown("parseint()")
    return int(digits, whole(base))


def _pow(base: int, exponent: int) -> int:
    if not 0 <= exponent <= 53 or abs(base**exponent) > 2**53:
        raise NotKnown("pow()")
    return int(base**exponent)


def _range(*bounds: Any) -> list[int]:
    numbers = [whole(bound) for bound in bounds]
    if len(numbers) == 1:
        numbers.insert(0, 0)
    if len(numbers) == 2 and numbers[1] < numbers[0]:
        numbers.append(-1)
    result = range(*numbers)
    if len(result) > _MAX_RANGE:
        raise EvaluationFailure(phrase("range-limit", limit=_MAX_RANGE))
    return list(result)


def _setproduct(*factors: Any) -> list[Any]:
    if math.prod(len(sequence(factor)) for factor in factors) * len(factors) > MAX_STEPS:
        raise NotKnown("setproduct()")
    rows = map(Tuple, product(*map(_as_list, factors)))
    return TerraformSet(rows) if any(isinstance(factor, TerraformSet) for factor in factors) else list(rows)


def _sets(*sets: Any) -> list[TerraformSet]:
    return unified(TerraformSet(_as_list(known(items))) for items in sets)


def _select(items: Any, *others: Any, wanted: bool) -> TerraformSet:
    items, *sets = _sets(items, *others)
    return TerraformSet(
        item for item in items if all(any(_equal(item, other) for other in members) == wanted for members in sets)
    )


def _one(items: Any) -> Any:
    (item,) = sequence(items) or [None]
    return item


def _transpose(table: Any) -> dict[str, list[str]]:
    result: dict[str, list[str]] = {}
    for key, items in entries(mapping(table)):
        for item in sequence(items):
            result.setdefault(string(item), []).append(key)
    return result


def _numeric(function: Callable[..., Any]) -> Callable[..., Any]:
    return lambda *operands: function(*map(number, operands))


def _integral(function: Callable[..., Any]) -> Callable[..., Any]:
    """Adapt arithmetic. Terraform calculates fractions with more digits than Python."""
    return lambda *operands: function(*map(whole, operands))


def _nullable(function: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda value: None if value is None else function(value)


OPERATORS: Mapping[str, Callable[..., Any]] = {
    "unary !": lambda value: not boolean(value),
    "unary -": _numeric(operator.neg),
    "==": _equal,
    "!=": lambda left, right: not _equal(left, right),
    "&&": lambda left, right: right is not False and boolean(left) and boolean(right),
    "||": lambda left, right: right is True or boolean(left) or boolean(right),
    "+": _integral(operator.add),
    "-": _integral(operator.sub),
    "*": _integral(operator.mul),
    "/": _integral(_divide),
    "%": _integral(_remainder),
    "<": _numeric(operator.lt),
    "<=": _numeric(operator.le),
    ">": _numeric(operator.gt),
    ">=": _numeric(operator.ge),
}

FUNCTIONS: Mapping[str, Callable[..., Any]] = {
    "abs": _numeric(abs),
    "alltrue": lambda items: all(_truths(items)),
    "anytrue": lambda items: any(_truths(items)),
    "ceil": _numeric(math.ceil),
    "chunklist": _chunklist,
    "coalesce": _coalesce,
    "coalescelist": lambda *lists: next(iter([items for items in lists if items is not None and _ordered(items)])),
    "compact": lambda items: [FUNCTIONS["tostring"](item) for item in sequence(items) if _is_filled(item)],
    "concat": _concat,
    "contains": lambda items, item: any(_equal(member, _typed(item)) for member in sequence(items)),
    "distinct": lambda items: distinct(_as_list(_decided(items))),
    "element": lambda items, index: _ordered(items)[whole(index) % len(items)],
    "flatten": lambda items: Tuple(_flatten(items)),
    "floor": _numeric(math.floor),
    "index": lambda items, item: [_equal(candidate, item) for candidate in _ordered(items)].index(True),
    "keys": lambda table: sorted(mapping(table)),
    "length": lambda value: len(ascii_string(value) if isinstance(value, str) else present(value)),
    "list": lambda *items: list(items),
    "lookup": _lookup,
    "map": lambda *items: dict(zip(map(string, items[::2]), items[1::2], strict=True)),
    "max": lambda *items: max(map(number, items)),
    "merge": _merge,
    "min": lambda *items: min(map(number, items)),
    "nonsensitive": lambda value: value,
    "one": _one,
    "parseint": _parseint,
    "pow": _integral(_pow),
    "range": _range,
    "reverse": lambda items: (Tuple if isinstance(items, Tuple) else list)(sequence(items)[::-1]),
    "sensitive": lambda value: value,
    "setintersection": lambda items, *others: _select(items, *others, wanted=True),
    "setproduct": _setproduct,
    "setsubtract": lambda items, other: _select(items, other, wanted=False),
    "setunion": lambda *sets: TerraformSet(item for items in _sets(*sets) for item in items),
    "slice": _slice,
    "sort": lambda items: sorted(map(string, sequence(items))),
    "sum": lambda items: reduce(operator.add, map(whole, sequence(items))),
    "tobool": lambda value: boolean(_typed(value)),
    "tolist": _nullable(_as_list),
    "tomap": _nullable(lambda table: dict(zip(mapping(table), unified(table.values()), strict=True))),
    "tonumber": lambda value: number(_typed(value)),
    "toset": _nullable(lambda items: TerraformSet(_as_list(_decided(items)))),
    "tostring": _nullable(lambda value: value if isinstance(value, LocatedString) else str(string(value))),
    "transpose": _transpose,
    "values": lambda table: [item for _, item in entries(mapping(table))],
    "zipmap": lambda keys, items: (Object if isinstance(items, Tuple) else dict)(
        zip(map(string, sequence(keys)), _ordered(items), strict=True)
    ),
}
