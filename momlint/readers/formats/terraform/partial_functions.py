"""The functions and operators whose result is partly known although an argument is unknown.

For example, ``concat(["a"], var.others)`` certainly contains ``"a"``. Each function receives the name of the unknown
argument first. It raises `NotKnown` if no part of the result is known.

A *choice* has one value for each of several guards. An *entry* is an element that exists under a guard, and a *sample*
is an entry that stands for an unknown number of elements. See `momlint.readers.formats.terraform.choices`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any

from momlint.readers.formats.conditions import Guard, both, either, equals, opposite
from momlint.readers.formats.strings import LocatedString
from momlint.readers.formats.terraform.choices import (
    MAX_ALTERNATIVES,
    alternatives_of,
    as_set,
    cases_in,
    choice,
    collection,
    element_at,
    entries_of,
    guard_of,
    is_map,
    is_positive,
    name_in,
    size_of,
    truth,
)
from momlint.readers.formats.terraform.values import (
    GuardedEntry,
    Lazy,
    NotKnown,
    Object,
    TerraformSet,
    Tuple,
    Unknown,
    is_known,
    sequence,
    string,
    symbol_of,
)

_NULL = "\0"


def equality(left: Any, right: Any) -> Guard:
    """Return the guard under which two values are equal. One of them is unknown, and neither is a choice."""
    if is_known(left):
        left, right = right, left
    if isinstance(left, list | dict) or isinstance(right, list | Mapping):
        raise NotKnown(name_in(left, right), is_operand=True)
    if not is_known(right):
        symbols = sorted(map(symbol_of, (left, right)))
        return symbols[0] == symbols[1] or equals(" == ".join(symbols))
    if right in (None, "") and _is_filled(left):
        return False
    if isinstance(right, bool):
        return guard_of(left) if right else opposite(guard_of(left))
    if right == 0:
        return opposite(is_positive(left))
    return equals(symbol_of(left), _NULL if right is None else string(right))


def matching(table: Any, key: Any) -> list[tuple[Guard, Any]]:
    """Return the elements that a key may select, each with its guard. Raise `NotKnown` if there may be others."""
    entries = entries_of(table)
    has_unknown_key = any(entry.key is None or not is_known(entry.key) for entry in entries)
    for entry in entries:
        # Where an entry is absent, another may have its key.
        is_sure = entry.guard is True or entry.is_sample or not has_unknown_key
        if is_sure and entry.key is not None and _is_same_key(entry.key, key):
            return [(entry.guard, entry.value)]
    if has_unknown_key:
        raise NotKnown(name_in(table, key), is_operand=True)
    if is_known(key):
        return []
    if len(entries) > MAX_ALTERNATIVES:
        raise NotKnown(name_in(table, key), is_operand=True)
    return [(both(entry.guard, equals(symbol_of(key), string(entry.key))), entry.value) for entry in entries]


def _is_same_key(entry_key: Any, key: Any) -> bool:
    if is_known(entry_key) and is_known(key):
        return string(entry_key) == string(key)
    return symbol_of(entry_key) == symbol_of(key)


def _is_filled(value: Any) -> bool:
    """Return whether an unknown value is sure to be a string that is not empty."""
    if isinstance(value, LocatedString):
        return not (value.startswith("${") and value.endswith("}"))
    return isinstance(value, Unknown) and value.is_filled


def _filling(value: Any) -> Guard:
    """Return the guard under which a value is neither null nor an empty string."""
    guards = []
    for guard, inner in alternatives_of(value):
        if isinstance(inner, Unknown | LocatedString) and not is_known(inner):
            guards.append(both(guard, opposite(either((equality(inner, None), equality(inner, ""))))))
        elif inner is not None and inner != "":
            guards.append(guard)
    return either(guards)


def _without_choices(name: str, *values: Any) -> None:
    """Raise `NotKnown` for a choice, so that the evaluator tries each of its cases."""
    for value in values:
        if cases_in(value):
            raise NotKnown(name, is_operand=True, operand=value)


def _equal(name: str, left: Any, right: Any) -> Any:
    _without_choices(name, left, right)
    return truth(name, equality(left, right))


def _unequal(name: str, left: Any, right: Any) -> Any:
    _without_choices(name, left, right)
    return truth(name, opposite(equality(left, right)))


def _compare(name: str, number: Any, bound: Any, *, limit: int, is_above: bool) -> Any:
    """Compare a length with the `limit` that separates 0 from the other lengths."""
    _without_choices(name, number, bound)
    is_length = isinstance(number, Unknown) and number.origin[:1] == ("length",)
    if not is_length or bound != limit:
        raise NotKnown(name, is_operand=True)
    return truth(name, is_positive(number) if is_above else opposite(is_positive(number)))


def _coalesce(name: str, *items: Any) -> Any:
    alternatives = []
    remaining: Guard = True
    for item in items:
        if isinstance(item, int | float | list | dict):
            raise NotKnown(name, is_operand=True)  # The unknown argument decides its type.
        alternatives.append((both(remaining, _filling(item)), item))
        remaining = both(remaining, opposite(_filling(item)))
    return choice(Unknown(name), alternatives)


def _compact(name: str, items: Any) -> Any:
    filled = (_unordered(entry)._replace(guard=both(entry.guard, _filling(entry.value))) for entry in entries_of(items))
    return collection(name, _shape(list, items), filled)


def _concat(name: str, *lists: Any) -> Any:
    return collection(name, _shape(list, *lists), (_unordered(entry) for items in lists for entry in entries_of(items)))


def _distinct(name: str, items: Any) -> Any:
    """Return the elements of a list whose order or repetitions have changed."""
    _without_choices(name, items)
    return collection(name, None, map(_unordered, entries_of(items)))


def _flatten(name: str, items: Any) -> Any:
    return collection(name, _shape(Tuple, items), _flattened(items))


def _flattened(items: Any) -> Iterator[GuardedEntry]:
    """Yield the entries of nested lists. Each entry exists under its own guard and those of the lists around it."""
    for entry in entries_of(items):
        for guard, value in alternatives_of(entry.value):
            outer = _unordered(entry)._replace(guard=both(entry.guard, guard), value=value)
            # Descend into a known list, and into an unknown collection that has entries and is not a map.
            if isinstance(value, list) or (isinstance(value, Unknown) and value.entries and not is_map(value)):
                for inner in _flattened(value):
                    is_sample = outer.is_sample or inner.is_sample
                    yield inner._replace(guard=both(outer.guard, inner.guard), is_sample=is_sample)
            elif isinstance(value, Unknown) and not (value.is_filled or is_map(value)):
                # It may be a list of any depth, or one element.
                (sample,) = entries_of(Unknown(value.name, origin=("flatten", value)))
                yield _unordered(sample)._replace(guard=both(outer.guard, sample.guard))
            else:
                yield outer


def _shape(shape: type, *lists: Any) -> type | None:
    """Return the class of a list that is made from others, or None if their order is unknown."""
    for items in lists:
        if isinstance(items, Unknown) and items.entries and items.shape in (None, TerraformSet):
            return None
        if isinstance(items, Unknown):
            inner = [value for _, value in items.alternatives] + [entry.value for entry in items.entries]
        else:
            inner = items if isinstance(items, list) else []
        if inner and _shape(shape, *inner) is None:
            return None
    return shape


def _unordered(entry: GuardedEntry) -> GuardedEntry:
    return entry._replace(key=None)


def _contains(name: str, items: Any, item: Any) -> Any:
    _without_choices(name, items, item)
    if is_known(item) or not is_known(items) or len(sequence(items)) > MAX_ALTERNATIVES:
        raise NotKnown(name, is_operand=True)
    return truth(name, either(equality(item, member) for member in items))


def _lookup(name: str, table: Any, key: Any, *default: Any) -> Any:
    _without_choices(name, key)
    if isinstance(table, Lazy) or (isinstance(table, Unknown) and not table.entries):
        raise NotKnown(name, is_operand=True, operand=table)
    matches = matching(table, key)
    if any(isinstance(value, int | float) for value in default):
        raise NotKnown(name, is_operand=True)  # The map decides its type.
    absent = opposite(either(guard for guard, _ in matches))
    return choice(Unknown(name), [*matches, *((absent, value) for value in default)])


def _element(name: str, items: Any, index: Any) -> Any:
    """Return the sample of a list for the index of a sample. An index beyond the end counts as an error."""
    _without_choices(name, items, index)
    if isinstance(items, Unknown) and items.entries:
        first, *rest = items.entries
        if first.is_uniform and index == 0:
            others = collection(name, items.shape, rest)
            second = [(opposite(first.guard), others[0])] if isinstance(others, list) and others else []
            if second or not rest:
                return choice(Unknown(name), [(first.guard, first.value), *second])
        for entry in items.entries:
            if entry.key is not None and symbol_of(entry.key) == symbol_of(index):
                return entry.value
    raise NotKnown(name, is_operand=True)


def _one(name: str, items: Any) -> Any:
    """Return the only element. A list with more is an error, so its sample is that element."""
    _without_choices(name, items)
    if not isinstance(items, Unknown) or len(items.entries) != 1:
        raise NotKnown(name, is_operand=True)
    (entry,) = items.entries
    return choice(Unknown(name), ((entry.guard, entry.value), (opposite(entry.guard), None)))


def _join(name: str, _glue: Any, *lists: Any) -> Any:
    """Join a list that has at most one element, such as the ids of a resource whose `count` is 0 or 1."""
    _without_choices(name, *lists)
    entries = [entry for items in lists for entry in entries_of(items)]
    if len(entries) != 1 or not entries[0].is_uniform or not _is_filled(entries[0].value):
        raise NotKnown(name, is_operand=True)
    return choice(Unknown(name), ((entries[0].guard, entries[0].value), (opposite(entries[0].guard), "")))


def _length(name: str, value: Any) -> Any:
    _without_choices(name, value)
    if not isinstance(value, Unknown):
        raise NotKnown(name, is_operand=True)
    return size_of(value)


def _column(name: str, table: Any, *, part: str) -> Any:
    """Return the keys or the values of a map."""
    if not isinstance(table, Unknown):
        raise NotKnown(name, is_operand=True)
    _without_choices(name, table)
    column = (entry._replace(key=None, value=getattr(entry, part)) for entry in entries_of(table))
    return collection(name, None, column, size_of(table))


def _merge(name: str, *tables: Any) -> Any:
    merged: list[GuardedEntry] = []
    for table in (table for table in tables if table is not None):
        added = entries_of(table)
        if not all(is_known(entry.key) for entry in added):
            # An unknown key may replace the value of any earlier key.
            merged = [_replaceable(entry, table, name) for entry in merged]
        merged += added
    return collection(name, Object, merged)


def _replaceable(entry: GuardedEntry, table: Any, name: str) -> GuardedEntry:
    if entry.is_sample:
        return entry
    replacement = element_at(table, entry.key)
    is_replaced = equals(f"{replacement.symbol} exists")
    value = choice(Unknown(name), ((is_replaced, replacement), (opposite(is_replaced), entry.value)))
    return entry._replace(value=value)


def _toset(name: str, items: Any) -> Any:
    return as_set(items, name)


def _tolist(name: str, items: Any) -> Any:
    _without_choices(name, items)
    if isinstance(items, Unknown) and items.shape in (TerraformSet, None) and items.entries:
        return _distinct(name, items)
    if isinstance(items, Unknown) and items.entries:
        return items
    raise NotKnown(name, is_operand=True)


def _tostring(name: str, value: Any) -> Any:
    if not _is_filled(value):
        raise NotKnown(name, is_operand=True, operand=value)
    return value


PARTIAL_FUNCTIONS: Mapping[str, Callable[..., Any]] = {
    "unary !": lambda name, value: truth(name, opposite(guard_of(value))),
    "&&": lambda name, left, right: truth(name, both(guard_of(left), guard_of(right))),
    "||": lambda name, left, right: truth(name, either((guard_of(left), guard_of(right)))),
    "==": _equal,
    "!=": _unequal,
    ">": partial(_compare, limit=0, is_above=True),
    ">=": partial(_compare, limit=1, is_above=True),
    "<": partial(_compare, limit=1, is_above=False),
    "<=": partial(_compare, limit=0, is_above=False),
    "coalesce": _coalesce,
    "compact": _compact,
    "concat": _concat,
    "contains": _contains,
    "distinct": _distinct,
    "element": _element,
    "flatten": _flatten,
    "join": _join,
    "keys": partial(_column, part="key"),
    "length": _length,
    "lookup": _lookup,
    "merge": _merge,
    "one": _one,
    "sort": _distinct,
    "tolist": _tolist,
    "toset": _toset,
    "tostring": _tostring,
    "values": partial(_column, part="value"),
}
