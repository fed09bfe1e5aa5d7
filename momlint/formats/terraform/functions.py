"""Terraform's functions for collections and numbers, and its operators."""

from __future__ import annotations

import math
import operator
from collections.abc import Callable, Iterator, Mapping
from itertools import product
from typing import Any

from momlint.base.phrasing import phrase
from momlint.formats.strings import Located
from momlint.formats.terraform.values import (
    MAX_STEPS,
    Failure,
    NotKnown,
    Set,
    boolean,
    distinct,
    entries,
    identity,
    known,
    mapping,
    number,
    present,
    sequence,
    string,
)

#: Terraform's own limit for ``range``.
_MAX_RANGE = 1024


def _whole(value: Any) -> int:
    return int(number(value))


def _equal(left: Any, right: Any) -> bool:
    if present(left) is None or present(right) is None:
        return present(left) is present(right)
    return identity(known(left)) == identity(known(right))


def _is_filled(value: Any) -> bool:
    if isinstance(value, Located) and value == f"${{{value.unknown}}}":
        raise NotKnown(value.unknown)
    return present(value) is not None and value != ""


def _flatten(items: Any) -> Iterator[Any]:
    for item in sequence(items):
        yield from _flatten(item) if isinstance(present(item), list) else [item]


def _lookup(table: Any, key: Any, *default: Any) -> Any:
    return mapping(table).get(string(key), *default) if default else mapping(table)[string(key)]


def _range(*bounds: Any) -> list[int]:
    numbers = [0] * (len(bounds) == 1) + [_whole(bound) for bound in bounds]
    result = range(*numbers, *([-1] if len(numbers) == 2 and numbers[1] < numbers[0] else []))
    if len(result) > _MAX_RANGE:
        raise Failure(phrase("range-limit", limit=_MAX_RANGE))
    return list(result)


def _setproduct(*factors: Any) -> list[Any]:
    if math.prod(len(sequence(factor)) for factor in factors) * len(factors) > MAX_STEPS:
        raise NotKnown("setproduct()")
    return [list(items) for items in product(*factors)]


def _select(items: Any, others: tuple[Any, ...], *, wanted: bool) -> Set:
    sets = [set(map(identity, sequence(known(other)))) for other in others]
    return Set(item for item in sequence(known(items)) if all((identity(item) in one) == wanted for one in sets))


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


def _nullable(function: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda value: None if value is None else function(value)


OPERATORS: Mapping[str, Callable[..., Any]] = {
    "unary !": lambda value: not boolean(value),
    "unary -": _numeric(operator.neg),
    "==": _equal,
    "!=": lambda left, right: not _equal(left, right),
    "&&": lambda left, right: right is not False and boolean(left) and boolean(right),
    "||": lambda left, right: right is True or boolean(left) or boolean(right),
    "+": _numeric(operator.add),
    "-": _numeric(operator.sub),
    "*": _numeric(operator.mul),
    "/": _numeric(operator.truediv),
    "%": _numeric(math.fmod),
    "<": _numeric(operator.lt),
    "<=": _numeric(operator.le),
    ">": _numeric(operator.gt),
    ">=": _numeric(operator.ge),
}

FUNCTIONS: Mapping[str, Callable[..., Any]] = {
    "abs": _numeric(abs),
    "alltrue": lambda items: all(map(boolean, sequence(items))),
    "anytrue": lambda items: any(map(boolean, sequence(items))),
    "ceil": _numeric(math.ceil),
    "chunklist": lambda items, size: [items[at : at + size] for at in range(0, len(sequence(items)), _whole(size))],
    "coalesce": lambda *items: next(filter(_is_filled, items)),
    "coalescelist": lambda *lists: next(filter(sequence, lists)),
    "compact": lambda items: list(filter(_is_filled, sequence(items))),
    "concat": lambda *lists: [item for items in lists for item in sequence(items)],
    "contains": lambda items, item: any(_equal(one, item) for one in sequence(items)),
    "distinct": lambda items: distinct(sequence(items)),
    "element": lambda items, index: sequence(items)[_whole(index) % len(items)],
    "flatten": lambda items: list(_flatten(items)),
    "floor": _numeric(math.floor),
    "index": lambda items, item: [_equal(one, item) for one in sequence(items)].index(True),
    "keys": lambda table: sorted(mapping(table)),
    "length": lambda value: len(string(value) if isinstance(value, str) else present(value)),
    "list": lambda *items: list(items),
    "lookup": _lookup,
    "map": lambda *items: dict(zip(map(string, items[::2]), items[1::2], strict=True)),
    "max": lambda *items: max(map(number, items)),
    "merge": lambda *tables: {key: item for one in tables if one is not None for key, item in mapping(one).items()},
    "min": lambda *items: min(map(number, items)),
    "nonsensitive": lambda value: value,
    "one": _one,
    "parseint": lambda digits, base: int(string(digits), _whole(base)),
    "pow": _numeric(math.pow),
    "range": _range,
    "reverse": lambda items: sequence(items)[::-1],
    "sensitive": lambda value: value,
    "setintersection": lambda items, *others: _select(items, others, wanted=True),
    "setproduct": _setproduct,
    "setsubtract": lambda items, other: _select(items, (other,), wanted=False),
    "setunion": lambda *sets: Set(item for items in sets for item in sequence(items)),
    "slice": lambda items, start, end: sequence(items)[_whole(start) : _whole(end)],
    "sort": lambda items: sorted(map(string, sequence(items))),
    "sum": lambda items: sum(map(number, sequence(items))),
    "tobool": _nullable(boolean),
    "tolist": _nullable(sequence),
    "tomap": _nullable(mapping),
    "tonumber": _nullable(number),
    "toset": _nullable(lambda items: Set(sequence(items))),
    "tostring": _nullable(lambda value: value if isinstance(value, str) else string(value)),
    "transpose": _transpose,
    "values": lambda table: [item for _, item in entries(mapping(table))],
    "zipmap": lambda keys, items: dict(zip(map(string, sequence(keys)), sequence(items), strict=True)),
}
